//! The group tools, and the admin calls behind them.

use std::{
    collections::BTreeMap,
    fs,
    io::{self, Read as _},
    process::Stdio,
};

use ottla_client::{
    TopicPartition,
    admin::groups::{CommittedOffset, GroupFilter},
};
use ottla_test_wait as wait;
use rustix::process::Signal;
use serde_json::{Value, json};

use crate::server::{
    cluster::Cluster,
    process::Process,
    tool::{Ran, command},
};

/// A cluster with the topic `t`, whose one partition has five records.
fn cluster(nodes: u16) -> Cluster {
    let cluster = Cluster::start(nodes);
    let create = "topics --bootstrap-server {B} --create --topic t --partitions 1";
    cluster.run(create).ok();
    let produce = "console-producer --bootstrap-server {B} --topic t";
    cluster.run_with_input(produce, "1\n2\n3\n4\n5\n").ok();
    cluster
}

fn run(cluster: &Cluster, tool: &str, arguments: &str) -> Ran {
    cluster.run(&format!("{tool} --bootstrap-server {{B}} {arguments}"))
}

/// The committed offset and the lag of each group in its first partition.
fn positions(cluster: &Cluster) -> Value {
    let arguments = "--describe --all-groups --output json";
    let document = run(cluster, "consumer-groups", arguments).json();
    let groups = document["groups"].as_array().unwrap().iter();
    groups
        .map(|it| json!([it["group"], it["offsets"][0]["currentOffset"], it["lag"]]))
        .collect()
}

#[test]
fn offsets_are_previewed_exported_and_restored() {
    let cluster = cluster(1);
    let reset = |arguments: &str| {
        let arguments = format!("--reset-offsets {arguments}");
        run(&cluster, "consumer-groups", &arguments)
    };
    reset("--group a --group b --topic t --to-offset 2 --new-group --execute").ok();
    let saved = reset("--all-groups --all-topics --to-current --dry-run --export").ok();
    assert_eq!(saved, "a,t,0,2\nb,t,0,2\n\n");
    reset("--group a --all-topics --shift-by 3 --execute").ok();
    reset("--group b --all-topics --to-earliest --dry-run").ok();
    let shifted = json!([["a", 5, 0], ["b", 2, 3]]);
    assert_eq!(positions(&cluster), shifted);

    // A mistake in the rows of one group keeps those of the other from being applied.
    let file = cluster.directory().join("offsets.csv");
    fs::write(&file, "a,t,0,1\n\nb,t,0\n").unwrap();
    let malformed = reset("--all-groups --from-file offsets.csv --execute");
    assert_eq!(malformed.code, Some(1));
    assert!(
        malformed.err.contains("offsets.csv, line 3"),
        "{malformed:?}"
    );
    for rows in ["a,t,0,1\nb,t,7,1\n", "a,t,7,1\nb,t,0,1\n"] {
        fs::write(&file, rows).unwrap();
        let unknown = reset("--all-groups --from-file offsets.csv --execute");
        assert!(unknown.err.contains("has no partition 7"), "{unknown:?}");
    }
    assert_eq!(positions(&cluster), shifted);

    fs::write(&file, format!("\u{feff}{}", saved.replace('\n', "\r\n"))).unwrap();
    reset("--all-groups --from-file offsets.csv --execute").ok();
    assert_eq!(positions(&cluster), json!([["a", 2, 3], ["b", 2, 3]]));

    run(
        &cluster,
        "streams-application-reset",
        "--application-id a --input-topics t",
    )
    .ok();
    run(&cluster, "consumer-groups", "--delete --group b").ok();
    assert_eq!(positions(&cluster), json!([["a", 0, 5]]));
}

#[test]
fn partitions_without_an_offset_are_shown_saved_and_restored() {
    let cluster = cluster(1);
    run(&cluster, "topics", "--alter --topic t --partitions 2").ok();
    let reset = |arguments: &str| run(&cluster, "groups", &format!("reset a {arguments}"));
    wait::retry(|| {
        let ran = reset("--topic t:1 --to-earliest --new-group --execute");
        if ran.code == Some(0) {
            Ok(ran)
        } else {
            Err(ran.err)
        }
    });
    let described = run(&cluster, "groups", "describe a");
    assert!(
        described.err.contains("The lag is unknown in t-0"),
        "{described:?}"
    );
    let unknown = || {
        let document = run(&cluster, "groups", "describe a --output json").json();
        document["groups"][0]["unknownPartitions"].clone()
    };
    assert_eq!(unknown(), 1);

    let saved = reset("--all-topics --to-current --dry-run --export").ok();
    assert!(
        saved.contains("t,0,none\n") && saved.contains("t,1,0\n"),
        "{saved}"
    );
    // No record is that new, which is no reason to put a warning into the file.
    let planned =
        reset("--all-topics --to-datetime 2200-01-01T00:00:00.000 --dry-run --export").ok();
    for (rows, expected) in [(planned, 0), (saved, 1)] {
        fs::write(cluster.directory().join("offsets.csv"), rows).unwrap();
        reset("--from-file offsets.csv --execute").ok();
        assert_eq!(unknown(), expected);
    }
}

