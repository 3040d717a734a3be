//! The state of all links, put together from the reports of the brokers.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use ottla_client::Admin;
use ottla_types::cluster_mirror::MirrorState;
use serde::Serialize;

use crate::{
    Failure, Problem, Remark, Report,
    report::{self, PartitionReport, TopicReport},
};

/// The age above which the source's end says nothing about the present lag.
const FRESH_MS: u64 = 10_000;

/// The state of a copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "UPPERCASE")]
#[non_exhaustive]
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
#[non_exhaustive]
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
#[non_exhaustive]
pub struct LinkStatus {
    /// Its name.
    pub name: String,
    /// The source's `bootstrap.servers`; `None` if the link is deleted, and only topics are left of it.
    pub source: Option<String>,
    /// The source's cluster id; `None` until the link is created.
    pub cluster_id: Option<String>,
    /// Whether the whole link is paused.
    pub is_paused: bool,
    /// The findings about topics, settings, ACLs and groups.
    pub remarks: Vec<Remark>,
    /// Its copies, by name.
    pub topics: Vec<TopicStatus>,
}

/// One copy.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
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
}

/// One partition of a copy.
#[derive(Clone, Debug, Default, Serialize)]
#[non_exhaustive]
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
    /// The ranges of offsets that the source had deleted before they were copied, each without its end.
    pub lost: Vec<(i64, i64)>,
    /// The reason why it does not advance.
    pub problem: Option<Problem>,
    /// The milliseconds for which that has lasted.
    pub problem_age_ms: Option<u64>,
}

impl PartitionStatus {
    fn of(report: &PartitionReport, state: MirrorState) -> Self {
        let is_current =
            state == MirrorState::Copy && report.is_checked && report.problem.is_none();
        let fresh = report.source.filter(|it| is_current && it.1 <= FRESH_MS);
        Self {
            index: report.index,
            end: Some(report.end),
            source_end: report.source.map(|it| it.0),
            source_end_age_ms: report.source.map(|it| it.1),
            lag: fresh.map(|it| it.0.saturating_sub(report.end).max(0)),
            open_transactions: report.open.clone(),
            lost: report.lost.clone(),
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

impl LinkStatus {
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
        let ages = self.reported().map(|it| it.source_end_age_ms);
        let oldest = ages.reduce(|oldest, age| Some(oldest?.max(age?)))?;
        oldest.map(Duration::from_millis)
    }

    /// The number of offsets that the source had deleted before they were copied.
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
            let remarks = all
                .filter(|it| it.name == link.name)
                .flat_map(|it| (it.round.iter().flat_map(|it| &it.remarks)).chain(&it.unfinished));
            let remarks = BTreeSet::from_iter(remarks);
            let status = LinkStatus {
                name: link.name.clone(),
                source: Some(link.source.clone()),
                cluster_id: link.cluster.clone(),
                is_paused: link.is_paused,
                remarks: remarks.into_iter().cloned().collect(),
                topics: Vec::new(),
            };
            links.insert(&*link.name, status);
        }
        for (name, merged) in merge(reports) {
            if merged.topic.state() == MirrorState::Sealed {
                status.sealed.push(name.to_owned());
            }
            let (topic, link) = (TopicStatus::of(&merged), merged.topic.link.as_deref());
            // The fork of a deleted link is kept only for a reverse.
            let is_shown = |link: &&str| topic.state != State::Stopped || links.contains_key(link);
            if let Some(link) = link.filter(is_shown) {
                let link = links.entry(link).or_insert_with(|| LinkStatus {
                    name: link.to_owned(),
                    ..LinkStatus::default()
                });
                link.topics.push(topic);
            }
        }
        status.links = links.into_values().collect();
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
        Status::of(&[report]).links[0].topics[0].lag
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
