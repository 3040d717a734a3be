//! [`Job`]: writes the backups of one cluster.
//!
//! Responsible for the order of a round: the previous state, the cluster's parts, the chunks, the new state, the pruning. Not
//! responsible for the time between rounds, nor for the choice of the broker. Two jobs may run at once: each continues from
//! the newest state in the bucket, no object is overwritten with other contents, and recent objects are not pruned.

mod chunks;
mod parts;
mod prune;

use std::{collections::BTreeMap, time::Duration};

use ottla_client::{Admin, Connector, ConsumerConfig, relay::BatchFetcher};
use ottla_objects::Bucket;
use ottla_types::{TopicId, WallMs};

use self::prune::Pruner;
use crate::{
    BackupId, Context, Error,
    archive::Archive,
    state::{Partition, State, Topic},
    utc,
};

/// The clocks of two brokers may differ by this much without a report.
const MAX_CLOCK_LAG_MS: i64 = 10_000;

/// A topic to back up, from the broker's metadata. A client's listing would leave out topics for which it lacks a right.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ListedTopic {
    /// Its name.
    pub name: String,
    /// Its id.
    pub id: TopicId,
    /// The number of its partitions.
    pub partitions: usize,
    /// The number of replicas of each partition.
    pub replication_factor: i16,
    /// Whether its batches are copied even if it is not compacted.
    pub is_always_copied: bool,
}

impl ListedTopic {
    /// Creates a topic whose batches are copied only if it is compacted.
    #[must_use]
    pub const fn new(
        name: String,
        id: TopicId,
        partitions: usize,
        replication_factor: i16,
    ) -> Self {
        Self {
            name,
            id,
            partitions,
            replication_factor,
            is_always_copied: false,
        }
    }
}

/// The result of a round that has written a state.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Outcome {
    /// The time at which the oldest part of the state was read, and never later than the clock; `None` if a part has never
    /// been read, or its age is unknown.
    pub complete_at: Option<WallMs>,
    /// The parts that could not be read, and the failures of the pruning.
    pub problems: Vec<Error>,
    /// The topics whose records are neither uploaded nor copied.
    pub unprotected: Vec<String>,
}

/// The writer of a cluster's backups.
#[derive(Debug)]
pub struct Job {
    archive: Archive,
    previous: State,
    /// The time of the newest state that this job has written or listed.
    newest_seen: Option<i64>,
    /// That of the last [`Outcome`].
    complete_at: Option<i64>,
    pruner: Pruner,
}

/// The means of one round.
struct Round<'a> {
    archive: &'a Archive,
    admin: &'a Admin,
    fetcher: BatchFetcher,
    clock: &'a dyn Fn() -> WallMs,
    /// The time of the new state.
    time: i64,
}

impl Round<'_> {
    /// The clock, but never before the time of the state.
    fn now(&self) -> i64 {
        self.wall().max(self.time)
    }

    fn wall(&self) -> i64 {
        (self.clock)().0
    }

    fn is_clock_behind(&self) -> bool {
        self.time.saturating_sub(self.wall()) > MAX_CLOCK_LAG_MS
    }
}

impl Job {
    /// Creates a job. The bucket is not contacted yet.
    #[must_use]
    pub fn new(bucket: Bucket, id: BackupId) -> Self {
        Self {
            archive: Archive { bucket, id },
            previous: State::default(),
            newest_seen: None,
            complete_at: None,
            pruner: Pruner::default(),
        }
    }

    /// The name under which the job writes.
    #[must_use]
    pub const fn id(&self) -> &BackupId {
        &self.archive.id
    }

    /// Whether another job has written a state since this one last looked or wrote.
    ///
    /// # Errors
    /// When the states cannot be listed.
    pub async fn has_other_writer(&mut self) -> Result<bool, Error> {
        let times = self.archive.state_times().await;
        let newest = times.context("list the backups")?.pop();
        Ok(std::mem::replace(&mut self.newest_seen, newest) < newest)
    }

    /// Writes one backup. Increments and new full sets each get about `budget`; what is left continues in the next round.
    ///
    /// # Errors
    /// When the previous state cannot be fetched, or the new one cannot be written.
    pub async fn round(
        &mut self,
        admin: &Admin,
        topics: &[ListedTopic],
        budget: Duration,
        clock: &dyn Fn() -> WallMs,
    ) -> Result<Outcome, Error> {
        let (listed_at, mut problems) = (clock().0, Vec::new());
        let times = self.archive.state_times().await;
        let mut times = times.context("list the backups")?;
        if let Some(state) = self
            .pruner
            .resume(&self.archive, &times, &mut problems)
            .await?
        {
            self.previous = state;
        }
        let round = Round {
            archive: &self.archive,
            admin,
            fetcher: fetcher(admin.cluster().connector()),
            clock,
            time: listed_at.max(times.last().map_or(0, |it| it.saturating_add(1))),
        };
        if round.is_clock_behind() {
            problems.push(Error(format!(
                "The newest backup is dated {}, later than this broker's clock. Until a clock is corrected or that time has \
                 come, backups get wrong times, and none are pruned.",
                utc(times.last().copied().unwrap_or_default())
            )));
        }
        let mut state = carry_over(&self.previous, topics, round.time);
        // The groups come before the log ends, so that no offset lies beyond its partition.
        round.read_access(&mut state, &mut problems).await;
        round.read_groups(&mut state, &mut problems).await;
        round.read_settings(&mut state, topics, &mut problems).await;
        round.read_bounds(&mut state, &mut problems).await;
        let lost = &self.pruner.lost;
        problems.extend(round.copy_batches(&mut state, lost, budget).await);
        self.pruner.commit(&self.archive, &state).await?;
        times.push(state.time);
        self.newest_seen = Some(state.time);
        problems.extend(self.pruner.run(&self.archive, &state, &times).await);
        let now = round.wall();
        self.complete_at = match state.complete_at() {
            // This round has read all parts.
            Some(time) if time >= state.time => Some(listed_at),
            // A part is from an earlier round, whose time was wrong.
            Some(time) if time > now => self.complete_at.filter(|it| *it <= now),
            time => time,
        };
        let unprotected = state.topics.iter().filter(|it| it.is_unprotected());
        let outcome = Outcome {
            complete_at: self.complete_at.map(WallMs),
            problems,
            unprotected: unprotected.map(|it| it.name.clone()).collect(),
        };
        self.previous = state;
        Ok(outcome)
    }
}

