//! Short runs that check when a cluster fails over, and when it does not.
//!
//! The cluster has three replicas of each partition, `min.insync.replicas=2`, default timeouts, and one `acks=all`
//! writer for each partition. Each [`Kind`] of run checks some of these invariants:
//!
//! ```text
//! F1  with one fault, no record waits more than 3 s for its acknowledgement, neither during the fault nor after it
//! F2  no acknowledged record is lost, and the replicas end up equal (V5, V7, V9)
//! F3  with one fault, each partition always has a leader and two in-sync replicas
//! F4  after the fault, the node returns to its ISRs and leads its preferred partitions again
//! F5  a slow but healthy cluster elects no controller, fences no broker, and changes no leader or ISR
//! F6  with Kafka's timeouts, nothing happens before they expire
//! F7  a node that fails again and again is kept out for longer each time
//! F8  a broker whose data disk hangs or is slow hands over its partitions
//! F9  after a lost quorum, a partition with a surviving replica keeps a leader, and the restarted nodes return quickly
//! ```

mod stage;
mod writer;

use std::time::Duration;

use ottla_types::Saturate as _;

use self::stage::{Setup, Stage};
pub(super) use self::writer::Waits;
use super::{FAULTS, Fault, Report, layout::place_of, outage::Outage, timeline::Change};

/// The longest wait for an acknowledgement with one fault (F1).
const MAX_WAIT: Duration = Duration::from_secs(3);

/// A kind of run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// One fault of one node, for 10 to 40 seconds (F1 to F4, F8).
    SingleFault,
    /// Round trips of up to 100 ms, and pauses of up to a second of one node at a time (F2, F5).
    Slow,
    /// One fault with `ottla.fast.failover.enable=false` (F2, F4, F6).
    Disabled,
    /// One fault with timeouts that the operator has set (F2, F4, F6).
    ExplicitTimeouts,
    /// The same fault of one broker, whenever it is back in its ISRs (F2 to F4, F7).
    Flapping,
    /// Most voters are killed, and start again after some seconds (F2, F4, F9).
    LostQuorum,
}

/// All kinds of runs, with their names.
pub const KINDS: &[(&str, Kind)] = &[
    ("single-fault", Kind::SingleFault),
    ("slow", Kind::Slow),
    ("disabled", Kind::Disabled),
    ("explicit-timeouts", Kind::ExplicitTimeouts),
    ("flapping", Kind::Flapping),
    ("lost-quorum", Kind::LostQuorum),
];

impl Kind {
    /// The kind of a seed's run in a mix of all kinds. Most seeds have a single fault.
    #[must_use]
    pub const fn of_seed(seed: u64) -> Self {
        // The period is coprime to the numbers of faults, so each kind meets all of its faults.
        match seed % 23 {
            3 | 9 | 15 | 20 => Self::Slow,
            6 => Self::Disabled,
            12 => Self::ExplicitTimeouts,
            18 => Self::Flapping,
            21 => Self::LostQuorum,
            _ => Self::SingleFault,
        }
    }

    /// The name in [`KINDS`].
    #[must_use]
    pub fn name(self) -> &'static str {
        let known = KINDS.iter().find(|(_, kind)| *kind == self);
        known.map_or("unknown", |(name, _)| name)
    }

    /// Whether runs of this kind can have a fault.
    #[must_use]
    pub const fn allows(self, fault: Fault) -> bool {
        match self {
            Self::SingleFault => true,
            Self::Slow => matches!(fault, Fault::Paused),
            // Voters replace a controller whose connections are closed, whatever the timeouts are.
            Self::Disabled => !matches!(fault, Fault::Killed),
            // Kafka has no timeout for a disk that is slow or hangs.
            Self::ExplicitTimeouts => !matches!(fault, Fault::Killed) && !fault.is_of_data_disk(),
            // A broker that restarts is not kept out.
            Self::Flapping => !matches!(fault, Fault::Killed | Fault::Vanished),
            Self::LostQuorum => matches!(fault, Fault::Killed),
        }
    }
}

