//! IncrementalAlterConfigs (key 44), versions 0-1, and AlterConfigs (key 33), versions 0-2. The controller
//! decides. Log levels (`BROKER_LOGGER`) are changed by the node that gets the request, and are lost when it
//! stops.
//!
//! KIPs: 339 (incremental), 1142.

mod check;

use std::{borrow::Cow, collections::BTreeMap};

use ottla_metadata::{
    AlterConfigs, ConfigChange, ConfigKind, ConfigOperation, ConfigResource,
    IncrementalAlterConfigs, Refusal as ControllerRefusal,
};
use ottla_protocol::messages::{
    AlterConfigsRequest, AlterConfigsResponse, IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse, alter_configs_request, alter_configs_response,
    incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig},
    incremental_alter_configs_response::AlterConfigsResourceResponse,
};
use ottla_quorum::{MetadataCommand, MetadataReply};
use ottla_types::ErrorCode;

use self::check::{Key, check};
use crate::{
    admission::Admitted,
    partitions::Output,
    request::{Call, Refusal, Reply},
};

/// Timeout for the controller's reply, since these requests have none.
const TIMEOUT_MS: i32 = 30_000;

pub(crate) fn handle_incremental(
    call: &mut Call<'_>,
    request: IncrementalAlterConfigsRequest<'_>,
) -> Reply {
    let is_known = |number: i8| ConfigOperation::from_number(number).is_some();
    let mut configs = request
        .resources
        .iter()
        .flat_map(|resource| &resource.configs);
    if !configs.all(|config| is_known(config.config_operation)) {
        return respond_incremental(call, unknown_operation(&request));
    }
    let mut times: BTreeMap<(i8, &str), usize> = BTreeMap::new();
    for resource in &request.resources {
        let key = (resource.resource_type, &*resource.resource_name);
        *times.entry(key).or_default() += 1;
    }
    let mut refused = Vec::new();
    let mut loggers = Vec::new();
    let mut resources = Vec::new();
    for resource in &request.resources {
        let named = resource_of(resource.resource_type, &resource.resource_name);
        let is_repeated = times.get(&(named.kind.0, named.name.as_str())) != Some(&1);
        let admitted = admit(call, &named).and_then(|admitted| {
            check_incremental(call, &named, is_repeated, &resource.configs)?;
            Ok(admitted)
        });
        match admitted {
            Ok(_) if named.kind == ConfigKind::BROKER_LOGGER => {
                let outcome = change_loggers(call, resource, request.validate_only);
                loggers.push((named, outcome));
            }
            Ok(admitted) => {
                let changes = resource.configs.iter().map(change).collect();
                resources.push(admitted.with((named, changes)));
            }
            Err(refusal) => refused.push((named, refusal)),
        }
    }
    if resources.is_empty() {
        let refused = refused.into_iter();
        loggers.extend(refused.map(|(named, refusal)| (named, Err(refusal))));
        return respond_incremental(call, MetadataReply::AlteredConfigs(loggers));
    }
    let command = Admitted::all(resources).map(|resources| {
        MetadataCommand::IncrementalAlterConfigs(IncrementalAlterConfigs {
            resources,
            refused,
            validate_only: request.validate_only,
        })
    });
    let decided = MetadataReply::AlteredConfigs(loggers);
    call.ask_controller_for_rest(Some(decided), command, TIMEOUT_MS, respond_incremental)
}

/// Changes the levels of this node's loggers.
fn change_loggers(
    call: &mut Call<'_>,
    resource: &AlterConfigsResource<'_>,
    validate_only: bool,
) -> Result<(), ControllerRefusal> {
    let changes: Vec<ConfigChange> = resource.configs.iter().map(change).collect();
    call.node.loggers().change(&changes, validate_only)?;
    if !validate_only {
        call.out.push(Output::LogLevels);
    }
    Ok(())
}

/// Checks the right of the client to change a resource. To be called before the change is checked.
fn admit(call: &Call<'_>, named: &ConfigResource) -> Result<Admitted<()>, ControllerRefusal> {
    let admitted = call.access().config(named.kind, &named.name, ());
    admitted.map_err(|code| {
        let refusal = Refusal::of_right(code);
        ControllerRefusal {
            code,
            message: refusal.message,
        }
    })
}

/// As in Apache Kafka, an unknown operation fails all resources of the request, without a message.
fn unknown_operation(request: &IncrementalAlterConfigsRequest<'_>) -> MetadataReply {
    let refused = |resource: &AlterConfigsResource<'_>| {
        let named = resource_of(resource.resource_type, &resource.resource_name);
        let refusal = ControllerRefusal::bare(ErrorCode::UNKNOWN_SERVER_ERROR);
        (named, Err(refusal))
    };
    MetadataReply::AlteredConfigs(request.resources.iter().map(refused).collect())
}

