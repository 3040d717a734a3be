//! The decisions about fetched batches. No I/O.

use std::ops::Range;

use ottla_client::relay::{
    exact::{abort_marker, prepare},
    joiner::{Joiner, LastBatch, SEPARATOR_PRODUCER, is_far},
};
use ottla_records::{
    AnyBatch, BatchHeader, BatchView, Decompressor, Offset, RecordView, any_batches,
};

use crate::{Context as _, Failure, OpenTransaction};

/// Batches that are ready to be appended.
#[derive(Debug, Default)]
pub(super) struct Prepared {
    pub(super) bytes: Vec<u8>,
    /// The source's leader epoch and the offsets of each batch. The epoch is -1 in the formats before Kafka 0.11.
    pub(super) epochs: Vec<(i32, Range<i64>)>,
    /// Whether compaction has removed records from the offsets that they cover.
    pub(super) has_gap: bool,
    /// The copy's end after the append, and whether its last batch is then empty.
    pub(super) end: i64,
    pub(super) ends_empty: bool,
    /// The source's leader epoch of the last fetched batch, and the offset after it, if that batch is empty.
    pub(super) skipped: Option<(i32, i64)>,
    /// The fault of the first new batch. Damage further on only ends the batches, and is met by the next fetch.
    pub(super) damage: Option<String>,
}

/// The end of a copy, and the place in the source from which it continues.
#[derive(Debug)]
pub(super) struct Tail {
    pub(super) log: Range<i64>,
    pub(super) ends_empty: bool,
    /// The offset of the fetch. The source has no record between the copy's end and it.
    pub(super) from: i64,
    /// The source's log start, if that lies beyond the copy's end.
    pub(super) deleted_to: Option<i64>,
    /// The transactions whose outcome was deleted.
    pub(super) aborted: Vec<OpenTransaction>,
}

impl Tail {
    fn joiner(&self, source_end: i64) -> Result<Joiner, Failure> {
        let end = self.log.end;
        let mut joiner = match self.deleted_to {
            Some(start) if self.log.is_empty() && self.aborted.is_empty() => {
                Joiner::new(start.min(source_end - 1).max(end), LastBatch::None)
            }
            _ if self.log.is_empty() => Joiner::new(end, LastBatch::None),
            _ if self.ends_empty => Joiner::new(end, LastBatch::Empty),
            _ => Joiner::new(end, LastBatch::Filled),
        };
        for (offset, it) in (end..).zip(&self.aborted) {
            joiner.push(abort_marker(it.producer, offset, it.timestamp)?)?;
        }
        Ok(joiner)
    }
}

/// Prepares the fetched batches that follow `tail`. There is nothing to append until a record or `source_end` is reached.
pub(super) fn prepare_all(
    (fetched, source_end): (&[u8], i64),
    tail: &Tail,
    decompressor: &mut Decompressor,
) -> Result<Prepared, Failure> {
    let (mut all, mut joiner) = (Prepared::default(), tail.joiner(source_end)?);
    all.bytes.reserve(fetched.len());
    all.end = tail.log.end;
    let mut end = tail.from;
    for batch in any_batches(fetched) {
        let read = batch.map_err(Failure::of).and_then(|batch| {
            batch.check_crc().map_err(Failure::of)?;
            let base = batch.base_offset(decompressor).map_err(Failure::of)?;
            let prepared = prepare(&batch, &(end..i64::MAX), decompressor)?;
            Ok((batch, base.0.max(end), prepared))
        });
        let (batch, base, prepared) = match read {
            Ok(read) => read,
            Err(fault) => {
                all.damage = (end == tail.from).then(|| fault.to_string());
                break;
            }
        };
        let next = batch.header().last_offset().next().0;
        if is_far(&(tail.log.end..next)) && !all.epochs.is_empty() {
            break;
        }
        let Some(prepared) = prepared else {
            continue;
        };
        let (epoch, has_gap) = match batch {
            AnyBatch::V2(it) => (
                it.partition_leader_epoch().0,
                it.records_count() <= it.last_offset_delta(),
            ),
            AnyBatch::Legacy(_) => (-1, false),
        };
        all.has_gap |= has_gap || base > end;
        joiner.push(prepared)?;
        all.skipped = (joiner.end() < next).then_some((epoch, next));
        if all.skipped.is_none() || next >= source_end {
            all.epochs.push((epoch, base..next));
        }
        end = next;
    }
    if end >= source_end || !all.epochs.is_empty() {
        joiner.finish(if end >= source_end { end } else { 0 })?;
        all.add(joiner.take())?;
    }
    Ok(all)
}

impl Prepared {
    /// Adds as many of `batches` as one append can have. The others are fetched again.
    fn add(&mut self, batches: Vec<Vec<u8>>) -> Result<(), Failure> {
        let log_end = self.end;
        for batch in batches {
            let header = BatchHeader::parse(&batch).context("read a batch")?;
            let next = header.next_offset().0;
            if is_far(&(log_end..next)) && !self.bytes.is_empty() {
                break;
            }
            self.bytes.extend_from_slice(&batch);
            (self.end, self.ends_empty) = (next, header.records_count() == 0);
        }
        self.epochs.retain(|it| it.1.end <= self.end);
        Ok(())
    }
}

