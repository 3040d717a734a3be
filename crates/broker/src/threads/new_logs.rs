//! Follows the threads of the log directories while they create the logs of new partitions.
//!
//! The response to CreateTopics or CreatePartitions is held until this node serves its partitions of the topics. If no
//! log is finished for [`HANG_TIMEOUT`], the directories with pending logs are not waited for until they have created
//! all of them.

use std::{collections::BTreeSet, mem, time::Duration};

use crossbeam_channel::Receiver;
use ottla_node::Output;
use ottla_quorum::MetadataReply;
use ottla_types::{Mono, RequestToken, TopicId, Uuid};
use tracing::{info, warn};

use super::dispatch::Dispatch;

/// A disk counts as hanging if no log is finished for this time. A healthy disk needs less than a millisecond for a
/// log. If the machine is busy, a sync may take a hundred times that.
const HANG_TIMEOUT: Duration = Duration::from_millis(500);
/// The same limit while the replicas of deleted topics are synced, which comes before the first log of their name.
const REMOVAL_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub(crate) struct NewLogs {
    /// Receives a message whenever the threads of a log directory have created logs.
    logs_created: Receiver<()>,
    /// Log directories whose disks hang. No reply waits for them.
    hanging: BTreeSet<Uuid>,
    /// The replies that wait, each with its topics.
    held: Vec<(Vec<TopicId>, RequestToken, MetadataReply)>,
    /// The last progress, while logs are pending on a disk that does not hang.
    progress: Option<Progress>,
}

#[derive(Clone, Copy, Debug)]
struct Progress {
    /// The number of finished creations.
    finished: u64,
    /// The number of pending removals.
    removals: usize,
    /// The time by which another creation or removal must finish.
    deadline: Mono,
}

impl NewLogs {
    pub(crate) const fn new(logs_created: Receiver<()>) -> Self {
        Self {
            logs_created,
            hanging: BTreeSet::new(),
            held: Vec::new(),
            progress: None,
        }
    }

    /// Receives a message when logs may have been created.
    pub(crate) const fn logs_created(&self) -> &Receiver<()> {
        &self.logs_created
    }

    /// Asks the threads of the log directories to create the missing logs.
    pub(crate) fn create(&mut self, dispatch: &Dispatch) {
        let pending = dispatch.node.directories_with_creations();
        self.watch(dispatch, &pending);
        for directory in pending {
            if let Some(threads) = dispatch.disks.of(directory) {
                threads.log_creator.submit_once(dispatch, directory);
            }
        }
    }

    /// Takes the reply to a client's request, which [`Self::review`] passes on.
    pub(crate) fn hold(&mut self, dispatch: &Dispatch, token: RequestToken, reply: MetadataReply) {
        self.held
            .push((dispatch.node.topics_created_by(&reply), token, reply));
    }

    /// The time at which [`Self::review`] is due, even if nothing happens.
    pub(crate) fn deadline(&self) -> Option<Mono> {
        self.progress.map(|it| it.deadline)
    }

    /// Passes on the replies that no longer wait.
    pub(crate) fn review(&mut self, dispatch: &Dispatch, out: &mut Vec<Output>) {
        let node = &dispatch.node;
        self.watch(dispatch, &node.directories_with_creations());
        for (topics, token, reply) in mem::take(&mut self.held) {
            if node.directories_creating(&topics).is_subset(&self.hanging) {
                node.controller_replied(dispatch.clock.now(), Some(token), reply, out);
            } else {
                self.held.push((topics, token, reply));
            }
        }
    }

    /// Finds the hanging disks among those with `pending` logs.
    fn watch(&mut self, dispatch: &Dispatch, pending: &BTreeSet<Uuid>) {
        self.forget_recovered(dispatch, pending);
        let (node, now) = (&dispatch.node, dispatch.clock.mono());
        let (working, finished) = (pending - &self.hanging, node.finished_creations());
        let removals: usize = working.iter().map(|it| node.pending_removals(*it)).sum();
        let has_stalled = |it: &Progress| it.finished == finished && it.removals <= removals;
        self.progress = match self.progress.filter(has_stalled) {
            _ if working.is_empty() => None,
            Some(last) if now < last.deadline => Some(last),
            Some(_) => {
                for directory in working {
                    let path = path(dispatch, directory);
                    warn!(
                        "{path} does not respond: its new partitions are not served until it does"
                    );
                    self.hanging.insert(directory);
                }
                None
            }
            None => {
                let is_removing = removals > 0 || self.progress.is_some_and(|it| it.removals > 0);
                let timeout = if is_removing {
                    REMOVAL_TIMEOUT
                } else {
                    HANG_TIMEOUT
                };
                Some(Progress {
                    finished,
                    removals,
                    deadline: now + timeout,
                })
            }
        };
    }

    /// Stops treating log directories without pending logs as hanging.
    fn forget_recovered(&mut self, dispatch: &Dispatch, pending: &BTreeSet<Uuid>) {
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
