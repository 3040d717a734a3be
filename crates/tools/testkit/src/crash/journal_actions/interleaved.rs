//! Scenarios in which another thread appends and commits in the middle of an action.
//!
//! A scenario repeats its actions on an empty disk, once for each [`Rival`] before and after each file operation of the last
//! action. The rival runs inside the call to the disk, so the order is deterministic. It skips the calls that would wait
//! for a lock: a later round makes them at the first operation after the lock is released.

use std::{path::Path, sync::Arc};

use ottla_storage::{broker::Reason, fs::FileSystem};

use super::OpenDirectory;
use crate::crash::{
    Disk, DiskFailed, Promises, Scenario,
    journal_logs::DIRECTORY,
    journal_scenario::{Action, JournalPromise, JournalScenario, TOPICS},
};

/// The work of the other thread.
#[derive(Clone, Copy, Debug)]
struct Rival {
    /// The sizes of the records that it appends to the action's log.
    appended: &'static [usize],
    /// Whether it then commits that log and a second one, and releases the journal's space.
    commits: bool,
}

const RIVALS: [Rival; 4] = [
    Rival {
        appended: &[],
        commits: true,
    },
    Rival {
        appended: &[25],
        commits: false,
    },
    Rival {
        appended: &[25],
        commits: true,
    },
    // This record needs a new segment.
    Rival {
        appended: &[5900],
        commits: true,
    },
];

/// The actions after the interrupted one. They lose records if the log or the journal has wrongly counted bytes as synced.
const AFTERWARDS: [Action; 3] = [
    Action::Append(0, &[35]),
    Action::Commit(&[0]),
    Action::Release,
];

/// A scenario whose last action, on the first topic, is interrupted.
#[derive(Debug)]
pub(in crate::crash) struct Interleaved(pub(in crate::crash) JournalScenario);

impl Interleaved {
    /// Runs the actions once. Returns whether the rival has run, or `None` if the last action ends before `boundary`.
    fn round(
        &self,
        fs: &Arc<dyn FileSystem>,
        promises: &Promises<JournalPromise>,
        rival: Rival,
        boundary: usize,
    ) -> Result<Option<bool>, DiskFailed> {
        let (&last, setup) = self.0.actions.split_last().expect("an action");
        let mut open = OpenDirectory::open(Arc::clone(fs), promises)?;
        for action in setup {
            open = open.perform(*action)?;
        }
        open.schedule(rival, last, boundary);
        open = open.perform(last)?;
        let has_run = (!promises.cancel_interruption()).then(|| promises.has_power_cuts());
        for action in AFTERWARDS {
            open = open.perform(action)?;
        }
        drop(open);
        // One more step, so that a power cut follows the last promise.
        promises.attempt(|| fs.sync_dir(Path::new("/")))?;

        promises.set_power_cuts(false);
        promises.attempt(|| Reason::Caller.apply(|| fs.remove_dir_all(Path::new(DIRECTORY))))?;
        promises.attempt(|| fs.sync_volumes(&[Path::new("/")]))?;
        promises.change(std::mem::take);
        Ok(has_run)
    }
}

impl OpenDirectory<'_> {
    /// Lets `rival` interrupt `action` at a boundary of its steps. The power cuts begin there.
    fn schedule(&self, rival: Rival, action: Action, boundary: usize) {
        let (fs, directory) = (Arc::clone(&self.fs), Arc::clone(&self.directory));
        let (journal, logs) = (Arc::clone(&self.journal), self.logs.clone());
        // A node holds the partition's append lock during these actions.
        let allows_appends = !matches!(
            action,
            Action::Truncate(..) | Action::Restart(..) | Action::Delete(_)
        );
        self.promises.interrupt_at(boundary, move |promises| {
            let open = OpenDirectory {
                fs,
                directory,
                journal,
                logs,
                promises,
            };
            let appends = !rival.appended.is_empty();
            let can_append = allows_appends && !open.logs[TOPICS[0]].would_block_append();
            if (appends && !can_append) || (rival.commits && open.journal.would_block_commit()) {
                return;
            }
            promises.set_power_cuts(true);
            if appends {
                open.append(TOPICS[0], rival.appended)
                    .expect("a healthy disk");
            }
            if rival.commits {
                open.append(TOPICS[1], &[15]).expect("a healthy disk");
                open.commit_without_flush();
                open.journal.release().expect("a healthy disk");
            }
        });
    }

    /// Commits all logs. A log that the journal refuses is not flushed, since that would wait for the interrupted action.
    fn commit_without_flush(&self) {
        let topics = &self.promises.now().topics;
        let logs = topics
            .iter()
            .map(|(name, topic)| (&*self.logs[name], topic.id));
        let ends = self.journal.commit(&Vec::from_iter(logs));
        for (name, end) in topics.keys().zip(ends) {
            let Some(end) = end else { continue };
            self.change(name, |promise| {
                // The records that a running truncation removes are not promised.
                let kept = promise.written.last().map_or(0, |last| last.offset + 1);
                promise.durable = promise.durable.max(end.0.min(kept));
            });
        }
    }
}

impl Scenario for Interleaved {
    type Promise = JournalPromise;

    fn name(&self) -> String {
        self.0.name()
    }

    fn describe(&self) -> String {
        format!(
            "{}The last action is interrupted by each of {RIVALS:?}\n",
            self.0.describe()
        )
    }

    fn run(
        &self,
        fs: Arc<dyn FileSystem>,
        promises: &Promises<JournalPromise>,
        is_first: bool,
    ) -> Result<(), DiskFailed> {
        if !is_first {
            return self.0.run(fs, promises, false);
        }
        promises.set_power_cuts(false);
        let mut has_interrupted = false;
        for rival in RIVALS {
            let mut boundary = 0;
            while let Some(has_run) = self.round(&fs, promises, rival, boundary)? {
                has_interrupted |= has_run;
                boundary += 1;
            }
        }
        assert!(has_interrupted, "no rival could interrupt the last action");
        Ok(())
    }

    fn failing_directory(&self) -> Option<&'static str> {
        None
    }

    /// Higher than the cost of a check, since the rounds repeat most steps many times.
    fn check_cost(&self) -> u8 {
        16
    }

    fn check(&self, disk: &Disk, promise: &JournalPromise) {
        self.0.check(disk, promise);
    }
}
