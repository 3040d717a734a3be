//! The low-level `Log`: append, read, compact and reopen. Most programs need only `EventLog`, as in the example `key_value`.
//!
//! Each event sets the stock of an item, and an event without a value (a tombstone) removes the item. Replaying the
//! log rebuilds the inventory. Compaction keeps only the latest event of each item, so the replay stays short.
//!
//! ```sh
//! cargo run -p ottla-storage --example event_log
//! ```
#![allow(clippy::print_stdout, reason = "an example")]

use std::{
    collections::BTreeMap,
    env,
    error::Error,
    fs,
    hash::{BuildHasher as _, RandomState},
    process,
    time::SystemTime,
};

use ottla_storage::{CleanTools, Log, LogConfig, Now, Offset, OffsetMap, OutputLimit, RecordDraft};

type Result<T> = std::result::Result<T, Box<dyn Error>>;
type Inventory = BTreeMap<String, String>;

fn main() -> Result<()> {
    let directory = env::temp_dir().join(format!(
        "ottla-event-log-{}-{}",
        process::id(),
        now().wall.0
    ));
    fs::create_dir(&directory)?;
    let config = LogConfig::compacted();
    let (log, _) = Log::open_dir(&directory, config.clone())?;

    append(&log, "tea", Some("10"))?;
    append(&log, "coffee", Some("5"))?;
    append(&log, "tea", Some("7"))?;
    append(&log, "cocoa", Some("3"))?;
    append(&log, "coffee", None)?;
    // Appended events survive a crash of the process. After a flush they survive a power cut too.
    println!("Events before offset {} are durable.", log.flush()?);
    let (inventory, offsets) = replay(&log)?;
    assert_eq!(offsets, [0, 1, 2, 3, 4].map(Offset));

    // Events keep their offsets. The tombstone stays for `delete_retention_ms`, so that slow readers see it.
    compact(&log)?;
    let compacted = replay(&log)?;
    assert_eq!(compacted, (inventory, [2, 3, 4].map(Offset).to_vec()));

    // A clean close lets the next start skip recovery. After a crash, `open_dir` checks the end of the log.
    log.close_clean()?;
    let (log, recovered) = Log::open_dir(&directory, config)?;
    println!("Reopened; recovery read {} bytes.", recovered.bytes_read);
    assert_eq!(replay(&log)?, compacted);
    assert_eq!(append(&log, "tea", Some("6"))?, Offset(5));

    log.close_clean()?;
    Ok(fs::remove_dir_all(directory)?)
}

/// Appends one event and returns its offset.
fn append(log: &Log, item: &str, stock: Option<&str>) -> Result<Offset> {
    let now = now();
    let event = RecordDraft::new(now.wall, Some(item.as_bytes()), stock.map(str::as_bytes));
    Ok(log.append(now, &[event])?.first_offset)
}

/// Reads the whole log. Returns the inventory and the offsets of the events.
fn replay(log: &Log) -> Result<(Inventory, Vec<Offset>)> {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let (mut inventory, mut offsets) = (Inventory::new(), Vec::new());
    log.replay(log.log_start_offset(), |event| {
        let item = text(event.key.unwrap_or_default());
        match event.value {
            Some(stock) => inventory.insert(item, text(stock)),
            None => inventory.remove(&item),
        };
        offsets.push(event.offset);
    })?;
    println!("{} events give {inventory:?}", offsets.len());
    Ok((inventory, offsets))
}

/// Compacts the log. The crate starts no threads, so the program decides when this happens.
fn compact(log: &Log) -> Result<()> {
    let now = now();
    // The segment that takes appends is never compacted, so start a new one.
    log.roll(now)?;
    let end = log.log_end_offset();
    let seed = RandomState::new().hash_one(0);
    let mut tools = CleanTools {
        // Up to 1 MiB for the latest offset of each key. With more keys, compaction takes several rounds.
        map: &mut OffsetMap::new(1 << 20, 0.9, seed),
        limit: OutputLimit::default(),
        // Could sleep to limit the disk load, or return `false` to stop.
        throttle: &mut |_bytes| true,
    };
    loop {
        // The log stores where each round has ended, and continues there.
        let dirty = log.dirtiness(now.wall, end, None)?;
        let cleaned = log.clean(now, &dirty, &mut tools)?;
        println!(
            "Compaction kept {} of {} events.",
            cleaned.records_kept, cleaned.records_read
        );
        if !cleaned.map_full {
            break;
        }
    }
    // Unlinks the files that were replaced at least `file_delete_delay_ms` ago.
    log.delete_pending(now)?;
    Ok(())
}

#[allow(clippy::disallowed_methods, reason = "the log has no clock of its own")]
fn now() -> Now {
    Now::from(SystemTime::now())
}

#[test]
fn the_example_passes_its_own_checks() -> Result<()> {
    main()
}
