//! Scenarios for several logs whose records become durable in the journal of their log directory.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_storage::fs::FileSystem;
use ottla_types::TopicId;

use super::{
    Disk, DiskFailed, Promises, Scenario,
    contents::contents,
    disk::check_untouched,
    journal_actions::OpenDirectory,
    journal_logs::{Started, start},
    log_check::{check_contents, check_derived},
    log_promise::LogPromise,
};

/// Index of a topic in [`TOPICS`].
pub(super) type TopicIndex = usize;

/// Names of the topics. Each has one partition.
pub(super) const TOPICS: [&str; 3] = ["a", "b", "c"];

/// An action on the logs or the journal.
#[derive(Clone, Copy, Debug)]
pub(super) enum Action {
    /// Appends a batch with records of these sizes. Creates the topic if it does not exist.
    Append(TopicIndex, &'static [usize]),
    /// Makes all records of these topics durable.
    Commit(&'static [TopicIndex]),
    Flush(TopicIndex),
    Checkpoint(TopicIndex),
    /// Releases the space of journal entries whose logs were flushed.
    Release,
    /// Flushes the logs with old journal entries, and releases the space.
    FlushAndRelease,
    /// Removes the journal once all logs are flushed, so that the next commit creates another, as a
    /// node does for a larger one.
    ReplaceJournal,
    BeginEpoch(TopicIndex),
    Roll(TopicIndex),
    /// Removes this many records from the end.
    Truncate(TopicIndex, i64),
    /// Removes all records, and restarts the log this many offsets after its end.
    Restart(TopicIndex, i64),
    /// Deletes records from the beginning, keeping this many at the end.
    DeleteBefore(TopicIndex, i64),
    ApplyRetention(TopicIndex),
    Compact(TopicIndex),
    Unlink(TopicIndex),
    /// Deletes the topic.
    Delete(TopicIndex),
    /// Replaces the log with a copy, as a move between log directories does.
    ReplaceWithCopy(TopicIndex),
    /// Stops cleanly and starts again.
    CloseAndOpen,
    /// Starts again without a stop, as after a kill.
    KillAndOpen,
}

/// The required content of the log directory after a power cut.
#[derive(Clone, Debug, Default)]
pub(super) struct JournalPromise {
    pub(super) topics: BTreeMap<&'static str, Topic>,
    /// Ids of deleted topics, whose partitions must not reappear.
    pub(super) deleted_ids: BTreeSet<TopicId>,
    /// Number of the last id for a topic or a directory, which makes it unique.
    pub(super) made: u8,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Topic {
    pub(super) id: TopicId,
    /// Whether there is a complete copy, which must replace the current log.
    pub(super) has_complete_copy: bool,
    pub(super) log: Arc<LogPromise>,
}

/// A sequence of actions on several logs.
#[derive(Debug)]
pub(super) struct JournalScenario {
    pub(super) name: &'static str,
    pub(super) actions: Vec<Action>,
}

impl Scenario for JournalScenario {
    type Promise = JournalPromise;

    fn name(&self) -> String {
        self.name.to_owned()
    }

    fn describe(&self) -> String {
        let actions = self.actions.iter().enumerate();
        actions
            .map(|(number, action)| format!("{number} {action:?}\n"))
            .collect()
    }

    fn run(
        &self,
        fs: Arc<dyn FileSystem>,
        promises: &Promises<JournalPromise>,
        is_first: bool,
    ) -> Result<(), DiskFailed> {
        let mut open_directory = OpenDirectory::open(fs, promises)?;
        let actions = if is_first { &self.actions } else { AFTER };
        for action in actions {
            open_directory = open_directory.perform(*action)?;
        }
        Ok(())
    }

    fn check_cost(&self) -> u8 {
        6
    }

    fn check(&self, disk: &Disk, promise: &JournalPromise) {
        let started = start(&disk.file_system(), promise).expect("a start");
        verify(&started, promise);
        drop(started);
        let again = disk.fork();
        start(&again.file_system(), promise).expect("another start");
        check_untouched(disk.memory(), again.memory());
    }
}

/// The actions after a power cut. A later start must not write the old journal back again.
const AFTER: &[Action] = &[
    Action::ApplyRetention(0),
    Action::Truncate(0, 1),
    Action::Append(1, &[40]),
    Action::Append(0, &[30, 20]),
    Action::Commit(&[0, 1]),
    Action::Delete(2),
    Action::Append(2, &[10]),
    Action::Commit(&[2]),
    Action::FlushAndRelease,
    Action::Append(1, &[50]),
    Action::Commit(&[1]),
];

fn verify(started: &Started, promise: &JournalPromise) {
    for id in &started.strays {
        assert!(
            !promise.deleted_ids.contains(id),
            "there is a partition of the deleted topic {id:?}"
        );
    }
    for (name, topic) in &promise.topics {
        let Some(log) = started.logs.get(name) else {
            assert!(!topic.log.must_exist, "{name} is missing");
            continue;
        };
        let found = contents(log).expect("records");
        check_contents(log, &found, &topic.log);
        check_derived(log, &found, &topic.log);
    }
}
