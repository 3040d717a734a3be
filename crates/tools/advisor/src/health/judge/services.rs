//! The verdict on the brokers' own reports. It knows no subsystem, so a new one needs no rule here.
//!
//! A broker without a report, such as one of Apache Kafka, is named in the detail, and does not change the status.

use std::time::Duration;

use ottla_protocol::broker::health_report::{HealthReport, Problem, Severity};
use ottla_types::text::{Escaped, counted, duration};

use super::Report;
use crate::{
    health::{Status, observations::Observations},
    text::{capitalized, named},
    why::{Cause, Finding},
};

/// The largest harmless difference between clocks. It exceeds the time that a broker can get for its answer.
const MAX_SKEW: Duration = Duration::from_secs(600);

pub(super) fn check(seen: &Observations) -> Report {
    let mut report = Report::default();
    let (mut reports, mut unchecked) = (Vec::new(), Vec::new());
    for (&id, broker) in &seen.brokers {
        match &broker.services {
            // The check of the brokers has reported it.
            _ if !seen.answers(id) => unchecked.push(id),
            Ok(Some(services)) => reports.push(services),
            Ok(None) => unchecked.push(id),
            Err(error) => {
                unchecked.push(id);
                report.skip(
                    &format!("The services of broker {id} were not checked"),
                    error,
                );
            }
        }
    }
    if !unchecked.is_empty() && !seen.brokers.keys().any(|id| seen.answers(*id)) {
        report.skipped = Some("The brokers' services were not checked.".to_owned());
    }
    check_problems(&mut report, &reports);
    check_clocks(&mut report, &reports, seen.at_ms);
    super::groups::check(&mut report, &seen.groups);
    let notices = report
        .problems
        .iter()
        .filter(|it| it.status == Status::Healthy)
        .count();
    let found = match (report.problems.len() - notices, notices) {
        (problems, 0) => counted(problems, "problem"),
        (0, _) => "only notices".to_owned(),
        (problems, _) => format!("notices and {}", counted(problems, "problem")),
    };
    let clauses = [
        (!reports.is_empty()).then(|| format!("{found} on {}", counted(reports.len(), "broker"))),
        (!seen.groups.beyond_end.is_empty()).then(|| "offsets beyond the log end".to_owned()),
        (!unchecked.is_empty()).then(|| format!("not checked on {}", named("broker", &unchecked))),
        seen.groups
            .is_partial
            .then(|| "offsets of some groups not checked".to_owned()),
    ];
    report.detail = Vec::from_iter(clauses.into_iter().flatten()).join("; ");
    report
}

fn check_problems(report: &mut Report, reports: &[&HealthReport]) {
    let mut all = Vec::from_iter(
        reports
            .iter()
            .flat_map(|of| of.problems.iter().map(|it| (it, of.broker.0))),
    );
    all.sort_by_key(|(it, _)| std::cmp::Reverse(it.severity));
    let mut merged: Vec<(&Problem, Vec<i32>)> = Vec::new();
    for (problem, id) in all {
        match merged.iter_mut().find(|(it, _)| it.text == problem.text) {
            Some((_, ids)) => ids.push(id),
            None => merged.push((problem, vec![id])),
        }
    }
    for (problem, mut ids) in merged {
        ids.sort_unstable();
        ids.dedup();
        let status = match problem.severity {
            Severity::Notice => Status::Healthy,
            Severity::Degraded => Status::Degraded,
            Severity::Failing => Status::Failing,
        };
        let cause = if problem.is_symptom {
            Cause::RequestsFail
        } else {
            Cause::ServiceFault
        };
        let text = format!(
            "{}: {}",
            capitalized(&named("broker", &ids)),
            Escaped(&problem.text)
        );
        report.add(
            status,
            Escaped(&problem.brief).to_string(),
            Finding::new(cause, text).about(ids),
        );
    }
}

fn check_clocks(report: &mut Report, reports: &[&HealthReport], own_ms: i64) {
    let skew = |it: &HealthReport| Duration::from_millis(it.clock.0.abs_diff(own_ms));
    let skewed = reports.iter().filter(|it| skew(it) > MAX_SKEW);
    let Some(largest) = skewed.clone().map(|it| skew(it)).max() else {
        return;
    };
    let ids = Vec::from_iter(skewed.map(|it| it.broker.0));
    let brief = format!(
        "the clocks of this client and {} differ by {}",
        named("broker", &ids),
        duration(largest)
    );
    let text = format!(
        "{}. A broker whose clock is behind by message.timestamp.after.max.ms refuses writes with INVALID_TIMESTAMP, and one \
         whose clock is ahead deletes records early. Synchronize the clocks.",
        capitalized(&brief)
    );
    report.add(
        Status::Degraded,
        brief,
        Finding::new(Cause::ClockSkew, text).about(ids),
    );
}
