//! A cluster of machines in virtual time. The network loses, delays and repeats messages, also across restarts, and the
//! disks lose what was not synced.
//!
//! Checks after every order that a machine gives:
//! one leader per epoch, one vote per node and epoch, committed records never lost or changed, every
//! new leader has all of them, and nothing counts as committed that a majority has not synced.

mod disk;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use disk::Disk;
use ottla_raft::{
    Timing,
    machine::{
        Destination, Detection, Input, Output, Raft, RaftStart, ReplicaKey, Request, RequestId,
        Response, SnapshotId,
    },
};
use ottla_types::{BrokerId, LeaderEpoch, Mono, Offset, RequestToken, SplitMix64};

/// A record: the epoch it was written in and what distinguishes it.
type Record = (i32, u64);

/// How much goes wrong.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Trouble {
    /// Messages lost, in percent.
    pub(crate) loss: u64,
    /// Longest delay of a message.
    pub(crate) delay_ms: u64,
    /// Whether nodes crash and are cut off, and messages are repeated much later.
    pub(crate) crashes: bool,
}

/// Something that happens to a node.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Mischief {
    Crash,
    /// Cuts its outgoing links, its incoming ones, or both.
    Cut {
        outgoing: bool,
        incoming: bool,
    },
    /// Restores the links of all nodes.
    Reconnect,
    Resign,
    Snapshot,
}

impl Mischief {
    pub(crate) const fn numbered(number: u64) -> Self {
        let way = number / 6 % 3;
        match number % 6 {
            0 => Self::Crash,
            1 => Self::Cut {
                outgoing: way != 0,
                incoming: way != 1,
            },
            2 => Self::Reconnect,
            3 => Self::Resign,
            _ => Self::Snapshot,
        }
    }
}

pub(crate) struct World {
    random: SplitMix64,
    now: Mono,
    trouble: Trouble,
    voters: Vec<ReplicaKey>,
    /// By id, from 1.
    nodes: Vec<Node>,
    /// The next event is last.
    events: Vec<(Mono, Box<Event>)>,
    /// Links that carry nothing, each in one direction.
    cut: BTreeSet<(i32, i32)>,
    next_value: u64,
    next_token: u64,
    committed: Vec<Record>,
    /// How much was committed by the leaders up to an epoch.
    committed_by: BTreeMap<i32, usize>,
    leaders: BTreeMap<i32, i32>,
    votes: BTreeMap<(i32, i32), ReplicaKey>,
}

struct Node {
    key: ReplicaKey,
    /// `None` while it is down.
    raft: Option<Raft>,
    life: u64,
    disk: Disk,
    /// Requests it is to answer: who asked, and under which id.
    asked: Vec<(RequestToken, i32, RequestId)>,
    /// The records that came with the answer that it is processing.
    received: Vec<Record>,
    /// The answers of all its lives that made it give up records. One is repeated if a request has its id again.
    harmful_answers: Vec<(RequestId, Response)>,
    /// When its machine wants a tick.
    deadline: Option<Mono>,
    /// How many of its records were compared with the committed ones.
    compared: usize,
    bootstrap: usize,
}

#[derive(Clone)]
enum Event {
    Persisted(i32, u64),
    Synced(i32, u64, usize),
    Ask {
        to: i32,
        from: i32,
        id: RequestId,
        request: Request,
    },
    Answer {
        to: i32,
        id: RequestId,
        response: Response,
        records: Vec<Record>,
    },
    Produce,
    Mischief,
}

impl World {
    /// A quorum with a client, in which mischief happens at random.
    pub(crate) fn new(seed: u64, voters: i32, observers: i32, trouble: Trouble) -> Self {
        let mut world = Self::idle(seed, voters, observers, trouble);
        world.after(50, Event::Produce);
        world.after(300, Event::Mischief);
        world
    }

    /// A quorum whose writes and mischief come from the caller.
    pub(crate) fn idle(seed: u64, voters: i32, observers: i32, trouble: Trouble) -> Self {
        let keys: Vec<_> = (1..=voters)
            .map(|id| ReplicaKey::without_directory(BrokerId(id)))
            .collect();
        let mut world = Self {
            random: SplitMix64::new(seed),
            now: Mono::from_ms(1),
            trouble,
            voters: keys,
            nodes: (1..=voters + observers).map(Node::new).collect(),
            events: Vec::new(),
            cut: BTreeSet::new(),
            next_value: 0,
            next_token: 0,
            committed: Vec::new(),
            committed_by: BTreeMap::new(),
            leaders: BTreeMap::new(),
            votes: BTreeMap::new(),
        };
        world.ids().for_each(|id| world.start(id));
        world
    }

