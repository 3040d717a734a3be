//! Divides the bytes that arrive on a connection into frames.
//!
//! - S1: the frames do not depend on the sizes of the pieces in which the bytes arrive.
//! - S2: a length prefix alone allocates no memory; a frame takes memory as its bytes arrive.
//! - S3: after an error there are no more frames, because the beginning of the next one is unknown.

use std::io::{self, Read};

use bytes::{Buf as _, Bytes, BytesMut};
use ottla_types::Saturate as _;

/// Why the bytes of a connection cannot be divided into frames any further. Close the connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum FrameError {
    /// The length prefix is negative.
    #[error("frame length {0} is negative")]
    NegativeLength(i32),
    /// The frame is longer than the limit.
    #[error("frame length {length} is above the limit of {limit}")]
    TooLong {
        /// The length in the prefix, in bytes.
        length: usize,
        /// The limit of the splitter, in bytes.
        limit: usize,
    },
}

/// Divides a stream of bytes into frames. Each frame is preceded by its length, an int32.
///
/// One direction of a connection needs one splitter. [`push`](Self::push) the bytes that have been
/// read from the socket, then take frames with [`next_frame`](Self::next_frame) until it returns
/// `None`.
///
/// ```
/// use ottla_protocol::FrameSplitter;
///
/// let mut splitter = FrameSplitter::new(100);
/// splitter.push(&[0, 0, 0, 2, 7]);
/// assert_eq!(splitter.next_frame(), Ok(None));
/// splitter.push(&[8, 0, 0, 0, 0, 0xff, 0xff, 0xff, 0xff]);
/// assert_eq!(splitter.next_frame().unwrap().unwrap(), [7, 8][..]);
/// assert!(splitter.next_frame().unwrap().unwrap().is_empty());
/// assert!(splitter.next_frame().is_err());
/// ```
#[derive(Clone, Debug)]
pub struct FrameSplitter {
    buffer: BytesMut,
    limit: usize,
    /// Length of the next frame, once its prefix has arrived.
    length: Option<usize>,
    failed: Option<FrameError>,
}

impl FrameSplitter {
    /// A splitter that accepts frames of at most `limit` bytes, without their length prefix. A
    /// Kafka broker's default (`socket.request.max.bytes`) is 100 MiB.
    #[must_use]
    pub fn new(limit: usize) -> Self {
        Self {
            buffer: BytesMut::new(),
            limit,
            length: None,
            failed: None,
        }
    }

    /// Adds the next bytes of the stream, in a piece of any size.
    pub fn push(&mut self, bytes: &[u8]) {
        if self.failed.is_none() {
            self.buffer.extend_from_slice(bytes);
        }
    }

    /// The buffer to which [`push`](Self::push) appends. A socket can read directly into it, which
    /// saves the copy.
    pub fn buffer_mut(&mut self) -> &mut BytesMut {
        &mut self.buffer
    }

    /// The next frame, without its length prefix; `None` until all of its bytes have arrived.
    ///
    /// # Errors
    /// If the length of the frame is negative or above the limit. All later calls return the same
    /// error.
    pub fn next_frame(&mut self) -> Result<Option<Bytes>, FrameError> {
        if let Some(error) = self.failed {
            return Err(error);
        }
        let length = match self.length {
            Some(length) => length,
            None => match self.read_length() {
                Ok(Some(length)) => length,
                Ok(None) => return Ok(None),
                Err(error) => {
                    self.failed = Some(error);
                    self.buffer = BytesMut::new();
                    return Err(error);
                }
            },
        };
        if self.buffer.len() < length {
            return Ok(None);
        }
        self.length = None;
        Ok(Some(self.buffer.split_to(length).freeze()))
    }

    fn read_length(&mut self) -> Result<Option<usize>, FrameError> {
        let Ok(length) = self.buffer.try_get_i32() else {
            return Ok(None);
        };
        self.length = Some(checked_length(length, self.limit)?);
        Ok(self.length)
    }

    /// Number of bytes that have arrived and were not returned in a frame. A length prefix counts
    /// until [`next_frame`](Self::next_frame) has read it.
    #[must_use]
    pub fn pending(&self) -> usize {
        self.buffer.len()
    }

    /// Number of bytes of the next frame that have not arrived yet; `None` until its length is
    /// known.
    #[must_use]
    pub fn missing(&self) -> Option<usize> {
        let length = self.length?;
        Some(length.saturating_sub(self.buffer.len()))
    }
}

fn checked_length(prefix: i32, limit: usize) -> Result<usize, FrameError> {
    let length = usize::try_from(prefix).map_err(|_| FrameError::NegativeLength(prefix))?;
    if length > limit {
        return Err(FrameError::TooLong { length, limit });
    }
    Ok(length)
}

