//! `ottla bundle`.

use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    path::Path,
    process::{Command, Output},
};

use ottla_config::{Scope, keys};
use tempfile::TempDir;

use crate::server::{self, Server, binary, free_address, overrides};

/// The part that all secrets and records of these tests have.
const MARK: &str = "m4rked";

fn ottla(directory: &Path, line: &str) -> Command {
    let mut command = binary();
    command.args(line.split(' ')).current_dir(directory);
    command
}

fn succeed(command: &mut Command) -> Output {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    output
}

/// Every secret setting, also for a listener, and those of plugins. Each has its own value.
fn secrets() -> Vec<(String, String)> {
    let known = keys(Scope::Broker).iter().filter(|it| it.is_sensitive());
    let known = known.flat_map(|it| {
        [
            it.name.to_owned(),
            format!("listener.name.other.{}", it.name),
        ]
    });
    let of_stores = [
        "aws.secret.access.key",
        "aws.session.token",
        "gcs.credentials.json",
        "azure.account.key",
        "azure.sas.token",
        "azure.connection.string",
    ];
    let names = known
        .chain(of_stores.map(|it| format!("rsm.config.storage.{it}")))
        .chain(["password.encoder.secret".to_owned()]);
    names
        .enumerate()
        .map(|(index, name)| (name, format!("{MARK}-{index}-value")))
        .collect()
}

/// Log lines that a start script, or a fault of the server, might print.
fn leaks() -> String {
    let leaks = Vec::from_iter(
        secrets()
            .into_iter()
            .map(|it| format!("[1] WARN It is {}.\n", it.1)),
    )
    .concat();
    let others = format!(
        "It is {MARK}-provided\nIt is {MARK}-variable\nIt is {MARK}-client\nIt is {MARK}-jaas\nuser_old=\"{MARK}\"\nplugin.option={MARK}\nOLD_PASSWORD={MARK}\n[1] DEBUG {MARK}\n"
    );
    leaks + &others
}

/// The settings of a node with all [`secrets`], and with its admin listener at `admin`.
fn settings_with_secrets(admin: std::net::SocketAddr) -> Vec<String> {
    let mut settings = Vec::from_iter(
        secrets()
            .into_iter()
            .map(|(key, value)| format!("{key}={value}")),
    );
    settings.push(format!("ottla.admin.listener={admin}"));
    // With a declared listener, the node starts although it uses none of the keys and logins.
    settings.push(
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,OTHER:SASL_SSL"
            .to_owned(),
    );
    // The console would need a registry for its secrets.
    settings.push("ottla.console.mode=off".to_owned());
    settings
}

