//! The remote segments that a backup may name, and the choice between uploading a log's tail and leaving it to the backup.

use std::{ops::Range, sync::atomic::Ordering};

use ottla_storage::Log;
use ottla_tiering::{
    Span,
    cut::{UploadPage, UploadQuestion},
};
use ottla_types::{ErrorCode, Offset, Saturate};

use super::{Event, RemoteLogs, history_of, uploaded_end};
use crate::partitions::{Output, Partition};

/// A tail is uploaded if the backup would have to copy this much of it in one round.
const MAX_NEW_BYTES: u64 = 1 << 20;
/// A tail that has grown slowly is uploaded at this size.
const MAX_TAIL_BYTES: u64 = 16 << 20;

impl RemoteLogs {
    /// A number that grows while a writer of the backup asks this broker for segments. Only such a writer copies tails.
    pub(crate) fn backup_questions(&self) -> u64 {
        self.backup_questions.load(Ordering::Relaxed)
    }

    /// Answers a question about a partition that this broker leads. Subtracts the examined segments from `room`.
    pub(crate) fn upload_page(
        &self,
        partition: &Partition,
        question: &UploadQuestion,
        room: &mut usize,
        out: &mut Vec<Output>,
    ) -> Result<UploadPage, ErrorCode> {
        self.backup_questions.fetch_add(1, Ordering::Relaxed);
        let (log, mut page) = (partition.log(), UploadPage::default());
        let start = question.offsets.start.max(log.log_start_offset());
        let end = question.offsets.end.min(log.log_end_offset());
        if start >= end || !self.context.serves_tiering() || !log.tiering().is_tiered() {
            return Ok(page);
        }
        let (spans, uploaded) = self.spans_of(partition, start..end, *room)?;
        *room -= spans.len();
        page.next = spans
            .last()
            .map(|it| it.offsets.end)
            .filter(|next| *room == 0 && *next < end);
        for mut span in spans {
            let segment = &span.segment;
            // Epochs repeat if the metadata was rolled back, so the segment is also compared with the local records.
            if !partition.contradicts(segment)? || span.offsets.end < segment.next_offset() {
                span.offsets.end = span.offsets.end.min(end);
                page.spans.push(span);
            }
        }
        let tail = uploaded.max(start)..end;
        let is_large = size_of(&log, tail.start.max(question.copied_end)..end) >= MAX_NEW_BYTES
            || size_of(&log, tail) >= MAX_TAIL_BYTES;
        if is_large
            && partition
                .config()
                .tiering()
                .is_some_and(|it| !it.is_copy_disabled)
        {
            self.notify(Event::UploadWanted(partition.id(), end), out);
            let reports = self.reports.lock();
            page.is_uploading = reports
                .get(&partition.id())
                .is_none_or(|it| it.problem.is_none());
        }
        Ok(page)
    }

    /// Up to `limit` spans that start in `offsets`, and the first offset that is not uploaded.
    fn spans_of(
        &self,
        partition: &Partition,
        offsets: Range<Offset>,
        limit: usize,
    ) -> Result<(Vec<Span>, Offset), ErrorCode> {
        let log = partition.log();
        let (history, local_start) = (history_of(&log), log.tiering().local_start_offset());
        let catalogue = self.catalogue.read();
        let Some(remote) = catalogue.loaded_log(partition.id())? else {
            return Ok((Vec::new(), local_start));
        };
        let (mut spans, mut position) = (Vec::new(), offsets.start);
        while spans.len() < limit
            && let Some(first) = remote.first_from(&history, position)
            && first.offsets.start < offsets.end
        {
            let whole = remote.locate_whole(&history, first.offsets.start);
            let mut span = whole.unwrap_or(first);
            position = span.offsets.end;
            // A segment that leaves the history counts only where the log has no other copy. The rest is uploaded again.
            if position < span.segment.next_offset() {
                if span.offsets.start >= local_start {
                    continue;
                }
                position = position.min(local_start);
                span.offsets.end = position;
            }
            spans.push(span);
        }
        Ok((spans, uploaded_end(remote, &history, local_start)))
    }
}

/// An estimate of the local bytes in `offsets` that reads no file: the records of a segment count as equally large.
fn size_of(log: &Log, offsets: Range<Offset>) -> u64 {
    let (segments, mut total) = (log.segments(), 0_u64);
    let mut next = log.log_end_offset();
    for (base, size) in segments.into_iter().rev() {
        let shared: u64 = next
            .min(offsets.end)
            .0
            .saturating_sub(base.max(offsets.start).0)
            .saturate();
        total = total.saturating_add(size.saturating_mul(shared) / next.0.abs_diff(base.0).max(1));
        next = base;
    }
    total
}
