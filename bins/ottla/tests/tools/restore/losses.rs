//! Losses and failed checks that must not end with exit code 0.

use std::fs;

use serde_json::json;
use tempfile::TempDir;

use super::{
    backup_tool::on_bucket,
    damage, now, set_offset,
    site::{Site, TIERED, files, record},
    target::{assert_has, register, secured, with_orders},
};
use crate::{server::tool::Ran, tiering::until};

#[track_caller]
fn assert_ran(ran: &Ran, code: i32, text: &str) {
    let has_text = ran.out.contains(text) || ran.err.contains(text);
    assert!(ran.code == Some(code) && has_text, "{ran:?}");
}

/// The present time, once it has passed.
fn instant() -> i64 {
    let time = now();
    until(|| (now() > time).then_some(time).ok_or_else(String::new))
}

#[test]
fn the_backup_of_a_lost_cluster_does_not_pass_for_that_of_its_successor() {
    let bucket = TempDir::new().unwrap();
    let old = with_orders(Site::start(1, bucket.path(), ""));
    old.await_backup("orders");
    old.lose();
    let new = Site::start(1, bucket.path(), "ottla.backup.enable=false\n");
    assert_ran(&on_bucket(&new, "backup verify"), 0, "intact");
    new.restore("--execute").ok();
    new.await_uploads("orders");
    assert_ran(&on_bucket(&new, "backup verify"), 1, "another cluster's");
    new.lose();
}

#[test]
fn a_topic_without_its_records_is_not_verified() {
    let bucket = TempDir::new().unwrap();
    let site = with_orders(Site::start(1, bucket.path(), ""));
    site.ok("topics --create --topic scratch");
    site.produce([record("scratch", 0, "a")]);
    site.await_backup("scratch");
    assert_ran(
        &on_bucket(&site, "backup verify --topic scratch"),
        3,
        "no-records",
    );
    site.lose();
}

#[test]
fn an_erasure_is_partial_while_the_newest_restore_point_has_a_deleted_topic() {
    let (bucket, copy) = (TempDir::new().unwrap(), TempDir::new().unwrap());
    let mut site = with_orders(Site::start(1, bucket.path(), ""));
    for step in ["create", "delete", "create"] {
        let policy = if step == "create" {
            "--config cleanup.policy=compact"
        } else {
            ""
        };
        site.ok(&format!("topics --{step} --topic salaries {policy}"));
        site.await_backup("orders");
    }
    site.freeze(copy.path());
    site.ok("topics --delete --topic salaries");
    assert_ran(
        &on_bucket(&site, "backup erase --topic salaries --execute"),
        3,
        "Erased in part",
    );
    site.lose();
}

#[test]
fn a_damaged_first_offset_of_a_segment_drops_no_record_unnoticed() {
    let bucket = TempDir::new().unwrap();
    let site = with_orders(Site::start(1, bucket.path(), ""));
    site.await_uploads("orders");
    site.produce([record("orders", 0, "d")]);
    site.await_uploads("orders");
    site.await_backup("orders");
    let mut objects = files(bucket.path()).into_iter();
    let (path, mut bytes) = objects
        .rfind(|it| it.0.extension() == Some("log".as_ref()))
        .unwrap();
    // No checksum covers the base offset, which falls from 3 to 2.
    bytes[7] ^= 1;
    fs::write(path, bytes).unwrap();
    assert_ran(
        &site.restore("--topic orders --as copy --execute"),
        1,
        "--skip-segment",
    );
    site.lose();
}

#[test]
fn uploads_after_the_last_backup_are_missing_also_in_a_new_partition_and_after_an_interruption() {
    let (bucket, copy) = (TempDir::new().unwrap(), TempDir::new().unwrap());
    let mut site = with_orders(Site::start(1, bucket.path(), ""));
    site.await_uploads("orders");
    site.await_backup("orders");
    let last = site.restore_json("--topic orders --as copy").1["plan"]["backup"].clone();
    site.ok("topics --alter --topic orders --partitions 2");
    site.produce([record("orders", 1, "new")]);
    site.await_uploads("orders");
    site.freeze(copy.path());
    site.delete_points(|it| Some(it) > last["timestamp"].as_i64());
    site.ok("topics --delete --topic orders");
    assert_ran(
        &site.restore("--topic orders"),
        3,
        "uploaded to partition 1 after",
    );

    let (path, intact) = damage(&site, &["/0/00000000000000000000-", "orders-", ".log"]);
    assert_ran(
        &site.restore("--topic orders --execute"),
        1,
        "has not finished",
    );
    fs::write(path, intact).unwrap();
    let point = format!("{}/{}", last["id"].as_str().unwrap(), last["timestamp"]);
    let resumed = site.restore(&format!("--topic orders --backup {point} --execute"));
    assert_ran(&resumed, 3, "interrupted run named something as missing");
    site.lose();
}

