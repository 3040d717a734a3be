//! `ottla check`. [`server::refused`] compares it with each start that the other tests see fail.

use std::fs;

use tempfile::TempDir;

use crate::{
    bad_start::contents,
    server::{self, Server, binary},
};

fn messages<'a>(findings: &'a [(String, String)], kind: &str) -> Vec<&'a str> {
    let of_kind = findings.iter().filter(|it| it.0 == kind);
    of_kind.map(|it| it.1.as_str()).collect()
}

fn ottla(line: &str) -> (Option<i32>, String) {
    let mut command = binary();
    let output = command.args(line.split(' ')).output().unwrap();
    (
        output.status.code(),
        String::from_utf8(output.stdout).unwrap(),
    )
}

#[test]
fn a_file_with_five_obstacles_gets_five_findings() {
    let directory = TempDir::new().unwrap();
    let (file, data) = (
        directory.path().join("server.properties"),
        directory.path().join("data"),
    );
    let settings = format!(
        "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@localhost:0\n\
         controller.listener.names=CONTROLLER\ninter.broker.listener.name=CLIENTS\nlog.dirs={}\n\
         listeners=CLIENTS://127.0.0.1:0,TLS://127.0.0.1:0,LDAP://127.0.0.1:0,CONTROLLER://127.0.0.1:0\n\
         listener.security.protocol.map=CLIENTS:PLAINTEXT,TLS:SSL,LDAP:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT\n\
         ottla.admin.listener=\nnum.io.threads=8\nsasl.enabled.mechanisms=AWS_MSK_IAM\n\
         num.partitions=\\u001b[31m\n\
         authorizer.class.name=org.apache.ranger.Authorizer\n\
         replica.selector.class=com.example.Selector\n\
         ssl.keystore.location=/missing.p12\nssl.keystore.password=hunter2\n",
        data.display()
    );
    fs::write(&file, settings).unwrap();
    let (code, text) = ottla(&format!("check {}", file.display()));
    assert_eq!(code, Some(3), "{text}");
    let (obstacles, rest) = text.split_once("\n\n").unwrap();
    assert_eq!(obstacles.matches("Remedy: ").count(), 5, "{text}");
    for part in [
        "num.partitions, on line 12",
        "authorizer.class.name",
        "Selector",
        "AWS_MSK_IAM",
        "/missing.p12",
    ] {
        assert!(obstacles.contains(part), "{part}\n{text}");
    }
    for part in [
        "num.io.threads has no effect",
        "acks=all",
        "5 obstacles found.",
    ] {
        assert!(rest.contains(part), "{part}\n{text}");
    }
    assert!(!text.contains("hunter2") && !text.contains('\x1b') && !data.exists());
}

#[test]
fn every_mistaken_line_is_an_obstacle() {
    let directory = TempDir::new().unwrap();
    let file = directory.path().join("server.properties");
    let settings = format!(
        "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@localhost:0\n\
         controller.listener.names=CONTROLLER\nlog.dirs={}/data\nottla.admin.listener=\n\
         listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0\n\
         retention.ms=-1\nauthorizer.class=a.B\nsuper.users=User:a\nottla.backup.enabled=true\nssl.client.auth=required\n\
         num.partitions=many\nconfluent.balancer.enable=true\n",
        directory.path().display()
    );
    fs::write(&file, settings).unwrap();
    let (code, text) = ottla(&format!("check {}", file.display()));
    assert_eq!(code, Some(3), "{text}");
    for line in 8..=14 {
        assert_eq!(
            text.contains(&format!("line {line} of the file")),
            line < 14,
            "{line}\n{text}"
        );
    }
}

#[test]
fn reporters_and_exporter_rules_that_stop_working_are_named() {
    let directory = TempDir::new().unwrap();
    let rules = directory.path().join("rules.yml");
    fs::write(&rules, "rules:\n- pattern: .*\n").unwrap();
    let mut command = server::command(&directory.path().join("data"), "127.0.0.1:0");
    let agent = format!(
        "-javaagent:jmx_prometheus_javaagent.jar=127.0.0.1:0:{}",
        rules.display()
    );
    command.env("KAFKA_OPTS", agent).args(server::overrides([
        "metric.reporters=org.apache.kafka.common.metrics.JmxReporter,a.CruiseControlMetricsReporter",
        "kafka.metrics.reporters=com.example.Graphite",
    ]));
    let (code, findings) = server::check(&command, &[]);
    let warnings = messages(&findings, "warning").join("\n");
    for part in [
        "Cruise Control gets no metrics",
        "com.example.Graphite",
        "lowercaseOutputName",
    ] {
        assert!(warnings.contains(part), "{part}\n{warnings}");
    }
    assert!(code == 0 && !warnings.contains("JmxReporter"), "{warnings}");
}

#[test]
fn a_system_that_refuses_threads_is_an_obstacle() {
    let directory = TempDir::new().unwrap();
    let mut command = server::command(directory.path(), "127.0.0.1:0");
    // No address space has room for such a stack. A limit on processes would not apply to root.
    command.env("RUST_MIN_STACK", (1_u64 << 60).to_string());
    let (code, findings) = server::check(&command, &[]);
    let obstacles = messages(&findings, "obstacle").concat();
    assert!(
        code == 3 && obstacles.contains("the system allowed 0"),
        "{findings:#?}"
    );
}

