//! Load of Produce requests, which are encoded once and sent repeatedly.

use std::{
    collections::VecDeque,
    io::Write,
    sync::mpsc,
    thread,
    time::{Duration, Instant},
};

use ottla_protocol::{
    Records, encode_request,
    messages::{
        ProduceRequest, ProduceResponse, ResponseHeader,
        produce_request::{PartitionProduceData, TopicProduceData},
    },
};
use ottla_types::{Saturate, Uuid};
use ottla_wire::Reader;

use crate::{
    BenchError,
    batch::Batch,
    client::{Client, Inbox, header, refused, version},
    clock,
    error::While,
    figures::{histogram, record},
    load::{Fill, Lane, Schedule, Tally},
};

/// An encoded request.
#[derive(Clone, Debug)]
pub struct Prepared {
    frame: Vec<u8>,
}

/// The requests of one connection, one for each of its partitions, which are sent in rotation.
#[derive(Debug)]
pub struct Round {
    /// The frames in order, followed by copies of the first ones, so that any `in_flight` consecutive frames are
    /// contiguous.
    frames: Vec<u8>,
    frame_bytes: usize,
    count: usize,
    next: usize,
    batch_bytes: usize,
}

impl Round {
    /// The requests for every partition of `lane`, of which up to `in_flight` are sent in one write.
    ///
    /// # Errors
    /// None in practice: the version can express the request.
    pub fn of(
        lane: &Lane,
        batch: usize,
        value: usize,
        acks: i16,
        in_flight: usize,
    ) -> Result<Self, BenchError> {
        let batch = Batch::of(batch, value, clock::wall());
        let step = usize::try_from(lane.count).unwrap_or(1);
        let partitions: Vec<i32> = (lane.partition..lane.topic_partitions)
            .step_by(step)
            .collect();
        let mut round = Self {
            frames: Vec::new(),
            frame_bytes: 0,
            count: partitions.len(),
            next: 0,
            batch_bytes: batch.bytes.len(),
        };
        let all = partitions.iter().cycle();
        for partition in all.take(partitions.len() + in_flight) {
            let request = Prepared::with_batch(lane.topic_id, *partition, &batch, acks)?;
            round.frame_bytes = request.frame.len();
            round.frames.extend(request.frame);
        }
        Ok(round)
    }

    /// The next `count` frames.
    fn take(&mut self, count: usize) -> &[u8] {
        let from = self.next;
        self.next = (from + count) % self.count;
        &self.frames[from * self.frame_bytes..(from + count) * self.frame_bytes]
    }
}

impl Prepared {
    /// A request with the given batch.
    ///
    /// # Errors
    /// None in practice: the version can express the request.
    pub fn with_batch(
        topic_id: Uuid,
        partition: i32,
        batch: &Batch,
        acks: i16,
    ) -> Result<Self, BenchError> {
        let request = ProduceRequest {
            acks,
            timeout_ms: 30_000,
            topic_data: vec![TopicProduceData {
                topic_id,
                partition_data: vec![PartitionProduceData {
                    index: partition,
                    records: Some(Records::View(&batch.bytes)),
                    ..PartitionProduceData::default()
                }],
                ..TopicProduceData::default()
            }],
            ..ProduceRequest::default()
        };
        let frame = encode_request(version::PRODUCE, &header(), &request)?
            .to_vec()
            .expect("invariant: requests have no file ranges");
        Ok(Self { frame })
    }

    /// Sends the request, and waits for its response.
    ///
    /// # Errors
    /// When the request fails.
    pub fn send(&self, client: &mut Client) -> Result<(), BenchError> {
        client.send(&self.frame)?;
        check_answer(client.inbox())
    }
}

/// Produces one record to a partition, and retries until that succeeds: a broker may be the leader before it has
/// created the log.
///
/// # Errors
/// When the error is not retriable, or after half a minute.
pub fn wait_writable(
    client: &mut Client,
    topic_id: Uuid,
    partition: i32,
) -> Result<(), BenchError> {
    let batch = Batch::of(1, 1, clock::wall());
    let request = Prepared::with_batch(topic_id, partition, &batch, 1)?;
    let answer = clock::poll(Duration::from_secs(30), || match request.send(client) {
        Err(BenchError::Refused { code, .. }) if code.is_retriable() => None,
        other => Some(other),
    });
    answer.ok_or(BenchError::Timeout(
        "waiting for this broker to lead all partitions of the topic",
    ))?
}

