//! IncrementalAlterConfigs (key 44), versions 0-1, and AlterConfigs (key 33), versions 0-2. The controller
//! decides. Log levels (`BROKER_LOGGER`) are changed by the node that gets the request, and are lost when it
//! stops.
//!
//! KIPs: 339 (incremental), 1142.

mod check;
mod own;

use std::{borrow::Cow, collections::BTreeMap};

use ottla_config::TopicConfig;
use ottla_metadata::{
    Refusal as ControllerRefusal,
    commands::{AlterConfigs, ConfigChange, ConfigOperation, IncrementalAlterConfigs},
    state::{ConfigKind, ConfigResource},
};
use ottla_protocol::messages::{
    AlterConfigsRequest, AlterConfigsResponse, IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse, alter_configs_request, alter_configs_response,
    incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig},
    incremental_alter_configs_response::AlterConfigsResourceResponse,
};
use ottla_quorum::{MetadataCommand, MetadataReply};
use ottla_types::{
    ErrorCode,
    delivery::{PAUSED, TARGET, is_paused},
    extensions::cluster_settings::{LOSS, ROLLBACK},
    loss::Loss,
    rollback::Rollback,
    system_topics::RESTORE_SOURCE,
    text::Escaped,
};

use self::check::{Key, check};
use crate::{
    admission::{Admitted, Operation, Resource},
    context::stored_config,
    partitions::Output,
    request::{
        CONTROLLER_TIMEOUT_MS, Call, Outcome, Refusal, Reply, code_and_message, config_changes,
    },
};

/// The outcomes for resources.
type Outcomes = Vec<(ConfigResource, Result<(), ControllerRefusal>)>;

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
        return call.respond(incremental_response(unknown_operation(&request)));
    }
    let mut times: BTreeMap<(i8, &str), usize> = BTreeMap::new();
    for resource in &request.resources {
        let key = (resource.resource_type, &*resource.resource_name);
        *times.entry(key).or_default() += 1;
    }
    let (mut decided, mut admitted) = (Outcomes::new(), Vec::new());
    for resource in &request.resources {
        let named = resource_of(resource.resource_type, &resource.resource_name);
        let is_repeated = times.get(&(named.kind.0, named.name.as_str())) != Some(&1);
        let right =
            admit_losses(call, &named, &resource.configs).map_or_else(|| admit(call, &named), Ok);
        let right = right.and_then(|right| {
            check_incremental(call, &named, is_repeated, &resource.configs)?;
            own::check_incremental(call, &named, &resource.configs)?;
            let mut resource = resource.clone().into_owned();
            admit_settings(call, &named, &mut resource.configs, |it| {
                (
                    &it.name,
                    ConfigOperation::from_number(it.config_operation),
                    it.value.as_deref(),
                )
            })?;
            Ok(right.with(resource))
        });
        match right {
            Ok(_) if named.kind == ConfigKind::BROKER_LOGGER => {
                let outcome = change_loggers(call, resource, request.validate_only);
                decided.push((named, outcome));
            }
            Ok(resource) => admitted.push(resource),
            Err(refusal) => decided.push((named, Err(refusal))),
        }
    }
    if admitted.is_empty() {
        return call.respond(incremental_response(decided));
    }
    let rest = Admitted::all(admitted).map(|resources| IncrementalAlterConfigsRequest {
        resources,
        validate_only: request.validate_only,
        ..IncrementalAlterConfigsRequest::default()
    });
    let resources = rest.resources.iter().map(|resource| {
        let named = resource_of(resource.resource_type, &resource.resource_name);
        (named, resource.configs.iter().map(change).collect())
    });
    let command = MetadataCommand::IncrementalAlterConfigs(IncrementalAlterConfigs {
        resources: resources.collect(),
        refused: Vec::new(),
        validate_only: request.validate_only,
    });
    call.forward_and_merge(rest, command, CONTROLLER_TIMEOUT_MS, |call, outcome| {
        let mut response = match outcome {
            Outcome::Relayed(response) => response,
            Outcome::Decided(MetadataReply::AlteredConfigs(outcomes)) => {
                incremental_response(outcomes)
            }
            Outcome::Decided(_) => return Reply::Close,
        };
        response
            .responses
            .splice(..0, incremental_response(decided).responses);
        call.respond(response)
    })
}

/// Changes the levels of this node's loggers.
fn change_loggers(
    call: &mut Call<'_>,
    resource: &AlterConfigsResource<'_>,
    validate_only: bool,
) -> Result<(), ControllerRefusal> {
    let changes: Vec<ConfigChange> = resource.configs.iter().map(change).collect();
    // Before the change, which may turn the audit log off.
    if !validate_only {
        call.access().log_changes(|| config_changes(resource));
    }
    call.node.loggers().change(&changes, validate_only)?;
    if !validate_only {
        call.out.push(Output::LogLevels);
    }
    Ok(())
}

