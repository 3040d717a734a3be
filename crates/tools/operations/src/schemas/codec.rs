//! The schemas that records name, fetched once.
//!
//! Responsible for the cache of schemas and failures. Not responsible for the choice of a reading.
//!
//! I1  the cache has at most `MAX_ENTRIES` entries and, unless it has only one, `CACHED_BYTES` of schema text
//! I2  no lock is held during a call to the registry

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
    time::Duration,
};

use ottla_schemas::{
    Notation, Schema,
    limits::CACHED_BYTES,
    wire::{self, Framed, Guid, SchemaId},
};
use parking_lot::Mutex;
use tokio::time::Instant;

use super::{
    DecodeError, Decoded, Definition, Entry, Reading, RegistryClient, RegistryError, SchemaUse,
    Version, references,
};

const MAX_ENTRIES: usize = 1000;
/// The time for which a failure is repeated without asking the registry again.
const FAILURE_LIFETIME: Duration = Duration::from_secs(5);

/// The place of the schema id in a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IdPlace {
    /// The id comes before the data.
    Prefix,
    /// The GUID is in the header that [`Part::header`](super::Part::header) names.
    Header,
}

/// An encoded key or value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Encoded {
    /// The key or value.
    pub data: Vec<u8>,
    /// The value of the id header, for [`IdPlace::Header`].
    pub header: Option<Vec<u8>>,
}

/// A registered schema, parsed with its references.
#[derive(Debug)]
pub struct LoadedSchema {
    id: SchemaId,
    guid: Option<Guid>,
    schema: Schema,
    has_rules: bool,
    text_bytes: usize,
}

impl LoadedSchema {
    /// The id by which it was found.
    pub const fn id(&self) -> SchemaId {
        self.id
    }

    /// The parsed schema.
    pub const fn schema(&self) -> &Schema {
        &self.schema
    }

    /// The size of its text, with its references.
    pub const fn text_bytes(&self) -> usize {
        self.text_bytes
    }

    /// Converts JSON to a key or value. `message` is the full name of a Protobuf message; the default is the first.
    ///
    /// A schema with rules for writers, such as the encryption of fields, is refused: they would not be applied.
    pub fn encode(
        &self,
        json: &str,
        message: Option<&str>,
        place: IdPlace,
    ) -> Result<Encoded, RegistryError> {
        self.encode_from(json, &Notation::default(), message, place)
    }

    /// Like [`Self::encode`], for JSON in another notation.
    pub fn encode_from(
        &self,
        json: &str,
        notation: &Notation,
        message: Option<&str>,
        place: IdPlace,
    ) -> Result<Encoded, RegistryError> {
        let (path, id) = self.framing(message, place)?;
        let data = self
            .schema
            .encode_from(&path, json, notation)
            .map_err(|error| {
                RegistryError::invalid(format!("The JSON does not fit schema {}: {error}", self.id))
            })?;
        let prefix = wire::prefix(id, self.schema.format(), &path);
        let (data, header) = match place {
            IdPlace::Prefix => ([prefix, data].concat(), None),
            IdPlace::Header => (data, Some(prefix)),
        };
        Ok(Encoded { data, header })
    }

    /// Fails if [`Self::encode`] would refuse these arguments for any JSON.
    pub fn check(&self, message: Option<&str>, place: IdPlace) -> Result<(), RegistryError> {
        self.framing(message, place).map(drop)
    }

    fn framing(
        &self,
        message: Option<&str>,
        place: IdPlace,
    ) -> Result<(Vec<i32>, SchemaId), RegistryError> {
        if self.has_rules {
            return Err(RegistryError::invalid(format!(
                "Schema {} has a rule set, which only Confluent's serializers apply.",
                self.id
            )));
        }
        let path = match message {
            Some(name) => self.schema.message(name).ok_or_else(|| {
                RegistryError::invalid(format!("Schema {} has no message {name}.", self.id))
            })?,
            None => Vec::new(),
        };
        let id = match place {
            IdPlace::Prefix => self.id,
            IdPlace::Header => SchemaId::Guid(self.guid.ok_or_else(|| {
                RegistryError::invalid("The registry has no GUIDs, which ids in headers need.")
            })?),
        };
        Ok((path, id))
    }

    pub(super) fn decode(
        &self,
        framed: &Framed<'_>,
        notation: &Notation,
    ) -> Result<Decoded, DecodeError> {
        let format = self.schema.format();
        let malformed =
            |error| DecodeError::data(format!("The data does not fit schema {}: {error}", self.id));
        let (path, data) = framed.content(format).map_err(malformed)?;
        let text = self
            .schema
            .decode_as(&path, data, notation)
            .map_err(malformed)?;
        let mut decoded = Decoded::new(Reading::Schema, text);
        decoded.schema = Some(SchemaUse {
            id: framed.id(),
            format,
            name: self.schema.name(&path),
        });
        Ok(decoded)
    }
}

/// Finds the schemas of records in a registry. It keeps 1,000 schemas or 1.5 MB of their text, and failures for 5 seconds.
/// Clones share the cache, so users with different rights need different codecs.
#[derive(Clone, Debug)]
pub struct Codec {
    client: RegistryClient,
    cache: Arc<Mutex<Cache>>,
}

