//! The times at which a replica has appended its recent records. Their timestamps cannot tell, since producers choose them.

use std::{collections::VecDeque, time::Duration};

use ottla_storage::{Log, broker::StorageError};
use ottla_types::{ErrorCode, Mono, Offset};

use super::Partition;

/// The least time between two samples. Clients rely on it.
const STEP: Duration = Duration::from_secs(30);
/// The longest time for which a follower may be behind, and keep its samples.
const MAX_GAP: Duration = Duration::from_secs(120);
const MAX_SAMPLES: usize = 32;

/// Samples that appends take, so an idle partition has no timer and allocates nothing.
#[derive(Clone, Debug)]
pub(crate) struct Arrivals {
    /// The records before the first sample were in the log at this time.
    pub(crate) since: Mono,
    /// The time and the first offset of appends. The records up to the next sample arrived within [`STEP`].
    pub(crate) samples: VecDeque<(Mono, Offset)>,
}

impl Arrivals {
    pub(super) const fn new(since: Mono) -> Self {
        Self {
            since,
            samples: VecDeque::new(),
        }
    }

    /// Notes a follower's append, so that the history outlasts a change of leader. Records below the leader's high
    /// watermark have arrived at an unknown time.
    pub(super) fn note_copy(&mut self, now: Mono, first: Offset, high_watermark: Offset) {
        if first >= high_watermark {
            self.note(now, first);
        } else if self
            .samples
            .back()
            .is_none_or(|(time, _)| now > *time + MAX_GAP)
        {
            *self = Self::new(now);
        }
    }

    pub(super) fn note(&mut self, now: Mono, first: Offset) {
        // The log may have been truncated.
        while self.samples.back().is_some_and(|it| it.1 >= first) {
            self.samples.pop_back();
        }
        if self
            .samples
            .back()
            .is_some_and(|(time, _)| now < *time + STEP)
        {
            return;
        }
        if self.samples.len() == MAX_SAMPLES
            && let Some((time, _)) = self.samples.pop_front()
        {
            self.since = time + STEP;
        }
        self.samples.push_back((now, first));
    }

    /// The first offset that is known to have arrived within the last `span`.
    pub(crate) fn first_within(&self, now: Mono, span: Duration) -> Option<Offset> {
        let found = self
            .samples
            .iter()
            .find(|(time, _)| now.since(*time) <= span);
        found.map(|(_, offset)| *offset)
    }
}

impl Partition {
    pub(crate) fn arrivals(&self) -> Arrivals {
        self.progress.lock().arrivals.clone()
    }

    /// Runs `read` as a request that may have to wait for the disk, and logs its failure.
    pub(crate) fn inspect_log<T>(
        &self,
        read: impl FnOnce(&Log) -> Result<T, StorageError>,
    ) -> Result<T, ErrorCode> {
        let log = self.log();
        let _request = log.begin_request()?;
        read(&log).map_err(|error| self.storage_failed(&error))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_follower_keeps_only_the_samples_that_it_can_trust() {
        let mut arrivals = Arrivals::new(Mono(0));
        let mut copy = |seconds: u64, first, watermark| {
            arrivals.note_copy(
                Mono::from_ms(seconds * 1000),
                Offset(first),
                Offset(watermark),
            );
            Vec::from_iter(arrivals.samples.iter().map(|it| it.1.0))
        };
        assert_eq!(copy(0, 0, 0), [0]);
        assert_eq!(copy(10, 5, 5), [0]);
        assert_eq!(copy(40, 9, 7), [0, 9]);
        assert_eq!(copy(41, 7, 7), [0, 7]);
        assert_eq!(copy(90, 8, 20), [0, 7]);
        assert!(copy(300, 9, 90).is_empty());
    }
}
