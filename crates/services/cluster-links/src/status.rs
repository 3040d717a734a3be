//! The state of all links, put together from the reports of the brokers.

mod verdict;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use ottla_client::Admin;
use ottla_types::{cluster_mirror::MirrorState, text::duration};
use serde::{Deserialize, Serialize};

pub use self::verdict::Verdict;
use crate::{
    Failure, Problem, Remark, Report, Subject,
    report::{self, LinkReport, PartitionReport, TopicReport},
};

/// The age above which the source's end says nothing about the present lag.
const FRESH_MS: u64 = 10_000;
/// The same while the source throttles the link.
const THROTTLED_FRESH_MS: u64 = 30_000;
/// A partition counts as stalled after one problem has lasted this long.
const LASTING_PROBLEM_MS: u64 = 15_000;
/// The same for the time without progress, if no cause is known.
const STALL_MS: u64 = 300_000;

/// The state of a copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum State {
    /// The copy follows the source, or waits for it.
    Mirroring,
    /// An operator has paused it.
    Paused,
    /// A switch has begun, and must be finished.
    Stopping,
    /// The former copy is an ordinary topic.
    Stopped,
    /// The copy stays as it is until an operator acts.
    Failed,
}

impl State {
    /// All states.
    pub const ALL: [Self; 5] = [
        Self::Mirroring,
        Self::Paused,
        Self::Stopping,
        Self::Stopped,
        Self::Failed,
    ];

    /// The name in capitals.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Mirroring => "MIRRORING",
            Self::Paused => "PAUSED",
            Self::Stopping => "STOPPING",
            Self::Stopped => "STOPPED",
            Self::Failed => "FAILED",
        }
    }
}

/// All links of a cluster.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Status {
    /// The links, by name.
    pub links: Vec<LinkStatus>,
    /// The topics of this cluster that a promote has closed.
    pub sealed: Vec<String>,
    /// The reasons why this status may be incomplete.
    pub omissions: Vec<String>,
}

/// One link.
#[derive(Clone, Debug, Default, Serialize)]
pub struct LinkStatus {
    /// Its name.
    pub name: String,
    /// The source's `bootstrap.servers`; `None` if the link [is deleted](Self::is_deleted), or no broker has read it yet.
    pub source: Option<String>,
    /// The source's cluster id; `None` until the link is created.
    pub cluster_id: Option<String>,
    /// Whether the whole link is paused.
    pub is_paused: bool,
    /// The findings about topics, settings, ACLs and groups.
    pub remarks: Vec<Remark>,
    /// Its copies, by name.
    pub topics: Vec<TopicStatus>,
    /// Whether it can be switched, and what would be lost.
    pub verdict: Verdict,
    /// The settings that were given, without the details of the login.
    pub settings: BTreeMap<String, String>,
    /// The source's topics that it does not select.
    pub excluded: Vec<String>,
    /// The copies that are closed here, although clients may use them without an ACL at the source.
    pub locked: Vec<String>,
    /// The groups that have offsets in its copies, by name.
    pub groups: Vec<GroupStatus>,
    /// Whether a broker has reported a comparison of both clusters.
    #[serde(skip)]
    is_compared: bool,
    /// Whether a broker has reported `groups`.
    #[serde(skip)]
    is_detailed: bool,
    /// The milliseconds since the link has looked for new topics and partitions.
    #[serde(skip)]
    pub(crate) listed_age_ms: Option<u64>,
    /// The milliseconds since the link may have changed the offset of a group.
    #[serde(skip)]
    pub(crate) offsets_change_age_ms: Option<u64>,
    /// Whether a source topic was last seen as a copy itself.
    #[serde(skip)]
    pub(crate) is_chained: bool,
}

/// A group whose offsets are copied.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct GroupStatus {
    /// Its id.
    pub name: String,
    /// The milliseconds since its offsets were last copied, or found unchanged; `None` if the reporting broker has done neither.
    pub age_ms: Option<u64>,
}

/// The place at which a copy has stopped following its source.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ForkStatus {
    /// For each partition, the first offset that was not copied.
    pub ends: Vec<i64>,
    /// Whether `--promote` has ended the copy, and not `--stop`.
    pub is_promoted: bool,
    /// The time of the switch, in milliseconds since 1970.
    pub time_ms: i64,
}

