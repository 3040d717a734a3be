//! Waits until the threads of the log directories have created the logs of new partitions.
//!
//! The response to CreateTopics is sent when the logs of the topic are created. A disk that hangs
//! must not delay the responses for other topics: if no log is finished for [`HANG_TIMEOUT`], the
//! directories with pending logs are not waited for until they have created all of them.

use std::{collections::BTreeSet, mem, time::Duration};

use crossbeam_channel::Receiver;
use ottla_types::Uuid;
use tracing::{info, warn};

use super::dispatch::Dispatch;

/// A disk counts as hanging if no log is finished for this time. A healthy disk needs less than a millisecond for a
/// log. If the machine is busy, a sync may take a hundred times that.
const HANG_TIMEOUT: Duration = Duration::from_millis(500);

#[derive(Debug)]
pub(crate) struct NewLogs {
    /// Receives a message whenever the threads of a log directory have created logs.
    logs_created: Receiver<()>,
    /// Log directories whose disks hang. [`Self::create`] does not wait for them.
    hanging: BTreeSet<Uuid>,
}

impl NewLogs {
    pub(crate) const fn new(logs_created: Receiver<()>) -> Self {
        Self {
            logs_created,
            hanging: BTreeSet::new(),
        }
    }

    /// Receives a message when logs may have been created for which [`Self::create`] did not wait.
    pub(crate) const fn logs_created(&self) -> &Receiver<()> {
        &self.logs_created
    }

    /// Asks the threads of the log directories to create the missing logs, and waits for them; with
    /// `waits_for_all` also for disks that hang.
    pub(crate) fn create(&mut self, dispatch: &Dispatch, waits_for_all: bool) {
        let node = &dispatch.node;
        let mut pending = node.directories_with_creations();
        for directory in &pending {
            if let Some(threads) = dispatch.disks.of(*directory) {
                threads.log_creator.submit_once(dispatch, *directory);
            }
        }
        self.forget_recovered(dispatch);
        let mut finished = node.finished_creations();
        while !pending.is_subset(&self.hanging) && !dispatch.failed.is_set() {
            let was_notified = self.logs_created.recv_timeout(HANG_TIMEOUT).is_ok();
            let finished_before = mem::replace(&mut finished, node.finished_creations());
            pending = node.directories_with_creations();
            if !was_notified && finished == finished_before && !waits_for_all {
                for directory in pending.difference(&self.hanging) {
                    let path = path(dispatch, *directory);
                    warn!(
                        "{path} does not respond: its new partitions are not served until it does"
                    );
                }
                self.hanging.append(&mut pending);
            }
        }
    }

    /// Stops treating log directories without pending logs as hanging.
    pub(crate) fn forget_recovered(&mut self, dispatch: &Dispatch) {
        if self.hanging.is_empty() {
            return;
        }
        let pending = dispatch.node.directories_with_creations();
        self.hanging.retain(|directory| {
            let is_hanging = pending.contains(directory);
            if !is_hanging {
                let path = path(dispatch, *directory);
                info!("{path} responds again: its new partitions are served");
            }
            is_hanging
        });
    }
}

fn path(dispatch: &Dispatch, directory: Uuid) -> String {
    let mut all = dispatch.node.directories().all().iter();
    let directory = all.find(|it| it.id() == directory);
    directory.map_or_else(String::new, |it| it.path().display().to_string())
}
