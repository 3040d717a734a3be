//! An encoded message that is ready to be sent.

use std::io::{self, IoSlice, Write};

use bytes::Bytes;

use crate::{Chunk, FileRange};

/// The most bytes of a file that [`Frame::write_to`] holds in memory.
const FILE_PIECE_BYTES: usize = 64 << 10;

/// An encoded message, as the list of chunks that it consists of.
///
/// Large parts, such as record batches, are chunks of their own: they are shared with the message
/// that was encoded, or still in their file. [`write_to`](Self::write_to) sends them without joining them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Frame {
    chunks: Vec<Chunk>,
}

impl Frame {
    /// A frame that consists of `chunks`, without the empty ones.
    #[must_use]
    pub fn new(chunks: Vec<Chunk>) -> Self {
        let mut chunks = chunks;
        chunks.retain(|chunk| !chunk.is_empty());
        Self { chunks }
    }

    /// Length of all chunks together, in bytes.
    #[must_use]
    pub fn len(&self) -> usize {
        self.chunks
            .iter()
            .fold(0, |sum: usize, chunk| sum.saturating_add(chunk.len()))
    }

    /// Whether the length is 0.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.chunks.is_empty()
    }

    /// The chunks, in the order in which they are sent. None is empty.
    #[must_use]
    pub fn chunks(&self) -> &[Chunk] {
        &self.chunks
    }

    /// The chunks, as in [`chunks`](Self::chunks), without a copy of the list.
    #[must_use]
    pub fn into_chunks(self) -> Vec<Chunk> {
        self.chunks
    }

    /// Writes all bytes to a blocking writer, such as a `TcpStream`, and does not flush it. Chunks in memory are passed to
    /// vectored writes without a copy. With an async socket, write the [`chunks`](Self::chunks) instead.
    ///
    /// # Errors
    /// The error of writing, or of reading a range of a file. A part of the frame may have been written, so close the
    /// connection.
    pub fn write_to(&self, mut to: impl Write) -> io::Result<()> {
        let mut slices = Vec::with_capacity(self.chunks.len());
        for chunk in &self.chunks {
            match chunk {
                Chunk::Bytes(bytes) => slices.push(IoSlice::new(bytes)),
                Chunk::Range(range) => {
                    write_slices(&mut to, &mut slices)?;
                    slices.clear();
                    write_range(&mut to, range.clone())?;
                }
            }
        }
        write_slices(&mut to, &mut slices)
    }

    /// A copy of all bytes in one vector. Chunks that are ranges of files are read.
    ///
    /// # Errors
    /// The error of reading a range of a file. Never if all chunks are in memory, as those of a
    /// message that a program built itself are.
    pub fn to_vec(&self) -> io::Result<Vec<u8>> {
        let mut out = Vec::with_capacity(self.len());
        for chunk in &self.chunks {
            chunk.copy_to(&mut out)?;
        }
        Ok(out)
    }
}

impl From<Vec<u8>> for Frame {
    fn from(bytes: Vec<u8>) -> Self {
        Self::new(vec![Chunk::Bytes(Bytes::from(bytes))])
    }
}

fn write_slices(to: &mut impl Write, mut slices: &mut [IoSlice<'_>]) -> io::Result<()> {
    while !slices.is_empty() {
        match to.write_vectored(slices) {
            Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
            Ok(count) => IoSlice::advance_slices(&mut slices, count),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

fn write_range(to: &mut impl Write, mut range: FileRange) -> io::Result<()> {
    let mut piece = Vec::new();
    while !range.is_empty() {
        piece.clear();
        range.read(&mut piece, FILE_PIECE_BYTES)?;
        to.write_all(&piece)?;
        range.advance(piece.len());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::FileBytes;

    /// An endless file whose bytes depend on their positions.
    #[derive(Debug)]
    struct Pattern;

    impl FileBytes for Pattern {
        fn read_at(&self, to: &mut Vec<u8>, max: usize, position: u64) -> io::Result<usize> {
            let start = usize::try_from(position).unwrap();
            to.extend((0..251u8).cycle().skip(start).take(max));
            Ok(max)
        }

        #[cfg(unix)]
        fn descriptor(&self) -> io::Result<Option<std::os::fd::BorrowedFd<'_>>> {
            Ok(None)
        }
    }

    /// Accepts three bytes at a time, and is interrupted in every second call.
    #[derive(Default)]
    struct SlowSocket {
        written: Vec<u8>,
        is_interrupted: bool,
    }

    impl Write for SlowSocket {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.is_interrupted = !self.is_interrupted;
            if self.is_interrupted {
                return Err(io::ErrorKind::Interrupted.into());
            }
            self.written.write(bytes.get(..3).unwrap_or(bytes))
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn short_and_interrupted_writes_deliver_all_chunks_in_order() {
        let text = |text: &'static str| Chunk::from(Bytes::from(text));
        let range = FileRange::new(Arc::new(Pattern), 5, 70_000);
        let frame = Frame::new(vec![
            text("first"),
            text("second"),
            range.into(),
            text("last"),
        ]);
        let mut socket = SlowSocket::default();
        frame.write_to(&mut socket).unwrap();
        assert_eq!(socket.written, frame.to_vec().unwrap());
    }

    #[test]
    fn a_full_writer_is_an_error() {
        let written = Frame::from(vec![1; 8]).write_to([0; 7].as_mut_slice());
        assert_eq!(written.unwrap_err().kind(), io::ErrorKind::WriteZero);
    }
}
