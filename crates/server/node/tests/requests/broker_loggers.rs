//! Reading and changing the levels of the broker's loggers. The expected errors are those of Apache Kafka.

use std::sync::Arc;

use ottla_protocol::messages::{
    DescribeConfigsRequest, DescribeConfigsResponse, IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse,
    describe_configs_request::DescribeConfigsResource,
    incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig},
};
use ottla_storage::fs::MemoryFileSystem;
use ottla_testkit::{TestNode, config};
use ottla_types::ErrorCode;

const BROKER: i8 = 4;
const BROKER_LOGGER: i8 = 8;
const SET: i8 = 0;
const DELETE: i8 = 1;
const APPEND: i8 = 2;
const SUBTRACT: i8 = 3;

type Change = (i8, &'static str, Option<&'static str>);
type Outcome = (ErrorCode, Option<String>);

fn node() -> TestNode {
    let disk = Arc::new(MemoryFileSystem::new());
    TestNode::start(disk, config(&[])).expect("a start")
}

fn resource(kind: i8, name: &'static str, changes: &[Change]) -> AlterConfigsResource<'static> {
    let config = |(operation, name, value): &Change| AlterableConfig {
        name: (*name).into(),
        config_operation: *operation,
        value: value.map(Into::into),
        ..AlterableConfig::default()
    };
    AlterConfigsResource {
        resource_type: kind,
        resource_name: name.into(),
        configs: changes.iter().map(config).collect(),
        ..AlterConfigsResource::default()
    }
}

fn alter(
    node: &mut TestNode,
    resources: Vec<AlterConfigsResource<'static>>,
    validate_only: bool,
) -> Vec<Outcome> {
    let request = IncrementalAlterConfigsRequest {
        resources,
        validate_only,
        ..IncrementalAlterConfigsRequest::default()
    };
    let response = node.ask(1, &request);
    let response = response.read(IncrementalAlterConfigsResponse::decode);
    let outcomes = response.responses.into_iter();
    let text = |message: Option<std::borrow::Cow<'_, str>>| message.map(|text| text.to_string());
    outcomes
        .map(|outcome| (outcome.error_code, text(outcome.error_message)))
        .collect()
}

fn change(node: &mut TestNode, changes: &[Change]) -> Outcome {
    let outcomes = alter(node, vec![resource(BROKER_LOGGER, "1", changes)], false);
    let [outcome] = <[Outcome; 1]>::try_from(outcomes).expect("one outcome");
    outcome
}

/// The levels of these loggers, or of all if `names` is empty.
fn levels(node: &mut TestNode, names: &[&'static str]) -> Vec<(String, String)> {
    let resource = DescribeConfigsResource {
        resource_type: BROKER_LOGGER,
        resource_name: "1".into(),
        configuration_keys: (!names.is_empty())
            .then(|| names.iter().map(|name| (*name).into()).collect()),
        ..DescribeConfigsResource::default()
    };
    let request = DescribeConfigsRequest {
        resources: vec![resource],
        include_synonyms: true,
        ..DescribeConfigsRequest::default()
    };
    let response = node.ask(4, &request);
    let response = response.read(DescribeConfigsResponse::decode);
    let result = &response.results[0];
    assert_eq!(result.error_code, ErrorCode::NONE);
    let logger = |config: &ottla_protocol::messages::describe_configs_response::DescribeConfigsResourceResult<'_>| {
        assert_eq!((config.config_source, config.config_type), (6, 0));
        assert!(!config.read_only && !config.is_sensitive && config.synonyms.is_empty());
        let value = config.value.as_deref().unwrap_or_default();
        (config.name.to_string(), value.to_owned())
    };
    result.configs.iter().map(logger).collect()
}

fn level(node: &mut TestNode, name: &'static str) -> String {
    let levels = levels(node, &[name]);
    let (_, level) = levels.into_iter().next().expect("a logger");
    level
}

/// Covers: KIP-412.
#[test]
fn new_levels_apply_immediately_and_are_inherited() {
    let mut node = node();
    let all = levels(&mut node, &[]);
    assert!(all.len() > 1 && all.iter().all(|(_, level)| level == "INFO"));
    assert!(all.iter().any(|(name, _)| name == "root"));

    let ok = (ErrorCode::NONE, None);
    assert_eq!(change(&mut node, &[(SET, "ottla_net", Some("TRACE"))]), ok);
    assert_eq!(change(&mut node, &[(SET, "root", Some("WARN"))]), ok);
    assert_eq!(level(&mut node, "ottla_net"), "TRACE");
    assert_eq!(level(&mut node, "ottla_node"), "WARN");
    assert_eq!(change(&mut node, &[(DELETE, "ottla_net", None)]), ok);
    assert_eq!(level(&mut node, "ottla_net"), "WARN");

    let validated = resource(BROKER_LOGGER, "1", &[(SET, "root", Some("DEBUG"))]);
    assert_eq!(alter(&mut node, vec![validated], true), [ok]);
    assert_eq!(level(&mut node, "root"), "WARN");
}

#[test]
fn refused_changes_change_nothing() {
    let mut node = node();
    let set = (SET, "ottla_net", Some("DEBUG"));
    let config = ErrorCode::INVALID_CONFIG;
    let request = ErrorCode::INVALID_REQUEST;
    let level_text = "Cannot set the log level of ottla to debug as it is not a supported log level. \
                      Valid log levels are DEBUG, ERROR, FATAL, INFO, TRACE, WARN";
    for (wrong, code, text) in [
        (
            (SET, "no.such", Some("INFO")),
            config,
            "Logger no.such does not exist!",
        ),
        (
            (SET, "no.such", Some("BAD")),
            config,
            "Logger no.such does not exist!",
        ),
        (
            (DELETE, "no.such", None),
            config,
            "Logger no.such does not exist!",
        ),
        ((SET, "ottla", Some("debug")), config, level_text),
        (
            (SET, "ottla", None),
            request,
            "Null value not supported for : ottla",
        ),
        (
            (APPEND, "ottla", Some("INFO")),
            request,
            "APPEND operation is not allowed for the BROKER_LOGGER resource",
        ),
        (
            (SUBTRACT, "ottla", Some("INFO")),
            request,
            "SUBTRACT operation is not allowed for the BROKER_LOGGER resource",
        ),
        (
            (DELETE, "root", None),
            request,
            "Removing the log level of the root logger is not allowed",
        ),
    ] {
        let outcome = change(&mut node, &[set, wrong]);
        assert_eq!(outcome, (code, Some(text.to_owned())), "{wrong:?}");
        assert_eq!(level(&mut node, "ottla_net"), "INFO", "{wrong:?}");
    }
}

/// The controller changes the configuration of the broker, but the broker itself changes its loggers.
#[test]
fn one_request_changes_a_broker_and_its_loggers() {
    let mut node = node();
    let resources = vec![
        resource(BROKER_LOGGER, "1", &[(SET, "ottla", Some("DEBUG"))]),
        resource(BROKER, "1", &[(SET, "log.cleaner.threads", Some("2"))]),
        resource(BROKER_LOGGER, "7", &[(SET, "ottla", Some("DEBUG"))]),
    ];
    let mut outcomes = alter(&mut node, resources, false);
    outcomes.sort_by_key(|(code, _)| code.0);
    let text = "Unexpected node id. Expected 1, but received 7".to_owned();
    let ok = (ErrorCode::NONE, None);
    let refused = (ErrorCode::INVALID_REQUEST, Some(text));
    assert_eq!(outcomes, [ok.clone(), ok, refused]);
    assert_eq!(level(&mut node, "ottla"), "DEBUG");
}
