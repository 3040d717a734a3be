//! Consumer groups in transcripts: their topics, heartbeats, answers and records.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_groups::broker::Hosted as _;
use ottla_groups::{GroupRequest, MigrationPolicy, Topic};
use ottla_protocol::messages::{
    ConsumerGroupCurrentMemberAssignmentKey, ConsumerGroupCurrentMemberAssignmentValue,
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
    ConsumerGroupMemberMetadataValue, ConsumerGroupMetadataValue,
    ConsumerGroupPartitionMetadataKey, ConsumerGroupPartitionMetadataValue,
    ConsumerGroupRegularExpressionValue, ConsumerGroupTargetAssignmentMemberValue,
    ConsumerGroupTargetAssignmentMetadataValue, ConsumerProtocolAssignment,
    ConsumerProtocolSubscription,
    consumer_group_current_member_assignment_value::TopicPartitions as CurrentPartitions,
    consumer_group_describe_response::DescribedGroup,
    consumer_group_heartbeat_request::TopicPartitions, consumer_protocol_assignment,
    consumer_protocol_subscription, sync_group_request::SyncGroupRequestAssignment,
};
use ottla_types::{Offset, Uuid};
use ottla_wire::{Reader, Writer};

use super::{Names, Script, Words, owned};

impl Script {
    pub(super) fn configure_consumer_groups(&mut self, words: &Words<'_>) {
        let config = &mut self.config.consumer;
        config.max_size = words.number("consumer-max-size", 100);
        self.config.share.max_size = config.max_size;
        self.config.streams.max_size = config.max_size;
        self.config.defaults.consumer.assignment_interval =
            Duration::from_millis(words.number("interval", 1_000));
        config.regex_refresh_interval = Duration::from_millis(words.number("refresh", 600_000));
        config.migration = match words.get("migration") {
            None | Some("bidirectional") => MigrationPolicy::Bidirectional,
            Some("upgrade") => MigrationPolicy::Upgrade,
            Some("downgrade") => MigrationPolicy::Downgrade,
            Some("disabled") => MigrationPolicy::Disabled,
            Some(other) => panic!("no such policy: {other}"),
        };
    }

    /// Adds groups to the log as Apache Kafka has written them.
    pub(super) fn log_kafka_groups(&mut self) {
        let bytes = |text: &str| -> Vec<u8> {
            let digits = (0..text.len()).step_by(2);
            let digits = digits.map(|at| u8::from_str_radix(&text[at..at + 2], 16).unwrap());
            digits.collect()
        };
        let records = include_str!("apache-kafka-4.3.1-groups.txt").lines();
        let records = records.filter(|line| !line.starts_with('#'));
        self.log.extend(records.map(|line| {
            let (key, value) = line.split_once(' ').unwrap();
            (bytes(key), (value != "-").then(|| bytes(value)))
        }));
    }

    /// Adds a record to the log that this version does not write: `log later-state id=a epoch=2 owned=t:0`, or
    /// `log partition-metadata`, which Apache Kafka 4.0 wrote.
    pub(super) fn log_foreign_record(&mut self, kind: &str, words: &Words<'_>) {
        let mut key = Writer::new();
        let mut value = Writer::new();
        value.i16(0);
        match kind {
            "later-state" => {
                key.i16(ConsumerGroupCurrentMemberAssignmentKey::TYPE);
                key.string("g").unwrap();
                key.string(words.get("id").unwrap()).unwrap();
                let owned = self
                    .names
                    .partitions(words.get("owned").unwrap())
                    .into_iter();
                let current = ConsumerGroupCurrentMemberAssignmentValue {
                    member_epoch: words.number("epoch", 0),
                    state: 127,
                    assigned_partitions: owned
                        .map(|owned| CurrentPartitions {
                            topic_id: owned.topic_id,
                            partitions: owned.partitions,
                            ..CurrentPartitions::default()
                        })
                        .collect(),
                    ..ConsumerGroupCurrentMemberAssignmentValue::default()
                };
                current.encode(&mut value, 0).unwrap();
            }
            "partition-metadata" => {
                key.i16(ConsumerGroupPartitionMetadataKey::TYPE);
                key.string("g").unwrap();
                let metadata = ConsumerGroupPartitionMetadataValue::default();
                metadata.encode(&mut value, 0).unwrap();
            }
            other => panic!("no such record: {other}"),
        }
        self.log.push((key.into_vec(), Some(value.into_vec())));
    }

