//! [`TieringReport`]: a broker's state of tiered storage, as it is sent to Ottla's tools.
//!
//! The report travels in the tagged field [`TieringReport::TAG`] of DescribeLogDirs. A broker adds it to the response
//! only if the request has the same tag, so other clients never see it, and other brokers ignore the question.
//!
//! The first byte of the question is the newest version that the client reads, and that of the report is its version.
//! Within a version, the report and each of its partitions may grow at their ends: readers skip the bytes that they do
//! not know.

use std::{sync::Arc, time::Duration};

use ottla_types::{Offset, PartitionIndex, Saturate, extensions::tags};
use ottla_wire::{DecodeError, Reader, Writer};

const VERSION: u8 = 1;
/// The longest text in a report. Longer ones are cut.
const MAX_TEXT_BYTES: usize = 512;

/// The state of tiered storage on one broker. The default is the report of a broker that has it turned off.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TieringReport {
    /// Whether the broker has tiered storage.
    pub is_enabled: bool,
    /// Whether it has read `__remote_log_metadata` to its end.
    pub is_catalogue_loaded: bool,
    /// The reason why its catalogue is incomplete or not current.
    pub catalogue_problem: Option<String>,
    /// The time for which calls to the store have failed, and the last error.
    pub store_failure: Option<(Duration, String)>,
    /// Whether the store answers, and `store_failure` is about an object that is missing or cannot be decoded.
    pub is_object_fault: bool,
    /// The age of the oldest call that the store has not answered, other than an upload.
    pub oldest_call: Option<Duration>,
    /// The state of the backup, if this broker writes it.
    pub backup: Option<BackupReport>,
    /// The number of tiered partitions that the broker leads.
    pub led_partitions: u32,
    /// The size of their remote segments.
    pub remote_bytes: u64,
    /// The number of its replicas whose upload is overdue, including those that `partitions` leaves out.
    pub overdue_partitions: u32,
    /// The number of its replicas with a problem, including those that `partitions` leaves out.
    pub problem_partitions: u32,
    /// The tiered replicas among the partitions that the request names. If it names none, some of those that are
    /// overdue or have a problem. Topics that the client may not describe are left out.
    pub partitions: Vec<PartitionReport>,
}

/// The state of the backup of metadata, group offsets and compacted topics.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BackupReport {
    /// The age of the last complete backup, if the broker knows of one.
    pub age: Option<Duration>,
    /// Whether the next backup should have been complete by now.
    pub is_overdue: bool,
    /// The reason why the last attempt has failed.
    pub problem: Option<String>,
    /// The number of topics whose records are neither uploaded nor in the backup.
    pub unprotected_topics: u32,
}

/// The state of one tiered replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionReport {
    /// Name of the topic.
    pub topic: Arc<str>,
    /// Index of the partition.
    pub partition: PartitionIndex,
    /// Whether the broker leads the partition.
    pub is_leader: bool,
    /// The first offset on the broker's disk.
    pub local_start: Offset,
    /// The size of the local segments.
    pub local_bytes: u64,
    /// The size of the remote segments, before compression and encryption.
    pub remote_bytes: u64,
    /// The size of the closed segments that wait for their upload.
    pub copy_lag_bytes: u64,
    /// The time for which the oldest record outside the bucket has waited.
    pub upload_lag: Option<Duration>,
    /// Whether that record should have been uploaded by now.
    pub is_upload_overdue: bool,
    /// A condition that needs attention, such as an open transaction that holds uploads back.
    pub problem: Option<String>,
}

/// The reason why a report cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReportError {
    /// The report is from a later release.
    #[error("the report on tiered storage has the unknown version {0}")]
    Version(u8),
    /// The report exceeds the limit of partitions, or of the length of a text.
    #[error("the report on tiered storage exceeds a limit")]
    TooLarge,
    /// The bytes are not a report.
    #[error("the report on tiered storage is malformed: {0}")]
    Malformed(#[from] DecodeError),
}

impl TieringReport {
    /// The tag in the request and in the response.
    pub const TAG: u32 = tags::TIERING_REPORT;
    /// The beginning of the `store_failure` of a broker that refuses its location. Older tools show it as an outage.
    pub const WRONG_BUCKET: &str = "The location is not this cluster's bucket.";
    /// The value of the tag in a request.
    pub const QUESTION: &[u8] = &[VERSION];
    /// The most partitions in a report. A client that needs more asks several times.
    pub const MAX_PARTITIONS: usize = 5000;

