//! Divides the topic into ranges of single partitions, and gives each record its new partition.
//!
//! The copy is the sequence of these ranges. So their counts give the new offset of every record.

use std::{collections::BTreeMap, time::Duration};

use ottla_client::{ConsumedRecord, Decompressor, relay::Failure};
use ottla_protocol::broker::hash::key_hash;
use ottla_types::{Saturate, repartition::Partitioner};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep_until};

use super::{
    Event, Result, Tool, index_of,
    log::{Log, Place, Slice},
    spoiled,
};

/// The numbers of partitions, and the producers' partitioner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Layout {
    pub(super) old: u32,
    pub(super) new: u32,
    pub(super) partitioner: Partitioner,
}

impl Layout {
    /// The new partition of a record of `source`. The error is the old partition of its key, if that is another one.
    ///
    /// The records without a key of one partition stay together, which keeps their order. If the new number is a multiple
    /// of the old one, their partition has no other source, like that of any key.
    pub(super) fn place(self, source: u32, key: Option<&[u8]>) -> std::result::Result<u32, u32> {
        match key_hash(self.partitioner, key) {
            None => Ok(source % self.new),
            Some(hash) if hash % self.old == source => Ok(hash % self.new),
            Some(hash) => Err(hash % self.old),
        }
    }

    /// Calls `each` with the new partition of every record of `slice`, and returns the slice's range.
    pub(super) fn divide(
        self,
        slice: &Slice,
        decompressor: &mut Decompressor,
        mut each: impl FnMut(u32, &ConsumedRecord<'_>),
    ) -> Result<Range> {
        let (mut counts, mut times, mut misplaced) = (BTreeMap::new(), None, None);
        slice.for_each(decompressor, |consumed| {
            let record = &consumed.record;
            if record.timestamp >= 0 {
                let (first, last) = times.unwrap_or((record.timestamp, record.timestamp));
                times = Some((record.timestamp.min(first), record.timestamp.max(last)));
            }
            match self.place(slice.partition, record.key) {
                Ok(target) => {
                    *counts.entry(target).or_default() += 1;
                    each(target, consumed);
                }
                Err(home) => _ = misplaced.get_or_insert((record.offset, home)),
            }
        })?;
        if let Some((offset, home)) = misplaced {
            return Err(Failure::new(format!(
                "The key at offset {offset} of partition {} belongs in partition {home} under the partitioner {}. {MIXED_KEYS}",
                slice.partition,
                self.partitioner.name()
            )));
        }
        Ok(Range {
            partition: slice.partition,
            from: slice.from,
            to: slice.to.offset,
            epoch: slice.to.epoch,
            times,
            bytes: slice.bytes.saturate(),
            counts: counts.into_iter().collect(),
        })
    }
}

/// The end of the refusal of keys that the partitioner does not explain.
pub(super) const MIXED_KEYS: &str = "If the producers choose partitions themselves or hash in different ways, or if \
    partitions were added earlier, a key may be in two partitions, and has no order that a copy could keep. \
    Create a new topic, and move the applications to it when they have read this one.";

/// The offsets `from..to` of one partition, as the journal stores them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Range {
    pub(super) partition: u32,
    pub(super) from: i64,
    pub(super) to: i64,
    /// The leader epoch of the last batch.
    pub(super) epoch: Option<i32>,
    /// The earliest and the latest timestamp, if a record has one.
    pub(super) times: Option<(i64, i64)>,
    pub(super) bytes: u64,
    /// The new partitions that get records, each with their number.
    pub(super) counts: Vec<(u32, u32)>,
}

impl Range {
    /// Reads the range again.
    pub(super) async fn read(&self, source: &Log<'_>) -> Result<Slice> {
        let from = Place {
            offset: self.from,
            epoch: None,
        };
        source.read(self.partition, from, self.to, usize::MAX).await
    }

    /// Fails unless `again`, the result of reading the range again, has the same records.
    pub(super) fn confirm(&self, again: &Self) -> Result<()> {
        if (self.to, self.epoch, &self.counts) == (again.to, again.epoch, &again.counts) {
            return Ok(());
        }
        Err(spoiled(format_args!(
            "The records at the offsets {} to {} of partition {} have changed since they were copied.",
            self.from, self.to, self.partition
        )))
    }
}

/// The progress in one old partition.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Cursor {
    pub(super) place: Place,
    timestamp: Option<i64>,
    pub(super) bytes: u64,
}

