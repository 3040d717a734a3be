//! The preview and the execution of a reset, which may also be the skip of one record.

use std::{collections::BTreeSet, time::Duration};

use axum::http::StatusCode;
use jiff::Timestamp;
use ottla_client::{
    ClientError, TopicPartition,
    admin::groups::{
        ForcedReset, GroupDescription, GroupKind, OffsetReset, PlannedOffset, ResetError,
        ResetPlan, ResetTarget,
    },
};
use ottla_types::text::abridged;

use super::receipt;
use crate::{
    change::{self, Alternative, Change, Done},
    command::CommandLine,
    error::{Error, Result},
    form::Fields,
    format,
    outcomes::require_all,
    pages::groups::{by_topic, command, obstacle, reset_fields, topic_option},
    ui::Section,
    urls,
    visit::Visit,
};

const FORCING: &str = "The members read on until they notice the reset. Members with an eager assignor resume their other \
    partitions at their last commit. Consumers that use assign() or keep their own offsets are not moved.";
/// The wait for the members. It exceeds their default heartbeat interval, and fits into the time limit of a request.
const WAIT: Duration = Duration::from_secs(10);
/// The most partitions that a warning names.
const NAMED: usize = 10;

/// New offsets for a group. At a confirmation, they are those of the preview.
pub(in crate::pages::groups) struct Reset<'a> {
    visit: &'a Visit,
    form: &'a Fields,
    group: &'a GroupDescription,
    /// The target that the form asks for.
    target: ResetTarget,
    plan: ResetPlan,
    is_forced: bool,
    /// Whether the group must still have its present offsets when the reset is stored.
    is_conditional: bool,
    /// The partitions that the plan has only because a forced reset would take them from the members.
    bystanders: Vec<TopicPartition>,
}

impl<'a> Reset<'a> {
    pub(in crate::pages::groups) async fn plan(
        visit: &'a Visit,
        form: &'a Fields,
        group: &'a GroupDescription,
        partitions: Vec<TopicPartition>,
        target: ResetTarget,
    ) -> Result<Self> {
        let mut reset = OffsetReset::new(group.kind, &group.id, partitions, target.clone());
        if let Some(pinned) = change::pinned(form, "offsets") {
            let offsets = reset_fields::offsets(&Fields::decode(pinned.as_bytes()))?;
            reset.partitions = offsets.keys().cloned().collect();
            reset.target = ResetTarget::Offsets(offsets);
        }
        let plan = visit.admin().plan_offset_reset(&reset).await?;
        check_ends(&plan, &reset.target)?;
        Ok(Self {
            visit,
            form,
            group,
            target,
            plan,
            is_forced: form.has("force") && group.allows_forced_reset(),
            is_conditional: false,
            bystanders: Vec::new(),
        })
    }

    /// The reset that continues after `offset`. It never moves a group that has got past the record meanwhile.
    pub(in crate::pages::groups) async fn skipping(
        visit: &'a Visit,
        form: &'a Fields,
        group: &'a GroupDescription,
        partition: TopicPartition,
        offset: i64,
    ) -> Result<Self> {
        let target = ResetTarget::Offset(offset.saturating_add(1));
        let mut reset = Self::plan(visit, form, group, vec![partition], target).await?;
        reset.is_conditional = true;
        if reset.is_forced {
            let admin = visit.admin();
            reset.bystanders = admin.partitions_at_risk(&reset.plan).await?;
            let starts = OffsetReset::new(
                group.kind,
                &group.id,
                reset.bystanders.clone(),
                ResetTarget::Earliest,
            );
            if !starts.partitions.is_empty() {
                let mut starts = admin.plan_offset_reset(&starts).await?;
                reset.plan.partitions.append(&mut starts.partitions);
            }
        }
        if reset.plan.partitions.len() > 1 {
            reset.target = reset.absolute_target();
        }
        Ok(reset)
    }

    fn absolute_target(&self) -> ResetTarget {
        let planned = self.plan.partitions.iter();
        ResetTarget::Offsets(planned.map(|(id, it)| (id.clone(), it.offset)).collect())
    }

    pub(in crate::pages::groups) async fn describe(&self, title: &str) -> Result<Change> {
        let partitions = &self.plan.partitions;
        let rows = partitions.iter().map(|(partition, it)| {
            vec![
                partition.to_string(),
                format::count(it.current),
                format::count(it.offset),
                effect(it),
            ]
        });
        let offsets = (partitions.iter())
            .map(|(id, it)| (reset_fields::offset_field(id), it.offset.to_string()));
        let pinned = form_urlencoded::Serializer::new(String::new())
            .extend_pairs(offsets)
            .finish();
        let mut change = Change::new(Section::Groups, title, urls::group(&self.group.id))
            .fact("Group", &self.group.id)
            .table(&["Partition", "Offset now", "New offset", "Effect"], rows)
            .informational(&["Effect", "Key", "Value"])
            .pin("offsets", pinned);
        let topics = BTreeSet::from_iter(partitions.keys().map(|it| it.topic.clone()));
        let metadata = self
            .visit
            .admin()
            .describe_partitions(&Vec::from_iter(topics))
            .await?;
        change = metadata
            .topics
            .values()
            .fold(change, |change, it| change.of_topic(it.id));
        change = match self.is_forced && !self.is_conditional {
            // A running group has always committed since the preview.
            true => change
                .informational(&["Offset now", "Effect"])
                .destructive(
                    "The group continues at exactly the new offsets, wherever it stands by then.",
                )
                .remark(consequence(&self.plan)),
            false => change.destructive(consequence(&self.plan)),
        };
        change = match self.command() {
            Some(line) => change.command(line),
            None => change.fact(
                "Command line",
                "None: ottla share-groups resets only to the start, the end or a time.",
            ),
        };
        self.with_members(change).await
    }