/// Reads the next frame from a blocking stream, and returns it without its length prefix; `None` if the stream has ended
/// between two frames. It reads no byte beyond the frame. For `limit`, see [`FrameSplitter::new`].
///
/// # Errors
/// Any error of the stream; `UnexpectedEof` if it ends within a frame; `InvalidData` with a [`FrameError`] if the length is
/// negative or above `limit`. Close the connection after any of them, including a timeout.
pub fn read_frame(mut stream: impl Read, limit: usize) -> io::Result<Option<Bytes>> {
    let mut read_up_to = |length: usize| {
        let mut bytes = Vec::new();
        stream
            .by_ref()
            .take(length.saturate())
            .read_to_end(&mut bytes)?;
        io::Result::Ok(bytes)
    };
    let cut_off = || {
        io::Error::new(
            io::ErrorKind::UnexpectedEof,
            "the stream ends within a frame",
        )
    };
    let prefix = match *read_up_to(4)? {
        [] => return Ok(None),
        [a, b, c, d] => i32::from_be_bytes([a, b, c, d]),
        _ => return Err(cut_off()),
    };
    let length = checked_length(prefix, limit)
        .map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))?;
    let frame = read_up_to(length)?;
    if frame.len() < length {
        return Err(cut_off());
    }
    Ok(Some(frame.into()))
}

#[cfg(test)]
mod tests {
    use proptest::{collection::vec, prelude::*};

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(128))]

        #[test]
        fn the_frames_do_not_depend_on_the_pieces_that_arrive(
            frames in vec(vec(any::<u8>(), 0..40), 0..12),
            cuts in vec(0usize..60, 1..40),
        ) {
            let mut stream = Vec::new();
            for frame in &frames {
                stream.extend_from_slice(&i32::try_from(frame.len()).unwrap().to_be_bytes());
                stream.extend_from_slice(frame);
            }
            let mut splitter = FrameSplitter::new(40);
            let mut found = Vec::new();
            let mut rest = stream.as_slice();
            for cut in cuts.iter().cycle().take(600).chain([&stream.len()]) {
                let (chunk, after) = rest.split_at((*cut).min(rest.len()));
                splitter.push(chunk);
                rest = after;
                while let Some(frame) = splitter.next_frame().unwrap() {
                    found.push(frame.to_vec());
                }
            }
            prop_assert_eq!(found, frames);
            prop_assert_eq!(splitter.pending(), 0);
        }
    }

    #[test]
    fn no_frame_follows_an_invalid_length() {
        let error = FrameError::TooLong {
            length: 5,
            limit: 4,
        };
        check(&[0, 0, 0, 5, 1, 2, 3, 4, 5], error);
        check(&[0x80, 0, 0, 0], FrameError::NegativeLength(i32::MIN));
    }

    fn check(bytes: &[u8], error: FrameError) {
        let mut splitter = FrameSplitter::new(4);
        splitter.push(&[0, 0, 0, 4, 1, 2, 3, 4]);
        splitter.push(bytes);
        assert_eq!(splitter.next_frame().unwrap().unwrap(), [1, 2, 3, 4][..]);
        assert_eq!(splitter.next_frame(), Err(error));
        splitter.push(&[0, 0, 0, 0]);
        assert_eq!(splitter.next_frame(), Err(error));
        assert_eq!(splitter.pending(), 0);
    }

    #[test]
    fn a_blocking_read_tells_the_end_of_the_stream_from_a_bad_frame() {
        let mut stream = &[0, 0, 0, 2, 7, 8, 0, 0, 0, 0][..];
        assert_eq!(read_frame(&mut stream, 2).unwrap().unwrap(), [7, 8][..]);
        assert!(read_frame(&mut stream, 2).unwrap().unwrap().is_empty());
        assert_eq!(read_frame(&mut stream, 2).unwrap(), None);
        for (bytes, kind) in [
            (&[0, 0][..], io::ErrorKind::UnexpectedEof),
            (&[0, 0, 0, 2, 7], io::ErrorKind::UnexpectedEof),
            (&[0, 0, 0, 3, 7, 8, 9], io::ErrorKind::InvalidData),
            (&[0xff; 4], io::ErrorKind::InvalidData),
        ] {
            assert_eq!(read_frame(bytes, 2).unwrap_err().kind(), kind);
        }
    }

    #[test]
    fn a_length_prefix_alone_allocates_no_memory() {
        let mut splitter = FrameSplitter::new(1 << 30);
        splitter.push(&(1i32 << 30).to_be_bytes());
        assert_eq!(splitter.next_frame(), Ok(None));
        assert_eq!(splitter.missing(), Some(1 << 30));
        assert!(splitter.buffer_mut().capacity() < 1024);
    }
}
