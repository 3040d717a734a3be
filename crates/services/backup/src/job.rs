//! [`Job`]: writes the backups of one cluster.
//!
//! Responsible for the order of a round: the previous state, the cluster's parts, the new state, the pruning. Not
//! responsible for the time between rounds, nor for the choice of the broker. Two jobs may run at once: each continues from
//! the newest state in the bucket, no object is overwritten with other contents, and recent objects are not pruned.

mod chunks;
mod copies;
mod cut;
mod history;
mod log;
mod losses;
mod marks;
mod merge;
mod packer;
mod partition;
mod parts;
mod prune;
mod records;
mod round;
mod topics;

use std::{collections::BTreeMap, time::Duration};

use ottla_client::Admin;
use ottla_objects::Bucket;
use ottla_types::{Saturate, TopicId, WallMs};

use self::{cut::Key, merge::Merge, packer::Packer, prune::Pruner, round::Round};
use crate::{
    BackupId, Context, Error,
    archive::Archive,
    state::{Mark, MarkKind, State, Window},
    utc,
};

/// A topic to back up, from the broker's metadata. A client's listing would leave out topics for which it lacks a right.
#[derive(Clone, Debug)]
pub struct ListedTopic {
    /// The name of the topic.
    pub name: String,
    /// The id of the topic.
    pub id: TopicId,
    /// The number of its partitions.
    pub partitions: usize,
    /// The number of replicas of each partition.
    pub replication_factor: i16,
    /// Whether its batches are copied even if it is not compacted.
    pub is_always_copied: bool,
    /// Whether it was deleted and has come back, so that earlier backups may have it.
    pub is_undeleted: bool,
    /// Whether its undelete may be unfinished. Transactions that were open at its deletion may then lack their markers.
    pub is_being_undeleted: bool,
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
            is_undeleted: false,
            is_being_undeleted: false,
        }
    }
}

/// The result of a round that has written a state.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The time at which the oldest part of the state was read, and never later than the clock; `None` if a part has never
    /// been read, or its age is unknown.
    pub complete_at: Option<WallMs>,
    /// The parts that could not be read, and the failures of the pruning.
    pub problems: Vec<Error>,
    /// The topics whose records are neither uploaded nor copied.
    pub unprotected: Vec<String>,
    /// The marks of the backup.
    pub marks: Vec<OutcomeMark>,
    /// The number of chunks that are still to be rewritten after a change of the key pair, the encryption or the format.
    pub outdated_chunks: usize,
}

/// A reason why a new backup is not a complete and consistent copy of a healthy cluster.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct OutcomeMark {
    /// The name of its kind, as `ottla backup list` shows it.
    pub kind: &'static str,
    /// The topic or partition, if any, and what happened.
    pub text: String,
    /// If the cluster has lost data: the time of the last backup that has it.
    pub before_loss: Option<WallMs>,
}

#[derive(Debug, Default)]
struct Options {
    copies_all_topics: bool,
    /// Whether a topic that the caller has not listed is backed up too.
    covers_cluster: bool,
    registry_topic: Option<String>,
}

/// The writer of a cluster's backups.
#[derive(Debug)]
pub struct Job {
    archive: Archive,
    previous: State,
    /// The time of the newest state that this job has written or listed.
    newest_seen: Option<i64>,
    /// The last value of [`Outcome::complete_at`].
    complete_at: Option<i64>,
    pruner: Pruner,
    options: Options,
    interval: Duration,
    /// The value of [`Round::next_checks`] after the last round that wrote a state.
    next_checks: BTreeMap<Key, usize>,
}

impl Job {
    /// Creates a job. The bucket is not contacted yet.
    #[must_use]
    pub fn new(bucket: Bucket, id: BackupId) -> Self {
        Self {
            archive: Archive::new(bucket, id),
            previous: State::default(),
            newest_seen: None,
            complete_at: None,
            pruner: Pruner::default(),
            options: Options::default(),
            interval: Duration::from_secs(30),
            next_checks: BTreeMap::new(),
        }
    }

