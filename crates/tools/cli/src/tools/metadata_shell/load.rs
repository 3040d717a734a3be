//! Replays a metadata log segment or snapshot into an image.

use std::{
    fs::File,
    io::{self, Read as _},
    path::{self, Path},
};

use ottla_metadata::{Image, Position};
use ottla_protocol::metadata::MetadataRecord;
use ottla_records::{
    BatchError, BatchView, Decompressor, RecordView, batches, control::ControlType,
};
use ottla_storage::fs::{FileSystem as _, Lock, OsFileSystem};
use ottla_types::WallMs;

use crate::{
    io::Sink,
    java::exception::Exception,
    print::log::{Level, log},
};

/// The class of the errors that are not about opening the file.
pub(super) const RUNTIME: &str = "java.lang.RuntimeException";

const LOGGER: &str = "org.apache.kafka.metadata.util.SnapshotFileReader";

/// The largest file that Kafka writes.
const MAX_BYTES: u64 = 2 << 30;

/// The metadata in the file at `path`. Records that cannot be applied are logged and skipped, as in a segment
/// that is not the first. So is an incomplete batch at the end, which a crash leaves.
pub(super) fn image(path: &str, err: &Sink) -> Result<Image, Exception> {
    let _lock = lock(Path::new(path))?;
    let mut bytes = Vec::new();
    File::open(path)
        .and_then(|file| file.take(MAX_BYTES + 1).read_to_end(&mut bytes))
        .map_err(|error| Exception::of_file(path, &error))?;
    let refuse = |reason: &str| Exception::new(RUNTIME, format!("{path} {reason}"));
    if bytes.len() as u64 > MAX_BYTES {
        return Err(refuse("is larger than the limit of 2 GiB"));
    }
    let mut image = Image::default();
    let mut decompressor = Decompressor::new();
    // Space that was allocated in advance holds zeros.
    let is_unused_from = |at| bytes.iter().skip(at).all(|byte| *byte == 0);
    let mut position = 0;
    for batch in batches(&bytes) {
        let replayed = batch.and_then(|batch| {
            replay(&batch, &mut image, &mut decompressor, err)?;
            Ok(batch.header().size_in_bytes())
        });
        match replayed {
            Ok(size) => position += size,
            Err(_) if is_unused_from(position) => break,
            Err(error) => {
                return Err(refuse(&format!(
                    "has no valid record batch at byte {position}: {error}"
                )));
            }
        }
    }
    if image.position() == Position::NONE {
        return Err(refuse("holds no metadata records"));
    }
    if !is_unused_from(position) {
        let text = format!("Ignoring an incomplete batch at byte {position}");
        log(err, Level::Warn, text, LOGGER);
    }
    Ok(image)
}

/// Locks the log directory of the file, if it has a lock file.
fn lock(file: &Path) -> Result<Option<Box<dyn Lock>>, Exception> {
    let parents = file.ancestors().take(3);
    let directory = parents
        .filter(|it| !it.as_os_str().is_empty())
        .last()
        .unwrap_or(file);
    let path = directory.join(".lock");
    if !path.exists() {
        return Ok(None);
    }
    OsFileSystem.lock(&path).map(Some).map_err(|error| {
        let directory = path::absolute(directory).unwrap_or_else(|_| directory.to_owned());
        let reason = match error.kind() {
            io::ErrorKind::WouldBlock => ". Please ensure that no broker or controller process is using this directory before proceeding.".to_owned(),
            _ => format!(": {error}"),
        };
        Exception::new(RUNTIME, format!("Unable to lock {}{reason}", directory.display()))
    })
}

fn replay(
    batch: &BatchView<'_>,
    image: &mut Image,
    decompressor: &mut Decompressor,
    err: &Sink,
) -> Result<(), BatchError> {
    batch.check_crc()?;
    let header = batch.header();
    for record in batch.records(decompressor)? {
        let record = record?;
        if header.is_control() {
            report_control(&record, err);
            continue;
        }
        let offset = record.offset;
        let at = Position {
            offset,
            epoch: header.partition_leader_epoch(),
            timestamp: WallMs(header.max_timestamp()),
        };
        let fault = match MetadataRecord::decode(record.value.unwrap_or_default()) {
            Ok((record, _)) => image.apply(at, &record).err().map(|fault| {
                format!("Error loading metadata log record from offset {offset}: {fault}")
            }),
            Err(error) => Some(format!(
                "unable to read metadata record at offset {offset}: {error}"
            )),
        };
        if let Some(text) = fault {
            err.note_failure();
            log(err, Level::Error, text, LOGGER);
        }
    }
    Ok(())
}

/// Logs a control record as Apache Kafka does, unless a person reads the log: every snapshot has some.
fn report_control(record: &RecordView<'_>, err: &Sink) {
    let name = match record.key.and_then(ControlType::parse) {
        _ if err.is_plain() => return,
        Some(ControlType::LeaderChange) => return,
        Some(ControlType::Abort) => "ABORT",
        Some(ControlType::Commit) => "COMMIT",
        Some(ControlType::SnapshotHeader) => "SNAPSHOT_HEADER",
        Some(ControlType::SnapshotFooter) => "SNAPSHOT_FOOTER",
        Some(ControlType::KraftVersion) => "KRAFT_VERSION",
        Some(ControlType::KraftVoters) => "KRAFT_VOTERS",
        _ => "UNKNOWN",
    };
    let offset = record.offset;
    let text = format!("Ignoring control record with type {name} at offset {offset}");
    log(err, Level::Error, text, LOGGER);
}
