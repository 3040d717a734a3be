//! Finds out whether a stop keeps every transaction whole, without asking the source.
//!
//! A source writes a commit marker only after all records and offsets of its transaction. So a transaction whose marker a copy
//! had at some time is whole if every partition, the list of partitions, and the groups' offsets were in sync at a later time.
//! A partition that is behind shows no sign of the transactions that it lacks, so anything less counts as a doubt.

use std::{collections::BTreeMap, time::Duration};

use ottla_client::TopicPartition;
use ottla_types::{Saturate, loss::Loss};
use tokio::time::{Instant, sleep};

use crate::{
    Failure, LinkStatus, PartitionStatus, State, Switch, Tool, TopicStatus, listed,
    report::NO_COMMIT, tool::losses::Span,
};

/// The longest wait for a running link to dispel the doubts, and the pause between two looks.
const PATIENCE: Duration = Duration::from_secs(12);
const PAUSE: Duration = Duration::from_millis(100);
/// The most losses that one stop records. The cluster's room for records is shared with other losses.
const MAX_RECORDED: usize = 1000;

/// Milliseconds since the first look. `None` is earlier than any time.
type Time = Option<i64>;

/// The reasons why a stop may keep only a part of a transaction.
#[derive(Debug, Default)]
pub(super) struct Doubts {
    pub(super) reasons: Vec<String>,
    /// The offsets of the stopped partitions that may hold the other parts.
    pub(super) spans: Vec<Span>,
    /// Whether waiting cannot dispel them all.
    are_final: bool,
}

/// The tightest bounds that a series of looks at the link's status gives.
#[derive(Debug)]
pub(super) struct Evidence {
    origin: Instant,
    /// The beginning of the previous look.
    looked_at: Time,
    /// The newest commit in the topics to stop.
    own_commit: Time,
    /// The newest commit in the link's other topics, and the newest change of a group's offset, at the first look. Later ones
    /// come from a source that still runs, where the link finds their records after the switch.
    other_commit: Time,
    offsets_changed: Time,
    /// The latest times at which each partition, the list of partitions, and the groups were in sync.
    partitions: BTreeMap<TopicPartition, Time>,
    listed: Time,
    groups: Time,
}

/// The status of a link, and the times between which the brokers have reported it.
struct Look<'a> {
    status: &'a LinkStatus,
    began: i64,
    ended: i64,
}

fn before(time: i64, age: u64) -> i64 {
    time.saturating_sub(age.saturate())
}

/// The age of the newest commit in `topics`.
fn commit_age<'a>(topics: impl Iterator<Item = &'a TopicStatus>) -> Option<u64> {
    let ages = topics.flat_map(|it| &it.partitions);
    let age = ages.map(|it| it.commit_age_ms).min();
    age.filter(|it| *it != NO_COMMIT)
}

fn is_stopped_now(topic: &TopicStatus, options: &Switch) -> bool {
    options.selects(&topic.name) && !matches!(topic.state, State::Stopping | State::Stopped)
}

impl Evidence {
    pub(super) fn new() -> Self {
        Self {
            origin: Instant::now(),
            looked_at: None,
            own_commit: None,
            other_commit: None,
            offsets_changed: None,
            partitions: BTreeMap::new(),
            listed: None,
            groups: None,
        }
    }

    fn now(&self) -> i64 {
        self.origin.elapsed().as_millis().saturate()
    }

