//! The short form of a verdict, which `ottla health` and the console show first.
//!
//! An outline has the headline's cause, with one step. An outage is summed up by its effects, and other problems get a
//! clause each. Losses and the checks that could not be made are never left out.

use std::fmt;

use ottla_types::rollback::Rollback;

use super::{Health, Status, judge::effects, observations::Broker};
use crate::{
    text::named,
    why::{Cause, Diagnosis},
};

/// The clauses of the brokers' notices that need little or no room. Any other notice is shown whole, since it may report a loss.
const DELETED_TOPICS: &str = "deleted topics are kept";
const WORKING_LINKS: &str = "this cluster has links to other clusters";
const MINOR_NOTICES: [&str; 8] = [
    "a link has an unknown lag",
    "a link to another cluster is paused",
    "copies of another cluster's topics are paused",
    "topics are sealed",
    "the backup lacks some topics' records",
    "the newest backup is marked",
    "transactions cannot work",
    "share groups cannot work",
];

/// The status of a finding, and its clause, such as `broker 2 is down`.
#[derive(Clone, Debug)]
pub(super) struct Gist {
    pub(super) status: Status,
    pub(super) brief: String,
}

/// A verdict, divided into what a screen shows and what it folds. `Display` gives the former.
#[derive(Clone, Debug)]
pub struct Outline {
    /// The headline, its cause with one step, the losses, the notices that need action, and the notes.
    pub shown: Diagnosis,
    /// Sentences that name the effects of an outage, and the other problems.
    pub others: Option<String>,
    /// The findings that `shown` lacks, or has without some of their steps.
    pub folded: Diagnosis,
}

/// The part of a finding that is shown.
enum Extent<'a> {
    Whole,
    OneStep,
    Clause(&'a str),
    /// The finding is one cause of offline partitions or of failing writes.
    Effect,
    Nothing,
}

impl Health {
    /// The short form of the verdict. For a cluster in which everything works, it is only the headline.
    #[must_use]
    pub fn outline(&self) -> Outline {
        let mut shown = self.diagnosis.clone();
        let mut folded = Diagnosis {
            connection: shown.connection.clone(),
            ..Diagnosis::default()
        };
        let least = self.status.clamp(Status::Unknown, Status::Degraded);
        let lead = self.gists.iter().position(|it| it.status >= least);
        let (mut clauses, mut has_effects) = (Vec::new(), false);
        for (index, mut finding) in std::mem::take(&mut shown.findings).into_iter().enumerate() {
            let is_lead = lead == Some(index);
            let place = if is_lead { 0 } else { shown.findings.len() };
            match self.extent(finding.cause, index, is_lead) {
                Extent::OneStep if finding.steps.len() > 1 => {
                    folded.findings.push(finding.clone());
                    finding.steps.truncate(1);
                    shown.findings.insert(place, finding);
                }
                Extent::Whole | Extent::OneStep => shown.findings.insert(place, finding),
                Extent::Clause(it)
                    if !clauses.contains(&it)
                        && !self.headline().ends_with(&format!(": {it}.")) =>
                {
                    clauses.push(it);
                    folded.findings.push(finding);
                }
                Extent::Effect => {
                    has_effects = true;
                    folded.findings.push(finding);
                }
                Extent::Clause(_) | Extent::Nothing => folded.findings.push(finding),
            }
        }
        shown.notes.extend(self.blind_spots());
        self.fold_omissions(&mut shown.notes, &mut folded.notes);
        self.fold_refusals(&mut shown.notes, &mut folded.notes);
        let mut others = if has_effects {
            effects(&self.observations)
        } else {
            Vec::new()
        };
        others.extend((!clauses.is_empty()).then(|| format!("Also: {}.", clauses.join("; "))));
        Outline {
            shown,
            others: (!others.is_empty()).then(|| others.join("\n")),
            folded,
        }
    }

    /// A missing right keeps several checks from being made, for one reason. One note names them.
    fn fold_refusals(&self, shown: &mut Vec<String>, folded: &mut Vec<String>) {
        let checks = self.checks.iter();
        let refused = Vec::from_iter(checks.filter(|it| it.is_forbidden && it.skipped.is_some()));
        let is_refusal = |note: &String| refused.iter().any(|it| it.skipped.as_ref() == Some(note));
        if shown.iter().filter(|it| is_refusal(it)).count() < 2 {
            return;
        }
        folded.extend(shown.extract_if(.., |it| is_refusal(it)));
        let names = Vec::from_iter(refused.iter().map(|it| it.check.name()));
        let note = format!("Your ACLs do not allow these checks: {}.", names.join(", "));
        shown.insert(0, note);
    }