    /// Trouble for a while, then peace: nothing committed was lost, and the quorum goes on.
    pub(crate) fn survive(mut self) {
        self.run_for(Duration::from_secs(20));
        self.heal();
        self.run_for(Duration::from_secs(15));
        assert!(self.agreed_leader().is_some(), "no leader");
        let before = self.committed();
        self.run_for(Duration::from_secs(5));
        assert!(self.committed() > before, "nothing commits");
        assert!(self.lowest_high_watermark() > before, "a node stays behind");
    }

    /// Ends the trouble, and runs just until all nodes have committed one more record.
    pub(crate) fn recover(mut self) {
        self.heal();
        let (before, limit) = (self.committed(), self.now + Duration::from_secs(30));
        while self.agreed_leader().is_none() || self.lowest_high_watermark() <= before {
            assert!(self.now < limit, "the quorum does not recover");
            if self.committed() == before {
                self.produce();
            }
            self.run_for(Duration::from_millis(400));
        }
    }

    pub(crate) fn run_for(&mut self, duration: Duration) {
        let end = self.now + duration;
        loop {
            let (mut due, mut ticking) =
                (self.events.last().map_or(Mono(u64::MAX), |it| it.0), None);
            for node in &self.nodes {
                if let Some(deadline) = node.deadline.filter(|it| *it < due) {
                    (due, ticking) = (deadline, Some(node.key.id.0));
                }
            }
            if due > end {
                break;
            }
            self.now = self.now.max(due);
            match ticking {
                Some(id) => self.give(id, Input::Tick),
                None => {
                    let (_, event) = self.events.pop().expect("it is due");
                    self.on_event(*event);
                }
            }
        }
        self.now = end;
    }

    /// Ends all trouble and brings every node back.
    pub(crate) fn heal(&mut self) {
        self.cut.clear();
        self.trouble = Trouble {
            loss: 0,
            delay_ms: 5,
            crashes: false,
        };
        for id in self.ids() {
            if self.view(id).raft.is_none() {
                self.start(id);
            }
        }
    }

    pub(crate) fn committed(&self) -> usize {
        self.committed.len()
    }

    /// How many epochs had a leader.
    pub(crate) fn elections(&self) -> usize {
        self.leaders.len()
    }

    /// The leader that all nodes agree on, when they do.
    pub(crate) fn agreed_leader(&self) -> Option<BrokerId> {
        let mut leaders = self
            .nodes
            .iter()
            .map(|node| node.raft.as_ref().and_then(Raft::leader));
        let first = leaders.next()??;
        leaders.all(|leader| leader == Some(first)).then_some(first)
    }

    /// The lowest high watermark of all nodes.
    pub(crate) fn lowest_high_watermark(&self) -> usize {
        let marks = self.nodes.iter().map(|node| {
            let mark = node.raft.as_ref().and_then(Raft::high_watermark);
            mark.map_or(0, index)
        });
        marks.min().unwrap_or(0)
    }

    pub(crate) fn ids(&self) -> std::ops::RangeInclusive<i32> {
        1..=i32::try_from(self.nodes.len()).expect("a small number")
    }

    fn after(&mut self, ms: u64, event: Event) {
        let at = self.now + Duration::from_millis(ms);
        let place = self.events.partition_point(|it| it.0 > at);
        self.events.insert(place, (at, Box::new(event)));
    }

    fn chance(&mut self, percent: u64) -> bool {
        self.random.below(100) < percent
    }

    fn start(&mut self, id: i32) {
        let seed = self.random.next();
        let (now, voters) = (self.now, self.voters.clone());
        let node = self.node(id);
        node.life += 1;
        node.compared = 0;
        let start = RaftStart {
            now,
            local: node.key,
            voters,
            voter_changes: Vec::new(),
            election: node.disk.election,
            log: node.disk.log_state(),
            timing: Timing::default(),
            seed,
        };
        let mut raft = Raft::try_new(start).expect("a possible state");
        if seed % 2 == 1 {
            raft.set_detection(Detection::Quick);
        }
        node.raft = Some(raft);
        self.drain(id);
    }

