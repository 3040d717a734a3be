//! The task that delivers the records of one partition, for as long as this broker leads it.

use std::{sync::Arc, time::Duration};

use ottla_client::{
    Connector, ErrorCode,
    relay::{Context as _, Failure},
};
use ottla_protocol::broker::delivery_status::Mode;
use ottla_types::{Mono, Saturate, delivery::ID, text::utc};
use parking_lot::Mutex;
use tokio::{task::spawn_blocking, time::sleep};
use tracing::{debug, warn};

use crate::{
    Extent, Replica, Result, Terms, copies,
    schedule::{Limits, Round, Schedule},
    service::{Progress, Shared},
    writer::{self, Writer},
};

/// The longest time between two looks at the log.
const POLL: Duration = Duration::from_millis(20);
/// The time between two looks at a log that does not deliver.
const INACTIVE_POLL: Duration = Duration::from_millis(200);
/// The shortest time between the starts of two transactions, unless records are overdue. Each adds two batches to the log.
const ROUND_INTERVAL: Duration = Duration::from_millis(30);
const TRIM_INTERVAL: Duration = Duration::from_secs(10);
/// The time before a record is due at which the producer connects.
const LEAD_MS: i64 = 3000;
/// The time without a delivery after which the producer's connections are closed.
const IDLE: Duration = Duration::from_secs(120);
const FIRST_PAUSE: Duration = Duration::from_millis(50);
const MAX_PAUSE: Duration = Duration::from_secs(3);
const MAX_ROUND_RECORDS: usize = 50_000;
/// A copy is outdated by each position that its link appends. It is read again after this multiple of the time of a read.
const REREAD_FACTOR: u32 = 20;

type Held = Arc<Mutex<Schedule>>;

pub(crate) struct Task {
    shared: Arc<Shared>,
    connector: Connector,
    replica: Arc<dyn Replica>,
    progress: Arc<Mutex<Progress>>,
    /// Only one piece of work uses it at a time. The lock lets that be on a blocking thread.
    schedule: Option<Held>,
    /// The time before which an inactive partition is not read again from its position.
    fresh_until: Mono,
    /// The producer, and the time of its last use.
    writer: Option<(Writer, Mono)>,
    /// Whether a former leader may have left its transaction open.
    must_fence: bool,
    /// The most records in the next round. After a refusal it grows from 1, which finds the refused record.
    round_records: usize,
    trim_at: Mono,
}

impl Task {
    pub(crate) fn new(
        shared: &Arc<Shared>,
        connector: &Connector,
        replica: Arc<dyn Replica>,
        progress: &Arc<Mutex<Progress>>,
    ) -> Self {
        Self {
            shared: Arc::clone(shared),
            connector: connector.clone(),
            must_fence: replica.extent().is_ok_and(|it| it.stable < it.end),
            replica,
            progress: Arc::clone(progress),
            schedule: None,
            fresh_until: Mono(0),
            writer: None,
            round_records: MAX_ROUND_RECORDS,
            trim_at: Mono(0),
        }
    }

    pub(crate) async fn run(mut self) {
        let mut backoff = FIRST_PAUSE;
        while let Some(terms) = self.replica.terms() {
            self.progress.lock().mode = terms.mode;
            let pause = match Box::pin(self.step(&terms)).await {
                Ok(pause) => {
                    backoff = FIRST_PAUSE;
                    self.progress.lock().problem = None;
                    pause
                }
                Err(failure) => {
                    self.note(&failure, terms.obstacle.is_some());
                    self.close_writer().await;
                    backoff = MAX_PAUSE.min(backoff * 2);
                    backoff
                }
            };
            sleep(pause).await;
        }
    }

    fn note(&self, failure: &Failure, has_obstacle: bool) {
        let (name, now) = (&self.replica.identity().partition, self.shared.mono());
        let is_certain = has_obstacle || is_refusal(failure);
        match self
            .progress
            .lock()
            .note(failure.to_string(), is_certain, now)
        {
            true => warn!("The records of {name} are not delivered. {failure}"),
            false => debug!("The delivery of {name} will try again. {failure}"),
        }
    }

