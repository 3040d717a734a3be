//! Decodes a message of any type, given by its name, and encodes it again. For tests and tools.

use ottla_wire::{DecodeError, EncodeError, Reader, Writer};

use crate::{generated::each_message, messages::*};

/// Why [`recode`] failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RecodeError {
    /// There is no message of that name.
    #[error("no such message")]
    UnknownMessage,
    /// The message does not have that version.
    #[error("no such version")]
    UnknownVersion,
    /// The bytes are not the message at that version.
    #[error(transparent)]
    Decode(#[from] DecodeError),
    /// The decoded value cannot be encoded.
    #[error(transparent)]
    Encode(#[from] EncodeError),
    /// Bytes remain after the end of the message.
    #[error("{0} bytes are left over")]
    Trailing(usize),
}

macro_rules! recode_by_name {
    ($($message:ident)*) => {
        /// Decodes `bytes` as the message with the name `message`, such as `FetchRequest`, at
        /// `version`, and encodes the value again. `bytes` is the message without a header.
        ///
        /// # Errors
        /// [`RecodeError`] says which step failed.
        #[inline] // Compiled only in the programs that call it.
        pub fn recode(message: &str, version: i16, bytes: &[u8]) -> Result<Vec<u8>, RecodeError> {
            match message {
                $(stringify!($message) if ($message::MIN_VERSION..=$message::MAX_VERSION).contains(&version) => {
                    let mut reader = Reader::new(bytes);
                    let value = $message::decode(&mut reader, version)?;
                    if reader.remaining() > 0 {
                        return Err(RecodeError::Trailing(reader.remaining()));
                    }
                    let mut writer = Writer::new();
                    value.into_owned().encode(&mut writer, version)?;
                    Ok(writer.into_vec())
                })*
                _ if is_message(message) => Err(RecodeError::UnknownVersion),
                _ => Err(RecodeError::UnknownMessage),
            }
        }

        /// Whether there is a message with this name.
        pub(crate) fn is_message(name: &str) -> bool {
            [$(stringify!($message)),*].contains(&name)
        }
    };
}

each_message! { recode_by_name }
