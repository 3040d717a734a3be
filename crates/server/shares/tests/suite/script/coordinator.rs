//! A share coordinator, with its log. Requests are about a partition of one topic; partition 9 does not exist.

use std::{collections::BTreeMap, sync::Arc};

use ottla_protocol::{
    messages::{ShareSnapshotKey, ShareUpdateKey},
    share::{ShareKey, ShareValue},
};
use ottla_shares::{
    Call, Coordinator, CoordinatorConfig, DeliveryState, KeyValue, Output, Reply, Request,
    SharePartitionKey, StateBatch, StateWrite, WriteId,
};
use ottla_types::{LeaderEpoch, Mono, Now, Offset, PartitionIndex, RequestToken, TopicId, WallMs};

use super::{Line, code, show, span};

pub(crate) struct Keeper {
    coordinator: Coordinator,
    config: CoordinatorConfig,
    elapsed_ms: u64,
    requests: Vec<String>,
    appended: BTreeMap<WriteId, Vec<KeyValue>>,
    /// Offsets of the log are those in this list.
    log: Vec<KeyValue>,
    log_start: usize,
    group: Arc<str>,
    topic_id: TopicId,
    /// Whether appends are committed as soon as they are ordered, and not shown.
    settles: bool,
}

const STATES: [(&str, i8); 4] = [
    ("available", 0),
    ("acquired", 1),
    ("acknowledged", 2),
    ("archived", 4),
];

impl Keeper {
    pub(crate) const VERBS: &[&str] = &[
        "initialize",
        "read",
        "write",
        "delete",
        "summary",
        "committed",
        "failed",
        "unload",
        "load",
        "loaded",
        "snapshot-after",
        "topic-deleted",
    ];

    pub(crate) fn new(settles: bool) -> Self {
        let config = CoordinatorConfig::default();
        let mut keeper = Self {
            coordinator: Coordinator::new(config.clone()),
            config,
            elapsed_ms: 0,
            requests: Vec::new(),
            appended: BTreeMap::new(),
            log: Vec::new(),
            log_start: 0,
            group: "g".into(),
            topic_id: TopicId::ZERO,
            settles,
        };
        keeper.coordinator.loaded(keeper.now());
        keeper
    }

    fn now(&self) -> Now {
        Now {
            mono: Mono::from_ms(self.elapsed_ms),
            wall: WallMs(self.elapsed_ms.cast_signed()),
        }
    }

    /// Reloads the coordinator from these records.
    pub(crate) fn replace_log(&mut self, log: Vec<KeyValue>) {
        let (ShareKey::ShareSnapshot(ShareSnapshotKey {
            group_id, topic_id, ..
        })
        | ShareKey::ShareUpdate(ShareUpdateKey {
            group_id, topic_id, ..
        })) = ShareKey::decode(&log[0].0).unwrap();
        (self.group, self.topic_id) = (group_id.as_ref().into(), topic_id);
        self.log = log;
        self.run(&Line::new("load"));
        self.run(&Line::new("loaded"));
    }

    /// The records of the log.
    pub(crate) fn records(&self) -> Vec<String> {
        let records = self.log.iter();
        let records = records.map(|(key, value)| record(key, value.as_deref()));
        records.collect()
    }

