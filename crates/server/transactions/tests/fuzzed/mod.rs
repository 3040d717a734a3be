//! The body of this crate's fuzz target.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ottla_protocol::{
    messages::{TransactionLogKey, TransactionLogValue},
    transaction::{TransactionKey, TransactionValue},
};
use ottla_transactions::{
    Call, Coordinator, KeyValue, Markers, Output, Producer, Reply, Request, TransactionConfig,
    TransactionState, TransactionVersion, WriteId,
};
use ottla_types::{
    ErrorCode, Mono, Now, ProducerEpoch, ProducerId, RequestToken, TopicPartition, WallMs,
};

/// Three producers with two transactional ids, whose requests come late and whose answers are lost, and a coordinator
/// whose appends fail and which moves: each transaction ends once, in the same way on every partition that it was allowed to write to, and as its
/// producer wanted and was told.
///
/// Each step takes two bytes: what happens, and to whom or how much.
pub(crate) fn transactions(data: &[u8]) {
    let mut world = World::new();
    for &[action, argument] in data.as_chunks().0 {
        world.step(action, argument);
        world.coordinator.check_invariants();
    }
    world.settle();
}

struct Client {
    transactional_id: Arc<str>,
    producer: Option<Producer>,
    /// The request whose answer it waits for.
    asked: Option<RequestToken>,
}

struct World {
    coordinator: Coordinator,
    now: Mono,
    last_producer_id: i64,
    last_token: u64,
    clients: Vec<Client>,
    /// Requests that have not been answered, and whose they are.
    open: BTreeMap<RequestToken, (usize, Request)>,
    /// All requests so far: any of them may arrive again.
    sent: Vec<(usize, Request)>,
    appended: BTreeMap<WriteId, Vec<KeyValue>>,
    log: Vec<KeyValue>,
    ordered: Vec<(Arc<str>, Markers)>,
    /// The partitions that each producer may write to in its transaction.
    added: BTreeMap<Producer, BTreeSet<TopicPartition>>,
    /// How the transactions ended, by the producer in their markers: the next epoch.
    ended: BTreeMap<Producer, bool>,
}

/// The epoch that the markers of this producer's transaction have.
fn marking(producer: Producer) -> Producer {
    Producer {
        epoch: ProducerEpoch(producer.epoch.0 + 1),
        ..producer
    }
}

fn new_coordinator() -> Coordinator {
    Coordinator::new(TransactionConfig::default(), TransactionVersion(2))
}

impl World {
    fn new() -> Self {
        // The producer of one transactional id has few epochs left.
        let key = TransactionKey::TransactionLog(TransactionLogKey {
            transactional_id: "b".into(),
        });
        let value = TransactionValue::TransactionLog(TransactionLogValue {
            producer_epoch: 32_763,
            ..TransactionLogValue::default()
        });
        let log = vec![(key.encode().unwrap(), Some(value.encode(1).unwrap()))];
        let clients = ["a", "a", "b"].map(|id| Client {
            transactional_id: id.into(),
            producer: None,
            asked: None,
        });
        let mut world = Self {
            coordinator: new_coordinator(),
            now: Mono(0),
            last_producer_id: 0,
            last_token: 0,
            clients: clients.into(),
            open: BTreeMap::new(),
            sent: Vec::new(),
            appended: BTreeMap::new(),
            log,
            ordered: Vec::new(),
            added: BTreeMap::new(),
            ended: BTreeMap::new(),
        };
        world.load();
        world
    }

    fn now(&self) -> Now {
        Now {
            mono: self.now,
            wall: WallMs((self.now.0 / 1_000_000).cast_signed()),
        }
    }

