//! Groups of every kind: their members and lag, and changes to their offsets.

mod dead_letters;
mod delete;
mod detail;
mod list;
mod queue;
mod reset;
mod reset_fields;
mod skip;

use std::collections::BTreeMap;

use axum::Router;
use ottla_client::{
    Admin, ClientError, ErrorCode, TopicPartition,
    admin::groups::{GroupDescription, GroupKind, GroupLag, GroupState},
};

use crate::{
    command::CommandLine,
    error::{Error, Result},
    format,
    routing::{get, post},
    visit::Visit,
};

const KINDS: [GroupKind; 4] = [
    GroupKind::Consumer,
    GroupKind::Classic,
    GroupKind::Share,
    GroupKind::Streams,
];

pub(super) fn routes() -> Router {
    Router::new()
        .route("/groups", get(list::show))
        .route("/groups/{id}", get(detail::show))
        .route("/groups/{id}/why", get(detail::why))
        .route(
            "/groups/{id}/reset",
            get(reset::form).merge(post(reset::apply)),
        )
        .route("/groups/{id}/skip", post(skip::apply))
        .route("/groups/{id}/delete", post(delete::group))
        .route("/groups/{id}/delete-offsets", post(delete::offsets))
}

/// The group `id`, whatever its kind. Listing the groups to learn the kind would need every broker to answer.
async fn find(admin: &Admin, id: &str) -> Result<GroupLag> {
    for kind in KINDS {
        match admin.group_lags_of(kind, &[id.to_owned()]).await.remove(id) {
            // Brokers before Kafka 4.0 describe an unknown group as dead.
            Some(Ok(lag)) if lag.group.state != GroupState::Dead => return Ok(lag),
            Some(Err(error)) if !is_of_another_kind(&error) => return Err(error.into()),
            _ => {}
        }
    }
    Err(Error::not_found(format!("The group {id} does not exist.")))
}

fn is_of_another_kind(error: &ClientError) -> bool {
    matches!(
        error,
        ClientError::UnsupportedApi(_) | ClientError::Argument(_)
    ) || matches!(
        error.code(),
        Some(ErrorCode::GROUP_ID_NOT_FOUND | ErrorCode::UNSUPPORTED_VERSION)
    )
}

/// The tool for the kind of `group`, with the option that selects it.
fn command(visit: &Visit, group: &GroupDescription) -> CommandLine {
    let tool = match group.kind {
        GroupKind::Share => "share-groups",
        GroupKind::Streams => "streams-groups",
        _ => "consumer-groups",
    };
    visit.command(tool).option("--group", &group.id)
}

/// The option of that tool that names a topic.
const fn topic_option(kind: GroupKind) -> &'static str {
    match kind {
        GroupKind::Streams => "--input-topic",
        _ => "--topic",
    }
}

/// The class of the badge for `state`.
const fn tone(state: GroupState) -> &'static str {
    match state {
        GroupState::Stable => "ok",
        GroupState::Empty | GroupState::Dead | GroupState::Unknown => "",
        _ => "warn",
    }
}

/// The reason why `group` cannot be changed, if it has members.
fn obstacle(group: &GroupDescription) -> Option<String> {
    (!group.members.is_empty()).then(|| {
        format!(
            "The group has {}. Kafka allows this change only while the group is empty, because its members keep their \
             own positions and would commit them again. Stop the consumers first. A member that did not leave cleanly \
             counts until its session times out.",
            format::plural(group.members.len(), "active member")
        )
    })
}

/// The indexes of `partitions`, by topic.
fn by_topic<'a>(
    partitions: impl IntoIterator<Item = &'a TopicPartition>,
) -> BTreeMap<&'a str, Vec<i32>> {
    let mut topics: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for partition in partitions {
        topics
            .entry(&*partition.topic)
            .or_default()
            .push(partition.partition.0);
    }
    topics
}
