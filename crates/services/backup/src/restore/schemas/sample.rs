//! [`Sample`]: the schema ids in the records that a topic is restored with.

use std::collections::BTreeSet;

use ottla_records::{AnyBatch, Decompressor, any_batches};
use ottla_tiering::StoreError;

use crate::{
    Error,
    archive::corrupt,
    restore::{
        Source,
        batches::{BlockReader, Piece},
        partition::PartitionPlan,
    },
};

/// The number of partitions in a quick sample.
const QUICK_PARTITIONS: usize = 4;
/// The size up to which a thorough sample reads a whole topic.
const MAX_WHOLE_BYTES: u64 = 64 << 20;

#[derive(Debug, Default)]
pub(super) struct Sample {
    /// The numbers that look like schema ids.
    pub(super) ids: BTreeSet<i32>,
    /// Whether it covers all records. Otherwise it has the start of the first and the last object of partitions.
    pub(super) is_whole: bool,
    /// The reason why a part could not be read.
    pub(super) failure: Option<Error>,
}

impl Sample {
    /// Reads a sample. A thorough one covers all partitions.
    pub(super) async fn read(
        source: &Source,
        partitions: &[PartitionPlan],
        is_thorough: bool,
    ) -> Self {
        let mut pieces = Vec::from_iter(partitions.iter().flat_map(|it| &it.pieces));
        let size = pieces
            .iter()
            .map(|it| it.size())
            .fold(0, u64::saturating_add);
        let mut sample = Self {
            is_whole: is_thorough && size <= MAX_WHOLE_BYTES,
            ..Self::default()
        };
        if !sample.is_whole {
            let count = if is_thorough {
                partitions.len()
            } else {
                QUICK_PARTITIONS
            };
            let chosen = partitions
                .iter()
                .filter_map(|it| it.pieces.split_first())
                .take(count);
            pieces = chosen
                .flat_map(|(first, rest)| rest.last().into_iter().chain([first]))
                .collect();
        }
        for piece in pieces {
            if let Err(error) = sample.add(source, piece).await {
                sample.failure = Some(piece.unreadable(&error));
            }
        }
        sample
    }

    /// Adds the ids of `piece`, or only those of its first block that has a record.
    async fn add(&mut self, source: &Source, piece: &Piece) -> Result<(), StoreError> {
        let (mut reader, mut decompressor) = (BlockReader::new(source, piece), Decompressor::new());
        let mut has_records = false;
        while (self.is_whole || !has_records)
            && let Some(block) = reader.next().await?
        {
            for batch in any_batches(&block) {
                let batch = batch.map_err(corrupt)?;
                if matches!(batch, AnyBatch::V2(it) if it.is_control()) {
                    continue;
                }
                let records = match batch.checked_records(&mut decompressor) {
                    // The object is intact, and the batch has no ids that a consumer could use.
                    Err(error) if batch.is_malformed(error) => continue,
                    records => records.map_err(corrupt)?,
                };
                for record in records {
                    let record = record.map_err(corrupt)?;
                    if piece.offsets.contains(&record.offset.0) {
                        self.ids
                            .extend([record.key, record.value].into_iter().filter_map(schema_id));
                        has_records = true;
                    }
                }
            }
        }
        Ok(())
    }
}

/// The id in the prefix of a key or value.
fn schema_id(data: Option<&[u8]>) -> Option<i32> {
    let id = data?.strip_prefix(&[0])?.first_chunk()?;
    Some(i32::from_be_bytes(*id)).filter(|it| *it > 0)
}
