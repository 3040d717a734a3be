//! A simulated cluster in one thread: the real nodes, with simulated disks, network, time, clients and an operator.
//!
//! The seed determines the whole run: the layout of the cluster, a phase with random faults, and the recovery from
//! them. These invariants are checked:
//!
//! ```text
//! V1   an epoch has one active controller at most, and a deposed one appends nothing
//! V2   the metadata of two nodes is the same at the same offset
//! V3   in the end every node has each metadata change that was acknowledged to a client
//! V4   after the faults every broker is registered and unfenced again, and topics can be created
//! V5   the history of the producers, consumers and groups has no anomaly
//! V6   after the faults records are acknowledged in time, transactions commit, and groups consume to the end of the
//!      logs, also during a rolling restart
//! V7   in the end all replicas are in sync and equal, and have no open transaction
//! V8   a node without work does not wake up all the time
//! V9   a replica in the ISR or the ELR has all acknowledged records that the operator has not deleted
//! V10  a share group receives every committed record, and none again that it has accepted. With key order, as in
//!      every fourth run, it receives a record only after it has accepted the previous one with the same key
//! V11  without faults, the cluster becomes fully replicated after each procedure of the operator, a leader with a
//!      full disk hands over, and a stalled follower leaves the ISR
//! V12  after each event, `check_invariants` holds for every state machine of the node
//! V13  without a rollback of the metadata, no broker lacks a change of settings, and so no deleter waits for an operator
//! ```
//!
//! [`history`](crate::history) defines the anomalies. [`failover`] has short runs with one fault, which check the
//! time until writes resume. [`tiered`] has runs with an object store, [`damage`] runs with damaged files, and
//! [`rollback`] runs with older metadata. [`Cluster`] has the same nodes for scripted tests.

mod clients;
mod cluster;
pub mod damage;
mod defects;
pub mod failover;
mod housekeeping;
mod invariants;
mod layout;
mod ledger;
mod log;
mod machine;
pub mod mistakes;
mod network;
mod older_version;
mod operator;
mod outage;
mod plant;
mod replicas;
mod requests;
pub mod rollback;
mod run;
mod tasks;
pub mod tiered;
mod timeline;
mod trouble;
mod turns;
mod voters;
mod workload;

use std::{
    collections::BTreeMap,
    hash::{DefaultHasher, Hash as _},
    time::Duration,
};

pub use cluster::Cluster;
pub use defects::{DEFECTS, Defect};
pub use log::with_log;
use ottla_config::BrokerConfig;
use ottla_metadata::Image;
use ottla_protocol::Request;
use ottla_tiering::StoreReply;
use ottla_types::{BrokerId, Mono, RequestToken, Saturate as _, SplitMix64, WallMs};
pub use outage::{FAULTS, Fault};
pub use plant::{BUGS, Bug, HARMLESS_BUGS};
pub use run::{Report, Scenario, Seen, run, run_with};

use self::{
    clients::Deliveries,
    failover::Waits,
    ledger::Ledger,
    machine::Machine,
    network::{Network, Parcel, Passage, Retransmission, Stream},
    outage::Outage,
    tasks::{PendingCall, TaskId},
    tiered::{Tiering, TieringEvent},
    timeline::Timeline,
    voters::VoterChanges,
    workload::Workload,
};
use crate::history::History;

/// The phases of a run, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    /// Random faults happen.
    Trouble,
    /// The faults have ended, and the operator waits until the cluster is healthy.
    Recovery,
    /// The operator runs one more procedure, which must complete in time.
    Maintenance,
    /// Clients must be served in time, during a rolling restart.
    Peace,
    /// Producers finish their last writes, and consumers catch up.
    Rest,
}

