//! The additional records that keep compaction from changing the state (R4).
//!
//! Compaction keeps the last record of each key, by its bytes. It does not know that two keys mean the same, that a record
//! was void, or that a deleted record held the highest id.

use std::sync::Arc;

use ottla_types::shared_map::SharedMap;

use super::{
    name::Name,
    record::{Change, Record},
    state::{Subjects, Version},
};

type Key = Arc<[u8]>;

/// The facts about the topic's records that the state does not show.
#[derive(Clone, Debug, Default)]
pub(super) struct Leftovers {
    /// Pairs of a key as this registry writes it, and another registry's spelling of it that still has a value.
    spellings: SharedMap<(Key, Key), ()>,
    /// The keys whose last record is void.
    void: SharedMap<Key, ()>,
    /// The ids in the last record of the highest ids.
    saved_ids: SharedMap<Name, i32>,
}

impl Leftovers {
    /// Notes a record that is applied.
    pub(super) fn note(&mut self, key: &[u8], has_value: bool, change: &Change) {
        if !self.void.is_empty() {
            self.void.remove(&Key::from(key));
        }
        if let Change::HighestIds(ids) = change {
            for (context, id) in ids {
                self.saved_ids.insert(context.as_str().into(), *id);
            }
        }
        if let Some(usual) = change.usual_key().filter(|it| it != key) {
            let pair = (usual.into(), key.into());
            match has_value {
                true => self.spellings.insert(pair, ()),
                false => drop(self.spellings.remove(&pair)),
            }
        }
    }

    fn tombstones_of_spellings(&self, key: &[u8]) -> impl Iterator<Item = Record> + use<'_> {
        let from = (Key::from(key), Key::default());
        let pairs = self.spellings.iter_from(&from).map(|it| it.0);
        pairs
            .take_while(move |it| it.0 == from.0)
            .map(|it| Record::tombstone(&it.1))
    }
}

impl Subjects {
    /// Notes a record that is in the topic but must not take effect. Compaction would keep it in place of the valid
    /// record with its key, so [`Self::repair`] has work afterwards.
    pub fn skip_void(&mut self, key: &[u8]) {
        if key != Record::noop().key {
            self.leftovers.void.insert(key.into(), ());
        }
    }

    /// The next batch that supersedes a void record. It is empty if there is none, and it changes no subject.
    #[must_use]
    pub fn repair(&self) -> Vec<Record> {
        let Some((key, ())) = self.leftovers.void.iter().next() else {
            return Vec::new();
        };
        let current = |it: &Version| {
            let content = (it.id, &*it.stored, it.is_deleted);
            Record::version(&it.subject, it.number, Some(content))
        };
        let mut records = match Change::read(key, None) {
            Ok(Change::Version {
                subject, version, ..
            }) => Vec::from_iter(self.version(&(subject, version)).map(current)),
            Ok(Change::Config(scope, _)) => {
                let config = self.configs.get(&scope).map(|it| &**it);
                vec![Record::config(&scope, config)]
            }
            Ok(Change::Mode(scope, _)) => {
                vec![Record::mode(&scope, self.modes.get(&scope).copied())]
            }
            Ok(Change::Context(context, _)) => {
                let exists = self.contexts.get(&context).is_some();
                vec![Record::context(&context, exists)]
            }
            // The record that has deleted these versions may have the void key.
            Ok(Change::DeleteSubject(subject, _)) => {
                let deleted = self.versions_of(&subject).filter(|it| it.is_deleted);
                deleted.map(current).collect()
            }
            _ => Vec::new(),
        };
        records.push(self.highest_ids_record());
        if records.iter().all(|it| *it.key != **key) {
            records.push(Record::tombstone(key));
        }
        self.completed(records)
    }

    /// The records of a change, with those that it needs to outlive compaction.
    pub(super) fn completed(&self, records: Vec<Record>) -> Vec<Record> {
        let mut all = Vec::new();
        if !records.is_empty() && self.has_unsaved_id() {
            all.push(self.highest_ids_record());
        }
        for record in records {
            // A tombstone deletes whatever its key means, so it must come first.
            all.extend(self.leftovers.tombstones_of_spellings(&record.key));
            all.push(record);
        }
        all
    }

    /// Whether the highest id of a context is only in a record that compaction may remove.
    fn has_unsaved_id(&self) -> bool {
        self.highest_ids.iter().any(|(context, id)| {
            self.leftovers.saved_ids.get(context) < Some(id)
                && self.uses(context, *id).next().is_none()
        })
    }
}
