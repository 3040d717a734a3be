//! The sequences of faults. The seed chooses one, and its details.

use std::time::Duration;

use ottla_types::{Saturate as _, SplitMix64};

use super::{
    files,
    harm::Harm,
    stage::{BROKERS, Exit, Setup, Stage},
    writer::Write,
};
use crate::{
    Hold, TestNode,
    world::{Defect, clients::TOPIC, layout::place_of, replicas, requests},
};

const EXITS: [Exit; 3] = [Exit::Stop, Exit::Kill, Exit::PowerCut];
const CRASHES: [Exit; 2] = [Exit::Kill, Exit::PowerCut];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Plot {
    WhileRunning,
    WhileDown,
    LostHost,
    Journal,
    Metadata,
    Coordinator,
    TornEnd,
    SyncSwitch,
    Deletion,
    UncleanElection,
    PausedLeader,
    AbsentReplica,
}

impl Plot {
    pub(super) fn of_seed(seed: u64) -> Self {
        match seed % 20 {
            0 => Self::Coordinator,
            1 | 2 => Self::WhileRunning,
            3..7 => Self::WhileDown,
            7..10 => Self::LostHost,
            10 | 11 => Self::Journal,
            12 | 13 => Self::Metadata,
            14 => Self::TornEnd,
            15 => Self::SyncSwitch,
            16 => Self::Deletion,
            17 => Self::UncleanElection,
            18 => Self::PausedLeader,
            _ => Self::AbsentReplica,
        }
    }

    pub(super) fn setup(self, random: &mut SplitMix64) -> Setup {
        let mut below = |end: u64| -> usize { random.below(end).saturate() };
        let any = Setup {
            controllers: usize::from(below(3) == 0),
            partitions: 1 + below(3),
            replicas: BROKERS.len(),
            min_isr: 1 + below(2),
            has_journal: below(2) == 0,
            has_transactions: below(4) > 0,
            is_compacted: false,
            segment_bytes: 1024 << below(4),
            scrub_interval_ms: 1_000 + below(4_000),
        };
        let compacted = Setup {
            is_compacted: true,
            segment_bytes: 1024,
            ..any
        };
        match self {
            Self::WhileRunning | Self::WhileDown if below(6) == 0 => compacted,
            Self::AbsentReplica => compacted,
            Self::Journal => Setup {
                has_journal: true,
                ..any
            },
            Self::Metadata => Setup {
                controllers: 3 * any.controllers,
                ..any
            },
            Self::TornEnd => Setup {
                controllers: 1,
                partitions: 1,
                has_journal: false,
                ..any
            },
            Self::UncleanElection => Setup {
                controllers: 1,
                partitions: 1,
                min_isr: 1,
                ..any
            },
            _ => any,
        }
    }
}

impl Stage {
    pub(super) fn play(&mut self, plot: Plot) {
        self.title = format!("{}, {plot:?}", self.title);
        self.fill();
        self.keeps_reading = self.one_in(2);
        match plot {
            Plot::WhileRunning => self.damage_while_running(),
            Plot::WhileDown => self.damage_while_down(),
            Plot::LostHost => self.lose_a_host(),
            Plot::Journal => self.damage_a_journal(),
            Plot::Metadata => self.damage_metadata(),
            Plot::Coordinator => self.damage_a_coordinator(),
            Plot::TornEnd => self.tear_an_end(),
            Plot::SyncSwitch => self.switch_sync(),
            Plot::Deletion => self.delete_and_crash(),
            Plot::UncleanElection => self.elect_uncleanly(),
            Plot::PausedLeader => self.pause_the_leader(),
            Plot::AbsentReplica => self.compact_without_a_replica(),
        }
        self.check_recovery();
        // The repairs must be durable.
        if self.one_in(4) {
            self.end(&self.nodes(), Exit::PowerCut);
            self.start_in_any_order(&self.nodes());
            self.check_recovery();
        }
    }

