//! The journals of the log directories: when they are created and emptied.
//!
//! A journal makes appends to all partitions of a log directory durable with one sync. `ottla_storage::broker::journal`
//! has its format and its invariants.
//!
//! O1  the journal of a log directory is recovered before any log in it is opened (`open_storage`)
//! O2  a journal is recovered only if no other process of this node has registered with its directory since,
//!     because that process may have changed the logs
//! O3  a journal is created only after enough syncs to be worth it, so that an idle node writes nothing
//! O4  a journal is created only after this process has registered, since it names the registrations under which
//!     it may be recovered (O2). A follower appends and syncs before that

use std::sync::Arc;

use ottla_config::BrokerConfig;
use ottla_metadata::Image;
use ottla_storage::{
    Log,
    broker::{StorageError, journal::WRITE_BEHIND_BYTES, sync_together},
};
use ottla_types::{Now, Offset, Saturate, Uuid};

use super::{
    HostedPartitions,
    directories::{Directories, Directory, DirectoryError},
    output::Output,
    partition::Partition,
};
use crate::support::{Summary, with_causes};

/// If the journal fills quickly, and there are more logs than this, they are synced with one sync of the file system
/// instead of one for each log. That also writes the unsynced data of all others on the file system, and commits wait
/// meanwhile.
const MIN_LOGS_FOR_VOLUME_SYNC: usize = 256;

fn incarnation(image: &Image, config: &BrokerConfig) -> Option<Uuid> {
    let broker = image.cluster().broker(config.identity.node_id);
    broker.map(|broker| broker.incarnation_id)
}

fn write_behind(log_dir: &Directory) {
    let bytes = log_dir.journal().write_behind();
    log_dir.counters().written_back.add(bytes);
}

/// Whether a journal may be full before the last `percent_left` of its logs are synced one by one.
///
/// The limit rises from 62% of the journal for the first log to 92% for the last. It stays well above the schedule of
/// [`HostedPartitions::sync_paced`], so that a short stall does not cause a sync of the whole volume.
fn may_fill_up((used, capacity): (u64, u64), percent_left: u32) -> bool {
    used >= capacity / 100 * (92 - u64::from(percent_left) * 30 / 100)
}

impl HostedPartitions {
    /// Implements [`Node::sync`](crate::Node::sync).
    pub(crate) fn sync(
        &self,
        now: Now,
        directory: Uuid,
        partitions: &[Arc<Partition>],
        out: &mut Vec<Output>,
    ) {
        let Some(log_dir) = self.directories.by_id(directory) else {
            return;
        };
        let journal = log_dir.journal();
        let logs: Vec<_> = partitions.iter().map(|it| it.begin_sync()).collect();
        let inside = |index: usize| {
            partitions
                .get(index)
                .is_some_and(|it| it.directory() == directory)
        };
        let (places, waiting): (Vec<usize>, Vec<_>) = logs
            .iter()
            .zip(partitions)
            .enumerate()
            .filter(|(index, _)| inside(*index))
            .map(|(index, (log, partition))| (index, (&**log, partition.topic_id())))
            .unzip();
        let mut ends = vec![None; partitions.len()];
        for (place, end) in places.into_iter().zip(journal.commit(&waiting)) {
            if let Some(slot) = ends.get_mut(place) {
                *slot = end;
            }
        }
        for (partition, end) in partitions.iter().zip(ends) {
            match end {
                Some(end) => self.synced(now, partition, end, out),
                None => {
                    log_dir.counters().journal_bypasses.add(1);
                    out.push(Output::Flush(Arc::clone(partition)));
                }
            }
        }
        if journal.needs_write_behind() || journal.is_half_full() {
            out.push(Output::KeepJournal(directory));
        }
    }

    /// Counts a sync, and orders the creation of the directory's journal once there were enough (O3).
    pub(super) fn count_sync(&self, directory: Uuid, out: &mut Vec<Output>) {
        let Some(log_dir) = self.directories.by_id(directory) else {
            return;
        };
        log_dir.count_ended_sync();
        if log_dir.journal().count_sync() {
            out.push(Output::KeepJournal(directory));
        }
    }

    /// Implements [`Node::has_journal`](crate::Node::has_journal).
    pub(crate) fn has_journal(&self, directory: Uuid) -> bool {
        let log_dir = self.directories.by_id(directory);
        log_dir.is_some_and(|log_dir| log_dir.journal().is_ready())
    }

