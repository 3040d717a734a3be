//! The behaviour that all commands share, and the commands that install and stop the program.

use std::{
    fs,
    io::{Read as _, Write as _},
    net::{SocketAddr, TcpListener},
    path::Path,
    process::{Command, Stdio},
};

use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

use crate::{
    server::{
        Server,
        cluster::Cluster,
        tool::{command, finish, run},
    },
    tiering::console,
};

/// A command line of each tool that connects to a broker, without the broker's address.
pub(crate) const CONNECTING: [&str; 38] = [
    "acls --list",
    "balance",
    "broker-api-versions --command-config empty",
    "client-metrics --list",
    "cluster cluster-id",
    "cluster api-versions",
    "configs --describe --topic a",
    "console-consumer --topic a",
    "console-producer --topic a",
    "console-share-consumer --topic a",
    "consumer-groups --list",
    "consumer-perf-test --topic a --num-records 1",
    "delegation-tokens --describe --command-config empty",
    "delete-records --offset-json-file offsets.json",
    "drain 1",
    "e2e-latency --topic a --num-records 1 --producer-acks 1 --record-size 1",
    "features describe",
    "get-offsets --topic a",
    "groups --list",
    "health",
    "leader-election --election-type preferred --all-topic-partitions",
    "log-dirs --describe",
    "metadata-quorum describe --status",
    "producer-perf-test --topic a --num-records 1 --record-size 1 --throughput -1",
    "reassign-partitions --list",
    "replica-verification --time -1",
    "search a",
    "share-consumer-perf-test --topic a --num-records 1",
    "share-groups --list",
    "streams-application-reset --application-id a",
    "streams-groups --list",
    "top",
    "topics --list",
    "transactions list",
    "verifiable-consumer --topic a --group-id a",
    "verifiable-producer --topic a",
    "verifiable-share-consumer --topic a --group-id a",
    "why lag --group a",
];

#[test]
fn every_tool_connects_to_the_default_brokers_and_ends_on_ctrl_c() {
    assert_every_tool_connects(|tool, address, _| {
        tool.env("KAFKA_BOOTSTRAP_SERVERS", address.to_string());
    });
}

#[test]
fn every_tool_connects_to_the_brokers_of_a_profile() {
    assert_every_tool_connects(|tool, address, directory| {
        let name = address.port().to_string();
        let mut add = command(
            "",
            &format!("profile add {name} --replace --bootstrap-server {address}"),
        );
        finish(add.env("XDG_CONFIG_HOME", directory), "").ok();
        tool.env("XDG_CONFIG_HOME", directory)
            .args(["--profile", &name]);
    });
}

/// `point` tells a tool the address of its broker, and may use the given directory for that.
fn assert_every_tool_connects(point: fn(&mut Command, SocketAddr, &Path)) {
    let directory = TempDir::new().unwrap();
    let offsets = r#"{"version":1,"partitions":[{"topic":"a","partition":0,"offset":1}]}"#;
    fs::write(directory.path().join("offsets.json"), offsets).unwrap();
    fs::write(directory.path().join("empty"), "").unwrap();
    fs::write(directory.path().join("input"), "a record\n").unwrap();
    std::thread::scope(|scope| {
        for line in CONNECTING {
            let directory = directory.path();
            scope.spawn(move || {
                let silent = TcpListener::bind("127.0.0.1:0").unwrap();
                let address = silent.local_addr().unwrap();
                let mut tool = command("", line);
                point(tool.current_dir(directory), address, directory);
                tool.stdin(fs::File::open(directory.join("input")).unwrap());
                let tool = tool
                    .stdout(Stdio::null())
                    .stderr(Stdio::piped())
                    .spawn()
                    .unwrap();
                let pid = Pid::from_child(&tool);
                // Ends the wait for a connection if the tool fails before it connects.
                let ended = scope.spawn(move || {
                    (
                        tool.wait_with_output().unwrap(),
                        std::net::TcpStream::connect(address).is_ok(),
                    )
                        .0
                });
                let (mut connection, _) = silent.accept().unwrap();
                let has_asked = connection.read(&mut [0]).unwrap() == 1;
                if has_asked {
                    kill_process(pid, Signal::INT).unwrap();
                }
                let output = ended.join().unwrap();
                assert_eq!(
                    output.status.code(),
                    Some(130),
                    "{line}: {}",
                    String::from_utf8_lossy(&output.stderr)
                );
            });
        }
    });
}

