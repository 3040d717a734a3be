//! [`ScrubReport`]: the results of a broker's scan for damaged records, as they are sent to Ottla's tools.
//!
//! The report travels in the tagged field [`ScrubReport::TAG`] of DescribeLogDirs. A broker adds it to the response
//! only if the request has the same tag, so other clients never see it, and other brokers ignore the question.
//!
//! The first byte of the question is the newest version that the client reads, and that of the report is its version.
//! Within a version, the report and each of its entries may grow at their ends: readers skip the bytes that they do
//! not know.

use std::{sync::Arc, time::Duration};

use ottla_types::{Offset, PartitionIndex, Saturate, extensions::tags, loss::Loss};
use ottla_wire::{DecodeError, Reader, Writer};

const VERSION: u8 = 1;
/// The byte before the losses. A report without losses ends before it.
const LOSSES_FOLLOW: i8 = 1;
/// The longest valid name of a topic. Longer ones are cut.
const MAX_TOPIC_BYTES: usize = 249;

/// The state of the background scan and of the repairs on one broker.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ScrubReport {
    /// Whether the periodic scan is on.
    pub is_enabled: bool,
    /// The time since the end of the last complete scan, in the log directory where that is longest ago. `None` if a
    /// log directory has had no complete scan yet.
    pub scan_age: Option<Duration>,
    /// The bytes that were scanned since the broker's start.
    pub scanned_bytes: u64,
    /// The number of segments that were repaired since the broker's start.
    pub repairs: u64,
    /// The bytes that these repairs have restored.
    pub repaired_bytes: u64,
    /// The offsets that the broker's replicas cannot read.
    pub damaged: Vec<DamagedRange>,
    /// The replicas that have set committed records aside.
    pub set_aside: Vec<SetAsideRecords>,
    /// The entries that `damaged` and `set_aside` leave out, because the client may not describe their topics, or
    /// because there are more than [`Self::MAX_ENTRIES`].
    pub omitted: ScrubCounts,
    /// The losses of the whole cluster that no operator has acknowledged, the newest first.
    pub losses: Vec<OpenLoss>,
    /// The number of entries that `losses` leaves out, for the reasons of `omitted`.
    pub omitted_losses: u64,
}

/// A loss that no operator has acknowledged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenLoss {
    /// Name of the topic.
    pub topic: Arc<str>,
    /// The record.
    pub loss: Loss,
    /// Whether the metadata has the record. Otherwise it is only in this broker's memory.
    pub is_stored: bool,
}

impl OpenLoss {
    fn encode(&self) -> Vec<u8> {
        let mut w = Writer::new();
        w.block(cut(&self.topic).as_bytes());
        w.block(self.loss.key().as_bytes());
        w.bool(self.is_stored);
        w.into_vec()
    }

    fn decode(r: &mut Reader<'_>) -> Result<Self, ScrubReportError> {
        Ok(Self {
            topic: topic(r)?,
            loss: Loss::parse(&String::from_utf8_lossy(r.block()?))
                .ok_or(ScrubReportError::Loss)?,
            is_stored: r.bool()?,
        })
    }
}

/// Consecutive offsets that one replica cannot read.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct DamagedRange {
    /// Name of the topic.
    pub topic: Arc<str>,
    /// Index of the partition.
    pub partition: PartitionIndex,
    /// The first damaged offset.
    pub first: Offset,
    /// The last damaged offset, inclusive.
    pub last: Offset,
    /// Whether every other replica and the bucket have answered, and none has these offsets. Otherwise the repair is
    /// under way, or waits for a replica or the bucket.
    pub is_lost: bool,
}

/// A replica with `.truncated` files: committed records that it has removed because its leader lacks them. The files
/// stay until the operator deletes them.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SetAsideRecords {
    /// Name of the topic.
    pub topic: Arc<str>,
    /// Index of the partition.
    pub partition: PartitionIndex,
    /// The number of files.
    pub files: u32,
}

/// Sums over entries of a [`ScrubReport`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ScrubCounts {
    /// The damaged ranges that are not known to be lost.
    pub repairing_ranges: u64,
    /// The damaged ranges that no copy has.
    pub lost_ranges: u64,
    /// The offsets in the lost ranges.
    pub lost_offsets: u64,
    /// The files with committed records that were set aside.
    pub set_aside_files: u64,
}