/// One copy.
#[derive(Clone, Debug, Serialize)]
pub struct TopicStatus {
    /// Its name.
    pub name: String,
    /// Its state.
    pub state: State,
    /// The offsets that it lacks in all partitions; `None` if that is unknown for any.
    pub lag: Option<i64>,
    /// Its own problem, or else the gravest one of a partition.
    pub problem: Option<Problem>,
    /// Its partitions, unless it is open.
    pub partitions: Vec<PartitionStatus>,
    /// The number of further partitions that the source has.
    pub missing_partitions: usize,
    /// Its fork, after a switch.
    pub fork: Option<ForkStatus>,
    /// The partition, first offset and end of the records that the source has beyond the fork.
    pub late: Vec<(i32, i64, i64)>,
    /// Whether `max.bytes.per.second` applies to it.
    pub is_rate_limited: bool,
}

/// One partition of a copy.
#[derive(Clone, Debug, Default, Serialize)]
pub struct PartitionStatus {
    /// Its index.
    pub index: i32,
    /// Its high watermark; `None` if no leader has reported.
    pub end: Option<i64>,
    /// The last known high watermark of the source.
    pub source_end: Option<i64>,
    /// The milliseconds since that was read.
    pub source_end_age_ms: Option<u64>,
    /// The offsets that it lacks now; `None` if that is unknown.
    pub lag: Option<i64>,
    /// The first offsets of the source's transactions that have no marker yet.
    pub open_transactions: Vec<i64>,
    /// The ranges of offsets that could not be copied, each without its end.
    pub lost: Vec<(i64, i64)>,
    /// The reason why it does not advance.
    pub problem: Option<Problem>,
    /// The milliseconds for which that has lasted.
    pub problem_age_ms: Option<u64>,
    /// The milliseconds since it last got records, or was found to lack none.
    pub progress_age_ms: Option<u64>,
    /// Whether a quota of the source has delayed it in the last 30 seconds.
    pub is_throttled: bool,
    /// The first offset and the end of records that the source has lost, and that the copy keeps.
    pub kept: Option<(i64, i64)>,
    /// The values of [`PartitionReport::commit_age`] and [`PartitionReport::synced_age`].
    #[serde(skip)]
    pub(crate) commit_age_ms: u64,
    #[serde(skip)]
    pub(crate) synced_age_ms: Option<u64>,
}

impl PartitionStatus {
    fn of(report: &PartitionReport, state: MirrorState) -> Self {
        let is_current =
            state == MirrorState::Copy && report.is_checked && report.problem.is_none();
        let limit = if report.is_throttled {
            THROTTLED_FRESH_MS
        } else {
            FRESH_MS
        };
        let fresh = report.source.filter(|it| is_current && it.1 <= limit);
        Self {
            index: report.index,
            end: Some(report.end),
            source_end: report.source.map(|it| it.0),
            source_end_age_ms: report.source.map(|it| it.1),
            lag: fresh.map(|it| it.0.saturating_sub(report.end).max(0)),
            open_transactions: report.open.clone(),
            lost: report.lost.clone(),
            progress_age_ms: report.progress_age,
            is_throttled: report.is_throttled,
            kept: report.kept,
            commit_age_ms: report.commit_age,
            synced_age_ms: report.synced_age,
            problem: report.problem.as_ref().map(|it| it.0.clone()),
            problem_age_ms: report.problem.as_ref().map(|it| it.1),
        }
    }
}

/// The reports of all brokers about one topic.
#[derive(Debug)]
pub(crate) struct Merged<'a> {
    /// The report of the broker with the newest state.
    pub(crate) topic: &'a TopicReport,
    /// The number of brokers that have the same `ottla.mirror.state`.
    pub(crate) agreeing: usize,
    /// Of each partition, the report with the highest leader epoch.
    pub(crate) partitions: BTreeMap<i32, &'a PartitionReport>,
}

