use super::{read::MAX_DEPTH, *};

const EXAMPLE: &str = r#"
owns: [shop.]
brokers:
  config: {log.retention.ms: 14d}
topics:
  shop.orders:
    partitions: 12
    replicas: 3
    config: {retention.ms: 30d, cleanup.policy: "compact, delete", min.cleanable.dirty.ratio: 0.10}
  shop.events:
groups:
  shop.workers:
    config: {ottla.share.ordering: key}
users:
  checkout:
    password: {env: CHECKOUT_PASSWORD}
    mechanisms: [SCRAM-SHA-256]
    produce: [shop.orders]
    consume: {topics: ["shop.*"], groups: [shop.checkout]}
    transactions: ["checkout-*"]
    quotas: {producer_byte_rate: 10MiB}
acls:
  - {principal: "User:ops", resource: cluster, operations: [Describe, DescribeConfigs]}
  - {principal: "User:*", resource: topic, name: shop., pattern: prefixed, operations: [Delete], permission: deny, host: 10.0.0.1}
quotas:
  - {user: <default>, client-id: batch, limits: {request_percentage: 12.5}}
"#;

fn read(text: &str) -> Result<ClusterFile, String> {
    let mut file = ClusterFile::default();
    file.read("dir/a.yaml", text).map_err(|it| it.to_string())?;
    Ok(file)
}

fn state(mut file: ClusterFile) -> String {
    file.places.clear();
    format!("{file:?}")
}

#[test]
fn a_written_file_describes_the_same_state() {
    let file = read(EXAMPLE).unwrap();
    let orders = &file.topics.as_ref().unwrap()["shop.orders"];
    assert_eq!(orders.config["retention.ms"], "2592000000");
    assert_eq!(orders.config["cleanup.policy"], "compact,delete");
    assert_eq!(file.acls.as_ref().unwrap().len(), 11);
    let text = file.to_yaml().unwrap();
    assert!(
        text.contains("retention.ms: 30d") && text.contains("producer_byte_rate: 10MiB"),
        "{text}"
    );
    assert_eq!(state(read(&text).unwrap()), state(file));
}

#[test]
fn values_and_names_keep_their_text() {
    for text in [
        "no",
        "010",
        "1e3",
        "0x1F",
        "1_000",
        "true",
        "12:30",
        "2027-01-01",
        "1.50",
        "y",
        ".inf",
    ] {
        let yaml = format!(
            "groups:\n  {text}:\n    config:\n      errors.deadletterqueue.topic.name: {text}\n"
        );
        let file = read(&yaml).unwrap();
        for file in [read(&file.to_yaml().unwrap()).unwrap(), file] {
            assert_eq!(
                file.groups.unwrap()[text]["errors.deadletterqueue.topic.name"],
                text
            );
        }
    }
}

#[test]
fn odd_names_survive_an_export() {
    for name in [
        "null",
        "~",
        "<<",
        "*",
        "a: b",
        " a",
        "a\nb",
        "#",
        "- x",
        "\u{85}",
        "é\u{0}",
        "'\"",
        &"long ".repeat(400),
    ] {
        let file = ClusterFile {
            groups: Some(BTreeMap::from([(
                name.to_owned(),
                Settings::from([("k".to_owned(), name.to_owned())]),
            )])),
            ..ClusterFile::default()
        };
        let text = file.to_yaml().unwrap();
        assert_eq!(read(&text).map(|it| it.groups), Ok(file.groups), "{text}");
    }
}

#[test]
fn a_mistake_names_its_line() {
    for (text, line, reason) in [
        ("topic: {}", 1, "topic"),
        ("topics:\n  a:\n    partition: 1", 3, "partition"),
        ("topics:\n  a:\n  b:\n  a:", 4, "a"),
        (
            "topics:\n  a:\n    config:\n      segment.ms: 1\n      segment.ms: 2",
            5,
            "segment.ms",
        ),
        ("topics:\n  a:\n    partitions: 1e3", 3, "not a valid count"),
        ("topics:\n  a:\n    replicas: 0", 3, "not a valid count"),
        (
            "topics:\n  a:\n    config:\n      retention.ms: 6m",
            4,
            "The units are",
        ),
        ("topics:\n  a:\n    config:\n      retention.ms:\n", 4, ""),
        (
            "topics:\n  a:\n    config:\n      preallocate: no",
            4,
            "true or false",
        ),
        (
            "topics:\n  a:\n    config:\n      ottla.partitioner: none",
            4,
            "manages",
        ),
        ("brokers:\n  config:\n    ssl.key.password: x", 3, "secret"),
        ("users:\n  a:\n    password: {env: $A}", 3, "without a $"),
        ("users:\n  a:\n    password: !Ref A", 3, ""),
        (
            "users:\n  a:\n    quotas: {producer_byte_rate: fast}",
            3,
            "10MiB",
        ),
        (
            "users:\n  a:\n    quotas: {}\nquotas:\n  - {user: a, limits: {}}",
            5,
            "line 2",
        ),
        (
            "acls:\n  - {principal: 'User:a', resource: topic, name: a, operations: [Raed]}",
            2,
            "Read",
        ),
        (
            "acls:\n  - principal: User:a\n    resource: cluster\n    operations: [All]\n    host:\n",
            5,
            "",
        ),
        ("owns: ['a*b']", 1, "one prefix"),
    ] {
        let error = read(text).unwrap_err();
        assert!(error.starts_with("dir/a.yaml"), "{error}");
        assert!(
            error.contains(&format!("line {line}")) && error.contains(reason),
            "{text}: {error}"
        );
    }
}