    /// `switched_age` is the age of the newest commit in the topics that have been switched.
    fn add(&mut self, look: &Look<'_>, switched_age: Option<u64>, options: &Switch) {
        let status = look.status;
        let (own, others): (Vec<_>, Vec<_>) =
            status.copies().partition(|it| is_stopped_now(it, options));
        let latest = |age: Option<u64>| age.map(|it| before(look.ended, it));
        let earliest = |age: Option<u64>| age.map(|it| before(look.began, it));
        let own_commit = latest(commit_age(own.into_iter()));
        if self.looked_at.is_none() {
            self.other_commit = latest(commit_age(others.into_iter())).max(latest(switched_age));
            self.offsets_changed = latest(status.offsets_change_age_ms);
        }
        // The previous look has seen a commit that precedes it.
        self.own_commit = match own_commit < self.looked_at {
            true => self.own_commit.min(own_commit),
            false => own_commit,
        };
        self.looked_at = Some(look.began);
        self.listed = self.listed.max(earliest(status.listed_age_ms));
        self.groups = self.groups.max(earliest(status.groups_age_ms()));
        for topic in status.copies() {
            for partition in &topic.partitions {
                let name = TopicPartition::new(&*topic.name, partition.index);
                let time = self.partitions.entry(name).or_default();
                *time = earliest(partition.synced_age_ms).max(*time);
            }
        }
    }

    fn doubts(&self, status: &LinkStatus, options: &Switch) -> Doubts {
        let commit = self.own_commit.max(self.other_commit);
        // A transaction may have committed the offsets of its input, while the copies lack all of its output.
        let commit = commit.and_then(|_| commit.max(self.offsets_changed));
        let (mut open, mut behind, mut staying) = (Vec::new(), Vec::new(), Vec::new());
        let (mut doubts, mut committed) = (Doubts::default(), Vec::new());
        for topic in status.copies().filter(|it| it.state != State::Stopping) {
            let missing = (0..).skip(topic.partitions.len());
            let missing = Vec::from_iter(missing.take(topic.missing_partitions).map(|index| {
                PartitionStatus {
                    index,
                    end: Some(0),
                    ..PartitionStatus::default()
                }
            }));
            for partition in topic.partitions.iter().chain(&missing) {
                let name = TopicPartition::new(&*topic.name, partition.index);
                let synced = self.partitions.get(&name).copied().flatten();
                let precedes = |time: Time| time.is_some() && synced <= time;
                let first = partition.open_transactions.first().copied();
                let entry = (name, first.or(partition.end));
                let is_live = partition.lag.is_some();
                match is_stopped_now(topic, options) {
                    true if first.is_some() => open.push(entry),
                    true if precedes(commit) => {
                        doubts.are_final |= !is_live;
                        behind.push(entry);
                    }
                    true if partition.commit_age_ms != NO_COMMIT => committed.push(entry),
                    false if precedes(self.own_commit) => {
                        doubts.are_final |= !is_live;
                        staying.push(entry);
                    }
                    _ => {}
                }
            }
        }
        doubts.are_final |= !open.is_empty() || status.copies().all(|it| it.lag.is_none());
        for (partitions, text) in [
            (
                &open,
                "These partitions have open transactions, which the source may have committed",
            ),
            (
                &behind,
                "It is unknown whether these partitions have their part of the newest transactions",
            ),
            (
                &staying,
                "These partitions stay copies, and may not have received their part of the newest transactions",
            ),
        ] {
            let names = Vec::from_iter(partitions.iter().map(|it| &it.0));
            (doubts.reasons)
                .extend((!names.is_empty()).then(|| format!("{text}: {}.", listed(&names))));
        }
        let count = doubts.reasons.len();
        if self.own_commit.is_some() {
            self.doubt_the_rest(status, &mut doubts);
        }
        // No stopped partition is known to lack the other parts then.
        if doubts.reasons.len() == count && staying.is_empty() {
            committed.clear();
        }
        let spans = [open, behind, committed].into_iter().flatten();
        doubts.spans = spans
            .filter_map(|(name, start)| Some((name, start?..Loss::UNKNOWN_END.0)))
            .collect();
        doubts
    }

