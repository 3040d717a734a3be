//! Finds the flows that copy to this cluster, from their topics, groups and reports. No other cluster is contacted.

mod names;
mod reports;
mod state;
mod traces;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use axum::http::StatusCode;
use futures_util::future::join_all;
use parking_lot::Mutex;
use tokio::time::timeout;

pub(crate) use self::{names::Peers, traces::Traces};
use self::{
    reports::{Report, Reports},
    state::State,
};
use crate::{
    error::{Error, Result},
    format,
    snapshot::Snapshot,
    visit::Visit,
};

/// The most positions topics that are read, and the most flows that are shown.
const MAX_FLOWS: usize = 32;
const PATIENCE: Duration = Duration::from_secs(4);

/// The reports that a session has read, by topic.
#[derive(Default)]
pub(crate) struct KnownReports(Mutex<BTreeMap<Arc<str>, Reports>>);

#[derive(Default)]
pub(crate) struct Mirrors {
    pub(crate) flows: Vec<Flow>,
    /// Whether flows may be missing.
    pub(crate) is_partial: bool,
}

pub(crate) struct Flow {
    source: String,
    target: Option<String>,
    pub(crate) group: String,
    pub(crate) processes: Option<usize>,
    pub(crate) report: Option<Report>,
    /// The reason why there is no report.
    pub(crate) error: Option<Error>,
    pub(crate) state: State,
}

impl Flow {
    fn new(snapshot: &Snapshot, source: &str, group: &str, report: Option<Result<Report>>) -> Self {
        let listed = snapshot.groups.iter().find(|it| it.listing.id == group);
        let processes = listed.map(|it| it.members);
        let (report, error) = report
            .transpose()
            .map_or_else(|it| (None, Some(it)), |it| (it, None));
        Self {
            source: source.to_owned(),
            target: None,
            group: group.to_owned(),
            state: State::of(processes, report.as_ref(), format::now_ms()),
            processes,
            report,
            error,
        }
    }

    pub(crate) fn name(&self) -> String {
        format!(
            "{} → {}",
            self.source,
            self.target.as_deref().unwrap_or("this cluster")
        )
    }

    /// The present lag. That of an old report is not shown in its place.
    pub(crate) fn lag_text(&self) -> String {
        let report = self.report.as_ref().filter(|_| self.state.is_current());
        report
            .and_then(|it| it.lag)
            .map_or_else(|| "unknown".to_owned(), format::count)
    }

    pub(crate) fn age_text(&self) -> String {
        format::ago(self.report.as_ref().map(|it| it.time))
    }
}

impl Mirrors {
    /// Sends no request on a cluster without mirrors.
    pub(crate) async fn find(visit: &Visit, snapshot: &Snapshot) -> Self {
        let topics = positions_topics(snapshot);
        visit
            .session
            .reports
            .0
            .lock()
            .retain(|name, _| topics.contains(name));
        let reads = Vec::from_iter(topics.iter().take(MAX_FLOWS).map(|it| read(visit, it)));
        let results = join_all(reads).await;
        let mut mirrors = Self {
            flows: Vec::new(),
            is_partial: topics.len() > MAX_FLOWS,
        };
        for (topic, (reports, result)) in topics.iter().zip(results) {
            mirrors.add_reported(snapshot, topic, reports, result);
        }
        mirrors.add_unreported(snapshot);
        mirrors.is_partial |= mirrors.flows.len() > MAX_FLOWS;
        mirrors.flows.truncate(MAX_FLOWS);
        mirrors
    }

    fn add_reported(
        &mut self,
        snapshot: &Snapshot,
        topic: &str,
        reports: Reports,
        result: Result<()>,
    ) {
        self.is_partial |= reports.is_partial;
        let count = self.flows.len();
        for (id, (_, report)) in reports.latest {
            // The writers of one flow's topic cannot report for another flow.
            let is_own = names::source_of_positions(topic).is_none_or(|it| it == id.source);
            if let Some(report) = report.filter(|_| is_own) {
                let flow = Flow::new(
                    snapshot,
                    &id.source,
                    &id.group,
                    Some(result.clone().and(report)),
                );
                self.flows.push(Flow {
                    target: Some(id.target),
                    ..flow
                });
            }
        }
        if self.flows.len() == count {
            let source = names::source_of_positions(topic).unwrap_or(topic);
            let mut groups = snapshot.groups.iter();
            let group = groups.find(|it| it.is_mirror && it.topics.iter().any(|it| **it == *topic));
            let group = group.map_or_else(|| format!("{source}-mm2"), |it| it.listing.id.clone());
            self.flows
                .push(Flow::new(snapshot, source, &group, result.err().map(Err)));
        }
    }

    /// Adds the flows whose positions topic is hidden or has another name.
    fn add_unreported(&mut self, snapshot: &Snapshot) {
        for group in snapshot
            .groups
            .iter()
            .filter(|it| it.is_mirror)
            .take(MAX_FLOWS + 1)
        {
            let id = &group.listing.id;
            if self.flows.iter().all(|it| it.group != *id) {
                self.flows.push(Flow::new(
                    snapshot,
                    id.strip_suffix("-mm2").unwrap_or(id),
                    id,
                    None,
                ));
            }
        }
        let sources = snapshot
            .topics
            .iter()
            .filter(|(_, topic)| topic.is_internal)
            .filter_map(|(name, _)| names::source_of_checkpoints(name));
        for source in sources.take(MAX_FLOWS + 1) {
            if self.flows.iter().all(|it| it.source != source) {
                self.flows
                    .push(Flow::new(snapshot, source, &format!("{source}-mm2"), None));
            }
        }
    }
}

/// The topics with the default name, and those that the groups of running mirrors name.
fn positions_topics(snapshot: &Snapshot) -> BTreeSet<Arc<str>> {
    let named = snapshot
        .topics
        .keys()
        .filter(|it| names::source_of_positions(it).is_some());
    let groups = snapshot.groups.iter().filter(|it| it.is_mirror);
    named
        .chain(groups.flat_map(|it| &it.topics))
        .cloned()
        .collect()
}

async fn read(visit: &Visit, topic: &Arc<str>) -> (Reports, Result<()>) {
    let known = &visit.session.reports.0;
    let mut reports = known.lock().get(topic).cloned().unwrap_or_default();
    let result = timeout(PATIENCE, reports.update(visit.admin(), topic)).await;
    known.lock().insert(Arc::clone(topic), reports.clone());
    (reports, result.unwrap_or_else(|_| Err(timed_out())))
}

fn timed_out() -> Error {
    Error::new(
        StatusCode::GATEWAY_TIMEOUT,
        "The partition's leader did not answer in time.",
    )
}
