//! The ACLs that a restore adds, and those that it leaves out.

use std::{collections::BTreeMap, fs, future::poll_fn, task::Poll};

use ottla_backup::restore::{Options, Plan, Source};
use ottla_client::Admin;
use ottla_objects::{Bucket, Segments, StoreSettings};
use serde_json::Value;
use tempfile::TempDir;

use super::{
    now, set_offset,
    site::{AUTHORIZER, Site},
    target::{assert_has, secured, with_orders},
};
use crate::{replicas::block_on, tiering::until};

const ALICE: &str =
    "--allow-principal User:alice --operation Read --topic ord --resource-pattern-type prefixed";
const BOB: &str = "--allow-principal User:bob --operation Read --topic orders";
const INTERN: &str = "--deny-principal User:intern --operation Read --topic orders";

/// The resources of the ACLs that a plan adds.
fn granted(answer: &Value) -> String {
    let acls = answer["plan"]["newAcls"].as_array().unwrap().iter();
    let names = acls.map(|it| format!("{}:{}", it["resourceType"], it["resourceName"]));
    Vec::from_iter(names).join(" ").replace('"', "")
}

/// Waits until the broker lists exactly these of the test's principals.
#[track_caller]
fn await_principals(site: &Site, expected: &[&str]) {
    until(|| {
        let list = site.ok("acls --list");
        let all = ["alice", "bob", "intern", "restored"].into_iter();
        let found = Vec::from_iter(all.filter(|it| list.contains(&format!("User:{it}"))));
        (found == expected).then_some(()).ok_or(list)
    });
}

async fn plan(site: &Site, admin: &Admin, topics: &[&str]) -> Plan {
    let url = format!("file://{}", site.bucket.display());
    let settings = StoreSettings::parse(&BTreeMap::from([("url".to_owned(), url)])).unwrap();
    let bucket = Bucket::open(&settings).unwrap();
    let source = Source::new(bucket.clone(), Segments::new(bucket, &settings));
    let mut options = Options::default();
    options
        .topics
        .extend(topics.iter().map(|it| (*it).to_owned()));
    Box::pin(Plan::make(source, admin, &options)).await.unwrap()
}

#[test]
fn a_cluster_without_topics_gets_no_wider_rights_on_its_groups_and_transactional_ids() {
    let bucket = TempDir::new().unwrap();
    let old = with_orders(secured(&bucket));
    set_offset(&old, "billing", "orders:0", 1);
    old.ok("acls --add --allow-principal User:analyst --operation Describe --topic * --group * --transactional-id * --cluster");
    old.await_backup("orders");
    old.lose();

    let new = secured(&bucket);
    // A group that has no offsets stays after its last member has left.
    let join = |group| {
        until(|| {
            new.ok(&format!(
                "console-consumer --include none --group {group} --timeout-ms 500"
            ));
            let list = new.ok("consumer-groups --list");
            list.contains(group).then_some(()).ok_or(list)
        });
    };
    let expect = |code, resources: &str| {
        let (found, answer) = new.restore_json("");
        assert_eq!((found, &*granted(&answer)), (code, resources), "{answer:#}");
    };
    join("billing");
    expect(
        0,
        "TOPIC:* GROUP:* CLUSTER:kafka-cluster TRANSACTIONAL_ID:*",
    );
    join("payroll");
    expect(3, "TOPIC:orders GROUP:billing TRANSACTIONAL_ID:*");
    new.ok("consumer-groups --delete --group payroll");
    block_on(async { new.transactional("payer").await.close().await });
    expect(3, "TOPIC:orders GROUP:*");
    new.lose();
}

#[test]
fn a_run_that_ended_before_its_topics_adds_no_removed_acl_again() {
    let bucket = TempDir::new().unwrap();
    let old = with_orders(secured(&bucket));
    for acl in [ALICE, BOB, INTERN] {
        old.ok(&format!("acls --add {acl}"));
    }
    old.await_backup("orders");
    old.lose();

    let literal = ALICE.replace("ord --resource-pattern-type prefixed", "orders");
    for (topics, option, alice) in [
        (&[][..], "", ALICE),
        (&["orders"], "--topic orders", &literal),
    ] {
        let new = secured(&bucket);
        let backups = new.restore_json(option).1;
        block_on(async {
            let admin = Admin::new(new.client());
            let plan = plan(&new, &admin, topics).await;
            new.ok("topics --create --topic orders");
            Box::pin(plan.run(&admin, &|_| ())).await.unwrap_err();
        });
        new.ok("topics --delete --topic orders");
        for acl in [alice, INTERN] {
            new.ok(&format!("acls --remove --force {acl}"));
        }
        let backup = backups["plan"]["backup"]["id"].as_str().unwrap();
        let again = new
            .restore(&format!("{option} --backup {backup} --execute"))
            .ok();
        assert_has(
            &again,
            &["0 ACLs", "ACL left out: ALLOW", "ACL left out: DENY"],
        );
        await_principals(&new, &["bob"]);
        new.lose();
        // The next cluster must find only one backup.
        let clusters = fs::read_dir(bucket.path().join("ottla/backup")).unwrap();
        for path in clusters.map(|it| it.unwrap().path()) {
            if !path.ends_with(backup.split('/').next().unwrap()) {
                fs::remove_dir_all(path).unwrap();
            }
        }
    }
}

