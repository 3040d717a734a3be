//! `--describe`: the offsets, members or state of streams groups.

use ottla_client::admin::groups::{
    GroupDescription, GroupKind, GroupLag, GroupResults, GroupState, TaskAssignment,
    TopologyDescription,
};
use ottla_types::text::Escaped;

use crate::{
    java::{exception::Exception, java_map::partition_order},
    print::output::Format,
    shared::group_tools::{
        json,
        list::selected,
        session::{Failure, Session, executed, is_not_found},
        table::{self, WIDTH, Width, cell, coordinator, length, pad},
    },
};

const KIND: GroupKind = GroupKind::Streams;
const NUMBER: Width = Width::Fixed(15);

pub(super) async fn describe(session: &Session<'_>) -> Result<(), Failure> {
    if session.format == Format::Json {
        return json::describe(session, KIND).await;
    }
    let ids = selected(session, KIND).await?;
    if session.has("topology") {
        return topologies(session, &ids).await;
    }
    if !session.has("members") && !session.has("state") {
        let lags = session.lags(KIND, &ids).await;
        return in_order(session, &ids, &lags, |lag| offsets(session, lag));
    }
    let groups = session.admin.describe_groups(KIND, &ids).await;
    in_order(session, &ids, &groups, |group| {
        if session.has("state") {
            state(session, group);
        } else if !group.members.is_empty() {
            members(session, group);
        }
        Ok(())
    })
}

/// Fails if a group has no description, after it has printed the others.
async fn topologies(session: &Session<'_>, ids: &[String]) -> Result<(), Failure> {
    let (mut results, mut problems) = (session.admin.describe_topologies(ids).await, Vec::new());
    for id in ids {
        let problem = match results.remove(id) {
            Some(Ok(TopologyDescription::Available(text))) => {
                text.split('\n')
                    .for_each(|line| session.io.out.line(Escaped(line)));
                continue;
            }
            Some(Ok(TopologyDescription::NotStored)) => {
                format!("No topology description is stored for streams group '{id}'.")
            }
            Some(Ok(_)) => format!(
                "The broker failed to fetch the topology description for streams group '{id}'. See the broker logs \
                 for details."
            ),
            Some(Err(error)) => return Err(executed(error).into()),
            None => continue,
        };
        problems.push(problem);
    }
    if problems.is_empty() {
        return Ok(());
    }
    Err(Failure::Terse(Exception::illegal_argument(
        problems.join(" "),
    )))
}

/// Prints the groups in the order of `ids`, up to the first that has an error.
fn in_order<T>(
    session: &Session<'_>,
    ids: &[String],
    results: &GroupResults<T>,
    print: impl Fn(&T) -> Result<(), Exception>,
) -> Result<(), Failure> {
    for result in ids.iter().filter_map(|id| results.get(id)) {
        match result {
            Ok(group) => print(group)?,
            Err(error) if is_not_found(error) && session.has("all-groups") => {}
            Err(error) => return Err(executed(error.clone()).into()),
        }
    }
    Ok(())
}

/// The partitions of the active tasks.
fn offsets(session: &Session<'_>, lag: &GroupLag) -> Result<(), Exception> {
    let members = &lag.group.members;
    if members.is_empty() {
        return Ok(());
    }
    let mut rows = Vec::new();
    for partition in partition_order(members.iter().flat_map(|it| it.assignment.clone())) {
        let Some(position) = lag.partitions.get(&partition) else {
            continue;
        };
        if let Some(error) = &position.error {
            return Err(executed(error.clone()));
        }
        rows.push([
            lag.group.id.clone(),
            partition.topic.to_string(),
            partition.partition.to_string(),
            cell(position.committed),
            cell(position.leader_epoch),
            cell(position.end),
            cell(position.lag),
        ]);
    }
    let is_verbose = session.has("verbose");
    let columns = [
        ("GROUP", Width::Fixed(length(&lag.group.id).max(WIDTH))),
        ("TOPIC", Width::FIT),
        ("PARTITION", Width::Fixed(10)),
        ("CURRENT-OFFSET", NUMBER.when(is_verbose)),
        ("LEADER-EPOCH", NUMBER.when(is_verbose)),
        ("LOG-END-OFFSET", NUMBER.when(is_verbose)),
        ("OFFSET-LAG", if is_verbose { NUMBER } else { Width::NONE }),
    ];
    table::print(&session.io.out, columns, rows);
    Ok(())
}