    pub(crate) fn run(&mut self, line: &Line<'_>) -> Vec<String> {
        let now = self.now();
        match line.verb {
            "wait" => {
                let end = now.mono + std::time::Duration::from_secs_f64(line.word(0));
                while let Some(due) = self.coordinator.next_deadline().filter(|due| *due <= end) {
                    self.elapsed_ms = self.elapsed_ms.max(due.0 / 1_000_000);
                    self.coordinator.tick(self.now());
                }
                self.elapsed_ms = end.0 / 1_000_000;
            }
            "committed" => self.commit(WriteId(line.word(0))),
            "failed" => {
                let write = WriteId(line.word(0));
                self.appended.remove(&write);
                self.coordinator.failed(now, write, code(line.words[1]));
            }
            "unload" => self.coordinator.unload(),
            "load" => {
                self.appended.clear();
                self.coordinator = Coordinator::new(self.config.clone());
                for (offset, (key, value)) in self.log.iter().enumerate().skip(self.log_start) {
                    let offset = Offset(offset.try_into().unwrap());
                    self.coordinator
                        .load(offset, key, value.as_deref())
                        .unwrap();
                }
            }
            "loaded" => self.coordinator.loaded(now),
            "snapshot-after" => {
                self.config.updates_per_snapshot = line.word(0);
                *self = Self {
                    coordinator: Coordinator::new(self.config.clone()),
                    config: self.config.clone(),
                    ..Self::new(self.settles)
                };
                self.coordinator.loaded(now);
            }
            "topic-deleted" => self.coordinator.topics_deleted(now, &[TopicId::ZERO]),
            _ => {
                let token = RequestToken(self.requests.len().try_into().unwrap());
                self.requests.push(line.text.to_owned());
                let key = SharePartitionKey {
                    group: Arc::clone(&self.group),
                    topic_id: self.topic_id,
                    partition: PartitionIndex(line.word(0)),
                };
                let request = request(key, line);
                let call = Call {
                    token,
                    partition_exists: (0..9).contains(&request.key().partition.0),
                };
                self.coordinator.handle(now, call, &request);
            }
        }
        self.drain()
    }

    /// Asks a coordinator that settles, and returns its reply.
    pub(crate) fn ask(&mut self, request: &Request) -> Reply {
        let call = Call {
            token: RequestToken(0),
            partition_exists: true,
        };
        self.coordinator.handle(self.now(), call, request);
        loop {
            match self.coordinator.poll_output().unwrap() {
                Output::Reply { reply, .. } => return reply,
                Output::Append { write, records } => {
                    self.appended.insert(write, records);
                    self.commit(write);
                }
                Output::DeleteRecords { .. } => {}
            }
        }
    }

    fn commit(&mut self, write: WriteId) {
        while let Some(first) = self.appended.first_entry().filter(|e| *e.key() <= write) {
            let offset = Offset(self.log.len().try_into().unwrap());
            self.coordinator.appended(*first.key(), offset);
            self.log.extend(first.remove());
        }
        self.coordinator.committed(self.now(), write);
    }

    fn drain(&mut self) -> Vec<String> {
        let mut shown = Vec::new();
        while let Some(output) = self.coordinator.poll_output() {
            self.coordinator.check_invariants();
            match output {
                Output::Append { write, records } => {
                    if !self.settles {
                        let records = records
                            .iter()
                            .map(|(key, value)| record(key, value.as_deref()));
                        let records: Vec<_> = records.collect();
                        shown.push(format!("append {} {}", write.0, records.join("; ")));
                    }
                    self.appended.insert(write, records);
                    if self.settles {
                        self.commit(write);
                    }
                }
                Output::Reply { token, reply } => {
                    let index = usize::try_from(token.0).unwrap();
                    shown.push(format!("{} -> {}", self.requests[index], answer(&reply)));
                }
                Output::DeleteRecords { before } => {
                    self.log_start = before.0.try_into().unwrap();
                    shown.push(format!("delete records before {before}"));
                }
            }
        }
        shown
    }
}

pub(crate) fn key(partition: i32) -> SharePartitionKey {
    SharePartitionKey {
        group: "g".into(),
        topic_id: TopicId::ZERO,
        partition: PartitionIndex(partition),
    }
}

