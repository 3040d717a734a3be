//! ACLs, secrets, the right to control links, and schemas.

use std::io::Write as _;

use ottla_broker::{Builder, SecurityProtocol};
use ottla_cli::{Io, tool_for};
use ottla_client::{
    ErrorCode, ProduceRecord, Producer, ProducerConfig,
    sasl::{Mechanism, scram::Hash},
};
use ottla_test_wait as wait;
use tempfile::NamedTempFile;

use crate::side::{Side, TOPIC, builder, pair};

const JAAS: &str = "org.apache.kafka.common.security.scram.ScramLoginModule required";

pub(crate) fn with_acls() -> Builder {
    let authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    builder()
        .set("authorizer.class.name", authorizer)
        .set("super.users", "User:ANONYMOUS")
}

/// A cluster whose clients log in as `alice`. Its nodes have a listener without a login.
fn with_login(builder: Builder) -> Side {
    let builder = builder
        .security_protocol(SecurityProtocol::SaslPlaintext)
        .set("sasl.enabled.mechanisms", "SCRAM-SHA-512");
    let builder = builder.set(
        "listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config",
        format!("{JAAS};"),
    );
    Side::of(builder.scram_user("alice", "marked-secret"))
}

fn file(text: &str) -> NamedTempFile {
    let mut file = NamedTempFile::new().unwrap();
    file.write_all(text.as_bytes()).unwrap();
    file
}

fn login(password: &str) -> String {
    format!(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config={JAAS} username=\"alice\" password=\"{password}\";\n"
    )
}

#[test]
fn acls_follow_and_only_copied_ones_are_revoked() {
    let source = Side::of(with_acls().topic(TOPIC, 1).scram_user("alice", "secret"));
    let target = Side::of(with_acls().topic("payroll", 1));
    source.tool("acls --add --allow-principal User:alice --operation Read --topic * --group g");
    source.tool("acls --add --allow-principal User:bob --operation Read --topic t");
    target.tool("acls --add --allow-principal User:bob --operation Read --topic t");
    let output = target.link(&source, "");
    assert!(
        output.contains("Create these SCRAM users here before the switch: alice"),
        "{output}"
    );
    let acls = target.tool("acls --list --principal User:alice");
    assert!(
        acls.contains("name=t,") && acls.contains("name=g,") && !acls.contains("name=*"),
        "{acls}"
    );
    source.tool("acls --remove --force --allow-principal User:bob --operation Read --topic t");
    source.tool(
        "acls --remove --force --allow-principal User:alice --operation Read --topic * --group g",
    );
    wait::until("the right is revoked", || {
        !target.tool("acls --list").contains("alice")
    });
    assert!(target.tool("acls --list").contains("User:bob"));
}

#[test]
fn a_protected_topic_is_not_copied_into_a_cluster_without_acls_unasked() {
    let (source, target) = (Side::of(with_acls().topic(TOPIC, 1)), Side::of(builder()));
    assert!(target.link(&source, "").contains("everybody could read it"));
    assert!(target.status(TOPIC).is_null());
    target.mirrors(&format!(
        "--alter --execute --mirror-config {}",
        source.link_file("acls.include=")
    ));
    target.catch_up(&source, TOPIC);
}

#[test]
fn a_link_logs_in_with_a_secret_that_the_cluster_does_not_store() {
    let source = with_login(builder().topic(TOPIC, 1));
    let provider = "org.apache.kafka.common.config.provider.FileConfigProvider";
    let target = Side::of(
        builder()
            .set("config.providers", "file")
            .set("config.providers.file.class", provider),
    );
    let secret = file("password=marked-secret\nwrong=other");
    let reference =
        |name: &str, key: &str| login(&format!("${{{name}:{}:{key}}}", secret.path().display()));
    for (settings, cause) in [
        (login("marked-secret"), "stores no secrets"),
        (
            reference("vault", "password"),
            "not in this broker's config.providers",
        ),
        (reference("file", "wrong"), "Authentication failed"),
    ] {
        target.refuses(
            &format!("--create --mirror-config {}", source.link_file(&settings)),
            cause,
        );
    }
    target.link(&source, &reference("file", "password"));
    let shown = target.wait_for_text("MIRRORING  0");
    assert!(shown.contains("SCRAM-SHA-512") && !shown.contains("password"));
    assert!(!target.read("__ottla_mirrors").contains("marked-secret"));
    target.refuses("--verify", "--source-config");
    let own = file(&format!(
        "bootstrap.servers={}\n{}",
        source.kafka.bootstrap_servers(),
        login("marked-secret")
    ));
    target.mirrors(&format!(
        "--promote --execute --source-config {}",
        own.path().display()
    ));
}

