//! Deletes the oldest records of a partition, on request or by retention.

use std::sync::Arc;

use ottla_config::Writer;
use ottla_storage::broker::StorageError;
use ottla_types::{ErrorCode, Now, Offset};

use super::Partition;
use crate::partitions::output::Output;

impl Partition {
    /// Deletes the records before `before`, or all before the high watermark. Returns the new start of the
    /// log.
    pub(crate) fn delete_records(
        self: &Arc<Self>,
        now: Now,
        before: Option<Offset>,
        out: &mut Vec<Output>,
    ) -> Result<Offset, ErrorCode> {
        let cleanup = self.config.load().cleanup;
        match cleanup.delete || !cleanup.compact {
            true => self.raise_start(now, Writer::DeleteRecords, before, out),
            false => Err(ErrorCode::POLICY_VIOLATION),
        }
    }

    pub(in crate::partitions) fn raise_start(
        self: &Arc<Self>,
        now: Now,
        writer: Writer,
        before: Option<Offset>,
        out: &mut Vec<Output>,
    ) -> Result<Offset, ErrorCode> {
        let watermark = self.high_watermark();
        // A move to another log directory must not copy the old start of the log.
        self.with_append_lock(now, out, |_| {
            self.admit(writer).map_err(|refusal| refusal.code)?;
            self.check_in_service()?;
            let before = before.unwrap_or(watermark);
            if before.0 < 0 || before > watermark {
                return Err(ErrorCode::OFFSET_OUT_OF_RANGE);
            }
            self.log()
                .delete_records_before(before)
                .inspect_err(|error| self.note_storage_error(error))
                .map_err(|_| ErrorCode::KAFKA_STORAGE_ERROR)?;
            Ok(self.log().log_start_offset())
        })
    }

    /// Deletes the segments before the log start and, if they `may_expire`, by the retention settings. Lists the new ones.
    pub(crate) fn apply_retention(&self, now: Now, may_expire: bool) -> Result<(), StorageError> {
        let log = self.log();
        let applied = match may_expire {
            true => log.apply_retention(now, self.high_watermark()).map(drop),
            false => log.apply_log_start(now, self.high_watermark()).map(drop),
        };
        self.note_activity();
        applied?;
        self.log().delete_pending(now)?;
        self.log().complete_list()
    }
}
