//! Durable nodes in real directories, with a simulated clock and network. A node's state is all its values in a row.

use std::{collections::BTreeSet, path::PathBuf};

use ottla_types::{Saturate, SplitMix64};

use super::*;

pub(super) const TICK: Duration = Duration::from_millis(10);

/// Short timeouts, so that a simulation needs few ticks.
pub(super) const TIMING: Timing = Timing {
    election_timeout: Duration::from_millis(200),
    fetch_timeout: Duration::from_millis(400),
    election_backoff_max: Duration::from_millis(200),
    request_timeout: Duration::from_millis(200),
    retry_backoff: Duration::from_millis(20),
    fetch_max_wait: Duration::from_millis(100),
};

#[derive(Default)]
pub(super) struct Network {
    pub(super) loss_percent: u64,
    pub(super) delay_ms_max: u64,
    /// The share of packets that arrive a second time, up to 3 s later.
    pub(super) repeat_percent: u64,
    /// The most packets that a node receives in one tick, as with a socket's buffer.
    pub(super) capacity: Option<usize>,
    /// The senders and receivers between which all packets are lost.
    pub(super) cuts: BTreeSet<(usize, usize)>,
    /// The senders and receivers between which no packet is lost, even if they are in `cuts`.
    pub(super) reliable: BTreeSet<(usize, usize)>,
}

#[derive(Default)]
pub(super) struct Member {
    pub(super) node: Option<DurableNode>,
    pub(super) state: Vec<u8>,
    /// The error that has stopped the node.
    pub(super) error: Option<NodeError>,
    /// The longest state that has come from the current directory.
    longest: Vec<u8>,
    /// For each waiting read, the length of the longest state in the cluster when the read began.
    reads: BTreeMap<ReadId, usize>,
    pub(super) lost_epochs: Vec<LeaderEpoch>,
    pub(super) read_count: usize,
}

pub(super) struct Cluster {
    dir: TempDir,
    now: Mono,
    pub(super) random: SplitMix64,
    pub(super) network: Network,
    pub(super) members: Vec<Member>,
    pub(super) in_flight: Vec<(Mono, Packet)>,
    /// The longest state that a node has had.
    pub(super) longest: Vec<u8>,
    /// Whether a node has had a state that is no prefix of the longest one.
    pub(super) has_differed: bool,
    pub(super) has_read_stale: bool,
    /// The number of snapshots that have replaced a state.
    pub(super) restore_count: usize,
}

pub(super) fn id_of(index: usize) -> BrokerId {
    BrokerId(index.saturate())
}

pub(super) fn agree(left: &[u8], right: &[u8]) -> bool {
    left.starts_with(right) || right.starts_with(left)
}

