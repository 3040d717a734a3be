//! The file `ottla.kept` in the directory of a kept replica: lines of a name and a value, and a checksum.

use std::str::{FromStr, Lines};

use ottla_records::crc32c;
use ottla_types::{LeaderEpoch, Offset, TopicId, Uuid, WallMs, extensions::files};

/// The name of the file. Apache Kafka would remove one that ends in `.deleted`.
pub const KEPT: &str = files::KEPT;

/// The state of a replica when its topic was deleted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeptFile {
    /// The topic.
    pub topic: TopicId,
    /// The id in the name of the `-stray` directory.
    pub unique: Uuid,
    /// The time of the deletion.
    pub deleted_at: WallMs,
    /// The offset of the deletion in the metadata log.
    pub metadata_offset: Offset,
    /// The log start offset.
    pub start: Offset,
    /// The log end offset.
    pub end: Offset,
    /// The high watermark.
    pub high_watermark: Offset,
    /// The recovery point.
    pub recovery_point: Offset,
    /// The leader epoch of the last record.
    pub last_epoch: LeaderEpoch,
    /// Whether no records were known to be damaged or missing.
    pub is_intact: bool,
    /// The size of the segments.
    pub bytes: u64,
    /// The replica's place among its partition's copies. Those of a higher rank are erased first. Older files have 0.
    pub rank: u8,
    /// Whether it has records from after the deletion, since the metadata is an older copy that lacks an undelete.
    pub is_newer: bool,
}

impl KeptFile {
    /// The text of the file.
    #[must_use]
    pub fn encode(&self) -> String {
        let text = format!(
            "version 1\ntopic_id {}\ndirectory {}\ndeleted_at {}\nmetadata_offset {}\nstart {}\nend {}\n\
             high_watermark {}\nrecovery_point {}\nlast_epoch {}\nintact {}\nbytes {}\nrank {}\n{}",
            self.topic,
            self.unique,
            self.deleted_at.0,
            self.metadata_offset.0,
            self.start.0,
            self.end.0,
            self.high_watermark.0,
            self.recovery_point.0,
            self.last_epoch.0,
            self.is_intact,
            self.bytes,
            self.rank,
            if self.is_newer { "newer true\n" } else { "" }
        );
        format!("{text}crc32c {}\n", crc32c(text.as_bytes()))
    }

    /// Reads the file; `None` if it is damaged or has another version. Later releases may add lines before the checksum.
    #[must_use]
    pub fn parse(bytes: &[u8]) -> Option<Self> {
        let (text, checksum) = str::from_utf8(bytes).ok()?.rsplit_once("crc32c ")?;
        if checksum.trim_end().parse() != Ok(crc32c(text.as_bytes())) {
            return None;
        }
        let lines = &mut text.strip_prefix("version 1\n")?.lines();
        Some(Self {
            topic: value(lines, "topic_id")?,
            unique: value(lines, "directory")?,
            deleted_at: WallMs(value(lines, "deleted_at")?),
            metadata_offset: Offset(value(lines, "metadata_offset")?),
            start: Offset(value(lines, "start")?),
            end: Offset(value(lines, "end")?),
            high_watermark: Offset(value(lines, "high_watermark")?),
            recovery_point: Offset(value(lines, "recovery_point")?),
            last_epoch: LeaderEpoch(value(lines, "last_epoch")?),
            is_intact: value(lines, "intact")?,
            bytes: value(lines, "bytes")?,
            rank: value(lines, "rank").unwrap_or(0),
            is_newer: value(lines, "newer").unwrap_or(false),
        })
    }
}

fn value<T: FromStr>(lines: &mut Lines<'_>, name: &str) -> Option<T> {
    lines.next()?.strip_prefix(name)?.trim_start().parse().ok()
}