    /// Writes the first records, sometimes in several leader epochs, and with recovery points among them.
    fn fill(&mut self) {
        for round in 0..3 {
            let count = 3 + self.below(12);
            self.write(count);
            for id in BROKERS {
                if self.one_in(4) {
                    self.checkpoint(id);
                }
            }
            if round == 0 && self.one_in(3) {
                self.end(&[1], Exit::Stop);
                self.write(3);
                self.start(&[1]);
                self.wait_until("D3: a broker stays out of an ISR", |it| {
                    it.cluster.world.ailment().is_none()
                });
            }
        }
        if self.one_in(2) {
            self.run_up_to(3_000);
        }
    }

    /// Ends all brokers, mostly with the controllers, and often amid writes. Returns the nodes.
    fn end_all(&mut self, exits: &[Exit]) -> Vec<i32> {
        let exit = self.choose(exits);
        let mut ids = self.shuffled(BROKERS.to_vec());
        if !self.one_in(3) {
            ids.extend(&self.nodes()[BROKERS.len()..]);
        }
        // Between two clean stops, a write would reach only some of the replicas.
        if exit != Exit::Stop && self.one_in(2) {
            self.begin_writes(4);
            self.run_up_to(60);
        }
        self.end(&ids, exit);
        self.run_up_to(3_000);
        ids
    }

    fn start_in_any_order(&mut self, ids: &[i32]) {
        // A replica that cannot know of its loss is elected if the others are late.
        let longest_ms = if !self.has_torn_end && self.one_in(4) {
            15_000
        } else {
            500
        };
        self.keeps_writing = self.one_in(2);
        for id in self.shuffled(ids.to_vec()) {
            self.run_up_to(longest_ms);
            self.start(&[id]);
        }
    }

    /// For some seeds, restarts one broker or all nodes while the damage may be healing.
    fn interrupt(&mut self) {
        if !self.one_in(3) {
            return;
        }
        if self.one_in(2) {
            self.run_up_to(5_000);
        } else {
            self.run_to_first_repair();
        }
        let (ids, exit) = if self.one_in(2) {
            (self.nodes(), self.choose(&CRASHES))
        } else {
            (vec![self.choose(&BROKERS)], self.choose(&EXITS))
        };
        self.count("restarts during the healing");
        self.end(&ids, exit);
        self.start_in_any_order(&ids);
    }

    /// Lets up to five seconds pass, until a broker changes a segment with damage.
    fn run_to_first_repair(&mut self) {
        let count = |stage: &Self| {
            let damaged = stage.partitions[0].damaged.iter();
            let logs = damaged.map(|(id, _)| {
                files::stored_batches(stage.cluster.disk(*id), &files::directory(0))
            });
            logs.map(|it| it.len()).sum::<usize>()
        };
        let (before, deadline) = (count(self), self.now() + Duration::from_secs(5));
        while count(self) <= before && self.now() < deadline {
            self.run_for(10);
        }
    }

    fn harm_some_brokers(&mut self) {
        let count = 1 + self.below(BROKERS.len());
        for id in self.shuffled(BROKERS).into_iter().take(count) {
            self.harm_replicas(id);
        }
    }

    fn damage_while_running(&mut self) {
        self.harm_some_brokers();
        self.keeps_writing = self.one_in(2);
        self.interrupt();
        self.run_up_to(4_000);
    }

    fn damage_while_down(&mut self) {
        let ids = self.end_all(&EXITS);
        self.harm_some_brokers();
        self.start_in_any_order(&ids);
        self.interrupt();
    }

    /// One broker never returns, another may be damaged, and the third is complete.
    fn lose_a_host(&mut self) {
        let [lost, damaged, _] = self.shuffled(BROKERS);
        let ids = if self.one_in(4) {
            Vec::new()
        } else {
            self.end_all(&CRASHES)
        };
        self.lose(lost);
        if ids.is_empty() || self.one_in(2) {
            self.harm_replicas(damaged);
        }
        self.start_in_any_order(&ids);
        self.interrupt();
    }

