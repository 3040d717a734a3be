//! The procedure "Erase a key or a topic" of disks.md, on three nodes with tiered storage and a backup.

use std::{
    fs,
    path::{Path, PathBuf},
};

use ottla_test_wait::{retry, until};

use crate::server::{cluster::Cluster, tool::Ran};

/// Shorter intervals. The retention of deleted topics and of the backup is the default.
const SETTINGS: &str = "
ottla.backup.enable=true
ottla.backup.all.topics=true
ottla.tiering.max.upload.delay.ms=2000
ottla.journal.bytes=1048576
remote.log.manager.task.interval.ms=200
log.retention.check.interval.ms=500
log.initial.task.delay.ms=0
log.segment.delete.delay.ms=100
log.cleaner.backoff.ms=200
offsets.topic.num.partitions=1
";
/// The topics that lose a key, their records, and their existence.
const TOPICS: [(&str, &str); 3] = [
    ("users", "cleanup.policy=compact"),
    ("events", "remote.storage.enable=true"),
    ("orders", "remote.storage.enable=true"),
];
const BUCKET: &str = "--server-config node-1.properties";

fn produce(cluster: &Cluster, topic: &str, options: &str, lines: &str) {
    let command = format!(
        "console-producer --bootstrap-server {{B}} --topic {topic} {options} --command-property retries=1000 \
         --reader-property parse.key=true --reader-property null.marker=NULL"
    );
    cluster.run_with_input(&command, lines).ok();
}

fn write_marked(cluster: &Cluster, options: &str) {
    for (topic, _) in TOPICS {
        produce(
            cluster,
            topic,
            options,
            &format!("alice\tMARKED-{topic}\nbob\tinnocent\n"),
        );
    }
}

fn wait_in_sync(cluster: &Cluster) {
    until("all replicas are in sync", || {
        let ran =
            cluster.run("topics --bootstrap-server {B} --describe --under-replicated-partitions");
        ran.code == Some(0) && ran.out.is_empty()
    });
}

/// The files below `path` that have `text` uncompressed. This check does not rely on the tools.
fn holders(path: &Path, text: &str) -> Vec<PathBuf> {
    if let Ok(entries) = fs::read_dir(path) {
        return entries
            .flatten()
            .flat_map(|it| holders(&it.path(), text))
            .collect();
    }
    let has_text = fs::read(path).is_ok_and(|it| String::from_utf8_lossy(&it).contains(text));
    Vec::from_iter(has_text.then(|| path.to_owned()))
}

fn search_node(cluster: &Cluster, id: u16, text: &str) -> Ran {
    cluster.run(&format!(
        "storage search --config node-{id}.properties --text {text}"
    ))
}

fn search_bucket(cluster: &Cluster, text: &str) -> Ran {
    cluster.run(&format!("backup search {BUCKET} --text {text}"))
}

fn passed(ran: Ran) -> Result<(), String> {
    if ran.code == Some(0) {
        Ok(())
    } else {
        Err(ran.out + &ran.err)
    }
}

/// A cluster with the marked values in segments, journals, set-aside files and the bucket.
fn marked_cluster() -> Cluster {
    let cluster = Cluster::up("--nodes 3 --tiered");
    for (topic, setting) in TOPICS {
        cluster.run(&format!("topics --bootstrap-server {{B}} --create --topic {topic} --replica-assignment 1:2:3 --config {setting}")).ok();
    }
    write_marked(&cluster, "");
    for id in 1..=3 {
        let path = cluster.directory().join(format!("node-{id}.properties"));
        fs::write(&path, fs::read_to_string(&path).unwrap() + SETTINGS).unwrap();
        cluster.control(&format!("restart {id}"));
        wait_in_sync(&cluster);
    }
    for (id, suffix) in [(1, "diverged"), (2, "truncated"), (3, "quarantined")] {
        cluster.control(&format!("kill {id}"));
        // Whether a kill leaves such a file is a matter of timing.
        for (topic, _) in TOPICS {
            let segment = cluster
                .directory()
                .join(format!("data-{id}/{topic}-0/{:020}.log", 0));
            fs::copy(&segment, segment.with_extension(format!("log.{suffix}"))).unwrap();
        }
        write_marked(&cluster, "--compression-codec zstd");
        cluster.control(&format!("restart {id}"));
        wait_in_sync(&cluster);
    }
    until("a journal has the values", || {
        write_marked(&cluster, "");
        search_node(&cluster, 1, "MARKED")
            .out
            .contains("ottla.journal")
    });
    until("chunks and remote segments have the values", || {
        let found = search_bucket(&cluster, "MARKED").out;
        found.contains("FOUND: events-")
            && found.contains("FOUND: orders-")
            && search_bucket(&cluster, "MARKED-users").code == Some(3)
    });
    cluster
}

#[test]
fn erased_values_leave_every_file_and_object() {
    let cluster = &marked_cluster();
    cluster.control("kill 3");
    let offsets = r#"{"version":1,"partitions":[{"topic":"events","partition":0,"offset":-1}]}"#;
    fs::write(cluster.directory().join("offsets.json"), offsets).unwrap();
    for command in [
        "configs --alter --topic users --add-config max.compaction.lag.ms=100",
        "delete-records --offset-json-file offsets.json",
        "topics --delete --topic orders",
        "topics --purge --topic orders",
    ] {
        retry(|| passed(cluster.run(&format!("{command} --bootstrap-server {{B}}"))));
    }
    produce(cluster, "users", "", "alice\tNULL\n");
    assert_eq!(search_node(cluster, 3, "MARKED").code, Some(3));
    cluster.control("restart 3");
    retry(|| {
        produce(cluster, "users", "", "alice\tNULL\n");
        (1..=3).try_for_each(|id| passed(search_node(cluster, id, "MARKED")))
    });
    retry(|| {
        for what in ["users --history", "events --history", "orders"] {
            passed(cluster.run(&format!(
                "backup erase {BUCKET} --bootstrap-server {{B}} --execute --topic {what}"
            )))?;
        }
        passed(search_bucket(cluster, "MARKED"))
    });
    assert_eq!(
        holders(cluster.directory(), "MARKED"),
        Vec::<PathBuf>::new()
    );
    assert_eq!(search_bucket(cluster, "innocent").code, Some(3));
    retry(|| passed(cluster.run(&format!("backup verify {BUCKET}"))));
    let read = cluster.run("console-consumer --bootstrap-server {B} --topic users --partition 0 --offset earliest --max-messages 1");
    assert_eq!(read.ok(), "innocent\n");
    let unmounted = cluster
        .run("storage search --config node-1.properties --override log.dirs=absent --text MARKED");
    assert!(
        unmounted.code == Some(1) && unmounted.out.contains("NOT CHECKED"),
        "{unmounted:?}"
    );
}
