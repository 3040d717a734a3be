//! The body of the fuzz target `raft`.

use std::time::Duration;

use crate::simulation::{Mischief, Trouble, World};

/// The most steps of one input. Many short runs find more than a few long ones, and `tests/suite/quorum.rs` has long ones.
const MAX_STEPS: usize = 32;

/// A quorum in trouble that the bytes choose. Then peace, in which it must commit again.
///
/// The first bytes choose the number of voters and observers, the delay and loss of messages, and a seed. Each step then takes
/// two bytes: a write or a mischief, and the node together with the pause that follows.
pub(crate) fn raft(data: &[u8]) {
    let Some(([nodes, delay, loss, seed], steps)) = data.split_first_chunk() else {
        return;
    };
    let trouble = Trouble {
        loss: u64::from(loss % 40),
        delay_ms: 1 + u64::from(delay % 200),
        crashes: true,
    };
    let (voters, observers) = (1 + i32::from(nodes % 5), i32::from(nodes / 5 % 2));
    let mut world = World::idle(u64::from(*seed), voters, observers, trouble);
    world.run_for(Duration::from_secs(2));
    for [what, how] in steps.as_chunks().0.iter().take(MAX_STEPS) {
        let id = 1 + i32::from(how >> 3) % world.ids().end();
        match what % 3 {
            0 => world.produce(),
            _ => world.disturb(id, Mischief::numbered(u64::from(what / 3))),
        }
        let pause = [0, 5, 15, 40, 100, 250, 600, 2100][usize::from(how % 8)];
        world.run_for(Duration::from_millis(pause));
    }
    world.recover();
}
