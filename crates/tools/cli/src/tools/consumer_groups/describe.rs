//! `--describe`: the offsets, members or state of consumer groups.

use std::{cmp::Reverse, collections::BTreeSet};

use ottla_client::{
    ErrorCode, TopicPartition,
    admin::groups::{
        GroupDescription, GroupKind, GroupLag, GroupMember, GroupState, PartitionLag, Waiting,
    },
};
use ottla_types::text::abridged;

use crate::{
    java::exception::Exception,
    print::output::Format,
    shared::group_tools::{
        json,
        list::{all_found, selected},
        session::{Failure, Session, executed},
        table::{self, Width, assignment, cell, coordinator},
    },
};

const KIND: GroupKind = GroupKind::Consumer;
const NUMBER: Width = Width::Fixed(15);

pub(super) async fn describe(session: &Session<'_>) -> Result<(), Failure> {
    if session.format == Format::Json {
        return json::describe(session, KIND).await;
    }
    let ids = selected(session, KIND).await?;
    if session.has("members") || session.has("state") {
        let groups = all_found(session, session.admin.describe_groups(KIND, &ids).await);
        for group in groups.map_err(executed)? {
            let exists = remark(session, &group)?;
            if session.has("members") {
                members(session, &group);
            } else if exists {
                state(session, &group);
            }
        }
        return Ok(());
    }
    let lags = all_found(session, session.lags(KIND, &ids).await);
    let lags = lags.map_err(executed)?;
    let positions = lags.iter().flat_map(|lag| lag.partitions.values());
    let mut errors = positions.filter_map(|position| position.error.as_ref());
    if let Some(error) = errors.find(|it| it.code() != Some(ErrorCode::LEADER_NOT_AVAILABLE)) {
        return Err(executed(error.clone()).in_runtime().into());
    }
    for lag in &lags {
        if remark(session, &lag.group)? && !lag.partitions.is_empty() {
            offsets(session, lag);
            explain_gaps(session, lag);
        }
    }
    Ok(())
}

/// Remarks on a group that is not stable, and returns whether it exists.
fn remark(session: &Session<'_>, group: &GroupDescription) -> Result<bool, Exception> {
    let (id, state) = (&group.id, group.state);
    match state {
        GroupState::Stable => {}
        GroupState::Dead => session.error(format_args!("Consumer group '{id}' does not exist.")),
        GroupState::Empty => {
            session.remark(format_args!("Consumer group '{id}' has no active members."));
        }
        _ if KIND.states().contains(&state) => {
            session.remark(format_args!(
                "Warning: Consumer group '{id}' is rebalancing."
            ));
        }
        _ => {
            return Err(Exception::kafka(format!(
                "Expected a valid consumer group state, but found '{state}'."
            )));
        }
    }
    Ok(state != GroupState::Dead)
}

/// Names the partitions whose lag is not shown, and says why.
fn explain_gaps(session: &Session<'_>, lag: &GroupLag) {
    if !session.io.err.is_ottla() || lag.is_mirror() {
        return;
    }
    if lag.has_hidden_topics {
        session.remark("The group also reads topics that you may not describe.");
    }
    let remark = |matches: fn(&PartitionLag) -> bool, before: &str, after: &str| {
        let found = lag.partitions.iter().filter(|it| matches(it.1));
        let names = Vec::from_iter(found.map(|it| it.0.to_string()));
        if !names.is_empty() {
            session.remark(format_args!("{before} {}{after}", abridged(names, 20)));
        }
    };
    remark(
        |it| it.is_unknown() && it.error.is_none() && it.waiting == Waiting::Unknown,
        "The lag is unknown in",
        ": there are records, but the group has not committed an offset.",
    );
    remark(
        |it| it.error.is_some(),
        "The lag is unknown in",
        ": no leader answers.",
    );
    remark(
        |it| it.waiting == Waiting::Unsubscribed,
        "The group no longer reads",
        ".",
    );
    remark(
        |it| it.waiting == Waiting::MaybeUnsubscribed,
        "The group may no longer read",
        ": it ignored the records there while it last ran.",
    );
}