    /// `settings g session=10000`; without values the group has the defaults again.
    pub(super) fn change_settings(&mut self, group: &str, words: &Words<'_>) {
        let mut settings = self.config.defaults;
        if let Some(standbys) = words.get("standbys") {
            settings.streams.standby_replicas = standbys.parse().unwrap();
            settings.streams.initial_rebalance_delay = Duration::ZERO;
        }
        if let Some(session) = words.get("session") {
            settings.consumer.session_timeout = Duration::from_millis(session.parse().unwrap());
        }
        let settings = Some(settings).filter(|settings| *settings != self.config.defaults);
        self.coordinator.group_settings_changed(group, settings);
    }

    /// `topic t partitions=4`; again with another number to add partitions.
    pub(super) fn create_topic(&mut self, name: &str, words: &Words<'_>) {
        self.metadata_end += 1;
        let known = self.names.topics.iter().find(|(_, known)| *known == name);
        let id = match known {
            Some((id, _)) => *id,
            None => Uuid([self.metadata_end.try_into().unwrap(); 16]),
        };
        self.names.topics.insert(id, name.to_owned());
        let rack = words.text("rack", "r");
        let racks = vec![vec![rack]; words.number("partitions", 1)];
        self.topics
            .insert(Offset(self.metadata_end), Topic::new(name, id, &racks));
        self.publish_topics();
    }

    pub(super) fn delete_topic(&mut self, name: &str) {
        self.metadata_end += 1;
        self.topics.remove(Offset(self.metadata_end), name);
        self.names.topics.retain(|_, known| known != name);
        self.publish_topics();
    }

    pub(super) fn publish_topics(&mut self) {
        if self.metadata_end > 0 {
            self.coordinator
                .topics_changed(Arc::new(self.topics.clone()));
        }
    }

    /// `match deny=t` runs the job that was ordered, for a client that may not describe `t`.
    pub(super) fn match_regexes(&mut self, words: &Words<'_>) {
        let denied = words.get("deny");
        let Some(job) = self.regex_job.take() else {
            return;
        };
        let matches = job.run(|topic| Some(topic) != denied);
        self.coordinator.regexes_matched(self.now(), &matches);
    }

    /// `assign=a#1:x,b#1:y` in a SyncGroup, or `assigned=a#1=t:0+1;b#1=t:2` for what consumers understand.
    pub(super) fn assignments(
        &self,
        words: &Words<'_>,
    ) -> Vec<SyncGroupRequestAssignment<'static>> {
        let text = words.list("assign").into_iter().map(|pair| {
            let (member, assignment) = pair.split_once(':').unwrap();
            (member, assignment.as_bytes().to_vec())
        });
        let assigned = words.get("assigned").unwrap_or_default();
        let partitions = assigned.split(';').filter_map(|pair| pair.split_once('='));
        let partitions = partitions.map(|(member, partitions)| (member, assignment(partitions)));
        text.chain(partitions)
            .map(|(member, assignment)| SyncGroupRequestAssignment {
                member_id: self.names.long(member).into(),
                assignment: assignment.into(),
                ..SyncGroupRequestAssignment::default()
            })
            .collect()
    }

    /// A heartbeat. One with epoch 0 has all that a join needs.
    pub(super) fn heartbeat(&self, words: &Words<'_>) -> GroupRequest {
        let epoch = words.number("epoch", 0);
        let text = |key: &str| words.get(key).map(|text| text.to_owned().into());
        let is_joining = epoch == 0 && words.get("bare").is_none();
        let topics = words.get("topics").map(|_| {
            let names = words
                .list("topics")
                .into_iter()
                .filter(|name| !name.is_empty());
            owned(names.collect())
        });
        GroupRequest::ConsumerGroupHeartbeat(ConsumerGroupHeartbeatRequest {
            group_id: words.text("group", "g").into(),
            member_id: self.names.long(&words.text("id", "")).into(),
            member_epoch: epoch,
            instance_id: text("instance"),
            rack_id: text("rack"),
            rebalance_timeout_ms: words.number("rebalance", if is_joining { 60_000 } else { -1 }),
            subscribed_topic_names: topics,
            subscribed_topic_regex: text("regex"),
            server_assignor: text("assignor"),
            topic_partitions: match words.get("owned") {
                None | Some("") if is_joining => Some(Vec::new()),
                None => None,
                Some(text) => Some(self.names.partitions(text)),
            },
            ..ConsumerGroupHeartbeatRequest::default()
        })
    }
}

