//! The array of records in one response.

use std::{collections::BTreeMap, ops::Range};

use axum::response::Response;
use ottla_client::TopicPartition;
use tokio::task::coop::consume_budget;

use super::{Feed, Renderer};
use crate::{
    call::Call,
    error::{Refusal, Result},
    limits::Claim,
    media::Format,
    metrics::Metrics,
    response,
};

/// The size from which a response takes no further record.
const MAX_TEXT_BYTES: usize = 4 << 20;
/// The steps in which a response claims memory.
const CLAIM_BYTES: usize = 16 << 10;

/// A response that is being filled.
#[derive(Debug)]
pub(crate) struct Page {
    text: String,
    claim: Claim,
    count: usize,
    max_count: usize,
    /// The size of the keys and values, as they are stored.
    pub(crate) bytes: usize,
    max_bytes: usize,
    /// Whether the next record does not fit, or cannot be read.
    pub(crate) is_full: bool,
    /// The offsets of each partition, from its first record to its last.
    pub(crate) offsets: BTreeMap<TopicPartition, Range<i64>>,
}

impl Page {
    /// An empty page. The first record may exceed `max_bytes`, and a limit below 1 stands for the default.
    pub(crate) fn new(
        call: &Call<'_>,
        max_bytes: Option<i64>,
        max_count: Option<usize>,
    ) -> Result<Self> {
        let max_bytes = max_bytes
            .and_then(|it| usize::try_from(it).ok())
            .filter(|it| *it > 0);
        Ok(Self {
            text: String::new(),
            claim: call.response_claim()?,
            count: 0,
            max_count: max_count.unwrap_or(usize::MAX),
            bytes: 0,
            max_bytes: max_bytes.unwrap_or(usize::MAX),
            is_full: false,
            offsets: BTreeMap::new(),
        })
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// Removes all records, and returns their offsets.
    pub(crate) fn clear(&mut self) -> BTreeMap<TopicPartition, Range<i64>> {
        self.text.clear();
        (self.count, self.bytes, self.is_full) = (0, 0, false);
        std::mem::take(&mut self.offsets)
    }

    /// Moves records from `feed` to the page, until the feed is empty or the page is full.
    pub(crate) async fn fill(&mut self, feed: &mut Feed, renderer: &mut Renderer) -> Result<()> {
        while !self.is_full {
            let length = self.text.len();
            match self.add(feed, renderer).await {
                Ok(true) => feed.advance(),
                Ok(false) => break,
                Err(refusal) => {
                    self.text.truncate(length);
                    self.text.shrink_to_fit();
                    self.end_with(refusal)?;
                }
            }
            consume_budget().await;
        }
        Ok(())
    }

    /// Fails if the page is empty. Otherwise its records are returned first, and the next request meets the error again (H2).
    pub(crate) fn end_with(&mut self, refusal: Refusal) -> Result<()> {
        self.is_full = true;
        if self.is_empty() {
            Err(refusal)
        } else {
            Ok(())
        }
    }

    /// Returns whether a record was added.
    async fn add(&mut self, feed: &mut Feed, renderer: &mut Renderer) -> Result<bool> {
        let Some((partition, record)) = feed.peek()? else {
            return Ok(false);
        };
        let size: usize = [&record.content.key, &record.content.value]
            .into_iter()
            .flatten()
            .map(Vec::len)
            .sum();
        if !self.is_empty() && self.bytes + size > self.max_bytes {
            self.is_full = true;
            return Ok(false);
        }
        let steps = self.text.len() / CLAIM_BYTES;
        self.text.push(if self.is_empty() { '[' } else { ',' });
        renderer.write(&mut self.text, partition, record).await?;
        if self.text.len() / CLAIM_BYTES > steps {
            self.claim.resize(self.text.capacity())?;
        }
        let end = record.offset.saturating_add(1);
        match self.offsets.get_mut(partition) {
            Some(offsets) => offsets.end = end,
            None => _ = self.offsets.insert(partition.clone(), record.offset..end),
        }
        (self.count, self.bytes) = (self.count + 1, self.bytes + size);
        self.is_full = self.count >= self.max_count
            || self.bytes >= self.max_bytes
            || self.text.len() >= MAX_TEXT_BYTES;
        Ok(true)
    }

    pub(crate) fn into_response(mut self, format: Format, metrics: &Metrics) -> Response {
        metrics.consumed.add(self.count);
        self.text.push_str(if self.is_empty() { "[]" } else { "]" });
        self.text.shrink_to_fit();
        response::text(format.media_type(), self.text, Some(self.claim))
    }
}
