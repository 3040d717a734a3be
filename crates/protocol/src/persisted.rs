//! The records of Kafka's internal topics. Each topic has an enum of all its records.
//!
//! A stored record begins with its type and version. This module reads and writes them; the batches
//! that hold the records are a matter of `ottla-records`.
//!
//! R1: records are accepted and refused as by Apache Kafka, with the same kinds of errors. A
//! metadata record may have a version above the known ones, but no bytes may follow it. For a
//! coordinator's record it is the other way round: bytes may follow it, but its version must be
//! known.
//!
//! Spec: KIP-631 (metadata records), KIP-915 (coordinator records).

use ottla_wire::{DecodeError, EncodeError, Reader, Writer};

/// Why a stored record cannot be decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RecordError {
    /// The first field of a metadata record, the version of its frame, is not 1.
    #[error("frame version {0} is not known")]
    UnknownFrameVersion(u32),
    /// The topic has no records of this type.
    #[error("record type {0} is not known")]
    UnknownType(i64),
    /// The record has no such version.
    #[error("version {0} is not known")]
    UnknownVersion(i64),
    /// The bytes are not a record of that type and version.
    #[error(transparent)]
    Malformed(#[from] DecodeError),
    /// Bytes remain after the end of the record.
    #[error("{0} bytes are left over")]
    Trailing(usize),
}

/// The first field of every metadata record.
const FRAME_VERSION: u32 = 1;

fn begin_metadata<'a>(bytes: &'a [u8]) -> Result<(Reader<'a>, i16, i16), RecordError> {
    let mut r = Reader::trusted(bytes);
    let frame = r.uvarint()?;
    if frame != FRAME_VERSION {
        return Err(RecordError::UnknownFrameVersion(frame));
    }
    let kind = r.uvarint()?;
    let kind = i16::try_from(kind).map_err(|_| RecordError::UnknownType(i64::from(kind)))?;
    let version = r.uvarint()?;
    let version =
        i16::try_from(version).map_err(|_| RecordError::UnknownVersion(i64::from(version)))?;
    Ok((r, kind, version))
}

fn put_prefix(w: &mut Writer, kind: i16, version: i16) {
    w.uvarint(FRAME_VERSION);
    w.uvarint(u32::from(kind.unsigned_abs()));
    w.uvarint(u32::from(version.unsigned_abs()));
}

macro_rules! metadata_family {
    ($($record:ident)*) => {
        /// A record of the metadata log, `__cluster_metadata`. Each variant holds the message of
        /// its name.
        #[derive(Clone, Debug, PartialEq)]
        #[allow(missing_docs, reason = "each variant is its message")]
        pub enum MetadataRecord<'a> {
            $($record($record<'a>),)*
        }

        impl<'a> MetadataRecord<'a> {
            /// Decodes the value of a record in the metadata log. Also returns the version at which
            /// the record was written.
            ///
            /// # Errors
            /// [`RecordError`], for every value that Apache Kafka refuses too.
            pub fn decode(bytes: &'a [u8]) -> Result<(Self, i16), RecordError> {
                let (mut r, kind, version) = begin_metadata(bytes)?;
                let record = match kind {
                    $($record::TYPE => Self::$record($record::decode(&mut r, version)?),)*
                    _ => return Err(RecordError::UnknownType(i64::from(kind))),
                };
                match r.remaining() {
                    0 => Ok((record, version)),
                    left => Err(RecordError::Trailing(left)),
                }
            }

            /// Encodes the record at `version`, as the value of a record in the metadata log.
            ///
            /// # Errors
            /// If a field is set that `version` cannot express.
            pub fn encode(&self, version: i16) -> Result<Vec<u8>, EncodeError> {
                let mut w = Writer::new();
                match self {
                    $(Self::$record(record) => {
                        put_prefix(&mut w, $record::TYPE, version);
                        record.encode(&mut w, version)?;
                    })*
                }
                Ok(w.into_vec())
            }

            /// The number that identifies the type of the record in the log.
            #[must_use]
            pub fn record_type(&self) -> i16 {
                match self {
                    $(Self::$record(_) => $record::TYPE,)*
                }
            }

            /// The same record, copied so that it borrows nothing.
            #[must_use]
            pub fn into_owned(self) -> MetadataRecord<'static> {
                match self {
                    $(Self::$record(record) => MetadataRecord::$record(record.into_owned()),)*
                }
            }
        }
    };
}

