//! Merges the matching records of several partitions by timestamp, within a budget.
//!
//! The records of one partition always keep the order of their offsets, whatever their timestamps.
//! After any step, [`Scan::cursor`] gives the position from which another scan returns exactly the
//! remaining records.

use std::{cmp::Reverse, collections::BinaryHeap, fmt, time::Duration};

use ottla_client::{ClientError, ErrorCode};
use ottla_records::{Decompressor, OutputLimit};
use ottla_types::Saturate;
use tokio::time::{Instant, timeout_at};

use super::{
    batches::MAX_BATCH_BYTES,
    cursor::Cursor,
    decoding::Schemas,
    filter::Filter,
    lane::{Direction, Lane, Range, Shared},
    problems::Problems,
    query::Seen,
    record::{Keep, Record},
    selector::Selector,
    source::{Fetched, Source, Want},
    unexamined::Unexamined,
};
use crate::schemas::Decoder;

/// Once its lanes hold this many bytes, a scan returns records without waiting for the other lanes.
const MAX_HELD_BYTES: usize = 32 << 20;
/// The rest of a round's responses is dropped after this many uncompressed bytes.
const MAX_ROUND_BYTES: u64 = 64 << 20;
/// Attempts at a partition that keeps failing with retriable errors.
const ATTEMPTS: u32 = 4;
/// The most reasons that are kept for schemas that could not be loaded.
const MAX_SCHEMA_FAILURES: usize = 3;

/// The limits of a scan.
#[derive(Clone, Copy, Debug)]
pub struct Budget {
    /// The most records to return.
    pub records: usize,
    /// Bytes to examine, after decompression. The last round of fetches may exceed it.
    pub bytes: u64,
    /// The time after which no more is fetched. `Duration::MAX` sets no limit.
    pub time: Duration,
}

impl Budget {
    /// A budget with these limits.
    pub const fn new(records: usize, bytes: u64, time: Duration) -> Self {
        Self {
            records,
            bytes,
            time,
        }
    }
}

/// The records that a scan is to return.
#[derive(Debug)]
pub struct Plan {
    /// The offsets to read, with one range for each partition.
    pub ranges: Vec<Range>,
    /// The order of the records.
    pub direction: Direction,
    /// The condition that they must meet.
    pub filter: Filter,
    /// The decoder of keys and values. The filter sees the decoded text in place of the bytes.
    pub decoder: Option<Decoder>,
    /// The part of each record to copy.
    pub keep: Keep,
    /// Whether to return the records of aborted transactions.
    pub shows_aborted: bool,
    /// The partitions that cannot be read, with the reasons.
    pub problems: Problems,
    /// Positions to keep in the cursor for those partitions.
    pub origin: Cursor,
}

impl Plan {
    /// A plan for the whole of each record in `ranges`, except those of aborted transactions.
    pub fn new(ranges: Vec<Range>, direction: Direction) -> Self {
        Self {
            ranges,
            direction,
            filter: Filter::default(),
            decoder: None,
            keep: Keep::Whole,
            shows_aborted: false,
            problems: Problems::default(),
            origin: Cursor::default(),
        }
    }
}

/// The reason why a scan has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stop {
    /// Nothing is left, except in the partitions that [`Scan::problems`] names.
    End,
    /// [`Budget::records`] were returned, and another one matches.
    Records,
    /// [`Budget::bytes`] were examined.
    Bytes,
    /// [`Budget::time`] has passed.
    Time,
}

/// An event of a scan.
#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "most steps are records")]
pub enum Step {
    /// The next matching record.
    Record(Record),
    /// A round of fetches has ended.
    Progress,
    /// The scan has ended.
    Stopped(Stop),
}

