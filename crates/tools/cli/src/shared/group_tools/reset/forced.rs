//! `--reset-offsets --force`: resets groups whose consumers are running, and reports who has followed.

use std::time::Duration;

use ottla_client::admin::groups::{
    ForcedReset, GroupDescription, GroupKind, PlannedOffset, ResetMember, ResetOutcome, ResetPlan,
};
use ottla_types::text::{Escaped, Quoted, abridged, counted};

use super::Resets;
use crate::{
    io::Sink,
    java::exception::Exception,
    print::{columns, output::Format},
    shared::group_tools::{
        offsets_file,
        session::{Failure, Session},
    },
};

fn failure(text: String) -> Failure {
    Failure::Terse(Exception::illegal_argument(text))
}

/// Refuses a group that cannot be forced. In a preview, says what the reset does to the members.
pub(super) fn admit(session: &Session<'_>, group: &GroupDescription) -> Result<(), Failure> {
    let id = Quoted(&group.id);
    if !group.allows_forced_reset() {
        return Err(failure(format!(
            "The members of {id} are not plain consumers, so its reset cannot be forced. Stop them first."
        )));
    }
    if !session.has("execute") && !group.members.is_empty() {
        let members = counted(group.members.len(), "member");
        let others = if group.kind == GroupKind::Classic {
            "Unless all their assignors are cooperative, they resume their other partitions at their last commit."
        } else {
            "They keep their other partitions."
        };
        session.remark(format_args!(
            "The reset interrupts {members} of {id}. {others}\n\
             Members read on until they notice. Consumers that use assign() or keep their own offsets are not moved,\n\
             and their commits of these partitions can fail for up to max.poll.interval.ms."
        ));
    }
    Ok(())
}

/// Prints the former offsets if Ctrl-C cancels the command, since the coordinator goes on with the reset.
struct UndoOnCancel<'a> {
    sink: &'a Sink,
    rows: Vec<String>,
}

impl Drop for UndoOnCancel<'_> {
    fn drop(&mut self) {
        if !self.rows.is_empty() {
            self.sink.line(
                "\nThe reset may take effect despite the interruption. To undo it, pass these earlier offsets to --from-file:",
            );
        }
        for row in &self.rows {
            self.sink.line(columns::cell(self.sink, row.trim_end()));
        }
    }
}

