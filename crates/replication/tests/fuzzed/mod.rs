//! The body of this crate's fuzz target.

use std::time::Duration;

use ottla_replication::{
    EpochEnd, FetchPosition, Follower, FollowerFetch, FollowerStart, IsrProposal, Leader,
    LeaderStart, LeaderUpdate, Settings,
};
use ottla_types::{BrokerEpoch, BrokerId, ErrorCode, LeaderEpoch, Mono, Offset, RequestToken};

/// Three replicas of a partition and a controller: whatever happens in whatever order, what could be read once is in
/// the log of every later leader, and in peace all replicas become equal.
///
/// Each step takes two bytes: what happens, and to whom or how much.
pub(crate) fn replication(data: &[u8]) {
    let mut world = World::new();
    for &[action, argument] in data.as_chunks().0 {
        world.step(action, argument);
        world.check();
    }
    world.settle();
}

/// The epoch it was written in, and a number that no other has.
type Record = (LeaderEpoch, u32);

enum Role {
    Leader(Leader),
    Follower(Follower),
}

struct Replica {
    id: BrokerId,
    registration: BrokerEpoch,
    log: Vec<Record>,
    /// How many records survive a power cut.
    synced: usize,
    role: Role,
    /// The proposal that the controller has not answered yet.
    proposal: Option<IsrProposal>,
}

struct World {
    now: Mono,
    written: u32,
    replicas: Vec<Replica>,
    leader: BrokerId,
    /// The partition's record of the metadata log.
    decided: LeaderUpdate,
    /// The records that consumers could read so far.
    shown: Vec<Record>,
}

impl World {
    fn new() -> Self {
        let ids: Vec<BrokerId> = (1..=3).map(BrokerId).collect();
        let decided = LeaderUpdate {
            leader_epoch: LeaderEpoch(0),
            partition_epoch: 0,
            replicas: ids.clone(),
            isr: ids.clone(),
        };
        let mut world = Self {
            now: Mono(0),
            written: 0,
            replicas: ids.into_iter().map(Replica::new).collect(),
            leader: BrokerId(1),
            decided,
            shown: Vec::new(),
        };
        (0..3).for_each(|place| world.tell(place));
        world
    }

    fn step(&mut self, what: u8, how: u8) {
        let (place, much) = (usize::from(how % 3), usize::from(how / 3 % 8));
        match what % 9 {
            0 => self.append(place, 1 + much),
            1 => self.replicas[place].sync(),
            2 | 3 => self.fetch(place, 1 + much),
            4 => {
                if let Role::Leader(leader) = &mut self.replicas[place].role
                    && let Some(proposal) = leader.propose_isr(self.now)
                {
                    self.replicas[place].proposal = Some(proposal);
                }
            }
            5 => self.decide(place, much % 2 == 0),
            6 if much < 2 => self.cut_power(place),
            6 => self.elect(place),
            7 => self.tell(place),
            _ => {
                self.now = self.now + Duration::from_millis(250 * u64::from(how));
                for replica in &mut self.replicas {
                    if let Role::Leader(leader) = &mut replica.role {
                        leader.time_passed(self.now);
                    }
                }
            }
        }
    }

    /// A producer with acks=all.
    fn append(&mut self, place: usize, count: usize) {
        let replica = &mut self.replicas[place];
        if let Role::Leader(leader) = &mut replica.role {
            for _ in 0..count {
                self.written += 1;
                replica.log.push((leader.leader_epoch(), self.written));
            }
            let end = end_of(&replica.log);
            leader.appended(end, true);
            leader.wait(RequestToken(u64::from(self.written)), end);
        }
    }

    fn fetch(&mut self, place: usize, count: usize) {
        let Role::Follower(follower) = &self.replicas[place].role else {
            return;
        };
        let Some(asked) = follower.next_fetch() else {
            return;
        };
        let (id, registration) = (self.replicas[place].id, self.replicas[place].registration);
        let leading = self.replicas.iter_mut().find(|it| it.id == asked.leader);
        let answer = leading.map(|it| it.answer(self.now, (id, registration), &asked, count));
        let replica = &mut self.replicas[place];
        let Role::Follower(follower) = &mut replica.role else {
            return;
        };
        match answer {
            None => {}
            Some(Err(code)) => drop(follower.refused(code)),
            Some(Ok(Answer::Diverging(theirs))) => {
                let local = epoch_end(&replica.log, theirs.epoch);
                let end = follower.diverged(theirs, Some(local));
                replica.log.truncate(index(end));
                replica.synced = replica.synced.min(index(end));
                follower.truncated(end, last_epoch(&replica.log));
            }
            Some(Ok(Answer::Records(records, high_watermark))) => {
                if !records.is_empty() {
                    replica.log.extend(records);
                    follower.appended(end_of(&replica.log), last_epoch(&replica.log));
                }
                follower.leader_reported(high_watermark, Offset(0));
            }
        }
    }

