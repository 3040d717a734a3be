//! The changes to responses that keep a client behind a proxy.

use std::borrow::Cow;

use crate::{AnyRequest, AnyResponse, ApiKey};

impl AnyResponse<'_> {
    /// Calls `visit` with the host and port of each broker that the response tells a client to connect to. A proxy replaces
    /// them with its own. The placeholders in a response with an error are skipped, and so are the addresses that only
    /// members of the metadata quorum use.
    pub fn for_each_broker_address(&mut self, mut visit: impl FnMut(&mut Cow<'_, str>, &mut i32)) {
        let mut visit = |host: &mut Cow<'_, str>, port: &mut i32| {
            if *port > 0 {
                visit(host, port);
            }
        };
        // Each API has its own type for a node.
        macro_rules! visit_all {
            ($nodes:expr) => {
                for node in &mut $nodes {
                    visit(&mut node.host, &mut node.port);
                }
            };
        }
        match self {
            Self::Metadata(it) => visit_all!(it.brokers),
            Self::DescribeCluster(it) => visit_all!(it.brokers),
            Self::FindCoordinator(it) => {
                // Versions before 4 have one address instead of the list.
                visit(&mut it.host, &mut it.port);
                visit_all!(it.coordinators);
            }
            // These name the new leader when a partition has moved (KIP-951).
            Self::Produce(it) => visit_all!(it.node_endpoints),
            Self::Fetch(it) => visit_all!(it.node_endpoints),
            Self::ShareFetch(it) => visit_all!(it.node_endpoints),
            Self::ShareAcknowledge(it) => visit_all!(it.node_endpoints),
            _ => {}
        }
    }

    /// Removes the APIs and versions that are too new for this crate from an ApiVersions response, so that a proxy can
    /// decode the client's requests. Other responses do not change.
    pub fn hide_unknown_versions(&mut self) {
        let Self::ApiVersions(response) = self else {
            return;
        };
        response.api_keys.retain_mut(|api| {
            let Some(known) = AnyRequest::versions(ApiKey(api.api_key)) else {
                return false;
            };
            // The lowest version stays as it is: librdkafka compresses only if a broker lists version 0 of Produce.
            api.max_version = api.max_version.min(*known.end());
            api.min_version <= api.max_version && known.contains(&api.max_version)
        });
    }
}
