//! The `repartitions` archives: a finished repartition, one in progress, and the use of topics.

use std::{collections::BTreeMap, fs, path::Path};

use serde_json::Value;

use super::{
    Server, committed,
    features::{check_prints, tool},
    start_with, unpack,
};

const KEYS: usize = 5;

/// Checks that `topic` has the first `count` records, and each key's records in order and in one partition.
fn check_keys(server: &Server, topic: &str, count: usize) {
    let consume = format!(
        "consume {topic} --until-end --isolation-level read_committed \
         --formatter-property print.partition=true --formatter-property print.key=true"
    );
    let printed = tool(server, &consume);
    let mut found: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for line in printed.lines() {
        let (partition_and_key, value) = line.rsplit_once('\t').unwrap();
        found.entry(partition_and_key).or_default().push(value);
    }
    let mut found = Vec::from_iter(found.into_values());
    found.sort_unstable();
    let of_key = |key| Vec::from_iter((key..count).step_by(KEYS).map(|it| format!("value-{it}")));
    assert_eq!(found, Vec::from_iter((0..KEYS).map(of_key)), "{topic}");
}

fn check_repartitioned(server: &Server, topic: &str) {
    let settings = ["PartitionCount: 3", "ottla.partitioner=murmur2"];
    check_prints(
        server,
        &format!("topics --describe --topic {topic}"),
        &settings,
    );
    check_keys(server, topic, 30);
    // The ends of the first 20 records.
    let offsets = [(0, 8), (1, 4), (2, 8)];
    assert_eq!(committed(server, "readers", topic), offsets.into());
}

/// The stored times of the last write and the last read of the topic with this id.
fn stored_use(directory: &Path, id: &str) -> [i64; 2] {
    let file = fs::read_to_string(directory.join("ottla.topic-use")).unwrap();
    let mut fields = file
        .lines()
        .find(|line| line.contains(id))
        .unwrap()
        .rsplit(' ');
    let mut next = || fields.next().unwrap().parse().unwrap();
    let read = next();
    [next(), read]
}

fn topic_id(server: &Server, topic: &str) -> String {
    let described = tool(server, &format!("topics describe {topic} --output json"));
    let described: Value = serde_json::from_str(&described).unwrap();
    described[0]["topicId"].as_str().unwrap().to_owned()
}

fn check_archive(name: &str) {
    let server = start_with(
        unpack(name),
        &["ottla.deleted.topic.retention.ms=3153600000000"],
    );
    let ids = ["used", "idle"].map(|topic| topic_id(&server, topic));
    check_repartitioned(&server, "finished");

    let finish = "topics repartition copying --finish --execute";
    check_prints(&server, finish, &["20 copied"]);
    check_repartitioned(&server, "copying");

    let deleted = tool(&server, "topics --list-deleted");
    let original = deleted
        .lines()
        .find(|line| line.starts_with("finished"))
        .unwrap();
    let id = original.split_whitespace().nth(1).unwrap();
    tool(&server, "topics --delete --topic finished");
    tool(
        &server,
        &format!("topics --undelete --topic finished:{id} --execute"),
    );
    check_keys(&server, "finished", 20);

    // Whether a tool shows the stored times depends on the archive's age, but the node keeps them in any case.
    let directories = [unpack(name), server.stop()];
    let [archived, kept] = directories
        .each_ref()
        .map(|directory| ids.each_ref().map(|id| stored_use(directory.path(), id)));
    assert!(archived[0].iter().all(|time| *time > 0), "{archived:?}");
    assert_eq!(kept, archived);
}

#[test]
fn repartitions_and_topic_use_of_5fcdac0f_continue_after_a_clean_stop() {
    check_archive("5fcdac0f-repartitions-stopped");
}

#[test]
fn repartitions_and_topic_use_of_5fcdac0f_continue_after_a_crash() {
    check_archive("5fcdac0f-repartitions-killed");
}
