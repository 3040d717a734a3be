//! Records the id of the bucket in a cluster-wide broker setting, which Apache Kafka's controllers keep too.

use ottla_interbroker::{OutgoingRequest, RequestResult};
use ottla_metadata::state::ConfigKind;
use ottla_protocol::messages::{
    IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
    incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig},
};
use ottla_types::{ErrorCode, extensions::cluster_settings, text::Escaped};
use tracing::{debug, warn};

use super::{Purpose, Sent, Turn};

const SETTING: &str = cluster_settings::BUCKET_ID;

pub(super) fn record(turn: &mut Turn<'_>, id: String) {
    let request = OutgoingRequest::new(IncrementalAlterConfigsRequest {
        resources: vec![AlterConfigsResource {
            resource_type: ConfigKind::BROKER.0,
            configs: vec![AlterableConfig {
                name: SETTING.into(),
                value: Some(id.clone().into()),
                ..AlterableConfig::default()
            }],
            ..AlterConfigsResource::default()
        }],
        ..IncrementalAlterConfigsRequest::default()
    });
    turn.send(
        (Purpose::Setting, turn.node.node_id()),
        request,
        Sent::BucketId(id),
    );
}

/// Logs a failure. The request is repeated for as long as the metadata lacks the id.
pub(super) fn on_answer(id: &str, result: &RequestResult) {
    let response = match result {
        RequestResult::Answered(answer) => answer.read(IncrementalAlterConfigsResponse::decode),
        _ => None,
    };
    match response.and_then(|it| it.responses.first().map(|it| it.error_code)) {
        Some(ErrorCode::NONE) => {}
        None | Some(ErrorCode::REQUEST_TIMED_OUT | ErrorCode::NOT_CONTROLLER) => {
            debug!("The controller has not answered the change of {SETTING}.");
        }
        Some(code) => warn!(
            "The id of the bucket was not recorded ({code}), so brokers recognize it only by its contents. Give them \
             the right ALTER_CONFIGS on the cluster, or set the cluster-wide broker setting {SETTING}={}.",
            Escaped(id)
        ),
    }
}