impl Resets<'_> {
    /// Fails a preview if the reset would be refused.
    pub(crate) async fn check_forced(&self) -> Result<(), Failure> {
        for (id, planned) in &self.plans {
            let reset = ForcedReset::new(planned.plan.clone(), planned.target.clone());
            let checked = self.session.admin.check_forced_reset(&reset).await;
            checked.map_err(|error| {
                failure(format!(
                    "The reset of {} cannot be forced. {error}",
                    Quoted(id)
                ))
            })?;
        }
        Ok(())
    }

    /// Says how many records each planned reset repeats and skips. The counts are upper bounds, since a log may have gaps.
    pub(crate) fn print_distances(&self) {
        for (id, planned) in &self.plans {
            let (mut back, mut forward, mut unknown) = (0_u64, 0_u64, 0_usize);
            for it in planned.plan.partitions.values() {
                let Some(current) = it.current.filter(|_| it.offset != PlannedOffset::NONE) else {
                    unknown += 1;
                    continue;
                };
                let sum = if it.offset < current {
                    &mut back
                } else {
                    &mut forward
                };
                *sum = sum.saturating_add(current.abs_diff(it.offset));
            }
            let amount = |count: u64| match count {
                0 => "no record".to_owned(),
                _ => format!("up to {}", counted(count, "record")),
            };
            let rest = match unknown {
                0 => String::new(),
                _ => format!(
                    " This leaves out {} without a commit.",
                    counted(unknown, "partition")
                ),
            };
            self.session.remark(format_args!(
                "Counted from its last commit, {} repeats {} and skips {}.{rest}",
                Quoted(id),
                amount(back),
                amount(forward)
            ));
        }
    }

    /// Forces and prints the resets. Fails unless all members of all groups have followed.
    pub(crate) async fn force(mut self) -> Result<(), Failure> {
        self.warn_of_other_groups();
        let session = self.session;
        let wait = session
            .parsed
            .number("timeout")?
            .map(|ms| Duration::from_millis(ms.max(0).unsigned_abs()));
        let mut problems = Vec::new();
        let mut undo = UndoOnCancel {
            sink: &session.io.err,
            rows: Vec::new(),
        };
        for (id, mut planned) in std::mem::take(&mut self.plans) {
            undo.rows.extend(self.former_offsets(&planned.plan));
            let mut reset = ForcedReset::new(planned.plan, planned.target.clone());
            reset.wait = wait.unwrap_or(reset.wait);
            match session.admin.force_offset_reset(&reset).await {
                Err(error) => problems.push(format!(
                    "The offsets of {} were not reset. {error}",
                    Quoted(&id)
                )),
                Ok(outcome) => {
                    problems.extend(problem(&outcome));
                    planned.plan = outcome.plan.clone();
                    planned.outcome = Some(outcome);
                    self.plans.insert(id, planned);
                }
            }
        }
        undo.rows.clear();
        if !self.plans.is_empty() || problems.is_empty() {
            self.print();
        }
        if session.format == Format::Text {
            for outcome in self.plans.values().filter_map(|it| it.outcome.as_ref()) {
                self.print_outcome(outcome);
            }
        }
        if problems.is_empty() {
            Ok(())
        } else {
            Err(failure(problems.join("\n")))
        }
    }

    /// The offsets before the reset, as lines for `--from-file`.
    fn former_offsets(&self, plan: &ResetPlan) -> Vec<String> {
        let group = (!self.is_single_group()).then_some(&*plan.group);
        plan.partitions
            .iter()
            .map(|(key, it)| {
                offsets_file::line(group, key, it.current.unwrap_or(PlannedOffset::NONE))
            })
            .collect()
    }

    /// Prints the number of members that have followed, and the former offsets in the form of `--from-file`.
    fn print_outcome(&self, outcome: &ResetOutcome) {
        let io = self.session.io;
        let sink = if self.session.has("export") {
            &io.err
        } else {
            &io.out
        };
        let ResetOutcome { plan, members, .. } = outcome;
        if !members.is_empty() && outcome.unknown.is_none() {
            let followed = members.iter().filter(|it| it.has_followed).count();
            let all = counted(members.len(), "member");
            sink.line(format_args!(
                "\n{followed} of {all} of {} followed the reset.",
                Quoted(&plan.group)
            ));
        }
        let rows = self.former_offsets(plan);
        if !rows.is_empty() {
            sink.line("\nTo undo the reset, pass these former offsets to --from-file:");
        }
        for row in &rows {
            sink.line(columns::cell(sink, row.trim_end()));
        }
    }
}

fn problem(outcome: &ResetOutcome) -> Option<String> {
    let id = Quoted(&outcome.plan.group);
    let names = |matches: fn(&ResetMember) -> bool| -> Vec<_> {
        let members = outcome.members.iter().filter(|it| matches(it));
        let name = |it: &ResetMember| {
            let host = Escaped(it.host.trim_start_matches('/'));
            format!("{} at {host}", Quoted(&it.client_id))
        };
        members.map(name).collect()
    };
    let (absent, late) = (names(|it| !it.has_followed), names(|it| it.was_late));
    Some(match &outcome.unknown {
        Some(reason) if outcome.is_stored => format!(
            "The offsets of {id} were reset, but it is unknown whether all members followed. {reason}"
        ),
        Some(reason) => format!(
            "It is unknown whether the offsets of {id} were reset. Check them before you try again. {reason}"
        ),
        None if absent.is_empty() && late.is_empty() => return None,
        None if absent.is_empty() => format!(
            "The offsets of {id} were reset, but these members did not hand back their partitions in time: {}. Records of \
             their other partitions may repeat.",
            abridged(late, 20)
        ),
        None => format!(
            "The offsets of {id} were reset, but these members have not followed: {}. Restart them if they still run.",
            abridged(absent, 20)
        ),
    })
}
