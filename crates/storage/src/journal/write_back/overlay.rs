//! Lets a reader see the bytes of a journal without writing them back.

use std::sync::Arc;

use ottla_types::Offset;

use super::{
    Leftover,
    compare::is_partition,
    fit::{self, Fit},
};
use crate::{
    directory::{DirectoryError, METADATA_LOG, layout::meta_properties, partition_metadata},
    journal::registrations::Registrations,
    log::offline::{Extent, Stored},
};

impl Leftover {
    /// Whether Apache Kafka has used the directory since the journal was written. Only a metadata log in the same directory can tell.
    fn is_outdated(&self) -> Result<bool, DirectoryError> {
        let properties = meta_properties(&*self.fs, &self.directory)?;
        let Some((node, id)) = properties.and_then(|it| Some((it.node_id?, it.directory_id)))
        else {
            return Ok(false);
        };
        let registrations =
            Registrations::read(&*self.fs, &self.directory.join(METADATA_LOG), node)?;
        Ok(registrations.outdate(self, id))
    }

    /// The names of the partition directories for which the journal has bytes.
    pub(crate) fn partitions(&self) -> impl Iterator<Item = &str> {
        self.logs
            .keys()
            .map(String::as_str)
            .filter(|it| is_partition(it))
    }

    /// Adds to `stored` the bytes that a write-back would add to the partition directory `name`.
    pub(crate) fn overlay(&self, name: &str, stored: &mut Stored) -> Result<(), DirectoryError> {
        stored.is_journal_damaged = self.is_damaged();
        let path = self.directory.join(name);
        let Some(pieces) = self.logs.get(name) else {
            return Ok(());
        };
        if partition_metadata::read(&*self.fs, &path)?.is_some_and(|it| it != pieces.topic_id) {
            return Ok(());
        }
        let journal = self.open()?;
        let failed = || DirectoryError::io("read", &path);
        let lacks_beginning = self.lacks_beginning(&path, pieces)?;
        for (run, fit) in fit::fit(&*self.fs, &*journal, &path, &pieces.all).map_err(failed())? {
            match (fit, run.last()) {
                (Fit::Continues, _) if !lacks_beginning => {
                    stored.journaled.extend(run.iter().map(|piece| Extent {
                        segment: piece.segment,
                        position: piece.position,
                        len: piece.len.into(),
                        journal: Arc::clone(&journal),
                        at: piece.at,
                    }));
                }
                (Fit::Continues | Fit::Apart, Some(last)) if !last.is_doubtful => {
                    let offset = fit::first_offset(&*journal, last).map_err(failed())?;
                    stored.apart = stored.apart.max(Some(Offset(offset)));
                }
                _ => {}
            }
        }
        if (!stored.journaled.is_empty() || stored.apart.is_some()) && self.is_outdated()? {
            stored.journaled.clear();
            stored.apart = None;
        }
        stored.journaled.sort_by_key(|it| (it.segment, it.position));
        Ok(())
    }
}
