//! The tab with a topic's partitions.

use askama::Template;
use axum::response::Response;
use ottla_advisor::{health::PartitionState, tiering::PartitionReport};
use ottla_client::PartitionMetadata;

use super::{
    describe::Described,
    tiers::{Tiered, Tiers, lag_text},
};
use crate::{
    error::{Error, Result},
    format,
    history::Series,
    snapshot::{Topic, total},
    ui::{Chart, Frame, Listing, SortKey, TopicHeader, TopicTab, Unit, render},
    urls::Name,
    verdicts::partition_state,
    visit::Visit,
};

#[derive(Template)]
#[template(path = "topics/partitions.html")]
struct Page<'a> {
    frame: Frame,
    header: TopicHeader,
    partitions: usize,
    under_replicated: usize,
    offline: usize,
    records: Option<i64>,
    size: String,
    chart: Chart,
    offset_error: Option<&'a Error>,
    tiered: Option<&'a Tiered>,
    tier_error: Option<&'a Error>,
    list: Listing,
    rows: Vec<Row<'a>>,
}

struct Row<'a> {
    partition: &'a PartitionMetadata,
    state: PartitionState,
    start: Option<i64>,
    end: Option<i64>,
    size: Option<i64>,
    /// The leader's report, if the topic is tiered.
    tier: Option<&'a PartitionReport>,
}

impl Row<'_> {
    fn records(&self) -> Option<i64> {
        Some(self.end?.saturating_sub(self.start?).max(0))
    }

    fn local_start(&self) -> Option<i64> {
        self.tier.map(|it| it.local_start.0)
    }

    fn remote_size(&self) -> Option<u64> {
        self.tier.map(|it| it.remote_bytes)
    }

    fn upload_lag(&self) -> String {
        self.tier.map_or_else(
            || format::duration(None::<i64>),
            |it| lag_text(it.upload_lag),
        )
    }

    fn missing_replicas(&self) -> usize {
        self.partition
            .replicas
            .len()
            .saturating_sub(self.partition.isr.len())
    }
}

pub(super) async fn page(visit: Visit, Name(name): Name) -> Result<Response> {
    let described = Described::load(visit.admin(), &name).await?;
    let (ranges, snapshot) = tokio::join!(described.ranges(visit.admin()), visit.snapshot());
    let (snapshot, health) = (snapshot?, visit.health().await);
    let topic = snapshot.topics.get(&*name);
    let tiers = Tiers::load(visit.admin(), topic.map(|it| (&*name, it)).as_slice()).await;
    let tiered = tiers.topic(&name);
    let series = Series::TopicRecords(name);
    if let Some(rate) = topic.and_then(|it| it.records_per_second()) {
        visit.history().record(series.clone(), rate);
    }

    let rows = described.partitions.iter().map(|partition| {
        let (start, end) = ranges
            .get(&partition.index)
            .and_then(|it| it.clone().ok())
            .unzip();
        let size = topic.and_then(|it| it.partition_size(partition.index));
        Row {
            partition,
            state: partition_state(&health, partition),
            start,
            end,
            size,
            tier: tiered.and_then(|it| it.partition(partition.index)),
        }
    });
    let mut rows: Vec<_> = rows.collect();
    let mut list = visit.listing("partition");
    list.sort(&mut rows, |row, column| match column {
        "leader" => SortKey::number(row.partition.leader),
        "replicas" => SortKey::number(row.missing_replicas()),
        "records" => SortKey::number(row.records()),
        "size" => SortKey::number(row.size),
        "remote" => SortKey::number(row.remote_size()),
        "upload" => SortKey::number(
            row.tier
                .and_then(|it| it.upload_lag)
                .map(|it| it.as_secs_f64()),
        ),
        _ => SortKey::number(row.partition.index),
    });
    let (frame, header) = described.heading(&visit, TopicTab::Partitions);
    let count = |state| rows.iter().filter(|it| it.state == state).count();
    render(&Page {
        frame: frame.showing(&snapshot),
        header,
        partitions: rows.len(),
        under_replicated: count(PartitionState::UnderReplicated),
        offline: count(PartitionState::Offline),
        records: total(rows.iter().map(Row::records))
            .filter(|_| rows.iter().all(|it| it.records().is_some())),
        size: topic.map_or_else(|| format::bytes(None::<i64>), Topic::size_text),
        chart: Chart::new(
            "Records in",
            Unit::PerSecond,
            visit.history().points(&series),
        ),
        offset_error: ranges.values().find_map(|it| it.as_ref().err()),
        tiered,
        tier_error: tiers.error.as_ref(),
        rows: list.page(rows),
        list,
    })
}
