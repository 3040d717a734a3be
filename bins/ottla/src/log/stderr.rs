//! Writing to standard error without ever failing or waiting long.

use std::{
    fs::File,
    io::{self, Write},
    os::fd::AsFd,
    sync::{
        OnceLock,
        atomic::{AtomicU64, Ordering},
    },
};

use rustix::{
    event::{PollFd, PollFlags, Timespec, poll},
    io::retry_on_intr,
};

/// Lines that were lost since the last one that was written.
static LOST: AtomicU64 = AtomicU64::new(0);

/// The file that takes the lines in place of standard error.
static REPLACEMENT: OnceLock<File> = OnceLock::new();

/// Writes all later lines to `file`. Only the first call has an effect.
pub(super) fn replace_by(file: File) {
    REPLACEMENT.get_or_init(|| file);
}

/// How long a line waits for the reader of the log. Once a line was lost, the next ones do not wait.
const PATIENCE: Timespec = Timespec {
    tv_sec: 1,
    tv_nsec: 0,
};

/// Bytes that a pipe accepts without blocking once `poll` reports it as writable (`PIPE_BUF`).
const CHUNK: usize = 4096;

/// Writes a line to standard error, or gives up soon.
///
/// Any client can cause a log line. Therefore, if the disk is full, or the reader of the log has ended or
/// hangs, the line is lost and the server continues.
pub(super) fn write_line(line: &str) {
    let stream = io::stderr().lock();
    match REPLACEMENT.get() {
        Some(file) => write_to(file, line),
        None => write_to(stream, line),
    }
}

fn write_to(mut stream: impl Write + AsFd, line: &str) {
    let lost = LOST.load(Ordering::Relaxed);
    let patience = if lost == 0 {
        PATIENCE
    } else {
        Timespec::default()
    };
    let mut write = |bytes: &[u8]| {
        let mut chunks = bytes.chunks(CHUNK);
        chunks.all(|chunk| has_room(&stream, &patience) && stream.write_all(chunk).is_ok())
    };
    let notice = match lost {
        0 => String::new(),
        _ => format!("{lost} lines of the log are missing here\n"),
    };
    let is_written = write(notice.as_bytes()) && write(line.as_bytes());
    LOST.store(if is_written { 0 } else { lost + 1 }, Ordering::Relaxed);
}

/// Whether a write would not block, now or within `patience`.
fn has_room(stream: &impl AsFd, patience: &Timespec) -> bool {
    let mut streams = [PollFd::new(stream, PollFlags::OUT)];
    retry_on_intr(|| poll(&mut streams, Some(patience))).is_ok_and(|ready| ready > 0)
}
