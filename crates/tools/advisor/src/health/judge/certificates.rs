//! The verdict on certificates and revocation lists.

use std::collections::{BTreeMap, BTreeSet};

use ottla_types::text::Escaped;

use super::Report;
use crate::{
    health::{Status, observations::Observations},
    text::enumerated,
    why::{Cause, Finding},
};

pub(super) fn check(seen: &Observations) -> Report {
    let mut owners = BTreeMap::<_, BTreeSet<_>>::new();
    for it in &seen.expiring {
        owners.entry(&it.item).or_default().insert(&it.owner);
    }
    let mut report = Report::default();
    for (item, owners) in &owners {
        let owners = enumerated(owners.iter().map(Escaped));
        if let Some((brief, text)) = item.report(&owners, seen.at_ms / 1000) {
            let finding = Finding::new(Cause::CertificateExpiring, text);
            let finding = finding.step("Check again after the replacement", "health", &[]);
            report.add(Status::Degraded, brief, finding);
        }
    }
    if !seen.brokers.keys().any(|id| seen.answers(*id)) {
        report.skipped = Some("The brokers' certificates were not checked.".to_owned());
    }
    report.detail = match report.problems.first() {
        Some(first) => first.brief.clone(),
        None if report.skipped.is_some() => String::new(),
        None if owners.is_empty() => "none on this listener".to_owned(),
        None => "none expires within 30 days".to_owned(),
    };
    report
}
