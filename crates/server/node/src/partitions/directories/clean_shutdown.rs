//! The clean shutdown markers, which let a start skip log recovery and keep the broker's replicas eligible (D3).

use std::collections::BTreeSet;

use ottla_types::{BrokerEpoch, Uuid};

use super::{Directories, Directory, DirectoryError};

impl Directories {
    /// The broker epoch of the last process, if it has shut down cleanly in all directories.
    #[must_use]
    pub const fn previous_epoch(&self) -> Option<BrokerEpoch> {
        self.previous_epoch
    }

    /// Writes the clean shutdown marker into every online directory that is not in `unclean` (D3). A directory is
    /// skipped too if it was not shut down cleanly before and has logs that were never opened, since these still
    /// need recovery.
    pub(crate) fn mark_clean(
        &self,
        epoch: BrokerEpoch,
        unclean: &BTreeSet<Uuid>,
    ) -> Result<(), DirectoryError> {
        let mut outcome = Ok(());
        let is_unrecovered = |(dir_index, directory): &(usize, &Directory)| {
            !directory.was_clean && self.unclaimed.has_unopened(*dir_index)
        };
        let all = self.all.iter().enumerate();
        let well = all.filter(|(_, it)| it.is_online() && !unclean.contains(&it.id));
        for (_, directory) in well.filter(|it| !is_unrecovered(it)) {
            let marked = directory.handle.mark_clean_shutdown(epoch);
            let marked = self.report_error(directory, marked);
            outcome = outcome.and(marked);
        }
        outcome
    }

    /// Restores the clean shutdown markers after a start that has failed before it opened a log. No log can be opened
    /// afterwards. Without the markers, the controller would no longer elect this broker's replicas.
    ///
    /// `registered` is the broker epoch of this process, or [`BrokerEpoch::NONE`].
    ///
    /// # Errors
    /// When a marker cannot be written. The next start then recovers the logs.
    pub fn abandon_start(&self, registered: BrokerEpoch) -> Result<(), DirectoryError> {
        let is_untouched = *self.is_abandoned.get_or_init(|| true);
        match self.previous_epoch.filter(|_| is_untouched) {
            Some(previous) => self.mark_clean(previous.max(registered), &BTreeSet::new()),
            None => Ok(()),
        }
    }
}

/// The epoch, if all directories have the same one.
pub(super) fn common_epoch(epochs: &[Option<BrokerEpoch>]) -> Option<BrokerEpoch> {
    let (first, rest) = epochs.split_first()?;
    rest.iter()
        .all(|epoch| epoch == first)
        .then_some(*first)
        .flatten()
}
