//! Detection of the text encoding of a file.

use ottla_types::properties::latin_1;

use crate::error::ConfigError;

/// The text of a file in UTF-8 or UTF-16. Lines that are not valid UTF-8 are read as ISO-8859-1.
pub(super) fn decode(bytes: &[u8]) -> Result<String, ConfigError> {
    let text = match utf_16_order(bytes) {
        Some(unit) => {
            let (pairs, []) = bytes.as_chunks::<2>() else {
                return Err(ConfigError::Encoding);
            };
            let units: Vec<u16> = pairs.iter().copied().map(unit).collect();
            // ASCII that was appended to a UTF-16 file would be read as one line of Chinese characters.
            let mut last_line = units
                .rsplit(|unit| *unit < 0x100)
                .next()
                .unwrap_or_default()
                .iter();
            if last_line
                .clone()
                .any(|unit| unit.to_le_bytes().contains(&b'='))
                && last_line.len() > 3
                && last_line.all(|unit| unit.to_le_bytes().is_ascii())
            {
                return Err(ConfigError::Encoding);
            }
            String::from_utf16(&units).map_err(|_| ConfigError::Encoding)?
        }
        None => {
            let bytes = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes);
            let lines = bytes.split_inclusive(|byte| matches!(byte, b'\n' | b'\r'));
            lines
                .map(|line| str::from_utf8(line).map_or_else(|_| latin_1(line), str::to_owned))
                .collect()
        }
    };
    if text.contains('\0') {
        return Err(ConfigError::Encoding);
    }
    // DOS editors end a file with Ctrl-Z.
    Ok(text.trim_end_matches('\u{1a}').to_owned())
}

/// The byte order of UTF-16, from the byte order mark or from a first character in ASCII.
pub(super) fn utf_16_order(bytes: &[u8]) -> Option<fn([u8; 2]) -> u16> {
    match bytes {
        [0xff, 0xfe, ..] | [_, 0, ..] => Some(u16::from_le_bytes),
        [0xfe, 0xff, ..] | [0, _, ..] => Some(u16::from_be_bytes),
        _ => None,
    }
}
