//! The quotas of bytes and request time, as they apply to one request.
//!
//! Produced bytes are charged when the request arrives, so that requests behind it wait although it has no response
//! yet. Fetched bytes are charged with the response. Request time is charged after the handler has run, and throttles
//! the client's next request.

use std::time::Duration;

use ottla_protocol::ApiKey;
use ottla_security::quota::Client;
use ottla_types::{Mono, Saturate, extensions::client_ids};

use super::call::{Call, RequestContext};
use crate::{
    admission::{Caller, Operation, QuotaClass, Resource},
    node::Node,
};

/// First version of AddPartitionsToTxn that only brokers send.
const ADD_PARTITIONS_OF_BROKERS: i16 = 4;

/// The quota state of a request.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Metering {
    /// Whether a quota may still have to be charged, for which a parked request keeps its client id.
    pub(super) is_open: bool,
    throttled_until: Mono,
}

impl Metering {
    /// Throttles the request for at least `time`, and mutes its connection.
    fn throttle(&mut self, now: Mono, caller: Caller<'_>, time: Duration) {
        if !time.is_zero() {
            self.throttled_until = self.throttled_until.max(now + time);
            caller.mute(now, time);
        }
    }
}

impl Node {
    /// Charges a produce request that has arrived. As in Apache Kafka, the time of one without a response is free.
    pub(crate) fn meter_produce(
        &self,
        now: Mono,
        (caller, client_id): (Caller<'_>, &str),
        context: &mut RequestContext,
        has_response: bool,
    ) {
        if !self.quotas().is_any_set() {
            return;
        }
        if self.is_own_client(caller, client_id, *context) {
            self.start_timing(now, caller, None);
            return;
        }
        let (client, bytes) = (caller.as_client(client_id), context.request_bytes as f64);
        let for_bytes = self.quotas().produce.charge(now, client, bytes);
        let for_time = self.start_timing(now, caller, has_response.then_some(client_id));
        context
            .metering
            .throttle(now, caller, for_bytes.max(for_time));
    }

    /// Whether a request is from a broker's own client, such as that of the schema registry or of dead letters. A default quota
    /// for applications must not stall these.
    fn is_own_client(&self, caller: Caller<'_>, client_id: &str, context: RequestContext) -> bool {
        let name = client_id
            .strip_prefix("broker-")
            .and_then(|it| it.split_once('-'));
        (matches!(
            client_id,
            client_ids::REGISTRY | client_ids::BACKUP | client_ids::DELIVERY
        ) || matches!(name, Some((_, "messenger" | "remote-log-manager"))))
            && *caller.facts.listener == *self.static_config().listeners.inter_broker
            && self
                .access(caller, context.api.key, &context.api.rights)
                .with_header(context.header(client_id))
                .probing()
                .allows(Operation::ClusterAction, Resource::Cluster)
    }

    /// Charges the connection's time to `client_id` from now on. Returns the throttle time for its past requests.
    fn start_timing(&self, now: Mono, caller: Caller<'_>, client_id: Option<&str>) -> Duration {
        let throttle = client_id.and_then(|id| {
            self.quotas()
                .request_time
                .with(now, caller.as_client(id), |rate, window, quota| {
                    let throttle = rate.throttle(now, window, quota, 0.0).min(window.sample());
                    rate.note_throttle(throttle);
                    throttle
                })
        });
        if let Some(connection) = caller.throttle {
            connection.time_as(throttle.and(client_id));
        }
        throttle.unwrap_or_default()
    }
}

impl Call<'_> {
    /// Applies the quotas to a request that has arrived, except for Produce and Fetch.
    pub(crate) fn meter(&mut self) {
        let (api, version) = (self.context.api, self.version());
        if !self.node.quotas().is_any_set() || api.key == ApiKey::FETCH {
            return;
        }
        let is_exempt = match api.key {
            ApiKey::SASL_HANDSHAKE | ApiKey::SASL_AUTHENTICATE => true,
            ApiKey::API_VERSIONS => self.is_controller_listener(),
            ApiKey::ADD_PARTITIONS_TO_TXN => {
                version >= ADD_PARTITIONS_OF_BROKERS && self.is_from_node()
            }
            _ => {
                let rights = [api.rights.cluster, api.rights.or_cluster];
                rights.contains(&Some(Operation::ClusterAction)) && self.is_from_node()
            }
        };
        self.open_metering(is_exempt);
    }

