//! Faults of one node that last for some time. Except for a kill, they close no connection.

use std::{fmt, time::Duration};

use ottla_types::{Saturate as _, SplitMix64};

use super::{Event, Phase, World, timeline::Change};
use crate::TestNode;

/// A fault of one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// The process is killed, which closes its connections. It starts again afterwards.
    Killed,
    /// The machine loses power, and answers no packet until it starts again.
    Vanished,
    /// The process runs, but exchanges no packets with other nodes or clients.
    Unplugged,
    /// The process is suspended.
    Paused,
    /// The node exchanges no packets with other nodes, but serves clients.
    Isolated,
    /// The node exchanges no packets with one other node.
    LostLink,
    /// The packets to one other node are dropped.
    OneWayLink,
    /// The packets from all other nodes are dropped.
    NoInbound,
    /// The packets to all other nodes are dropped.
    NoOutbound,
    /// No task of a log directory completes. The disk of the metadata log works.
    HangingDataDisk,
    /// The metadata thread is blocked. The log directories work.
    HangingMetadataDisk,
    /// Each task of a log directory takes between 0.3 and 4 seconds.
    SlowDataDisk,
}

/// All faults, with their names.
pub const FAULTS: &[(&str, Fault)] = &[
    ("killed", Fault::Killed),
    ("vanished", Fault::Vanished),
    ("unplugged", Fault::Unplugged),
    ("paused", Fault::Paused),
    ("isolated", Fault::Isolated),
    ("lost-link", Fault::LostLink),
    ("one-way-link", Fault::OneWayLink),
    ("no-inbound", Fault::NoInbound),
    ("no-outbound", Fault::NoOutbound),
    ("hanging-data-disk", Fault::HangingDataDisk),
    ("hanging-metadata-disk", Fault::HangingMetadataDisk),
    ("slow-data-disk", Fault::SlowDataDisk),
];

impl Fault {
    /// The name in [`FAULTS`].
    #[must_use]
    pub fn name(self) -> &'static str {
        let known = FAULTS.iter().find(|(_, fault)| *fault == self);
        known.map_or("unknown", |(name, _)| name)
    }

    pub(super) const fn is_of_data_disk(self) -> bool {
        matches!(self, Self::HangingDataDisk | Self::SlowDataDisk)
    }
}

/// A fault of a certain node.
#[derive(Clone, Copy, Debug)]
pub(super) struct Outage {
    pub(super) fault: Fault,
    /// The index of the node.
    pub(super) victim: usize,
    /// The index of the node at the other end of a faulty link.
    peer: usize,
    /// The latency of a slow disk.
    latency: Duration,
}

impl Outage {
    /// Chooses the details of a fault in a cluster of `count` nodes.
    pub(super) fn new(fault: Fault, victim: usize, count: usize, random: &mut SplitMix64) -> Self {
        let distance: usize = random.below((count as u64 - 1).max(1)).saturate();
        let longest_ms = if random.below(2) == 0 { 700 } else { 3_700 };
        Self {
            fault,
            victim,
            peer: (victim + 1 + distance) % count,
            latency: Duration::from_millis(300 + random.below(longest_ms)),
        }
    }

    /// Whether the broker must hand over its partitions. A disk is sampled five times a second, so one that is only a
    /// little slower than that may go unnoticed under a light load.
    pub(super) fn forces_handover(&self) -> bool {
        let is_clearly_slow = self.latency >= Duration::from_millis(500);
        self.fault == Fault::HangingDataDisk
            || (self.fault == Fault::SlowDataDisk && is_clearly_slow)
    }

    /// Whether the packets to another node are dropped, and whether those from it are.
    const fn drops(&self, other: usize) -> (bool, bool) {
        match self.fault {
            Fault::Vanished | Fault::Unplugged | Fault::Isolated => (true, true),
            Fault::LostLink => (other == self.peer, other == self.peer),
            Fault::OneWayLink => (other == self.peer, false),
            Fault::NoInbound => (false, true),
            Fault::NoOutbound => (true, false),
            _ => (false, false),
        }
    }
}

impl fmt::Display for Outage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of node {}", self.fault.name(), self.victim + 1)?;
        match self.fault {
            Fault::LostLink | Fault::OneWayLink => write!(f, " to node {}", self.peer + 1),
            Fault::SlowDataDisk => write!(f, " ({} ms)", self.latency.as_millis()),
            _ => Ok(()),
        }
    }
}

impl World {
    /// Begins a fault, which ends after `time`.
    pub(super) fn begin_outage(&mut self, outage: Outage, time: Duration) {
        let place = outage.victim;
        self.timeline.add(self.now, Change::Began(outage));
        self.set_links(&outage, true);
        match outage.fault {
            Fault::Killed => self.crash(place, false),
            Fault::Vanished => self.crash(place, true),
            Fault::Paused => self.machines[place].paused_until = self.now + time,
            Fault::HangingDataDisk => self.change_disks(place, TestNode::hang_data_disk),
            Fault::HangingMetadataDisk => self.change_disks(place, TestNode::hang_metadata_disk),
            Fault::SlowDataDisk => {
                self.change_disks(place, |node| node.set_disk_latency(outage.latency));
            }
            _ => {}
        }
        self.after(time, Event::Heal(outage));
    }

    pub(super) fn end_outage(&mut self, outage: Outage) {
        let place = outage.victim;
        self.timeline.add(self.now, Change::Ended(outage));
        self.set_links(&outage, false);
        match outage.fault {
            Fault::Killed | Fault::Vanished => self.start(place),
            Fault::HangingDataDisk | Fault::HangingMetadataDisk | Fault::SlowDataDisk => {
                self.after(Duration::ZERO, Event::RepairDisks(place));
            }
            _ => {}
        }
    }

    /// Begins a random fault of a random node, and schedules the next one.
    pub(super) fn begin_random_outage(&mut self, mut random: SplitMix64) {
        if self.phase != Phase::Trouble {
            return;
        }
        let count = self.machines.len();
        let index: usize = random.below(FAULTS.len() as u64).saturate();
        let (name, fault) = FAULTS[index];
        let victim = random.below(count as u64).saturate();
        let outage = Outage::new(fault, victim, count, &mut random);
        self.report.seen.faults += 1;
        *self.report.counts.entry(name).or_default() += 1;
        self.begin_outage(outage, Duration::from_millis(1 + random.below(8_000)));
        let pause = Duration::from_millis(200 + random.below(12_000));
        self.after(pause, Event::Outage(random));
    }

    fn set_links(&mut self, outage: &Outage, is_blocked: bool) {
        let victim = outage.victim;
        for other in (0..self.machines.len()).filter(|other| *other != victim) {
            let (outbound, inbound) = outage.drops(other);
            if outbound {
                self.network.blocks.set((victim, other), is_blocked);
            }
            if inbound {
                self.network.blocks.set((other, victim), is_blocked);
            }
        }
        if matches!(outage.fault, Fault::Vanished | Fault::Unplugged) {
            self.machines[victim].is_unplugged = is_blocked;
        }
    }

    fn change_disks(&mut self, place: usize, change: impl FnOnce(&mut TestNode)) {
        if let Some(node) = &mut self.machines[place].node {
            change(node);
        }
    }
}
