//! [`UploadLag`]: the time for which records have waited for their upload.
//!
//! Producers choose the timestamps of records, so the lag is measured from the passes that first saw each offset.

use std::{collections::VecDeque, time::Duration};

use ottla_types::{Mono, Offset, Saturate};

use super::{Turn, replica::View};
use crate::remote::TieredPartition;

/// Most marks of a replica. Beyond that, two in the middle are merged, and keep the earlier time.
const MAX_MARKS: usize = 64;
/// The time for which the upload of a segment may be due before it counts as overdue.
const MAX_WAIT: Duration = Duration::from_secs(600);
/// The time without a question from the backup's writer after which a leader no longer leaves its records to the backup. It
/// covers four rounds. A writer of an earlier release never asks, and copies no records of tiered topics.
const MAX_SILENCE: Duration = Duration::from_secs(120);
/// The upload delay after that silence, unless `ottla.tiering.max.upload.delay.ms` is set.
const DELAY_WITHOUT_WRITER: Duration = Duration::from_secs(60);

#[derive(Debug, Default)]
pub(super) struct UploadLag {
    /// Log end offsets that are not uploaded yet, each with the time at which it was first seen.
    marks: VecDeque<(Offset, Mono)>,
    /// The end of the segment whose upload is due, and the time since which it is.
    due: Option<(Offset, Mono)>,
    /// The number of the backup's questions at the last pass; `None` before the first pass in this role.
    questions: Option<u64>,
    /// The time without such a question. It grows by one interval with each pass, so a pause of this process does not count.
    silence: Duration,
}

impl UploadLag {
    pub(super) fn observe(&mut self, now: Mono, log_end: Offset) {
        match self.marks.back_mut() {
            // A lower end is that of a truncated log.
            Some((end, _)) if *end >= log_end => *end = log_end,
            _ => self.marks.push_back((log_end, now)),
        }
        // The newest marks stay exact, so that records that arrive during an upload do not cause another one.
        if self.marks.len() > MAX_MARKS
            && let Some((end, _)) = self.marks.remove(MAX_MARKS / 2)
            && let Some(earlier) = self.marks.get_mut(MAX_MARKS / 2 - 1)
        {
            earlier.0 = end;
        }
    }

    /// Gives the backup's writer the time to find a new leader.
    pub(super) const fn expect_backup(&mut self) {
        self.questions = None;
    }

    pub(super) fn observe_backup(&mut self, turn: &Turn<'_>) {
        let questions = turn.node.remote().backup_questions();
        self.silence = if self.questions.replace(questions) == Some(questions) {
            self.silence.saturating_add(turn.interval())
        } else {
            Duration::ZERO
        };
    }

    fn lag(&self, now: Mono) -> Option<Duration> {
        self.marks.front().map(|(_, at)| now.since(*at))
    }

    /// Whether the oldest record must be uploaded now to keep `ottla.tiering.max.upload.delay.ms`. A pass sees a record
    /// within a quarter of the delay, and two passes later a quarter is left for the upload. The delay of quiet
    /// partitions is no deadline, since the backup has their records.
    pub(super) fn is_urgent(&self, turn: &Turn<'_>) -> bool {
        let quiet = turn.config.quiet_upload_delay;
        let lacks_writer = quiet.is_some() && self.silence >= MAX_SILENCE;
        let delay = turn.config.max_upload_delay;
        let delay = delay.or_else(|| lacks_writer.then_some(DELAY_WITHOUT_WRITER));
        let wait = delay.map(|delay| delay * 3 / 8).or(quiet);
        wait.is_some() && self.lag(turn.now.mono) >= wait
    }

    /// Drops the marks of uploaded records, and adds the sizes and the lag to a report.
    pub(super) fn describe(
        &mut self,
        turn: &Turn<'_>,
        view: &View<'_>,
        report: &mut TieredPartition,
    ) {
        self.marks.retain(|(end, _)| *end > view.uploaded_end);
        report.uploaded_end = Some(view.uploaded_end);
        if let Some(remote) = view.remote {
            report.remote_bytes = remote.finished_bytes();
            report.remote_segments = remote.len().saturate();
        }
        if view.tiering.is_copy_disabled {
            return;
        }
        let closed = view.segments.iter().filter(|it| it.is_closed);
        for segment in closed.filter(|it| it.next_offset > view.uploaded_end) {
            report.copy_lag_bytes += segment.size;
            report.copy_lag_segments += 1;
        }
        report.upload_lag = self.lag(turn.now.mono);
        let limits = turn.config.max_upload_delay.zip(report.upload_lag);
        report.is_upload_overdue =
            report.is_leader && limits.is_some_and(|(delay, lag)| lag > delay);
    }

    /// Notes that the upload of the segment that ends at `end` is due.
    pub(super) fn note_due(&mut self, turn: &Turn<'_>, end: Offset, report: &mut TieredPartition) {
        let now = turn.now.mono;
        self.due.take_if(|(known, _)| *known != end);
        let (_, since) = self.due.get_or_insert((end, now));
        report.is_upload_overdue |= now >= *since + MAX_WAIT;
    }
}
