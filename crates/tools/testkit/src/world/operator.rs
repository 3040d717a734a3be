//! A simulated operator, who follows the procedures of `docs/operate/operations.md` and `docs/operate/disks.md` on one node at a time.
//!
//! The procedures run during the faults, and one more after them. Only then do they have deadlines (V11).

mod changes;
mod drills;
mod undelete;

use std::time::Duration;

use ottla_metadata::state::Partition;
use ottla_storage::fs::MemoryFileSystem;
use ottla_types::BrokerId;

use super::{
    Phase, World,
    layout::place_of,
    requests::{self, Move, Resource},
    tasks::Client,
    workload,
};

pub(super) use changes::{administer, random_partition, reassign};

/// How long the operator waits for one step of a procedure before giving up.
const STEP_TIMEOUT: Duration = Duration::from_secs(20);
/// How long a cluster without faults may take to become healthy. A broker that lost power can register again when
/// the session of its former process has expired, 9 seconds after the election of a controller.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(30);

pub(super) async fn run(client: &Client) {
    client.sleep(Duration::from_secs(4)).await;
    while client.phase() == Phase::Trouble {
        client.pause(5_000).await;
        // Runs with a planted bug keep their time for the procedures that find it.
        let is_plain = client.world().bug.is_none();
        if is_plain && client.world().defect.is_none() && client.one_in(4) {
            undelete::delete_and_undelete(client).await;
        }
        run_procedure(client).await;
    }
    expect_health(client).await;
    client.world().phase = Phase::Maintenance;
    match client.below(8) {
        0 => drills::fill_a_leader(client).await,
        1 => drills::stall_a_first_follower(client).await,
        2 => drills::copy_a_truncated_log(client).await,
        3 => drills::replace_an_eligible_replica(client).await,
        4 => drills::raise_the_minimum_during_a_shrink(client).await,
        _ => run_procedure(client).await,
    }
    expect_health(client).await;
}

pub(super) async fn run_procedure(client: &Client) {
    let Some(id) = client.choose(client.nodes(|_, _| true)) else {
        return;
    };
    match client.below(6) {
        0 | 1 => replace_disk(client, id).await,
        2 if client.world().machines[place_of(id.0)].is_running() => {
            client.world().machines[place_of(id.0)].set_disk_full(true);
            client.count("full disks");
            client.pause(8_000).await;
            client.world().machines[place_of(id.0)].set_disk_full(false);
        }
        2 | 3 => {
            client.world().network.stall_fetchers(place_of(id.0));
            client.pause(8_000).await;
            client.world().network.resume_fetchers();
        }
        _ => add_or_remove_broker(client).await,
    }
}

async fn expect_health(client: &Client) {
    if !client
        .within(RECOVERY_TIMEOUT, |world| world.ailment().is_none())
        .await
    {
        panic!("V11: {}", client.world().ailment().unwrap_or_default());
    }
}

/// Stops a node, and gives it an empty disk if the other nodes have all of its data. Sometimes also unregisters it.
async fn replace_disk(client: &Client, id: BrokerId) {
    let place = place_of(id.0);
    let is_voter = client.world().machines[place].is_controller();
    // A voter of a dynamic quorum would have to be removed and added again.
    if is_voter && client.world().voters.is_some() {
        return;
    }
    stop(client, id).await;
    let is_redundant = client
        .within(STEP_TIMEOUT, |world| has_handed_over(world, id))
        .await
        && commits_without_node(client).await
        && has_handed_over(&client.world(), id);
    if is_redundant {
        let defect = client.world().defect;
        let is_broker = client.world().machines[place].is_broker();
        if is_broker && client.one_in(2) && defect.is_none_or(|it| it.allows_unregistering()) {
            unregister(client, id).await;
        }
        let mut world = client.world();
        let machine = &mut world.machines[place];
        let old = std::mem::replace(&mut machine.disk, MemoryFileSystem::new());
        machine.has_replaced_disk = true;
        if let Some(defect) = defect {
            defect.spoil_new_disk(&old, &machine.disk);
        }
        drop(world);
        client.count("replaced disks");
    }
    client.world().switch_on(place);
    client.pause(3_000).await;
}

/// Whether a broker is fenced, and other brokers lead its partitions. The metadata clients' topics have one replica
/// and no records, and start empty once the operator has confirmed their loss.
fn has_handed_over(world: &World, id: BrokerId) -> bool {
    let is_led_by_other = |it: &Partition| it.leader.is_some_and(|leader| leader != id);
    let is_fenced = world.image.cluster().broker(id).is_none_or(|it| it.fenced);
    is_fenced
        && replicas_of(world, id).all(|(topic, _, partition)| {
            is_led_by_other(partition) || workload::owns(topic) && partition.replicas.len() == 1
        })
}

