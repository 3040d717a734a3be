//! The requests that may wait while unsent responses use too much memory, or for a turn to compute.
//!
//! These are the requests of clients whose response can be much larger than the request. Replication, the metadata
//! quorum, producers, heartbeats and offset commits never wait.

use std::time::Duration;

use ottla_protocol::{ApiKey, messages::FetchRequest, parse_request};
use ottla_types::effort;

use crate::{
    admission::ConnectionFacts,
    api::{self, fetch},
    request::{Parked, RequestContext},
};

/// The APIs with large responses, other than Fetch.
const LARGE_RESPONSES: &[ApiKey] = &[
    ApiKey::CONSUMER_GROUP_DESCRIBE,
    ApiKey::DESCRIBE_ACLS,
    ApiKey::DESCRIBE_CLIENT_QUOTAS,
    ApiKey::DESCRIBE_CONFIGS,
    ApiKey::DESCRIBE_GROUPS,
    ApiKey::DESCRIBE_LOG_DIRS,
    ApiKey::DESCRIBE_PRODUCERS,
    ApiKey::DESCRIBE_SHARE_GROUP_OFFSETS,
    ApiKey::DESCRIBE_TOPIC_PARTITIONS,
    ApiKey::DESCRIBE_TRANSACTIONS,
    ApiKey::DESCRIBE_USER_SCRAM_CREDENTIALS,
    ApiKey::JOIN_GROUP,
    ApiKey::LIST_CONFIG_RESOURCES,
    ApiKey::LIST_GROUPS,
    ApiKey::LIST_PARTITION_REASSIGNMENTS,
    ApiKey::LIST_TRANSACTIONS,
    ApiKey::METADATA,
    ApiKey::OFFSET_FETCH,
    ApiKey::SHARE_FETCH,
    ApiKey::SHARE_GROUP_DESCRIBE,
    ApiKey::STREAMS_GROUP_DESCRIBE,
    ApiKey::SYNC_GROUP,
];

impl ConnectionFacts {
    /// Whether a request on this connection may wait for response memory. `frame` is without its length prefix. A
    /// malformed request does not wait: it closes its connection.
    #[must_use]
    pub fn may_delay(&self, frame: &[u8]) -> bool {
        let Ok((header, mut body)) = parse_request(frame) else {
            return false;
        };
        let (key, version) = (ApiKey(header.request_api_key), header.request_api_version);
        if key == ApiKey::FETCH && !self.is_controller {
            RequestContext::limit_data_request(&mut body);
            let request = FetchRequest::decode(&mut body, version);
            return request.is_ok_and(|request| fetch::replica_id(&request, version) < 0);
        }
        LARGE_RESPONSES.contains(&key)
    }

    /// Waits for the turn of a request that is expected to take `work`, unless it is a request between nodes. Returns false
    /// if the connection has to be closed.
    #[must_use]
    pub fn takes_turn(&self, frame: &[u8], work: Duration) -> bool {
        let key = frame
            .first_chunk()
            .map(|key| ApiKey(i16::from_be_bytes(*key)));
        let api = key.and_then(|key| api::row(key, self.is_controller));
        if api.is_none_or(|api| api.is_between_nodes() && !self.may_delay(frame)) {
            return true;
        }
        effort::spend(work)
            .inspect_err(|reason| self.closing(reason))
            .is_ok()
    }
}

impl Parked {
    /// Whether resuming this request may wait for response memory: it is a consumer's, and reads records then.
    #[must_use]
    pub fn may_delay(&self) -> bool {
        self.waiting.may_delay() || self.context.api.key == ApiKey::SHARE_FETCH
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, OnceLock};

    use ottla_protocol::{
        Request, encode_request,
        messages::{HeartbeatRequest, MetadataRequest, RequestHeader},
    };

    use super::*;

    fn may_delay(is_controller: bool, version: i16, request: &impl Request) -> bool {
        let address = ([127, 0, 0, 1], 1).into();
        let connection = ConnectionFacts {
            id: 1,
            listener: "A".into(),
            is_controller,
            local: address,
            peer: address,
            client_id: OnceLock::new(),
            broker: Arc::default(),
        };
        let frame = encode_request(version, &RequestHeader::default(), request).unwrap();
        connection.may_delay(&frame.to_vec().unwrap()[4..])
    }

    #[test]
    fn consumers_wait_and_other_nodes_do_not() {
        assert!(may_delay(false, 12, &MetadataRequest::default()));
        assert!(!may_delay(false, 4, &HeartbeatRequest::default()));
        let mut fetch = FetchRequest::default();
        assert!(may_delay(false, 12, &fetch) && may_delay(false, 17, &fetch));
        assert!(!may_delay(true, 17, &fetch));
        assert!(!may_delay(
            false,
            12,
            &FetchRequest {
                replica_id: 2,
                ..fetch.clone()
            }
        ));
        fetch.replica_state.replica_id = 2;
        assert!(!may_delay(false, 17, &fetch));
    }
}
