//! Disks that are slow or hang, and the threads of a real process that wait for them.
//!
//! A task of the log directories runs at the moment at which it completes. Appends never block, but a fetcher's thread
//! stops after one that a real disk would have kept waiting. All log directories are on one disk, unless a test lets a single
//! one hang. The metadata log is on another disk.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    sync::Arc,
    time::Duration,
};

use ottla_interbroker::{LinkEvent, LinkId};
use ottla_node::{ApplyFault, DirectoryError, Node, Output, ReplicaFetchers};
use ottla_types::{Mono, Uuid};

use super::{Order, TestNode};

/// The state of a node's disks. By default, every task completes at once.
#[derive(Debug, Default)]
pub(super) struct Disks {
    /// The time that a task of a log directory takes.
    latency: Duration,
    data_hangs: bool,
    /// The running tasks of the log directories, each with the time at which it completes unless the disk hangs.
    tasks: Vec<(Mono, Output)>,
    /// The end of the last commit of the journal that is running or queued.
    commit_ends: Mono,
    /// A log directory that hangs alone, and its syncs.
    hanging: Option<(Uuid, Vec<Output>)>,
    /// The messages that wait for the metadata thread; `None` if it is not blocked.
    metadata_queue: Option<Vec<MetadataMessage>>,
    /// The undeleted topics for which a real node would have logged [`DirectoryError::KeptCopyLost`].
    lost_copies: BTreeSet<Arc<str>>,
}

#[derive(Debug)]
enum MetadataMessage {
    Output(Output),
    Link(LinkId, LinkEvent),
}

impl Disks {
    /// The log directory for whose next sync a fetcher's thread waits after a turn with these outputs: it has appended to a
    /// hanging disk, or commits the journal itself.
    pub(super) fn blocking_directory(
        &self,
        node: &Node,
        now: Mono,
        outputs: &[Output],
    ) -> Option<Uuid> {
        let may_commit = !self.latency.is_zero() && self.commit_ends <= now;
        let hangs = |id| self.data_hangs || self.hanging.as_ref().is_some_and(|it| it.0 == id);
        outputs
            .iter()
            .filter_map(directory_to_sync)
            .find(|id| hangs(*id) || may_commit && node.has_journal(*id))
    }

    pub(super) const fn blocks_quorum(&self) -> bool {
        self.metadata_queue.is_some()
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        let ends = self.tasks.iter().map(|(end, _)| *end);
        ends.min().filter(|_| !self.data_hangs)
    }

    /// Queues the event of a connection if its thread is blocked. Otherwise returns it.
    pub(super) fn queue_event(&mut self, link: LinkId, event: LinkEvent) -> Option<LinkEvent> {
        let is_of_quorum = !ReplicaFetchers::owns(link) && !ottla_node::Messenger::owns(link);
        match &mut self.metadata_queue {
            Some(queue) if is_of_quorum => queue.push(MetadataMessage::Link(link, event)),
            _ => return Some(event),
        }
        None
    }

    /// The end of the commit that covers an append: one that has begun does not.
    fn join_commit(&mut self, now: Mono) -> Mono {
        if self.commit_ends < now + self.latency {
            self.commit_ends = self.commit_ends.max(now) + self.latency;
        }
        self.commit_ends
    }
}

fn directory_to_sync(output: &Output) -> Option<Uuid> {
    match output {
        Output::Sync(partition) => Some(partition.directory()),
        _ => None,
    }
}

/// Whether a thread of a log directory carries out this output.
const fn needs_data_disk(output: &Output) -> bool {
    matches!(
        output,
        Output::Sync(_)
            | Output::Flush(_)
            | Output::KeepJournal(_)
            | Output::WriteIndex(_)
            | Output::RemovePartitions(_)
            | Output::LoadCoordinator(_)
            | Output::Coordinator(_)
    )
}

impl TestNode {
    /// Sets the time that each further task of a log directory takes.
    pub(crate) const fn set_disk_latency(&mut self, latency: Duration) {
        self.disks.latency = latency;
    }

    pub(crate) const fn data_disk_hangs(&self) -> bool {
        self.disks.data_hangs
    }

    pub(crate) const fn has_hanging_disk(&self) -> bool {
        self.disks.data_hangs || self.disks.blocks_quorum()
    }

