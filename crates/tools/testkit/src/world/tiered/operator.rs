//! The operator of a tiered run, as several tasks whose changes overlap, and the outages of the store.
//!
//! Each task ends soon after the faults, and leaves the settings of the topic as they were at first.

use std::time::Duration;

use ottla_types::{ErrorCode, Saturate as _};

use super::{LOG_DIRS, store::StoreOutage};
use crate::{
    batch, produce_request,
    world::{
        Phase,
        clients::{PARTITIONS, PRODUCE, TOPIC},
        operator::{random_partition, reassign, run_procedure},
        requests::{self, Resource},
        tasks::{Client, Executor, TaskId},
    },
};

/// The topic that is created and deleted again and again.
const DOOMED: &str = "doomed";

type Settings<'a> = &'a [(&'a str, &'a str)];

pub(super) fn spawn(executor: &mut Executor) -> Vec<TaskId> {
    vec![
        executor.spawn(change_settings),
        executor.spawn(change_replicas),
        executor.spawn(change_machines),
        executor.spawn(create_and_delete_topics),
        executor.spawn(cause_outages),
    ]
}

/// Sleeps for up to `millis`, but not beyond the faults. Returns whether those go on.
async fn pause_in_trouble(client: &Client, millis: u64) -> bool {
    let time = Duration::from_millis(1 + client.below(millis));
    !client.within(time, |it| it.phase != Phase::Trouble).await
}

/// Creates the clients' topic, and changes its retention and its tiering for some seconds at a time.
async fn change_settings(client: &Client) {
    let local_retention = match client.below(3) {
        0 => [
            ("local.retention.ms", "1500"),
            ("local.retention.bytes", "-2"),
        ],
        1 => [("local.retention.ms", "-2"), ("local.retention.bytes", "1")],
        _ => [
            ("local.retention.ms", "-2"),
            ("local.retention.bytes", "2500"),
        ],
    };
    let segment_bytes = (512 << client.below(3)).to_string();
    let tiered = [
        ("remote.storage.enable", "true"),
        ("remote.log.copy.disable", "false"),
        ("remote.log.delete.on.disable", "true"),
        ("retention.ms", "-1"),
        ("retention.bytes", "-1"),
        ("internal.segment.bytes", &segment_bytes),
        ("index.interval.bytes", "300"),
    ];
    let usual = [&tiered[..], &local_retention].concat();
    let replicas: [&[i32]; PARTITIONS as usize] = [&[1, 2, 3], &[2, 3, 1]];
    let creation = requests::create_topic(TOPIC, &replicas, &usual);
    while !matches!(
        client.change(&creation).await,
        Ok(()) | Err(ErrorCode::TOPIC_ALREADY_EXISTS)
    ) {}
    // With few kinds of changes, a run keeps most of its history, and a wrong log start has no excuse.
    let episodes: Vec<_> = EPISODES.iter().filter(|_| client.one_in(3)).collect();
    while pause_in_trouble(client, 15_000).await
        && let Some((name, settings)) = client.choose(&episodes)
    {
        configure(client, settings).await;
        client.count(name);
        let longest = if client.one_in(3) { 300 } else { 8_000 };
        pause_in_trouble(client, longest).await;
        configure(client, &usual).await;
    }
}

