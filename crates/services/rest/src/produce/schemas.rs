//! Finds and registers the schemas that requests name.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_operations::schemas::{
    Codec, Definition, Format, IdPlace, LoadedSchema, Notation, Part, RegistryClient,
    RegistryError, Schema, SchemaId, Version,
    limits::{CACHED_BYTES, SCHEMA_BYTES},
    optional,
};
use ottla_types::text::Quoted;
use parking_lot::Mutex;
use serde::Deserialize;
use sha2::{Digest, Sha256};
use tokio::time::Instant;

use crate::{
    error::{Refusal, Result, code, refusal},
    limits::Claim,
};

/// The time for which the registry's answer is reused. A new latest version is noticed after it.
const MAX_AGE: Duration = Duration::from_secs(5);
const MAX_CACHED: usize = 100;
/// The most that a schema counts. With its references it may be larger, but it must fit into the share of a login.
const MAX_CLAIM: usize = Schema::memory_for(SCHEMA_BYTES);
/// The size of a schema id with its magic byte, and with the index of the first Protobuf message.
const MAX_PREFIX_BYTES: usize = 6;

/// The rule by which a schema gets its subject.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
#[expect(clippy::enum_variant_names, reason = "the names of the API")]
pub(super) enum Strategy {
    TopicName,
    RecordName,
    TopicRecordName,
}

/// The way in which a request names a schema.
#[derive(Clone, Copy, Debug)]
pub(super) enum Source<'a> {
    /// The schema is registered, unless its subject has it.
    Text(Format, &'a str),
    Id(i32),
    Version(Version),
}

/// The schema for the keys or the values of a topic.
#[derive(Clone, Copy, Debug)]
pub(super) struct Selector<'a> {
    pub(super) topic: &'a str,
    pub(super) part: Part,
    pub(super) source: Source<'a>,
    pub(super) subject: Option<&'a str>,
    pub(super) strategy: Option<Strategy>,
}

/// The handling of a schema whose text the subject does not have yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NewSchema {
    Register,
    /// The schema is only checked. Records that are encoded with it must not be sent.
    Check,
}

#[derive(Debug)]
enum Encoder {
    Registered(Arc<LoadedSchema>),
    Unregistered(Box<Schema>),
}

/// The schema of a key or a value.
#[derive(Debug)]
pub(super) struct Selected {
    encoder: Encoder,
    pub(super) id: i32,
    /// The subject and the version. A schema that is named only by its id may be in any subject.
    pub(super) place: Option<(String, i32)>,
}

/// The schema registry, with the rights of one caller.
#[derive(Debug)]
pub(crate) struct Schemas {
    codec: Option<Codec>,
    /// By the hash of the selector.
    cached: Mutex<BTreeMap<[u8; 32], Cached>>,
    /// The subjects that the registry lacks, each with the time of its answer.
    missing: Mutex<BTreeMap<String, Instant>>,
}

/// A schema, and the time of the registry's answer.
type Cached = (Arc<Selected>, Instant);

impl Schemas {
    pub(crate) fn new(registry: Option<RegistryClient>) -> Self {
        Self {
            codec: registry.map(Codec::new),
            cached: Mutex::default(),
            missing: Mutex::default(),
        }
    }

    pub(crate) fn codec(&self) -> Result<&Codec> {
        self.codec
            .as_ref()
            .ok_or_else(|| refusal!(BAD_SCHEMA, "The proxy has no schema registry. Set ottla.schema.registry.listener on its node, or use --schema-registry"))
    }

    /// The latest schema of the subject that is named after `topic`. `None` without such a subject, or without a registry.
    pub(super) async fn latest(
        &self,
        topic: &str,
        part: Part,
        claim: &mut Claim,
    ) -> Result<Option<Arc<Selected>>> {
        let selector = Selector {
            topic,
            part,
            source: Source::Version(Version::Latest),
            subject: None,
            strategy: None,
        };
        let subject = part.subject(topic);
        let is_missing = || {
            self.missing
                .lock()
                .get(&subject)
                .is_some_and(|it| it.elapsed() < MAX_AGE)
        };
        let Some(codec) = self.codec.as_ref().filter(|_| !is_missing()) else {
            return Ok(None);
        };
        if self.recent(&selector.hash()).is_none()
            && optional(codec.client().versions(&subject, false).await)?.is_none()
        {
            let mut missing = self.missing.lock();
            missing.retain(|_, at| at.elapsed() < MAX_AGE);
            missing.insert(subject, Instant::now());
            return Ok(None);
        }
        self.select(selector, NewSchema::Check, claim)
            .await
            .map(Some)
    }

    fn recent(&self, key: &[u8; 32]) -> Option<Arc<Selected>> {
        let cached = self.cached.lock();
        let (selected, at) = cached.get(key)?;
        (at.elapsed() < MAX_AGE).then(|| Arc::clone(selected))
    }

