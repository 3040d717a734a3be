//! Converts messages and records to JSON and back, in the form that Apache Kafka's tools print.
//!
//! - J1: numbers, bools and null are those of JSON. Byte arrays and record sets are base64 text,
//!   ids are base64url text without padding. NaN and infinities are text.
//! - J2: an object has the fields of its version, in the order of the schema. A tagged field whose
//!   value is the default is left out.
//! - J3: unknown tagged fields are not written. They are read from `_unknownTags`, a list of
//!   objects with the fields `tag` and `hex`.
//!
//! Spec: `JsonConverter` classes of Apache Kafka 4.3 (KIP-631's tools and `kafka-dump-log`).
//!
//! ```
//! use ottla_protocol::json::{from_json, to_json};
//!
//! let value = to_json("HeartbeatResponse", 1, &[0, 0, 0, 7, 0, 27]).unwrap();
//! assert_eq!(value.to_string(), r#"{"throttleTimeMs":7,"errorCode":27}"#);
//! assert_eq!(from_json("HeartbeatResponse", 1, &value).unwrap(), [0, 0, 0, 7, 0, 27]);
//! ```

use ottla_wire::{DecodeError, EncodeError, Reader, Writer};
use serde_json::Value;

use crate::{broker::recode::is_message, generated::each_message, messages::*};

mod family;
pub(crate) mod object;
mod primitive;
mod text;

pub(crate) use object::structs;
pub use text::to_text;

/// Why a conversion between bytes and JSON failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum JsonError {
    /// There is no message of that name.
    #[error("no such message")]
    UnknownMessage,
    /// The message does not have that version.
    #[error("no such version")]
    UnknownVersion,
    /// The bytes are not the message at that version.
    #[error(transparent)]
    Decode(#[from] DecodeError),
    /// The value cannot be encoded in that version.
    #[error(transparent)]
    Encode(#[from] EncodeError),
    /// Bytes remain after the end of the message.
    #[error("{0} bytes are left over")]
    Trailing(usize),
    /// A value does not have the type of its field.
    #[error("`{path}` is not {expected}")]
    WrongType {
        /// The place of the value, as a JSON pointer.
        path: String,
        /// The type that the field has.
        expected: &'static str,
    },
    /// A field of the version is missing.
    #[error("`{path}` is missing")]
    Missing {
        /// The place of the field, as a JSON pointer.
        path: String,
    },
}

impl JsonError {
    fn wrong_type(expected: &'static str) -> Self {
        Self::WrongType {
            path: String::new(),
            expected,
        }
    }

    /// The same error, with `name` in front of its path: the place as seen from the enclosing
    /// value.
    fn inside(mut self, name: &dyn std::fmt::Display) -> Self {
        if let Self::WrongType { path, .. } | Self::Missing { path } = &mut self {
            *path = format!("/{name}{path}");
        }
        self
    }
}

/// A value that can be converted to JSON and back. Implemented for all messages, and for the types
/// of their fields.
pub trait Json: Sized {
    /// The JSON form of the value at `version` of its message.
    fn to_json(&self, version: i16) -> Value;

    /// The value whose JSON form at `version` is `value`.
    ///
    /// # Errors
    /// [`JsonError::WrongType`] if a value has another type than its field, [`JsonError::Missing`]
    /// if a field is missing.
    fn from_json(value: &Value, version: i16) -> Result<Self, JsonError>;
}

macro_rules! json_by_name {
    ($($message:ident)*) => {
        /// Decodes `bytes` as the message with the name `message`, such as `FetchRequest`, at
        /// `version`, and returns its JSON form. `bytes` is the message without a header.
        ///
        /// # Errors
        /// If there is no such message or version, or `bytes` is not that message.
        pub fn to_json(message: &str, version: i16, bytes: &[u8]) -> Result<Value, JsonError> {
            let mut reader = Reader::trusted(bytes);
            let value = match message {
                $(stringify!($message) if ($message::MIN_VERSION..=$message::MAX_VERSION).contains(&version) => {
                    $message::decode(&mut reader, version)?.to_json(version)
                })*
                _ => return Err(unknown(message)),
            };
            match reader.remaining() {
                0 => Ok(value),
                left => Err(JsonError::Trailing(left)),
            }
        }

        /// Encodes the message with the name `message` at `version` from its JSON form. The result
        /// has no header.
        ///
        /// # Errors
        /// If there is no such message or version, `value` is not its JSON form, or a field is set
        /// that `version` cannot express.
        #[inline] // Compiled only in the programs that call it.
        pub fn from_json(message: &str, version: i16, value: &Value) -> Result<Vec<u8>, JsonError> {
            let mut writer = Writer::new();
            match message {
                $(stringify!($message) if ($message::MIN_VERSION..=$message::MAX_VERSION).contains(&version) => {
                    $message::from_json(value, version)?.encode(&mut writer, version)?;
                })*
                _ => return Err(unknown(message)),
            }
            Ok(writer.into_vec())
        }
    };
}

each_message! { json_by_name }

/// The error for a name and a version that no type has.
fn unknown(message: &str) -> JsonError {
    if is_message(message) {
        JsonError::UnknownVersion
    } else {
        JsonError::UnknownMessage
    }
}
