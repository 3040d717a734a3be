//! One connection per broker, shared by everything that talks to the broker.
//!
//! Each broker is connected to in a task of its own: a broker that does not answer delays only the
//! requests that are meant for it. Callers that want the same broker wait for the same attempt and
//! receive the same error.

use std::{
    collections::BTreeMap,
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use tokio::sync::watch;

use crate::{ClientError, Connection};

/// The result of one attempt to connect; `None` while the attempt goes on.
type Outcome = Option<Result<Arc<Connection>, ClientError>>;

/// The latest attempt to connect to each broker, by node id.
#[derive(Debug, Default)]
pub(super) struct Connections(Mutex<BTreeMap<i32, watch::Receiver<Outcome>>>);

impl Connections {
    /// The connection to `node`, if one is open.
    pub(super) fn open(&self, node: i32) -> Option<Arc<Connection>> {
        let attempts = self.lock();
        let outcome = attempts.get(&node)?.borrow();
        outcome.as_ref().and_then(open_connection)
    }

    /// The broker at the other end of `connection`, if that is its latest one.
    pub(super) fn node_of(&self, connection: &Arc<Connection>) -> Option<i32> {
        self.lock().iter().find_map(|(node, attempt)| {
            matches!(&*attempt.borrow(), Some(Ok(it)) if Arc::ptr_eq(it, connection))
                .then_some(*node)
        })
    }

    /// Whether an attempt to connect to `node` has not ended yet.
    pub(super) fn is_connecting(&self, node: i32) -> bool {
        self.lock()
            .get(&node)
            .is_some_and(|attempt| attempt.borrow().is_none())
    }

    /// The connection to `node`: the open one, or the result of the attempt under way, or of a new
    /// attempt, which is `connect`.
    ///
    /// The returned future does not contain `connect`. Otherwise the future of every request would contain those of TLS and SASL,
    /// which are slow to compile.
    pub(super) fn open_or_connect(
        &self,
        node: i32,
        connect: Pin<Box<dyn Future<Output = Result<Connection, ClientError>> + Send>>,
    ) -> impl Future<Output = Result<Arc<Connection>, ClientError>> {
        self.outcome(self.attempt(node, connect))
    }

    async fn outcome(
        &self,
        mut attempt: watch::Receiver<Outcome>,
    ) -> Result<Arc<Connection>, ClientError> {
        let result = match attempt.wait_for(Option::is_some).await {
            Ok(outcome) => outcome.clone().unwrap_or(Err(ClientError::Disconnected)),
            // The runtime is shutting down and has dropped the task.
            Err(_) => Err(ClientError::Disconnected),
        };
        if result.is_err() {
            self.lock()
                .retain(|_, latest| !latest.same_channel(&attempt));
        }
        result
    }

    fn attempt(
        &self,
        node: i32,
        connect: impl Future<Output = Result<Connection, ClientError>> + Send + 'static,
    ) -> watch::Receiver<Outcome> {
        let mut attempts = self.lock();
        if let Some(attempt) = attempts.get(&node).filter(|attempt| is_usable(attempt)) {
            return attempt.clone();
        }
        let (outcome, attempt) = watch::channel(None);
        tokio::spawn(async move {
            tokio::select! {
                result = connect => drop(outcome.send_replace(Some(result.map(Arc::new)))),
                // The cluster handle was dropped: the connection is no longer needed.
                () = outcome.closed() => {}
            }
        });
        attempts.insert(node, attempt.clone());
        attempt
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<i32, watch::Receiver<Outcome>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Whether the attempt goes on, has led to a connection that is still open, or to an authentication failure that no
/// caller has seen. A broker may delay that failure for longer than its caller waits.
fn is_usable(attempt: &watch::Receiver<Outcome>) -> bool {
    match attempt.borrow().as_ref() {
        Some(Err(error)) => error.is_authentication_failure(),
        Some(result) => open_connection(result).is_some(),
        // An attempt whose task ended without a result was dropped with its runtime.
        None => attempt.has_changed().is_ok(),
    }
}

fn open_connection(result: &Result<Arc<Connection>, ClientError>) -> Option<Arc<Connection>> {
    let connection = result.as_ref().ok()?;
    connection.is_open().then(|| Arc::clone(connection))
}
