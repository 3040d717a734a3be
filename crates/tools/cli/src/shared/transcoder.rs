//! A text stream as UTF-8. Windows PowerShell writes UTF-16.

use std::io::{self, Cursor, Read};

use encoding_rs::{Decoder, DecoderResult, UTF_8};

/// The replacement of an invalid sequence. It is no UTF-8, so the reader of the stream can refuse its line.
const INVALID: u8 = 0xff;

/// Decodes a stream by its byte order mark, which is removed. A stream without one is UTF-8.
pub(crate) struct Transcoder<R> {
    input: R,
    /// `None` after the end of the input.
    decoder: Option<Decoder>,
    decoded: Cursor<Vec<u8>>,
}

impl<R> Transcoder<R> {
    pub(crate) fn new(input: R) -> Self {
        Self {
            input,
            decoder: Some(UTF_8.new_decoder()),
            decoded: Cursor::default(),
        }
    }
}

impl<R: Read> Read for Transcoder<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let count = self.decoded.read(buffer)?;
            let has_room = count == 0 && !buffer.is_empty();
            let Some(decoder) = self.decoder.as_mut().filter(|_| has_room) else {
                return Ok(count);
            };
            let count = self.input.read(buffer)?;
            decode(decoder, &buffer[..count], self.decoded.get_mut());
            self.decoded.set_position(0);
            self.decoder.take_if(|_| count == 0);
        }
    }
}

/// Replaces `text` with the decoded `bytes`. Empty `bytes` end the stream.
fn decode(decoder: &mut Decoder, mut bytes: &[u8], text: &mut Vec<u8>) {
    let is_last = bytes.is_empty();
    // A unit of UTF-16 grows by half at most, and the decoder holds back less than one character.
    text.resize(2 * bytes.len() + 16, 0);
    let mut length = 0;
    loop {
        let (result, read, written) =
            decoder.decode_to_utf8_without_replacement(bytes, &mut text[length..], is_last);
        bytes = &bytes[read..];
        length += written;
        if result == DecoderResult::InputEmpty {
            return text.truncate(length);
        }
        text[length] = INVALID;
        length += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_read_may_end_anywhere() {
        let marked = "\u{feff}ä😀\n";
        let [little, big] = [u16::to_le_bytes, u16::to_be_bytes]
            .map(|it| Vec::from_iter(marked.encode_utf16().flat_map(it)));
        let text = "ä😀\n".as_bytes();
        for (input, expected) in [
            (&little[..], text),
            (&big, text),
            (marked.as_bytes(), text),
            (text, text),
            (b"1", b"1"),
            (b"K\xe4se\n\xe4", b"K\xffse\n\xff"),
            (&big[..3], b"\xff"),
        ] {
            for (head, tail) in (0..input.len()).map(|at| input.split_at(at)) {
                let mut read = Vec::new();
                Transcoder::new(head.chain(tail))
                    .read_to_end(&mut read)
                    .unwrap();
                assert_eq!(read, expected);
            }
        }
    }
}