/// Checks the right of the client to change a resource. To be called before the change is checked.
fn admit(call: &Call<'_>, named: &ConfigResource) -> Result<Admitted<()>, ControllerRefusal> {
    // As in Apache Kafka, the log levels of a controller need another right than those of a broker.
    let admitted = if named.kind == ConfigKind::BROKER_LOGGER && call.is_controller_listener() {
        call.access().broker(())
    } else {
        call.access().config(named.kind, &named.name, ())
    };
    admitted.map_err(|code| {
        let refusal = Refusal::of_right(code);
        ControllerRefusal {
            code,
            message: refusal.message,
        }
    })
}

/// Admits a broker that changes only records of losses, or reports older metadata. It need not have the right to change other settings.
fn admit_losses(
    call: &Call<'_>,
    named: &ConfigResource,
    configs: &[AlterableConfig<'_>],
) -> Option<Admitted<()>> {
    let is_report = |it: &AlterableConfig<'_>| {
        ConfigOperation::from_number(it.config_operation) == Some(ConfigOperation::Set)
            && Rollback::parse(&it.name).is_some_and(|it| !it.is_confirmed)
    };
    let has_only_losses = *named == ConfigResource::broker_default()
        && !configs.is_empty()
        && configs
            .iter()
            .all(|it| Loss::parse(&it.name).is_some() || is_report(it));
    has_only_losses.then(|| call.access().as_alternative().broker(()).ok())?
}

/// Checks the right to deliver the records that `topic` already has, which the schema validation of `target` has not seen.
fn admit_unvalidated(call: &Call<'_>, topic: &str, target: &str) -> Result<(), ControllerRefusal> {
    let image = call.node.image();
    let settings = stored_config(&image, ConfigKind::TOPIC, target);
    let takes_all = image.topics().by_name(target).is_some()
        && TopicConfig::resolve(&call.node.config(), settings)
            .is_ok_and(|it| !it.schema_validation.is_on());
    if target.is_empty()
        || takes_all
        || call
            .access()
            .allows(Operation::AlterConfigs, Resource::Topic(target))
    {
        return Ok(());
    }
    let [topic, target] = [topic, target].map(Escaped);
    let message = format!(
        "The records in {topic} have not passed any schema validation of {target}, so delivering them needs the right AlterConfigs on {target}."
    );
    Err(ControllerRefusal::new(
        ErrorCode::TOPIC_AUTHORIZATION_FAILED,
        message,
    ))
}

/// Checks the rights for the internal settings of a topic. `parts` returns the key, operation and value of an entry.
///
/// Many tools send all settings back after changing one. So an entry that repeats the stored value needs no right. It is
/// removed instead, since the value may change before the controller decides.
fn admit_settings<T>(
    call: &Call<'_>,
    named: &ConfigResource,
    entries: &mut Vec<T>,
    parts: impl Fn(&T) -> (&str, Option<ConfigOperation>, Option<&str>),
) -> Result<(), ControllerRefusal> {
    if named.kind != ConfigKind::TOPIC {
        return Ok(());
    }
    let (image, access, topic) = (call.node.image(), call.access(), &named.name);
    for entry in std::mem::take(entries) {
        let (key, operation, value) = parts(&entry);
        let stored = image.configs().value(named.kind, topic, key);
        let is_repeated = match operation {
            Some(ConfigOperation::Set) => stored == value,
            Some(ConfigOperation::Delete) => stored.is_none(),
            _ => false,
        };
        if !is_repeated {
            access.topic_setting(topic, key, value)?;
        }
        if !is_repeated && key == TARGET {
            admit_unvalidated(call, topic, value.unwrap_or_default().trim())?;
        }
        // A resume starts the delivery, as naming the target does.
        if !is_repeated
            && key == PAUSED
            && !(operation == Some(ConfigOperation::Set) && is_paused(value))
            && let Some(target) = image.configs().value(named.kind, topic, TARGET)
        {
            access.delivery(topic, target)?;
        }
        // A repeated `RESTORE_SOURCE` tells the controller that the suspended retention is only repeated too.
        if !is_repeated
            || key == RESTORE_SOURCE && stored.is_some()
            || access.probing().topic_setting(topic, key, value).is_ok()
        {
            entries.push(entry);
        }
    }
    Ok(())
}

