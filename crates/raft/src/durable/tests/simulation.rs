//! Seeded runs that wipe and revert one node at a time, amid kills, partitions, and lost, late and repeated packets.

use ottla_test_wait::sample_or_all;
use ottla_types::Saturate;

use super::{cluster::*, *};

const ROUND_COUNT: usize = 60;

/// The reach of a node that is wrongly started on a wiped or reverted directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Reach {
    /// One node that knows of the loss, or all nodes if none knows yet. Then no commit may be lost.
    Witness,
    /// Whichever nodes the network happens to allow. Then a commit may be lost, but never silently.
    Chance,
}

#[derive(Debug, Default)]
struct Totals {
    refusals: usize,
    replacements: usize,
    reads: usize,
    seeds_with_loss: usize,
}

struct Simulation<'a> {
    cluster: Cluster,
    reach: Reach,
    backups: Vec<Vec<u8>>,
    /// The node whose directory was last lost, until it is a full member again.
    victim: Option<usize>,
    /// The nodes that stay up and reachable until the victim is refused.
    witnesses: Vec<usize>,
    has_refused: bool,
    totals: &'a mut Totals,
}

impl<'a> Simulation<'a> {
    fn new(voter_count: usize, seed: u64, reach: Reach, totals: &'a mut Totals) -> Self {
        let mut cluster = Cluster::new(voter_count, seed);
        cluster.network.loss_percent = cluster.random.below(20);
        cluster.network.delay_ms_max = cluster.random.below(50);
        cluster.network.repeat_percent = cluster.random.below(20);
        (0..voter_count).for_each(|index| cluster.start(index, Start::Create));
        let backups = (0..voter_count).map(|it| cluster.back_up(it)).collect();
        Self {
            cluster,
            reach,
            backups,
            victim: None,
            witnesses: Vec::new(),
            has_refused: false,
            totals,
        }
    }

    fn pick(&mut self, count: usize) -> usize {
        self.cluster.random.below(count.saturate()).saturate()
    }

    fn round(&mut self) {
        let index = self.pick(self.backups.len());
        let other = self.pick(self.backups.len());
        match self.pick(16) {
            0 | 1 if !self.witnesses.contains(&index) => self.cluster.kill(index),
            2..=4 => self.restart_all(),
            5 => self.cluster.isolate(index),
            6 => self.cluster.network.cuts.extend([(index, other)]),
            7 | 8 => self.cluster.network.cuts.clear(),
            9 | 10 => self.backups[index] = self.cluster.back_up(index),
            11 => self.cluster.snapshot(index),
            12 if self.cluster.leaders().contains(&index) => {
                let now = self.cluster.now();
                self.cluster
                    .node(index)
                    .resign(now, Some(id_of(other)))
                    .unwrap();
            }
            13 | 14 if self.may_lose_directory() => self.lose_directory(index),
            15 if self.may_lose_directory() => self.revert_behind_the_back_of(other, index),
            _ => {}
        }
        let longest = [3, 30, 120][self.pick(3)];
        self.run_up_to(longest);
    }

    fn run_up_to(&mut self, tick_count: usize) {
        for _ in 0..self.pick(tick_count) {
            self.use_leaders();
            self.cluster.tick();
            self.tend_victim();
        }
    }

    fn may_lose_directory(&self) -> bool {
        self.victim.is_none() && !self.has_errors()
    }

    fn has_errors(&self) -> bool {
        self.cluster.members.iter().any(|it| it.error.is_some())
    }

    fn restart(&mut self, index: usize) {
        let member = &self.cluster.members[index];
        if member.node.is_none() && member.error.is_none() {
            self.cluster.start(index, Start::Open);
        }
    }

    fn restart_all(&mut self) {
        (0..self.backups.len()).for_each(|index| self.restart(index));
    }

    fn use_leaders(&mut self) {
        for leader in self.cluster.leaders() {
            let value = self.cluster.random.next().to_be_bytes();
            match self.pick(200) {
                // A value that fills a packet makes the responses bursts.
                0 => self.cluster.propose(leader, &value.repeat(1024)),
                1..30 => self.cluster.propose(leader, &value),
                30..60 => self.cluster.read(leader),
                _ => {}
            }
        }
    }

    fn lose_directory(&mut self, victim: usize) {
        self.victim = Some(victim);
        match self.pick(3) {
            0 => {
                self.totals.replacements += 1;
                self.cluster.replace(victim);
            }
            1 => {
                self.cluster.wipe(victim);
                self.start_wrongly(victim, Start::Create);
            }
            _ => self.revert(victim),
        }
    }

    /// Reverts `victim` to a copy of which `unaware` cannot know that it is old.
    fn revert_behind_the_back_of(&mut self, unaware: usize, victim: usize) {
        self.cluster.network.cuts.clear();
        self.restart_all();
        self.run_up_to(100);
        self.cluster.isolate(unaware);
        self.backups[victim] = self.cluster.back_up(victim);
        self.run_up_to(60);
        self.revert(victim);
    }

    fn revert(&mut self, victim: usize) {
        self.victim = Some(victim);
        self.cluster.revert(victim, &self.backups[victim]);
        self.start_wrongly(victim, Start::Open);
    }

