//! The verdict on the brokers' own reports, and on a probe.

use ottla_protocol::broker::health_report::{HealthReport, Problem, Severity};
use ottla_types::{BrokerId, WallMs};

use super::*;
use crate::health::probe::{Outcome, Step};

pub(super) fn report(seen: &mut Observations, id: i32) -> &mut HealthReport {
    let empty = HealthReport {
        broker: BrokerId(id),
        clock: WallMs(NOW_MS),
        problems: Vec::new(),
    };
    seen.broker(id)
        .services
        .as_mut()
        .unwrap()
        .get_or_insert(empty)
}

pub(super) fn problem(severity: Severity, is_symptom: bool, brief: &str) -> Problem {
    Problem {
        severity,
        is_symptom,
        brief: brief.to_owned(),
        text: format!("Sadly, {brief}.\n"),
    }
}

#[test]
fn problems_of_any_subsystem_decide_the_status_with_causes_first() {
    let mut seen = cluster();
    for id in [1, 2] {
        report(&mut seen, id)
            .problems
            .push(problem(Severity::Notice, false, "a is off"));
    }
    assert_contains(
        &seen.expect("Healthy.", &[Cause::ServiceFault]),
        r"Brokers 1 and 2: Sadly, a is off.\n",
    );
    assert_eq!(
        seen.health().checks[7].detail,
        "only notices on 2 brokers; not checked on broker 3"
    );
    report(&mut seen, 1)
        .problems
        .push(problem(Severity::Degraded, true, "b fails"));
    seen.expect(
        "Degraded: b fails.",
        &[Cause::RequestsFail, Cause::ServiceFault],
    );
    report(&mut seen, 2).problems[0].severity = Severity::Failing;
    seen.expect(
        "Failing: a is off.",
        &[Cause::ServiceFault, Cause::RequestsFail],
    );
}

#[test]
fn an_unreadable_report_and_a_wrong_clock_are_not_healthy() {
    let mut seen = cluster();
    seen.broker(1).services = Err(timeout());
    seen.expect("Unknown: services could not be checked.", &[]);
    report(&mut seen, 2).clock.0 -= 9 * 3_600_000;
    seen.expect(
        "Degraded: the clocks of this client and broker 2 differ by 9 h.",
        &[Cause::ClockSkew],
    );
}

#[test]
fn an_address_is_not_an_identity() {
    let mut seen = cluster();
    seen.fence(3);
    seen.broker(3).node.host = "node2".to_owned();
    seen.discard_foreign_answers();
    assert_eq!(
        [2, 3].map(|id| seen.state_of_broker(id)),
        [BrokerState::Running, BrokerState::Down]
    );
    assert_eq!(seen.health().checks[3].skipped, None);
    report(&mut seen, 1).broker = BrokerId(2);
    seen.discard_foreign_answers();
    assert_contains(
        &seen.health().to_string(),
        "Broker 1 does not answer at node1:9092. Broker 2 answers there.",
    );
}

#[test]
fn a_probe_without_rights_neither_passes_nor_fails() {
    let mut seen = cluster();
    for (result, headline) in [
        (Ok(()), "Healthy."),
        (Err(forbidden()), "Unknown: probe could not be checked."),
        (
            Err(timeout()),
            "Failing: the probe cannot write to broker 2.",
        ),
    ] {
        seen.probe = Some(vec![Outcome {
            broker: 2,
            step: Step::Write,
            result,
        }]);
        assert_eq!(seen.health().headline(), headline);
    }
}

#[test]
fn a_broker_without_the_clients_listener_is_not_called_down() {
    let mut seen = cluster();
    seen.brokers.remove(&2);
    seen.topology().unfenced.remove(&2);
    assert_eq!(
        seen.health().headline(),
        "Failing: broker 2 is not listed on this listener."
    );
}

#[test]
fn services_are_not_healthy_if_no_broker_answers() {
    let mut seen = cluster();
    (1..=3).for_each(|id| seen.pause(id));
    assert_contains(&seen.health().to_string(), "services were not checked");
}
