//! Partitions whose appends wait for the next commit of a journal.
//!
//! A commit ends for all of its producers at the same time, and most of them soon send again. If the next commit began
//! with the first of these requests, all others would have to wait for the commit after it. So a commit waits a short
//! time until it has half as many partitions as the previous one. The requests for the other half arrive while it is
//! written.

use std::{sync::Arc, time::Duration};

use ottla_node::Partition;
use parking_lot::{Condvar, Mutex};

/// The queue. `T` is a partition; tests use numbers.
#[derive(Debug)]
pub(crate) struct CommitQueue<T = Arc<Partition>> {
    state: Mutex<State<T>>,
    /// Notified when there are enough partitions for a commit.
    enough_waiting: Condvar,
}

#[derive(Debug)]
struct State<T> {
    waiting: Vec<T>,
    /// Number of partitions of the previous commit.
    last_commit_len: usize,
}

impl<T> State<T> {
    /// Whether there are enough partitions to begin a commit without waiting for further ones.
    const fn are_enough(&self) -> bool {
        self.waiting.len() * 2 >= self.last_commit_len
    }
}

impl<T> Default for CommitQueue<T> {
    fn default() -> Self {
        let state = State {
            waiting: Vec::new(),
            last_commit_len: 0,
        };
        Self {
            state: Mutex::new(state),
            enough_waiting: Condvar::new(),
        }
    }
}

impl<T> CommitQueue<T> {
    /// Adds partitions. Returns whether a commit can begin without waiting for further ones.
    pub(crate) fn add(&self, more: impl IntoIterator<Item = T>) -> bool {
        let mut state = self.state.lock();
        state.waiting.extend(more);
        let are_enough = state.are_enough();
        if are_enough {
            self.enough_waiting.notify_one();
        }
        are_enough
    }

    /// Removes all partitions, for a commit. If there are some but not enough, waits at most `max_delay` for further
    /// ones.
    pub(crate) fn take(&self, max_delay: Duration) -> Vec<T> {
        let mut state = self.state.lock();
        let lacks_some = |state: &mut State<T>| !state.waiting.is_empty() && !state.are_enough();
        self.enough_waiting
            .wait_while_for(&mut state, lacks_some, max_delay);
        // The queue is empty if another thread has taken the partitions.
        if !state.waiting.is_empty() {
            state.last_commit_len = state.waiting.len();
        }
        std::mem::take(&mut state.waiting)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.state.lock().waiting.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LONG: Duration = Duration::from_secs(20);

    #[test]
    fn a_commit_waits_for_half_as_many_as_the_last_one_had() {
        let commit_queue = CommitQueue::default();
        assert!(commit_queue.add(1..=6));
        assert_eq!(commit_queue.take(LONG).len(), 6);
        std::thread::scope(|scope| {
            let taken = scope.spawn(|| {
                while commit_queue.is_empty() {
                    std::hint::spin_loop();
                }
                commit_queue.take(LONG)
            });
            for partition in 7..=9 {
                assert_eq!(commit_queue.add([partition]), partition == 9);
            }
            assert_eq!(taken.join().unwrap(), [7, 8, 9]);
        });
    }

    #[test]
    fn an_empty_commit_does_not_count_as_the_last_one() {
        let commit_queue = CommitQueue::default();
        commit_queue.add(1..=3);
        assert_eq!(commit_queue.take(LONG).len(), 3);
        assert_eq!(commit_queue.take(LONG), [0_i32; 0]);
        assert!(
            !commit_queue.add([4]),
            "further partitions are still expected"
        );
    }

    #[test]
    fn after_a_small_commit_the_next_one_does_not_wait() {
        let commit_queue = CommitQueue::default();
        commit_queue.add(1..=3);
        assert_eq!(commit_queue.take(LONG).len(), 3);
        commit_queue.add([4]);
        assert_eq!(commit_queue.take(Duration::ZERO), [4]);
        assert!(commit_queue.add([5]));
        assert_eq!(commit_queue.take(LONG), [5]);
        assert_eq!(commit_queue.take(LONG), [0_i32; 0]);
    }
}
