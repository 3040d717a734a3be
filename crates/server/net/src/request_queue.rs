//! The started requests of one connection whose answers are not sent yet, in order.

use std::collections::VecDeque;

use ottla_types::{Mono, RequestToken};
use ottla_wire::Frame;

use crate::{service::Order, wakers};

/// The first request that has no answer yet, and all that were started after it.
///
/// R1  between calls of the connection, the first request has no answer: answered requests at the front are
///     removed
/// R2  there is more than one request only if all are [`Order::Pipelined`]
/// R3  only the last request may hold up others, since none starts behind it
#[derive(Debug)]
pub(crate) struct RequestQueue<P> {
    requests: VecDeque<Started<P>>,
    /// Sequence number of the front, or of the next request.
    first: u64,
    bytes: usize,
    order: Order,
}

/// State of a started request.
#[derive(Debug)]
pub(crate) enum State<P> {
    /// It waits.
    Parked {
        parked: P,
        deadline: Option<Mono>,
        holds_others: bool,
    },
    /// The service is resuming it.
    Resuming,
    /// It is answered, or has no answer.
    Answered(Option<Frame>),
}

#[derive(Debug)]
struct Started<P> {
    state: State<P>,
    bytes: usize,
}

impl<P> RequestQueue<P> {
    pub(crate) fn new() -> Self {
        Self {
            requests: VecDeque::new(),
            first: 0,
            bytes: 0,
            order: Order::InTurn,
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.requests.is_empty()
    }

    /// Number of requests.
    pub(crate) fn len(&self) -> usize {
        self.requests.len()
    }

    /// Total size of their frames.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Whether further pipelined requests may start.
    pub(crate) fn admits_more(&self) -> bool {
        let last = self.requests.back().map(|request| &request.state);
        let holds_others = matches!(
            last,
            Some(State::Parked {
                holds_others: true,
                ..
            })
        );
        self.order == Order::Pipelined && !holds_others
    }

    /// The first request, if it is parked.
    pub(crate) fn first_parked(&self) -> Option<&P> {
        match &self.requests.front()?.state {
            State::Parked { parked, .. } => Some(parked),
            State::Resuming | State::Answered(_) => None,
        }
    }

    /// Sequence number of the request that starts next.
    pub(crate) fn next_sequence(&self) -> u64 {
        self.first + self.requests.len() as u64
    }

    /// Sequence number of the request at `index`.
    pub(crate) fn sequence(&self, index: usize) -> u64 {
        self.first + index as u64
    }

    /// Counts a request that was answered at once while no other one waited.
    pub(crate) fn skip(&mut self) {
        debug_assert!(self.requests.is_empty(), "an earlier request waits");
        self.first += 1;
    }

    /// Adds the request that was started last.
    pub(crate) fn push(&mut self, state: State<P>, bytes: usize, order: Order) {
        if self.requests.is_empty() {
            self.order = order;
        }
        debug_assert!(self.requests.is_empty() || order == Order::Pipelined);
        self.bytes += bytes;
        self.requests.push_back(Started { state, bytes });
    }

    /// Takes the parked request of this token out, if there is one.
    pub(crate) fn take_woken(&mut self, token: RequestToken) -> Option<(usize, P)> {
        let distance = wakers::sequence_distance(self.first, token);
        let index = usize::try_from(distance).ok()?;
        self.take(index)
    }

    /// Takes a parked request out whose deadline has passed.
    pub(crate) fn take_expired(&mut self, now: Mono) -> Option<(usize, P)> {
        let passed =
            |request: &Started<P>| request.deadline().is_some_and(|deadline| deadline <= now);
        let index = self.requests.iter().position(passed)?;
        self.take(index)
    }

    /// Takes the parked request of this sequence number out, if there is one.
    pub(crate) fn take_sequence(&mut self, sequence: u64) -> Option<(usize, P)> {
        let index = usize::try_from(sequence.checked_sub(self.first)?).ok()?;
        self.take(index)
    }

    /// Takes the parked request at `index` out, if one is there.
    fn take(&mut self, index: usize) -> Option<(usize, P)> {
        let request = self.requests.get_mut(index)?;
        if !matches!(request.state, State::Parked { .. }) {
            return None;
        }
        match std::mem::replace(&mut request.state, State::Resuming) {
            State::Parked { parked, .. } => Some((index, parked)),
            State::Resuming | State::Answered(_) => None,
        }
    }

    /// Sets the state of the request at `index`, after the service has resumed it.
    pub(crate) fn put(&mut self, index: usize, state: State<P>) {
        self.requests[index].state = state;
    }

    /// Drops the requests after `index`; parked ones move to `abandoned`.
    pub(crate) fn cut_behind(&mut self, index: usize, abandoned: &mut Vec<P>) {
        while self.requests.len() > index + 1 {
            if let Some(request) = self.requests.pop_back() {
                self.bytes -= request.bytes;
                abandoned.extend(request.into_parked());
            }
        }
    }

    /// Removes the first request if it is answered, and returns its answer, if it has one.
    pub(crate) fn pop_answered(&mut self) -> Option<Option<Frame>> {
        if !matches!(self.requests.front()?.state, State::Answered(_)) {
            return None;
        }
        let request = self.requests.pop_front()?;
        self.first += 1;
        self.bytes -= request.bytes;
        if self.requests.is_empty() && self.requests.capacity() > KEPT {
            self.requests = VecDeque::new();
        }
        match request.state {
            State::Answered(answer) => Some(answer),
            State::Parked { .. } | State::Resuming => None,
        }
    }

    /// Removes all requests, and returns the parked ones.
    pub(crate) fn drain_parked(&mut self) -> impl Iterator<Item = P> {
        self.requests.drain(..).filter_map(Started::into_parked)
    }

    /// The earliest deadline of a parked request.
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.requests.iter().filter_map(Started::deadline).min()
    }
}

