//! A simulated cluster in one thread: the real nodes, with simulated disks, network and time.
//!
//! Responsible for time, for faults, and for checking the invariants below. The seed determines the whole run: a
//! phase with faults, then one without.
//!
//! V1  an epoch has one active controller at most
//! V2  the metadata of two nodes is the same at the same offset
//! V3  in the end every node has each metadata change that was acknowledged to a client
//! V4  after the faults every broker is registered and unfenced again, and topics can be created
//! V5  what producers, consumers and groups have seen contains no anomaly of [`history`](crate::history)
//! V6  after the faults records are acknowledged in time, and groups consume to the end of the logs, also during
//!     a rolling restart
//! V7  in the end all replicas are in sync, and equal from their first record on
//! V8  a node without work does not wake up all the time

mod cluster;
mod groups;
mod housekeeping;
mod layout;
mod machine;
mod network;
mod plant;
mod records;
mod replicas;
mod requests;
mod trouble;
mod voters;
mod workload;

use std::{
    collections::{BTreeMap, BTreeSet},
    hash::{DefaultHasher, Hash as _, Hasher as _},
    time::Duration,
};

use ottla_config::BrokerConfig;
use ottla_metadata::Image;
use ottla_protocol::Request;
use ottla_storage::fs::MemoryFileSystem;
use ottla_types::{Mono, Offset, RequestToken, SplitMix64};

use self::{
    groups::Groups,
    layout::Layout,
    machine::Machine,
    network::{Network, Parcel},
    records::Records,
    voters::VoterChanges,
    workload::Workload,
};
use crate::{
    history::{Anomaly, History, Peace},
    test_node::number_starts_from,
};

pub use cluster::Cluster;
pub use plant::{BUGS, Bug};

/// The settings of a run.
#[derive(Clone, Copy, Debug)]
pub struct Scenario {
    /// Number of nodes. Each is broker and controller.
    pub nodes: usize,
    /// Length of the phase with faults.
    pub trouble: Duration,
    /// Length of the phase without faults.
    pub peace: Duration,
    /// A planted bug, which the run should find.
    pub bug: Option<Bug>,
}

impl Default for Scenario {
    fn default() -> Self {
        Self {
            nodes: 3,
            trouble: Duration::from_secs(40),
            peace: Duration::from_secs(40),
            bug: None,
        }
    }
}

/// Statistics of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Seen {
    /// Simulated time.
    pub time: Duration,
    /// Events.
    pub events: u64,
    /// Crashes, stops, pauses, cuts and lost connections.
    pub faults: u64,
    /// Power failures of all machines at once.
    pub blackouts: u64,
    /// Complete rolling restarts.
    pub restarts: u64,
    /// Epochs with an active controller.
    pub elections: u64,
    /// Metadata changes that were acknowledged to clients.
    pub decisions: u64,
    /// Changes of the voter set among them.
    pub voter_changes: u64,
    /// Acknowledged records.
    pub records: u64,
    /// Hash of all events. Runs with the same seed have the same one.
    pub trace: u64,
}

impl Seen {
    /// The sum of two runs.
    #[must_use]
    pub fn with(&self, other: &Self) -> Self {
        Self {
            time: self.time + other.time,
            events: self.events + other.events,
            faults: self.faults + other.faults,
            blackouts: self.blackouts + other.blackouts,
            restarts: self.restarts + other.restarts,
            elections: self.elections + other.elections,
            decisions: self.decisions + other.decisions,
            voter_changes: self.voter_changes + other.voter_changes,
            records: self.records + other.records,
            trace: self.trace ^ other.trace,
        }
    }
}

/// An event that is due at some time.
#[derive(Debug)]
enum Event {
    /// A deadline of a node has come.
    Wake(usize),
    /// A message reaches a node.
    Arrive(usize, Parcel),
    /// A client sends a metadata request.
    Work,
    /// Producers and consumers send their next requests.
    Records,
    /// A random fault happens.
    Fault,
    /// A node starts.
    Start(usize),
    /// The next step of a rolling restart may be due.
    Restart,
    /// The brokers run their periodic tasks, in the round of this number.
    Housekeeping(usize),
}