    fn step(&mut self, what: u8, how: u8) {
        let (client, much) = (usize::from(how % 3), how / 3);
        match what % 10 {
            0 => self.initialize(client, much % 2 == 0),
            1 | 2 => self.add(client, i32::from(much % 4), much % 8 >= 6),
            3 => self.end(client, much % 2 == 0),
            // The answer is lost.
            4 if much % 2 == 0 => self.clients[client].asked = None,
            4 => {
                let earlier = self.sent.iter().rev().nth(usize::from(much / 2));
                if let Some((client, request)) = earlier.cloned() {
                    self.send(client, request, None);
                }
            }
            5 | 6 => {
                if let Some(&write) = self.appended.keys().nth(usize::from(how % 4)) {
                    self.commit(write);
                }
            }
            7 if how.is_multiple_of(4) => self.change_leader(usize::from(much)),
            7 => {
                if let Some(&write) = self.appended.keys().nth(usize::from(how % 4)) {
                    self.appended.remove(&write);
                    let code = ErrorCode::COORDINATOR_NOT_AVAILABLE;
                    self.coordinator.failed(self.now(), write, code);
                }
            }
            8 => self.mark(usize::from(how % 4), much),
            _ => self.advance(Duration::from_millis(50 * u64::from(how))),
        }
        self.drain();
    }

    fn initialize(&mut self, client: usize, anew: bool) {
        let asking = &self.clients[client];
        let request = Request::InitProducerId {
            transactional_id: Arc::clone(&asking.transactional_id),
            timeout_ms: 15_000,
            expected: asking.producer.filter(|_| !anew),
        };
        self.ask(client, request, None);
    }

    fn add(&mut self, client: usize, partition: i32, verify_only: bool) {
        let asking = &self.clients[client];
        if let Some(producer) = asking.producer {
            let request = Request::AddPartitions {
                transactional_id: Arc::clone(&asking.transactional_id),
                producer,
                partitions: vec![TopicPartition::new("t", partition)],
                verify_only,
                version: TransactionVersion(2),
            };
            self.ask(client, request, None);
        }
    }

    fn end(&mut self, client: usize, commit: bool) {
        let asking = &self.clients[client];
        if let Some(producer) = asking.producer {
            let request = Request::EndTransaction {
                transactional_id: Arc::clone(&asking.transactional_id),
                producer,
                commit,
                version: TransactionVersion(2),
            };
            self.ask(client, request, None);
        }
    }

    fn ask(&mut self, client: usize, request: Request, unused_id: Option<ProducerId>) {
        if self.clients[client].asked.is_some() {
            return;
        }
        self.sent.push((client, request.clone()));
        self.clients[client].asked = Some(self.send(client, request, unused_id));
    }

    fn send(
        &mut self,
        client: usize,
        request: Request,
        unused_id: Option<ProducerId>,
    ) -> RequestToken {
        self.last_token += 1;
        let token = RequestToken(self.last_token);
        let call = Call { token, unused_id };
        self.coordinator.handle(self.now(), call, &request);
        self.open.insert(token, (client, request));
        token
    }

    fn commit(&mut self, write: WriteId) {
        while let Some(first) = self.appended.first_entry().filter(|e| *e.key() <= write) {
            self.log.extend(first.remove());
        }
        self.coordinator.committed(self.now(), write);
    }

    /// The markers are written, to one partition or to all. The order stays: it may be reported again.
    fn mark(&mut self, order: usize, partition: u8) {
        if let Some((id, markers)) = self.ordered.iter().rev().nth(order) {
            let all = &markers.partitions;
            let one = all.get(usize::from(partition)).map(std::slice::from_ref);
            let now = self.now();
            self.coordinator
                .markers_written(now, id, markers.producer, one.unwrap_or(all));
        }
    }

    fn advance(&mut self, by: Duration) {
        let end = self.now + by;
        while let Some(due) = self.coordinator.next_deadline().filter(|due| *due <= end) {
            self.now = self.now.max(due);
            self.coordinator.tick(self.now());
        }
        self.now = end;
    }

    /// Another coordinator goes on with the log, in which some appends are that were not known to be committed.
    fn change_leader(&mut self, survivors: usize) {
        self.coordinator.unload();
        self.drain();
        assert!(self.open.is_empty(), "unanswered");
        let appended = std::mem::take(&mut self.appended);
        self.log
            .extend(appended.into_values().take(survivors).flatten());
        self.load();
    }

