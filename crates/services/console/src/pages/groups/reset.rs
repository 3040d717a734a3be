//! The form that resets a group's offsets.

pub(super) mod plan;
mod receipt;

use askama::Template;
use axum::{http::StatusCode, response::Response};
use ottla_client::{
    Admin, TopicPartition,
    admin::groups::{GroupLag, PartitionLag, ResetTarget},
};

use self::plan::Reset;
use super::{
    by_topic, find, obstacle,
    reset_fields::{self, offset_field},
};
use crate::{
    error::{Error, Result},
    form::Fields,
    format,
    ui::{Frame, Section, render},
    urls::{self, Name},
    visit::Visit,
};

/// The most partitions that get a field of their own.
const MAX_FIELDS: usize = 1000;

const TARGETS: [(&str, &str); 6] = [
    ("earliest", "Earliest"),
    ("latest", "Latest"),
    ("time", "Time"),
    ("shift", "Shift"),
    ("offset", "Offset"),
    ("each", "Per partition"),
];

#[derive(Template)]
#[template(path = "groups/reset.html")]
struct Page<'a> {
    frame: Frame,
    id: &'a str,
    obstacle: Option<String>,
    member_count: usize,
    can_force: bool,
    /// The value, the label and the state of each radio button.
    targets: [(&'static str, &'static str, bool); 6],
    topics: Vec<&'a str>,
    partitions: Vec<(&'a TopicPartition, &'a PartitionLag)>,
}

pub(super) async fn form(visit: Visit, Name(id): Name) -> Result<Response> {
    let found = find(visit.admin(), &id).await?;
    let query = visit.typed();
    let implied = ["offset", "time", "shift"]
        .into_iter()
        .find(|it| query.has(it));
    let chosen = query.get("to").or(implied).unwrap_or("earliest");
    let is_shown = |partition: &TopicPartition| {
        visit
            .query
            .get("topic")
            .is_none_or(|it| *it == *partition.topic)
    };
    render(&Page {
        frame: visit.frame(Section::Groups, "Reset offsets"),
        id: &id,
        obstacle: obstacle(&found.group),
        member_count: found.group.members.len(),
        can_force: found.group.allows_forced_reset(),
        targets: TARGETS.map(|(value, label)| (value, label, value == chosen)),
        topics: by_topic(found.partitions.keys()).into_keys().collect(),
        partitions: found
            .partitions
            .iter()
            .filter(|(it, _)| is_shown(it))
            .collect(),
    })
}

pub(super) async fn apply(visit: Visit, Name(id): Name, form: Fields) -> Result<Response> {
    let admin = visit.admin();
    let target = reset_fields::target(&form)?;
    let found = find(admin, &id).await?;
    let partitions = match &target {
        ResetTarget::Offsets(offsets) => offsets.keys().cloned().collect(),
        _ => scope(admin, &found, &form).await?,
    };
    let reset = Reset::plan(&visit, &form, &found.group, partitions, target).await?;
    let change = reset.describe("Reset offsets").await?;
    change.run(&visit, &form, reset.apply()).await
}

/// The partitions that the fields `topic` and `partition` select. Without them, all those of the group's topics.
async fn scope(admin: &Admin, found: &GroupLag, form: &Fields) -> Result<Vec<TopicPartition>> {
    let partitions: Vec<_> = match (form.get("topic"), form.get("partition")) {
        (Some(topic), list) => {
            let mut topics = admin.partitions_by_topic(&[topic.to_owned()]).await?;
            let all =
                topics
                    .remove(topic)
                    .transpose()
                    .map_err(|error| match Error::from(error) {
                        error if error.status == StatusCode::NOT_FOUND => {
                            Error::not_found(format!("The topic {topic} does not exist."))
                                .at("topic")
                        }
                        error => error.at("topic"),
                    })?;
            match list {
                Some(list) => {
                    reset_fields::partitions(topic, list).map_err(|it| it.at("partition"))?
                }
                None => all.unwrap_or_default(),
            }
        }
        (None, Some(_)) => {
            return Err(
                Error::invalid("Name the topic that the partitions belong to.").at("topic"),
            );
        }
        (None, None) => {
            // As with `--all-input-topics`, the repartition topics of a streams group stay as they are.
            let topology = found
                .group
                .topology
                .as_ref()
                .filter(|it| !it.subtopologies.is_empty());
            let topics = by_topic(found.partitions.keys()).into_keys();
            let topics: Vec<_> = topics
                .filter(|topic| topology.is_none_or(|it| it.is_input(topic)))
                .map(str::to_owned)
                .collect();
            // Some clients commit only the partitions in which they have read records.
            let mut all = Vec::new();
            for partitions in admin.partitions_by_topic(&topics).await?.into_values() {
                all.extend(partitions?);
            }
            if form.text("to") == "shift" {
                all.retain(|key| {
                    found
                        .partitions
                        .get(key)
                        .is_some_and(|it| it.committed.is_some())
                });
            }
            all
        }
    };
    if partitions.is_empty() {
        return Err(Error::invalid("There are no partitions to reset. Name a topic.").at("topic"));
    }
    Ok(partitions)
}