/// The state of the simulation.
#[derive(Debug)]
pub(crate) struct World {
    now: Mono,
    events: BTreeMap<(Mono, u64), Event>,
    next_event: u64,
    machines: Vec<Machine>,
    network: Network,
    workload: Workload,
    voters: VoterChanges,
    records: Records,
    groups: Groups,
    history: History,
    faults: SplitMix64,
    bug: Option<Bug>,
    has_trouble: bool,
    has_work: bool,
    /// Until this time after the faults, no request is sent that makes the quorum's leader resign.
    recovers_until: Mono,
    /// The rolling restart: index of the current machine, and its `life` before it is restarted.
    restarting: Option<(usize, u64)>,
    /// The leader of each quorum epoch (V1).
    leaders: BTreeMap<i32, usize>,
    /// Hash of the metadata image at each offset, and the node that had it first (V2).
    images: BTreeMap<i64, (u64, usize)>,
    /// The latest metadata that any node has had.
    image: Image,
    trace: DefaultHasher,
    seen: Seen,
}

/// When the clocks start: wall time in milliseconds.
const START_MS: i64 = 1_700_000_000_000;

/// Runs one seed.
///
/// # Panics
/// If an invariant is violated.
#[must_use]
pub fn run(seed: u64, scenario: &Scenario) -> Seen {
    number_starts_from(seed << 16);
    let mut world = World::new(seed, scenario);
    let end = Mono(0) + scenario.trouble;
    world.run_until(end);
    world.make_peace();
    world.run_until(end + RECOVERY);
    world.begin_rolling_restart();
    world.run_until(end + scenario.peace);
    world.history.had_peace(Peace {
        from: end + RECOVERY,
        until: end + scenario.peace,
        patience: PATIENCE,
    });
    world.has_work = false;
    world.run_until(end + scenario.peace + REST);
    world.check_the_end();
    world.seen.time = scenario.trouble + scenario.peace;
    world.seen.trace = world.trace.finish();
    world.seen
}

impl World {
    /// A cluster with clients and random faults.
    fn new(seed: u64, scenario: &Scenario) -> Self {
        let is_unclean = scenario.bug == Some(Bug::UncleanElections);
        let configs = Layout::combined(scenario.nodes).configs(&[
            ("unclean.leader.election.enable", &is_unclean.to_string()),
            // The smallest journal, or none.
            (
                "ottla.journal.bytes",
                if seed.is_multiple_of(2) { "1" } else { "0" },
            ),
        ]);
        let mut world = Self::idle(seed, configs, scenario.bug);
        world.has_trouble = true;
        world.after(Duration::from_secs(2), Event::Work);
        world.after(Duration::from_secs(2), Event::Records);
        world.after(Duration::from_secs(4), Event::Fault);
        world
    }

    /// A cluster whose nodes are about to start, without clients or faults.
    fn idle(seed: u64, configs: Vec<BrokerConfig>, bug: Option<Bug>) -> Self {
        let mut seeds = SplitMix64::new(seed);
        let nodes = configs.len();
        let machine = |config| Machine {
            config,
            disk: MemoryFileSystem::new(),
            node: None,
            life: 0,
            is_leaving: false,
            stays_down: false,
            has_started: false,
            paused_until: Mono(0),
            has_bad_disk: false,
            has_full_disk: false,
            clock_ahead_ms: 0,
            wakes_at: None,
            wakes: (Mono(0), 0),
            compared: Offset::NONE,
        };
        let mut history = History::default();
        let mut world = Self {
            now: Mono(0),
            events: BTreeMap::new(),
            next_event: 0,
            machines: configs.into_iter().map(machine).collect(),
            network: Network::new(seeds.next(), bug),
            workload: Workload::new(seeds.next()),
            voters: VoterChanges::new(nodes),
            records: Records::new(seeds.next(), nodes, bug),
            groups: Groups::new(seeds.next(), bug, &mut history),
            history,
            faults: SplitMix64::new(seeds.next()),
            bug,
            has_trouble: false,
            has_work: true,
            recovers_until: Mono(0),
            restarting: None,
            leaders: BTreeMap::new(),
            images: BTreeMap::new(),
            image: Image::default(),
            trace: DefaultHasher::new(),
            seen: Seen::default(),
        };
        for place in 0..nodes {
            world.after(Duration::from_millis(7) * 10, Event::Start(place));
        }
        world.after(Duration::ZERO, Event::Housekeeping(0));
        world
    }

