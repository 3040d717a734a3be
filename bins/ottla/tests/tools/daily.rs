//! The options that the daily commands share, and their warnings.

use std::{
    fs,
    io::{BufRead as _, BufReader, Lines, Read},
    process::{Child, Stdio},
};

use ottla_test_wait as wait;
use rustix::process::{Pid, Signal, kill_process};

use crate::{
    replicas::tool,
    server::{
        cluster::Cluster,
        tool::{Ran, command},
    },
};

pub(crate) fn produce(cluster: &Cluster, options: &str, input: &str) -> Ran {
    cluster.run_with_input(
        &format!("produce --bootstrap-server {{B}} {options}"),
        input,
    )
}

/// A tool that is killed when the test ends.
pub(crate) struct Running(pub(crate) Child);

impl Running {
    pub(crate) fn start(cluster: &Cluster, line: &str) -> Self {
        let mut command = command(
            cluster.bootstrap(),
            &format!("{line} --bootstrap-server {{B}}"),
        );
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        Self(command.spawn().unwrap())
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.0.kill().unwrap();
        self.0.wait().unwrap();
    }
}

pub(crate) fn lines<T: Read>(stream: &mut Option<T>) -> Lines<BufReader<T>> {
    BufReader::new(stream.take().unwrap()).lines()
}

/// Reads `lines` up to one with `text`.
#[track_caller]
pub(crate) fn await_line(lines: &mut Lines<BufReader<impl Read>>, text: &str) {
    let mut seen = Vec::new();
    let found = lines
        .map(Result::unwrap)
        .inspect(|it| seen.push(it.clone()))
        .any(|it| it.contains(text));
    assert!(found, "{text} is not in {seen:?}");
}

/// A topic `t` whose partition `index % 2` has the value `index`, written at minute `index` of the year 2020.
fn numbered() -> Cluster {
    let cluster = Cluster::start(1);
    tool(&cluster, "topics create t -p 2 --config retention.ms=-1").ok();
    for index in 0..6 {
        let options = format!(
            "t -p {} -k k{index} -H a:1 -H b=2 --timestamp 2020-01-01T00:0{index}Z",
            index % 2
        );
        produce(&cluster, &options, &format!("{index}\n")).ok();
    }
    cluster
}

fn sorted(text: &str) -> String {
    let mut lines = Vec::from_iter(text.lines());
    lines.sort_unstable();
    lines.concat()
}

#[test]
fn consume_and_search_select_the_same_records() {
    let cluster = numbered();
    for (options, expected) in [
        ("--last 3", "345"),
        ("--last 9 -p 1", "135"),
        ("--since 2020-01-01T00:02Z --until 2020-01-01T00:05Z", "234"),
        ("--last 1 --until 2020-01-01T00:02Z", "1"),
        ("--offset 2 --until now", "45"),
        ("--offset 3 --until now", ""),
        ("--partitions 0-1 --since 1h --until now", ""),
    ] {
        assert_eq!(
            sorted(&tool(&cluster, &format!("consume t {options}")).ok()),
            expected,
            "{options}"
        );
        let found = tool(&cluster, &format!("search t {options}")).ok();
        assert_eq!(found.lines().count(), expected.len(), "{options}: {found}");
    }
    let fields = tool(&cluster, "consume t --last 1 -f %t/%p/%o\\t%k=%v;%h;%D%%").ok();
    assert_eq!(fields, "t/1/2\tk5=5;a:1,b:2;2020-01-01T00:05:00.000Z%\n");
    for options in [
        "--last 1 -g g",
        "--last 1 -p 2",
        "--since soon",
        "--since 30",
        "--last 1 -f %x",
    ] {
        assert_eq!(
            tool(&cluster, &format!("consume t {options}")).code,
            Some(1),
            "{options}"
        );
    }
}

#[test]
fn offsets_are_copied_and_records_are_trimmed_only_on_request() {
    let cluster = numbered();
    let run = |line: &str| tool(&cluster, line);
    let saved = |group: &str| {
        sorted(&run(&format!("groups reset {group} -t t --to-current --export")).ok())
    };
    run("groups reset a -t t -p 1 --since 2020-01-01T00:02Z --new-group --execute").ok();
    run("groups reset b -t t -o latest --new-group --execute").ok();
    run("groups reset b --from-group a").ok();
    assert_eq!(saved("b"), "t,0,3t,1,3");
    run("groups reset b --from-group a --execute").ok();
    assert_eq!([saved("a"), saved("b")], ["t,0,nonet,1,1"; 2]);
    assert_eq!(
        run("groups reset b --from-group absent --execute").code,
        Some(1)
    );
    assert_eq!(
        run("groups reset b --from-group a -p 0 --execute").code,
        Some(1)
    );

    let left = || sorted(&run("consume t --until-end").ok());
    run("topics trim t --offset latest").ok();
    assert_eq!(run("topics trim t --offset 4 --execute").code, Some(1));
    assert_eq!(left(), "012345");
    run("topics trim t --until 2020-01-01T00:03Z --execute").ok();
    assert_eq!(left(), "345");
    run("topics trim t -p 1 -o latest --execute").ok();
    assert_eq!(left(), "4");

    run("topics set t retention.ms=1d cleanup.policy=compact,delete").ok();
    wait::retry(|| {
        let text = run("topics describe t").ok();
        let is_set =
            text.contains("retention.ms=86400000") && text.contains("policy=compact,delete");
        is_set.then_some(()).ok_or(text)
    });
    assert_eq!(run("topics create x 3").code, Some(1));
    assert_eq!(
        run("topics create x y").ok(),
        "Created topic x.\nCreated topic y.\n"
    );
}

