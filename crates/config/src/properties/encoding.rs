//! The text of a properties file.

use encoding_rs::{Encoding, UTF_8};
use ottla_types::properties::latin_1;

use crate::error::ConfigError;

/// The text of a file in UTF-8, or in UTF-16 with a byte order mark. A line that is not valid UTF-8 is read as Java
/// reads it, in ISO-8859-1.
pub(super) fn decode(bytes: &[u8]) -> Result<String, ConfigError> {
    let (encoding, mark) = Encoding::for_bom(bytes).unwrap_or((UTF_8, 0));
    let bytes = &bytes[mark..];
    let text: String = match encoding.decode_without_bom_handling_and_without_replacement(bytes) {
        Some(text) => text.into_owned(),
        None if encoding == UTF_8 => bytes
            .split_inclusive(|byte| matches!(byte, b'\n' | b'\r'))
            .map(|line| str::from_utf8(line).map_or_else(|_| latin_1(line), str::to_owned))
            .collect(),
        None => return Err(ConfigError::Encoding),
    };
    if text.contains('\0') || encoding != UTF_8 && has_appended_setting(bytes) {
        return Err(ConfigError::Encoding);
    }
    // DOS editors end a file with Ctrl-Z.
    Ok(text.trim_end_matches('\u{1a}').to_owned())
}

/// Whether a UTF-16 file ends with a setting in ASCII, as after `echo key=value >> file`. The setting would be lost, since its bytes
/// are also valid UTF-16.
fn has_appended_setting(bytes: &[u8]) -> bool {
    let end = bytes.rsplit(|byte| *byte == 0).next().unwrap_or_default();
    let mut runs = end.split(|byte| !byte.is_ascii());
    runs.any(|run| run.len() > 6 && run.contains(&b'='))
}

pub(super) fn is_utf_16(bytes: &[u8]) -> bool {
    Encoding::for_bom(bytes).is_some_and(|(encoding, _)| encoding != UTF_8)
}
