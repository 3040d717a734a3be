//! The number of replicas of internal topics. Unless a setting names it, it follows the number of brokers, up to three.
//!
//! A broker that has joined the cluster asks the controller for the missing replicas, since only brokers have these
//! settings. Once a topic lacks none, the broker leaves it alone until its next start, so that it does not undo the
//! reassignments of an operator who is shrinking the cluster.

use std::{collections::BTreeSet, time::Duration};

use ottla_config::BrokerConfig;
use ottla_metadata::{
    Broker, ConfigChange, ConfigKind, ConfigOperation, ConfigResource, ElectedLeaders, Image,
    IncrementalAlterConfigs, Partition, ReassignPartitions, Refusal, Topic, USUAL_REPLICAS,
};
use ottla_quorum::{MetadataCommand, MetadataRequest};
use ottla_types::{
    BrokerId, ErrorCode, Mono, Saturate, TopicId, cluster_mirror,
    system_topics::{CATALOGUE_TOPIC, COORDINATOR_TOPICS, OWNER, SystemTopic},
    text::Escaped,
};
use parking_lot::Mutex;
use tracing::{info, warn};

use super::Node;
use crate::{
    partitions::Output,
    topics::{OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTION_TOPIC},
};

const MIN_ISR: &str = "min.insync.replicas";

/// The time that the controller gets for a request, before it is repeated.
const REQUEST_PAUSE: Duration = Duration::from_secs(2);

/// The pause after the controller has refused a request.
const REFUSAL_PAUSE: Duration = Duration::from_secs(60);

/// The configured replication factor and `min.insync.replicas` of an internal topic. `None` stands for a key that is not set.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Replicas {
    pub(crate) factor: Option<i16>,
    min_isr: Option<i32>,
}

impl Replicas {
    /// Both numbers are `None` for a topic without such settings.
    pub(crate) fn of(config: &BrokerConfig, topic: &str) -> Self {
        let (factor, min_isr) = match topic {
            OFFSETS_TOPIC => (config.offsets.topic_replication_factor, None),
            TRANSACTION_TOPIC => {
                let it = &config.transactions;
                let is_set = config.sets("transaction.state.log.min.isr");
                (
                    it.topic_replication_factor,
                    is_set.then_some(it.topic_min_isr),
                )
            }
            SHARE_STATE_TOPIC => {
                let it = &config.shares;
                let is_set = config.sets("share.coordinator.state.topic.min.isr");
                (
                    it.topic_replication_factor,
                    is_set.then(|| it.topic_min_isr.into()),
                )
            }
            CATALOGUE_TOPIC => {
                let it = &config.tiering().metadata_topic;
                return Self {
                    factor: it.replication_factor,
                    min_isr: it.min_isr,
                };
            }
            _ => return Self::default(),
        };
        let mut rows = COORDINATOR_TOPICS.iter();
        let is_set = rows.any(|it| it.name == topic && config.sets(it.factor_key));
        Self {
            factor: is_set.then_some(factor),
            min_isr,
        }
    }

    /// The replication factor of the topic if it were created now.
    pub(crate) fn factor(self, image: &Image) -> i16 {
        self.factor.unwrap_or_else(|| image.fitting_factor())
    }

    /// Its `min.insync.replicas` with `factor` replicas. Unless it is set, one broker may fail without stopping writes.
    pub(crate) fn min_isr(self, factor: i16) -> i32 {
        self.min_isr.unwrap_or(if factor > 2 { 2 } else { 1 })
    }
}

/// This broker's progress in adding replicas to the internal topics.
#[derive(Debug, Default)]
pub(super) struct Growth(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    has_joined: bool,
    /// The topics that may lack replicas: those that existed when this broker joined, and those that it has created, since
    /// its metadata may have lacked a broker then.
    due: BTreeSet<String>,
    next_request: Mono,
    /// The topics for which this broker has requested replicas.
    grown: BTreeSet<TopicId>,
}

impl Growth {
    /// Notes that this broker is creating the internal topic `name`.
    pub(super) fn note_creation(&self, name: &str) {
        self.0.lock().due.insert(name.to_owned());
    }

    /// Processes the controller's reply to a request for replicas.
    pub(super) fn reassigned(&self, now: Mono, topics: &[ElectedLeaders], error: ErrorCode) {
        let outcomes = topics.iter().flat_map(|it| &it.1);
        match outcomes.filter_map(|it| it.1.as_ref().err()).next() {
            Some(refusal) => self.refused(now, refusal),
            None if error != ErrorCode::NONE => self.refused(now, &Refusal::bare(error)),
            None => {}
        }
    }

    /// Processes the controller's refusal of a request.
    pub(super) fn refused(&self, now: Mono, refusal: &Refusal) {
        if !refusal.code.is_retriable() {
            self.0.lock().next_request = now + REFUSAL_PAUSE;
            let reason = refusal.message.as_deref().unwrap_or_default();
            warn!(
                "The controller refuses to give internal topics more replicas ({}). {} Brokers need the rights Alter on \
                 the cluster and AlterConfigs on these topics.",
                refusal.code,
                Escaped(reason)
            );
        }
    }
}

impl Node {
    /// The present default of a broker key whose default depends on the number of brokers. `None` for other keys.
    pub(crate) fn fitted_default(&self, key: &str) -> Option<i32> {
        let (image, config) = (|| self.image(), self.static_config());
        let min_isr = |topic| {
            let replicas = Replicas::of(config, topic);
            replicas.min_isr(replicas.factor(&image()))
        };
        match key {
            "default.replication.factor" => Some(image().default_factor(config, "").into()),
            "transaction.state.log.min.isr" => Some(min_isr(TRANSACTION_TOPIC)),
            "share.coordinator.state.topic.min.isr" => Some(min_isr(SHARE_STATE_TOPIC)),
            _ => {
                let is_factor = COORDINATOR_TOPICS.iter().any(|it| it.factor_key == key);
                is_factor.then(|| image().fitting_factor().into())
            }
        }
    }

