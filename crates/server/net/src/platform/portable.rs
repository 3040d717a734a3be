//! The implementation for any Unix system. File ranges are copied, and every slow call counts as waiting for a disk.

use std::{
    io::{self, IoSlice},
    os::fd::OwnedFd,
    pin::Pin,
    task::{Context, Poll},
    time::Duration,
};

use ottla_wire::FileRange;
use tokio::{io::AsyncWrite as _, net::TcpStream};

/// Whether `bind` succeeds although another socket listens on an overlapping address.
pub(crate) const BIND_OVERLOOKS_LISTENERS: bool = true;

/// Writes the parts in one call.
pub(crate) fn poll_write_more(
    stream: &mut TcpStream,
    cx: &mut Context<'_>,
    parts: &[IoSlice<'_>],
) -> Poll<io::Result<usize>> {
    Pin::new(stream).poll_write_vectored(cx, parts)
}

/// Returns `None`, so that the caller copies the range.
pub(crate) fn poll_send_file(
    _stream: &TcpStream,
    _cx: &mut Context<'_>,
    _range: &FileRange,
) -> Poll<io::Result<Option<usize>>> {
    Poll::Ready(Ok(None))
}

pub(crate) fn own_thread() -> String {
    String::new()
}

pub(crate) fn thread_state(_thread: &str) -> Option<char> {
    None
}

pub(crate) fn thread_ticks(_thread: &str) -> Option<u64> {
    None
}

pub(crate) fn has_free_processor() -> bool {
    true
}

pub(crate) fn new_timer() -> io::Result<OwnedFd> {
    Err(io::ErrorKind::Unsupported.into())
}

pub(crate) fn set_timer(_timer: &OwnedFd, _delay: Duration) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}