/// The reason why a report cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ScrubReportError {
    /// The report is from a later release.
    #[error("the report on damaged records has the unknown version {0}")]
    Version(u8),
    /// A number, the count of entries or the length of a name is out of range.
    #[error("the report on damaged records exceeds a limit")]
    TooLarge,
    /// The bytes are not a report.
    #[error("the report on damaged records is malformed: {0}")]
    Malformed(#[from] DecodeError),
    /// An entry is not the record of a loss.
    #[error("the report on damaged records has a malformed loss")]
    Loss,
}

impl ScrubReport {
    /// The tag in the request and in the response.
    pub const TAG: u32 = tags::SCRUB_REPORT;
    /// The value of the tag in a request.
    pub const QUESTION: &[u8] = &[VERSION];
    /// The most entries in each list of an encoded report.
    pub const MAX_ENTRIES: usize = 1000;

    /// Whether a client that sent `question` can read the result of [`Self::encode`].
    #[must_use]
    pub fn answers(question: &[u8]) -> bool {
        question.first().is_some_and(|newest| *newest >= VERSION)
    }

    /// The sums over all entries, including the omitted ones.
    #[must_use]
    pub fn totals(&self) -> ScrubCounts {
        self.omitted.plus(&self.damaged, &self.set_aside)
    }

    /// Keeps the entries whose topic `is_visible` accepts, and counts the others as omitted.
    pub fn retain_topics(&mut self, mut is_visible: impl FnMut(&Arc<str>) -> bool) {
        let damaged = Vec::from_iter(self.damaged.extract_if(.., |it| !is_visible(&it.topic)));
        let set_aside = Vec::from_iter(self.set_aside.extract_if(.., |it| !is_visible(&it.topic)));
        self.omitted = self.omitted.plus(&damaged, &set_aside);
        let hidden = self.losses.extract_if(.., |it| !is_visible(&it.topic));
        self.omitted_losses = self
            .omitted_losses
            .saturating_add(hidden.count().saturate());
    }

    /// The value of the tag in a response. Entries beyond the limit are counted as omitted, lost ranges last.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut damaged = Vec::from_iter(&self.damaged);
        if damaged.len() > Self::MAX_ENTRIES {
            damaged.sort_by_key(|it| !it.is_lost);
        }
        let omitted = self.omitted.plus(
            damaged.iter().copied().skip(Self::MAX_ENTRIES),
            self.set_aside.iter().skip(Self::MAX_ENTRIES),
        );
        let mut w = Writer::new();
        w.put_slice(&[VERSION]);
        w.bool(self.is_enabled);
        w.bool(self.scan_age.is_some());
        if let Some(age) = self.scan_age {
            put_number(&mut w, age.as_millis().saturate());
        }
        put_number(&mut w, self.scanned_bytes);
        put_number(&mut w, self.repairs);
        put_number(&mut w, self.repaired_bytes);
        put_entries(&mut w, damaged.into_iter().map(DamagedRange::encode));
        put_entries(&mut w, self.set_aside.iter().map(SetAsideRecords::encode));
        put_number(&mut w, omitted.repairing_ranges);
        put_number(&mut w, omitted.lost_ranges);
        put_number(&mut w, omitted.lost_offsets);
        put_number(&mut w, omitted.set_aside_files);
        if !self.losses.is_empty() || self.omitted_losses > 0 {
            w.i8(LOSSES_FOLLOW);
            put_entries(&mut w, self.losses.iter().map(OpenLoss::encode));
            let beyond = self.losses.len().saturating_sub(Self::MAX_ENTRIES);
            put_number(
                &mut w,
                self.omitted_losses.saturating_add(beyond.saturate()),
            );
        }
        w.into_vec()
    }

    /// Reads the value of the tag in a response.
    ///
    /// # Errors
    /// If the version is unknown, the bytes are malformed, or a limit is exceeded.
    pub fn decode(bytes: &[u8]) -> Result<Self, ScrubReportError> {
        let r = &mut Reader::new(bytes);
        match r.i8()?.cast_unsigned() {
            VERSION => {}
            other => return Err(ScrubReportError::Version(other)),
        }
        let is_enabled = r.bool()?;
        let age_ms = r.bool()?.then(|| number(r)).transpose()?;
        let mut report = Self {
            is_enabled,
            scan_age: age_ms.map(Duration::from_millis),
            scanned_bytes: number(r)?,
            repairs: number(r)?,
            repaired_bytes: number(r)?,
            damaged: entries(r, DamagedRange::decode)?,
            set_aside: entries(r, SetAsideRecords::decode)?,
            omitted: ScrubCounts {
                repairing_ranges: number(r)?,
                lost_ranges: number(r)?,
                lost_offsets: number(r)?,
                set_aside_files: number(r)?,
            },
            ..Self::default()
        };
        if r.remaining() > 0 && r.i8()? == LOSSES_FOLLOW {
            report.losses = entries(r, OpenLoss::decode)?;
            report.omitted_losses = number(r)?;
        }
        Ok(report)
    }
}

