//! Measures the stages of a connection's requests, and the connection's activity.
//!
//! Requests that are handled together have the same times, and are reported together: the clock is read once for
//! each call of the service and for each burst of writes, not for each request.

use std::{collections::VecDeque, time::Duration};

use ottla_types::Mono;

/// The times of one or more requests of the same class, for [`Service::completed`](crate::Service::completed).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RequestTimes {
    /// The result of [`Service::classify`](crate::Service::classify).
    pub class: u32,
    /// The number of requests that have these times.
    pub count: u32,
    /// From the moment that the connection turned to the request until the service was called. Includes the last read.
    pub queue: Duration,
    /// In calls of the service.
    pub local: Duration,
    /// Parked.
    pub remote: Duration,
    /// From the last call of the service until the write of the response's first byte began.
    pub response_queue: Duration,
    /// From then until the socket accepted the last byte.
    pub send: Duration,
}

/// The work of a connection in one wake-up, for [`Service::active`](crate::Service::active).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Activity {
    /// The time since the previous wake-up ended.
    pub waited: Duration,
    /// The time for reading requests and writing responses.
    pub io: Duration,
    /// Requests that were started.
    pub requests: u64,
    /// Their bytes, without length prefixes.
    pub request_bytes: u64,
    /// Those of them that were started before all earlier ones were answered.
    pub pipelined: u64,
    /// Responses that were sent completely.
    pub responses: u64,
    /// Complete frames that cannot be started yet.
    pub waiting_requests: usize,
    /// Responses that are ready, and not sent completely.
    pub waiting_responses: usize,
}

/// The times of a request that was started.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Started {
    class: u32,
    /// When the connection turned to it.
    turn_at: Mono,
    called_at: Mono,
    /// When the last call of the service returned.
    returned_at: Mono,
    /// Nanoseconds in calls of the service.
    local: u64,
}

impl Started {
    pub(crate) const fn of_class(self, class: u32) -> Self {
        Self { class, ..self }
    }

    fn times(&self, count: u32, first_write: Mono, end: Mono) -> RequestTimes {
        let local = Duration::from_nanos(self.local);
        RequestTimes {
            class: self.class,
            count,
            queue: self.called_at.since(self.turn_at),
            local,
            remote: self.returned_at.since(self.called_at).saturating_sub(local),
            response_queue: first_write.since(self.returned_at),
            send: end.since(first_write),
        }
    }
}

/// Consecutive requests with equal times, whose responses are not sent yet.
#[derive(Debug)]
struct Run {
    started: Started,
    count: u32,
    unsent: usize,
    first_write: Option<Mono>,
}

/// The measurements of one connection.
#[derive(Debug)]
pub(crate) struct Timeline {
    /// The last reading of the clock.
    latest: Mono,
    /// The times of the requests in the connection's queue, in the same order.
    queued: VecDeque<Started>,
    sending: VecDeque<Run>,
    /// Unsent bytes before the first run, of requests that were reported early.
    untracked: usize,
    /// Requests without a response that are not reported yet.
    unanswered: Option<(Started, u32)>,
    activity: Activity,
}

impl Timeline {
    pub(crate) fn new(now: Mono) -> Self {
        Self {
            latest: now,
            queued: VecDeque::new(),
            sending: VecDeque::new(),
            untracked: 0,
            unanswered: None,
            activity: Activity::default(),
        }
    }

    /// The connection begins to look for work.
    pub(crate) fn woken(&mut self, now: Mono) {
        self.activity.waited += now.since(self.latest);
        self.latest = now;
    }

    /// The service was called with new requests. Returns their times, without a class.
    pub(crate) fn called(&mut self, called_at: Mono, returned_at: Mono) -> Started {
        let turn_at = std::mem::replace(&mut self.latest, returned_at);
        self.activity.io += called_at.since(turn_at);
        Started {
            class: 0,
            turn_at,
            called_at,
            returned_at,
            local: returned_at.0.saturating_sub(called_at.0),
        }
    }

    pub(crate) fn count_request(&mut self, bytes: usize) {
        self.activity.requests += 1;
        self.activity.request_bytes += bytes as u64;
        self.activity.pipelined += u64::from(
            !self.queued.is_empty() || !self.sending.is_empty() || self.unanswered.is_some(),
        );
    }

    /// A request was added to the connection's queue.
    pub(crate) fn enqueue(&mut self, started: Started) {
        self.queued.push_back(started);
    }

    /// The request at `index` of the queue was resumed, from the last reading of the clock until `now`.
    pub(crate) fn resumed(&mut self, index: usize, now: Mono) {
        let called_at = std::mem::replace(&mut self.latest, now);
        if let Some(started) = self.queued.get_mut(index) {
            started.local += now.0.saturating_sub(called_at.0);
            started.returned_at = now;
        }
    }

    /// Removes the first request of the queue.
    pub(crate) fn dequeue(&mut self) -> Option<Started> {
        let first = self.queued.pop_front();
        if self.queued.is_empty() {
            self.queued.shrink_to(KEPT);
        }
        first
    }

