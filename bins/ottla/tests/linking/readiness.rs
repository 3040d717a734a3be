//! The checks of `--create`, and the answer of `--describe`.

use ottla_client::ConfigResource;
use ottla_test_wait as wait;
use ottla_types::{Offset, loss::Loss};
use serde_json::{Value, json};

use crate::{
    application::open_without_acls,
    groups::{commit, wait_for_offset},
    observing::wait_for_health,
    server::{Server, free_address},
    side::{Side, TOPIC, builder, pair},
};

#[test]
fn describe_shows_what_a_switch_would_find_and_what_was_written_after_it() {
    let (source, target) = pair();
    source.tool("topics --create --topic pii.users");
    source.write("a=1 b=1");
    commit(&source, "billing", 1);
    assert!(
        target
            .link(&source, "topics.exclude=pii.*")
            .contains("Not selected: pii.users")
    );
    target.wait_for_text("The offsets of 1 group are up to");
    target.wait_for_text("Ready to switch. A --stop would lose 0 offsets");
    let status: Value = target.mirrors("--describe --json").parse().unwrap();
    let link = &status["links"][0];
    assert_eq!(link["settings"]["topics.exclude"], "pii.*");
    assert_eq!(link["excluded"], json!(["pii.users"]));
    assert_eq!(link["groups"][0]["name"], "billing");
    assert!(link["topics"][0]["partitions"][0]["progress_age_ms"].is_u64());

    target.mirrors("--stop --execute");
    assert!(
        target
            .wait_for_text("Switched: all topics")
            .contains("ended at 2")
    );
    source.write("late=1");
    wait_for_health(
        &target,
        &[
            "Degraded",
            "t-0 has lost offset 2 (written to the old cluster",
        ],
    );
    target.wait_for_text("t-0 from offset 2");
    assert_eq!(target.status(TOPIC)["late"], json!([[0, 2, 3]]));
}

#[test]
fn late_records_are_a_loss_that_can_be_acknowledged_and_holds_up_no_other_topic() {
    if wait::skip_without_free_disk() {
        return;
    }
    let (source, target) = pair();
    source.tool("topics --create --topic second");
    source.write("a=1");
    target.link(&source, "");
    target.catch_up(&source, TOPIC);
    target.mirrors("--stop --topics t --execute");
    for (records, offsets) in [("b=1", "offset 1 "), ("c=1", "offsets 1 to 2 ")] {
        source.write(records);
        wait_for_health(
            &target,
            &["Degraded", &format!("Partition t-0 has lost {offsets}")],
        );
    }
    target.wait_for_text("Ready to switch.");
    assert!(
        target
            .tool("health --acknowledge-losses")
            .contains("Acknowledged 1 recorded loss")
    );
    wait_for_health(&target, &["Healthy"]);
    target.mirrors("--verify");
    source.write("d=1");
    wait_for_health(&target, &["Degraded", "t-0 has lost offset 3 "]);
    target.tool("health --acknowledge-losses");

    // The acknowledgements do not cover the same offsets of another topic.
    source.tool("topics --delete --topic t");
    wait::until("the name is free", || {
        source
            .try_tool("topics --create --topic t --partitions 1")
            .0
            == 0
    });
    source.write("e=1");
    wait_for_health(&target, &["Degraded", "t-0 has lost offset 0 "]);
    source.tool("topics --delete --topic t");
    target.mirrors("--stop --execute");
    target.mirrors("--delete");
    wait_for_health(&target, &["Degraded", "t-0 has lost offset 0 "]);
}

#[test]
fn a_late_transaction_is_no_loss_once_it_is_aborted() {
    if wait::skip_without_free_disk() {
        return;
    }
    let (source, target) = pair();
    source.write("a=1");
    target.link(&source, "");
    target.catch_up(&source, TOPIC);
    target.mirrors("--stop --execute");
    let open = source.begin("x", "b=1");
    wait_for_health(&target, &["Degraded", "t-0 has lost offset 1 "]);
    open.end(false);
    wait_for_health(&target, &["Healthy"]);
    target.mirrors("--verify");
    source.begin("x", "c=1").end(true);
    wait_for_health(&target, &["Degraded", "t-0 has lost offsets 3 to 4 "]);
}

