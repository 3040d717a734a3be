//! The answers of one connection that are not sent yet.

use std::{
    collections::VecDeque,
    io::{self, IoSlice},
    task::{Context, Poll, ready},
};

use bytes::{Buf, Bytes};
use ottla_wire::{Chunk, FileRange, Frame};

use crate::socket::Socket;

/// Answers in the order in which they are sent.
#[derive(Debug, Default)]
pub(crate) struct Answers {
    chunks: VecDeque<Chunk>,
    unsent: usize,
    /// The memory of each of the first chunks. The others were added since [`Self::memory`] was last called.
    measured: VecDeque<usize>,
    /// The sum of `measured`.
    in_memory: usize,
    /// Bytes of the first chunk that were sent. They are freed with the rest of the chunk.
    front_sent: usize,
}

impl Answers {
    pub(crate) fn push(&mut self, frame: Frame) {
        for chunk in frame.into_chunks() {
            self.unsent += chunk.len();
            self.chunks.push_back(chunk);
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.chunks.is_empty()
    }

    /// Whether the next bytes are in a file.
    pub(crate) fn begin_in_file(&self) -> bool {
        matches!(self.chunks.front(), Some(Chunk::Range(_)))
    }

    /// Number of bytes that are not sent yet.
    pub(crate) fn unsent(&self) -> usize {
        self.unsent
    }

    /// Bytes of memory that the answers hold, including the unused parts of their allocations.
    ///
    /// Chunks are measured here, so that those which the socket accepts at once cost nothing.
    pub(crate) fn memory(&mut self) -> usize {
        if self.chunks.is_empty() {
            return 0;
        }
        for chunk in self.chunks.range_mut(self.measured.len()..) {
            let sent = if self.measured.is_empty() {
                self.front_sent
            } else {
                0
            };
            let bytes = match chunk {
                Chunk::Bytes(bytes) => sent + capacity(bytes) + ALLOCATION_OVERHEAD,
                Chunk::Range(_) => 0,
            };
            self.measured.push_back(bytes);
            self.in_memory += bytes;
        }
        self.in_memory
            + self.chunks.capacity() * size_of::<Chunk>()
            + self.measured.capacity() * size_of::<usize>()
    }

    /// Sends as much as the socket accepts in one call, and returns the number of bytes.
    pub(crate) fn poll_write(
        &mut self,
        socket: &mut impl Socket,
        cx: &mut Context<'_>,
    ) -> Poll<io::Result<usize>> {
        if let Some(Chunk::Range(range)) = self.chunks.front() {
            match ready!(socket.poll_send(cx, range))? {
                Some(0) => return Poll::Ready(Err(io::ErrorKind::UnexpectedEof.into())),
                Some(bytes) => {
                    self.advance(bytes);
                    return Poll::Ready(Ok(bytes));
                }
                None => {
                    let front = front(range)?;
                    self.replace_front(front);
                }
            }
        }
        let mut slices = [IoSlice::new(&[]); SLICES];
        let in_memory = self.chunks.iter().map_while(Chunk::as_slice);
        let mut count = 0;
        for (slice, chunk) in slices.iter_mut().zip(in_memory) {
            *slice = IoSlice::new(chunk);
            count += 1;
        }
        let more = matches!(self.chunks.get(count), Some(Chunk::Range(_)));
        let written = ready!(socket.poll_write(cx, &slices[..count], more))?;
        self.advance(written);
        Poll::Ready(Ok(written))
    }

    /// Appends the first bytes to `buffer`, `most` at most. They stay unsent until [`Self::advance`].
    pub(crate) fn copy_front(&self, buffer: &mut Vec<u8>, most: usize) -> io::Result<()> {
        let mut left = most;
        for chunk in &self.chunks {
            let length = chunk.len().min(left);
            match chunk {
                Chunk::Bytes(bytes) => buffer.extend_from_slice(&bytes[..length]),
                Chunk::Range(range) => range.read(buffer, length)?,
            }
            left -= length;
            if left == 0 {
                break;
            }
        }
        Ok(())
    }

    /// Replaces the beginning of the first range by its bytes, which were read from the file.
    fn replace_front(&mut self, bytes: Bytes) {
        if let Some(Chunk::Range(range)) = self.chunks.front_mut() {
            range.advance(bytes.len());
            if range.is_empty() {
                self.pop_front();
            }
            if !self.measured.is_empty() {
                self.measured.push_front(bytes.len() + ALLOCATION_OVERHEAD);
                self.in_memory += bytes.len() + ALLOCATION_OVERHEAD;
            }
            self.chunks.push_front(Chunk::Bytes(bytes));
        }
    }

    /// Removes bytes that were sent.
    pub(crate) fn advance(&mut self, mut bytes: usize) {
        self.unsent -= bytes;
        while let Some(first) = self.chunks.front_mut() {
            if first.len() > bytes {
                match first {
                    Chunk::Bytes(first) => {
                        first.advance(bytes);
                        self.front_sent += bytes;
                    }
                    Chunk::Range(first) => first.advance(bytes),
                }
                break;
            }
            bytes -= first.len();
            self.pop_front();
        }
        if self.chunks.is_empty() {
            self.measured = VecDeque::new();
            if self.chunks.capacity() > KEPT {
                self.chunks = VecDeque::new();
            }
        }
    }

    fn pop_front(&mut self) {
        self.chunks.pop_front();
        self.in_memory -= self.measured.pop_front().unwrap_or(0);
        self.front_sent = 0;
    }
}

/// The size of the allocation of `bytes`, from their start on. The allocation of shared bytes cannot be seen. They are
/// usually part of an encoder's buffer, which grows by doubling.
fn capacity(bytes: &mut Bytes) -> usize {
    match std::mem::take(bytes).try_into_mut() {
        Ok(owned) => {
            let capacity = owned.capacity();
            *bytes = owned.freeze();
            capacity
        }
        Err(shared) => {
            *bytes = shared;
            bytes.len() + bytes.len().min(MAX_ASSUMED_SPARE)
        }
    }
}

/// Reads the beginning of a range into memory.
fn front(range: &FileRange) -> io::Result<Bytes> {
    let length = range.len().min(READ);
    let mut bytes = Vec::with_capacity(length);
    range.read(&mut bytes, length)?;
    Ok(Bytes::from(bytes))
}

/// The memory of a chunk besides its buffer: the reference count, and the allocator's headers.
const ALLOCATION_OVERHEAD: usize = 64;

/// The most unused bytes that are assumed for a shared chunk. Large ones are records, whose buffers fit them.
const MAX_ASSUMED_SPARE: usize = 64 * 1024;

/// Chunks per write: two for each of the requests that a connection handles in a turn.
const SLICES: usize = 64;

/// Bytes of a range that are read into memory at a time, if it cannot be sent directly from its file.
const READ: usize = 64 * 1024;

/// Capacity of the queue that an idle connection keeps.
const KEPT: usize = 8;

#[cfg(test)]
mod tests {
    use std::{os::fd::BorrowedFd, sync::Arc, task::Waker};

