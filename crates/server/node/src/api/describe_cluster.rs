//! DescribeCluster (key 60), versions 0-2.
//!
//! KIPs: 700, 919 (endpoint type; controllers describe themselves on their own listener), 1073
//! (fenced brokers).

use std::borrow::Cow;

use ottla_metadata::{Image, MetadataVersion};
use ottla_protocol::messages::{
    DescribeClusterRequest, DescribeClusterResponse,
    describe_cluster_response::DescribeClusterBroker,
};
use ottla_types::ErrorCode;

use crate::{
    admission::{Operation, Resource},
    request::{CLUSTER_REFUSED, Call, Reply},
};

const BROKERS: i8 = 1;
const CONTROLLERS: i8 = 2;

const TOO_OLD: &str =
    "Direct-to-controller communication is not supported with the current MetadataVersion.";

pub(crate) fn handle(call: &mut Call<'_>, request: DescribeClusterRequest<'_>) -> Reply {
    let image = call.node.image();
    if call.is_controller_listener() && lacks_controller_registration(&image) {
        return call.respond(DescribeClusterResponse {
            error_code: ErrorCode::UNSUPPORTED_VERSION,
            error_message: Some(Cow::Borrowed(TOO_OLD)),
            ..DescribeClusterResponse::default()
        });
    }
    let expected = if call.is_controller_listener() {
        CONTROLLERS
    } else {
        BROKERS
    };
    if request.endpoint_type != expected {
        return call.respond(wrong_endpoint(request.endpoint_type, expected));
    }
    let access = call.access();
    if call.is_controller_listener() && !access.allows(Operation::Alter, Resource::Cluster) {
        return call.respond(DescribeClusterResponse {
            error_code: ErrorCode::CLUSTER_AUTHORIZATION_FAILED,
            error_message: Some(Cow::Borrowed(CLUSTER_REFUSED)),
            ..DescribeClusterResponse::default()
        });
    }
    let brokers = if expected == BROKERS {
        image
            .cluster()
            .brokers()
            .filter(|broker| request.include_fenced_brokers || !broker.fenced)
            .filter_map(|broker| {
                let (host, port) = call.advertised(&image, broker)?;
                Some(DescribeClusterBroker {
                    broker_id: broker.id.0,
                    host: Cow::Owned(host),
                    port,
                    rack: broker.rack.clone().map(Cow::Owned),
                    is_fenced: broker.fenced,
                    ..DescribeClusterBroker::default()
                })
            })
            .collect()
    } else {
        image
            .cluster()
            .controllers()
            .filter_map(|controller| {
                let endpoint = controller
                    .listeners
                    .iter()
                    .find(|endpoint| endpoint.name == call.listener())?;
                Some(DescribeClusterBroker {
                    broker_id: controller.id.0,
                    host: Cow::Owned(endpoint.host.clone()),
                    port: endpoint.port.into(),
                    ..DescribeClusterBroker::default()
                })
            })
            .collect()
    };
    let controller_id = if expected == BROKERS {
        call.node.any_unfenced_broker(&image).0
    } else {
        call.node.active_controller().0
    };
    let response = DescribeClusterResponse {
        endpoint_type: expected,
        cluster_id: Cow::Borrowed(call.node.cluster_id()),
        controller_id,
        brokers,
        cluster_authorized_operations: if request.include_cluster_authorized_operations {
            access.cluster_operations()
        } else {
            i32::MIN
        },
        ..DescribeClusterResponse::default()
    };
    call.respond(response)
}

/// Whether `metadata.version` is too old for controllers to register, so that none could be listed. A controller that
/// has not read the version yet does not refuse, because clients give up after a refusal.
fn lacks_controller_registration(image: &Image) -> bool {
    let mut finalized = image.features().iter();
    finalized.any(|(name, level)| {
        name == MetadataVersion::FEATURE && !MetadataVersion(level).has_controller_registration()
    })
}

fn wrong_endpoint(asked: i8, expected: i8) -> DescribeClusterResponse<'static> {
    let (error_code, message) = if asked == BROKERS || asked == CONTROLLERS {
        let name = |kind| {
            if kind == BROKERS {
                "BROKER"
            } else {
                "CONTROLLER"
            }
        };
        let (own, wanted) = (name(expected), name(asked));
        let message = format!(
            "The request was sent to an endpoint of type {own}, but we wanted an endpoint of type {wanted}"
        );
        (ErrorCode::MISMATCHED_ENDPOINT_TYPE, message)
    } else {
        (
            ErrorCode::UNSUPPORTED_ENDPOINT_TYPE,
            format!("Unsupported endpoint type {asked}"),
        )
    };
    DescribeClusterResponse {
        error_code,
        error_message: Some(Cow::Owned(message)),
        ..DescribeClusterResponse::default()
    }
}