    fn load(&mut self) {
        self.coordinator = new_coordinator();
        for (key, value) in &self.log {
            self.coordinator.load(key, value.as_deref()).unwrap();
        }
        self.coordinator.loaded(self.now());
    }

    fn drain(&mut self) {
        while let Some(output) = self.coordinator.poll_output() {
            match output {
                Output::Append { write, records } => {
                    assert_eq!(self.appended.insert(write, records), None);
                }
                Output::WriteMarkers {
                    transactional_id,
                    markers,
                } => {
                    self.ends(markers.producer, markers.commit);
                    assert!(!markers.commit || self.wants_commit(markers.producer));
                    let written = self.added.iter();
                    let written = written.filter(|(by, _)| marking(**by) == markers.producer);
                    for partition in written.flat_map(|(_, partitions)| partitions) {
                        assert!(markers.partitions.contains(partition), "left open");
                    }
                    self.ordered.push((transactional_id, markers));
                }
                Output::Reply { token, reply } => {
                    let (client, request) = self.open.remove(&token).expect("answered once");
                    let is_heard = self.clients[client].asked == Some(token);
                    if is_heard {
                        self.clients[client].asked = None;
                    }
                    self.hear(client, is_heard, request, reply);
                }
            }
        }
    }

    /// The transaction with these markers ends like this, and never in another way.
    fn ends(&mut self, producer: Producer, commit: bool) {
        assert_eq!(*self.ended.entry(producer).or_insert(commit), commit);
    }

    /// Whether a producer asked for a commit with these markers.
    fn wants_commit(&self, marked: Producer) -> bool {
        self.sent.iter().any(|(_, request)| {
            matches!(request, Request::EndTransaction { producer, commit: true, .. } if marking(*producer) == marked)
        })
    }

    fn hear(&mut self, client: usize, is_heard: bool, request: Request, reply: Reply) {
        match (request, reply) {
            (request, Reply::NeedsProducerId) if is_heard => {
                self.last_producer_id += 1;
                self.ask(client, request, Some(ProducerId(self.last_producer_id)));
            }
            (
                Request::AddPartitions {
                    producer,
                    partitions,
                    ..
                },
                Reply::Partitions { missing },
            ) if missing.is_empty() => self.added.entry(producer).or_default().extend(partitions),
            (request, Reply::Producer(given)) => {
                if let Request::EndTransaction {
                    producer, commit, ..
                } = request
                {
                    self.ends(marking(producer), commit);
                }
                if is_heard {
                    self.clients[client].producer = Some(given);
                    let holders = self.clients.iter();
                    let holders = holders.filter(|client| client.producer == Some(given));
                    assert_eq!(holders.count(), 1, "two producers with one epoch");
                }
            }
            _ => {}
        }
    }

    /// Runs without further failures or writes, so that all transactions end.
    fn settle(&mut self) {
        for _ in 0..8 {
            self.advance(Duration::from_secs(10));
            self.drain();
            if let Some((&write, _)) = self.appended.last_key_value() {
                self.commit(write);
                self.drain();
            }
            for order in 0..self.ordered.len() {
                self.mark(order, u8::MAX);
                self.drain();
            }
        }
        assert!(self.open.is_empty(), "unanswered");
        for id in ["a", "b"] {
            let request = Request::Describe {
                transactional_id: id.into(),
            };
            let call = Call {
                token: RequestToken(0),
                unused_id: None,
            };
            self.coordinator.handle(self.now(), call, &request);
            if let Some(Output::Reply { reply, .. }) = self.coordinator.poll_output()
                && let Reply::Described(transaction) = reply
            {
                let state = transaction.state;
                assert!(
                    !state.is_prepared() && state != TransactionState::Ongoing,
                    "{state}"
                );
            }
        }
        for producer in self.added.keys() {
            assert!(self.ended.contains_key(&marking(*producer)), "never ended");
        }
    }
}
