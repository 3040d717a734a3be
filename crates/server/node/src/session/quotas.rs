//! The calls with which the program that runs a node enforces quotas on its connections.

use std::{net::IpAddr, time::Duration};

use ottla_types::Mono;

use super::Session;
use crate::node::Node;

impl Node {
    /// To be called after requests of a connection were handled or resumed at `started`. Charges the time that this
    /// took, and returns until when no further request of the connection may start.
    ///
    /// `clock` is read only if the client has a quota of request time.
    pub fn throttle(
        &self,
        session: &Session,
        started: Mono,
        clock: impl FnOnce() -> Mono,
    ) -> Option<Mono> {
        if self.quotas().is_any_set() {
            session.throttle.with_timed_client(|client_id| {
                let (now, client) = (clock(), session.caller().as_client(client_id));
                let percent = now.since(started).as_secs_f64() * 100.0;
                self.quotas().request_time.record(now, client, percent);
            });
        }
        session.throttle.muted_until(started)
    }

    /// Counts a new connection for the quota of its address. If it exceeds that, returns for how long it is to be held
    /// unread before it is closed. Controller listeners are exempt.
    pub fn refuse_connection(
        &self,
        now: Mono,
        listener: &str,
        address: IpAddr,
    ) -> Option<Duration> {
        if self.static_config().listeners.is_controller(listener) {
            return None;
        }
        self.quotas().connections.refuse(now, address)
    }

    /// Counts a new connection for its listener's `max.connection.creation.rate`, and for that of the broker if the
    /// listener `is_for_clients`. Returns for how long the listener has to pause before it serves the connection.
    pub fn delay_connection(&self, now: Mono, listener: &str, is_for_clients: bool) -> Duration {
        let (config, rates) = (self.config(), &self.quotas().connections);
        let own = rates.delay(
            now,
            Some(listener),
            config.connection_creation_rate_of(listener),
        );
        if !is_for_clients {
            return own;
        }
        own.max(rates.delay(now, None, config.network.max_connection_creation_rate))
    }
}
