//! Finds the ends of the JSON objects in a stream of bytes. It does not check what is inside them.

/// The capacity that an empty buffer keeps.
const KEPT_BYTES: usize = 64 << 10;

/// The reason why a stream cannot be read further.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SplitError {
    /// Something other than white space is between two objects.
    NoObject,
    /// An object exceeds the limit.
    TooLarge,
}

/// The bytes of a stream that have not been returned as objects.
#[derive(Debug, Default)]
pub(crate) struct Splitter {
    buffer: Vec<u8>,
    /// The start of the next object.
    start: usize,
    /// The end of the bytes that have been examined.
    scanned: usize,
    /// The number of open objects at `scanned`.
    depth: usize,
    in_string: bool,
    is_escaped: bool,
}

impl Splitter {
    pub(crate) fn push(&mut self, bytes: &[u8]) {
        self.buffer.drain(..self.start);
        self.scanned -= std::mem::take(&mut self.start);
        if self.buffer.is_empty() {
            self.buffer.shrink_to(KEPT_BYTES);
        }
        self.buffer.extend_from_slice(bytes);
    }

    /// The number of bytes in memory.
    pub(crate) const fn buffered(&self) -> usize {
        self.buffer.capacity()
    }

    /// Whether only white space is left.
    pub(crate) fn is_blank(&self) -> bool {
        self.buffer[self.start..].trim_ascii_start().is_empty()
    }

    /// The next object, which may have `limit` bytes. `None` if it is not complete yet.
    pub(crate) fn next(&mut self, limit: usize) -> Result<Option<Vec<u8>>, SplitError> {
        while let Some(&byte) = self.buffer.get(self.scanned) {
            if self.depth == 0 && byte != b'{' {
                if !byte.is_ascii_whitespace() {
                    return Err(SplitError::NoObject);
                }
                self.scanned += 1;
                self.start = self.scanned;
                continue;
            }
            if self.scanned - self.start >= limit {
                return Err(SplitError::TooLarge);
            }
            self.scanned += 1;
            match byte {
                _ if self.is_escaped => self.is_escaped = false,
                b'\\' if self.in_string => self.is_escaped = true,
                b'"' => self.in_string = !self.in_string,
                b'{' if !self.in_string => self.depth += 1,
                b'}' if !self.in_string => self.depth -= 1,
                _ => {}
            }
            if self.depth == 0 {
                let start = std::mem::replace(&mut self.start, self.scanned);
                let object = self.buffer[start..self.scanned].to_vec();
                if self.scanned == self.buffer.len() {
                    // This frees the memory of a large object.
                    self.push(&[]);
                }
                return Ok(Some(object));
            }
        }
        Ok(None)
    }
}
