//! Lists groups, and selects the groups of a command.

use std::collections::BTreeMap;

use ottla_client::{
    Admin, Awaited, ClientError,
    admin::groups::{GroupFilter, GroupKind, GroupListing, GroupResults, GroupState},
};

use super::{
    json,
    session::{Failure, Session, is_not_found},
    table::{self, Width},
};
use crate::{
    io::Sink,
    java::{
        exception::Exception,
        java_map::{JavaMap, name_order},
    },
    print::{
        columns,
        output::{self, Format},
    },
};

/// The groups that `filter` accepts, in the order in which Apache Kafka's tools print them. Warns if an offline
/// coordinator may have more.
pub(crate) async fn listings(
    admin: &Admin,
    filter: &GroupFilter,
    err: &Sink,
) -> Result<Vec<GroupListing>, Exception> {
    let groups = admin
        .list_groups(filter)
        .await
        .map_err(|error| match error {
            ClientError::Timeout(timeout) if timeout.awaited() == Awaited::Broker => {
                Exception::kafka("Failed to find brokers to send ListGroups").no_broker()
            }
            error => error.into(),
        })?;
    if let Err(error) = admin.check_group_coordinators().await {
        err.line(format_args!("warning: {error}"));
        err.note_failure();
    }
    let order = name_order(groups.iter().map(|group| group.id.clone()));
    let mut groups: BTreeMap<_, _> = groups.into_iter().map(|it| (it.id.clone(), it)).collect();
    Ok(order.iter().filter_map(|id| groups.remove(id)).collect())
}

/// The filter for the groups that the tool for `kind` works on.
pub(crate) fn filter_of(kind: GroupKind) -> GroupFilter {
    match kind {
        GroupKind::Consumer => GroupFilter::consumers(),
        kind => GroupFilter::of_kind(kind),
    }
}

/// All groups of `kind`. A change or export of `--all-groups` is refused while a coordinator is offline.
pub(crate) async fn all(
    session: &Session<'_>,
    kind: GroupKind,
) -> Result<Vec<GroupListing>, Failure> {
    let groups = listings(&session.admin, &filter_of(kind), &session.io.err).await;
    let groups = groups.map_err(|error| error.in_execution().in_runtime())?;
    if session.has("all-groups")
        && !session.has("describe")
        && let Err(error) = session.admin.check_group_coordinators().await
    {
        let text = format!("Cannot select all groups; name them with --group. {error}");
        return Err(Failure::Terse(Exception::kafka(text)));
    }
    Ok(groups)
}

/// The ids of `--group`, or of all groups of `kind` with `--all-groups`.
pub(crate) async fn selected(
    session: &Session<'_>,
    kind: GroupKind,
) -> Result<Vec<String>, Failure> {
    if !session.has("all-groups") {
        return Ok(session.values("group"));
    }
    let groups = all(session, kind).await?;
    Ok(groups.into_iter().map(|group| group.id).collect())
}

/// The results of all groups, by id, or the error that Apache Kafka's tool would meet first. With
/// `--all-groups`, a group that has been deleted since it was listed is left out.
pub(crate) fn all_found<T>(
    session: &Session<'_>,
    mut results: GroupResults<T>,
) -> Result<Vec<T>, ClientError> {
    if session.has("all-groups") {
        results.retain(|_, result| !result.as_ref().is_err_and(is_not_found));
    }
    for id in request_order(results.keys()) {
        if let Some(Err(error)) = results.get(id) {
            return Err(error.clone());
        }
    }
    results.into_values().collect()
}

/// The order in which Apache Kafka's tools go through the results of a request about groups.
pub(crate) fn request_order<'a>(ids: impl IntoIterator<Item = &'a String>) -> Vec<&'a String> {
    let ids = name_order(ids);
    JavaMap::for_all_of(ids.len()).order(ids)
}

/// The items of a list option such as `--state a,b`. Empty items at the end do not count.
pub(crate) fn items(list: &str) -> impl Iterator<Item = &str> {
    let list = list.trim_end_matches(',');
    let items = (!list.is_empty()).then(|| list.split(','));
    items.into_iter().flatten()
}

/// The states of `--state`, which groups of `kind` must be able to have.
pub(crate) fn states(session: &Session<'_>, kind: GroupKind) -> Result<Vec<GroupState>, Failure> {
    let list = session.parsed.value("state")?.unwrap_or_default();
    let states: Vec<_> = items(list).map(|it| GroupState::parse(it.trim())).collect();
    if states.iter().all(|state| kind.states().contains(state)) {
        return Ok(states);
    }
    let valid: Vec<_> = kind.states().iter().map(|state| state.name()).collect();
    let valid = valid.join(", ");
    Err(Failure::Usage(format!(
        "Invalid state list '{list}'. Valid states are: {valid}"
    )))
}

/// `--list` without more columns: the id of each group of `kind`.
pub(crate) async fn print_ids(session: &Session<'_>, kind: GroupKind) -> Result<(), Failure> {
    let groups = all(session, kind).await?;
    let out = &session.io.out;
    match session.format {
        Format::Json => output::json(out, &json::listings(&groups)),
        Format::Text => {
            let lines = groups.iter().map(|it| columns::cell(out, &it.id) + "\n");
            out.text(lines.collect::<String>());
        }
    }
    Ok(())
}

/// `--list` of share-groups and streams-groups.
pub(crate) async fn print(session: &Session<'_>, kind: GroupKind) -> Result<(), Failure> {
    if !session.has("state") {
        return print_ids(session, kind).await;
    }
    let mut filter = filter_of(kind);
    filter.states = states(session, kind)?;
    let groups = listings(&session.admin, &filter, &session.io.err).await;
    let groups = groups.map_err(|error| error.in_execution())?;
    match session.format {
        Format::Json => output::json(&session.io.out, &json::listings(&groups)),
        Format::Text => {
            let rows = groups.into_iter().map(|it| [it.id, it.state.to_string()]);
            let columns = [("GROUP", Width::FIT), ("STATE", Width::NONE)];
            table::print(&session.io.out, columns, rows);
        }
    }
    Ok(())
}