    /// Applies the quotas to a fetch that has arrived. That of a follower or a member of the quorum is exempt.
    pub(crate) fn meter_fetch(&mut self, is_replica: bool) {
        if self.node.quotas().is_any_set() {
            self.open_metering(is_replica && self.is_from_node());
        }
    }

    fn is_from_node(&self) -> bool {
        self.access()
            .probing()
            .allows(Operation::ClusterAction, Resource::Cluster)
    }

    fn open_metering(&mut self, is_exempt: bool) {
        let is_exempt = is_exempt
            || self
                .node
                .is_own_client(self.connection, self.client_id, self.context);
        let (now, client_id) = (self.now.mono, (!is_exempt).then_some(self.client_id));
        let throttle = self.node.start_timing(now, self.connection, client_id);
        self.context.metering.is_open = !is_exempt;
        self.context
            .metering
            .throttle(now, self.connection, throttle);
    }

    pub(super) fn client(&self) -> Client<'_> {
        self.connection.as_client(self.client_id)
    }

    /// The maximum bytes of records in a fetch response: `fetch.max.bytes`, or the credit of an idle client if that is
    /// less.
    pub(crate) fn fetch_limit(&self) -> i32 {
        let limit = self.node.context().setting(|it| it.topics.fetch_max_bytes);
        if !self.context.metering.is_open {
            return limit;
        }
        let fetch = &self.node.quotas().fetch;
        let credit = fetch.with(self.now.mono, self.client(), |_, window, quota| {
            window.credit(quota)
        });
        #[expect(clippy::cast_possible_truncation, reason = "it saturates")]
        credit.map_or(limit, |credit| limit.min(credit as i32).max(1))
    }

    /// Whether a fetch response with `bytes` of records would exceed the quota. If so, the request is throttled and
    /// not charged, and the records must be left out.
    ///
    /// Records that exceed even the credit of an idle client pass whenever the client is within its quota.
    pub(crate) fn withholds_records(&mut self, bytes: impl FnOnce() -> usize) -> bool {
        if !self.context.metering.is_open {
            return false;
        }
        let (now, bytes) = (self.now.mono, bytes() as f64);
        let throttle = self
            .node
            .quotas()
            .fetch
            .with(now, self.client(), |rate, window, quota| {
                let extra = if bytes > window.credit(quota) {
                    0.0
                } else {
                    bytes
                };
                let throttle = rate.throttle(now, window, quota, extra);
                rate.note_throttle(throttle);
                throttle
            });
        let Some(throttle) = throttle.filter(|it| !it.is_zero()) else {
            return false;
        };
        self.context.metering.is_open = false;
        self.context
            .metering
            .throttle(now, self.connection, throttle);
        true
    }

    /// Charges the response, and throttles the request for at least `at_least`. Returns the throttle time for the
    /// response, in milliseconds.
    pub(super) fn close_metering(&self, response_bytes: usize, at_least: Duration) -> i32 {
        let (now, mut metering) = (self.now.mono, self.context.metering);
        if metering.is_open && self.context.api.quota == QuotaClass::Fetch {
            let throttle =
                self.node
                    .quotas()
                    .fetch
                    .charge(now, self.client(), response_bytes as f64);
            metering.throttle(now, self.connection, throttle);
        }
        metering.throttle(now, self.connection, at_least);
        let nanos = metering.throttled_until.0.saturating_sub(now.0);
        nanos.div_ceil(1_000_000).saturate()
    }
}
