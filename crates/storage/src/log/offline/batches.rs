//! [`Batches`]: the batches of all segments of a log, and the offsets that are lost between them.

use std::{ops::Range, sync::Arc};

use ottla_records::AnyBatch;
use ottla_types::Offset;

use super::{ReaderError, files::Files};
use crate::log::{BatchFile, FilePart, damage::walk::offsets_of};

/// Passing this many offsets costs about as much as a search of an index.
const NEAR_OFFSETS: i64 = 1000;

/// The next part of a log.
pub(super) enum Step<'a> {
    Batch(AnyBatch<'a>),
    /// Offsets whose batches are damaged or missing.
    Lost(Range<Offset>),
}

impl<'a> Step<'a> {
    pub(super) fn intact(self, files: &Files) -> Result<AnyBatch<'a>, ReaderError> {
        match self {
            Self::Batch(batch) => Ok(batch),
            Self::Lost(offsets) => {
                Err(files.damaged(offsets, "the batches are damaged or missing"))
            }
        }
    }
}

/// A position in the batches of a log.
#[derive(Debug)]
pub(super) struct Batches {
    files: Arc<Files>,
    pub(super) unread: Range<Offset>,
    /// The segment with the first unread offset.
    file: Option<BatchFile>,
}

impl Batches {
    /// Begins with the batch that has the offset `from`, or with the next one.
    pub(super) fn new(files: &Arc<Files>, from: Offset) -> Self {
        Self {
            files: Arc::clone(files),
            unread: from..files.end,
            file: None,
        }
    }

    /// Leaves out the batches that begin at `end` or later.
    pub(super) const fn until(mut self, end: Offset) -> Self {
        self.unread.end = end;
        self
    }

    /// Continues at a later offset. Within a segment that is open, nearby batches are passed without a search of its index.
    pub(super) fn skip_to(&mut self, offset: Offset) {
        let is_near = self.files.within(&(self.unread.start..offset.next())).len() == 1
            && offset <= self.unread.start.plus(NEAR_OFFSETS);
        self.file.take_if(|_| !is_near);
        self.unread.start = offset;
    }

    /// Passes the next step to `visit`, and returns its result; `None` at the end.
    pub(super) fn next<T>(
        &mut self,
        mut visit: impl FnMut(Step<'_>) -> T,
    ) -> Result<Option<T>, ReaderError> {
        while !self.unread.is_empty()
            && let Some(segment) = self.files.within(&self.unread).first()
        {
            let file = match &mut self.file {
                Some(file) => file,
                empty => empty.insert(self.files.open(segment, self.unread.start)?),
            };
            let (offsets, step) = match file.next_part() {
                Some(FilePart::Batch { batch, .. }) => {
                    (offsets_of(&batch.header()), Some(Step::Batch(batch)))
                }
                Some(FilePart::Damage { offsets, .. }) => {
                    self.files.check(segment, file)?;
                    self.files.check_whole(segment)?;
                    let lost =
                        offsets.start.max(self.unread.start)..offsets.end.min(self.unread.end);
                    (offsets, (!lost.is_empty()).then_some(Step::Lost(lost)))
                }
                None => {
                    let rest = file.0.offsets.clone();
                    let lost = rest.start.max(self.unread.start)..rest.end.min(self.unread.end);
                    let is_cut =
                        !lost.is_empty() && self.files.is_indexed_from(segment, rest.start)?;
                    (segment.offsets.clone(), is_cut.then_some(Step::Lost(lost)))
                }
            };
            let is_unread = self.unread.start < offsets.end && offsets.start < self.unread.end;
            self.unread.start = self.unread.start.max(offsets.end);
            let visited = step.filter(|_| is_unread).map(&mut visit);
            if offsets.end >= segment.offsets.end {
                self.file = None;
            }
            if visited.is_some() {
                return Ok(visited);
            }
        }
        Ok(None)
    }
}