/// An id, and the subject that selects its context.
type Key = (SchemaId, Option<String>);
type Loading = Result<Arc<LoadedSchema>, RegistryError>;

/// A GUID is the same in all contexts.
fn key(id: SchemaId, subject: Option<&str>) -> Key {
    let subject = subject.filter(|_| matches!(id, SchemaId::Number(_)));
    (id, subject.map(str::to_owned))
}

#[derive(Debug, Default)]
struct Cache {
    entries: BTreeMap<Key, (Loading, Instant)>,
    /// The keys of `entries`, oldest first.
    order: VecDeque<Key>,
    text_bytes: usize,
    /// The last time that the registry did not answer. It applies to all ids.
    outage: Option<(RegistryError, Instant)>,
}

impl Cache {
    fn get(&self, key: &Key, now: Instant) -> Option<Loading> {
        let is_recent = |at: Instant| now.duration_since(at) < FAILURE_LIFETIME;
        match (self.entries.get(key), &self.outage) {
            (Some((loading, at)), _) if loading.is_ok() || is_recent(*at) => Some(loading.clone()),
            (_, Some((error, at))) if is_recent(*at) => Some(Err(error.clone())),
            _ => None,
        }
    }

    fn insert(&mut self, key: Key, loading: &Loading, now: Instant) {
        let size = |loading: &Loading| loading.as_ref().map_or(0, |it| it.text_bytes);
        if let Err(error) = loading
            && error.is_unreachable()
        {
            self.outage = Some((error.clone(), now));
            return;
        }
        self.text_bytes += size(loading);
        match self.entries.insert(key.clone(), (loading.clone(), now)) {
            Some((old, _)) => self.text_bytes -= size(&old),
            None => self.order.push_back(key),
        }
        while (self.order.len() > MAX_ENTRIES
            || (self.order.len() > 1 && self.text_bytes > CACHED_BYTES))
            && let Some(oldest) = self.order.pop_front()
        {
            self.text_bytes -= self.entries.remove(&oldest).map_or(0, |(it, _)| size(&it));
        }
    }
}

impl Codec {
    /// A codec with an empty cache.
    pub fn new(client: RegistryClient) -> Self {
        Self {
            client,
            cache: Arc::default(),
        }
    }

    /// The client of the registry.
    pub const fn client(&self) -> &RegistryClient {
        &self.client
    }

    /// The schema with an id or a GUID. `subject` selects the context of an id.
    pub async fn schema(&self, id: SchemaId, subject: Option<&str>) -> Loading {
        let key = key(id, subject);
        if let Some(known) = self.cache.lock().get(&key, Instant::now()) {
            return known;
        }
        let (_, subject) = &key;
        let loading = self.fetch(id, subject.as_deref()).await;
        self.cache.lock().insert(key, &loading, Instant::now());
        loading
    }

    /// The schema with an id or a GUID, if it is in the cache.
    pub(super) fn loaded(&self, id: SchemaId, subject: &str) -> Option<Arc<LoadedSchema>> {
        let key = key(id, Some(subject));
        let cache = self.cache.lock();
        let (loading, _) = cache.entries.get(&key)?;
        loading.as_ref().ok().cloned()
    }

    /// The schema of a version. The registry is asked each time.
    pub async fn version(&self, subject: &str, version: Version) -> Loading {
        self.entry(&self.client.version(subject, version).await?)
            .await
    }

    /// The schema of a version that has been fetched.
    pub async fn entry(&self, entry: &Entry) -> Loading {
        let (id, guid) = (SchemaId::Number(entry.id), entry.guid.as_deref());
        self.load(id, guid, &entry.definition, &entry.subject).await
    }

    async fn fetch(&self, id: SchemaId, subject: Option<&str>) -> Loading {
        let found = self.client.find(id, subject).await?;
        let referrer = match (found.subject, id) {
            (Some(subject), _) => subject,
            (None, SchemaId::Guid(guid)) if !found.definition.references.is_empty() => {
                let places = self.client.ids_of(guid).await?;
                let context = places.into_iter().next().map(|(context, _)| context);
                context.unwrap_or_default()
            }
            _ => subject.unwrap_or_default().to_owned(),
        };
        self.load(id, found.guid.as_deref(), &found.definition, &referrer)
            .await
    }

    async fn load(
        &self,
        id: SchemaId,
        guid: Option<&str>,
        definition: &Definition,
        subject: &str,
    ) -> Loading {
        let imports = self.client.imports(definition, subject).await?;
        let schema = references::parse(definition, &imports)?;
        let texts = imports.iter().map(|(_, text)| &**text);
        let texts = texts.chain([&*definition.schema]);
        Ok(Arc::new(LoadedSchema {
            id,
            guid: match id {
                SchemaId::Guid(guid) => Some(guid),
                _ => guid.and_then(Guid::parse),
            },
            schema,
            has_rules: definition.rule_set.as_ref().is_some_and(|rules| {
                let kinds = ["domainRules", "encodingRules"];
                kinds.iter().any(|kind| !rules[kind][0].is_null())
            }),
            text_bytes: texts.map(str::len).sum(),
        }))
    }
}
