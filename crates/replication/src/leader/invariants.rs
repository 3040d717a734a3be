//! The assertions of a leader's invariants. They run in every build, and no input can fail them.

use ottla_types::Offset;

use super::Leader;

impl Leader {
    /// Precedes each move of the high watermark.
    pub(super) fn assert_committed(&self, offset: Offset) {
        assert!(offset >= self.high_watermark, "I2");
        let committed = self.in_sync.committed();
        for member in self
            .in_sync
            .maximal()
            .iter()
            .filter(|it| **it != self.local)
        {
            let has_records = match self.followers.get(member) {
                Some(progress) => progress.log_end >= Some(offset),
                // A proposed member may no longer be a replica.
                None => !committed.contains(member),
            };
            assert!(
                has_records,
                "I3: broker {member} lacks records before offset {offset}"
            );
        }
        assert!(committed.len() >= self.min_isr(), "I4");
        assert!(offset <= self.unsynced.limit(self.log_end), "I5");
    }
}
