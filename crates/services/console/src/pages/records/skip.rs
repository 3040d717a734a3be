//! The record that a group is to skip: its excerpt for a preview, and the choice of the group.

use askama::Template;
use axum::{http::StatusCode, response::Response};
use ottla_client::{
    Isolation, TopicPartition,
    admin::groups::{GroupFilter, GroupKind, GroupLag, Waiting},
};
use ottla_operations::{
    records::{Keep, Record, Scan, Stop, Transaction},
    schemas::Decoding,
};

use super::{
    context::Context,
    detail::{self, Place},
    selection::Selection,
    text::Shown,
    views::{Views, displayed},
};
use crate::{
    change::Change,
    error::{Error, Result},
    format,
    ui::{Frame, TopicHeader, render},
    urls,
};

/// The start of a record's key and value.
pub(in crate::pages) struct Excerpt {
    pub(in crate::pages) offset: i64,
    pub(in crate::pages) transaction: Transaction,
    timestamp: i64,
    key: String,
    value: String,
    link: String,
}

impl Excerpt {
    /// The record at `offset`, whatever became of its transaction.
    pub(in crate::pages) async fn at(
        context: &Context,
        partition: i32,
        offset: i64,
    ) -> Result<Self> {
        let record = detail::fetch(context, Place { partition, offset }).await;
        Ok(Self::of(context, record?).await)
    }

    /// The first record from `offset` on that a consumer with this `isolation` would receive.
    pub(in crate::pages) async fn first_from(
        context: &Context,
        partition: i32,
        offset: i64,
        isolation: Isolation,
    ) -> Result<Option<Self>> {
        let _slot = context.slots.short().await?;
        let mut selection = Selection::between(&context.topic, partition, offset, i64::MAX);
        selection.search.shows_aborted = isolation == Isolation::ReadUncommitted;
        let plan = selection.resolve(&context.topic, Keep::Whole).await?.plan;
        let scan = Scan::new(context.topic.clone(), plan, detail::BUDGET);
        let mut outcome = scan.collect(usize::MAX).await?;
        // The scan passes over a batch that it cannot read, so the record that it has found may not be the first.
        if !outcome.problems.is_empty() {
            return Err(Error::new(
                StatusCode::UNPROCESSABLE_ENTITY,
                outcome.problems.join(" "),
            ));
        }
        match outcome.records.pop() {
            Some(record) => Ok(Some(Self::of(context, record).await)),
            None if outcome.stop == Stop::End => Ok(None),
            None => Err(Error::new(
                StatusCode::GATEWAY_TIMEOUT,
                "The leader did not return the record in time.",
            )),
        }
    }

    async fn of(context: &Context, mut record: Record) -> Self {
        Views::AUTOMATIC.decoder(context).apply(&mut record).await;
        let excerpt = |bytes: &Option<Vec<u8>>, decoding: &Decoding| {
            let (text, _) = displayed(bytes.as_deref(), 0, decoding);
            Shown::excerpt(text)
        };
        Self {
            offset: record.offset,
            transaction: record.transaction,
            timestamp: record.timestamp,
            key: excerpt(&record.content.key, &record.decoded_key),
            value: excerpt(&record.content.value, &record.decoded_value),
            link: context.path(&format!("{}/{}", record.partition, record.offset)),
        }
    }

    pub(in crate::pages) fn add_to(self, change: Change) -> Change {
        change
            .fact("Time", format::time(self.timestamp))
            .fact("Key", self.key)
            .fact("Value", self.value)
            .private(&["Key", "Value"])
            .link("Show the whole record", self.link)
    }
}

#[derive(Template)]
#[template(path = "records/skip.html")]
struct Page<'a> {
    frame: Frame,
    header: TopicHeader,
    base: &'a str,
    topic: &'a str,
    place: Place,
    groups: Vec<Row>,
    /// The errors of groups whose offsets are unknown.
    failures: Vec<String>,
}

/// A group that has not passed the record.
struct Row {
    id: String,
    committed: Option<i64>,
    /// The offset of the first record that waits for the group, if that is known.
    next: Option<i64>,
}

impl Row {
    fn of(lag: GroupLag, partition: &TopicPartition, offset: i64) -> Option<Self> {
        let position = lag.partitions.get(partition);
        // A consumer that fails before its first commit leaves a group without any partition.
        let may_read = position.map_or_else(
            || lag.partitions.is_empty() && lag.group.protocol_type == "consumer",
            |it| it.committed <= Some(offset) && it.waiting != Waiting::Unsubscribed,
        );
        let committed = position.and_then(|it| it.committed);
        let next = match position.map(|it| it.waiting) {
            Some(Waiting::Record(next)) => Some(next),
            _ => committed.filter(|it| *it == offset),
        };
        (may_read && lag.group.kind != GroupKind::Share).then_some(Self {
            id: lag.group.id,
            committed,
            next,
        })
    }
}

pub(super) async fn page(context: Context, place: Place) -> Result<Response> {
    let admin = context.visit.admin();
    let listed = admin.list_groups(&GroupFilter::default()).await?;
    let wanted = TopicPartition::new(context.topic.name(), place.partition);
    let (mut groups, mut failures) = (Vec::new(), Vec::new());
    let all_run = admin.check_group_coordinators().await;
    failures.extend(all_run.err().map(|it| it.to_string()));
    for (id, lag) in admin.group_lags(&listed).await {
        match lag.map_err(Error::from) {
            Ok(lag) => groups.extend(Row::of(lag, &wanted, place.offset)),
            // The group was deleted meanwhile.
            Err(error) if error.status == StatusCode::NOT_FOUND => {}
            Err(error) => failures.push(format!("{id}: {error}")),
        }
    }
    groups.sort_by_key(|it| std::cmp::Reverse(it.committed));
    render(&Page {
        frame: context.frame("Skip a record"),
        header: context.header(),
        base: &context.base,
        topic: context.topic.name(),
        place,
        groups,
        failures,
    })
}