/// The assignment of a classic member: text, as most transcripts have it, or what a consumer group writes.
pub(super) fn classic_assignment(bytes: &[u8]) -> String {
    if bytes.first() != Some(&0) {
        return String::from_utf8_lossy(bytes).into_owned();
    }
    let mut reader = Reader::new(bytes);
    let version = reader.i16().unwrap();
    let read = ConsumerProtocolAssignment::decode(&mut reader, version).unwrap();
    let topics = read.assigned_partitions.iter().map(|assigned| {
        let partitions: Vec<_> = assigned
            .partitions
            .iter()
            .map(ToString::to_string)
            .collect();
        format!("{}:{}", assigned.topic, partitions.join("+"))
    });
    format!("v{version}[{}]", topics.collect::<Vec<_>>().join(","))
}

/// `t:0+1,u:3`.
pub(super) fn parse_partitions(text: &str) -> impl Iterator<Item = (&str, Vec<i32>)> {
    let parts = text.split(',').filter(|part| !part.is_empty());
    parts.map(|part| {
        let (topic, indexes) = part.split_once(':').unwrap();
        let indexes = indexes.split('+').map(|index| index.parse().unwrap());
        (topic, indexes.collect())
    })
}

/// An assignment as the leader of a classic group writes it.
fn assignment(partitions: &str) -> Vec<u8> {
    let assignment = ConsumerProtocolAssignment {
        assigned_partitions: parse_partitions(partitions)
            .map(
                |(topic, partitions)| consumer_protocol_assignment::TopicPartition {
                    topic: topic.to_owned().into(),
                    partitions,
                },
            )
            .collect(),
        user_data: None,
    };
    let mut writer = Writer::new();
    writer.i16(1);
    assignment.encode(&mut writer, 1).unwrap();
    writer.into_vec()
}

/// A subscription with the partitions that the member has, as cooperative consumers send it.
pub(super) fn subscription(topics: &[&str], owned_partitions: &str) -> Vec<u8> {
    let subscription = ConsumerProtocolSubscription {
        topics: owned(topics.to_vec()),
        owned_partitions: parse_partitions(owned_partitions)
            .map(
                |(topic, partitions)| consumer_protocol_subscription::TopicPartition {
                    topic: topic.to_owned().into(),
                    partitions,
                },
            )
            .collect(),
        ..ConsumerProtocolSubscription::default()
    };
    let mut writer = Writer::new();
    writer.i16(1);
    subscription.encode(&mut writer, 1).unwrap();
    writer.into_vec()
}

