//! ListConfigResources (key 74), versions 0-1: the resources that have a configuration.
//!
//! KIPs: 1000 (client metrics, the only type in version 0), 1142 (the other types).

use std::{borrow::Cow, collections::BTreeSet};

use ottla_metadata::{Image, state::ConfigKind};
use ottla_protocol::messages::{
    ListConfigResourcesRequest, ListConfigResourcesResponse,
    list_config_resources_response::ConfigResource,
};
use ottla_types::ErrorCode;

use crate::{
    admission::Admitted,
    request::{Call, Reply},
};

/// All types of resources, in the order of Apache Kafka's responses.
const KINDS: [ConfigKind; 5] = [
    ConfigKind::GROUP,
    ConfigKind::CLIENT_METRICS,
    ConfigKind::BROKER_LOGGER,
    ConfigKind::BROKER,
    ConfigKind::TOPIC,
];

pub(crate) fn refuse(call: &Call<'_>, _: &ListConfigResourcesRequest<'_>) -> Reply {
    call.respond(ListConfigResourcesResponse {
        error_code: ErrorCode::CLUSTER_AUTHORIZATION_FAILED,
        ..ListConfigResourcesResponse::default()
    })
}

pub(crate) fn handle(
    call: &mut Call<'_>,
    request: Admitted<ListConfigResourcesRequest<'_>>,
) -> Reply {
    let asked: BTreeSet<ConfigKind> = if call.version() == 0 {
        BTreeSet::from([ConfigKind::CLIENT_METRICS])
    } else {
        let kinds = request.resource_types.iter();
        kinds.copied().map(ConfigKind).collect()
    };
    if asked.iter().any(|kind| !KINDS.contains(kind)) {
        return call.respond(ListConfigResourcesResponse {
            error_code: ErrorCode::UNSUPPORTED_VERSION,
            ..ListConfigResourcesResponse::default()
        });
    }
    let image = call.node.image();
    let wanted = |kind: &ConfigKind| asked.is_empty() || asked.contains(kind);
    let config_resources = KINDS
        .into_iter()
        .filter(wanted)
        .flat_map(|kind| {
            let resource = move |name| ConfigResource {
                resource_name: Cow::Owned(name),
                resource_type: kind.0,
                ..ConfigResource::default()
            };
            names(call, &image, kind).into_iter().map(resource)
        })
        .collect();
    call.respond(ListConfigResourcesResponse {
        config_resources,
        ..ListConfigResourcesResponse::default()
    })
}

/// The names of the resources of a type: all topics, all unfenced brokers with this listener, and the groups
/// and client metrics that have a configuration.
fn names(call: &Call<'_>, image: &Image, kind: ConfigKind) -> Vec<String> {
    if kind == ConfigKind::TOPIC {
        let topics = image.topics().iter();
        return topics.map(|topic| topic.name.to_string()).collect();
    }
    if kind == ConfigKind::BROKER || kind == ConfigKind::BROKER_LOGGER {
        let brokers = image.cluster().brokers();
        return brokers
            .filter(|broker| !broker.fenced && broker.listener(call.listener()).is_some())
            .map(|broker| broker.id.to_string())
            .collect();
    }
    let resources = image.configs().resources(kind);
    resources.map(|(name, _)| name.to_string()).collect()
}
