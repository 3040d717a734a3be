//! The facts about a topic of the source that explain a gap in its offsets.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    sync::Arc,
    time::Duration,
};

use ottla_client::{Admin, ClientError, ConfigEntry, ConfigResource};
use ottla_types::cluster_mirror::{MirrorState, STATE};
use tokio::time::Instant;
use tracing::debug;

use super::{holes, reader::Request};
use crate::{Problem, Report};

const RETENTION: &str = "delete.retention.ms";
const POLICY: &str = "cleanup.policy";
/// The time for which abort markers cause no lookup, after a broker has told no losses.
const SILENT_TIME: Duration = Duration::from_secs(60);

/// Whether a broker of the source tells its losses.
#[derive(Clone, Copy, Debug, Default)]
pub(super) enum Telling {
    #[default]
    Unknown,
    Yes,
    /// The broker had never told its losses when it was last asked, at this time.
    Silent(Instant),
}

impl Telling {
    /// Whether its markers may be stand-ins for lost records.
    pub(super) fn is_possible(self) -> bool {
        !matches!(self, Self::Silent(time) if time.elapsed() < SILENT_TIME)
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct GapFacts {
    pub(super) delete_retention_ms: i64,
    pub(super) is_compacted: bool,
    is_copy: bool,
    /// If the topic is a copy itself, the ranges that each of its partitions lacks.
    pub(super) lost: BTreeMap<i32, Vec<(i64, i64)>>,
    /// The recorded holes of each partition, if the source tells its losses.
    pub(super) holes: Option<BTreeMap<i32, Vec<Range<i64>>>>,
}

impl GapFacts {
    fn of(entries: Result<Vec<ConfigEntry>, ClientError>) -> Result<Self, Problem> {
        let entries = entries.map_err(|it| {
            Problem::passing(format!("Cannot read the source's {RETENTION}: {it}"))
        })?;
        let value = |key: &str| entries.iter().find(|it| it.name == key)?.value.as_deref();
        let retention = value(RETENTION).and_then(|it| it.trim().parse().ok());
        Ok(Self {
            delete_retention_ms: retention
                .ok_or_else(|| Problem::passing(format!("The source names no {RETENTION}.")))?,
            is_compacted: value(POLICY).is_none_or(|it| it.contains("compact")),
            is_copy: value(STATE).is_some_and(|it| MirrorState::named(it).is_copy()),
            lost: BTreeMap::new(),
            holes: None,
        })
    }
}

/// Reads the facts after a response.
pub(super) async fn look_up(
    request: &Request,
    topics: BTreeSet<Arc<str>>,
    telling: &mut Telling,
) -> BTreeMap<Arc<str>, Result<GapFacts, Problem>> {
    if topics.is_empty() {
        return BTreeMap::new();
    }
    let (source, broker) = (&request.clients.admin, request.broker);
    let names = Vec::from_iter(topics.iter().cloned());
    let (mut all, holes) = tokio::join!(
        describe(source, broker, topics),
        holes::look_up(source, broker, &names)
    );
    let tells_losses = matches!(telling, Telling::Yes) || matches!(holes, Ok(Some(_)));
    *telling = match tells_losses {
        true => Telling::Yes,
        false => Telling::Silent(Instant::now()),
    };
    for (name, result) in &mut all {
        let id = request.metadata.topics.get(name).map(|it| it.id);
        match (result.as_mut(), &holes) {
            (Err(_), _) | (_, Ok(None)) => {}
            (Ok(facts), Ok(Some(holes))) => {
                let own = holes.iter().filter(|it| Some(it.0.0) == id);
                facts.holes = Some(own.map(|(id, it)| (id.1.0, it.clone())).collect());
            }
            // Apache Kafka may never answer, so its gaps do not wait.
            (Ok(_), Err(_)) if !tells_losses => {}
            (Ok(_), Err(reason)) => {
                *result = Err(Problem::passing(format!(
                    "The source's losses cannot be read: {reason}"
                )));
            }
        }
    }
    all
}

/// Reads the settings, which the copy's own follow too late, and the lost offsets of topics that are copies.
async fn describe(
    source: &Admin,
    broker: i32,
    topics: BTreeSet<Arc<str>>,
) -> BTreeMap<Arc<str>, Result<GapFacts, Problem>> {
    let resources = Vec::from_iter(topics.iter().map(|it| ConfigResource::topic(&**it)));
    let described = source
        .describe_config_keys(&resources, &[RETENTION, POLICY, STATE])
        .await;
    let mut all = BTreeMap::from_iter(
        topics
            .into_iter()
            .zip(described.into_iter().map(GapFacts::of)),
    );
    if !all.values().flatten().any(|it| it.is_copy) {
        return all;
    }
    let report = report_of(source, broker).await;
    for (name, result) in &mut all {
        match (result.as_mut().ok().filter(|it| it.is_copy), &report) {
            (None, _) => {}
            (Some(facts), Ok(report)) => {
                let topic = report.topics.iter().filter(|it| *it.name == **name);
                let partitions = topic.flat_map(|it| &it.partitions);
                facts.lost = partitions.map(|it| (it.index, it.lost.clone())).collect();
            }
            (Some(_), Err(reason)) => {
                *result = Err(Problem::passing(format!(
                    "The source's topic is a copy itself, and its losses cannot be read: {reason}"
                )));
            }
        }
    }
    all
}

async fn report_of(source: &Admin, broker: i32) -> Result<Report, String> {
    match source.mirror_report(broker).await {
        Ok(Some(bytes)) => serde_json::from_slice(&bytes).map_err(|it| it.to_string()),
        Ok(None) => Ok(Report::default()),
        Err(error) if error.is_transient() => Err(source.cluster().explain_at(broker, &error)),
        Err(error) => {
            debug!("The source of a link does not tell the losses of its own links: {error}");
            Ok(Report::default())
        }
    }
}