macro_rules! coordinator_family {
    ($key:ident $value:ident $what:literal: $($name:ident $name_key:ident $name_value:ident)*) => {
        #[doc = concat!("Key of a record in ", $what, ". Each variant holds the message of its name.")]
        #[derive(Clone, Debug, PartialEq)]
        #[allow(missing_docs, reason = "each variant is its message")]
        pub enum $key<'a> {
            $($name($name_key<'a>),)*
        }

        #[doc = concat!("Value of a record in ", $what, ". Each variant holds the message of its name.")]
        #[derive(Clone, Debug, PartialEq)]
        #[allow(missing_docs, reason = "each variant is its message")]
        pub enum $value<'a> {
            $($name($name_value<'a>),)*
        }

        impl<'a> $key<'a> {
            /// Decodes the key of a record.
            ///
            /// # Errors
            /// [`RecordError`], for every key that Apache Kafka refuses too.
            pub fn decode(bytes: &'a [u8]) -> Result<Self, RecordError> {
                let mut r = Reader::trusted(bytes);
                match r.i16()? {
                    $($name_key::TYPE => Ok(Self::$name($name_key::decode(&mut r, 0)?)),)*
                    kind => Err(RecordError::UnknownType(i64::from(kind))),
                }
            }

            /// Encodes the key of a record.
            ///
            /// # Errors
            /// If a string is longer than its length field can express.
            pub fn encode(&self) -> Result<Vec<u8>, EncodeError> {
                let mut w = Writer::new();
                match self {
                    $(Self::$name(key) => {
                        w.i16($name_key::TYPE);
                        key.encode(&mut w, 0)?;
                    })*
                }
                Ok(w.into_vec())
            }

            /// Decodes the value of the record that has this key. Also returns the version at which
            /// the value was written.
            ///
            /// # Errors
            /// [`RecordError`], for every value that Apache Kafka refuses too.
            pub fn decode_value<'v>(&self, bytes: &'v [u8]) -> Result<($value<'v>, i16), RecordError> {
                let mut r = Reader::trusted(bytes);
                let version = r.i16()?;
                let value = match self {
                    $(Self::$name(_) => {
                        if !($name_value::MIN_VERSION..=$name_value::MAX_VERSION).contains(&version) {
                            return Err(RecordError::UnknownVersion(i64::from(version)));
                        }
                        $value::$name($name_value::decode(&mut r, version)?)
                    })*
                };
                Ok((value, version))
            }

            /// The number that identifies the type of the record in the log.
            #[must_use]
            pub fn record_type(&self) -> i16 {
                match self {
                    $(Self::$name(_) => $name_key::TYPE,)*
                }
            }
        }

        impl $value<'_> {
            /// Encodes the value of a record at `version`.
            ///
            /// # Errors
            /// If a field is set that `version` cannot express.
            pub fn encode(&self, version: i16) -> Result<Vec<u8>, EncodeError> {
                let mut w = Writer::new();
                w.i16(version);
                match self {
                    $(Self::$name(value) => value.encode(&mut w, version)?,)*
                }
                Ok(w.into_vec())
            }
        }
    };
}

/// Records of the metadata log (`__cluster_metadata`).
pub mod metadata {
    use super::*;
    pub use crate::generated::families::metadata::*;
    crate::generated::families::metadata_records! { metadata_family }
}

/// Records of the group coordinator (`__consumer_offsets`).
pub mod group {
    use super::*;
    pub use crate::generated::families::group::*;
    crate::generated::families::group_records! { coordinator_family GroupKey GroupValue "`__consumer_offsets`" }
}

/// Records of the transaction coordinator (`__transaction_state`).
pub mod transaction {
    use super::*;
    pub use crate::generated::families::transaction::*;
    crate::generated::families::transaction_records! { coordinator_family TransactionKey TransactionValue "`__transaction_state`" }
}

/// Records of the share coordinator (`__share_group_state`).
pub mod share {
    use super::*;
    pub use crate::generated::families::share::*;
    crate::generated::families::share_records! { coordinator_family ShareKey ShareValue "`__share_group_state`" }
}

#[cfg(test)]
mod tests {
    use super::{RecordError, metadata::MetadataRecord};

    #[test]
    fn the_removal_of_a_controller_has_the_bytes_of_apache_kafka() {
        let stored = [1, 29, 0, 0, 0, 0, 3, 0];
        let (record, version) = MetadataRecord::decode(&stored).unwrap();
        assert!(
            matches!(&record, MetadataRecord::UnregisterControllerRecord(it) if it.controller_id == 3)
        );
        assert_eq!(record.encode(version).unwrap(), stored);
        assert!(MetadataRecord::decode(&stored[..6]).is_err());
    }

    #[test]
    fn a_record_of_an_unknown_type_is_refused() {
        assert_eq!(
            MetadataRecord::decode(&[1, 30, 0, 0]),
            Err(RecordError::UnknownType(30))
        );
    }
}
