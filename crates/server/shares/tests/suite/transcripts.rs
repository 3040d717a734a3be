//! Transcripts of the outputs of share partitions and their coordinator, command by command, and a
//! comparison of their answers with those of Apache Kafka.

use crate::script::{Keeper, Line, Script, Sharing};
use crate::transcript_files;

#[test]
fn every_transcript_holds() {
    transcript_files::check(env!("CARGO_MANIFEST_DIR"), || {
        let mut script = Script::new();
        move |command: &str| script.run(command)
    });
}

#[test]
fn members_get_the_answers_of_apache_kafka() {
    compare("tests/recorded/partition", || {
        let mut sharing = Sharing::new(true);
        move |line: &Line<'_>| sharing.run(line)
    });
}

#[test]
fn the_coordinator_gives_the_answers_of_apache_kafka() {
    compare("tests/recorded/coordinator", || {
        let mut keeper = Keeper::new(true);
        move |line: &Line<'_>| keeper.run(line)
    });
}

/// The records in `recorded/log` are those that Apache Kafka wrote for the requests in
/// `recorded/coordinator/loaded.txt`.
#[test]
fn records_are_those_of_apache_kafka() {
    let requests = include_str!("../recorded/coordinator/loaded.txt");
    let mut keeper = Keeper::new(true);
    keeper.run(&Line::new("snapshot-after 4"));
    for line in requests.lines().filter(|line| !line.starts_with('#')) {
        keeper.run(&Line::new(line.split(" -> ").next().unwrap()));
    }
    let log = include_str!("../recorded/log/loaded.txt").lines();
    let log = log.filter(|line| !line.starts_with('#')).map(|line| {
        let (key, value) = line.split_once(' ').unwrap();
        (bytes(key), (value != "-").then(|| bytes(value)))
    });
    let mut loaded = Keeper::new(true);
    loaded.replace_log(log.collect());
    let without_times = |keeper: &Keeper| {
        let records = keeper.records().into_iter();
        let records = records.map(|record| record.split(" created=").next().unwrap().to_owned());
        records.collect::<Vec<_>>()
    };
    assert_eq!(without_times(&keeper), without_times(&loaded));

    let read = requests.lines().rfind(|line| line.starts_with("read 0"));
    assert_eq!(loaded.run(&Line::new("read 0 leader=1")), [read.unwrap()]);
}

fn bytes(hex: &str) -> Vec<u8> {
    let digits = hex.as_bytes().chunks(2);
    let digits = digits.map(|pair| std::str::from_utf8(pair).unwrap());
    digits
        .map(|pair| u8::from_str_radix(pair, 16).unwrap())
        .collect()
}

/// Runs the requests in a folder. The answers there are those of Apache Kafka 4.3.1, recorded with
/// `interop/python/shares.py`.
fn compare<R: FnMut(&Line<'_>) -> Vec<String>>(folder: &str, start: impl Fn() -> R) {
    for (path, text) in transcript_files::read(env!("CARGO_MANIFEST_DIR"), folder) {
        let mut run = start();
        let mut actual = String::new();
        for line in text.lines() {
            let request = line.split(" -> ").next().unwrap();
            if request.is_empty() || request.starts_with('#') {
                actual += &format!("{line}\n");
                continue;
            }
            let answers = run(&Line::new(request));
            let answer = answers.last().map_or(request, |answer| answer);
            actual += &format!("{answer}\n");
        }
        assert!(actual == text, "{} gives\n{actual}", path.display());
    }
}

#[test]
fn a_late_write_does_not_lower_the_count_of_completed_deliveries() {
    let mut keeper = Keeper::new(true);
    keeper.run(&Line::new("initialize 0 start=0"));
    for (write, expected) in [
        ("start=0 done=5", "start=0 done=5"),
        ("start=0 done=3", "start=0 done=5"),
        ("start=4 done=1", "start=4 done=1"),
        ("start=0 done=9", "start=4 done=1"),
        ("start=4 done=-1", "start=4 done=-1"),
    ] {
        keeper.run(&Line::new(&format!("write 0 {write}")));
        let summary = keeper.run(&Line::new("summary 0"));
        assert_eq!(
            summary,
            [format!("summary 0 -> epoch=0 leader=0 {expected}")]
        );
    }
}
