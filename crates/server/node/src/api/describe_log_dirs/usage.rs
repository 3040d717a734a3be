//! The reports on clients and on the last use of topics, which Ottla's tools ask for in tagged fields.
//!
//! The request needs DESCRIBE on the cluster. A topic or a group is named only to a client that may describe it too.

use std::{collections::BTreeMap, sync::Arc};

use ottla_metadata::{Image, state::Topic};
use ottla_protocol::{
    broker::{client_report::ClientReport, use_report::UseReport},
    messages::{DescribeLogDirsRequest, DescribeLogDirsResponse},
};
use ottla_types::TopicId;

use crate::{
    admission::{Access, Operation, Resource},
    clients::{MAX_ID_BYTES, Names},
    request::{Call, Reply},
};

/// The most connections in a page.
const PAGE_CONNECTIONS: usize = 4096;
/// A page also ends after the connection with which it has this many topics.
const PAGE_TOPICS: usize = 16_384;

/// The response, if the request asks for one of these reports.
pub(super) fn answer(call: &Call<'_>, request: &DescribeLogDirsRequest<'_>) -> Option<Reply> {
    let questions = &request.unknown_tags;
    let mut response = DescribeLogDirsResponse::default();
    if let Some(first) = questions
        .get(ClientReport::TAG)
        .and_then(ClientReport::first_of)
    {
        (response.unknown_tags).push(ClientReport::TAG, &clients(call, first).encode());
    } else if questions
        .get(UseReport::TAG)
        .is_some_and(UseReport::answers)
    {
        (response.unknown_tags).push(UseReport::TAG, &topics(call, request).encode());
    } else {
        return None;
    }
    Some(call.respond(response))
}

/// The names that the caller may see. Each right is checked once.
struct Visible<'a> {
    access: Access<'a>,
    image: &'a Image,
    topics: BTreeMap<TopicId, Option<Arc<str>>>,
    groups: BTreeMap<String, bool>,
}

impl Names for Visible<'_> {
    fn topic(&mut self, id: TopicId) -> Option<String> {
        let name = self.topics.entry(id).or_insert_with(|| {
            let name = &self.image.topics().by_id(id)?.name;
            let is_allowed = self
                .access
                .allows(Operation::Describe, Resource::Topic(name));
            is_allowed.then(|| Arc::clone(name))
        });
        name.as_deref().map(str::to_owned)
    }

    fn shows_group(&mut self, id: &str) -> bool {
        // The rights on a group whose id was cut cannot be checked.
        let can_be_checked = id.len() <= MAX_ID_BYTES && !id.ends_with('…');
        *self
            .groups
            .entry(id.to_owned())
            .or_insert_with(|| match can_be_checked {
                true => self.access.allows(Operation::Describe, Resource::Group(id)),
                false => !self.access.is_restricted(),
            })
    }
}

fn clients(call: &Call<'_>, first: u64) -> ClientReport {
    let image = call.node.image();
    let mut names = Visible {
        access: call.access().probing(),
        image: &image,
        topics: BTreeMap::new(),
        groups: BTreeMap::new(),
    };
    let (mut report, mut topics) = (ClientReport::default(), 0);
    for (id, client) in call.node.clients().from(first, PAGE_CONNECTIONS + 1) {
        if report.connections.len() == PAGE_CONNECTIONS || topics >= PAGE_TOPICS {
            report.next = Some(id);
            break;
        }
        let connection = client.describe(call.now.mono, &mut names);
        topics += connection.topics.len();
        report.connections.push(connection);
    }
    report
}

fn topics(call: &Call<'_>, request: &DescribeLogDirsRequest<'_>) -> UseReport {
    let (image, access) = (call.node.image(), call.access().probing());
    let asked: BTreeMap<TopicId, &Arc<Topic>> = match request.topics.as_deref() {
        None | Some([]) => image.topics().iter().map(|it| (it.id, it)).collect(),
        Some(named) => {
            let found = named
                .iter()
                .filter_map(|it| image.topics().by_name(&it.topic));
            found.map(|it| (it.id, it)).collect()
        }
    };
    let targets = ottla_metadata::delivery::targets(&image);
    let topics = asked.into_values().filter_map(|topic| {
        let mut known = call
            .node
            .partitions()
            .uses()
            .use_of(call.now.wall, &image, topic)?;
        known.is_of_service |= targets.contains_key(&topic.name);
        let is_allowed = access.allows(Operation::Describe, Resource::Topic(&topic.name));
        is_allowed.then_some(known)
    });
    UseReport {
        topics: topics.collect(),
    }
}
