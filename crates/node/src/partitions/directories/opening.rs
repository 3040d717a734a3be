//! Opens the log of a partition, or creates it.

use std::sync::{Arc, atomic::Ordering};

use ottla_metadata::Topic;
use ottla_storage::{Log, LogConfig};
use ottla_types::{Now, Offset, PartitionIndex, TopicPartition};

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
        let existing = self.claim(&name, topic, plan.assigned)?;
        let is_new = existing.is_none();
        let (dir_index, found) = match existing {
            Some(existing) => existing,
            None => self.make(&name, topic, plan)?,
        };
        let directory = self.at(dir_index)?;
        let (start, high_watermark) = directory.open_state(&name, is_new, now);
        let opened = Log::open(Arc::clone(&self.fs), found.path.clone(), config, start);
        let opened = self.report_error(directory, opened).and_then(|opened| {
            if !is_new {
                let lowered = directory.lower_recovery_point(&name, opened.0.log_end_offset());
                self.report_error(directory, lowered)?;
            }
            Ok(opened)
        });
        match opened {
            Ok((log, recovered)) => {
                self.cuts.add(found.path, recovered.cut);
                if !is_new {
                    directory.partitions.fetch_add(1, Ordering::Relaxed);
                }
                Ok(OpenedLog {
                    high_watermark: high_watermark
                        .clamp(log.log_start_offset(), log.log_end_offset()),
                    log: directory.partition_log(log),
                })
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
