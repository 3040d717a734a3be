//! `--reset-offsets`: turns the options into plans, applies them and prints them.

mod copy;
mod forced;

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::{
    ClientError, ErrorCode, OffsetSpec, TopicPartition,
    admin::groups::{
        GroupDescription, GroupKind, GroupState, OffsetReset, PlannedOffset, ResetOutcome,
        ResetPlan, ResetTarget,
    },
};
use ottla_types::text::{Quoted, abridged};
use serde_json::{Value, json};

use super::{
    checks::{TARGETS, names},
    offsets_file::{self, Lines, OffsetsFile},
    session::{Failure, Session, executed, is_not_found},
    table::{self, WIDTH, Width, length},
    time, topics,
};
use crate::{
    java::{
        exception::Exception,
        java_map::{name_order, partition_order},
    },
    print::{
        columns,
        log::{Level, log},
        output::{self, Format},
    },
    shared::{
        input,
        selection::{Offset, Partitions, time_of},
    },
};

const LOGGER: &str = "org.apache.kafka.tools.OffsetsUtils";

/// The resets of one command. All of them are planned before the first is applied.
#[derive(Debug)]
pub(crate) struct Resets<'a> {
    session: &'a Session<'a>,
    kind: GroupKind,
    /// The contents of `--from-file`, once a group has needed them.
    file: Option<(OffsetsFile, Lines)>,
    /// The groups of the command, including those without a plan.
    groups: Vec<String>,
    /// The groups that do not exist, or are of another kind.
    unknown: BTreeSet<String>,
    plans: BTreeMap<String, Planned>,
}

/// The reset of one group.
#[derive(Debug)]
struct Planned {
    plan: ResetPlan,
    target: ResetTarget,
    /// The partitions in the order of the output.
    order: Vec<TopicPartition>,
    /// The result of `--force --execute`.
    outcome: Option<ResetOutcome>,
}

impl<'a> Resets<'a> {
    pub(crate) const fn new(session: &'a Session<'a>, kind: GroupKind) -> Self {
        Self {
            session,
            kind,
            file: None,
            groups: Vec::new(),
            unknown: BTreeSet::new(),
            plans: BTreeMap::new(),
        }
    }

    /// Adds a group to the output, and returns whether it can be reset: it has no members, does
    /// not exist yet, or `--force` is given.
    pub(crate) fn admit(
        &mut self,
        id: &str,
        described: &Result<GroupDescription, ClientError>,
    ) -> Result<bool, Failure> {
        self.groups.push(id.to_owned());
        let is_unknown = match described {
            Ok(group) => group.state == GroupState::Dead,
            Err(error) => is_not_found(error),
        };
        if is_unknown {
            self.unknown.insert(id.to_owned());
        }
        match described {
            Ok(group) if self.session.has("force") => {
                forced::admit(self.session, group).map(|()| true)
            }
            Ok(_) if self.only_saves() => Ok(true),
            Ok(group) if !group.state.is_inactive() => {
                let state = group.state;
                let hint = if self.session.io.err.is_ottla() && group.allows_forced_reset() {
                    " Stop its consumers, or add --force."
                } else {
                    ""
                };
                self.pass_over(&format!(
                    "Assignments can only be reset if the group '{id}' is inactive, but the current state is {state}.{hint}"
                ))?;
                Ok(false)
            }
            Err(error) if !is_not_found(error) => Err(executed(error.clone()).in_runtime().into()),
            _ => Ok(true),
        }
    }

    /// Whether the command only exports the current offsets, which `ottla` allows while the consumers run.
    fn only_saves(&self) -> bool {
        let has = |option| self.session.has(option);
        self.session.io.err.is_ottla() && has("to-current") && has("export") && !has("execute")
    }