    /// Loses what was not synced, or some of it.
    fn crash(&mut self, id: i32) {
        let keep = self.random.next();
        let persisted = self.chance(50);
        let node = self.node(id);
        node.raft = None;
        node.asked.clear();
        node.deadline = None;
        let disk = &mut node.disk;
        let unsynced = disk.log.len() - disk.synced;
        let kept = usize::try_from(keep % (unsynced as u64 + 1)).expect("a small number");
        disk.log.truncate(disk.synced + kept);
        disk.synced = disk.log.len();
        if let Some(state) = disk.persisting.take().filter(|_| persisted) {
            disk.election = state;
        }
    }

    fn node(&mut self, id: i32) -> &mut Node {
        &mut self.nodes[id.unsigned_abs() as usize - 1]
    }

    fn view(&self, id: i32) -> &Node {
        &self.nodes[id.unsigned_abs() as usize - 1]
    }

    fn is_alive(&self, id: i32, life: u64) -> bool {
        let node = self.view(id);
        node.raft.is_some() && node.life == life
    }

    fn give(&mut self, id: i32, input: Input) {
        let now = self.now;
        if let Some(raft) = &mut self.node(id).raft {
            raft.handle(now, input);
            self.drain(id);
        }
    }

    fn on_event(&mut self, event: Event) {
        match event {
            Event::Persisted(id, life) if self.is_alive(id, life) => {
                let disk = &mut self.node(id).disk;
                disk.election = disk.persisting.take().expect("a state on its way");
                self.check_vote(id);
                self.give(id, Input::ElectionPersisted);
            }
            Event::Synced(id, life, end) if self.is_alive(id, life) => {
                let disk = &mut self.node(id).disk;
                let end = end.min(disk.log.len());
                disk.synced = disk.synced.max(end);
                self.give(id, Input::Synced { end: offset(end) });
            }
            Event::Persisted(..) | Event::Synced(..) => {}
            Event::Ask {
                to,
                from,
                id,
                request,
            } => {
                let token = RequestToken(self.next_token);
                self.next_token += 1;
                if self.view(to).raft.is_some() {
                    self.node(to).asked.push((token, from, id));
                    self.give(to, Input::Request { token, request });
                } else {
                    self.give(from, Input::RequestFailed { id });
                }
            }
            Event::Answer {
                to,
                id,
                response,
                records,
            } => {
                self.node(to).received = records;
                self.give(to, Input::Response { id, response });
            }
            Event::Produce => {
                self.produce();
                let pause = 20 + self.random.below(80);
                self.after(pause, Event::Produce);
            }
            Event::Mischief => self.do_mischief(),
        }
    }

    /// A client writes through every node that believes it leads.
    pub(crate) fn produce(&mut self) {
        for id in self.ids() {
            let epoch = self.view(id).raft.as_ref().and_then(Raft::append_epoch);
            if let Some(epoch) = epoch {
                self.append(id, epoch);
            }
        }
    }

    fn append(&mut self, id: i32, epoch: LeaderEpoch) {
        self.next_value += 1;
        let value = self.next_value;
        let log = &mut self.node(id).disk.log;
        log.push((epoch.0, value));
        let end = offset(log.len());
        self.give(id, Input::Appended { end, epoch });
    }

    fn do_mischief(&mut self) {
        let count = self.nodes.len() as u64;
        let id = 1 + i32::try_from(self.random.below(count)).expect("a small number");
        if self.trouble.crashes {
            let mischief = Mischief::numbered(self.random.next());
            self.disturb(id, mischief);
        }
        let pause = 100 + self.random.below(900);
        self.after(pause, Event::Mischief);
    }

    /// Applies the mischief to a node. A node that is down is started instead.
    pub(crate) fn disturb(&mut self, id: i32, mischief: Mischief) {
        match mischief {
            _ if self.view(id).raft.is_none() => self.start(id),
            Mischief::Crash => self.crash(id),
            Mischief::Cut { outgoing, incoming } => {
                for other in self.ids() {
                    self.cut.extend(outgoing.then_some((id, other)));
                    self.cut.extend(incoming.then_some((other, id)));
                }
            }
            Mischief::Reconnect => self.cut.clear(),
            Mischief::Resign => self.give(id, Input::Resign),
            Mischief::Snapshot => self.take_snapshot(id),
        }
    }

