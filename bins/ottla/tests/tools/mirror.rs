//! `ottla mirror-maker` as a process, and the scripts that stand for it.

use std::{
    fs,
    io::{BufRead as _, BufReader, Read as _, Write as _},
    net::{TcpListener, TcpStream},
    path::Path,
    process::Stdio,
};

use ottla_test_wait as wait;
use rustix::process::Signal;
use tempfile::TempDir;

use crate::server::{
    Server,
    process::Process,
    tool::{Ran, command, finish, run},
};

const SAMPLE: &str = include_str!("../../../../packaging/archive/connect-mirror-maker.properties");

fn run_in(directory: &Path, line: &str) -> Ran {
    finish(
        command("", line)
            .current_dir(directory)
            .env("LOG_DIR", directory),
        "",
    )
}

#[test]
fn failures_have_the_exit_codes_of_apaches_script() {
    let directory = TempDir::new().unwrap();
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let taken = taken.local_addr().unwrap();
    let valid = ["localhost:9092", "localhost:9192"]
        .iter()
        .fold(format!("{SAMPLE}tasks.max=2\n"), |text, address| {
            text.replace(address, &taken.to_string())
        });
    fs::write(
        directory.path().join("invalid"),
        format!("{valid}transforms=mask\ntopics=("),
    )
    .unwrap();
    fs::write(directory.path().join("valid"), valid).unwrap();
    for (arguments, code, texts) in [
        ("", 1, &["USAGE"][..]),
        ("valid --cluster A", 255, &["--clusters"]),
        ("missing", 255, &["missing cannot be read"]),
        (
            "invalid",
            2,
            &["transforms is not supported", "topics cannot be"],
        ),
        (
            "-daemon invalid",
            1,
            &[
                "Kafka MirrorMaker did not start",
                "transforms is not supported",
            ],
        ),
        (
            "valid --clusters C",
            2,
            &["the selected cluster C is not listed in clusters"],
        ),
        (
            &format!("valid --metrics-listener {taken}"),
            3,
            &["--metrics-listener", "in use"],
        ),
        (
            "valid --check",
            0,
            &[
                "A.TOPIC",
                "B->A (heartbeats only)",
                "tasks.max has no effect",
            ],
        ),
    ] {
        let ran = run_in(
            directory.path(),
            &format!("connect-mirror-maker.sh {arguments}"),
        );
        let output = format!("{}{}", ran.out, ran.err);
        assert!(
            ran.code == Some(code) && texts.iter().all(|it| output.contains(it)),
            "{arguments}: {ran:?}"
        );
    }
}

#[test]
fn the_old_script_prints_a_file_that_continues_its_work() {
    let directory = TempDir::new().unwrap();
    let (source, target) = (Server::start_new(), Server::start_new());
    let (from, to) = (source.address(), target.address());
    run(
        from,
        "topics --bootstrap-server {B} --create --topic orders",
    )
    .ok();
    finish(
        &mut command(
            from,
            "console-producer --bootstrap-server {B} --topic orders",
        ),
        "old\nnew\n",
    )
    .ok();
    run(from, "consumer-groups --bootstrap-server {B} --group mm1 --topic orders --reset-offsets --to-offset 1 --new-group --execute").ok();
    let write = |name, text: String| fs::write(directory.path().join(name), text).unwrap();
    write(
        "c",
        format!(
            "bootstrap.servers={from}\ngroup.id=mm1\nsecurity.protocol=PLAINTEXT\nssl.key.password=hunter2"
        ),
    );
    write("p", format!("bootstrap.servers={to}\nlinger.ms=1"));

    let old =
        "run-class kafka.tools.MirrorMaker --consumer.config c --producer.config p --num.streams 2";
    let refused = run_in(
        directory.path(),
        &format!("{old} --whitelist a --message.handler com.example.Handler"),
    );
    assert!(
        refused.code == Some(1) && refused.err.contains("--message.handler"),
        "{refused:?}"
    );
    let file = run_in(directory.path(), &format!(r"{old} --whitelist '\w+ers'")).ok();
    assert!(
        !file.contains("hunter2") && file.contains("--num.streams has no equivalent"),
        "{file}"
    );
    write("mm2", file + "offset.storage.partitions=1");

    let mut mirror = command("", "mirror-maker mm2 --metrics-listener 127.0.0.1:0");
    let mut mirror = Process::spawn(mirror.current_dir(directory.path()).stderr(Stdio::piped()));
    let mut log = BufReader::new(mirror.stderr.take().unwrap())
        .lines()
        .map(Result::unwrap);
    let address = |line: String| Some(line.split_once("http://")?.1.split_once('/')?.0.to_owned());
    let address = log.find_map(address).unwrap();
    let copied = r#"ottla_mirror_records_total{source="source",target="target",topic="orders"} "#;
    let records = wait::for_value("a record is copied", || {
        let (mut stream, mut page) = (TcpStream::connect(&address).unwrap(), String::new());
        stream
            .write_all(b"GET /metrics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
            .unwrap();
        stream.read_to_string(&mut page).unwrap();
        let records = page.lines().find_map(|it| it.strip_prefix(copied));
        records.filter(|it| *it != "0").map(str::to_owned)
    });
    assert_eq!(records, "1");
    let read = "console-consumer --bootstrap-server {B} --topic orders --partition 0 --offset earliest --max-messages 1";
    assert_eq!(run(to, read).ok(), "new\n");

    mirror.signal(Signal::TERM);
    assert!(log.any(|line| line.contains("INFO Kafka MirrorMaker stopped.")));
    assert_eq!(wait::for_exit(&mut mirror).code(), Some(0));
}
