//! [`Service`]: starts a task for each led partition, shares the memory among them, and reports their state.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use ottla_client::Connector;
use ottla_protocol::broker::delivery_status::{DeliveryStatus, Mode, Repeats, Waiting};
use ottla_types::{
    Mono, PartitionIndex, TopicId, TopicPartition, extensions::client_ids, text::duration,
};
use parking_lot::Mutex;
use tokio::{sync::Semaphore, task::JoinSet, time::sleep};

use crate::{Host, Identity, clock::Clock, partition::Task, schedule::Schedule};

/// The time between two looks at the led partitions.
const INTERVAL: Duration = Duration::from_millis(100);
/// The waiting records that a broker keeps in memory. Each takes up to 130 bytes.
const WINDOW_RECORDS: usize = 300_000;
const MIN_PARTITION_WINDOW_RECORDS: usize = 1000;
/// The size of the records in a broker's open transactions.
const ROUND_BYTES: usize = 4 << 20;
const MIN_PARTITION_ROUND_BYTES: usize = 64 << 10;
/// The most logs that are read at the same time.
const READERS: usize = 4;
/// The time after which a failure is reported that usually ends by itself, such as one during a failover.
const LASTING: Duration = Duration::from_secs(15);
/// The lateness from which a partition counts as stalled.
const STALLED_MS: i64 = 60_000;
/// The time for which possible repeats are reported after a takeover.
const REPEATS_SHOWN_MS: i64 = 7 * 24 * 3_600_000;

/// The delayed delivery of one broker.
#[derive(Debug)]
pub struct Service {
    shared: Arc<Shared>,
    partitions: Mutex<BTreeMap<(TopicId, PartitionIndex), Running>>,
}

#[derive(Debug)]
struct Running {
    identity: Identity,
    /// The task has the only other reference, until it ends.
    progress: Arc<Mutex<Progress>>,
}

/// The state that the tasks share.
#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) host: Arc<dyn Host>,
    pub(crate) readers: Semaphore,
    clock: Mutex<Clock>,
    led: AtomicUsize,
}

/// The state of a partition, as its task has last seen it.
#[derive(Debug, Default)]
pub(crate) struct Progress {
    pub(crate) mode: Mode,
    pub(crate) problem: Option<Problem>,
    /// The time at which the task began to read the log, while it does so.
    pub(crate) reading_since_ms: Option<i64>,
    waiting: Option<Waiting>,
    /// The offset of the first record that is not stable, and the earliest due time of the records that wait for it.
    held_back: Option<(i64, i64)>,
    repeats: Option<Repeats>,
}

#[derive(Debug)]
pub(crate) struct Problem {
    text: String,
    since: Mono,
    is_reported: bool,
}

/// The state of one led partition.
#[derive(Clone, Debug)]
pub struct Report {
    /// The partition of the waiting topic.
    pub partition: TopicPartition,
    /// Its status, which has a problem if the delivery has stalled.
    pub status: DeliveryStatus,
}

impl Service {
    /// A service that delivers nothing until it [runs](Self::run).
    #[must_use]
    pub fn new(host: Arc<dyn Host>) -> Self {
        let shared = Shared {
            host,
            readers: Semaphore::new(READERS),
            clock: Mutex::default(),
            led: AtomicUsize::new(1),
        };
        Self {
            shared: Arc::new(shared),
            partitions: Mutex::default(),
        }
    }

    /// Whether the broker leads a partition of a waiting topic. Call it regularly, so that jumps of the clock are noticed.
    #[must_use]
    pub fn is_needed(&self) -> bool {
        self.shared.now_ms();
        !self.shared.host.led().is_empty()
    }

    /// Delivers records with the node's `connector`, until the broker leads no partition of a waiting topic.
    pub async fn run(&self, mut connector: Connector) {
        client_ids::DELIVERY.clone_into(&mut connector.config.client_id);
        let mut tasks = JoinSet::new();
        loop {
            self.start_tasks(&connector, &mut tasks);
            while let Some(ended) = tasks.try_join_next() {
                if let Err(Ok(panic)) = ended.map_err(tokio::task::JoinError::try_into_panic) {
                    std::panic::resume_unwind(panic);
                }
            }
            if tasks.is_empty() {
                return self.partitions.lock().clear();
            }
            sleep(INTERVAL).await;
        }
    }

