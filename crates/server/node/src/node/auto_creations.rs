//! Automatic creation of topics, including the internal ones, and the log messages about its failures.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use ottla_metadata::{
    Refusal,
    commands::{CreateTopics, NewTopic},
};
use ottla_quorum::{ForwardedClient, MetadataCommand, MetadataRequest};
use ottla_tiering::METADATA_TOPIC;
use ottla_types::{
    ErrorCode, Mono,
    system_topics::{COORDINATOR_TOPICS, SystemTopic},
    text::Quoted,
};
use parking_lot::Mutex;
use tracing::{info, warn};

use super::{Node, internal_replicas::Replicas};
use crate::{
    partitions::Output,
    topics::{OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTION_TOPIC},
};

/// Maximum number of topics that are being created.
const MAX_PENDING: usize = 10_000;

/// Shortest time between two warnings about one internal topic, or about other topics.
const REMINDER: Duration = Duration::from_secs(30);

/// The topics that this broker is creating automatically.
#[derive(Debug, Default)]
pub(crate) struct AutoCreations {
    pending: Mutex<BTreeSet<String>>,
    /// The topic and the time of the last warning, by the setting for its replication factor.
    warned: Mutex<BTreeMap<&'static str, (String, Mono)>>,
}

impl AutoCreations {
    /// Marks a topic as being created. `false` if it is marked already, or too many are.
    fn begin(&self, name: &str) -> bool {
        let mut pending = self.pending.lock();
        pending.len() < MAX_PENDING && pending.insert(name.to_owned())
    }

    pub(crate) fn is_pending(&self, name: &str) -> bool {
        self.pending.lock().contains(name)
    }

    /// Processes the controller's decision.
    pub(crate) fn decided(&self, now: Mono, name: &str, refusal: Option<&Refusal>) {
        let was_pending = self.pending.lock().remove(name);
        let Some(refusal) =
            refusal.filter(|it| was_pending && it.code != ErrorCode::TOPIC_ALREADY_EXISTS)
        else {
            return;
        };
        let (users, setting) = match COORDINATOR_TOPICS.iter().find(|it| it.name == name) {
            Some(row) => (row.users, row.factor_key),
            None if name == METADATA_TOPIC => (
                "Tiered storage and its clients",
                "rlmm.config.remote.log.metadata.topic.replication.factor",
            ),
            _ => ("Its clients", "default.replication.factor"),
        };
        let mut warned = self.warned.lock();
        if warned
            .get(setting)
            .is_some_and(|(_, at)| now < *at + REMINDER)
        {
            return;
        }
        warned.insert(setting, (name.to_owned(), now));
        let remedy = match refusal.code {
            ErrorCode::INVALID_REPLICATION_FACTOR => {
                format!("Start more brokers, or lower {setting}")
            }
            ErrorCode::THROTTLING_QUOTA_EXCEEDED => {
                "Wait, or raise the client's controller_mutation_rate".to_owned()
            }
            _ => "Check the log of the active controller".to_owned(),
        };
        let (code, message) = (refusal.code, refusal.message.as_deref().unwrap_or_default());
        warn!(
            "Topic {} cannot be created ({code}). {message} {users} cannot work without it. {remedy}.",
            Quoted(&name)
        );
    }

    /// Logs the end of a reported failure. Any broker may have created the topic.
    pub(crate) fn created(&self, name: &str) {
        let mut warned = self.warned.lock();
        if warned.extract_if(.., |_, (topic, _)| topic == name).count() > 0 {
            info!(
                "Topic {}, which could not be created earlier, exists now.",
                Quoted(&name)
            );
        }
    }
}

/// The command that creates a topic, with the rights of `client` or else of this broker.
fn creation(topic: NewTopic, client: Option<ForwardedClient>) -> Output {
    let command = CreateTopics {
        topics: vec![topic],
        validate_only: false,
    };
    let command = match client {
        Some(client) => client.create_topics(command),
        None => MetadataCommand::CreateTopics(command),
    };
    Output::Metadata(MetadataRequest {
        token: None,
        command,
        may_forward: true,
    })
}

