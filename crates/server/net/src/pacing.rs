//! Carries out the service's limits on the rate of new connections.

use std::time::Duration;

use tokio::{
    net::TcpStream,
    task::JoinSet,
    time::{Instant, sleep, sleep_until},
};

/// Refused connections that a listener holds open. Further ones are closed at once, since each takes a descriptor.
const MAX_HELD: usize = 128;

/// The service's decision about a new connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pace {
    /// Serve it after this time, during which the listener accepts no other.
    ServeAfter(Duration),
    /// Read nothing, and close it after this time.
    CloseAfter(Duration),
}

/// The pause and the refused connections of one listener.
#[derive(Debug, Default)]
pub(crate) struct Pacing {
    paused_until: Option<Instant>,
    held: JoinSet<()>,
}

impl Pacing {
    /// Returns the stream if it is to be served, after [`Self::pause`].
    pub(crate) fn apply(&mut self, pace: Pace, stream: TcpStream) -> Option<TcpStream> {
        match pace {
            Pace::ServeAfter(time) => {
                self.paused_until = (!time.is_zero()).then(|| Instant::now() + time);
                Some(stream)
            }
            Pace::CloseAfter(time) => {
                while self.held.try_join_next().is_some() {}
                if self.held.len() < MAX_HELD {
                    self.held.spawn(async move {
                        sleep(time).await;
                        drop(stream);
                    });
                }
                None
            }
        }
    }

    /// Waits until the last accepted connection may be served.
    pub(crate) async fn pause(&self) {
        if let Some(until) = self.paused_until {
            sleep_until(until).await;
        }
    }
}