#[test]
fn an_eager_group_is_not_forced_to_give_up_partitions_without_an_offset() {
    let cluster = cluster(1);
    run(&cluster, "topics", "--create --topic quiet --partitions 1").ok();
    let consume = "consume -b {B} --include t|quiet --from-beginning --group a --command-property enable.auto.commit=false";
    let mut member = Process::spawn(command(cluster.bootstrap(), consume).stdout(Stdio::piped()));
    let records = member.stdout.as_mut().unwrap();
    records.read_exact(&mut [0]).unwrap();
    let saved = run(
        &cluster,
        "groups",
        "reset a --topic t --to-current --dry-run --export",
    );
    assert_eq!(saved.ok().trim(), "t,0,none");
    for mode in ["--dry-run", "--execute"] {
        let refused = run(
            &cluster,
            "groups",
            &format!("reset a --topic t --to-earliest --force {mode}"),
        );
        assert!(
            refused.code == Some(1) && refused.err.contains("give up quiet-0"),
            "{refused:?}"
        );
    }
}

#[test]
fn a_forced_reset_can_be_undone_and_needs_the_right_to_delete() {
    let settings = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nallow.everyone.if.no.acl.found=true\n";
    let cluster = Cluster::start_with(1, settings);
    run(&cluster, "topics", "--create --topic t --partitions 1").ok();
    cluster
        .run_with_input(
            "console-producer --bootstrap-server {B} --topic t",
            "1\n2\n3\n",
        )
        .ok();
    let reset = |arguments: &str| {
        run(
            &cluster,
            "consumer-groups",
            &format!("--reset-offsets --group a --execute {arguments}"),
        )
    };
    reset("--topic t --to-offset 2 --force --new-group").ok();
    let preview = "--reset-offsets --group a --topic t --to-earliest --force --dry-run";
    let preview = run(&cluster, "consumer-groups", preview).err;
    assert!(
        preview.contains("repeats up to 2 records and skips no record."),
        "{preview}"
    );
    let shifted = reset("--topic t --shift-by 1 --force").ok();
    let file = cluster.directory().join("undo.csv");
    fs::write(&file, shifted.split_once("--from-file:").unwrap().1).unwrap();
    let undone = reset("--from-file undo.csv --force --output json").json();
    let offsets = json!([{ "topic": "t", "partition": 0, "formerOffset": 3, "newOffset": 2 }]);
    assert_eq!(undone["groups"][0]["offsets"], offsets);

    fs::write(&file, "t,0,0\n\nmisspelt,0,0\n").unwrap();
    let refused = reset("--from-file undo.csv");
    assert_eq!(refused.code, Some(1));
    assert!(
        refused.err.contains("line 3") && refused.err.contains("misspelt"),
        "{refused:?}"
    );

    run(
        &cluster,
        "acls",
        "--add --allow-principal User:ANONYMOUS --operation Read --group a",
    )
    .ok();
    let refused = reset("--topic t --to-earliest --force");
    assert_eq!(refused.code, Some(1));
    assert!(refused.err.contains("Read and Delete"), "{refused:?}");
    let plain = reset("--topic t --to-earliest --output json").json();
    assert_eq!(plain["groups"][0]["offsets"][0]["formerOffset"], 2);
}

