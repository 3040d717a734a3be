//! The second pass: rewrites each group of segments without superseded records.

use std::sync::Arc;

use ottla_records::{
    AnyBatch, AnyHeader, AnyRecords, BatchBuilder, BatchError, BatchView, BuildError, Decompressor,
    RecordView, TimestampType, rebuild_legacy,
};
use ottla_types::{Now, Offset, Saturate};

use super::{
    super::{
        Log, LogConfig,
        append::marker_of,
        index::{Entry, OffsetEntry, TimeEntry},
        scan::{Scan, ScanError},
        segment::Segment,
    },
    CleanError, CleanTools, Cleaned, Dirtiness, FULL_SCAN_BYTES, Throttle, failed,
    filter::{Decision, Filter, LastBatches},
    output::Output,
    plan::{Limits, SegmentSize, groups},
};
use crate::{fault::Fault, file_names::Kind, fs::Reason};

/// The rewrite of a log.
pub(super) struct Rewrite<'a> {
    log: &'a Log,
    config: Arc<LogConfig>,
    now: Now,
    cuts: u64,
    segments: Vec<Arc<Segment>>,
    /// For each segment the base offset of the next one.
    next_bases: Vec<i64>,
    /// Tombstones in legacy batches are removed if their file is older than this.
    legacy_horizon_ms: i64,
    filter: Filter<'a>,
    throttle: &'a mut Throttle<'a>,
    cleaned: &'a mut Cleaned,
    decompressor: Decompressor,
    /// For each record of the current batch, whether it is kept.
    kept: Vec<bool>,
    /// Scratch space for looking up the keys of a batch.
    homes: Vec<usize>,
    /// Only the first malformed batch of a compaction is reported.
    has_met_malformed: bool,
}

/// The part of a batch that is kept.
enum Remainder {
    All,
    Some(Vec<u8>),
    Nothing,
}

impl<'a> Rewrite<'a> {
    pub(super) fn new<'t: 'a>(
        log: &'a Log,
        now: Now,
        dirty: &Dirtiness,
        cuts: u64,
        tools: &'a mut CleanTools<'t>,
        cleaned: &'a mut Cleaned,
    ) -> Result<Self, CleanError> {
        let view = log.view();
        let nexts = view.segments.iter().skip(1).map(|segment| segment.base());
        let (segments, next_bases): (Vec<_>, Vec<_>) = view
            .segments
            .iter()
            .cloned()
            .zip(nexts)
            .take_while(|(segment, next)| {
                segment.base() < cleaned.end.0 && *next <= dirty.first_uncleanable.0
            })
            .unzip();
        let config = log.config();
        let clean = segments
            .iter()
            .rfind(|segment| segment.base() < dirty.first_dirty.0);
        let legacy_horizon_ms = match clean {
            Some(last) => log
                .modified_ms(last)?
                .saturating_sub(config.delete_retention_ms),
            None => 0,
        };
        let transactions = log.transactions_from(&view.segments, Offset(0))?;
        let filter = Filter {
            map: tools.map,
            mapped_end: cleaned.end,
            now_ms: now.wall.0,
            keep_from: Offset(i64::MAX),
            keeps_keyless: log.is_standalone(),
            transactions,
            first_uncleanable: dirty.first_uncleanable,
            log_end: view.end,
            last_batches: LastBatches::of(&log.producers.lock()),
        };
        Ok(Self {
            log,
            config,
            now,
            cuts,
            segments,
            next_bases,
            legacy_horizon_ms,
            filter,
            throttle: tools.throttle,
            cleaned,
            decompressor: Decompressor::with_limit(tools.limit),
            kept: Vec::new(),
            homes: Vec::new(),
            has_met_malformed: false,
        })
    }

    /// Rewrites the groups one after the other, and replaces each before the next.
    pub(super) fn run(mut self, keep_from: Offset) -> Result<(), CleanError> {
        self.filter.keep_from = keep_from;
        let sizes: Vec<_> = self
            .segments
            .iter()
            .zip(&self.next_bases)
            .map(|(segment, next_base)| size_of(segment, *next_base))
            .collect();
        let limits = Limits {
            segment_bytes: self.config.segment_bytes,
            index_bytes: self.config.segment_index_bytes,
        };
        // A replaced segment takes space until its last reference is gone, so none is kept beyond its group.
        let mut segments = std::mem::take(&mut self.segments).into_iter();
        for group in groups(&sizes, limits) {
            self.group(&Vec::from_iter(segments.by_ref().take(group.len())))?;
            if self.log.is_standalone() {
                self.log.delete_pending(self.now)?;
            }
        }
        Ok(())
    }