#[test]
fn only_a_user_who_may_alter_the_cluster_writes_the_state_of_links() {
    let target = with_login(with_acls().topic("__ottla_mirrors", 1));
    let internal = target
        .kafka
        .node(1)
        .unwrap()
        .addresses()
        .iter()
        .find(|it| it.0 == "INTERNAL")
        .unwrap()
        .1;
    let allow = |right: &str| {
        let line =
            format!("--bootstrap-server {internal} --add --allow-principal User:alice {right}");
        assert_eq!(
            (tool_for("acls").unwrap().run)(
                line.split(' ').map(Into::into).collect(),
                Io::captured(b"").0
            ),
            0
        );
    };
    let write = || {
        target.runtime.block_on(async {
            let client = target.connector().with_password(
                Mechanism::Scram(Hash::Sha512),
                "alice",
                "marked-secret",
            );
            let producer = Producer::new(client.unwrap(), ProducerConfig::default());
            let record = ProduceRecord {
                topic: "__ottla_mirrors",
                key: Some(br#"[1,{"Link":"x"}]"#),
                ..ProduceRecord::default()
            };
            producer
                .send(&record)
                .await
                .unwrap()
                .wait()
                .await
                .map(drop)
                .map_err(|it| it.code())
        })
    };
    allow("--operation All --topic *");
    assert_eq!(write(), Err(Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED)));
    allow("--operation Alter --cluster");
    assert_eq!(write(), Ok(()));
}

#[test]
fn a_state_of_a_later_release_is_refused_and_kept() {
    let (source, target) = pair();
    target.link(&source, "");
    target.catch_up(&source, TOPIC);
    target.try_write("__ottla_mirrors", "[2,{}]=x").unwrap();
    target.refuses("--pause", "not one that this release knows");
    target.wait_for_text("not one that this release knows");
    target.try_write("__ottla_mirrors", "[2,{}]=").unwrap();
    target.mirrors("--pause");
}

#[test]
fn an_unreadable_record_holds_up_only_its_own_link() {
    let (source, target) = pair();
    target.link(&source, "");
    let file = source.link_file("topics.include=u");
    let other = "cluster-mirrors --mirror other";
    target.tool(&format!("{other} --create --mirror-config {file}"));
    let records = r#"stray=x [1,{"Link":"other"}]=x"#;
    target.try_write("__ottla_mirrors", records).unwrap();
    target.wait_for_text("not one that this release knows");
    assert_eq!(target.try_tool(&format!("{other} --pause")).0, 1);
    source.write("a=1");
    target.catch_up(&source, TOPIC);
    target.mirrors("--promote --execute");
}

/// Registers a schema with one field. Returns the exit code, and the output.
fn register(side: &Side, subject: &str, field: &str) -> (i32, String) {
    let schema = file(&format!(
        r#"{{"type":"record","name":"R","fields":[{{"name":"{field}","type":"int"}}]}}"#
    ));
    schemas(
        side,
        &format!(
            "register {subject} {} --output json",
            schema.path().display()
        ),
    )
}

fn schemas(side: &Side, line: &str) -> (i32, String) {
    let (io, captured) = Io::captured(b"");
    let words = line.split(' ').chain([
        "--schema-registry",
        side.kafka.schema_registry_url().unwrap(),
    ]);
    let code = (tool_for("schemas").unwrap().run)(words.map(Into::into).collect(), io);
    (code, captured.out() + &captured.err())
}

#[test]
fn schemas_keep_their_ids_and_a_stop_leaves_room_for_those_that_are_missing() {
    let id = |(code, output): (i32, String)| {
        assert_eq!(code, 0, "{output}");
        output.parse::<serde_json::Value>().unwrap()["id"]
            .as_i64()
            .unwrap()
    };
    let [source, target] = [(); 2].map(|()| Side::of(builder().schema_registry()));
    source.tool("topics --create --topic t");
    source.write("before=validation");
    source.tool("configs --alter --topic t --add-config confluent.value.schema.validation=true");
    let first = id(register(&source, "t-value", "a"));
    target.link(&source, "topics.include=t");
    target.assert_equal(&source, TOPIC);
    target.catch_up(&source, "_schemas");
    wait::until("the schema is served", || {
        schemas(&target, "list").1.contains("t-value")
    });
    assert_eq!(id(register(&target, "t-value", "a")), first);
    assert!(register(&target, "own", "b").1.contains("read-only"));
    target.mirrors("--stop --execute");
    let missing = id(register(&source, "late", "c"));
    let own = wait::for_value("the registry is writable", || {
        Some(register(&target, "own", "b")).filter(|it| it.0 == 0)
    });
    assert!(id(own) > missing + 1000);
    assert!(target.try_write(TOPIC, "k=invalid").is_err());
}
