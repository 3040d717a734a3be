//! The verdict as a function of the observations. Nothing here reads a clock or the network.

mod brokers;
mod certificates;
mod disks;
mod followers;
mod groups;
mod partitions;
mod probe;
mod quorum;
mod scrub;
mod services;
mod tiering;
mod transactions;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_client::ClientError;
use ottla_types::{ErrorCode, text::Escaped};
use tokio::time::Instant;

pub(super) use self::partitions::effects;
use super::{
    BrokerState, Check, CheckResult, Health, Status,
    observations::{Observations, QuorumView},
    outline::Gist,
};
use crate::{
    text::enumerated,
    why::{Cause, Diagnosis, Finding},
};

/// The order of findings: causes, then their consequences, then what can wait.
const ORDER: [Cause; 41] = [
    Cause::NoBroker,
    Cause::QuorumLost,
    Cause::BrokerDown,
    Cause::BrokerUnreachable,
    Cause::BrokerCutOff,
    Cause::LogDirOffline,
    Cause::DiskFull,
    Cause::DiskStalled,
    Cause::ReplicasLost,
    Cause::RecordsLost,
    Cause::RecordsDamaged,
    Cause::TieringOff,
    Cause::BrokenLink,
    Cause::VoterDown,
    Cause::VoterBehind,
    Cause::NoLeader,
    Cause::DeadLeader,
    Cause::UnderMinIsr,
    Cause::WritesFail,
    Cause::ServiceFault,
    Cause::ClockSkew,
    Cause::UnderReplicated,
    Cause::StoreFailing,
    Cause::StoreSlow,
    Cause::ObjectFault,
    Cause::CatalogueProblem,
    Cause::CatalogueLoading,
    Cause::Restoring,
    Cause::HangingTransaction,
    Cause::OffsetOutOfRange,
    Cause::RequestsFail,
    Cause::ProbeFailed,
    Cause::TieredPartition,
    Cause::UploadOverdue,
    Cause::BackupOverdue,
    Cause::RecordsSetAside,
    Cause::DiskNearlyFull,
    Cause::CertificateExpiring,
    Cause::BackupProblem,
    Cause::Reassignment,
    Cause::SingleReplica,
];

type BrokerStates = BTreeMap<i32, BrokerState>;

struct Problem {
    status: Status,
    /// A clause for the headline, such as `broker 2 is down`.
    brief: String,
    finding: Finding,
}

/// The outcome of one check.
#[derive(Default)]
struct Report {
    detail: String,
    problems: Vec<Problem>,
    skipped: Option<String>,
    is_forbidden: bool,
    age: Duration,
}

impl Report {
    fn add(&mut self, status: Status, brief: String, finding: Finding) {
        self.problems.push(Problem {
            status,
            brief,
            finding,
        });
    }

    /// Records that something was not checked, unless an earlier reason is known. `what` is a clause such as
    /// `The quorum was not checked`.
    fn skip(&mut self, what: &str, error: &ClientError) {
        if self.skipped.is_none() {
            self.skipped = Some(format!("{what}: {}", reason(error)));
            self.is_forbidden = matches!(
                error.code(),
                Some(
                    ErrorCode::CLUSTER_AUTHORIZATION_FAILED
                        | ErrorCode::TOPIC_AUTHORIZATION_FAILED
                        | ErrorCode::GROUP_AUTHORIZATION_FAILED
                        | ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED
                )
            );
        }
    }

    fn status(&self) -> Status {
        let found = self.problems.iter().map(|it| it.status);
        let skipped = self.skipped.as_ref().map(|_| Status::Unknown);
        found.chain(skipped).max().unwrap_or(Status::Healthy)
    }
}

/// The text of `error` as a sentence on one line.
pub(super) fn reason(error: &ClientError) -> String {
    if matches!(error, ClientError::Disconnected) {
        return "The connection was refused or closed.".to_owned();
    }
    format!("{}.", Escaped(error.to_string().trim_end_matches('.')))
}