/// The result of a whole scan.
#[derive(Debug)]
pub struct Outcome {
    /// The matching records.
    pub records: Vec<Record>,
    /// The reason why the scan has ended.
    pub stop: Stop,
    /// The position before the first record.
    pub start: Cursor,
    /// The position from which another scan continues.
    pub end: Cursor,
    /// Sentences about the records that could not be read.
    pub problems: Vec<String>,
    /// The records between `start` and `end` that were read, but could not be examined.
    pub unexamined: Unexamined,
    /// Sentences about the first schemas that could not be loaded.
    pub schema_failures: Vec<String>,
}

/// The place of a lane in the merge: the lowest comes first. At equal times, a lane with a record
/// comes before one that needs a fetch.
type Rank = Reverse<(i128, bool, i64, usize)>;

/// Merges the matching records of several partitions by timestamp. Each partition keeps the order of its offsets.
pub struct Scan<S> {
    source: S,
    lanes: Vec<Lane>,
    order: BinaryHeap<Rank>,
    shared: Shared,
    origin: Cursor,
    budget: Budget,
    /// The limit that was reached. The lanes still return the records that they hold.
    spent: Option<Stop>,
    held_bytes: usize,
    returned: usize,
    rounds: u64,
    offsets: u64,
    /// The first reasons why schemas could not be loaded.
    schema_failures: Vec<String>,
}

impl<S> fmt::Debug for Scan<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Scan")
            .field("budget", &self.budget)
            .field("returned", &self.returned)
            .finish_non_exhaustive()
    }
}

impl<S: Source> Scan<S> {
    /// Prepares a scan of `source`, which is a [`Topic`](super::Topic).
    pub fn new(source: S, plan: Plan, budget: Budget) -> Self {
        let count = plan.ranges.iter().filter(|it| it.low < it.high).count();
        let count = count.max(1);
        let depth = budget.records.saturating_add(1);
        let span = (depth.min(1000) * 2 / count).clamp(2, depth.max(2));
        let fetch_bytes = match budget.records == 1 && plan.filter.accepts_all() {
            true => 8 << 10,
            false => ((1 << 20) / count).clamp(8 << 10, 256 << 10),
        };
        let lane = |range: &Range| Lane::new(*range, span.saturate(), fetch_bytes.saturate());
        let mut scan = Self {
            source,
            lanes: plan.ranges.iter().map(lane).collect(),
            order: BinaryHeap::new(),
            shared: Shared {
                direction: plan.direction,
                selector: Selector {
                    filter: plan.filter,
                    schemas: plan.decoder.map(Schemas::new),
                    keep: plan.keep,
                },
                uses_all_cores: false,
                needed: None,
                shows_aborted: plan.shows_aborted,
                depth,
                lane_bytes: MAX_HELD_BYTES / 2 / count,
                decompressor: Decompressor::with_limit(OutputLimit(MAX_BATCH_BYTES)),
                bytes: 0,
                problems: plan.problems,
                seen: Seen::default(),
                unexamined: Unexamined::default(),
                deadline: Instant::now().checked_add(budget.time),
            },
            origin: plan.origin,
            budget,
            spent: None,
            held_bytes: 0,
            returned: 0,
            rounds: 0,
            offsets: 0,
            schema_failures: Vec::new(),
        };
        scan.offsets = scan.offsets_left();
        scan.reorder();
        scan
    }

    /// Lets the scan start threads for JSON queries and for decoding. A scan within a broker leaves the other cores to its clients.
    #[must_use]
    pub const fn using_all_cores(mut self) -> Self {
        self.shared.uses_all_cores = true;
        self
    }

    /// Runs the first round of fetches, so that a refusal is known before a response begins.
    pub async fn start(mut self) -> Result<Self, ClientError> {
        // A new scan holds no record that this step could return.
        self.step().await?;
        Ok(self)
    }