#[test]
fn a_timeout_before_the_end_is_a_failure() {
    let cluster = Cluster::start(1);
    produce(&cluster, "t --create-topic", "a\n").ok();
    let ran = tool(&cluster, "consume t --until-end --timeout-ms 0");
    assert!(
        ran.code == Some(1) && ran.err.contains("records may be missing"),
        "{ran:?}"
    );
}

#[test]
fn a_consumer_waits_for_a_missing_topic_and_then_reads_all_of_it() {
    let cluster = Cluster::start(1);
    let mut consumer = Running::start(&cluster, "consume later");
    let mut err = lines(&mut consumer.0.stderr);
    await_line(&mut err, r#"Waiting for the topic "later""#);
    assert!(!tool(&cluster, "topics list").ok().contains("later"));
    produce(&cluster, "later --create-topic", "first\n").ok();
    await_line(&mut lines(&mut consumer.0.stdout), "first");
}

#[test]
fn a_consumer_says_that_its_group_has_no_coordinator() {
    let cluster = Cluster::up_with("--nodes 1", "offsets.topic.replication.factor=3");
    produce(&cluster, "t --create-topic", "one\n").ok();
    let tools = [
        "consume t --group g",
        "console-share-consumer --topic t --group g",
    ];
    for mut consumer in tools.map(|line| Running::start(&cluster, line)) {
        let mut err = lines(&mut consumer.0.stderr).map(Result::unwrap);
        let first = err.find(|it| it.starts_with("Waiting for")).unwrap();
        assert!(
            first.contains(r#"the coordinator of the group "g""#),
            "{first}"
        );
    }
}

#[test]
fn a_closed_terminal_ends_a_consumer_with_a_commit() {
    let cluster = Cluster::start(1);
    produce(&cluster, "t --create-topic", "one\n").ok();
    let mut consumer = Running::start(
        &cluster,
        "consume t -g g --from-beginning --command-property auto.commit.interval.ms=600000",
    );
    let mut out = lines(&mut consumer.0.stdout);
    await_line(&mut out, "one");
    // The tests may run under `nohup`, whose children ignore SIGHUP.
    let status =
        fs::read_to_string(format!("/proc/{}/status", consumer.0.id())).unwrap_or_default();
    let caught = status.lines().find_map(|it| it.strip_prefix("SigIgn:\t"));
    let is_heeded = caught.is_some_and(|it| u64::from_str_radix(it, 16).unwrap() & 1 == 0);
    let (signal, code) = if is_heeded {
        (Signal::HUP, 129)
    } else {
        (Signal::TERM, 143)
    };
    kill_process(Pid::from_child(&consumer.0), signal).unwrap();
    assert_eq!(consumer.0.wait().unwrap().code(), Some(code));
    let saved = tool(
        &cluster,
        "groups reset g --all-topics --to-current --export",
    )
    .ok();
    assert!(saved.contains(",1\n"), "{saved}");
}

#[test]
fn a_refusal_names_the_rights_of_its_command() {
    let cluster = Cluster::up("--secure --nodes 1");
    for line in [
        "topics create t",
        "configs --alter --user tenant --add-config SCRAM-SHA-512=[password=secret]",
    ] {
        tool(
            &cluster,
            &format!("{line} --command-config client.properties"),
        )
        .ok();
    }
    let own = fs::read_to_string(cluster.directory().join("client.properties")).unwrap();
    let login = "sasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=\"tenant\" password=\"secret\";";
    fs::write(
        cluster.directory().join("tenant.properties"),
        format!("{}\n{login}\n", own.replace("sasl.", "#sasl.")),
    )
    .unwrap();
    for (line, right) in [
        ("topics create u", "Create on the topic"),
        ("topics list-deleted", "Describe on the cluster"),
        ("topics trim t -o 0", "Delete on the topic"),
        ("consume t --until-end", "Read on the topic"),
        ("produce t", "Write on the topic"),
        ("groups describe g", "Describe on the group"),
        ("groups reset g --from-group h", "Read on the group"),
        ("acls --list", "Describe on the cluster"),
        ("health --acknowledge-losses", "AlterConfigs on the cluster"),
        ("cluster-links --pause --link l", "Alter on the cluster"),
    ] {
        let line = format!("{line} --bootstrap-server {{B}} --command-config tenant.properties");
        wait::retry(|| {
            let ran = cluster.run_with_input(&line, "x\n");
            let is_named = ran.code != Some(0) && ran.err.contains(right);
            is_named
                .then_some(())
                .ok_or_else(|| format!("{line}: {ran:?}"))
        });
    }
}
