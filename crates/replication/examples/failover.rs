//! Two replicas of a partition: an `acks=all` write, the loss of the leader, and an in-sync set that shrinks and grows.
//!
//! [`Leader`] and [`Follower`] see only offsets and epochs. This program plays the disks, the network and the
//! controller. It shows that an acknowledged record survives, and that the former leader drops a record that only it has.
//!
//! ```sh
//! cargo run -p ottla-replication --example failover
//! ```
#![allow(clippy::print_stdout, reason = "an example")]

use std::{error::Error, time::Duration};

use ottla_replication::{
    BrokerEpoch, BrokerId, EpochEnd, ErrorCode, Follower, FollowerFetch, FollowerStart, Leader,
    LeaderEpoch, LeaderStart, LeaderUpdate, Mono, Offset, RequestToken,
};

type Result<T> = std::result::Result<T, Box<dyn Error>>;

const REPLICAS: [BrokerId; 2] = [BrokerId(1), BrokerId(2)];
/// The epoch of both brokers' registrations at the controller.
const BROKER_EPOCH: BrokerEpoch = BrokerEpoch(1);

fn main() -> Result<()> {
    let [mut one, mut two] = REPLICAS.map(Replica::new);
    let mut now = Mono(0);
    let mut leader = one.lead(now, LeaderEpoch(0), &REPLICAS, Offset(0))?;
    let mut follower = two.follow(&leader, Offset(0))?;

    println!(
        "Broker 1 leads. It acknowledges a write once the next fetch shows that broker 2 has it."
    );
    one.produce(&mut leader, RequestToken(1), "tea")?;
    two.fetch(now, &mut follower, &one, &mut leader)?;
    assert!(leader.completed().is_empty());
    two.fetch(now, &mut follower, &one, &mut leader)?;
    assert_eq!(leader.completed(), [(RequestToken(1), Ok(()))]);

    println!("Broker 1 is cut off during a write. The controller elects broker 2.");
    one.produce(&mut leader, RequestToken(2), "lost")?;
    let mut former = leader;
    let mut leader = two.lead(now, LeaderEpoch(1), &[two.id], follower.high_watermark())?;
    two.produce(&mut leader, RequestToken(3), "coffee")?;
    // `min.insync.replicas` is 1, so the leader alone is enough.
    assert_eq!(leader.completed(), [(RequestToken(3), Ok(()))]);

    println!("Broker 1 learns of the election, fails the waiting write, and follows.");
    former.resign();
    let refusal = Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
    assert_eq!(former.completed(), [(RequestToken(2), refusal)]);
    let mut follower = one.follow(&leader, former.high_watermark())?;
    // One fetch finds the divergence, one copies the record, and one reports the new log end.
    for _ in 0..3 {
        one.fetch(now, &mut follower, &two, &mut leader)?;
    }
    assert_eq!(
        one.log,
        [(LeaderEpoch(0), "tea"), (LeaderEpoch(1), "coffee")]
    );

    println!("Broker 2 proposes that broker 1 is in sync again, and the controller accepts.");
    maintain_isr(now, &mut leader);
    assert!(leader.isr().eq(REPLICAS));

    println!(
        "Broker 1 stops fetching. A write waits until it has left the in-sync set, after 30 s."
    );
    two.produce(&mut leader, RequestToken(4), "cocoa")?;
    while leader.isr().count() == 2 {
        assert!(leader.completed().is_empty());
        now = now + Duration::from_secs(15);
        maintain_isr(now, &mut leader);
    }
    assert_eq!(leader.completed(), [(RequestToken(4), Ok(()))]);

    println!("Broker 1 catches up, and joins again.");
    for _ in 0..2 {
        one.fetch(now, &mut follower, &two, &mut leader)?;
        maintain_isr(now, &mut leader);
    }
    assert!(leader.isr().eq(REPLICAS));
    assert_eq!(one.log, two.log);
    Ok(())
}

/// Plays a controller that accepts the leader's proposal, if there is one. A real leader asks for a proposal after each fetch,
/// and every half of `lag_time_max`.
fn maintain_isr(now: Mono, leader: &mut Leader) {
    leader.time_passed(now);
    let Some(proposal) = leader.propose_isr(now) else {
        return;
    };
    // The controller commits a new partition record. A member leaves the set only when the leader gets that record.
    let record = LeaderUpdate {
        leader_epoch: proposal.leader_epoch,
        partition_epoch: proposal.partition_epoch + 1,
        replicas: REPLICAS.to_vec(),
        isr: proposal.isr.iter().map(|(id, _)| *id).collect(),
    };
    println!("  the in-sync set becomes {:?}", record.isr);
    leader.update(now, &record);
}

