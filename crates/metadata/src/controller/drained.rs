//! Drained brokers, which get no new replicas.
//!
//! The mark of a drain is stored apart from `cordoned.log.dirs`. That setting cannot be changed while its broker is down,
//! reaches the controller only with a heartbeat, and needs `metadata.version` 4.3-IV0.

use ottla_types::BrokerId;

use super::{Controller, Draft};
use crate::{image::config_record, state::ConfigResource};

impl Controller {
    /// The text for a refusal because of the broker `id`, if it is drained.
    pub(super) fn drain_notice(&self, id: BrokerId) -> Option<String> {
        self.image.configs().is_drained(id).then(|| {
            format!("Broker {id} is drained, and gets no new replicas until you run `ottla drain {id} --undo`.")
        })
    }

    /// Removes the mark of a broker that leaves the cluster, so that a new broker can use its id.
    pub(super) fn remove_drain_mark(&self, id: BrokerId, draft: &mut Draft) {
        let ConfigResource { kind, name } = ConfigResource::drain_mark(id);
        if let Some(mark) = self.image.configs().of(kind, &name) {
            for key in mark.keys() {
                draft.push(config_record(kind, &name, key, None));
            }
        }
    }
}
