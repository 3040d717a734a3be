//! Text files that users write, such as JSON plans and CSV offsets.

use std::{fs::File, io::Read};

use crate::java::exception::Exception;

/// The largest input file. A reassignment of a million partitions is about 100 MB.
const MAX_BYTES: u64 = 256 << 20;

/// Reads a text file in UTF-8, or in UTF-16 with a byte order mark. The mark is removed, and each line ends
/// with `\n`. Blank lines stay, so that line numbers are those of the file.
pub(crate) fn read_text(path: &str) -> Result<String, Exception> {
    let file = File::open(path).map_err(|error| Exception::of_file(path, &error))?;
    read_all(file, path)
}

/// Like [`read_text`], for a stream that errors call `path`.
pub(crate) fn read_all(stream: impl Read, path: &str) -> Result<String, Exception> {
    let mut bytes = Vec::new();
    (stream.take(MAX_BYTES + 1).read_to_end(&mut bytes))
        .map_err(|error| Exception::of_file(path, &error))?;
    if bytes.len() as u64 > MAX_BYTES {
        let limit = MAX_BYTES >> 20;
        let message = format!("{path} is larger than the limit of {limit} MiB");
        return Err(Exception::illegal_argument(message));
    }
    decode(&bytes).map_err(|line| malformed(path, line, "the text is neither UTF-8 nor UTF-16"))
}

/// The error for a mistake in `line` of the file at `path`. The first line is 1.
pub(crate) fn malformed(path: &str, line: usize, reason: impl std::fmt::Display) -> Exception {
    Exception::illegal_argument(format!("{path}, line {line}: {reason}"))
}

/// The error is the number of the first line that cannot be decoded.
fn decode(bytes: &[u8]) -> Result<String, usize> {
    let text = match bytes {
        [0xFF, 0xFE, rest @ ..] => utf16(rest, u16::from_le_bytes),
        [0xFE, 0xFF, rest @ ..] => utf16(rest, u16::from_be_bytes),
        [0xEF, 0xBB, 0xBF, rest @ ..] | rest => match rest.utf8_chunks().next() {
            Some(chunk) if !chunk.invalid().is_empty() => Err(chunk.valid().to_owned()),
            chunk => Ok(chunk.map_or("", |chunk| chunk.valid()).to_owned()),
        },
    };
    let unix = |text: String| text.replace("\r\n", "\n").replace('\r', "\n");
    text.map(unix)
        .map_err(|valid| unix(valid).matches('\n').count() + 1)
}

/// The error is the text before the first invalid unit.
fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, String> {
    let (pairs, odd) = bytes.as_chunks();
    let mut text = String::new();
    for character in char::decode_utf16(pairs.iter().copied().map(unit)) {
        match character {
            Ok(character) => text.push(character),
            Err(_) => return Err(text),
        }
    }
    if odd.is_empty() { Ok(text) } else { Err(text) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn byte_order_marks_and_line_ends_are_normalized() {
        let expected = Ok("ä\n\nb\n".to_owned());
        let text = "\u{feff}ä\r\n\rb\n";
        let little: Vec<_> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big: Vec<_> = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
        for bytes in [text.as_bytes(), &little, &big] {
            assert_eq!(decode(bytes), expected);
        }
        assert_eq!(decode(b""), Ok(String::new()));
    }

    #[test]
    fn invalid_text_is_reported_with_its_line() {
        assert_eq!(decode(b"a\r\nb\n\xe4\n"), Err(3));
        assert_eq!(decode(b"\xff\xfea\0\n\0b"), Err(2));
    }
}