#[test]
fn aborted_late_records_stay_no_loss_after_the_source_has_deleted_them() {
    if wait::skip_without_free_disk() {
        return;
    }
    let (source, mut target) = pair();
    target.link(&source, "");
    target.catch_up(&source, TOPIC);
    target.mirrors("--stop --execute");
    let open = source.begin("x", "a=1");
    wait_for_health(&target, &["Degraded", "t-0 has lost offset 0 "]);
    open.end(false);
    wait_for_health(&target, &["Healthy"]);
    // The link may find the record aborted one round before it counts the marker.
    wait::until("the link has acknowledged the marker", || {
        let cluster = [ConfigResource::new(ConfigResource::BROKER, "")];
        let stored = target.admin(async |admin| admin.describe_configs(&cluster).await.unwrap());
        let losses = Loss::all(stored.into_iter().flat_map(|it| it.1).map(|it| it.name));
        losses.iter().any(|it| !it.is_open() && it.end == Offset(2))
    });
    source.delete_before(2).unwrap();
    target.kafka.restart().unwrap();
    target.mirrors("--verify");

    target.mirrors("--pause");
    source.begin("x", "b=1").end(false);
    source.delete_before(4).unwrap();
    target.mirrors("--resume");
    target.wait_for_text("It is unknown whether the later records of t-0 were committed");
    wait_for_health(&target, &["Degraded", "t-0 has lost offsets 2 to 3 "]);
}

#[test]
fn the_loss_of_a_late_commit_begins_with_the_records_of_its_transaction() {
    let (source, target) = pair();
    source.write("a=1");
    let open = source.begin("x", "b=1");
    target.link(&source, "");
    target.catch_up(&source, TOPIC);
    target.mirrors("--stop --execute --accept-loss");
    open.end(true);
    wait_for_health(&target, &["Degraded", "t-0 has lost offsets 1 to 2 "]);
}

#[test]
fn the_plan_of_a_promote_names_open_transactions_and_the_other_topics_of_its_groups() {
    let (source, target) = pair();
    for topic in [
        "app-s-changelog",
        "app-s-repartition",
        "app2-s-changelog",
        "side",
    ] {
        source.tool(&format!("topics --create --topic {topic} --partitions 1"));
    }
    source.write("a=1");
    commit(&source, "app", 1);
    source.tool("consumer-groups --reset-offsets --group app --topic side --to-earliest --new-group --execute");
    let _open = source.begin("job", "b=1");
    target.link(&source, "topics.exclude=side");
    for topic in [TOPIC, "app-s-changelog", "app-s-repartition"] {
        target.catch_up(&source, topic);
    }
    let plan = target.mirrors("--promote --topics t");
    for text in [
        "The group app also uses topics that stay read-only here. Add them to --topics: app-s-changelog, app-s-repartition.",
        "The group app also uses topics that the link does not copy: side.",
        "t-0 from offset 1, transactional id job, last record ",
    ] {
        assert!(plan.contains(text), "{text}: {plan}");
    }
    let plan = target.mirrors("--promote --topics app-s-changelog");
    assert!(
        plan.contains("--topics: app-s-repartition, t.") && !plan.contains("transaction"),
        "{plan}"
    );
}

#[test]
fn a_reverse_takes_the_topics_that_its_link_selects() {
    let (source, target) = pair();
    source.tool("topics --create --topic logs");
    target.link(&source, "");
    for topic in [TOPIC, "logs"] {
        target.catch_up(&source, topic);
    }
    target.mirrors("--promote --execute");
    source.link(&target, "topics.include=t");
    source.refuses(
        "--reverse --topics logs --execute",
        "logs would not be copied",
    );
    let output = source.mirrors("--reverse --execute");
    assert!(
        output.contains("stay as they are: logs.") && output.contains("Reversed 1 topic"),
        "{output}"
    );
}

