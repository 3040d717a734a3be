//! The limits on the entries of a request, and the work that its size announces.
//!
//! An entry is an element of any array in the request. It takes as little as one byte there, but up to a few hundred in
//! the handler and the response.

use ottla_protocol::ApiKey;
use ottla_types::effort::{self, estimate};
use ottla_wire::Reader;

use super::{Api, Call, RequestContext, is_forwardable};
use crate::admission::{Caller, Operation};

/// The most entries of a request, which is enough to name each partition of a very large cluster.
const MAX_ENTRIES: usize = 1_000_000;
/// The most entries of a request that occupies a coordinator or the controller, which serve one request at a time.
const MAX_SERIAL_ENTRIES: usize = 200_000;
/// The largest request for the controller: twice the largest batch of the metadata log.
const MAX_CONTROLLER_BYTES: usize = 16 << 20;
/// The most assignors of a member, or filters of ListGroups. Clients send a handful.
const MAX_CHOICES: usize = 100;
/// The limit on the entries times the longest string. Handlers copy names into records, keys and error messages.
const MAX_COPIED_BYTES: usize = 512 << 20;
/// The most entries with which a produce or fetch request takes no turn.
const ORDINARY_DATA_ENTRIES: usize = 20_000;

const NANOS_PER_ENTRY: u64 = 1_000;
const NANOS_PER_BYTE: u64 = 10;

impl Api {
    /// Whether nodes send requests of this API to each other.
    pub(crate) fn is_between_nodes(&self) -> bool {
        [self.rights.cluster, self.rights.or_cluster].contains(&Some(Operation::ClusterAction))
    }

    fn max_entries(&self) -> usize {
        match self.key {
            ApiKey::JOIN_GROUP | ApiKey::LIST_GROUPS => MAX_CHOICES,
            ApiKey::OFFSET_FETCH | ApiKey::ELECT_LEADERS => MAX_ENTRIES,
            key if self.rights.groups.is_some() || is_forwardable(key) => MAX_SERIAL_ENTRIES,
            _ => MAX_ENTRIES,
        }
    }
}

impl RequestContext {
    /// Limits the entries of a produce or fetch request, before it is decoded.
    pub(crate) fn limit_data_request(body: &mut Reader<'_>) {
        body.limit_entries(MAX_ENTRIES);
    }

    /// Whether the size of the request announces work. A forwarded request has had its turn on its broker.
    fn is_charged(&self) -> bool {
        !matches!(
            self.api.key,
            ApiKey::PRODUCE | ApiKey::FETCH | ApiKey::SHARE_FETCH
        ) && !self.api.is_between_nodes()
            && self.envelope.is_none()
    }

    /// Whether a request that was decoded from `body` may be handled. Otherwise its connection has to be closed.
    pub(crate) fn admits_entries(&self, connection: Caller<'_>, body: &Reader<'_>) -> bool {
        let (key, entries, longest) = (self.api.key, body.entries(), body.longest_string());
        let copied = entries.saturating_mul(longest);
        if copied > MAX_COPIED_BYTES {
            connection.closing(format_args!(
                "its {key}({}) request has {entries} entries and a string of {longest} bytes. Send smaller requests",
                key.0
            ));
            return false;
        }
        let free = match key {
            ApiKey::PRODUCE | ApiKey::SHARE_FETCH => ORDINARY_DATA_ENTRIES,
            _ if self.is_charged() => 0,
            _ => MAX_SERIAL_ENTRIES,
        };
        entries <= free
            || self.spend(
                connection,
                estimate(entries, NANOS_PER_ENTRY) + estimate(copied, 1),
            )
    }

    fn spend(&self, connection: Caller<'_>, work: std::time::Duration) -> bool {
        let key = self.api.key;
        let close = |reason: &_| {
            connection.closing(format_args!(
                "its {key}({}) request was interrupted: {reason}",
                key.0
            ))
        };
        effort::spend(work).inspect_err(close).is_ok()
    }
}

impl Call<'_> {
    /// Whether `body` may be decoded. Otherwise the connection has to be closed.
    pub(crate) fn admits_body(&self, body: &mut Reader<'_>) -> bool {
        let key = self.context.api.key;
        if body.remaining() > MAX_CONTROLLER_BYTES && is_forwardable(key) {
            self.connection.closing(format_args!("its {key}({}) request has more than {MAX_CONTROLLER_BYTES} bytes. Send smaller requests", key.0));
            return false;
        }
        body.limit_entries(self.context.api.max_entries());
        !self.context.is_charged() || self.may_compute(body.remaining(), NANOS_PER_BYTE)
    }

    /// Announces the work for `count` items of `nanos` nanoseconds each, and may wait for the request's turn. If the
    /// result is false, the connection has to be closed.
    #[must_use]
    pub(crate) fn may_compute(&self, count: usize, nanos: u64) -> bool {
        self.context.spend(self.connection, estimate(count, nanos))
    }
}
