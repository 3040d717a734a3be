//! Pairs of features that meet at a system topic, or at one of Ottla's own topic settings.

use ottla_broker::{Broker, Topic};
use ottla_client::{AlterConfig, ConfigResource, TopicPartition};
use ottla_registry::{Catalog, Settings};
use ottla_test_wait::{retry, until};
use ottla_types::system_topics::{COORDINATOR_TOPICS, HIGHEST_SCHEMA_ID, OWNER, PROBE_TOPIC};
use tempfile::TempDir;

use super::{
    features::commit,
    site::{Site, tiered},
};
use crate::server::{self, Server, tool::run};

const IDENTITY: &str =
    "replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy";
const RELEASE: &str = "configs --alter --topic _schemas --add-config ottla.topic.owner=none";
const VALIDATED: &str = "confluent.value.schema.validation";

/// Removes the registry's settings from its topic, as a run of Apache Kafka does. Earlier releases did not write them.
fn erase_notes(site: &Site) {
    for key in [HIGHEST_SCHEMA_ID, OWNER] {
        site.alter(&ConfigResource::topic("_schemas"), AlterConfig::delete(key))
            .unwrap();
    }
}

#[test]
fn no_id_is_reused_after_a_deletion_or_truncation_of_the_topic() {
    let mut site = Site::start(Broker::builder());
    assert_eq!(
        [site.register("a", "a"), site.register(":.other:a", "a")],
        [1, 1]
    );
    site.ok(RELEASE);
    site.ok("topics --delete --topic _schemas");
    site.cluster.restart().unwrap();
    assert_eq!(site.register("b", "b"), 2);
    site.cluster.restart().unwrap();
    assert_eq!(site.register(":.other:b", "b"), 2);

    let client = site.client();
    let catalog = Catalog::new(Settings::default(), move || Ok(client.clone().into()));
    let await_problem = |text| {
        until(text, || {
            catalog.problem().is_some_and(|it| it.text.contains(text))
        })
    };
    site.ok(&format!("{RELEASE},cleanup.policy=delete"));
    let purged = site.admin(async |it| {
        it.delete_records(&[(TopicPartition::new("_schemas", 0), -1)])
            .await
    });
    assert!(purged.values().all(Result::is_ok), "{purged:?}");
    site.cluster.restart().unwrap();
    catalog.start();
    await_problem("cleanup.policy=delete");
    site.ok("configs --alter --topic _schemas --add-config cleanup.policy=compact");
    await_problem("has lost records");
    assert_eq!(site.register("c", "c"), 3);
    until("the end of the problem", || catalog.problem().is_none());
}

#[test]
fn the_registry_claims_only_a_topic_that_it_has_changed() {
    let site = Site::start(
        Broker::builder().topic_with(Topic::new("_schemas", 1).set("cleanup.policy", "compact")),
    );
    let foreign =
        r#"{"keytype":"SCHEMA","subject":"a","version":1,"magic":1}|{"id":4,"schema":"\"int\""}"#;
    let produce = "console-producer --topic _schemas --reader-property parse.key=true --reader-property key.separator=|";
    site.run_with_input(produce, foreign).ok();
    assert_ne!(site.run("schemas show --id 9").code, Some(0));
    assert!(!site.is_protected("_schemas"));
    assert_eq!(site.register("b", "b"), 5);
    erase_notes(&site);
    until("the claim", || site.is_protected("_schemas"));
    assert!(
        !site
            .ok("configs --describe --topic _schemas")
            .contains("ottla.")
    );
    assert!(
        site.run("topics --delete --topic _s.*")
            .err
            .contains("_schemas is left unchanged")
    );
}

#[test]
fn automatic_creation_does_not_spoil_a_system_topic() {
    let site = Site::start(Broker::builder().set("num.partitions", 3));
    for topic in ["_schemas", PROBE_TOPIC] {
        site.run_with_input(
            &format!("kafka-console-producer.sh --topic {topic} --max-block-ms 300"),
            "x",
        );
        assert!(!site.ok("topics --list").contains(topic));
    }
    assert!(
        site.run("topics --create --topic _schemas")
            .err
            .contains("exactly one partition")
    );
    // A broker without the registry creates the topic like this.
    site.ok("topics --create --topic _schemas --config ottla.topic.owner=none");
    assert_eq!(site.register("a", "a"), 1);
}

#[test]
fn a_mirror_leaves_the_targets_schemas_alone() {
    let [source, target] = [(); 2].map(|()| Site::start(Broker::builder()));
    source.register("a", "age");
    target.register("a", "cents");
    for _ in 0..2 {
        source.mirror_to(&target, IDENTITY, |mirror| {
            retry(|| {
                let status = format!("{:?}", mirror.status());
                status
                    .contains("It is not copied")
                    .then_some(())
                    .ok_or(status)
            });
        });
        assert!(target.ok("schemas show --id 1").contains("cents"));
        erase_notes(&target);
        target.ok(RELEASE);
    }
}