/// Temporary settings of the topic, with the names of their counters.
const EPISODES: [(&str, Settings<'static>); 4] = [
    ("times with retention by time", &[("retention.ms", "12000")]),
    (
        "times with retention by size",
        &[("retention.bytes", "6000")],
    ),
    (
        "times without tiering",
        &[("remote.storage.enable", "false")],
    ),
    (
        "times without uploads",
        &[
            ("remote.log.copy.disable", "true"),
            ("local.retention.ms", "-2"),
            ("local.retention.bytes", "-2"),
        ],
    ),
];

async fn configure(client: &Client, settings: Settings<'_>) {
    tracing::info!("The operator sets {settings:?}");
    let change = requests::configure(Resource::Topic(TOPIC), settings);
    while let Err(code) = client.change(&change).await {
        assert!(
            code.is_retriable(),
            "V3: {settings:?} is refused with {code}"
        );
    }
}

async fn change_replicas(client: &Client) {
    let deletes_records = client.one_in(2);
    while pause_in_trouble(client, 4_000).await {
        match client.below(7) {
            0 | 1 => reassign(client).await,
            2 | 3 => move_replica(client).await,
            4 if deletes_records => delete_records(client).await,
            _ => _ = client.change(&requests::elect_preferred_leaders()).await,
        }
    }
}

async fn move_replica(client: &Client) {
    let (broker, _) = client.bootstrap().await;
    let (index, path) = (random_partition(client), client.choose(LOG_DIRS));
    let change = requests::move_replica(TOPIC, index, path.expect("a directory"));
    // The broker may have no replica.
    _ = client.change_at(broker, &change).await;
}

/// Deletes the records before a random offset, which is mostly inside a remote segment.
async fn delete_records(client: &Client) {
    let index = random_partition(client);
    let offsets = client.world().ledger.deletable(index);
    let span = client.below((offsets.end - offsets.start).max(1).saturate());
    let distance: i64 = client.below(span + 1).saturate();
    let before = offsets.start + distance;
    client.world().ledger.delete(index, before);
    client.world().allow_deletion(TOPIC, index, before);
    let leader = client.leader(TOPIC, index).await;
    let change = requests::delete_records(TOPIC, index, before);
    if client.change_at(leader, &change).await.is_ok() {
        client.count("record deletions");
    }
}

/// Replaces and fills disks, stalls followers, and adds and removes brokers.
async fn change_machines(client: &Client) {
    client.sleep(Duration::from_secs(4)).await;
    while pause_in_trouble(client, 10_000).await {
        run_procedure(client).await;
    }
}

/// Fills a topic, and deletes it, mostly while the store is down. The next one has the same name.
async fn create_and_delete_topics(client: &Client) {
    let settings = [
        ("remote.storage.enable", "true"),
        ("internal.segment.bytes", "1024"),
        ("local.retention.bytes", "1"),
    ];
    let value = "x".repeat(300);
    while pause_in_trouble(client, 10_000).await {
        let brokers = client.shuffled(client.assignable_brokers());
        let replicas: Vec<i32> = brokers.iter().take(2).map(|it| it.0).collect();
        let creation = requests::create_topic(DOOMED, &[&replicas], &settings);
        // If that fails, an earlier topic may still be there.
        _ = client.change(&creation).await;
        for _ in 0..10 + client.below(30) {
            let leader = {
                let image = &client.world().image;
                let mut partitions = image.topics().partitions();
                partitions.find_map(|(topic, _, it)| it.leader.filter(|_| &*topic.name == DOOMED))
            };
            if let Some(leader) = leader.filter(|_| client.phase() == Phase::Trouble) {
                let batches = [(0, batch(client.world().wall_time(), &[&value], None))];
                let request = produce_request(-1, DOOMED, &batches);
                _ = client.call(leader, PRODUCE, &request).await;
            }
        }
        if !pause_in_trouble(client, 2_000).await {
            return;
        }
        if !client.one_in(3) {
            begin_outage(client, None, 5_000);
        }
        if client.change(&requests::delete_topic(DOOMED)).await.is_ok() {
            client.count("deleted topics");
        }
    }
}

async fn cause_outages(client: &Client) {
    while pause_in_trouble(client, 30_000).await {
        let count = client.world().machines.len();
        let place = client.choose(0..count).filter(|_| client.one_in(2));
        begin_outage(client, place, 13_000);
    }
}

fn begin_outage(client: &Client, place: Option<usize>, longest_ms: u64) {
    let outage = StoreOutage {
        place,
        until: client.now() + Duration::from_millis(client.below(longest_ms)),
        is_silent: client.one_in(2),
    };
    tracing::info!("{outage:?}");
    client.world().store().outages.push(outage);
    client.count("store: outages");
}
