//! The tabs with the consumers and the producers of a topic.

use std::collections::{BTreeMap, BTreeSet};

use askama::Template;
use axum::response::Response;
use ottla_client::admin::{
    groups::{GroupDescription, GroupMember},
    transactions::TransactionFilter,
};

use super::describe::Described;
use crate::{
    error::{Error, Result},
    format,
    lag::Lag,
    snapshot::Group,
    ui::{Frame, Listing, SortKey, StateBadge, TopicHeader, TopicTab, render},
    urls::{self, Name},
    visit::Visit,
};

/// The most members that a group's row names.
const NAMED_MEMBERS: usize = 12;

#[derive(Template)]
#[template(path = "topics/consumers.html")]
struct Consumers<'a> {
    frame: Frame,
    header: TopicHeader,
    error: Option<Error>,
    list: Listing,
    rows: Vec<ConsumerRow<'a>>,
}

struct ConsumerRow<'a> {
    group: &'a Group,
    lag: Lag,
    /// The members that have partitions of the topic, with the list of these.
    owners: Vec<(&'a GroupMember, String)>,
}

fn owners<'a>(group: &'a GroupDescription, topic: &str) -> Vec<(&'a GroupMember, String)> {
    let owners = group.members.iter().filter_map(|member| {
        let assigned = member.assignment.iter().filter(|it| &*it.topic == topic);
        let mut indexes: Vec<_> = assigned.map(|it| it.partition.0).collect();
        indexes.sort_unstable();
        (!indexes.is_empty()).then(|| (member, format::list(indexes)))
    });
    owners.collect()
}

pub(super) async fn consumers(visit: Visit, Name(name): Name) -> Result<Response> {
    let described = Described::load(visit.admin(), &name).await?;
    let snapshot = visit.snapshot().await?;
    let mut list = visit.listing("-lag");
    let mut readers = snapshot
        .topics
        .get(&*name)
        .map(|it| snapshot.readers(it))
        .unwrap_or_default();
    readers.retain(|(group, _)| list.matches(&group.listing.id));
    list.sort(&mut readers, |(group, lag), column| match column {
        "group" => SortKey::Text(&group.listing.id),
        "state" => SortKey::Text(group.listing.state.name()),
        _ => SortKey::number(lag.known),
    });
    let readers = list.page(readers);

    let active = readers.iter().filter(|(group, _)| group.members > 0);
    let listings: Vec<_> = active.map(|(group, _)| group.listing.clone()).collect();
    let details = visit
        .admin()
        .group_positions(&listings, &BTreeSet::new())
        .await;
    let error = details
        .values()
        .find_map(|it| it.as_ref().err())
        .cloned()
        .map(Error::from);
    let rows = readers.into_iter().map(|(group, lag)| {
        let detail = details
            .get(&group.listing.id)
            .and_then(|it| it.as_ref().ok());
        let owners = detail
            .map(|it| owners(it.group(), &name))
            .unwrap_or_default();
        ConsumerRow { group, lag, owners }
    });
    let (frame, header) = described.heading(&visit, TopicTab::Consumers);
    render(&Consumers {
        frame: frame.showing(&snapshot),
        header,
        error: error.or_else(|| snapshot.group_error.clone()),
        list,
        rows: rows.collect(),
    })
}

#[derive(Template)]
#[template(path = "topics/producers.html")]
struct Producers {
    frame: Frame,
    header: TopicHeader,
    error: Option<Error>,
    list: Listing,
    rows: Vec<ProducerRow>,
}

#[derive(Default)]
struct ProducerRow {
    id: i64,
    epoch: i16,
    transactional_id: Option<String>,
    partitions: Vec<i32>,
    last_write_ms: i64,
    is_in_transaction: bool,
}

pub(super) async fn producers(visit: Visit, Name(name): Name) -> Result<Response> {
    let admin = visit.admin();
    let described = Described::load(admin, &name).await?;
    let mut error = None;
    let mut producers: BTreeMap<i64, ProducerRow> = BTreeMap::new();
    for (partition, states) in admin.describe_producers(&described.led(), None).await {
        for state in states
            .map_err(|it| error = Some(it.into()))
            .unwrap_or_default()
        {
            let row = producers.entry(state.producer_id).or_default();
            row.id = state.producer_id;
            row.epoch = row.epoch.max(state.producer_epoch);
            row.partitions.push(partition.partition.0);
            row.last_write_ms = row.last_write_ms.max(state.last_timestamp_ms);
            row.is_in_transaction |= state.transaction_start_offset.is_some();
        }
    }
    let mut rows: Vec<_> = producers.into_values().collect();
    let mut list = visit.listing("-written");
    list.sort(&mut rows, |row, column| match column {
        "id" => SortKey::number(row.id),
        _ => SortKey::number(row.last_write_ms),
    });
    let mut rows = list.page(rows);
    if !rows.is_empty() {
        let mut filter = TransactionFilter::default();
        filter.producer_ids = rows.iter().map(|it| it.id).collect();
        let listed = admin.list_transactions(&filter).await;
        for transaction in listed
            .map_err(|it| error = Some(it.into()))
            .unwrap_or_default()
        {
            if let Some(row) = rows.iter_mut().find(|it| it.id == transaction.producer_id) {
                row.transactional_id = Some(transaction.transactional_id);
            }
        }
    }
    let (frame, header) = described.heading(&visit, TopicTab::Producers);
    render(&Producers {
        frame,
        header,
        error,
        list,
        rows,
    })
}
