//! The language of the transcripts and of the recorded answers.
//!
//! A request is `VERB ID [PRODUCER] [PARTITIONS] [key=value ...]`, a producer `P1:0` the first
//! producer id with epoch 0, partitions the indices in topic `a`. An answer is shown behind its
//! request and an arrow.

use std::{collections::BTreeMap, sync::Arc};

use ottla_protocol::{
    ErrorCode,
    messages::TransactionLogKey,
    transaction::{TransactionKey, TransactionValue},
};
use ottla_transactions::{
    Call, Coordinator, KeyValue, Output, Producer, Reply, Request, TransactionConfig,
    TransactionState, TransactionVersion, WriteId,
};
use ottla_types::{Mono, Now, ProducerEpoch, ProducerId, RequestToken, TopicPartition, WallMs};

pub(crate) struct Script {
    coordinator: Coordinator,
    elapsed_ms: u64,
    last_id: i64,
    requests: Vec<(String, Request)>,
    appended: BTreeMap<WriteId, Vec<KeyValue>>,
    log: Vec<KeyValue>,
    /// Whether appends are committed, and markers written, as soon as they are ordered.
    settles: bool,
}

fn new_coordinator() -> Coordinator {
    Coordinator::new(TransactionConfig::default(), TransactionVersion(2))
}

impl Script {
    pub(crate) fn new(settles: bool) -> Self {
        let mut script = Self {
            coordinator: new_coordinator(),
            elapsed_ms: 0,
            last_id: 0,
            requests: Vec::new(),
            appended: BTreeMap::new(),
            log: Vec::new(),
            settles,
        };
        script.coordinator.loaded(script.now());
        script
    }

    pub(crate) const fn stop_settling(&mut self) {
        self.settles = false;
    }

    fn now(&self) -> Now {
        Now {
            mono: Mono::from_ms(self.elapsed_ms),
            wall: WallMs(self.elapsed_ms.cast_signed()),
        }
    }

    /// Runs one command and says what the coordinator orders.
    pub(crate) fn run(&mut self, line: &str) -> Vec<String> {
        let words: Vec<&str> = line.split(' ').collect();
        let now = self.now();
        match words[0] {
            "wait" => {
                let seconds: f64 = words[1].parse().unwrap();
                self.advance(std::time::Duration::from_secs_f64(seconds));
            }
            "committed" => {
                let write = WriteId(words[1].parse().unwrap());
                self.commit(write);
            }
            "failed" => {
                let write = WriteId(words[1].parse().unwrap());
                self.appended.remove(&write);
                self.coordinator.failed(now, write, code(words[2]));
            }
            "marked" => {
                self.coordinator.markers_written(
                    now,
                    &words[1].into(),
                    producer(words[2]),
                    &partitions(words[3]),
                );
            }
            "unload" => self.coordinator.unload(),
            "load" => {
                self.appended.clear();
                self.coordinator = new_coordinator();
                for (key, value) in &self.log {
                    self.coordinator.load(key, value.as_deref()).unwrap();
                }
            }
            "loaded" => self.coordinator.loaded(now),
            "version" => {
                let version = TransactionVersion(words[1].parse().unwrap());
                self.coordinator.set_version(version);
            }
            "climb" => {
                let epoch = format!(":{}", words[2]);
                let last = loop {
                    let shown = self.run(&format!("init {}", words[1]));
                    if shown[0].ends_with(&epoch) {
                        break shown[0].clone();
                    }
                };
                let (_, answer) = last.split_once(" -> ").unwrap();
                return vec![format!("{line} -> {answer}")];
            }
            _ => self.ask(line, &words, None),
        }
        self.drain()
    }

    fn ask(&mut self, line: &str, words: &[&str], unused_id: Option<ProducerId>) {
        let token = RequestToken(self.requests.len().try_into().unwrap());
        let request = request(words);
        self.requests.push((line.to_owned(), request.clone()));
        let call = Call { token, unused_id };
        self.coordinator.handle(self.now(), call, &request);
    }

    fn advance(&mut self, by: std::time::Duration) {
        let end = self.now().mono + by;
        while let Some(due) = self.coordinator.next_deadline().filter(|due| *due <= end) {
            self.elapsed_ms = self.elapsed_ms.max(due.0 / 1_000_000);
            self.coordinator.tick(self.now());
            if self.settles {
                assert_eq!(self.drain(), Vec::<String>::new());
            }
        }
        self.elapsed_ms = end.0 / 1_000_000;
    }

    fn commit(&mut self, write: WriteId) {
        while let Some(first) = self.appended.first_entry().filter(|e| *e.key() <= write) {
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
                        let states = records
                            .iter()
                            .map(|(key, value)| state(key, value.as_deref()));
                        let states: Vec<_> = states.collect();
                        shown.push(format!("append {} {}", write.0, states.join("; ")));
                    }
                    self.appended.insert(write, records);
                    if self.settles {
                        self.commit(write);
                    }
                }
                Output::WriteMarkers {
                    transactional_id,
                    markers,
                } => {
                    if self.settles {
                        let now = self.now();
                        self.coordinator.markers_written(
                            now,
                            &transactional_id,
                            markers.producer,
                            &markers.partitions,
                        );
                        continue;
                    }
                    let end = if markers.commit { "commit" } else { "abort" };
                    let producer = name(markers.producer);
                    let places = indices(&markers.partitions);
                    let version = markers.version.0;
                    shown.push(format!(
                        "mark {end} {transactional_id} {producer} {places} v={version}"
                    ));
                }
                Output::Reply { token, reply } => {
                    let index = usize::try_from(token.0).unwrap();
                    let (line, request) = self.requests[index].clone();
                    if reply == Reply::NeedsProducerId {
                        self.last_id += 1;
                        let words: Vec<&str> = line.split(' ').collect();
                        self.ask(&line, &words, Some(ProducerId(self.last_id)));
                    } else {
                        shown.push(format!("{line} -> {}", answer(&request, &reply)));
                    }
                }
            }
        }
        shown
    }
}