    fn group(&mut self, sources: &[Arc<Segment>]) -> Result<(), CleanError> {
        let mut output = Output::new(self.log, sources, self.config.index_interval_bytes);
        let written = self.fill(&mut output, sources);
        let Some(last) = sources.last() else {
            return written;
        };
        let replacement = written.and_then(|()| {
            let modified_ms = self.log.modified_ms(last)?;
            output.finish(self.now.wall.0, modified_ms)
        });
        let before: u64 = sources.iter().map(|segment| segment.size()).sum();
        self.cleaned.segments_before += count(sources);
        self.cleaned.segments_after += 1;
        let replacement = match replacement {
            Ok(Some(replacement)) => replacement,
            Ok(None) => {
                last.marks.note_cleaned();
                self.cleaned.bytes_kept += before;
                return Ok(());
            }
            Err(error) => {
                self.log.remove_cleaned(sources);
                return Err(error);
            }
        };
        replacement.segment.marks.note_cleaned();
        let after = replacement.segment.size();
        self.log.swap(
            self.now,
            sources,
            replacement,
            self.cuts,
            Reason::Compaction,
        )?;
        self.cleaned.bytes_kept += after;
        self.cleaned.bytes_written += after;
        self.log.go_on(self.throttle, 0)
    }

    fn fill(
        &mut self,
        output: &mut Output<'_>,
        sources: &[Arc<Segment>],
    ) -> Result<(), CleanError> {
        for segment in sources {
            let keeps_old_tombstones = self.log.modified_ms(segment)? > self.legacy_horizon_ms;
            let fail = |error| failed(segment, error);
            let file = segment.log().map_err(|error| fail(error.into()))?;
            let mut scan = Scan::in_chunks(&*file, 0, segment.size(), FULL_SCAN_BYTES);
            let mut told = 0;
            while let Some(found) = scan.next().map_err(fail)? {
                let batch = scan.whole(&found).map_err(fail)?;
                let position = found.position;
                let left = batch
                    .check_crc()
                    .and_then(|()| self.left_of(&batch, output, keeps_old_tombstones));
                let left = left.map_err(|error| fail(ScanError::Bad { position, error }))?;
                let (header, bytes) = (batch.header(), batch.bytes());
                match left {
                    Remainder::All => output.keep(&header, bytes)?,
                    Remainder::Some(new) => output.replace(&header, bytes, &new)?,
                    Remainder::Nothing => output.drop_batch(bytes)?,
                }
                let passed = position + found.size();
                if passed >= told + FULL_SCAN_BYTES {
                    if output.replaces() {
                        file.advise_unneeded(told, passed - told);
                    }
                    self.log
                        .go_on(self.throttle, passed - told + output.take_untold())?;
                    told = passed;
                }
            }
            self.cleaned.bytes_read += segment.size();
            let rest = segment.size() - told + output.take_untold();
            self.log.go_on(self.throttle, rest)?;
        }
        Ok(())
    }

    fn left_of(
        &mut self,
        batch: &AnyBatch<'_>,
        output: &mut Output<'_>,
        keeps_old_tombstones: bool,
    ) -> Result<Remainder, BatchError> {
        match batch {
            AnyBatch::V2(batch) => {
                let marker = marker_of(batch);
                let fate = self.filter.batch(batch, marker);
                if let Some(entry) = fate.aborted {
                    output.push_aborted(entry);
                }
                self.left_of_v2(batch, fate)
            }
            AnyBatch::Legacy(legacy) => {
                let header = batch.header();
                let records = legacy.records(&mut self.decompressor)?;
                let mut kept = Vec::new();
                let mut read = 0;
                for record in records {
                    let record = record?;
                    read += 1;
                    if self.filter.keeps(&header, &record, keeps_old_tombstones) {
                        kept.push(record);
                    } else if record.key.is_none() {
                        self.cleaned.records_without_key += 1;
                    }
                }
                self.cleaned.records_read += read;
                self.cleaned.records_kept += count(&kept);
                match kept.as_slice() {
                    [] => Ok(Remainder::Nothing),
                    kept if count(kept) == read => Ok(Remainder::All),
                    kept => rebuild_legacy(legacy.header(), kept).map(Remainder::Some),
                }
            }
        }
    }

    fn left_of_v2(
        &mut self,
        batch: &BatchView<'_>,
        fate: Decision,
    ) -> Result<Remainder, BatchError> {
        let declared: u64 = batch.records_count().saturate();
        self.cleaned.records_read += declared;
        let is_empty = batch.records_count() == 0;
        let without_records = || match (fate.keeps_place, is_empty) {
            (false, _) => Ok(Remainder::Nothing),
            (true, true) => Ok(Remainder::All),
            (true, false) => build(builder_of(batch)?, batch).map(Remainder::Some),
        };
        if fate.drops_records || is_empty {
            return without_records();
        }
        let any = AnyBatch::V2(*batch);
        let is_deleted = batch.next_offset() <= self.log.log_start_offset();
        let records = match any.checked_records(&mut self.decompressor) {
            Err(error) if any.is_malformed(error) && is_deleted => return without_records(),
            Err(error) if any.is_malformed(error) => return Ok(self.keep_malformed(batch, error)),
            records => records?,
        };
        let keys = records.clone().flatten().filter_map(|record| record.key);
        self.filter.map.approach(keys, &mut self.homes);
        let mut has_tombstone = false;
        let mut left = 0;
        self.kept.clear();
        let header = AnyHeader::V2(*batch.header());
        for record in records.clone() {
            let record = record?;
            let stays = batch.is_control() || self.filter.keeps(&header, &record, true);
            if stays {
                left += 1;
                has_tombstone |= record.value.is_none();
            } else if record.key.is_none() {
                self.cleaned.records_without_key += 1;
            }
            self.kept.push(stays);
        }
        self.cleaned.records_kept += left;
        if left == 0 {
            return without_records();
        }
        // C8. A tombstone must not age while the values before it are still there.
        has_tombstone &= batch.last_offset() < self.filter.mapped_end || !self.log.is_standalone();
        let sets_horizon = (has_tombstone || fate.is_passing_marker) && !batch.has_delete_horizon();
        if left == count(&self.kept) && !sets_horizon {
            return Ok(Remainder::All);
        }
        let mut builder = builder_of(batch)?.compression(batch.compression()?);
        let horizon = match sets_horizon {
            true => {
                let now_ms = self.now.wall.0;
                Some(now_ms.saturating_add(self.config.delete_retention_ms))
            }
            false => batch.delete_horizon_ms(),
        };
        if let Some(horizon) = horizon {
            builder = builder.delete_horizon(horizon);
        }
        append(&mut builder, records, &self.kept)?;
        build(builder, batch).map(Remainder::Some)
    }

