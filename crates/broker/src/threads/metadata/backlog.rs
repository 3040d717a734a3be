//! The commands of clients that wait for the metadata thread. Raft, heartbeats and ISR changes overtake them.

use std::{collections::VecDeque, time::Duration};

use ottla_types::Mono;

/// The time after which a turn starts no further command of a client.
const SLICE: Duration = Duration::from_millis(10);
/// The longest pause after a full slice. A commit takes several turns, and each would otherwise wait for a slow command.
const MAX_PAUSE: Duration = Duration::from_millis(500);
/// The time after which a waiting command is refused: the default request timeout of clients.
const MAX_WAIT: Duration = Duration::from_secs(30);

/// Commands in the order of their arrival, each with its time.
pub(super) struct Backlog<C> {
    commands: VecDeque<(C, Mono)>,
    /// The end of the pause after a full slice.
    resumes_at: Mono,
}

/// The treatment of the oldest command.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Next<C> {
    Submit(C, Mono),
    Refuse(C),
}

impl<C> Backlog<C> {
    pub(super) const fn new() -> Self {
        Self {
            commands: VecDeque::new(),
            resumes_at: Mono(0),
        }
    }

    /// The time from which the next command may be submitted, if there is one.
    pub(super) fn due(&self) -> Option<Mono> {
        self.commands.front().map(|_| self.resumes_at)
    }

    pub(super) fn push(&mut self, command: C, queued: Mono) {
        self.commands.push_back((command, queued));
    }

    /// The next command for a turn that has worked on the backlog since `began`.
    pub(super) fn next(&mut self, began: Mono, now: Mono) -> Option<Next<C>> {
        if now.since(began) >= SLICE {
            self.resumes_at = now + now.since(began).min(MAX_PAUSE);
            return None;
        }
        let (command, queued) = self.commands.pop_front()?;
        Some(if now.since(queued) >= MAX_WAIT {
            Next::Refuse(command)
        } else {
            Next::Submit(command, queued)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_command_ends_the_turn_and_an_old_one_is_refused() {
        let (mut backlog, start) = (Backlog::new(), Mono(0));
        (1..=3).for_each(|command| backlog.push(command, start));
        assert_eq!(backlog.next(start, start), Some(Next::Submit(1, start)));
        let (later, late) = (start + SLICE, start + MAX_WAIT);
        assert_eq!(backlog.next(start, later), None);
        assert_eq!(backlog.due(), Some(later + SLICE));
        assert_eq!(backlog.next(later, later), Some(Next::Submit(2, start)));
        assert_eq!(backlog.next(late, late), Some(Next::Refuse(3)));
    }
}
