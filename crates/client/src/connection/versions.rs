//! The highest version of each API that this client sends.
//!
//! A version is listed only once the client's requests and its handling of the responses fit it. So a newer codec does
//! not raise the client's versions.

use std::ops::RangeInclusive;

use ottla_protocol::ApiKey;

/// The APIs for which the client uses the types of a later release than Kafka 4.3.
const LATER: [(ApiKey, RangeInclusive<i16>); 1] = [(ApiKey::UNREGISTER_CONTROLLER, 0..=0)];

/// The highest version of `api` that this client and a broker with the versions `theirs` both support.
pub(super) fn highest_common(api: ApiKey, theirs: RangeInclusive<i16>) -> Option<i16> {
    let Some((_, ours)) = LATER.into_iter().find(|(later, _)| *later == api) else {
        return api.highest_common_version(theirs);
    };
    ours.rev().find(|version| theirs.contains(version))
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
