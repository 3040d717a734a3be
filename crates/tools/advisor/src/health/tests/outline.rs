//! What the short form of a verdict shows, and what it folds.

use ottla_protocol::broker::health_report::Severity;

use super::{
    services::{problem, report},
    *,
};

fn with_notices(briefs: &[&str]) -> Observations {
    let mut seen = cluster();
    let notices = briefs.iter().map(|it| problem(Severity::Notice, false, it));
    report(&mut seen, 1).problems.extend(notices);
    seen
}

#[test]
fn features_that_work_add_nothing() {
    let seen = with_notices(&[
        "deleted topics are kept",
        "this cluster has links to other clusters",
    ]);
    let outline = seen.health().outline();
    assert!(
        outline.shown.findings.is_empty() && outline.others.is_none(),
        "{outline}"
    );
    assert_eq!(outline.folded.findings.len(), 2);
}

#[test]
fn a_full_disk_brings_up_the_deleted_topics() {
    let mut seen = with_notices(&["deleted topics are kept"]);
    seen.broker(1).directories.as_mut().unwrap()[0].usable_bytes = Some(0);
    assert_contains(
        &seen.health().outline().to_string(),
        "Sadly, deleted topics are kept.",
    );
}

#[test]
fn the_clause_on_failing_writes_names_their_cause() {
    let mut seen = cluster();
    seen.broker(2).directories.as_mut().unwrap()[0].usable_bytes = Some(0);
    assert_contains(&seen.health().outline().to_string(), " for lack of space");
}

#[test]
fn an_outage_folds_its_consequences_but_no_loss_or_omission() {
    let mut seen = with_notices(&["the cluster has lost data"]);
    seen.kill(2);
    let outline = seen.health().outline();
    let shown = outline
        .shown
        .findings
        .iter()
        .map(|it| (it.cause, it.steps.len()));
    assert_eq!(
        Vec::from_iter(shown),
        [(Cause::BrokerDown, 1), (Cause::ServiceFault, 0)]
    );
    let text = outline.to_string();
    assert_contains(&text, "\nAlso: 2 of 3 voters answer; ");
    assert_contains(&text, "\nNote: These checks are incomplete: disks, ");
    assert_eq!(text.matches("Note: ").count(), 1, "{text}");
    for part in [
        "The disks of broker 2 were not checked.",
        "Services were not checked on broker 3.",
    ] {
        assert_contains(&outline.folded.notes.concat(), part);
    }
}

#[test]
fn an_outage_is_summed_up_by_its_effects() {
    let mut seen = cluster();
    seen.kill(2);
    seen.kill(3);
    let health = seen.health();
    let (counts, others) = (
        health.partitions.as_ref().unwrap(),
        health.outline().others.unwrap(),
    );
    assert_eq!(
        others.matches(" offline, in ").count(),
        usize::from(counts.offline > 0),
        "{others}"
    );
    assert_eq!(others.matches("fail in ").count(), 1, "{others}");
}