impl Cluster {
    /// A cluster in which no node has been created yet.
    pub(super) fn new(voter_count: usize, seed: u64) -> Self {
        // The tests kill nodes but cut no power, and a sync costs nothing in memory.
        let dir = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir());
        Self {
            dir: dir.unwrap(),
            now: NOW,
            random: SplitMix64::new(seed),
            network: Network::default(),
            members: (0..voter_count).map(|_| Member::default()).collect(),
            in_flight: Vec::new(),
            longest: Vec::new(),
            has_differed: false,
            has_read_stale: false,
            restore_count: 0,
        }
    }

    /// A cluster whose nodes have all applied "base".
    pub(super) fn running(voter_count: usize) -> Self {
        let mut cluster = Self::new(voter_count, 1);
        (0..voter_count).for_each(|index| cluster.start(index, Start::Create));
        cluster.commit(b"base");
        cluster.settle();
        cluster
    }

    pub(super) const fn now(&self) -> Mono {
        self.now
    }

    fn dir_of(&self, index: usize) -> PathBuf {
        self.dir.path().join(index.to_string())
    }

    pub(super) fn node(&mut self, index: usize) -> &mut DurableNode {
        self.members[index].node.as_mut().unwrap()
    }

    pub(super) fn start(&mut self, index: usize, start: Start) {
        self.kill(index);
        let call = match start {
            Start::Create => DurableNode::create,
            Start::Open => DurableNode::open,
            Start::Join => DurableNode::join,
        };
        let voters = Vec::from_iter((0..self.members.len()).map(id_of));
        let started = call(
            self.dir_of(index),
            QUORUM,
            id_of(index),
            &voters,
            TIMING,
            self.now,
        );
        let member = &mut self.members[index];
        member.state.clear();
        member.error = None;
        match started {
            Ok(node) => member.node = Some(node),
            Err(error) => member.error = Some(error),
        }
    }

    pub(super) fn kill(&mut self, index: usize) {
        self.members[index].node = None;
        self.members[index].reads.clear();
    }

    pub(super) fn back_up(&self, index: usize) -> Vec<u8> {
        fs::read(self.dir_of(index).join(FILE_NAME)).unwrap()
    }

    pub(super) fn revert(&mut self, index: usize, backup: &[u8]) {
        self.members[index] = Member::default();
        fs::write(self.dir_of(index).join(FILE_NAME), backup).unwrap();
    }

    pub(super) fn wipe(&mut self, index: usize) {
        self.members[index] = Member::default();
        fs::remove_dir_all(self.dir_of(index)).unwrap();
    }

    pub(super) fn replace(&mut self, index: usize) {
        self.wipe(index);
        self.start(index, Start::Join);
    }

    pub(super) fn isolate(&mut self, index: usize) {
        let links = (0..self.members.len()).flat_map(|other| [(index, other), (other, index)]);
        self.network.cuts.extend(links);
    }

    /// The nodes that take themselves for the leader.
    pub(super) fn leaders(&self) -> Vec<usize> {
        let leads = |index: &usize| {
            self.members[*index]
                .node
                .as_ref()
                .is_some_and(|it| it.led_epoch().is_ok())
        };
        (0..self.members.len()).filter(leads).collect()
    }

    pub(super) fn propose(&mut self, index: usize, value: &[u8]) {
        let now = self.now;
        self.node(index).propose(now, value).unwrap();
    }

    pub(super) fn read(&mut self, index: usize) {
        let now = self.now;
        let read = self.node(index).read(now).unwrap();
        self.members[index].reads.insert(read, self.longest.len());
    }

    pub(super) fn snapshot(&mut self, index: usize) {
        let Member { node, state, .. } = &mut self.members[index];
        if let Some(node) = node {
            node.snapshot(self.now, state).unwrap();
        }
    }

    /// Returns the leader that has applied the value.
    pub(super) fn commit(&mut self, value: &[u8]) -> usize {
        self.run_until(|it| it.leaders().len() == 1);
        let leader = self.leaders()[0];
        self.propose(leader, value);
        self.run_until(|it| it.members[leader].state.ends_with(value));
        leader
    }

    /// Runs until all running nodes have the longest state, and are full members. Returns the number of ticks.
    pub(super) fn settle(&mut self) -> usize {
        self.run_until(|cluster| {
            cluster.members.iter().all(|member| {
                let is_current = |node: &DurableNode| {
                    member.state == cluster.longest
                        && !node.is_joining()
                        && node.raft().is_caught_up()
                };
                member.node.as_ref().is_none_or(is_current)
            })
        })
    }

    /// Returns the number of ticks.
    pub(super) fn run_until(&mut self, is_done: impl Fn(&Self) -> bool) -> usize {
        for ticks in 0..6000 {
            if is_done(self) {
                return ticks;
            }
            self.tick();
        }
        panic!(
            "no progress in a minute, with the errors {:?}",
            self.errors()
        );
    }

    pub(super) fn errors(&self) -> Vec<Option<&NodeError>> {
        self.members.iter().map(|it| it.error.as_ref()).collect()
    }

    pub(super) fn run(&mut self, duration: Duration) {
        (0..duration.as_millis() / TICK.as_millis()).for_each(|_| self.tick());
    }

    /// Delivers the packets that are due, and polls all nodes. So a round trip takes at least two ticks.
    pub(super) fn tick(&mut self) {
        self.now = self.now + TICK;
        let now = self.now;
        let mut counts = vec![0; self.members.len()];
        for (_, packet) in Vec::from_iter(self.in_flight.extract_if(.., |it| it.0 <= now)) {
            let index: usize = packet.to().0.saturate();
            counts[index] += 1;
            if self.network.capacity.is_none_or(|it| counts[index] <= it) {
                self.call(index, |node| node.receive(now, packet));
            }
        }
        for index in 0..self.members.len() {
            while let Some(Some(event)) = self.call(index, |node| node.poll(now)) {
                self.handle(index, event);
            }
            let deadline = self.members[index]
                .node
                .as_ref()
                .and_then(DurableNode::next_deadline);
            assert!(
                deadline.is_none_or(|it| it > now),
                "a program would never sleep"
            );
        }
    }

    /// Calls a node if it runs, and stops it after an error.
    fn call<T>(
        &mut self,
        index: usize,
        call: impl FnOnce(&mut DurableNode) -> Result<T, NodeError>,
    ) -> Option<T> {
        let result = call(self.members[index].node.as_mut()?);
        let stop = |error| {
            self.kill(index);
            self.members[index].error = Some(error);
        };
        result.map_err(stop).ok()
    }

    fn handle(&mut self, index: usize, event: Event) {
        let member = &mut self.members[index];
        match event {
            Event::Send(packet) => self.transmit(index, packet),
            Event::Restore(state) => {
                self.restore_count += usize::from(!member.state.is_empty());
                member.state = state;
                self.compare_state(index);
            }
            Event::Committed(_, value) => {
                member.state.extend(value);
                self.compare_state(index);
            }
            Event::Readable(read) => {
                self.has_read_stale |= member.state.len() < member.reads.remove(&read).unwrap();
                member.read_count += 1;
            }
            Event::LeadershipLost(epoch) => {
                member.reads.clear();
                member.lost_epochs.push(epoch);
            }
        }
    }

    fn compare_state(&mut self, index: usize) {
        let Member { state, longest, .. } = &mut self.members[index];
        assert!(
            agree(state, longest),
            "node {index} continues with another history"
        );
        self.has_differed |= !agree(state, &self.longest);
        for longest in [longest, &mut self.longest] {
            if state.len() > longest.len() {
                longest.clone_from(state);
            }
        }
    }

    fn transmit(&mut self, from: usize, packet: Packet) {
        let Self {
            network, random, ..
        } = self;
        let link = (from, packet.to().0.saturate());
        let is_lost = network.cuts.contains(&link) || random.below(100) < network.loss_percent;
        if is_lost && !network.reliable.contains(&link) {
            return;
        }
        if random.below(100) < network.repeat_percent {
            let delay = Duration::from_millis(random.below(3000));
            self.in_flight.push((self.now + delay, packet.clone()));
        }
        let delay = Duration::from_millis(random.below(network.delay_ms_max + 1));
        self.in_flight.push((self.now + delay, packet));
    }
}
