//! The highest version of each API that this client sends.

use std::ops::RangeInclusive;

use ottla_protocol::ApiKey;

/// The version of the first request on a connection.
pub(super) const API_VERSIONS: i16 = 4;

/// The highest versions of the APIs whose later versions need other fields in a request, or other handling of a response.
const LIMITS: [(ApiKey, i16); 5] = [
    (ApiKey::API_VERSIONS, API_VERSIONS),
    (ApiKey::TXN_OFFSET_COMMIT, 5),
    (ApiKey::DELETE_GROUPS, 2),
    (ApiKey::STREAMS_GROUP_HEARTBEAT, 0),
    (ApiKey::STREAMS_GROUP_DESCRIBE, 0),
];

/// The highest version of `api` that this client and a broker with the versions `theirs` both support.
pub(super) fn highest_common(api: ApiKey, theirs: RangeInclusive<i16>) -> Option<i16> {
    let limit = LIMITS.into_iter().find(|(limited, _)| *limited == api);
    let limit = limit.map_or(i16::MAX, |(_, limit)| limit);
    api.highest_common_version(*theirs.start()..=limit.min(*theirs.end()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_newer_broker_gets_only_the_listed_versions() {
        assert_eq!(highest_common(ApiKey::TXN_OFFSET_COMMIT, 0..=6), Some(5));
        assert_eq!(
            highest_common(ApiKey::UNREGISTER_CONTROLLER, 0..=1),
            Some(0)
        );
        assert_eq!(highest_common(ApiKey::UNREGISTER_CONTROLLER, 1..=1), None);
    }
}