pub(crate) fn merge(reports: &[Report]) -> BTreeMap<&str, Merged<'_>> {
    let mut newest_first = Vec::from_iter(reports);
    newest_first.sort_by_key(|it| std::cmp::Reverse(it.offset));
    let mut topics = BTreeMap::new();
    for topic in newest_first.iter().flat_map(|it| &it.topics) {
        let merged = topics.entry(&*topic.name).or_insert_with(|| Merged {
            topic,
            agreeing: 0,
            partitions: BTreeMap::new(),
        });
        merged.agreeing += usize::from(topic.state() == merged.topic.state());
        for partition in &topic.partitions {
            let known = merged
                .partitions
                .entry(partition.index)
                .or_insert(partition);
            if partition.epoch > known.epoch {
                *known = partition;
            }
        }
    }
    topics
}

/// The sum of `lags`; `None` if any is unknown, or there is none.
fn total(lags: impl Iterator<Item = Option<i64>>) -> Option<i64> {
    lags.reduce(|sum, lag| Some(sum?.saturating_add(lag?)))?
}

/// The highest of `ages`; `None` if any is unknown, or there is none.
fn oldest(ages: impl Iterator<Item = Option<u64>>) -> Option<u64> {
    ages.reduce(|oldest, age| Some(oldest?.max(age?)))?
}

impl LinkStatus {
    /// The link without its topics. `all` has the reports of all brokers on it.
    fn of(link: &LinkReport, all: &[&LinkReport]) -> Self {
        let remarks = all
            .iter()
            .flat_map(|it| (it.round.iter().flat_map(|it| &it.remarks)).chain(&it.unfinished));
        let mut remarks = BTreeSet::from_iter(remarks.cloned());
        let round = all
            .iter()
            .filter_map(|it| it.round.as_ref())
            .max_by_key(|it| it.offset);
        remarks.extend(
            round
                .and_then(|it| it.lockout(|_| true))
                .map(|it| Remark::note(Subject::Link, it)),
        );
        let groups = all.iter().find_map(|it| it.groups.clone());
        Self {
            name: link.name.clone(),
            source: Some(link.source.clone()),
            cluster_id: link.cluster.clone(),
            is_paused: link.is_paused,
            remarks: remarks.into_iter().collect(),
            settings: link.settings.clone(),
            excluded: round.map(|it| it.excluded.clone()).unwrap_or_default(),
            locked: round.map(|it| it.locked.clone()).unwrap_or_default(),
            listed_age_ms: round.and_then(|it| it.listed_age),
            is_chained: round.and_then(|it| it.is_chained) == Some(true),
            // Without a report of the change, it may have been just now.
            offsets_change_age_ms: (groups.as_ref().is_none_or(|it| !it.is_empty()))
                .then(|| round.and_then(|it| it.offsets_change_age).unwrap_or(0)),
            is_compared: round.is_some(),
            is_detailed: groups.is_some(),
            groups: groups.unwrap_or_default(),
            ..Self::default()
        }
    }

    /// The offsets that all copies lack, apart from stopped ones; `None` if that is unknown for any, or there is none.
    #[must_use]
    pub fn lag(&self) -> Option<i64> {
        total(self.copies().map(|it| it.lag))
    }

    /// Like [`Self::lag`], for the partitions whose leader has reported.
    #[must_use]
    pub fn reported_lag(&self) -> Option<i64> {
        let reported = self.copies().filter(|it| it.reported().next().is_some());
        total(reported.map(TopicStatus::reported_lag))
    }

    /// Whether the link is known to be deleted, so that only topics are left of it.
    #[must_use]
    pub fn is_deleted(&self) -> bool {
        let mut problems = self.topics.iter().flat_map(|it| &it.problem);
        self.source.is_none() && problems.any(|it| it.cause == crate::Cause::Detached)
    }

    /// The topics that are not stopped.
    pub fn copies(&self) -> impl Iterator<Item = &TopicStatus> {
        self.topics.iter().filter(|it| it.state != State::Stopped)
    }
}

impl TopicStatus {
    /// The partitions whose leader has reported.
    pub fn reported(&self) -> impl Iterator<Item = &PartitionStatus> {
        self.partitions.iter().filter(|it| it.end.is_some())
    }

    /// The offsets that the [reported](Self::reported) partitions lack; `None` if that is unknown for any, or there is none.
    #[must_use]
    pub fn reported_lag(&self) -> Option<i64> {
        total(self.reported().map(|it| it.lag))
            .filter(|_| self.state == State::Mirroring && self.missing_partitions == 0)
    }

