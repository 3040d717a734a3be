//! The tools refuse doubtful properties, plans, names and offsets before they change or print anything.

use std::fs::{self, File};

use ottla_test_wait as wait;

use crate::{
    daily::produce,
    replicas::tool,
    server::{
        cluster::Cluster,
        tool::{Ran, command},
    },
};

#[track_caller]
fn assert_refused(ran: &Ran, words: &str) {
    assert!(
        ran.code == Some(1) && ran.out.is_empty() && ran.err.contains(words),
        "{words}: {ran:?}"
    );
}

fn write(cluster: &Cluster, name: &str, text: &str) {
    fs::write(cluster.directory().join(name), text).unwrap();
}

/// A cluster with the topic `t`, whose only partition has the values 0 to 3.
fn filled() -> Cluster {
    let cluster = Cluster::start(1);
    tool(&cluster, "topics create t -p 1").ok();
    produce(&cluster, "t", "0\n1\n2\n3\n").ok();
    cluster
}

fn values(cluster: &Cluster, topic: &str) -> String {
    tool(cluster, &format!("consume {topic} --until-end"))
        .ok()
        .replace('\n', "")
}

#[test]
fn doubtful_properties_are_refused_and_under_kafkas_names_only_harmful_ones() {
    let cluster = filled();
    write(&cluster, "typo", "client.id=a\nsecurity.protocl=SSL\n");
    write(&cluster, "clear", "sasl.jaas.config=Module required;\n");
    for (options, words, is_harmful) in [
        (
            "--reader-property parse.keys=true",
            "Did you mean parse.key?",
            true,
        ),
        ("--reader-property parse.key=yes", "parse.key=true or", true),
        (
            "--reader-property key.separator=:",
            "without parse.key=true",
            true,
        ),
        (
            "--command-property parse.key=true",
            "--reader-property",
            true,
        ),
        (
            "--reader-property security.protocol=SSL",
            "--command-property",
            true,
        ),
        ("--command-config typo", "typo, line 2", true),
        ("--command-config clear", "clear text", true),
        ("--reader-property ignore.error=true", "no effect", false),
        (
            "--command-property group.id=g",
            "another kind of client",
            false,
        ),
        (
            "--command-property linger.ms=1 --timeout 2",
            "contradicts --timeout",
            false,
        ),
        (
            "--command-property schema.registry.url=x",
            "--value-format",
            false,
        ),
    ] {
        assert_refused(&produce(&cluster, &format!("t {options}"), "a:b\n"), words);
        let ran = tool(
            &cluster,
            &format!("kafka-console-producer.sh --topic t {options}"),
        );
        assert_eq!(ran.code != Some(0), is_harmful, "{options}: {ran:?}");
    }
    for (line, words) in [
        (
            "consume t --last 1 --formatter-property print.keys=true",
            "Did you mean print.key?",
        ),
        (
            "consume t --last 1 --formatter-property key.separator=:",
            "print.key=true",
        ),
        (
            "consume t --last 1 --value-deserializer Other",
            "not available",
        ),
        (
            "consume t --last 1 --command-property isolation_level=read_committed",
            "isolation.level?",
        ),
        ("topics list --command-config typo", "security.protocol?"),
        (
            "rest-proxy --listen 127.0.0.1:0 --command-config typo",
            "security.protocol?",
        ),
    ] {
        assert_refused(&tool(&cluster, line), words);
    }
    write(
        &cluster,
        "shared",
        "acks=all\nfetch.wait.max.ms=5\napplication.id=a\n",
    );
    let ran = tool(&cluster, "consume t --until-end --command-config shared");
    assert_eq!((&*ran.out, &*ran.err), ("0\n1\n2\n3\n", ""));
}