/// The state after a sequence of ranges.
#[derive(Clone, Debug)]
pub(super) struct Position {
    pub(super) cursors: Vec<Cursor>,
    /// The end offset of each new partition.
    pub(super) ends: Vec<i64>,
}

impl Position {
    pub(super) fn new(layout: Layout) -> Self {
        Self {
            cursors: vec![Cursor::default(); layout.old.saturate()],
            ends: vec![0; layout.new.saturate()],
        }
    }

    pub(super) fn advance(&mut self, range: &Range) -> Result<()> {
        let invalid = || spoiled("The journal of the repartition has an invalid range.");
        let cursor = self.cursors.get_mut(index_of(range.partition));
        let cursor = cursor.filter(|it| it.place.offset <= range.from && range.from < range.to);
        let cursor = cursor.ok_or_else(invalid)?;
        (cursor.place.offset, cursor.place.epoch) = (range.to, range.epoch);
        cursor.timestamp = range.times.map(|it| it.1).or(cursor.timestamp);
        cursor.bytes = cursor.bytes.saturating_add(range.bytes);
        for &(target, count) in &range.counts {
            *self.ends.get_mut(index_of(target)).ok_or_else(invalid)? += i64::from(count);
        }
        Ok(())
    }

    /// Moves past `slice` without counting its records.
    pub(super) fn pass_over(&mut self, slice: &Slice) {
        if let Some(cursor) = self.cursors.get_mut(index_of(slice.partition)) {
            cursor.place = slice.to;
        }
    }

    pub(super) fn records(&self) -> u64 {
        self.ends.iter().sum::<i64>().saturate()
    }

    pub(super) fn bytes(&self) -> u64 {
        self.cursors.iter().map(|it| it.bytes).sum()
    }

    /// The number of offsets before `ends` that are still to be read.
    pub(super) fn offsets_left(&self, ends: &[i64]) -> u64 {
        let each = self.cursors.iter().zip(ends);
        let left: i64 = each.map(|(it, end)| (end - it.place.offset).max(0)).sum();
        left.saturate()
    }

    /// Fails if the source has lost records that were read, since others may have taken their offsets. Then moves past
    /// the offsets that retention has deleted.
    pub(super) async fn attach(&mut self, source: &Log<'_>) -> Result<()> {
        let starts = source.starts().await?;
        for ((index, cursor), offset) in (0..).zip(&mut self.cursors).zip(starts) {
            if cursor.place.offset < offset {
                cursor.place = Place {
                    offset,
                    epoch: None,
                };
            } else if cursor.bytes > 0 {
                source.confirm(index, cursor.place).await?;
            }
        }
        Ok(())
    }
}

/// Reads the source's next ranges, up to fixed ends, at the throttled rate.
pub(super) struct Pass<'a> {
    tool: &'a Tool<'a>,
    source: &'a Log<'a>,
    ends: Vec<i64>,
    total: u64,
    began: Instant,
    pub(super) bytes: u64,
}

impl<'a> Pass<'a> {
    pub(super) fn new(
        tool: &'a Tool<'a>,
        source: &'a Log<'a>,
        position: &Position,
        ends: Vec<i64>,
    ) -> Self {
        Self {
            tool,
            source,
            total: position.offsets_left(&ends),
            ends,
            began: Instant::now(),
            bytes: 0,
        }
    }

    /// The next batches of the partition that is furthest back in time. So the new partitions are roughly in the order
    /// of time, and a group that lags a little repeats little.
    pub(super) async fn next(&mut self, position: &Position) -> Result<Option<Slice>> {
        let total = self.total;
        let done = total.saturating_sub(position.offsets_left(&self.ends));
        (self.tool.observe)(Event::Advanced { done, total });
        let each = (0..).zip(position.cursors.iter().zip(&self.ends));
        let unfinished = each.filter(|(_, (it, end))| it.place.offset < **end);
        let Some((index, (cursor, end))) = unfinished.min_by_key(|(_, (it, _))| it.timestamp)
        else {
            return Ok(None);
        };
        let options = &self.tool.options;
        if let Some(rate) = options.throttle {
            let seconds = self.bytes as f64 / rate.max(1) as f64;
            sleep_until(self.began + Duration::from_secs_f64(seconds)).await;
        }
        let limit = options.range_bytes.max(1);
        let slice = self.source.read(index, cursor.place, *end, limit).await?;
        self.bytes += Saturate::<u64>::saturate(slice.bytes);
        Ok(Some(slice))
    }
}