    /// The longest time since the source has answered for a [reported](Self::reported) partition; `None` if one has had no answer.
    #[must_use]
    pub fn source_age(&self) -> Option<Duration> {
        oldest(self.reported().map(|it| it.source_end_age_ms)).map(Duration::from_millis)
    }

    /// The longest time since a [reported](Self::reported) partition got records, or was found to lack none.
    #[must_use]
    pub fn progress_age_ms(&self) -> Option<u64> {
        oldest(self.reported().map(|it| it.progress_age_ms))
    }

    /// The limit that slows the copy down now, if there is one.
    #[must_use]
    pub fn throttle(&self) -> Option<&'static str> {
        let is_behind = || {
            self.reported()
                .any(|it| it.problem.is_none() && it.source_end > it.end)
        };
        match self.state {
            State::Mirroring if self.reported().any(|it| it.is_throttled) => {
                Some("throttled by the source's quota")
            }
            State::Mirroring if self.is_rate_limited && is_behind() => {
                Some("limited by max.bytes.per.second")
            }
            _ => None,
        }
    }

    /// The reason why a copy that should advance does not. An idle or merely throttled copy has none.
    #[must_use]
    pub fn stall(&self) -> Option<String> {
        let mut partitions = self.reported().filter(|_| self.state == State::Mirroring);
        partitions.find_map(|it| {
            let age = it.progress_age_ms.unwrap_or(0);
            match &it.problem {
                Some(problem) => {
                    (it.problem_age_ms >= Some(LASTING_PROBLEM_MS)).then(|| problem.text.clone())
                }
                None => (age >= STALL_MS && !it.is_throttled && !self.is_rate_limited).then(|| {
                    format!(
                        "Partition {} has not advanced for {}.",
                        it.index,
                        duration(age)
                    )
                }),
            }
        })
    }

    /// The number of offsets that could not be copied.
    #[must_use]
    pub fn lost_offsets(&self) -> i64 {
        let ranges = self.partitions.iter().flat_map(|it| &it.lost);
        ranges.fold(0, |sum: i64, it| {
            sum.saturating_add(it.1.saturating_sub(it.0))
        })
    }

    fn of(merged: &Merged<'_>) -> Self {
        let (topic, setting) = (merged.topic, merged.topic.state());
        // The limit keeps a wrong report from using up the memory.
        let indexes = (0..).take(topic.count.min(1 << 20));
        let partitions = Vec::from_iter(indexes.map(|index| match merged.partitions.get(&index) {
            Some(report) => PartitionStatus::of(report, setting),
            None => PartitionStatus {
                index,
                ..PartitionStatus::default()
            },
        }));
        let problems = partitions.iter().rev().filter_map(|it| it.problem.as_ref());
        let problem =
            (topic.problem.as_ref()).or_else(|| problems.max_by_key(|it| it.is_failure()));
        let problem = problem.filter(|_| !topic.has_fork).cloned();
        let state = match setting {
            MirrorState::Open | MirrorState::Sealed if topic.has_fork => State::Stopped,
            _ if topic.has_fork || setting == MirrorState::Stopping => State::Stopping,
            _ if problem.as_ref().is_some_and(Problem::is_failure) => State::Failed,
            MirrorState::Copy => State::Mirroring,
            _ => State::Paused,
        };
        let lag = total(partitions.iter().map(|it| it.lag));
        Self {
            name: topic.name.clone(),
            lag: lag.filter(|_| state == State::Mirroring && topic.missing == 0),
            missing_partitions: topic.missing,
            fork: topic.fork.clone(),
            late: Vec::new(),
            is_rate_limited: false,
            partitions: if state == State::Stopped {
                Vec::new()
            } else {
                partitions
            },
            state,
            problem,
        }
    }
}