#[test]
fn a_running_server_is_no_obstacle_and_its_stored_settings_are_read() {
    let server = Server::start_new();
    let address = server.address().to_owned();
    let alter =
        "--alter --broker-defaults --add-config remote.log.index.file.cache.total.size.bytes=5";
    assert_eq!(
        ottla(&format!(
            "topics --bootstrap-server {address} --create --topic t"
        ))
        .0,
        Some(0)
    );
    assert_eq!(
        ottla(&format!("configs --bootstrap-server {address} {alter}")).0,
        Some(0)
    );
    let command = server::command(server.directory(), &address);
    for more in [&[][..], &["--bootstrap-server", &address]] {
        let (code, findings) = server::check(&command, more);
        assert_eq!(
            (code, messages(&findings, "in-use").len()),
            (0, 2),
            "{findings:#?}"
        );
        let idle = messages(&findings, "no-effect").join("\n");
        assert!(
            idle.contains("cache.total.size.bytes has no effect"),
            "{findings:#?}"
        );
    }

    // The start after a crash would recover the journal, and the one after a clean stop would remove its marker.
    let mut directory = server.kill();
    for _ in 0..2 {
        let before = contents(directory.path());
        let (code, findings) = server::check(&command, &[]);
        assert_eq!(
            (code, messages(&findings, "in-use").len()),
            (0, 0),
            "{findings:#?}"
        );
        assert_eq!(contents(directory.path()), before);
        directory = Server::start(directory).stop();
    }
    let (code, findings) = server::check(
        &command,
        &["--bootstrap-server", &address, "--timeout-ms", "100"],
    );
    assert_eq!(
        (code, messages(&findings, "not-checked").len()),
        (1, 1),
        "{findings:#?}"
    );
}

#[test]
fn a_damaged_or_missing_partition_is_an_obstacle() {
    let server = Server::start_new();
    let address = server.address().to_owned();
    assert_eq!(
        ottla(&format!(
            "topics --bootstrap-server {address} --create --topic t"
        ))
        .0,
        Some(0)
    );
    let produce = "--topic t --num-records 1 --record-size 1 --throughput -1";
    assert_eq!(
        ottla(&format!(
            "producer-perf-test --bootstrap-server {address} {produce}"
        ))
        .0,
        Some(0)
    );
    let directory = server.stop();
    let (command, partition) = (
        server::command(directory.path(), "127.0.0.1:0"),
        directory.path().join("t-0"),
    );
    let assert_obstacle = |text| {
        let (code, findings) = server::check(&command, &[]);
        assert!(
            code == 3 && messages(&findings, "obstacle").concat().contains(text),
            "{findings:#?}"
        );
    };
    fs::remove_file(partition.join("00000000000000000000.log")).unwrap();
    assert_obstacle("stay offline");
    fs::write(partition.join("partition.metadata"), "junk").unwrap();
    assert_obstacle("partition metadata file");
    fs::remove_dir_all(partition).unwrap();
    assert_obstacle("stay offline");
}

#[test]
fn a_node_with_a_new_disk_is_judged_by_the_metadata_of_the_brokers() {
    const CLUSTER_ID: &str = "MkU3OEVBNTcwNTJENDM2Qg";
    let directory = TempDir::new().unwrap();
    let mut command = server::command(directory.path(), "127.0.0.1:0");
    command.env("CLUSTER_ID", CLUSTER_ID);
    let server = Server::spawn(command, directory);
    let address = server.address();
    let create = format!("topics --bootstrap-server {address} --create --topic t");
    assert_eq!(ottla(&create).0, Some(0));

    let check = |id: i32, copied: &[&str], kind: &str| {
        let work = TempDir::new().unwrap();
        let (file, data) = (work.path().join("file"), work.path().join("data"));
        let settings = format!(
            "node.id={id}\nprocess.roles=broker\nlisteners=PLAINTEXT://127.0.0.1:0\nlog.dirs={}\n\
             controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers={address}\n\
             offsets.topic.replication.factor=3\n",
            data.display()
        );
        fs::write(&file, settings).unwrap();
        let format = format!(
            "storage format --cluster-id {CLUSTER_ID} --config {}",
            file.display()
        );
        assert_eq!(ottla(&format).0, Some(0));
        for name in copied {
            fs::create_dir_all(data.join("t-0")).unwrap();
            fs::copy(server.directory().join(name), data.join(name)).unwrap();
        }
        let mut command = binary();
        command.arg("server-start").arg(file);
        let (_, findings) = server::check(&command, &["--bootstrap-server", address]);
        messages(&findings, kind).join("\n")
    };
    let files = ["t-0/partition.metadata", "t-0/00000000000000000000.log"];
    for copied in [&files[..0], &files[..1], &files[1..], &files] {
        let obstacles = check(1, copied, "obstacle");
        let is_missing = obstacles.contains("their only replica are missing: t-0.");
        assert_eq!(is_missing, copied != files, "{copied:?}: {obstacles}");
    }
    let warnings = check(2, &[], "warning");
    assert!(
        warnings.contains("the number of known brokers is 2,"),
        "{warnings}"
    );
}

#[test]
fn contradicting_settings_are_not_blamed_on_the_dynamic_ones() {
    let server = Server::start_new();
    let alter = "--alter --broker-defaults --add-config log.cleaner.threads=2";
    let alter = format!("configs --bootstrap-server {} {alter}", server.address());
    assert_eq!(ottla(&alter).0, Some(0));
    let command = server::command(server.directory(), server.address());
    let (code, findings) = server::check(
        &command,
        &["--override", "replica.fetch.wait.max.ms=999999"],
    );
    let text = format!("{findings:#?}");
    assert!(
        code == 3
            && text.contains("The dynamic broker settings, since")
            && !text.contains("would be skipped"),
        "{text}"
    );
}
