//! [`Joiner`]: fits batches that keep their offsets onto the end of another log. No I/O.
//!
//! Several clients fail at batches without records, so the source's are left out. They hold no state that is needed, since no
//! producer uses a restored id. A gap that must be closed becomes part of the batch beside it, as after compaction.
//!
//! G1  a log's first batch begins at the log start, since an empty log would otherwise restart at that batch
//! G2  no gap precedes the last batch, since recovery would take that for a damaged offset
//! G3  an empty batch closes a gap only if no batch with data can, and never follows another one
#![allow(
    clippy::missing_errors_doc,
    reason = "each failure is that of an invalid batch"
)]

use std::ops::Range;

use ottla_records::{AnyBatch, BatchHeader, Decompressor, LeaderEpoch, Offset, stamp};

use super::{
    Context as _, Failure,
    exact::{abort_marker, filler, rebuild},
};

/// The producer id of the markers that keep two empty batches apart. It has no transaction.
pub const SEPARATOR_PRODUCER: i64 = i64::MAX;
/// The smallest `segment.bytes`, beyond which no batch is made to grow.
const MAX_GROWN_BYTES: usize = 1 << 20;

/// The last batch of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LastBatch {
    /// The log has none.
    None,
    /// It has no record.
    Empty,
    /// It has data, or a marker.
    Filled,
}

/// Turns prepared batches into those to append.
#[derive(Debug)]
pub struct Joiner {
    /// The offset after the batches that are final, and the last of them.
    end: i64,
    last: LastBatch,
    /// The newest batch, which may still have to close a gap.
    held: Option<(BatchHeader, Vec<u8>)>,
    ready: Vec<Vec<u8>>,
}

impl Joiner {
    /// Continues a log at `end`. For a log without batches, that is the start that it is to have.
    #[must_use]
    pub const fn new(end: i64, last: LastBatch) -> Self {
        Self {
            end,
            last,
            held: None,
            ready: Vec::new(),
        }
    }

    /// The offset after all batches that were accepted.
    #[must_use]
    pub fn end(&self) -> i64 {
        (self.held.as_ref()).map_or(self.end, |it| it.0.next_offset().0)
    }

    /// Accepts a batch, unless it is empty or the log has it.
    pub fn push(&mut self, batch: Vec<u8>) -> Result<(), Failure> {
        let header = BatchHeader::parse(&batch).context("read a batch")?;
        if header.records_count() == 0 || header.next_offset().0 <= self.end() {
            return Ok(());
        }
        match self.held.replace((header, batch)) {
            Some(first) if self.last == LastBatch::None => self.close_gaps(first, self.end)?,
            Some((header, batch)) => self.emit(batch, header.next_offset().0, LastBatch::Filled),
            None => {}
        }
        Ok(())
    }

    /// Makes all batches final, and the log reach at least `end`.
    pub fn finish(&mut self, end: i64) -> Result<(), Failure> {
        if let Some(held) = self.held.take() {
            self.close_gaps(held, end)?;
        }
        self.fill(end)
    }

    /// Removes the batches that are final.
    pub fn take(&mut self) -> Vec<Vec<u8>> {
        std::mem::take(&mut self.ready)
    }

    /// Emits a batch without a gap before it, and if possible without one up to `end`.
    fn close_gaps(
        &mut self,
        (header, mut batch): (BatchHeader, Vec<u8>),
        end: i64,
    ) -> Result<(), Failure> {
        let mut own = header.base_offset().0..header.next_offset().0;
        let wanted = self.end.min(own.start)..end.max(own.end);
        if own != wanted && !is_far(&wanted) {
            if !header.is_control() {
                if let Some(wider) = widened(&batch, wanted.clone()) {
                    (batch, own) = (wider, wanted);
                }
            } else if let Some(bytes) = batch.first_chunk_mut() {
                // A marker has one offset, but ends its transaction at a later one too.
                own = wanted.end - (own.end - own.start)..wanted.end;
                stamp(bytes, Offset(own.start), LeaderEpoch::NONE);
            }
        }
        if !is_far(&(self.end..own.end)) {
            self.fill(own.start)?;
        } else if self.last == LastBatch::None {
            // The batch begins a segment, so only G1 applies.
            self.fill(own.start.min(self.end + 1))?;
        }
        self.emit(batch, own.end, LastBatch::Filled);
        Ok(())
    }