/// Produces records to a partition until it has the wanted size.
///
/// # Errors
/// When a request fails.
pub fn fill(
    client: &mut Client,
    topic_id: Uuid,
    partition: i32,
    fill: Fill,
) -> Result<(), BenchError> {
    let value = if fill.batch < 4096 { 100 } else { 1000 };
    let batch = Batch::of(fill.batch, value, clock::wall());
    let request = Prepared::with_batch(topic_id, partition, &batch, 1)?;
    let size: u64 = batch.bytes.len().saturate();
    for _ in 0..fill.bytes.div_ceil(size) {
        request.send(client)?;
    }
    Ok(())
}

/// Runs a closed loop with `in_flight` requests in flight. After several responses at the same time, as many requests
/// are sent in one write.
///
/// # Errors
/// When a request fails, or the connection is closed.
pub fn closed(
    lane: Lane,
    mut round: Round,
    in_flight: usize,
    mut tally: Tally,
) -> Result<Tally, BenchError> {
    let shared = tally.shared();
    let mut client = lane.client;
    let mut sent: VecDeque<Instant> = VecDeque::with_capacity(in_flight);
    while !shared.has_ended() {
        let missing = in_flight - sent.len();
        let now = clock::now();
        client.send(round.take(missing))?;
        sent.extend(std::iter::repeat_n(now, missing));
        receive(&mut client, &round, &mut sent, &mut tally)?;
    }
    while !sent.is_empty() {
        receive(&mut client, &round, &mut sent, &mut tally)?;
    }
    Ok(tally)
}

/// Waits for a response, and also handles all others that are in the buffer.
fn receive(
    client: &mut Client,
    round: &Round,
    sent: &mut VecDeque<Instant>,
    tally: &mut Tally,
) -> Result<(), BenchError> {
    loop {
        check_answer(client.inbox())?;
        if let Some(sent) = sent.pop_front() {
            tally.answered(sent, round.batch_bytes);
        }
        if sent.is_empty() || !client.inbox().has_frame() {
            return Ok(());
        }
    }
}

/// Runs an open loop: sends requests at scheduled times from a separate thread. Late requests are not skipped, and
/// their latency is measured from the scheduled time.
///
/// # Errors
/// When a request fails, or the connection is closed.
pub fn open(
    lane: Lane,
    mut round: Round,
    rate: u32,
    mut tally: Tally,
) -> Result<Tally, BenchError> {
    let mut schedule = Schedule::of(&lane, rate);
    let shared = tally.shared();
    let (mut stream, mut inbox) = lane.client.split();
    let batch_bytes = round.batch_bytes;
    let (on_the_way, expected) = mpsc::channel();
    let sender = thread::spawn(move || -> Result<_, BenchError> {
        clock::wake_precisely();
        let mut delay = histogram();
        while !shared.has_ended() {
            let intended = schedule.wait();
            record(&mut delay, clock::now().saturating_duration_since(intended));
            stream
                .write_all(round.take(1))
                .during("sending a request")?;
            // The receiver is dropped only after an error, which the receiving thread returns.
            if on_the_way.send(intended).is_err() {
                break;
            }
        }
        Ok(delay)
    });
    for intended in expected {
        check_answer(&mut inbox)?;
        tally.answered(intended, batch_bytes);
    }
    let delay = sender
        .join()
        .map_err(|_| BenchError::Unsupported("a sending thread"))??;
    tally.delay = Some(delay);
    Ok(tally)
}

fn check_answer(inbox: &mut Inbox) -> Result<(), BenchError> {
    let mut reader = Reader::new(inbox.next_frame()?);
    ResponseHeader::decode(&mut reader, 1)?;
    let answer = ProduceResponse::decode(&mut reader, version::PRODUCE)?;
    for partition in answer
        .responses
        .iter()
        .flat_map(|topic| &topic.partition_responses)
    {
        refused("Produce", partition.error_code)?;
    }
    Ok(())
}