#[test]
fn an_interrupted_step_sets_no_removed_quota_again() {
    let bucket = TempDir::new().unwrap();
    let old = with_orders(secured(&bucket));
    for user in ["a", "b", "c"] {
        old.ok(&format!(
            "configs --alter --user {user} --add-config producer_byte_rate=1024"
        ));
    }
    old.await_backup("orders");
    old.lose();

    let new = secured(&bucket);
    let first = block_on(async {
        let admin = Admin::new(new.client());
        let plan = plan(&new, &admin, &[]).await;
        let (mut run, mut first) = (Box::pin(plan.run(&admin, &|_| ())), None);
        loop {
            let is_over = poll_fn(|it| Poll::Ready(run.as_mut().poll(it).is_ready())).await;
            let quotas = admin.describe_quotas(&[]).await.unwrap().into_iter();
            let users =
                Vec::from_iter(quotas.flat_map(|it| it.entity.names.into_values().flatten()));
            first = first.or_else(|| users.first().cloned());
            if is_over || users.len() > 1 {
                break first;
            }
        }
    });
    let first = first.unwrap();
    new.ok(&format!(
        "configs --alter --user {first} --delete-config producer_byte_rate"
    ));
    assert_has(&new.restore("--execute").ok(), &["stay removed"]);
    let quotas = new.ok("configs --describe --entity-type users");
    assert_eq!(quotas.matches("producer_byte_rate").count(), 2, "{quotas}");
    new.lose();
}

#[test]
fn acls_that_were_removed_after_the_restore_point_open_nothing_and_are_named() {
    let bucket = TempDir::new().unwrap();
    let old = with_orders(secured(&bucket));
    for acl in [BOB, INTERN] {
        old.ok(&format!("acls --add {acl}"));
    }
    old.ok("acls --add --allow-principal User:alice --operation Read --topic other");
    old.await_backup("orders");
    let point = now();
    old.ok("acls --remove --force --topic orders");
    old.await_backup("orders");
    old.lose();

    let open = Site::start(1, bucket.path(), "");
    let plan = open.restore("--topic orders");
    assert_has(&plan.out, &["no authorizer"]);
    open.lose();

    let new = secured(&bucket);
    for option in ["", "--topic orders"] {
        let plan = new.restore(&format!("{option} --until {point}")).ok();
        assert_has(
            &plan,
            &[
                r#"ACL: DENY "User:intern""#,
                r#"ACL left out: ALLOW "User:bob""#,
            ],
        );
    }
    new.lose();
}

#[test]
fn a_deleted_topic_gets_no_right_that_was_revoked_since_the_last_backup() {
    let (bucket, copy) = (TempDir::new().unwrap(), TempDir::new().unwrap());
    let mut site = with_orders(secured(&bucket));
    for acl in [ALICE, BOB] {
        site.ok(&format!("acls --add {acl}"));
    }
    site.await_uploads("orders");
    site.await_backup("orders");
    site.freeze(copy.path());
    site.ok(&format!("acls --remove --force {BOB}"));
    site.ok("topics --delete --topic orders");
    let plan = site.restore("--topic orders").ok();
    assert_has(&plan, &["0 ACLs", r#"ACL left out: ALLOW "User:bob""#]);
    site.lose();
}

#[test]
fn an_acl_that_the_target_refuses_does_not_count_as_restored() {
    let bucket = TempDir::new().unwrap();
    let old = with_orders(secured(&bucket));
    // A range of hosts needs this version.
    let upgrade = "features --bootstrap-server {B} upgrade --release-version 4.4-IV1";
    old.cluster.run(upgrade).ok();
    for acl in [ALICE, BOB, &format!("{INTERN} --deny-host 10.0.0.0/8")] {
        old.ok(&format!("acls --add {acl}"));
    }
    old.await_backup("orders");
    old.lose();

    let new = secured(&bucket);
    for _ in 0..2 {
        assert_has(&new.restore("--execute").err, &["Cannot create an ACL"]);
    }
    new.ok(&format!("acls --remove --force {BOB}"));
    new.cluster.run(upgrade).ok();
    new.restore("--execute").ok();
    await_principals(&new, &["alice", "intern"]);
    new.lose();
}

#[test]
fn the_readers_of_the_target_do_not_get_the_topic_of_another_cluster() {
    let bucket = TempDir::new().unwrap();
    let old = with_orders(secured(&bucket));
    old.ok(&format!("acls --add {BOB}"));
    old.await_backup("orders");
    old.lose();

    let new = secured(&bucket);
    new.ok(&format!("acls --add {ALICE}"));
    await_principals(&new, &["alice"]);
    for options in ["", "--topic orders", "--topic orders --as orders-2"] {
        let refused = new.restore(&format!("{options} --execute"));
        assert_eq!(refused.code, Some(1), "{refused:?}");
        assert_has(&refused.out, &["let User:alice read orders"]);
    }
    new.ok("acls --add --deny-principal User:alice --operation Read --topic orders");
    until(|| {
        let ran = new.restore("--execute");
        (ran.code == Some(0)).then_some(()).ok_or(ran.out)
    });
    new.lose();
}

#[test]
fn a_missing_right_on_a_group_is_named_with_a_remedy_that_works() {
    let bucket = TempDir::new().unwrap();
    let settings = format!("{AUTHORIZER}allow.everyone.if.no.acl.found=true\n");
    let site = with_orders(Site::start(1, bucket.path(), &settings));
    set_offset(&site, "billing", "orders:0", 1);
    site.ok("acls --add --allow-principal User:ANONYMOUS --operation Describe --operation DescribeConfigs --group billing");
    site.await_backup("orders");
    let line = "--topic orders --as copy --no-acls --execute";
    let ran = site.restore(line);
    assert_eq!(ran.code, Some(1), "{ran:?}");
    assert_has(&(ran.out + &ran.err), &["needs Read", "--no-groups"]);
    let out = site.restore(&format!("{line} --no-groups")).ok();
    assert_has(&out, &["Restored 1 topic"]);
    site.lose();
}