/// Whether [`prepare_all`] may find a gap in the batches that were fetched from `offset`. Reads only their headers.
pub(super) fn may_have_gap(fetched: &[u8], mut offset: i64) -> bool {
    any_batches(fetched).map_while(Result::ok).any(|batch| {
        let expected = std::mem::replace(&mut offset, batch.header().last_offset().next().0);
        match batch {
            AnyBatch::V2(it) => {
                it.base_offset().0 > expected || it.records_count() <= it.last_offset_delta()
            }
            AnyBatch::Legacy(_) => offset > expected.saturating_add(1),
        }
    })
}

/// Whether `bytes` begin with a batch without records.
pub(super) fn is_empty_batch(bytes: &[u8]) -> bool {
    matches!(AnyBatch::parse(bytes), Ok((AnyBatch::V2(it), _)) if it.records_count() == 0)
}

/// The markers that abort `open` from the offset `end` on.
pub(super) fn aborts(open: &[OpenTransaction], end: i64) -> Result<Vec<u8>, Failure> {
    let markers = (end..).zip(open);
    let markers = markers.map(|(offset, it)| abort_marker(it.producer, offset, it.timestamp));
    Ok(markers.collect::<Result<Vec<_>, _>>()?.concat())
}

/// The result of comparing the copy's last batch with the source.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Comparison {
    Equal,
    /// The source has another record at this offset.
    Differs(i64),
    /// The two have no record in common, for example after compaction.
    Unknown,
    /// The copy's last batch only fills a gap.
    Filler,
}

/// Compares `own`, the last batch of a copy, with the source's batches from its last offset on.
pub(super) fn compare_last(own: &[u8], fetched: &[u8]) -> Result<Comparison, Failure> {
    let action = "compare the copy's last batch";
    let (own, _) = AnyBatch::parse(own).context(action)?;
    if matches!(own, AnyBatch::V2(it) if it.records_count() == 0 && !it.has_producer_id()
        || it.producer_id().0 == SEPARATOR_PRODUCER)
    {
        return Ok(Comparison::Filler);
    }
    // Damage in a batch that is copied already does not stop the copy.
    let theirs = any_batches(fetched).next().and_then(Result::ok);
    let Some(theirs) = theirs.filter(|it| it.check_crc().is_ok()) else {
        return Ok(Comparison::Unknown);
    };
    let (mut first, mut second) = (Decompressor::new(), Decompressor::new());
    let base = theirs.base_offset(&mut first).context(action)?;
    let last = own.header().last_offset();
    if base > last {
        return Ok(Comparison::Unknown);
    }
    if theirs.header().last_offset() != last && matches!(theirs, AnyBatch::V2(_)) {
        return Ok(Comparison::Differs(base.0));
    }
    // Equal bytes need no decompression, which fails if their producer has malformed them.
    if let (AnyBatch::V2(own), AnyBatch::V2(theirs)) = (&own, &theirs)
        && own.records_count() > 0
        && content(own) == content(theirs)
    {
        return Ok(Comparison::Equal);
    }
    let own: Result<Vec<_>, _> = own.records(&mut first).context(action)?.collect();
    let (own, mut comparison) = (own.context(action)?, Comparison::Unknown);
    for record in theirs.records(&mut second).context(action)? {
        let record = record.context(action)?;
        if let Ok(index) = own.binary_search_by_key(&record.offset, |it| it.offset) {
            if own.get(index).is_some_and(|it| !is_same(it, &record)) {
                return Ok(Comparison::Differs(record.offset.0));
            }
            comparison = Comparison::Equal;
        }
    }
    Ok(comparison)
}

/// The fields that determine the records of a batch.
fn content<'a>(batch: &BatchView<'a>) -> (Offset, i16, i32, [i64; 2], &'a [u8]) {
    let times = [batch.base_timestamp(), batch.max_timestamp()];
    let (base, count) = (batch.base_offset(), batch.records_count());
    (base, batch.attributes(), count, times, batch.payload())
}

fn is_same(a: &RecordView<'_>, b: &RecordView<'_>) -> bool {
    (a.timestamp, a.key, a.value) == (b.timestamp, b.key, b.value) && a.headers.eq(b.headers)
}

#[cfg(test)]
mod tests {
    use ottla_records::{
        BatchBuilder, Offset, ProducerEpoch, ProducerId, RecordDraft, WallMs, batches,
    };
    use ottla_types::system_topics::FIRST_RESTORED_PRODUCER;

    use super::*;

    fn batch(base: i64, values: &[&str]) -> Vec<u8> {
        let builder = BatchBuilder::new().base_offset(Offset(base));
        let mut builder = builder.producer(ProducerId(3), ProducerEpoch(0), 0);
        for value in values {
            builder.append(&RecordDraft::new(WallMs(1), None, Some(value.as_bytes())));
        }
        builder.build().unwrap()
    }

