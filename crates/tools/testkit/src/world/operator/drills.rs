//! Single failures in a healthy cluster, which it must handle in time (V11).

use std::time::Duration;

use ottla_metadata::state::Partition;
use ottla_types::{BrokerId, ErrorCode, PartitionIndex};

use super::{STEP_TIMEOUT, changes, expect_health, replace_disk};
use crate::{
    batch, produce_request,
    world::{
        World,
        clients::{PARTITIONS, TOPIC},
        layout::place_of,
        requests::{self, Move, Resource},
        tasks::Client,
    },
};

/// A topic of one partition, whose replication factor is raised from 1.
const GROWN: &str = "grown";

/// Fills the disk of a leader, which must hand over its partitions.
pub(super) async fn fill_a_leader(client: &Client) {
    let state = state_of(&client.world(), TOPIC, changes::random_partition(client));
    let Some(leader) = state.filter(|it| it.isr.len() > 1).and_then(|it| it.leader) else {
        return;
    };
    client.world().machines[place_of(leader.0)].set_disk_full(true);
    client.count("full disks");
    expect(client, "a leader with a full disk hands over", |world| {
        let mut states = (0..PARTITIONS).filter_map(|index| state_of(world, TOPIC, index));
        states.all(|it| !it.isr.contains(&leader) || it.replicas.len() == 1)
    })
    .await;
    client.world().machines[place_of(leader.0)].set_disk_full(false);
}

/// Gives a broker that leads no replicated partition its first follower, and stalls that follower's fetches. The
/// follower is not fenced, so only the leader's lag check can remove it from the ISR.
pub(super) async fn stall_a_first_follower(client: &Client) {
    let [leader, follower, ..] = client.shuffled(client.assignable_brokers())[..] else {
        return;
    };
    // A restart moves the leadership of its partitions away.
    let life = client.world().machines[place_of(leader.0)].life;
    expect(client, "a broker can be stopped", |world| {
        world.machines[place_of(leader.0)].can_stop(world.now)
    })
    .await;
    client.world().stop(place_of(leader.0));
    expect(client, "a broker restarts", |world| {
        world.machines[place_of(leader.0)].life > life
    })
    .await;
    expect_health(client).await;

    let creation = requests::create_topic(GROWN, &[&[leader.0]], &[("min.insync.replicas", "1")]);
    while !matches!(
        client.change(&creation).await,
        Ok(()) | Err(ErrorCode::TOPIC_ALREADY_EXISTS)
    ) {}
    reassign(client, GROWN, 0, &[leader, follower]).await;
    client.world().network.stall_fetchers(place_of(follower.0));
    client.count("stalled followers");
    let batches = [(0, batch(client.world().wall_time(), &["a"], None))];
    let deadline = client.now() + STEP_TIMEOUT;
    let has_left = |world: &World| state_of(world, GROWN, 0).is_some_and(|it| it.isr == [leader]);
    while !has_left(&client.world()) {
        assert!(
            client.now() < deadline,
            "V11: a stalled follower stays in the ISR"
        );
        // The follower lags only if there are new records. The response does not matter.
        _ = client
            .call(leader, 12, &produce_request(1, GROWN, &batches))
            .await;
    }
    client.world().network.resume_fetchers();
}

/// Deletes records, and then adds a replica, which must copy a log that starts at any offset.
pub(super) async fn copy_a_truncated_log(client: &Client) {
    let index = changes::random_partition(client);
    let mut brokers = client.shuffled(client.assignable_brokers());
    brokers.truncate(3);
    if brokers.len() == 3 {
        reassign(client, TOPIC, index, &brokers[1..]).await;
        changes::delete_records(client, index).await;
        reassign(client, TOPIC, index, &brokers).await;
    }
}

/// Replaces the disk of one of two replicas that `min.insync.replicas` both requires. The stopped broker is an eligible
/// leader replica, and must not stay one with its empty disk (V9).
pub(super) async fn replace_an_eligible_replica(client: &Client) {
    let [leader, follower, _, ..] = client.shuffled(client.assignable_brokers())[..] else {
        return;
    };
    let change = requests::configure(Resource::Topic(TOPIC), &[("min.insync.replicas", "2")]);
    while client.change(&change).await.is_err() {}
    reassign(
        client,
        TOPIC,
        changes::random_partition(client),
        &[leader, follower],
    )
    .await;
    replace_disk(client, follower).await;
}

/// Raises `min.insync.replicas` at about the time when a leader with outdated metadata removes its only follower from
/// the ISR. If the follower becomes an eligible leader replica, nothing must be committed without it (V9).
pub(super) async fn raise_the_minimum_during_a_shrink(client: &Client) {
    let [first, second, _, ..] = client.shuffled(client.assignable_brokers())[..] else {
        return;
    };
    let set_minimum = async |value| {
        let change = requests::configure(Resource::Topic(TOPIC), &[("min.insync.replicas", value)]);
        while client.change(&change).await.is_err() {}
    };
    set_minimum("1").await;
    let index = changes::random_partition(client);
    reassign(client, TOPIC, index, &[first, second]).await;
    let leader = client.leader(TOPIC, index).await;
    let follower = if leader == first { second } else { first };
    client.world().network.delay_metadata(place_of(leader.0));
    client.world().network.stall_fetchers(place_of(follower.0));
    client.count("stalled followers");
    // The leader removes the follower after four to six seconds.
    client.sleep(Duration::from_secs(3)).await;
    client.pause(2_000).await;
    set_minimum("2").await;
    client.sleep(Duration::from_secs(6)).await;
    client.world().network.heal();
}

/// Reassigns a partition, and waits until exactly these replicas are in sync.
async fn reassign(client: &Client, topic: &str, index: i32, replicas: &[BrokerId]) {
    let change = requests::reassign(&[Move::new(topic, index, replicas.iter().map(|it| it.0))]);
    while client.change(&change).await.is_err() {}
    expect(client, "a reassignment completes", |world| {
        let state = state_of(world, topic, index);
        state.is_some_and(|it| it.replicas == replicas && it.isr.len() == replicas.len())
    })
    .await;
}

async fn expect(client: &Client, what: &str, condition: impl Fn(&World) -> bool) {
    let holds = client.within(STEP_TIMEOUT, condition).await;
    assert!(holds, "V11: timed out waiting until {what}");
}

fn state_of(world: &World, topic: &str, index: i32) -> Option<Partition> {
    let topic = world.image.topics().by_name(topic)?;
    topic.partition(PartitionIndex(index)).cloned()
}
