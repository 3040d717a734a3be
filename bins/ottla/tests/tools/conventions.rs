//! The help, the errors and the exit codes of every command as `ottla COMMAND`, in a pipe and on a terminal.

use std::{
    fs,
    io::{BufRead as _, BufReader},
    process::{Command, Stdio},
};

use ottla_cli::tool_for;
use ottla_test_wait::sample_or_all;
use ottla_types::text::shell_word;
use tempfile::TempDir;

use crate::{
    commands::CONNECTING,
    server::{
        cluster::Cluster,
        tool::{Ran, command, finish, run},
    },
};

/// `ottla LINE` in a pipe, and on a terminal if `script` of util-linux can provide one.
pub(crate) fn in_both_places(line: &str) -> Vec<Command> {
    let piped = command("", line);
    let binary = shell_word(env!("CARGO_BIN_EXE_ottla"));
    let mut terminal = Command::new("script");
    terminal
        .args(["-qec", &format!("exec {binary} {line}"), "/dev/null"])
        .env("SHELL", "/bin/sh");
    for (name, value) in piped.get_envs() {
        match value {
            Some(value) => terminal.env(name, value),
            None => terminal.env_remove(name),
        };
    }
    std::iter::once(piped)
        .chain(cfg!(target_os = "linux").then_some(terminal))
        .collect()
}

/// The commands of `ottla help` and their sub-commands, with the options of those that are tools.
fn all_commands() -> Vec<(String, Vec<String>)> {
    let options = |command: &clap::Command| {
        let shown = command.get_arguments().filter(|it| !it.is_hide_set());
        Vec::from_iter(shown.filter_map(|it| Some(format!("--{}", it.get_long()?))))
    };
    let local = ["up", "add", "status", "kill", "restart", "down"];
    let mut all = Vec::from(local.map(|it| (format!("cluster {it}"), Vec::new())));
    let help = run("", "help").ok();
    for name in help
        .lines()
        .filter_map(|it| it.strip_prefix("  ")?.split(' ').next())
    {
        let tool = tool_for(name).map(ottla_cli::Tool::command);
        let outer = tool.as_ref().map(options).unwrap_or_default();
        for inner in tool.iter().flat_map(clap::Command::get_subcommands) {
            all.push((
                format!("{name} {}", inner.get_name()),
                [options(inner), outer.clone()].concat(),
            ));
        }
        // The help of `ottla cluster` is about the local cluster.
        all.push((
            name.to_owned(),
            if name == "cluster" { Vec::new() } else { outer },
        ));
    }
    assert!(all.len() > 100);
    all
}

#[track_caller]
fn assert_plain_failure(line: &str, ran: &Ran, cause: &str) {
    let text = format!("{}{}", ran.out, ran.err);
    let is_java = ["Exception", "org.apache.", "joptsimple"]
        .iter()
        .any(|it| text.contains(it));
    assert!(
        matches!(ran.code, Some(1..=4 | 255)) && text.contains(cause) && !is_java,
        "{line}: {ran:?}"
    );
}

#[test]
fn every_command_prints_its_help_and_names_a_misspelt_option() {
    let check = |(index, (name, options)): &(usize, (String, Vec<String>))| {
        // In a sample, only every eighth command gets all flags, and a terminal.
        let is_thorough = index % sample_or_all(8, 1) == 0;
        let count = if is_thorough { 2 } else { 1 };
        let commands = |line: &str| in_both_places(line).into_iter().take(count);
        for flag in ["--help", "-h"].into_iter().take(count) {
            for mut command in commands(&format!("{name} {flag}")) {
                let ran = finish(&mut command, "");
                let is_whole = ran.out.to_lowercase().contains("usage:")
                    && options.iter().all(|it| ran.out.contains(it));
                let has_stray_style = command.get_program() != "script" && ran.out.contains('\x1b');
                assert!(
                    ran.code == Some(0) && ran.err.is_empty() && is_whole && !has_stray_style,
                    "{name} {flag}: {ran:?}"
                );
            }
        }
        for mut command in commands(&format!("{name} --botstrap-server")) {
            assert_plain_failure(name, &finish(&mut command, ""), "--botstrap-server");
        }
    };
    let all = Vec::from_iter(all_commands().into_iter().enumerate());
    std::thread::scope(|scope| {
        for part in all.chunks(16) {
            scope.spawn(move || part.iter().for_each(check));
        }
    });
}

/// The commands that connect to a broker, besides [`CONNECTING`].
const ALSO_CONNECTING: [&str; 9] = [
    "check --timeout-ms 300",
    "cluster-links --list",
    "consume a --until-end",
    "groups describe a",
    "groups reset a --all-topics --to-earliest --execute",
    "produce a",
    "schemas list",
    "tiering audit",
    "topics create a",
];

/// The commands that wait for a server until they are stopped, and only warn.
const WAITING: [&str; 5] = [
    "console-consumer",
    "console-share-consumer",
    "verifiable-consumer",
    "verifiable-producer",
    "verifiable-share-consumer",
];