    /// Reports a group that is not reset. A JSON document must be complete, so the command then fails as a whole.
    fn pass_over(&self, reason: &str) -> Result<(), Failure> {
        if self.session.format == Format::Json {
            return Err(Failure::Terse(Exception::illegal_argument(
                reason.to_owned(),
            )));
        }
        self.session.error(reason);
        Ok(())
    }

    /// Plans the reset of `partitions` of a group.
    pub(crate) async fn plan(
        &mut self,
        group: &str,
        mut partitions: Vec<TopicPartition>,
    ) -> Result<(), Failure> {
        let session = self.session;
        let target = if let Some(path) = session.parsed.values("from-file").first() {
            session.admin.check_partitions(&partitions).await?;
            let Some(offsets) = self.offsets_in_file(path, group)? else {
                return self.pass_over(&format!("No reset plan for group {group} found"));
            };
            if session.io.err.is_plain() {
                self.check_rows(path, &offsets).await?;
            }
            if session.io.err.is_ottla() && (session.has("topic") || session.has("input-topic")) {
                self.check_scope(path, &offsets, &partitions)?;
            }
            partitions = partition_order(offsets.iter().map(|(it, _)| it.clone()));
            ResetTarget::Offsets(offsets.into_iter().collect())
        } else if let Some(source) = session.parsed.value("from-group")? {
            let offsets = copy::offsets(session, self.kind, source, &partitions).await?;
            partitions = partition_order(offsets.keys().cloned());
            ResetTarget::Offsets(offsets)
        } else {
            partitions = selected(session, partitions)?;
            target(session)?
        };
        if partitions.is_empty() && session.io.err.is_ottla() && !session.has("all-groups") {
            return self.pass_over(&format!(
                "The group {} has no offsets to reset. Check its name, or name its topics.",
                Quoted(group)
            ));
        }
        self.check_creation(group)?;
        let mut reset = OffsetReset::new(self.kind, group, partitions, target);
        reset.allows_no_offset = session.io.err.is_ottla() || session.has("from-file");
        let plan = session.admin.plan_offset_reset(&reset).await?;
        if session.io.err.is_ottla() {
            check_ends(&plan, &reset.target).map_err(Failure::Terse)?;
        }
        let mut partitions = reset.partitions;
        if reset.target == ResetTarget::Current {
            // Apache Kafka's tools add the partitions without an offset last.
            partitions.sort_by_key(|it| plan.partitions.get(it).map(|it| it.current.is_none()));
        }
        let partitions = partition_order(partitions);
        warn(session, &plan, &partitions, &reset.target);
        let planned = Planned {
            plan,
            target: reset.target,
            order: partitions,
            outcome: None,
        };
        self.plans.insert(group.to_owned(), planned);
        Ok(())
    }

    /// Under the name `ottla`, refuses to create a group unless an option shows that it is meant to be new.
    fn check_creation(&self, group: &str) -> Result<(), Failure> {
        let session = self.session;
        let is_meant = session
            .parsed
            .count(&["new-group", "from-group", "from-file"])
            > 0;
        // A streams group is reset only in partitions that have an offset, so it exists, though perhaps as a classic group.
        let is_new = self.unknown.contains(group) && self.kind != GroupKind::Streams;
        if !session.io.err.is_ottla() || is_meant || !is_new {
            return Ok(());
        }
        Err(Failure::Terse(Exception::kafka(format!(
            "The {} group {} does not exist. `ottla groups list` shows the groups. To create it, add --new-group.",
            self.kind.name().to_lowercase(),
            Quoted(group)
        ))))
    }

    /// Refuses the first row of the file that is outside the partitions that the command names.
    fn check_scope(
        &self,
        path: &str,
        rows: &[(TopicPartition, i64)],
        scope: &[TopicPartition],
    ) -> Result<(), Failure> {
        let scope = BTreeSet::from_iter(scope);
        let Some((partition, _)) = rows
            .iter()
            .find(|(partition, _)| !scope.contains(partition))
        else {
            return Ok(());
        };
        let line = self
            .file
            .as_ref()
            .and_then(|(_, lines)| lines.get(partition));
        let reason = format_args!(
            "{partition} is not among the topics of the command. Remove the line, or name no topics"
        );
        Err(Failure::Malformed(input::malformed(
            path,
            line.copied().unwrap_or(1),
            reason,
        )))
    }