impl DamagedRange {
    /// Creates the range from `first` to `last`, inclusive.
    #[must_use]
    pub const fn new(
        topic: Arc<str>,
        partition: PartitionIndex,
        first: Offset,
        last: Offset,
        is_lost: bool,
    ) -> Self {
        Self {
            topic,
            partition,
            first,
            last,
            is_lost,
        }
    }

    fn offsets(&self) -> u64 {
        u64::try_from(self.last.0.saturating_sub(self.first.0)).map_or(0, |distance| distance + 1)
    }

    fn encode(&self) -> Vec<u8> {
        let mut w = Writer::new();
        w.block(cut(&self.topic).as_bytes());
        w.varint(self.partition.0);
        w.varlong(self.first.0);
        w.varlong(self.last.0);
        w.bool(self.is_lost);
        w.into_vec()
    }

    fn decode(r: &mut Reader<'_>) -> Result<Self, ScrubReportError> {
        Ok(Self {
            topic: topic(r)?,
            partition: PartitionIndex(r.varint()?),
            first: Offset(r.varlong()?),
            last: Offset(r.varlong()?),
            is_lost: r.bool()?,
        })
    }
}

impl SetAsideRecords {
    /// Creates the entry of a replica.
    #[must_use]
    pub const fn new(topic: Arc<str>, partition: PartitionIndex, files: u32) -> Self {
        Self {
            topic,
            partition,
            files,
        }
    }

    fn encode(&self) -> Vec<u8> {
        let mut w = Writer::new();
        w.block(cut(&self.topic).as_bytes());
        w.varint(self.partition.0);
        w.uvarint(self.files);
        w.into_vec()
    }

    fn decode(r: &mut Reader<'_>) -> Result<Self, ScrubReportError> {
        Ok(Self {
            topic: topic(r)?,
            partition: PartitionIndex(r.varint()?),
            files: r.uvarint()?,
        })
    }
}

impl ScrubCounts {
    fn plus<'a>(
        mut self,
        damaged: impl IntoIterator<Item = &'a DamagedRange>,
        set_aside: impl IntoIterator<Item = &'a SetAsideRecords>,
    ) -> Self {
        for range in damaged {
            if range.is_lost {
                self.lost_ranges = self.lost_ranges.saturating_add(1);
                self.lost_offsets = self.lost_offsets.saturating_add(range.offsets());
            } else {
                self.repairing_ranges = self.repairing_ranges.saturating_add(1);
            }
        }
        for replica in set_aside {
            self.set_aside_files = self.set_aside_files.saturating_add(replica.files.into());
        }
        self
    }
}

fn put_entries(w: &mut Writer, entries: impl ExactSizeIterator<Item = Vec<u8>>) {
    let entries = entries.take(ScrubReport::MAX_ENTRIES);
    w.uvarint(entries.len().saturate());
    entries.for_each(|it| w.block(&it));
}

fn put_number(w: &mut Writer, number: u64) {
    w.varlong(number.saturate());
}

fn cut(topic: &str) -> &str {
    &topic[..topic.floor_char_boundary(MAX_TOPIC_BYTES)]
}

