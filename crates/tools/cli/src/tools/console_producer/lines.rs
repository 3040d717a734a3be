//! Lines of standard input, read by a separate thread, since reading blocks.

use std::{
    io::{self, Read},
    thread,
};

use tokio::sync::mpsc;

use crate::io::Sink;

const BUFFER: usize = 256 << 10;
/// Most chunks that are read ahead.
const AHEAD: usize = 4;
/// Most bytes without a line feed.
const MAX_LINE: usize = 1 << 30;

/// The length at which a line is first checked before its end.
const FIRST_CHECK: usize = 1 << 20;

/// Tells from the start of a line that it will be refused.
pub(super) type IsHopeless = fn(&str) -> bool;

type Chunk = io::Result<Vec<u8>>;

/// Chunks of whole lines.
pub(super) struct Lines(mpsc::Receiver<Chunk>);

impl Lines {
    /// Starts reading. With a `prompt` it is shown before each wait for input. The start of a hopeless line is the last chunk.
    pub(super) fn spawn(
        input: Box<dyn Read + Send>,
        prompt: Option<Sink>,
        is_hopeless: IsHopeless,
    ) -> Self {
        let (sender, receiver) = mpsc::channel(AHEAD);
        thread::spawn(move || read(input, prompt.as_ref(), is_hopeless, &sender));
        Self(receiver)
    }

    /// The next chunk, `None` at the end.
    pub(super) async fn next(&mut self) -> Option<Chunk> {
        self.0.recv().await
    }
}

/// Reads until the end of the input, or until an error, which is the last chunk.
fn read(
    mut input: Box<dyn Read + Send>,
    prompt: Option<&Sink>,
    is_hopeless: IsHopeless,
    chunks: &mpsc::Sender<Chunk>,
) {
    let mut pending = Vec::new();
    let mut buffer = vec![0; BUFFER];
    let mut next_check = FIRST_CHECK;
    let last = loop {
        if let Some(prompt) = prompt {
            prompt.text(">");
        }
        if pending.len() > MAX_LINE {
            break Err(io::Error::other("a line is longer than 1 GiB"));
        }
        if pending.len() >= next_check {
            next_check = pending.len() * 4;
            let start = pending.utf8_chunks().next().map_or("", |it| it.valid());
            if is_hopeless(start) {
                break Ok(start.into());
            }
        }
        let count = match input.read(&mut buffer) {
            Ok(0) if pending.is_empty() => return,
            Ok(0) => break Ok(pending),
            Ok(count) => count,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            Err(error) => break Err(error),
        };
        let read = buffer.get(..count).unwrap_or_default();
        let Some(end) = read.iter().rposition(|byte| *byte == b'\n') else {
            pending.extend_from_slice(read);
            continue;
        };
        let (lines, tail) = read.split_at(end + 1);
        pending.extend_from_slice(lines);
        let chunk = std::mem::replace(&mut pending, tail.to_vec());
        next_check = FIRST_CHECK;
        if chunks.blocking_send(Ok(chunk)).is_err() {
            return;
        }
    };
    // Fails only if the tool has ended.
    drop(chunks.blocking_send(last));
}

/// The lines of a chunk: they end with a line feed, a carriage return, or both.
pub(super) fn split(chunk: &[u8]) -> impl Iterator<Item = &[u8]> {
    let mut rest = chunk;
    std::iter::from_fn(move || {
        if rest.is_empty() {
            return None;
        }
        let end = rest.iter().position(|byte| matches!(byte, b'\n' | b'\r'));
        let Some(end) = end else {
            return Some(std::mem::take(&mut rest));
        };
        let (line, tail) = rest.split_at(end);
        rest = tail
            .strip_prefix(b"\r\n")
            .or_else(|| tail.get(1..))
            .unwrap_or_default();
        Some(line)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_end_as_java_has_it() {
        let lines: Vec<_> = split(b"a\n\nb\r\nc\rd").collect();
        assert_eq!(lines, [&b"a"[..], b"", b"b", b"c", b"d"]);
        assert_eq!(split(b"").count(), 0);
    }

    #[test]
    fn an_endless_array_is_not_read_to_its_end() {
        let (sender, mut receiver) = mpsc::channel(8);
        read(
            Box::new(io::repeat(b'[')),
            None,
            super::super::json::is_hopeless,
            &sender,
        );
        let chunk = receiver.try_recv().expect("a chunk").expect("readable");
        assert!(chunk.len() < 2 * FIRST_CHECK);
    }

    #[test]
    fn chunks_hold_whole_lines() {
        let (sender, mut receiver) = mpsc::channel(8);
        let input = (&b"one\n"[..]).chain(&b"two\nth"[..]).chain(&b"ree"[..]);
        read(Box::new(input), None, |_| false, &sender);
        drop(sender);
        let mut chunks = Vec::new();
        while let Ok(chunk) = receiver.try_recv() {
            chunks.push(chunk.expect("readable"));
        }
        assert_eq!(chunks, [&b"one\n"[..], b"two\n", b"three"]);
    }
}
