//! Runs load on several connections, and measures latency and the resources of the server.

use std::{
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use hdrhistogram::Histogram;
use ottla_types::Uuid;

use crate::{
    BenchError,
    client::Client,
    clock,
    fetch::{self, Fetching},
    figures::{Figures, histogram, record},
    produce,
    usage::Usage,
};

/// Parameters of a run.
#[derive(Clone, Debug)]
pub struct Plan {
    /// Address of the server.
    pub address: SocketAddr,
    /// Process id of the server, if its CPU time and memory are to be measured.
    pub server_pid: Option<u32>,
    /// Name of the topic; it is created if it does not exist.
    pub topic: String,
    /// Number of partitions. Connection `i` uses partition `i` modulo this number. If there are more partitions than
    /// connections, each producer uses several of them.
    pub partitions: i32,
    /// Number of connections. Each has a thread, or two in an open loop.
    pub connections: u32,
    /// The requests of the connections.
    pub work: Work,
    /// Duration of the load before the measurement.
    pub warm_up: Duration,
    /// Maximum duration of the measurement.
    pub duration: Duration,
    /// The measurement ends after so many bytes of batches.
    pub byte_limit: u64,
}

/// The requests of the connections.
#[derive(Clone, Copy, Debug)]
pub enum Work {
    /// Produce batches.
    Produce {
        /// Maximum bytes of a batch.
        batch: usize,
        /// Bytes of a record's value.
        value: usize,
        /// Required acknowledgements. Not 0, since there would be no response to measure.
        acks: i16,
        /// When to send the next request.
        pace: Pace,
    },
    /// Fetch records that are written before the measurement.
    Fetch {
        /// The Fetch requests of each connection.
        fetching: Fetching,
        /// The batches that are written to each partition first.
        fill: Fill,
    },
}

/// Batches that are written to a partition before it is read.
#[derive(Clone, Copy, Debug)]
pub struct Fill {
    /// Minimum bytes of each partition.
    pub bytes: u64,
    /// Maximum bytes of a batch.
    pub batch: usize,
}

/// When to send the next request.
#[derive(Clone, Copy, Debug)]
pub enum Pace {
    /// After the response to another one, so that the number of requests in flight is constant.
    Closed {
        /// Requests in flight, per connection.
        in_flight: usize,
    },
    /// At scheduled times, independent of the responses. Latency is measured from the scheduled time.
    Open {
        /// Requests per second of all connections together.
        rate: u32,
    },
}

/// State that the threads of a run share.
#[derive(Debug, Default)]
pub struct Shared {
    measuring: AtomicBool,
    ended: AtomicBool,
    requests: AtomicU64,
    bytes: AtomicU64,
}

impl Shared {
    /// Whether the threads must finish.
    #[must_use]
    pub fn has_ended(&self) -> bool {
        self.ended.load(Ordering::Relaxed)
    }

    fn counts(&self) -> (u64, u64) {
        (
            self.requests.load(Ordering::Relaxed),
            self.bytes.load(Ordering::Relaxed),
        )
    }
}

/// The measurements of one connection.
#[derive(Debug)]
pub struct Tally {
    shared: Arc<Shared>,
    latency: Histogram<u64>,
    /// Delays of requests after their scheduled times; only in an open loop.
    pub delay: Option<Histogram<u64>>,
}

impl Tally {
    /// Counts a request with a response.
    pub fn answered(&mut self, sent: Instant, bytes: usize) {
        self.shared.requests.fetch_add(1, Ordering::Relaxed);
        self.shared
            .bytes
            .fetch_add(u64::try_from(bytes).unwrap_or(u64::MAX), Ordering::Relaxed);
        if self.shared.measuring.load(Ordering::Relaxed) {
            record(
                &mut self.latency,
                clock::now().saturating_duration_since(sent),
            );
        }
    }

    /// The state that the threads of the run share.
    #[must_use]
    pub fn shared(&self) -> Arc<Shared> {
        Arc::clone(&self.shared)
    }
}

/// A connection of a run, with its topic and partition.
#[derive(Debug)]
pub struct Lane {
    /// The connection.
    pub client: Client,
    /// The topic.
    pub topic_id: Uuid,
    /// The partition. The first one if a producer has several.
    pub partition: i32,
    /// Number of partitions of the topic.
    pub topic_partitions: i32,
    /// Index of this connection in the run.
    pub index: u32,
    /// Number of connections in the run.
    pub count: u32,
}

/// The scheduled times of the requests of one connection, if all connections together have a fixed rate.
#[derive(Debug)]
pub struct Schedule {
    next: Instant,
    interval: Duration,
}

impl Schedule {
    /// The schedule of the connection `lane`, for `rate` requests per second of all connections together.
    #[must_use]
    pub fn of(lane: &Lane, rate: u32) -> Self {
        let second = Duration::from_secs(1);
        Self {
            next: clock::now() + second * lane.index / rate.max(1),
            interval: second * lane.count / rate.max(1),
        }
    }

    /// Waits until the scheduled time of the next request, and returns it. Late requests are not skipped: for them, it
    /// returns immediately.
    pub fn wait(&mut self) -> Instant {
        let intended = self.next;
        clock::sleep_until(intended);
        self.next += self.interval;
        intended
    }
}

/// Runs a plan.
///
/// # Errors
/// When a request fails, or a connection is closed.
pub fn run(plan: &Plan) -> Result<Figures, BenchError> {
    let mut control = Client::connect(plan.address)?;
    control.check_versions()?;
    let topic_id = control.create_topic(&plan.topic, plan.partitions)?;
    for partition in 0..plan.partitions {
        produce::wait_writable(&mut control, topic_id, partition)?;
    }
    if let Work::Fetch { fill, .. } = plan.work {
        for partition in 0..plan.partitions {
            produce::fill(&mut control, topic_id, partition, fill)?;
        }
    }
    let shared = Arc::new(Shared::default());
    let lanes = lanes(plan, topic_id)?;
    let threads = lanes
        .into_iter()
        .map(|lane| start(plan.work, lane, &shared))
        .collect::<Vec<_>>();
    let measured = measure(plan, &shared, &threads);
    shared.ended.store(true, Ordering::Relaxed);
    let mut figures = measured?;
    for thread in threads {
        let tally = thread
            .join()
            .map_err(|_| BenchError::Unsupported("a thread of the load"))??;
        figures.latency += tally.latency;
        if let Some(delay) = tally.delay {
            *figures.delay.get_or_insert_with(histogram) += delay;
        }
    }
    Ok(figures)
}

fn lanes(plan: &Plan, topic_id: Uuid) -> Result<Vec<Lane>, BenchError> {
    (0..plan.connections)
        .zip((0..plan.partitions).cycle())
        .map(|(index, partition)| {
            let client = Client::connect(plan.address)?;
            Ok(Lane {
                client,
                topic_id,
                partition,
                topic_partitions: plan.partitions,
                index,
                count: plan.connections,
            })
        })
        .collect()
}

type Thread = JoinHandle<Result<Tally, BenchError>>;

fn start(work: Work, lane: Lane, shared: &Arc<Shared>) -> Thread {
    let tally = Tally {
        shared: Arc::clone(shared),
        latency: histogram(),
        delay: None,
    };
    thread::spawn(move || match work {
        Work::Produce {
            batch,
            value,
            acks,
            pace,
        } => {
            let in_flight = match pace {
                Pace::Closed { in_flight } => in_flight,
                Pace::Open { .. } => 1,
            };
            let round = produce::Round::of(&lane, batch, value, acks, in_flight)?;
            match pace {
                Pace::Closed { in_flight } => produce::closed(lane, round, in_flight, tally),
                Pace::Open { rate } => produce::open(lane, round, rate, tally),
            }
        }
        Work::Fetch { fetching, .. } => fetch::closed(lane, fetching, tally),
    })
}

/// Measures the counters and the resource usage for the duration of the plan. Ends early if a thread has failed; its
/// error is then returned by joining it.
fn measure(plan: &Plan, shared: &Shared, threads: &[Thread]) -> Result<Figures, BenchError> {
    let failed = || threads.iter().any(JoinHandle::is_finished);
    clock::poll(plan.warm_up, || failed().then_some(()));
    let usage = || plan.server_pid.map(Usage::of).transpose();
    let (server, client, begun, counts) = (usage()?, Usage::own()?, clock::now(), shared.counts());
    shared.measuring.store(true, Ordering::Relaxed);
    clock::poll(plan.duration, || {
        let full = shared.counts().1.saturating_sub(counts.1) >= plan.byte_limit;
        (full || failed()).then_some(())
    });
    // The latencies of the requests in flight still count, or a stall at the end of a run would be missed.
    let (ended, after) = (clock::now(), shared.counts());
    Ok(Figures {
        elapsed: ended.saturating_duration_since(begun),
        requests: after.0.saturating_sub(counts.0),
        bytes: after.1.saturating_sub(counts.1),
        latency: histogram(),
        delay: None,
        server: usage()?.zip(server).map(|(after, before)| after - before),
        client: Usage::own()? - client,
    })
}