    /// The next record, or news of the scan. Fails if the client may not read the topic.
    pub async fn step(&mut self) -> Result<Step, ClientError> {
        let Some(&Reverse((_, is_hungry, _, index))) = self.order.peek() else {
            let is_cut_short = self.lanes.iter().any(Lane::is_hungry);
            let stop = self.spent.filter(|_| is_cut_short);
            return Ok(Step::Stopped(stop.unwrap_or(Stop::End)));
        };
        if !is_hungry && self.returned >= self.budget.records {
            return Ok(Step::Stopped(Stop::Records));
        }
        if is_hungry {
            if self.shared.bytes >= self.budget.bytes {
                self.spent = Some(Stop::Bytes);
            } else if let Some(deadline) = self.shared.deadline {
                let round = timeout_at(deadline, self.fetch_round()).await;
                round.unwrap_or(Ok(()))?;
            } else {
                self.fetch_round().await?;
            }
            if self.shared.is_late() {
                self.spent.get_or_insert(Stop::Time);
            }
            self.reorder();
            return Ok(Step::Progress);
        }
        self.order.pop();
        let record = self.lanes[index].pop(self.shared.direction);
        self.order.extend(self.rank(index));
        let Some(record) = record else {
            return Ok(Step::Progress);
        };
        self.held_bytes -= record.weight();
        self.returned += 1;
        if self.order.is_empty() {
            // Lanes may have been left out while the memory was full.
            self.reorder();
        }
        Ok(Step::Record(*record))
    }

    /// Runs the scan until it stops, or until its records weigh `max_bytes`.
    pub async fn collect(mut self, max_bytes: usize) -> Result<Outcome, ClientError> {
        let start = self.cursor();
        let (mut records, mut bytes) = (Vec::new(), 0);
        let stop = loop {
            match self.step().await? {
                Step::Record(record) => {
                    bytes += record.weight();
                    records.push(record);
                    if bytes >= max_bytes && self.offsets_left() > 0 {
                        break Stop::Bytes;
                    }
                }
                Step::Progress => {}
                Step::Stopped(stop) => break stop,
            }
        };
        Ok(Outcome {
            records,
            stop,
            start,
            end: self.cursor(),
            problems: self.problems(),
            unexamined: self.unexamined(),
            schema_failures: self.schema_failures,
        })
    }

    /// The position from which another scan returns exactly the remaining records.
    pub fn cursor(&self) -> Cursor {
        let mut cursor = self.origin.clone();
        for lane in &self.lanes {
            cursor.set(lane.rest.partition, lane.position(self.shared.direction));
        }
        cursor
    }

    /// The number of offsets that the scan has passed, and the number in its plan.
    pub fn progress(&self) -> (u64, u64) {
        (self.offsets - self.offsets_left(), self.offsets)
    }

    /// The bytes examined so far, after decompression.
    pub const fn bytes(&self) -> u64 {
        self.shared.bytes
    }

    /// Sentences about the records that could not be read.
    pub fn problems(&self) -> Vec<String> {
        self.shared.problems.sentences()
    }

    /// The records before the [cursor](Self::cursor) that were read, but could not be examined.
    pub fn unexamined(&self) -> Unexamined {
        let mut sum = self.shared.unexamined.clone();
        for lane in &self.lanes {
            lane.count_unexamined(self.shared.direction, &mut sum);
        }
        sum
    }

    /// Sentences about the first schemas that could not be loaded.
    pub fn schema_failures(&self) -> &[String] {
        &self.schema_failures
    }

    /// The paths of a JSON query that no record has had so far, which may be mistyped.
    pub fn missing_fields(&self) -> Vec<&str> {
        let query = self.shared.selector.filter.query();
        query.map_or_else(Vec::new, |it| it.missing(self.shared.seen))
    }

    fn offsets_left(&self) -> u64 {
        let direction = self.shared.direction;
        let left = self.lanes.iter().map(|lane| match direction {
            Direction::Forward => lane.rest.high - lane.position(direction),
            Direction::Backward => lane.position(direction) - lane.rest.low,
        });
        left.fold(0, |sum: u64, left| sum.saturating_add(left.saturate()))
    }

