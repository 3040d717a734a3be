//! The operations of a socket that sending answers needs.

use std::{
    io::{self, IoSlice},
    task::{Context, Poll},
};

use ottla_wire::FileRange;
use tokio::net::TcpStream;

use crate::platform;

/// A byte stream to a peer.
pub(crate) trait Socket {
    /// Writes as much of the parts as the system accepts in one call. With `more`, further bytes follow at
    /// once, so that the system may delay an incomplete packet.
    fn poll_write(
        &mut self,
        cx: &mut Context<'_>,
        parts: &[IoSlice<'_>],
        more: bool,
    ) -> Poll<io::Result<usize>>;

    /// Sends as much from the beginning of the range as the system accepts in one call, without copying it
    /// into the process (`sendfile`). 0 if the file ends before the range; `None` if that is not possible, so
    /// that the bytes have to be read and written.
    fn poll_send(
        &mut self,
        cx: &mut Context<'_>,
        range: &FileRange,
    ) -> Poll<io::Result<Option<usize>>>;
}

impl Socket for TcpStream {
    fn poll_write(
        &mut self,
        cx: &mut Context<'_>,
        parts: &[IoSlice<'_>],
        more: bool,
    ) -> Poll<io::Result<usize>> {
        if more {
            platform::poll_write_more(self, cx, parts)
        } else {
            gathered(self, cx, parts)
        }
    }

    fn poll_send(
        &mut self,
        cx: &mut Context<'_>,
        range: &FileRange,
    ) -> Poll<io::Result<Option<usize>>> {
        platform::poll_send_file(self, cx, range)
    }
}

/// Writes the parts in one call. For a single part, as most answers are, `write` costs less than `writev`.
fn gathered(
    stream: &mut TcpStream,
    cx: &mut Context<'_>,
    parts: &[IoSlice<'_>],
) -> Poll<io::Result<usize>> {
    use std::pin::Pin;
    use tokio::io::AsyncWrite;

    match parts {
        [part] => Pin::new(stream).poll_write(cx, part),
        parts => Pin::new(stream).poll_write_vectored(cx, parts),
    }
}
