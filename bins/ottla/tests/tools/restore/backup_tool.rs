//! `ottla backup`, the segments that are kept for backups, and the console's page.

use std::fs;

use serde_json::Value;
use tempfile::TempDir;

use super::site::{AUTHORIZER, Site, TIERED, files, record};
use crate::{
    replicas::tool,
    server::tool::Ran,
    tiering::{console, until},
};

pub(super) fn on_bucket(site: &Site, line: &str) -> Ran {
    tool(
        &site.cluster,
        &format!("{line} --bucket file://{}", site.bucket.display()),
    )
}

/// Repeats a command until it exits with `code` and prints `text`.
#[track_caller]
fn expect(site: &Site, line: &str, code: i32, text: &str) -> String {
    until(|| match on_bucket(site, line) {
        ran if ran.code == Some(code) && (ran.out.contains(text) || ran.err.contains(text)) => {
            Ok(ran.out)
        }
        ran => Err(format!("{ran:?}")),
    })
}

#[track_caller]
fn expect_page(site: &Site, present: &str, absent: &str) {
    until(|| match console(&site.cluster, "/backups", None) {
        page if page.contains(present) && !page.contains(absent) => Ok(()),
        page => Err(page),
    });
}

#[test]
fn a_deleted_topic_is_listed_verified_and_kept_until_it_is_erased() {
    let bucket = TempDir::new().unwrap();
    let settings = format!(
        "{AUTHORIZER}allow.everyone.if.no.acl.found=true\nottla.deleted.topic.retention.ms=0\n"
    );
    let site = Site::start(1, bucket.path(), &settings);
    site.ok(&format!("topics --create --topic salaries {TIERED}"));
    site.produce([record("salaries", 0, "confidential")]);
    expect(
        &site,
        "backup verify --topic salaries",
        0,
        "1 segment and 0 chunks",
    );
    site.await_backup("salaries");
    expect(
        &site,
        "backup erase --topic salaries --execute",
        1,
        "exists",
    );

    site.ok("topics --delete --topic salaries");
    let audit = expect(&site, "tiering audit --output json", 0, "held-for-backup");
    assert!(!audit.contains("unknown-"), "{audit}");
    let list = expect(
        &site,
        "backup list --topic salaries --output json",
        0,
        "before-deletion",
    );
    let list: Value = serde_json::from_str(&list).unwrap();
    assert!(list["stored"][0]["bytes"].as_u64() > Some(0), "{list}");
    expect(&site, "backup list", 0, "also keeps 1 deleted segment");
    let mut points = list["restorePoints"].as_array().unwrap().iter();
    let point = points.rfind(|it| it["marks"][0].is_null()).unwrap();
    assert_eq!(point["backup"], list["ownBackup"]);
    let choice = format!(
        "--topic salaries --backup={}",
        point["name"].as_str().unwrap()
    );
    let verify = format!("backup verify {choice}");
    expect(&site, &verify, 0, "intact");
    expect_page(&site, "salaries: gone", "Could not load");

    let secret = |bytes: &[u8]| bytes.windows(12).position(|it| it == b"confidential");
    let mut objects = files(bucket.path()).into_iter();
    let (path, mut bytes) = objects
        .find(|it| it.0.extension() == Some("log".as_ref()))
        .unwrap();
    let position = secret(&bytes).unwrap();
    bytes[position - 1] ^= 1;
    fs::write(&path, bytes).unwrap();
    expect(&site, &verify, 3, "DAMAGED: salaries-0, offsets 0 to 0");

    expect(
        &site,
        "backup erase --topic salaries",
        0,
        "Nothing was changed",
    );
    assert!(path.exists());
    expect(
        &site,
        "backup erase --topic salaries --execute",
        0,
        "Erased.",
    );
    assert!(files(bucket.path()).values().all(|it| secret(it).is_none()));
    expect(&site, "backup list", 0, "erase` did not finish");
    expect(&site, &verify, 1, "erased");
    expect(&site, &format!("restore {choice}"), 1, "erased");

    let backup = choice.rsplit(' ').next().unwrap();
    expect(
        &site,
        &format!("backup erase {backup} --execute"),
        0,
        "Erased.",
    );
    expect(&site, &format!("restore {backup}"), 1, "was erased.");

    expect_page(&site, "salaries: erased", "Could not load");
    site.ok("acls --add --allow-principal User:alice --operation Read --topic salaries");
    expect_page(&site, "backup verify", "salaries");
    site.ok("acls --add --allow-principal User:ANONYMOUS --operation ClusterAction --cluster");
    expect_page(&site, "Describe on the cluster", "backup verify");
}

#[test]
fn health_reports_a_backup_that_was_turned_off_until_that_is_confirmed() {
    if ottla_test_wait::skip_without_free_disk() {
        return;
    }
    let bucket = TempDir::new().unwrap();
    let site = Site::start(1, bucket.path(), "");
    let expect = |line: &str, code, text: &str| {
        until(|| match tool(&site.cluster, line) {
            ran if ran.code == Some(code) && ran.out.contains(text) => Ok(()),
            ran => Err(format!("{ran:?}")),
        });
    };
    let describe = "configs --describe --broker-defaults";
    expect(describe, 0, "ottla.backup.brokers=1");
    site.cluster.control("down");
    let path = site.cluster.directory().join("node-1.properties");
    let settings = fs::read_to_string(&path).unwrap();
    fs::write(&path, settings + "ottla.backup.enable=false\n").unwrap();
    site.cluster.control("up");
    expect("health --verbose", 3, "the backup is turned off");
    expect(describe, 0, "ottla.backup.brokers=none");
    site.ok("configs --alter --broker-defaults --delete-config ottla.backup.brokers");
    expect("health --verbose", 0, "Healthy");
    site.lose();
}

#[test]
fn a_default_quota_does_not_hold_up_the_backup() {
    let bucket = TempDir::new().unwrap();
    let site = Site::start(1, bucket.path(), "ottla.backup.all.topics=true\n");
    site.ok("configs --alter --user-defaults --add-config consumer_byte_rate=1");
    site.ok("topics --create --topic orders");
    // A quota lets the first batch pass, and would delay the second by hours.
    for _ in 0..2 {
        site.produce([record("orders", 0, &"x".repeat(50_000))]);
        site.await_backup("orders");
    }
    expect(&site, "restore --topic orders --as copy", 0, "offsets 0-1");
    site.lose();
}
