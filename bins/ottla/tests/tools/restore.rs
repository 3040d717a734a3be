//! The backup, and `ottla restore`.

mod backup_tool;
mod delivery;
mod ids;
mod locked;
mod losses;
mod points;
mod reach;
mod rights;
mod s3;
mod shares;
mod site;
mod target;

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::PathBuf,
};

use ottla_client::{ProduceRecord, Producer, ProducerConfig};
use serde_json::{Value, json};
use tempfile::TempDir;

use self::site::{AUTHORIZER, Record, Site, TIERED, files, record, send};
use crate::{
    replicas::{block_on, tool},
    server::tool::run,
    tiering::{console, until},
};

const DAY_MS: i64 = 86_400_000;
const PARTITIONS: [(&str, usize); 5] = [
    ("plain", 0),
    ("plain", 1),
    ("payments", 0),
    ("payments", 1),
    ("prices", 0),
];

fn now() -> i64 {
    jiff::Timestamp::now().as_millisecond()
}

fn keyed<'a>(key: &'a str, value: Option<&'a str>) -> ProduceRecord<'a> {
    ProduceRecord {
        key: Some(key.as_bytes()),
        value: value.map(str::as_bytes),
        ..record("prices", 0, "")
    }
}

fn planned<'a>(answer: &'a Value, topic: &str, partition: usize) -> &'a Value {
    let mut topics = answer["plan"]["topics"].as_array().unwrap().iter();
    &topics.find(|it| it["name"] == topic).unwrap()["partitions"][partition]
}

fn set_offset(site: &Site, group: &str, partition: &str, offset: i64) {
    site.ok(&format!(
        "consumer-groups --reset-offsets --new-group --execute --group {group} --topic {partition} --to-offset {offset}"
    ));
}

/// The next record of a group in partition 0.
fn next_of(site: &Site, group: &str, topic: &str) -> String {
    let line = format!("console-consumer --topic {topic} --group {group} --max-messages 1");
    site.ok(&line).trim().to_owned()
}

/// The settings of a topic itself, in order.
fn settings(site: &Site, topic: &str) -> Vec<String> {
    let out = site.ok(&format!("configs --describe --topic {topic}"));
    let words = out
        .lines()
        .skip(1)
        .filter_map(|it| it.split_whitespace().next());
    words.map(str::to_owned).collect()
}

