//! The JSON form of single message types. `ottla_protocol::json::to_json` would link the code of all messages.

use serde_json::Value;

/// Decodes a message of the given version. Returns `None` unless the bytes are exactly one such message.
pub(super) type ToJson = fn(i16, &[u8]) -> Option<Value>;

/// The [`ToJson`] function of a type in `ottla_protocol::messages`.
macro_rules! json_of {
    ($message:ident) => {
        |version, bytes| {
            use ottla_protocol::{json::Json as _, messages::$message};

            if !($message::MIN_VERSION..=$message::MAX_VERSION).contains(&version) {
                return None;
            }
            let mut reader = ottla_wire::Reader::trusted(bytes);
            let message = $message::decode(&mut reader, version).ok()?;
            (reader.remaining() == 0).then(|| message.to_json(version))
        }
    };
}

pub(super) use json_of;
