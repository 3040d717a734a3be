//! Reading of bytes from front to end: from a slice, or from the output of a codec.

use crate::RecordFault;

/// Bytes that are read from front to end.
///
/// Implemented by [`Cursor`], for bytes in memory, and by `Stream`, for bytes that are decompressed
/// as they are read.
pub(crate) trait Input {
    /// Reads the next byte.
    fn byte(&mut self) -> Result<u8, RecordFault>;
    /// Skips `count` bytes.
    fn skip(&mut self, count: u64) -> Result<(), RecordFault>;
    /// Number of bytes read or skipped so far.
    fn position(&self) -> u64;
    /// Whether all bytes have been read.
    fn at_end(&mut self) -> Result<bool, RecordFault>;

    /// Reads a signed 32-bit varint (zigzag). Bits of the fifth byte that a 32-bit number does not
    /// have are ignored, as in Apache Kafka.
    #[inline]
    fn varint(&mut self) -> Result<i32, RecordFault> {
        let first = self.byte()?;
        let mut raw = u32::from(first & 0x7f);
        if first >= 0x80 {
            let mut shift = 7u32;
            loop {
                let byte = self.byte()?;
                raw |= u32::from(byte & 0x7f) << shift;
                if byte < 0x80 {
                    break;
                }
                if shift >= 28 {
                    return Err(RecordFault::Varint);
                }
                shift = shift.wrapping_add(7);
            }
        }
        Ok((raw >> 1).cast_signed() ^ (raw & 1).cast_signed().wrapping_neg())
    }

    /// Reads a signed 64-bit varint (zigzag).
    #[inline]
    fn varlong(&mut self) -> Result<i64, RecordFault> {
        let mut raw = 0u64;
        let mut shift = 0u32;
        loop {
            let byte = self.byte()?;
            raw |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Ok((raw >> 1).cast_signed() ^ (raw & 1).cast_signed().wrapping_neg());
            }
            if shift >= 63 {
                return Err(RecordFault::Varint);
            }
            shift = shift.wrapping_add(7);
        }
    }
}

/// Reads a slice, of which it returns parts without copying them.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Cursor<'a> {
    rest: &'a [u8],
    len: usize,
}

impl<'a> Cursor<'a> {
    pub(crate) const fn new(bytes: &'a [u8]) -> Self {
        Self {
            rest: bytes,
            len: bytes.len(),
        }
    }

    /// The bytes that have not been read yet.
    pub(crate) const fn rest(&self) -> &'a [u8] {
        self.rest
    }

    /// Reads the next `count` bytes; `None` if fewer remain.
    #[inline]
    pub(crate) fn take(&mut self, count: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.rest.split_at_checked(count)?;
        self.rest = rest;
        Some(taken)
    }

    /// Reads the next `N` bytes; `None` if fewer remain.
    #[inline]
    pub(crate) fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (taken, rest) = self.rest.split_first_chunk::<N>()?;
        self.rest = rest;
        Some(*taken)
    }

    #[inline]
    pub(crate) fn u8(&mut self) -> Option<u8> {
        self.array().map(u8::from_be_bytes)
    }

    #[inline]
    pub(crate) fn i8(&mut self) -> Option<i8> {
        self.array().map(i8::from_be_bytes)
    }

    #[inline]
    pub(crate) fn i16(&mut self) -> Option<i16> {
        self.array().map(i16::from_be_bytes)
    }

    #[inline]
    pub(crate) fn i32(&mut self) -> Option<i32> {
        self.array().map(i32::from_be_bytes)
    }

    #[inline]
    pub(crate) fn u32(&mut self) -> Option<u32> {
        self.array().map(u32::from_be_bytes)
    }

    #[inline]
    pub(crate) fn i64(&mut self) -> Option<i64> {
        self.array().map(i64::from_be_bytes)
    }
}

impl Input for Cursor<'_> {
    #[inline]
    fn byte(&mut self) -> Result<u8, RecordFault> {
        let (&byte, rest) = self.rest.split_first().ok_or(RecordFault::Ended)?;
        self.rest = rest;
        Ok(byte)
    }

    #[inline]
    fn skip(&mut self, count: u64) -> Result<(), RecordFault> {
        usize::try_from(count)
            .ok()
            .and_then(|count| self.take(count))
            .map(|_| ())
            .ok_or(RecordFault::Ended)
    }

    #[inline]
    fn position(&self) -> u64 {
        widen(self.len.wrapping_sub(self.rest.len()))
    }

    fn at_end(&mut self) -> Result<bool, RecordFault> {
        Ok(self.rest.is_empty())
    }
}

/// Converts to `u64`, which is at least as wide as `usize` on every target.
#[inline]
pub(crate) fn widen(count: usize) -> u64 {
    ottla_types::Saturate::saturate(count)
}
