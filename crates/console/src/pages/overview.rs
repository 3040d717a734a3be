//! The first page: health, throughput, lag, brokers and the quorum.

use std::cmp::Reverse;

use askama::Template;
use axum::{Router, response::Response, routing::get};
use ottla_client::admin::{cluster::Quorum, why};

use super::brokers::{BrokerTable, describe_quorum};
use crate::{
    error::{Error, Result},
    format,
    history::Series,
    links,
    snapshot::{Group, Snapshot, Topic, total},
    ui::{Chart, Explanation, Frame, Section, StateBadge, Unit, render},
    visit::Visit,
};

/// The number of rows of the short lists.
const TOP: usize = 5;

pub(super) fn routes() -> Router {
    Router::new().route("/", get(overview))
}

#[derive(Template)]
#[template(path = "overview/page.html")]
struct Page<'a> {
    frame: Frame,
    snapshot: &'a Snapshot,
    totals: Totals,
    diagnosis: Result<Explanation>,
    charts: Vec<Chart>,
    groups: Vec<&'a Group>,
    topics: Vec<(&'a str, &'a Topic)>,
    brokers: BrokerTable<'a>,
    quorum: &'a Result<Quorum>,
}

struct Totals {
    brokers_down: usize,
    topics: usize,
    partitions: usize,
    under_replicated: usize,
    offline: usize,
    lag: Option<i64>,
    /// The used fraction of the fullest disk.
    disk_use: Option<f64>,
}

impl Totals {
    fn of(snapshot: &Snapshot) -> Self {
        let brokers = snapshot.brokers.values();
        Self {
            brokers_down: brokers.clone().filter(|it| !it.is_running).count(),
            topics: snapshot.sum(|it| usize::from(!it.is_internal)),
            partitions: snapshot.sum(Topic::partitions),
            under_replicated: snapshot.sum(|it| it.under_replicated),
            offline: snapshot.sum(|it| it.offline),
            lag: total(snapshot.groups.iter().map(|it| it.lag)),
            disk_use: brokers.filter_map(|it| it.disk_use()).reduce(f64::max),
        }
    }

    /// The class and the label of the cluster's health.
    const fn health(&self) -> (&'static str, &'static str) {
        if self.offline > 0 {
            ("bad", "Partitions are offline")
        } else if self.under_replicated > 0 {
            ("warn", "Partitions are under-replicated")
        } else if self.brokers_down > 0 {
            ("warn", "A broker is down")
        } else {
            ("ok", "Healthy")
        }
    }
}

async fn overview(visit: Visit) -> Result<Response> {
    let diagnosis = async {
        let diagnosis = why::under_replicated(visit.admin(), why::REPLICATION_INTERVAL).await;
        Ok::<_, Error>(diagnosis.map_err(Error::from))
    };
    let quorum = async { Ok(describe_quorum(&visit).await) };
    let (snapshot, diagnosis, quorum) = tokio::try_join!(visit.snapshot(), diagnosis, quorum)?;

    let mut groups: Vec<_> = snapshot.groups.iter().collect();
    groups.sort_by_key(|it| Reverse(it.lag));
    groups.truncate(TOP);
    let topics = snapshot.topics.iter().filter(|(_, it)| !it.is_internal);
    let mut topics: Vec<_> = topics.map(|(name, topic)| (&**name, topic)).collect();
    topics.sort_by_key(|(_, it)| Reverse(it.size));
    topics.truncate(TOP);

    let chart = |title, unit, series| Chart::new(title, unit, visit.history().points(&series));
    let mut charts = vec![chart("Records in", Unit::PerSecond, Series::Records)];
    if snapshot.size().is_some() {
        charts.push(chart("Bytes in", Unit::BytesPerSecond, Series::Bytes));
    }
    render(&Page {
        frame: visit.frame(Section::Overview, "Overview"),
        snapshot: &snapshot,
        totals: Totals::of(&snapshot),
        diagnosis: diagnosis.map(|it| Explanation::new(&visit, it)),
        charts,
        groups,
        topics,
        brokers: BrokerTable::new(&snapshot, &quorum, visit.listing("id")),
        quorum: &quorum,
    })
}
