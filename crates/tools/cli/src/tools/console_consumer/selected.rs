//! The records that `--since`, `--until`, `--last`, `--offset` and `--partitions` select. They are read without a group.

use std::{collections::BTreeMap, ops::Range, time::Duration};

use ottla_client::{Admin, Consumer, Isolation, OffsetSpec, TopicPartition};
use ottla_operations::records::{self, Budget, Direction, Filter, Plan, Scan, Step, Topic};
use ottla_types::Saturate;
use tokio::time::{Instant, sleep, timeout};

use crate::{
    args::options::Parsed,
    io::Sink,
    java::exception::Exception,
    shared::selection::{Offset, Partitions, check_start, time_of},
};

/// The interval at which a consumer looks for new partitions, and the time limit of that lookup.
const GROWTH_INTERVAL: Duration = Duration::from_secs(15);
const GROWTH_PATIENCE: Duration = Duration::from_secs(1);
/// The interval at which `--last` checks whether open transactions have ended.
const TRANSACTION_INTERVAL: Duration = Duration::from_millis(100);

pub(super) type Offsets = BTreeMap<TopicPartition, i64>;

#[derive(Clone, Debug)]
pub(super) struct Selection {
    pub(super) topic: String,
    pub(super) partitions: Partitions,
    start: Offset,
    /// The number of the newest records that are printed.
    last: Option<usize>,
    /// The timestamps of the records that are printed, if they are limited.
    pub(super) times: Option<Range<i64>>,
}

impl Selection {
    /// `None` if Apache Kafka's options suffice for the command line.
    pub(super) fn of(parsed: &Parsed, err: &Sink) -> Result<Option<Self>, Exception> {
        let has_list = err.is_ottla()
            && parsed
                .values("partition")
                .iter()
                .any(|it| it.contains([',', '-']));
        let is_for_all = parsed.has("offset") && !parsed.has("partition");
        if parsed.count(&["since", "until", "last", "partitions"]) == 0 && !has_list && !is_for_all
        {
            return Ok(None);
        }
        let refuse = |text: &str| Err(Exception::illegal_argument(text));
        let Some(topic) = parsed.value("topic")? else {
            return refuse(
                "--since, --until, --last, --offset and --partitions need one topic, not --include.",
            );
        };
        let (since, until) = (time_of(parsed, "since")?, time_of(parsed, "until")?);
        let times = since
            .or(until)
            .map(|_| since.unwrap_or(0)..until.unwrap_or(i64::MAX));
        if times.as_ref().is_some_and(Range::is_empty) {
            return refuse("--since must be earlier than --until.");
        }
        let last = parsed.number("last")?;
        if last.is_some_and(|it| it < 1) {
            return refuse("--last must be at least 1.");
        }
        let default = match parsed.count(&["from-beginning", "until-end", "until", "last"]) {
            0 => OffsetSpec::Latest,
            _ => OffsetSpec::Earliest,
        };
        let spec = since.map_or(default, OffsetSpec::Timestamp);
        Ok(Some(Self {
            topic: topic.to_owned(),
            partitions: Partitions::of(parsed)?,
            start: Offset::of(parsed)?.unwrap_or(Offset::Spec(spec)),
            last: last.map(Saturate::saturate),
            times,
        }))
    }

    pub(super) const fn start_at_beginning(&mut self) {
        self.start = Offset::Spec(OffsetSpec::Earliest);
    }

    /// Assigns the partitions to `consumer`, each at its first selected record. Returns the ends that they had before.
    /// For a tool that `has_end`, they include open transactions.
    pub(super) async fn assign(
        &self,
        admin: &Admin,
        isolation: Isolation,
        has_end: bool,
        consumer: &mut Consumer,
    ) -> Result<Offsets, Exception> {
        let partitions = self.partitions.look_up(admin, &self.topic).await?;
        let reach = if has_end {
            Isolation::ReadUncommitted
        } else {
            isolation
        };
        let list = |spec| admin.list_offsets(&partitions, spec, reach);
        let (firsts, ends) = (
            list(OffsetSpec::Earliest).await?,
            list(OffsetSpec::Latest).await?,
        );
        let mut starts = match self.start {
            Offset::Spec(OffsetSpec::Latest) => ends.clone(),
            start => start.look_up(admin, &partitions).await?,
        };
        for (partition, start) in &mut starts {
            *start = firsts.get(partition).copied().unwrap_or(0).max(*start);
        }
        if let Offset::At(offset) = self.start {
            // The consumer cannot wait at an offset that a partition has not reached.
            let latest = Offset::Spec(OffsetSpec::Latest)
                .look_up(admin, &partitions)
                .await?;
            check_start(offset, latest.values().copied())?;
            for (partition, end) in latest {
                starts.entry(partition).and_modify(|it| *it = end.min(*it));
            }
        }
        if let Some(count) = self.last {
            starts = self.newest(admin, isolation, &starts, &ends, count).await?;
        }
        consumer.assign(partitions);
        for (partition, start) in &starts {
            consumer.seek(partition, *start);
        }
        Ok(ends)
    }