    fn take_snapshot(&mut self, id: i32) {
        let Some(raft) = &self.view(id).raft else {
            return;
        };
        let end = raft.high_watermark().map_or(0, index);
        let disk = &mut self.node(id).disk;
        if end <= disk.start || end > disk.synced {
            return;
        }
        let snapshot = SnapshotId {
            end_offset: offset(end),
            epoch: LeaderEpoch(disk.log[end - 1].0),
        };
        disk.snapshot = Some(snapshot);
        disk.start = end;
        self.give(
            id,
            Input::SnapshotsChanged {
                log_start: offset(end),
                oldest: Some(snapshot),
                latest: Some(snapshot),
            },
        );
    }

    fn drain(&mut self, id: i32) {
        while let Some(output) = self.node(id).raft.as_mut().and_then(Raft::poll_output) {
            self.carry_out(id, output);
        }
        let node = self.node(id);
        node.deadline = node.raft.as_ref().and_then(Raft::next_deadline);
    }

    fn tell(&mut self, id: i32, input: Input) {
        let now = self.now;
        let raft = self.node(id).raft.as_mut().expect("it gave an order");
        raft.handle(now, input);
    }

    fn carry_out(&mut self, id: i32, output: Output) {
        let life = self.view(id).life;
        match output {
            Output::PersistElection(state) => {
                let delay = self.disk_delay();
                self.node(id).disk.persisting = Some(state);
                self.after(delay, Event::Persisted(id, life));
            }
            Output::SyncLog => {
                let delay = self.disk_delay();
                let end = self.view(id).disk.log.len();
                self.after(delay, Event::Synced(id, life, end));
            }
            Output::BecameLeader { epoch, .. } => self.check_leader(id, epoch),
            Output::AppendLeaderChange { epoch, .. } => {
                let log = &mut self.node(id).disk.log;
                log.push((epoch.0, 0));
                let end = offset(log.len());
                self.tell(id, Input::Appended { end, epoch });
            }
            Output::AppendFetched {
                id: fetch,
                at,
                max_epoch,
            } => {
                self.append_fetched(id, fetch, at, max_epoch);
            }
            Output::Truncate { to } => {
                let disk = &mut self.node(id).disk;
                disk.log.truncate(index(to));
                disk.synced = disk.synced.min(index(to));
                self.tell(id, Input::Truncated { end: to });
            }
            Output::StoreSnapshotPart {
                snapshot, position, ..
            } => {
                let node = self.node(id);
                let part = std::mem::take(&mut node.received);
                node.disk
                    .download
                    .truncate(usize::try_from(position).expect("a small number"));
                node.disk.download.extend(part);
                let position = node.disk.download.len() as u64;
                self.tell(id, Input::SnapshotPartStored { snapshot, position });
            }
            Output::InstallSnapshot { snapshot } => {
                self.node(id).compared = 0;
                let disk = &mut self.node(id).disk;
                disk.log = std::mem::take(&mut disk.download);
                disk.start = disk.log.len();
                disk.synced = disk.log.len();
                disk.snapshot = Some(snapshot);
                assert_eq!(offset(disk.log.len()), snapshot.end_offset);
                self.tell(
                    id,
                    Input::SnapshotInstalled {
                        snapshot,
                        voters: None,
                    },
                );
            }
            Output::HighWatermark(mark) => self.check_committed(id, mark),
            Output::Send {
                id: request_id,
                to,
                request,
            } => self.send(id, to, request_id, request),
            Output::Respond { token, response } => self.respond(id, token, response),
            Output::Fault(fault) => panic!("node {id}: {fault:?}"),
            Output::BecameFollower { .. }
            | Output::BecameUnattached { .. }
            | Output::Resigned { .. } => {}
        }
    }

    fn append_fetched(&mut self, id: i32, fetch: RequestId, at: Offset, max_epoch: LeaderEpoch) {
        let records = std::mem::take(&mut self.node(id).received);
        let log = &mut self.node(id).disk.log;
        assert_eq!(offset(log.len()), at);
        let mut appended = Vec::new();
        for record in records {
            if record.0 > max_epoch.0 {
                break;
            }
            log.push(record);
            appended.push((offset(log.len()), LeaderEpoch(record.0)));
        }
        if appended.is_empty() {
            self.tell(id, Input::AppendRefused { id: fetch });
        }
        for (end, epoch) in appended {
            self.tell(id, Input::Appended { end, epoch });
        }
    }

    /// Mostly quick, in troubled times now and then longer than any timeout.
    fn disk_delay(&mut self) -> u64 {
        if self.trouble.crashes && self.chance(1) {
            3000
        } else {
            self.random.below(20)
        }
    }

