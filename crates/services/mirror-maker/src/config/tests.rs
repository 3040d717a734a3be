mod mistakes;

use std::time::Duration;

use ottla_client::{AutoOffsetReset, Compression, Connector, Isolation};

use ottla_config::patterns::Patterns;

use super::*;

const BASE: &str =
    "clusters = A, B\nA.bootstrap.servers = a:1\nB.bootstrap.servers = b:2\nA->B.enabled = true\n";
const IDENTITY: &str =
    "replication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy";

/// [`BASE`] and then `lines`. A line of `BASE` whose key `lines` also has is left empty.
fn file(lines: &str) -> String {
    let own = Properties::decode(lines.as_bytes()).unwrap();
    let is_replaced = |line: &str| own.get(line.split(' ').next().unwrap()).is_some();
    let base = BASE
        .lines()
        .map(|line| if is_replaced(line) { "" } else { line });
    Vec::from_iter(base.chain([lines])).join("\n")
}

fn config(lines: &str) -> MirrorConfig {
    MirrorConfig::parse(file(lines)).unwrap()
}

/// The flow `A->B` of a file that has no warnings.
#[track_caller]
fn flow(lines: &str) -> Flow {
    let config = config(lines);
    assert_eq!(config.warnings(), [""; 0]);
    config.flows[0].clone()
}

fn problems(lines: &str) -> String {
    MirrorConfig::parse(file(lines)).unwrap_err().to_string()
}

fn names(config: &MirrorConfig) -> Vec<(String, bool)> {
    config
        .flows()
        .iter()
        .map(|it| (it.to_string(), it.enabled))
        .collect()
}

#[test]
fn defaults_are_those_of_mirror_maker_2() {
    let lines = flow("").describe().into_iter();
    let lines: Vec<_> = lines
        .map(|(label, text)| format!("{label}: {text}"))
        .collect();
    let expected = [
        "source: a:1",
        "target: b:2",
        r"topics: .* except mm2.*\.internal, .*\.replica, __.*",
        "remote topics: A.TOPIC, replication factor 2",
        "delivery: exactly once, committed records only, compression as on the source",
        "positions: mm2-offsets.A.internal on B, replication factor 3",
        "without a position: the earliest offset",
        "new topics: every 600 s",
        "topic settings: every 600 s",
        "ACLs: every 600 s",
        "offset syncs: mm2-offset-syncs.B.internal on A, replication factor 3",
        "checkpoints: A.checkpoints.internal on B, replication factor 3, every 60 s",
        "groups: .* except console-consumer-.*, connect-.*, __.*",
        "group offset sync: off",
        "heartbeats: heartbeats on B, replication factor 3, every 1 s",
    ];
    assert_eq!(lines, expected);
}

#[test]
fn every_pair_is_a_flow_unless_its_heartbeats_are_off() {
    let both = [("A->B".to_owned(), true), ("B->A".to_owned(), false)];
    assert_eq!(names(&config("")), both);
    assert_eq!(names(&config("emit.heartbeats.enabled = false")), both[..1]);
    assert_eq!(
        names(&config(
            "emit.heartbeats.enabled = false\nB->A.emit.heartbeats.enabled = true"
        )),
        both
    );
    assert!(config("enabled = true").flows[1].enabled);
    assert_eq!(
        problems("A->B.enabled = false\nemit.heartbeats.enabled = false"),
        "No source->target replication flows."
    );
}

#[test]
fn selected_clusters_need_only_their_own_key_stores() {
    let file = file(
        "A.security.protocol = SSL\nA.ssl.truststore.location = /missing\nA->B.enabled = false",
    );
    let only = |target: &str| {
        let options = ParseOptions {
            targets: vec![target.to_owned()],
            ..ParseOptions::default()
        };
        MirrorConfig::parse_with(file.as_bytes(), &options)
    };
    assert_eq!(names(&only("B").unwrap()), [("A->B".to_owned(), false)]);
    assert!(
        only("A")
            .unwrap_err()
            .to_string()
            .starts_with("the security settings of A cannot be used")
    );
    assert_eq!(
        only("C").unwrap_err().to_string(),
        "the selected cluster C is not listed in clusters. Select among A, B"
    );
}

