//! Prints the batches and records of segments, of their set-aside parts, and of metadata snapshots.

use std::{fmt, path::Path};

use ottla_protocol::json::to_text;
use ottla_records::{
    AnyBatch, BatchError, BatchView, Decompressor, RecordFault, RecordView, TimestampType,
    control::{ControlType, EndTxnMarker},
};
use ottla_storage::broker::FilePart;
use ottla_types::Saturate;

use super::{
    Settings, absolute_path, base_offset, is_set_aside,
    message::{ToJson, json_of},
    payload::Decoder,
    print,
    problems::Problems,
    segment::{Framed, Segment},
    unfinished,
};
use crate::{io::Sink, java::exception::Exception};

const BOOTSTRAP: &str = "bootstrap.checkpoint";

pub(super) fn dump(
    settings: &Settings<'_>,
    path: &Path,
    out: &Sink,
    problems: &mut Problems,
) -> Result<(), Exception> {
    let max_bytes = settings.max_bytes()?;
    let decoder = settings.decoder()?;
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let is_set_aside = is_set_aside(path);
    if name.ends_with(".log") || is_set_aside {
        let start = base_offset(path)?;
        print(out, format_args!("Log starting offset: {start}"));
    } else if name == BOOTSTRAP {
        print(out, format_args!("KRaft bootstrap snapshot"));
    } else if let Some((offset, epoch)) = snapshot_id(&name) {
        print(
            out,
            format_args!("Snapshot end offset: {offset}, epoch: {epoch}"),
        );
    }
    let mut file = Segment::open(path, max_bytes.saturate())?;
    let limit = u64::try_from(max_bytes).map_err(|_| {
        let size = file.len;
        let path = path.display();
        Exception::illegal_argument(format!(
            "Invalid size: {max_bytes} in read from FileRecords(size={size}, file={path}, start=0, end=2147483647)"
        ))
    })?;
    let mut dump = Dump {
        settings,
        decoder,
        out,
        decompressor: Decompressor::new(),
        last: -1,
        gaps: Vec::new(),
    };
    let result = match is_set_aside {
        true => dump.intact_batches(&mut file),
        false => dump.batches(&mut file, limit),
    };
    if !dump.gaps.is_empty() {
        problems.gaps.insert(absolute_path(path), dump.gaps);
    }
    let valid = result?;
    file.check()?;
    let trailing = file.len.min(limit) - valid;
    if trailing > 0 && max_bytes == i64::from(i32::MAX) {
        // Apache Kafka's tool calls up to 17 bytes invalid, and fails at more zeros, which are usually preallocated space.
        let is_blank = trailing > 17 && file.batches.is_blank_from(valid);
        let kind = if is_blank { "zero" } else { "invalid" };
        print(
            out,
            format_args!("Found {trailing} {kind} bytes at the end of {name}"),
        );
    }
    Ok(())
}

/// `<offset>-<epoch>.checkpoint`.
fn snapshot_id(name: &str) -> Option<(i64, i32)> {
    let (offset, epoch) = name.strip_suffix(".checkpoint")?.split_once('-')?;
    Some((offset.parse().ok()?, epoch.parse().ok()?))
}

struct Dump<'a> {
    settings: &'a Settings<'a>,
    decoder: Option<Decoder>,
    out: &'a Sink,
    decompressor: Decompressor,
    /// Offset of the previous record; -1 at first, so that a file which does not begin at offset 0 begins
    /// with a gap.
    last: i64,
    gaps: Vec<(i64, i64)>,
}