    fn at(&mut self, time: Mono, event: Event) {
        self.next_event += 1;
        self.events
            .insert((time.max(self.now), self.next_event), event);
    }

    fn after(&mut self, time: Duration, event: Event) {
        self.at(self.now + time, event);
    }

    fn run_until(&mut self, end: Mono) {
        while let Some(((time, _), event)) = self.events.pop_first() {
            if time > end {
                self.at(time, event);
                break;
            }
            self.now = time;
            self.seen.events += 1;
            assert!(
                self.seen.events < MOST_EVENTS,
                "the nodes do not come to rest"
            );
            self.on_event(event);
        }
        self.now = end;
    }

    fn on_event(&mut self, event: Event) {
        let place = match &event {
            Event::Wake(place) | Event::Arrive(place, _) => *place,
            Event::Work => return self.work(),
            Event::Records => return self.write_and_read(),
            Event::Fault => return self.do_mischief(),
            Event::Start(place) => return self.start(*place),
            Event::Restart => return self.go_on_restarting(),
            Event::Housekeeping(round) => return self.run_housekeeping(*round),
        };
        let now = self.now;
        let Some(machine) = self.machines.get_mut(place) else {
            return;
        };
        if machine.paused_until > now {
            let until = machine.paused_until;
            if matches!(event, Event::Wake(_)) && machine.wakes_at == Some(now) {
                machine.wakes_at = Some(until);
            }
            return self.at(until, event);
        }
        let Some(node) = &mut machine.node else {
            if let Event::Arrive(_, parcel) = event {
                let answer = self.network.refuse(now, &parcel);
                self.carry(answer);
            }
            return;
        };
        (now, place).hash(&mut self.trace);
        let passed = now.since(node.now().mono);
        let mut accepted = None;
        match event {
            Event::Arrive(_, parcel) => {
                node.stall(passed);
                parcel.hash(&mut self.trace);
                accepted = self.network.accept(now, &parcel);
                self.network.deliver(node, parcel);
            }
            _ if machine.wakes_at == Some(now) => {
                machine.wakes_at = None;
                if now.since(machine.wakes.0) > WAKES_TIME {
                    machine.wakes = (now, 0);
                }
                machine.wakes.1 += 1;
                assert!(
                    machine.wakes.1 < MOST_WAKES,
                    "V8: node {} does not rest",
                    place + 1
                );
                node.stall(passed);
            }
            // The deadline was replaced by an earlier one.
            _ => return,
        }
        self.carry(accepted);
        self.look_after(place);
    }

