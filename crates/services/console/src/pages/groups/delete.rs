//! The deletion of a group, or of its offsets in a topic.

use axum::{http::StatusCode, response::Response};
use ottla_client::admin::groups::{GroupKind, GroupLag};

use super::{command, find, obstacle, topic_option};
use crate::{
    change::{Change, Done},
    error::{Error, Result},
    form::Fields,
    format,
    outcomes::require_all,
    ui::Section,
    urls::{self, Name},
    visit::Visit,
};

const CONSEQUENCE: &str = "The offsets below are lost. Consumers that start again begin where their offset reset policy \
                           says, so they may skip records or process them twice.";

/// The description of a change that deletes the offsets in `found`.
fn change(title: &str, found: &GroupLag) -> Change {
    let with_offset = found
        .partitions
        .iter()
        .filter(|(_, it)| it.committed.is_some());
    let rows = with_offset.map(|(partition, it)| {
        vec![
            partition.to_string(),
            format::count(it.committed),
            format::count(it.lag),
        ]
    });
    Change::new(Section::Groups, title, urls::group(&found.group.id))
        .fact("Group", &found.group.id)
        .table(&["Partition", "Offset", "Lag"], rows)
        .informational(&["Lag"])
        .destructive(CONSEQUENCE)
}

pub(super) async fn group(visit: Visit, Name(id): Name, form: Fields) -> Result<Response> {
    let found = find(visit.admin(), &id).await?;
    if let Some(reason) = obstacle(&found.group) {
        return Err(Error::new(StatusCode::UNPROCESSABLE_ENTITY, reason));
    }
    let mut change =
        change("Delete group", &found).command(command(&visit, &found.group).arg("--delete"));
    if !id.is_empty() && !id.contains(char::is_control) {
        change = change.confirm_by_typing(&id);
    }
    let action = async {
        require_all(visit.admin().delete_groups(std::slice::from_ref(&id)).await)?;
        Ok(Done::new(format!("Deleted the group {id}."), "/groups"))
    };
    change.run(&visit, &form, action).await
}

pub(super) async fn offsets(visit: Visit, Name(id): Name, form: Fields) -> Result<Response> {
    let topic: String = form.required("topic")?;
    let mut found = find(visit.admin(), &id).await?;
    found
        .partitions
        .retain(|partition, it| *partition.topic == topic && it.committed.is_some());
    if found.partitions.is_empty() {
        return Err(Error::not_found(format!(
            "The group has no offsets in {topic}."
        )));
    }
    let group = &found.group;
    // The members of other kinds block only the topics that they read.
    let mut assigned = group.members.iter().flat_map(|it| &it.assignment);
    let is_read = group.kind == GroupKind::Share || assigned.any(|it| *it.topic == topic);
    if let Some(reason) = obstacle(group).filter(|_| is_read) {
        return Err(Error::new(StatusCode::UNPROCESSABLE_ENTITY, reason));
    }
    let line = command(&visit, group)
        .arg("--delete-offsets")
        .option(topic_option(group.kind), &topic);
    let action = async {
        let admin = visit.admin();
        if group.kind == GroupKind::Share {
            require_all(
                admin
                    .delete_share_group_offsets(&id, std::slice::from_ref(&topic))
                    .await?,
            )?;
        } else {
            let partitions: Vec<_> = found.partitions.keys().cloned().collect();
            require_all(admin.delete_group_offsets(&id, &partitions).await?)?;
        }
        // A group without offsets and members may be removed at any time.
        Ok(Done::new(
            format!("Deleted the offsets of {id} in {topic}."),
            "/groups",
        ))
    };
    let change = change("Delete offsets", &found)
        .fact("Topic", &topic)
        .command(line);
    change.run(&visit, &form, action).await
}
