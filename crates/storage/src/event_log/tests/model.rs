//! Seeded sequences of calls and crashes, compared with a list of all appended records.

use std::collections::BTreeMap;

use ottla_types::SplitMix64;

use super::*;

#[derive(Debug, PartialEq)]
struct Entry {
    key: Vec<u8>,
    value: Option<Vec<u8>>,
    time: SystemTime,
}

struct Model {
    random: SplitMix64,
    keep: Keep,
    fs: MemoryFileSystem,
    entries: BTreeMap<u64, Entry>,
    deleted_before: u64,
    synced: u64,
}

impl Model {
    fn open(&mut self) -> EventLog {
        options(&self.fs, self.keep)
            .segment_bytes(1024 << self.random.below(7))
            .open(DIR)
            .unwrap()
    }

    fn append(&mut self, log: &EventLog) {
        let random = &mut self.random;
        let entries = Vec::from_iter((0..=random.below(4)).map(|_| Entry {
            key: random.below(24).to_string().into_bytes(),
            value: (random.below(5) > 0).then(|| {
                random
                    .below(1 << 20)
                    .to_be_bytes()
                    .repeat(1 << random.below(10))
            }),
            time: TIME.get(),
        }));
        let records = entries.iter().map(|it| match &it.value {
            Some(value) => Record::new(value).key(&it.key),
            None => Record::tombstone(&it.key),
        });
        let offsets = log.append_all(records).unwrap();
        self.entries.extend(offsets.zip(entries));
    }

    fn step(&mut self, mut log: EventLog) -> EventLog {
        let end = log.end_offset();
        let action = self.random.below(20);
        match action {
            0 => log.sync().unwrap(),
            1 => log.maintain().unwrap(),
            2 => {
                log.compact().unwrap();
                assert!(
                    self.keep != Keep::LatestPerKey
                        || !offsets(&log).iter().any(|it| self.is_superseded(*it))
                );
            }
            3 => {
                let offset = self.random.below(end / 2 + 1);
                log.delete_before(offset).unwrap();
                self.deleted_before = self.deleted_before.max(offset);
            }
            4 => {
                drop(log);
                log = self.open();
            }
            5 | 6 => {
                let crashes = self.fs.crashes(16, self.random.next());
                let choice: usize = self.random.below(crashes.len().saturate()).saturate();
                self.fs = self.fs.crash(crashes[choice]);
                log = self.open();
                assert!(log.end_offset() >= self.synced);
                self.entries.split_off(&log.end_offset());
            }
            7 | 8 => pass(DAY / 2),
            _ => self.append(&log),
        }
        if action <= 4 {
            self.synced = end;
        }
        log
    }

    fn is_superseded(&self, offset: u64) -> bool {
        let key = &self.entries[&offset].key;
        self.entries.range(offset + 1..).any(|it| it.1.key == *key)
    }

    fn check(&mut self, log: &EventLog) {
        assert_eq!(log.end_offset(), self.entries.len() as u64);
        let found: BTreeMap<_, _> = log
            .iter()
            .map(Result::unwrap)
            .map(|it| (it.offset, it))
            .collect();
        for (&offset, entry) in &self.entries {
            let is_older = |age| entry.time + age <= TIME.get();
            if let Some(event) = found.get(&offset) {
                assert_eq!(
                    (event.key.as_ref(), &event.value, event.time()),
                    (Some(&entry.key), &entry.value, entry.time)
                );
                assert!(offset >= self.deleted_before);
                continue;
            }
            let may_be_gone = match self.keep {
                Keep::Everything => false,
                Keep::LatestPerKey => {
                    let has_earlier = found
                        .range(..offset)
                        .any(|it| it.1.key.as_ref() == Some(&entry.key));
                    self.is_superseded(offset)
                        || entry.value.is_none() && is_older(DAY) && !has_earlier
                }
                Keep::For(age) => offset < log.start_offset() && is_older(age),
                Keep::Bytes(bytes) => offset < log.start_offset() && log.size_in_bytes() >= bytes,
            };
            assert!(
                may_be_gone || offset < self.deleted_before,
                "{offset} is lost"
            );
        }
        let offset = self.random.below(log.end_offset() + 1);
        assert_eq!(log.get(offset).unwrap().as_ref(), found.get(&offset));
        let from = offset.max(log.start_offset());
        assert!(
            log.iter_from(from)
                .map(|it| it.unwrap().offset)
                .eq(found.range(from..).map(|it| *it.0))
        );
        let time = self
            .entries
            .get(&offset)
            .map_or_else(|| TIME.get(), |it| it.time);
        let first = found.values().find(|it| it.time() >= time);
        assert_eq!(
            log.offset_at(time).unwrap(),
            first.map_or_else(|| log.end_offset(), |it| it.offset)
        );
    }
}

#[test]
fn an_event_log_agrees_with_its_model() {
    for seed in 0..5 {
        for keep in [
            Keep::Everything,
            Keep::LatestPerKey,
            Keep::For(DAY),
            Keep::Bytes(20_000),
        ] {
            println!("seed {seed}, {keep:?}");
            let mut model = Model {
                random: SplitMix64::new(seed),
                keep,
                fs: MemoryFileSystem::new(),
                entries: BTreeMap::new(),
                deleted_before: 0,
                synced: 0,
            };
            let mut log = model.open();
            for _ in 0..100 {
                log = model.step(log);
                model.check(&log);
            }
        }
    }
}
