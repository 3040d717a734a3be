//! A stream that fails when it makes no progress.

use std::{
    io,
    pin::Pin,
    task::{Context, Poll, ready},
    time::Duration,
};

use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    time::{Instant, Sleep, sleep},
};

use crate::progress::Progress;

/// Fails a pending read or write once no byte has moved in either direction for the timeout. Reports blocked writes
/// to the connection's [`Progress`].
pub(crate) struct IdleLimit<S> {
    stream: S,
    timeout: Duration,
    timer: Pin<Box<Sleep>>,
    progress: Progress,
}

impl<S> IdleLimit<S> {
    pub(crate) fn new(stream: S, timeout: Duration, progress: Progress) -> Self {
        Self {
            stream,
            timeout,
            timer: Box::pin(sleep(timeout)),
            progress,
        }
    }

    /// Restarts the timer if a transfer has completed, and otherwise waits for it.
    fn transferred<T>(
        &mut self,
        cx: &mut Context<'_>,
        poll: Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        if poll.is_ready()
            && let Some(deadline) = Instant::now().checked_add(self.timeout)
        {
            self.timer.as_mut().reset(deadline);
        }
        self.limited(cx, poll)
    }

    fn limited<T>(
        &mut self,
        cx: &mut Context<'_>,
        poll: Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        if poll.is_ready() {
            return poll;
        }
        ready!(self.timer.as_mut().poll(cx));
        Poll::Ready(Err(io::ErrorKind::TimedOut.into()))
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for IdleLimit<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let poll = Pin::new(&mut self.stream).poll_read(cx, buffer);
        self.transferred(cx, poll)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for IdleLimit<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let poll = Pin::new(&mut self.stream).poll_write(cx, bytes);
        self.progress.set_sending(poll.is_pending());
        self.transferred(cx, poll)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let poll = Pin::new(&mut self.stream).poll_flush(cx);
        self.progress.set_sending(poll.is_pending());
        self.limited(cx, poll)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let poll = Pin::new(&mut self.stream).poll_shutdown(cx);
        self.progress.set_sending(poll.is_pending());
        self.limited(cx, poll)
    }
}
