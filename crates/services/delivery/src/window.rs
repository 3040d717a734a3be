//! The waiting records of a partition that are due first (V4).

use std::collections::BTreeMap;

use crate::position::Key;

/// The hash of a record's key and id.
pub(crate) type Id = [u8; 16];

#[derive(Clone, Copy, Debug)]
pub(crate) struct Entry {
    /// The size of the record.
    pub(crate) bytes: u32,
    pub(crate) id: Option<Id>,
}

/// The waiting records for which the window had no room.
#[derive(Clone, Copy, Debug)]
struct Rest {
    /// The lowest of their keys. The window has all waiting records below it.
    horizon: Key,
    first_offset: i64,
    count: i64,
    has_ids: bool,
    /// Whether a later record may have replaced one of them.
    may_be_replaced: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Window {
    entries: BTreeMap<Key, Entry>,
    by_id: BTreeMap<Id, Key>,
    rest: Option<Rest>,
}

impl Window {
    /// Adds a waiting record. An earlier one with its id must have been [removed](Self::remove).
    pub(crate) fn add(&mut self, key: Key, entry: Entry, capacity: usize) {
        if self.rest.is_some_and(|it| key >= it.horizon) {
            return self.leave_out(key, entry);
        }
        self.entries.insert(key, entry);
        self.by_id.extend(entry.id.map(|id| (id, key)));
        self.shrink(capacity);
    }

    pub(crate) fn shrink(&mut self, capacity: usize) {
        while self.entries.len() > capacity
            && let Some((key, entry)) = self.entries.pop_last()
        {
            self.forget(entry);
            self.leave_out(key, entry);
        }
    }

    fn forget(&mut self, entry: Entry) {
        if let Some(id) = entry.id {
            self.by_id.remove(&id);
        }
    }

    fn leave_out(&mut self, key: Key, entry: Entry) {
        let rest = self.rest.get_or_insert(Rest {
            horizon: key,
            first_offset: key.offset,
            count: 0,
            has_ids: false,
            may_be_replaced: false,
        });
        rest.horizon = rest.horizon.min(key);
        rest.first_offset = rest.first_offset.min(key.offset);
        rest.count += 1;
        rest.has_ids |= entry.id.is_some();
    }

    /// Removes the record with `id`, because a later one has it too.
    pub(crate) fn remove(&mut self, id: &Id) {
        match (self.by_id.remove(id), &mut self.rest) {
            (Some(key), _) => drop(self.entries.remove(&key)),
            (None, Some(rest)) => rest.may_be_replaced |= rest.has_ids,
            (None, None) => {}
        }
    }

    /// Removes the `count` records that are due first.
    pub(crate) fn finish(&mut self, count: usize) {
        for _ in 0..count {
            if let Some((_, entry)) = self.entries.pop_first() {
                self.forget(entry);
            }
        }
    }

    pub(crate) fn key_of(&self, id: &Id) -> Option<Key> {
        self.by_id.get(id).copied()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (Key, Entry)> {
        self.entries.iter().map(|(key, entry)| (*key, *entry))
    }

    /// A key that no waiting record is below, apart from the first `skipped` ones.
    pub(crate) fn next_key(&self, skipped: usize) -> Option<Key> {
        let next = self.entries.keys().nth(skipped).copied();
        next.or_else(|| Some(self.rest?.horizon))
    }

    /// A key that no waiting record is below, if records may wait, but none of them is in the window.
    pub(crate) fn exhausted_at(&self) -> Option<Key> {
        let rest = self.rest.filter(|_| self.entries.is_empty())?;
        Some(rest.horizon)
    }

    /// The lowest offset of a record that may wait. The time is linear in the size of the window.
    pub(crate) fn first_offset(&self) -> Option<i64> {
        let offsets = self.entries.keys().map(|it| it.offset);
        offsets.chain(self.rest.map(|it| it.first_offset)).min()
    }

    /// The number of waiting records, and whether it is only an upper bound.
    pub(crate) fn count(&self) -> (i64, bool) {
        let own: i64 = ottla_types::Saturate::saturate(self.entries.len());
        self.rest
            .map_or((own, false), |it| (own + it.count, it.may_be_replaced))
    }
}