impl Dump<'_> {
    /// Prints all batches; the result is where they end.
    fn batches(&mut self, file: &mut Segment, limit: u64) -> Result<u64, Exception> {
        let mut position = 0;
        while let Some(Framed { batch, later_magic }) = file.batch_in(position..limit)? {
            self.batch(&batch, position, later_magic)?;
            position = position.saturating_add(batch.bytes().len().saturate());
        }
        Ok(position)
    }

    /// Prints the intact batches of a set-aside file, and the damage between them; the result is where they end.
    fn intact_batches(&mut self, file: &mut Segment) -> Result<u64, Exception> {
        let mut end = 0;
        while let Some(part) = file.batches.next_part() {
            let FilePart::Batch { position, batch } = part else {
                continue;
            };
            if position > end {
                let count = position - end;
                print(
                    self.out,
                    format_args!("Found {count} invalid bytes at position {end}"),
                );
            }
            self.batch(&batch, position, None)?;
            end = position.saturating_add(batch.bytes().len().saturate());
        }
        // The file may begin at any offset.
        self.gaps.retain(|(previous, _)| *previous != -1);
        Ok(end)
    }

    fn batch(
        &mut self,
        batch: &AnyBatch<'_>,
        position: u64,
        magic: Option<i8>,
    ) -> Result<(), Exception> {
        let line = BatchLine {
            batch,
            position,
            magic,
        };
        print(self.out, format_args!("{line}"));
        if self.settings.deep {
            self.records(batch)?;
        }
        Ok(())
    }

    fn records(&mut self, batch: &AnyBatch<'_>) -> Result<(), Exception> {
        let mut decompressor = std::mem::take(&mut self.decompressor);
        let result = self.records_with(batch, &mut decompressor);
        self.decompressor = decompressor;
        result
    }

    fn records_with(
        &mut self,
        batch: &AnyBatch<'_>,
        decompressor: &mut Decompressor,
    ) -> Result<(), Exception> {
        for record in batch.records(decompressor).map_err(|error| fault(&error))? {
            let record = record.map_err(|error| fault(&error))?;
            let offset = record.offset.0;
            if offset != self.last.wrapping_add(1) {
                self.gaps.push((self.last, offset));
            }
            self.last = offset;
            self.record(batch, &record)?;
        }
        Ok(())
    }

    fn record(&self, batch: &AnyBatch<'_>, record: &RecordView<'_>) -> Result<(), Exception> {
        let mut line = String::new();
        let mut prefix = "| ";
        if !self.settings.skip_metadata {
            line.push_str(&metadata(batch, record));
            prefix = " ";
        }
        let is_control = matches!(batch, AnyBatch::V2(batch) if batch.is_control());
        if let Some(decoder) = &self.decoder
            && !is_control
        {
            let (key, payload) = decoder
                .text(record)
                // If the decoder fails, the offset and headers of the record are printed nevertheless.
                .inspect_err(|_| unfinished(self.out, &line))?;
            if let Some(key) = key {
                line.push_str(&format!("{prefix}key: {key}"));
                prefix = " ";
            }
            if let Some(payload) = payload {
                line.push_str(&format!("{prefix}payload: {payload}"));
            }
        }
        print(self.out, format_args!("{line}"));
        Ok(())
    }
}

fn fault(error: &BatchError) -> Exception {
    let invalid =
        |text: String| Exception::new("org.apache.kafka.common.InvalidRecordException", text);
    match error {
        BatchError::Record {
            fault: RecordFault::HeaderCount(count),
            ..
        } => invalid(format!("Found invalid number of record headers {count}")),
        BatchError::Record {
            fault: RecordFault::HeaderKey(size),
            ..
        } => invalid(format!("Invalid negative header key size {size}")),
        BatchError::Record {
            fault: RecordFault::TrailingBytes,
            ..
        } => invalid("Incorrect declared batch size, records still remaining in file".to_owned()),
        BatchError::Compression(_)
        | BatchError::Record {
            fault: RecordFault::Compression(_),
            ..
        } => Exception::kafka("Failed to decompress record stream"),
        _ => invalid("Found invalid record structure".to_owned()),
    }
}

/// Everything but key and payload.
fn metadata(batch: &AnyBatch<'_>, record: &RecordView<'_>) -> String {
    let size = |bytes: Option<&[u8]>| match bytes {
        Some(bytes) => bytes.len().to_string(),
        None => "-1".to_owned(),
    };
    let kind = timestamp_name(batch.header().timestamp_type());
    let mut line = format!(
        "| offset: {} {kind}: {} keySize: {} valueSize: {}",
        record.offset,
        record.timestamp,
        size(record.key),
        size(record.value)
    );
    match batch {
        AnyBatch::V2(batch) => {
            let keys: Vec<_> = record
                .headers
                .map(|header| ottla_wire::text(header.key).into_owned())
                .collect();
            line.push_str(&format!(
                " sequence: {} headerKeys: [{}]",
                sequence(batch, record),
                keys.join(",")
            ));
            if batch.is_control() {
                line.push_str(&control(record));
            }
        }
        AnyBatch::Legacy(batch) => {
            let valid = batch.check_crc().is_ok();
            line.push_str(&format!(
                " isValid: {valid} crc: {}}}",
                batch.header().crc()
            ));
        }
    }
    line
}

