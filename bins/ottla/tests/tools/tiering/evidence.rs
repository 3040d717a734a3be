//! Remote segments stay without evidence of their deletion, and tools recognize a location that is no bucket.

use std::fs;

use super::{RECORD_BYTES, audit, await_offset, create, expect, files, until};
use crate::{
    health::verdict,
    replicas::{produce, tool},
    server::{
        cluster::Cluster,
        tool::{command, finish},
    },
};

fn segments(cluster: &Cluster) -> usize {
    let all = files(&cluster.directory().join("bucket"));
    all.iter()
        .filter(|it| it.extension().is_some_and(|it| it == "log"))
        .count()
}

#[test]
fn segments_of_adopted_unknown_and_kept_topics_stay_until_they_are_purged() {
    let cluster = Cluster::up("--nodes 1 --tiered");
    let topics = ["adopted", "deleted", "unknown"];
    for topic in topics {
        create(&cluster, topic, "retention.ms=-1");
        produce(cluster.bootstrap(), (topic, 1), RECORD_BYTES, |it| it < 1);
    }
    for topic in topics {
        await_offset(&cluster, topic, "earliest-local", 1);
    }
    cluster.control("kill 1");
    let all = files(cluster.directory());
    let data = all
        .iter()
        .find(|it| it.ends_with("meta.properties"))
        .unwrap()
        .parent()
        .unwrap();
    for lost in ["__cluster_metadata-0", "unknown-0"] {
        fs::remove_dir_all(data.join(lost)).unwrap();
    }
    let mut adopt = command("", "storage adopt --config node-1.properties --execute");
    let adopted = finish(adopt.current_dir(cluster.directory()), "").ok();
    assert_eq!(
        adopted.matches("remote.storage.enable=true").count(),
        2,
        "{adopted}"
    );
    cluster.control("restart 1");
    until(|| {
        let answer = tool(&cluster, "health --confirm-settings").ok();
        answer.contains("Confirmed").then_some(()).ok_or(answer)
    });
    tool(&cluster, "topics --delete --topic deleted").ok();
    until(|| {
        let log = fs::read_to_string(cluster.directory().join("node-1.log")).unwrap();
        log.contains("Keeping 1 remote segment of topic \"unknown\"")
            .then_some(())
            .ok_or(log)
    });
    let answer = expect(&cluster, "", (0, "deleted-topic"));
    assert_eq!(segments(&cluster), 3);

    for item in answer["findings"][0]["items"].as_array().unwrap() {
        let [name, id] = ["topic", "topicId"].map(|it| item[it].as_str().unwrap());
        assert_eq!(item["keptUntilMs"].is_i64(), name == "deleted");
        tool(&cluster, &format!("topics --purge --topic {name}:{id}")).ok();
    }
    until(|| {
        let (_, causes, _) = audit(&cluster, "");
        causes.is_empty().then_some(()).ok_or(causes)
    });
    assert_eq!(segments(&cluster), 1);

    let empty = tempfile::tempdir().unwrap();
    for (name, words) in [
        ("tiering audit", "not this cluster's bucket"),
        ("restore", "not the bucket of a cluster"),
    ] {
        let ran = tool(
            &cluster,
            &format!("{name} --bucket file://{}", empty.path().display()),
        );
        assert!(
            ran.code != Some(0) && format!("{}{}", ran.out, ran.err).contains(words),
            "{ran:?}"
        );
    }
    let markers = cluster.directory().join("bucket/ottla/identity");
    fs::remove_dir_all(markers).unwrap();
    verdict(
        cluster.bootstrap(),
        "",
        "Degraded: broker 1 cannot find the cluster's bucket.",
    );
}

#[test]
fn a_deletion_in_older_metadata_spares_an_undeleted_topic_without_new_uploads() {
    let cluster = Cluster::up("--nodes 1 --tiered");
    create(&cluster, "quiet", "retention.ms=-1");
    produce(cluster.bootstrap(), ("quiet", 1), RECORD_BYTES, |it| it < 1);
    await_offset(&cluster, "quiet", "earliest-local", 1);
    let ok = |line: &str| tool(&cluster, line).ok();
    let catalogue_ends = || tool(&cluster, "get-offsets --topic __remote_log_metadata").out;
    let before = catalogue_ends();
    ok("topics --delete --topic quiet");
    let metadata = || {
        files(cluster.directory())
            .into_iter()
            .filter(|it| it.parent().unwrap().ends_with("__cluster_metadata-0"))
    };
    cluster.control("kill 1");
    let copy = Vec::from_iter(metadata().map(|it| (fs::read(&it).unwrap(), it)));
    cluster.control("restart 1");
    ok("topics --undelete --topic quiet --accept-loss --execute");
    until(|| {
        let ends = catalogue_ends();
        (ends.len() == before.len() && ends != before)
            .then_some(())
            .ok_or(ends)
    });

    cluster.control("kill 1");
    metadata().for_each(|it| fs::remove_file(it).unwrap());
    for (contents, path) in copy {
        fs::write(path, contents).unwrap();
    }
    cluster.control("restart 1");
    ok(
        "configs --alter --entity-type brokers --entity-default --add-config ottla.deleted.topic.retention.ms=0",
    );
    until(|| {
        let log = fs::read_to_string(cluster.directory().join("node-1.log")).unwrap();
        log.contains("Keeping 1 remote segment")
            .then_some(())
            .ok_or(log)
    });
    assert_eq!(segments(&cluster), 1);
}
