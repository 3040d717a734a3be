//! Passes a connection's requests to the service, resumes the parked ones, and queues their answers in order.

use ottla_types::Mono;
use ottla_wire::Frame;

use super::{Connection, Intake, flow::Turn, report_refused};
use crate::{
    inbox::Head,
    request_queue::State,
    service::{Order, Reply, Resume, Service},
    timeline::Started,
    wakers,
};

impl<S: Service> Connection<S> {
    /// Starts the received requests that may start now.
    pub(super) fn start_requests(&mut self, turn: &mut Turn) {
        let mut replies = Vec::new();
        while !turn.is_over() && self.may_start_head() {
            match self.inbox.head() {
                Head::Frame(_) => self.start(turn, &mut replies),
                Head::Refused(length) => {
                    report_refused(self.context.peer(), length);
                    self.service.frame_refused(&self.context);
                    self.intake = Intake::Closed;
                }
                Head::Partial => break,
            }
        }
        if self.intake == Intake::Closed {
            self.inbox.clear();
        }
    }

    /// Passes the first frame of the inbox to the service, with the frames that may start together
    /// with it.
    fn start(&mut self, turn: &mut Turn, replies: &mut Vec<Reply<S::Parked>>) {
        let count = self.startable(turn);
        let (id, first) = (self.registration.id(), self.queue.next_sequence());
        let tokens = (first..).map(|sequence| wakers::token(id, sequence));
        let requests = tokens.zip(self.inbox.frames()).take(count);
        let called_at = self.service.now();
        self.workers.call(|| {
            self.service
                .handle_each(&mut self.context, requests, replies);
        });
        let returned_at = self.service.now();
        turn.time += returned_at.since(called_at);
        let times = self.timeline.called(called_at, returned_at);
        for reply in replies.drain(..) {
            let Head::Frame(length) = self.inbox.head() else {
                break;
            };
            turn.add(length);
            // The order matters only for a request that waits.
            let order = match reply {
                Reply::Parked { .. } => self.service.order(self.inbox.frame(length)),
                _ => Order::Pipelined,
            };
            let class = self
                .service
                .classify(&self.context, self.inbox.frame(length));
            self.inbox.consume(length);
            self.timeline.count_request(length);
            self.started(reply, length, order, times.of_class(class));
        }
        self.apply_controls();
    }

    /// Queues the reply to a started request, behind those of the requests before it.
    fn started(&mut self, reply: Reply<S::Parked>, length: usize, order: Order, times: Started) {
        if let Reply::Parked {
            parked,
            deadline,
            holds_others,
        } = reply
        {
            let state = State::Parked {
                parked,
                deadline,
                holds_others,
            };
            self.queue.push(state, length, order);
            self.timeline.enqueue(times);
            return;
        }
        let (answer, intake) = conclude(reply, self.intake);
        self.intake = intake;
        if self.queue.is_empty() {
            self.queue.skip();
            self.answer(answer, Some(times));
        } else {
            self.queue.push(State::Answered(answer), length, order);
            self.timeline.enqueue(times);
        }
    }

    /// Queues the answer to the oldest request for sending, if it has one.
    fn answer(&mut self, answer: Option<Frame>, times: Option<Started>) {
        let due = match answer {
            Some(frame) => {
                let before = self.answers.unsent();
                self.answers.push(frame);
                let bytes = self.answers.unsent() - before;
                times.and_then(|times| self.timeline.answered(times, bytes))
            }
            None if self.intake == Intake::Closed => None,
            None => times.and_then(|times| self.timeline.ended_unanswered(times)),
        };
        if let Some(times) = due {
            self.service.completed(&self.context, &times);
        }
    }

    /// Passes a parked request back to the service, which resumes it.
    fn resume(&mut self, index: usize, parked: S::Parked, cause: Resume, now: Mono) {
        let sequence = self.queue.sequence(index);
        self.context
            .set_token(wakers::token(self.registration.id(), sequence));
        self.active_at = now;
        let reply = self
            .workers
            .call(|| self.service.resume(&mut self.context, parked, cause));
        self.timeline.resumed(index, self.service.now());
        self.apply_controls();
        let state = match reply {
            Reply::Parked {
                parked,
                deadline,
                holds_others,
            } => State::Parked {
                parked,
                deadline,
                holds_others,
            },
            reply => {
                if matches!(reply, Reply::Last(_) | Reply::Close) {
                    self.queue.cut_behind(index, &mut self.abandoned);
                }
                let (answer, intake) = conclude(reply, self.intake);
                self.intake = intake;
                State::Answered(answer)
            }
        };
        self.queue.put(index, state);
        while let Some(answer) = self.queue.pop_answered() {
            let times = self.timeline.dequeue();
            self.answer(answer, times);
        }
    }

    pub(super) fn resume_woken(&mut self, now: Mono) {
        let mut woken = std::mem::take(&mut self.woken);
        for token in woken.drain(..) {
            if let Some((index, parked)) = self.queue.take_woken(token) {
                self.resume(index, parked, Resume::Woken, now);
            }
        }
        self.woken = woken;
    }

    /// Resumes the requests whose deadline has passed, each once.
    pub(super) fn resume_expired(&mut self, now: Mono) {
        for _ in 0..self.queue.len() {
            let Some((index, parked)) = self.queue.take_expired(now) else {
                break;
            };
            self.resume(index, parked, Resume::Expired, now);
        }
    }

    /// When the server stops: accepts no more requests, and resumes the parked ones with
    /// [`Resume::Stopping`].
    pub(super) fn notice_stop(&mut self, now: Mono) {
        if self.stop_noticed || !self.registration.mailbox().is_stopping() {
            return;
        }
        self.stop_noticed = true;
        self.intake = Intake::Closed;
        self.inbox.clear();
        for sequence in self.queue.sequence(0)..self.queue.next_sequence() {
            if let Some((index, parked)) = self.queue.take_sequence(sequence) {
                self.resume(index, parked, Resume::Stopping, now);
            }
        }
    }
}

/// The answer in a reply that ends its request, and what the connection takes in after it.
fn conclude<P>(reply: Reply<P>, intake: Intake) -> (Option<Frame>, Intake) {
    match reply {
        Reply::Ready(frame) => (Some(frame), intake),
        Reply::Last(frame) => (Some(frame), Intake::Closed),
        Reply::Close => (None, Intake::Closed),
        Reply::NoReply | Reply::Parked { .. } => (None, intake),
    }
}