#[test]
fn a_bundle_has_all_parts_and_no_secret_or_record() {
    if ottla_test_wait::skip_without_free_disk() {
        return;
    }
    let (work, data, admin) = (
        TempDir::new().unwrap(),
        TempDir::new().unwrap(),
        free_address(),
    );
    let mut settings = settings_with_secrets(admin);
    let server = Server::spawn(
        {
            let mut command = server::command(data.path(), "127.0.0.1:0");
            command.args(overrides(&settings));
            command
        },
        data,
    );
    let run = |line: &str| {
        ottla(
            work.path(),
            &format!("{line} --bootstrap-server {}", server.address()),
        )
    };
    let write = |name: &str, text: String| fs::write(work.path().join(name), text).unwrap();
    write("record", format!("{MARK}\n"));
    succeed(
        run("console-producer --topic orders --create-topic")
            .stdin(fs::File::open(work.path().join("record")).unwrap()),
    );
    succeed(&mut run(&format!(
        "configs --alter --broker 1 --add-config plugin.password={MARK},log.cleaner.threads=2"
    )));

    write(
        "log",
        format!("{}{}\n", leaks(), server.wait_for("Kafka Server started")),
    );
    write(
        "client",
        format!(
            "security.protocol=PLAINTEXT\nsasl.jaas.config=Module required password=\"{MARK}-client\";\n"
        ),
    );
    write(
        "jaas.conf",
        format!("Other {{ Module required\n user_alice=\"{MARK}-jaas\"; }};\n"),
    );
    settings.extend([
        format!("broker.id=1\nlisteners=PLAINTEXT://127.0.0.1:0\nlog.dirs={}", server.directory().display()),
        format!("plugin.option={MARK}\nsasl.oauthbearer.token.endpoint.url=https://a:{MARK}@localhost/?b={MARK}"),
        "config.providers=env\nconfig.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider".to_owned(),
        format!("listener.name.a.ssl.key.password=${{env:PROVIDED}}\nlistener.name.a.ssl.keystore.key=pasted\n{MARK}line\n{MARK}.line"),
    ]);
    write("server.properties", settings.join("\n"));

    let mut command = run("bundle server.properties --command-config client --log log --to bundle");
    command
        .env("KAFKA_OPTS", "-Djava.security.auth.login.config=jaas.conf")
        .env("PROVIDED", format!("{MARK}-provided"))
        .env("AWS_SECRET_ACCESS_KEY", format!("{MARK}-variable"));
    let (output, path) = (succeed(&mut command), work.path().join("bundle"));
    let text = fs::read_to_string(&path).unwrap();
    assert_eq!(
        Vec::from_iter(text.lines().filter(|it| it.contains(MARK))),
        [""; 0]
    );
    assert!(!format!("{output:?}").contains(MARK));
    for part in [
        "\nssl.key.password=[hidden]",
        "\nbroker.id=1",
        "\nottla_build_info",
        "Kafka Server started",
        "Healthy",
        "Topic: orders",
        "log.cleaner.threads=2",
    ] {
        assert!(text.contains(part), "{part}");
    }
    assert_eq!(
        fs::metadata(&path).unwrap().permissions().mode() & 0o777,
        0o600
    );

    assert_eq!(
        command.output().unwrap().status.code(),
        Some(1),
        "the file exists"
    );
    assert_eq!(fs::read_to_string(&path).unwrap(), text);
    let segment = server.directory().join("orders-0/00000000000000000000.log");
    let output = run("bundle server.properties --to second")
        .arg("--log")
        .arg(segment)
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(3), "{output:?}");
    let text = fs::read_to_string(work.path().join("second")).unwrap();
    assert!(text.contains("MISSING: this is not the text") && !text.contains(MARK));
}

#[test]
fn a_bundle_does_not_take_the_metrics_of_another_node() {
    let listener = format!("ottla.admin.listener={}", free_address());
    let server = Server::start_with(TempDir::new().unwrap(), &[&listener]);
    let metrics = |node: i32, data: &Path| {
        let work = TempDir::new().unwrap();
        let settings = format!(
            "broker.id={node}\nlisteners=PLAINTEXT://127.0.0.1:0\nlog.dirs={}\n{listener}",
            data.display()
        );
        fs::write(work.path().join("file"), settings).unwrap();
        let line = format!(
            "bundle file --log - --to bundle --bootstrap-server {}",
            server.address()
        );
        ottla(work.path(), &line).output().unwrap();
        let text = fs::read_to_string(work.path().join("bundle")).unwrap();
        let (_, part) = text.split_once("===== metrics =====\n").unwrap();
        String::from_iter(part.lines().take(2))
    };
    let own = metrics(1, server.directory());
    assert!(
        own.starts_with("# From") && !own.contains("another node"),
        "{own}"
    );

    let other = TempDir::new().unwrap();
    let expect = |node: i32, text: &str| {
        let part = metrics(node, other.path());
        assert!(part.contains(text), "{part}");
    };
    expect(2, "serves node 1, not node 2.");
    expect(1, "# These may be another node's metrics");
    let identity = "version=1\nnode.id=1\ncluster.id=other\n";
    fs::write(other.path().join("meta.properties"), identity).unwrap();
    expect(1, "not cluster other.");
}