    fn damage_a_journal(&mut self) {
        let [first, second, _] = self.shuffled(BROKERS);
        let ids = self.end_all(&[Exit::Kill, Exit::PowerCut, Exit::PowerCut]);
        match self.below(4) {
            0 => self.lose(second),
            1 => self.harm_replicas(second),
            2 => self.harm_journal(second),
            _ => {}
        }
        self.harm_journal(first);
        self.start_in_any_order(&ids);
        self.interrupt();
    }

    fn damage_metadata(&mut self) {
        let victim = self.choose(&self.nodes());
        let ids = if self.one_in(2) {
            self.nodes()
        } else {
            vec![victim]
        };
        let (exit, is_running) = (self.choose(&EXITS), self.one_in(3));
        if is_running {
            self.harm_metadata(victim);
            self.run_up_to(2_000);
        }
        self.end(&ids, exit);
        if !is_running {
            self.harm_metadata(victim);
        }
        if self.one_in(3) {
            let id = self.choose(&BROKERS);
            self.harm_replicas(id);
        }
        self.start_in_any_order(&ids);
        self.interrupt();
    }

    fn damage_a_coordinator(&mut self) {
        self.commit_offsets();
        let [first, second, intact] = self.shuffled(BROKERS);
        let ids = if self.one_in(2) {
            self.end_all(&EXITS)
        } else {
            Vec::new()
        };
        self.harm_offsets(first);
        self.harm_offsets(second);
        if ids.is_empty() {
            // If this broker is the coordinator, a damaged one takes over.
            self.end(&[intact], Exit::Kill);
            self.start_in_any_order(&[intact]);
        }
        self.start_in_any_order(&ids);
        self.check_offsets();
    }

    /// A replica loses its last batch in a crash, and the others return too late to prevent its election.
    pub(super) fn tear_an_end(&mut self) {
        let [torn, others @ ..] = self.shuffled(BROKERS);
        self.keeps_reading = false;
        self.end_transactions();
        self.write_one(Write::Plain);
        self.end(&self.nodes(), Exit::PowerCut);
        let last = files::stored_batches(self.cluster.disk(torn), &files::directory(0)).pop();
        let last = last.expect("a synced batch");
        self.apply(torn, &last.path, Harm::Shortened(last.bytes.end - 1));
        self.start(&[4, torn]);
        self.run_for(25_000);
        let is_elected = self.leader(0) == Some(torn);
        let lost = self.give_up(
            0,
            if is_elected {
                last.offsets.start
            } else {
                i64::MAX
            },
        );
        self.start_in_any_order(&others);
        self.check_recovery();
        for id in others {
            self.check_set_aside(id, 0, &lost);
        }
    }

    pub(super) fn switch_sync(&mut self) {
        let topic = self.one_in(2).then_some(TOPIC);
        self.cluster
            .configure(topic, &[("ottla.acks.all.sync", "false")]);
        self.run_for(100);
        self.write(5);
        self.run_up_to(2_000);
        self.spoil_followers(|it| it.hold(Hold::Syncs));
        self.cluster
            .configure(topic, &[("ottla.acks.all.sync", "true")]);
        self.note("ottla.acks.all.sync is on again".to_owned());
        self.count("switches of ottla.acks.all.sync");
        self.run_up_to(2_000);
        self.spoil_followers(|it| it.discard(Hold::Syncs));
        // This restarts the fetch sessions.
        self.create_topic("other");
        self.run_for(1_500);
        self.check_recovery();
        if self.one_in(2) {
            self.damage_while_down();
        }
    }

    /// Injects [`Defect::SyncIsNotOrdered`] into the followers of the first partition, if the run has it.
    fn spoil_followers(&mut self, spoil: fn(&mut TestNode)) {
        let (leader, world) = (self.state(0).leader, &mut self.cluster.world);
        if world.defect == Some(Defect::SyncIsNotOrdered) {
            let nodes = world.machines.iter_mut().flat_map(|it| &mut it.node);
            nodes
                .filter(|it| Some(it.node().node_id()) != leader)
                .for_each(spoil);
        }
    }