    /// `claim` grows by the memory of a schema that was not in use, since the caches may drop it before the request ends.
    pub(super) async fn select(
        &self,
        selector: Selector<'_>,
        new: NewSchema,
        claim: &mut Claim,
    ) -> Result<Arc<Selected>> {
        let key = selector.hash();
        if let Some(selected) = self.recent(&key) {
            return Ok(selected);
        }
        if let Source::Text(_, text) = selector.source {
            if text.len() > SCHEMA_BYTES {
                return Err(refusal!(
                    BAD_SCHEMA,
                    "The {} schema exceeds the limit of {SCHEMA_BYTES} bytes",
                    selector.part.name()
                ));
            }
            claim.grow(Schema::memory_for(text.len()))?;
        }
        let selected = Box::pin(selector.resolve(self.codec()?, new)).await;
        let selected = selected
            .map_err(|it| it.during(format_args!("The {} schema", selector.part.name())))?;
        if !matches!(selector.source, Source::Text(..)) {
            claim.grow(Schema::memory_for(selected.text_bytes()).min(MAX_CLAIM))?;
        }
        let (selected, mut cached) = (Arc::new(selected), self.cached.lock());
        cached.retain(|_, (_, at)| at.elapsed() < MAX_AGE);
        if cached
            .values()
            .map(|(it, _)| it.text_bytes())
            .sum::<usize>()
            + selected.text_bytes()
            > CACHED_BYTES
        {
            cached.clear();
        }
        if cached.len() < MAX_CACHED && !selected.is_new() {
            cached.insert(key, (Arc::clone(&selected), Instant::now()));
        }
        Ok(selected)
    }
}

impl Selector<'_> {
    /// Whether the subject is the topic's own, which has the topic's name and ACLs.
    const fn has_usual_subject(&self) -> bool {
        self.subject.is_none() && matches!(self.strategy, None | Some(Strategy::TopicName))
    }

    fn hash(&self) -> [u8; 32] {
        let (kind, text, number) = match self.source {
            Source::Text(format, text) => (format.name(), text, 0),
            Source::Id(id) => ("id", "", id),
            Source::Version(Version::Number(number)) => ("version", "", number),
            Source::Version(_) => ("latest", "", 0),
        };
        let mut hash = Sha256::new().chain_update(number.to_be_bytes());
        hash.update([
            self.strategy.map_or(u8::MAX, |it| it as u8),
            self.subject.is_some().into(),
        ]);
        for text in [
            kind,
            text,
            self.topic,
            self.part.name(),
            self.subject.unwrap_or_default(),
        ] {
            hash.update(text.len().to_be_bytes());
            hash.update(text);
        }
        hash.finalize().into()
    }

    async fn resolve(&self, codec: &Codec, new: NewSchema) -> Result<Selected> {
        let (client, usual) = (codec.client(), self.part.subject(self.topic));
        let context = self.subject.unwrap_or(&usual);
        let (id, subject) = match self.source {
            Source::Version(version) => {
                let entry = client.version(&self.subject(None)?, version).await?;
                let schema = codec
                    .schema(SchemaId::Number(entry.id), Some(&entry.subject))
                    .await?;
                let place = Some((entry.subject, entry.version));
                return Ok(Selected {
                    encoder: Encoder::Registered(schema),
                    id: entry.id,
                    place,
                });
            }
            Source::Text(format, text) => {
                let definition = Definition::new(format, text, Vec::new());
                let name = match self.strategy {
                    None | Some(Strategy::TopicName) => None,
                    Some(_) => client.parse(&definition, context).await?.name(&[]),
                };
                let subject = self.subject(name)?;
                if new == NewSchema::Register {
                    (
                        client.register(&subject, &definition, false).await?,
                        subject,
                    )
                } else if let Some(entry) =
                    optional(client.look_up(&subject, &definition, false).await)?
                {
                    (entry.id, subject)
                } else {
                    if !self.has_usual_subject() {
                        check_register_right(client, &subject).await?;
                    }
                    return Selected::unregistered(client, &subject, &definition).await;
                }
            }
            Source::Id(id) => {
                let schema = codec.schema(SchemaId::Number(id), Some(context)).await?;
                if self.subject.is_none() && self.strategy.is_none() {
                    return Ok(Selected {
                        encoder: Encoder::Registered(schema),
                        id,
                        place: None,
                    });
                }
                (id, self.subject(schema.schema().name(&[]))?)
            }
        };
        let mut versions = client.versions_of(id, Some(&subject)).await?.into_iter();
        let Some(found) = versions.find(|it| it.subject == subject) else {
            return Err(refusal!(
                BAD_SCHEMA,
                "The subject {} has no schema with the id {id}",
                Quoted(&subject)
            ));
        };
        let schema = codec.schema(SchemaId::Number(id), Some(&subject)).await?;
        Ok(Selected {
            encoder: Encoder::Registered(schema),
            id,
            place: Some((subject, found.version)),
        })
    }

    /// The subject for a schema whose record has the name `name`.
    fn subject(&self, name: Option<String>) -> Result<String> {
        match (self.subject, self.strategy, name) {
            (Some(subject), ..) => Ok(subject.to_owned()),
            (_, None | Some(Strategy::TopicName), _) => Ok(self.part.subject(self.topic)),
            (_, Some(Strategy::RecordName), Some(name)) => Ok(name),
            (_, Some(Strategy::TopicRecordName), Some(name)) => {
                Ok(format!("{}-{name}", self.topic))
            }
            (_, Some(_), None) => Err(refusal!(
                BAD_SCHEMA,
                "This subject_name_strategy needs the schema or schema_id of a record with a name"
            )),
        }
    }
}

