//! The response for a member of a group with key order, whose records are scattered over the batches of the log.
//!
//! Whole batches would send each record to every member, many times over. So a batch of which the member has acquired
//! only a small part is built again with just that part. No lock is held meanwhile (Q3).

use std::{collections::BTreeMap, sync::Arc};

use ottla_records::{AnyBatch, BatchBuilder, BatchError, Decompressor, TimestampType};
use ottla_shares::{Acknowledge, AcknowledgementBatch, AcquiredRecords};
use ottla_types::{Mono, Offset, RequestToken, Saturate, effort};
use tracing::debug;

use super::{Acquired, SharePartitions, SharedPartition};
use crate::partitions::{Output, SharedRead};

/// The acknowledgement of an offset without a record.
const GAP: i8 = 0;
/// The token of an acknowledgement for which no request waits.
const NO_REQUEST: RequestToken = RequestToken(0);

/// The part of one batch that a member has acquired.
#[derive(Debug, Default)]
struct Excerpt {
    /// A smaller batch with those records, if that is worth it.
    batch: Option<Vec<u8>>,
    /// The acquired offsets whose records compaction has removed since their keys were read.
    removed: Vec<Offset>,
}

impl SharePartitions {
    /// The records of `ranges`. Offsets without a record are finished here, since librdkafka does not acknowledge a
    /// response that has only such offsets, and their keys would wait until the locks lapse.
    pub(super) fn excerpt(
        &self,
        now: Mono,
        (shared, member): (&Arc<SharedPartition>, &Arc<str>),
        read: &SharedRead,
        ranges: &[AcquiredRecords],
        out: &mut Vec<Output>,
    ) -> Acquired {
        let counts = ranges.iter().flat_map(|it| {
            (it.first_offset.0..=it.last_offset.0).map(|at| (Offset(at), it.delivery_count))
        });
        let mut counts = BTreeMap::from_iter(counts);
        let mut decompressor = Decompressor::with_limit(self.context.output_limit());
        let (mut records, mut gaps) = (Vec::new(), Vec::new());
        for (batch, place) in &read.batches {
            let offsets = counts
                .range(batch.first_offset..)
                .map(|(offset, _)| *offset);
            let offsets = Vec::from_iter(offsets.take_while(|it| *it <= batch.last_offset));
            if offsets.is_empty() {
                continue;
            }
            let whole = read.data.slice(place.clone());
            let part = effort::metered(|| Excerpt::of(&whole, &offsets, &mut decompressor))
                .unwrap_or_else(|error| {
                    debug!(
                        "The batch at offset {} of {} is sent whole: {error}",
                        batch.first_offset,
                        shared.partition.name()
                    );
                    Excerpt::default()
                });
            if part.removed.len() < offsets.len() {
                records.extend_from_slice(part.batch.as_deref().unwrap_or(&whole[..]));
            }
            for offset in part.removed {
                counts.remove(&offset);
                gaps.push(AcknowledgementBatch {
                    first_offset: offset,
                    last_offset: offset,
                    types: vec![GAP],
                });
            }
        }
        if !gaps.is_empty() {
            let request = Acknowledge {
                token: NO_REQUEST,
                member: Arc::clone(member),
                batches: gaps,
                is_renewal: false,
            };
            let mut state = shared.state.lock();
            if let Some(machine) = &mut state.machine {
                machine.acknowledge(now, &request);
            }
            self.process(shared, &mut state, out);
        }
        Acquired {
            records: bytes::Bytes::from(records).into(),
            ranges: joined(counts),
        }
    }
}

/// The ranges of consecutive offsets with the same delivery count.
fn joined(counts: BTreeMap<Offset, i16>) -> Vec<AcquiredRecords> {
    let mut ranges = Vec::<AcquiredRecords>::new();
    for (offset, delivery_count) in counts {
        match ranges.last_mut() {
            Some(last)
                if last.last_offset.next() == offset && last.delivery_count == delivery_count =>
            {
                last.last_offset = offset
            }
            _ => ranges.push(AcquiredRecords {
                first_offset: offset,
                last_offset: offset,
                delivery_count,
            }),
        }
    }
    ranges
}

impl Excerpt {
    /// `offsets` are in order.
    fn of(
        whole: &[u8],
        offsets: &[Offset],
        decompressor: &mut Decompressor,
    ) -> Result<Self, BatchError> {
        let (AnyBatch::V2(batch), _) = AnyBatch::parse(whole)? else {
            return Ok(Self::default());
        };
        let header = batch.header();
        let count: usize = header.records_count().saturate();
        let is_compacted = header.records_count() <= header.last_offset_delta();
        if header.is_control() || !is_compacted && offsets.len() > count / 4 {
            return Ok(Self::default());
        }
        // The new batch gets a new checksum, which would hide damage.
        batch.check_crc()?;
        let mut builder = BatchBuilder::new()
            .base_offset(header.base_offset())
            .leader_epoch(header.partition_leader_epoch());
        if header.timestamp_type() == TimestampType::LogAppendTime {
            builder = builder.log_append_time(header.max_timestamp());
        }
        let (mut wanted, mut removed) = (offsets.iter().copied().peekable(), Vec::new());
        for record in AnyBatch::V2(batch).checked_records(decompressor)? {
            let record = record?;
            removed.extend(std::iter::from_fn(|| {
                wanted.next_if(|it| *it < record.offset)
            }));
            if wanted.next_if_eq(&record.offset).is_some() && builder.size_in_bytes() < whole.len()
            {
                builder.append_view(&record);
            }
            if wanted.peek().is_none() {
                break;
            }
        }
        removed.extend(wanted);
        // The new batch is not compressed, so it can be the larger one. The whole batch also serves if none can be built.
        let is_smaller = builder.size_in_bytes() < whole.len();
        Ok(Self {
            batch: is_smaller.then(|| builder.build().ok()).flatten(),
            removed,
        })
    }
}

#[cfg(test)]
mod tests {
    use ottla_records::RecordDraft;

    use super::*;

    fn batch(offsets: impl IntoIterator<Item = i64>) -> Vec<u8> {
        let mut builder = BatchBuilder::new().base_offset(Offset(10));
        for offset in offsets {
            let key = offset.to_be_bytes();
            builder.append_at(
                Offset(offset),
                &RecordDraft {
                    timestamp: offset,
                    key: Some(&key[..]),
                    ..RecordDraft::default()
                },
            );
        }
        builder.build().expect("a batch")
    }

    #[test]
    fn an_excerpt_has_the_acquired_records_and_names_the_removed_ones() {
        let offsets = [11, 13, 15].map(Offset);
        let of = |whole: Vec<u8>| {
            let part = Excerpt::of(&whole, &offsets, &mut Decompressor::new()).unwrap();
            (part.batch, part.removed)
        };
        assert_eq!(of(batch(10..100)), (Some(batch([11, 13, 15])), vec![]));
        assert_eq!(of(batch(10..16)), (None, vec![]));
        assert_eq!(
            of(batch([12, 13])),
            (Some(batch([13])), vec![Offset(11), Offset(15)])
        );
    }
}