impl Names {
    fn partitions(&self, text: &str) -> Vec<TopicPartitions<'static>> {
        let parts = parse_partitions(text).map(|(topic, partitions)| {
            let found = self.topics.iter().find(|(_, name)| *name == topic);
            TopicPartitions {
                topic_id: *found.unwrap().0,
                partitions,
                ..TopicPartitions::default()
            }
        });
        parts.collect()
    }

    pub(super) fn assigned<'a>(&self, topics: impl Iterator<Item = (Uuid, &'a [i32])>) -> String {
        let topics = topics.map(|(id, partitions)| {
            let partitions: Vec<_> = partitions.iter().map(ToString::to_string).collect();
            let name = self.topics.get(&id).map_or("deleted", String::as_str);
            format!("{name}:{}", partitions.join("+"))
        });
        format!("[{}]", topics.collect::<Vec<_>>().join(","))
    }

    pub(super) fn consumer_heartbeat(
        &mut self,
        reply: &ConsumerGroupHeartbeatResponse<'_>,
    ) -> String {
        if !reply.error_code.is_none() {
            assert_eq!((reply.member_epoch, reply.heartbeat_interval_ms), (0, 0));
            return reply.error_code.name().to_owned();
        }
        assert_eq!(reply.heartbeat_interval_ms > 0, reply.member_epoch >= 0);
        let member = self.short(reply.member_id.as_deref().unwrap());
        let assignment = reply.assignment.as_ref().map_or_else(
            || "null".to_owned(),
            |assignment| {
                let topics = assignment.topic_partitions.iter();
                self.assigned(topics.map(|t| (t.topic_id, &*t.partitions)))
            },
        );
        format!("{member} epoch={} {assignment}", reply.member_epoch)
    }

    pub(super) fn consumer_group(&mut self, group: &DescribedGroup<'_>) -> String {
        if !group.error_code.is_none() {
            return group.error_code.name().to_owned();
        }
        let mut line = format!(
            "{} epoch={}/{} {}",
            group.group_state, group.assignment_epoch, group.group_epoch, group.assignor_name
        );
        for member in &group.members {
            assert!(member.subscribed_topic_regex.is_some());
            let current = member.assignment.topic_partitions.iter();
            let target = member.target_assignment.topic_partitions.iter();
            line += &format!(
                " {}({}{}{}->{})",
                self.short(&member.member_id),
                member.member_epoch,
                if member.member_type == 0 {
                    " classic "
                } else {
                    " "
                },
                self.assigned(current.map(|t| (t.topic_id, &*t.partitions))),
                self.assigned(target.map(|t| (t.topic_id, &*t.partitions))),
            );
        }
        line
    }

    pub(super) fn consumer_record(
        &mut self,
        kind: i16,
        key: &mut Reader<'_>,
        value: Option<Reader<'_>>,
    ) -> String {
        key.string().unwrap();
        let id = match kind {
            3 | 4 | 6 => String::new(),
            _ => format!("{} ", self.short(&key.string().unwrap())),
        };
        let Some(mut value) = value else {
            return format!("{kind}({id}null)");
        };
        let shown = match kind {
            3 => {
                let value = ConsumerGroupMetadataValue::decode(&mut value, 0).unwrap();
                value.epoch.to_string()
            }
            5 => {
                let value = ConsumerGroupMemberMetadataValue::decode(&mut value, 0).unwrap();
                let mut shown = value.subscribed_topic_names.join("+");
                shown += &value
                    .subscribed_topic_regex
                    .map_or(String::new(), |r| format!("~{r}"));
                shown += &value
                    .instance_id
                    .map_or(String::new(), |id| format!(" instance={id}"));
                let classic = value.classic_member_metadata.map(|_| " classic");
                shown + classic.unwrap_or_default()
            }
            6 => {
                let decode = ConsumerGroupTargetAssignmentMetadataValue::decode;
                decode(&mut value, 0).unwrap().assignment_epoch.to_string()
            }
            7 => {
                let value =
                    ConsumerGroupTargetAssignmentMemberValue::decode(&mut value, 0).unwrap();
                let topics = value.topic_partitions.iter();
                self.assigned(topics.map(|t| (t.topic_id, &*t.partitions)))
            }
            8 => {
                let value =
                    ConsumerGroupCurrentMemberAssignmentValue::decode(&mut value, 0).unwrap();
                let assigned = value.assigned_partitions.iter();
                let pending = value.partitions_pending_revocation.iter();
                let states = BTreeMap::from([(0, "stable"), (1, "unrevoked"), (2, "unreleased")]);
                let mut shown = format!(
                    "{} {} {}",
                    value.member_epoch,
                    states[&value.state],
                    self.assigned(assigned.map(|t| (t.topic_id, &*t.partitions)))
                );
                if !value.partitions_pending_revocation.is_empty() {
                    shown += "-";
                    shown += &self.assigned(pending.map(|t| (t.topic_id, &*t.partitions)));
                }
                shown
            }
            16 => {
                let value = ConsumerGroupRegularExpressionValue::decode(&mut value, 0).unwrap();
                value.topics.join("+")
            }
            other => panic!("key of type {other}"),
        };
        format!("{kind}({id}{shown})")
    }
}