    use ottla_wire::FileBytes;

    use super::*;

    /// Takes `room` bytes at a time.
    struct Narrow {
        room: usize,
        taken: Vec<u8>,
        /// Whether it sends ranges, or wants them read.
        sends: bool,
        /// Whether the last write was said to be followed by more.
        more: bool,
    }

    impl Socket for Narrow {
        fn poll_write(
            &mut self,
            _: &mut Context<'_>,
            parts: &[IoSlice<'_>],
            more: bool,
        ) -> Poll<io::Result<usize>> {
            let before = self.taken.len();
            for part in parts {
                let room = self.room - (self.taken.len() - before);
                self.taken.extend_from_slice(&part[..room.min(part.len())]);
            }
            self.more = more;
            Poll::Ready(Ok(self.taken.len() - before))
        }

        fn poll_send(
            &mut self,
            _: &mut Context<'_>,
            range: &FileRange,
        ) -> Poll<io::Result<Option<usize>>> {
            if !self.sends {
                return Poll::Ready(Ok(None));
            }
            let room = self.room.min(range.len());
            let sent = range.read(&mut self.taken, room);
            Poll::Ready(Ok(Some(sent.map_or(0, |()| room))))
        }
    }

    /// A file in memory.
    #[derive(Debug)]
    struct Memory(Vec<u8>);

    impl FileBytes for Memory {
        fn read_at(&self, to: &mut Vec<u8>, max: usize, position: u64) -> io::Result<usize> {
            let position = usize::try_from(position).expect("small");
            let rest = &self.0[position.min(self.0.len())..];
            let read = &rest[..max.min(rest.len())];
            to.extend_from_slice(read);
            Ok(read.len())
        }

