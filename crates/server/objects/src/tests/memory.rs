//! [`Memory`]: a store with a latency and a bandwidth on tokio's clock, which records its reads.

use std::{collections::BTreeMap, ops::Range, sync::Arc, time::Duration};

use bytes::Bytes;
use futures_util::TryStreamExt;
use ottla_tiering::{StoreError, StoreErrorKind};
use ottla_types::Saturate;
use parking_lot::Mutex;

use crate::{
    Bucket, Segments,
    backend::{Backend, ListQuery, Page, Pieces, Reply},
    error::{StoreResult, unavailable},
};

pub(super) const LATENCY: Duration = Duration::from_millis(30);
/// The time for one byte on one connection: 100 MB/s.
const NANOS_PER_BYTE: u64 = 10;

#[derive(Debug, Default)]
pub(super) struct Memory(pub(super) Mutex<State>);

#[derive(Debug, Default)]
pub(super) struct State {
    pub(super) objects: BTreeMap<String, Bytes>,
    /// The key and the range of each read that has begun. A whole object has the range `0..0`.
    pub(super) reads: Vec<(String, Range<u64>)>,
    pub(super) is_down: bool,
    pub(super) largest_piece: usize,
    in_flight: u64,
    /// The most bytes that were requested at once.
    pub(super) peak_in_flight: u64,
}

impl Memory {
    pub(super) fn store(more: &str) -> (Arc<Self>, Segments) {
        let memory = Arc::new(Self::default());
        let settings = super::parse(&format!("url=file:///unused {more}")).unwrap();
        let mut bucket = Bucket::open(&settings).unwrap();
        bucket.backend = Arc::<Self>::clone(&memory);
        (memory, Segments::new(bucket, &settings))
    }

    /// The number and the bytes of the reads of `.log` objects.
    pub(super) fn log_reads(&self) -> (usize, usize) {
        let state = self.0.lock();
        let logs = state.reads.iter().filter(|(key, _)| key.ends_with(".log"));
        let sizes: Vec<usize> = logs
            .map(|(_, range)| (range.end - range.start).saturate())
            .collect();
        (sizes.len(), sizes.iter().sum())
    }

    async fn request(&self, key: &str, range: Range<u64>) -> StoreResult<Bytes> {
        let size = range.end - range.start;
        {
            let mut state = self.0.lock();
            state.reads.push((key.to_owned(), range));
            state.in_flight += size;
            state.peak_in_flight = state.peak_in_flight.max(state.in_flight);
        }
        tokio::time::sleep(LATENCY + Duration::from_nanos(size * NANOS_PER_BYTE)).await;
        let mut state = self.0.lock();
        state.in_flight -= size;
        if state.is_down {
            return Err(unavailable("down"));
        }
        state
            .objects
            .get(key)
            .cloned()
            .ok_or_else(|| StoreError::new(StoreErrorKind::NotFound, "missing"))
    }
}

impl Backend for Memory {
    fn put<'a>(&'a self, key: &'a str, pieces: Pieces<'a>) -> Reply<'a, ()> {
        Box::pin(async move {
            let pieces: Vec<Bytes> = pieces.try_collect().await?;
            let mut state = self.0.lock();
            state.largest_piece = pieces
                .iter()
                .map(Bytes::len)
                .fold(state.largest_piece, usize::max);
            state.objects.insert(key.to_owned(), pieces.concat().into());
            Ok(())
        })
    }

    fn get<'a>(&'a self, key: &'a str, _: u64) -> Reply<'a, Bytes> {
        Box::pin(self.request(key, 0..0))
    }

    fn get_range<'a>(&'a self, key: &'a str, range: Range<u64>) -> Reply<'a, Bytes> {
        let part: Range<usize> = range.start.saturate()..range.end.saturate();
        Box::pin(async move {
            let object = self.request(key, range).await?;
            if part.end > object.len() {
                return Err(crate::error::corrupt("it is too short"));
            }
            Ok(object.slice(part))
        })
    }

    fn size<'a>(&'a self, key: &'a str) -> Reply<'a, u64> {
        Box::pin(async move { Ok(self.request(key, 0..0).await?.len() as u64) })
    }

    fn list<'a>(&'a self, _: &'a ListQuery, _: Option<String>) -> Reply<'a, Page> {
        unreachable!("segments are never listed")
    }

    fn delete<'a>(&'a self, key: &'a str) -> Reply<'a, ()> {
        self.0.lock().objects.remove(key);
        Box::pin(async { Ok(()) })
    }
}
