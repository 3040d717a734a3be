//! Opens the log of a partition, or creates it.

use std::sync::{Arc, atomic::Ordering};

use ottla_metadata::Topic;
use ottla_storage::{Log, LogConfig, directory::PartitionDirectory};
use ottla_types::{Now, Offset, PartitionIndex, TopicId, TopicPartition};
use tracing::warn;

use super::{Directories, DirectoryError, Plan};
use crate::partitions::partition::PartitionLog;

/// An opened log with its high watermark.
pub(crate) struct OpenedLog {
    pub(crate) log: PartitionLog,
    pub(crate) high_watermark: Offset,
}

impl Directories {
    /// Opens the log of a partition: the existing one with its topic id, or else a new one in the log directory
    /// that `plan` names.
    ///
    /// If an existing log fails to open, its directory entry is kept, so that no second, empty log is created for
    /// the partition. The next change of the partition's metadata, or the next start, tries again.
    pub(crate) fn open_log(
        &self,
        now: Now,
        topic: &Topic,
        index: PartitionIndex,
        config: Arc<LogConfig>,
        plan: Plan,
    ) -> Result<OpenedLog, DirectoryError> {
        if *self.is_abandoned.get_or_init(|| false) {
            return Err(DirectoryError::NoneOnline);
        }
        let name = TopicPartition {
            topic: Arc::clone(&topic.name),
            partition: index,
        };
        if let Some(existing) = self.claim(&name, topic, plan.assigned)?
            && let Some(opened) = self.open_in(now, topic.id, existing, &config, false)?
        {
            return Ok(opened);
        }
        let may_create = |record| self.may_create(&name, topic.id, record);
        if !plan.is_new() && !topic.partition(index).is_some_and(may_create) {
            return Err(DirectoryError::Lost);
        }
        let created = self.make(&name, topic, plan)?;
        let opened = self.open_in(now, topic.id, created, &config, true)?;
        opened.ok_or(DirectoryError::Lost)
    }

    /// Opens the log in a partition directory. Returns `None`, and sets the directory aside, if the segments were
    /// removed from it.
    fn open_in(
        &self,
        now: Now,
        topic: TopicId,
        (dir_index, found): (usize, PartitionDirectory),
        config: &Arc<LogConfig>,
        is_new: bool,
    ) -> Result<Option<OpenedLog>, DirectoryError> {
        let (directory, name) = (self.at(dir_index)?, &found.partition);
        let (start, high_watermark) = directory.open_state(name, is_new, now);
        let fs = Arc::clone(&self.fs);
        let opened = Log::open(fs, found.path.clone(), Arc::clone(config), start);
        let opened = self.report_error(directory, opened).and_then(|(log, recovered)| {
            let end = log.log_end_offset();
            if recovered.cut.is_none() && end <= start.log_start_offset && end < start.recovery_point {
                drop(log);
                directory.listed.insert((topic, name.partition));
                let stray = self.mark_stray(directory, &found)?;
                warn!(
                    "The segments of {name} are gone; it had records up to offset {}. The rest of its directory was \
                     renamed to {}.",
                    start.recovery_point,
                    stray.path.display()
                );
                return Ok(None);
            }
            if !is_new {
                self.report_error(directory, directory.lower_recovery_point(name, end))?;
            }
            Ok(Some((log, recovered)))
        });
        match opened {
            Ok(None) => Ok(None),
            Ok(Some((log, recovered))) => {
                self.cuts.add(found.path, recovered.cut);
                if !is_new {
                    directory.partitions.fetch_add(1, Ordering::Relaxed);
                }
                Ok(Some(OpenedLog {
                    high_watermark: high_watermark
                        .clamp(log.log_start_offset(), log.log_end_offset()),
                    log: directory.partition_log(log),
                }))
            }
            Err(error) => {
                if is_new {
                    directory.decrement_partitions();
                }
                self.unclaimed.add(dir_index, found);
                Err(error)
            }
        }
    }
}