#[test]
fn create_names_missing_rights_unknown_names_and_a_short_retention_of_tombstones() {
    let source = Side::of(
        open_without_acls()
            .set("super.users", "User:nobody")
            .topic(TOPIC, 1),
    );
    let target = Side::of(builder());
    let deny = |right: &str| {
        let resource = right.split_once(' ').unwrap().1;
        source.tool(&format!(
            "acls --add --allow-principal User:* --operation All {resource}"
        ));
        source.tool(&format!(
            "acls --add --deny-principal User:* --operation {right}"
        ));
    };
    source.tool("topics --create --topic u --config cleanup.policy=compact --config delete.retention.ms=100");
    commit(&source, "g", 0);
    for right in [
        "Read --topic u",
        "Describe --group g",
        "DescribeConfigs --group h",
        "Describe --cluster",
    ] {
        deny(right);
    }
    let output = target.link(&source, "acls.include=\ntopics.include=t,u,odrers");
    let checks = output.split_once("Created the link").unwrap().0;
    for text in [
        "needs Read on the topic",
        "odrers",
        "delete.retention.ms=100",
        "sees no group",
    ] {
        assert!(checks.contains(text), "{text}: {output}");
    }
    wait_for_health(&target, &["Degraded", "sees no group"]);

    // Offsets need no right to the group's settings.
    commit(&source, "h", 0);
    wait_for_offset(&target, "h", 0);
    target.wait_for_text("Note: Any settings of 1 group are not copied");
    target.wait_for_text("Note: The link sees only the groups");
}

#[test]
fn an_idle_link_with_large_rounds_still_follows_its_source() {
    let topics = (0..10).fold(builder().topic(TOPIC, 1), |it, index| {
        it.topic(format!("u{index}"), 1)
    });
    let (source, target) = (Side::of(topics), Side::of(builder()));
    commit(&source, "g", 0);
    target.link(&source, "");
    wait::until("the rounds are spread out", || {
        let status: Value = target.mirrors("--describe --json").parse().unwrap();
        status["links"][0]["groups"][0]["age_ms"].as_u64() > Some(1000)
    });
    source.tool("topics --create --topic new");
    target.catch_up(&source, "new");
}

#[test]
fn create_refuses_an_advertised_address_that_leads_nowhere_or_to_another_cluster() {
    let target = Side::of(builder());
    for (address, cause) in [
        (free_address().to_string(), "cannot reach"),
        (
            target.kafka.bootstrap_servers().to_owned(),
            "leads to another cluster",
        ),
    ] {
        let advertised = format!("advertised.listeners=PLAINTEXT://{address}");
        let source = Server::start_with(tempfile::tempdir().unwrap(), &[&advertised]);
        let file = source.directory().join("link");
        std::fs::write(&file, format!("bootstrap.servers={}", source.address())).unwrap();
        let line = format!(
            "cluster-mirrors --mirror dr --create --mirror-config {}",
            file.display()
        );
        let (code, output) = target.try_tool(&line);
        assert!(
            code == 1 && output.contains(&address) && output.contains(cause),
            "{output}"
        );
    }
}

#[test]
fn no_command_counts_an_unknown_partition_or_an_uncopied_topic_as_complete() {
    let (source, target) = pair();
    let file = source.link_file("");
    let servers = source.kafka.bootstrap_servers();
    std::fs::write(
        &file,
        format!("bootstrap.servers={servers}\nsync.interval.ms=600000"),
    )
    .unwrap();
    target.mirrors(&format!("--create --mirror-config {file}"));
    target.catch_up(&source, TOPIC);
    source.tool("topics --alter --topic t --partitions 2");
    assert!(target.mirrors("--promote").contains("t: 2 partitions"));
    assert!(
        target
            .mirrors("--stop")
            .contains("that the source has added in the last")
    );
    target.mirrors("--pause");
    target.wait_for_text("It is unknown");
    for side in [&target, &source] {
        side.tool("topics --create --topic taken");
    }
    target.mirrors("--resume");
    wait::until("the lag is known", || target.status(TOPIC)["lag"] == 0);
    target.wait_for_text("1 problem. It is unknown how many records a --stop would lose");
}