impl Status {
    /// The status according to `reports`. Partitions whose leader is not among them are unknown.
    #[must_use]
    pub fn of(reports: &[Report]) -> Self {
        let (mut status, mut links) = (Self::default(), BTreeMap::new());
        let newest = reports.iter().max_by_key(|it| it.offset);
        for link in newest.iter().flat_map(|it| &it.links) {
            let all = reports.iter().flat_map(|it| &it.links);
            let all = Vec::from_iter(all.filter(|it| it.name == link.name));
            links.insert(&*link.name, LinkStatus::of(link, &all));
        }
        let mut late = BTreeMap::<&str, BTreeSet<_>>::new();
        let rounds = reports
            .iter()
            .flat_map(|it| &it.links)
            .flat_map(|it| &it.round);
        for (topic, index, start, end) in rounds.flat_map(|it| &it.late).flatten() {
            late.entry(topic)
                .or_default()
                .insert((*index, *start, *end));
        }
        for (name, merged) in merge(reports) {
            if merged.topic.state() == MirrorState::Sealed {
                status.sealed.push(name.to_owned());
            }
            let (mut topic, link) = (TopicStatus::of(&merged), merged.topic.link.as_deref());
            // The fork of a deleted link is kept only for a reverse.
            let is_shown = |link: &&str| topic.state != State::Stopped || links.contains_key(link);
            if let Some(link) = link.filter(is_shown) {
                let link = links.entry(link).or_insert_with(|| LinkStatus {
                    name: link.to_owned(),
                    ..LinkStatus::default()
                });
                topic.late.extend(late.remove(name).unwrap_or_default());
                topic.is_rate_limited = link.settings.contains_key("max.bytes.per.second");
                link.topics.push(topic);
            }
        }
        status.links = links.into_values().collect();
        for link in &mut status.links {
            link.verdict = link.judge();
        }
        for report in reports {
            let problem = report.problem.iter();
            (status.omissions).extend(problem.map(|it| format!("Broker {}: {it}", report.broker)));
        }
        status
    }
}

/// Asks all brokers. The user needs DESCRIBE on the cluster, and sees only the topics that it may describe.
///
/// # Errors
/// When no broker gives a report.
pub async fn describe(admin: &Admin) -> Result<Status, Failure> {
    let (mut reports, mut failures) = (Vec::new(), Vec::new());
    for answer in report::collect(admin).await? {
        match answer {
            Ok(report) => reports.push(report),
            Err(failure) => failures.push(failure.text),
        }
    }
    if reports.is_empty() {
        return Err(Failure::new(
            failures.into_iter().next().unwrap_or_default(),
        ));
    }
    let mut status = Status::of(&reports);
    status.omissions.extend(failures);
    Ok(status)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lag(state: MirrorState, change: impl Fn(&mut PartitionReport)) -> Option<i64> {
        topic(state, change).lag
    }

    fn topic(state: MirrorState, change: impl Fn(&mut PartitionReport)) -> TopicStatus {
        let mut topic = TopicReport::new("t", state);
        let known = |index| PartitionReport {
            index,
            end: 7,
            is_checked: true,
            source: Some((10, 0)),
            ..PartitionReport::default()
        };
        (topic.link, topic.count) = (Some("dr".to_owned()), 2);
        topic.partitions = vec![known(0), known(1)];
        change(&mut topic.partitions[1]);
        let report = Report {
            topics: vec![topic],
            ..Report::default()
        };
        Status::of(&[report]).links[0].topics[0].clone()
    }

    #[test]
    fn a_stall_is_judged_by_progress_and_a_quota_is_none() {
        for (age, is_throttled, has_problem, stalls) in [
            (5000, false, false, false),
            (5000, false, true, false),
            (LASTING_PROBLEM_MS, false, true, true),
            (STALL_MS, false, false, true),
            (STALL_MS, true, false, false),
        ] {
            let status = topic(MirrorState::Copy, |it| {
                (it.progress_age, it.is_throttled) = (Some(age), is_throttled);
                it.problem = has_problem.then(|| (Problem::passing("down"), age));
            });
            assert_eq!(status.stall().is_some(), stalls, "{status:?}");
        }
    }

    #[test]
    fn an_unknown_lag_is_never_a_number() {
        assert_eq!(lag(MirrorState::Copy, |_| ()), Some(6));
        assert_eq!(lag(MirrorState::Paused, |_| ()), None);
        for change in [
            |it: &mut PartitionReport| it.source = None,
            |it: &mut PartitionReport| it.source = Some((7, FRESH_MS + 1)),
            |it: &mut PartitionReport| it.is_checked = false,
            |it: &mut PartitionReport| it.problem = Some((Problem::passing("down"), 0)),
            |it: &mut PartitionReport| it.index = 0,
        ] {
            assert_eq!(lag(MirrorState::Copy, change), None);
        }
    }
}
