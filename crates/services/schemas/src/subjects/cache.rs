//! A bounded cache of parsed schemas.

use std::{
    collections::BTreeMap,
    sync::{Mutex, PoisonError},
};

use crate::{Format, Schema, SchemaError, limits::CACHED_BYTES, wire::Guid};

/// The size that each schema counts in addition to its text.
const ENTRY_BYTES: usize = 256;

/// The GUID, the text's length and the name of a schema and of all that it refers to. The GUID alone does not identify a
/// text, since its hash does not mark where the text ends.
type Key = (Format, Vec<(Guid, usize, String)>);
type Parsed = Result<Schema, SchemaError>;

/// Two generations: when the newer one is full, the older one is dropped.
#[derive(Debug, Default)]
pub(super) struct Cache(Mutex<Generations>);

#[derive(Debug, Default)]
struct Generations {
    newer: BTreeMap<Key, Parsed>,
    older: BTreeMap<Key, Parsed>,
    newer_bytes: usize,
}

impl Cache {
    pub(super) fn get(&self, key: Key, bytes: usize, parse: impl FnOnce() -> Parsed) -> Parsed {
        let lock = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let older = {
            let mut generations = lock();
            if let Some(parsed) = generations.newer.get(&key) {
                return parsed.clone();
            }
            generations.older.remove(&key)
        };
        let parsed = older.unwrap_or_else(parse);
        let mut generations = lock();
        if generations.newer_bytes + bytes > CACHED_BYTES {
            generations.older = std::mem::take(&mut generations.newer);
            generations.newer_bytes = 0;
        }
        generations.newer_bytes += bytes + ENTRY_BYTES;
        generations.newer.insert(key, parsed.clone());
        parsed
    }
}
