//! The decompressor that each thread keeps from one Produce request to the next.
//!
//! Setting up a codec costs more than decompressing a small batch: about 7 µs for Zstandard, and up to 1 µs for the others.

use std::cell::Cell;

use ottla_records::{Decompressor, OutputLimit};

/// The most memory that a thread keeps. Zstandard's default level has a window of 2 MiB, and librdkafka's Snappy blocks
/// have up to 1 MB.
const KEPT_BYTES_MAX: usize = 4 << 20;

thread_local! {
    static KEPT: Cell<Option<Box<Decompressor>>> = const { Cell::new(None) };
}

/// The thread's decompressor, which is taken at its first use.
#[derive(Default)]
pub(super) struct LentDecompressor(Option<Box<Decompressor>>);

impl LentDecompressor {
    /// The nodes of one process may share threads, and have different limits.
    #[inline]
    pub(super) fn get(&mut self, limit: OutputLimit) -> &mut Decompressor {
        let decompressor = self
            .0
            .get_or_insert_with(|| KEPT.take().unwrap_or_default());
        decompressor.set_limit(limit);
        decompressor
    }

    /// Returns the decompressor to the thread, or frees it if it has grown large.
    #[inline]
    pub(super) fn give_back(&mut self) {
        if let Some(used) = self.0.take()
            && used.memory_bytes() <= KEPT_BYTES_MAX
        {
            KEPT.set(Some(used));
        }
    }
}

#[cfg(test)]
mod tests {
    use ottla_records::{Compression, CompressionError};

    use super::*;

    /// One request, which decompresses `size` bytes. Returns the memory that it has found, and its outcome.
    fn request(size: usize, limit: OutputLimit) -> (usize, Result<usize, CompressionError>) {
        let bytes = Compression::Zstd.compress(None, &vec![7; size]).unwrap();
        let mut lent = LentDecompressor::default();
        let found = lent.get(limit).memory_bytes();
        let outcome = lent.get(limit).decompress(Compression::Zstd, &bytes);
        let outcome = outcome.map(<[u8]>::len);
        lent.give_back();
        (found, outcome)
    }

    #[test]
    fn the_next_request_gets_the_buffers_unless_they_are_large() {
        let limit = OutputLimit::default();
        assert_eq!(request(1000, limit), (0, Ok(1000)));
        assert_ne!(request(KEPT_BYTES_MAX + 1, limit).0, 0);
        assert_eq!(request(1000, limit), (0, Ok(1000)));
    }

    #[test]
    fn each_request_has_the_limit_of_its_node() {
        let limit = OutputLimit(999);
        assert_eq!(request(1000, OutputLimit(1000)).1, Ok(1000));
        assert_eq!(request(1000, limit).1, Err(CompressionError::Limit(limit)));
        assert_eq!(request(999, limit).1, Ok(999));
    }
}
