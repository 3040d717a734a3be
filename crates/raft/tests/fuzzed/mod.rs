//! The body of this crate's fuzz target.

use crate::simulation::{Trouble, World};

/// A quorum in trouble that the bytes choose: what is lost, delayed, cut off, crashes. Then peace.
///
/// The first bytes say how many voters and observers there are, how long messages take and how many are lost.
pub(crate) fn raft(data: &[u8]) {
    let Some(([nodes, delay, loss], choices)) = data.split_first_chunk::<3>() else {
        return;
    };
    let trouble = Trouble {
        loss: u64::from(loss % 40),
        delay_ms: 1 + u64::from(delay % 200),
        crashes: true,
    };
    let (voters, observers) = (1 + i32::from(nodes % 5), i32::from(nodes / 5 % 2));
    let mut world = World::new(0, voters, observers, trouble);
    world.choose(choices);
    world.survive();
}
