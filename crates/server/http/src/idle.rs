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

use crate::{progress::Progress, receipt::Delivery};

/// Fails a pending read or write once no byte has moved in either direction for the timeout. Reports blocked writes,
/// flushes and the end of the stream to the connection's [`Progress`].
pub(crate) struct IdleLimit<S> {
    stream: S,
    timeout: Duration,
    timer: Pin<Box<Sleep>>,
    progress: Progress,
    pub(crate) is_tls: bool,
    is_shut_down: bool,
}

impl<S> IdleLimit<S> {
    pub(crate) fn new(stream: S, timeout: Duration, progress: Progress) -> Self {
        Self {
            stream,
            timeout,
            timer: Box::pin(sleep(timeout)),
            progress,
            is_tls: false,
            is_shut_down: false,
        }
    }

    fn failed(&self, error: &io::Error) {
        use io::ErrorKind::{BrokenPipe, ConnectionReset, UnexpectedEof};
        match error.kind() {
            ConnectionReset | BrokenPipe => self.progress.end_receipt(Delivery::Reset),
            // Many clients close a TLS connection without its closing message.
            UnexpectedEof => self.progress.closed(),
            _ => {}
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
        let room = buffer.remaining();
        let poll = Pin::new(&mut self.stream).poll_read(cx, buffer);
        match &poll {
            Poll::Ready(Ok(())) if room > 0 && buffer.remaining() == room => self.progress.closed(),
            Poll::Ready(Err(error)) => self.failed(error),
            _ => {}
        }
        self.transferred(cx, poll)
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncWrite for IdleLimit<S> {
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
        if matches!(poll, Poll::Ready(Ok(()))) {
            self.progress.flushed();
        }
        self.progress.set_sending(poll.is_pending());
        self.limited(cx, poll)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut result = Ok(());
        if !self.is_shut_down {
            let poll = Pin::new(&mut self.stream).poll_shutdown(cx);
            self.progress.set_sending(poll.is_pending());
            result = ready!(self.limited(cx, poll));
            self.is_shut_down = true;
        }
        // After `Connection: close`, only a further read shows whether the peer resets the connection. With TLS, a peer that has the
        // whole response does so too, if it leaves the closing message unread.
        if !self.is_tls && self.progress.has_receipt() {
            ready!(self.poll_read(cx, &mut ReadBuf::new(&mut [0])))?;
        }
        Poll::Ready(result)
    }
}
