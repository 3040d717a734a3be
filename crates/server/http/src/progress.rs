//! The progress of a connection's requests: whether it is idle, waits for its peer, or is being served.

use std::{
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
};

use hyper::{
    Method,
    body::{Body, Frame, SizeHint},
};
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::receipt::{Delivery, Receipt};

/// The state of a connection, with the time since which it holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Phase {
    /// The TLS handshake or the headers of the first request are incomplete.
    New(Instant),
    /// All requests are answered, and the headers of the next one are incomplete.
    Idle(Instant),
    /// A request waits for the peer to send its body or to read its response.
    Stalled(Instant),
    /// A GET or HEAD request is being served. It changes nothing, so its client can repeat it.
    Repeatable(Instant),
    /// Any other request is being served.
    Busy,
}

/// The progress of one connection. Clones share it.
#[derive(Clone, Debug)]
pub(crate) struct Progress(Arc<Mutex<State>>);

#[derive(Debug)]
struct State {
    /// The phase, apart from waits for the peer.
    phase: Phase,
    /// When the current request began, while its handler waits for more of its body.
    receiving: Option<Instant>,
    /// Since when the socket has accepted no bytes of a response.
    sending: Option<Instant>,
    /// The receipt of the last response, until its state is final.
    receipt: Option<Receipt>,
}

impl Progress {
    pub(crate) fn new() -> Self {
        Self(Arc::new(Mutex::new(State {
            phase: Phase::New(Instant::now()),
            receiving: None,
            sending: None,
            receipt: None,
        })))
    }

    pub(crate) fn phase(&self) -> Phase {
        let state = self.0.lock();
        let stalled = state.receiving.or(state.sending);
        stalled.map_or(state.phase, Phase::Stalled)
    }

    /// Notes that the headers of a request have arrived.
    pub(crate) fn begin_request(&self, method: &Method) {
        self.end_receipt(Delivery::Followed);
        self.0.lock().phase = match *method {
            Method::GET | Method::HEAD => Phase::Repeatable(Instant::now()),
            _ => Phase::Busy,
        };
    }

    /// Notes the receipt of the response that is about to be written.
    pub(crate) fn set_receipt(&self, receipt: Receipt) {
        self.0.lock().receipt = Some(receipt);
    }

    /// Whether a handler waits to learn what becomes of its response.
    pub(crate) fn has_receipt(&self) -> bool {
        self.0.lock().receipt.is_some()
    }

    /// Notes that the socket has accepted all bytes so far.
    pub(crate) fn flushed(&self) {
        let state = self.0.lock();
        if let (Some(receipt), Phase::Idle(_)) = (&state.receipt, state.phase) {
            receipt.report(Delivery::Written);
        }
    }

    /// Notes that the peer has closed the connection in good order.
    pub(crate) fn closed(&self) {
        self.end_receipt(Delivery::Written);
    }

    /// Gives a response that was completely written its final state.
    pub(crate) fn end_receipt(&self, delivery: Delivery) {
        let receipt = self.0.lock().receipt.take();
        if let Some(receipt) = receipt.filter(Receipt::is_written) {
            receipt.report(delivery);
        }
    }

    /// Notes whether the last write or flush has to wait for the peer.
    pub(crate) fn set_sending(&self, is_blocked: bool) {
        let mut state = self.0.lock();
        state.sending = is_blocked.then(|| state.sending.unwrap_or_else(Instant::now));
    }
}

/// The body of a request. Its connection is stalled while the handler waits for it.
pub(crate) struct RequestBody<B> {
    body: B,
    progress: Progress,
    began: Instant,
}

impl<B> RequestBody<B> {
    pub(crate) fn new(body: B, progress: Progress) -> Self {
        Self {
            body,
            progress,
            began: Instant::now(),
        }
    }
}

impl<B: Body + Unpin> Body for RequestBody<B> {
    type Data = B::Data;
    type Error = B::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<B::Data>, B::Error>>> {
        let poll = Pin::new(&mut self.body).poll_frame(cx);
        self.progress.0.lock().receiving = poll.is_pending().then_some(self.began);
        poll
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl<B> Drop for RequestBody<B> {
    fn drop(&mut self) {
        self.progress.0.lock().receiving = None;
    }
}

/// The body of a response. Its request ends when it is dropped.
pub(crate) struct ResponseBody<B> {
    pub(crate) body: B,
    pub(crate) progress: Progress,
}

impl<B: Body + Unpin> Body for ResponseBody<B> {
    type Data = B::Data;
    type Error = B::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<B::Data>, B::Error>>> {
        Pin::new(&mut self.body).poll_frame(cx)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl<B> Drop for ResponseBody<B> {
    fn drop(&mut self) {
        self.progress.0.lock().phase = Phase::Idle(Instant::now());
    }
}