/// The partitions of each member, the member with the most first; then those of no member.
fn offsets(session: &Session<'_>, lag: &GroupLag) {
    let mut members: Vec<_> = lag.group.members.iter().collect();
    members.sort_by_key(|member| Reverse(member.assignment.len()));
    let assigned: BTreeSet<_> = members.iter().flat_map(|it| &it.assignment).collect();
    let unassigned = lag.partitions.keys().filter(|it| !assigned.contains(it));
    let rows = (members.iter().copied())
        .flat_map(|member| member.assignment.iter().map(move |it| (it, Some(member))))
        .chain(unassigned.map(|partition| (partition, None)));
    let rows = rows.filter_map(|(partition, member)| {
        let position = lag.partitions.get(partition)?;
        Some([
            lag.group.id.clone(),
            partition.topic.to_string(),
            partition.partition.to_string(),
            cell(position.leader_epoch),
            cell(position.committed),
            cell(position.end),
            cell(position.lag),
            cell(member.map(|it| &it.id)),
            cell(member.map(|it| &it.host)),
            cell(member.map(|it| &it.client_id)),
        ])
    });
    let columns = [
        ("GROUP", Width::FIT),
        ("TOPIC", Width::FIT),
        ("PARTITION", Width::Fixed(10)),
        ("LEADER-EPOCH", NUMBER.when(session.has("verbose"))),
        ("CURRENT-OFFSET", NUMBER),
        ("LOG-END-OFFSET", NUMBER),
        ("LAG", NUMBER),
        ("CONSUMER-ID", Width::FIT),
        ("HOST", Width::FIT),
        ("CLIENT-ID", Width::NONE),
    ];
    table::print_spaced(&session.io.out, columns, rows);
}

fn members(session: &Session<'_>, group: &GroupDescription) {
    let is_verbose = session.has("verbose");
    let any = |test: fn(&GroupMember) -> bool| group.members.iter().any(test);
    let has_static = any(|it| it.instance_id.as_ref().is_some_and(|id| !id.is_empty()));
    let is_migrating =
        any(|it| it.is_upgraded == Some(true)) && any(|it| it.is_upgraded == Some(false));
    let partitions = |all: &[TopicPartition]| cell((!all.is_empty()).then(|| assignment(all)));
    let rows = group.members.iter().map(|member| {
        [
            group.id.clone(),
            member.id.clone(),
            member.instance_id.clone().unwrap_or_default(),
            member.host.clone(),
            member.client_id.clone(),
            member.assignment.len().to_string(),
            String::new(),
            cell(member.epoch),
            partitions(&member.assignment),
            cell(group.target_epoch),
            partitions(member.target_assignment.as_deref().unwrap_or_default()),
            cell(member.is_upgraded),
        ]
    });
    let columns = [
        ("GROUP", Width::FIT),
        ("CONSUMER-ID", Width::FIT),
        ("GROUP-INSTANCE-ID", Width::AtLeast(17).when(has_static)),
        ("HOST", Width::FIT),
        ("CLIENT-ID", Width::FIT),
        ("#PARTITIONS", NUMBER),
        // The short form ends with a space.
        ("", Width::NONE.when(!is_verbose)),
        ("CURRENT-EPOCH", NUMBER.when(is_verbose)),
        ("CURRENT-ASSIGNMENT", Width::AtLeast(20).when(is_verbose)),
        ("TARGET-EPOCH", NUMBER.when(is_verbose)),
        ("TARGET-ASSIGNMENT", Width::AtLeast(20).when(is_verbose)),
        ("UPGRADED", Width::NONE.when(is_verbose && is_migrating)),
    ];
    table::print_spaced(&session.io.out, columns, rows);
}

fn state(session: &Session<'_>, group: &GroupDescription) {
    let is_verbose = session.has("verbose");
    let columns = [
        ("GROUP", Width::FIT),
        ("COORDINATOR (ID)", Width::AtLeast(25)),
        ("ASSIGNMENT-STRATEGY", Width::Fixed(20)),
        ("STATE", Width::Fixed(20)),
        ("GROUP-EPOCH", NUMBER.when(is_verbose)),
        ("TARGET-ASSIGNMENT-EPOCH", Width::Fixed(25).when(is_verbose)),
        ("#MEMBERS", Width::NONE),
    ];
    let row = [
        group.id.clone(),
        coordinator(group, "  "),
        cell(group.assignor.as_ref()),
        group.state.to_string(),
        cell(group.epoch),
        cell(group.target_epoch),
        group.members.len().to_string(),
    ];
    table::print_spaced(&session.io.out, columns, [row]);
}