    fn start_wrongly(&mut self, victim: usize, start: Start) {
        self.cluster.start(victim, start);
        let knowing = self.nodes_that_know_better(victim);
        if self.pick(2) == 0 {
            // This is the worst case: the victim can form a majority only with nodes that suspect nothing.
            self.cluster.network.cuts.clear();
            knowing.iter().for_each(|it| self.cluster.isolate(*it));
        }
        if self.reach == Reach::Witness {
            self.connect_witnesses(victim, &knowing);
        }
    }

    fn nodes_that_know_better(&mut self, victim: usize) -> Vec<usize> {
        let lineage = self.cluster.node(victim).log.lineage();
        let knows = |node: &DurableNode| {
            let mut witnesses = node.log.witnesses().iter();
            witnesses.any(|it| it.voter == id_of(victim) && !it.is_satisfied_by(&lineage))
        };
        let members = &self.cluster.members;
        (0..members.len())
            .filter(|it| members[*it].node.as_ref().is_some_and(knows))
            .collect()
    }

    fn connect_witnesses(&mut self, victim: usize, knowing: &[usize]) {
        self.witnesses = match knowing.len() {
            0 => (0..self.backups.len()).filter(|it| *it != victim).collect(),
            count => vec![knowing[self.pick(count)]],
        };
        for witness in self.witnesses.clone() {
            self.restart(witness);
            self.cluster
                .network
                .reliable
                .extend([(victim, witness), (witness, victim)]);
        }
    }

    /// Plays the operator, who replaces the victim once it is refused.
    fn tend_victim(&mut self) {
        let Some(victim) = self.victim else {
            return;
        };
        let member = &self.cluster.members[victim];
        let is_member = |node: &DurableNode| node.admission.is_complete() && !node.is_joining();
        if matches!(member.error, Some(NodeError::Reverted(_))) {
            self.has_refused = true;
            self.totals.refusals += 1;
            self.totals.replacements += 1;
            self.cluster.replace(victim);
        } else if member.node.as_ref().is_some_and(is_member) {
            self.victim = None;
        } else {
            return;
        }
        self.witnesses.clear();
        self.cluster.network.reliable.clear();
    }

    /// Ends all trouble, and checks the outcome.
    fn finish(&mut self) {
        self.cluster.network = Network::default();
        self.restart_all();
        for _ in 0..500 {
            self.cluster.tick();
            self.tend_victim();
        }
        self.totals.reads += self
            .cluster
            .members
            .iter()
            .map(|it| it.read_count)
            .sum::<usize>();
        if self.reach == Reach::Witness {
            assert!(!self.has_errors(), "{:?}", self.cluster.errors());
            self.check_recovery();
        } else {
            self.check_reported_loss();
        }
    }

    fn check_recovery(&mut self) {
        self.cluster.commit(b"last");
        assert!(!self.cluster.has_differed, "replicas have differed");
        assert!(!self.cluster.has_read_stale, "a read was stale");
        self.cluster.settle();
        assert!(self.cluster.members.iter().all(|it| it.node.is_some()));
    }

    fn check_reported_loss(&mut self) {
        let cluster = &self.cluster;
        let running = Vec::from_iter(cluster.members.iter().filter(|it| it.node.is_some()));
        let all_agree = running
            .iter()
            .all(|one| running.iter().all(|it| agree(&one.state, &it.state)));
        assert!(all_agree, "running replicas differ");
        for error in cluster.errors().into_iter().flatten() {
            assert!(
                matches!(error, NodeError::Diverged(_) | NodeError::Fault(_)),
                "{error}"
            );
        }
        let is_lost = cluster.has_differed || running.iter().all(|it| it.state != cluster.longest);
        if is_lost || cluster.has_read_stale || self.has_errors() {
            assert!(self.has_refused || self.has_errors(), "the loss was silent");
            self.totals.seeds_with_loss += 1;
        } else {
            self.check_recovery();
        }
    }
}

fn simulate(voter_count: usize, reach: Reach, seed_count: u64) {
    let mut totals = Totals::default();
    for seed in 0..seed_count {
        println!("seed {seed}");
        let mut simulation = Simulation::new(voter_count, seed, reach, &mut totals);
        (0..ROUND_COUNT).for_each(|_| simulation.round());
        simulation.finish();
    }
    println!("{voter_count} voters, {reach:?}: {totals:?}");
    assert!(totals.refusals > 0 && totals.replacements > 0 && totals.reads > 0);
}

#[test]
fn three_replicas_never_differ_and_no_read_is_stale_if_a_witness_is_reachable() {
    simulate(3, Reach::Witness, sample_or_all(10, 1000));
}

#[test]
fn five_replicas_never_differ_and_no_read_is_stale_if_a_witness_is_reachable() {
    simulate(5, Reach::Witness, sample_or_all(2, 300));
}

#[test]
fn without_a_reachable_witness_no_loss_is_silent_and_no_node_changes_its_history() {
    simulate(3, Reach::Chance, sample_or_all(5, 1000));
}