    /// The offsets from which the partitions have the topic's newest `count` records. Offsets alone cannot tell, since markers and
    /// compaction leave gaps.
    async fn newest(
        &self,
        admin: &Admin,
        isolation: Isolation,
        starts: &Offsets,
        ends: &Offsets,
        count: usize,
    ) -> Result<Offsets, Exception> {
        let partitions = Vec::from_iter(ends.keys().cloned());
        let list = |isolation| admin.list_offsets(&partitions, OffsetSpec::Latest, isolation);
        let stable = loop {
            let (latest, stable) = (
                list(Isolation::ReadUncommitted).await?,
                list(Isolation::ReadCommitted).await?,
            );
            // A log that was truncated may never reach its former end.
            let is_open = |(id, it)| Some(it) < ends.get(id).min(latest.get(id));
            if isolation == Isolation::ReadUncommitted || !stable.iter().any(is_open) {
                break stable;
            }
            sleep(TRANSACTION_INTERVAL).await;
        };
        let ranges = ends.iter().map(|(partition, end)| {
            let start = starts.get(partition).copied().unwrap_or(0).min(*end);
            let stable = stable.get(partition).copied().unwrap_or(*end);
            records::Range::new(partition.partition.0, start, *end, stable)
        });
        let mut plan = Plan::new(ranges.collect(), Direction::Backward);
        plan.shows_aborted = isolation == Isolation::ReadUncommitted;
        if let Some(times) = self.times.clone() {
            plan.filter = Filter::default().within(times);
        }
        let topic = Topic::open(admin, self.topic.as_str()).await?;
        let mut scan = Scan::new(topic, plan, Budget::new(count, u64::MAX, Duration::MAX));
        let mut found = ends.clone();
        loop {
            match scan.step().await? {
                Step::Record(record) => {
                    let partition = TopicPartition::new(self.topic.as_str(), record.partition);
                    found
                        .entry(partition)
                        .and_modify(|it| *it = record.offset.min(*it));
                }
                Step::Stopped(_) => break,
                _ => {}
            }
        }
        match scan.problems().into_iter().next() {
            Some(problem) => Err(Exception::kafka(problem)),
            None => Ok(found),
        }
    }
}

/// Adds the partitions that a topic gains while it is read.
pub(super) struct Growth<'a> {
    admin: &'a Admin,
    selection: &'a Selection,
    checked_at: Instant,
}

impl<'a> Growth<'a> {
    pub(super) fn new(admin: &'a Admin, selection: &'a Selection) -> Self {
        let checked_at = Instant::now();
        Self {
            admin,
            selection,
            checked_at,
        }
    }

    pub(super) async fn follow(&mut self, consumer: &mut Consumer) {
        if self.checked_at.elapsed() < GROWTH_INTERVAL {
            return;
        }
        let lookup = self
            .selection
            .partitions
            .look_up(self.admin, &self.selection.topic);
        // After a failure, the next lookup finds the partitions. Their records are read from the first one on.
        if let Ok(Ok(all)) = timeout(GROWTH_PATIENCE, lookup).await {
            let new = all
                .iter()
                .filter(|it| consumer.assignment().all(|own| own != *it));
            let new = Vec::from_iter(new.cloned());
            if !new.is_empty() {
                consumer.assign(all);
            }
            for partition in &new {
                consumer.seek_to(partition, OffsetSpec::Earliest);
            }
        }
        self.checked_at = Instant::now();
    }
}