    /// Whether a client that sent `question` can read the result of [`Self::encode`].
    #[must_use]
    pub fn answers(question: &[u8]) -> bool {
        question.first().is_some_and(|newest| *newest >= VERSION)
    }

    /// The value of the tag in a response. Partitions and texts beyond the limits are cut off.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut w = Writer::new();
        w.put_slice(&[VERSION]);
        w.bool(self.is_enabled);
        w.bool(self.is_catalogue_loaded);
        put_optional(&mut w, self.catalogue_problem.as_deref(), put_text);
        put_optional(&mut w, self.store_failure.as_ref(), |w, (time, error)| {
            put_duration(w, *time);
            put_text(w, error);
        });
        w.bool(self.is_object_fault);
        put_optional(&mut w, self.oldest_call, put_duration);
        put_optional(&mut w, self.backup.as_ref(), |w, backup| {
            put_optional(w, backup.age, put_duration);
            w.bool(backup.is_overdue);
            put_optional(w, backup.problem.as_deref(), put_text);
            w.uvarint(backup.unprotected_topics);
        });
        w.uvarint(self.led_partitions);
        put_number(&mut w, self.remote_bytes);
        w.uvarint(self.overdue_partitions);
        w.uvarint(self.problem_partitions);
        let partitions = self.partitions.iter().take(Self::MAX_PARTITIONS);
        w.uvarint(partitions.len().saturate());
        partitions.for_each(|it| w.block(&it.encode()));
        w.into_vec()
    }

    /// Reads the value of the tag in a response.
    ///
    /// # Errors
    /// If the version is unknown, the bytes are malformed, or a limit is exceeded.
    pub fn decode(bytes: &[u8]) -> Result<Self, ReportError> {
        let r = &mut Reader::new(bytes);
        match r.i8()?.cast_unsigned() {
            VERSION => {}
            other => return Err(ReportError::Version(other)),
        }
        Ok(Self {
            is_enabled: r.bool()?,
            is_catalogue_loaded: r.bool()?,
            catalogue_problem: optional(r, text)?,
            store_failure: optional(r, |r| Ok((duration(r)?, text(r)?)))?,
            is_object_fault: r.bool()?,
            oldest_call: optional(r, duration)?,
            backup: optional(r, |r| {
                Ok(BackupReport {
                    age: optional(r, duration)?,
                    is_overdue: r.bool()?,
                    problem: optional(r, text)?,
                    unprotected_topics: r.uvarint()?,
                })
            })?,
            led_partitions: r.uvarint()?,
            remote_bytes: number(r)?,
            overdue_partitions: r.uvarint()?,
            problem_partitions: r.uvarint()?,
            partitions: (0..length(r, Self::MAX_PARTITIONS)?)
                .map(|_| PartitionReport::decode(r.block()?))
                .collect::<Result<_, _>>()?,
        })
    }
}

impl PartitionReport {
    /// Creates the report of an empty follower. The caller sets the other fields.
    #[must_use]
    pub const fn new(topic: Arc<str>, partition: PartitionIndex) -> Self {
        Self {
            topic,
            partition,
            is_leader: false,
            local_start: Offset(0),
            local_bytes: 0,
            remote_bytes: 0,
            copy_lag_bytes: 0,
            upload_lag: None,
            is_upload_overdue: false,
            problem: None,
        }
    }

    fn encode(&self) -> Vec<u8> {
        let mut w = Writer::new();
        put_text(&mut w, &self.topic);
        w.varint(self.partition.0);
        w.bool(self.is_leader);
        w.varlong(self.local_start.0);
        put_number(&mut w, self.local_bytes);
        put_number(&mut w, self.remote_bytes);
        put_number(&mut w, self.copy_lag_bytes);
        put_optional(&mut w, self.upload_lag, put_duration);
        w.bool(self.is_upload_overdue);
        put_optional(&mut w, self.problem.as_deref(), put_text);
        w.into_vec()
    }

    fn decode(bytes: &[u8]) -> Result<Self, ReportError> {
        let r = &mut Reader::new(bytes);
        Ok(Self {
            topic: text(r)?.into(),
            partition: PartitionIndex(r.varint()?),
            is_leader: r.bool()?,
            local_start: Offset(r.varlong()?),
            local_bytes: number(r)?,
            remote_bytes: number(r)?,
            copy_lag_bytes: number(r)?,
            upload_lag: optional(r, duration)?,
            is_upload_overdue: r.bool()?,
            problem: optional(r, text)?,
        })
    }
}

fn put_optional<T>(w: &mut Writer, value: Option<T>, put: impl FnOnce(&mut Writer, T)) {
    w.bool(value.is_some());
    if let Some(value) = value {
        put(w, value);
    }
}