    /// A fault keeps several checks from being made. Their notes would bury it, so one note names the checks.
    fn fold_omissions(&self, shown: &mut Vec<String>, folded: &mut Vec<String>) {
        let (skipped, blind) = (
            self.checks.iter().filter(|it| it.skipped.is_some()),
            self.blind_spots(),
        );
        let is_skip = |note: &String| skipped.clone().any(|it| it.skipped.as_ref() == Some(note));
        let is_omission = |note: &String| is_skip(note) || blind.contains(note);
        if self.status < Status::Degraded || shown.iter().filter(|it| is_omission(it)).count() < 2 {
            return;
        }
        folded.extend(shown.extract_if(.., |it| is_omission(it)));
        let mut names = Vec::from_iter(skipped.map(|it| it.check.name()));
        for name in ["records", "services", "groups"] {
            if blind.iter().any(|it| it.to_lowercase().contains(name)) && !names.contains(&name) {
                names.push(name);
            }
        }
        let stale = if self.is_stale {
            " Leaders and ISRs may be out of date."
        } else {
            ""
        };
        shown.insert(
            0,
            format!("These checks are incomplete: {}.{stale}", names.join(", ")),
        );
    }

    fn extent(&self, cause: Cause, index: usize, is_lead: bool) -> Extent<'_> {
        let Some(Gist { status, brief }) = self.gists.get(index) else {
            return Extent::Whole;
        };
        let lacks_space = || {
            let mut all = self.diagnosis.findings.iter();
            all.any(|it| matches!(it.cause, Cause::DiskFull | Cause::DiskNearlyFull))
        };
        match (cause, status) {
            (Cause::RecordsLost | Cause::ReplicasLost | Cause::RecordsSetAside, _) => Extent::Whole,
            _ if is_lead => Extent::OneStep,
            (Cause::NoLeader | Cause::DeadLeader | Cause::UnderMinIsr | Cause::WritesFail, _) => {
                Extent::Effect
            }
            // Each broker names the topics at risk among its own replicas.
            (Cause::ServiceFault, _) if brief == Rollback::BRIEF => Extent::Whole,
            (Cause::ServiceFault, Status::Healthy) => match brief.as_str() {
                WORKING_LINKS => Extent::Nothing,
                DELETED_TOPICS if !lacks_space() => Extent::Nothing,
                minor if MINOR_NOTICES.contains(&minor) => Extent::Clause(minor),
                _ => Extent::Whole,
            },
            _ => Extent::Clause(brief),
        }
    }

    /// Notes on the omissions that do not change the status (H2). The full verdict has them in the details of its checks.
    fn blind_spots(&self) -> Vec<String> {
        let seen = &self.observations;
        let brokers = |lacks: fn(&Broker) -> bool| {
            let found = seen
                .brokers
                .iter()
                .filter(|(id, it)| seen.answers(**id) && lacks(it));
            Vec::from_iter(found.map(|(id, _)| *id))
        };
        let records = brokers(|it| matches!(it.scrub, Ok(None)));
        let services = brokers(|it| matches!(it.services, Ok(None)));
        let mut parts = match records == services {
            true => vec![("Records and services", records)],
            false => vec![("Records", records), ("Services", services)],
        };
        parts.retain(|(_, ids)| !ids.is_empty());
        let notes = parts
            .iter()
            .map(|(what, ids)| format!("{what} were not checked on {}.", named("broker", ids)));
        let hides_groups = seen.groups.is_partial && seen.groups.omission.is_none();
        let groups =
            hides_groups.then(|| "The offsets of some groups were not checked.".to_owned());
        notes.chain(groups).collect()
    }
}

impl fmt::Display for Outline {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut shown = self.shown.clone();
        let notes = std::mem::take(&mut shown.notes);
        shown.fmt(f)?;
        let notes = notes.iter().map(|it| format!("Note: {it}"));
        let lines = Vec::from_iter(self.others.iter().cloned().chain(notes));
        match lines.is_empty() {
            true => Ok(()),
            false => write!(f, "\n\n{}", lines.join("\n")),
        }
    }
}
