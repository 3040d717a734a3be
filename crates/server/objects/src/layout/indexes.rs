//! The `.indexes` object: five files in a row, each optionally encrypted as one chunk.

use std::ops::Range;

use bytes::Bytes;
use ottla_tiering::SegmentIndexes;
use ottla_types::Saturate;

use crate::{
    error::{StoreResult, corrupt},
    keys::DataKey,
};

/// The limit of the object, which is read as a whole.
pub(crate) const MAX_INDEXES_BYTES: u64 = 256 << 20;

/// The names of the files in a manifest, in their order in the object.
pub(crate) const NAMES: [&str; 5] = [
    "offset",
    "timestamp",
    "producerSnapshot",
    "leaderEpoch",
    "transaction",
];

/// The positions of the files in the object, in the order of [`NAMES`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct IndexRanges(pub(crate) [Range<u64>; 5]);

impl IndexRanges {
    pub(crate) fn stored_size(&self) -> u64 {
        self.0.iter().map(|range| range.end).max().unwrap_or(0)
    }

    pub(crate) const fn has_transactions(&self) -> bool {
        self.0[4].end > self.0[4].start
    }

    pub(crate) fn decode(
        &self,
        stored: &Bytes,
        key: Option<&DataKey>,
    ) -> StoreResult<SegmentIndexes> {
        let file = |index: usize| {
            let Range { start, end } = self.0[index];
            let range: Range<usize> = start.saturate()..end.saturate();
            let bytes = stored
                .get(range)
                .ok_or_else(|| corrupt("it is shorter than its manifest says"))?;
            // A copy, since a slice could keep a larger buffer of the connection alive.
            match key {
                Some(key) if !bytes.is_empty() => {
                    key.decrypt(&mut bytes.to_vec()).map(Bytes::copy_from_slice)
                }
                _ => Ok(Bytes::copy_from_slice(bytes)),
            }
        };
        let indexes = SegmentIndexes {
            offset: file(0)?,
            time: file(1)?,
            producer_snapshot: file(2)?,
            leader_epochs: file(3)?,
            transaction: file(4)?,
        };
        Ok(indexes)
    }
}

pub(crate) fn encode(
    indexes: &SegmentIndexes,
    key: Option<&DataKey>,
) -> StoreResult<(Bytes, IndexRanges)> {
    let files = [
        &indexes.offset,
        &indexes.time,
        &indexes.producer_snapshot,
        &indexes.leader_epochs,
        &indexes.transaction,
    ];
    let (mut out, mut ranges) = (Vec::new(), IndexRanges::default());
    for (file, range) in files.into_iter().zip(&mut ranges.0) {
        let start = out.len() as u64;
        match key {
            Some(key) if !file.is_empty() => key.encrypt(file, &mut out)?,
            _ => out.extend_from_slice(file),
        }
        *range = start..out.len() as u64;
    }
    if ranges.stored_size() > MAX_INDEXES_BYTES {
        return Err(corrupt(
            "the indexes of the segment are larger than 256 MiB",
        ));
    }
    Ok((out.into(), ranges))
}