/// An event that is due at some time.
#[derive(Debug)]
enum Event {
    /// A deadline of a node has come.
    Wake(usize),
    /// A message reaches a node.
    Arrive(usize, Parcel),
    /// The messages that a blocked link has dropped are sent again.
    Retransmit(Stream),
    /// A random [`Fault`] begins. The generator chooses it and the following ones.
    Outage(SplitMix64),
    /// A fault ends.
    Heal(Outage),
    /// The disks of a node no longer hang, and have their usual latency.
    RepairDisks(usize),
    /// The metadata thread of a node runs one turn for all messages since its last one.
    Turn(usize),
    /// A client sends a metadata request.
    Work,
    /// A client or the operator may be able to continue.
    Resume(TaskId),
    /// A random fault happens.
    Fault,
    /// All machines lose power.
    Blackout,
    /// A node starts.
    Start(usize),
    /// The next step of a rolling restart may be due.
    Restart,
    /// The brokers run their periodic tasks, in the round of this number.
    Housekeeping(usize),
    /// Something happens in the store, or for tiered topics.
    Tiering(TieringEvent),
    /// The reply of the store reaches a node, if its machine is still in this `life`.
    StoreReply(usize, u64, Box<StoreReply>),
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
    /// `None` if the voters never change.
    voters: Option<VoterChanges>,
    calls: BTreeMap<TaskId, PendingCall>,
    history: History,
    ledger: Ledger,
    /// `None` if the run has no share group.
    deliveries: Option<Deliveries>,
    /// `None` if no broker has tiering enabled.
    tiering: Option<Tiering>,
    timeline: Timeline,
    waits: Waits,
    faults: SplitMix64,
    longest_fault_pause_ms: u64,
    /// Decides which messages share a turn. With `None`, each has its own.
    turns: Option<SplitMix64>,
    /// Whether a fault has set the wall clock of a machine.
    has_wrong_clocks: bool,
    /// Whether a metadata log was replaced by an older copy.
    has_rollback: bool,
    bug: Option<Bug>,
    defect: Option<Defect>,
    phase: Phase,
    /// The broker that the operator is removing or has removed. It gets no new replicas.
    draining: Option<BrokerId>,
    /// The rolling restart: index of the current machine, and its `life` before it is restarted.
    restarting: Option<(usize, u64)>,
    /// The leader of each quorum epoch (V1).
    leaders: BTreeMap<i32, usize>,
    /// Hash of the metadata image at each offset, and the node that had it first (V2).
    images: BTreeMap<i64, (u64, usize)>,
    /// The latest metadata that any node has had.
    image: Image,
    trace: DefaultHasher,
    report: Report,
}

/// When the clocks start: wall time in milliseconds.
const START_MS: i64 = 1_700_000_000_000;

