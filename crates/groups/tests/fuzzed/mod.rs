//! The body of the coordinator's fuzz target.

use ottla_groups::{
    Coordinator, GroupConfig, Offset, broker::starts_forced_reset, messages::OffsetCommitRequest,
};
use ottla_types::extensions::tags;

use crate::classic_model::{CLIENTS, Step, World};

/// Runs the steps that `data` encodes, two bytes each, on the model of a classic group.
pub(crate) fn groups(data: &[u8]) {
    load_saved_offset(data);
    let mut world = World::new();
    for &[kind, argument] in data.as_chunks().0 {
        world.run(&step(kind, argument));
    }
    world.run(&Step::Reset {
        rule: data.to_vec(),
    });
    read_reset_order(data);
    // A move checks that every request has an answer, and that the log can be loaded.
    world.run(&Step::Move);
}

/// Only a complete tag of the known version may start a reset.
fn read_reset_order(data: &[u8]) {
    let mut request = OffsetCommitRequest::default();
    request.unknown_tags.push(tags::FORCED_RESET, data);
    assert!(!starts_forced_reset(&request) || data.len() == 10 && data[0] == 0);
}

/// Replays the halves of `data` as the key and value of a saved offset. A refused record must change nothing.
fn load_saved_offset(data: &[u8]) {
    let (key, value) = data.split_at(data.len() / 2);
    let empty = Coordinator::new(GroupConfig::default(), 0);
    let mut coordinator = empty.clone();
    let loaded = coordinator.load(&[&[0x4f, 0x44], key].concat(), Some(value), Offset(0));
    assert!(loaded.is_ok() || coordinator == empty);
}

/// The low four bits of `argument` choose a client or an append, the next three a version, and the highest is a flag.
fn step(kind: u8, argument: u8) -> Step {
    let index = usize::from(argument & 0x0f);
    let client = index % CLIENTS;
    let version = 9 - i16::from((argument >> 4) & 7) % 7;
    let flag = argument & 0x80 != 0;
    match kind % 10 {
        0 => Step::Join {
            client,
            version,
            changed: flag,
        },
        1 => Step::Sync { client },
        2 => Step::Heartbeat { client },
        3 => Step::Leave { client },
        4 => Step::CommitOffset {
            client,
            in_group: flag,
        },
        5 if flag => Step::Reset { rule: Vec::new() },
        5 => Step::Delete,
        6 => Step::Settle { index, fails: flag },
        7 => Step::SettleAll,
        8 => Step::Advance {
            ms: 50 * u64::from(argument),
        },
        _ => Step::Move,
    }
}
