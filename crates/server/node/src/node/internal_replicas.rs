//! The number of replicas of internal topics. Unless a setting names it, it follows the number of brokers, up to three.
//!
//! A broker that has joined the cluster asks the controller for the missing replicas, since only brokers have these
//! settings. Once a topic lacks none, the broker leaves it alone until its next start, so that it does not undo the
//! reassignments of an operator who is shrinking the cluster. `min.insync.replicas` follows the number of replicas, in both
//! directions.

use std::{collections::BTreeMap, time::Duration};

use ottla_config::BrokerConfig;
use ottla_metadata::{
    Image, Refusal, USUAL_REPLICAS,
    commands::{
        ConfigChange, ConfigOperation, ElectedLeaders, IncrementalAlterConfigs, ReassignPartitions,
    },
    state::{Broker, ConfigKind, ConfigResource, Partition, Topic},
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
    /// The topics that need a look, by name.
    due: BTreeMap<String, Need>,
    next_request: Mono,
    /// The lowest number of replicas among each topic's partitions, in the last published metadata.
    factors: BTreeMap<TopicId, usize>,
}

/// The next thing to compare for a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Need {
    /// The topic existed when this broker joined, or this broker has created it with metadata that may have lacked a broker.
    Replicas,
    /// The topic has all the replicas that it will get, or their number has changed.
    MinIsr,
}

impl Growth {
    /// Notes that this broker is creating the internal topic `name`.
    pub(super) fn note_creation(&self, name: &str) {
        self.0.lock().due.insert(name.to_owned(), Need::Replicas);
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

    /// Notes the internal topics whose number of replicas has changed in the published metadata.
    pub(crate) fn follow_internal_topics(&self) {
        let (mut state, image) = (self.growth.0.lock(), self.image());
        for topic in fitted_topics(&image, self.static_config()) {
            let factor = factor_of(topic);
            if state
                .factors
                .insert(topic.id, factor)
                .is_some_and(|it| it != factor)
            {
                state
                    .due
                    .entry(topic.name.to_string())
                    .or_insert(Need::MinIsr);
            }
        }
    }

    /// Requests the replicas that internal topics lack, and the `min.insync.replicas` that suits them.
    pub(crate) fn grow_internal_topics(&self, now: Mono, out: &mut Vec<Output>) {
        let mut state = self.growth.0.lock();
        let (image, config) = (self.image(), self.static_config());
        let own = image.cluster().broker(self.node_id());
        let is_active = own.is_some_and(|it| it.is_active() && it.epoch == self.broker_epoch());
        if !is_active || now < state.next_request {
            return;
        }
        // A broker also joins when its cordon or drain ends.
        let is_open = image.open_brokers().any(|it| it.id == self.node_id());
        if !std::mem::replace(&mut state.has_joined, is_open) && is_open {
            let topics = fitted_topics(&image, config);
            state
                .due
                .extend(topics.map(|it| (it.name.to_string(), Need::Replicas)));
        }
        if state.due.is_empty() {
            return;
        }
        for topic in fitted_topics(&image, config) {
            if let Some(command) = state.next_command(&image, config, topic) {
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
    /// The next step for a topic. `None` if it is not due, has to wait, or lacks nothing.
    fn next_command(
        &mut self,
        image: &Image,
        config: &BrokerConfig,
        topic: &Topic,
    ) -> Option<MetadataCommand> {
        let need = self.due.get_mut(&*topic.name)?;
        let partitions = || topic.partitions.values();
        if *need == Need::Replicas {
            if let Some(command) = add_replicas(image, topic) {
                return Some(command);
            }
            if partitions().any(|it| it.is_reassigning() || awaits_leader(it)) {
                return None;
            }
            *need = Need::MinIsr;
        }
        if partitions().any(Partition::is_reassigning) {
            return None;
        }
        let Some(min_isr) = better_min_isr(image, config, topic) else {
            self.due.remove(&*topic.name);
            return None;
        };
        // An operator may have lowered the value to get through an outage.
        let is_safe = min_isr == 1 || partitions().all(|it| it.isr.len() == it.replicas.len());
        is_safe.then(|| set_min_isr(&topic.name, min_isr))
    }
}

/// The command that adds the replicas which a topic lacks; `None` if it can gain none.
fn add_replicas(image: &Image, topic: &Topic) -> Option<MetadataCommand> {
    let brokers = Vec::from_iter(image.open_brokers().filter(|it| it.is_active()));
    let partitions = topic.partitions.indexes().zip(topic.partitions.values());
    let targets = Vec::from_iter(partitions.filter_map(|(index, partition)| {
        let target = with_more_replicas(image, partition, &brokers, index.0.saturate())?;
        Some((index, Some(target)))
    }));
    (!targets.is_empty()).then(|| {
        info!(
            "Adding replicas to the internal topic {}, since the cluster has more brokers now.",
            Escaped(&topic.name)
        );
        MetadataCommand::ReassignPartitions(ReassignPartitions {
            topics: vec![(topic.name.to_string(), targets)],
            allows_other_factor: true,
        })
    })
}

/// The lowest number of replicas among a topic's partitions.
fn factor_of(topic: &Topic) -> usize {
    let counts = topic.partitions.values().map(|it| it.replicas.len());
    counts.min().unwrap_or(0)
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

/// The `min.insync.replicas` of a new topic with as many replicas as `topic`, if that has the value for another number.
fn better_min_isr(image: &Image, config: &BrokerConfig, topic: &Topic) -> Option<i32> {
    // This topic follows the default of all topics, so a value of its own is an operator's.
    if &*topic.name == OFFSETS_TOPIC {
        return None;
    }
    let replicas = Replicas::of(config, &topic.name);
    let wanted = replicas.min_isr(factor_of(topic).saturate());
    let stored = image
        .configs()
        .value(ConfigKind::TOPIC, &topic.name, MIN_ISR);
    let is_outdated = matches!((stored, wanted), (Some("1"), 2) | (Some("2"), 1));
    (is_outdated && replicas.min_isr.is_none()).then_some(wanted)
}

fn set_min_isr(topic: &str, min_isr: i32) -> MetadataCommand {
    let change = ConfigChange {
        name: MIN_ISR.to_owned(),
        operation: ConfigOperation::Set,
        value: Some(min_isr.to_string()),
    };
    MetadataCommand::IncrementalAlterConfigs(IncrementalAlterConfigs {
        resources: vec![(ConfigResource::topic(topic), vec![change])],
        refused: Vec::new(),
        validate_only: false,
    })
}
