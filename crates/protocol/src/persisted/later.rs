//! Metadata records of the types that Kafka has added after 4.3.

use ottla_types::extensions::tags;
use ottla_wire::{EncodeError, Writer};

use super::{
    RecordError, begin_metadata,
    metadata::{MetadataRecord, NoOpRecord},
    put_prefix,
};
use crate::messages::v4_4::UnregisterControllerRecord;

/// A record of the metadata log for which [`MetadataRecord`] has no variant. That enum is exhaustive, so it cannot get
/// one.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum LaterMetadataRecord<'a> {
    /// Since `metadata.version` 4.4-IV2.
    UnregisterControllerRecord(UnregisterControllerRecord<'a>),
}

impl<'a> LaterMetadataRecord<'a> {
    /// Like [`MetadataRecord::decode`].
    ///
    /// # Errors
    /// [`RecordError::UnknownType`] also for the types of [`MetadataRecord`].
    pub fn decode(bytes: &'a [u8]) -> Result<(Self, i16), RecordError> {
        let (mut r, kind, version) = begin_metadata(bytes)?;
        let record = match kind {
            UnregisterControllerRecord::TYPE => Self::UnregisterControllerRecord(
                UnregisterControllerRecord::decode(&mut r, version)?,
            ),
            _ => return Err(RecordError::UnknownType(i64::from(kind))),
        };
        match r.remaining() {
            0 => Ok((record, version)),
            left => Err(RecordError::Trailing(left)),
        }
    }

    /// Like [`MetadataRecord::encode`].
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    pub fn encode(&self, version: i16) -> Result<Vec<u8>, EncodeError> {
        let mut w = Writer::new();
        match self {
            Self::UnregisterControllerRecord(record) => {
                put_prefix(&mut w, UnregisterControllerRecord::TYPE, version);
                record.encode(&mut w, version)?;
            }
        }
        Ok(w.into_vec())
    }

    /// A `NoOpRecord` that carries this record through code that takes a [`MetadataRecord`]. The wrapper exists only in
    /// memory: a writer of the log must store the record [in it](Self::wrapped_in).
    ///
    /// # Errors
    /// As [`Self::encode`].
    pub fn wrap(&self, version: i16) -> Result<MetadataRecord<'static>, EncodeError> {
        Ok(wrapper(&self.encode(version)?).into_owned())
    }

    /// The record that `wrapper` carries and its version, if that is the result of [`Self::wrap`].
    #[must_use]
    pub fn wrapped_in(wrapper: &'a MetadataRecord<'_>) -> Option<(Self, i16)> {
        let MetadataRecord::NoOpRecord(wrapper) = wrapper else {
            return None;
        };
        let bytes = wrapper.unknown_tags.get(tags::WRAPPED_RECORD)?;
        Self::decode(bytes).ok()
    }
}

fn wrapper(bytes: &[u8]) -> MetadataRecord<'_> {
    let mut record = NoOpRecord::default();
    record.unknown_tags.push(tags::WRAPPED_RECORD, bytes);
    MetadataRecord::NoOpRecord(record)
}

impl<'a> MetadataRecord<'a> {
    /// Like [`Self::decode`], but a [`LaterMetadataRecord`] is returned [wrapped](LaterMetadataRecord::wrap).
    ///
    /// # Errors
    /// [`RecordError`], for every value that Apache Kafka 4.4 refuses too.
    pub fn decode_any(bytes: &'a [u8]) -> Result<(Self, i16), RecordError> {
        match Self::decode(bytes) {
            Err(RecordError::UnknownType(_)) => {
                LaterMetadataRecord::decode(bytes).map(|_| (wrapper(bytes), 0))
            }
            outcome => outcome,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The removal of controller 3, as Apache Kafka 4.4 stores it.
    const STORED: [u8; 8] = [1, 29, 0, 0, 0, 0, 3, 0];

    #[test]
    fn a_wrapped_record_keeps_its_bytes() {
        assert_eq!(
            MetadataRecord::decode(&STORED),
            Err(RecordError::UnknownType(29))
        );
        let (wrapper, _) = MetadataRecord::decode_any(&STORED).unwrap();
        let (record, version) = LaterMetadataRecord::wrapped_in(&wrapper).unwrap();
        let LaterMetadataRecord::UnregisterControllerRecord(inner) = &record;
        assert_eq!(inner.controller_id, 3);
        assert_eq!(record.encode(version).unwrap(), STORED);
        assert_eq!(record.wrap(version).unwrap(), wrapper);
    }

    #[test]
    fn a_malformed_or_unknown_record_is_refused() {
        assert!(MetadataRecord::decode_any(&STORED[..6]).is_err());
        assert_eq!(
            MetadataRecord::decode_any(&[1, 30, 0, 0]),
            Err(RecordError::UnknownType(30))
        );
    }
}