    /// The controller answers a proposal; an answer that is lost comes by the metadata log.
    fn decide(&mut self, place: usize, arrives: bool) {
        let Some(proposal) = self.replicas[place].proposal.take() else {
            return;
        };
        let is_registered = |(id, epoch): &(BrokerId, BrokerEpoch)| {
            let replica = self.replicas.iter().find(|it| it.id == *id);
            replica.is_some_and(|it| it.registration == *epoch)
        };
        let is_current = proposal.leader_epoch == self.decided.leader_epoch
            && proposal.partition_epoch == self.decided.partition_epoch;
        let is_accepted = is_current && proposal.isr.iter().all(is_registered);
        if is_accepted {
            self.decided.isr = proposal.isr.iter().map(|(id, _)| *id).collect();
            self.decided.partition_epoch += 1;
        }
        let Role::Leader(leader) = &mut self.replicas[place].role else {
            return;
        };
        if !is_accepted {
            leader.isr_refused(proposal.partition_epoch, ErrorCode::INELIGIBLE_REPLICA);
        } else if arrives {
            leader.isr_changed(&self.decided.isr, self.decided.partition_epoch);
        }
    }

    /// A replica loses what was not synced, and comes back with a new registration.
    fn cut_power(&mut self, place: usize) {
        let replica = &mut self.replicas[place];
        let id = replica.id;
        replica.log.truncate(replica.synced);
        replica.registration.0 += 1;
        replica.proposal = None;
        replica.role = follower(BrokerId::NONE, LeaderEpoch::NONE, &replica.log, Offset(0));
        if self.decided.isr.len() > 1 {
            self.decided.isr.retain(|member| *member != id);
        }
        self.decided.partition_epoch += 1;
        if self.leader == id {
            self.leader = self.decided.isr[0];
            self.decided.leader_epoch.0 += 1;
        }
    }

    fn elect(&mut self, place: usize) {
        let id = self.replicas[place].id;
        if self.leader != id && self.decided.isr.contains(&id) {
            self.leader = id;
            self.decided.leader_epoch.0 += 1;
            self.decided.partition_epoch += 1;
        }
    }

    /// A replica hears what was decided.
    fn tell(&mut self, place: usize) {
        let registrations: Vec<_> = self
            .replicas
            .iter()
            .map(|it| (it.id, it.registration))
            .collect();
        let replica = &mut self.replicas[place];
        let epoch = self.decided.leader_epoch;
        match &mut replica.role {
            Role::Leader(leader) if replica.id == self.leader => {
                leader.update(self.now, &self.decided);
            }
            Role::Follower(follower) if replica.id != self.leader => {
                follower.leader_changed(self.leader, epoch);
            }
            Role::Leader(leader) => {
                let reached = leader.high_watermark();
                replica.role = follower(self.leader, epoch, &replica.log, reached);
                replica.proposal = None;
            }
            Role::Follower(follower) => {
                replica.role = Role::Leader(Leader::new(LeaderStart {
                    now: self.now,
                    local: replica.id,
                    leader_epoch: epoch,
                    partition_epoch: self.decided.partition_epoch,
                    replicas: self.decided.replicas.clone(),
                    isr: self.decided.isr.clone(),
                    log_end: end_of(&replica.log),
                    synced_end: offset(replica.synced),
                    high_watermark: follower.high_watermark(),
                    settings: Settings::default(),
                }));
            }
        }
        if let Role::Leader(leader) = &mut replica.role {
            for (id, registration) in registrations {
                leader.eligibility_changed(id, Some(registration));
            }
        }
    }