/// Runs one seed. Without `fault`, consecutive seeds take the faults of the kind in turn.
///
/// # Panics
/// If an invariant is violated, or the kind does not [allow](Kind::allows) the fault.
#[must_use]
pub fn run(seed: u64, kind: Kind, fault: Option<Fault>) -> Report {
    let faults = FAULTS.iter().map(|(_, fault)| *fault);
    let faults: Vec<Fault> = faults.filter(|it| kind.allows(*it)).collect();
    let index: usize = (seed % faults.len() as u64).saturate();
    let fault = fault.unwrap_or(faults[index]);
    let (kind_name, fault_name) = (kind.name(), fault.name());
    assert!(kind.allows(fault), "{kind_name} runs have no {fault_name}");
    let stage = match kind {
        Kind::SingleFault => single_fault(seed, fault),
        Kind::Slow => slow(seed),
        Kind::Disabled => kafka_timeouts(seed, fault, &DISABLED),
        Kind::ExplicitTimeouts => kafka_timeouts(seed, fault, &EXPLICIT),
        Kind::Flapping => flapping(seed, fault),
        Kind::LostQuorum => lost_quorum(seed),
    };
    let (mut report, wait) = stage.finish();
    report.longest_waits.insert((kind, fault), (wait, seed));
    report
}

fn single_fault(seed: u64, fault: Fault) -> Stage {
    let mut stage = Stage::new(seed, Setup::LAN);
    let outage = stage.choose_outage(fault, false);
    stage.describe(&outage);
    // Most faults are short, which saves time.
    let longest = if stage.random.below(3) == 0 {
        40_000
    } else {
        15_000
    };
    let time = stage.millis(10_000, longest);
    stage.suffer(outage, time);
    stage.check_availability();
    stage.check_waits(MAX_WAIT);
    if outage.forces_handover() {
        stage.check_handover(outage.victim);
    }
    stage.wait_for_recovery();
    stage.check_availability();
    stage.check_waits(MAX_WAIT);
    stage
}

fn slow(seed: u64) -> Stage {
    let network: usize = (seed % 3).saturate();
    let setup = Setup {
        latency_us: [(50_000, 50_000), (50, 50_000), (50, 1_000)][network],
        has_writers: !seed.is_multiple_of(4),
        ..Setup::LAN
    };
    let mut stage = Stage::new(seed, setup);
    let end = stage.now() + Duration::from_secs(30);
    while stage.now() < end {
        let outage = stage.choose_outage(Fault::Paused, false);
        // Half of the pauses have the full length.
        let pause = stage.millis(1, 2_000).min(Duration::from_secs(1));
        stage.suffer(outage, pause);
        let calm = stage.millis(200, 3_000);
        stage.executor.run_for(calm);
        stage.forbid("F5", |_, change| change.is_decision());
    }
    stage.executor.run_for(MAX_WAIT);
    stage.forbid("F5", |_, change| change.is_decision());
    stage
}

/// Settings that turn early decisions off, and the times for which a fault then has no effect.
struct Timeouts {
    settings: &'static [(&'static str, &'static str)],
    /// The fetch timeout of the quorum, less the half second for which a fetch may have waited before the fault.
    election: Duration,
    /// The session timeout, less one heartbeat interval and some slack.
    fencing: Duration,
}

const DISABLED: Timeouts = Timeouts {
    settings: &[("ottla.fast.failover.enable", "false")],
    election: Duration::from_millis(1_450),
    fencing: Duration::from_millis(6_900),
};

const EXPLICIT: Timeouts = Timeouts {
    settings: &[
        ("broker.session.timeout.ms", "9000"),
        ("broker.heartbeat.interval.ms", "2000"),
        // Otherwise a broker is fenced sooner if it closes its connection because a heartbeat got no response.
        ("ottla.broker.disconnect.grace.ms", "-1"),
        ("replica.lag.time.max.ms", "30000"),
        ("controller.quorum.fetch.timeout.ms", "5000"),
    ],
    election: Duration::from_millis(4_450),
    fencing: Duration::from_millis(6_900),
};