fn request(words: &[&str]) -> Request {
    let options: BTreeMap<_, _> = words
        .iter()
        .filter_map(|word| word.split_once('='))
        .collect();
    let option = |key: &str, default: i32| options.get(key).map_or(default, |v| v.parse().unwrap());
    let plain: Vec<_> = words.iter().filter(|word| !word.contains('=')).collect();
    let transactional_id: Arc<str> = plain.get(1).map_or("", |id| id.trim_matches('"')).into();
    // The transaction version that the version of the request implies.
    let version = |first: i32, default: i32| {
        let follows = option("v", default) >= first;
        TransactionVersion(if follows { 2 } else { 0 })
    };
    match *plain[0] {
        "init" => Request::InitProducerId {
            transactional_id,
            timeout_ms: option("timeout", 60_000),
            expected: plain.get(2).map(|name| producer(name)),
        },
        "add" | "verify" => Request::AddPartitions {
            transactional_id,
            producer: producer(plain[2]),
            partitions: partitions(plain[3]),
            verify_only: *plain[0] == "verify",
            version: version(4, 4),
        },
        "commit" | "abort" => Request::EndTransaction {
            transactional_id,
            producer: producer(plain[2]),
            commit: *plain[0] == "commit",
            version: version(5, 5),
        },
        "describe" => Request::Describe { transactional_id },
        "list" => Request::List,
        other => panic!("{other}"),
    }
}

fn producer(name: &str) -> Producer {
    let (id, epoch) = name.trim_start_matches('P').split_once(':').unwrap();
    Producer {
        id: ProducerId(id.parse().unwrap()),
        epoch: ProducerEpoch(epoch.parse().unwrap()),
    }
}

fn name(producer: Producer) -> String {
    format!("P{}:{}", producer.id, producer.epoch)
}

fn partitions(indices: &str) -> Vec<TopicPartition> {
    let indices = indices.split(',');
    indices
        .map(|index| TopicPartition::new("a", index.parse::<i32>().unwrap()))
        .collect()
}

fn indices<'a>(partitions: impl IntoIterator<Item = &'a TopicPartition>) -> String {
    let indices = partitions
        .into_iter()
        .map(|place| place.partition.to_string());
    indices.collect::<Vec<_>>().join(",")
}

fn code(name: &str) -> ErrorCode {
    *ErrorCode::ALL
        .iter()
        .find(|code| code.name() == name)
        .unwrap()
}

fn answer(request: &Request, reply: &Reply) -> String {
    match reply {
        Reply::Refused(code) => code.name().to_owned(),
        Reply::NeedsProducerId => "needs a producer id".to_owned(),
        // Only a producer with an epoch for each transaction is told its next one.
        Reply::Producer(_) if matches!(request, Request::EndTransaction { version, .. } if !version.bumps_epoch()) => {
            "NONE".to_owned()
        }
        Reply::Producer(producer) => name(*producer),
        Reply::Partitions { missing } if missing.is_empty() => "NONE".to_owned(),
        Reply::Partitions { missing } => format!("lacks {}", indices(missing)),
        Reply::Described(transaction) => format!(
            "{} {} [{}] since {}",
            transaction.state,
            name(transaction.producer),
            indices(&transaction.partitions),
            transaction.started
        ),
        Reply::Listed(all) => {
            let all = all.iter().map(|listed| {
                let (id, state) = (&listed.transactional_id, listed.state);
                format!(
                    "{id}=P{} {state} since {}",
                    listed.producer_id, listed.started
                )
            });
            all.collect::<Vec<_>>().join(", ")
        }
    }
}

/// The transactional id and its state in a record.
fn state(key: &[u8], value: Option<&[u8]>) -> String {
    let key = TransactionKey::decode(key).unwrap();
    let TransactionKey::TransactionLog(TransactionLogKey {
        transactional_id: id,
    }) = &key;
    let Some(value) = value else {
        return format!("{id} forgotten");
    };
    let (TransactionValue::TransactionLog(value), version) = key.decode_value(value).unwrap();
    let state = TransactionState::ALL[usize::try_from(value.transaction_status).unwrap()];
    let mut shown = format!(
        "{id} {state} P{}:{}",
        value.producer_id, value.producer_epoch
    );
    if let Some(topics) = &value.transaction_partitions {
        let ids = topics.iter().flat_map(|topic| &topic.partition_ids);
        let ids: Vec<_> = ids.map(ToString::to_string).collect();
        shown += &format!(" [{}]", ids.join(","));
    }
    if value.next_producer_id != -1 {
        shown += &format!(" next=P{}", value.next_producer_id);
    }
    if ![-1, value.producer_id].contains(&value.previous_producer_id) {
        shown += &format!(" previous=P{}", value.previous_producer_id);
    }
    let (start, update) = (
        value.transaction_start_timestamp_ms,
        value.transaction_last_update_timestamp_ms,
    );
    let follows = value.client_transaction_version;
    shown + &format!(" {start}..{update} v={follows} record={version}")
}
