//! The report on damaged records that Ottla's tools ask for in a tagged field.
//!
//! The request needs DESCRIBE on the cluster. A partition is named only to a client that may describe its topic too.

use std::{collections::BTreeMap, sync::Arc};

use ottla_protocol::scrub_report::ScrubReport;
use ottla_wire::UnknownTags;

use crate::{
    admission::{Operation, Resource},
    request::Call,
};

/// Adds the report to the tagged fields of the response, if those of the request ask for it.
pub(super) fn answer(call: &Call<'_>, request: &UnknownTags<'_>, response: &mut UnknownTags<'_>) {
    let is_question = |(tag, bytes)| tag == ScrubReport::TAG && ScrubReport::answers(bytes);
    if !request.iter().any(is_question) {
        return;
    }
    let mut report = call.node.scrub_report(call.now);
    let mut rights = BTreeMap::new();
    report.retain_topics(|name| {
        let (access, topic) = (call.access().probing(), Resource::Topic(name));
        let right = rights.entry(Arc::clone(name));
        *right.or_insert_with(|| access.allows(Operation::Describe, topic))
    });
    response.push(ScrubReport::TAG, &report.encode());
}
