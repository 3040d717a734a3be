//! Deletions by pattern, and deleted topics of which something is missing.

use std::fs;

use ottla_test_wait::{block_on, until};
use ottla_types::ErrorCode;

use super::{SETTINGS, delete, deleted, offset, produce, refused, tool};
use crate::server::cluster::Cluster;

fn create(cluster: &Cluster, topics: &[&str]) {
    for topic in topics {
        tool(
            cluster,
            &format!("topics --create --topic {topic} --partitions 1"),
        )
        .ok();
    }
}

/// One node with the topic `orders`, in which a consumer group and a share group are at offset 1.
fn with_groups() -> Cluster {
    let cluster = Cluster::up_with("--nodes 1", SETTINGS);
    create(&cluster, &["orders"]);
    produce(&cluster, "a\n");
    for kind in ["consumer", "share"] {
        tool(
            &cluster,
            &format!(
                "{kind}-groups --reset-offsets --group {kind} --topic orders --to-latest --new-group --execute"
            ),
        )
        .ok();
    }
    cluster
}

#[test]
fn everything_returns_with_the_pattern_that_deleted_it() {
    let cluster = with_groups();
    create(&cluster, &["other"]);
    let ran = tool(&cluster, "topics --delete --topic .*");
    assert!(
        ran.err.contains("__consumer_offsets is left") && !ran.err.contains("--purge"),
        "{ran:?}"
    );
    assert_eq!(ran.ok(), "");
    let plan = tool(&cluster, "topics --undelete --topic .* --output json").json();
    assert_eq!(plan["topics"][1]["plan"]["name"], "other");
    for expected in ["Undeleted 2 of 2", "orders is an undeleted topic already"] {
        let out = tool(&cluster, "topics --undelete --topic .* --execute").ok();
        assert!(out.contains(expected), "{out}");
    }
    for kind in ["consumer", "share"] {
        assert_eq!(offset(&cluster, kind, "orders").as_deref(), Some("1"));
    }
    let is_named = |topic| {
        tool(&cluster, "health")
            .out
            .contains(&format!("retention of {topic} is still off"))
    };
    until("the notices", || is_named("orders") && is_named("other"));
    tool(
        &cluster,
        "configs --alter --topic other --add-config retention.ms=-1",
    )
    .ok();
    until("the end of the notice about a chosen retention", || {
        !is_named("other")
    });
    tool(
        &cluster,
        "restore --enable-retention --execute --topic=orders --topic=other",
    )
    .ok();
    until("the end of the notice", || !is_named("orders"));
}

#[test]
fn a_taken_or_ambiguous_name_does_not_hold_up_the_other_topics() {
    let cluster = Cluster::up("--nodes 1");
    create(&cluster, &["taken", "twice", "usual"]);
    tool(&cluster, "topics --delete --topic .*").ok();
    create(&cluster, &["taken", "twice"]);
    tool(&cluster, "topics --delete --topic twice").ok();
    refused(
        &cluster,
        "topics --undelete --topic u.* --as x",
        "no pattern",
    );
    refused(&cluster, "topics --undelete --topic x.*", "matches no");
    for reason in ["taken: Another topic", "twice: 2 deleted topics"] {
        refused(
            &cluster,
            "topics --undelete --topic (?:t.*),usual --execute",
            reason,
        );
    }
    assert_eq!(tool(&cluster, "topics --list").ok(), "taken\nusual\n");
}

#[test]
fn a_name_purges_only_itself_and_a_pattern_needs_execute() {
    let cluster = Cluster::up("--nodes 1");
    create(&cluster, &["a.b", "a-b", "axb", "c"]);
    tool(&cluster, "topics --delete --topic a.b,c").ok();
    tool(&cluster, "topics --purge --topic a.b --execute").ok();
    refused(
        &cluster,
        "topics --purge --topic a.b --execute",
        "such as a-b, axb",
    );
    refused(
        &cluster,
        "topics --purge --topic ( --execute",
        "invalid regex",
    );
    for action in ["list-deleted", "purge"] {
        let out = tool(&cluster, &format!("topics --{action} --topic (a.b)")).ok();
        assert_eq!(out.matches("kept").count(), 2, "{out}");
    }
    assert_eq!(deleted(&cluster).len(), 3);
    tool(&cluster, "topics --purge --topic (a.b) --execute").ok();
    assert!(matches!(&deleted(&cluster)[..], [only] if only["name"] == "c"));
}