    /// Requests the replicas that internal topics lack.
    pub(crate) fn grow_internal_topics(&self, now: Mono, out: &mut Vec<Output>) {
        let mut state = self.growth.0.lock();
        let (image, config) = (self.image(), self.static_config());
        let own = image.cluster().broker(self.node_id());
        let is_active = own.is_some_and(|it| it.is_active() && it.epoch == self.broker_epoch());
        if !is_active || now < state.next_request {
            return;
        }
        if !std::mem::replace(&mut state.has_joined, true) {
            let names = fitted_topics(&image, config).map(|it| it.name.to_string());
            state.due.extend(names);
        }
        if state.due.is_empty() {
            return;
        }
        for topic in fitted_topics(&image, config) {
            if state.due.contains(&*topic.name)
                && let Some(command) = state.next_command(&image, config, topic)
            {
                state.next_request = now + REQUEST_PAUSE;
                out.push(Output::Metadata(MetadataRequest {
                    token: None,
                    command,
                    may_forward: true,
                }));
            }
        }
    }
}

impl State {
    /// The next step for a topic that is due. `None` if it has to wait, or lacks nothing.
    fn next_command(
        &mut self,
        image: &Image,
        config: &BrokerConfig,
        topic: &Topic,
    ) -> Option<MetadataCommand> {
        let brokers = Vec::from_iter(image.open_brokers().filter(|it| it.is_active()));
        let partitions = topic.partitions.indexes().zip(topic.partitions.values());
        let targets = Vec::from_iter(partitions.filter_map(|(index, partition)| {
            let target = with_more_replicas(image, partition, &brokers, index.0.saturate())?;
            Some((index, Some(target)))
        }));
        if !targets.is_empty() {
            if self.grown.insert(topic.id) {
                info!(
                    "Adding replicas to the internal topic {}, since the cluster has more brokers now.",
                    Escaped(&topic.name)
                );
            }
            return Some(MetadataCommand::ReassignPartitions(ReassignPartitions {
                topics: vec![(topic.name.to_string(), targets)],
                allows_other_factor: true,
            }));
        }
        if topic
            .partitions
            .values()
            .any(|it| it.is_reassigning() || awaits_leader(it))
        {
            return None;
        }
        let command =
            raise_min_isr(image, config, topic).filter(|_| self.grown.contains(&topic.id));
        if command.is_none() {
            self.due.remove(&*topic.name);
        }
        command
    }
}

/// The existing internal topics whose replication factor no setting names.
fn fitted_topics<'a>(
    image: &'a Image,
    config: &'a BrokerConfig,
) -> impl Iterator<Item = &'a Topic> {
    let registry = &*config.admin.registry_topic;
    let names = COORDINATOR_TOPICS.iter().map(|it| it.name);
    let names = names.chain([CATALOGUE_TOPIC, cluster_mirror::STATE_TOPIC, registry]);
    names
        .filter(|name| Replicas::of(config, name).factor.is_none())
        .filter(|name| {
            SystemTopic::of(name, image.configs().value(ConfigKind::TOPIC, name, OWNER)).is_some()
        })
        .filter_map(|name| image.topics().by_name(name))
        .map(|it| &**it)
}

/// Whether a partition lacks replicas, and has no leader from which new ones could copy its records.
fn awaits_leader(partition: &Partition) -> bool {
    partition.leader.is_none() && partition.replicas.len() < USUAL_REPLICAS
}

/// The replicas of `partition`, followed by as many of `brokers` as it lacks; `None` if it gains none. Brokers in racks
/// without a replica come first, and `turn` spreads the partitions over brokers that are equally good.
fn with_more_replicas(
    image: &Image,
    partition: &Partition,
    brokers: &[&Broker],
    turn: usize,
) -> Option<Vec<BrokerId>> {
    let count = partition.replicas.len();
    if count >= USUAL_REPLICAS || partition.is_reassigning() || awaits_leader(partition) {
        return None;
    }
    let mut target = partition.replicas.to_vec();
    let rack = |id: BrokerId| image.cluster().broker(id).and_then(|it| it.rack.as_ref());
    while target.len() < USUAL_REPLICAS {
        let rotated = brokers.iter().cycle().skip(turn).take(brokers.len());
        let best = rotated
            .filter(|it| !target.contains(&it.id))
            .min_by_key(|it| target.iter().any(|id| rack(*id) == it.rack.as_ref()));
        let Some(best) = best else { break };
        target.push(best.id);
    }
    (target.len() > count).then_some(target)
}

/// The command that gives a topic which has reached three replicas the `min.insync.replicas` of one created with three.
fn raise_min_isr(image: &Image, config: &BrokerConfig, topic: &Topic) -> Option<MetadataCommand> {
    let name = &*topic.name;
    let counts = topic.partitions.values().map(|it| it.replicas.len());
    let replicas = Replicas::of(config, name);
    let wanted = replicas.min_isr(counts.min()?.saturate());
    let is_low = image.configs().value(ConfigKind::TOPIC, name, MIN_ISR) == Some("1");
    (is_low && wanted > 1 && replicas.min_isr.is_none()).then(|| {
        let change = ConfigChange {
            name: MIN_ISR.to_owned(),
            operation: ConfigOperation::Set,
            value: Some(wanted.to_string()),
        };
        MetadataCommand::IncrementalAlterConfigs(IncrementalAlterConfigs {
            resources: vec![(ConfigResource::topic(name), vec![change])],
            refused: Vec::new(),
            validate_only: false,
        })
    })
}
