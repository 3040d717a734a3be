//! Builds an image from the newest snapshot and the records after it.

use ottla_metadata::{Image, MetadataVersion, Position};
use ottla_protocol::metadata::MetadataRecord;
use ottla_records::{Decompressor, batches};
use ottla_storage::broker::snapshot::SnapshotId;
use ottla_types::{Offset, WallMs};

use super::{MetadataLog, MetadataLogError, REPLAY_BYTES, damage, voter_sets::note_control};
use crate::{Removals, features};

impl MetadataLog {
    /// The image of the newest snapshot; empty if there is none.
    pub(crate) fn load_snapshot(&mut self) -> Result<Image, MetadataLogError> {
        let mut image = Image::default();
        let Some(id) = self.snapshots.last() else {
            return Ok(image);
        };
        let content = damage::decode_snapshot(&*self.fs, &self.directory.join(id.file_name()))?;
        for (kind, value) in &content.controls {
            note_control(&mut self.voters, *kind, value, Offset::NONE)?;
        }
        if *id == SnapshotId::BOOTSTRAP {
            return Ok(image); // Its data records are bootstrap records, not state.
        }
        let at = Position {
            offset: id.end_offset.plus(-1),
            epoch: id.epoch,
            timestamp: content.last_contained_timestamp,
        };
        for record in &content.records {
            apply(&mut image, at, record, None)?;
        }
        image.skip(at);
        Ok(image)
    }

    /// Applies to `image` the records after its position and before `end`.
    pub(crate) fn replay(
        &mut self,
        image: &mut Image,
        end: Offset,
    ) -> Result<(), MetadataLogError> {
        let mut decompressor = Decompressor::new();
        let mut next = image.position().offset.plus(1);
        let start = self.log.log_start_offset();
        if next < start {
            return Err(MetadataLogError::Gap { next, start });
        }
        while next < end {
            let bytes = self.read(next, REPLAY_BYTES, end)?;
            if bytes.is_empty() {
                return Ok(());
            }
            for batch in batches(&bytes) {
                let batch = batch?;
                let header = batch.header();
                let last = header.last_offset();
                if last < next {
                    continue;
                }
                self.note_change(&batch);
                let timestamp = WallMs(header.max_timestamp());
                let epoch = header.partition_leader_epoch();
                if header.is_control() {
                    self.note_controls(&batch, &mut decompressor)?;
                    image.skip(Position {
                        offset: last,
                        epoch,
                        timestamp,
                    });
                } else {
                    let offset = header.base_offset().0;
                    let framing = |_| MetadataLogError::Framing { offset };
                    for record in batch.records(&mut decompressor).map_err(framing)? {
                        let record = record.map_err(framing)?;
                        if record.offset < next {
                            continue;
                        }
                        let at = Position {
                            offset: record.offset,
                            epoch,
                            timestamp,
                        };
                        if apply(
                            image,
                            at,
                            record.value.unwrap_or_default(),
                            self.removals.as_ref(),
                        )? {
                            self.downgraded_at = self.downgraded_at.max(Some(at.offset));
                        }
                    }
                }
                next = last.plus(1);
            }
        }
        Ok(())
    }
}

/// Returns whether the record lowers the level of a feature.
fn apply(
    image: &mut Image,
    at: Position,
    bytes: &[u8],
    removals: Option<&Removals>,
) -> Result<bool, MetadataLogError> {
    let offset = at.offset.0;
    let (record, _) = MetadataRecord::decode(bytes)
        .map_err(|source| MetadataLogError::Record { offset, source })?;
    // The records that follow a newer metadata version may be unreadable, or have another meaning.
    if let MetadataRecord::FeatureLevelRecord(feature) = &record
        && feature.name == MetadataVersion::FEATURE
        && feature.feature_level > MetadataVersion::LATEST.0
    {
        features::check_level(&feature.name, feature.feature_level)?;
    }
    let is_downgrade = matches!(&record, MetadataRecord::FeatureLevelRecord(it)
        if it.feature_level < image.features().level(&it.name));
    if let Some(removals) = removals {
        removals.note(image, at, &record);
    }
    image
        .apply(at, &record)
        .map_err(|source| MetadataLogError::Replay { offset, source })?;
    Ok(is_downgrade)
}
