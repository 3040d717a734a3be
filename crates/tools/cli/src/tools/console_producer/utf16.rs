//! Input in UTF-16, as Windows PowerShell writes it.

use std::{
    collections::VecDeque,
    io::{self, Read},
};

/// The replacement of an invalid unit. It is no UTF-8, so its line is refused.
const INVALID: u8 = 0xff;

/// Whether `start` looks like the beginning of UTF-16 without a byte order mark. In alphabetic text, one byte of nearly
/// every unit is then a control character below the tab, and the other is not.
pub(super) fn is_unmarked(start: &[u8]) -> bool {
    let units = start[..start.len().min(64)].as_chunks::<2>().0;
    [(0, 1), (1, 0)].into_iter().any(|(high, low)| {
        let fitting = units
            .iter()
            .filter(|it| it[high] < b'\t' && it[low] >= b'\t');
        start.contains(&0) && 4 * fitting.count() > 3 * units.len() && units.len() > 1
    })
}

/// Converts a stream to UTF-8 if it begins with a byte order mark of UTF-16, and otherwise passes it on.
pub(super) struct Transcoder<R> {
    input: R,
    /// The first two bytes, once they are read.
    start: Option<[u8; 2]>,
    unconverted: Vec<u8>,
    converted: VecDeque<u8>,
}

impl<R> Transcoder<R> {
    pub(super) const fn new(input: R) -> Self {
        Self {
            input,
            start: None,
            unconverted: Vec::new(),
            converted: VecDeque::new(),
        }
    }

    fn convert(&mut self, is_end: bool) {
        self.start = self
            .start
            .or_else(|| self.unconverted.first_chunk().copied());
        let unit = match self.start {
            Some([0xff, 0xfe]) => u16::from_le_bytes,
            Some([0xfe, 0xff]) => u16::from_be_bytes,
            None if !is_end => return,
            _ => return self.converted = std::mem::take(&mut self.unconverted).into(),
        };
        let mut units = Vec::from_iter(self.unconverted.as_chunks().0.iter().copied().map(unit));
        // The first half of a surrogate pair waits for the second.
        units.pop_if(|last| (0xd800..0xdc00).contains(last));
        self.unconverted.drain(..2 * units.len());
        for character in char::decode_utf16(units) {
            match character {
                Ok(it) => self.converted.extend(it.encode_utf8(&mut [0; 4]).bytes()),
                Err(_) => self.converted.push_back(INVALID),
            }
        }
        if is_end {
            self.converted
                .extend(self.unconverted.drain(..).map(|_| INVALID));
        }
    }
}

impl<R: Read> Read for Transcoder<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut is_end = buffer.is_empty();
        while self.converted.is_empty() && !is_end {
            let count = self.input.read(buffer)?;
            self.unconverted.extend(&buffer[..count]);
            is_end = count == 0;
            self.convert(is_end);
        }
        self.converted.read(buffer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_read_may_end_anywhere() {
        let text = "\u{feff}ä😀\n";
        let [little, big] = [u16::to_le_bytes, u16::to_be_bytes]
            .map(|it| Vec::from_iter(text.encode_utf16().flat_map(it)));
        let text = text.as_bytes();
        for (input, expected) in [
            (&little[..], text),
            (&big, text),
            (text, text),
            (b"1", b"1"),
            (&big[..3], b"\xef\xbb\xbf\xff"),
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
