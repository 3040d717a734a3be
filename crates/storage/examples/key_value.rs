//! A durable key-value store that threads can share. Values stay on disk, and memory holds the offset of each key.
//!
//! ```sh
//! cargo run -p ottla-storage --example key_value
//! ```
#![allow(clippy::print_stdout, reason = "an example")]

use std::{
    collections::BTreeMap, env, error::Error, fs, path::Path, process, sync::RwLock, thread,
};

use ottla_storage::{EventLog, EventLogError, Keep, Record};

const POISONED: &str = "another thread has panicked";

struct Store {
    log: EventLog,
    index: RwLock<BTreeMap<Vec<u8>, u64>>,
}

impl Store {
    fn open(dir: &Path) -> Result<Self, EventLogError> {
        let log = EventLog::options().keep(Keep::LatestPerKey).open(dir)?;
        let mut index = BTreeMap::new();
        for event in &log {
            let event = event?;
            let key = event.key.unwrap_or_default();
            match event.value {
                Some(_) => index.insert(key, event.offset),
                None => index.remove(&key),
            };
        }
        let index = RwLock::new(index);
        Ok(Self { log, index })
    }

    fn get(&self, key: &str) -> Result<Option<Vec<u8>>, EventLogError> {
        // The lock is held during the read, so that the record cannot be replaced and compacted away.
        let index = self.index.read().expect(POISONED);
        let Some(&offset) = index.get(key.as_bytes()) else {
            return Ok(None);
        };
        Ok(self.log.get(offset)?.and_then(|event| event.value))
    }

    fn put(&self, key: &str, value: &[u8]) -> Result<(), EventLogError> {
        let mut index = self.index.write().expect(POISONED);
        index.insert(key.into(), self.log.append(Record::new(value).key(key))?);
        // Writers share a sync only if they do not hold the lock.
        drop(index);
        self.log.sync()
    }

    fn remove(&self, key: &str) -> Result<(), EventLogError> {
        let mut index = self.index.write().expect(POISONED);
        self.log.append(Record::tombstone(key))?;
        index.remove(key.as_bytes());
        drop(index);
        self.log.sync()
    }
}

fn main() -> Result<(), Box<dyn Error>> {
    let dir = env::temp_dir().join(format!("ottla-key-value-{}", process::id()));
    let store = Store::open(&dir)?;
    let count_up = |item| (1..=10).try_for_each(|stock| store.put(item, &[stock]));
    thread::scope(|scope| {
        let writers = ["tea", "coffee", "cocoa"].map(|item| scope.spawn(move || count_up(item)));
        writers
            .into_iter()
            .try_for_each(|writer| writer.join().expect(POISONED))
    })?;
    store.remove("coffee")?;

    // A server would call this once a minute, on any thread.
    let before = store.log.size_in_bytes();
    store.log.maintain()?;
    println!("Compacted {before} bytes to {}.", store.log.size_in_bytes());
    store.log.close()?;

    let store = Store::open(&dir)?;
    assert_eq!(store.get("tea")?, Some(vec![10]));
    assert_eq!(store.get("coffee")?, None);
    store.log.close()?;
    Ok(fs::remove_dir_all(dir)?)
}

#[test]
fn the_example_passes_its_own_checks() -> Result<(), Box<dyn Error>> {
    main()
}