#[test]
fn every_tool_reports_an_unreachable_server_in_plain_words() {
    // The socket reserves a port, and refuses connections.
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let address = socket.local_addr().unwrap().to_string();
    let directory = TempDir::new().unwrap();
    let offsets = r#"{"version":1,"partitions":[{"topic":"a","partition":0,"offset":1}]}"#;
    let timeouts = "default.api.timeout.ms=300\nrequest.timeout.ms=300\nmax.block.ms=300\n";
    fs::write(directory.path().join("offsets.json"), offsets).unwrap();
    fs::write(directory.path().join("short"), timeouts).unwrap();
    let check = |name: &str, mut command: Command| {
        command.current_dir(directory.path());
        if WAITING.contains(&name) {
            return assert_warns(command, &address);
        }
        let input = if name.contains("produce") {
            "a record\n"
        } else {
            ""
        };
        assert_plain_failure(name, &finish(&mut command, input), "");
    };
    std::thread::scope(|scope| {
        for line in CONNECTING.into_iter().chain(ALSO_CONNECTING) {
            let line = line.replace(" --command-config empty", "");
            let (name, rest) = line.split_once(' ').unwrap_or((&line, ""));
            let connection = format!("--bootstrap-server {address} --command-config short");
            let whole = match name {
                "features" | "metadata-quorum" | "transactions" => {
                    format!("{name} {connection} {rest}")
                }
                "replica-verification" => {
                    format!("{line} --broker-list {address} --command-config short")
                }
                "streams-application-reset" => format!("{line} {connection} --dry-run"),
                "consumer-perf-test" | "share-consumer-perf-test" => {
                    format!("{line} {connection} --timeout 300")
                }
                "schemas" => format!("{line} --schema-registry http://{address}"),
                "tiering" => format!(
                    "{line} {connection} --bucket file://{}",
                    directory.path().display()
                ),
                "top" => format!("{line} {connection} --once"),
                _ => format!("{line} {connection}"),
            };
            for command in in_both_places(&whole) {
                let name = name.to_owned();
                scope.spawn(move || check(&name, command));
            }
        }
    });
}

/// Runs `command` until it warns about `address`.
fn assert_warns(mut command: Command, address: &str) {
    let (reader, writer) = std::io::pipe().unwrap();
    command
        .stdin(Stdio::piped())
        .stdout(writer.try_clone().unwrap())
        .stderr(writer);
    let mut process = command.spawn().unwrap();
    let shown = format!("{command:?}");
    drop(command);
    let found = BufReader::new(reader)
        .lines()
        .map(Result::unwrap)
        .find(|it| it.contains(address));
    process.kill().unwrap();
    process.wait().unwrap();
    assert!(
        found.as_ref().is_some_and(|it| it.starts_with("warning: ")),
        "{shown}: {found:?}"
    );
}

#[test]
fn a_failure_exits_with_0_only_under_kafkas_names() {
    let cluster = Cluster::start(1);
    cluster
        .run("topics create a --config max.message.bytes=100 -b {B}")
        .ok();
    let offsets = r#"{"version":1,"partitions":[{"topic":"a","partition":0,"offset":7}]}"#;
    fs::write(cluster.directory().join("offsets.json"), offsets).unwrap();
    let run = |line: &str| {
        let line = line.replace('@', "--bootstrap-server {B}");
        finish(
            command(cluster.bootstrap(), &line).current_dir(cluster.directory()),
            "",
        )
    };
    for (line, cause) in [
        ("consumer-groups @ --describe --group nobody", "nobody"),
        ("consumer-groups @ --delete --group nobody", "nobody"),
        (
            "consumer-groups @ --delete-offsets --group nobody --topic a",
            "does not exist",
        ),
        (
            "consumer-groups @ --reset-offsets --group nobody --all-topics --to-latest --execute",
            "nobody",
        ),
        (
            "consumer-groups @ --reset-offsets --group a --topic nothing --to-latest --execute",
            "nothing",
        ),
        ("configs @ --describe --topic nothing", "nothing"),
        ("consumer-groups --validate-regex (", "invalid"),
        (
            "share-groups @ --delete-offsets --group nobody --topic a",
            "rror",
        ),
        ("delete-records @ --offset-json-file offsets.json", "a-0"),
        (
            "producer-perf-test @ --topic a --num-records 1 --record-size 200 --throughput -1",
            "larger",
        ),
        (
            "consumer-perf-test @ --topic a --num-records 1 --timeout 1",
            "timeout",
        ),
        ("dump-log --files offsets.json", "offsets.json"),
    ] {
        assert_plain_failure(line, &run(line), cause);
        run(&format!("kafka-{line}")).ok();
    }
    let help = run("kafka-topics.sh --help");
    assert!(
        help.code == Some(1) && help.err.starts_with("This tool helps"),
        "{help:?}"
    );
    assert!(run("kafka-topics.sh --lsit").err.contains("joptsimple."));
}

#[test]
fn lost_output_is_a_failure_unless_its_reader_has_left() {
    let code = |out: Stdio| {
        command("", "storage random-uuid")
            .stdout(out)
            .output()
            .unwrap()
            .status
            .code()
    };
    assert_eq!(code(crate::server::unwritable()), Some(1));
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    assert_eq!(code(writer.into()), Some(0));
}

#[test]
fn every_command_that_lists_or_describes_has_json_output() {
    for (name, options) in all_commands() {
        let reads = |word: &str| {
            ["list", "describe", "status", "show", "info"]
                .iter()
                .any(|it| word.starts_with(it))
        };
        if name.split(' ').any(reads)
            || options
                .iter()
                .any(|it| it == "--list" || it == "--describe")
        {
            assert!(
                run("", &format!("{name} -h")).ok().contains("--output"),
                "{name}"
            );
        }
    }
    for tool in ["storage", "features"] {
        let json = |line: &str| run("", &format!("{tool} {line} --output json")).json();
        assert_eq!(
            json("version-mapping --release-version 4.0")["group.version"],
            1
        );
        assert_eq!(
            json("feature-dependencies --feature group.version=1")[0]["level"],
            1
        );
    }
    let cluster = Cluster::start(1);
    let status = || cluster.try_control("status --output json").json();
    assert_eq!(
        status()["nodes"][0]["process"],
        cluster.pid(1).as_raw_nonzero().get()
    );
    assert!(cluster.control("down").contains("is stopped"));
    assert!(cluster.control("down").contains("was not running"));
    assert_eq!(status()["nodes"][0]["state"], "stopped");
}
