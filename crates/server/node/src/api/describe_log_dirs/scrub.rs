//! The report on damaged records that Ottla's tools ask for in a tagged field.
//!
//! The request needs DESCRIBE on the cluster. A partition is named only to a client that may describe its topic too.
//!
//! A link must tell lost records from compacted ones. So the report also has the acknowledged holes of the topics that the request
//! names, and a client without the right on the cluster still gets the losses of its topics.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_protocol::{
    broker::scrub_report::{OpenLoss, ScrubReport},
    messages::DescribeLogDirsRequest,
};
use ottla_types::loss::Loss;

use crate::{
    admission::{Operation, Resource},
    request::Call,
};

pub(super) fn report(call: &Call<'_>, request: &DescribeLogDirsRequest<'_>) -> ScrubReport {
    let mut report = call.node.scrub_report(call.now);
    report.losses.extend(acknowledged_holes(call, request));
    let mut rights = BTreeMap::new();
    report.retain_topics(|name| {
        let (access, topic) = (call.access().probing(), Resource::Topic(name));
        let right = rights.entry(Arc::clone(name));
        *right.or_insert_with(|| access.allows(Operation::Describe, topic))
    });
    report
}

/// A report with nothing but the losses of the topics that the client may describe.
pub(super) fn losses(call: &Call<'_>, request: &DescribeLogDirsRequest<'_>) -> ScrubReport {
    let mut limited = ScrubReport::default();
    limited.losses = report(call, request).losses;
    limited
}

fn acknowledged_holes(call: &Call<'_>, request: &DescribeLogDirsRequest<'_>) -> Vec<OpenLoss> {
    let named = BTreeSet::from_iter(request.topics.iter().flatten().map(|it| &*it.topic));
    let image = call.node.image();
    let settings = image.configs().broker_default();
    let keys = settings
        .filter(|_| !named.is_empty())
        .into_iter()
        .flat_map(|it| it.keys());
    let holes = Loss::all(keys)
        .into_iter()
        .filter(|it| it.is_hole() && !it.is_open());
    let holes = holes.filter_map(|loss| {
        let topic = &image.topics().by_id(loss.id.0)?.name;
        named.contains(&**topic).then(|| OpenLoss {
            topic: Arc::clone(topic),
            loss,
            is_stored: true,
        })
    });
    holes.collect()
}