#[test]
fn client_settings_follow_their_precedence() {
    let flow = flow(
        "A.consumer.bootstrap.servers = consumer:1
         A->B.consumer.bootstrap.servers = overridden:1
         A->B.target.admin.bootstrap.servers = admin:1
         A->B.consumer.fetch.min.bytes = 1
         A.consumer.fetch.min.bytes = 2
         A.consumer.client.rack = cluster
         A->B.source.consumer.client.rack = flow
         A->B.consumer.auto.offset.reset = latest
         B.producer.compression.type = lz4
         B.producer.linger.ms = 7
         A->B.producer.override.compression.type = zstd
         A->B.producer.override.compression.zstd.level = 9
         admin.timeout.ms = 1500
         B.offset.storage.partitions = 1
         offset.storage.partitions = 2
         B.offset.storage.min.insync.replicas = 2
         replication.factor = 5
         A->B.replication.factor = -1",
    );
    let host = |connector: &Connector| connector.config.bootstrap[0].0.clone();
    let (source, target) = (&flow.source, &flow.target);
    let connectors = [
        &source.consumer.connector,
        &source.admin,
        &target.admin,
        &flow.writer.connector,
    ];
    assert_eq!(connectors.map(host), ["consumer", "a", "admin", "b"]);
    let consumer = &source.consumer.config;
    assert_eq!((consumer.fetch_min_bytes, &*consumer.rack), (2, "flow"));
    assert_eq!(consumer.auto_offset_reset, AutoOffsetReset::Latest);
    let writer = &flow.writer.config;
    assert_eq!(
        (writer.compression, writer.compression_level),
        (Compression::Zstd, Some(9))
    );
    assert_eq!(writer.linger, Duration::from_millis(7));
    assert_eq!(target.producer.config.compression, Compression::Lz4);
    assert_eq!(target.admin.config.api_timeout, Duration::from_millis(1500));
    assert_eq!(flow.worker.positions.partitions, 2);
    assert_eq!(flow.worker.positions.settings["min.insync.replicas"], "2");
    assert_eq!(flow.topics.replication_factor, -1);
}

#[test]
fn guarantees_are_weakened_only_on_request() {
    assert_eq!(
        flow("B.exactly.once.source.support = enabled").guarantee,
        Guarantee::ExactlyOnce
    );
    assert_eq!(
        config("A.exactly.once.source.support = disabled").flows[0].guarantee,
        Guarantee::ExactlyOnce
    );
    assert_eq!(
        flow("B.exactly.once.source.support = disabled").guarantee,
        Guarantee::AtLeastOnce
    );
    let config = config("A.consumer.isolation.level = read_uncommitted");
    assert_eq!(
        config.flows[0].source.consumer.config.isolation,
        Isolation::ReadUncommitted
    );
    assert!(config.warnings[0].contains("aborted transactions are copied too"));
}

#[test]
fn policies_name_topics_and_prevent_loops() {
    let default = flow("topics = .*orders.*");
    for (topic, is_copied) in [
        ("orders", true),
        ("C.orders", true),
        ("B.orders", false),
        ("C.B.orders", false),
        ("orders.B", true),
        ("orders.replica", false),
        ("orders.checkpoints.internal", false),
        ("payments", false),
        ("heartbeats", true),
        ("C.heartbeats", true),
        ("B.heartbeats", false),
    ] {
        assert_eq!(default.copies(topic), is_copied, "{topic}");
    }

    let unfiltered = flow("topics = .*\ntopics.exclude = none");
    assert!(unfiltered.copies("orders") && !unfiltered.copies("__remote_log_metadata"));

    let identity = flow(IDENTITY);
    assert_eq!(
        ["orders", "heartbeats"].map(|it| identity.remote_topic(it)),
        ["orders", "A.heartbeats"]
    );
    assert!(identity.copies("B.orders") && !identity.copies("B.heartbeats"));

    let names = |lines| {
        let flow = flow(lines);
        [
            flow.remote_topic("t"),
            flow.offset_syncs.unwrap().topic.name,
            flow.checkpoints.unwrap().topic.name,
        ]
    };
    assert_eq!(
        names("replication.policy.separator = _\noffset-syncs.topic.location = target"),
        [
            "A_t",
            "mm2-offset-syncs_A_internal",
            "A_checkpoints_internal"
        ]
    );
    assert_eq!(
        names(
            "replication.policy.separator = _\nreplication.policy.internal.topic.separator.enabled = false"
        ),
        [
            "A_t",
            "mm2-offset-syncs.B.internal",
            "A.checkpoints.internal"
        ]
    );
    // The way to keep names that tutorials gave before the identity policy existed.
    let unprefixed =
        flow("replication.policy.separator =\nsource.cluster.alias =\ntarget.cluster.alias =");
    assert!(unprefixed.copies("orders") && unprefixed.remote_topic("orders") == "orders");
    assert_eq!(unprefixed.worker.positions.name, "mm2-offsets.A.internal");
}

