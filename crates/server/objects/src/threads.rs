//! [`ThreadLimit`]: the share of a runtime's blocking threads that one kind of work may occupy.

use std::sync::Arc;

use tokio::sync::Semaphore;

use crate::error::{StoreResult, blocking, unavailable};

/// The most threads that a store in a directory can block, as on a network file system that hangs.
pub(crate) const DIRECTORY_THREADS: usize = 16;
/// The most threads that read, compress and encrypt local segments.
pub(crate) const UPLOAD_THREADS: usize = 10;
/// The most threads that decode downloads. Each holds its data in both forms, of which the cache counts one.
pub(crate) const DECODER_THREADS: usize = 4;

/// The blocking threads with which no kind of work on a store waits for another kind. Two are for manifests,
/// credentials and host names.
pub const BLOCKING_THREADS: usize = DIRECTORY_THREADS + UPLOAD_THREADS + DECODER_THREADS + 2;

/// Clones share the limit.
#[derive(Clone, Debug)]
pub(crate) struct ThreadLimit(Arc<Semaphore>);

impl ThreadLimit {
    pub(crate) fn new(threads: usize) -> Self {
        Self(Arc::new(Semaphore::new(threads)))
    }

    /// Runs `work` on a thread that may block. The thread counts until `work` ends, even if the caller gives up.
    pub(crate) async fn run<T: Send + 'static>(
        self,
        work: impl FnOnce() -> StoreResult<T> + Send + 'static,
    ) -> StoreResult<T> {
        let permit = self.0.acquire_owned().await.map_err(unavailable)?;
        blocking(move || {
            let _permit = permit;
            work()
        })
        .await
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[test]
    fn abandoned_calls_that_hang_leave_threads_for_other_work() {
        let mut builder = tokio::runtime::Builder::new_current_thread();
        builder
            .max_blocking_threads(3)
            .build()
            .unwrap()
            .block_on(async {
                let limit = ThreadLimit::new(2);
                let mut releases = Vec::new();
                for _ in 0..10 {
                    let (release, released) = std::sync::mpsc::channel::<()>();
                    releases.push(release);
                    let call = limit.clone().run(move || Ok(released.recv()));
                    assert!(call.now_or_never().is_none());
                }
                assert_eq!(limit.0.available_permits(), 0);
                ThreadLimit::new(1).run(|| Ok(())).await.unwrap();
                drop(releases);
                limit.run(|| Ok(())).await.unwrap();
            });
    }
}