/// As in Apache Kafka, an unknown operation fails all resources of the request, without a message.
fn unknown_operation(request: &IncrementalAlterConfigsRequest<'_>) -> Outcomes {
    let refused = |resource: &AlterConfigsResource<'_>| {
        let named = resource_of(resource.resource_type, &resource.resource_name);
        let refusal = ControllerRefusal::bare(ErrorCode::UNKNOWN_SERVER_ERROR);
        (named, Err(refusal))
    };
    request.resources.iter().map(refused).collect()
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
    check_named_once(is_repeated)?;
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

fn check_named_once(is_repeated: bool) -> Result<(), ControllerRefusal> {
    if is_repeated {
        let message = "Each resource must appear at most once.";
        return Err(ControllerRefusal::new(ErrorCode::INVALID_REQUEST, message));
    }
    Ok(())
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
    let mut times: BTreeMap<ConfigResource, usize> = BTreeMap::new();
    for resource in &request.resources {
        let named = resource_of(resource.resource_type, &resource.resource_name);
        *times.entry(named).or_default() += 1;
    }
    let (mut decided, mut admitted) = (Outcomes::new(), Vec::new());
    for mut resource in request.resources {
        let named = resource_of(resource.resource_type, &resource.resource_name);
        let is_repeated = times.get(&named) != Some(&1);
        match admit_legacy(call, &named, is_repeated, &mut resource.configs) {
            Ok(right) => admitted.push(right.with(resource.into_owned())),
            Err(refusal) => decided.push((named, Err(refusal))),
        }
    }
    let rest = Admitted::all(admitted).map(|resources| AlterConfigsRequest {
        resources,
        validate_only: request.validate_only,
        ..AlterConfigsRequest::default()
    });
    let resources = rest.resources.iter().map(|resource| {
        let named = resource_of(resource.resource_type, &resource.resource_name);
        (named, resource.configs.iter().map(entry).collect())
    });
    let command = MetadataCommand::AlterConfigs(AlterConfigs {
        resources: resources.collect(),
        refused: Vec::new(),
        validate_only: request.validate_only,
    });
    call.forward_and_merge(rest, command, CONTROLLER_TIMEOUT_MS, |call, outcome| {
        let mut response = match outcome {
            Outcome::Relayed(response) => response,
            Outcome::Decided(MetadataReply::AlteredConfigs(outcomes)) => legacy_response(outcomes),
            Outcome::Decided(_) => return Reply::Close,
        };
        response
            .responses
            .splice(..0, legacy_response(decided).responses);
        call.respond(response)
    })
}

fn admit_legacy(
    call: &Call<'_>,
    named: &ConfigResource,
    is_repeated: bool,
    configs: &mut Vec<alter_configs_request::AlterableConfig<'_>>,
) -> Result<Admitted<()>, ControllerRefusal> {
    let keys: Vec<Key<'_>> = configs
        .iter()
        .map(|config| Key {
            name: &config.name,
            lacks_value: config.value.is_none(),
        })
        .collect();
    let check = || check(call.node.node_id(), named, &keys, false);
    // This API does not change log levels, and says so to every client.
    if named.kind == ConfigKind::BROKER_LOGGER {
        check()?;
    }
    let right = admit(call, named)?;
    if !call.is_controller_listener() {
        check_named_once(is_repeated)?;
        check()?;
    }
    own::check_legacy(call, named, configs)?;
    admit_settings(call, named, configs, |it| {
        (&it.name, Some(ConfigOperation::Set), it.value.as_deref())
    })?;
    if *named == ConfigResource::broker_default() {
        keep_losses(call, configs);
    }
    Ok(right)
}

/// Puts the current records of losses and of older metadata into a request that replaces all settings, so that any controller keeps them.
fn keep_losses(call: &Call<'_>, configs: &mut Vec<alter_configs_request::AlterableConfig<'_>>) {
    let image = call.node.image();
    let stored = image
        .configs()
        .broker_default()
        .into_iter()
        .flat_map(|it| it.iter());
    let is_record = |key: &str| key.starts_with(LOSS) || key.starts_with(ROLLBACK);
    configs.retain(|it| !is_record(&it.name));
    for (key, value) in stored.filter(|(key, _)| is_record(key)) {
        configs.push(alter_configs_request::AlterableConfig {
            name: key.clone().into(),
            value: Some(value.clone().into()),
            ..Default::default()
        });
    }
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

fn incremental_response(outcomes: Outcomes) -> IncrementalAlterConfigsResponse<'static> {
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
    IncrementalAlterConfigsResponse {
        responses,
        ..IncrementalAlterConfigsResponse::default()
    }
}

fn legacy_response(outcomes: Outcomes) -> AlterConfigsResponse<'static> {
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
    AlterConfigsResponse {
        responses,
        ..AlterConfigsResponse::default()
    }
}