    /// Keeps a batch whose keys are unknown (C9).
    fn keep_malformed(&mut self, batch: &BatchView<'_>, error: BatchError) -> Remainder {
        if !std::mem::replace(&mut self.has_met_malformed, true) {
            tracing::warn!(
                "Compaction cannot read the batch at offset {} of {}: {error}. Its producer wrote it like that. It stays, \
                 and so do all later tombstones, until the log starts at offset {}. See guide/relaxed-validation.md",
                batch.base_offset(),
                self.log.dir.display(),
                batch.next_offset()
            );
        }
        self.filter.keep_from = self.filter.keep_from.min(batch.base_offset());
        let declared: u64 = batch.records_count().saturate();
        self.cleaned.records_kept += declared;
        Remainder::All
    }
}

fn append(
    builder: &mut BatchBuilder,
    records: AnyRecords<'_>,
    kept: &[bool],
) -> Result<(), BatchError> {
    for (record, stays) in records.zip(kept) {
        let record: RecordView<'_> = record?;
        if *stays {
            builder.append_view(&record);
        }
    }
    Ok(())
}

/// The bytes of `batch` with only these of its records; none if no record is left.
pub(in crate::log) fn with_records(
    batch: &AnyBatch<'_>,
    records: &[RecordView<'_>],
) -> Result<Vec<u8>, BatchError> {
    match batch {
        _ if records.is_empty() => Ok(Vec::new()),
        AnyBatch::Legacy(legacy) => rebuild_legacy(legacy.header(), records),
        AnyBatch::V2(batch) => {
            let mut builder = builder_of(batch)?.compression(batch.compression()?);
            for record in records {
                builder.append_view(record);
            }
            build(builder, batch)
        }
    }
}

/// The builder of a batch that replaces `batch`, without records yet.
fn builder_of(batch: &BatchView<'_>) -> Result<BatchBuilder, BatchError> {
    let mut builder = BatchBuilder::new()
        .base_offset(batch.base_offset())
        .leader_epoch(batch.partition_leader_epoch())
        .producer(
            batch.producer_id(),
            batch.producer_epoch(),
            batch.base_sequence(),
        );
    if batch.is_transactional() {
        builder = builder.transactional();
    }
    if batch.is_control() {
        builder = builder.control();
    }
    if batch.timestamp_type() == TimestampType::LogAppendTime {
        builder = builder.log_append_time(batch.max_timestamp());
    }
    Ok(builder)
}

fn build(mut builder: BatchBuilder, batch: &BatchView<'_>) -> Result<Vec<u8>, BatchError> {
    builder.keep_last_offset(batch.last_offset());
    if builder.records_count() == 0 {
        builder.keep_max_timestamp(batch.max_timestamp());
    }
    builder.build().map_err(|error| match error {
        BuildError::Compression(error) => BatchError::Compression(error),
        // The sizes and offsets come from a valid batch, so other errors mean that it is damaged.
        _ => BatchError::Size {
            size: batch.size_in_bytes().saturate(),
        },
    })
}

fn size_of(segment: &Segment, next_base: i64) -> SegmentSize {
    let bytes = |entries: usize, size: usize| (entries * size).saturate();
    SegmentSize {
        base: segment.base(),
        next_base,
        bytes: segment.size(),
        offset_index_bytes: bytes(segment.offsets.lock().count(), OffsetEntry::SIZE),
        time_index_bytes: bytes(segment.times.lock().index.count(), TimeEntry::SIZE),
    }
}

fn count<T>(items: &[T]) -> u64 {
    items.len().saturate()
}

impl Log {
    /// When the segment's file was last changed.
    pub(super) fn modified_ms(&self, segment: &Segment) -> Result<i64, CleanError> {
        let path = segment.path(Kind::Log);
        match self.fs.metadata(&path) {
            Ok(metadata) => Ok(metadata.modified_ms),
            // Retention removed the segment.
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
                Err(CleanError::Interrupted)
            }
            Err(error) => Err(Fault::new("read", &path, error).into()),
        }
    }
}
