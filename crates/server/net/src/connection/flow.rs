//! Flow control: when a connection may read more bytes, and start further requests.

use std::time::Duration;

use super::{Connection, Intake};
use crate::{
    inbox::Head,
    service::{Order, Service},
};

/// Frames, bytes and time in calls that a connection gets before others of the same worker get their turn.
const TURN_FRAMES: usize = 32;
const TURN_BYTES: usize = 256 * 1024;
const TURN_TIME: Duration = Duration::from_millis(2);

/// Frames and bytes that a connection has handled since its task was last scheduled.
#[derive(Debug, Default)]
pub(super) struct Turn {
    frames: usize,
    bytes: usize,
    pub(super) time: Duration,
}

impl Turn {
    pub(super) fn add(&mut self, bytes: usize) {
        self.frames += 1;
        self.bytes += bytes;
    }

    pub(super) fn is_over(&self) -> bool {
        self.frames >= TURN_FRAMES || self.bytes >= TURN_BYTES || self.time >= TURN_TIME
    }
}

impl<S: Service> Connection<S> {
    /// Whether the parked request must not be resumed until there is memory for its answer.
    pub(super) fn is_parked_delayed(&self) -> bool {
        let may_delay = |parked| self.service.may_delay_parked(parked);
        self.is_memory_full && self.queue.first_parked().is_some_and(may_delay)
    }

    /// Whether a request must not start until there is memory for its answer.
    pub(super) fn is_delayed(&self, frame: &[u8]) -> bool {
        self.is_memory_full
            && (!self.answers.is_empty() || self.service.may_delay(&self.context, frame))
    }

    /// Whether the first frame of the inbox can be started, or refused, now.
    pub(super) fn may_start_head(&self) -> bool {
        if self.intake == Intake::Closed || self.has_unsent_backlog() || self.is_muted() {
            return false;
        }
        match self.inbox.head() {
            Head::Frame(length) if self.is_delayed(self.inbox.frame(length)) => false,
            Head::Frame(length) => {
                let frame = self.inbox.frame(length);
                self.queue.is_empty()
                    || self.queue.admits_more()
                        && self.is_pipelined(frame)
                        && self.queue.len() < self.limits.pipelined_requests
                        && self.fits_beside_waiting(length)
            }
            Head::Refused(_) => true,
            Head::Partial => false,
        }
    }

    /// Whether the peer must read answers before more of its requests are read or started.
    fn has_unsent_backlog(&self) -> bool {
        let allowed = if self.needs_login() {
            0
        } else {
            self.limits.unsent_bytes
        };
        self.answers.unsent() > allowed
    }

    fn is_pipelined(&self, frame: &[u8]) -> bool {
        !self.needs_login() && self.service.order(frame) == Order::Pipelined
    }

    fn needs_login(&self) -> bool {
        self.context.login_bytes().is_some()
    }

    pub(super) fn is_muted(&self) -> bool {
        self.context.muted_until().is_some()
    }

    fn fits_beside_waiting(&self, bytes: usize) -> bool {
        self.queue.is_empty()
            || self.queue.bytes().saturating_add(bytes) <= self.limits.pipelined_bytes
    }

    /// How many frames may be started in one call of the service: the first one, and those after it that may
    /// start even if the first has to wait.
    pub(super) fn startable(&self, turn: &Turn) -> usize {
        let mut frames = self.inbox.frames();
        let Some(head) = frames.next() else {
            return 0;
        };
        let room = self
            .limits
            .pipelined_requests
            .saturating_sub(self.queue.len());
        let room = room.min(TURN_FRAMES.saturating_sub(turn.frames));
        let (mut count, mut bytes) = (1, head.len());
        while count < room
            && let Some(next) = frames.next()
            && turn.bytes + bytes < TURN_BYTES
            && self.queue.bytes() + bytes + next.len() <= self.limits.pipelined_bytes
            && self.is_pipelined(head)
            && self.is_pipelined(next)
        {
            count += 1;
            bytes += next.len();
        }
        count
    }

    /// Whether to read more: there is no whole frame in the inbox, and the limits allow the next one.
    pub(super) fn wants_bytes(&self) -> bool {
        self.intake == Intake::Open
            && !self.is_muted()
            && self.inbox.head() == Head::Partial
            && !self.has_unsent_backlog()
            && self.fits_beside_waiting(self.inbox.needed())
    }
}