    /// Sets how long backups are kept. The default is 48 hours.
    pub const fn set_retention(&mut self, retention: Duration) {
        self.pruner.retention = retention;
    }

    /// Sets the time between two rounds that the backups record. The caller starts the rounds. The default is 30 seconds.
    pub const fn set_interval(&mut self, interval: Duration) {
        self.interval = interval;
    }

    /// Sets whether the records of topics that are neither uploaded nor compacted are copied too. By default they are not.
    pub const fn set_all_topics(&mut self, copies_all_topics: bool) {
        self.options.copies_all_topics = copies_all_topics;
    }

    /// Makes each round add the topics that the caller's list lacks, and names the topic of the schema registry.
    pub fn cover_cluster(&mut self, registry_topic: &str) {
        self.options.covers_cluster = true;
        self.options.registry_topic = Some(registry_topic.to_owned());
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
        let index = self.archive.index_from(self.newest_seen.unwrap_or(0)).await;
        let mut states = index.context_at(&self.archive, "list the backups")?.states;
        let newest = states.pop_last().map(|it| it.0);
        Ok(std::mem::replace(&mut self.newest_seen, newest) < newest)
    }

    /// Writes one backup of `topics`, and of the topics that are created meanwhile. Copies, rewrites and merges each
    /// get about `budget`; what is left continues in the next round.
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
        let times = self.resume(topics, &mut problems).await?;
        let time = listed_at.max(times.last().map_or(0, |it| it.saturating_add(1)));
        let window = Window {
            level: 0,
            first_round: self.previous.round.saturating_add(1),
        };
        let packer = Packer::new(&self.archive, time, window).context("begin the backup")?;
        let connector = admin.cluster().connector();
        let mut round = Round {
            archive: &self.archive,
            packer: &packer,
            admin,
            fetcher: log::fetcher(connector, log::FETCH_BYTES),
            prefetcher: log::fetcher(connector, log::PREFETCH_BYTES),
            options: &self.options,
            clock,
            budget,
            time,
            erased: self.pruner.index.erased_topics(),
            lost_chunks: &self.pruner.lost,
            lost_segments: &self.pruner.lost_segments,
            next_checks: self.next_checks.clone(),
            problems: Vec::new().into(),
        };
        if round.is_clock_behind() {
            problems.push(Error::new(format!(
                "The newest backup is dated {}, later than this broker's clock. Until a clock is corrected or that time has \
                 come, backups get wrong times, and none are pruned.",
                utc(times.last().copied().unwrap_or_default())
            )));
        }
        let mut state = Box::pin(round.read(&self.previous, topics, &times)).await;
        problems.append(round.problems.get_mut());
        let (deadline, next_checks) = (round.deadline(), round.next_checks);
        let packs = packer.finish().await;
        if self.recall_unlisted(&state, topics, &times).await? {
            return Box::pin(self.round(admin, topics, budget, clock)).await;
        }
        state
            .packs
            .extend(packs.context_at(&self.archive, "write the records of the backup")?);
        (state.round, state.interval_ms) =
            (window.first_round, self.interval.as_millis().saturate());
        let merge = Merge {
            archive: &self.archive,
            oldest: self.pruner.oldest_shared(time),
            is_late: &|| clock().0 > deadline,
            lost: &mut self.pruner.lost,
        };
        problems.extend(Box::pin(merge.run(&mut state)).await);
        self.pruner.commit(&self.archive, &state).await?;
        (self.newest_seen, self.next_checks) = (Some(state.time), next_checks);
        problems.extend(self.pruner.run(&self.archive, &state).await);
        let now = clock().0;
        self.complete_at = match complete_at(&state) {
            // This round has read all parts.
            Some(time) if time >= state.time => Some(listed_at),
            // A part is from an earlier round, whose time was wrong.
            Some(time) if time > now => self.complete_at.filter(|it| *it <= now),
            time => time,
        };
        let outcome = self.outcome(&state, problems);
        self.previous = state;
        Ok(outcome)
    }

    /// Finds the state to continue from. Returns the times of all states.
    async fn resume(
        &mut self,
        topics: &[ListedTopic],
        problems: &mut Vec<Error>,
    ) -> Result<Vec<i64>, Error> {
        let (archive, pruner) = (&self.archive, &mut self.pruner);
        let listed = archive.refresh(&mut pruner.index, i64::MAX).await;
        listed.context_at(archive, "list the backups")?;
        let times = Vec::from_iter(pruner.index.states.keys().copied());
        if let Some(state) = pruner.resume(archive, &times, problems).await? {
            self.previous = state;
            self.next_checks.clear();
        }
        let undeleted = topics.iter().filter(|it| it.is_undeleted).map(|it| it.id);
        if let Some(state) = Box::pin(pruner.recall(archive, undeleted.collect(), &times)).await? {
            self.previous = state;
        }
        Ok(times)
    }

    /// Adds the last backups of topics that were undeleted during a round to the previous state. Returns whether there are any.
    /// The round must then be repeated, since it could not notice records that they have lost.
    async fn recall_unlisted(
        &mut self,
        state: &State,
        listed: &[ListedTopic],
        times: &[i64],
    ) -> Result<bool, Error> {
        let marks = state.marks.iter();
        let unproved = marks.filter(|it| it.kind == MarkKind::UnprovedCut);
        let ids = unproved.filter_map(|it| it.topic);
        let ids = ids.filter(|id| listed.iter().all(|it| it.id != *id));
        let recalled = Box::pin(self.pruner.recall(&self.archive, ids.collect(), times)).await?;
        let Some(state) = recalled.filter(|it| it.topics.len() > self.previous.topics.len()) else {
            return Ok(false);
        };
        self.previous = state;
        Ok(true)
    }

    fn outcome(&self, state: &State, problems: Vec<Error>) -> Outcome {
        let names = BTreeMap::from_iter(state.topics.iter().map(|it| (it.id, &it.name)));
        let describe = |mark: &Mark| OutcomeMark {
            kind: mark.kind.name(),
            text: match (mark.topic.and_then(|it| names.get(&it)), mark.partition) {
                (Some(name), Some(index)) => format!("{name}-{index}: {}", mark.detail),
                (Some(name), None) => format!("{name}: {}", mark.detail),
                (None, _) => mark.detail.clone(),
            },
            before_loss: mark
                .last_good
                .filter(|_| mark.kind == MarkKind::RecordsLost)
                .map(WallMs),
        };
        let unprotected = state.topics.iter().filter(|it| it.is_unprotected());
        // The mark of a link's copy is no fault of this cluster, and no operator can end it.
        let marks = state.marks.iter().filter(|it| it.detail != Mark::OF_COPY);
        Outcome {
            complete_at: self.complete_at.map(WallMs),
            problems,
            unprotected: unprotected.map(|it| it.name.clone()).collect(),
            marks: marks.map(describe).collect(),
            outdated_chunks: state
                .chunks()
                .filter(|it| !self.archive.is_current(it))
                .count(),
        }
    }
}

/// The time of the oldest part of `state`. A stale or incomplete one counts from its last good backup.
fn complete_at(state: &State) -> Option<i64> {
    let lacking = state
        .marks
        .iter()
        .filter(|it| matches!(it.kind, MarkKind::Stale | MarkKind::Incomplete));
    let times = lacking.map(|it| it.last_good.unwrap_or(it.since));
    Some(times.fold(state.complete_at()?, i64::min))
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
        let is_stale = |it: &OutcomeMark| it.kind == "stale" && it.text.starts_with("prices-0");
        assert!(outcome.marks.iter().any(is_stale), "{outcome:?}");
        assert_eq!(
            after,
            State {
                time: 5000,
                cut_ended_at: 5000,
                interval_ms: 30_000,
                round: 1,
                marks: after.marks.clone(),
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
                .to_string()
                .contains("later than this broker's clock")
        );
        assert_eq!(outcome.complete_at, None);
        assert_eq!(outcome.unprotected, ["prices"]);
    }
}
