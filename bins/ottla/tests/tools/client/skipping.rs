//! Records that are deleted before a running consumer has read them.

use ottla_client::{
    Admin, ClientConfig, Consumer, NewTopic, TopicPartition,
    admin::groups::{GroupFilter, GroupStatus},
};

use super::{POLL, block_on, client, create, produce, reader, server, values};
use crate::server::tool::run;

fn partition() -> TopicPartition {
    TopicPartition::new("t", 0)
}

fn join(client: &ClientConfig, group: &str) -> Consumer {
    let mut config = client.clone();
    config.client_id = format!("{group}-app");
    let mut consumer = Consumer::new(config, reader(Some(group)));
    consumer.assign([partition()]);
    consumer
}

/// Reads up to the record `last`, and commits.
async fn catch_up(consumer: &mut Consumer, last: &str) {
    while !values(&consumer.poll(POLL).await.unwrap())
        .iter()
        .any(|it| it == last)
    {}
    consumer.commit().await.unwrap();
}

#[test]
fn a_skip_is_reported_after_the_next_commit_and_only_for_its_group() {
    let server = server();
    let (client, address) = (client(server.address()), server.address());
    let tool = |line: &str| run(address, &format!("{line} --bootstrap-server {{B}}"));
    block_on(async {
        let admin = Admin::new(client.clone());
        create(&client, NewTopic::new("t")).await;
        produce(&client, "t", 1, "first").await;
        let (mut slow, mut quick) = (join(&client, "slow"), join(&client, "quick"));
        catch_up(&mut slow, "first").await;
        catch_up(&mut quick, "first").await;
        slow.close().await;
        for value in ["a", "b", "c"] {
            produce(&client, "t", 1, value).await;
        }
        catch_up(&mut quick, "c").await;
        for deleted in admin
            .delete_records(&[(partition(), 4)])
            .await
            .into_values()
        {
            deleted.unwrap();
        }
        produce(&client, "t", 1, "last").await;

        // Neither a new group, nor a program that asks for offset 0, nor a tool has lost anything.
        catch_up(&mut join(&client, "new"), "last").await;
        let mut from_zero = join(&client, "zero");
        from_zero.seek(&partition(), 0);
        catch_up(&mut from_zero, "last").await;
        assert_eq!(
            tool("consume t --partition 0 --offset 2 --until-end").ok(),
            "last\n"
        );
        let health = tool("health").out;
        assert!(!health.contains("has missed"), "{health}");

        catch_up(&mut join(&client, "slow"), "last").await;
        catch_up(&mut quick, "last").await;
        let groups = admin.list_groups(&GroupFilter::default()).await.unwrap();
        let verdicts = admin.group_statuses(&groups).await;
        assert_eq!(verdicts.len(), 4);
        for (group, verdict) in verdicts {
            let expected = if group == "slow" {
                GroupStatus::Lost
            } else {
                GroupStatus::Ok
            };
            assert_eq!(verdict.status, expected, "{group}: {verdict:?}");
        }
    });
    let why = tool("why lag slow --output json").json();
    assert_eq!(why["findings"][0]["cause"], "records-skipped", "{why:#}");
    assert!(
        why.to_string().contains("skipped up to 3 records of t-0"),
        "{why:#}"
    );
    let health = tool("health").out;
    assert!(
        health.contains(r#""slow-app" has missed 3 offsets of t-0"#),
        "{health}"
    );
}

#[test]
fn an_export_that_misses_deleted_records_fails() {
    let server = server();
    let client = client(server.address());
    let tool = |line: &str| {
        run(
            server.address(),
            &format!("{line} --bootstrap-server {{B}}"),
        )
    };
    block_on(async {
        create(&client, NewTopic::new("t")).await;
        produce(&client, "t", 1, "first").await;
        let mut export = join(&client, "export");
        catch_up(&mut export, "first").await;
        export.close().await;
        for value in ["deleted", "last"] {
            produce(&client, "t", 1, value).await;
        }
        let admin = Admin::new(client.clone());
        let deleted = admin.delete_records(&[(partition(), 2)]).await;
        assert!(deleted.into_values().all(|it| it.is_ok()));
    });
    let export = tool("consume t --group export --until-end");
    assert_eq!(
        (export.code, &*export.out),
        (Some(1), "last\n"),
        "{}",
        export.err
    );
    assert!(
        export.err.contains("Offset 1 of t-0 no longer exists"),
        "{}",
        export.err
    );
}

#[test]
fn a_new_reader_of_a_second_trimmed_partition_has_missed_nothing() {
    let server = server();
    let client = client(server.address());
    block_on(async {
        create(&client, NewTopic::new("t").partitions(2)).await;
        let admin = Admin::new(client.clone());
        let mut consumer = Consumer::new(client.clone(), reader(None));
        for value in ["a", "b", "c"] {
            produce(&client, "t", 2, value).await;
        }
        for partition in [0, 1].map(|index| TopicPartition::new("t", index)) {
            let deleted = admin.delete_records(&[(partition.clone(), 2)]).await;
            assert!(deleted.into_values().all(|it| it.is_ok()));
            consumer.assign([partition.clone()]);
            consumer.seek(&partition, 0);
            while consumer.poll(POLL).await.unwrap().is_empty() {}
        }
    });
    let health = run(server.address(), "health --bootstrap-server {B}").out;
    assert!(!health.contains("has missed"), "{health}");
}