    /// A response of `bytes` was queued for sending. May return earlier requests, to be reported now.
    pub(crate) fn answered(&mut self, started: Started, bytes: usize) -> Option<RequestTimes> {
        if let Some(last) = self.sending.back_mut()
            && last.started == started
        {
            last.count += 1;
            last.unsent += bytes;
            return None;
        }
        self.sending.push_back(Run {
            started,
            count: 1,
            unsent: bytes,
            first_write: None,
        });
        if self.sending.len() <= MAX_RUNS {
            return None;
        }
        let oldest = self.sending.pop_front()?;
        self.untracked += oldest.unsent;
        Some(self.finish(&oldest, self.latest))
    }

    /// A request has ended without a response. May return earlier ones, to be reported now.
    pub(crate) fn ended_unanswered(&mut self, started: Started) -> Option<RequestTimes> {
        if let Some((last, count)) = &mut self.unanswered
            && *last == started
        {
            *count += 1;
            return None;
        }
        let earlier = self.take_unanswered();
        self.unanswered = Some((started, 1));
        earlier
    }

    pub(crate) fn take_unanswered(&mut self) -> Option<RequestTimes> {
        let (started, count) = self.unanswered.take()?;
        Some(started.times(count, started.returned_at, started.returned_at))
    }

    /// The socket has accepted `bytes`, from the last reading of the clock until `now`.
    pub(crate) fn sent(&mut self, bytes: usize, now: Mono, mut report: impl FnMut(&RequestTimes)) {
        let began = std::mem::replace(&mut self.latest, now);
        self.activity.io += now.since(began);
        let mut left = bytes.saturating_sub(self.untracked);
        self.untracked = self.untracked.saturating_sub(bytes);
        while left > 0
            && let Some(mut run) = self.sending.pop_front()
        {
            run.first_write.get_or_insert(began);
            if run.unsent > left {
                run.unsent -= left;
                self.sending.push_front(run);
                return;
            }
            left -= run.unsent;
            report(&self.finish(&run, now));
        }
        if self.sending.is_empty() {
            self.sending.shrink_to(KEPT);
        }
    }

    fn finish(&mut self, run: &Run, now: Mono) -> RequestTimes {
        self.activity.responses += u64::from(run.count);
        run.started
            .times(run.count, run.first_write.unwrap_or(now), now)
    }

    pub(crate) const fn set_waiting_requests(&mut self, count: usize) {
        self.activity.waiting_requests = count;
    }

    /// The activity since the last call.
    pub(crate) fn take_activity(&mut self) -> Activity {
        let waiting = self.sending.iter().map(|run| run.count as usize);
        Activity {
            waiting_responses: waiting.sum(),
            ..std::mem::take(&mut self.activity)
        }
    }
}

/// Bounds the memory for a peer that does not read: beyond this, the oldest requests are reported before their
/// responses are sent.
const MAX_RUNS: usize = 64;

/// Capacity of the queues that an idle connection keeps.
const KEPT: usize = 4;

#[cfg(test)]
mod tests {
    use super::*;

    fn sent(timeline: &mut Timeline, bytes: usize, now: u64) -> Vec<RequestTimes> {
        let mut reported = Vec::new();
        timeline.sent(bytes, Mono(now), |times| reported.push(*times));
        reported
    }

    #[test]
    fn the_stages_of_a_parked_request_add_up() {
        let mut timeline = Timeline::new(Mono(0));
        timeline.woken(Mono(100));
        let started = timeline.called(Mono(101), Mono(103)).of_class(7);
        timeline.enqueue(started);
        timeline.woken(Mono(150));
        timeline.resumed(0, Mono(154));
        let started = timeline.dequeue().unwrap();
        assert_eq!(timeline.answered(started, 10), None);
        assert_eq!(timeline.take_activity().waiting_responses, 1);
        timeline.woken(Mono(160));
        assert_eq!(sent(&mut timeline, 4, 161), []);
        timeline.woken(Mono(170));
        let nanos = Duration::from_nanos;
        let expected = RequestTimes {
            class: 7,
            count: 1,
            queue: nanos(1),
            local: nanos(6),
            remote: nanos(47),
            response_queue: nanos(6),
            send: nanos(12),
        };
        assert_eq!(sent(&mut timeline, 6, 172), [expected]);
    }

    #[test]
    fn every_request_is_reported_once_in_bounded_memory() {
        let mut timeline = Timeline::new(Mono(0));
        let mut reported = 0;
        for call in 0..1000 {
            let started = timeline.called(Mono(call), Mono(call + 1));
            for _ in 0..3 {
                let early = [
                    timeline.answered(started, 8),
                    timeline.ended_unanswered(started),
                ];
                reported += early.iter().flatten().map(|it| it.count).sum::<u32>();
            }
            assert!(timeline.sending.len() <= MAX_RUNS);
        }
        reported += timeline.take_unanswered().unwrap().count;
        reported += sent(&mut timeline, 23_999, 2000)
            .iter()
            .map(|it| it.count)
            .sum::<u32>();
        assert_eq!(reported, 5997);
        assert_eq!(sent(&mut timeline, 1, 2001)[0].count, 3);
    }
}