/// Tries to register a text that is no schema. A registry checks the right to write before it parses the text.
async fn check_register_right(client: &RegistryClient, subject: &str) -> Result<()> {
    let invalid = Definition::new(Format::Avro, "{", Vec::new());
    match client.register(subject, &invalid, false).await {
        Err(error) if error.status() == Some(403) => Err(error.into()),
        _ => Ok(()),
    }
}

impl Selected {
    /// Whether the schema still has to be registered.
    pub(super) const fn is_new(&self) -> bool {
        matches!(self.encoder, Encoder::Unregistered(_))
    }

    /// Fails if the mode or the earlier versions of `subject` keep the registry from accepting the schema.
    async fn unregistered(
        client: &RegistryClient,
        subject: &str,
        definition: &Definition,
    ) -> Result<Self> {
        let schema = client.parse(definition, subject).await?;
        let mode = optional(client.mode(Some(subject)).await)?;
        if let Some(mode) = mode.filter(|it| it != "READWRITE") {
            return Err(refusal!(
                BAD_SCHEMA,
                "The subject {} takes no new schema in the mode {mode}. Use the id of a registered one",
                Quoted(subject)
            ));
        }
        let found = optional(client.compatibility(subject, None, definition, false).await)?;
        if let Some(found) = found.filter(|it| !it.is_compatible) {
            return Err(refusal!(
                INCOMPATIBLE_SCHEMA,
                "The schema is incompatible with an earlier one of the subject {}: {}",
                Quoted(subject),
                found.messages.join("; ")
            ));
        }
        Ok(Self {
            encoder: Encoder::Unregistered(Box::new(schema)),
            id: 0,
            place: None,
        })
    }

    fn text_bytes(&self) -> usize {
        match &self.encoder {
            Encoder::Registered(loaded) => loaded.text_bytes(),
            Encoder::Unregistered(schema) => schema.text().len(),
        }
    }

    pub(super) fn format(&self) -> Format {
        match &self.encoder {
            Encoder::Registered(loaded) => loaded.schema().format(),
            Encoder::Unregistered(schema) => schema.format(),
        }
    }

    /// Converts JSON to a key or value with the schema's id.
    pub(super) fn encode(&self, part: Part, json: &str, notation: &Notation) -> Result<Vec<u8>> {
        let json = match (self.format(), part) {
            (Format::Json, Part::Key) => super::json_text(part, json)?,
            _ => json.into(),
        };
        let encoded = match &self.encoder {
            Encoder::Registered(loaded) => loaded
                .encode_from(&json, notation, None, IdPlace::Prefix)
                .map(|it| it.data)
                .map_err(|error| error.to_string()),
            Encoder::Unregistered(schema) => schema
                .encode_from(&[], &json, notation)
                .map(|data| [vec![0; MAX_PREFIX_BYTES], data].concat())
                .map_err(|error| format!("The JSON does not fit the schema: {error}")),
        };
        encoded.map_err(|error| refusal!(UNFIT_DATA, "The {} is invalid. {error}", part.name()))
    }
}

impl From<RegistryError> for Refusal {
    fn from(error: RegistryError) -> Self {
        match error.status() {
            _ if error.is_unreachable() => Self::new(code::UNAVAILABLE, error),
            Some(429 | 500..) => Self::new(code::UNAVAILABLE, error),
            Some(401) => Self::new(
                code::RIGHTS,
                "The schema registry has refused the credentials",
            ),
            Some(403) => Self::new(code::RIGHTS, error),
            Some(409) => Self::new(
                code::INCOMPATIBLE_SCHEMA,
                format_args!("Error when registering schema: {error}"),
            ),
            _ => Self::new(code::BAD_SCHEMA, error),
        }
    }
}