fn check_incremental(
    call: &Call<'_>,
    named: &ConfigResource,
    is_repeated: bool,
    configs: &[AlterableConfig<'_>],
) -> Result<(), ControllerRefusal> {
    // The controller checks all other resources itself.
    if call.is_controller_listener() && named.kind != ConfigKind::BROKER_LOGGER {
        return Ok(());
    }
    if is_repeated {
        let message = "Each resource must appear at most once.";
        return Err(ControllerRefusal::new(ErrorCode::INVALID_REQUEST, message));
    }
    let is_delete = |number| ConfigOperation::from_number(number) == Some(ConfigOperation::Delete);
    let keys: Vec<Key<'_>> = configs
        .iter()
        .map(|config| Key {
            name: &config.name,
            lacks_value: config.value.is_none() && !is_delete(config.config_operation),
        })
        .collect();
    check(call.node.node_id(), named, &keys, true)
}

fn change(config: &AlterableConfig<'_>) -> ConfigChange {
    ConfigChange {
        name: config.name.to_string(),
        operation: ConfigOperation::from_number(config.config_operation)
            .unwrap_or(ConfigOperation::Set),
        value: config.value.as_ref().map(ToString::to_string),
    }
}

pub(crate) fn handle_legacy(call: &mut Call<'_>, request: AlterConfigsRequest<'_>) -> Reply {
    let mut refused = Vec::new();
    let mut resources = Vec::new();
    for resource in &request.resources {
        let named = resource_of(resource.resource_type, &resource.resource_name);
        let keys: Vec<Key<'_>> = resource
            .configs
            .iter()
            .map(|config| Key {
                name: &config.name,
                lacks_value: config.value.is_none(),
            })
            .collect();
        let admitted = admit(call, &named).and_then(|admitted| {
            if !call.is_controller_listener() {
                check(call.node.node_id(), &named, &keys, false)?;
            }
            Ok(admitted)
        });
        match admitted {
            Ok(admitted) => {
                let entries = resource.configs.iter().map(entry).collect();
                resources.push(admitted.with((named, entries)));
            }
            Err(refusal) => refused.push((named, refusal)),
        }
    }
    let command = Admitted::all(resources).map(|resources| {
        MetadataCommand::AlterConfigs(AlterConfigs {
            resources,
            refused,
            validate_only: request.validate_only,
        })
    });
    call.ask_controller(command, TIMEOUT_MS, respond_legacy)
}

fn entry(config: &alter_configs_request::AlterableConfig<'_>) -> (String, Option<String>) {
    (
        config.name.to_string(),
        config.value.as_ref().map(ToString::to_string),
    )
}

fn resource_of(kind: i8, name: &str) -> ConfigResource {
    ConfigResource {
        kind: ConfigKind(kind),
        name: name.to_owned(),
    }
}

/// Answers IncrementalAlterConfigs with the outcomes for its resources.
fn respond_incremental(call: &Call<'_>, reply: MetadataReply) -> Reply {
    let MetadataReply::AlteredConfigs(outcomes) = reply else {
        return Reply::Close;
    };
    let responses = outcomes
        .into_iter()
        .map(|(resource, outcome)| {
            let (error_code, error_message) = code_and_message(outcome);
            AlterConfigsResourceResponse {
                error_code,
                error_message,
                resource_type: resource.kind.0,
                resource_name: Cow::Owned(resource.name),
                ..AlterConfigsResourceResponse::default()
            }
        })
        .collect();
    let response = IncrementalAlterConfigsResponse {
        responses,
        ..IncrementalAlterConfigsResponse::default()
    };
    call.respond(response)
}

/// Answers AlterConfigs with the outcomes for its resources.
fn respond_legacy(call: &Call<'_>, reply: MetadataReply) -> Reply {
    let MetadataReply::AlteredConfigs(outcomes) = reply else {
        return Reply::Close;
    };
    let responses = outcomes
        .into_iter()
        .map(|(resource, outcome)| {
            let (error_code, error_message) = code_and_message(outcome);
            alter_configs_response::AlterConfigsResourceResponse {
                error_code,
                error_message,
                resource_type: resource.kind.0,
                resource_name: Cow::Owned(resource.name),
                ..alter_configs_response::AlterConfigsResourceResponse::default()
            }
        })
        .collect();
    let response = AlterConfigsResponse {
        responses,
        ..AlterConfigsResponse::default()
    };
    call.respond(response)
}

fn code_and_message(
    outcome: Result<(), ControllerRefusal>,
) -> (ErrorCode, Option<Cow<'static, str>>) {
    match outcome {
        Ok(()) => (ErrorCode::NONE, None),
        Err(refusal) => (refusal.code, refusal.message.map(Cow::Owned)),
    }
}