    fn delete_and_crash(&mut self) {
        self.end_transactions();
        for index in 0..self.partitions.len() {
            let offsets: Vec<i64> = (1..=self.partitions[index].expected.end()).collect();
            let before = self.choose(&offsets);
            self.delete_records(index, before);
        }
        let sequel = self.below(3);
        if sequel == 1 {
            // A replica that begins again at the log start may know a producer only by a marker. As in Apache Kafka, it then
            // refuses the producer's next sequence number.
            self.partitions
                .iter_mut()
                .for_each(|it| it.writer.restart());
        }
        let ids = self.end_all(&CRASHES);
        let id = self.choose(&BROKERS);
        match sequel {
            0 => self.lose(id),
            1 => self.harm_replicas(id),
            _ => {}
        }
        self.start_in_any_order(&ids);
    }

    /// The last leader deletes records that only it has, and returns after an unclean election.
    pub(super) fn elect_uncleanly(&mut self) {
        let [former, best, worst] = self.shuffled(BROKERS);
        self.keeps_reading = false;
        self.end(&[worst], Exit::Stop);
        let count = 3 * self.below(2);
        self.write(count);
        self.end_transactions();
        let replica = replicas::find(self.cluster.node(best), TOPIC, 0);
        let common_end = replica.expect("a replica").log().log_end_offset().0;
        self.end(&[best], Exit::Stop);
        self.write(10);
        self.end_transactions();
        let offsets: Vec<i64> = (common_end + 1..=self.partitions[0].expected.end()).collect();
        let (before, exit) = (self.choose(&offsets), self.choose(&EXITS));
        self.delete_records(0, before);
        self.end(&[former], exit);
        self.start(&[worst, best]);
        self.wait_for_start(&[worst, best]);
        self.wait_until("D2: a dead broker leads", |it| it.leader(0).is_none());
        self.run_for(2_000);
        self.cluster
            .change(best, &requests::elect_unclean_leader(TOPIC, 0));
        self.count("unclean elections");
        let lost = self.give_up(0, common_end);
        let count = 1 + self.below(25);
        self.write(count);
        self.start(&[former]);
        self.interrupt();
        self.check_recovery();
        self.check_set_aside(former, 0, &lost);
    }

    /// An `acks=1` write waits in the socket of a leader that is replaced during its pause.
    pub(super) fn pause_the_leader(&mut self) {
        let id = self.leader(0).expect("a leader");
        let millis = 3_000 + 10 * self.below(500);
        self.note(format!("node {id} pauses for {millis} ms"));
        self.cluster
            .pause(id, Duration::from_millis(millis as u64 + 1));
        self.run_for(millis);
        if self.leader(0) != Some(id) {
            self.count("acks=1 writes to a replaced leader");
            // The write is handled before the messages that tell the node of its successor.
            let (world, writer) = (&mut self.cluster.world, &mut self.partitions[0].writer);
            world.machines[place_of(id)].paused_until = world.now;
            writer.push(Write::Plain);
            writer.send(world, place_of(id), 1);
        }
    }

    /// A replica misses a tombstone and a transaction's marker, for longer than `delete.retention.ms`.
    pub(super) fn compact_without_a_replica(&mut self) {
        let [absent, other, _] = self.shuffled(BROKERS);
        self.write_one(Write::Value("deleted"));
        self.write_one(Write::Transactional);
        let exit = self.choose(&EXITS);
        self.end(&[absent], exit);
        self.write_one(Write::Tombstone("deleted"));
        self.end_transactions();
        for round in 0..4 {
            self.write(8);
            self.end_transactions();
            self.run_for(1_600);
            if round == 0 && self.one_in(3) {
                self.end(&[other], Exit::Kill);
                self.start(&[other]);
            }
        }
        self.start(&[absent]);
        self.interrupt();
    }
}
