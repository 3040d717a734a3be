//! The producers of one partition: an idempotent one, and a transactional one that writes its own markers.
//!
//! Together they have one write in flight, and send it again until it is acknowledged.

use std::{collections::VecDeque, time::Duration};

use ottla_protocol::messages::{
    ProduceResponse, WriteTxnMarkersRequest, WriteTxnMarkersResponse,
    write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic},
};
use ottla_records::{BatchBuilder, RecordDraft};
use ottla_types::{
    ErrorCode, Mono, ProducerEpoch, ProducerId, RequestToken, Saturate as _, SplitMix64, WallMs,
};

use super::expected::{Expected, Record};
use crate::{
    Answer, Response, produce_request,
    world::{
        World,
        clients::{FIRST_ID, TOPIC},
    },
};

/// A version of Produce with which the broker does not add the partition to a transaction.
const PRODUCE: i16 = 10;
const TIMEOUT: Duration = Duration::from_secs(2);
const BACKOFF: Duration = Duration::from_millis(200);
const KEYS: u64 = 12;

/// A write that is still to be made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Write {
    /// A batch with random keys.
    Plain,
    Transactional,
    Marker {
        commits: bool,
    },
    Value(&'static str),
    Tombstone(&'static str),
}

#[derive(Debug)]
struct Batch {
    bytes: Vec<u8>,
    records: Vec<Record>,
    /// The offset of its first acknowledgement.
    offset: Option<i64>,
}

#[derive(Debug)]
enum Pending {
    Batch(Batch),
    Marker { commits: bool },
}

#[derive(Debug)]
pub(super) struct Writer {
    index: i32,
    random: SplitMix64,
    /// The id of the idempotent producer. The transactional one has the next.
    producer: i64,
    sequences: [i32; 2],
    queue: VecDeque<Write>,
    /// Whether a transaction is open after the writes in the queue.
    is_in_transaction: bool,
    pending: Option<Pending>,
    /// The last acknowledged batch of the idempotent producer.
    last: Option<Batch>,
    /// The machine that has the pending write, its `life`, and the request.
    call: Option<(usize, u64, RequestToken)>,
    /// The timeout of the call, or the time of the next one.
    due: Mono,
    pub(super) last_error: ErrorCode,
}

impl Writer {
    pub(super) fn new(index: i32, seed: u64) -> Self {
        Self {
            index,
            random: SplitMix64::new(seed),
            producer: FIRST_ID,
            sequences: [0; 2],
            queue: VecDeque::new(),
            is_in_transaction: false,
            pending: None,
            last: None,
            call: None,
            due: Mono(0),
            last_error: ErrorCode::NONE,
        }
    }

    pub(super) fn is_idle(&self) -> bool {
        self.pending.is_none() && self.queue.is_empty()
    }

    pub(super) fn push(&mut self, write: Write) {
        match write {
            Write::Transactional => self.is_in_transaction = true,
            Write::Marker { .. } => self.is_in_transaction = false,
            _ => {}
        }
        self.queue.push_back(write);
    }

    pub(super) fn push_random(&mut self, has_transactions: bool) {
        match self.random.below(3) {
            0 if has_transactions => self.push(Write::Transactional),
            1 if self.is_in_transaction => self.end_transaction(),
            _ => self.push(Write::Plain),
        }
    }

    pub(super) fn end_transaction(&mut self) {
        if self.is_in_transaction {
            let commits = self.random.below(2) == 0;
            self.push(Write::Marker { commits });
        }
    }

    /// Sends the last batch again, as if its acknowledgement had been lost. Does nothing if it may be deleted.
    pub(super) fn repeat_last(&mut self, expected: &Expected) {
        if self.is_idle() {
            let last = self.last.take();
            self.pending = last
                .filter(|it| it.offset >= Some(expected.start))
                .map(Pending::Batch);
        }
    }

    /// Continues with new producer ids, as clients must after a loss of their records.
    pub(super) fn restart(&mut self) {
        self.producer += 2;
        (self.sequences, self.last) = ([0; 2], None);
    }

    /// Takes a response, or sends the next request to `leader`. Fails if a response shows a loss or a duplicate.
    pub(super) fn poll(
        &mut self,
        world: &mut World,
        leader: Option<usize>,
        expected: &mut Expected,
    ) -> Result<(), String> {
        if let Some((place, life, token)) = self.call {
            let machine = &mut world.machines[place];
            if let Some(node) = machine.node.as_mut().filter(|_| machine.life == life) {
                match node.answer(token) {
                    Some(Answer::Response(response)) => self.take(&response, expected)?,
                    None if world.now < self.due => return Ok(()),
                    _ => {
                        node.cancel(token);
                        self.last_error = ErrorCode::REQUEST_TIMED_OUT;
                    }
                }
            }
            self.call = None;
            self.due = world.now + BACKOFF * u32::from(self.pending.is_some());
        }
        if let Some(place) = leader.filter(|_| world.now >= self.due) {
            self.send(world, place, -1);
        }
        Ok(())
    }

    /// Sends the pending write, or the next one.
    pub(super) fn send(&mut self, world: &mut World, place: usize, acks: i16) {
        if self.pending.is_none() {
            self.pending = self.queue.pop_front().map(|write| match write {
                Write::Marker { commits } => Pending::Marker { commits },
                _ => Pending::Batch(self.build(write, world.wall_time())),
            });
        }
        let token = match &self.pending {
            Some(Pending::Batch(batch)) => {
                let batches = [(self.index, batch.bytes.clone())];
                let mut request = produce_request(acks, TOPIC, &batches);
                request.transactional_id = batch.is_transactional().then(|| "writer".into());
                world.put(place, PRODUCE, &request)
            }
            Some(Pending::Marker { commits }) => world.put(place, 1, &self.marker(*commits)),
            None => None,
        };
        if let Some(token) = token {
            self.call = Some((place, world.machines[place].life, token));
            self.due = world.now + TIMEOUT;
        }
    }

    fn build(&mut self, write: Write, now: WallMs) -> Batch {
        let is_transactional = write == Write::Transactional;
        let id = self.producer + i64::from(is_transactional);
        let sequence = &mut self.sequences[usize::from(is_transactional)];
        let mut builder = BatchBuilder::new().producer(ProducerId(id), ProducerEpoch(0), *sequence);
        if is_transactional {
            builder = builder.transactional();
        }
        let mut records = Vec::new();
        for _ in 0..=self.random.below(3) {
            let key = match write {
                Write::Value(key) | Write::Tombstone(key) => key.to_owned(),
                _ => self.random.below(KEYS).to_string(),
            };
            let padding = ".".repeat(self.random.below(80).saturate());
            let value = format!("<{}-{}-{sequence}>{padding}", self.index, id - FIRST_ID);
            let value = (!matches!(write, Write::Tombstone(_))).then_some(value);
            builder.append(&RecordDraft::new(
                now,
                Some(key.as_bytes()),
                value.as_deref().map(str::as_bytes),
            ));
            *sequence += 1;
            records.push(Record {
                key,
                value: value.unwrap_or_default(),
                timestamp: now.0,
                is_transactional,
                is_committed: (!is_transactional).then_some(true),
            });
        }
        Batch {
            bytes: builder.build().expect("a small batch"),
            records,
            offset: None,
        }
    }

    fn marker(&self, commits: bool) -> WriteTxnMarkersRequest<'static> {
        WriteTxnMarkersRequest {
            markers: vec![WritableTxnMarker {
                producer_id: self.producer + 1,
                transaction_result: commits,
                topics: vec![WritableTxnMarkerTopic {
                    name: TOPIC.into(),
                    partition_indexes: vec![self.index],
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        }
    }

    fn take(&mut self, response: &Response, expected: &mut Expected) -> Result<(), String> {
        let (code, offset) = if matches!(self.pending, Some(Pending::Batch(_))) {
            let outcome =
                &response.read(ProduceResponse::decode).responses[0].partition_responses[0];
            (outcome.error_code, outcome.base_offset)
        } else {
            let marker = &response.read(WriteTxnMarkersResponse::decode).markers[0];
            (marker.topics[0].partitions[0].error_code, -1)
        };
        self.last_error = code;
        match self.pending.take_if(|_| code.is_none()) {
            Some(Pending::Marker { commits }) => expected.end_transaction(commits),
            Some(Pending::Batch(mut batch)) => {
                batch.acknowledge(offset, expected)?;
                if !batch.is_transactional() {
                    self.last = Some(batch);
                }
            }
            None if code.is_retriable() => {}
            None => return Err(format!("a write is refused with {code}")),
        }
        Ok(())
    }
}

impl Batch {
    fn is_transactional(&self) -> bool {
        self.records[0].is_committed.is_none()
    }

    fn acknowledge(&mut self, offset: i64, expected: &mut Expected) -> Result<(), String> {
        match self.offset.replace(offset) {
            Some(first) if first == offset => Ok(()),
            Some(first) => Err(format!(
                "the batch of offset {first} is written again at {offset}"
            )),
            None if offset < expected.end() => {
                Err(format!("offset {offset} is acknowledged twice"))
            }
            None => {
                expected
                    .records
                    .extend((offset..).zip(self.records.iter().cloned()));
                Ok(())
            }
        }
    }
}