#[test]
fn a_mirrored_registry_is_read_only_until_it_takes_over_after_a_gap() {
    let [source, target] = [(); 2].map(|()| Site::start(Broker::builder()));
    source.register("a", "age");
    source.mirror_to(&target, IDENTITY, |_| {
        target.await_output("schemas show --id 1", "age")
    });
    assert_eq!(
        [source.register("b", "late"), target.register("a", "age")],
        [2, 1]
    );
    let refusal = target.try_register("c", "cents").err;
    let take_over =
        "configs --alter --topic _schemas --add-config ottla.topic.owner=schema-registry";
    assert!(refusal.contains(take_over), "{refusal}");
    target.ok(take_over);
    assert_eq!(target.register("c", "cents"), 10_002);
}

#[test]
fn a_copy_has_a_gap_even_before_its_first_schema() {
    for change in [
        AlterConfig::set(OWNER, "schema-registry"),
        AlterConfig::delete(OWNER),
    ] {
        let copy = Topic::new("_schemas", 1).set(OWNER, "schema-registry-copy");
        let site = Site::start(Broker::builder().topic_with(copy));
        site.alter(&ConfigResource::topic("_schemas"), change)
            .unwrap();
        assert_eq!(site.register("a", "a"), 10_001);
    }
}

#[test]
fn a_copy_that_has_lost_its_settings_has_a_gap() {
    let [source, target] = [(); 2].map(|()| Site::start(Broker::builder()));
    source.register("a", "age");
    source.mirror_to(&target, IDENTITY, |_| {
        target.await_output("schemas show --id 1", "age")
    });
    erase_notes(&target);
    target
        .alter(
            &ConfigResource::topic("_schemas"),
            AlterConfig::delete("ottla.mirror.link"),
        )
        .unwrap();
    assert!(target.register("b", "b") > 10_001);
}

#[test]
fn a_mirror_that_has_missed_the_takeover_overwrites_no_version() {
    let [source, target] = [(); 2].map(|()| Site::start(Broker::builder()));
    source.register("a", "age");
    let settings = format!("{IDENTITY}\nrefresh.topics.enabled=false");
    source.mirror_to(&target, &settings, |mirror| {
        target.await_output("schemas show --id 1", "age");
        target
            .ok("configs --alter --topic _schemas --add-config ottla.topic.owner=schema-registry");
        target.register("b", "cents");
        source.register("b", "late");
        until("the refusal", || {
            format!("{:?}", mirror.status()).contains("topics.exclude")
        });
    });
    assert!(target.ok("schemas show b --version 1").contains("cents"));
}

#[test]
fn a_copy_takes_no_schemas_of_a_second_source_and_has_a_gap_after_its_release() {
    let [first, second, target] = [(); 3].map(|()| Site::start(Broker::builder()));
    first.register("a", "age");
    second.register("a", "cents");
    first.mirror_to(&target, IDENTITY, |_| {
        target.await_output("schemas show --id 1", "age")
    });
    for _ in 0..2 {
        second.mirror_to(&target, IDENTITY, |mirror| {
            until("the refusal", || {
                format!("{:?}", mirror.status()).contains("another registry")
            });
        });
        target.ok(RELEASE);
    }
    assert_eq!(target.register("b", "b"), 10_002);
}

#[test]
fn the_registry_creates_its_topic_beside_a_drained_broker() {
    let factors = COORDINATOR_TOPICS.iter().map(|it| it.factor_key);
    let site = Site::start(factors.fold(Broker::builder().nodes(2), |builder, key| {
        builder.set(key, 1)
    }));
    site.ok("drain 2 --execute");
    assert_eq!(site.register("a", "a"), 1);
}

#[test]
fn a_mirror_copies_neither_validation_nor_the_state_of_a_restore() {
    let source = Site::start(Broker::builder().topic("t", 1));
    let target = Site::start(Broker::builder());
    source
        .run_with_input("console-producer --topic t", "plain")
        .ok();
    source.ok(&format!("configs --alter --topic t --add-config {VALIDATED}=true,ottla.restore.in.progress=true,ottla.acks.all.sync=false"));
    source.mirror_to(&target, "config.properties.exclude=none", |_| {
        target.await_output("console-consumer --topic A.t --partition 0 --offset 0 --max-messages 1 --timeout-ms 3000 --command-property allow.auto.create.topics=false", "plain");
    });
    assert!(
        target
            .ok("configs --describe --topic A.t")
            .contains("ottla.acks.all.sync=false")
    );
}

