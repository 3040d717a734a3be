//! The report on damaged records that Ottla's tools ask for in a tagged field.
//!
//! The request needs DESCRIBE on the cluster. A partition is named only to a client that may describe its topic too.

use std::{collections::BTreeMap, sync::Arc};

use ottla_protocol::scrub_report::ScrubReport;

use crate::{
    admission::{Operation, Resource},
    request::Call,
};

pub(super) fn report(call: &Call<'_>) -> ScrubReport {
    let mut report = call.node.scrub_report(call.now);
    let mut rights = BTreeMap::new();
    report.retain_topics(|name| {
        let (access, topic) = (call.access().probing(), Resource::Topic(name));
        let right = rights.entry(Arc::clone(name));
        *right.or_insert_with(|| access.allows(Operation::Describe, topic))
    });
    report
}
