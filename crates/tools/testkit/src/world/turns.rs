//! Turns of the metadata thread and the fetchers' threads that come late, and so cover several messages.
//!
//! The real metadata thread passes all messages in its queue to the quorum, and then runs one turn. A message can therefore
//! meet a quorum that has not carried out the effects of the one before, such as the end of its leadership.

use std::time::Duration;

use ottla_types::Saturate as _;

use super::{Event, Phase, World};

impl World {
    /// Blocks the metadata thread of the active controller, as a slow disk would. Its other threads keep running, so
    /// the next turn may cover both the news of another leader and commands of its own broker.
    pub(super) fn block_controller(&mut self, time: Duration) {
        let nodes = self.machines.iter_mut().enumerate();
        let mut nodes = nodes.filter_map(|(place, it)| Some((place, it.node.as_mut()?)));
        if let Some((place, node)) = nodes.find(|(_, node)| node.quorum().leads().is_some())
            && node.hold_turn()
        {
            self.after(time, Event::Turn(place));
        }
    }

    /// Sometimes delays the next turn of a node, so that it also covers the messages that arrive until then.
    pub(super) fn delay_turn(&mut self, place: usize) {
        let (Some(random), Some(node)) = (&mut self.turns, &mut self.machines[place].node) else {
            return;
        };
        if self.phase == Phase::Trouble && random.below(50) == 0 {
            let longest_us = if random.below(10) == 0 {
                1_000_000
            } else {
                20_000
            };
            node.delay_fetcher(
                random.next().saturate(),
                self.now + Duration::from_micros(random.below(longest_us)),
            );
        }
        // The events that have waited for the end of a pause are all due at once.
        let next = self.events.keys().next();
        let has_backlog = next.is_some_and(|(time, _)| *time == self.now);
        let delay_us = match random.below(100) {
            0 if self.phase == Phase::Trouble => random.below(300_000),
            1..10 => random.below(2_000),
            _ if has_backlog => 0,
            _ => return,
        };
        if node.hold_turn() {
            self.after(Duration::from_micros(delay_us), Event::Turn(place));
        }
    }
}