#[test]
fn a_transaction_ends_in_a_topic_that_was_closed_for_a_restore() {
    let site = Site::start(Broker::builder().topic("t", 1));
    commit(&site, "t", "paid", || {
        site.ok("configs --alter --topic t --add-config ottla.restore.in.progress=true");
    });
    site.await_output("get-offsets --topic t", "t:0:2");
}

#[test]
fn the_registry_is_backed_up_and_restored_under_a_topic_policy() {
    let bucket = TempDir::new().unwrap();
    let start = || {
        let builder = tiered(Broker::builder(), bucket.path())
            .set("ottla.backup.enable", true)
            .set("ottla.tiering.max.upload.delay.ms", 1000)
            .set("ottla.topic.policy.name.pattern", "shop[.].*")
            .set("ottla.topic.policy.partitions", "2..");
        Site::start(builder)
    };
    let (old, new) = (start(), start());
    assert_eq!(old.register("a", "age"), 1);
    let restore = format!(
        "restore --bucket file://{} --topic _schemas",
        bucket.path().display()
    );
    retry(|| {
        let plan = new.run(&format!("{restore} --output json"));
        let document: serde_json::Value = serde_json::from_str(&plan.out).unwrap_or_default();
        let bytes = document["plan"]["topics"][0]["partitions"][0]["bytes"].as_u64();
        bytes
            .filter(|it| *it > 0)
            .ok_or_else(|| format!("{plan:?}"))
    });
    drop(old);
    new.ok(&format!("{restore} --execute"));
    until("the claim", || new.is_protected("_schemas"));
    new.ok("restore --enable-retention --execute");
    assert_eq!(new.register("b", "cents"), 10_002);
}

#[test]
fn check_names_the_settings_that_apache_kafka_would_erase() {
    let node = Server::start_new();
    run(
        node.address(),
        &format!(
            "topics --bootstrap-server {{B}} --create --topic orders --config {VALIDATED}=true"
        ),
    )
    .ok();
    let directory = node.stop();
    let (_, findings) = server::check(&server::command(directory.path(), "127.0.0.1:0"), &[]);
    let is_named = |text: &str| {
        ["erase", VALIDATED, "orders"]
            .iter()
            .all(|it| text.contains(it))
    };
    assert!(findings.iter().any(|it| is_named(&it.1)), "{findings:?}");
}

#[test]
fn check_names_the_copies_and_sealed_topics_that_apache_kafka_would_open() {
    let node = Server::start_new();
    let address = node.address().to_owned();
    for state in ["paused", "sealed", "open"] {
        let options = format!("--topic is-{state} --config ottla.mirror.state={state}");
        run(
            &address,
            &format!("topics --bootstrap-server {{B}} --create {options}"),
        )
        .ok();
    }
    // A node with another directory gets the topics from the brokers.
    let empty = TempDir::new().unwrap();
    let meta = std::fs::read_to_string(node.directory().join("meta.properties")).unwrap();
    let id = meta.lines().find_map(|it| it.strip_prefix("cluster.id="));
    let mut other = server::command(empty.path(), "127.0.0.1:0");
    other.env("CLUSTER_ID", id.unwrap());
    let asked = server::check(&other, &["--bootstrap-server", &address]);
    let directory = node.stop();
    let read = server::check(&server::command(directory.path(), "127.0.0.1:0"), &[]);
    for (_, findings) in [asked, read] {
        for text in [
            "copies of another cluster's topics: is-paused. Apache Kafka would open them",
            "another cluster: is-sealed. Apache Kafka would open them",
        ] {
            let is_named = findings
                .iter()
                .any(|it| it.0 == "warning" && it.1.contains(text));
            assert!(is_named, "{findings:?}");
        }
    }
}

#[test]
fn a_mirror_neither_seals_its_copy_nor_opens_a_sealed_one() {
    let source = Site::start(Broker::builder().topic("t", 1));
    let target = Site::start(Broker::builder());
    let state = || {
        target
            .admin(async |it| it.mirror_states(&["A.t"]).await)
            .remove(0)
            .unwrap()
            .name()
    };
    source
        .run_with_input("console-producer --topic t", "plain")
        .ok();
    source.ok("configs --alter --topic t --add-config ottla.mirror.state=sealed");
    source.mirror_to(&target, "config.properties.exclude=none", |_| {
        target.await_output("console-consumer --topic A.t --partition 0 --offset 0 --max-messages 1 --timeout-ms 3000 --command-property allow.auto.create.topics=false", "plain");
    });
    assert_eq!(state(), "open");
    source
        .ok("configs --alter --topic t --add-config ottla.mirror.state=open,retention.ms=77777777");
    target.ok("configs --alter --topic A.t --add-config ottla.mirror.state=sealed");
    source.mirror_to(&target, "config.properties.exclude=none", |_| {
        target.await_output("configs --describe --topic A.t", "retention.ms=77777777");
    });
    assert_eq!(state(), "sealed");
}
