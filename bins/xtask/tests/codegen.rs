//! Checks that the generated code is up to date, and that the schemas match those of Apache Kafka.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::{fs, path::Path};

use serde_json::Value;
use xtask::{
    codegen, matrix,
    schema::{self, Field, Message, Type, Versions},
};

fn root() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../.."))
}

#[test]
fn generated_code_is_fresh() {
    let files = codegen::generate(root()).unwrap();
    let directory = root().join("crates/protocol/src/generated");
    for (name, text) in &files {
        let committed = fs::read_to_string(directory.join(name)).unwrap_or_default();
        assert!(
            committed == *text,
            "{name} is stale: run `cargo xtask codegen`"
        );
    }
    assert_eq!(
        fs::read_dir(&directory).unwrap().count(),
        files.len(),
        "there are files without a schema"
    );
}

#[test]
fn the_table_of_apis_is_fresh() {
    let committed = fs::read_to_string(matrix::path(root())).unwrap_or_default();
    assert!(
        committed == matrix::generate(root()).unwrap(),
        "docs/reference/protocol-matrix.md is stale: run `cargo xtask codegen`"
    );
}

#[test]
fn a_field_without_a_description_is_refused() {
    let text = "data Example versions 0 flexible none\nsize: int32 0+";
    assert_eq!(
        schema::parse(text).unwrap_err().to_string(),
        "line 2 needs a description of its field after ` // `: size: int32 0+"
    );
    assert!(schema::parse(&format!("{text} // in bytes")).is_ok());
}

#[test]
fn the_documentation_of_a_field_has_its_versions_and_its_default() {
    let files = codegen::generate(root()).unwrap();
    for (file, facts, field) in [
        ("fetch_request.rs", "Versions 4 to 18", "min_bytes"),
        (
            "fetch_request.rs",
            "Versions 4 to 18. Default: `2147483647`",
            "max_bytes",
        ),
        (
            "fetch_request.rs",
            "Versions 12 to 18, nullable, tagged. Other versions leave it out. Default: `None`",
            "cluster_id",
        ),
        (
            "metadata_request.rs",
            "Versions 0 to 13, nullable in versions 1 to 13. Default: empty, not `None`",
            "topics",
        ),
        // Its schema says `0+`, but the struct that holds it is newer.
        (
            "fetch_response.rs",
            "Versions 12 to 18. Default: `-1`",
            "end_offset",
        ),
    ] {
        let expected = format!("    /// {facts}.\n    pub {field}:");
        assert!(files[file].contains(&expected), "{file} lacks {expected}");
    }
}

#[test]
fn each_field_that_looks_like_a_topic_name_is_marked() {
    let mut unmarked = Vec::new();
    for file in fs::read_dir(root().join("crates/protocol/schema/api")).unwrap() {
        let message = schema::parse(&fs::read_to_string(file.unwrap().path()).unwrap()).unwrap();
        if matches!(message.kind.as_str(), "request" | "response") {
            unmarked.extend(unmarked_topic_names(&message));
        }
    }
    assert!(
        unmarked.is_empty(),
        "these need `entity topicName` or `entity resourceName`: {unmarked:?}"
    );
}

#[test]
fn an_unmarked_topic_name_is_found() {
    let text = "request ARequest 0 versions 0 flexible none
sinkTopic: string 0+ // where it writes
resourceName: string 0+ // the resource
topics: []Entry 0+ // the entries
  name: string 0+ // the entry
  origin: []string 0+ // names of the topics that it reads
  owner: string 0+ // the user
  topic: string 0+ entity topicName // the topic";
    assert_eq!(
        unmarked_topic_names(&schema::parse(text).unwrap()),
        [
            "ARequest.sinkTopic",
            "ARequest.resourceName",
            "Entry.name",
            "Entry.origin"
        ]
    );
}

/// The text fields that the visitor of topic names skips, although their name, struct or description suggests a topic.
fn unmarked_topic_names(message: &Message) -> Vec<String> {
    let mut found = Vec::new();
    for item in &message.structs {
        let mut all_fields = message.structs.iter().flat_map(|it| &it.fields);
        let is_listed_as_topic = all_fields.any(|it| {
            schema::struct_name(&it.kind) == Some(&item.name)
                && it.name.to_lowercase().ends_with("topics")
        });
        let is_topic =
            is_listed_as_topic || (item.name.contains("Topic") && !item.name.contains("Config"));
        for field in &item.fields {
            let name = field.name.to_lowercase();
            let is_suspect = name.contains("topic")
                || name.starts_with("resourcename")
                || (name == "name" && is_topic)
                || ["name of the topic", "names of the topics"]
                    .iter()
                    .any(|it| field.doc.starts_with(it));
            let is_text = type_name(&field.kind).ends_with("string") && !name.ends_with("regex");
            let is_marked = matches!(field.entity.as_deref(), Some("topicName" | "resourceName"));
            if is_suspect && is_text && !is_marked {
                found.push(format!("{}.{}", item.name, field.name));
            }
        }
    }
    found
}

