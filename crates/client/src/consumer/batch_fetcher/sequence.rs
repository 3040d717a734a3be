//! Checks the offsets of fetched batches, which no checksum covers.
//!
//! A batch with a damaged base offset leaves a gap on one side, and overlaps its neighbour on the other. Compaction leaves
//! gaps too, so only the overlap is evidence. At a gap on the edge of a response, the neighbour is fetched.

use futures_util::future::join_all;
use ottla_records::AnyHeader;
use ottla_types::{ErrorCode, Saturate};

use super::{BatchFetcher, FetchOutcome, FetchPosition};
use crate::{ClientError, ClusterMetadata, ConsumerConfig};

/// The partitions whose neighbouring batches are fetched at a time.
const CONCURRENT_CHECKS: usize = 8;
/// The size of the first fetch of a neighbour.
const SMALL_FETCH_BYTES: usize = 16 << 10;
/// The least room for the batch after a known one.
const SUCCESSOR_BYTES: usize = 1 << 20;
/// A broker returns nothing while it reads from remote storage.
const MAX_EMPTY_FETCHES: usize = 10;

type Fetched = Result<FetchOutcome, ClientError>;

/// The offsets and the identity of a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Span {
    /// `None` in the formats before Kafka 0.11, whose headers have only the last offset.
    base: Option<i64>,
    next: i64,
    /// `None` for a batch without records. Ottla omits or rewrites those, depending on the offset of the fetch.
    crc: Option<u32>,
    size: usize,
}

impl Span {
    fn begins_before(self, offset: i64) -> bool {
        self.next <= offset || self.base.is_some_and(|it| it < offset)
    }

    fn begins_after(self, offset: i64) -> bool {
        self.base > Some(offset)
    }

    /// Whether the batches of another response overlap this one or each other, or have records between `gap` and this one.
    fn conflicts_with(self, found: &[Self], gap: i64) -> bool {
        let near = Vec::from_iter(found.iter().take_while(|it| it.begins_before(self.next)));
        let intrudes = |it: &Self| self.begins_before(it.next) || it.next > gap && it.crc.is_some();
        !near.is_sorted_by(|a, b| !b.begins_before(a.next))
            || near.into_iter().any(|it| *it != self && intrudes(it))
    }
}

/// The batches of a response, including an incomplete last one that has its header, and the number of complete ones.
fn spans(outcome: &FetchOutcome) -> (Vec<Span>, usize) {
    let mut bytes = outcome.batches.as_ref().map_or(&[][..], |it| it.bytes());
    let (mut all, mut complete) = (Vec::new(), 0);
    // The reader of the batches reports a malformed header.
    while let Ok(header) = AnyHeader::parse(bytes) {
        let (base, is_empty) = match header {
            AnyHeader::V2(it) => (Some(it.base_offset().0), it.records_count() == 0),
            AnyHeader::Legacy(_) => (None, false),
        };
        let (next, size) = (header.last_offset().next().0, header.size_in_bytes());
        all.push(Span {
            base,
            next,
            crc: (!is_empty).then(|| header.crc()),
            size,
        });
        complete += usize::from(size <= bytes.len());
        bytes = bytes.get(size..).unwrap_or_default();
    }
    (all, complete)
}

/// The batches of a response that the response itself cannot confirm.
#[derive(Debug, Default, PartialEq, Eq)]
struct Doubts {
    /// The first batch, if it may overlap its predecessor, or if the broker may have skipped a batch that does.
    first: Option<Span>,
    /// The last batch, if it may overlap its successor, and the start of the gap before it.
    last: Option<(Span, i64)>,
}

/// Ends `outcome` before the first batch whose offsets may be damaged. Fails if no batch is left.
fn trim(position: &FetchPosition, outcome: &mut FetchOutcome) -> Result<Doubts, ClientError> {
    let ((all, complete), from) = (spans(outcome), position.offset);
    let (mut doubts, mut kept, mut expected) = (Doubts::default(), 0, from);
    for (index, &span) in all.iter().enumerate().take(complete) {
        let successor = all.get(index + 1);
        let (is_first, follows_gap) = (index == 0, span.begins_after(expected));
        let is_overlapped = successor.is_some_and(|it| it.begins_before(span.next));
        // Apache Kafka reads the high watermark before the records, so a batch without a gap may lie beyond it.
        let is_beyond_end = outcome.high_watermark.is_some_and(|it| span.next > it);
        if span.begins_before(if is_first { 0 } else { expected })
            || is_overlapped && (is_first || follows_gap)
            || follows_gap && is_beyond_end
        {
            break;
        }
        let is_at_end = outcome.end.is_some_and(|it| span.next >= it);
        if follows_gap && successor.is_none() {
            if !is_first && !is_at_end {
                // The next fetch has this batch together with its successor.
                break;
            }
            doubts.last = Some((span, expected));
        }
        let may_precede_gap = successor.map_or(!is_at_end, |it| it.begins_after(span.next));
        if is_first && (follows_gap || span.begins_before(from) && may_precede_gap) {
            doubts.first = (from > outcome.log_start.unwrap_or(0)).then_some(span);
        }
        (kept, expected) = (index + 1, span.next);
    }
    if let Some(batches) = outcome.batches.as_mut().filter(|_| kept < complete) {
        if kept == 0 {
            return Err(damaged(position, from));
        }
        batches
            .bytes
            .truncate(all.iter().take(kept).map(|it| it.size).sum());
    }
    Ok(doubts)
}

