//! The record batches that a message carries. This crate does not decode them.

use std::io;

use bytes::Bytes;
use ottla_wire::{Chunk, EncodeError, Form, Writer};

/// The bytes of the record batches in a Produce request, a Fetch response, or a similar message.
///
/// To send a batch that is in memory, use `Records::View(&bytes)`, or `Records::Shared` if the
/// message must not borrow it: `Records::Shared(vec![Bytes::from(bytes).into()])`. To read what has
/// arrived, pass [`as_slice`](Self::as_slice) to the crate `ottla-records`.
#[derive(Clone, Debug)]
pub enum Records<'a> {
    /// Borrowed bytes. `decode` gives this variant, which borrows from the frame.
    View(&'a [u8]),
    /// Chunks in memory or in files, one after the other. Encoding the message does not copy them.
    Shared(Vec<Chunk>),
}

impl<'a> Records<'a> {
    /// Length in bytes.
    #[must_use]
    pub fn len(&self) -> usize {
        match self {
            Self::View(bytes) => bytes.len(),
            Self::Shared(chunks) => chunks.iter().map(Chunk::len).sum(),
        }
    }

    /// Whether the length is 0.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The bytes, if they are in memory and in one piece, as those of a decoded message always are.
    #[must_use]
    pub fn as_slice(&self) -> Option<&[u8]> {
        match self {
            Self::View(bytes) => Some(bytes),
            Self::Shared(chunks) => match chunks.as_slice() {
                [] => Some(&[]),
                [chunk] => chunk.as_slice(),
                _ => None,
            },
        }
    }

    /// A copy of the bytes in one piece. Chunks that are ranges of files are read.
    ///
    /// # Errors
    /// The error of reading a range of a file; never for the records of a decoded message.
    pub fn to_vec(&self) -> io::Result<Vec<u8>> {
        let mut out = Vec::with_capacity(self.len());
        match self {
            Self::View(bytes) => out.extend_from_slice(bytes),
            Self::Shared(chunks) => {
                for chunk in chunks {
                    chunk.copy_to(&mut out)?;
                }
            }
        }
        Ok(out)
    }

    /// The same bytes, copied so that they borrow nothing.
    #[inline]
    #[must_use]
    pub fn into_owned(self) -> Records<'static> {
        match self {
            Self::View(bytes) => Records::Shared(vec![Bytes::copy_from_slice(bytes).into()]),
            Self::Shared(chunks) => Records::Shared(chunks),
        }
    }

    /// Turns a view into a shared part of `frame`, from which it must have been decoded.
    pub(crate) fn share(&mut self, frame: &Bytes) {
        if let Self::View(bytes) = *self {
            *self = Self::Shared(match bytes {
                [] => Vec::new(),
                _ => vec![frame.slice_ref(bytes).into()],
            });
        }
    }

    pub(crate) fn encode(&self, w: &mut Writer, form: Form) -> Result<(), EncodeError> {
        match self {
            Self::View(bytes) => w.bytes_as(form, bytes),
            Self::Shared(chunks) => w.shared_as(form, chunks),
        }
    }

    /// The bytes of each chunk; `None` for a chunk that is a range of a file.
    fn chunks(&self) -> impl Iterator<Item = Option<&[u8]>> {
        let (view, shared) = match self {
            Self::View(bytes) => (Some(Some(*bytes)), &[][..]),
            Self::Shared(chunks) => (None, chunks.as_slice()),
        };
        view.into_iter().chain(shared.iter().map(Chunk::as_slice))
    }

    fn in_memory(&self) -> Option<impl Iterator<Item = &u8>> {
        let all = self.chunks().all(|chunk| chunk.is_some());
        all.then(|| self.chunks().flatten().flatten())
    }
}

/// Equal if the bytes are, no matter into which chunks they are divided. Ranges of files are not
/// read: they are equal only to the same ranges.
impl PartialEq for Records<'_> {
    fn eq(&self, other: &Self) -> bool {
        match (self, other, self.in_memory(), other.in_memory()) {
            (_, _, Some(ours), Some(theirs)) => ours.eq(theirs),
            (Self::Shared(ours), Self::Shared(theirs), ..) => ours == theirs,
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn record_sets_with_the_same_bytes_are_equal() {
        let shared = Records::Shared(vec![
            Bytes::from_static(b"ab").into(),
            Bytes::from_static(b"c").into(),
        ]);
        assert_eq!(Records::View(b"abc"), shared);
        assert_eq!(Records::View(b"abc").into_owned(), shared);
        assert_ne!(Records::View(b"abd"), shared);
        assert_eq!((shared.len(), shared.as_slice()), (3, None));
    }
}
