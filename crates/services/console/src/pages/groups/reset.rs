//! The reset of a group's offsets: the form, the preview and the change.

mod forced;

use askama::Template;
use axum::{http::StatusCode, response::Response};
use jiff::Timestamp;
use ottla_client::{
    Admin, TopicPartition,
    admin::groups::{
        GroupDescription, GroupKind, GroupLag, OffsetReset, PartitionLag, PlannedOffset,
        ResetError, ResetPlan, ResetTarget,
    },
};

use super::{
    by_topic, command, find, obstacle,
    reset_plan::{self, OFFSET_FIELD, Steps},
    topic_option,
};
use crate::{
    change::{Change, Done},
    command::CommandLine,
    error::{Error, Result},
    form::Fields,
    format,
    outcomes::require_all,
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
    query: &'a Fields,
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
    let query = &visit.query;
    let implied = ["offset", "time", "shift"]
        .into_iter()
        .find(|it| query.has(it));
    let chosen = query.get("to").or(implied).unwrap_or("earliest");
    let is_shown =
        |partition: &TopicPartition| query.get("topic").is_none_or(|it| *it == *partition.topic);
    render(&Page {
        frame: visit.frame(Section::Groups, "Reset offsets"),
        id: &id,
        query,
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
    let target = reset_plan::target(&form)?;
    let found = find(admin, &id).await?;
    let group = &found.group;
    let partitions = match &target {
        ResetTarget::Offsets(offsets) => offsets.keys().cloned().collect(),
        _ => scope(admin, &found, &form).await?,
    };
    let reset = OffsetReset::new(group.kind, &id, partitions, target);
    let plan = admin
        .plan_offset_reset(&reset)
        .await
        .map_err(|error| match error {
            ResetError::Client(error) => error.into(),
            error => Error::invalid(format!("{error}.")),
        })?;
    check_ends(&plan, &reset.target)?;
    let steps: Steps = plan
        .partitions
        .iter()
        .map(|(key, it)| (key.clone(), (it.current, it.offset)))
        .collect();
    let is_forced = form.has("force") && group.allows_forced_reset();
    let mut change = describe(&plan).pin("plan", reset_plan::encode(&steps));
    change = match equivalent(&visit, group, &reset.target, &plan, &steps, is_forced) {
        Some(line) => change.command(line),
        None => change.fact(
            "Command line",
            "None: ottla share-groups resets only to the start, the end or a time.",
        ),
    };
    if is_forced {
        let action = forced::apply(admin, plan, reset.target, &form);
        return change
            .warning(forced::WARNING)
            .run(&visit, &form, action)
            .await;
    }
    if let Some(reason) = obstacle(group).filter(|_| !form.has("confirmed")) {
        change = change.warning(reason);
    }
    let action = async {
        if let Some(reason) = obstacle(group) {
            return Err(Error::new(StatusCode::UNPROCESSABLE_ENTITY, reason));
        }
        let previewed = as_previewed(plan.clone(), &reset_plan::decode(form.text("plan"))?)?;
        let count = require_all(admin.apply_offset_reset(&previewed).await?)?;
        let message = format!(
            "Reset the offsets of {}.",
            format::plural(count, "partition")
        );
        Ok(Done::new(message, urls::group(&id)))
    };
    change.run(&visit, &form, action).await
}

/// The partitions that the fields `topic` and `partition` select. Without them, all those of the group's topics.
async fn scope(admin: &Admin, found: &GroupLag, form: &Fields) -> Result<Vec<TopicPartition>> {
    let partitions: Vec<_> = match (form.get("topic"), form.get("partition")) {
        (Some(topic), Some(list)) => reset_plan::partitions(topic, list)?,
        (Some(topic), None) => {
            let mut topics = admin.partitions_by_topic(&[topic.to_owned()]).await?;
            topics.remove(topic).transpose()?.unwrap_or_default()
        }
        (None, Some(_)) => {
            return Err(Error::invalid(
                "Name the topic that the partitions belong to.",
            ));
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
        return Err(Error::invalid(
            "There are no partitions to reset. Name a topic.",
        ));
    }
    Ok(partitions)
}

/// Refuses an offset beyond the end of a log. The group would skip all unread records of that partition.
fn check_ends(plan: &ResetPlan, target: &ResetTarget) -> Result<()> {
    if !matches!(
        target,
        ResetTarget::Offset(_) | ResetTarget::Offsets(_) | ResetTarget::Shift(_)
    ) {
        return Ok(());
    }
    for (partition, planned) in &plan.partitions {
        let end = planned.end;
        if let Some(offset) = planned.requested.filter(|it| *it > end) {
            return Err(Error::invalid(format!(
                "The offset {offset} is beyond the end of {partition}, which is {end}. Enter an offset up to {end}, or choose Latest."
            )));
        }
    }
    Ok(())
}

/// `plan` with the offsets of the preview, although the ends of the logs may have moved since.
fn as_previewed(mut plan: ResetPlan, previewed: &Steps) -> Result<ResetPlan> {
    plan.partitions
        .retain(|partition, _| previewed.contains_key(partition));
    for (partition, step) in previewed {
        let planned = plan.partitions.get_mut(partition);
        let now = planned
            .as_ref()
            .map(|it| (it.current, it.start..=it.end.max(it.offset)));
        reset_plan::check(partition, *step, now)?;
        if let Some(planned) = planned {
            planned.offset = step.1;
        }
    }
    Ok(plan)
}

fn describe(plan: &ResetPlan) -> Change {
    let rows = plan.partitions.iter().map(|(partition, it)| {
        vec![
            partition.to_string(),
            format::count(it.current),
            format::count(it.offset),
            effect(it),
        ]
    });
    let total = |direction: i64| {
        let shifts = plan
            .partitions
            .values()
            .filter_map(|it| Some((it.offset - it.current?) * direction));
        shifts.filter(|it| *it > 0).fold(0, i64::saturating_add)
    };
    let offsets = |count: i64| format::plural(count, "offset");
    let consequence = match (total(1), total(-1)) {
        (0, 0) => "The group will continue at the new offsets.".to_owned(),
        (skipped, 0) => format!("The group will skip {}.", offsets(skipped)),
        (0, repeated) => format!("The group will read {} again.", offsets(repeated)),
        (skipped, repeated) => format!(
            "The group will skip {} and read {} again.",
            offsets(skipped),
            offsets(repeated)
        ),
    };
    Change::new(Section::Groups, "Reset offsets", urls::group(&plan.group))
        .fact("Group", &plan.group)
        .table(&["Partition", "Offset now", "New offset", "Effect"], rows)
        .destructive(consequence)
}

fn effect(planned: &PlannedOffset) -> String {
    let shift = match planned.current.map(|it| planned.offset - it) {
        None => "First offset".to_owned(),
        Some(0) => "No change".to_owned(),
        Some(shift @ 1..) => format!("Skips {}", format::count(shift)),
        Some(shift) => format!("Rewinds {}", format::count(-shift)),
    };
    match planned.requested {
        None => format!("{shift}; no later record, so the end"),
        Some(it) if it < planned.offset => {
            format!("{shift}; {} is before the start", format::count(it))
        }
        Some(_) => shift,
    }
}

/// The command for the same reset, if the group's tool has one.
fn equivalent(
    visit: &Visit,
    group: &GroupDescription,
    target: &ResetTarget,
    plan: &ResetPlan,
    steps: &Steps,
    is_forced: bool,
) -> Option<CommandLine> {
    let line = command(visit, group).arg("--reset-offsets");
    let line = if is_forced { line.arg("--force") } else { line };
    // The tool refuses an offset beyond the end, so it then gets the planned offsets instead.
    let is_within = (plan.partitions.values()).all(|it| it.requested <= Some(it.end));
    let line = match target {
        ResetTarget::Earliest => line.arg("--to-earliest"),
        ResetTarget::Latest => line.arg("--to-latest"),
        ResetTarget::Timestamp(time) => line.option(
            "--to-datetime",
            format_args!("{:.3}", Timestamp::from_millisecond(*time).ok()?),
        ),
        _ if group.kind == GroupKind::Share => return None,
        ResetTarget::Offset(offset) if is_within => line.option("--to-offset", offset),
        ResetTarget::Shift(shift) if is_within => line.option("--shift-by", shift),
        _ => {
            let rows = steps
                .iter()
                .map(|(it, (_, offset))| format!("{},{},{offset}", it.topic, it.partition));
            let line = line.option("--from-file", "/dev/stdin");
            return Some(
                line.arg("--execute")
                    .stdin(&rows.collect::<Vec<_>>().join("\n")),
            );
        }
    };
    Some(with_topics(line, group.kind, steps).arg("--execute"))
}

fn with_topics(line: CommandLine, kind: GroupKind, steps: &Steps) -> CommandLine {
    by_topic(steps.keys())
        .into_iter()
        .fold(line, |line, (topic, indexes)| {
            let indexes: Vec<_> = indexes.iter().map(i32::to_string).collect();
            line.option(
                topic_option(kind),
                format_args!("{topic}:{}", indexes.join(",")),
            )
        })
}
