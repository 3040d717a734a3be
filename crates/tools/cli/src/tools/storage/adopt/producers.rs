//! The producer ids of transactional ids.
//!
//! A transactional producer keeps its id for weeks without writing, so the id may be missing from
//! the logs of all topics.

use std::{io, path::Path};

use ottla_protocol::messages::TransactionLogValue;
use ottla_records::{BatchView, Decompressor, batches};
use ottla_storage::fs::FileSystem;
use ottla_types::ProducerId;
use ottla_wire::Reader;

/// The highest producer id in the records of a partition of `__transaction_state`. Damaged records are
/// skipped, as they are by a coordinator.
pub(super) fn highest(fs: &dyn FileSystem, partition: &Path) -> io::Result<Option<ProducerId>> {
    let mut highest = None;
    for entry in fs.read_dir(partition)? {
        if entry.name.to_string_lossy().ends_with(".log") {
            let segment = fs.read(&partition.join(&entry.name))?;
            for batch in batches(&segment).map_while(Result::ok) {
                highest = highest.max(highest_in(&batch));
            }
        }
    }
    Ok(highest)
}

fn highest_in(batch: &BatchView<'_>) -> Option<ProducerId> {
    if batch.header().is_control() {
        return None;
    }
    let mut decompressor = Decompressor::new();
    let records = batch.records(&mut decompressor).ok()?;
    let ids = records.map_while(Result::ok).filter_map(|record| {
        let mut reader = Reader::new(record.value?);
        let version = reader.i16().ok()?;
        let value = TransactionLogValue::decode(&mut reader, version).ok()?;
        Some(ProducerId(value.producer_id.max(value.next_producer_id)))
    });
    ids.max()
}

#[cfg(test)]
mod tests {
    use ottla_records::{BatchBuilder, RecordDraft};
    use ottla_storage::fs::MemoryFileSystem;
    use ottla_wire::Writer;

    use super::*;

    fn value(producer_id: i64, next_producer_id: i64) -> Vec<u8> {
        let value = TransactionLogValue {
            producer_id,
            next_producer_id,
            ..TransactionLogValue::default()
        };
        let mut writer = Writer::new();
        writer.i16(1);
        value.encode(&mut writer, 1).unwrap();
        writer.into_vec()
    }

    #[test]
    fn the_highest_id_may_be_in_any_segment_and_still_to_be_taken_up() {
        let (fs, partition) = (MemoryFileSystem::new(), Path::new("/__transaction_state-0"));
        fs.create_dir_all(partition).unwrap();
        assert_eq!(highest(&fs, partition).unwrap(), None);
        let segments = [
            ("0.log", vec![value(3, -1), value(4, 9)]),
            ("7.log", vec![value(5, -1)]),
        ];
        for (name, values) in segments {
            let mut builder = BatchBuilder::new();
            for value in &values {
                builder.append(&RecordDraft {
                    value: Some(value),
                    ..RecordDraft::default()
                });
            }
            builder.append(&RecordDraft::default());
            let segment = builder.build().unwrap();
            fs.replace(&partition.join(name), &segment).unwrap();
        }
        assert_eq!(highest(&fs, partition).unwrap(), Some(ProducerId(9)));
    }
}