fn damaged(position: &FetchPosition, offset: i64) -> ClientError {
    let text = format!(
        "The log of {} is damaged near offset {offset}: a batch overlaps another, or lies outside the log. Repair this \
         replica, or move the leadership to an intact one.",
        position.partition
    );
    ClientError::Records(text.into())
}

/// The broker that has sent a response, and the settings of the request.
pub(super) struct Source<'a> {
    pub(super) fetcher: &'a BatchFetcher,
    pub(super) metadata: &'a ClusterMetadata,
    pub(super) config: &'a ConsumerConfig,
    pub(super) broker: i32,
}

impl Source<'_> {
    pub(super) async fn check_all(
        &self,
        wanted: &[FetchPosition],
        mut results: Vec<Fetched>,
    ) -> Vec<Fetched> {
        let mut checks = Vec::new();
        for (position, result) in wanted.iter().zip(&mut results) {
            let Ok(outcome) = result else { continue };
            match trim(position, outcome) {
                Ok(doubts) if doubts == Doubts::default() => {}
                Ok(doubts) => checks.push(self.resolve(position, doubts, result)),
                Err(error) => *result = Err(error),
            }
            if checks.len() == CONCURRENT_CHECKS {
                join_all(std::mem::take(&mut checks)).await;
            }
        }
        join_all(checks).await;
        results
    }

    async fn resolve(&self, position: &FetchPosition, doubts: Doubts, result: &mut Fetched) {
        match self.confirm(position, doubts).await {
            Ok(()) => {}
            // Compaction or a repair may have changed the log between the requests.
            Err(ClientError::Records(_)) => *result = self.fetch_again(position).await,
            Err(error) => *result = Err(error),
        }
    }

    async fn fetch_again(&self, position: &FetchPosition) -> Fetched {
        let mut outcome = self.fetch(position, self.config).await?;
        self.confirm(position, trim(position, &mut outcome)?)
            .await?;
        Ok(outcome)
    }

    /// Compares the doubtful batches with their neighbours in the log.
    async fn confirm(&self, position: &FetchPosition, doubts: Doubts) -> Result<(), ClientError> {
        if let Some(first) = doubts.first {
            let offset = position.offset - 1;
            let mut found = self.spans_at(position, offset, SMALL_FETCH_BYTES).await?;
            if let [only] = found[..]
                && only != first
            {
                found = self.with_successor(position, offset, only).await?;
            }
            if first.conflicts_with(&found, position.offset) {
                return Err(damaged(position, position.offset));
            }
        }
        if let Some((last, gap)) = doubts.last {
            // A response has batches of one segment. Only the fetch at the last offset finds an overlap with the next one.
            for offset in [gap, last.next - 1] {
                let found = self.with_successor(position, offset, last).await?;
                if last.conflicts_with(&found, gap) {
                    return Err(damaged(position, gap));
                }
            }
        }
        Ok(())
    }

    /// The batches from `offset` on, with room for one after `known`.
    async fn with_successor(
        &self,
        position: &FetchPosition,
        offset: i64,
        known: Span,
    ) -> Result<Vec<Span>, ClientError> {
        let bytes = known.size.saturating_mul(2).saturating_add(SUCCESSOR_BYTES);
        self.spans_at(position, offset, bytes).await
    }

    /// The batches from `offset` on. There are none if retention has deleted that offset.
    async fn spans_at(
        &self,
        position: &FetchPosition,
        offset: i64,
        bytes: usize,
    ) -> Result<Vec<Span>, ClientError> {
        let config = ConsumerConfig {
            fetch_min_bytes: 1,
            fetch_max_bytes: bytes.saturate(),
            max_partition_fetch_bytes: bytes.saturate(),
            ..self.config.clone()
        };
        let position = FetchPosition::new(position.partition.clone(), offset, None);
        for _ in 0..MAX_EMPTY_FETCHES {
            match self.fetch(&position, &config).await {
                Ok(outcome) if outcome.batches.is_some() => return Ok(spans(&outcome).0),
                Err(error) if error.code() == Some(ErrorCode::OFFSET_OUT_OF_RANGE) => {
                    return Ok(Vec::new());
                }
                Ok(_) | Err(ClientError::Disconnected) => {}
                Err(error) => return Err(error),
            }
        }
        Err(ClientError::api(ErrorCode::OFFSET_NOT_AVAILABLE))
    }

    async fn fetch(&self, position: &FetchPosition, config: &ConsumerConfig) -> Fetched {
        let wanted = std::slice::from_ref(position);
        let config = (config, config.fetch_max_bytes);
        let outcomes = (self.fetcher).fetch_unchecked(self.metadata, config, self.broker, wanted);
        outcomes
            .await?
            .pop()
            .unwrap_or(Err(ClientError::Disconnected))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_empty_batches_may_be_missing_from_one_of_two_responses() {
        let at = |base, crc| Span {
            base: Some(base),
            next: base + 1,
            crc,
            size: 61,
        };
        let (before, empty, after) = (at(3, Some(1)), at(4, None), at(5, Some(2)));
        assert!(!after.conflicts_with(&[before, empty, after], 4));
        assert!(!empty.conflicts_with(&[after], 4));
        assert!(after.conflicts_with(&[before, at(4, Some(3)), after], 4));
    }
}
