//! Faults of machines and the network, and restarts by an operator.

use std::{sync::Arc, time::Duration};

use ottla_storage::fs::Crash;
use ottla_types::{Mono, Now, Offset, WallMs};

use super::{Bug, Event, Machine, RECOVERY, START_MS, World};
use crate::{
    TestNode,
    crash::{self, planted},
};

impl World {
    /// Starts a node that was kept down.
    pub(super) fn switch_on(&mut self, place: usize) {
        self.machines[place].stays_down = false;
        self.start(place);
    }

    pub(super) fn start(&mut self, place: usize) {
        let now = self.now;
        let Some(machine) = self.machines.get_mut(place) else {
            return;
        };
        if machine.node.is_some() || machine.stays_down {
            return;
        }
        let wall: i64 = i64::try_from(now.0 / 1_000_000).unwrap_or(0);
        let clocks = Now {
            mono: now,
            wall: WallMs(START_MS + wall + machine.clock_ahead_ms),
        };
        let disk = Arc::new(machine.disk.clone());
        let disk_bug = match self.bug {
            Some(Bug::Disk(name)) => crash::BUGS.iter().find(|bug| bug.name == name).copied(),
            _ => None,
        };
        let disk = planted(disk, disk_bug);
        let node = TestNode::open(disk, machine.config.clone(), clocks);
        let mut node = node.unwrap_or_else(|error| panic!("node {} starts: {error}", place + 1));
        if let Some(bug) = self.bug {
            bug.spoil_node(&mut node);
        }
        node.stall(Duration::ZERO);
        machine.life += 1;
        machine.is_leaving = false;
        machine.has_started = false;
        machine.node = Some(node);
        (machine.wakes_at, machine.compared) = (None, Offset::NONE);
        self.look_after(place);
    }

    /// Ends the process of a node. With `power`, its disk loses unsynced data.
    pub(super) fn crash(&mut self, place: usize, power: bool) {
        let (now, choice) = (self.now, self.faults.next());
        let Some(machine) = self.machines.get_mut(place) else {
            return;
        };
        if machine.node.take().is_none() {
            return;
        }
        machine.disk = if power {
            machine.disk.crash(Crash::Mixed(choice))
        } else {
            machine.disk.fork()
        };
        if let Some(bug) = self.bug.filter(|_| power) {
            bug.spoil_disk(&mut machine.disk);
        }
        machine.paused_until = Mono(0);
        self.workload.lost(place);
        self.voters.lost(place);
        self.records.lost(place);
        self.groups.lost(place);
        let parcels = self.network.crashed(now, place, power);
        self.carry(parcels);
    }

    pub(super) fn do_mischief(&mut self) {
        if !self.has_trouble {
            return;
        }
        let count = self.machines.len();
        let place = usize::try_from(self.faults.below(count as u64)).unwrap_or(0);
        let time = Duration::from_millis(1 + self.faults.below(8_000));
        self.seen.faults += 1;
        match self.faults.below(13) {
            0 | 1 => {
                let power = self.faults.below(2) == 0;
                self.crash(place, power);
                self.after(time, Event::Start(place));
            }
            2 => {
                if let Some(machine) = self.machines.get_mut(place) {
                    machine.paused_until = self.now + time;
                }
            }
            3 | 4 => self.network.cut(place, count),
            5 => {
                if let Some(machine) = self.machines.get_mut(place) {
                    let ms = i64::try_from(self.faults.below(7_200_000)).unwrap_or(0);
                    machine.clock_ahead_ms = ms - 3_600_000;
                }
            }
            6 => self.network.set_loss(self.faults.below(10)),
            7 => self.spoil_disk(place),
            8 => self.stop(place),
            9 => self.cut_all_power(),
            10 => self.begin_rolling_restart(),
            _ => self.network.heal(),
        }
        let pause = Duration::from_millis(200 + self.faults.below(5_000));
        self.after(pause, Event::Fault);
    }

    /// Fills a disk, or makes its next sync fail.
    fn spoil_disk(&mut self, place: usize) {
        let is_full = self.faults.below(2) == 0;
        if let Some(machine) = self.machines.get_mut(place)
            && machine.node.is_some()
        {
            machine.has_bad_disk = true;
            if is_full {
                machine.disk.limit_space(Some(machine.disk.space_used()));
            } else {
                machine.disk.fail_sync();
            }
        }
    }

    /// Cuts the power of all machines, and starts them again soon.
    fn cut_all_power(&mut self) {
        self.seen.blackouts += 1;
        for place in 0..self.machines.len() {
            self.crash(place, true);
            let time = Duration::from_millis(self.faults.below(3_000));
            self.after(time, Event::Start(place));
        }
    }

    /// Begins the controlled shutdown of a node. It is started again afterwards.
    pub(super) fn stop(&mut self, place: usize) {
        let now = self.now;
        if let Some(machine) = self.machines.get_mut(place)
            && let Some(node) = &mut machine.node
            && !machine.is_leaving
            && machine.paused_until <= now
        {
            node.stall(now.since(node.now().mono));
            machine.is_leaving = true;
            node.begin_stop();
            self.look_after(place);
        }
    }

    /// Begins a rolling restart, unless there is one already.
    pub(super) fn begin_rolling_restart(&mut self) {
        if self.restarting.is_none() {
            self.restarting = self.machines.first().map(|first| (0, first.life));
            self.after(Duration::ZERO, Event::Restart);
        }
    }

    /// Stops the next node when the one before serves again. After the faults, it also waits until all replicas are
    /// in sync, as operators should.
    pub(super) fn go_on_restarting(&mut self) {
        let Some((place, life)) = self.restarting else {
            return;
        };
        let may_go_on = self.has_trouble
            || self
                .machines
                .iter()
                .all(|it| it.is_running() && sees_all_in_sync(it));
        if let Some(machine) = self.machines.get(place)
            && machine.is_running()
            && may_go_on
        {
            if machine.life == life {
                self.stop(place);
            } else {
                let next = self.machines.get(place + 1);
                self.restarting = next.map(|next| (place + 1, next.life));
                self.seen.restarts += u64::from(self.restarting.is_none());
            }
        }
        self.after(Duration::from_millis(200), Event::Restart);
    }

    /// Ends the faults: heals the network, lifts the space limits of the disks and starts all nodes.
    pub(super) fn make_peace(&mut self) {
        self.has_trouble = false;
        self.recovers_until = self.now + RECOVERY;
        self.network.heal();
        for place in 0..self.machines.len() {
            if let Some(machine) = self.machines.get_mut(place) {
                machine.disk.limit_space(None);
            }
            self.start(place);
        }
    }
}

/// Whether all replicas are in sync according to this node's metadata.
fn sees_all_in_sync(machine: &Machine) -> bool {
    let Some(node) = &machine.node else {
        return false;
    };
    let image = node.node().image();
    let mut partitions = image.topics().partitions();
    partitions.all(|(.., partition)| partition.isr.len() == partition.replicas.len())
}