impl World {
    /// A cluster whose nodes are about to start, without clients or faults.
    fn idle(
        seed: u64,
        configs: Vec<BrokerConfig>,
        bug: Option<Bug>,
        defect: Option<Defect>,
    ) -> Self {
        let mut seeds = SplitMix64::new(seed);
        let nodes = configs.len();
        let has_tiering = configs.iter().any(|it| it.tiering().is_enabled);
        let mut world = Self {
            now: Mono(0),
            events: BTreeMap::new(),
            next_event: 0,
            machines: configs.into_iter().map(Machine::new).collect(),
            network: Network::new(seeds.next(), bug, defect),
            workload: Workload::new(seeds.next()),
            voters: None,
            calls: BTreeMap::new(),
            history: History::default(),
            ledger: Ledger::default(),
            deliveries: None,
            tiering: None,
            timeline: Timeline::default(),
            waits: Waits::default(),
            faults: SplitMix64::new(seeds.next()),
            longest_fault_pause_ms: 0,
            turns: None,
            has_wrong_clocks: false,
            has_rollback: false,
            bug,
            defect,
            phase: Phase::Peace,
            draining: None,
            restarting: None,
            leaders: BTreeMap::new(),
            images: BTreeMap::new(),
            image: Image::default(),
            trace: DefaultHasher::new(),
            report: Report::default(),
        };
        for place in 0..nodes {
            world.after(Duration::from_millis(7) * 10, Event::Start(place));
        }
        world.after(Duration::ZERO, Event::Housekeeping(0));
        if has_tiering {
            world.enable_tiering(seeds.next());
        }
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

    /// The true wall time. The clocks of the machines may differ from it.
    fn wall_time(&self) -> WallMs {
        let passed: i64 = self.now.since(Mono(0)).as_millis().saturate();
        WallMs(START_MS + passed)
    }

    /// Handles the events up to `end`, but returns early with a task that must be polled.
    fn run_to_next_task(&mut self, end: Mono) -> Option<TaskId> {
        while let Some(entry) = self.events.first_entry().filter(|it| it.key().0 <= end) {
            let ((time, _), event) = entry.remove_entry();
            self.now = time;
            log::set_time(time);
            self.report.seen.events += 1;
            assert!(
                self.report.seen.events < MOST_EVENTS,
                "the nodes do not come to rest"
            );
            match event {
                Event::Resume(task) => return Some(task),
                Event::Arrive(place, parcel) => self.arrive(place, parcel),
                Event::Retransmit(stream) => self.retransmit(stream),
                Event::Wake(place)
                | Event::Turn(place)
                | Event::RepairDisks(place)
                | Event::StoreReply(place, ..) => {
                    self.on_node_event(place, event);
                }
                Event::Outage(random) => self.begin_random_outage(random),
                Event::Heal(outage) => self.end_outage(outage),
                Event::Work => self.work(),
                Event::Fault => self.do_mischief(),
                Event::Blackout => self.cut_all_power(),
                Event::Start(place) => self.start(place),
                Event::Restart => self.go_on_restarting(),
                Event::Housekeeping(round) => self.run_housekeeping(round),
                Event::Tiering(event) => self.on_tiering_event(event),
            }
        }
        self.now = end;
        log::set_time(end);
        None
    }

    fn arrive(&mut self, place: usize, parcel: Parcel) {
        match self.network.pass(self.now, place, parcel) {
            Passage::Arrives(parcel) => self.on_node_event(place, Event::Arrive(place, parcel)),
            Passage::Blocked(Some((time, stream))) => self.at(time, Event::Retransmit(stream)),
            Passage::Blocked(None) => {}
        }
    }

    fn retransmit(&mut self, stream: Stream) {
        match self.network.blocks.retransmit(self.now, stream) {
            Retransmission::Again(time) => self.at(time, Event::Retransmit(stream)),
            Retransmission::Arrived(place, parcels) => {
                for parcel in parcels {
                    self.on_node_event(place, Event::Arrive(place, parcel));
                }
            }
            Retransmission::Obsolete => {}
        }
    }

    fn on_node_event(&mut self, place: usize, event: Event) {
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
        if !matches!(event, Event::Turn(_)) {
            self.delay_turn(place);
        }
        let machine = &mut self.machines[place];
        let Some(node) = &mut machine.node else {
            if let Event::Arrive(_, parcel) = event {
                let answer = self.network.refuse(now, &parcel);
                self.carry(answer);
            }
            return;
        };
        log::enter(now, place);
        (now, place).hash(&mut self.trace);
        let passed = now.since(node.now().mono);
        let mut accepted = None;
        match event {
            Event::Arrive(_, parcel) => {
                node.stall(passed);
                tracing::trace!("{parcel}");
                parcel.hash(&mut self.trace);
                accepted = self.network.accept(now, &parcel);
                self.network.deliver(node, parcel);
            }
            Event::Turn(_) => {
                node.stall(passed);
                node.release_turn();
            }
            Event::RepairDisks(_) => {
                node.stall(passed);
                node.set_disk_latency(machine.disk_latency);
                node.resume_data_disk();
                node.resume_metadata_disk();
            }
            Event::StoreReply(_, life, reply) => {
                node.stall(passed);
                if life == machine.life {
                    node.store_replied(*reply);
                }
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
        if self.has_rollback && fault.is_some() {
            (machine.refusal, machine.stays_down) = (fault, true);
            return self.crash(place, false);
        }
        // A broker of a tiered run survives the failure of one of its log directories, and its operator restarts it.
        let failed = || Some(node.node().directories().failed().next()?.1.to_string());
        let fault = fault.or_else(|| self.tiering.as_ref().and_then(|_| failed()));
        if let Some(fault) = fault.or_else(|| node.fatal().map(str::to_owned)) {
            // The process ends when its disk fails, and starts again when the disk is repaired.
            assert!(machine.has_bad_disk, "node {}: {fault}", place + 1);
            machine.has_bad_disk = false;
            machine.disk.limit_space(None);
            self.look_after_tiering(place);
            self.crash(place, false);
            // After the faults it is repaired soon, since recovery must end in time.
            let longest = if self.phase == Phase::Trouble {
                8_000
            } else {
                500
            };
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
        if machine.is_leaving && !node.has_hanging_disk() && node.has_stopped() {
            // If closing fails, the next start recovers the logs.
            drop(node.node().close());
            self.carry(parcels);
            self.check_node(place);
            self.look_after_tiering(place);
            self.crash(place, false);
            let pause = Duration::from_millis(self.faults.below(3_000));
            return self.after(pause, Event::Start(place));
        }
        let due = node.next_deadline().map(|due| due.max(now + LEAST_PAUSE));
        let wakes_sooner = due.filter(|due| machine.wakes_at.is_none_or(|known| *due < known));
        machine.wakes_at = wakes_sooner.or(machine.wakes_at);
        self.workload.collect(place, node);
        if let Some(voters) = &mut self.voters {
            self.report.seen.voter_changes += u64::from(voters.collect(place, node));
        }
        self.resume_callers(place);
        self.carry(parcels);
        if let Some(due) = wakes_sooner {
            self.at(due, Event::Wake(place));
        }
        self.check_node(place);
        self.look_after_tiering(place);
    }

    fn carry(&mut self, parcels: impl IntoIterator<Item = (Mono, usize, Parcel)>) {
        for (time, place, parcel) in parcels {
            self.at(time, Event::Arrive(place, parcel));
        }
    }

    /// Sends the request of a client to a node. Returns `None` if it does not serve clients now.
    fn put<R: Request>(&mut self, place: usize, version: i16, request: &R) -> Option<RequestToken> {
        let machine = self.machines.get_mut(place).filter(|it| !it.is_unplugged);
        let node = machine?.serving(self.now)?;
        let token = node.put(version, request);
        self.look_after(place);
        Some(token)
    }

    /// The indexes of the machines whose brokers can serve clients now.
    fn serving_brokers(&self) -> Vec<usize> {
        let places = 0..self.machines.len();
        places
            .filter(|place| self.machines[*place].answers(self.now))
            .collect()
    }

    /// Sends a request that changes the metadata to a random broker.
    fn work(&mut self) {
        if self.phase == Phase::Rest {
            return;
        }
        if let Some(place) = self.workload.choose(&self.serving_brokers())
            && let Some(node) = self.machines[place].serving(self.now)
        {
            // The removal of a voter can make the quorum's leader resign, which would delay the recovery.
            if let Some(voters) = self
                .voters
                .as_mut()
                .filter(|_| self.phase != Phase::Recovery)
                && self.faults.below(8) == 0
            {
                voters.ask(&mut self.faults, place, node);
            }
            self.workload.ask(place, node);
            self.look_after(place);
        }
        let pause = self.workload.pause();
        self.after(pause, Event::Work);
    }
}

/// No run needs as many events.
const MOST_EVENTS: u64 = 20_000_000;

/// Most deadlines of one node in [`WAKES_TIME`] (V8).
const MOST_WAKES: u32 = 2_000;
const WAKES_TIME: Duration = Duration::from_millis(100);

/// Shortest time between two deadlines of a node: time must pass even if they are all due.
const LEAST_PAUSE: Duration = Duration::from_micros(10);

#[cfg(test)]
mod tests {
    use super::{layout::Layout, *};

    /// The old leader's log starts at a snapshot, and it never was a follower.
    #[test]
    fn a_leader_that_resigns_becomes_a_follower() {
        let mut world = World::idle(1, Layout::combined(3).configs(&[]), None, None);
        world.after(Duration::from_secs(2), Event::Work);
        let leader = |world: &World| {
            let leads = |machine: &Machine| {
                let node = machine.node.as_ref();
                node.is_some_and(|node| node.quorum().leads().is_some())
            };
            world.machines.iter().position(leads).expect("one leads")
        };
        world.run_to_next_task(Mono(0) + Duration::from_secs(150));
        let first = leader(&world);
        let node = world.machines[first].node.as_mut().expect("it runs");
        node.resign();
        world.look_after(first);
        world.run_to_next_task(world.now + Duration::from_secs(20));
        assert_ne!(leader(&world), first);
        world.phase = Phase::Rest;
        world.run_to_next_task(world.now + run::REST);
        world.check_the_end();
    }
}
