//! The processor time of a connection's recent requests. It predicts expensive work that no handler announces.

use std::time::Duration;

use ottla_net::thread_time;
use ottla_protocol::ApiKey;
use ottla_types::effort::estimate;

/// The unexplained processor time from which a request counts as expensive.
const EXPENSIVE: Duration = Duration::from_millis(2);
/// The processor time that a byte of a request explains.
const NANOS_PER_BYTE: u64 = 4;
/// The processor time that the records of a fetch response explain.
const FETCH_ALLOWANCE: Duration = Duration::from_millis(20);
/// The number of measured calls at the start, and after a slow one. The others save two system calls.
const MEASURED_CALLS: u8 = 8;

/// The most expensive kind of request that a connection has sent lately.
#[derive(Debug, Default)]
pub(super) struct History {
    expensive: Option<(ApiKey, Duration)>,
    /// The number of calls since the last slow one.
    fast_calls: u8,
}

impl History {
    /// The expected work of a request, if it is expensive.
    pub(super) fn expected(&self, frame: &[u8]) -> Option<Duration> {
        let (key, work) = self.expensive?;
        (key_of(frame) == Some(key)).then_some(work)
    }

    /// The thread's processor time, if the next call is measured.
    pub(super) fn begin(&self) -> Option<Duration> {
        (self.fast_calls < MEASURED_CALLS).then(thread_time)
    }

    /// Notes a call that has lasted `took`, waits included. `began` is the result of [`Self::begin`].
    pub(super) fn end(&mut self, frame: &[u8], began: Option<Duration>, took: Duration) {
        if took >= EXPENSIVE {
            self.fast_calls = 0;
            if let Some(began) = began {
                self.note(frame, thread_time().saturating_sub(began));
            }
        } else {
            self.fast_calls = self.fast_calls.saturating_add(1);
            if self.expensive.is_some() {
                self.note(frame, Duration::ZERO);
            }
        }
    }

    fn note(&mut self, frame: &[u8], used: Duration) {
        let Some(key) = key_of(frame) else { return };
        let work = used.saturating_sub(match key {
            ApiKey::FETCH | ApiKey::SHARE_FETCH => FETCH_ALLOWANCE,
            _ => estimate(frame.len(), NANOS_PER_BYTE),
        });
        let next = match self.expensive {
            Some((former, most)) if former == key => (key, work.max(most / 4)),
            Some((former, most)) if work < EXPENSIVE => (former, most),
            _ => (key, work),
        };
        self.expensive = (next.1 >= EXPENSIVE).then_some(next);
    }
}

fn key_of(frame: &[u8]) -> Option<ApiKey> {
    frame
        .first_chunk()
        .map(|key| ApiKey(i16::from_be_bytes(*key)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_expensive_request_marks_its_own_kind_until_cheap_ones_follow() {
        let (mut history, metadata, heartbeat) = (History::default(), [0, 3], [0, 12]);
        history.note(&metadata, EXPENSIVE * 5);
        history.end(&heartbeat, None, Duration::ZERO);
        assert_eq!(history.expected(&heartbeat), None);
        for _ in 0..2 {
            assert!(history.expected(&metadata).is_some());
            history.end(&metadata, None, Duration::ZERO);
        }
        assert_eq!(history.expected(&metadata), None);
    }

    #[test]
    fn ordinary_produce_requests_are_neither_marked_nor_measured() {
        let (mut history, produce) = (History::default(), vec![0; 1 << 20]);
        history.note(&produce, EXPENSIVE * 2);
        assert_eq!(history.expected(&produce), None);
        (0..MEASURED_CALLS).for_each(|_| history.end(&produce, None, Duration::ZERO));
        assert_eq!(history.begin(), None);
    }
}