/// Gives a cluster one of everything that a backup has.
fn fill(site: &Site) {
    let create = "topics --create --replication-factor 3 --topic";
    site.ok(&format!(
        "{create} plain --partitions 2 {TIERED} --config max.message.bytes=4321"
    ));
    site.ok(&format!("{create} payments --partitions 2 {TIERED}"));
    site.ok(&format!("{create} prices --config cleanup.policy=compact"));
    site.ok(&format!("{create} scratch"));
    let numbers = Vec::from_iter((0..20).map(|it| it.to_string()));
    site.produce(
        (0..)
            .zip(&numbers)
            .map(|(index, it)| record("plain", index % 2, it)),
    );
    site.produce([record("scratch", 0, "a"), record("scratch", 0, "b")]);
    let prices = [
        ("a", Some("1")),
        ("b", Some("2")),
        ("a", Some("3")),
        ("b", None),
    ];
    site.produce(prices.map(|(key, value)| keyed(key, value)));
    block_on(async {
        let producer = site.transactional("payer").await;
        for value in ["committed", "aborted", "last"] {
            producer.begin_transaction().unwrap();
            send(&producer, &record("payments", 0, value)).await;
            send(&producer, &record("payments", 1, value)).await;
            match value {
                "aborted" => producer.abort_transaction().await.unwrap(),
                _ => producer.commit_transaction().await.unwrap(),
            }
        }
        producer.close().await;
    });
    let deleted =
        json!({"version": 1, "partitions": [{"topic": "plain", "partition": 1, "offset": 3}]});
    fs::write(site.cluster.directory().join("delete"), deleted.to_string()).unwrap();
    site.ok("delete-records --offset-json-file delete");
    set_offset(site, "billing", "plain:0", 4);
    set_offset(site, "billing", "plain:1", 10);
    site.ok("share-groups --reset-offsets --new-group --execute --group workers --topic prices --to-latest");
    site.ok("acls --add --allow-principal User:alice --operation Read --topic pa --resource-pattern-type prefixed");
    site.ok("acls --add --deny-principal User:* --operation Alter --cluster");
    site.ok("configs --alter --user alice --add-config producer_byte_rate=1024");
    let register = format!(
        "schemas register plain-value - --schema-registry {}",
        site.registry
    );
    site.cluster.run_with_input(&register, r#""string""#).ok();
}

/// The records, and the other things that a restore must bring back unchanged.
fn contents(site: &Site) -> (Vec<Vec<Record>>, [String; 4]) {
    let records = PARTITIONS.map(|(topic, partition)| site.read(topic, partition));
    let schema = format!(
        "schemas show plain-value --schema-registry {}",
        site.registry
    );
    let others = [
        site.ok("acls --list"),
        site.ok("share-groups --describe --group workers"),
        site.ok("configs --describe --user alice"),
        site.cluster.run(&schema).ok(),
    ];
    (records.into(), others)
}

#[test]
fn a_cluster_that_has_lost_all_disks_is_restored_and_its_consumers_continue() {
    let bucket = TempDir::new().unwrap();
    let secured = format!("{AUTHORIZER}super.users=User:ANONYMOUS\n");
    let old = Site::start(3, bucket.path(), &secured);
    fill(&old);
    let (expected, expected_settings) = (contents(&old), settings(&old, "plain"));
    assert_eq!(old.values("payments", 1), ["committed", "last"]);
    old.await_uploads("plain");
    old.await_uploads("payments");
    // An open transaction keeps these records from being uploaded, and a group has read them.
    block_on(async {
        let producer = old.transactional("payer").await;
        producer.begin_transaction().unwrap();
        send(&producer, &record("payments", 1, "late")).await;
        send(&producer, &record("payments", 1, "later")).await;
    });
    set_offset(&old, "audit", "payments:1", 8);
    // The backup goes on without the broker that has written it.
    old.cluster.control("kill 1");
    old.await_backup("payments");
    old.lose();
    let source = files(bucket.path());

    let new = Site::start(
        3,
        bucket.path(),
        &format!("{secured}ottla.deleted.topic.retention.ms=0\n"),
    );
    // The new cluster has a backup of its own, which is newer.
    new.ok(&format!("topics --create --topic fresh {TIERED}"));
    new.await_backup("fresh");
    until(|| {
        let health = tool(&new.cluster, "health --verbose").out;
        health
            .contains("the last backup is")
            .then_some(())
            .ok_or(health)
    });
    let metrics = console(&new.cluster, "/metrics", None);
    for sample in ["writer 1", "overdue 0", "unprotected_topics 0"] {
        assert!(
            metrics.contains(&format!("\nottla_backup_{sample}\n")),
            "{sample}"
        );
    }
    // The backup does not cover the records of `scratch`.
    let plan = new.restore("");
    assert!(
        plan.code == Some(3)
            && plan.out.contains("MISSING: offsets 0-1")
            && plan.out.contains("--execute"),
        "{plan:?}"
    );
    new.restore("--exclude scratch").ok();
    assert_eq!(new.ok("topics --list"), "__remote_log_metadata\nfresh\n");
    let (code, answer) = new.restore_json("--execute");
    let restored = json!(["_schemas", "payments", "plain", "prices", "scratch"]);
    assert_eq!(
        (code, &answer["result"]["topics"]),
        (3, &restored),
        "{answer:#}"
    );
    let missing = |topic, partition| planned(&answer, topic, partition)["missing"].clone();
    assert_eq!(missing("plain", 0), json!([]));
    assert_eq!(
        missing("scratch", 0),
        json!([{"firstOffset": 0, "lastOffset": 1}])
    );
    assert_eq!(contents(&new), expected);
    assert_eq!(new.offsets("plain", "earliest"), [0, 3]);
    assert_eq!(next_of(&new, "billing", "plain"), "8");
    let group = new.ok("consumer-groups --describe --group audit");
    let mut rows = group
        .lines()
        .map(|it| Vec::from_iter(it.split_whitespace()));
    assert!(
        rows.any(|it| it.starts_with(&["audit", "payments", "1", "8", "9"])),
        "{group}"
    );

    assert_eq!(new.produce([record("plain", 0, "new")]), 10);
    assert_eq!(new.produce([record("scratch", 0, "c")]), 2);
    block_on(async {
        let producer = new.transactional("payer").await;
        producer.begin_transaction().unwrap();
        assert_eq!(send(&producer, &record("payments", 0, "new")).await, 6);
        producer.commit_transaction().await.unwrap();
        producer.close().await;
    });
    assert_eq!(new.values("payments", 0), ["committed", "last", "new"]);
    let again = new.restore("--execute").out;
    assert!(
        again.contains("Already restored: _schemas, payments"),
        "{again}"
    );
    new.ok("restore --enable-retention --execute");
    until(|| {
        let now = settings(&new, "plain");
        (now == expected_settings)
            .then_some(())
            .ok_or_else(|| format!("{now:?}"))
    });
    check_source(&new, &source);
    // The last node of a cluster takes seconds to stop.
    new.lose();
}

/// Checks that the new cluster uploads and deletes only objects of its own.
fn check_source(new: &Site, source: &BTreeMap<PathBuf, Vec<u8>>) {
    new.await_uploads("plain");
    new.ok("topics --delete --topic plain");
    // While a backup may name a segment, its deletion only leaves a note with its key.
    let after = until(|| {
        let after = files(&new.bucket);
        let notes = after.keys().filter(|it| !source.contains_key(*it));
        let keys = notes
            .filter_map(|it| Some(it.to_str()?.split_once("/deleted/")?.1.rsplit_once('.')?.0));
        let deleted = BTreeSet::from_iter(keys.map(|it| new.bucket.join(it)));
        let own = after.keys().filter(|path| {
            let key = path.strip_prefix(&new.bucket).unwrap().to_string_lossy();
            key.starts_with("plain-") && key.ends_with("-manifest") && !source.contains_key(*path)
        });
        assert!(
            deleted.iter().all(|it| !source.contains_key(it)),
            "{deleted:?}"
        );
        let left = own.filter(|it| !deleted.contains(*it)).count();
        (left == 0)
            .then_some(after)
            .ok_or_else(|| format!("{left} segments"))
    });
    for (path, bytes) in source {
        assert!(after.get(path) == Some(bytes), "{}", path.display());
    }
}

#[test]
fn a_topic_is_restored_into_its_running_cluster_up_to_a_point_in_time() {
    let bucket = TempDir::new().unwrap();
    let site = Site::start(1, bucket.path(), "");
    site.ok(&format!("topics --create --topic orders {TIERED}"));
    site.produce(["first", "second"].map(|it| record("orders", 0, it)));
    set_offset(&site, "billing", "orders:0", 1);
    site.await_backup("orders");
    let point = block_on(async {
        let producer = site.transactional("orderer").await;
        producer.begin_transaction().unwrap();
        send(&producer, &record("orders", 0, "before")).await;
        let point = now();
        until(|| (now() > point).then_some(()).ok_or_else(String::new));
        send(&producer, &record("orders", 0, "after")).await;
        producer.commit_transaction().await.unwrap();
        producer.close().await;
        point
    });
    set_offset(&site, "billing", "orders:0", 4);
    site.await_uploads("orders");
    site.await_backup("orders");

    let (code, taken) = site.restore_json("--topic orders --execute");
    assert_eq!((code, &taken["result"]), (1, &Value::Null), "{taken:#}");
    assert!(
        taken["plan"]["obstacles"][0]
            .to_string()
            .contains("is the source"),
        "{taken:#}"
    );
    let everything = site.restore("");
    assert!(
        everything.err.contains("only this cluster's own backup"),
        "{everything:?}"
    );
    let whole = site
        .restore("--topic orders --as whole --no-groups --execute")
        .ok();
    assert!(
        whole.contains("--enable-retention --execute --topic=whole "),
        "{whole}"
    );
    assert_eq!(site.read("whole", 0), site.read("orders", 0));

    let (code, answer) = site.restore_json(&format!(
        "--topic orders --as earlier --until {point} --execute"
    ));
    // On a slow machine, the last backup before that time may be more than an interval old.
    let is_behind = answer["plan"]["missing"]
        .to_string()
        .contains("Changes between");
    // The open transaction began within the last interval, which the restore need not reach.
    let has_open = planned(&answer, "earlier", 0)["logEndOffset"] != 2;
    assert_eq!(
        (code, &answer["result"]["abortMarkers"]),
        (3 * i32::from(is_behind), &json!(i32::from(has_open))),
        "{answer:#}"
    );
    assert_eq!(planned(&answer, "earlier", 0)["missing"], json!([]));
    assert_eq!(site.values("earlier", 0), ["first", "second"]);
    assert_eq!(next_of(&site, "billing", "earlier"), "second");

    for wrong in [
        "--until soon",
        "--as copy",
        "--enable-retention",
        "--config a",
        "--skip-segment 1",
    ] {
        assert_eq!(site.restore(wrong).code, Some(2), "{wrong}");
    }
    let without_bucket = run(site.cluster.bootstrap(), "restore --bootstrap-server {B}");
    assert_eq!(without_bucket.code, Some(2));
    let unknown = site.restore("--topic other");
    assert!(
        unknown.err.contains("The bucket has no topic other."),
        "{unknown:?}"
    );
}

#[test]
fn a_point_in_time_that_cuts_a_transaction_in_one_partition_aborts_it_in_all() {
    let bucket = TempDir::new().unwrap();
    let site = Site::start(1, bucket.path(), "");
    site.ok("topics --create --topic pair --partitions 2");
    block_on(async {
        let producer = site.transactional("pairer").await;
        for (value, timestamp) in [("whole", None), ("cut", Some(now() + 600_000))] {
            producer.begin_transaction().unwrap();
            send(&producer, &record("pair", 0, value)).await;
            send(
                &producer,
                &ProduceRecord {
                    timestamp,
                    ..record("pair", 1, value)
                },
            )
            .await;
            producer.commit_transaction().await.unwrap();
        }
        producer.close().await;
    });
    until(|| {
        let ends = site.offsets("pair", "latest");
        (ends == [4, 4])
            .then_some(())
            .ok_or_else(|| format!("{ends:?}"))
    });
    // Neither an upload nor a backup shows that the record with the later timestamp was written by then.
    let point = now();
    site.ok("configs --alter --topic pair --add-config remote.storage.enable=true");
    site.await_uploads("pair");
    site.restore(&format!(
        "--topic pair --as copy --backup none --until {point} --execute"
    ))
    .ok();
    assert_eq!(site.offsets("copy", "latest"), [4, 2]);
    assert_eq!([0, 1].map(|it| site.values("copy", it)), [["whole"]; 2]);
}

/// Changes a bit of the object whose path has all `words`, or of the last such object. Returns its path and contents.
fn damage(site: &Site, words: &[&str]) -> (PathBuf, Vec<u8>) {
    let has_words = |path: &PathBuf| words.iter().all(|it| path.to_string_lossy().contains(it));
    let (path, bytes) = files(&site.bucket)
        .into_iter()
        .rfind(|it| has_words(&it.0))
        .unwrap();
    let mut changed = bytes.clone();
    changed[bytes.len() / 2] ^= 1;
    fs::write(&path, changed).unwrap();
    (path, bytes)
}

/// Each of the two records is large enough for an object of its own.
fn create_prices_with_two_chunks(site: &Site) {
    let settings = "--config cleanup.policy=compact --config max.message.bytes=2000000";
    site.ok(&format!("topics --create --topic prices {settings}"));
    for key in ["a", "b"] {
        block_on(async {
            let config = ProducerConfig {
                max_request_size: 2_000_000,
                ..ProducerConfig::default()
            };
            let producer = Producer::new(site.client(), config);
            send(&producer, &keyed(key, Some(&"v".repeat(1 << 20)))).await;
            producer.close().await;
        });
        site.await_backup("prices");
    }
}

/// The option that names the restore point of a plan.
fn backup_option(answer: &Value) -> String {
    let point = &answer["plan"]["backup"];
    format!(
        "--backup {}/{}",
        point["id"].as_str().unwrap(),
        point["timestamp"]
    )
}

#[test]
fn damage_is_named_and_stops_only_its_partition_and_a_restore_continues() {
    let bucket = TempDir::new().unwrap();
    let old = Site::start(
        1,
        bucket.path(),
        &format!("{AUTHORIZER}super.users=User:ANONYMOUS\n"),
    );
    let limits = "--config segment.bytes=1048576 --config retention.ms=-1";
    old.ok(&format!("topics --create --topic large {TIERED} {limits}"));
    old.ok("acls --add --allow-principal User:alice --operation Read --topic large");
    // A segment has room for one such record.
    let value = "v".repeat(600_000);
    let old_record = |_| ProduceRecord {
        timestamp: Some(now() - 30 * DAY_MS),
        ..record("large", 0, &value)
    };
    old.produce((0..5).map(old_record));
    create_prices_with_two_chunks(&old);
    old.await_uploads("large");
    let expected = old.read("large", 0);
    old.await_backup("large");
    let (_, plan) = old.restore_json("--topic prices --as unused");
    let id = plan["plan"]["topics"][0]["sourceId"].as_str().unwrap();
    // Without it, the restore would offer an earlier point, at which `prices` was whole.
    let newest = backup_option(&plan);
    // The chunk of partition 0 that starts at offset 1.
    damage(&old, &[id, "-0-1-"]);
    let (segment, intact) = damage(&old, &["/00000000000000000003-", ".log"]);
    old.lose();

    let open = format!(
        "{AUTHORIZER}allow.everyone.if.no.acl.found=true\nlog.retention.check.interval.ms=50\n"
    );
    let new = Site::start(1, bucket.path(), &open);
    let locked_out = new.restore(&format!("{newest} --execute"));
    assert!(
        locked_out.err.contains("could lock this user out"),
        "{locked_out:?}"
    );
    assert_eq!(
        (new.ok("acls --list").trim(), new.ok("topics --list").trim()),
        ("", "")
    );

    let options = format!("{newest} --no-acls --config retention.ms=60000 --execute");
    let (code, answer) = new.restore_json(&options);
    assert_eq!(
        (code, &answer["result"]["topics"]),
        (1, &json!(["prices"])),
        "{answer:#}"
    );
    let prices = planned(&answer, "prices", 0);
    assert_eq!(
        prices["missing"],
        json!([{"firstOffset": 1, "lastOffset": 1}])
    );
    assert!(
        prices["damage"][0].as_str().unwrap().contains("unreadable"),
        "{prices}"
    );
    assert_eq!(new.read("prices", 0).len(), 1);
    let failure = answer["result"]["failures"][0].as_str().unwrap();
    let (_, skip) = failure
        .split_once("add ")
        .unwrap_or_else(|| panic!("{failure}"));
    assert_eq!(new.offsets("large", "latest"), [2]);
    let closed = new.cluster.run_with_input(
        "console-producer --topic large --bootstrap-server {B}",
        "x\n",
    );
    assert!(closed.err.contains("is being restored"), "{closed:?}");
    assert_eq!(
        tool(&new.cluster, "restore --enable-retention").code,
        Some(1)
    );

    let (code, skipped) = new.restore_json(&format!(
        "--topic large --as gap --no-acls {skip} --execute"
    ));
    new.ok("configs --alter --topic gap --add-config local.retention.ms=1");
    until(|| {
        let local = new.offsets("gap", "earliest-local");
        (local == [5])
            .then_some(())
            .ok_or_else(|| format!("{local:?}"))
    });
    let offsets = Vec::from_iter(new.read("gap", 0).iter().map(|it| it.0));
    assert_eq!((code, offsets), (3, vec![0, 1, 2, 4]), "{skipped:#}");

    fs::write(segment, intact).unwrap();
    // The retention of the first run stays, and so does its loss in `prices`.
    let (code, resumed) = new.restore_json("--no-acls --execute");
    assert_eq!(
        (code, &resumed["plan"]["topics"][0]["resumed"]),
        (3, &json!(true)),
        "{resumed:#}"
    );
    new.await_uploads("large");
    assert!(new.read("large", 0) == expected);
    new.ok("restore --enable-retention --topic large --execute");
    until(|| {
        let start = new.offsets("large", "earliest");
        (start == [5])
            .then_some(())
            .ok_or_else(|| format!("{start:?}"))
    });
}
