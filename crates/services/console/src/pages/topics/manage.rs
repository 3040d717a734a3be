//! The tab that adds partitions, changes the replication factor, purges records and deletes a topic.

use std::collections::BTreeMap;

use askama::Template;
use axum::response::Response;
use ottla_client::{Admin, NewPartitions};
use ottla_operations::deleted::DeletionPolicy;
use ottla_types::{cluster_mirror::MirrorState, text::abridged};
use serde_json::json;

use super::{
    deleted::with_consequences,
    describe::{Described, all_succeeded},
};
use crate::{
    change::{self, Change, Done, settle},
    error::{Error, Result},
    form::Fields,
    format, linking,
    snapshot::total,
    ui::{Frame, Section, TopicHeader, TopicTab, render},
    urls::{self, Name},
    visit::Visit,
};

/// The most partitions that a result names.
const NAMED_PARTITIONS: usize = 20;

#[derive(Template)]
#[template(path = "topics/manage.html")]
struct Page {
    frame: Frame,
    header: TopicHeader,
    path: String,
    name: String,
    partitions: usize,
    /// The fewest replicas that a partition has.
    replicas: usize,
    /// The reason why a system topic only gets other replicas here.
    protection: Option<String>,
    /// The reason why the pattern of protected topics forbids a deletion.
    deletion_refusal: Option<String>,
    mirror_state: MirrorState,
}

pub(super) async fn page(visit: Visit, Name(name): Name) -> Result<Response> {
    visit.check_writable()?;
    let topic = Described::load(visit.admin(), &name).await?;
    let protection = protection(visit.admin(), &name).await?;
    // If the settings cannot be read, the preview says so.
    let policy = DeletionPolicy::load(visit.admin()).await.ok();
    let (frame, header) = topic.heading(&visit, TopicTab::Manage);
    let replicas = topic.partitions.iter().map(|it| it.replicas.len());
    render(&Page {
        frame,
        header,
        path: urls::topic(&name),
        protection,
        deletion_refusal: policy.and_then(|it| it.refusal(&name)),
        mirror_state: linking::state_of(visit.admin(), &name).await,
        name,
        partitions: topic.partitions.len(),
        replicas: replicas.min().unwrap_or(1),
    })
}

async fn protection(admin: &Admin, name: &str) -> Result<Option<String>> {
    let consequence = "deleting it, purging it or adding partitions would put them out of reach";
    Ok(admin
        .protected_topic(name)
        .await?
        .map(|it| it.refusal(name, consequence)))
}

/// The topic that is to be changed, unless it is protected.
async fn target(admin: &Admin, name: &str) -> Result<Described> {
    let topic = Described::load(admin, name).await?;
    if let Some(reason) = protection(admin, name).await? {
        return Err(Error::invalid(reason));
    }
    Ok(topic)
}

fn change_of(topic: &Described, title: &str) -> Change {
    let change = Change::new(Section::Topics, title, urls::topic(&topic.name) + "/manage")
        .fact("Topic", &topic.name)
        .of_topic(topic.id);
    if topic.is_internal {
        return change.warning("The brokers keep their own state in this topic. Changing it can lose offsets or transactions.");
    }
    change
}

pub(super) async fn add_partitions(
    visit: Visit,
    Name(name): Name,
    form: Fields,
) -> Result<Response> {
    let admin = visit.admin();
    let topic = target(admin, &name).await?;
    let now = topic.partitions.len();
    let total: i32 = form.required_number("partitions", 1)?;
    if !usize::try_from(total).is_ok_and(|it| it > now) {
        return Err(Error::invalid(format!(
            "The topic has {}. Enter a larger total.",
            format::plural(now, "partition")
        ))
        .at("partitions"));
    }
    let command = visit
        .command("topics")
        .arg("--alter")
        .option("--topic", literal_pattern(&name));
    let action = async {
        let request = NewPartitions {
            topic: name.clone(),
            total,
            assignments: None,
        };
        all_succeeded(admin.create_partitions(&[request]).await?)?;
        settle(|| async {
            Described::load(admin, &name)
                .await
                .is_ok_and(|it| it.partitions.len() > now)
        })
        .await;
        Ok(Done::new(
            format!("{name} has {total} partitions now."),
            urls::topic(&name) + "/partitions",
        ))
    };
    change_of(&topic, "Add partitions")
        .fact("Partitions", format!("{now} → {total}"))
        .warning("Partitions cannot be removed again. New records with a key may go to another partition than earlier ones.")
        .command(command.option("--partitions", total))
        .run(&visit, &form, action)
        .await
}

/// `ottla topics` takes `--topic` as a regular expression, in which a dot would match the names of other topics.
pub(super) fn literal_pattern(name: &str) -> String {
    name.replace('.', "\\.")
}

/// The offset before which each partition is purged. A confirmation has those of its preview, so that records which
/// have arrived since then are kept.
fn purge_targets(
    form: &Fields,
    ranges: &BTreeMap<i32, Result<(i64, i64)>>,
) -> Result<BTreeMap<i32, i64>> {
    if let Some(pinned) = change::pinned(form, "offsets") {
        return serde_json::from_str(pinned)
            .map_err(|error| Error::invalid(format!("The offsets are not valid: {error}.")));
    }
    let only: Option<i32> = form.number("partition", 0)?;
    // To the brokers, -1 means the end.
    let before: Option<i64> = form.number("before", 0)?;
    if let Some(index) = only.filter(|it| !ranges.contains_key(it)) {
        return Err(Error::invalid(format!("The topic has no partition {index}.")).at("partition"));
    }
    let mut targets = BTreeMap::new();
    for (index, range) in ranges
        .iter()
        .filter(|(index, _)| only.is_none_or(|it| it == **index))
    {
        let (start, end) = range.clone()?;
        let offset = before.unwrap_or(end);
        if offset > end && end > start {
            return Err(Error::invalid(format!(
                "The offset {offset} is beyond the end of partition {index}, which is {end}. Enter an offset up to {end}, choose \
                 another partition, or leave the offset empty to purge all records."
            )).at("before"));
        }
        if (start + 1..=end).contains(&offset) {
            targets.insert(*index, offset);
        }
    }
    Ok(targets)
}

