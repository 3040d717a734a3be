//! The time that `--until` reaches, and its exit code.

use serde_json::json;
use tempfile::TempDir;

use super::{
    now, set_offset,
    site::{Site, record, send},
};
use crate::replicas::block_on;

#[test]
fn a_point_in_time_without_a_backup_is_incomplete_unless_its_changes_are_known() {
    let (bucket, copy) = (TempDir::new().unwrap(), TempDir::new().unwrap());
    let mut site = Site::start(1, bucket.path(), "ottla.backup.all.topics=true\n");
    for topic in ["idle", "plain", "paid", "read", "changed", "deleted"] {
        site.ok(&format!("topics --create --topic {topic}"));
        site.produce([record(topic, 0, "old")]);
    }
    let producer = async || site.transactional("payer").await;
    block_on(async { producer().await.close().await });
    set_offset(&site, "billing", "read:0", 0);
    site.await_backup("idle");
    let (_, answer) = site.restore_json("--topic idle --as copy");
    let first = answer["plan"]["backup"]["timestamp"].as_i64().unwrap();

    site.produce([record("plain", 0, "new")]);
    block_on(async {
        let producer = producer().await;
        producer.begin_transaction().unwrap();
        send(&producer, &record("paid", 0, "new")).await;
        producer.commit_transaction().await.unwrap();
        producer.close().await;
    });
    set_offset(&site, "billing", "read:0", 1);
    site.ok("configs --alter --topic changed --add-config max.message.bytes=5000");
    site.ok("topics --delete --topic deleted");
    for _ in 0..4 {
        site.await_backup("idle");
    }
    let until = now();
    site.await_backup("idle");
    site.freeze(copy.path());
    site.delete_points(|it| first < it && it <= until);

    for (options, lacking) in [
        ("idle", None),
        ("plain", None),
        ("read --no-groups", None),
        ("read", Some("of groups")),
        ("paid", Some("records of paid")),
        ("changed", Some("settings of changed")),
        ("deleted", Some("records of deleted")),
    ] {
        let (code, answer) =
            site.restore_json(&format!("--as copy --until {until} --topic {options}"));
        let plan = &answer["plan"];
        let Some(part) = lacking else {
            assert_eq!((code, &plan["reached"]), (0, &json!(until)), "{plan:#}");
            continue;
        };
        assert!(
            code == 3 && plan["missing"].to_string().contains(part),
            "{plan:#}"
        );
        assert!(
            (first..until).contains(&plan["reached"].as_i64().unwrap()),
            "{plan:#}"
        );
    }
    for (topic, time, cause) in [
        ("idle", now() + 60_000, "no later backup"),
        ("paid", until, "Reaches: "),
        ("paid", until, "earlier restore of paid-copy was incomplete"),
    ] {
        let ran = site.restore(&format!(
            "--topic {topic} --as {topic}-copy --until {time} --execute"
        ));
        assert!(
            ran.code == Some(3) && ran.out.contains(cause) && !ran.out.contains("no gap"),
            "{ran:?}"
        );
    }
    site.delete_points(|it| it <= until);
    let ran = site.restore(&format!("--topic read --as copy --until {until}"));
    assert!(
        ran.code == Some(3) && ran.out.contains("no group offsets"),
        "{ran:?}"
    );
    site.lose();
}

#[test]
fn a_topic_without_an_earlier_backup_does_not_pass_for_its_state_at_the_time() {
    let (bucket, copy) = (TempDir::new().unwrap(), TempDir::new().unwrap());
    let mut site = Site::start(1, bucket.path(), "ottla.backup.all.topics=true\n");
    site.ok("topics --create --topic old");
    let kept_at = now() - 60_000;
    site.produce([kept_at, now() + 1_800_000].map(|time| {
        let mut record = record("old", 0, "due");
        record.timestamp = Some(time);
        record
    }));
    site.await_backup("old");
    let until = now();
    site.ok("topics --create --topic new");
    site.await_backup("new");
    site.freeze(copy.path());

    let ran = site.restore(&format!("--topic old --topic new --until {until}"));
    assert!(
        ran.code == Some(1) && ran.err.contains("these topics yet: new."),
        "{ran:?}"
    );
    site.delete_points(|it| it <= until);
    let (code, answer) = site.restore_json(&format!("--topic old --as copy --until {until}"));
    assert_eq!(
        (code, &answer["plan"]["reached"]),
        (3, &json!(kept_at)),
        "{answer:#}"
    );
    site.lose();
}

#[test]
fn a_longer_interval_is_recorded_before_it_has_passed() {
    let bucket = TempDir::new().unwrap();
    let site = Site::start(1, bucket.path(), "ottla.backup.all.topics=true\n");
    site.ok("topics --create --topic idle");
    site.await_backup("idle");
    let options = format!("--topic idle --as copy --until {}", now() + 1_800_000);
    assert_eq!(site.restore(&options).code, Some(3));
    site.ok("configs --alter --broker-defaults --add-config ottla.backup.interval.ms=3600000");
    crate::tiering::until(|| {
        let ran = site.restore(&options);
        (ran.code == Some(0))
            .then_some(())
            .ok_or_else(|| format!("{ran:?}"))
    });
    site.lose();
}