#[test]
fn json_is_one_document_or_a_failure() {
    let cluster = cluster(1);
    let reset = "--reset-offsets --group queue --topic t --to-earliest --new-group --execute";
    run(&cluster, "share-groups", reset).ok();
    let listed = json!({ "groups": [{ "group": "queue", "type": "Share", "protocol": "share", "state": "Empty" }] });
    assert_eq!(
        run(&cluster, "groups", "--list --output json").json(),
        listed
    );
    assert_eq!(
        run(&cluster, "share-groups", "--list --output json").json(),
        listed
    );
    let describe = "--describe --group queue --output json";
    let described = run(&cluster, "share-groups", describe).json();
    let offset = &described["groups"][0]["offsets"][0];
    assert_eq!(
        json!([offset["startOffset"], offset["logEndOffset"], offset["lag"]]),
        json!([0, 5, 5])
    );
    for tool in ["consumer-groups", "streams-groups"] {
        let none = run(&cluster, tool, "--list --output json").json();
        assert_eq!(none, json!({ "groups": [] }));
        let failed = run(&cluster, tool, describe);
        assert_eq!((failed.code, failed.out.as_str()), (Some(1), ""));
        assert!(failed.err.contains("Group queue is not a"), "{failed:?}");
    }
}

#[tokio::test]
async fn lag_is_collected_from_all_coordinators() {
    let cluster = cluster(3);
    let admin = cluster.admin();
    let partition = TopicPartition::new("t", 0);
    let mut expected = BTreeMap::new();
    for index in 0..12 {
        let (group, offset) = (format!("group-{index}"), index % 6);
        let offsets = BTreeMap::from([(partition.clone(), CommittedOffset::new(offset))]);
        let mut results = admin.alter_group_offsets(&group, &offsets).await.unwrap();
        results.remove(&partition).unwrap().unwrap();
        expected.insert(group, Some(5 - offset));
    }
    let groups = admin.list_groups(&GroupFilter::default()).await.unwrap();
    let lags = admin.group_lags(&groups).await;
    let coordinators: Vec<_> = lags
        .values()
        .flatten()
        .map(|it| it.group.coordinator.id)
        .collect();
    assert!(coordinators.iter().any(|id| *id != coordinators[0]));
    let totals = lags.into_iter().map(|(id, lag)| (id, lag.unwrap().total()));
    assert_eq!(totals.collect::<BTreeMap<_, _>>(), expected);
}

#[test]
fn the_offsets_of_a_share_group_are_exported_and_restored() {
    let cluster = cluster(1);
    let reset = |arguments: &str| {
        let arguments = format!("--reset-offsets --group queue --export {arguments}");
        run(&cluster, "share-groups", &arguments)
    };
    let current = || reset("--all-topics --to-current --dry-run").ok();
    reset("--topic t --to-offset 2 --new-group --execute").ok();
    let saved = current();
    assert_eq!(saved, "t,0,2\n\n");
    reset("--topic t --to-offset 5 --execute").ok();
    assert_eq!(current(), "t,0,5\n\n");

    fs::write(cluster.directory().join("offsets.csv"), &saved).unwrap();
    let from_file = "--from-file offsets.csv --execute";
    let refused = reset(&format!("--topic t {from_file}"));
    assert!(refused.err.contains("can't be used with"), "{refused:?}");
    reset(from_file).ok();
    assert_eq!(current(), saved);
}

#[test]
fn an_interrupted_forced_reset_prints_the_former_offsets() {
    let cluster = cluster(1);
    let reset =
        "consumer-groups reset a -b {B} --topic t --force --new-group --execute --to-offset";
    cluster.run(&format!("{reset} 2")).ok();
    let consume = "consume t -b {B} --group a --command-property group.protocol=consumer \
                   --command-property enable.auto.commit=false --command-property group.instance.id=one";
    let mut member = Process::spawn(command(cluster.bootstrap(), consume).stdout(Stdio::piped()));
    let records = member.stdout.as_mut().unwrap();
    records.read_exact(&mut [0]).unwrap();
    // A static member that has left keeps its partition, but never follows.
    member.signal(Signal::TERM);
    member.wait().unwrap();

    let line = format!("{reset} 4 --timeout 600000");
    let mut tool = Process::spawn(command(cluster.bootstrap(), &line).stderr(Stdio::piped()));
    wait::retry(|| {
        let found = run(&cluster, "consumer-groups", "describe a --output json").json();
        let is_stored = found["groups"][0]["offsets"][0]["currentOffset"] == 4;
        is_stored.then_some(()).ok_or_else(|| found.to_string())
    });
    tool.signal(Signal::INT);
    let err = io::read_to_string(tool.stderr.take().unwrap()).unwrap();
    assert!(err.contains("--from-file:\nt,0,2\n"), "{err}");
}

crate::server::separate::also_with_separate_controller!(
    lag_is_collected_from_all_coordinators,
    the_offsets_of_a_share_group_are_exported_and_restored,
);