#[test]
fn a_coordinators_topic_is_deleted_only_alone_and_leaves_the_offsets_unknown() {
    for lost in ["__consumer_offsets", "__share_group_state"] {
        let cluster = with_groups();
        create(&cluster, &["later"]);
        let names = [lost, "orders"].map(str::to_owned);
        let results = block_on(async { cluster.admin().delete_topics(&names).await.unwrap() });
        let codes = Vec::from_iter(results.into_iter().filter_map(|it| it.result.err()?.code()));
        assert_eq!(codes, [ErrorCode::POLICY_VIOLATION]);
        for topic in [lost, "later"] {
            tool(&cluster, &format!("topics --delete --topic {topic}")).ok();
        }
        // This creates `__consumer_offsets` again.
        tool(&cluster, "consumer-groups --describe --group consumer");
        for options in ["orders", "later", "orders --execute", "o.* --execute"] {
            let ran = tool(&cluster, &format!("topics --undelete --topic {options}"));
            assert!(
                ran.code == Some(3) && ran.out.contains(&format!("UNKNOWN: {lost}")),
                "{ran:?}"
            );
        }
    }
}

#[test]
fn the_list_follows_the_copies_on_disk() {
    let cluster = Cluster::up("--nodes 1");
    tool(&cluster, "topics --create --topic orders --partitions 2").ok();
    let keyed =
        "console-producer --topic orders --reader-property parse.key=true --bootstrap-server {B}";
    cluster
        .run_with_input(keyed, "a\t1\nb\t1\nc\t1\nd\t1\ne\t1\nf\t1\n")
        .ok();
    delete(&cluster);
    assert_eq!(deleted(&cluster)[0]["state"], "kept");
    let settings = fs::read_to_string(cluster.directory().join("node-1.properties")).unwrap();
    let directory = settings
        .lines()
        .find_map(|it| it.strip_prefix("log.dirs="))
        .unwrap();
    let paths = fs::read_dir(cluster.directory().join(directory))
        .unwrap()
        .map(|it| it.unwrap().path());
    let mut copies = paths.filter(|it| it.join("ottla.kept").exists());
    for (state, complete) in [("partial", 1), ("gone", 0)] {
        fs::remove_dir_all(copies.next().unwrap()).unwrap();
        let topic = &deleted(&cluster)[0];
        assert!(
            topic["state"] == state && topic["completePartitions"] == complete,
            "{topic}"
        );
    }
}

#[test]
fn the_plan_names_a_lower_replication_factor() {
    let cluster = Cluster::up("--nodes 2 --voters 1");
    tool(
        &cluster,
        "topics --create --topic orders --replica-assignment 1:2",
    )
    .ok();
    delete(&cluster);
    let plan = || tool(&cluster, "topics --undelete --topic orders").ok();
    assert!(!plan().contains("replication factor"));
    cluster.control("kill 2");
    tool(&cluster, "cluster unregister --id 2").ok();
    assert!(plan().contains("replication factor of 1 partition falls from 2 to 1"));
}

#[test]
#[cfg(target_os = "linux")]
fn on_a_terminal_the_deletion_of_a_kept_topic_names_the_purge() {
    for (retention_ms, is_kept) in [(3_600_000, true), (0, false)] {
        let settings = format!("ottla.deleted.topic.retention.ms={retention_ms}");
        let cluster = Cluster::up_with("--nodes 1", &settings);
        produce(&cluster, "a\n");
        let binary = ottla_types::text::shell_word(env!("CARGO_BIN_EXE_ottla"));
        let line = format!(
            "{binary} topics --delete --topic orders --bootstrap-server {}",
            cluster.bootstrap()
        );
        // `script` of util-linux gives the command a terminal.
        let ran = std::process::Command::new("script")
            .args(["-qec", &line, "/dev/null"])
            .output()
            .unwrap();
        let out = String::from_utf8_lossy(&ran.stdout);
        assert!(ran.status.success(), "{out}");
        // On a stalled machine, the tool gives up and refers to the list.
        assert!(
            out.contains("--purge --topic=orders:") == is_kept
                || out.contains("did not answer in time"),
            "{out}"
        );
    }
}