        fn descriptor(&self) -> io::Result<Option<BorrowedFd<'_>>> {
            Ok(None)
        }
    }

    fn range(bytes: &[u8], missing: usize) -> Chunk {
        let file = [b"before", bytes].concat();
        FileRange::new(Arc::new(Memory(file)), 6, bytes.len() + missing).into()
    }

    fn socket(room: usize, sends: bool) -> Narrow {
        Narrow {
            room,
            taken: Vec::new(),
            sends,
            more: false,
        }
    }

    fn check(frames: &[Frame], expected: &[u8]) {
        for room in [1, 7, 63, 1000, 1 << 20] {
            for sends in [false, true] {
                let mut answers = Answers::default();
                for frame in frames {
                    answers.push(frame.clone());
                }
                let mut socket = socket(room, sends);
                let cx = &mut Context::from_waker(Waker::noop());
                while !answers.is_empty() {
                    assert_eq!(answers.unsent(), expected.len() - socket.taken.len());
                    assert!(answers.poll_write(&mut socket, cx).is_ready());
                    assert_eq!(answers.memory() == 0, answers.is_empty());
                }
                assert_eq!(answers.in_memory, 0);
                assert_eq!((answers.unsent(), answers.memory()), (0, 0));
                assert!(socket.taken == expected, "room {room}, sends {sends}");
            }
        }
    }

    #[test]
    fn memory_is_the_allocation_until_all_of_it_is_sent() {
        let mut answers = Answers::default();
        for _ in 0..2 {
            let mut bytes = Vec::with_capacity(10_000);
            bytes.extend_from_slice(b"four");
            answers.push(Frame::from(bytes));
        }
        for (sent, allocations) in [(1, 2), (2, 2), (1, 1), (4, 0)] {
            answers.advance(sent);
            assert_eq!(answers.memory() / 10_000, allocations);
        }
    }

    #[test]
    fn any_partial_write_keeps_order() {
        let parts: Vec<Vec<u8>> = (1..=100u8)
            .map(|fill| vec![fill; usize::from(fill)])
            .collect();
        let frames: Vec<Frame> = parts.iter().cloned().map(Frame::from).collect();
        check(&frames, &parts.concat());
    }

    #[test]
    fn ranges_of_files_keep_their_place() {
        let long: Vec<u8> = (0..=u8::MAX).cycle().take(READ + 1000).collect();
        let frames = [
            Frame::new(vec![Bytes::from("head ").into(), range(b"one two", 0)]),
            Frame::new(vec![
                range(&long, 0),
                range(b"three", 0),
                Bytes::from(" tail").into(),
            ]),
            Frame::from(b"alone".to_vec()),
        ];
        let expected = [b"head one two", &long[..], b"three tailalone"].concat();
        check(&frames, &expected);
    }

    #[test]
    fn what_stands_before_a_range_waits_for_it() {
        let mut answers = Answers::default();
        answers.push(Frame::new(vec![
            Bytes::from("head").into(),
            range(b"body", 0),
        ]));
        answers.push(Frame::from(b"next".to_vec()));
        let mut socket = socket(1000, true);
        let cx = &mut Context::from_waker(Waker::noop());
        let mut followed = Vec::new();
        while !answers.is_empty() {
            assert!(answers.poll_write(&mut socket, cx).is_ready());
            followed.push((socket.taken.len(), socket.more));
        }
        assert_eq!(followed, [(4, true), (8, true), (12, false)]);
    }

    #[test]
    fn a_file_that_is_too_short_is_an_error() {
        for sends in [false, true] {
            let mut answers = Answers::default();
            answers.push(Frame::new(vec![range(b"body", 1)]));
            let mut socket = socket(2, sends);
            let cx = &mut Context::from_waker(Waker::noop());
            let error = loop {
                match answers.poll_write(&mut socket, cx) {
                    Poll::Ready(Ok(_)) => {}
                    Poll::Ready(Err(error)) => break error,
                    Poll::Pending => unreachable!("it never waits"),
                }
            };
            assert_eq!(error.kind(), io::ErrorKind::UnexpectedEof);
            assert!(b"body".starts_with(&socket.taken), "{:?}", socket.taken);
        }
    }
}
