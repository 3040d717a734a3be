//! `--describe`: the offsets, members or state of share groups.

use ottla_client::{
    TopicPartition,
    admin::groups::{GroupDescription, GroupKind, GroupResults, GroupState, ShareOffset},
};

use crate::{
    print::output::Format,
    shared::group_tools::{
        json,
        list::{all_found, selected},
        session::{Failure, Session, executed},
        table::{self, Width, assignment, cell, coordinator},
    },
};

const KIND: GroupKind = GroupKind::Share;

pub(super) async fn describe(session: &Session<'_>) -> Result<(), Failure> {
    if session.format == Format::Json {
        return json::describe(session, KIND).await;
    }
    let ids = selected(session, KIND).await?;
    let groups = all_found(session, session.admin.describe_groups(KIND, &ids).await);
    let groups = groups.map_err(executed)?;
    if session.has("members") {
        groups.iter().for_each(|group| members(session, group));
    } else if session.has("state") {
        groups.iter().for_each(|group| state(session, group));
    } else {
        let ids: Vec<_> = groups.into_iter().map(|group| group.id).collect();
        let results = positions(session, &ids).await.into_iter();
        let results = results.map(|(id, result)| (id.clone(), result.map(|it| (id, it))));
        let groups = all_found(session, results.collect());
        for (id, partitions) in groups.map_err(|error| executed(error).in_runtime())? {
            offsets(session, &id, partitions);
        }
    }
    Ok(())
}

/// The offsets of each group. Under the name of Apache Kafka's tool, the lags are the coordinator's, which count markers.
async fn positions(
    session: &Session<'_>,
    ids: &[String],
) -> GroupResults<Vec<(TopicPartition, ShareOffset)>> {
    let mut groups = session.admin.share_group_offsets(ids).await;
    if session.io.err.is_ottla() {
        let mut lags = session.lags(KIND, ids).await;
        for (id, offsets) in &mut groups {
            match (lags.remove(id), offsets.as_mut()) {
                (Some(Ok(lag)), Ok(offsets)) => {
                    for (partition, offset) in offsets {
                        offset.lag = lag.partitions.get(partition).and_then(|it| it.lag);
                    }
                }
                (Some(Err(error)), Ok(_)) => *offsets = Err(error),
                _ => {}
            }
        }
    }
    groups
}

fn remark(session: &Session<'_>, group: &GroupDescription) {
    let id = &group.id;
    match group.state {
        GroupState::Dead => session.error(format_args!("Share group '{id}' does not exist.")),
        GroupState::Empty => {
            session.remark(format_args!("Share group '{id}' has no active members."));
        }
        _ => {}
    }
}

fn offsets(session: &Session<'_>, id: &str, mut partitions: Vec<(TopicPartition, ShareOffset)>) {
    if partitions.is_empty() {
        session.say("");
        return session.say(format_args!(
            "Share group '{id}' has no offset information."
        ));
    }
    partitions.sort_by(|left, right| left.0.cmp(&right.0));
    let columns = [
        ("GROUP", Width::FIT),
        ("TOPIC", Width::FIT),
        ("PARTITION", Width::Fixed(10)),
        (
            "LEADER-EPOCH",
            Width::Fixed(13).when(session.has("verbose")),
        ),
        ("START-OFFSET", Width::Fixed(13)),
        ("LAG", Width::NONE),
    ];
    let rows = partitions.iter().map(|(partition, offset)| {
        [
            id.to_owned(),
            partition.topic.to_string(),
            partition.partition.to_string(),
            cell(offset.leader_epoch),
            cell(offset.start_offset),
            cell(offset.lag),
        ]
    });
    table::print_spaced(&session.io.out, columns, rows);
}

fn members(session: &Session<'_>, group: &GroupDescription) {
    remark(session, group);
    if group.members.is_empty() {
        return;
    }
    let columns = [
        ("GROUP", Width::FIT),
        ("CONSUMER-ID", Width::FIT),
        ("HOST", Width::FIT),
        ("CLIENT-ID", Width::FIT),
        ("#PARTITIONS", Width::Fixed(12)),
        (
            "MEMBER-EPOCH",
            Width::Fixed(13).when(session.has("verbose")),
        ),
        ("ASSIGNMENT", Width::NONE),
    ];
    let mut members: Vec<_> = group.members.iter().collect();
    members.sort_by_key(|member| &member.id);
    let rows = members.into_iter().map(|member| {
        [
            group.id.clone(),
            member.id.clone(),
            member.host.clone(),
            member.client_id.clone(),
            member.assignment.len().to_string(),
            cell(member.epoch),
            assignment(&member.assignment),
        ]
    });
    table::print_spaced(&session.io.out, columns, rows);
}

fn state(session: &Session<'_>, group: &GroupDescription) {
    remark(session, group);
    let is_verbose = session.has("verbose");
    let columns = [
        ("GROUP", Width::FIT),
        ("COORDINATOR (ID)", Width::AtLeast(25)),
        ("STATE", Width::Fixed(15)),
        ("GROUP-EPOCH", Width::Fixed(12).when(is_verbose)),
        ("ASSIGNMENT-EPOCH", Width::Fixed(17).when(is_verbose)),
        ("#MEMBERS", Width::NONE),
    ];
    let row = [
        group.id.clone(),
        coordinator(group, "  "),
        group.state.to_string(),
        cell(group.epoch),
        cell(group.target_epoch),
        group.members.len().to_string(),
    ];
    table::print_spaced(&session.io.out, columns, [row]);
}
