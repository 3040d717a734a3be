//! The effects of the settings that `ottla restore` writes.

use ottla_types::{
    BrokerEpoch, BrokerId, ErrorCode, ProducerId,
    system_topics::{PRODUCER_ID_FLOOR, RESTORE_SOURCE},
};

use super::Controller;
use crate::{
    Refusal, VersionedRecord,
    image::producer_ids_record,
    state::{ConfigMap, ConfigResource},
};

/// Removes the `altered` keys from the settings that a restored topic gets when its retention is enabled. The operator's
/// value then stays, even if it equals the one that the restore has set. Returns whether a key was removed.
pub(super) fn release_held(settings: &mut ConfigMap, altered: &[&str]) -> bool {
    let note = settings.get_mut(RESTORE_SOURCE);
    let Some(note) = note.filter(|_| !altered.contains(&RESTORE_SOURCE)) else {
        return false;
    };
    // Of the note's `key=value` words, only the settings have a dot in their key.
    let is_altered = |word: &str| {
        word.split_once('=')
            .is_some_and(|(key, _)| key.contains('.') && altered.contains(&key))
    };
    let kept = Vec::from_iter(note.split(' ').filter(|it| !is_altered(it))).join(" ");
    let is_shorter = kept.len() < note.len();
    *note = kept;
    is_shorter
}

impl Controller {
    /// The record that moves the next producer id up to the floor in the broker settings `next`.
    pub(super) fn raise_producer_ids(
        &self,
        brokers: &ConfigResource,
        next: &ConfigMap,
    ) -> Result<Option<VersionedRecord>, Refusal> {
        let Some(floor) = next.get(PRODUCER_ID_FLOOR) else {
            return Ok(None);
        };
        if !brokers.name.is_empty() {
            let message = format!("{PRODUCER_ID_FLOOR} can only be set for all brokers together.");
            return Err(Refusal::new(ErrorCode::INVALID_CONFIG, message));
        }
        let floor = floor.trim().parse().ok().map(ProducerId);
        let floor = floor.filter(|it| it.0 > self.image.producer_ids().next().0);
        Ok(floor.map(|it| producer_ids_record(BrokerId::NONE, BrokerEpoch::NONE, it)))
    }
}
