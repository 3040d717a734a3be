//! The read of batches for a [`FetchQuery`].

use bytes::Bytes;
use ottla_records::{Decompressor, any_batches};
use ottla_types::{Offset, Saturate};

use crate::{
    FetchQuery, FetchedRecords, SegmentIndexes, SegmentStore, StoreError,
    aborted::Transactions,
    scanner::{Batch, Scanner},
};

/// The largest `max_bytes` that has an effect.
const MAX_FETCH_BYTES: usize = 64 << 20;

/// The batches of a fetch.
struct Batches {
    records: Bytes,
    next_offset: Offset,
    transactions: Transactions,
    /// The segment's indexes, if the read needed them.
    indexes: Option<SegmentIndexes>,
}

pub(crate) async fn fetch(
    store: &impl SegmentStore,
    query: &FetchQuery,
) -> Result<FetchedRecords, StoreError> {
    let mut scanner = Scanner::new(store, &query.segment, &query.following);
    let result = read_batches(&mut scanner, query).await;
    let (batches, damage) = scanner.finish(result)?;
    let (aborted, is_aborted_complete) = (batches.transactions)
        .search(store, query, batches.next_offset, batches.indexes)
        .await?;
    Ok(FetchedRecords {
        records: batches.records,
        next_offset: batches.next_offset,
        aborted,
        is_aborted_complete,
        damage,
    })
}

async fn read_batches<S: SegmentStore>(
    scanner: &mut Scanner<'_, S>,
    query: &FetchQuery,
) -> Result<Batches, StoreError> {
    let mut batches = Batches {
        records: Bytes::new(),
        next_offset: query.end.min(query.segment.next_offset()),
        transactions: Transactions::default(),
        indexes: None,
    };
    if query.offset >= batches.next_offset {
        return Ok(batches);
    }
    if query.offset > query.segment.start_offset {
        batches.indexes = scanner.indexes().await?;
    }
    let index = batches.indexes.as_ref().map_or(&[][..], |i| &i.offset);
    let max_bytes: u64 = query.max_bytes.min(MAX_FETCH_BYTES).saturate();
    let Some(first) = scanner.seek(index, query.offset, max_bytes).await? else {
        return Ok(batches);
    };
    if !batches.add(scanner, &first, query.end)? {
        return Ok(batches);
    }
    let limit = first.position + max_bytes;
    scanner.extend(&first, limit).await?;
    let mut size = first.bytes.len();
    loop {
        let added = match scanner.next_buffered(limit).await {
            Ok(Some(batch)) => (batches.add(scanner, &batch, query.end))
                .map(|is_added| is_added.then_some(batch.bytes.len())),
            other => other.map(|_| None),
        };
        match added {
            Ok(Some(added)) => size += added,
            Ok(None) => break,
            Err(error) => break scanner.tolerate(error)?,
        }
    }
    batches.records = if size == first.bytes.len() {
        first.bytes
    } else {
        let size: u64 = size.saturate();
        scanner.buffered(first.position..first.position + size)
    };
    Ok(batches)
}

impl Batches {
    /// Accounts for `batch` if it begins before `end`, and returns whether it does.
    fn add<S: SegmentStore>(
        &mut self,
        scanner: &Scanner<'_, S>,
        batch: &Batch,
        end: Offset,
    ) -> Result<bool, StoreError> {
        let damaged = |error| scanner.damaged_at(batch.position, error);
        if !batch.begins_before(end).map_err(damaged)? {
            return Ok(false);
        }
        self.transactions.observe(batch).map_err(damaged)?;
        self.next_offset = batch.header.last_offset().next();
        Ok(true)
    }
}

impl FetchedRecords {
    /// The first whole batches that begin before `end` and fit into `max_bytes`, without a copy. With `min_one`, the first
    /// batch need not fit.
    #[must_use]
    pub fn within(&self, max_bytes: usize, end: Offset, min_one: bool) -> Bytes {
        if self.records.len() <= max_bytes && self.next_offset <= end {
            return self.records.clone();
        }
        let mut size = 0;
        for batch in any_batches(&self.records).map_while(Result::ok) {
            let fits = size + batch.bytes().len() <= max_bytes || (min_one && size == 0);
            let begins_before_end = batch.header().last_offset() < end
                || (batch.base_offset(&mut Decompressor::new())).is_ok_and(|base| base < end);
            if !(fits && begins_before_end) {
                break;
            }
            size += batch.bytes().len();
        }
        self.records.slice(..size)
    }
}
