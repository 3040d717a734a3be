//! ApiVersions (key 18), versions 0-5: the APIs and features that a listener supports.
//!
//! KIPs: 35, 511 (client name and version), 584 (features), 896. A request of an unknown
//! version gets a response of version 0 with `UNSUPPORTED_VERSION` and the supported versions of ApiVersions,
//! so that the client can choose one of them.

use std::borrow::Cow;

use ottla_metadata::state::KRAFT_VERSION;
use ottla_protocol::{
    ApiKey,
    messages::{
        ApiVersionsRequest, ApiVersionsResponse,
        api_versions_response::{ApiVersion, FinalizedFeatureKey, SupportedFeatureKey},
    },
};
use ottla_types::ErrorCode;

use crate::{
    api::served,
    request::{Call, Reply},
};

pub(crate) fn handle(call: &mut Call<'_>, request: ApiVersionsRequest<'_>) -> Reply {
    let shares = call.node.coordinators().shares.settings();
    shares.newest_connection.note(call.connection.id);
    if let Err(error_code) = check(call, &request) {
        let response = ApiVersionsResponse {
            error_code,
            ..ApiVersionsResponse::default()
        };
        return call.respond(response);
    }
    let image = call.node.image();
    let response = ApiVersionsResponse {
        api_keys: served(call.is_controller_listener())
            .map(|(key, versions)| ApiVersion {
                api_key: key.0,
                min_version: *versions.start(),
                max_version: *versions.end(),
                ..ApiVersion::default()
            })
            .collect(),
        supported_features: call
            .node
            .supported_features()
            .iter()
            // Clients that use an older version reject a minimum of 0.
            .filter(|(_, range)| call.version() >= 4 || range.min > 0)
            .map(|(name, range)| SupportedFeatureKey {
                name: Cow::Owned(name.clone()),
                min_version: range.min,
                max_version: range.max,
                ..SupportedFeatureKey::default()
            })
            .collect(),
        finalized_features_epoch: image.position().offset.0,
        finalized_features: image
            .features()
            .iter()
            .chain([(KRAFT_VERSION, image.kraft_version())])
            .filter(|(_, level)| *level > 0)
            .map(|(name, level)| FinalizedFeatureKey {
                name: Cow::Owned(name.to_owned()),
                max_version_level: level,
                min_version_level: level,
                ..FinalizedFeatureKey::default()
            })
            .collect(),
        unknown_tags: super::metadata_disk::answer(call, &request.unknown_tags),
        ..ApiVersionsResponse::default()
    };
    call.respond(response)
}

/// Checks the client's name, and that it has reached the broker that it expects at this address.
fn check(call: &Call<'_>, request: &ApiVersionsRequest<'_>) -> Result<(), ErrorCode> {
    let is_named = call.version() < 3
        || is_valid_software(&request.client_software_name)
            && is_valid_software(&request.client_software_version);
    if !is_named || request.cluster_id.is_some() != (request.node_id != -1) {
        return Err(ErrorCode::INVALID_REQUEST);
    }
    let own = (
        call.node.cluster_id(),
        call.node.static_config().identity.node_id.0,
    );
    match request.cluster_id.as_deref() {
        Some(cluster) if (cluster, request.node_id) != own && !call.is_controller_listener() => {
            Err(ErrorCode::REBOOTSTRAP_REQUIRED)
        }
        _ => Ok(()),
    }
}

/// Answers a request of an unknown version, with a response of version 0.
pub(crate) fn refuse_version(mut call: Call<'_>) -> Reply {
    call.context.version = 0;
    let versions = ApiKey::API_VERSIONS.versions().unwrap_or(0..=0);
    call.respond(ApiVersionsResponse {
        error_code: ErrorCode::UNSUPPORTED_VERSION,
        api_keys: vec![ApiVersion {
            api_key: ApiKey::API_VERSIONS.0,
            min_version: *versions.start(),
            max_version: *versions.end(),
            ..ApiVersion::default()
        }],
        ..ApiVersionsResponse::default()
    })
}

/// Whether a name or version has only letters, digits, `-` and `.`, and begins and ends with a letter or
/// digit.
fn is_valid_software(text: &str) -> bool {
    let bytes = text.as_bytes();
    let inner = |byte: &u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'.');
    match (bytes.first(), bytes.last()) {
        (Some(first), Some(last)) => {
            first.is_ascii_alphanumeric() && last.is_ascii_alphanumeric() && bytes.iter().all(inner)
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn software_names_follow_kip_511() {
        for good in ["librdkafka", "apache-kafka-java", "4.3.1", "a"] {
            assert!(is_valid_software(good), "{good}");
        }
        for bad in ["", "-a", "a.", "a b", "{}"] {
            assert!(!is_valid_software(bad), "{bad}");
        }
    }
}