    /// Adds the doubts about the parts of a transaction that belong to no copy.
    fn doubt_the_rest(&self, status: &LinkStatus, doubts: &mut Doubts) {
        let uncopied = status.uncopied_topics();
        if !uncopied.is_empty() {
            doubts.are_final = true;
            doubts.reasons.push(format!(
                "Transactions may have written to these topics, which have no copy: {}.",
                listed(&uncopied)
            ));
        }
        if status.is_chained {
            doubts.are_final = true;
            let text = "The source's topics are copies themselves, so the source may have had only a part of a transaction.";
            doubts.reasons.push(text.to_owned());
        }
        if self.listed <= self.own_commit {
            let text = "It is unknown whether the newest transactions have written to new topics or partitions.";
            doubts.reasons.push(text.to_owned());
        }
        if !status.groups.is_empty() && self.groups <= self.own_commit {
            let text = "It is unknown whether the groups have the offsets that the newest transactions have committed.";
            doubts.reasons.push(text.to_owned());
        }
    }
}

impl Tool<'_> {
    /// The present status of the link, and the doubts about stopping the selected topics now.
    pub(super) async fn look(
        &self,
        evidence: &mut Evidence,
        options: &Switch,
    ) -> Result<(LinkStatus, Doubts), Failure> {
        self.load().await?;
        let began = evidence.now();
        let mut status = self.reported_status().await?;
        let (ended, records) = (evidence.now().saturating_add(1), self.store.read());
        let mut switched = None;
        for topic in &mut status.topics {
            let run = records.binding(&topic.name).map(|it| &it.run);
            switched = switched.max(run.and_then(|it| records.fork(it)?.last_commit_ms));
            if run.is_none_or(|it| !records.has_commits(it)) {
                let offline = topic.partitions.iter_mut().filter(|it| it.end.is_none());
                offline.for_each(|it| it.commit_age_ms = NO_COMMIT);
            }
        }
        let switched_age = switched.map(|it| (self.clock)().saturating_sub(it).saturate());
        let look = Look {
            status: &status,
            began,
            ended,
        };
        evidence.add(&look, switched_age, options);
        let doubts = evidence.doubts(&status, options);
        Ok((status, doubts))
    }

    /// Like [`Self::look`], but waits while a link that still reaches its source may dispel the doubts.
    pub(super) async fn look_patiently(
        &self,
        evidence: &mut Evidence,
        options: &Switch,
    ) -> Result<(LinkStatus, Doubts), Failure> {
        loop {
            let (status, doubts) = self.look(evidence, options).await?;
            let is_late = evidence.origin.elapsed() >= PATIENCE.min(self.timeout);
            if doubts.reasons.is_empty() || doubts.are_final || is_late {
                return Ok((status, doubts));
            }
            sleep(PAUSE).await;
        }
    }

    /// Fails if there are doubts, unless the user accepts them.
    pub(super) fn check_consent(doubts: &Doubts, options: &Switch) -> Result<(), Failure> {
        if doubts.reasons.is_empty() || options.accepts_loss {
            return Ok(());
        }
        Err(Failure::new(format!(
            "Nothing was stopped, since the copies may have only a part of a transaction.\n{}\nIf the source still runs, use \
             --promote. Otherwise add --accept-loss, which stops the topics and records the offsets in doubt as lost.",
            doubts.reasons.join("\n")
        )))
    }

    /// Shows the doubts that the user accepts.
    pub(super) fn show_accepted(&self, doubts: &Doubts) {
        for reason in &doubts.reasons {
            self.say(format_args!("Accepted: {reason}"));
        }
    }

    /// Records the offsets in doubt as lost, for the `topics` that are about to be opened.
    pub(super) async fn record_doubts(
        &self,
        doubts: Doubts,
        topics: &[&str],
    ) -> Result<(), Failure> {
        let mut spans = doubts.spans;
        spans.retain(|it| topics.contains(&&*it.0.topic));
        if spans.len() > MAX_RECORDED {
            self.say(format_args!(
                "{} partitions are in doubt, of which only the first {MAX_RECORDED} are recorded.",
                spans.len()
            ));
            spans.truncate(MAX_RECORDED);
        }
        self.record_losses(&spans).await
    }
}