    fn start_tasks(&self, connector: &Connector, tasks: &mut JoinSet<()>) {
        let (led, mut partitions) = (self.shared.host.led(), self.partitions.lock());
        self.shared.led.store(led.len().max(1), Ordering::Relaxed);
        partitions.retain(|_, it| Arc::strong_count(&it.progress) > 1);
        for replica in led {
            let identity = replica.identity().clone();
            let key = (identity.topic_id, identity.partition.partition);
            if partitions
                .get(&key)
                .is_none_or(|it| it.identity != identity)
            {
                let progress = Arc::default();
                tasks.spawn(Task::new(&self.shared, connector, replica, &progress).run());
                partitions.insert(key, Running { identity, progress });
            }
        }
    }

    /// The status of a led partition. It has no waiting records until its task has read them.
    #[must_use]
    pub fn status(&self, topic: TopicId, index: PartitionIndex) -> DeliveryStatus {
        let (now_ms, partitions) = (self.shared.now_ms(), self.partitions.lock());
        let running = partitions.get(&(topic, index));
        running
            .map(|it| it.progress.lock().status(now_ms))
            .unwrap_or_default()
    }

    /// The status of all led partitions.
    #[must_use]
    pub fn reports(&self) -> Vec<Report> {
        let (now_ms, partitions) = (self.shared.now_ms(), self.partitions.lock());
        let running = partitions
            .values()
            .filter(|it| Arc::strong_count(&it.progress) > 1);
        let reports = running.map(|it| Report {
            partition: it.identity.partition.clone(),
            status: it.progress.lock().status(now_ms),
        });
        reports.collect()
    }
}

impl Shared {
    pub(crate) fn mono(&self) -> Mono {
        self.host.now().mono
    }

    /// The time by which records are due.
    pub(crate) fn now_ms(&self) -> i64 {
        // The time is read under the lock, so that it never goes back between two threads.
        let mut clock = self.clock.lock();
        clock.read(self.host.now())
    }

    pub(crate) fn window_capacity(&self) -> usize {
        self.share(WINDOW_RECORDS).max(MIN_PARTITION_WINDOW_RECORDS)
    }

    pub(crate) fn round_bytes(&self) -> usize {
        self.share(ROUND_BYTES).max(MIN_PARTITION_ROUND_BYTES)
    }

    fn share(&self, total: usize) -> usize {
        total / self.led.load(Ordering::Relaxed)
    }
}

impl Progress {
    pub(crate) fn update(&mut self, schedule: &Schedule) {
        self.waiting = Some(schedule.waiting());
        self.held_back = schedule.held_back();
        self.repeats = schedule.repeats();
    }

    /// Notes a failure, and returns whether it begins to be reported. Unless it `is_certain` to recur, it must last for that.
    pub(crate) fn note(&mut self, text: String, is_certain: bool, now: Mono) -> bool {
        let earlier = self.problem.take();
        let since = earlier.as_ref().map_or(now, |it| it.since);
        let was_reported = earlier.is_some_and(|it| it.is_reported);
        let is_reported = was_reported || is_certain || now.since(since) >= LASTING;
        self.problem = Some(Problem {
            text,
            since,
            is_reported,
        });
        is_reported && !was_reported
    }

    fn status(&self, now_ms: i64) -> DeliveryStatus {
        let late = |due: Option<i64>| match (self.mode, due) {
            (Mode::Active, Some(due)) => now_ms.saturating_sub(due).max(0),
            _ => 0,
        };
        let held_ms = late(self.held_back.map(|it| it.1));
        let late_ms = late(self.waiting.and_then(|it| it.next_due_ms)).max(held_ms);
        let problem = match (&self.problem, self.held_back) {
            (Some(problem), _) if problem.is_reported => Some(problem.text.clone()),
            (_, Some((offset, _))) if held_ms >= STALLED_MS => Some(format!(
                "Due records wait for the open transaction at offset {offset}. `ottla transactions list` shows its producer."
            )),
            _ if late(self.reading_since_ms) >= STALLED_MS => Some(format!(
                "The leader has been reading the partition for {}, and delivers nothing meanwhile. Long and short delays in \
                 one waiting topic make its log long.",
                duration(late(self.reading_since_ms))
            )),
            _ if late_ms >= STALLED_MS => Some(format!(
                "The delivery is {} behind the due times. If it does not catch up, check the brokers' load and disks.",
                duration(late_ms)
            )),
            _ => None,
        };
        DeliveryStatus {
            mode: self.mode,
            waiting: self.waiting,
            late_ms,
            problem,
            repeats: (self.repeats)
                .filter(|it| now_ms.saturating_sub(it.until_ms) < REPEATS_SHOWN_MS),
        }
    }
}