    fn offsets_in_file(
        &mut self,
        path: &str,
        group: &str,
    ) -> Result<Option<Vec<(TopicPartition, i64)>>, Failure> {
        if self.file.is_none() {
            let file = offsets_file::read_with_lines(path, self.is_single_group().then_some(group));
            self.file = Some(file.map_err(|failure| match failure {
                Failure::Thrown(exception) => exception.in_runtime().into(),
                failure => failure,
            })?);
        }
        Ok(self.file.as_mut().and_then(|(file, _)| file.remove(group)))
    }

    /// Refuses the first row of the file whose topic or partition does not exist. Planning reports other errors.
    async fn check_rows(&self, path: &str, rows: &[(TopicPartition, i64)]) -> Result<(), Failure> {
        let names: BTreeSet<_> = rows.iter().map(|it| it.0.topic.to_string()).collect();
        let topics = self
            .session
            .admin
            .partitions_by_topic(&Vec::from_iter(names))
            .await
            .map_err(executed)?;
        for (partition, _) in rows {
            let topic = Quoted(&partition.topic);
            let reason = match topics.get(&*partition.topic) {
                Some(Ok(all)) if !all.contains(partition) => {
                    format!("the topic {topic} has no partition {}", partition.partition)
                }
                Some(Err(error))
                    if matches!(
                        error.code(),
                        Some(
                            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
                                | ErrorCode::INVALID_TOPIC_EXCEPTION
                        )
                    ) =>
                {
                    format!("the topic {topic} does not exist")
                }
                _ => continue,
            };
            if let Some(line) = self
                .file
                .as_ref()
                .and_then(|(_, lines)| lines.get(partition))
            {
                return Err(Failure::Malformed(input::malformed(path, *line, reason)));
            }
        }
        Ok(())
    }

    /// Names the groups of `--from-file` that the command leaves out.
    fn warn_of_other_groups(&self) {
        let others = self.file.iter().flat_map(|it| it.0.keys());
        let others = Vec::from_iter(others.filter(|it| !self.groups.contains(it)).map(Quoted));
        if !others.is_empty() && self.session.io.err.is_ottla() {
            self.session.remark(format_args!(
                "Warning: The file also has offsets of groups that this command does not reset: {}.",
                abridged(others, 20)
            ));
        }
    }

    fn is_single_group(&self) -> bool {
        self.session.parsed.values("group").len() == 1
    }

    /// Applies the plans if `--execute` is given. Stops at the first that fails.
    pub(crate) async fn execute(&self) -> Result<(), Failure> {
        self.warn_of_other_groups();
        if self.session.has("execute") {
            for Planned { plan, order, .. } in self.plans.values() {
                apply(self.session, plan, order).await?;
            }
        }
        Ok(())
    }