    async fn close_writer(&mut self) {
        if let Some((writer, _)) = self.writer.take()
            && let Err(failure) = writer.close().await
        {
            let name = &self.replica.identity().partition;
            debug!("The transaction of {name} is left to its timeout. {failure}");
        }
    }

    /// Runs `work`, which reads the log, on a blocking thread. After a failure, the schedule is read again.
    async fn with_log<T: Send + 'static>(
        &mut self,
        work: impl FnOnce(&dyn Replica) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let replica = Arc::clone(&self.replica);
        let _turn = self
            .shared
            .readers
            .acquire()
            .await
            .context("read the log")?;
        let outcome = spawn_blocking(move || work(&*replica)).await;
        let outcome = outcome.context("read the log").flatten();
        outcome.inspect_err(|_| self.schedule = None)
    }

    /// Delivers the records that are due now, and returns the pause before the next step.
    async fn step(&mut self, terms: &Terms) -> Result<Duration> {
        // The time is read before the log (V2).
        let (began, now_ms) = (self.shared.mono(), self.shared.now_ms());
        let extent = self.replica.extent()?;
        self.progress.lock().reading_since_ms = Some(now_ms);
        let schedule = self.read(terms, extent).await;
        self.progress.lock().reading_since_ms = None;
        let schedule = schedule?;
        if terms.mode != Mode::Active {
            self.close_writer().await;
            return Ok(INACTIVE_POLL);
        }
        if let Some(obstacle) = &terms.obstacle {
            return Err(Failure::new(obstacle));
        }
        schedule.lock().activate(terms, now_ms, extent.end);
        let next_due_ms = schedule.lock().waiting().next_due_ms;
        let wait_ms = next_due_ms.map_or(i64::MAX, |it| it.saturating_sub(now_ms));
        let has_work = wait_ms <= 0 || schedule.lock().needs_position();
        let needs_writer = has_work || wait_ms <= LEAD_MS || self.must_fence;
        if needs_writer && !self.prepare_writer(&schedule, terms).await? {
            return Ok(Duration::ZERO);
        }
        self.writer
            .take_if(|(_, used)| began.since(*used) > IDLE && !needs_writer);
        let mut pause = POLL.min(Duration::from_millis(wait_ms.max(1).saturate()));
        if has_work {
            self.deliver_due(&schedule, terms, now_ms).await?;
            pause = ROUND_INTERVAL.saturating_sub(self.shared.mono().since(began));
        }
        if began >= self.trim_at {
            self.trim_at = began + TRIM_INTERVAL;
            let first = schedule.lock().needed_from();
            if first > extent.start {
                self.with_log(move |replica| replica.trim(first, now_ms))
                    .await?;
            }
        }
        Ok(pause)
    }

    /// Brings the schedule up to `extent`.
    async fn read(&mut self, terms: &Terms, extent: Extent) -> Result<Held> {
        let began = self.shared.mono();
        let known = self.schedule.clone();
        let is_outdated = known
            .as_ref()
            .is_some_and(|it| it.lock().is_outdated(extent, terms));
        let (schedule, is_new) = match known {
            Some(known) if !is_outdated => (known, false),
            Some(known) if terms.mode != Mode::Active && began < self.fresh_until => {
                return Ok(known);
            }
            known => {
                // The old window is freed first (V4).
                drop((known, self.schedule.take()));
                let terms = terms.clone();
                let opened = self
                    .with_log(move |replica| Schedule::open(replica, &terms))
                    .await?;
                (Arc::new(Mutex::new(opened)), true)
            }
        };
        self.schedule = Some(Arc::clone(&schedule));
        while schedule.lock().needs_scan(extent.stable) {
            let (held, capacity) = (Arc::clone(&schedule), self.shared.window_capacity());
            self.with_log(move |replica| held.lock().scan(replica, capacity))
                .await?;
        }
        if schedule.lock().needs_look(extent.end) {
            let held = Arc::clone(&schedule);
            self.with_log(move |replica| held.lock().look_ahead(replica, extent.end))
                .await?;
        }
        if is_new {
            self.fresh_until = began + self.shared.mono().since(began) * REREAD_FACTOR;
        }
        self.progress.lock().update(&schedule.lock());
        Ok(schedule)
    }

    /// Makes sure that the producer has fenced all others, and returns whether the schedule still has the last position.
    async fn prepare_writer(&mut self, schedule: &Held, terms: &Terms) -> Result<bool> {
        let target = &terms.delays.target;
        if self
            .writer
            .as_ref()
            .is_some_and(|(it, _)| it.target.topic == *target)
        {
            return Ok(true);
        }
        let timeout = self.shared.host.max_transaction_timeout();
        let writer =
            Writer::open(&self.connector, self.replica.identity(), target, timeout).await?;
        self.writer = Some((writer, self.shared.mono()));
        self.must_fence = false;
        let held = Arc::clone(schedule);
        self.with_log(move |replica| held.lock().confirm(replica))
            .await
    }

    async fn deliver_due(&mut self, schedule: &Held, terms: &Terms, now_ms: i64) -> Result<()> {
        let is_unchanged = |it: Terms| it.mode == Mode::Active && it.delays == terms.delays;
        while self.replica.terms().is_some_and(is_unchanged) {
            let limits = Limits {
                records: self.round_records,
                bytes: self.shared.round_bytes(),
            };
            let Some(round) = schedule.lock().next_round(now_ms, limits) else {
                break;
            };
            let (round, offset) = self.deliver(round).await?;
            schedule.lock().finish(round, offset);
            self.progress.lock().update(&schedule.lock());
            self.round_records = MAX_ROUND_RECORDS.min(self.round_records * 2);
        }
        Ok(())
    }

    /// Writes the transaction of `round`, and returns the offset of its position. The position comes first, so that
    /// consumers with `read_uncommitted` see no copies from a partition that cannot store it.
    async fn deliver(&mut self, round: Round) -> Result<(Round, i64)> {
        let (position, now_ms) = (round.position.encode()?, self.shared.now_ms());
        let offset = self.writer()?.write_position(&position, now_ms).await?;
        let build = move |replica: &dyn Replica| {
            writer::check_local(replica, &position, offset)?;
            Ok((copies::build(replica, &round, now_ms)?, round))
        };
        let (batches, round) = self.with_log(build).await?;
        if !batches.is_empty()
            && let Err(failure) = self.writer()?.write_copies(batches).await
        {
            return Err(self.explain(&round, &failure));
        }
        self.writer()?.commit().await?;
        Ok((round, offset))
    }

    fn writer(&mut self) -> Result<&mut Writer> {
        let (writer, used) =
            (self.writer.as_mut()).ok_or_else(|| Failure::new("The producer is closed."))?;
        *used = self.shared.mono();
        Ok(writer)
    }

    /// Words the failure to write the copies of `round`.
    fn explain(&mut self, round: &Round, failure: &Failure) -> Failure {
        let target = self
            .writer
            .as_ref()
            .map(|(it, _)| it.target.to_string())
            .unwrap_or_default();
        let cause = failure.to_string();
        let cause = cause.trim_end_matches('.');
        let records = &round.records[..];
        match (is_refusal(failure), records) {
            (true, [(key, entry)]) => {
                let waiting = &self.replica.identity().partition;
                let removal = match entry.id {
                    Some(_) => format!("cancel the record by its header {ID}"),
                    None => format!(
                        "delete it and all records before it with `ottla topics trim {} --partitions {} --offset {}`",
                        waiting.topic,
                        waiting.partition.0,
                        key.offset + 1
                    ),
                };
                failure.reworded(format!(
                    "{target} refuses the record at offset {}, which was due at {}: {cause}. Change the target so that it accepts \
                     the record, or {removal}.",
                    key.offset,
                    utc(key.due)
                ))
            }
            (is_refused, _) => {
                if is_refused {
                    self.round_records = 1;
                }
                Failure::new(format!("Cannot write to {target}: {cause}."))
            }
        }
    }
}

/// Whether the target has refused records for their content, so that the same ones would fail again.
fn is_refusal(failure: &Failure) -> bool {
    matches!(
        failure.code(),
        Some(
            ErrorCode::MESSAGE_TOO_LARGE
                | ErrorCode::RECORD_LIST_TOO_LARGE
                | ErrorCode::INVALID_RECORD
                | ErrorCode::INVALID_TIMESTAMP
                | ErrorCode::CORRUPT_MESSAGE
                | ErrorCode::UNSUPPORTED_COMPRESSION_TYPE
        )
    )
}
