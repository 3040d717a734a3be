//! Reads the body of a request within its limits.

use std::time::Duration;

use axum::{
    body::{Body, BodyDataStream, HttpBody},
    http::{HeaderMap, header},
};
use bytes::Bytes;
use futures_util::StreamExt;
use ottla_types::Saturate;
use tokio::time::{Instant, timeout, timeout_at};

use crate::{
    error::{Result, refusal},
    limits::Claim,
};

/// The time within which a whole body, or one object of a stream, must arrive.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The time for which the rest of a refused body is discarded.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);

/// The part of a body that has not been read.
pub(crate) struct Upload {
    /// `None` after the end of the body.
    chunks: Option<BodyDataStream>,
    /// The Content-Length header.
    length: Option<u64>,
    /// Whether the client sends the body only after the first attempt to read it.
    is_withheld: bool,
}

impl Upload {
    pub(crate) fn new(headers: &HeaderMap, body: Body) -> Self {
        Self {
            length: body.size_hint().exact(),
            chunks: (!body.is_end_stream()).then(|| body.into_data_stream()),
            is_withheld: headers.contains_key(header::EXPECT),
        }
    }

    pub(crate) const fn has_ended(&self) -> bool {
        self.chunks.is_none()
    }

    /// Whether the length is known, and at most `limit`.
    pub(crate) fn fits(&self, limit: usize) -> bool {
        self.length.is_some_and(|it| it <= limit as u64)
    }

    /// The next bytes; `None` at the end.
    pub(crate) async fn chunk(&mut self) -> Result<Option<Bytes>> {
        let Some(chunks) = &mut self.chunks else {
            return Ok(None);
        };
        self.is_withheld = false;
        let chunk = chunks.next().await.transpose();
        if !matches!(chunk, Ok(Some(_))) {
            self.chunks = None;
        }
        chunk.map_err(|error| refusal!(BAD_REQUEST, "The body is incomplete: {error}"))
    }

    /// Like [`Self::chunk`], for a body or an object that has `begun` then.
    pub(crate) async fn timely_chunk(&mut self, begun: Instant) -> Result<Option<Bytes>> {
        let chunk = timeout_at(begun + TIMEOUT, self.chunk()).await;
        chunk.map_err(|_| {
            refusal!(
                SLOW_BODY,
                "The body has not arrived within {} seconds",
                TIMEOUT.as_secs()
            )
        })?
    }

    /// The whole body. `claim` grows as the bytes arrive, so a slow client holds at most twice what it has sent.
    pub(crate) async fn bytes(&mut self, limit: usize, claim: &mut Claim) -> Result<Vec<u8>> {
        let too_large = || refusal!(TOO_LARGE, "The body exceeds the limit of {limit} bytes");
        if self.length.is_some() && !self.fits(limit) {
            return Err(too_large());
        }
        let (mut body, begun) = (Vec::new(), Instant::now());
        while let Some(chunk) = self.timely_chunk(begun).await? {
            if chunk.len() > limit - body.len() {
                return Err(too_large());
            }
            if chunk.len() > body.capacity() - body.len() {
                let most = self.length.map_or(limit, Saturate::saturate);
                let size = (2 * body.capacity())
                    .min(most)
                    .max(body.len() + chunk.len());
                claim.grow(size - body.capacity())?;
                body.reserve_exact(size - body.len());
            }
            body.extend_from_slice(&chunk);
        }
        Ok(body)
    }
}

impl Drop for Upload {
    /// Discards the rest. Closing the connection instead would reset it, and a client that is still sending would miss the response.
    fn drop(&mut self) {
        if let Some(mut chunks) = self.chunks.take().filter(|_| !self.is_withheld) {
            let drain = async move { while let Some(Ok(_)) = chunks.next().await {} };
            tokio::spawn(timeout(DRAIN_TIMEOUT, drain));
        }
    }
}
