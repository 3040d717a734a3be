//! Decides whether a client has received the last response of its instance (H3).
//!
//! HTTP has no acknowledgement, and the API has no position in its requests. So the decision rests on the connection's report, and for
//! explicit commits also on the client's own commits. A wrong "lost" repeats records, and a wrong "received" skips them.

use std::{collections::BTreeMap, time::Duration};

use ottla_client::TopicPartition;
use ottla_http::receipt::Delivery;
use tokio::{
    sync::watch,
    time::{Instant, timeout},
};

/// The wait for a write to end. A client's next request can arrive just before the connection reports that.
const WRITE_PATIENCE: Duration = Duration::from_secs(1);
/// The wait for the reset of a connection, which the client's next connection can overtake.
const RESET_PATIENCE: Duration = Duration::from_millis(25);
/// The number of responses in a row after which a client is expected to commit each one.
const HABIT: u32 = 3;
/// The number of times that a response is repeated on suspicion.
const MAX_REPEATS: u32 = 5;

/// A response with records that does not count as received yet.
#[derive(Debug)]
pub(super) struct Unconfirmed {
    /// The first offset of each partition that no commit has covered.
    pub(super) first_offsets: BTreeMap<TopicPartition, i64>,
    /// Whether the client has committed a part of it, and so has not lost all of it.
    pub(super) is_acknowledged: bool,
    pub(super) created: Instant,
    pub(super) reports: watch::Receiver<Delivery>,
}

impl Unconfirmed {
    /// The connection's report, after a short wait for a later one.
    pub(super) async fn delivery(&mut self) -> Delivery {
        for (state, patience) in [
            (Delivery::Writing, WRITE_PATIENCE),
            (Delivery::Written, RESET_PATIENCE),
        ] {
            // Without a change, the present state counts.
            drop(timeout(patience, self.reports.wait_for(|it| *it != state)).await);
        }
        *self.reports.borrow()
    }
}

/// Whether the connection has certainly not delivered the whole response.
pub(super) const fn has_failed(delivery: Delivery) -> bool {
    matches!(delivery, Delivery::Writing | Delivery::Reset)
}

/// The way by which a request has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Path {
    Direct,
    /// Through another proxy, which may lose a response and keep its connection.
    Forwarded,
}

/// The commits of a client that commits explicitly.
#[derive(Debug, Default)]
pub(super) struct Habit {
    /// The number of the last responses that were each committed before the next read.
    committed: u32,
    /// The number of times that the current response was repeated for a missing commit.
    repeats: u32,
    /// Whether repeats have once failed to bring a commit.
    is_irregular: bool,
}

impl Habit {
    pub(super) const fn note_commit(&mut self) {
        (self.committed, self.repeats) = (self.committed.saturating_add(1), 0);
    }

    /// Whether a response is taken for lost, if the client reads again without having committed it.
    pub(super) fn suggests_loss(&mut self, delivery: Delivery, path: Path) -> bool {
        if has_failed(delivery) {
            return true;
        }
        let is_proved = delivery == Delivery::Followed && path == Path::Direct;
        let breaks_habit = !is_proved && !self.is_irregular && self.committed >= HABIT;
        if (breaks_habit || delivery == Delivery::Abandoned) && self.repeats < MAX_REPEATS {
            self.repeats += 1;
            return true;
        }
        self.is_irregular |= self.repeats == MAX_REPEATS;
        (self.committed, self.repeats) = (0, 0);
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn habitual() -> Habit {
        let mut habit = Habit::default();
        (0..HABIT).for_each(|_| habit.note_commit());
        habit
    }

    #[test]
    fn a_client_that_rarely_commits_gets_only_failed_responses_again() {
        let is_lost = |delivery| Habit::default().suggests_loss(delivery, Path::Forwarded);
        assert_eq!(
            [Delivery::Writing, Delivery::Reset, Delivery::Abandoned].map(is_lost),
            [true; 3]
        );
        assert_eq!(
            [Delivery::Written, Delivery::Followed].map(is_lost),
            [false; 2]
        );
    }

    #[test]
    fn a_missing_commit_counts_as_a_loss_unless_the_connection_disproves_it() {
        assert!(habitual().suggests_loss(Delivery::Written, Path::Direct));
        assert!(habitual().suggests_loss(Delivery::Followed, Path::Forwarded));
        assert!(!habitual().suggests_loss(Delivery::Followed, Path::Direct));
    }

    #[test]
    fn a_client_that_always_closes_its_connection_advances() {
        let mut habit = Habit::default();
        let mut is_lost = || habit.suggests_loss(Delivery::Abandoned, Path::Direct);
        assert!(!(0..=MAX_REPEATS).all(|_| is_lost()));
    }

    #[test]
    fn a_client_that_changes_its_habit_is_held_up_only_once() {
        let mut habit = habitual();
        let repeats = (0..20).filter(|_| habit.suggests_loss(Delivery::Written, Path::Direct));
        assert_eq!(repeats.count(), MAX_REPEATS as usize);
        (0..HABIT).for_each(|_| habit.note_commit());
        assert!(!habit.suggests_loss(Delivery::Written, Path::Direct));
    }
}
