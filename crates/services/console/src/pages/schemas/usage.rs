//! The topics that use the schemas of a subject, by their names and by the ids in their latest records.

use std::time::Duration;

use askama::Template;
use axum::{Extension, response::Response};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use ottla_client::Admin;
use ottla_operations::{
    records::Topic,
    schemas::{Codec, Entry, Guid, Part, SchemaId, Version, context_prefix},
};
use ottla_types::system_topics::SystemTopic;
use tokio::time::{Instant, timeout_at};

use super::{
    CONCURRENT_CALLS,
    subject::{Header, Subject},
};
use crate::{
    error::{Error, Result},
    format,
    pages::records::{LATEST_RECORDS, LatestIds, Slots},
    ui::{Frame, render},
    urls::{self, Name},
    visit::Visit,
};

/// The most versions whose ids are looked for.
const MAX_VERSIONS: usize = 100;
/// The most topics that one page reads, and the time after which it begins no further one.
const MAX_TOPICS: usize = 200;
const MAX_TIME: Duration = Duration::from_secs(10);
const CONCURRENT_TOPICS: usize = 4;
/// The most unreadable topics that a page names.
const MAX_FAILURES: usize = 5;

#[derive(Template)]
#[template(path = "schemas/usage.html")]
struct Page {
    frame: Frame,
    header: Header,
    subject: Subject,
    /// The topics whose names fit, each with the strategy.
    named: Vec<(String, &'static str)>,
    /// The reason why the name of the schema's record is unknown.
    name_error: Option<Error>,
    search: Search,
}

/// The ids of one version.
struct Ids {
    version: i32,
    id: i32,
    guid: Option<Guid>,
}

/// The result of reading the latest records of some topics.
#[derive(Default)]
struct Search {
    uses: Vec<Use>,
    topics_read: usize,
    failures: Vec<(String, Error)>,
    /// The number of topics that are left, and the link to the page that reads them.
    rest: Option<(usize, String)>,
}

struct Use {
    topic: String,
    part: Part,
    version: i32,
    count: usize,
    /// The number of records that were read.
    of: usize,
}

pub(super) async fn page(
    visit: Visit,
    Name(name): Name,
    Extension(slots): Extension<Slots>,
) -> Result<Response> {
    let subject = Subject::open(&visit, name).await?;
    let _slot = slots.long().await?;
    let listed = visit.admin().list_topics().await?.into_iter();
    let topics = Vec::from_iter(
        listed
            .filter(|it| SystemTopic::named(&it.name).is_none())
            .map(|it| it.name),
    );
    let (record, name_error) = match record_name(&subject).await {
        Ok(record) => (record, None),
        Err(error) => (None, Some(error)),
    };
    let named = topics.iter().filter_map(|topic| {
        let strategy = strategy(&subject.name, topic, record.as_deref())?;
        Some((topic.clone(), strategy))
    });
    let (frame, header) = subject.heading(&visit, "/topics");
    render(&Page {
        frame,
        header,
        named: named.collect(),
        name_error,
        search: Search::run(&visit, &topics, &ids(&subject).await?).await,
        subject,
    })
}

/// The full name of the record or the first message in the latest version.
async fn record_name(subject: &Subject) -> Result<Option<String>> {
    let codec = Codec::new(subject.registry.client.clone());
    let latest = codec.version(&subject.name, Version::Latest).await?;
    Ok(latest.schema().name(&[]))
}

/// The subject name strategy with which a serializer for `topic` arrives at `subject`.
fn strategy(subject: &str, topic: &str, record: Option<&str>) -> Option<&'static str> {
    let unqualified = &subject[context_prefix(subject).len()..];
    match unqualified.strip_prefix(topic)?.strip_prefix('-')? {
        "key" => Some("TopicNameStrategy, for keys"),
        "value" => Some("TopicNameStrategy, for values"),
        rest => (Some(rest) == record).then_some("TopicRecordNameStrategy"),
    }
}

async fn ids(subject: &Subject) -> Result<Vec<Ids>> {
    let newest = Vec::from_iter(subject.versions.iter().rev().take(MAX_VERSIONS).copied());
    let entries = stream::iter(newest).map(|version| subject.entry(Version::Number(version)));
    let ids = entries.buffered(CONCURRENT_CALLS).map_ok(|it: Entry| Ids {
        version: it.version,
        id: it.id,
        guid: it.guid.as_deref().and_then(Guid::parse),
    });
    ids.try_collect().await
}

async fn latest_ids(admin: &Admin, name: String) -> (String, Result<LatestIds>) {
    let read = async { LatestIds::read(&Topic::open(admin, &name).await?).await };
    let ids = read.await;
    (name, ids)
}

impl Search {
    /// Reads the sorted `topics` from the one after the query field `after`.
    async fn run(visit: &Visit, topics: &[String], versions: &[Ids]) -> Self {
        let mut last = visit.query.text("after").to_owned();
        let left = |last: &str| &topics[topics.partition_point(|it| **it <= *last)..];
        let chosen = Vec::from_iter(left(&last).iter().take(MAX_TOPICS).cloned());
        let reads = stream::iter(chosen).map(|name| latest_ids(visit.admin(), name));
        let mut reads = reads.buffered(CONCURRENT_TOPICS);
        let (mut search, deadline) = (Self::default(), Instant::now() + MAX_TIME);
        // The first topic has no deadline, so that each page gets further.
        let mut next = reads.next().await;
        while let Some((topic, result)) = next {
            match result {
                Ok(latest) => search.add(&topic, &latest, versions),
                Err(error) => search.failures.push((topic.clone(), error)),
            }
            last = topic;
            next = timeout_at(deadline, reads.next()).await.unwrap_or(None);
        }
        let link = urls::with_query(&visit.path, [("after", &*last)]);
        search.rest = Some((left(&last).len(), link)).filter(|(count, _)| *count > 0);
        search
    }

    fn add(&mut self, topic: &str, latest: &LatestIds, versions: &[Ids]) {
        self.topics_read += 1;
        for version in versions {
            let is_own = |id: SchemaId| {
                id == SchemaId::Number(version.id) || Some(id) == version.guid.map(SchemaId::Guid)
            };
            for part in [Part::Key, Part::Value] {
                let own = (latest.counts.iter()).filter(|(it, _)| it.0 == part && is_own(it.1));
                let count = own.map(|(_, count)| count).sum();
                self.uses.extend((count > 0).then(|| Use {
                    topic: topic.to_owned(),
                    part,
                    version: version.version,
                    count,
                    of: latest.records,
                }));
            }
        }
        if let Some(problem) = latest.problems.first() {
            (self.failures).push((topic.to_owned(), Error::invalid(problem)));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_suffixes_of_the_strategies_name_a_topic() {
        let fits = |subject| strategy(subject, "orders", Some("shop.Order")).is_some();
        assert!(fits("orders-key") && fits(":.eu:orders-value") && fits("orders-shop.Order"));
        assert!(!fits("orders-eu-value") && !fits("orders") && !fits("shop.Order"));
    }
}