fn request(key: SharePartitionKey, line: &Line<'_>) -> Request {
    match line.verb {
        "initialize" => Request::Initialize {
            key,
            state_epoch: line.option("epoch", 0),
            start_offset: Offset(line.option("start", 0)),
        },
        "read" => Request::Read {
            key,
            leader_epoch: LeaderEpoch(line.option("leader", 0)),
        },
        "write" => Request::Write {
            key,
            state: StateWrite {
                state_epoch: line.option("epoch", 0),
                leader_epoch: LeaderEpoch(line.option("leader", 0)),
                start_offset: Offset(line.option("start", -1)),
                delivery_complete_count: line.option("done", -1),
                batches: line.words[1..].iter().map(|word| batch(word)).collect(),
            },
        },
        "delete" => Request::Delete { key },
        "summary" => Request::Summary { key },
        other => panic!("{other}"),
    }
}

/// A batch such as `0-4=available:1`.
fn batch(word: &str) -> StateBatch {
    let (offsets, facts) = word.split_once('=').unwrap();
    let (name, count) = facts.split_once(':').unwrap();
    let (first_offset, last_offset) = span(offsets);
    let (_, state) = STATES.iter().find(|(known, _)| *known == name).unwrap();
    StateBatch {
        first_offset,
        last_offset,
        state: DeliveryState(*state),
        delivery_count: count.parse().unwrap(),
    }
}

/// Batches, each behind a space.
pub(crate) fn batches(batches: impl IntoIterator<Item = StateBatch>) -> String {
    let shown = batches.into_iter().map(|batch| {
        let (name, _) = STATES
            .iter()
            .find(|(_, state)| *state == batch.state.0)
            .unwrap();
        let offsets = show(batch.first_offset, batch.last_offset);
        format!(" {offsets}={name}:{}", batch.delivery_count)
    });
    shown.collect()
}

fn answer(reply: &Reply) -> String {
    match reply {
        Reply::Refused(code) => code.name().to_owned(),
        Reply::Done => "NONE".to_owned(),
        Reply::State(state) => {
            let shown = batches(state.batches.iter().copied());
            format!(
                "epoch={} start={}{shown}",
                state.state_epoch, state.start_offset
            )
        }
        Reply::Summary(summary) => format!(
            "epoch={} leader={} start={} done={}",
            summary.state_epoch,
            summary.leader_epoch,
            summary.start_offset,
            summary.delivery_complete_count
        ),
    }
}

/// The partition and the state in a record.
fn record(key: &[u8], value: Option<&[u8]>) -> String {
    let key = ShareKey::decode(key).unwrap();
    let (ShareKey::ShareSnapshot(ShareSnapshotKey { partition, .. })
    | ShareKey::ShareUpdate(ShareUpdateKey { partition, .. })) = &key;
    let Some(value) = value else {
        return format!("{partition} deleted");
    };
    let state = |first, last, state, count| StateBatch {
        first_offset: Offset(first),
        last_offset: Offset(last),
        state: DeliveryState(state),
        delivery_count: count,
    };
    match key.decode_value(value).unwrap().0 {
        ShareValue::ShareSnapshot(value) => {
            let all = value.state_batches.iter();
            let all = all.map(|b| {
                state(
                    b.first_offset,
                    b.last_offset,
                    b.delivery_state,
                    b.delivery_count,
                )
            });
            format!(
                "{partition} snapshot={} epoch={} leader={} start={} done={}{} created={} written={}",
                value.snapshot_epoch,
                value.state_epoch,
                value.leader_epoch,
                value.start_offset,
                value.delivery_complete_count,
                batches(all),
                value.create_timestamp,
                value.write_timestamp
            )
        }
        ShareValue::ShareUpdate(value) => {
            let all = value.state_batches.iter();
            let all = all.map(|b| {
                state(
                    b.first_offset,
                    b.last_offset,
                    b.delivery_state,
                    b.delivery_count,
                )
            });
            format!(
                "{partition} update={} leader={} start={} done={}{}",
                value.snapshot_epoch,
                value.leader_epoch,
                value.start_offset,
                value.delivery_complete_count,
                batches(all)
            )
        }
    }
}
