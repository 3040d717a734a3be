//! The actions of the scenarios for one log.

use ottla_types::SplitMix64;

use super::log_scenario::{Action, LogScenario};

/// The fixed scenarios, and the random ones of `seed`.
pub(super) fn scenarios(seed: u64) -> Vec<LogScenario> {
    let scenario = |name, actions: &[Action]| LogScenario {
        name,
        actions: actions.to_vec(),
    };
    vec![
        scenario("append-and-sync", APPEND_AND_SYNC),
        scenario("checkpoint", CHECKPOINT),
        scenario("roll", ROLL),
        scenario("truncate", TRUNCATE),
        scenario("restart-elsewhere", RESTART),
        scenario("retention", RETENTION),
        scenario("transactions", TRANSACTIONS),
        scenario("clean-shutdown", CLEAN_SHUTDOWN),
        scenario("show-entries", SHOW_ENTRIES),
        random_scenario(seed),
        random_scenario_with_early_index(seed),
    ]
}

/// A scenario with random actions.
pub(super) fn random_scenario(seed: u64) -> LogScenario {
    let mut random = SplitMix64::new(seed ^ 0x5bf0_3635);
    let mut below = |end: u64| random.below(end).cast_signed();
    const SIZES: [&[usize]; 6] = [
        &[20],
        &[30, 40],
        &[300],
        &[10, 10, 10],
        &[900, 20],
        &[2600, 2000],
    ];
    let mut actions = Vec::new();
    for _ in 0..40 {
        let sizes = SIZES[usize::try_from(below(6)).unwrap_or(0)];
        let id = 1 + below(3);
        actions.push(match below(31) {
            0..=4 => Action::Append(sizes),
            5..=9 => Action::Produce(id, sizes),
            10..=13 => Action::Transact(id, sizes),
            14 | 15 => Action::EndTransaction(id, below(2) == 0),
            16 => Action::BeginEpoch,
            17..=20 => Action::Flush,
            21 | 22 => Action::Checkpoint,
            23 => Action::Roll,
            24 => Action::Truncate(1 + below(9)),
            25 => Action::Restart(below(50)),
            26 => Action::DeleteBefore(below(12)),
            27 => Action::ApplyRetention,
            28 => Action::Unlink,
            29 => Action::CloseAndOpen,
            _ => Action::KillAndOpen,
        });
    }
    LogScenario {
        name: "random",
        actions,
    }
}

/// Like [`random_scenario`], but sometimes writes index entries early, and writes a recovery point after each flush.
pub(super) fn random_scenario_with_early_index(seed: u64) -> LogScenario {
    let mut random = SplitMix64::new(seed ^ 0x2545_f491);
    let mut actions = Vec::new();
    for action in random_scenario(seed).actions {
        let is_append = matches!(
            action,
            Action::Append(_) | Action::Produce(..) | Action::Transact(..)
        );
        actions.push(match action {
            Action::Flush => Action::FlushAndCheckpoint,
            other => other,
        });
        if is_append && random.below(3) == 0 {
            actions.push(Action::WriteIndex);
        }
    }
    LogScenario {
        name: "random-with-early-index",
        actions,
    }
}

const APPEND_AND_SYNC: &[Action] = &[
    Action::Append(&[10, 20]),
    Action::Flush,
    Action::Append(&[700]),
    Action::Produce(1, &[30, 40]),
    Action::Produce(1, &[1500]),
    Action::Flush,
    Action::Produce(2, &[5000]),
    Action::Append(&[10]),
    Action::Produce(1, &[2100, 2100]),
    Action::Flush,
    Action::BeginEpoch,
    Action::Append(&[300]),
    Action::Append(&[300, 300]),
    Action::Flush,
    Action::Append(&[50]),
    Action::KillAndOpen,
    Action::Append(&[60]),
    Action::Flush,
];

const CHECKPOINT: &[Action] = &[
    Action::Produce(1, &[10, 20]),
    Action::Append(&[900]),
    Action::Checkpoint,
    Action::Produce(1, &[400]),
    Action::Append(&[1200, 10]),
    Action::Produce(2, &[10]),
    Action::Checkpoint,
    Action::Append(&[3000]),
    Action::Append(&[2500]),
    Action::Flush,
    Action::Checkpoint,
    Action::Produce(1, &[10]),
    Action::KillAndOpen,
    Action::Produce(1, &[20]),
    Action::Checkpoint,
    Action::Append(&[30]),
];

const ROLL: &[Action] = &[
    Action::Append(&[10]),
    Action::Roll,
    Action::Produce(1, &[20, 500]),
    Action::BeginEpoch,
    Action::Roll,
    Action::Append(&[600]),
    Action::Flush,
    Action::Append(&[5500]),
    Action::Produce(1, &[5500]),
    Action::Append(&[10]),
    Action::Flush,
    Action::Checkpoint,
    Action::Roll,
    Action::Append(&[40]),
    Action::Flush,
];

