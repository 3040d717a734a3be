//! `schemas`, and the tools that encode and decode records, against the registry of one node.

use std::{
    fs,
    io::{BufRead, BufReader, Write},
    net::TcpListener,
    process::Command,
    thread,
};

use serde_json::{Value, json};

use crate::{
    page::{examples, matches},
    server::{
        binary, binary_directory,
        cluster::Cluster,
        tool::{Ran, finish},
    },
};

/// A node, and the URL of its registry.
struct Registry(Cluster, String);

impl Registry {
    fn start() -> Self {
        let cluster = Cluster::start(1);
        let url = cluster.registry().to_owned();
        Self(cluster, url)
    }

    /// Runs a line of bash, with this node as the default.
    fn shell(&self, line: &str) -> Ran {
        let script = format!("set -eo pipefail; PATH=$0:$PATH; {line}");
        let mut shell = Command::new("bash");
        shell.args(["-c", &script]).arg(binary_directory());
        shell.env("KAFKA_BOOTSTRAP_SERVERS", self.0.bootstrap());
        shell.env("SCHEMA_REGISTRY_URL", &self.1);
        shell.env("XDG_CONFIG_HOME", self.0.directory());
        finish(shell.current_dir(self.0.directory()), "")
    }

    #[track_caller]
    fn fails(&self, line: &str, code: i32, text: &str) {
        let ran = self.shell(line);
        let has_text = ran.err.contains(text) || ran.out.contains(text);
        assert!(ran.code == Some(code) && has_text, "{line}: {ran:?}");
    }
}

const CONSUME: &str = "ottla console-consumer --partition 0 --from-beginning --topic";

#[test]
fn the_commands_of_the_guide_print_what_it_shows() {
    let registry = Registry::start();
    for (line, shown) in examples(include_str!("../../../../docs/guide/schemas.md")) {
        let out = registry.shell(&format!("exec 2>&1; {line}")).ok();
        assert!(matches(&shown, &out), "$ {line}\n{out}");
    }
}