    fn rank(&self, index: usize) -> Option<Rank> {
        let lane = &self.lanes[index];
        let sign = match self.shared.direction {
            Direction::Forward => 1,
            Direction::Backward => -1,
        };
        let time = |timestamp: i64| i128::from(timestamp) * i128::from(sign);
        let partition = i64::from(lane.rest.partition) * sign;
        if let Some(head) = lane.head(self.shared.direction) {
            return Some(Reverse((time(head.timestamp), false, partition, index)));
        }
        let frontier = lane.frontier().map_or(i128::MIN, time);
        (self.may_fetch(lane)).then_some(Reverse((frontier, true, partition, index)))
    }

    /// While the memory is full, only lanes that have to finish a window go on.
    fn may_fetch(&self, lane: &Lane) -> bool {
        let has_room = self.held_bytes < MAX_HELD_BYTES || lane.is_in_window();
        lane.is_hungry() && self.spent.is_none() && has_room
    }

    fn reorder(&mut self) {
        let ranks = (0..self.lanes.len()).filter_map(|index| self.rank(index));
        self.order = ranks.collect();
    }

    /// Fetches once for each lane that has no record. It can be cancelled at any `await`.
    async fn fetch_round(&mut self) -> Result<(), ClientError> {
        self.rounds += 1;
        let mut hungry: Vec<usize> = (0..self.lanes.len()).collect();
        hungry.retain(|index| self.may_fetch(&self.lanes[*index]));
        // Only the first partition of a request is sure to get a batch, so they take turns.
        hungry.sort_by_key(|index| self.lanes[*index].served);
        let want = |index: &usize| self.lanes[*index].want(self.shared.direction);
        let wants: Vec<Want> = hungry.iter().map(want).collect();
        let results = self.source.fetch(&wants).await;
        let limit = self.shared.bytes + MAX_ROUND_BYTES;
        let (mut has_progress, mut must_recover) = (false, false);
        for ((index, want), result) in hungry.into_iter().zip(wants).zip(results) {
            if self.shared.bytes >= limit || !self.may_fetch(&self.lanes[index]) {
                continue;
            }
            let lane = &mut self.lanes[index];
            self.held_bytes -= lane.held_bytes();
            match &result {
                Ok(fetched) if lane.take(want, fetched, &mut self.shared) => {
                    (lane.errors, lane.served, has_progress) = (0, self.rounds, true);
                }
                Ok(_) => {}
                Err(error) if is_refusal(error) => return result.map(drop),
                Err(error) if error.is_retriable() && lane.errors + 1 < ATTEMPTS => {
                    lane.errors += 1;
                    must_recover = true;
                }
                Err(error) => {
                    lane.has_failed = true;
                    let text = format!("Reading stopped. {error}");
                    self.shared.problems.add(want.partition, text);
                }
            }
            self.held_bytes += lane.held_bytes();
            if let Ok(fetched) = &result {
                self.load_schemas(index, want, fetched).await;
            }
            // Decoding takes long enough to delay the other requests on this thread.
            tokio::task::yield_now().await;
        }
        if must_recover || (!has_progress && self.lanes.iter().any(Lane::is_hungry)) {
            self.source.recover().await?;
        }
        Ok(())
    }

    /// Loads each schema for which a lane stops, and lets it take the rest of its response.
    async fn load_schemas(&mut self, index: usize, want: Want, fetched: &Fetched) {
        while let Some(needed) = self.shared.needed.take()
            && let Some(schemas) = &mut self.shared.selector.schemas
        {
            if let Some(failure) = schemas.load(needed).await.map(|it| it.to_string())
                && self.schema_failures.len() < MAX_SCHEMA_FAILURES
                && !self.schema_failures.contains(&failure)
            {
                self.schema_failures.push(failure);
            }
            let lane = &mut self.lanes[index];
            self.held_bytes -= lane.held_bytes();
            lane.resume(want, fetched, &mut self.shared);
            self.held_bytes += lane.held_bytes();
            tokio::task::yield_now().await;
        }
    }
}

fn is_refusal(error: &ClientError) -> bool {
    error.code() == Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED) || error.is_authentication_failure()
}