    fn empty(offset: i64) -> Vec<u8> {
        let mut builder = BatchBuilder::new().base_offset(Offset(offset)).control();
        builder.keep_last_offset(Offset(offset));
        builder.build().unwrap()
    }

    fn tail(log: Range<i64>) -> Tail {
        Tail {
            from: log.end,
            log,
            ends_empty: false,
            deleted_to: None,
            aborted: Vec::new(),
        }
    }

    fn prepared(fetched: &[Vec<u8>], tail: &Tail, source_end: i64) -> Result<Prepared, Failure> {
        prepare_all(
            (&fetched.concat(), source_end),
            tail,
            &mut Decompressor::new(),
        )
    }

    /// The base offset and the number of records of each prepared batch, and whether there is a gap.
    fn shape(fetched: &[Vec<u8>], log: Range<i64>) -> (Vec<(i64, i32)>, bool) {
        let prepared = prepared(fetched, &tail(log), i64::MAX).unwrap();
        let all = batches(&prepared.bytes).map(Result::unwrap).inspect(|it| {
            it.check_crc().unwrap();
            assert!(it.records_count() == 0 || it.producer_id().0 == FIRST_RESTORED_PRODUCER + 3);
        });
        let all = all.map(|it| (it.base_offset().0, it.records_count()));
        (all.collect(), prepared.has_gap)
    }

    #[test]
    fn empty_batches_are_skipped_unless_the_source_ends_with_them() {
        let fetched = [batch(2, &["a"]), empty(3), empty(5)];
        let end = |fetched, log, source_end| {
            let all = prepared(fetched, &tail(log), source_end).unwrap();
            assert!(all.has_gap && all.skipped == Some((-1, 6)));
            (batches(&all.bytes).count(), all.end, all.ends_empty)
        };
        assert_eq!(end(&fetched[..], 0..2, 9), (1, 3, false));
        assert_eq!(end(&fetched[1..], 0..3, 9), (0, 3, false));
        assert_eq!(end(&fetched[..], 0..2, 6), (1, 6, false));
        assert_eq!(end(&fetched[1..], 0..3, 6), (1, 6, true));
    }

    #[test]
    fn a_batch_that_begins_before_the_position_is_cut() {
        let fetched = [batch(4, &["a", "b", "c"]), batch(7, &["d"])];
        assert_eq!(shape(&fetched, 0..5), (vec![(5, 2), (7, 1)], false));
    }

    #[test]
    fn gaps_keep_the_log_start_and_never_precede_the_last_batch() {
        let fetched = [batch(4, &["a"]), batch(9, &["b"])];
        assert_eq!(shape(&fetched, 0..0), (vec![(0, 1), (5, 1)], true));
        assert_eq!(shape(&fetched[..1], 0..2), (vec![(2, 1)], true));
    }

    #[test]
    fn a_gap_beyond_the_range_of_a_segment_is_crossed_alone() {
        let far = 1 << 40;
        let fetched = [batch(far, &["a"])];
        assert_eq!(shape(&fetched, 0..0).0, [(0, 0)]);
        assert_eq!(shape(&fetched, 0..1).0, [(far, 1)]);
        assert_eq!(shape(&fetched, 0..far).0, [(far, 1)]);
    }

    #[test]
    fn a_damaged_batch_gets_no_new_checksum() {
        let mut damaged = batch(1, &["abc"]);
        *damaged.iter_mut().nth_back(2).unwrap() ^= 1;
        let fetched = [batch(0, &["a"]), damaged, batch(2, &["c"])];
        let before = prepared(&fetched, &tail(0..0), 3).unwrap();
        assert_eq!((before.end, before.damage), (1, None));
        let at = prepared(&fetched[1..], &tail(0..1), 3).unwrap();
        assert!(at.bytes.is_empty() && at.damage.is_some());
    }

    #[test]
    fn the_last_batch_shows_another_history() {
        let own = batch(4, &["a", "b"]);
        for (theirs, expected) in [
            (batch(4, &["a", "b"]), Comparison::Equal),
            (batch(5, &["b"]), Comparison::Equal),
            (batch(4, &["a", "x"]), Comparison::Differs(5)),
            (batch(5, &["b", "c"]), Comparison::Differs(5)),
            (batch(6, &["c"]), Comparison::Unknown),
            (Vec::new(), Comparison::Unknown),
        ] {
            assert_eq!(compare_last(&own, &theirs).unwrap(), expected);
        }
    }

    #[test]
    fn a_batch_that_its_producer_has_malformed_is_copied_and_recognized() {
        let mut theirs = batch(4, &["a", "b"]);
        let (header, payload) = theirs.split_first_chunk_mut().unwrap();
        // The attributes now claim LZ4.
        header[22] = 3;
        ottla_records::recompute_crc(header, payload);
        let own = prepared(std::slice::from_ref(&theirs), &tail(0..4), i64::MAX).unwrap();
        assert_eq!(
            compare_last(&own.bytes, &theirs).unwrap(),
            Comparison::Equal
        );
    }
}