    /// Prints the new offsets as a table, as JSON, or as CSV with `--export`.
    pub(crate) fn print(&self) {
        let out = &self.session.io.out;
        if self.session.format == Format::Json {
            let groups: Value = self
                .plans
                .values()
                .map(|it| it.to_json(self.session.has("execute")))
                .collect();
            return output::json(out, &json!({ "groups": groups }));
        }
        let plans = name_order(&self.groups).into_iter();
        let plans = plans.filter_map(|group| self.plans.get(group));
        let rows = plans.flat_map(|Planned { plan, order, .. }| {
            let row = |it| Some((plan.group.as_str(), it, plan.partitions.get(it)?.offset));
            order.iter().filter_map(row)
        });
        if self.session.has("export") {
            let has_group = !self.is_single_group();
            let lines = rows.map(|(group, partition, offset)| {
                offsets_file::line(has_group.then_some(group), partition, offset)
            });
            return out.line(lines.collect::<String>());
        }
        if self.groups.is_empty() {
            return out.line("");
        }
        let longest = columns::kafka_width(out, self.groups.iter().map(|group| length(group)));
        let (group, topic, offset) = match self.kind {
            GroupKind::Streams => (Width::Fixed(30), Width::Fixed(30), Width::Fixed(15)),
            _ => (Width::Fixed(longest.max(WIDTH)), Width::FIT, Width::NONE),
        };
        let columns = [
            ("GROUP", group),
            ("TOPIC", topic),
            ("PARTITION", Width::Fixed(10)),
            ("NEW-OFFSET", offset),
        ];
        let rows = rows.map(|(group, it, offset)| {
            let (topic, index) = (it.topic.to_string(), it.partition.to_string());
            [
                group.to_owned(),
                topic,
                index,
                offsets_file::offset_text(offset),
            ]
        });
        table::print_spaced(out, columns, rows);
    }
}

impl Planned {
    /// `executed` is null if the coordinator was lost before it confirmed the offsets.
    fn to_json(&self, is_executed: bool) -> Value {
        let offsets = self.plan.partitions.iter().map(|(key, it)| {
            json!({
                "topic": &*key.topic,
                "partition": key.partition.0,
                "formerOffset": it.current,
                "newOffset": (it.offset != PlannedOffset::NONE).then_some(it.offset),
            })
        });
        let outcome = self.outcome.as_ref();
        let members = outcome.into_iter().flat_map(|it| &it.members).map(|it| {
            json!({
                "memberId": it.id,
                "clientId": it.client_id,
                "host": it.host,
                "followed": it.has_followed,
                "late": it.was_late,
            })
        });
        json!({
            "group": self.plan.group,
            "executed": outcome.is_none_or(|it| it.is_stored).then_some(is_executed),
            "offsets": offsets.collect::<Value>(),
            "members": members.collect::<Value>(),
            "unknown": outcome.and_then(|it| it.unknown.as_deref()),
        })
    }
}

/// Refuses a plan whose `target` names an offset beyond the end of a log. Its consumers would skip all unread records.
pub(crate) fn check_ends(plan: &ResetPlan, target: &ResetTarget) -> Result<(), Exception> {
    let (partition, requested, end) = match target {
        ResetTarget::Offset(offset @ ..0) => {
            return Err(Exception::kafka(format!(
                "The offset {offset} does not exist. Use --to-earliest or --to-latest."
            )));
        }
        ResetTarget::Offset(_) | ResetTarget::Offsets(_) | ResetTarget::Shift(_) => {
            let mut planned = plan.partitions.iter();
            match planned.find(|(_, it)| it.requested > Some(it.end)) {
                Some((partition, it)) => (partition, it.requested.unwrap_or_default(), it.end),
                None => return Ok(()),
            }
        }
        _ => return Ok(()),
    };
    Err(Exception::kafka(format!(
        "{partition} ends at offset {end}, before {requested}. Nothing was reset. Correct the offset, leave out the partition, or use --to-latest."
    )))
}

/// The error for a plan that would leave out some of a group's topics.
fn hidden_topics(group: &str) -> Failure {
    Failure::Terse(Exception::kafka(format!(
        "The group {} also has offsets in topics that you may not describe. To reset only the others, name them with --topic.",
        Quoted(group)
    )))
}

/// The `partitions` that `--partitions` selects.
fn selected(
    session: &Session<'_>,
    mut partitions: Vec<TopicPartition>,
) -> Result<Vec<TopicPartition>, Failure> {
    let list = Partitions::of(session.parsed)?;
    let is_absent = |index: &i32| partitions.iter().all(|it| it.partition.0 != *index);
    if let Some(index) = list.last().filter(is_absent) {
        return Err(Failure::Usage(format!(
            "No topic of the reset has a partition {index}."
        )));
    }
    partitions.retain(|it| list.contains(it.partition.0));
    Ok(partitions)
}

