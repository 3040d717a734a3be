//! The Schemas tab of a topic: its subjects, its validation, and the schemas of its latest records.

use askama::Template;
use axum::response::Response;
use futures_util::{StreamExt as _, stream};
use ottla_client::{ConfigEntry, ConfigResource};
use ottla_operations::schemas::{Entry, Part, SchemaId, SubjectVersion, Version};

use super::{CONCURRENT_CALLS, format_label, versions_with};
use crate::{
    error::Result,
    format,
    pages::records::{Context, LATEST_RECORDS, LatestIds},
    registry::{Registry, Right, optional},
    ui::{Frame, TopicHeader, TopicTab, render},
    urls,
};

const PARTS: [Part; 2] = [Part::Key, Part::Value];
/// The most versions that a row names.
const NAMED_VERSIONS: usize = 3;

#[derive(Template)]
#[template(path = "schemas/topic.html")]
struct Page<'a> {
    frame: Frame,
    header: TopicHeader,
    topic: &'a str,
    /// The subject of each part, with its latest version. It is empty without a registry.
    subjects: Vec<(Part, String, Result<Option<Entry>>)>,
    validation: Result<Vec<Validation>>,
    latest: Result<(LatestIds, Vec<Found>)>,
}

/// The checks that the brokers apply to one part of each record.
struct Validation {
    part: Part,
    checks_id: bool,
    checks_data: bool,
    strategy: String,
}

/// A schema id in the latest records.
struct Found {
    part: Part,
    id: SchemaId,
    count: usize,
    link: String,
    /// `None` without a registry.
    versions: Option<Result<Vec<SubjectVersion>>>,
}

pub(super) async fn page(context: Context) -> Result<Response> {
    let (visit, topic) = (&context.visit, context.topic.name());
    let registry = visit.has_registry().then(|| visit.registry()).transpose()?;
    let (subjects, validation, latest) = tokio::join!(
        subjects(registry.as_ref(), topic),
        validation(&context),
        latest(&context, registry.as_ref())
    );
    let frame = context.frame("Schemas");
    render(&Page {
        header: TopicHeader::new(&frame, topic, TopicTab::Schemas),
        frame,
        topic,
        subjects,
        validation,
        latest,
    })
}

async fn subjects(
    registry: Option<&Registry>,
    topic: &str,
) -> Vec<(Part, String, Result<Option<Entry>>)> {
    let Some(registry) = registry else {
        return Vec::new();
    };
    let row = async |part: Part| {
        let subject = part.subject(topic);
        let latest = match registry.rights.check(Right::Read, &subject).await {
            Ok(()) => optional(registry.client.version(&subject, Version::Latest).await),
            Err(error) => Err(error),
        };
        (part, subject, latest)
    };
    let (key, value) = tokio::join!(row(Part::Key), row(Part::Value));
    vec![key, value]
}

async fn validation(context: &Context) -> Result<Vec<Validation>> {
    let resource = ConfigResource::topic(context.topic.name());
    let described = context.visit.admin().describe_configs(&[resource]).await?;
    let entries = Vec::from_iter(described.into_iter().flat_map(|(_, entries)| entries));
    Ok(PARTS.map(|part| Validation::new(part, &entries)).into())
}

impl Validation {
    const fn is_on(&self) -> bool {
        self.checks_id
    }

    fn new(part: Part, entries: &[ConfigEntry]) -> Self {
        let value = |prefix: &str, suffix: &str| {
            let key = format!("{prefix}.{}.{suffix}", part.name());
            entries.iter().find(|it| it.name == key)?.value.as_deref()
        };
        // Ottla reports these settings only if the topic has them, and Apache Kafka has none.
        let is_on =
            |value: Option<&str>| value.is_some_and(|it| it.trim().eq_ignore_ascii_case("true"));
        let checks_data = is_on(value("ottla", "schema.data.validation"));
        let strategy = value("confluent", "subject.name.strategy");
        Self {
            part,
            checks_id: checks_data || is_on(value("confluent", "schema.validation")),
            checks_data,
            strategy: strategy
                .and_then(|it| it.rsplit('.').next())
                .unwrap_or("TopicNameStrategy")
                .to_owned(),
        }
    }
}

async fn latest(context: &Context, registry: Option<&Registry>) -> Result<(LatestIds, Vec<Found>)> {
    let slot = context.slots.short().await?;
    let latest = LatestIds::read(&context.topic).await?;
    drop(slot);
    let found = stream::iter(latest.counts.clone())
        .map(|((part, id), count)| Found::new(registry, context.topic.name(), part, id, count));
    let found = found.buffered(CONCURRENT_CALLS).collect().await;
    Ok((latest, found))
}

impl Found {
    async fn new(
        registry: Option<&Registry>,
        topic: &str,
        part: Part,
        id: SchemaId,
        count: usize,
    ) -> Self {
        let subject = part.subject(topic);
        let mut versions = None;
        if let Some(registry) = registry {
            let mut found = versions_with(registry, id, Some(&subject)).await;
            if let Ok(found) = &mut found {
                found.sort_by_key(|it| it.subject != subject);
            }
            versions = Some(found);
        }
        Self {
            part,
            id,
            count,
            link: urls::with_query(&urls::schema(id), [("subject", &*subject)]),
            versions,
        }
    }
}
