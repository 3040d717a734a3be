//! A durable, append-only log in Apache Kafka's file format. Start with [`EventLog`], or read a broker's files with [`DirectoryReader`].
//!
//! ```
//! use ottla_storage::{EventLog, Record};
//!
//! # let temporary = tempfile::tempdir()?;
//! # let dir = temporary.path();
//! let log = EventLog::open(dir)?;
//! let tea = log.append("tea")?;
//! log.append(Record::new("coffee").key("table 4"))?;
//! log.sync()?; // Both records now survive a power cut.
//!
//! assert_eq!(log.get(tea)?.and_then(|event| event.value), Some(b"tea".to_vec()));
//! for event in log.iter() {
//!     println!("{:?}", event?);
//! }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! Every record gets the next offset, and keeps it. By default, nothing is ever deleted.
//!
//! | To | Use |
//! |---|---|
//! | write several records, all or none | [`EventLog::append_all`] |
//! | read from an offset or a time | [`EventLog::iter_from`], [`EventLog::offset_at`] |
//! | wait for new records | [`Events::wait`] |
//! | compact the log, or limit its age or size | [`Keep`], [`EventLog::maintain`] |
//! | open a damaged log | [`EventLogOptions::repair`] |
//! | test without a disk, or with power cuts | [`EventLogOptions::file_system`] |
//! | build a key-value store | the crate's README, and the example `key_value` |
//! | use a log from async code | the example `outbox` |
//! | read a partition of Ottla or Apache Kafka, or a log that another process has open | [`PartitionReader`] |
//!
//! [`Log`] is the engine below `EventLog`, for your own timestamps, compression and truncation.

pub mod broker;
mod directory;
mod event_log;
mod fault;
mod file_names;
pub mod fs;
mod journal;
mod log;
mod reader;
mod snapshot;

pub use event_log::{
    Event, EventLog, EventLogError, EventLogOptions, Events, Interrupt, Keep, Record,
};
pub use fault::Fault;
pub use log::{CleanTools, Log, LogConfig, OffsetMap, OpenState, offline::ReaderError};
pub use reader::{DirectoryReader, PartitionReader, StoredEvents};
#[doc(no_inline)]
pub use {
    ottla_records::{OutputLimit, RecordDraft},
    ottla_types::{Now, Offset},
};

/// Runs the program in the README as a doctest.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
