//! [`Api`]: the description of one API. The table of all APIs is in `api/mod.rs`.

use std::ops::RangeInclusive;

use ottla_protocol::ApiKey;

use crate::admission::{QuotaClass, Rights};

/// The listeners that serve an API.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ServedOn {
    /// Broker listeners.
    Brokers,
    /// Controller listeners.
    Controllers,
    /// All listeners.
    All,
}

/// A row of the table of APIs.
#[derive(Debug)]
pub(crate) struct Api {
    pub(crate) key: ApiKey,
    pub(crate) versions: RangeInclusive<i16>,
    pub(crate) on: ServedOn,
    /// The rights that its requests need.
    pub(crate) rights: Rights,
    /// The quota for which its requests count.
    pub(crate) quota: QuotaClass,
}

impl Api {
    /// Whether controller listeners serve the API, or broker listeners if `controller` is `false`.
    pub(crate) fn is_on(&self, controller: bool) -> bool {
        match self.on {
            ServedOn::All => true,
            ServedOn::Brokers => !controller,
            ServedOn::Controllers => controller,
        }
    }
}
