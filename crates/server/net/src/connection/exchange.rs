//! Moves bytes between a connection's socket and its buffers.

use std::{
    io,
    task::{Context, Poll, ready},
};

use bytes::BufMut;
use ottla_types::Mono;

use super::{Connection, Intake, flow::Turn};
use crate::{inbox::Head, service::Service};

/// Bytes that a connection sends before others of the same worker get their turn. Matters only if the peer
/// reads as fast as files are sent.
const SENT_AT_ONCE: usize = 4 * 1024 * 1024;

/// The state of a connection after [`Connection::exchange`].
pub(super) enum Exchange {
    /// The connection waits for the peer, for the buffer pool, or for a parked request.
    Waiting,
    /// The connection has more to do, but others of the same worker come first.
    TurnOver,
    /// All answers were sent, and no further request will come.
    Complete,
}

impl<S: Service> Connection<S> {
    /// Reads, starts requests and sends answers, until it has to wait for the peer or for an answer.
    pub(super) fn exchange(&mut self, now: Mono, cx: &mut Context<'_>) -> io::Result<Exchange> {
        let mut turn = Turn::default();
        self.starved = false;
        loop {
            self.start_requests(&mut turn);
            let has_sent = self.send(cx)?;
            if has_sent {
                self.active_at = now;
            }
            let held = self.answers.memory() + self.stream.unsent_memory();
            self.memory.update(now, held, has_sent);
            self.is_memory_full = self.memory.is_full();
            if self.is_complete() {
                return Ok(Exchange::Complete);
            }
            if self.may_start_head() {
                if turn.is_over() {
                    return Ok(Exchange::TurnOver);
                }
                continue;
            }
            if !self.wants_bytes() {
                break;
            }
            match self.poll_read(cx) {
                Poll::Ready(Ok(0)) => self.intake = Intake::Buffered,
                Poll::Ready(Ok(_)) => self.active_at = now,
                Poll::Ready(Err(error)) => return Err(error),
                Poll::Pending => break,
            }
        }
        self.timeline
            .set_waiting_requests(self.inbox.frames().count());
        self.inbox.settle();
        Ok(Exchange::Waiting)
    }

    /// Sends as much as the socket accepts. Returns whether that was anything.
    fn send(&mut self, cx: &mut Context<'_>) -> io::Result<bool> {
        let mut sent = 0;
        while !self.answers.is_empty() {
            if sent >= SENT_AT_ONCE {
                // Sending continues after other connections of the same worker had their turn.
                cx.waker().wake_by_ref();
                break;
            }
            let written = if self.stream.may_read_file(&self.answers) {
                self.workers
                    .call(|| self.stream.poll_write(cx, &mut self.answers))
            } else {
                self.stream.poll_write(cx, &mut self.answers)
            };
            match written {
                Poll::Ready(Ok(0)) => return Err(io::ErrorKind::WriteZero.into()),
                Poll::Ready(Ok(bytes)) => sent += bytes,
                Poll::Ready(Err(error)) => return Err(error),
                Poll::Pending => break,
            }
        }
        if sent > 0 {
            let report = |times: &_| self.service.completed(&self.context, times);
            self.timeline.sent(sent, self.service.now(), report);
        }
        Ok(sent > 0)
    }

    fn poll_read(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<usize>> {
        // Checked first, so that a buffer is taken only when there are bytes to read.
        ready!(self.stream.poll_read_ready(cx))?;
        let Some((buffer, room)) = self.inbox.room(cx.waker()) else {
            self.starved = true;
            return Poll::Pending;
        };
        self.stream.poll_read(cx, &mut buffer.limit(room))
    }

    /// Whether the only request waits for records, and its peer has gone. It would keep the connection open for its whole wait.
    fn is_wait_abandoned(&self) -> bool {
        let is_fetch = |parked| self.service.may_delay_parked(parked);
        self.intake == Intake::Buffered && self.queue.first_parked().is_some_and(is_fetch)
    }

    /// Whether all requests are answered or abandoned, and no further one will come.
    fn is_complete(&self) -> bool {
        let nothing_to_start = match self.intake {
            Intake::Open => false,
            Intake::Buffered => self.inbox.head() == Head::Partial,
            Intake::Closed => true,
        };
        nothing_to_start
            && (self.queue.is_empty() || self.is_wait_abandoned())
            && self.answers.is_empty()
    }
}
