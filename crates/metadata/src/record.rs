//! Records that are to be written, and the position of a record in the log.

use ottla_protocol::{EncodeError, RecordError, metadata::MetadataRecord};
use ottla_types::{LeaderEpoch, Offset, WallMs};

/// A record, and the version at which it must be encoded.
#[derive(Clone, Debug, PartialEq)]
pub struct VersionedRecord {
    /// The record.
    pub record: MetadataRecord<'static>,
    /// Version of the record's schema, chosen by the finalized metadata version.
    pub version: i16,
}

impl VersionedRecord {
    /// `record` at `version`.
    #[must_use]
    pub fn new(record: MetadataRecord<'static>, version: i16) -> Self {
        Self { record, version }
    }

    /// Decodes the value of a record in the metadata log.
    ///
    /// # Errors
    /// [`RecordError`], for every value that Apache Kafka refuses too.
    pub fn decode(bytes: &[u8]) -> Result<Self, RecordError> {
        let (record, version) = MetadataRecord::decode(bytes)?;
        Ok(Self::new(record.into_owned(), version))
    }

    /// Encodes the record as the value of a record in the metadata log.
    ///
    /// # Errors
    /// If a field is set that the version cannot express.
    pub fn encode(&self) -> Result<Vec<u8>, EncodeError> {
        self.record.encode(self.version)
    }

    /// The feature and the level that it finalizes, if it is a FeatureLevel record.
    #[must_use]
    pub fn finalized_level(&self) -> Option<(&str, i16)> {
        if let MetadataRecord::FeatureLevelRecord(feature) = &self.record {
            Some((&feature.name, feature.feature_level))
        } else {
            None
        }
    }
}

/// The position of a record in the metadata log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Position {
    /// Offset of the record.
    pub offset: Offset,
    /// Leader epoch of its batch.
    pub epoch: LeaderEpoch,
    /// Append time of its batch.
    pub timestamp: WallMs,
}

impl Position {
    /// Before the first record.
    pub const NONE: Self = Self {
        offset: Offset::NONE,
        epoch: LeaderEpoch::NONE,
        timestamp: WallMs::NONE,
    };
}

impl Default for Position {
    fn default() -> Self {
        Self::NONE
    }
}