#[test]
fn a_password_in_the_file_is_refused_without_being_shown() {
    for password in [
        "hunter2",
        "[hunter2]",
        "{hunter2}",
        "{value: hunter2}",
        "\"hunter2",
        "*hunter2",
        "!hunter2",
    ] {
        let error = read(&format!("users:\n  a:\n    password: {password}\n")).unwrap_err();
        assert!(
            error.contains("line") && !error.contains("hunter2"),
            "{error}"
        );
    }
}

#[test]
fn a_file_without_content_or_beyond_the_limits_is_refused() {
    let aliases = (1..10).map(|it| {
        format!(
            "  t{it}: &a{it} {{<<: [{}]}}\n",
            vec![format!("*a{}", it - 1); 9].join(",")
        )
    });
    let bomb = format!(
        "topics:\n  t0: &a0 {{partitions: 1}}\n{}",
        String::from_iter(aliases)
    );
    let deep = format!(
        "topics: {}{}",
        "{<<: ".repeat(MAX_DEPTH),
        "}".repeat(MAX_DEPTH)
    );
    for text in [
        "",
        "# nothing\n",
        "---\n",
        "topics:\n",
        "topics: {}\n---\nusers: {}",
        &bomb,
        &deep,
        &" ".repeat(MAX_BYTES + 1),
    ] {
        assert!(read(text).is_err(), "{text:.40}");
    }
}

#[test]
fn files_are_merged_unless_they_describe_the_same_subject() {
    let mut file = read("owns: [a.]\nusers: {a: {password: {file: a.txt}}}").unwrap();
    file.read("b.yaml", "owns: [b.*]\ntopics: {b.x: {}}")
        .unwrap();
    assert!(file.owns.covers("a.x") && file.owns.covers("b.x") && !file.owns.covers("c"));
    let password = file.users.as_ref().unwrap()["a"].password.clone();
    assert_eq!(password, Some(Password::File("dir/a.txt".into())));
    let error = file
        .read("c.yaml", "topics:\n  b.x:")
        .unwrap_err()
        .to_string();
    assert_eq!(
        error,
        "c.yaml, line 2: This repeats the entry for the topic b.x in b.yaml, line 2."
    );
}

#[test]
fn a_prefix_covers_only_rights_that_lie_within_it() {
    let owns = read("owns: [shop.]").unwrap().owns;
    for (pattern, is_covered) in [
        ("shop.a", true),
        ("shop.*", true),
        ("shop*", false),
        ("*", false),
        ("shop", false),
    ] {
        let acls = rights::Role::Produce.acls("User:a", pattern);
        assert_eq!(owns.covers_acl(&acls[0]), is_covered, "{pattern}");
    }
}

#[test]
fn the_schema_accepts_the_example_and_its_export_but_no_unknown_key() {
    let schema = jsonschema::validator_for(&serde_json::from_str(SCHEMA).unwrap()).unwrap();
    let is_valid = |text: &str| schema.is_valid(&serde_saphyr::from_str(text).unwrap());
    assert!(is_valid(EXAMPLE) && is_valid(&read(EXAMPLE).unwrap().to_yaml().unwrap()));
    for key in [
        "owns",
        "partitions",
        "config",
        "env",
        "mechanisms",
        "groups",
        "host",
        "limits",
        "client-id",
    ] {
        let misspelt = EXAMPLE.replace(&format!("{key}:"), &format!("{key}x:"));
        assert!(!is_valid(&misspelt) && read(&misspelt).is_err(), "{key}");
    }
}