    /// Delivers a message once, twice or never. The second copy may outlive several lives of both nodes.
    fn transmit(&mut self, from: i32, to: i32, message: Event) {
        if self.cut.contains(&(from, to)) || self.chance(self.trouble.loss) {
            return;
        }
        if self.trouble.crashes && self.chance(5) {
            let delay = self.random.below(10_000);
            self.after(delay, message.clone());
        }
        let delay = self.random.below(self.trouble.delay_ms);
        self.after(delay, message);
    }

    fn send(&mut self, from: i32, to: Destination, id: RequestId, request: Request) {
        let to = match to {
            Destination::Node(node) => node.0,
            Destination::Bootstrap => {
                let node = self.node(from);
                node.bootstrap += 1;
                let next = node.bootstrap % self.voters.len();
                self.voters[next].id.0
            }
        };
        let answers = &self.view(from).harmful_answers;
        if let Some(&(_, response)) = answers.iter().find(|it| it.0 == id) {
            let (to, records) = (from, Vec::new());
            self.after(
                0,
                Event::Answer {
                    to,
                    id,
                    response,
                    records,
                },
            );
        }
        self.transmit(
            from,
            to,
            Event::Ask {
                to,
                from,
                id,
                request,
            },
        );
    }

    fn respond(&mut self, from: i32, token: RequestToken, response: Response) {
        let node = self.node(from);
        let Some(place) = node.asked.iter().position(|it| it.0 == token) else {
            panic!("node {from} answered twice, or a request of an earlier life");
        };
        let (_, to, id) = node.asked.swap_remove(place);
        let (response, records) = node.disk.fill(response);
        if matches!(response, Response::Fetch(it) if it.diverging.is_some() || it.snapshot.is_some())
        {
            self.node(to).harmful_answers.push((id, response));
        }
        self.transmit(
            from,
            to,
            Event::Answer {
                to,
                id,
                response,
                records,
            },
        );
    }

    fn check_vote(&mut self, id: i32) {
        let state = self.view(id).disk.election;
        if let Some(voted) = state.voted {
            let first = *self.votes.entry((id, state.epoch.0)).or_insert(voted);
            assert_eq!(first, voted, "node {id} voted twice in {}", state.epoch);
        }
    }

    fn check_leader(&mut self, id: i32, epoch: LeaderEpoch) {
        let first = *self.leaders.entry(epoch.0).or_insert(id);
        assert_eq!(first, id, "two leaders of epoch {epoch}");
        let disk = &self.view(id).disk;
        assert_eq!(
            disk.election.leader,
            Some(BrokerId(id)),
            "leads before it is on the disk"
        );
        // A slow disk may make it hear of its election when later leaders have committed more.
        let before = self.committed_by.range(..epoch.0).next_back();
        let count = before.map_or(0, |(_, count)| *count);
        assert!(
            disk.log.starts_with(&self.committed[..count]),
            "leader {id} of epoch {epoch} lacks committed records"
        );
    }

    fn check_committed(&mut self, id: i32, mark: Offset) {
        let (end, known) = (index(mark), self.committed.len());
        let from = std::mem::replace(&mut self.node(id).compared, end);
        let log = &self.view(id).disk.log;
        assert!(end <= log.len(), "node {id}: {mark} is beyond the log");
        let common = from.min(end)..known.min(end);
        assert_eq!(log[common.clone()], self.committed[common], "node {id}");
        if end > known {
            let added = log[known..end].to_vec();
            let holders = self.voters.iter().filter(|voter| {
                let disk = &self.view(voter.id.0).disk;
                disk.synced >= end && disk.log[known..end] == added
            });
            let holders = holders.count();
            assert!(
                holders > self.voters.len() / 2,
                "node {id}: {mark} is committed on {holders} voters"
            );
            // Only a record of the leader's own epoch moves the high watermark.
            let epoch = log[end - 1].0;
            self.committed_by.insert(epoch, end);
            self.committed.extend(added);
        }
    }
}

impl Node {
    fn new(id: i32) -> Self {
        Self {
            key: ReplicaKey::without_directory(BrokerId(id)),
            raft: None,
            life: 0,
            disk: Disk::default(),
            asked: Vec::new(),
            received: Vec::new(),
            harmful_answers: Vec::new(),
            deadline: None,
            compared: 0,
            bootstrap: 0,
        }
    }
}

fn offset(index: usize) -> Offset {
    Offset(i64::try_from(index).expect("a small log"))
}

fn index(offset: Offset) -> usize {
    usize::try_from(offset.0).expect("no negative offset")
}