fn entries<T>(
    r: &mut Reader<'_>,
    read: fn(&mut Reader<'_>) -> Result<T, ScrubReportError>,
) -> Result<Vec<T>, ScrubReportError> {
    (0..length(r, ScrubReport::MAX_ENTRIES)?)
        .map(|_| read(&mut Reader::new(r.block()?)))
        .collect()
}

fn length(r: &mut Reader<'_>, limit: usize) -> Result<usize, ScrubReportError> {
    let length = usize::try_from(r.uvarint()?).ok();
    length
        .filter(|it| *it <= limit)
        .ok_or(ScrubReportError::TooLarge)
}

fn topic(r: &mut Reader<'_>) -> Result<Arc<str>, ScrubReportError> {
    let length = length(r, MAX_TOPIC_BYTES)?;
    Ok(cut(&String::from_utf8_lossy(r.take(length)?)).into())
}

fn number(r: &mut Reader<'_>) -> Result<u64, ScrubReportError> {
    u64::try_from(r.varlong()?).map_err(|_| ScrubReportError::TooLarge)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The encoding of `full()`, which is also a seed of the fuzz target.
    const FULL: &[u8] = include_bytes!("../../fuzz/tiering_report-scrub");

    fn full() -> ScrubReport {
        ScrubReport {
            is_enabled: true,
            scan_age: Some(Duration::from_millis(50)),
            scanned_bytes: 40,
            repairs: 2,
            repaired_bytes: 30,
            damaged: vec![
                DamagedRange::new("a".into(), PartitionIndex(1), Offset(5), Offset(5), false),
                DamagedRange::new("b".into(), PartitionIndex(2), Offset(10), Offset(19), true),
            ],
            set_aside: vec![SetAsideRecords::new("b".into(), PartitionIndex(3), 4)],
            omitted: ScrubCounts {
                repairing_ranges: 1,
                lost_ranges: 2,
                lost_offsets: 3,
                set_aside_files: 4,
            },
            ..ScrubReport::default()
        }
    }

    #[test]
    fn the_encoding_is_stable() {
        assert_eq!(full().encode(), FULL);
        assert_eq!(ScrubReport::decode(FULL), Ok(full()));
        let empty = ScrubReport::default();
        assert_eq!(ScrubReport::decode(&empty.encode()), Ok(empty));
    }

    #[test]
    fn a_report_may_grow_within_its_version() {
        let mut longer = FULL.to_vec();
        longer.push(7);
        assert_eq!(ScrubReport::decode(&longer), Ok(full()));
        longer[0] = 2;
        assert_eq!(
            ScrubReport::decode(&longer),
            Err(ScrubReportError::Version(2))
        );
        assert!((0..FULL.len()).all(|end| ScrubReport::decode(&FULL[..end]).is_err()));
        let answered = [&[][..], &[0], &[1], &[2, 9]].map(ScrubReport::answers);
        assert_eq!(answered, [false, false, true, true]);
    }

    #[test]
    fn hidden_topics_are_counted_without_their_names() {
        let mut report = full();
        report.retain_topics(|topic| &**topic == "a");
        assert_eq!(report.damaged, full().damaged[..1]);
        assert!(report.set_aside.is_empty());
        assert_eq!(report.omitted.lost_offsets, 13);
        assert_eq!(report.totals(), full().totals());
    }

    #[test]
    fn a_long_report_keeps_its_lost_ranges_and_its_totals() {
        let mut report = full();
        let lost = report.damaged[1].clone();
        report.damaged = vec![report.damaged[0].clone(); ScrubReport::MAX_ENTRIES];
        report.damaged.push(lost.clone());
        report.set_aside = vec![report.set_aside[0].clone(); ScrubReport::MAX_ENTRIES + 1];
        let read = ScrubReport::decode(&report.encode()).unwrap();
        assert_eq!(
            [read.damaged.len(), read.set_aside.len()],
            [ScrubReport::MAX_ENTRIES; 2]
        );
        assert_eq!(read.damaged[0], lost);
        assert_eq!(read.totals(), report.totals());
        let endless = [VERSION, 0, 0, 0, 0, 0, 0xff, 0x7f];
        assert_eq!(
            ScrubReport::decode(&endless),
            Err(ScrubReportError::TooLarge)
        );
    }
}
