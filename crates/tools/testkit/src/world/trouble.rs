//! Faults of machines and the network, and restarts by an operator.

use std::{path::Path, sync::Arc, time::Duration};

use ottla_storage::{
    broker::directory::inventory::UNCONFIRMED,
    fs::{Crash, FileSystem as _},
};
use ottla_types::{Mono, Now, Offset, Uuid, WallMs};

use super::{Bug, Defect, Event, Machine, Phase, World, log};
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
        let (now, WallMs(wall)) = (self.now, self.wall_time());
        let Some(machine) = self.machines.get_mut(place) else {
            return;
        };
        if machine.node.is_some() || machine.stays_down {
            return;
        }
        let clocks = Now {
            mono: now,
            wall: WallMs(wall + machine.clock_ahead_ms),
        };
        let disk = match &machine.mounts {
            Some(mounts) => mounts.over(&machine.disk),
            None => Arc::new(machine.disk.requiring_reasons()),
        };
        let disk_bug = match self.bug {
            Some(Bug::Disk(name)) => crash::BUGS
                .iter()
                .chain(&[crash::ERASES_CONFLICTS])
                .find(|bug| bug.name == name)
                .copied(),
            _ => None,
        };
        let disk = planted(disk, disk_bug);
        log::enter(now, place);
        let node = TestNode::open(disk, machine.config.clone(), clocks);
        if node.is_err() && machine.may_refuse_start {
            return;
        }
        let mut node = node.unwrap_or_else(|error| panic!("node {} starts: {error}", place + 1));
        if let Some(tiering) = self.tiering.as_mut().filter(|_| machine.is_broker()) {
            tiering.connect(place, &node);
        }
        if let Some(bug) = self.bug {
            bug.spoil_node(&mut node);
        }
        if machine.has_replaced_disk && self.defect == Some(Defect::ReplacedDiskStaysEmpty) {
            node.hold_logs();
        }
        // On every other node, the leaders share the fetchers' threads, as in a large cluster.
        node.node()
            .size_fetchers(1, if place.is_multiple_of(2) { 16 } else { 1 });
        node.set_disk_latency(machine.disk_latency);
        // The only voter of a quorum has no deadline before its first turn.
        node.run_due_tasks();
        machine.life += 1;
        machine.is_leaving = false;
        machine.has_started = false;
        machine.node = Some(node);
        (machine.wakes_at, machine.checked) = (None, Offset::NONE);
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
        if let Some(voters) = &mut self.voters {
            voters.lost(place);
        }
        self.resume_callers(place);
        let parcels = self.network.crashed(now, place, power);
        self.carry(parcels);
    }

    pub(super) fn do_mischief(&mut self) {
        if self.phase != Phase::Trouble {
            return;
        }
        let count = self.machines.len();
        let place = usize::try_from(self.faults.below(count as u64)).unwrap_or(0);
        let time = Duration::from_millis(1 + self.faults.below(8_000));
        self.report.seen.faults += 1;
        match self.faults.below(14) {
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
                    self.has_wrong_clocks = true;
                }
            }
            6 => self.network.set_loss(self.faults.below(10)),
            7 => self.spoil_disk(place),
            8 => self.stop(place),
            9 => self.cut_all_power(),
            10 => self.begin_rolling_restart(),
            11 => self.block_controller(time),
            _ => self.network.heal(),
        }
        let pause = Duration::from_millis(200 + self.faults.below(self.longest_fault_pause_ms));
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
                // Only a power cut shows whether a node has taken the unsynced data for durable.
                if self.faults.below(2) == 0 {
                    let time = Duration::from_millis(self.faults.below(1_000));
                    self.after(time, Event::Blackout);
                }
            }
        }
    }

    /// Cuts the power of all machines, and starts them again soon.
    pub(super) fn cut_all_power(&mut self) {
        if self.phase != Phase::Trouble {
            return;
        }
        self.report.seen.blackouts += 1;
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
            && machine.can_stop(now)
            && let Some(node) = &mut machine.node
            && !machine.is_leaving
        {
            log::enter(now, place);
            node.stall(now.since(node.now().mono));
            machine.is_leaving = true;
            node.begin_stop();
            self.look_after(place);
        }
    }

    /// Confirms the loss of the partitions that had their only replica on a replaced disk, and restarts the node.
    pub(super) fn confirm_losses(&mut self, place: usize) {
        let machine = &self.machines[place];
        let Some(node) = machine.node.as_ref().filter(|_| machine.has_replaced_disk) else {
            return;
        };
        let (node, image) = (node.node(), node.node().image());
        let is_gone =
            |id: Uuid| !id.is_reserved() && node.directories().online().all(|it| it.id() != id);
        let is_withheld = image.topics().partitions().any(|(topic, index, it)| {
            it.leader.is_none()
                && it
                    .replicas
                    .iter()
                    .all(|id| *id == node.node_id() || it.adding_replicas.contains(id))
                && it.directory_of(node.node_id()).is_some_and(is_gone)
                && !node
                    .all_partitions()
                    .iter()
                    .any(|it| it.topic_id() == topic.id && it.index() == index)
        });
        if is_withheld {
            // On a bad disk the marker may be missing, or stay. The next start then asks again.
            let marker = Path::new(&machine.config.metadata_log.dir).join(UNCONFIRMED);
            let _removed = machine.disk.remove_file(&marker);
            self.stop(place);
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
        let may_go_on = self.phase == Phase::Trouble
            || self.ailment().is_none() && self.machines.iter().all(sees_all_in_sync);
        let machine = &self.machines[place];
        if may_go_on && (machine.is_running() || machine.stays_down) {
            if machine.life == life && !machine.stays_down {
                self.stop(place);
            } else {
                let next = self.machines.get(place + 1);
                self.restarting = next.map(|next| (place + 1, next.life));
                self.report.seen.restarts += u64::from(self.restarting.is_none());
                // Clients of a partition that needs both nodes must get through in between.
                return self.after(Duration::from_secs(1), Event::Restart);
            }
        }
        self.after(Duration::from_millis(200), Event::Restart);
    }

    /// Heals the network, repairs the disks, and starts all nodes that the operator has not stopped.
    pub(super) fn end_faults(&mut self) {
        self.phase = Phase::Recovery;
        self.restarting = None;
        self.network.heal();
        for place in 0..self.machines.len() {
            self.machines[place].disk.limit_space(None);
            self.machines[place].is_unplugged = false;
            self.after(Duration::ZERO, Event::RepairDisks(place));
            self.start(place);
        }
    }
}

/// Whether all replicas are in sync according to this node's metadata, if it runs.
fn sees_all_in_sync(machine: &Machine) -> bool {
    machine.node.iter().all(|node| {
        let mut partitions = node.quorum().image().topics().partitions();
        partitions.all(|(.., partition)| partition.isr.len() == partition.replicas.len())
    })
}
