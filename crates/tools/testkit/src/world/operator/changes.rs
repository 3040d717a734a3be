//! Changes of the clients' topic and of settings, which the operator makes regardless of the cluster's health.

use ottla_types::{ErrorCode, Saturate as _};

use crate::world::{
    Phase,
    clients::{PARTITIONS, TOPIC},
    requests::{self, Move, Resource},
    tasks::Client,
};

/// Settings of the topic, each with the values that it gets.
const TOPIC_SETTINGS: [(&str, [&str; 2]); 4] = [
    ("segment.ms", ["2000", "604800000"]),
    ("flush.messages", ["5", "1000000"]),
    ("compression.type", ["lz4", "producer"]),
    ("message.timestamp.type", ["LogAppendTime", "CreateTime"]),
];

/// Cluster-wide settings of the brokers.
const BROKER_SETTINGS: [(&str, [&str; 2]); 2] = [
    ("num.replica.fetchers", ["2", "1"]),
    ("log.roll.ms", ["5000", "604800000"]),
];

/// Creates the topic with this replication factor, and makes random changes until the cluster has recovered.
pub(in crate::world) async fn administer(client: &Client, replication_factor: usize) {
    let brokers = (1..=replication_factor.saturate()).cycle();
    let replicas = |index: i32| {
        brokers
            .clone()
            .skip(index.saturate())
            .take(replication_factor)
            .collect()
    };
    let replicas: Vec<Vec<i32>> = (0..PARTITIONS).map(replicas).collect();
    let replicas: Vec<&[i32]> = replicas.iter().map(Vec::as_slice).collect();
    let creation = requests::create_topic(TOPIC, &replicas, &[]);
    while !matches!(
        client.change(&creation).await,
        Ok(()) | Err(ErrorCode::TOPIC_ALREADY_EXISTS)
    ) {}
    let deletes_records = client.one_in(2);
    loop {
        client.pause(4_000).await;
        if !matches!(client.phase(), Phase::Trouble | Phase::Recovery) {
            return;
        }
        match client.below(6) {
            0 | 1 => reassign(client).await,
            2 if deletes_records => delete_records(client, random_partition(client)).await,
            3 => _ = client.change(&requests::elect_preferred_leaders()).await,
            _ => configure(client).await,
        }
    }
}

pub(in crate::world) fn random_partition(client: &Client) -> i32 {
    client.below(PARTITIONS.saturate()).saturate()
}

/// Reassigns a random partition to two or three random brokers.
pub(in crate::world) async fn reassign(client: &Client) {
    let mut brokers = client.shuffled(client.assignable_brokers());
    brokers.truncate(if client.one_in(2) { 2 } else { 3 });
    let change = Move::new(
        TOPIC,
        random_partition(client),
        brokers.iter().map(|it| it.0),
    );
    if brokers.len() > 1 && client.change(&requests::reassign(&[change])).await.is_ok() {
        client.count("reassignments");
    }
}

/// Deletes the records before a random offset, which is often inside a batch.
pub(super) async fn delete_records(client: &Client, index: i32) {
    let offsets = client.world().ledger.deletable(index);
    let distance: i64 = client
        .below((offsets.end - offsets.start).max(1).saturate())
        .saturate();
    let before = offsets.start + distance;
    client.world().ledger.delete(index, before);
    let leader = client.leader(TOPIC, index).await;
    let change = requests::delete_records(TOPIC, index, before);
    if client.change_at(leader, &change).await.is_ok() {
        client.count("record deletions");
    }
}

async fn configure(client: &Client) {
    // With fewer brokers, writes would stop during the rolling restart.
    let may_raise = client.assignable_brokers().len() >= 3;
    let min_isr = [(
        "min.insync.replicas",
        ["1", if may_raise { "2" } else { "1" }],
    )];
    let of_topic = TOPIC_SETTINGS
        .into_iter()
        .chain(min_isr)
        .map(|it| (Resource::Topic(TOPIC), it));
    let of_brokers = BROKER_SETTINGS.map(|it| (Resource::Brokers, it));
    let (resource, (key, values)) = client.choose(of_topic.chain(of_brokers)).expect("settings");
    let value = values[usize::from(client.one_in(2))];
    match client
        .change(&requests::configure(resource, &[(key, value)]))
        .await
    {
        Ok(()) => client.count("configuration changes"),
        Err(code) => assert!(
            code.is_retriable(),
            "V3: {key}={value} is refused with {code}"
        ),
    }
}