    /// Adds the effect on running consumers, or refuses the reset because of them.
    async fn with_members(&self, mut change: Change) -> Result<Change> {
        if self.is_forced {
            if !self.bystanders.is_empty() {
                change = change.remark(format!(
                    "The members also give up {}, where they have committed nothing. They continue there at the start of the \
                     log, so that no record is lost. Consumers that began at the end then get the older records too.",
                    abridged(&self.bystanders, NAMED)
                ));
            }
            return match self.visit.admin().check_forced_reset(&self.forced()).await {
                Ok(()) => Ok(change.warning(FORCING)),
                Err(error @ ClientError::Argument(_)) => Ok(change.refused(error.into())),
                Err(error) => Err(error.into()),
            };
        }
        let Some(reason) = obstacle(self.group) else {
            return Ok(change);
        };
        if self.group.allows_forced_reset() {
            let mut form = self.form.clone();
            form.set("force", ["yes"]);
            change = change.alternative(Alternative {
                text: "On Ottla, Force changes the offsets while the consumers run.".to_owned(),
                button: "Preview with Force",
                form,
                input: None,
            });
        }
        Ok(change.refused(Error::new(StatusCode::UNPROCESSABLE_ENTITY, reason)))
    }

    fn forced(&self) -> ForcedReset {
        let mut reset = ForcedReset::new(self.plan.clone(), self.absolute_target());
        reset.wait = WAIT;
        if self.is_conditional {
            let planned = self.plan.partitions.iter();
            let present =
                planned.map(|(id, it)| (id.clone(), it.current.unwrap_or(PlannedOffset::NONE)));
            reset.expected = present.collect();
        }
        reset
    }

    pub(in crate::pages::groups) async fn apply(&self) -> Result<Done> {
        let admin = self.visit.admin();
        if self.is_forced {
            return receipt::of_forced(&admin.force_offset_reset(&self.forced()).await?);
        }
        require_all(admin.apply_offset_reset(&self.plan).await?)?;
        Ok(receipt::of(&self.plan))
    }

    /// The command for the same reset, if the group's tool has one.
    fn command(&self) -> Option<CommandLine> {
        let mut line = command(self.visit, self.group).arg("--reset-offsets");
        if self.is_forced {
            line = line.arg("--force");
        }
        line = match &self.target {
            ResetTarget::Earliest => line.arg("--to-earliest"),
            ResetTarget::Latest => line.arg("--to-latest"),
            ResetTarget::Timestamp(time) => line.option(
                "--to-datetime",
                format_args!("{:.3}", Timestamp::from_millisecond(*time).ok()?),
            ),
            _ if self.group.kind == GroupKind::Share => return None,
            ResetTarget::Offset(offset) => line.option("--to-offset", offset),
            // The tool would shift a running group from wherever it stands by then.
            ResetTarget::Shift(shift) if !self.is_forced => line.option("--shift-by", shift),
            _ => {
                let planned = self.plan.partitions.iter();
                let rows =
                    planned.map(|(id, it)| format!("{},{},{}", id.topic, id.partition, it.offset));
                let line = line.option("--from-file", "/dev/stdin").arg("--execute");
                return Some(line.stdin(&Vec::from_iter(rows).join("\n")));
            }
        };
        for (topic, indexes) in by_topic(self.plan.partitions.keys()) {
            let indexes = Vec::from_iter(indexes.iter().map(i32::to_string)).join(",");
            line = line.option(
                topic_option(self.group.kind),
                format_args!("{topic}:{indexes}"),
            );
        }
        Some(line.arg("--execute"))
    }
}

impl From<ResetError> for Error {
    fn from(error: ResetError) -> Self {
        match error {
            ResetError::Client(error) => error.into(),
            ResetError::UnknownPartitions(_) => Self::invalid(format!("{error}.")).at("partition"),
            ResetError::NoCommittedOffset(_) => Self::invalid(format!("{error}.")).at("shift"),
            error => Self::invalid(format!("{error}.")),
        }
    }
}

/// Refuses an offset beyond the end of a log. The group would skip all unread records of that partition.
fn check_ends(plan: &ResetPlan, target: &ResetTarget) -> Result<()> {
    for (partition, planned) in &plan.partitions {
        let end = planned.end;
        let Some(offset) = planned.requested.filter(|it| *it > end) else {
            continue;
        };
        let field = match target {
            ResetTarget::Offset(_) => "offset".to_owned(),
            ResetTarget::Shift(_) => "shift".to_owned(),
            ResetTarget::Offsets(_) => reset_fields::offset_field(partition),
            _ => continue,
        };
        let message = format!(
            "The offset {offset} is beyond the end of {partition}, which is {end}. Enter an offset up to {end}, or choose Latest."
        );
        return Err(Error::invalid(message).at(&field));
    }
    Ok(())
}

fn consequence(plan: &ResetPlan) -> String {
    let total = |direction: i64| {
        let shifts = plan
            .partitions
            .values()
            .filter_map(|it| Some((it.offset - it.current?) * direction));
        shifts.filter(|it| *it > 0).fold(0, i64::saturating_add)
    };
    let offsets = |count: i64| format::plural(count, "offset");
    match (total(1), total(-1)) {
        (0, 0) => "The group will continue at the new offsets.".to_owned(),
        (skipped, 0) => format!("The group will skip {}.", offsets(skipped)),
        (0, repeated) => format!("The group will read {} again.", offsets(repeated)),
        (skipped, repeated) => format!(
            "The group will skip {} and read {} again.",
            offsets(skipped),
            offsets(repeated)
        ),
    }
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
