//! Carries out the outputs of the node: hands each to the thread that is responsible for it.

use std::sync::{Arc, mpsc};

use crossbeam_channel::Sender;
use ottla_net::{ConnectionQuota, Wakers, let_others_run};
use ottla_node::{FailedDirectory, Message, Node, Output, Partition};
use ottla_types::{Mono, Uuid};
use tracing::{error, warn};

use super::{
    disks::{DirectoryThreads, DiskThreads},
    fetchers::FetcherThreads,
    housekeeping::HousekeepingTask,
    metadata::MetadataMessage,
};
use crate::{clock::Clock, error::with_causes, failure::Failure};

/// The channels and thread pools that the outputs go to. Sending never blocks. Messages to a thread that has ended are
/// dropped, since the node is stopping then.
#[derive(Clone, Debug)]
pub(crate) struct Dispatch {
    pub(crate) node: Arc<Node>,
    pub(crate) clock: Clock,
    pub(crate) wakers: Wakers,
    pub(crate) disks: Arc<DiskThreads>,
    pub(crate) metadata: mpsc::Sender<MetadataMessage>,
    pub(crate) deadlines: Sender<Mono>,
    /// Wakes the threads that move partitions between log directories.
    pub(crate) wake_movers: Sender<()>,
    pub(crate) fetchers: Arc<FetcherThreads>,
    /// Messages to other brokers about transactions.
    pub(crate) peer_messages: Sender<Message>,
    /// Wakes the publisher thread after logs of new partitions were created.
    pub(crate) logs_created: Sender<()>,
    /// Partitions with index entries that are not in their files yet.
    pub(crate) index_writes: Sender<Arc<Partition>>,
    /// Wakes the task that applies the dynamic configuration to the listeners.
    pub(crate) config_changed: Arc<tokio::sync::Notify>,
    /// The limits of the number of connections.
    pub(crate) connections: ConnectionQuota,
    pub(crate) sasl: Arc<crate::network::sasl::Sasl>,
    pub(crate) tls: Arc<crate::network::tls::Tls>,
    pub(crate) metrics: crate::metrics::NodeMetrics,
    /// Set when the node has to halt.
    pub(crate) failed: Failure,
    /// Whether the node may change the state of the process, such as its limits and its allocator.
    pub(crate) owns_process: bool,
}

impl AsRef<Failure> for Dispatch {
    fn as_ref(&self) -> &Failure {
        &self.failed
    }
}

impl Dispatch {
    /// Closes the connections of deleted users, and of delegation tokens that have expired or were removed.
    pub(crate) fn enforce_grants(&self) {
        let (sasl, now) = (&self.sasl, self.clock.now().wall);
        sasl.grants.enforce(&self.node, sasl, &self.wakers, now);
    }

    pub(crate) fn carry_out(&self, outputs: Vec<Output>) {
        for output in outputs {
            match output {
                Output::Wake(token) => self.wakers.wake(token),
                Output::Sync(partition) => {
                    let directory = partition.directory();
                    self.with_directory_threads(directory, |threads| {
                        if self.node.has_journal(directory) {
                            threads.commit(self, directory, partition);
                        } else {
                            threads.flushers.submit(self, partition);
                        }
                    });
                }
                Output::Flush(partition) => {
                    self.with_directory_threads(partition.directory(), |threads| {
                        threads.flushers.submit(self, partition);
                    });
                }
                Output::KeepJournal(directory) => {
                    self.with_directory_threads(directory, |threads| {
                        threads.journal_keeper.submit_once(self, directory);
                    });
                }
                Output::LogFailed(partition) => {
                    let mut out = Vec::new();
                    self.node.log_failed(&partition, &mut out);
                    self.carry_out(out);
                }
                Output::WriteIndex(partition) => drop(self.index_writes.send(partition)),
                // If the channel is full, a thread is about to wake up anyway.
                Output::Move => drop(self.wake_movers.try_send(())),
                Output::DirectoryFailed(failed) => self.directory_failed(&failed),
                Output::LoadCoordinator(partition) => {
                    self.with_directory_threads(partition.directory(), |threads| {
                        threads.loaders.submit(self, partition);
                    });
                }
                Output::Coordinator(task) => {
                    self.with_directory_threads(task.partition().directory(), |threads| {
                        if task.is_optional() {
                            threads.writeback.submit(self, task);
                        } else if task.is_writeback() {
                            threads.scrubber.submit(self, task);
                        } else if task.is_computation() {
                            threads.matchers.submit(self, task);
                        } else {
                            threads.coordinators.submit(self, task);
                        }
                    });
                }
                Output::RemovePartitions(directory) => {
                    self.with_directory_threads(directory, |threads| {
                        let task = HousekeepingTask::RemovePartitions(directory);
                        threads.housekeeper.submit_once(self, task);
                    });
                }
                Output::Metadata(request) => {
                    let message = MetadataMessage::Request(request, self.clock.mono());
                    drop(self.metadata.send(message));
                }
                Output::RoleChanged(partition) => {
                    let (now, mut out) = (self.clock.now(), Vec::new());
                    self.node.role_changed(now, &partition, &mut out);
                    self.carry_out(out);
                }
                Output::Fetch => self.fetchers.wake(self),
                Output::Message(message) => drop(self.peer_messages.send(message)),
                // `tracing` caches for each log statement whether its level is enabled.
                Output::LogLevels => tracing_core::callsite::rebuild_interest_cache(),
                Output::Tick(deadline) => drop(self.deadlines.send(deadline)),
            }
        }
    }

    /// Like [`Self::carry_out`], on a thread that may wait for a disk. If all partitions to sync are in the same log
    /// directory, and it has a journal, this thread commits the journal itself, after all other outputs.
    pub(crate) fn carry_out_waiting(&self, outputs: Vec<Output>) {
        let directory = |output: &Output| match output {
            Output::Sync(partition) => Some(partition.directory()),
            _ => None,
        };
        let first = outputs.iter().find_map(directory);
        let is_only = |one: &Uuid| outputs.iter().filter_map(directory).all(|it| it == *one);
        let here = first.filter(|one| is_only(one) && self.node.has_journal(*one));
        let Some(here) = here else {
            self.carry_out(outputs);
            return;
        };
        let mut waiting = Vec::new();
        let others = outputs.into_iter().filter_map(|output| match output {
            Output::Sync(partition) => {
                waiting.push(partition);
                None
            }
            other => Some(other),
        });
        self.carry_out(others.collect());
        let_others_run();
        self.with_directory_threads(here, |threads| threads.commit_here(self, here, waiting));
    }

    /// Calls `task` with the threads of a log directory.
    fn with_directory_threads(&self, directory: Uuid, task: impl FnOnce(&DirectoryThreads)) {
        if let Some(threads) = self.disks.of(directory) {
            task(threads);
        }
    }

    fn directory_failed(&self, failed: &FailedDirectory) {
        let path = failed.path.display();
        let names = failed.partitions.iter().map(|partition| {
            let (topic, index) = (partition.topic(), partition.index());
            format!("{topic}-{}", index.0)
        });
        let names: Vec<String> = names.collect();
        error!("Error in log dir {path}: {}", with_causes(&failed.cause));
        warn!(
            "Stopping serving replicas in dir {path} with uuid {} because the log directory has failed.",
            failed.id
        );
        warn!(
            "Stopped serving the partitions {} because they are in the failed log directory {path}.",
            names.join(",")
        );
        if let Some(reason) = &failed.fatal {
            error!("{reason}");
            self.failed.set(reason.to_string());
        }
        drop(
            self.metadata
                .send(MetadataMessage::DirectoryFailed(failed.id)),
        );
    }
}
