//! The effects of a restore on its target: rights, schemas, groups, retention, and later runs.

use ottla_client::{Admin, ProduceRecord};
use rustix::process::{Signal, kill_process};
use serde_json::json;
use tempfile::TempDir;

use super::{
    keyed, now, set_offset, settings,
    site::{AUTHORIZER, Site, TIERED, files, record, send},
};
use crate::{replicas::block_on, tiering::until};

const COMPACT: &str = "--config cleanup.policy=compact";
const ALICE: &str = "--allow-principal User:alice --operation Read --topic orders";

pub(super) fn secured(bucket: &TempDir) -> Site {
    Site::start(
        1,
        bucket.path(),
        &format!("{AUTHORIZER}super.users=User:ANONYMOUS\n"),
    )
}

pub(super) fn with_orders(site: Site) -> Site {
    site.ok(&format!("topics --create --topic orders {TIERED} --config retention.ms=3600000 --config retention.bytes=5000000"));
    site.produce(["a", "b", "c"].map(|it| record("orders", 0, it)));
    site
}

fn offset_of(site: &Site, group: &str, topic: &str) -> Option<i64> {
    let mut groups = block_on(async {
        Admin::new(site.client())
            .group_offsets(&[group.to_owned()])
            .await
    });
    let offsets = groups.remove(group).unwrap().unwrap();
    offsets
        .iter()
        .find(|it| *it.0.topic == *topic)
        .map(|it| it.1.offset)
}

/// Registers a schema, and returns its id.
pub(super) fn register(site: &Site, subject: &str, kind: &str) -> i32 {
    let line = format!(
        "schemas register {subject} - --output json --schema-registry {}",
        site.registry
    );
    let out = site
        .cluster
        .run_with_input(&line, &format!("\"{kind}\""))
        .ok();
    let answer: serde_json::Value = serde_json::from_str(&out).unwrap();
    i32::try_from(answer["id"].as_i64().unwrap()).unwrap()
}

/// Follows the advice of a plan that has found colliding schema ids.
pub(super) fn copy_schemas(site: &Site, plan: &str) {
    let (_, advice) = plan.split_once("the source's schemas with ").expect(plan);
    let (options, _) = advice.split_once(',').unwrap();
    site.restore(&format!("{options} --no-acls --execute")).ok();
}

#[track_caller]
pub(super) fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part}: {text}");
    }
}

#[test]
fn a_later_run_undoes_no_change() {
    let bucket = TempDir::new().unwrap();
    let old = with_orders(secured(&bucket));
    old.ok(&format!("acls --add {ALICE}"));
    old.ok(
        "configs --alter --user alice --add-config producer_byte_rate=1024,consumer_byte_rate=2048",
    );
    old.ok("configs --alter --group workers --add-config share.isolation.level=read_committed");
    for group in ["moved", "deleted", "clash"] {
        set_offset(&old, group, "orders:0", 1);
    }
    old.await_backup("orders");
    old.lose();

    // A share group takes no commit, so the first run leaves the topic closed.
    let new = secured(&bucket);
    new.ok("topics --create --topic other");
    new.ok("share-groups --reset-offsets --new-group --execute --group clash --topic other --to-latest");
    let options = "--config max.message.bytes=5000 --execute";
    let first = new.restore(options);
    assert_has(
        &first.out,
        &[
            r#"ACL: ALLOW "User:alice" READ on the topic "orders""#,
            r#"Quota of user "alice": consumer_byte_rate=2048"#,
            r#"Failed: Cannot set the offsets of the group "clash""#,
        ],
    );
    assert_has(
        &new.ok("configs --describe --group workers"),
        &["share.isolation.level=read_committed"],
    );

    new.ok("share-groups --delete --group clash");
    new.ok(&format!("acls --remove --force {ALICE}"));
    new.ok("configs --alter --user alice --add-config producer_byte_rate=9 --delete-config consumer_byte_rate");
    new.ok("configs --alter --group workers --delete-config share.isolation.level");
    new.ok("configs --alter --topic orders --add-config max.message.bytes=6000,retention.ms=31536000000,retention.bytes=-1");
    new.ok("consumer-groups --delete --group deleted");
    set_offset(&new, "moved", "orders:0", 2);
    let others = || {
        [
            "acls --list",
            "configs --describe --user alice",
            "configs --describe --group workers",
        ]
        .map(|it| new.ok(it))
    };
    let expected = others();
    let check = || {
        assert_eq!(others(), expected);
        assert_eq!(
            ["moved", "deleted", "clash"].map(|it| offset_of(&new, it, "orders")),
            [Some(2), None, Some(1)]
        );
        assert_has(
            &settings(&new, "orders").join(" "),
            &[
                "max.message.bytes=6000",
                " retention.ms=31536000000",
                " retention.bytes=-1",
            ],
        );
    };
    for state in [
        "continues an interrupted restore",
        "Already restored: orders",
    ] {
        assert_has(&new.restore(options).ok(), &[state, "ACL left out"]);
        check();
    }
    assert_has(
        &new.ok("restore --enable-retention --execute"),
        &["retention.bytes=-1 (kept"],
    );
    check();
    new.lose();
}

