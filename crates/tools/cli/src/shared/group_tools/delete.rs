//! Deletes groups and committed offsets, and prints the results.

use std::collections::BTreeMap;

use ottla_client::{
    ClientError, ErrorCode, TopicPartition,
    admin::groups::{GroupKind, GroupState},
};
use ottla_types::text::Escaped;

use super::{
    list,
    session::{Failure, Session},
    table::{self, Width, cell},
    topics::Named,
};
use crate::{
    java::{
        exception::Exception,
        java_map::{name_order, partition_order},
    },
    print::report,
};

/// The results of `--delete`.
#[derive(Debug, Default)]
pub(crate) struct Deletion {
    /// The groups that can be deleted, and after [`run`](Self::run) those that have been.
    pub(crate) groups: Vec<String>,
    failed: BTreeMap<String, Exception>,
}

impl Deletion {
    /// A deletion of `groups`, whatever their kind.
    pub(crate) fn of(groups: Vec<String>) -> Self {
        Self {
            groups,
            failed: BTreeMap::new(),
        }
    }

    /// A deletion of the selected groups that are of `kind` and have no members. `unknown` ends
    /// the message about a group that is not listed.
    pub(crate) async fn checked(
        session: &Session<'_>,
        kind: GroupKind,
        unknown: &str,
    ) -> Result<Self, Failure> {
        let listed = list::all(session, kind).await?;
        let states: BTreeMap<_, _> = listed.into_iter().map(|it| (it.id, it.state)).collect();
        let mut ids = session.values("group");
        if session.has("all-groups") {
            ids = states.keys().cloned().collect();
        }
        let mut deletion = Self::default();
        for id in ids {
            let exception = match states.get(&id) {
                Some(GroupState::Empty) => {
                    deletion.groups.push(id);
                    continue;
                }
                None => Exception::illegal_argument(format!("Group '{id}' {unknown}")),
                Some(GroupState::Dead) => Exception::new(
                    "java.lang.IllegalStateException",
                    format!("{kind} group '{id}' group state is DEAD."),
                ),
                Some(_) => {
                    let message = format!("{kind} group '{id}' is not EMPTY.");
                    ClientError::api_with(ErrorCode::NON_EMPTY_GROUP, Some(&message)).into()
                }
            };
            deletion.failed.insert(id, exception);
        }
        Ok(deletion)
    }

    pub(crate) async fn run(&mut self, session: &Session<'_>) {
        for (id, result) in session.admin.delete_groups(&self.groups).await {
            if let Err(error) = result {
                self.failed.insert(id, error.into());
            }
        }
        self.groups.retain(|id| !self.failed.contains_key(id));
        self.groups = name_order(std::mem::take(&mut self.groups));
    }

    /// Prints the results. `noun` is the kind of the groups, such as `share`.
    pub(crate) fn print(&self, session: &Session<'_>, noun: &str) {
        let is_streams = noun == "streams";
        let mut deleted = format!("'{}'", self.groups.join("', '"));
        if self.groups.is_empty() && !is_streams {
            deleted.clear();
        }
        if self.failed.is_empty() {
            return session.say(format_args!(
                "Deletion of requested {noun} groups ({deleted}) was successful."
            ));
        }
        session.error(format_args!("Deletion of some {noun} groups failed:"));
        for id in name_order(self.failed.keys()) {
            if let Some(error) = self.failed.get(id) {
                let error = report::failed_part(&session.io.out, error);
                let text = format!("* Group '{id}' could not be deleted due to: {error}");
                if session.io.err.is_ottla() {
                    session.io.err.line(Escaped(&text));
                } else {
                    session.say(text);
                }
            }
        }
        if !self.groups.is_empty() {
            let end = if is_streams { "." } else { "" };
            session.say("");
            session.say(format_args!(
                "These {noun} groups were deleted successfully: {deleted}{end}"
            ));
        }
    }
}

/// Whether `code` is an error of a group as a whole, for which the tools print its own text.
pub(crate) const fn is_group_error(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::INVALID_GROUP_ID
            | ErrorCode::GROUP_ID_NOT_FOUND
            | ErrorCode::GROUP_AUTHORIZATION_FAILED
            | ErrorCode::NON_EMPTY_GROUP
    )
}

/// `--delete-offsets` of a consumer or streams group.
pub(crate) async fn offsets(session: &Session<'_>, group: &str, named: Named) {
    let partitions = partition_order(named.partitions);
    let response = session.admin.delete_group_offsets(group, &partitions).await;
    let error_of = |partition: &TopicPartition| match &response {
        Ok(results) => results.get(partition)?.as_ref().err(),
        Err(error) => Some(error),
    };
    let first = response.as_ref().err();
    let first = first.or_else(|| partitions.iter().find_map(error_of));
    match first.map(code_of) {
        None if !named.failed.is_empty() && session.io.err.is_ottla() => {
            session.error("The offsets of some topics were not deleted.")
        }
        None => session.say(format_args!(
            "Request succeeded for deleting offsets from group {group}."
        )),
        Some(code) if is_group_error(code) => session.error(ClientError::api(code)),
        Some(
            ErrorCode::GROUP_SUBSCRIBED_TO_TOPIC
            | ErrorCode::TOPIC_AUTHORIZATION_FAILED
            | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
        ) => session.error("Encountered some partition-level error, see the follow-up details."),
        Some(code) => session.error(format_args!(
            "Encountered some unknown error: {}",
            code.name()
        )),
    }
    let failed = named.failed.iter();
    let mut rows: Vec<_> = (partitions.iter())
        .map(|it| (&*it.topic, it.partition.0, error_of(it)))
        .chain(failed.map(|(topic, error)| (topic.as_str(), -1, Some(error))))
        .collect();
    rows.sort_by_cached_key(|(topic, index, _)| format!("{topic}{index}"));
    let rows = rows.into_iter().map(|(topic, index, error)| {
        let status = match error {
            Some(error) => format!(
                "Error: {}",
                report::failed_part(&session.io.out, &error.clone().into())
            ),
            None => "Successful".to_owned(),
        };
        [
            topic.to_owned(),
            cell((index >= 0).then_some(index)),
            status,
        ]
    });
    let columns = [
        ("TOPIC", Width::FIT),
        ("PARTITION", Width::Fixed(10)),
        ("STATUS", Width::Fixed(15)),
    ];
    table::print_spaced(&session.io.out, columns, rows);
}

/// The error code that Apache Kafka's client derives from an exception.
fn code_of(error: &ClientError) -> ErrorCode {
    match error {
        ClientError::Timeout(_) => ErrorCode::REQUEST_TIMED_OUT,
        ClientError::UnsupportedApi(_) => ErrorCode::UNSUPPORTED_VERSION,
        error => error.code().unwrap_or(ErrorCode::UNKNOWN_SERVER_ERROR),
    }
}