#[test]
fn obsolete_options_and_mistyped_names_get_a_remedy() {
    for (line, remedy) in [
        (
            "topics --zookeeper localhost:2181 --list",
            "use --bootstrap-server HOST:PORT",
        ),
        (
            "console-producer --broker-list localhost:1 --topic a",
            "use --bootstrap-server HOST:PORT",
        ),
        ("console-consumer --whitelist a", "use --include REGEX"),
        (
            "acls --authorizer-properties zookeeper.connect=a --list",
            "use --bootstrap-server HOST:PORT",
        ),
        (
            "verifiable-producer --broker-list=localhost:1",
            "use --bootstrap-server HOST:PORT",
        ),
        (
            "consumer-grups --list",
            "Did you mean `ottla consumer-groups`?",
        ),
        (
            "kafka-preferred-replica-election.sh",
            "kafka-leader-election.sh",
        ),
        ("consumer orders", "`ottla consume`"),
        ("prodcue orders", "`ottla produce`"),
        ("cluster stauts", "`ottla cluster status`"),
        ("cluster stop 1", "`ottla cluster kill NODE`"),
        ("cluster unregsiter", "`ottla cluster unregister`"),
        (
            "cluster banana",
            "up, init, add, status, kill, restart, down",
        ),
        ("kafka-cluster.sh stauts", "invalid choice"),
        ("run-class com.example.Main", "no JVM"),
    ] {
        let ran = run("", line);
        assert!(
            ran.code == Some(1) && ran.err.contains(remedy),
            "{line}: {ran:?}"
        );
    }
}

#[test]
fn a_port_that_speaks_http_is_named() {
    let web = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = web.local_addr().unwrap().to_string();
    let server = std::thread::spawn(move || {
        let (mut connection, _) = web.accept().unwrap();
        connection.read_exact(&mut [0]).unwrap();
        connection
            .write_all(b"HTTP/1.1 400 Bad Request\r\n\r\n")
            .unwrap();
        connection
    });
    let ran = run(&address, "topics --list --bootstrap-server {B}");
    assert!(
        ran.code == Some(1) && ran.err.contains("This port speaks HTTP"),
        "{ran:?}"
    );
    server.join().unwrap();
}

#[test]
fn links_run_their_tools_and_replace_nothing_unasked() {
    let directory = TempDir::new().unwrap();
    let script = |name: &str| directory.path().join(name);
    let links = |options: &str| {
        finish(
            command("", &format!("install-scripts {options}")).arg(directory.path()),
            "",
        )
    };
    fs::write(script("kafka-topics.sh"), "mine").unwrap();
    assert!(links("").err.contains("--force"));
    assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
    assert_eq!(links("--force").ok(), links("").ok());

    let call = |name, arguments: &[&str]| finish(Command::new(script(name)).args(arguments), "");
    assert_eq!(call("kafka-topics.sh", &["--version"]).ok(), "4.3.1\n");
    assert_eq!(
        call(
            "kafka-run-class.sh",
            &["kafka.tools.GetOffsetShell", "--version"]
        )
        .ok(),
        "4.3.1\n"
    );
    assert!(
        call("kafka-cluster.sh", &["--help"])
            .out
            .starts_with("usage: kafka-cluster")
    );
    let zookeeper = call(
        "zookeeper-server-start.sh",
        &["config/zookeeper.properties"],
    );
    assert!(zookeeper.code == Some(0) && zookeeper.err.contains("No ZooKeeper is needed"));
}

#[test]
fn completion_and_man_pages_have_the_options_of_each_parser() {
    let script = run("", "completions bash").ok();
    let ask = "COMP_WORDS=(ottla consumer-groups --reset); COMP_CWORD=2; _ottla_options ottla --reset consumer-groups; echo ${COMPREPLY[*]}";
    let completed = finish(&mut Command::new("bash"), &format!("{script}\n{ask}\n"));
    assert_eq!(completed.ok(), "--reset-offsets\n");
    for shell in ["zsh", "fish"] {
        assert!(
            run("", &format!("completions {shell}"))
                .ok()
                .contains("release-version")
        );
    }

    let directory = TempDir::new().unwrap();
    finish(command("", "man").arg(directory.path()), "").ok();
    for (page, text) in [
        ("ottla.1", r"consumer\-groups"),
        ("ottla-topics.1", r"\-\-replication\-factor"),
        ("ottla-storage-format.1", r"\-\-cluster\-id"),
        ("ottla-drain.1", r"\-\-execute"),
    ] {
        let page = fs::read_to_string(directory.path().join(page)).unwrap();
        assert!(page.contains(text), "{page}");
    }
}

#[test]
fn server_stop_signals_only_the_selected_server() {
    // No other test has nodes with such ids.
    let [first, second, absent] = [0, 1, 2].map(|n| std::process::id() * 3 + 10_000 + n);
    let start = |id| Server::start_with(TempDir::new().unwrap(), &[&format!("node.id={id}")]);
    let (stopped, spared) = (start(first), start(second));
    let none = run("", &format!("server-stop --node-id={absent}"));
    assert_eq!(
        (none.code, &*none.out),
        (Some(1), "No kafka server to stop\n")
    );
    assert_eq!(run("", &format!("server-stop --node-id={first}")).ok(), "");
    stopped.wait_for("Terminating process due to signal SIGTERM");
    run(spared.address(), "topics --bootstrap-server {B} --list").ok();
}

#[test]
fn the_version_and_a_metric_show_the_commit() {
    let (version, commit) = (env!("CARGO_PKG_VERSION"), env!("OTTLA_COMMIT"));
    assert_eq!(
        run("", "--version").ok(),
        format!("ottla {version} ({commit})\n")
    );
    let metrics = console(&Cluster::start(1), "/metrics", None);
    let sample = format!("\nottla_build_info{{version=\"{version}\",commit=\"{commit}\"}} 1\n");
    assert!(metrics.contains(&sample), "{metrics}");
}
