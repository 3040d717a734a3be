//! The brokers, their log directories and settings, and the metadata quorum.

mod quorum;

use askama::Template;
use axum::{Router, response::Response};
use ottla_advisor::health::Health;
use ottla_client::ConfigResource;

pub(super) use self::quorum::QuorumTable;
use super::configs::{self, ConfigTable};
use crate::{
    error::{Error, Result},
    form::Fields,
    format,
    routing::{get, post},
    snapshot::{Broker, Snapshot},
    ui::{DiskUse, Frame, Listing, Section, SortKey, broker_label, broker_tone, render},
    urls::Name,
    visit::Visit,
};

pub(super) fn routes() -> Router {
    Router::new()
        .route("/brokers", get(list))
        .route("/brokers/{id}", get(detail).merge(post(configure)))
}

/// The card with all brokers.
#[derive(Template)]
#[template(path = "brokers/table.html")]
pub(super) struct BrokerTable<'a> {
    list: Listing,
    rows: Vec<&'a Broker>,
    controller: Option<i32>,
    has_racks: bool,
    /// The mean number of partitions that a running broker leads.
    mean_leaders: f64,
    /// Whether some broker does not lead as many partitions as prefer it.
    is_displaced: bool,
}

impl askama::filters::HtmlSafe for BrokerTable<'_> {}

impl<'a> BrokerTable<'a> {
    pub(super) fn new(snapshot: &'a Snapshot, health: &Health, mut list: Listing) -> Self {
        let mut rows: Vec<_> = snapshot.brokers.values().collect();
        let running = rows.iter().filter(|it| it.shares_load()).count();
        let leaders: usize = rows
            .iter()
            .filter(|it| it.shares_load())
            .map(|it| it.leaders)
            .sum();
        list.sort(&mut rows, |row, column| match column {
            "rack" => SortKey::Text(row.rack().unwrap_or_default()),
            "replicas" => SortKey::number(row.replicas),
            "leaders" => SortKey::number(row.leaders),
            "size" => SortKey::number(row.size()),
            "disk" => SortKey::number(row.disk_use()),
            _ => SortKey::number(row.id),
        });
        Self {
            controller: health.voters.as_ref().and_then(|it| it.leader),
            has_racks: rows.iter().any(|it| it.rack().is_some()),
            mean_leaders: leaders as f64 / running.max(1) as f64,
            is_displaced: rows
                .iter()
                .any(|it| it.answers() && it.leaders < it.preferred),
            rows: list.page(rows),
            list,
        }
    }

    /// How far the broker's number of leaders is from the mean, and whether moving leaders would be worthwhile.
    fn skew(&self, broker: &Broker) -> (String, bool) {
        let excess = broker.leaders as f64 - self.mean_leaders;
        if !broker.shares_load() || self.mean_leaders == 0.0 {
            return (format::percent(None::<f64>), false);
        }
        let percent = (excess / self.mean_leaders * 100.0).round();
        let text = if percent == 0.0 {
            "0%".to_owned()
        } else {
            format!("{percent:+}%")
        };
        (text, percent.abs() > 20.0 && excess.abs() > 1.0)
    }
}

#[derive(Template)]
#[template(path = "brokers/list.html")]
struct List<'a> {
    frame: Frame,
    brokers: BrokerTable<'a>,
    quorum: QuorumTable,
}

async fn list(visit: Visit) -> Result<Response> {
    let health = visit.health().await;
    let snapshot = visit.snapshot().await?;
    render(&List {
        frame: visit.frame(Section::Brokers, "Brokers").showing(&snapshot),
        brokers: BrokerTable::new(&snapshot, &health, visit.listing("id")),
        quorum: QuorumTable::new(&health),
    })
}

#[derive(Template)]
#[template(path = "brokers/detail.html")]
struct Detail<'a> {
    frame: Frame,
    broker: &'a Broker,
    settings: Option<Result<ConfigTable>>,
}

fn find<'a>(snapshot: &'a Snapshot, id: &str) -> Result<&'a Broker> {
    let broker = id.parse().ok().and_then(|id| snapshot.brokers.get(&id));
    broker.ok_or_else(|| Error::not_found(format!("There is no broker {id}.")))
}

async fn detail(visit: Visit, Name(id): Name) -> Result<Response> {
    let snapshot = visit.snapshot().await?;
    let broker = find(&snapshot, &id)?;
    let mut settings = None;
    if broker.answers() {
        settings = Some(ConfigTable::load(&visit, &ConfigResource::broker(broker.id)).await);
    }
    render(&Detail {
        frame: visit
            .frame(Section::Brokers, format!("Broker {}", broker.id))
            .showing(&snapshot),
        broker,
        settings,
    })
}

async fn configure(visit: Visit, Name(id): Name, form: Fields) -> Result<Response> {
    let id = find(&*visit.snapshot().await?, &id)?.id;
    configs::change(&visit, &ConfigResource::broker(id), &form).await
}