#[test]
fn a_cluster_in_use_gets_no_wider_rights_and_hears_of_other_schemas() {
    let bucket = TempDir::new().unwrap();
    let old = with_orders(secured(&bucket));
    assert_eq!(
        [
            register(&old, "shop.Order", "int"),
            register(&old, "orders-key", "long")
        ],
        [1, 2]
    );
    old.produce([record("orders", 0, "\0\0\0\0\x01\x02")]);
    set_offset(&old, "billing", "orders:0", 1);
    old.ok("acls --add --allow-principal User:analyst --operation Read --topic * --group *");
    old.ok("acls --add --allow-principal User:analyst --operation Alter --cluster");
    old.await_backup("orders");
    assert!(
        !old.restore("--topic orders --as copy")
            .ok()
            .contains("schema")
    );
    old.lose();

    let new = secured(&bucket);
    let alone = new.restore("--topic orders");
    assert_has(
        &alone.out,
        &["schema ids 1, 2. This cluster's registry lacks them"],
    );
    assert_eq!(alone.code, Some(3));
    new.ok("topics --create --topic salaries");
    set_offset(&new, "payroll", "salaries:0", 0);
    assert_eq!(register(&new, "salaries-value", "float"), 1);
    copy_schemas(&new, &new.restore("--topic orders").out);
    let (code, answer) = new.restore_json("--exclude _schemas --execute");
    let granted = answer["plan"]["newAcls"]
        .as_array()
        .unwrap()
        .iter()
        .map(|it| &it["resourceName"]);
    assert_eq!(
        (code, json!(Vec::from_iter(granted))),
        (3, json!(["NEW_NAME", "orders", "billing"])),
        "{answer:#}"
    );
    assert_eq!(answer["plan"]["omittedAcls"].as_array().unwrap().len(), 3);
    assert_has(
        &answer.to_string(),
        &["schema ids 1. This cluster's registry has other schemas"],
    );
    assert_eq!(new.ok("acls --list").matches("analyst").count(), 3);
    assert_eq!(register(&new, "bonus-value", "double"), 10_003);
    let again = new.restore("--exclude _schemas --execute");
    assert_has(&again.out, &["withheld then"]);
    assert_eq!(again.code, Some(3));
    new.lose();
}