    /// Implements [`Node::keep_journal`](crate::Node::keep_journal).
    pub(crate) fn keep_journal(
        &self,
        now: Now,
        directory: Uuid,
        pause: impl Fn(u32),
        out: &mut Vec<Output>,
    ) -> Result<(), DirectoryError> {
        let Some(log_dir) = self.directories.by_id(directory) else {
            return Ok(());
        };
        let journal = log_dir.journal();
        if journal.is_absent() {
            if !self.is_registered() {
                return Ok(());
            }
            let logs = self.partitions_in(directory).len();
            let incarnations = self.incarnations.lock().clone();
            return Ok(journal
                .make(logs, &incarnations, pause)
                .map_err(StorageError::from)?);
        }
        write_behind(log_dir);
        let wipe = journal.take_due_wipe();
        if journal.is_half_full() || wipe.is_some_and(|it| !journal.has_released(it)) {
            self.empty_journal(now, log_dir, &pause, out)?;
        }
        // The outputs that report a failed directory must not wait for further writes to its disk.
        if let Some(position) = wipe.filter(|_| log_dir.is_online()) {
            let pause = |percent| {
                pause(percent);
                write_behind(log_dir);
            };
            journal.wipe(position, pause).map_err(StorageError::from)?;
        }
        Ok(())
    }

    /// Orders that a journal's copies of removed records are overwritten, if that is due.
    pub(super) fn review_journal(&self, directory: Uuid, out: &mut Vec<Output>) {
        let log_dir = self.directories.by_id(directory);
        if log_dir.is_some_and(|it| it.is_online() && it.journal().review_removals()) {
            out.push(Output::KeepJournal(directory));
        }
    }

    /// Syncs the logs that have records in a journal, and frees its space.
    fn empty_journal(
        &self,
        now: Now,
        log_dir: &Directory,
        pause: impl Fn(u32),
        out: &mut Vec<Output>,
    ) -> Result<(), DirectoryError> {
        let (directory, journal) = (log_dir.id(), log_dir.journal());
        if journal.is_outgrown(self.partitions_in(directory).len()) {
            journal.give_up();
        }
        let end = journal.end();
        let mut behind = self.partitions_in(directory);
        behind.retain(|partition| partition.log().is_behind_journal(end));
        let logs: Vec<_> = behind.iter().map(|partition| partition.log()).collect();
        let logs: Vec<&Log> = logs.iter().map(|log| &**log).collect();
        let flushed = self.sync_paced(log_dir, &logs, pause);
        let mut failed = Summary::default();
        for (partition, flushed) in behind.iter().zip(flushed) {
            match flushed {
                Ok(end) => self.synced_in_background(now, partition, end, out),
                Err(StorageError::Closed) => {}
                // The failure of the directory is logged.
                Err(StorageError::Latched(_)) => self.review_failed_log(partition, out),
                Err(error) => {
                    failed.add(with_causes(&error));
                    self.review_failed_log(partition, out);
                }
            }
        }
        if let Some(count) = failed.count() {
            tracing::error!(
                "Cannot sync {count} logs, whose records stay in the journal: {failed}"
            );
        }
        let released = if journal.is_ready() {
            journal.release()
        } else {
            journal.remove().map(drop)
        };
        released.map_err(StorageError::from)?;
        // Removing the partitions of deleted topics may have failed while the journal was full or broken: try
        // again.
        if Directories::has_retired(log_dir) {
            out.push(Output::RemovePartitions(directory));
        }
        Ok(())
    }

    /// Syncs logs to free the space of a journal that is half full, and returns the result for each.
    ///
    /// The work is spread over the time in which the next quarter of the journal fills: each step of writeback begins
    /// with a pause, unless a larger share of that quarter is used than of the logs will be synced after this one.
    fn sync_paced(
        &self,
        log_dir: &Directory,
        logs: &[&Log],
        pause: impl Fn(u32),
    ) -> Vec<Result<Offset, StorageError>> {
        let journal = log_dir.journal();
        let mut flushed = Vec::with_capacity(logs.len());
        let mut can_sync_volume = true;
        while let Some(rest @ [log, later @ ..]) = logs.get(flushed.len()..) {
            let percent_left: u32 = (later.len() * 100 / logs.len()).saturate();
            let is_urgent = !journal.is_ready() || may_fill_up(journal.usage(), percent_left);
            if can_sync_volume && is_urgent && later.len() >= MIN_LOGS_FOR_VOLUME_SYNC {
                let ends = sync_together(self.directories.fs(), rest);
                can_sync_volume = ends.is_some();
                flushed.extend(ends.unwrap_or_default());
                continue;
            }
            log.begin_writing(|bytes| {
                if journal.leisure() > percent_left {
                    pause(100);
                }
                write_behind(log_dir);
                let step = bytes.min(WRITE_BEHIND_BYTES);
                log_dir.counters().written_back.add(step);
                step
            });
            flushed.push(log.flush());
        }
        flushed
    }

    /// Whether the published image has the registration of this process, not that of an earlier one.
    fn is_registered(&self) -> bool {
        let image = self.context.image();
        let broker = image.cluster().broker(self.context.node_id());
        broker.is_some_and(|broker| broker.epoch == self.context.broker_epoch())
    }

    /// Stores this process's incarnation id from the image. Its journals may be recovered under it (O2).
    pub(crate) fn note_registration(&self, image: &Image) {
        let mut incarnations = self.incarnations.lock();
        if let Some(id) = incarnation(image, self.context.static_config())
            && incarnations.last() != Some(&id)
        {
            incarnations.push(id);
        }
    }
}
