//! `for_each_topic_name` and `retain_topics`.

use std::{borrow::Cow, collections::BTreeSet, fs};

use ottla_protocol::{
    AnyRequest, AnyResponse, ApiKey, Request as _, Response as _,
    json::to_json,
    messages::{
        self as m, create_acls_request::AclCreation, delete_acls_request::DeleteAclsFilter,
        describe_configs_request::DescribeConfigsResource,
        describe_topic_partitions_response::Cursor, metadata_response::MetadataResponseTopic,
    },
};
use serde_json::Value;

use crate::{
    any::{request_frame, response_frame},
    golden::{self, Line},
};

fn add_prefix(name: &mut Cow<'_, str>) {
    name.to_mut().insert_str(0, "p.");
}

/// The body of a request or response after `add_prefix`; `None` for other messages.
fn with_prefix(line: &Line) -> Option<Vec<u8>> {
    let api_of = |kind| {
        let name = line.message.strip_suffix(kind)?;
        ApiKey::ALL.iter().find(|it| it.name() == name).copied()
    };
    let (received, sent) = if let Some(api) = api_of("Request") {
        let frame = request_frame(api, line.version, &line.bytes);
        let (header, mut request) = AnyRequest::decode_shared(&frame).unwrap();
        request.for_each_topic_name(add_prefix);
        (frame, request.encode(&header).unwrap())
    } else {
        let api = api_of("Response")?;
        let frame = response_frame(api, line.version, &line.bytes);
        let (header, mut response) = AnyResponse::decode_shared(api, line.version, &frame).unwrap();
        response.for_each_topic_name(add_prefix);
        (frame, response.encode(line.version, &header).unwrap())
    };
    let prefix_and_header = 4 + received.len() - line.bytes.len();
    Some(sent.to_vec().unwrap().split_off(prefix_and_header))
}

/// The JSON form of a message's struct, with the prefix in each field that the text of the schema marks as a topic name.
/// `fields` are the lines of the struct's fields and all that follow.
fn prefix_json(schema: &[&str], fields: &[&str], value: &mut Value) {
    let depth = |line: &str| line.len() - line.trim_start().len();
    let is_topic = ["resourceType", "resourceTypeFilter"]
        .iter()
        .any(|it| value[it] == 2);
    let own = fields
        .iter()
        .take_while(|it| depth(it) >= depth(fields[0]) && !it.starts_with("struct "));
    for (index, line) in own
        .enumerate()
        .filter(|(_, it)| depth(it) == depth(fields[0]))
    {
        let (name, rest) = line.trim().split_once(": ").unwrap();
        let kind = rest.split(' ').next().unwrap().trim_start_matches("[]");
        let is_name =
            rest.contains("entity topicName") || (is_topic && rest.contains("entity resourceName"));
        let shared = schema
            .iter()
            .position(|it| it.starts_with(&format!("struct {kind} ")));
        let inner = shared.map_or(&fields[index + 1..], |at| &schema[at + 1..]);
        let elements = match value.get_mut(name) {
            Some(Value::Array(elements)) => elements.iter_mut().collect(),
            other => Vec::from_iter(other),
        };
        for element in elements {
            match element {
                Value::String(text) if is_name && !text.is_empty() => text.insert_str(0, "p."),
                Value::Object(_) => prefix_json(schema, inner, element),
                _ => {}
            }
        }
    }
}

#[test]
fn exactly_the_marked_fields_of_apache_kafkas_messages_are_visited() {
    let mut changed = BTreeSet::new();
    for line in golden::lines(golden::API) {
        let Some(renamed) = with_prefix(&line) else {
            continue;
        };
        let path = format!(
            "{}/schema/api/{}.schema",
            env!("CARGO_MANIFEST_DIR"),
            line.message
        );
        let text = fs::read_to_string(path).unwrap();
        let schema = Vec::from_iter(text.lines().skip(2).filter(|it| !it.is_empty()));
        let mut expected = to_json(&line.message, line.version, &line.bytes).unwrap();
        prefix_json(&schema, &schema, &mut expected);
        let found = to_json(&line.message, line.version, &renamed).unwrap();
        assert_eq!(found, expected, "{} v{}", line.message, line.version);
        if renamed != line.bytes {
            changed.insert(line.message);
        }
    }
    assert!(changed.len() > 65, "only {changed:?} had topic names");
}

