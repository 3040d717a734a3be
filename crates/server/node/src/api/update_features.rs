//! UpdateFeatures (key 57), versions 0-2. The controller decides.
//!
//! KIPs: 584, 778 (upgrade types), 1022.

use std::borrow::Cow;

use ottla_metadata::commands::{FeatureUpdate, FeatureUpdateKind, UpdateFeatures};
use ottla_protocol::messages::{
    UpdateFeaturesRequest, UpdateFeaturesResponse, update_features_response::UpdatableFeatureResult,
};
use ottla_quorum::{MetadataCommand, MetadataReply};
use ottla_types::ErrorCode;

use crate::{
    admission::Admitted,
    request::{CLUSTER_REFUSED, Call, Reply},
};

/// First version with the upgrade type.
const WITH_KINDS: i16 = 1;

pub(crate) fn handle(call: &mut Call<'_>, request: Admitted<UpdateFeaturesRequest<'_>>) -> Reply {
    let has_kinds = call.version() >= WITH_KINDS;
    let updates = request.feature_updates.iter().map(|update| FeatureUpdate {
        name: update.feature.to_string(),
        level: update.max_version_level,
        kind: match (has_kinds, update.allow_downgrade) {
            (true, _) => FeatureUpdateKind::from_number(update.upgrade_type),
            (false, true) => FeatureUpdateKind::SafeDowngrade,
            (false, false) => FeatureUpdateKind::Upgrade,
        },
    });
    let command = MetadataCommand::UpdateFeatures(UpdateFeatures {
        updates: updates.collect(),
        validate_only: request.validate_only,
    });
    let features = request.feature_updates.iter();
    let features: Vec<_> = features.map(|update| update.feature.to_string()).collect();
    let timeout_ms = request.timeout_ms;
    let request = request.map(UpdateFeaturesRequest::into_owned);
    call.forward(request, command, timeout_ms, move |call, reply| {
        respond(call, &features, reply)
    })
}

pub(crate) fn refuse(call: &Call<'_>, _: &UpdateFeaturesRequest<'_>) -> Reply {
    call.respond(UpdateFeaturesResponse {
        error_code: ErrorCode::CLUSTER_AUTHORIZATION_FAILED,
        error_message: Some(Cow::Borrowed(CLUSTER_REFUSED)),
        ..UpdateFeaturesResponse::default()
    })
}

/// Answers with the controller's reply to the update of `features`.
fn respond(call: &Call<'_>, features: &[String], reply: MetadataReply) -> Reply {
    let MetadataReply::Done(outcome) = reply else {
        return Reply::Close;
    };
    let refusal = outcome.err();
    let names = features.iter().filter(|_| refusal.is_none());
    let results = names.map(|name| UpdatableFeatureResult {
        feature: Cow::Borrowed(name.as_str()),
        ..UpdatableFeatureResult::default()
    });
    call.respond(UpdateFeaturesResponse {
        error_code: refusal
            .as_ref()
            .map_or(ErrorCode::NONE, |refusal| refusal.code),
        results: results.collect(),
        error_message: refusal.and_then(|refusal| refusal.message).map(Cow::Owned),
        ..UpdateFeaturesResponse::default()
    })
}
