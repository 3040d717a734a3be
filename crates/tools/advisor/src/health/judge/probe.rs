//! The verdict on the steps of a probe.

use ottla_client::ClientError;
use ottla_types::{ErrorCode, text::counted};

use super::{Report, reason};
use crate::{
    health::{
        Status,
        probe::{Outcome, Step},
    },
    text::{capitalized, named},
    why::{Cause, Finding},
};

pub(super) fn check(outcomes: &[Outcome]) -> Report {
    let mut report = Report::default();
    let mut failures: Vec<(Step, String, Vec<i32>)> = Vec::new();
    for &Outcome {
        broker,
        step,
        ref result,
    } in outcomes
    {
        match result {
            Ok(()) => {}
            Err(error) if step == Step::Prepare || is_inconclusive(error) => {
                report.skip(
                    &format!("The probe could not {} broker {broker}", step.action()),
                    error,
                );
            }
            Err(error) => {
                let reason = reason(error);
                match failures
                    .iter_mut()
                    .find(|it| it.0 == step && it.1 == reason)
                {
                    Some((_, _, ids)) => ids.push(broker),
                    None => failures.push((step, reason, vec![broker])),
                }
            }
        }
    }
    for (step, reason, ids) in failures {
        let brief = format!(
            "the probe cannot {} {}",
            step.action(),
            named("broker", &ids)
        );
        let text = format!("{}: {reason}", capitalized(&brief));
        report.add(
            Status::Failing,
            brief,
            Finding::new(Cause::ProbeFailed, text).about(ids),
        );
    }
    let brokers = Vec::from_iter(outcomes.chunk_by(|a, b| a.broker == b.broker));
    let passed = brokers
        .iter()
        .filter(|steps| steps.iter().all(|it| it.result.is_ok()))
        .count();
    match brokers.len() {
        0 => {
            report.skipped =
                Some("The probe has found no running broker that takes partitions.".to_owned())
        }
        all => {
            report.detail = format!(
                "write, read, offset commit and transaction passed on {passed} of {}",
                counted(all, "broker")
            )
        }
    }
    report
}

/// Whether `error` comes from the user's rights or from a simultaneous probe, and so says nothing about the cluster.
const fn is_inconclusive(error: &ClientError) -> bool {
    matches!(
        error.code(),
        Some(
            ErrorCode::CLUSTER_AUTHORIZATION_FAILED
                | ErrorCode::TOPIC_AUTHORIZATION_FAILED
                | ErrorCode::GROUP_AUTHORIZATION_FAILED
                | ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED
                | ErrorCode::PRODUCER_FENCED
                | ErrorCode::INVALID_PRODUCER_EPOCH
        )
    )
}