fn members(session: &Session<'_>, group: &GroupDescription) {
    let is_verbose = session.has("verbose");
    // No space separates the topology epoch from the member, so the two share a column.
    let epoch_width = if is_verbose { WIDTH } else { 0 };
    let with_epoch = |epoch: &str, member: &str| {
        let mut text = String::new();
        if is_verbose {
            pad(&mut text, epoch, epoch_width);
        }
        text + member
    };
    let heading = with_epoch("TOPOLOGY-EPOCH", "MEMBER");
    let columns = [
        ("GROUP", Width::FIT),
        ("TARGET-ASSIGNMENT-EPOCH", Width::Fixed(25).when(is_verbose)),
        (heading.as_str(), Width::AtLeast(epoch_width + WIDTH)),
        ("MEMBER-PROTOCOL", NUMBER.when(is_verbose)),
        ("MEMBER-EPOCH", NUMBER.when(is_verbose)),
        ("PROCESS", Width::FIT),
        ("CLIENT-ID", Width::FIT),
        ("ASSIGNMENTS", Width::NONE),
    ];
    let epoch = cell(group.topology.as_ref().map(|topology| topology.epoch));
    let rows = group.members.iter().filter_map(|member| {
        let streams = member.streams.as_ref()?;
        let mut assignments = tasks("", &streams.tasks);
        if is_verbose {
            assignments += &tasks("TARGET-", &streams.target_tasks);
        }
        let is_classic = member.is_upgraded == Some(false);
        Some([
            group.id.clone(),
            cell(group.target_epoch),
            with_epoch(&epoch, &member.id),
            (if is_classic { "classic" } else { "streams" }).to_owned(),
            cell(member.epoch),
            streams.process_id.clone(),
            member.client_id.clone(),
            assignments,
        ])
    });
    table::print(&session.io.out, columns, rows);
}

/// The tasks as `ACTIVE: 0:[1,2]; STANDBY: 1:[0]; `, with `prefix` before each role.
fn tasks(prefix: &str, assignment: &TaskAssignment) -> String {
    let roles = [
        ("ACTIVE", &assignment.active),
        ("STANDBY", &assignment.standby),
        ("WARMUP", &assignment.warmup),
    ];
    let mut text = String::new();
    for (role, all) in roles.into_iter().filter(|(_, all)| !all.is_empty()) {
        text += &format!("{prefix}{role}: ");
        for tasks in all {
            let partitions: Vec<_> = tasks.partitions.iter().map(i32::to_string).collect();
            text += &format!("{}:[{}]; ", tasks.subtopology, partitions.join(","));
        }
    }
    text
}

fn state(session: &Session<'_>, group: &GroupDescription) {
    let id = &group.id;
    match group.state {
        GroupState::Dead => session.error(format_args!("Streams group '{id}' does not exist.")),
        // Apache Kafka's tool calls this an error, but nothing has failed.
        GroupState::Empty if session.io.err.is_ottla() => {
            session.remark(format_args!("Streams group '{id}' has no active members."));
        }
        GroupState::Empty => {
            session.error(format_args!("Streams group '{id}' has no active members."));
        }
        _ => {}
    }
    let is_verbose = session.has("verbose");
    let columns = [
        ("GROUP", Width::FIT),
        ("COORDINATOR (ID)", Width::AtLeast(25)),
        ("STATE", Width::Fixed(25)),
        ("GROUP-EPOCH", NUMBER.when(is_verbose)),
        ("TARGET-ASSIGNMENT-EPOCH", Width::Fixed(25).when(is_verbose)),
        ("#MEMBERS", Width::NONE),
    ];
    let row = [
        id.clone(),
        coordinator(group, " "),
        group.state.to_string(),
        cell(group.epoch),
        cell(group.target_epoch),
        group.members.len().to_string(),
    ];
    table::print(&session.io.out, columns, [row]);
}