    /// Delivers the messages of a node, collects its answers for the clients, and checks its state.
    fn look_after(&mut self, place: usize) {
        let now = self.now;
        let Some(machine) = self.machines.get_mut(place) else {
            return;
        };
        let Some(node) = &mut machine.node else {
            return;
        };
        let fault = node.metadata_fault().map(ToString::to_string);
        if let Some(fault) = fault.or_else(|| node.fatal().map(str::to_owned)) {
            // The process ends when its disk fails, and starts again when the disk is repaired.
            assert!(machine.has_bad_disk, "node {}: {fault}", place + 1);
            machine.has_bad_disk = false;
            machine.disk.limit_space(None);
            self.crash(place, false);
            // After the faults it is repaired soon, since recovery must end in time.
            let longest = if self.has_trouble { 8_000 } else { 500 };
            let pause = Duration::from_millis(self.faults.below(longest));
            return self.after(pause, Event::Start(place));
        }
        if !machine.has_started && node.quorum().is_running() {
            machine.has_started = true;
            let node = node.node();
            if let Err(error) = node
                .directories()
                .mark_strays(&node.image(), node.node_id())
            {
                assert!(machine.has_bad_disk, "node {}: {error}", place + 1);
            }
        }
        let parcels = self.network.collect(now, place, node);
        let epoch = node.quorum().leads();
        let image = node.quorum().image();
        let offset = image.position().offset;
        if offset > self.image.position().offset {
            self.image = image.clone();
        }
        // A difference does not go away, so that some images are enough, with the last one.
        if offset > machine.compared && (offset.0 % 16 == 0 || !self.has_work) {
            machine.compared = offset;
            let mut hasher = DefaultHasher::new();
            for written in image.snapshot_records() {
                let bytes = written.record.encode(written.version);
                bytes.expect("the version has all fields").hash(&mut hasher);
            }
            let found = (hasher.finish(), place);
            let known = *self.images.entry(offset.0).or_insert(found);
            assert_eq!(
                known.0,
                found.0,
                "V2: nodes {} and {} differ at offset {offset}",
                known.1 + 1,
                place + 1
            );
        }
        if machine.is_leaving && node.has_stopped() {
            // If closing fails, the next start recovers the logs.
            drop(node.node().close());
            self.carry(parcels);
            self.crash(place, false);
            let pause = Duration::from_millis(self.faults.below(3_000));
            return self.after(pause, Event::Start(place));
        }
        let due = node.next_deadline().map(|due| due.max(now + LEAST_PAUSE));
        let wakes_sooner = due.filter(|due| machine.wakes_at.is_none_or(|known| *due < known));
        machine.wakes_at = wakes_sooner.or(machine.wakes_at);
        self.workload.collect(place, node);
        self.records.collect(now, place, node, &mut self.history);
        self.groups.collect(now, place, node, &mut self.history);
        self.seen.voter_changes += u64::from(self.voters.collect(place, node));
        self.carry(parcels);
        if let Some(due) = wakes_sooner {
            self.at(due, Event::Wake(place));
        }
        if let Some(epoch) = epoch {
            let is_new = !self.leaders.contains_key(&epoch.0);
            let leader = *self.leaders.entry(epoch.0).or_insert(place);
            assert_eq!(leader, place, "V1: two controllers in epoch {epoch}");
            self.seen.elections += u64::from(is_new);
        }
    }

    fn carry(&mut self, parcels: impl IntoIterator<Item = (Mono, usize, Parcel)>) {
        for (time, place, parcel) in parcels {
            self.at(time, Event::Arrive(place, parcel));
        }
    }

    /// Sends the request of a client to a node. Returns `None` if it does not serve clients now.
    fn put<R: Request>(&mut self, place: usize, version: i16, request: &R) -> Option<RequestToken> {
        let node = self.machines.get_mut(place)?.serving(self.now)?;
        let token = node.put(version, request);
        self.look_after(place);
        Some(token)
    }

    fn work(&mut self) {
        if !self.has_work {
            return;
        }
        let ready = |machine: &Machine| {
            let is_up = machine
                .node
                .as_ref()
                .is_some_and(|node| node.quorum().is_running());
            is_up && machine.paused_until <= self.now
        };
        let up: Vec<usize> = (0..self.machines.len())
            .filter(|place| self.machines.get(*place).is_some_and(ready))
            .collect();
        if let Some(place) = self.workload.choose(&up)
            && let Some(machine) = self.machines.get_mut(place)
            && let Some(node) = &mut machine.node
        {
            node.stall(self.now.since(node.now().mono));
            if self.faults.below(8) == 0 && self.now >= self.recovers_until {
                self.voters.ask(&mut self.faults, place, node);
            }
            self.workload.ask(place, node);
            self.look_after(place);
        }
        let pause = self.workload.pause();
        self.after(pause, Event::Work);
    }

