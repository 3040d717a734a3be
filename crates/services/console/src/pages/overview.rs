//! The first page: health, throughput, lag, brokers and the quorum.

use std::cmp::Reverse;

use askama::Template;
use axum::{Router, response::Response};
use ottla_advisor::health::Health;
use ottla_types::Saturate;

use super::brokers::{BrokerTable, QuorumTable};
use crate::{
    error::Result,
    format,
    history::Series,
    lag::Lag,
    linking::Links,
    mirrors::Mirrors,
    routing::get,
    snapshot::{Group, Snapshot, Topic},
    time_lag::TimeLag,
    ui::{Chart, Frame, Section, StateBadge, Unit, Verdict, render},
    urls,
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
    health: &'a Health,
    verdict: Verdict,
    charts: Vec<Chart>,
    groups: Vec<(&'a Group, TimeLag)>,
    cluster_links: Links,
    mirrors: Mirrors,
    topics: Vec<(&'a str, &'a Topic)>,
    brokers: BrokerTable<'a>,
    quorum: QuorumTable,
}

struct Totals {
    brokers_running: usize,
    topics: usize,
    internal_topics: usize,
    partitions: usize,
    lag: Lag,
    /// The number of brokers whose log directories are not known.
    unmeasured_brokers: usize,
    /// The used fraction of the fullest disk.
    disk_use: Option<f64>,
}

impl Totals {
    fn of(snapshot: &Snapshot) -> Self {
        let brokers = snapshot.brokers.values();
        let lags = snapshot.groups.iter().map(|it| it.lag);
        Self {
            brokers_running: brokers.clone().filter(|it| it.answers()).count(),
            topics: snapshot.sum(|it| usize::from(!it.is_internal)),
            internal_topics: snapshot.sum(|it| usize::from(it.is_internal)),
            partitions: snapshot.sum(Topic::partitions),
            lag: lags.fold(Lag::default(), Lag::plus),
            unmeasured_brokers: brokers.clone().filter(|it| it.directories.is_err()).count(),
            disk_use: brokers.filter_map(|it| it.disk_use()).reduce(f64::max),
        }
    }
}

async fn overview(visit: Visit) -> Result<Response> {
    let health = visit.health().await;
    let snapshot = visit.snapshot().await?;

    let mut groups: Vec<_> = snapshot.groups.iter().filter(|it| !it.is_mirror).collect();
    groups.sort_by_key(|it| Reverse(it.lag.known));
    groups.truncate(TOP);
    let backlogs = groups.iter().map(|it| &it.backlog).collect();
    let age_ms: i64 = snapshot.began.elapsed().as_millis().saturate();
    let (cluster_links, times, mirrors) = tokio::join!(
        Links::load(visit.admin(), &snapshot),
        visit.time_lags(backlogs, format::now_ms() - age_ms),
        Mirrors::find(&visit, &snapshot)
    );
    let topics = snapshot.topics.iter().filter(|(_, it)| !it.is_internal);
    let mut topics: Vec<_> = topics.map(|(name, topic)| (&**name, topic)).collect();
    topics.sort_by_key(|(_, it)| Reverse(it.size));
    topics.truncate(TOP);

    let chart = |title, unit, series| Chart::new(title, unit, visit.history().points(&series));
    let mut charts = vec![chart(
        "Records in, without internal topics",
        Unit::PerSecond,
        Series::Records,
    )];
    if snapshot.size().is_some() {
        charts.push(chart(
            "Bytes in, without internal topics",
            Unit::BytesPerSecond,
            Series::Bytes,
        ));
    }
    let mut frame = visit
        .frame(Section::Overview, "Overview")
        .showing(&snapshot);
    frame.alarm = None;
    render(&Page {
        frame,
        snapshot: &snapshot,
        totals: Totals::of(&snapshot),
        health: &health,
        verdict: Verdict::full(&visit, &health).live(),
        charts,
        groups: groups.into_iter().zip(times).collect(),
        cluster_links,
        mirrors,
        topics,
        brokers: BrokerTable::new(&snapshot, &health, visit.listing("id")),
        quorum: QuorumTable::new(&health),
    })
}