impl Node {
    /// Asks the controller to create a topic that a client or coordinator needs, unless it is being created. Does not wait.
    /// The controller authorizes `client`, or else this broker.
    pub(crate) fn auto_create_topic(
        &self,
        name: &str,
        client: Option<ForwardedClient>,
        out: &mut Vec<Output>,
    ) {
        let internal = self.internal_topic(name);
        // The defaults would give a system topic the wrong shape, so its owner creates it.
        let is_reserved =
            SystemTopic::named(name).is_some() || self.static_config().serves_registry_on(name);
        if internal.is_none() && is_reserved || !self.auto_creations.begin(name) {
            return;
        }
        if internal.is_some() {
            self.growth.note_creation(name);
        }
        let topic = internal.unwrap_or_else(|| self.default_topic(name));
        out.push(creation(topic, client));
    }

    /// Like [`Self::auto_create_topic`], for the dead-letter topic of a share group. It gets the controller's default
    /// numbers of partitions and replicas.
    pub(crate) fn auto_create_dead_letter_topic(&self, name: &str, out: &mut Vec<Output>) {
        if !self.auto_creations.begin(name) {
            return;
        }
        let configs = [
            ("errors.deadletterqueue.group.enable", "true"),
            ("message.timestamp.type", "CreateTime"),
        ];
        let topic = NewTopic {
            name: name.to_owned(),
            num_partitions: -1,
            replication_factor: -1,
            assignments: Vec::new(),
            configs: configs
                .map(|(key, value)| (key.to_owned(), Some(value.to_owned())))
                .into(),
        };
        out.push(creation(topic, None));
    }

    /// A topic with this broker's `num.partitions` and `default.replication.factor` where they are set, and with
    /// the controller's otherwise.
    fn default_topic(&self, name: &str) -> NewTopic {
        let config = self.config();
        let if_set = |key: &str, value: i32| if config.sets(key) { value } else { -1 };
        let factor = if_set(
            "default.replication.factor",
            config.topics.default_replication_factor,
        );
        NewTopic {
            name: name.to_owned(),
            num_partitions: if_set("num.partitions", config.topics.num_partitions),
            replication_factor: i16::try_from(factor).unwrap_or(i16::MAX),
            ..NewTopic::default()
        }
    }

    /// Partitions, replication factor and configuration with which an internal topic is created. `None` for other
    /// topics.
    fn internal_topic(&self, name: &str) -> Option<NewTopic> {
        let config = |key: &str, value: &dyn ToString| (key.to_owned(), Some(value.to_string()));
        let replicas = Replicas::of(self.static_config(), name);
        let replication_factor = replicas.factor(&self.image());
        let min_isr = replicas.min_isr(replication_factor);
        let (num_partitions, configs) = match name {
            OFFSETS_TOPIC => {
                let offsets = &self.static_config().offsets;
                let configs = vec![
                    config("cleanup.policy", &"compact"),
                    config("segment.bytes", &offsets.topic_segment_bytes),
                    config("compression.type", &"producer"),
                ];
                (offsets.topic_num_partitions, configs)
            }
            TRANSACTION_TOPIC => {
                let transactions = &self.static_config().transactions;
                let configs = vec![
                    config("unclean.leader.election.enable", &false),
                    config("compression.type", &"uncompressed"),
                    config("cleanup.policy", &"compact"),
                    config("min.insync.replicas", &min_isr),
                    config("segment.bytes", &transactions.topic_segment_bytes),
                ];
                (transactions.topic_num_partitions, configs)
            }
            SHARE_STATE_TOPIC => {
                let shares = &self.static_config().shares;
                let configs = vec![
                    config("cleanup.policy", &"delete"),
                    config("compression.type", &"producer"),
                    config("min.insync.replicas", &min_isr),
                    config("segment.bytes", &shares.topic_segment_bytes),
                    config("retention.ms", &-1),
                ];
                (shares.topic_num_partitions, configs)
            }
            METADATA_TOPIC if self.context.serves_tiering() => {
                let topic = &self.static_config().tiering().metadata_topic;
                let configs = vec![
                    config("cleanup.policy", &"delete"),
                    config("min.insync.replicas", &min_isr),
                    config("remote.storage.enable", &false),
                    config("retention.bytes", &-1),
                    config("retention.ms", &topic.retention_ms),
                    config("unclean.leader.election.enable", &false),
                ];
                (topic.partitions, configs)
            }
            _ => return None,
        };
        Some(NewTopic {
            name: name.to_owned(),
            num_partitions,
            replication_factor,
            assignments: Vec::new(),
            configs,
        })
    }
}