#[test]
fn a_doubtful_plan_or_offset_changes_nothing() {
    let cluster = filled();
    tool(&cluster, "topics create u -p 1").ok();
    let first = r#""topic":"t","partition":0,"offset":2"#;
    for (rest, words) in [
        (r#","offset":3"#, "twice"),
        (r#","ofset":3"#, r#""ofset" is unknown"#),
        (
            r#"},{"topic":"u","partition":0,"offset":1"#,
            "u-0 ends at offset 0",
        ),
        (
            r#"},{"topic":"v","partition":0,"offset":0"#,
            "does not exist",
        ),
    ] {
        write(
            &cluster,
            "plan",
            &format!(r#"{{"partitions":[{{{first}{rest}}}]}}"#),
        );
        assert_refused(
            &tool(&cluster, "delete-records --offset-json-file plan"),
            words,
        );
        if words == "twice" {
            let ran = tool(&cluster, "kafka-delete-records.sh --offset-json-file plan");
            assert_refused(&ran, words);
        }
    }
    assert_eq!(values(&cluster, "t"), "0123");

    let reset = |options: &str| tool(&cluster, &format!("groups reset g {options} --execute"));
    assert_refused(&reset("--topic t --to-offset 1"), "--new-group");
    reset("--topic t --to-offset 1 --new-group").ok();
    write(&cluster, "twice", "t,0,2\nt,0,3\n");
    write(&cluster, "beyond", "t;0;5\n");
    for (options, words) in [
        ("--topic t --to-offset 5", "ends at offset 4"),
        ("--topic t --shift-by 4", "ends at offset 4"),
        ("--from-file beyond", "ends at offset 4"),
        ("--from-file twice", "twice, line 2"),
        ("--from-file beyond --topic u", "not among the topics"),
    ] {
        assert_refused(&reset(options), words);
    }
    for (line, words) in [
        (
            "share-groups reset s --topic t --to-earliest --execute",
            "--new-group",
        ),
        (
            "share-groups reset s --topic t --to-offset 5 --new-group --execute",
            "ends at",
        ),
        (
            "streams-application-reset --application-id g --input-topics t --to-offset 5",
            "ends at",
        ),
        (
            "streams-application-reset --application-id g --input-topics t,v",
            "does not exist",
        ),
        (
            "streams-application-reset --application-id h --input-topics t",
            "--new-group",
        ),
        ("consume t --offset 5", "beyond the end"),
        ("consume t --partition 0 --offset 5", "beyond the end"),
        ("search t --text 1 --offset 5", "beyond the end"),
    ] {
        assert_refused(&tool(&cluster, line), words);
    }
    let saved = tool(
        &cluster,
        "groups reset g --topic t --to-current --dry-run --export",
    );
    assert_eq!(saved.ok().trim(), "t,0,1");
    let line = "kafka-consumer-groups.sh --reset-offsets --group h --topic t --to-offset 5 --execute --export";
    assert_eq!(tool(&cluster, line).ok().trim(), "t,0,4");
}

#[test]
fn a_producing_tool_creates_its_topic_only_on_request() {
    let cluster = Cluster::start(1);
    let tools = [
        "produce",
        "producer-perf-test --num-records 1 --record-size 1 --throughput -1",
        "verifiable-producer --max-messages 1",
        "e2e-latency --num-records 1 --producer-acks 1 --record-size 1",
    ];
    let run = |index: usize, option: &str| {
        let line = format!(
            "{} --topic t{index} --bootstrap-server {{B}} {option}",
            tools[index]
        );
        cluster.run_with_input(&line, "a\n")
    };
    let topics = || tool(&cluster, "topics list --exclude-internal").ok();
    for index in 0..tools.len() {
        assert_refused(&run(index, ""), "--create-topic");
    }
    assert_refused(
        &run(0, "--create-topic --timestamp 8d"),
        "a new topic would delete",
    );
    assert_eq!(topics().trim(), "");
    for index in 0..tools.len() {
        run(index, "--create-topic").ok();
    }
    run(0, "--create-topic").ok();
    assert_eq!(values(&cluster, "t0"), "aa");
    let line = "kafka-console-producer.sh --bootstrap-server {B} --topic t4";
    cluster.run_with_input(line, "a\n").ok();
    assert_eq!(topics(), "t0\nt1\nt2\nt3\nt4\n");
}

#[test]
fn records_that_would_expire_at_once_are_not_loaded() {
    let cluster = Cluster::start(1);
    let lines =
        "{\"key\":\"a\",\"value\":\"new\"}\n{\"key\":\"b\",\"value\":\"old\",\"timestamp\":1000}\n";
    write(&cluster, "records", lines);
    let load = |topic: &str| {
        let line = format!("produce {topic} --input json --bootstrap-server {{B}}");
        let file = File::open(cluster.directory().join("records")).unwrap();
        command(cluster.bootstrap(), &line)
            .stdin(file)
            .output()
            .unwrap()
    };
    tool(&cluster, "topics create t -p 1").ok();
    let err = String::from_utf8(load("t").stderr).unwrap();
    assert!(err.contains("Line 2 has the time 1970"), "{err}");
    assert_refused(
        &produce(&cluster, "t --timestamp 8d", "a\n"),
        "retention.ms=604800000",
    );
    assert_eq!(values(&cluster, "t"), "");
    assert_refused(
        &produce(&cluster, "t --input json", lines),
        "again from line 2",
    );
    assert_eq!(values(&cluster, "t"), "new");
    let keeping = [
        "retention.ms=-1",
        "cleanup.policy=compact",
        "message.timestamp.type=LogAppendTime",
    ];
    for (index, setting) in keeping.iter().enumerate() {
        tool(
            &cluster,
            &format!("topics create k{index} -p 1 --config {setting}"),
        )
        .ok();
        assert!(load(&format!("k{index}")).status.success(), "{setting}");
        assert_eq!(values(&cluster, &format!("k{index}")), "newold");
    }
}

#[test]
fn a_user_who_may_not_see_everything_gets_no_partial_result() {
    let settings = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nallow.everyone.if.no.acl.found=true";
    let cluster = Cluster::up_with("--nodes 1", settings);
    for line in [
        "topics create t u",
        "groups reset g -t t -t u --to-earliest --new-group --execute",
        "acls --add --allow-principal User:ANONYMOUS --operation Read --operation Write --topic t",
        "acls --add --allow-principal User:other --operation Read --topic u",
    ] {
        tool(&cluster, line).ok();
    }
    wait::until("the ACLs hide the topic", || {
        tool(&cluster, "topics list --exclude-internal").ok() == "t\n"
    });
    for options in ["g --all-topics --to-latest", "h --from-group g"] {
        let ran = tool(&cluster, &format!("groups reset {options} --execute"));
        assert_refused(&ran, "may not describe");
    }
    assert_refused(
        &produce(&cluster, "t --timestamp 8d", "a\n"),
        "DescribeConfigs",
    );
    produce(&cluster, "t --timestamp 2h", "b\n").ok();
    assert_eq!(values(&cluster, "t"), "b");
}
