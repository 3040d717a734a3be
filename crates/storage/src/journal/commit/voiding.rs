//! A commit that voids the entries of many logs.

use std::sync::atomic::Ordering;

use super::{BYTES_MAX, Commit};
use crate::{
    fault::Fault,
    journal::{
        Journal,
        form::{BLOCK, Content, Entry},
    },
    log::{EVERYTHING, Log, StorageError},
};

impl Journal {
    /// Closes logs, and voids their entries with one commit (J4). [`Log::abandon`] must follow for each. It needs a commit of
    /// its own only for a log that did not fit into this one.
    ///
    /// # Errors
    /// When the write fails.
    #[doc(hidden)]
    pub fn void_together(&self, logs: &[&Log]) -> Result<(), StorageError> {
        let own = logs
            .iter()
            .filter(|it| it.dir().parent() == self.path.parent());
        let mut members = Vec::from_iter(own.filter_map(|it| it.begin_abandoning()));
        if members.is_empty() || self.is_absent() {
            return Ok(());
        }
        let mut writer = self.writer.lock();
        self.removals.note(self.end());
        let Some(ring) = writer.as_mut().filter(|_| self.is_ready()) else {
            return Ok(());
        };
        let (start, (first, end)) = (self.start.load(Ordering::Acquire), EVERYTHING);
        let mut commit = Commit::begin(ring);
        members.retain(|member| {
            // An entry is shorter than a block.
            let len = commit.len() + BLOCK;
            let is_added =
                member.may_be_written_back(start) && len <= BYTES_MAX && ring.has_room(len, 0);
            if is_added {
                commit.add_void(&Entry {
                    name: member.name(),
                    topic_id: member.topic_id(),
                    content: Content::Void { first, end },
                });
            }
            is_added
        });
        let written = commit.write(ring);
        self.end.store(ring.end(), Ordering::Release);
        if let Err(error) = written {
            self.fail(&error);
            return Err(Fault::new("write to", &self.path, error).into());
        }
        for member in members {
            member.note_void();
        }
        Ok(())
    }
}