#[test]
fn a_point_in_time_whose_records_no_backup_has_is_incomplete() {
    let (bucket, copy) = (TempDir::new().unwrap(), TempDir::new().unwrap());
    let mut site = with_orders(Site::start(1, bucket.path(), ""));
    let point = instant();
    site.produce([record("orders", 0, "later")]);
    let deleted =
        json!({"version": 1, "partitions": [{"topic": "orders", "partition": 0, "offset": 3}]});
    fs::write(site.cluster.directory().join("delete"), deleted.to_string()).unwrap();
    site.ok("delete-records --offset-json-file delete");
    let first = instant();
    site.await_backup("orders");
    site.freeze(copy.path());
    site.delete_points(|it| it <= first);
    let plan = site.restore(&format!("--topic orders --as copy --until {point}"));
    assert_ran(&plan, 3, "had been deleted by the first backup");
    site.lose();
}

#[test]
fn a_later_run_names_the_parts_that_an_open_topic_no_longer_gets() {
    let bucket = TempDir::new().unwrap();
    let site = with_orders(secured(&bucket));
    set_offset(&site, "billing", "orders:0", 1);
    site.ok("acls --add --allow-principal User:alice --operation Read --topic orders");
    site.await_backup("orders");
    for _ in 0..2 {
        site.restore("--topic orders --as copy --no-groups --no-acls --execute")
            .ok();
    }
    let again = site.restore("--topic orders --as copy --execute");
    assert_ran(&again, 3, "left out its group offsets");
    assert_has(&again.out, &["left out its ACLs"]);
    site.lose();
}

#[test]
fn schemas_that_the_own_registry_has_lost_are_missing() {
    let bucket = TempDir::new().unwrap();
    let site = with_orders(Site::start(1, bucket.path(), ""));
    register(&site, "orders-value", "int");
    site.await_backup("orders");
    let point = instant();
    for option in ["", "--permanent"] {
        let line = format!(
            "schemas delete orders-value {option} --schema-registry {}",
            site.registry
        );
        site.cluster.run(&line).ok();
    }
    let plan = site.restore(&format!("--topic orders --as copy --until {point}"));
    assert_ran(&plan, 3, "registry lacks them");
    site.lose();
}

#[test]
fn a_sample_that_cannot_be_read_does_not_clear_a_topic_of_foreign_schemas() {
    let bucket = TempDir::new().unwrap();
    let old = Site::start(1, bucket.path(), "");
    old.ok(&format!("topics --create --topic orders {TIERED}"));
    register(&old, "shop.Order", "int");
    old.produce([record("orders", 0, "\0\0\0\0\x01\x02")]);
    old.await_uploads("orders");
    old.await_backup("orders");
    damage(&old, &["orders-", ".log"]);
    old.lose();
    let new = Site::start(1, bucket.path(), "");
    assert_ran(
        &new.restore("--topic orders"),
        3,
        "unknown whether the topic orders uses schemas",
    );
    new.lose();
}

#[test]
fn a_later_run_adds_an_excluded_topic_but_not_a_deleted_one() {
    let bucket = TempDir::new().unwrap();
    let old = with_orders(Site::start(1, bucket.path(), ""));
    for topic in ["deleted", "excluded"] {
        old.ok(&format!("topics --create --topic {topic}"));
    }
    old.await_backup("excluded");
    old.lose();
    let new = Site::start(1, bucket.path(), "ottla.backup.enable=false\n");
    new.restore("--exclude excluded --execute").ok();
    new.ok("topics --delete --topic deleted");
    let (code, again) = new.restore_json("--execute");
    assert_eq!(
        (code, &again["result"]["topics"]),
        (3, &json!(["excluded"])),
        "{again:#}"
    );
    new.restore("--topic deleted --execute").ok();
    new.lose();
}
