//! The expiry of this node's certificates and revocation lists, for metrics and for the health verdict.

use std::{cmp::Reverse, collections::BTreeMap, sync::Arc};

use ottla_advisor::health::Expiring;
use ottla_metrics::{Scrape, catalog::certificates};
use ottla_tls::Context;

use super::Shared;
use crate::network::tls::Tls;

pub(super) fn collect(tls: &Tls, scrape: &mut Scrape) {
    for (listener, context) in tls.contexts() {
        for (subject, expiry) in expiries(&context) {
            scrape.add(&certificates::EXPIRY, &[&listener, &subject], expiry);
        }
        let mut lists = context.revocation_periods();
        // The last entry of an issuer stays in the map.
        lists.sort_by_key(|(_, period)| Reverse(period.end));
        for (issuer, period) in BTreeMap::from_iter(lists) {
            let labels = [&*issuer, &listener];
            scrape.add(&certificates::LIST_ISSUED, &labels, period.start);
            scrape.add(&certificates::LIST_EXPIRY, &labels, period.end);
        }
    }
}

/// A function that returns the node's current certificates, and its warnings about revocation lists.
pub(super) fn expiring(shared: &Shared) -> impl Fn() -> Vec<Expiring> + Send + Sync + use<> {
    let (tls, clock) = (Arc::clone(&shared.parts.tls), shared.parts.clock);
    let id = shared.config.identity.node_id;
    move || {
        let mut all = Vec::new();
        for (listener, context) in tls.contexts() {
            let owner = format!("listener {listener} of node {id}");
            for (subject, expiry) in expiries(&context) {
                all.push(Expiring::certificate(&owner, &subject, expiry));
            }
            for warning in context.revocation_warnings(clock.now().wall.0 / 1000) {
                all.push(Expiring::warning(&owner, &warning));
            }
        }
        all
    }
}

/// The earliest expiry of each subject in the listener's chains.
fn expiries(context: &Context) -> BTreeMap<String, i64> {
    let mut expiries = BTreeMap::new();
    for certificate in context.own_certificates().chain(context.own_authorities()) {
        let earliest = expiries.entry(certificate.subject()).or_insert(i64::MAX);
        *earliest = certificate.not_after().min(*earliest);
    }
    expiries
}