fn replicas_of(world: &World, id: BrokerId) -> impl Iterator<Item = (&str, i32, &Partition)> {
    let partitions = world.image.topics().partitions();
    let partitions = partitions.filter(move |(.., it)| it.replicas.contains(&id));
    partitions.map(|(topic, index, partition)| (&*topic.name, index.0, partition))
}

/// Whether the quorum commits a new record. A majority then has the whole metadata log without the stopped node.
async fn commits_without_node(client: &Client) -> bool {
    let deadline = client.now() + STEP_TIMEOUT;
    while client.now() < deadline {
        let unique = (i64::MAX.cast_unsigned() / 2 + client.now().0).to_string();
        let change = requests::configure(Resource::Brokers, &[("log.retention.bytes", &unique)]);
        if client.change(&change).await.is_ok() {
            return true;
        }
    }
    false
}

/// Stops a node with a controlled shutdown or kills it, and keeps it down.
async fn stop(client: &Client, id: BrokerId) {
    let place = place_of(id.0);
    client.world().machines[place].stays_down = true;
    if client.one_in(2) {
        client.world().stop(place);
        let has_ended = |world: &World| world.machines[place].node.is_none();
        client.within(Duration::from_secs(5), has_ended).await;
    }
    client.world().crash(place, false);
}

/// Removes the registration of a stopped broker.
async fn unregister(client: &Client, id: BrokerId) {
    let deadline = client.now() + STEP_TIMEOUT;
    while client.now() < deadline && client.world().image.cluster().broker(id).is_some() {
        if client.change(&requests::unregister(id.0)).await.is_ok() {
            client.count("unregistered brokers");
        }
    }
}

/// Starts the spare broker. If it runs already, removes a broker that is not a voter, which becomes the spare.
async fn add_or_remove_broker(client: &Client) {
    let spare = client.world().machines.iter().position(|it| it.stays_down);
    if let Some(place) = spare {
        client.world().draining = None;
        client.world().switch_on(place);
        client.count("added brokers");
        client
            .within(STEP_TIMEOUT, |world| world.machines[place].is_running())
            .await;
        reassign(client).await;
    } else if let Some(id) = client.choose(client.nodes(|_, is_voter| !is_voter)) {
        client.world().draining = Some(id);
        remove_broker(client, id).await;
        // A delayed request may register a removed broker again.
        let is_removed = client.world().machines[place_of(id.0)].stays_down;
        client.world().draining = is_removed.then_some(id);
    }
}

async fn remove_broker(client: &Client, id: BrokerId) {
    let is_empty = |world: &World| replicas_of(world, id).next().is_none();
    let deadline = client.now() + STEP_TIMEOUT;
    while !is_empty(&client.world()) {
        if client.now() >= deadline {
            return;
        }
        let moves = plan_drain(client, id);
        if client.change(&requests::reassign(&moves)).await.is_ok() {
            client.within(Duration::from_secs(1), is_empty).await;
        }
    }
    stop(client, id).await;
    unregister(client, id).await;
    let mut world = client.world();
    // A topic that was created meanwhile may have a replica on the broker.
    if is_empty(&world) && world.image.cluster().broker(id).is_none() {
        drop(world);
        client.count("removed brokers");
    } else {
        world.switch_on(place_of(id.0));
    }
}

/// Replaces a broker with random others in all partitions.
fn plan_drain(client: &Client, id: BrokerId) -> Vec<Move> {
    let others = client.assignable_brokers();
    let world = client.world();
    let plan = |(topic, index, partition): (&str, i32, &Partition)| {
        let target = partition
            .replicas
            .iter()
            .filter(|it| !partition.removing_replicas.contains(it));
        let count = target.clone().count();
        let mut replicas: Vec<BrokerId> = target.copied().filter(|it| *it != id).collect();
        let unused = client.shuffled(others.iter().filter(|it| !replicas.contains(it)));
        replicas.extend(unused.into_iter().take(count - replicas.len()));
        Move::new(topic, index, replicas.iter().map(|it| it.0))
    };
    // A partition whose only replica was lost must start empty first. With more replicas, it would stay offline.
    let online = replicas_of(&world, id).filter(|(.., it)| it.leader.is_some());
    online.map(plan).collect()
}

impl Client {
    /// The nodes of the cluster, without the spare, for which `filter(is_broker, is_voter)` holds.
    fn nodes(&self, filter: impl Fn(bool, bool) -> bool) -> Vec<BrokerId> {
        let world = self.world();
        let machines = world.machines.iter().filter(|it| !it.stays_down);
        let machines = machines.filter(|it| filter(it.is_broker(), it.is_controller()));
        machines.map(|it| it.config.identity.node_id).collect()
    }

    /// The registered brokers that are not being removed.
    pub(super) fn assignable_brokers(&self) -> Vec<BrokerId> {
        let world = self.world();
        let brokers = world.image.cluster().brokers().map(|it| it.id);
        brokers.filter(|id| world.draining != Some(*id)).collect()
    }
}