#[test]
fn flows_that_keep_names_must_not_form_a_circle() {
    let both = format!("{IDENTITY}\nB->A.enabled = true\n");
    assert!(problems(&both).starts_with("the flows A->B, B->A keep topic names"));
    assert!(
        problems(&format!(
            "{both}A->B.topics = east.*\nB->A.topics = west, east-1"
        ))
        .contains("such as east-1")
    );
    assert_eq!(
        config(&format!("{both}A->B.topics = east.*\nB->A.topics = west.*"))
            .flows
            .len(),
        2
    );
}

#[test]
fn all_problems_are_listed_with_their_lines() {
    let text = problems(
        "replication.policy.class = com.example.Policy
         A->B.transforms = mask
         value.converter = org.apache.kafka.connect.json.JsonConverter
         key.converter = org.apache.kafka.connect.converters.ByteArrayConverter
         A->B.topics = *
         refresh.topics.interval.seconds = 0
         B.bootstrap.servers = b
         sync.topic.acls.enabled = no
         replication.factor = 0
         B.producer.interceptor.classes = com.example.Audit
         A->B.errors.tolerance = all",
    );
    let starts = [
        r#"line 5: replication.policy.class cannot be "com.example.Policy": Java classes"#,
        "line 6: A->B.transforms is not supported",
        "line 7: value.converter is not supported",
        r#"line 9: A->B.topics cannot be "*""#,
        r#"line 10: refresh.topics.interval.seconds cannot be "0""#,
        r#"line 11: B.bootstrap.servers cannot be "b""#,
        r#"line 12: sync.topic.acls.enabled cannot be "no": expected one of true, false"#,
        r#"line 13: replication.factor cannot be "0""#,
        "line 14: B.producer.interceptor.classes is not supported",
        "line 15: A->B.errors.tolerance is not supported",
    ];
    assert_eq!(text.lines().count(), starts.len(), "{text}");
    for (line, start) in text.lines().zip(starts) {
        assert!(line.starts_with(start), "{line}");
    }
    assert_eq!(
        problems("clusters = A, B, C"),
        "C.bootstrap.servers is missing"
    );
    let shared =
        "clusters = A, B, C\nC.bootstrap.servers = c:3\nC->B.enabled = true\nB.group.id = one";
    assert!(problems(shared).starts_with("B.group.id would be shared by A->B and C->B"));
}

#[test]
fn each_setting_without_effect_has_one_warning() {
    for (line, warning) in [
        (
            "tasks.max = 4",
            "has no effect: the running processes share all partitions",
        ),
        (
            "B.status.storage.replication.factor = 1",
            "has no effect: Kafka Connect's",
        ),
        (
            "producer.compression.type = zstd",
            "has no effect, as in MirrorMaker 2: compression.type is read with the prefix TARGET.producer.",
        ),
        (
            "B.replication.factor = 1",
            "has no effect, as in MirrorMaker 2: replication.factor is read with the prefix SOURCE->TARGET.",
        ),
        (
            "C.bootstrap.servers = c:3",
            "has no effect: its cluster is not listed in clusters",
        ),
        (
            "B->A.topics = orders",
            "has no effect: B->A.enabled is not true",
        ),
        (
            "B.producer.acks = 1",
            "has no effect: records are always written with acks=all",
        ),
        ("topics.blacklist = x", "is read as topics.exclude"),
        (
            "A.consumer.group.id = g",
            "has no effect: the source is read without",
        ),
        (
            "A->B.producer.max.request.size = 9",
            "does not apply to the copied records, as in MirrorMaker 2. Use the prefix A->B.producer.override.",
        ),
        (
            "A.producer.compression.type = lz4",
            "does not apply to the copied records",
        ),
        (
            "B.consumer.auto.offset.reset = latest",
            "does not apply to the copied records",
        ),
        (
            "A.exactly.once.source.support = disabled",
            "does not apply to the copied records",
        ),
        ("colour = blue", "is unknown, and has no effect"),
    ] {
        let key = line.split(' ').next().unwrap();
        let warnings = config(line).warnings;
        assert!(
            matches!(&warnings[..], [only] if only.starts_with(&format!("line 5: {key} {warning}"))),
            "{warnings:?}"
        );
    }
}

