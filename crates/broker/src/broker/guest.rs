//! The additions to a node of a [`Builder`](crate::Builder), which no setting can give to a server.

use std::sync::Arc;

use ottla_metadata::{Bootstrap, VersionedRecord};
use ottla_protocol::metadata::{MetadataRecord, ProducerIdsRecord};

use crate::faults::Faults;

/// A node that shares its process: it changes no state of the process, and starts few threads.
#[derive(Clone, Debug, Default)]
pub(crate) struct Guest {
    pub(crate) faults: Option<Arc<Faults>>,
    /// The first producer id of a new cluster.
    pub(crate) first_producer_id: i64,
}

impl Guest {
    /// Adds to the records with which a new cluster begins.
    pub(super) fn extend(&self, bootstrap: &mut Bootstrap) {
        if self.first_producer_id > 0 {
            let record = MetadataRecord::ProducerIdsRecord(ProducerIdsRecord {
                broker_id: -1,
                broker_epoch: -1,
                next_producer_id: self.first_producer_id,
                ..ProducerIdsRecord::default()
            });
            bootstrap.push(VersionedRecord::new(record, 0));
        }
    }
}