/// The fault ends before `replica.lag.time.max.ms`, so only a fenced broker may leave an ISR.
fn kafka_timeouts(seed: u64, fault: Fault, timeouts: &Timeouts) -> Stage {
    let setup = Setup {
        settings: timeouts.settings,
        ..Setup::LAN
    };
    let mut stage = Stage::new(seed, setup);
    let outage = stage.choose_outage(fault, false);
    stage.describe(&outage);
    let (began, time) = (stage.now(), stage.millis(10_000, 20_000));
    stage.suffer(outage, time);
    let fenced_at = {
        let world = stage.executor.world();
        let mut entries = world.timeline.since(began);
        let fencing = entries.find(|(_, change)| matches!(change, Change::Fenced(_)));
        fencing.map(|(time, _)| time)
    };
    stage.forbid("F6", |time, change| match change {
        Change::Elected(..) => time < began + timeouts.election,
        Change::Fenced(_) => time < began + timeouts.fencing,
        Change::Partition { .. } => fenced_at.is_none_or(|fenced_at| time < fenced_at),
        _ => false,
    });
    stage.wait_for_recovery();
    stage
}

/// The number of faults in a flapping run, and the length of each.
const FLAPS: usize = 4;
const FLAP_TIME: Duration = Duration::from_secs(5);
/// The longest time for which a flapping node may be kept out.
const MAX_KEPT_OUT: Duration = Duration::from_secs(300);

fn flapping(seed: u64, fault: Fault) -> Stage {
    let mut stage = Stage::new(seed, Setup::LAN);
    let outage = stage.choose_outage(fault, true);
    stage.describe(&outage);
    let mut kept_out = Vec::new();
    for _ in 0..FLAPS {
        stage.suffer(outage, FLAP_TIME);
        let healed_at = stage.now();
        // A fault that no partition notices, such as the lost link between two followers, removes no node.
        let is_out = stage.executor.world().ailment().is_some();
        stage.wait_for_full_isrs(MAX_KEPT_OUT);
        kept_out.extend(is_out.then(|| stage.now().since(healed_at)));
        let calm = stage.millis(500, 2_000);
        stage.executor.run_for(calm);
    }
    stage.check_availability();
    // The first return is as quick as TCP allows, which can take longer than the shortest penalty.
    let grows = kept_out.iter().skip(1).is_sorted_by(|a, b| a < b);
    if !grows || kept_out.len() == FLAPS && kept_out[FLAPS - 1] < kept_out[0] + FLAP_TIME {
        stage.fail(&format!("F7: the node is kept out for {kept_out:.1?}"));
    }
    stage.wait_for_recovery();
    stage
}

/// The longest time from the restart of the last voter until all brokers are in their ISRs (F9).
const MAX_RETURN: Duration = Duration::from_secs(7);

fn lost_quorum(seed: u64) -> Stage {
    let has_frequent_heartbeats = seed.is_multiple_of(2);
    let setup = Setup {
        settings: match has_frequent_heartbeats {
            true => &[],
            false => &[("broker.heartbeat.interval.ms", "2000")],
        },
        ..Setup::LAN
    };
    let mut stage = Stage::new(seed, setup);
    let (mut victims, count) = {
        let machines = &stage.executor.world().machines;
        let voters = (0..machines.len()).filter(|it| machines[*it].is_controller());
        (Vec::from_iter(voters), machines.len())
    };
    let majority = victims.len() / 2 + 1;
    while victims.len() > majority {
        victims.remove(stage.random.below(victims.len() as u64).saturate());
    }
    let time = stage.millis(3_000, 12_000);
    let spread = Duration::from_millis(500);
    for victim in &victims {
        let outage = Outage::new(Fault::Killed, *victim, count, &mut stage.random);
        let delay = stage.millis(0, spread.as_millis().saturate());
        stage.executor.world().report.seen.faults += 1;
        stage.executor.world().begin_outage(outage, time + delay);
    }
    stage.executor.run_for(time + spread);
    // The brokers count as healthy until the quorum has noticed their restart.
    stage.executor.run_for(MAX_RETURN);
    if has_frequent_heartbeats {
        stage.wait_for_full_isrs(Duration::ZERO);
        stage.check_waits(time + spread + MAX_RETURN);
    }
    stage.wait_for_recovery();
    let image = stage.executor.world().image.clone();
    let has_survivor = |index: i32| {
        let mut partitions = image.topics().partitions();
        partitions.any(|(_, other, it)| {
            other.0 == index
                && it
                    .replicas
                    .iter()
                    .any(|id| !victims.contains(&place_of(id.0)))
        })
    };
    stage.forbid("F9", |_, change| {
        matches!(change, Change::Partition { index, leader: None, .. } if has_survivor(*index))
    });
    stage
}