/// The partitions of `option`, which is `--topic` or `--input-topic`. Only `--from-file` and `--from-group` need none.
pub(crate) async fn scope(
    session: &Session<'_>,
    option: &str,
) -> Result<Vec<TopicPartition>, Failure> {
    if !session.has(option) && !session.has("from-file") && !session.has("from-group") {
        let message = "One of the reset scopes should be defined: --all-topics, --topic.";
        return Err(Failure::Usage(message.to_owned()));
    }
    let named = topics::resolve(&session.admin, &session.values(option)).await?;
    match named.failed.into_iter().next() {
        Some((topic, error))
            if session.io.err.is_plain()
                && error.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) =>
        {
            let message = format!("The topic {} does not exist.", Quoted(&topic));
            Err(Failure::Thrown(Exception::new(&error.exception(), message)))
        }
        Some((_, error)) => Err(Failure::Thrown(error.into())),
        None => Ok(named.partitions),
    }
}

/// The partitions for which a consumer or streams group has committed offsets.
pub(crate) async fn committed(
    session: &Session<'_>,
    group: &str,
) -> Result<Vec<TopicPartition>, Failure> {
    let results = session.admin.group_offsets(&[group.to_owned()]).await;
    let offsets: Result<Vec<_>, _> = results.into_values().collect();
    let offsets = offsets.map_err(|error| executed(error).in_runtime())?;
    Ok(partition_order(
        offsets.into_iter().flatten().map(|it| it.0),
    ))
}

/// The partitions of `--all-topics`. Apache Kafka's tool takes only those with an offset, but some clients commit only
/// where they have received records.
pub(crate) async fn all_topics(
    session: &Session<'_>,
    id: &str,
    described: &Result<GroupDescription, ClientError>,
) -> Result<Vec<TopicPartition>, Failure> {
    let mut partitions = committed(session, id).await?;
    if session.io.err.is_ottla()
        && session
            .admin
            .has_hidden_topics(id)
            .await
            .map_err(executed)?
    {
        return Err(hidden_topics(id));
    }
    // A shift needs an offset to start from.
    if !session.io.err.is_ottla() || session.has("shift-by") {
        return Ok(partitions);
    }
    let members = described.iter().flat_map(|it| &it.members);
    let known = partitions
        .iter()
        .chain(members.flat_map(|it| &it.assignment));
    let topics = BTreeSet::from_iter(known.map(|it| it.topic.to_string()));
    let found = session
        .admin
        .partitions_by_topic(&Vec::from_iter(topics))
        .await;
    // Planning reports the topics that cannot be found.
    partitions.extend(found.map_err(executed)?.into_values().flatten().flatten());
    Ok(partition_order(BTreeSet::from_iter(partitions)))
}