    fn check(&mut self) {
        for replica in &mut self.replicas {
            let Role::Leader(leader) = &mut replica.role else {
                continue;
            };
            leader.check_invariants();
            let reached = leader.high_watermark();
            let kept = leader
                .completed()
                .into_iter()
                .filter(|(_, end)| end.is_ok());
            for (token, _) in kept {
                let mut readable = replica.log[..index(reached)].iter();
                let is_there = readable.any(|(_, number)| u64::from(*number) == token.0);
                assert!(is_there, "{token:?} was acknowledged and cannot be read");
            }
            let readable = &replica.log[..index(reached)];
            let common = readable.len().min(self.shown.len());
            assert_eq!(
                readable[..common],
                self.shown[..common],
                "read otherwise before"
            );
            let is_current = leader.leader_epoch() == self.decided.leader_epoch;
            if is_current {
                assert!(
                    replica.log.starts_with(&self.shown),
                    "{} lost records",
                    replica.id
                );
            }
            self.shown.extend(&readable[common..]);
        }
    }

    fn settle(&mut self) {
        for _ in 0..2 * self.written + 20 {
            for place in 0..3 {
                self.tell(place);
                self.replicas[place].sync();
                self.fetch(place, usize::MAX);
                self.check();
            }
        }
        let leading = self.replicas.iter().find(|it| it.id == self.leader);
        let log = leading.map(|it| it.log.clone()).unwrap_or_default();
        assert!(
            self.replicas.iter().all(|it| it.log == log),
            "the replicas differ"
        );
        assert_eq!(self.shown, log, "not all can be read");
    }
}

enum Answer {
    Diverging(EpochEnd),
    Records(Vec<Record>, Offset),
}

impl Replica {
    fn new(id: BrokerId) -> Self {
        Self {
            id,
            registration: BrokerEpoch(0),
            log: Vec::new(),
            synced: 0,
            role: follower(BrokerId::NONE, LeaderEpoch::NONE, &[], Offset(0)),
            proposal: None,
        }
    }

    fn sync(&mut self) {
        self.synced = self.log.len();
        let end = end_of(&self.log);
        match &mut self.role {
            Role::Leader(leader) => drop(leader.synced(end)),
            Role::Follower(follower) => follower.synced(end),
        }
    }

    /// The leader's answer to the fetch of a follower.
    fn answer(
        &mut self,
        now: Mono,
        (broker, broker_epoch): (BrokerId, BrokerEpoch),
        asked: &FetchPosition,
        count: usize,
    ) -> Result<Answer, ErrorCode> {
        let Role::Leader(leader) = &mut self.role else {
            return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        };
        if asked.leader_epoch < leader.leader_epoch() {
            return Err(ErrorCode::FENCED_LEADER_EPOCH);
        }
        if asked.leader_epoch > leader.leader_epoch() {
            return Err(ErrorCode::UNKNOWN_LEADER_EPOCH);
        }
        if asked.last_fetched_epoch != LeaderEpoch::NONE {
            let end = epoch_end(&self.log, asked.last_fetched_epoch);
            if end.epoch < asked.last_fetched_epoch || end.end < asked.offset {
                return Ok(Answer::Diverging(end));
            }
        }
        let fetch = FollowerFetch {
            broker,
            broker_epoch,
            offset: asked.offset,
            log_start: asked.log_start,
        };
        leader.follower_fetched(now, fetch)?;
        let records = self.log.iter().skip(index(asked.offset)).take(count);
        Ok(Answer::Records(
            records.copied().collect(),
            leader.high_watermark(),
        ))
    }
}

fn follower(leader: BrokerId, leader_epoch: LeaderEpoch, log: &[Record], reached: Offset) -> Role {
    Role::Follower(Follower::new(FollowerStart {
        leader,
        leader_epoch,
        log_start: Offset(0),
        log_end: end_of(log),
        synced_end: Offset(0),
        last_epoch: last_epoch(log),
        high_watermark: reached,
        sync_before_fetch: true,
    }))
}

/// The largest epoch of a log up to this one, and where it ends; the start of the log if all are newer.
fn epoch_end(log: &[Record], epoch: LeaderEpoch) -> EpochEnd {
    let end = log.partition_point(|(it, _)| *it <= epoch);
    let last = end.checked_sub(1).map(|last| log[last].0);
    EpochEnd {
        epoch: last.unwrap_or(epoch),
        end: offset(end),
    }
}

fn last_epoch(log: &[Record]) -> LeaderEpoch {
    log.last().map_or(LeaderEpoch::NONE, |(epoch, _)| *epoch)
}

fn end_of(log: &[Record]) -> Offset {
    offset(log.len())
}

fn offset(length: usize) -> Offset {
    Offset(i64::try_from(length).expect("a small log"))
}

fn index(offset: Offset) -> usize {
    usize::try_from(offset.0).expect("not before the start")
}
