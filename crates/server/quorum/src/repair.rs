//! Keeps the end mark up to date, and repairs a metadata log that is found damaged while the node runs.

use ottla_types::Now;
use tracing::{error, info};

use crate::{
    MetadataLogError, Quorum,
    end_mark::{EndMark, LogEnd, Mark},
    open::voter_history,
    reserve::with_reserve,
};

impl Quorum {
    /// Stores the end of the log, which must be synced. The mark of a log that lacks records stays.
    pub(crate) fn mark_end(&mut self, now: Now) -> Result<(), MetadataLogError> {
        let lacks_records = self.raft.lacks_records();
        if std::mem::replace(&mut self.lacked_records, lacks_records) && !lacks_records {
            info!("The metadata log is complete again.");
        }
        self.set_end_mark(now, self.log.end())
    }

    /// Lowers the mark, before the records after `end` are removed.
    pub(crate) fn lower_end_mark(&mut self, now: Now, end: LogEnd) -> Result<(), MetadataLogError> {
        match self.end_mark.as_ref().and_then(EndMark::get) {
            Some(mark) if mark.end > end => self.set_end_mark(now, end),
            _ => Ok(()),
        }
    }

    fn set_end_mark(&mut self, now: Now, end: LogEnd) -> Result<(), MetadataLogError> {
        let count = self.raft.voters().len();
        let is_committed = self
            .log
            .voters()
            .is_none_or(|it| it.offset < self.high_watermark);
        let Some(end_mark) = &mut self.end_mark else {
            return Ok(());
        };
        let former = end_mark.get();
        // After a restart, only the former mark shows that the voter set is committed.
        let is_settled = count == 1 || is_committed || former == Some(Mark { end, voters: count });
        let voters = if is_settled && self.raft.is_voter() {
            count
        } else {
            0
        };
        let end = match voters {
            // Without a change since the snapshot, only the former mark shows where the last one was (K4).
            1 => (self.log.last_change())
                .or_else(|| former.filter(|it| it.voters == 1).map(|it| it.end))
                .map_or(end, |it| it.min(end)),
            _ => end,
        };
        let kept = former.filter(|it| self.raft.lacks_records() && it.end > end);
        let mark = kept.unwrap_or(Mark { end, voters });
        with_reserve(&mut self.reserve, now, || Ok(end_mark.set(mark)?))
    }

    /// Whether this node is the only voter, according to its metadata log and its configuration.
    #[must_use]
    pub fn is_sole_voter(&self) -> bool {
        self.raft.is_voter() && self.raft.voters().len() == 1 && !self.raft.lacks_records()
    }

    /// Rebuilds the log from the committed image, which is in memory, and the readable records after it.
    pub(crate) fn repair_log(&mut self, now: Now, reason: String) -> Result<(), MetadataLogError> {
        let end = with_reserve(&mut self.reserve, now, || self.log.sync())?;
        self.mark_end(now)?;
        let next = self.committed.position().offset.plus(1);
        let (tail, salvaged) = self.log.salvage(next)?;
        let path = self.log.directory().to_owned();
        if salvaged < end && self.is_sole_voter() {
            return Err(MetadataLogError::OnlyCopyDamaged { path, reason });
        }
        if self.committed.in_transaction() {
            // No snapshot can end here. The next start repairs the log.
            return Err(MetadataLogError::Damaged(reason));
        }
        error!(
            "The metadata log in {} is damaged: {reason}. Its files are set aside, and replaced by a snapshot at \
             offset {next}. Check this disk.",
            path.display()
        );
        self.step_down(now);
        let unlogged = self
            .log
            .voters()
            .is_none()
            .then(|| self.raft.voters().to_vec());
        self.log.rebuild(now, &self.committed, &tail)?;
        (self.replayed, self.high_watermark) = (None, next);
        self.log.check_state()?;
        let (voters, changes) = voter_history(&self.controller_config.broker, &self.log);
        let lost = self
            .end_mark
            .as_ref()
            .and_then(|it| it.lost_after(self.log.end()));
        self.raft
            .replace_log(self.log.state(), unlogged.unwrap_or(voters), changes, lost);
        Ok(())
    }
}