impl<P> Started<P> {
    fn deadline(&self) -> Option<Mono> {
        match self.state {
            State::Parked { deadline, .. } => deadline,
            State::Resuming | State::Answered(_) => None,
        }
    }

    fn into_parked(self) -> Option<P> {
        match self.state {
            State::Parked { parked, .. } => Some(parked),
            State::Resuming | State::Answered(_) => None,
        }
    }
}

/// Capacity of the queue that an idle connection keeps.
const KEPT: usize = 4;

#[cfg(test)]
mod tests {
    use super::*;

    fn parked(name: char, deadline: Option<u64>) -> State<char> {
        State::Parked {
            parked: name,
            deadline: deadline.map(Mono),
            holds_others: false,
        }
    }

    fn answer(byte: u8) -> Option<Frame> {
        Some(Frame::from(vec![byte]))
    }

    #[test]
    fn answers_leave_from_the_front_only() {
        let mut queue = RequestQueue::new();
        queue.skip();
        queue.push(parked('a', Some(9)), 10, Order::Pipelined);
        queue.push(State::Answered(answer(2)), 20, Order::Pipelined);
        queue.push(parked('c', Some(5)), 30, Order::Pipelined);
        assert_eq!((queue.next_sequence(), queue.bytes()), (4, 60));
        assert_eq!(queue.next_deadline(), Some(Mono(5)));
        assert_eq!(queue.pop_answered(), None);

        assert_eq!(queue.take_expired(Mono(4)), None);
        assert_eq!(queue.take_expired(Mono(5)), Some((2, 'c')));
        queue.put(2, State::Answered(None));
        assert_eq!(queue.pop_answered(), None);

        assert_eq!(queue.take_woken(wakers::token(7, 1)), Some((0, 'a')));
        queue.put(0, State::Answered(answer(1)));
        assert_eq!(queue.pop_answered(), Some(answer(1)));
        assert_eq!(queue.pop_answered(), Some(answer(2)));
        assert_eq!(queue.pop_answered(), Some(None));
        assert_eq!((queue.pop_answered(), queue.bytes()), (None, 0));
        assert_eq!(queue.next_sequence(), 4);
    }

    #[test]
    fn only_what_waits_can_be_woken() {
        let mut queue = RequestQueue::new();
        for _ in 0..5 {
            queue.skip();
        }
        queue.push(parked('a', None), 1, Order::Pipelined);
        queue.push(State::Answered(None), 1, Order::Pipelined);
        for stale in [0, 4, 6, 7, 1000] {
            assert_eq!(queue.take_woken(wakers::token(7, stale)), None, "{stale}");
        }
        assert_eq!(queue.take_woken(wakers::token(7, 5)), Some((0, 'a')));
        assert_eq!(queue.take_woken(wakers::token(7, 5)), None);
    }

    #[test]
    fn cutting_gives_back_what_waits() {
        let mut queue = RequestQueue::new();
        queue.push(parked('a', None), 1, Order::Pipelined);
        queue.push(parked('b', None), 1, Order::Pipelined);
        queue.push(State::Answered(None), 1, Order::Pipelined);
        queue.push(parked('d', None), 1, Order::Pipelined);
        let mut abandoned = Vec::new();
        queue.cut_behind(0, &mut abandoned);
        assert_eq!(
            (queue.len(), queue.bytes(), abandoned),
            (1, 1, vec!['d', 'b'])
        );
    }
}
