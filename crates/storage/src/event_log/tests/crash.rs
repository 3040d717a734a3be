//! A power cut at every step of an event log's life.

use super::*;
use crate::fs::enumerate_crashes;

const KEYS: u64 = 5;

fn value_at(offset: u64) -> Vec<u8> {
    format!("{offset:0150}").into_bytes()
}

/// Appends pairs of records, and notes the end that was reported as durable.
fn live(fs: &MemoryFileSystem, keep: Keep, durable: &Cell<u64>) -> Result<(), EventLogError> {
    for _ in 0..2 {
        let log = options(fs, keep).open(DIR)?;
        for step in 0..7 {
            let pair = [0, 1]
                .map(|it| log.end_offset() + it)
                .map(|it| ((it % KEYS).to_string(), value_at(it)));
            let end = log
                .append_all(pair.iter().map(|(key, value)| Record::new(value).key(key)))?
                .end;
            match step {
                0 => log.sync()?,
                4 => log.maintain()?,
                5 => log.delete_before(3)?,
                _ => continue,
            }
            durable.set(end);
        }
        let end = log.end_offset();
        log.close()?;
        durable.set(end);
    }
    Ok(())
}

#[test]
fn a_power_cut_loses_no_synced_record_and_is_not_taken_for_damage() {
    for keep in [Keep::Everything, Keep::LatestPerKey, Keep::Bytes(1200)] {
        let durable = Cell::new(0);
        let run = |fs: &MemoryFileSystem| {
            durable.set(0);
            assert!(live(fs, keep, &durable).is_ok() || fs.is_cut());
        };
        enumerate_crashes(&MemoryFileSystem::new(), 1, run, |fs, point| {
            let log = options(fs, keep)
                .open(DIR)
                .unwrap_or_else(|it| panic!("{keep:?} {point:?}: {it}"));
            let end = log.end_offset();
            assert!(
                end >= durable.get() && end.is_multiple_of(2),
                "{keep:?} {point:?}"
            );
            let first = if keep == Keep::Everything {
                3
            } else {
                end.saturating_sub(KEYS)
            };
            for _ in 0..2 {
                assert!(
                    offsets(&log).ends_with(&Vec::from_iter(first..end)),
                    "{keep:?} {point:?}"
                );
                assert!(
                    log.iter()
                        .flatten()
                        .all(|it| it.value == Some(value_at(it.offset)))
                );
                log.compact().unwrap();
            }
        });
    }
}

#[test]
fn an_interrupted_truncation_is_not_taken_for_damage() {
    let start = MemoryFileSystem::new();
    let log = open(&start, Keep::LatestPerKey);
    fill(&log, 0..12);
    log.maintain().unwrap();
    drop(log);
    for (offset, is_full) in [(7, false), (7, true), (50, true)] {
        let truncate = |fs: &MemoryFileSystem| {
            let (log, _) = Log::open_dir_in(
                Arc::new(fs.clone()),
                DIR,
                crate::log::LogConfig::compacted(),
            )
            .ok()?;
            match is_full {
                true => log
                    .truncate_fully_and_start_at(Now::default(), Offset(offset))
                    .ok()
                    .map(drop),
                false => log
                    .truncate_to(Now::default(), Offset(offset))
                    .ok()
                    .map(drop),
            }
        };
        enumerate_crashes(
            &start,
            2,
            |fs| assert!(truncate(fs).is_some() || fs.is_cut()),
            |fs, _| {
                let log = open(fs, Keep::LatestPerKey);
                assert_eq!(
                    offsets(&log),
                    Vec::from_iter(log.start_offset()..log.end_offset())
                );
                assert!(log.log.own_cleaner_checkpoint() <= Some(log.log.log_end_offset()));
            },
        );
    }
}
