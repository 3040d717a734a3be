//! The restore point that a plan takes, and the objects that it reads.

use std::fs;

use serde_json::json;
use tempfile::TempDir;

use super::{
    keyed, next_of, s3, set_offset, settings,
    site::{AUTHORIZER, Site, TIERED, files, record, send},
    target::assert_has,
};
use crate::replicas::block_on;

/// The `--backup` option at the end of the first line that has `words`.
#[track_caller]
fn option_in<'t>(plan: &'t str, words: &str) -> &'t str {
    let line = plan.lines().find(|it| it.contains(words));
    line.and_then(|it| it.get(it.find("--backup ")?..))
        .unwrap_or_else(|| panic!("{plan}"))
}

#[test]
fn the_topics_of_an_application_return_at_one_cut_after_a_deletion_or_a_removal() {
    let bucket = TempDir::new().unwrap();
    let site = Site::start(
        1,
        bucket.path(),
        &format!("{AUTHORIZER}super.users=User:ANONYMOUS\n"),
    );
    site.ok(&format!(
        "topics --create --topic orders {TIERED} --config max.message.bytes=4321"
    ));
    site.ok("topics --create --topic prices --config cleanup.policy=compact");
    let denial = "--deny-principal User:intern --operation Read --topic orders";
    site.ok(&format!("acls --add {denial}"));
    block_on(async {
        let producer = site.transactional("counter").await;
        for value in ["1", "2"] {
            producer.begin_transaction().unwrap();
            send(&producer, &record("orders", 0, value)).await;
            send(&producer, &keyed("count", Some(value))).await;
            producer.commit_transaction().await.unwrap();
        }
        producer.close().await;
    });
    set_offset(&site, "counter", "orders:0", 2);
    site.await_uploads("orders");
    site.await_backup("orders");

    site.ok("topics --delete --topic orders");
    site.ok(&format!("topics --create --topic orders {TIERED}"));
    site.produce([record("orders", 0, "new")]);
    site.await_backup("orders");
    site.ok(&format!("acls --remove --force {denial}"));
    site.produce([keyed("count", Some("wrong"))]);
    site.await_backup("orders");
    let both = "--topic orders --topic prices";
    let plan = site.restore(both);
    assert_eq!(plan.code, Some(1), "{plan:?}");
    let backup = option_in(&plan.out, "created again");
    site.ok("topics --delete --topic orders,prices");
    site.restore(&format!("{both} {backup} --execute")).ok();
    assert_eq!(
        ["orders", "prices"].map(|it| site.values(it, 0)),
        [["1", "2"]; 2]
    );
    assert_eq!(next_of(&site, "counter", "orders"), "2");
    assert!(site.ok("acls --list").contains("User:intern"));
    assert!(settings(&site, "orders").contains(&"max.message.bytes=4321".to_owned()));

    site.await_backup("orders");
    let deleted =
        json!({"version": 1, "partitions": [{"topic": "orders", "partition": 0, "offset": 1}]});
    fs::write(site.cluster.directory().join("delete"), deleted.to_string()).unwrap();
    site.ok("delete-records --offset-json-file delete");
    site.await_backup("orders");
    let plan = site.restore("--topic orders --as copy --no-groups").ok();
    let backup = option_in(&plan, "DeleteRecords has removed");
    site.restore(&format!(
        "--topic orders --as copy --no-groups {backup} --execute"
    ))
    .ok();
    assert_eq!(site.values("copy", 0), ["1", "2"]);
}