pub(super) fn judge(mut seen: Observations, started: Instant) -> Health {
    let behind_link = followers::excuse_silence_on_broken_link(&mut seen);
    let mut states = seen.broker_states();
    let mut reports = match (&seen.topology, seen.brokers.is_empty()) {
        (Err(error), true) => unanswered(&seen, error),
        _ => vec![
            quorum::check(&seen),
            brokers::check(&seen, &states),
            disks::check(&seen, &states),
            partitions::check(&seen, &states),
            transactions::check(&seen),
            certificates::check(&seen),
            tiering::check(&seen, &states),
            services::check(&seen),
        ],
    };
    reports.extend(seen.probe.as_deref().map(probe::check));
    let result = |(check, report): (&Check, &Report)| CheckResult {
        check: *check,
        status: report.status(),
        detail: match report.detail.as_str() {
            "" => "not checked".to_owned(),
            detail => detail.to_owned(),
        },
        skipped: report.skipped.clone(),
        is_forbidden: report.is_forbidden,
        age: report.age,
    };
    let checks = Vec::from_iter(
        Check::ALL
            .iter()
            .chain([&Check::Probe])
            .zip(&reports)
            .map(result),
    );
    let status = checks.iter().map(|it| it.status).max();
    let status = status.unwrap_or(Status::Unknown);
    let mut problems = Vec::from_iter(reports.into_iter().flat_map(|it| it.problems));
    problems.sort_by_key(|it| {
        (
            it.status == Status::Healthy,
            ORDER.iter().position(|cause| *cause == it.finding.cause),
        )
    });
    let mut notes = Vec::from_iter(checks.iter().filter_map(|it| it.skipped.clone()));
    notes.dedup();
    notes.extend(groups::note(&seen.groups));
    for id in behind_link {
        states.insert(id, BrokerState::Unreachable);
        notes.push(format!(
            "Broker {id} does not answer here, probably because of the same link. It is in contact with the quorum and \
             with other brokers, so its partitions count as working."
        ));
    }
    let gist = |it: &Problem| Gist {
        status: it.status,
        brief: it.brief.clone(),
    };
    Health {
        status,
        gists: problems.iter().map(gist).collect(),
        diagnosis: Diagnosis {
            summary: headline(status, &problems, &checks),
            findings: problems.into_iter().map(|it| it.finding).collect(),
            notes,
            connection: vec!["--bootstrap-server".to_owned(), seen.bootstrap.clone()],
            verdict: None,
        },
        observed_at_ms: seen.at_ms,
        checks,
        brokers: states,
        voters: quorum::voters(&seen),
        quorum: match &seen.quorum {
            QuorumView::Led { quorum, .. } => Some((**quorum).clone()),
            _ => None,
        },
        partitions: partitions::counts(&seen),
        is_stale: seen.is_stale(),
        started,
        observations: Arc::new(seen),
    }
}

/// The reports if no broker has answered.
fn unanswered(seen: &Observations, error: &ClientError) -> Vec<Report> {
    let skipped = || Report {
        skipped: Some("The cluster was not checked.".to_owned()),
        ..Report::default()
    };
    let (verb, advice) = match error.is_authentication_failure() {
        true => ("accepts this client", "Check its TLS and SASL settings"),
        false if matches!(error, ClientError::Timeout(_)) => (
            "answers",
            "Check the addresses, and that the brokers run. Under overload, raise --timeout-ms of ottla health",
        ),
        false => ("answers", "Check the addresses, and that the brokers run"),
    };
    let brief = format!("no broker {verb} at {}", Escaped(&seen.bootstrap));
    let text = format!("No broker {verb}. {} {advice}.", reason(error));
    let mut brokers = skipped();
    brokers.add(Status::Unknown, brief, Finding::new(Cause::NoBroker, text));
    let mut certificates = certificates::check(seen);
    certificates.skipped = skipped().skipped;
    // A warning about the caller's own files must not pass for a verdict on the cluster.
    (certificates.problems.iter_mut()).for_each(|it| it.status = Status::Unknown);
    vec![
        skipped(),
        brokers,
        skipped(),
        skipped(),
        skipped(),
        certificates,
        skipped(),
        skipped(),
    ]
}

fn headline(status: Status, problems: &[Problem], checks: &[CheckResult]) -> String {
    let first = problems
        .iter()
        .find(|it| it.status >= status.clamp(Status::Unknown, Status::Degraded));
    let brief = first.map(|it| it.brief.clone());
    let brief = brief.unwrap_or_else(|| {
        let skipped = checks.iter().filter(|it| it.skipped.is_some());
        let names = enumerated(skipped.map(|it| it.check.name()));
        format!("{names} could not be checked")
    });
    match status {
        Status::Healthy => "Healthy.".to_owned(),
        Status::Unknown => format!("Unknown: {brief}."),
        Status::Degraded => format!("Degraded: {brief}."),
        Status::Failing => format!("Failing: {brief}."),
    }
}