const TRUNCATE: &[Action] = &[
    Action::Append(&[10, 20]),
    Action::Produce(1, &[600]),
    Action::Checkpoint,
    Action::BeginEpoch,
    Action::Append(&[700]),
    Action::Append(&[30]),
    Action::Roll,
    Action::Produce(1, &[800]),
    Action::Append(&[900, 10]),
    Action::Checkpoint,
    Action::Truncate(4),
    Action::BeginEpoch,
    Action::Append(&[11]),
    Action::Append(&[1200]),
    Action::Append(&[12]),
    Action::Checkpoint,
    Action::Truncate(6),
    Action::Append(&[13]),
    Action::Flush,
    Action::KillAndOpen,
    Action::Truncate(1),
    Action::Append(&[14]),
    Action::Checkpoint,
];

const RESTART: &[Action] = &[
    Action::Append(&[10, 20]),
    Action::Roll,
    Action::Produce(1, &[30]),
    Action::BeginEpoch,
    Action::Append(&[700]),
    Action::Checkpoint,
    Action::Restart(100),
    Action::BeginEpoch,
    Action::Append(&[40, 50]),
    Action::Flush,
    Action::Append(&[60]),
    Action::Checkpoint,
    Action::Append(&[70]),
];

const RETENTION: &[Action] = &[
    Action::Produce(1, &[10, 20]),
    Action::Roll,
    Action::Append(&[500]),
    Action::Roll,
    Action::BeginEpoch,
    Action::Produce(2, &[600, 10]),
    Action::Append(&[30]),
    Action::Roll,
    Action::Append(&[40]),
    Action::Checkpoint,
    Action::DeleteBefore(3),
    Action::ApplyRetention,
    Action::Append(&[50]),
    Action::Flush,
    Action::Unlink,
    Action::Append(&[60]),
    Action::Checkpoint,
    Action::KillAndOpen,
    Action::DeleteBefore(0),
    Action::ApplyRetention,
    Action::Append(&[70]),
    Action::Checkpoint,
];

const TRANSACTIONS: &[Action] = &[
    Action::Transact(2, &[10, 20]),
    Action::Append(&[600]),
    Action::Checkpoint,
    Action::EndTransaction(2, false),
    Action::Transact(2, &[30]),
    Action::Transact(3, &[700]),
    Action::Flush,
    Action::Append(&[40]),
    Action::EndTransaction(2, false),
    Action::Roll,
    Action::Transact(2, &[50]),
    Action::EndTransaction(3, true),
    Action::Checkpoint,
    Action::EndTransaction(2, false),
    Action::Append(&[60]),
    Action::Flush,
    Action::Roll,
    Action::Transact(3, &[60]),
    Action::EndTransaction(3, false),
    Action::Checkpoint,
    Action::Append(&[61]),
];

const CLEAN_SHUTDOWN: &[Action] = &[
    Action::Produce(1, &[10, 20]),
    Action::Append(&[700]),
    Action::CloseAndOpen,
    Action::Append(&[30]),
    Action::Produce(1, &[900]),
    Action::Flush,
    Action::Append(&[40, 50]),
    Action::CloseAndOpen,
    Action::CloseAndOpen,
    Action::Transact(2, &[60]),
    Action::KillAndOpen,
    Action::Append(&[70]),
    Action::EndTransaction(2, false),
    Action::CloseAndOpen,
    Action::Append(&[80]),
    Action::CloseTogetherAndOpen,
    Action::BeginEpoch,
    Action::Roll,
    Action::Produce(1, &[500]),
    Action::Append(&[90]),
    Action::CloseTogetherAndOpen,
    Action::Append(&[91]),
];

const SHOW_ENTRIES: &[Action] = &[
    Action::Append(&[10, 20]),
    Action::Append(&[700]),
    Action::Append(&[400]),
    Action::WriteIndex,
    Action::FlushAndCheckpoint,
    Action::Transact(2, &[500]),
    Action::EndTransaction(2, false),
    Action::Append(&[300]),
    Action::WriteIndex,
    Action::Truncate(1),
    Action::Append(&[310]),
    Action::Append(&[320]),
    Action::WriteIndex,
    Action::Checkpoint,
    Action::Append(&[330]),
    Action::Append(&[340]),
    Action::WriteIndex,
    Action::Roll,
    Action::Append(&[10]),
    Action::FlushAndCheckpoint,
    Action::Append(&[350]),
    Action::Append(&[360]),
    Action::WriteIndex,
    Action::KillAndOpen,
    Action::Append(&[370]),
    Action::Append(&[380]),
    Action::WriteIndex,
    Action::CloseTogetherAndOpen,
    Action::Append(&[390]),
];