#[test]
fn a_plan_reads_only_its_topic_and_names_refused_segments_and_later_uploads() {
    let bucket = TempDir::new().unwrap();
    let old = Site::start(1, bucket.path(), "");
    for topic in ["orders", "orders-eu"] {
        old.ok(&format!("topics --create --topic {topic} {TIERED}"));
    }
    for value in ["a", "b"] {
        old.produce([record("orders-eu", 0, value), record("orders", 0, value)]);
        old.await_uploads("orders");
        old.await_backup("orders");
    }
    let (_, other) = old.restore_json("--topic orders-eu --as copy");
    let other = other["plan"]["topics"][0]["sourceId"].as_str().unwrap();
    old.lose();
    let new = Site::start(1, bucket.path(), "ottla.backup.enable=false\n");

    let mut logs = Vec::new();
    // A segment takes two requests. Without a backup it takes three, and the leader epochs of a partition take two.
    for (option, count) in [("--backup none", 8), ("", 4)] {
        let (ran, requests) = s3::restore(&new, &format!("--topic orders {option}"), None);
        ran.ok();
        assert!(
            requests
                .iter()
                .all(|it| !it.contains(other) && it != "LIST "),
            "{requests:#?}"
        );
        let reads = Vec::from_iter(requests.into_iter().filter(|it| it.starts_with("orders-")));
        assert_eq!(reads.len(), count, "{reads:#?}");
        logs = Vec::from_iter(
            reads
                .iter()
                .filter_map(|it| it.strip_suffix(".log").map(str::to_owned)),
        );
    }

    let stem = logs.iter().min().unwrap();
    let (refused, id) = (format!("{stem}.log"), &stem[stem.len() - 22..]);
    for option in ["--as listed", "--as inferred --backup none"] {
        let (plan, _) = s3::restore(&new, &format!("--topic orders {option}"), Some(&refused));
        assert!(
            plan.code == Some(1) && plan.out.contains("BLOCKED") && !plan.out.contains("MISSING"),
            "{plan:?}"
        );
        let line = format!("--topic orders {option} --skip-segment={id} --execute");
        let (skipped, requests) = s3::restore(&new, &line, Some(&refused));
        assert!(
            skipped.code == Some(3) && !requests.contains(&refused),
            "{skipped:?}"
        );
    }
    assert_eq!(
        ["listed", "inferred"].map(|it| new.values(it, 0)),
        [["b"]; 2]
    );
    let (closed, _) = s3::restore(&new, "--topic orders --execute", Some(&refused));
    assert_eq!(closed.code, Some(1), "{closed:?}");
    new.restore("--topic orders --execute").ok();
    assert_eq!(new.values("orders", 0), ["a", "b"]);

    // Without its later backups, the bucket is that of a cluster whose backup job was failing.
    let states = files(bucket.path())
        .into_keys()
        .filter(|it| it.parent().unwrap().ends_with("states"));
    for state in states.rev() {
        fs::remove_file(state).unwrap();
        let plan = new.restore("--topic orders --as early").out;
        if plan.contains("Partition 0: offset 0,") {
            assert!(
                plan.contains("MISSING: Records up to at least offset 1 were"),
                "{plan}"
            );
            return;
        }
    }
    panic!("no backup has only the first record");
}

#[test]
fn a_plan_shows_the_consequences_of_the_restore_points_that_it_offers() {
    let bucket = TempDir::new().unwrap();
    let old = Site::start(1, bucket.path(), "");
    old.ok("topics --create --topic prices --config cleanup.policy=compact");
    old.ok(&format!("topics --create --topic orders {TIERED}"));
    old.produce(["a", "b"].map(|it| record("orders", 0, it)));
    set_offset(&old, "billing", "orders:0", 1);
    old.await_backup("orders");
    let preview = old.restore("--topic orders").out;
    assert_has(&preview, &["is the source", "the offsets of 1 group"]);
    old.ok("configs --alter --topic orders --add-config retention.ms=600000");
    old.await_backup("orders");
    let deleted =
        json!({"version": 1, "partitions": [{"topic": "orders", "partition": 0, "offset": 2}]});
    fs::write(old.cluster.directory().join("delete"), deleted.to_string()).unwrap();
    old.ok("delete-records --offset-json-file delete");
    old.await_backup("orders");
    old.lose();

    let new = Site::start(1, bucket.path(), "");
    let plan = new.restore("").ok();
    assert_has(&plan, &["another restore with --topic=orders --as"]);
    let earlier = new
        .restore(option_in(&plan, "DeleteRecords has removed"))
        .ok();
    assert_has(&earlier, &["has later backups", "retention.ms=600000"]);
    new.lose();
}
