//! Reads standard input in chunks of whole lines, and parses the chunks on other threads.

use std::{
    io::{self, Read},
    sync::Arc,
    thread,
};

use tokio::{runtime::Handle, sync::mpsc, task::JoinHandle};

use super::parser::{Parsed, Parser};
use crate::{io::Sink, java::exception::Exception};

const BUFFER: usize = 256 << 10;
/// Most lines in a chunk. With the headers of the options and the defaults of a schema, a short line can become a large record.
const CHUNK_LINES: usize = 4096;
/// Most chunks that are read ahead.
const AHEAD: usize = 4;
/// Most bytes without a line feed.
const MAX_LINE: usize = 1 << 30;

/// The length at which a line is first checked before its end.
const FIRST_CHECK: usize = 1 << 20;

/// The records of an input, in chunks.
pub(super) struct Lines(mpsc::Receiver<io::Result<JoinHandle<Parsed>>>);

impl Lines {
    /// Starts reading. With a `prompt` it is shown before each wait for input. The start of a hopeless line is the last chunk.
    pub(super) fn spawn(input: Box<dyn Read + Send>, prompt: Option<Sink>, parser: Parser) -> Self {
        let (sender, receiver) = mpsc::channel(AHEAD);
        let runtime = Handle::current();
        let parser = Arc::new(parser);
        thread::spawn(move || {
            let mut lines = 0;
            let is_hopeless = |start: &str| parser.is_hopeless(start);
            read(input, prompt.as_ref(), is_hopeless, |chunk| {
                let parsing = chunk.map(|chunk| {
                    let parser = Arc::clone(&parser);
                    let lines_before = lines;
                    lines += split(&chunk).count() as u64;
                    runtime.spawn_blocking(move || parser.parse(&chunk, lines_before))
                });
                sender.blocking_send(parsing).is_ok()
            });
        });
        Self(receiver)
    }

    /// The next chunk, `None` at the end.
    pub(super) async fn next(&mut self) -> Result<Option<Parsed>, Exception> {
        let Some(parsing) = self.0.recv().await else {
            return Ok(None);
        };
        let parsed = parsing.map_err(|error| unreadable(&error))?.await;
        parsed.map(Some).map_err(|error| unreadable(&error.into()))
    }
}

pub(super) fn unreadable(error: &io::Error) -> Exception {
    let text = format!("Standard input cannot be read: {error}");
    Exception::new("java.io.IOException", text)
}

/// Reads until the end of the input, until an error, which is the last chunk, or until `deliver` returns false.
fn read(
    mut input: Box<dyn Read + Send>,
    prompt: Option<&Sink>,
    is_hopeless: impl Fn(&str) -> bool,
    mut deliver: impl FnMut(io::Result<Vec<u8>>) -> bool,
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
        let mut read = buffer.get(..count).unwrap_or_default();
        while let Some(end) = memchr::memchr_iter(b'\n', read).take(CHUNK_LINES).last() {
            let (lines, tail) = read.split_at(end + 1);
            pending.extend_from_slice(lines);
            read = tail;
            next_check = FIRST_CHECK;
            if !deliver(Ok(std::mem::take(&mut pending))) {
                return;
            }
        }
        pending.extend_from_slice(read);
    };
    deliver(last);
}

/// The lines of a chunk: they end with a line feed, a carriage return, or both.
pub(super) fn split(chunk: &[u8]) -> impl Iterator<Item = &[u8]> {
    let mut rest = chunk;
    std::iter::from_fn(move || {
        if rest.is_empty() {
            return None;
        }
        let Some(end) = memchr::memchr2(b'\n', b'\r', rest) else {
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

    fn chunks(input: impl Read + Send + 'static, is_hopeless: fn(&str) -> bool) -> Vec<Vec<u8>> {
        let mut chunks = Vec::new();
        read(Box::new(input), None, is_hopeless, |chunk| {
            chunks.push(chunk.expect("readable"));
            true
        });
        chunks
    }

    #[test]
    fn an_endless_array_is_not_read_to_its_end() {
        let chunks = chunks(io::repeat(b'['), super::super::json::is_hopeless);
        assert!(chunks[0].len() < 2 * FIRST_CHECK);
    }

    #[test]
    fn a_chunk_has_a_limited_number_of_lines() {
        let input = io::repeat(b'\n').take(10_000);
        assert_eq!(
            Vec::from_iter(chunks(input, |_| false).iter().map(Vec::len)),
            [4096, 4096, 1808]
        );
    }

    #[test]
    fn chunks_hold_whole_lines() {
        let input = (&b"one\n"[..]).chain(&b"two\nth"[..]).chain(&b"ree"[..]);
        assert_eq!(
            chunks(input, |_| false),
            [&b"one\n"[..], b"two\n", b"three"]
        );
    }
}
