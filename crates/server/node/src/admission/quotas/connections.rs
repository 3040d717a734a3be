//! The rates of new connections: per address, per listener and per broker (KIP-612).

use std::{collections::BTreeMap, net::IpAddr, time::Duration};

use ottla_metadata::state::ClientQuotas;
use ottla_security::quota::{Client, Limits, Name, Rate, Window};
use ottla_types::{Mono, text::Quoted};
use parking_lot::Mutex;

use super::{Quota, name_in};

#[derive(Debug)]
pub(crate) struct ConnectionRates {
    window: Window,
    /// An address takes the place of the client id.
    by_address: Quota<Rate>,
    /// `None` stands for the broker.
    by_listener: Mutex<BTreeMap<Option<String>, Rate>>,
}

impl ConnectionRates {
    pub(super) fn new(window: Window, seed: u64) -> Self {
        Self {
            window,
            by_address: Quota::new(window, seed),
            by_listener: Mutex::default(),
        }
    }

    pub(super) fn follow(&self, stored: &ClientQuotas) {
        let mut limits = Limits::default();
        for (entity, values) in stored.iter() {
            match (
                name_in(entity, "ip"),
                values.get("connection_creation_rate"),
            ) {
                (Name::Default, Some(quota)) => limits.set(Name::Absent, Name::Default, *quota),
                (Name::Exact(name), Some(quota)) => match name.trim_matches(['[', ']']).parse() {
                    Ok(address) => limits.set(Name::Absent, Name::Exact(&text(address)), *quota),
                    // Only Apache Kafka's controller stores host names.
                    Err(_) => tracing::warn!(
                        "Ignoring the connection_creation_rate of {}, which is not an IP address. Set it for \
                         the host's addresses.",
                        Quoted(&name)
                    ),
                },
                _ => {}
            }
        }
        self.by_address.set(limits);
    }

    /// Counts a connection from `address`. If that exceeds its quota, does not count it, and returns for how long it
    /// is held before it is closed.
    pub(crate) fn refuse(&self, now: Mono, address: IpAddr) -> Option<Duration> {
        let address = text(address);
        let refusal =
            self.by_address
                .with(now, Client::new("", &address), |rate, window, quota| {
                    let throttle = rate.throttle(now, window, quota, 1.0);
                    if throttle.is_zero() {
                        rate.record(now, window, 1.0);
                        return None;
                    }
                    Some(throttle.min(window.sample()))
                });
        refusal.flatten()
    }

    /// Counts a connection of a listener, or of the broker. Returns for how long it has to wait.
    pub(crate) fn delay(&self, now: Mono, listener: Option<&str>, limit: i32) -> Duration {
        if limit == i32::MAX {
            return Duration::ZERO;
        }
        let mut rates = self.by_listener.lock();
        let rate = rates.entry(listener.map(str::to_owned)).or_default();
        rate.record(now, self.window, 1.0);
        rate.throttle(now, self.window, limit.into(), 0.0)
            .min(self.window.sample())
    }
}

/// The one spelling of an address.
fn text(address: IpAddr) -> String {
    address.to_canonical().to_string()
}
