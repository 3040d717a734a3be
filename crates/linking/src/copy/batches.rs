//! The decisions about fetched batches. No I/O.

use std::ops::Range;

use ottla_client::relay::exact::{Failure, abort_marker, filler, prepare};
use ottla_records::{AnyBatch, Decompressor, RecordView, any_batches};

use crate::{Context as _, OpenTransaction};

/// Batches that are ready to be appended.
#[derive(Debug, Default)]
pub(super) struct Prepared {
    pub(super) bytes: Vec<u8>,
    /// The source's leader epoch and the offsets of each batch. The epoch is -1 in the formats before Kafka 0.11.
    pub(super) epochs: Vec<(i32, Range<i64>)>,
    /// Whether compaction has removed records from the offsets that they cover.
    pub(super) has_gap: bool,
}

/// Prepares the fetched batches that follow the copy's `log`.
pub(super) fn prepare_all(
    fetched: &[u8],
    log: &Range<i64>,
    decompressor: &mut Decompressor,
) -> Result<Prepared, Failure> {
    let action = format!("read the source's batch at offset {}", log.end);
    let mut all = Prepared::default();
    all.bytes.reserve(fetched.len());
    // The position and the base offset of the last batch, if a gap precedes it.
    let (mut end, mut after_gap) = (log.end, None);
    for batch in any_batches(fetched) {
        let batch = batch.context(&action)?;
        batch.check_crc().context(&action)?;
        let (base, next) = (
            batch.base_offset(decompressor),
            batch.header().last_offset().next().0,
        );
        let base = base.context(&action)?.0.max(end);
        // A leader cannot append batches together that do not fit into one segment.
        let is_far = next.saturating_sub(log.end) > i32::MAX.into();
        if is_far && end > log.end {
            break;
        }
        if base > end && end == log.start {
            // An empty log would start at this batch, and refuse the source's earlier offsets.
            all.bytes.extend(filler(end + 1)?);
            (end, all.has_gap) = (end + 1, true);
            if is_far {
                break;
            }
        }
        if is_far && base > end {
            all.has_gap = true;
            all.bytes = filler(base)?;
            break;
        }
        let Some(prepared) = prepare(&batch, &(end..i64::MAX), decompressor)? else {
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
        after_gap = (base > end).then_some((all.bytes.len(), base));
        all.bytes.extend_from_slice(&prepared);
        all.epochs.push((epoch, base..next));
        end = next;
    }
    // Once the topic is open, recovery takes a gap before the last batch for a damaged offset.
    if let Some((position, base)) = after_gap {
        all.bytes.splice(position..position, filler(base)?);
    }
    Ok(all)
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
    if matches!(own, AnyBatch::V2(it) if it.records_count() == 0 && !it.has_producer_id()) {
        return Ok(Comparison::Filler);
    }
    let Some(theirs) = any_batches(fetched).next().transpose().context(action)? else {
        return Ok(Comparison::Unknown);
    };
    theirs.check_crc().context(action)?;
    let (mut first, mut second) = (Decompressor::new(), Decompressor::new());
    let base = theirs.base_offset(&mut first).context(action)?;
    let last = own.header().last_offset();
    if base > last {
        return Ok(Comparison::Unknown);
    }
    if theirs.header().last_offset() != last && matches!(theirs, AnyBatch::V2(_)) {
        return Ok(Comparison::Differs(base.0));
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

    /// The base offset and the number of records of each prepared batch, and whether there is a gap.
    fn shape(fetched: &[Vec<u8>], log: Range<i64>) -> (Vec<(i64, i32)>, bool) {
        let prepared = prepare_all(&fetched.concat(), &log, &mut Decompressor::new()).unwrap();
        let all = batches(&prepared.bytes).map(Result::unwrap).inspect(|it| {
            it.check_crc().unwrap();
            assert!(it.records_count() == 0 || it.producer_id().0 == FIRST_RESTORED_PRODUCER + 3);
        });
        let all = all.map(|it| (it.base_offset().0, it.records_count()));
        (all.collect(), prepared.has_gap)
    }

    #[test]
    fn a_batch_that_begins_before_the_position_is_cut() {
        let fetched = [batch(4, &["a", "b", "c"]), batch(7, &["d"])];
        assert_eq!(shape(&fetched, 0..5), (vec![(5, 2), (7, 1)], false));
    }

    #[test]
    fn gaps_keep_the_log_start_and_never_precede_the_last_batch() {
        let fetched = [batch(4, &["a"]), batch(9, &["b"])];
        assert_eq!(
            shape(&fetched, 0..0),
            (vec![(0, 0), (4, 1), (8, 0), (9, 1)], true)
        );
        assert_eq!(shape(&fetched[..1], 0..2), (vec![(3, 0), (4, 1)], true));
    }

    #[test]
    fn a_gap_beyond_the_range_of_a_segment_is_crossed_alone() {
        let far = 1 << 40;
        let fetched = [batch(far, &["a"])];
        assert_eq!(shape(&fetched, 0..0).0, [(0, 0)]);
        assert_eq!(shape(&fetched, 0..1).0, [(far - 1, 0)]);
        assert_eq!(shape(&fetched, 0..far).0, [(far, 1)]);
    }

    #[test]
    fn a_damaged_batch_gets_no_new_checksum() {
        let mut damaged = batch(0, &["abc"]);
        *damaged.iter_mut().nth_back(2).unwrap() ^= 1;
        assert!(prepare_all(&damaged, &(0..0), &mut Decompressor::new()).is_err());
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
}