    fn fill(&mut self, end: i64) -> Result<(), Failure> {
        if self.end < end && self.last == LastBatch::Empty {
            let separator = abort_marker((SEPARATOR_PRODUCER, 0), self.end, 0)?;
            self.emit(separator, self.end + 1, LastBatch::Filled);
        }
        let gap = self.end..end;
        if !gap.is_empty() {
            let offsets = if is_far(&gap) { end - 1..end } else { gap };
            self.emit(filler(offsets)?, end, LastBatch::Empty);
        }
        Ok(())
    }

    fn emit(&mut self, batch: Vec<u8>, end: i64, kind: LastBatch) {
        self.ready.push(batch);
        (self.end, self.last) = (end, kind);
    }
}

/// Whether these offsets are too many for one segment, and so for one batch or one append.
#[must_use]
pub fn is_far(offsets: &Range<i64>) -> bool {
    offsets.end.saturating_sub(offsets.start).saturating_sub(1) > i32::MAX.into()
}

/// A batch with the same records at the same offsets, which covers all of `offsets`. `None` if it has to stay as it is: the
/// source may have accepted records that cannot be decoded, and they are copied all the same.
fn widened(batch: &[u8], offsets: Range<i64>) -> Option<Vec<u8>> {
    let (parsed, _) = AnyBatch::parse(batch).ok()?;
    let wider = rebuild(&parsed, offsets, &mut Decompressor::new()).ok()?;
    (wider.len() <= batch.len().max(MAX_GROWN_BYTES)).then_some(wider)
}

#[cfg(test)]
mod tests {
    use ottla_records::{BatchBuilder, BatchView, Compression, RecordDraft, WallMs};

    use super::*;

    /// `d4` is a batch with a record at offset 4, `m4` a marker, `e4` an empty batch, and `c4` an empty marker.
    fn batch(word: &str) -> Vec<u8> {
        let (kind, offset) = (&word[..1], Offset(word[1..].parse().unwrap()));
        let mut builder = BatchBuilder::new().base_offset(offset);
        match kind {
            "m" => return abort_marker((7, 0), offset.0, 1).unwrap(),
            "c" => builder = builder.control(),
            "d" => {
                builder = builder.compression(Compression::Lz4);
                builder.append(&RecordDraft::new(WallMs(1), None, Some(b"v")));
            }
            _ => {}
        }
        builder.keep_last_offset(offset);
        builder.build().unwrap()
    }

    /// The offsets of each resulting batch, and the word of its record.
    fn joined(last: LastBatch, words: &str, end: i64) -> String {
        let mut joiner = Joiner::new(2, last);
        for word in words.split_whitespace() {
            joiner.push(batch(word)).unwrap();
        }
        joiner.finish(end).unwrap();
        let shown = joiner.take().into_iter().map(|bytes| {
            let ((view, _), mut buffer) = (BatchView::parse(&bytes).unwrap(), Decompressor::new());
            view.check_crc().unwrap();
            let kind = if view.is_control() { 'm' } else { 'd' };
            let record = view.records(&mut buffer).unwrap().next();
            let record = record.map(|it| format!(":{kind}{}", it.unwrap().offset));
            let (base, last) = (view.base_offset(), view.last_offset());
            format!("{base}-{last}{}", record.unwrap_or_default())
        });
        Vec::from_iter(shown).join(" ")
    }

    #[test]
    fn batches_with_data_close_the_gaps_at_both_ends() {
        let words = "d1 e2 d4 e5 c6 d7 d9 c10";
        assert_eq!(joined(LastBatch::None, words, 0), "2-4:d4 7-7:d7 8-9:d9");
        assert_eq!(joined(LastBatch::Empty, words, 12), "4-4:d4 7-7:d7 8-11:d9");
    }

    #[test]
    fn an_empty_batch_ends_the_log_only_if_there_is_no_other() {
        assert_eq!(joined(LastBatch::Filled, "e3 c4", 0), "");
        assert_eq!(joined(LastBatch::Filled, "e3 c4", 5), "2-4");
        assert_eq!(joined(LastBatch::Filled, "m2 c4", 5), "2-3 4-4:m4");
    }

    #[test]
    fn no_empty_batch_follows_another() {
        assert_eq!(joined(LastBatch::Empty, "", 3), "2-2:m2");
        assert_eq!(joined(LastBatch::Empty, "", 9), "2-2:m2 3-8");
        assert_eq!(joined(LastBatch::Empty, "m5", 0), "2-2:m2 3-4 5-5:m5");
        assert_eq!(joined(LastBatch::None, "e2 e3 m5", 0), "2-4 5-5:m5");
    }
}