pub(super) async fn purge(visit: Visit, Name(name): Name, form: Fields) -> Result<Response> {
    let admin = visit.admin();
    let topic = target(admin, &name).await?;
    let ranges = topic.ranges(admin).await;
    let targets = purge_targets(&form, &ranges)?;
    if targets.is_empty() {
        return Err(Error::invalid("There are no such records to purge."));
    }
    let (mut rows, mut records) = (Vec::new(), 0_i64);
    for (index, offset) in &targets {
        let range = ranges.get(index).filter(|_| *offset >= 0).cloned();
        let (start, _) = range.ok_or_else(|| {
            Error::invalid(format!("Partition {index} has no offset {offset}."))
        })??;
        let count = offset.saturating_sub(start).max(0);
        records = records.saturating_add(count);
        rows.push(vec![
            index.to_string(),
            format::count(start),
            format::count(offset),
            format::count(count),
        ]);
    }
    let entries = targets
        .iter()
        .map(|(index, offset)| json!({"topic": name, "partition": index, "offset": offset}));
    let file = json!({"version": 1, "partitions": entries.collect::<Vec<_>>()});
    let command = visit
        .command("delete-records")
        .option("--offset-json-file", "/dev/stdin");
    let action = async {
        let before: Vec<_> = targets
            .iter()
            .map(|(index, offset)| (topic.partition(*index), *offset))
            .collect();
        let results = admin.delete_records(&before).await;
        let purged = results.values().flatten().count();
        if let Some((partition, Err(error))) = results.into_iter().find(|(_, it)| it.is_err()) {
            let mut error = Error::from(error);
            error.message = format!(
                "{partition}: {} {purged} of {} partitions were purged.",
                error.message,
                before.len()
            );
            return Err(error);
        }
        let starts = targets
            .iter()
            .map(|(index, offset)| format!("{offset} in partition {index}"));
        let message = format!(
            "Purged up to {} from {name}. Its first offset is now {}.",
            format::plural(records, "record"),
            abridged(Vec::from_iter(starts), NAMED_PARTITIONS)
        );
        Ok(Done::new(message, urls::topic(&name) + "/partitions"))
    };
    change_of(&topic, "Purge records")
        .table(
            &["Partition", "First offset", "New first offset", "Records"],
            rows,
        )
        .destructive(format!(
            "Up to {} will be deleted for good.",
            format::plural(records, "record")
        ))
        .confirm_by_typing(&name)
        .pin("offsets", json!(targets))
        .command(command.stdin(&file.to_string()))
        .run(&visit, &form, action)
        .await
}

pub(super) async fn delete(visit: Visit, Name(name): Name, form: Fields) -> Result<Response> {
    let admin = visit.admin();
    let topic = target(admin, &name).await?;
    let (ranges, snapshot) = tokio::join!(topic.ranges(admin), visit.snapshot());
    let snapshot = snapshot?;
    let records = total(
        ranges
            .into_values()
            .map(|it| it.ok().map(|(start, end)| end.saturating_sub(start))),
    );
    let readers = snapshot
        .topics
        .get(&*name)
        .map(|it| snapshot.readers(it))
        .unwrap_or_default();
    let unknown = snapshot
        .group_error
        .as_ref()
        .map(|_| "perhaps groups that could not be loaded");
    let mut readers = Vec::from_iter(readers.iter().map(|(group, _)| &*group.listing.id));
    readers.sort_unstable();
    readers.extend(unknown);
    let action = async {
        all_succeeded(admin.delete_topics(std::slice::from_ref(&name)).await?)?;
        settle(|| async { Described::load(admin, &name).await.is_err() }).await;
        Ok(Done::new(format!("Deleted the topic {name}."), "/topics"))
    };
    let mut change = change_of(&topic, "Delete topic");
    if linking::state_of(admin, &name).await.is_copy() {
        change = change.warning("The topic is a link's copy. The link then reports it as failed, and copies it again only after --recover.");
    }
    with_consequences(change, admin, std::slice::from_ref(&name))
        .await
        .fact("Partitions", topic.partitions.len())
        .fact("Records", format::count(records))
        .informational(&["Records"])
        .depends_on(
            "the topic has got its first records, or lost its last",
            records == Some(0),
        )
        .fact("Read by", format::list(readers))
        .confirm_by_typing(&name)
        .command(
            visit
                .command("topics")
                .arg("--delete")
                .option("--topic", literal_pattern(&name)),
        )
        .run(&visit, &form, action)
        .await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_purge_beyond_the_end_of_a_partition_with_records_is_refused() {
        let ranges = BTreeMap::from([(0, Ok((0, 9))), (1, Ok((2, 5))), (2, Ok((1, 1)))]);
        let targets = |query: &str| purge_targets(&Fields::decode(query.as_bytes()), &ranges);
        assert_eq!(targets("").unwrap(), [(0, 9), (1, 5)].into());
        assert_eq!(targets("before=5").unwrap(), [(0, 5), (1, 5)].into());
        assert_eq!(targets("before=6&partition=0").unwrap(), [(0, 6)].into());
        let error = targets("before=6").unwrap_err();
        assert!(
            error
                .message
                .starts_with("The offset 6 is beyond the end of partition 1, which is 5.")
        );
    }
}