#[test]
fn syntax_of_other_formats_is_explained() {
    assert!(problems("A->B.enabled = true # on").ends_with("A comment needs a line of its own"));
    assert!(
        problems("replication.policy.separator = \"\"").ends_with("Write the value without quotes")
    );
    let connector = MirrorConfig::parse("source.cluster.bootstrap.servers = a:1").unwrap_err();
    assert!(
        connector
            .to_string()
            .contains("configuration of a connector"),
        "{connector}"
    );
}

#[test]
fn provided_values_are_used_but_never_shown() {
    let parse = |lines: &str| {
        let providers = "config.providers = env
            config.providers.env.class = org.apache.kafka.common.config.provider.EnvVarConfigProvider";
        let options = ParseOptions {
            environment: vec![("SECRET".into(), "hunter2".into())],
            ..ParseOptions::default()
        };
        MirrorConfig::parse_with(format!("{BASE}{providers}\n{lines}").as_bytes(), &options)
    };
    let login = r#"security.protocol = SASL_PLAINTEXT
        sasl.mechanism = PLAIN
        sasl.jaas.config = org.apache.kafka.common.security.plain.PlainLoginModule required username="u" password="${env:SECRET}";"#;
    let config = parse(login).unwrap();
    assert!(config.warnings.is_empty() && !format!("{config:?}").contains("hunter2"));
    assert!(parse("topics = ${env:SECRET}").unwrap().flows[0].copies("hunter2"));
    let error = parse("offset.lag.max = ${env:SECRET}")
        .unwrap_err()
        .to_string();
    assert!(
        error.contains("${env:SECRET}") && !error.contains("hunter2"),
        "{error}"
    );
}

#[test]
fn patterns_match_as_in_java() {
    for (list, matching, others) in [
        ("", "", "a"),
        ("a, b.*", "a b bc", "ab ca"),
        ("x(a,b)", "xa xb", "xa,b"),
        (r"\Qa.b\E\d+, \p{Upper}\w", "a.b12 A_", "axb1 a.b\u{661} a_"),
        ("(?i)a, b", "A B", "c"),
        ("[a-c&&[^b]][(|+]", "a( c| a+", "b("),
        ("^(?!internal|_).*, _keep", "orders _keep", "internal-1 _x"),
        ("(?=.*a)(?!.*b$).+", "a ba", "ab c"),
        (r".*(?<!\.dlq)$", "orders dlq", "orders.dlq"),
        (r"app\.(?!dlq).*", "app.a app.x.dlq", "app.dlq1 other"),
        (r"app\.[\w-.]+", "app.a-b.c", "app.a+b"),
        ("^((?!tmp).)*$", "orders", "a-tmp-b"),
    ] {
        let patterns = Patterns::parse(list).unwrap();
        assert!(
            matching.split_whitespace().all(|it| patterns.matches(it)),
            "{list}"
        );
        assert!(
            !others.split_whitespace().any(|it| patterns.matches(it)),
            "{list}"
        );
    }
    for list in [
        "a*(?!b)c",
        "a*+b",
        r"(a)\1",
        "a)(b",
        "a{1,3}",
        "[[:alpha:]]",
        "(?>a)",
        "(?i)(?!a).*",
        "(?!",
        "\\",
    ] {
        assert!(Patterns::parse(list).is_err(), "{list}");
    }
}