/// A broker's copy of the partition. Its log is in memory, so each append counts as synced at once.
struct Replica {
    id: BrokerId,
    log: Vec<(LeaderEpoch, &'static str)>,
}

impl Replica {
    fn new(id: BrokerId) -> Self {
        Self {
            id,
            log: Vec::new(),
        }
    }

    fn lead(
        &self,
        now: Mono,
        epoch: LeaderEpoch,
        isr: &[BrokerId],
        high_watermark: Offset,
    ) -> Result<Leader> {
        Ok(Leader::try_new(LeaderStart {
            now,
            local: self.id,
            leader_epoch: epoch,
            // A controller raises it with each change of the partition. Up to here, those are only elections.
            partition_epoch: epoch.0,
            replicas: REPLICAS.to_vec(),
            isr: isr.to_vec(),
            log_end: self.end()?,
            synced_end: self.end()?,
            high_watermark,
            ..LeaderStart::default()
        })?)
    }

    fn follow(&self, leader: &Leader, high_watermark: Offset) -> Result<Follower> {
        Ok(Follower::try_new(FollowerStart {
            leader: leader.local(),
            leader_epoch: leader.leader_epoch(),
            log_start: Offset(0),
            log_end: self.end()?,
            synced_end: self.end()?,
            last_epoch: self.last_epoch(),
            high_watermark,
            sync_before_fetch: true,
        })?)
    }

    /// Appends a record with `acks=all`. The answer comes from [`Leader::completed`].
    fn produce(
        &mut self,
        leader: &mut Leader,
        token: RequestToken,
        value: &'static str,
    ) -> Result<()> {
        leader.check_enough_replicas().map_err(ErrorCode::name)?;
        self.log.push((leader.leader_epoch(), value));
        let end = self.end()?;
        leader.appended(end, true);
        leader.wait(token, end);
        leader.synced(end);
        println!("  broker {} appends {value:?}", self.id);
        Ok(())
    }

    /// One Fetch request to `source`, and its response. A real leader first refuses a request of another leader epoch.
    fn fetch(
        &mut self,
        now: Mono,
        follower: &mut Follower,
        source: &Self,
        leader: &mut Leader,
    ) -> Result<()> {
        let position = follower.next_fetch().ok_or("not ready to fetch")?;
        let known = source.epoch_end(position.last_fetched_epoch)?;
        if known.epoch < position.last_fetched_epoch || known.end < position.offset {
            return self.truncate(follower, known);
        }
        let fetch = FollowerFetch {
            broker: self.id,
            broker_epoch: BROKER_EPOCH,
            offset: position.offset,
            log_start: position.log_start,
        };
        leader
            .follower_fetched(now, fetch)
            .map_err(ErrorCode::name)?;
        for &(epoch, value) in source.log.iter().skip(position.offset.0.try_into()?) {
            self.log.push((epoch, value));
            follower.appended(self.end()?, epoch);
            println!("  broker {} copies {value:?}", self.id);
        }
        follower.synced(self.end()?);
        follower.leader_reported(leader.high_watermark(), Offset(0));
        Ok(())
    }

    fn truncate(&mut self, follower: &mut Follower, diverging: EpochEnd) -> Result<()> {
        let end = follower.diverged(diverging, Some(self.epoch_end(diverging.epoch)?));
        self.log.truncate(end.0.try_into()?);
        follower.truncated(end, self.last_epoch());
        println!("  broker {} truncates its log to offset {end}", self.id);
        Ok(())
    }

    /// The largest epoch of the log up to `epoch`, and the offset at which it ends.
    fn epoch_end(&self, epoch: LeaderEpoch) -> Result<EpochEnd> {
        let end = self.log.partition_point(|record| record.0 <= epoch);
        Ok(EpochEnd {
            epoch: self.log[..end].last().map_or(epoch, |record| record.0),
            end: Offset(end.try_into()?),
        })
    }

    fn last_epoch(&self) -> LeaderEpoch {
        self.log.last().map_or(LeaderEpoch::NONE, |record| record.0)
    }

    fn end(&self) -> Result<Offset> {
        Ok(Offset(self.log.len().try_into()?))
    }
}

#[test]
fn the_example_passes_its_own_checks() -> Result<()> {
    main()
}
