//! Text files that users write, such as JSON plans and CSV offsets.

use std::{fs::File, io::Read};

use super::transcoder::Transcoder;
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
    let mut decoded = Vec::new();
    (Transcoder::new(&*bytes).read_to_end(&mut decoded))
        .map_err(|error| Exception::of_file(path, &error))?;
    let unix = |text: &str| text.replace("\r\n", "\n").replace('\r', "\n");
    let valid = decoded.utf8_chunks().next().map_or("", |it| it.valid());
    let text = valid.split('\0').next().unwrap_or_default();
    if text.len() < decoded.len() {
        let line = unix(text).matches('\n').count() + 1;
        let reason = "the text is neither UTF-8 nor UTF-16 with a byte order mark";
        return Err(malformed(path, line, reason));
    }
    Ok(unix(text))
}

/// The error for a mistake in `line` of the file at `path`. The first line is 1.
pub(crate) fn malformed(path: &str, line: usize, reason: impl std::fmt::Display) -> Exception {
    Exception::illegal_argument(format!("{path}, line {line}: {reason}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decode(bytes: &[u8]) -> Result<String, String> {
        read_all(bytes, "file").map_err(|error| error.to_string())
    }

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
        for (bytes, line) in [
            (&b"a\r\nb\n\xe4\n"[..], "line 3:"),
            (b"\xff\xfea\0\n\0b", "line 2:"),
            (b"a\0b\0", "line 1:"),
        ] {
            assert!(decode(bytes).unwrap_err().contains(line), "{bytes:?}");
        }
    }
}