    /// Sends the next requests of producers, consumers and groups, to the leaders in the metadata of some node.
    fn write_and_read(&mut self) {
        let now = self.now;
        let runs = |machine: &Machine| machine.node.is_some() && machine.paused_until <= now;
        let up: Vec<usize> = (0..self.machines.len())
            .filter(|place| self.machines.get(*place).is_some_and(runs))
            .collect();
        let some = self.workload.choose(&up);
        let (mut wishes, mut members) = (Vec::new(), Vec::new());
        if let Some(place) = some
            && let Some(machine) = self.machines.get_mut(place)
            && let Some(node) = &mut machine.node
        {
            let image = node.node().image();
            members = self.groups.wishes(now, (&*image, place), self.has_trouble);
            if self.has_work {
                wishes = self.records.wishes(now, &image, &mut self.history);
                if node.quorum().is_running() {
                    node.stall(now.since(node.now().mono));
                    self.records.administer(node);
                }
            }
        }
        for (place, client) in wishes {
            if let Some(node) = self.machines.get_mut(place).and_then(|it| it.serving(now)) {
                self.records.ask(now, client, place, node);
                self.look_after(place);
            }
        }
        for (place, wish) in members {
            if let Some(node) = self.machines.get_mut(place).and_then(|it| it.serving(now)) {
                self.groups.ask(now, wish, (place, node), &mut self.history);
                self.look_after(place);
            } else {
                self.groups.refused(&wish);
            }
        }
        if let Some(place) = some {
            self.look_after(place);
        }
        let pause = self.records.pause();
        self.after(pause, Event::Records);
    }

    /// Checks the invariants for the end of the run.
    fn check_the_end(&mut self) {
        self.seen.decisions = self.workload.decisions() + self.seen.voter_changes;
        let mut offsets = BTreeSet::new();
        for (place, machine) in self.machines.iter().enumerate() {
            let node = machine.node.as_ref().expect("it was started");
            assert!(
                node.quorum().is_running(),
                "V4: broker {} is not let in",
                place + 1
            );
            let image = node.quorum().image();
            offsets.insert(image.position().offset);
            self.workload.check(place, image);
            self.voters.check(place, node);
        }
        assert!(self.workload.has_recovered(), "V4: no topic can be made");
        self.seen.records = self.records.written();
        let nodes = self.machines.iter().enumerate();
        let nodes = nodes.filter_map(|(place, machine)| Some((place, machine.node.as_ref()?)));
        let differences = replicas::collect(nodes, &mut self.history);
        let anomalies = self.history.check();
        let first: Vec<String> = anomalies.iter().take(5).map(Anomaly::to_string).collect();
        assert!(first.is_empty(), "V5, V6: {}", first.join("; "));
        assert!(differences.is_empty(), "V7: {}", differences.join("; "));
    }
}

/// Time for the last metadata records to reach all nodes.
const REST: Duration = Duration::from_secs(5);

/// Time for the nodes to recover after the faults. A broker that lost power can register again when the session
/// of its former process has expired, 9 seconds after the election of a controller.
const RECOVERY: Duration = Duration::from_secs(15);

/// Longest time until a record is acknowledged after that.
const PATIENCE: Duration = Duration::from_secs(8);

/// No run needs as many events.
const MOST_EVENTS: u64 = 20_000_000;

/// Most deadlines of one node in [`WAKES_TIME`] (V8).
const MOST_WAKES: u32 = 2_000;
const WAKES_TIME: Duration = Duration::from_millis(100);

/// Shortest time between two deadlines of a node: time must pass even if they are all due.
const LEAST_PAUSE: Duration = Duration::from_micros(10);

#[cfg(test)]
mod tests {
    use super::*;

    /// The old leader's log starts at a snapshot, and it never was a follower.
    #[test]
    fn a_leader_that_resigns_becomes_a_follower() {
        let mut world = World::new(1, &Scenario::default());
        world.has_trouble = false;
        // With one node it changes no voters, which would make the leader resign.
        world.voters = VoterChanges::new(1);
        let leader = |world: &World| {
            let leads = |machine: &Machine| {
                let node = machine.node.as_ref();
                node.is_some_and(|node| node.quorum().leads().is_some())
            };
            world.machines.iter().position(leads).expect("one leads")
        };
        world.run_until(Mono(0) + Duration::from_secs(150));
        let first = leader(&world);
        let node = world.machines[first].node.as_mut().expect("it runs");
        node.resign();
        world.look_after(first);
        world.run_until(world.now + Duration::from_secs(20));
        assert_ne!(leader(&world), first);
        world.has_work = false;
        world.run_until(world.now + REST);
        world.check_the_end();
    }
}
