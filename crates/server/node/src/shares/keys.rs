//! Reads the keys of records for a share group with key order. No lock is held meanwhile (Q3).

use std::{
    hash::{BuildHasher, BuildHasherDefault, DefaultHasher},
    ops::Range,
};

use ottla_records::{AnyBatch, BatchError, Decompressor};
use ottla_types::{ErrorCode, Offset, effort, text::Quoted};
use tracing::warn;

use super::{SharePartitions, SharedPartition};
use crate::partitions::SharedRead;

/// The number of records after which no further batch is read.
const ENOUGH_RECORDS: usize = 2000;

/// The records in a part of the log that a consumer would see, with the hashes of their keys.
#[derive(Debug)]
pub(super) struct Keys {
    pub(super) part: Range<Offset>,
    pub(super) records: Vec<(Offset, Option<u64>)>,
}

impl SharePartitions {
    /// The keys of whole batches from the offset `first` on. `None` if the read ends before it, or if the broker is too
    /// busy; a later fetch then reads them.
    pub(super) fn read_keys(
        &self,
        shared: &SharedPartition,
        read: &SharedRead,
        first: Offset,
    ) -> Result<Option<Keys>, ErrorCode> {
        let mut decompressor = Decompressor::with_limit(self.context.output_limit());
        let mut keys = Keys {
            part: first..first,
            records: Vec::new(),
        };
        for (batch, place) in read.batches.iter().filter(|it| it.0.last_offset >= first) {
            if !batch.is_aborted {
                match effort::metered(|| {
                    keys_of(shared, &read.data.slice(place.clone()), &mut decompressor)
                }) {
                    Ok(records) => keys.records.extend(records),
                    // The next read begins at this batch, and reports the error.
                    Err(_) if !keys.part.is_empty() => break,
                    Err(error) => {
                        warn!(
                            "Share group {} cannot read the keys at offset {} of {}, and gets no later records until it can: {error}",
                            Quoted(&shared.key.group),
                            batch.first_offset,
                            shared.partition.name()
                        );
                        return if effort::check().is_ok() {
                            Err(ErrorCode::CORRUPT_MESSAGE)
                        } else {
                            Ok(None)
                        };
                    }
                }
            }
            keys.part.end = batch.last_offset.next();
            if keys.records.len() >= ENOUGH_RECORDS {
                break;
            }
        }
        Ok((!keys.part.is_empty()).then_some(keys))
    }
}

fn keys_of(
    shared: &SharedPartition,
    bytes: &[u8],
    decompressor: &mut Decompressor,
) -> Result<Vec<(Offset, Option<u64>)>, BatchError> {
    let (batch, _) = AnyBatch::parse(bytes)?;
    // An offset that is left out here is never delivered, so damage must not pass.
    batch.check_crc()?;
    if matches!(&batch, AnyBatch::V2(batch) if batch.header().is_control()) {
        return Ok(Vec::new());
    }
    let records = match (batch.checked_records(decompressor), &batch) {
        (Err(error), AnyBatch::V2(view)) if batch.is_malformed(error) => {
            let offsets = view.base_offset().0..=view.last_offset().0;
            // A leader accepts no batch unread that claims more offsets than it has bytes.
            if offsets.clone().nth(bytes.len()).is_some() {
                return Err(error);
            }
            warn!(
                "Share group {} gets the batch at offset {} of {} without key order, because its producer has malformed it: {error}",
                Quoted(&shared.key.group),
                offsets.start(),
                shared.partition.name()
            );
            return Ok(offsets.map(|it| (Offset(it), None)).collect());
        }
        (records, _) => records?,
    };
    let hasher = BuildHasherDefault::<DefaultHasher>::new();
    let mut keys = Vec::new();
    for record in records {
        let record = record?;
        keys.push((record.offset, record.key.map(|key| hasher.hash_one(key))));
    }
    Ok(keys)
}