#[test]
fn each_format_is_read_as_written_with_either_place_of_the_id() {
    let registry = Registry::start();
    let avro = r#"{"type":"record","name":"B","fields":[{"name":"n","type":"int"}]}"#;
    let json = r#"{"type":"object","properties":{"n":{"type":"integer"}}}"#;
    let protobuf = "syntax = \"proto3\"; message A {} message B { int32 n = 1; }";
    for (topic, schema, more) in [
        ("avro", avro, ""),
        ("json", json, ""),
        ("protobuf", protobuf, "value.schema.full.name=B"),
    ] {
        let properties = format!("value.schema={schema}\nparse.key=true\nkey.format=long\n{more}");
        fs::write(registry.0.directory().join("reader"), properties).unwrap();
        let produce = format!("ottla console-producer --topic {topic} --reader-config reader");
        let header = "--reader-property value.schema.id.serializer=HeaderSchemaIdSerializer";
        let script = format!(
            r#"ottla topics --create --topic {topic} --partitions 1
            printf '5\t{{"n":1}}' | {produce}; printf '6\t{{"n":2}}' | {produce} {header}"#
        );
        registry.shell(&script).ok();
        let unfit = format!(r#"printf '7\t{{"n":"x"}}' | {produce}"#);
        registry.fails(&unfit, 1, "The value on line 1 cannot be encoded.");

        let decode = "--formatter-property schema.registry.url=$SCHEMA_REGISTRY_URL";
        let keys = "--formatter-property print.key=true --formatter-property key.format=long";
        let read = registry.shell(&format!(
            "{CONSUME} {topic} --max-messages 2 {decode} {keys}"
        ));
        assert_eq!(read.ok(), "5\t{\"n\":1}\n6\t{\"n\":2}\n", "{topic}");
        let first = format!("{CONSUME} {topic} --max-messages 1");
        assert!(registry.shell(&first).ok().starts_with("\0\0\0\0"));
        let record = registry
            .shell(&format!("{first} --output json {decode}"))
            .json();
        assert_eq!(record["decodedValue"]["format"], topic);
        let search = format!("ottla search {topic} --value-format schema --json n=2");
        let found = registry.shell(&search).json();
        assert_eq!(found["decodedValue"]["data"], json!({"n": 2}));
        assert_eq!(found["headers"][0]["key"], "__value_schema_id");
    }
}

#[test]
fn a_bad_record_can_be_skipped_but_none_is_lost_to_a_failing_registry() {
    let registry = Registry::start();
    let script = r#"ottla topics --create --topic t --partitions 1
        echo '"int"' | ottla schemas register t-value -
        printf '61\n000000006302\n000000000102\n' | ottla console-producer --topic t --reader-property value.format=hex"#;
    registry.shell(script).ok();
    let unknown = "The registry has no schema 99.";
    registry.fails("ottla search t --decode --json a=1", 3, unknown);
    let consume = "ottla console-consumer --topic t --group g --from-beginning --skip-message-on-error --formatter-property schema.registry.url=$SCHEMA_REGISTRY_URL";
    let failed = registry.shell(&format!("{consume}/wrong --max-messages 3"));
    assert_eq!((failed.code, &*failed.out), (Some(1), "a\n"), "{failed:?}");
    let resumed = registry.shell(&format!("{consume} --max-messages 2"));
    assert!(resumed.err.contains(unknown), "{resumed:?}");
    assert_eq!(resumed.ok(), "1\n");
}

#[test]
fn an_import_keeps_ids_and_stops_at_conflicts() {
    let (source, target) = (Registry::start(), Registry::start());
    let script = r#"echo 'syntax = "proto3"; message Z {}' | ottla schemas register z -
        echo 'syntax = "proto3"; import "z.proto"; message A { Z z = 1; }' | ottla schemas register a - --reference z.proto=z
        echo '"int"' | ottla schemas register n -; echo '"long"' | ottla schemas register n -
        echo '"string"' | ottla schemas register :.other:s -
        echo '"null"' | ottla schemas register gone -; ottla schemas delete gone; ottla schemas delete gone --permanent
        ottla schemas delete n --version 1
        ottla schemas config z --compatibility none --mode readonly --set normalize=true"#;
    source.shell(script).ok();
    let import = format!("ottla schemas import --from {}", source.1);
    let export = |it: &Registry| it.shell("ottla schemas export").json();
    assert!(
        target
            .shell(&import)
            .ok()
            .contains("add 5 versions of 4 subjects")
    );
    assert_eq!(export(&target)["versions"], Value::Array(Vec::new()));
    target.shell(&format!("{import} --execute")).ok();
    assert_eq!(export(&target), export(&source));

    let register = |subject| format!(r#"echo '"{subject}"' | ottla schemas register {subject} -"#);
    source.shell(&register("float")).ok();
    for (setting, conflict) in [
        (
            "float --set alias=n",
            "float is an alias of n in the target",
        ),
        ("--mode readonly_override", "is READONLY_OVERRIDE"),
    ] {
        target
            .shell(&format!("ottla schemas config {setting}"))
            .ok();
        target.fails(&format!("{import} --execute"), 3, conflict);
    }
    target.fails("ottla schemas delete float", 1, "float is an alias of n");
    target
        .shell("ottla schemas config --mode readwrite; ottla schemas config float --reset")
        .ok();
    target.shell(&register("bytes")).ok();
    let before = export(&target);
    target.fails(&format!("{import} --execute"), 3, "another schema of bytes");
    assert_eq!(export(&target), before);
    target.fails(
        "ottla schemas delete bytes --permanent",
        1,
        "not soft-deleted",
    );

    let profile = format!(
        "ottla profile add p --bootstrap-server {} --command-property schema.registry.url={}",
        source.0.bootstrap(),
        source.1
    );
    target.shell(&profile).ok();
    let shown = target.shell("ottla schemas show float --profile p");
    assert_eq!(shown.ok(), "\"float\"\n");
}

#[test]
fn a_mistyped_subject_setting_or_member_is_refused() {
    let registry = Registry::start();
    let script = r#"echo '"int"' > int; ottla schemas register t-value int; ottla schemas export > all
        ottla schemas check other int --new-subject; sed 's/"deleted"/"delted"/' all > typo"#;
    registry.shell(script).ok();
    let before = registry.shell("ottla schemas export").json();
    for (line, text) in [
        ("schemas check t-valeu int", "Did you mean t-value?"),
        (
            "schemas config t-valeu --compatibility full",
            "Did you mean t-value?",
        ),
        ("schemas register 't-value ' int", "invisible character"),
        (
            "schemas config t-value --compatibility none --set normalise=true",
            "Did you mean normalize?",
        ),
        ("schemas import typo --execute", r#""delted" is unknown"#),
        (
            "produce u --reader-property value.schema.file=int < /dev/null",
            "--create-topic",
        ),
    ] {
        registry.fails(&format!("ottla {line}"), 1, text);
    }
    assert_eq!(registry.shell("ottla schemas export").json(), before);
    registry.shell("ottla schemas import all").ok();
}

#[test]
fn the_next_url_is_tried_after_a_server_error() {
    let registry = Registry::start();
    registry
        .shell(r#"echo '"int"' | ottla schemas register n -"#)
        .ok();
    let failing = TcpListener::bind("127.0.0.1:0").unwrap();
    let urls = format!("http://{},{}", failing.local_addr().unwrap(), registry.1);
    let served = thread::spawn(move || {
        let (mut socket, _) = failing.accept().unwrap();
        BufReader::new(&socket)
            .lines()
            .find(|it| it.as_ref().unwrap().is_empty());
        socket
            .write_all(b"HTTP/1.1 500 Error\r\nContent-Length: 0\r\n\r\n")
            .unwrap();
    });
    let shown = registry.shell(&format!(
        "ottla schemas show --id 1 --schema-registry {urls}"
    ));
    assert_eq!(shown.ok(), "\"int\"\n");
    served.join().unwrap();
}

const PAYMENT: &str = r#"// A comment.
{"type":"record","name":"P","fields":[{"name":"due","type":{"type":"int","logicalType":"date"}},
{"name":"sum","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}}]}"#;

#[test]
fn files_are_read_as_saved_and_values_keep_their_meaning() {
    let registry = Registry::start();
    let write = |name, bytes: &[u8]| fs::write(registry.0.directory().join(name), bytes).unwrap();
    let lines = "\u{feff}{\"due\":20833.0,\"sum\":123.45}\r\n \r\n\r\n";
    write("schema", PAYMENT.as_bytes());
    write("utf8", lines.as_bytes());
    write(
        "utf16",
        &Vec::from_iter(lines.encode_utf16().flat_map(u16::to_le_bytes)),
    );
    write("latin1", b"\n\"\xe9\"");
    let produce = "ottla console-producer --topic t --reader-property value.format=schema";
    let classes = "io.confluent.kafka.formatter.AvroMessage";
    let script = format!(
        "ottla topics --create --topic t --partitions 1; ottla schemas register t-value schema
        {produce} < utf8; {produce} < utf16
        {CONSUME} t --max-messages 1 --formatter {classes}Formatter > dump
        {produce} --line-reader {classes}Reader < dump; cat dump"
    );
    assert!(
        registry
            .shell(&script)
            .ok()
            .contains(r#"{"due":20833,"sum":"09"}"#)
    );
    registry.fails(&format!("{produce} < latin1"), 1, "Line 2 is neither");

    let found = registry
        .shell("ottla search t --decode --json due=2027-01-15")
        .ok();
    assert_eq!(
        found
            .matches(r#"{"due":"2027-01-15","sum":"123.45"}"#)
            .count(),
        3
    );
    registry.fails("ottla search t --text 123.45", 3, "add --decode");
    assert_eq!(
        registry
            .shell("ottla search t --text 123.45 --value-format text")
            .ok(),
        ""
    );
}

#[test]
fn a_subject_is_listed_without_the_right_to_read_it() {
    let registry = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", registry.local_addr().unwrap());
    let served = thread::spawn(move || {
        let denied = r#"{"error_code":40301,"message":"Denied"}"#;
        for (status, body) in [(200, r#"["s"]"#), (403, denied), (200, "[1,2]")] {
            let (mut socket, _) = registry.accept().unwrap();
            BufReader::new(&socket)
                .lines()
                .find(|it| it.as_ref().unwrap().is_empty());
            write!(
                socket,
                "HTTP/1.1 {status} X\r\nConnection: close\r\n\r\n{body}"
            )
            .unwrap();
        }
    });
    let mut list = binary();
    let out = finish(
        list.args(["schemas", "list", "--schema-registry", &url]),
        "",
    )
    .ok();
    assert!(
        out.ends_with("s        2        -   (not authorized)\n"),
        "{out}"
    );
    served.join().unwrap();
}