#[test]
#[ignore = "needs Apache Kafka's schemas, which `interop/reference.py schemas` downloads"]
fn schemas_agree_with_the_reference_field_by_field() {
    let families = fs::read_dir(root().join("target/kafka-schemas/4.4"));
    let mut compared = 0;
    for folder in families.expect("`interop/reference.py schemas` creates this folder") {
        let folder = folder.unwrap().path();
        let ours = folder.file_name().unwrap().display();
        for file in fs::read_dir(&folder).unwrap() {
            let path = file.unwrap().path();
            let expected: Value =
                serde_json::from_str(&fs::read_to_string(&path).unwrap()).unwrap();
            let name = expected["name"].as_str().unwrap();
            if name == "AbortedTxn" {
                continue; // An entry of a transaction index, which `ottla-storage` reads itself.
            }
            let own = root().join(format!("crates/protocol/schema/{ours}/{name}.schema"));
            assert!(own.exists(), "{name} has no schema");
            let message = schema::parse(&fs::read_to_string(own).unwrap()).unwrap();
            compare(&message, &expected);
            compared += 1;
        }
    }
    assert!(compared > 200, "only {compared} schemas compared");
}

fn compare(message: &Message, expected: &Value) {
    let name = &message.name;
    assert_eq!(expected["name"], name.as_str());
    assert_eq!(expected["type"], message.kind.as_str(), "{name}");
    assert_eq!(
        expected["apiKey"].as_i64(),
        message.key.map(i64::from),
        "{name}"
    );
    assert_eq!(
        versions(&expected["validVersions"]),
        message.versions,
        "{name}"
    );
    assert_eq!(
        versions(&expected["flexibleVersions"]),
        message.flexible,
        "{name}"
    );
    let unstable = expected["latestVersionUnstable"].as_bool().unwrap_or(false);
    assert_eq!(unstable, message.unstable, "{name}");
    compare_fields(message, name, &expected["fields"]);
    for shared in expected["commonStructs"].as_array().into_iter().flatten() {
        compare_fields(message, shared["name"].as_str().unwrap(), &shared["fields"]);
    }
}

fn compare_fields(message: &Message, structure: &str, expected: &Value) {
    let own = message
        .structs
        .iter()
        .find(|item| item.name == structure)
        .unwrap();
    // The schema of a removed API has no list of fields.
    let expected = expected.as_array().map_or(&[][..], Vec::as_slice);
    assert_eq!(
        own.fields.len(),
        expected.len(),
        "{} {structure}",
        message.name
    );
    for (field, expected) in own.fields.iter().zip(expected) {
        compare_field(message, field, expected);
        if let (Some(kind), true) = (
            schema::struct_name(&field.kind),
            expected["fields"].is_array(),
        ) {
            compare_fields(message, kind, &expected["fields"]);
        }
    }
}

fn compare_field(message: &Message, field: &Field, expected: &Value) {
    let at = format!("{}.{}", message.name, field.name);
    let mut name = expected["name"].as_str().unwrap().to_owned();
    name[..1].make_ascii_lowercase();
    assert_eq!(name, field.name, "{at}");
    assert_eq!(expected["type"], type_name(&field.kind), "{at}");
    assert_eq!(
        versions(&expected["nullableVersions"]),
        field.nullable,
        "{at}"
    );
    assert_eq!(is_set(&expected["ignorable"]), field.ignorable, "{at}");
    if expected["entityType"] == "topicName" {
        assert_eq!(field.entity.as_deref(), Some("topicName"), "{at}");
    }
    assert_eq!(
        expected["tag"].as_u64(),
        field.tag.map(|(tag, _)| tag.into()),
        "{at}"
    );
    let tagged = field.tag.map_or(Versions::NONE, |(_, versions)| versions);
    assert_eq!(versions(&expected["taggedVersions"]), tagged, "{at}");
    let default = match &expected["default"] {
        Value::Null => None,
        Value::String(text) => Some(text.clone()),
        other => Some(other.to_string()),
    };
    let lower = |text: &Option<String>| text.as_ref().map(|text| text.to_lowercase());
    assert_eq!(lower(&default), lower(&field.default), "{at}");
    if expected["versions"].is_string() {
        assert_eq!(versions(&expected["versions"]), field.versions, "{at}");
    }
}

/// Whether a flag is set. One schema of Apache Kafka has it as a string.
fn is_set(flag: &Value) -> bool {
    flag.as_bool().unwrap_or_else(|| flag == "true")
}

fn type_name(kind: &Type) -> String {
    match kind {
        Type::Primitive(name) | Type::Struct(name) => name.clone(),
        Type::String => "string".to_owned(),
        Type::Bytes => "bytes".to_owned(),
        Type::Records => "records".to_owned(),
        Type::Array(item) => format!("[]{}", type_name(item)),
    }
}

fn versions(text: &Value) -> Versions {
    text.as_str()
        .map_or(Versions::NONE, |text| Versions::parse(text).unwrap())
}