fn fetcher(connector: &Connector) -> BatchFetcher {
    let config = ConsumerConfig {
        fetch_max_wait: Duration::ZERO,
        max_partition_fetch_bytes: chunks::FETCH_BYTES,
        ..ConsumerConfig::default()
    };
    BatchFetcher::new(connector.clone(), config)
}

/// The previous state with the current topics. Each part stays until a read replaces it (B2).
fn carry_over(previous: &State, topics: &[ListedTopic], time: i64) -> State {
    let mut state = previous.clone();
    let mut known = BTreeMap::from_iter(state.topics.drain(..).map(|it| (it.id, it)));
    state.time = time;
    for listed in topics {
        let mut topic = known.remove(&listed.id).unwrap_or_else(|| Topic {
            name: listed.name.clone(),
            id: listed.id,
            replication_factor: 0,
            is_copied: listed.is_always_copied,
            is_registry: false,
            settings: None,
            partitions: Vec::new(),
        });
        topic.replication_factor = listed.replication_factor;
        let new = Partition {
            seen_at: time,
            ..Partition::default()
        };
        // A broker whose metadata lags must not drop partitions.
        let count = listed.partitions.max(topic.partitions.len());
        topic.partitions.resize(count, new);
        state.topics.push(topic);
    }
    state
}

#[cfg(test)]
mod tests {
    use ottla_client::ClientConfig;

    use super::*;
    use crate::testing::{self, full_state};

    /// A client of a port at which nothing listens.
    fn unreachable_cluster() -> Admin {
        let socket = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let mut config = ClientConfig::new(&socket.local_addr().unwrap().to_string()).unwrap();
        config.api_timeout = Duration::from_millis(1);
        Admin::new(config)
    }

    #[tokio::test]
    async fn parts_that_cannot_be_read_stay_with_their_time() {
        let (_directory, archive) = testing::archive("c", 1);
        let before = full_state();
        archive.put_state(&before).await.unwrap();
        let damaged = archive.id.state_key(before.time + 1);
        archive.bucket.put(&damaged, "x".into()).await.unwrap();
        let topic = &before.topics[0];
        let topics = [ListedTopic::new(topic.name.clone(), topic.id, 1, 3)];

        let mut job = Job::new(archive.bucket.clone(), archive.id.clone());
        let (admin, clock) = (unreachable_cluster(), || WallMs(5000));
        let outcome = job.round(&admin, &topics, Duration::ZERO, &clock).await;
        let outcome = outcome.unwrap();
        assert_eq!(outcome.complete_at.map(|it| it.0), before.complete_at());
        let problems = ottla_types::text::joined(&outcome.problems);
        for part in ["the backup of", "ACLs", "quotas", "groups", "settings"] {
            assert!(problems.contains(part), "{part}: {problems}");
        }
        let after = archive.state(5000).await.unwrap();
        assert_eq!(
            after,
            State {
                time: 5000,
                ..before
            }
        );

        assert_eq!(job.has_other_writer().await, Ok(false));
        let others = State {
            time: 6000,
            ..after
        };
        archive.put_state(&others).await.unwrap();
        assert_eq!(job.has_other_writer().await, Ok(true));
        assert_eq!(job.has_other_writer().await, Ok(false));
    }

    #[tokio::test]
    async fn a_state_from_the_future_and_a_topic_without_uploads_are_reported() {
        let (_directory, archive) = testing::archive("c", 1);
        let mut before = full_state();
        let topic = &mut before.topics[0];
        let own = [
            ("remote.storage.enable", "true"),
            ("remote.log.copy.disable", "true"),
        ];
        topic.settings.as_mut().unwrap().value.own = testing::map(&own);
        topic.is_copied = false;
        let topics = [ListedTopic::new(topic.name.clone(), topic.id, 1, 3)];
        before.time = 50_000;
        archive.put_state(&before).await.unwrap();

        let mut job = Job::new(archive.bucket.clone(), archive.id.clone());
        let (admin, clock) = (unreachable_cluster(), || WallMs(500));
        let outcome = job.round(&admin, &topics, Duration::ZERO, &clock).await;
        let outcome = outcome.unwrap();
        assert!(
            outcome.problems[0]
                .0
                .contains("later than this broker's clock")
        );
        assert_eq!(outcome.complete_at, None);
        assert_eq!(outcome.unprotected, ["prices"]);
    }
}
