//! The actions of the scenarios for logs with a journal.

use ottla_types::SplitMix64;

use super::{
    journal_actions::interleaved::Interleaved,
    journal_scenario::{Action, JournalScenario, TOPICS},
};

/// The fixed scenarios, and the random one of `seed`.
pub(super) fn scenarios(seed: u64) -> Vec<JournalScenario> {
    let space = JournalScenario {
        name: "journal-space",
        actions: SPACE.to_vec(),
    };
    let parts = JournalScenario {
        name: "journal-parts",
        actions: PARTS.to_vec(),
    };
    vec![space, parts, random_scenario(seed)]
}

/// The scenarios whose last action is interrupted by appends and commits.
pub(super) fn interleaved() -> impl Iterator<Item = Interleaved> {
    use Action::{
        Append, ApplyRetention, Checkpoint, Commit, Compact, Delete, DeleteBefore, Flush, Restart,
        Roll, Truncate, Unlink,
    };
    // The first log was never flushed. One record is in the journal, and one is not durable.
    const NEW: &[Action] = &[
        Append(1, &[10]),
        Append(0, &[20]),
        Commit(&[0, 1]),
        Append(0, &[30]),
    ];
    // The first log has two segments, with records that are synced, only in the journal, and not durable.
    const ROLLED: &[Action] = &[
        Append(1, &[10]),
        Append(0, &[20]),
        Flush(0),
        Append(0, &[30]),
        Commit(&[0, 1]),
        Append(0, &[40]),
        Roll(0),
        Append(0, &[50]),
    ];
    // The first log has unsynced records, and has not joined the journal.
    const UNJOINED: &[Action] = &[
        Append(1, &[10]),
        Commit(&[1]),
        Append(0, &[20]),
        Roll(0),
        Append(0, &[30]),
    ];
    const DELETED: [Action; 3] = [Commit(&[0]), DeleteBefore(0, 1), ApplyRetention(0)];
    let scripts: [(&str, &[&[Action]]); 12] = [
        ("interleaved-first-flush", &[NEW, &[Flush(0)]]),
        ("interleaved-flush", &[ROLLED, &[Flush(0)]]),
        ("interleaved-checkpoint", &[NEW, &[Checkpoint(0)]]),
        ("interleaved-roll", &[NEW, &[Roll(0)]]),
        ("interleaved-commit", &[ROLLED, &[Commit(&[0])]]),
        ("interleaved-truncation", &[ROLLED, &[Truncate(0, 3)]]),
        (
            "interleaved-first-truncation",
            &[UNJOINED, &[Truncate(0, 1)]],
        ),
        ("interleaved-restart", &[ROLLED, &[Restart(0, 5)]]),
        ("interleaved-retention", &[ROLLED, &DELETED]),
        ("interleaved-unlink", &[ROLLED, &DELETED, &[Unlink(0)]]),
        (
            "interleaved-compaction",
            &[ROLLED, &[Roll(0), Flush(0), Compact(0)]],
        ),
        ("interleaved-topic-deletion", &[ROLLED, &[Delete(0)]]),
    ];
    let scenarios = scripts.map(|(name, parts)| JournalScenario {
        name,
        actions: parts.concat(),
    });
    scenarios.into_iter().map(Interleaved)
}

/// A scenario with random actions.
pub(super) fn random_scenario(seed: u64) -> JournalScenario {
    const SIZES: [&[usize]; 6] = [
        &[20],
        &[30, 40],
        &[300],
        &[900, 20],
        &[10, 10, 10],
        &[30_000],
    ];
    const TOGETHER: [&[usize]; 5] = [&[0, 1, 2], &[0, 1], &[2], &[1], &[0, 2]];
    let mut random = SplitMix64::new(seed ^ 0x6a6f_7572);
    let mut below = |end: usize| usize::try_from(random.below(end as u64)).unwrap_or(0);
    let mut actions = Vec::new();
    for _ in 0..50 {
        let place = below(TOPICS.len());
        let records = i64::try_from(below(6)).unwrap_or(0);
        actions.push(match below(44) {
            0..=13 => Action::Append(place, SIZES[below(SIZES.len())]),
            14..=23 => Action::Commit(TOGETHER[below(TOGETHER.len())]),
            24 | 25 => Action::Flush(place),
            26 => Action::Checkpoint(place),
            27 => Action::Release,
            28 => Action::ReplaceJournal,
            29 => Action::FlushAndRelease,
            30 => Action::BeginEpoch(place),
            31 | 32 => Action::Roll(place),
            33 | 34 => Action::Truncate(place, records + 1),
            35 => Action::Restart(place, records * 9),
            36 => Action::DeleteBefore(place, records),
            37 => Action::ApplyRetention(place),
            38 => Action::Compact(place),
            39 => Action::Unlink(place),
            40 => Action::Delete(place),
            41 => Action::ReplaceWithCopy(place),
            42 => Action::CloseAndOpen,
            _ => Action::KillAndOpen,
        });
    }
    JournalScenario {
        name: "journal",
        actions,
    }
}

/// Fills the journal until it continues at its beginning: the last commit replaces the first one, and only one in the
/// middle is still required. Then another journal takes its place.
const SPACE: &[Action] = &[
    Action::Append(0, &[90_000]),
    Action::Commit(&[0]),
    Action::Append(0, &[90_000]),
    Action::Commit(&[0]),
    Action::Append(1, &[20]),
    Action::Commit(&[1]),
    Action::Flush(0),
    Action::Release,
    Action::Append(0, &[90_000]),
    Action::Commit(&[0]),
    Action::Append(2, &[10]),
    Action::Commit(&[2]),
    Action::FlushAndRelease,
    Action::Append(2, &[30]),
    Action::Commit(&[2]),
    Action::ReplaceJournal,
    Action::Append(2, &[40]),
    Action::Commit(&[2]),
];

/// The journal has the last records of segments whose first ones were flushed to their files. Meanwhile the scenario
/// does every action that changes files.
const PARTS: &[Action] = &[
    Action::Append(0, &[20]),
    Action::Append(1, &[30]),
    Action::Flush(0),
    Action::Flush(1),
    Action::Append(0, &[40, 10]),
    Action::Append(1, &[50, 10]),
    Action::Commit(&[0, 1]),
    Action::Roll(0),
    Action::Append(0, &[60]),
    Action::Append(0, &[70]),
    Action::Roll(1),
    Action::Append(1, &[80]),
    Action::Commit(&[0, 1]),
    Action::DeleteBefore(0, 2),
    Action::Compact(1),
    Action::ApplyRetention(0),
    Action::Append(1, &[90]),
    Action::Append(2, &[10]),
    Action::Commit(&[0, 1, 2]),
    Action::Truncate(0, 1),
    Action::Append(0, &[11]),
    Action::Commit(&[0]),
    Action::ReplaceWithCopy(1),
    Action::Append(1, &[12]),
    Action::Commit(&[1]),
    Action::Delete(2),
    Action::Append(2, &[13]),
    Action::Commit(&[2]),
];
