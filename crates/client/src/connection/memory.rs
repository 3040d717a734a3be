//! A limit on the responses that many connections hold in memory together.

use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use ottla_types::Saturate;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The size up to which a response does not count, so that heartbeats and commits never wait.
const SMALL_BYTES: usize = 16 << 10;

/// The memory for responses, shared by the clients that get it through [`Connector::with_response_memory`](crate::Connector::with_response_memory).
///
/// A connection leaves a response in its socket until there is room for it. The room is free again when the last part of the response is dropped,
/// so an application must not keep fetched records while the memory [is scarce](Self::is_scarce).
#[derive(Clone, Debug)]
pub struct ResponseMemory {
    free: Arc<Semaphore>,
    limit: u32,
}

/// The room for one response.
pub(super) struct Room(OwnedSemaphorePermit);

struct Counted {
    frame: BytesMut,
    _permit: OwnedSemaphorePermit,
}

impl ResponseMemory {
    /// Memory of `bytes`. A larger response is read when it has all of it.
    #[must_use]
    pub fn new(bytes: u32) -> Self {
        Self {
            free: Arc::new(Semaphore::new(bytes.saturate())),
            limit: bytes,
        }
    }

    /// The size that was given to [`Self::new`].
    #[must_use]
    pub fn limit(&self) -> usize {
        self.limit.saturate()
    }

    /// The bytes that are in use.
    #[must_use]
    pub fn used(&self) -> usize {
        self.limit() - self.free.available_permits()
    }

    /// Whether more than half is in use.
    #[must_use]
    pub fn is_scarce(&self) -> bool {
        self.used() > self.limit() / 2
    }

    /// Waits until a response of `bytes` fits. `None` if it does not count.
    pub(super) async fn room(&self, bytes: usize) -> Option<Room> {
        if bytes <= SMALL_BYTES {
            return None;
        }
        let permits = Arc::clone(&self.free).acquire_many_owned(self.limit.min(bytes.saturate()));
        // The semaphore is never closed.
        permits.await.ok().map(Room)
    }
}

impl Room {
    /// `frame` as bytes that keep this room.
    pub(super) fn fill(self, frame: BytesMut) -> Bytes {
        Bytes::from_owner(Counted {
            frame,
            _permit: self.0,
        })
    }
}

impl AsRef<[u8]> for Counted {
    fn as_ref(&self) -> &[u8] {
        &self.frame
    }
}

#[cfg(test)]
mod tests {
    use std::{
        pin::pin,
        task::{Context, Waker},
    };

    use super::*;

    #[tokio::test]
    async fn a_response_waits_until_the_last_part_of_another_is_dropped() {
        let memory = ResponseMemory::new(100_000);
        let first = memory
            .room(200_000)
            .await
            .unwrap()
            .fill(BytesMut::zeroed(9));
        let part = first.slice(..1);
        drop(first);
        assert!(memory.is_scarce() && memory.room(SMALL_BYTES).await.is_none());
        let mut second = pin!(memory.room(20_000));
        let polled = second
            .as_mut()
            .poll(&mut Context::from_waker(Waker::noop()));
        assert!(polled.is_pending());
        drop(part);
        let _second = second.await.unwrap();
        assert_eq!(memory.used(), 20_000);
    }
}