#[test]
fn only_the_config_resources_that_are_topics_are_visited() {
    let resources = [2, 4, 32].map(|resource_type| DescribeConfigsResource {
        resource_type,
        resource_name: "1".into(),
        ..Default::default()
    });
    let mut request = m::DescribeConfigsRequest {
        resources: resources.into(),
        ..Default::default()
    };
    request.for_each_topic_name(add_prefix);
    let names = request.resources.iter().map(|it| &it.resource_name);
    assert_eq!(Vec::from_iter(names), ["p.1", "1", "1"]);
}

#[test]
fn acls_of_topics_are_visited_apart_from_the_wildcard() {
    let creations = [(2, "a"), (2, "*"), (3, "a")].map(|(resource_type, name)| AclCreation {
        resource_type,
        resource_name: name.into(),
        ..Default::default()
    });
    let mut request = m::CreateAclsRequest {
        creations: creations.into(),
        ..Default::default()
    };
    request.for_each_topic_name(add_prefix);
    let names = request.creations.iter().map(|it| &it.resource_name);
    assert_eq!(Vec::from_iter(names), ["p.a", "*", "a"]);

    let filters =
        [(2, Some("a")), (2, None), (1, Some("a"))].map(|(resource_type_filter, name)| {
            DeleteAclsFilter {
                resource_type_filter,
                resource_name_filter: name.map(Into::into),
                ..Default::default()
            }
        });
    let mut request = m::DeleteAclsRequest {
        filters: filters.into(),
        ..Default::default()
    };
    request.for_each_topic_name(add_prefix);
    let names = request
        .filters
        .iter()
        .map(|it| it.resource_name_filter.as_deref());
    assert_eq!(Vec::from_iter(names), [Some("p.a"), None, Some("a")]);
}

#[test]
fn a_removed_topic_takes_its_entry_along_and_nameless_entries_stay() {
    let topics = [Some("a"), Some("b"), Some(""), None].map(|name| MetadataResponseTopic {
        name: name.map(Into::into),
        ..Default::default()
    });
    let mut response = m::MetadataResponse {
        topics: topics.into(),
        ..Default::default()
    };
    response.retain_topics(|name| name == "b");
    let names = response.topics.iter().map(|it| it.name.as_deref());
    assert_eq!(Vec::from_iter(names), [Some("b"), Some(""), None]);
}

#[test]
fn a_removed_topic_takes_its_cursor_along() {
    let cursor = Cursor {
        topic_name: "a".into(),
        ..Default::default()
    };
    let mut response = m::DescribeTopicPartitionsResponse {
        next_cursor: Some(cursor),
        ..Default::default()
    };
    response.retain_topics(|name| name == "a");
    assert!(response.next_cursor.is_some());
    response.retain_topics(|_| false);
    assert_eq!(response.next_cursor, None);
}

/// A coordinator expires the offsets of topics that no subscription of a classic group names.
#[test]
fn the_subscriptions_and_assignments_of_classic_consumers_are_visited() {
    // Version 0, one topic, and then null user data or one partition. The last byte stands for a field of a later version.
    let subscription = |topic: &[u8]| [&[0, 0, 0, 0, 0, 1], topic, &[255; 4], &[7]].concat();
    let assignment = |topic: &[u8]| {
        [
            &[0, 0, 0, 0, 0, 1],
            topic,
            &[0, 0, 0, 1, 0, 0, 0, 5],
            &[255; 4],
        ]
        .concat()
    };
    let join = |metadata: Vec<u8>| m::JoinGroupRequest {
        protocols: vec![m::join_group_request::JoinGroupRequestProtocol {
            metadata: metadata.into(),
            ..Default::default()
        }],
        ..Default::default()
    };
    let mut request = join(subscription(b"\0\x01t"));
    request.for_each_topic_name(add_prefix);
    assert_eq!(request, join(subscription(b"\0\x03p.t")));

    let mut response = m::SyncGroupResponse {
        assignment: assignment(b"\0\x01t").into(),
        ..Default::default()
    };
    response.for_each_topic_name(add_prefix);
    assert_eq!(response.assignment, assignment(b"\0\x03p.t"));

    for other in [
        &b""[..],
        br#"{"host":"registry"}"#,
        b"\0\x01\0\x0bhttp://host",
    ] {
        let mut request = join(other.to_vec());
        request.for_each_topic_name(add_prefix);
        assert_eq!(request, join(other.to_vec()));
    }
}