#[test]
fn a_compacted_log_keeps_its_start_and_an_open_transaction_is_aborted() {
    let bucket = TempDir::new().unwrap();
    let site = Site::start(1, bucket.path(), "log.cleaner.backoff.ms=50\n");
    site.ok(&format!("topics --create --topic prices {COMPACT} --config segment.ms=1000 --config min.cleanable.dirty.ratio=0"));
    let prices = [("a", 30_000), ("a", 20_000), ("b", 10_000)];
    site.produce(prices.map(|(key, age)| ProduceRecord {
        timestamp: Some(now() - age),
        ..keyed(key, Some("1"))
    }));
    let expected = until(|| {
        let records = site.read("prices", 0);
        (records.len() == 2)
            .then_some(records)
            .ok_or_else(String::new)
    });
    set_offset(&site, "billing", "prices:0", 0);
    block_on(async {
        let producer = site.transactional("pricer").await;
        producer.begin_transaction().unwrap();
        send(&producer, &keyed("c", Some("open"))).await;
    });
    // The backup drops its copy from before the compaction, and makes a new one.
    for policy in ["delete", "compact"] {
        site.ok(&format!(
            "configs --alter --topic prices --add-config cleanup.policy={policy}"
        ));
        site.await_backup("prices");
    }
    let out = site
        .restore("--topic prices --as copy --config min.compaction.lag.ms=3600000 --execute")
        .ok();
    assert_has(&out, &["Wrote 1 abort marker"]);
    assert_eq!(
        ["earliest", "latest"].map(|it| site.offsets("copy", it)),
        [[0], [5]]
    );
    assert_eq!(site.read("copy", 0), expected);
    assert_eq!(offset_of(&site, "billing", "copy"), Some(0));
    site.lose();
}

#[test]
fn a_gap_is_no_damage_after_a_crash_and_a_later_run_still_reports_it() {
    let bucket = TempDir::new().unwrap();
    let site = Site::start(
        1,
        bucket.path(),
        "replica.high.watermark.checkpoint.interval.ms=3600000\n",
    );
    site.ok(&format!("topics --create --topic orders {TIERED}"));
    for value in ["a", "b", "c"] {
        site.produce([record("orders", 0, value)]);
        site.await_uploads("orders");
    }
    site.await_backup("orders");
    let paths = files(bucket.path())
        .into_keys()
        .map(|it| it.display().to_string());
    let second = paths
        .filter(|it| it.ends_with(".rsm-manifest"))
        .nth(1)
        .unwrap();
    let (_, id) = second
        .trim_end_matches(".rsm-manifest")
        .split_once("/00000000000000000001-")
        .unwrap();
    let options = format!(
        "--topic orders --as copy --config remote.storage.enable=false --skip-segment={id} --execute"
    );
    assert_eq!(site.restore(&options).code, Some(3));
    let again = site.restore(&options);
    assert_has(&again.out, &["The earlier restore of copy was incomplete"]);
    assert_eq!(again.code, Some(3));
    site.cluster.control("kill 1");
    site.cluster.control("up");
    assert_eq!(site.values("copy", 0), ["a", "c"]);
    site.lose();
}

#[test]
fn a_broker_that_has_just_failed_does_not_fail_the_plan() {
    let bucket = TempDir::new().unwrap();
    let old = with_orders(Site::start(1, bucket.path(), ""));
    old.await_uploads("orders");
    old.await_backup("orders");
    old.lose();

    let new = Site::start(3, bucket.path(), "ottla.backup.enable=false\n");
    // A frozen broker stays listed until its session ends, and never answers.
    kill_process(new.cluster.pid(3), Signal::STOP).unwrap();
    let bucket = bucket.path().display();
    let alive = new.cluster.address(1);
    let ran = new.cluster.run(&format!(
        "restore --bucket file://{bucket} --topic orders --bootstrap-server {alive}"
    ));
    kill_process(new.cluster.pid(3), Signal::CONT).unwrap();
    ran.ok();
    new.lose();
}

#[test]
fn with_an_offline_coordinator_only_topics_without_groups_are_restored() {
    let bucket = TempDir::new().unwrap();
    let old = with_orders(Site::start(1, bucket.path(), ""));
    set_offset(&old, "billing", "orders:0", 1);
    old.await_uploads("orders");
    old.await_backup("orders");
    old.lose();

    let settings = "ottla.backup.enable=false\noffsets.topic.num.partitions=3\noffsets.topic.replication.factor=1\n";
    let new = Site::start(3, bucket.path(), settings);
    new.ok("topics --create --topic own");
    set_offset(&new, "own", "own:0", 0);
    new.cluster.control("kill 3");
    for options in ["", "--topic orders"] {
        until(|| {
            let ran = new.restore_hastily(options);
            let is_refused = ran.code == Some(1) && ran.err.contains("--no-groups");
            is_refused.then_some(()).ok_or_else(|| format!("{ran:?}"))
        });
    }
    new.restore("--topic orders --no-groups").ok();
    new.lose();
}