/// The target that the options name, apart from `--from-file`.
fn target(session: &Session<'_>) -> Result<ResetTarget, Failure> {
    let parsed = session.parsed;
    // A bare number may be meant as seconds or as an offset, so only `--since` reads it as a time.
    let or_own_time = |option, kafkas: Result<i64, Exception>| {
        let is_number = parsed
            .values(option)
            .iter()
            .any(|it| it.trim().parse::<i64>().is_ok());
        let own = time_of(parsed, option).ok().flatten();
        let own = own.filter(|_| session.io.err.is_ottla() && !is_number);
        kafkas
            .or_else(|error| own.ok_or(error))
            .map(ResetTarget::Timestamp)
    };
    Ok(if let Some(offset) = parsed.number("to-offset")? {
        ResetTarget::Offset(offset)
    } else if let Some(shift) = parsed.number("shift-by")? {
        ResetTarget::Shift(shift)
    } else if let Some(text) = parsed.values("to-datetime").first() {
        or_own_time(
            "to-datetime",
            time::datetime(text).map_err(|error| error.in_runtime()),
        )?
    } else if let Some(text) = parsed.value("by-duration")? {
        or_own_time("by-duration", time::ago(text))?
    } else if let Some(time) = time_of(parsed, "since")? {
        ResetTarget::Timestamp(time)
    } else if let Some(offset) = Offset::of(parsed)? {
        match offset {
            Offset::At(offset) => ResetTarget::Offset(offset),
            Offset::Spec(OffsetSpec::Earliest) => ResetTarget::Earliest,
            Offset::Spec(_) => ResetTarget::Latest,
        }
    } else if parsed.has("to-earliest") {
        ResetTarget::Earliest
    } else if parsed.has("to-latest") {
        ResetTarget::Latest
    } else if parsed.has("to-current") {
        ResetTarget::Current
    } else {
        return Err(Failure::Usage(format!(
            "Option '[reset-offsets]' requires one of the following scenarios: [{}]",
            names(&TARGETS)
        )));
    })
}

/// Warns of the partitions that do not get the offset that was asked for.
fn warn(session: &Session<'_>, plan: &ResetPlan, order: &[TopicPartition], target: &ResetTarget) {
    let remark = |matches: fn(&PlannedOffset) -> bool, before: &str, after: &str| {
        let found = plan.partitions.iter().filter(|it| matches(it.1));
        let names = Vec::from_iter(found.map(|it| it.0.to_string()));
        if !names.is_empty() {
            session.remark(format_args!("{before} {}{after}", abridged(names, 20)));
        }
    };
    let is_ottla = session.io.err.is_ottla();
    remark(
        |it| it.offset == PlannedOffset::NONE,
        &format!("The plan of {} has no offset for", Quoted(&plan.group)),
        ". Consumers begin there by their auto.offset.reset.",
    );
    if is_ottla && matches!(target, ResetTarget::Timestamp(_)) {
        remark(
            |it| it.requested.is_none(),
            "No record is that new in",
            ", so the plan has the end of the log there.",
        );
    }
    for partition in order {
        let Some(planned) = plan.partitions.get(partition) else {
            continue;
        };
        let offset = planned.offset;
        match planned.requested {
            Some(requested) if requested != offset => {
                let side = if requested > offset {
                    "higher than latest"
                } else {
                    "lower than earliest"
                };
                let text = format_args!(
                    "New offset ({requested}) is {side} offset for topic partition {partition}. Value will be set to {offset}"
                );
                log(&session.io.err, Level::Warn, text, LOGGER);
            }
            None if !is_ottla && matches!(target, ResetTarget::Timestamp(_)) => {
                let (topic, index) = (&partition.topic, partition.partition);
                session.say("");
                session.say(format_args!(
                    "Warn: Partition {index} from topic {topic} is empty. Falling back to latest known offset."
                ));
            }
            _ => {}
        }
    }
}

async fn apply(
    session: &Session<'_>,
    plan: &ResetPlan,
    order: &[TopicPartition],
) -> Result<(), Failure> {
    let response = session.admin.apply_offset_reset(plan).await;
    let error_of = |partition: &TopicPartition| match &response {
        Ok(results) => results.get(partition)?.as_ref().err(),
        Err(error) => Some(error),
    };
    let Some(error) = order.iter().find_map(error_of) else {
        return Ok(());
    };
    let mut exception = Exception::from(error.clone());
    if error.code().is_some() {
        let failed = order.iter().filter(|it| error_of(it).is_some());
        let failed: Vec<_> = failed.map(ToString::to_string).collect();
        let cause = match session.io.err.is_ottla() {
            true => format!(". {error}"),
            false => String::new(),
        };
        exception.message = Some(format!(
            "Failed altering group offsets for the following partitions: [{}]{cause}",
            failed.join(", ")
        ));
    }
    Err(Failure::Thrown(exception))
}