fn put_text(w: &mut Writer, text: &str) {
    w.block(cut(text).as_bytes());
}

fn put_number(w: &mut Writer, number: u64) {
    w.varlong(number.saturate());
}

fn put_duration(w: &mut Writer, duration: Duration) {
    put_number(w, duration.as_millis().saturate());
}

fn cut(text: &str) -> &str {
    &text[..text.floor_char_boundary(MAX_TEXT_BYTES)]
}

fn optional<T>(
    r: &mut Reader<'_>,
    read: impl FnOnce(&mut Reader<'_>) -> Result<T, ReportError>,
) -> Result<Option<T>, ReportError> {
    r.bool()?.then(|| read(r)).transpose()
}

fn length(r: &mut Reader<'_>, limit: usize) -> Result<usize, ReportError> {
    let length = usize::try_from(r.uvarint()?).ok();
    length
        .filter(|it| *it <= limit)
        .ok_or(ReportError::TooLarge)
}

fn text(r: &mut Reader<'_>) -> Result<String, ReportError> {
    let length = length(r, MAX_TEXT_BYTES)?;
    Ok(cut(&String::from_utf8_lossy(r.take(length)?)).to_owned())
}

fn number(r: &mut Reader<'_>) -> Result<u64, ReportError> {
    u64::try_from(r.varlong()?).map_err(|_| ReportError::TooLarge)
}

fn duration(r: &mut Reader<'_>) -> Result<Duration, ReportError> {
    number(r).map(Duration::from_millis)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn full() -> TieringReport {
        let seconds = |it| Some(Duration::from_secs(it));
        TieringReport {
            is_enabled: true,
            is_catalogue_loaded: true,
            catalogue_problem: Some("c".to_owned()),
            store_failure: Some((Duration::from_millis(1), "s".to_owned())),
            is_object_fault: true,
            oldest_call: seconds(2),
            backup: Some(BackupReport {
                age: seconds(3),
                is_overdue: true,
                problem: Some("b".to_owned()),
                unprotected_topics: 14,
            }),
            led_partitions: 4,
            remote_bytes: 5,
            overdue_partitions: 6,
            problem_partitions: 7,
            partitions: vec![PartitionReport {
                is_leader: true,
                local_start: Offset(9),
                local_bytes: 10,
                remote_bytes: 11,
                copy_lag_bytes: 12,
                upload_lag: seconds(13),
                is_upload_overdue: true,
                problem: Some("p".to_owned()),
                ..PartitionReport::new("t".into(), PartitionIndex(8))
            }],
        }
    }

    /// The file pins the format of version 1.
    const FULL: &[u8] = include_bytes!("../fuzz/tiering_report-full");

    #[test]
    fn a_report_has_the_bytes_of_version_one() {
        assert_eq!(full().encode(), FULL);
        assert_eq!(TieringReport::decode(FULL), Ok(full()));
        let off = TieringReport::default();
        assert_eq!(TieringReport::decode(&off.encode()), Ok(off));
    }

    #[test]
    fn added_fields_are_skipped_and_other_versions_refused() {
        let mut longer = FULL.to_vec();
        let size_at = FULL.len() - full().partitions[0].encode().len() - 1;
        longer[size_at] += 2;
        longer.extend([7; 5]);
        assert_eq!(TieringReport::decode(&longer), Ok(full()));
        longer[0] = 2;
        assert_eq!(TieringReport::decode(&longer), Err(ReportError::Version(2)));
        assert!((0..FULL.len()).all(|end| TieringReport::decode(&FULL[..end]).is_err()));
        let answered = [&[][..], &[0], &[1], &[2, 9]].map(TieringReport::answers);
        assert_eq!(answered, [false, false, true, true]);
    }

    #[test]
    fn texts_and_partitions_are_cut_at_their_limits() {
        let mut report = full();
        report.catalogue_problem = Some("€".repeat(1000));
        report.partitions = vec![report.partitions[0].clone(); TieringReport::MAX_PARTITIONS + 1];
        let read = TieringReport::decode(&report.encode()).unwrap();
        assert_eq!(read.catalogue_problem, Some("€".repeat(170)));
        assert_eq!(read.partitions.len(), TieringReport::MAX_PARTITIONS);
        let mut endless = TieringReport::default().encode();
        endless.pop();
        endless.extend([0xff, 0xff, 0x7f]);
        assert_eq!(TieringReport::decode(&endless), Err(ReportError::TooLarge));
    }
}