fn sequence(batch: &BatchView<'_>, record: &RecordView<'_>) -> i32 {
    let base = batch.base_sequence();
    if base < 0 {
        return -1;
    }
    let delta = record.offset.0.wrapping_sub(batch.base_offset().0);
    let sum = i64::from(base).wrapping_add(delta);
    // After the largest number, sequences continue at 0.
    i32::try_from(sum.rem_euclid(i64::from(i32::MAX) + 1)).unwrap_or(-1)
}

fn control(record: &RecordView<'_>) -> String {
    let (key, value) = (
        record.key.unwrap_or_default(),
        record.value.unwrap_or_default(),
    );
    let Some(kind) = ControlType::parse(key) else {
        return " controlType: UNKNOWN(-1)".to_owned();
    };
    let message = |title: &str, to_json: ToJson| {
        let version = value
            .first_chunk()
            .map_or(0, |version| i16::from_be_bytes(*version));
        // The version is in the message itself.
        let json = (0..=version.max(0))
            .rev()
            .find_map(|version| to_json(version, value));
        match json {
            Some(json) => format!(" {title} {}", to_text(&json)),
            None => format!(" {title} null"),
        }
    };
    match kind {
        ControlType::Abort | ControlType::Commit => match EndTxnMarker::parse(key, value) {
            Some(marker) => {
                let name = if kind == ControlType::Abort {
                    "ABORT"
                } else {
                    "COMMIT"
                };
                let epoch = marker.coordinator_epoch;
                format!(" endTxnMarker: {name} coordinatorEpoch: {epoch}")
            }
            None => String::new(),
        },
        ControlType::LeaderChange => message("LeaderChange:", json_of!(LeaderChangeMessage)),
        ControlType::SnapshotHeader => message("SnapshotHeader", json_of!(SnapshotHeaderRecord)),
        ControlType::SnapshotFooter => message("SnapshotFooter", json_of!(SnapshotFooterRecord)),
        ControlType::KraftVersion => message("KRaftVersion", json_of!(KRaftVersionRecord)),
        ControlType::KraftVoters => message("KRaftVoters", json_of!(VotersRecord)),
        ControlType::Unknown(id) => format!(" controlType: UNKNOWN({id})"),
    }
}

const fn timestamp_name(kind: Option<TimestampType>) -> &'static str {
    match kind {
        Some(TimestampType::CreateTime) => "CreateTime",
        Some(TimestampType::LogAppendTime) => "LogAppendTime",
        None => "NoTimestampType",
    }
}

/// One batch on one line.
struct BatchLine<'a> {
    batch: &'a AnyBatch<'a>,
    position: u64,
    /// The format of the batch, if it is an unknown, later one.
    magic: Option<i8>,
}

impl fmt::Display for BatchLine<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let header = self.batch.header();
        match self.batch {
            AnyBatch::V2(batch) => {
                let horizon = match batch.delete_horizon_ms() {
                    Some(horizon) => format!("OptionalLong[{horizon}]"),
                    None => "OptionalLong.empty".to_owned(),
                };
                write!(
                    f,
                    "baseOffset: {} lastOffset: {} count: {} baseSequence: {} lastSequence: {} producerId: {} producerEpoch: {} partitionLeaderEpoch: {} isTransactional: {} isControl: {} deleteHorizonMs: {horizon}",
                    batch.base_offset(),
                    batch.last_offset(),
                    batch.records_count(),
                    batch.base_sequence(),
                    batch.last_sequence(),
                    batch.producer_id(),
                    batch.producer_epoch(),
                    batch.partition_leader_epoch(),
                    batch.is_transactional(),
                    batch.is_control()
                )?;
            }
            AnyBatch::Legacy(_) => write!(f, "offset: {}", header.last_offset())?,
        }
        let codec = header.compression().map_or("unknown", |codec| codec.name());
        write!(
            f,
            " position: {} {}: {} size: {} magic: {} compresscodec: {codec} crc: {} isvalid: {}",
            self.position,
            timestamp_name(header.timestamp_type()),
            header.max_timestamp(),
            header.size_in_bytes(),
            self.magic.unwrap_or_else(|| header.magic()),
            header.crc(),
            self.batch.check_crc().is_ok()
        )
    }
}
