//! Batches of the current format (magic 2), borrowed from the bytes that hold them.

use std::ops::Deref;

use crate::{
    BatchError, BatchHeader, Compression, Decompressor, Records,
    crc32c::crc32c,
    cursor::Cursor,
    header::{CRC_COVERS_FROM, HEADER_LEN},
};

/// A batch of the current format (magic 2), borrowed from the bytes that hold it.
///
/// The header is decoded; its accessors, such as [`base_offset`](BatchHeader::base_offset), can be
/// called on the view. The records are decoded by [`records`](Self::records).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BatchView<'a> {
    header: BatchHeader,
    bytes: &'a [u8],
}

impl<'a> BatchView<'a> {
    /// Parses the batch at the beginning of `bytes`. Also returns the bytes after it. The checksum
    /// is not compared: see [`check_crc`](Self::check_crc).
    ///
    /// # Errors
    /// The errors of [`BatchHeader::parse`], and [`BatchError::Truncated`] if `bytes` ends before the batch
    /// does.
    #[inline]
    pub fn parse(bytes: &'a [u8]) -> Result<(Self, &'a [u8]), BatchError> {
        let header = BatchHeader::parse(bytes)?;
        let needed = header.size_in_bytes();
        let (bytes, rest) = bytes
            .split_at_checked(needed)
            .ok_or(BatchError::Truncated {
                needed,
                available: bytes.len(),
            })?;
        Ok((Self { header, bytes }, rest))
    }

    /// The decoded header.
    #[must_use]
    pub const fn header(&self) -> &BatchHeader {
        &self.header
    }

    /// The bytes of the whole batch.
    #[must_use]
    pub const fn bytes(&self) -> &'a [u8] {
        self.bytes
    }

    /// The bytes after the header: the records, in compressed form if the batch is compressed.
    #[must_use]
    #[inline]
    pub fn payload(&self) -> &'a [u8] {
        self.bytes.get(HEADER_LEN..).unwrap_or_default()
    }

    /// Compares the stored checksum with that of the bytes.
    ///
    /// # Errors
    /// [`BatchError::Crc`] if they differ.
    #[inline]
    pub fn check_crc(&self) -> Result<(), BatchError> {
        let computed = crc32c(self.bytes.get(CRC_COVERS_FROM..).unwrap_or_default());
        if computed == self.header.crc {
            return Ok(());
        }
        Err(BatchError::Crc {
            stored: self.header.crc,
            computed,
        })
    }

    /// The records of the batch. A compressed batch is decompressed into a buffer of
    /// `decompressor`, from which the records then borrow.
    ///
    /// # Errors
    /// - [`BatchError::Codec`] if the codec's number is unknown.
    /// - [`BatchError::RecordCount`] if the header has a negative number of records.
    /// - [`BatchError::Compression`] if the records cannot be decompressed, or would take more than
    ///   the decompressor's limit.
    ///
    /// A malformed record is an error of the iteration.
    #[inline]
    pub fn records<'d>(&self, decompressor: &'d mut Decompressor) -> Result<Records<'d>, BatchError>
    where
        'a: 'd,
    {
        let plain: &'d [u8] = match self.header.compression()? {
            Compression::None => self.payload(),
            codec => decompressor.decompress(codec, self.payload())?,
        };
        Records::new(&self.header, Cursor::new(plain))
    }
}

impl Deref for BatchView<'_> {
    type Target = BatchHeader;

    fn deref(&self) -> &BatchHeader {
        &self.header
    }
}

/// Iterates over the batches in `bytes`, all of the current format (magic 2).
///
/// An incomplete batch at the end is left out, because a Fetch response may cut off its last batch.
/// Any other malformed batch is returned as an error, after which the iteration ends.
#[must_use]
pub const fn batches(bytes: &[u8]) -> Batches<'_> {
    Batches { rest: bytes }
}

/// The iterator that [`batches`] returns.
#[derive(Clone, Debug)]
pub struct Batches<'a> {
    rest: &'a [u8],
}

impl<'a> Batches<'a> {
    /// The bytes after the last batch that was returned. At the end of the iteration they are the
    /// incomplete last batch, if there is one.
    #[must_use]
    pub const fn rest(&self) -> &'a [u8] {
        self.rest
    }
}

impl<'a> Iterator for Batches<'a> {
    type Item = Result<BatchView<'a>, BatchError>;

    fn next(&mut self) -> Option<Self::Item> {
        match BatchView::parse(self.rest) {
            Ok((batch, rest)) => {
                self.rest = rest;
                Some(Ok(batch))
            }
            Err(BatchError::Truncated { .. }) => None,
            Err(error) => {
                self.rest = &[];
                Some(Err(error))
            }
        }
    }
}
