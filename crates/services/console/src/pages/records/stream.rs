//! Response bodies that a scan fills while it runs.

use std::{io, time::Duration};

use axum::body::Body;
use tokio::sync::{OwnedSemaphorePermit, mpsc};

/// A client that takes nothing for this long loses the rest of the response, and frees its slot.
const MAX_STALL: Duration = Duration::from_secs(30);

/// The end of a response that the scan writes to. `None` completes the body.
pub(super) struct Sink(mpsc::Sender<Option<Vec<u8>>>);

impl Sink {
    pub(super) async fn send(&self, chunk: Vec<u8>) -> io::Result<()> {
        self.put(Some(chunk)).await
    }

    async fn put(&self, item: Option<Vec<u8>>) -> io::Result<()> {
        let sent = self.0.send_timeout(item, MAX_STALL).await;
        sent.map_err(|_| io::Error::other("the client has stopped reading"))
    }
}

/// The body that `fill` writes. It is dropped when the client goes away or `ended` completes.
///
/// Unless `fill` succeeds, the body ends with an error, so that the client sees a broken response
/// instead of a short one.
pub(super) fn body<F>(
    slot: OwnedSemaphorePermit,
    ended: impl Future<Output = ()> + Send + 'static,
    fill: impl FnOnce(Sink) -> F,
) -> Body
where
    F: Future<Output = io::Result<()>> + Send + 'static,
{
    let (sender, receiver) = mpsc::channel(1);
    let fill = fill(Sink(sender.clone()));
    tokio::spawn(async move {
        let sink = Sink(sender);
        let result = tokio::select! {
            biased;
            () = sink.0.closed() => return,
            () = ended => Err(io::Error::other("the session has ended")),
            result = fill => result,
        };
        drop(slot);
        let result = match result {
            Ok(()) => sink.put(None).await,
            failed => failed,
        };
        if let Err(error) = result {
            tracing::debug!("A search or export was cut off: {error}");
        }
    });
    Body::from_stream(futures_util::stream::unfold(
        Some(receiver),
        |receiver| async {
            let mut receiver = receiver?;
            match receiver.recv().await {
                Some(Some(chunk)) => Some((Ok(chunk), Some(receiver))),
                Some(None) => None,
                None => Some((Err(io::Error::other("the response is incomplete")), None)),
            }
        },
    ))
}

#[cfg(test)]
mod tests {
    use std::{
        future::{pending, ready},
        sync::Arc,
    };

    use axum::body::to_bytes;
    use tokio::sync::Semaphore;

    use super::*;

    fn slot() -> OwnedSemaphorePermit {
        Arc::new(Semaphore::new(1)).try_acquire_owned().unwrap()
    }

    #[tokio::test]
    async fn a_body_is_complete_only_if_it_was_filled() {
        let filled = body(slot(), pending(), async |sink: Sink| {
            sink.send("all".into()).await
        });
        assert_eq!(to_bytes(filled, 100).await.unwrap(), "all");
        let failed = body(slot(), pending(), async |sink: Sink| {
            sink.send("half".into()).await?;
            Err(io::Error::other("failed"))
        });
        assert!(to_bytes(failed, 100).await.is_err());
        let logged_out = body(slot(), ready(()), async |sink: Sink| {
            sink.send("all".into()).await
        });
        assert!(to_bytes(logged_out, 100).await.is_err());
    }

    #[tokio::test]
    async fn closing_the_response_stops_the_work_and_frees_its_slot() {
        let slots = Arc::new(Semaphore::new(1));
        let slot = Arc::clone(&slots).try_acquire_owned().unwrap();
        let response = body(slot, pending(), |_| pending());
        tokio::task::yield_now().await;
        assert_eq!(slots.available_permits(), 0);
        drop(response);
        assert!(slots.acquire().await.is_ok());
    }
}