    /// Lets no task of a log directory complete, and creates no logs, until [`Self::resume_data_disk`].
    pub(crate) const fn hang_data_disk(&mut self) {
        self.disks.data_hangs = true;
    }

    /// Lets no sync in one log directory complete until [`Self::resume_data_disk`].
    pub(crate) fn hang_directory(&mut self, directory: Uuid) {
        self.disks.hanging.get_or_insert((directory, Vec::new()));
    }

    pub(crate) fn resume_data_disk(&mut self) {
        if let Some((_, syncs)) = self.disks.hanging.take() {
            self.disks
                .tasks
                .extend(syncs.into_iter().map(|it| (self.now.mono, it)));
            self.run_due_tasks();
        }
        if mem::take(&mut self.disks.data_hangs) {
            self.run_due_tasks();
            if !self.holds_logs {
                // If a log cannot be created, requests for its partition get an error.
                drop(self.create_logs());
            }
        }
    }

    /// Remembers the lost copies among `faults`, and returns all faults.
    pub(super) fn note_lost_copies(&mut self, faults: Vec<ApplyFault>) -> Vec<ApplyFault> {
        let lost = faults
            .iter()
            .filter(|it| matches!(it.source, DirectoryError::KeptCopyLost));
        self.disks
            .lost_copies
            .extend(lost.map(|it| Arc::clone(&it.topic)));
        faults
    }

    /// Whether the node has reported that the copy on which the undelete of `topic` relies is lost.
    pub(crate) fn has_lost_copy(&self, topic: &str) -> bool {
        self.disks.lost_copies.contains(topic)
    }

    /// Blocks the metadata thread until [`Self::resume_metadata_disk`].
    pub(crate) fn hang_metadata_disk(&mut self) {
        self.disks.metadata_queue.get_or_insert_default();
    }

    /// Passes the messages that have waited to the quorum. They share one turn.
    pub(crate) fn resume_metadata_disk(&mut self) {
        let Some(queue) = self.disks.metadata_queue.take() else {
            return;
        };
        let held_turn = mem::replace(&mut self.holds_turn, true);
        for message in queue {
            match message {
                MetadataMessage::Output(output) => self.carry_out(Order::Node(output)),
                MetadataMessage::Link(link, event) => self.quorum.link_event(self.now, link, event),
            }
        }
        if !held_turn {
            self.release_turn();
        }
    }

    /// Carries out an order, or queues it if it has to wait for a disk.
    pub(super) fn begin(&mut self, order: Order) {
        let Order::Node(output) = order else {
            return self.carry_out(order);
        };
        let (disks, now) = (&mut self.disks, self.now.mono);
        if let (Output::Metadata(_), Some(queue)) = (&output, &mut disks.metadata_queue) {
            queue.push(MetadataMessage::Output(output));
        } else if let Some((directory, syncs)) = &mut disks.hanging
            && directory_to_sync(&output) == Some(*directory)
        {
            syncs.push(output);
        } else if needs_data_disk(&output) && (disks.data_hangs || !disks.latency.is_zero()) {
            let end = match &output {
                Output::Sync(it) if self.node.has_journal(it.directory()) => disks.join_commit(now),
                _ => now + disks.latency,
            };
            disks.tasks.push((end, output));
        } else {
            self.carry_out(Order::Node(output));
        }
    }

    /// Runs the tasks of the log directories whose time has come.
    pub(super) fn complete_disk_tasks(&mut self) {
        if self.disks.data_hangs {
            return;
        }
        let now = self.now;
        let due = self.disks.tasks.extract_if(.., |(end, _)| *end <= now.mono);
        let due: Vec<Output> = due.map(|(_, output)| output).collect();
        let synced = due.iter().filter_map(directory_to_sync).collect();
        let mut commits = BTreeMap::<_, Vec<_>>::new();
        for output in due {
            match output {
                Output::Sync(it) if self.node.has_journal(it.directory()) => {
                    commits.entry(it.directory()).or_default().push(it);
                }
                output => self.carry_out(Order::Node(output)),
            }
        }
        for (directory, partitions) in commits {
            let mut out = Vec::new();
            self.node.sync(now, directory, &partitions, &mut out);
            self.order(out);
        }
        self.resume_fetchers(&synced);
    }
}
