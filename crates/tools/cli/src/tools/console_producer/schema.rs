//! The schema of keys or values, from the properties that Confluent's console producers take.

use std::sync::Arc;

use ottla_config::Properties;
use ottla_operations::schemas::{
    Codec, Definition, Format, IdPlace, LoadedSchema, Notation, Part, RegistryError, SchemaId,
    Version,
};
use ottla_types::{Saturate, text::joined};

use super::encoding::Encoder;
use crate::{
    java::exception::Exception,
    properties::{
        Number, Typed, invalid,
        keys::{OF_SCHEMAS, UNSUPPORTED},
    },
    shared::{input::read_text, registry, schema_type},
};

/// The way to find the schema of one part of the records.
#[derive(Debug)]
pub(super) struct SchemaChoice {
    part: Part,
    source: Source,
    subject: Subject,
    /// The full name of a Protobuf message.
    message: Option<String>,
    place: IdPlace,
    normalize: bool,
    notation: Notation,
}

#[derive(Debug)]
enum Source {
    Id(i32),
    Version(Version),
    Text(Box<Definition>, Action),
}

/// The use of a schema whose text is given.
#[derive(Clone, Copy, Debug)]
enum Action {
    Register,
    LookUp,
    /// The text only gives the name of the subject.
    UseLatest,
}

#[derive(Clone, Debug)]
enum Subject {
    Topic,
    Record,
    TopicAndRecord,
    Named(String),
}

/// The properties of one part.
struct Own<'a>(Part, &'a Properties);

impl<'a> Own<'a> {
    fn key(&self, name: &str) -> String {
        format!("{}.{name}", self.0.name())
    }

    fn get(&self, name: &str) -> Option<&'a str> {
        self.1.get(&self.key(name)).map(str::trim)
    }

    fn invalid(&self, name: &str, why: &str) -> Exception {
        invalid(&self.key(name), self.get(name).unwrap_or_default(), why)
    }

    fn check_exclusive(&self, names: &[&str]) -> Result<(), Exception> {
        let mut given = names.iter().filter(|it| self.get(it).is_some());
        match (given.next(), given.next()) {
            (Some(one), Some(other)) => Err(Exception::config(format!(
                "{} and {} exclude each other.",
                self.key(one),
                self.key(other)
            ))),
            _ => Ok(()),
        }
    }

    /// The choice of a class, which may be given without its package.
    fn class<T: Clone>(&self, name: &str, classes: &[(&str, T)]) -> Result<Option<T>, Exception> {
        let choose = |class: &str| {
            let is_confluents = class.starts_with("io.confluent.kafka.serializers.");
            let simple = class.rsplit('.').next().filter(|_| is_confluents);
            let found = classes.iter().find(|it| it.0 == simple.unwrap_or(class));
            found.map(|it| it.1.clone()).ok_or_else(|| {
                let names = joined(classes.iter().map(|it| it.0));
                self.invalid(name, &format!("String must be one of: {names}"))
            })
        };
        self.get(name).map(choose).transpose()
    }

    fn needs_text(&self, name: &str) -> Exception {
        let [key, schema] = [name, "schema"].map(|it| self.key(it));
        Exception::config(format!("{key} needs {schema} or {schema}.file."))
    }

    fn definition(&self, format: Option<Format>) -> Result<Option<Definition>, Exception> {
        let file = self.get("schema.file").map(read_text).transpose()?;
        let Some(text) = file.as_deref().or_else(|| self.get("schema")) else {
            let mut unused = ["schema.type", "refs"].into_iter();
            let unused = unused.find(|it| self.get(it).is_some());
            return unused.map_or(Ok(None), |name| Err(self.needs_text(name)));
        };
        let named = self.get("schema.type").map(registry::format_named);
        let named = (named.transpose()).map_err(|why| self.invalid("schema.type", why))?;
        let format = (named.or(format))
            .or_else(|| schema_type::recognize(self.get("schema.file").unwrap_or_default(), text))
            .unwrap_or(Format::Avro);
        let references = serde_json::from_str(self.get("refs").unwrap_or("[]"));
        let references = references.map_err(|error| self.invalid("refs", &error.to_string()))?;
        Ok(Some(Definition::new(format, text, references)))
    }

    fn source(&self, format: Option<Format>) -> Result<Source, Exception> {
        self.check_exclusive(&["schema", "schema.file", "schema.id", "schema.version"])?;
        let typed = Typed(self.1);
        if let Some(definition) = self.definition(format)? {
            let registers = typed.boolean("auto.register.schemas")?;
            let alias = typed.boolean("auto.register")?;
            if registers
                .zip(alias)
                .is_some_and(|(one, other)| one != other)
            {
                let text = "auto.register.schemas and auto.register contradict each other.";
                return Err(Exception::config(text));
            }
            let registers = registers.or(alias);
            let action = match (typed.boolean("use.latest.version")?, registers) {
                (Some(true), _) => Action::UseLatest,
                (_, Some(false)) => Action::LookUp,
                _ => Action::Register,
            };
            return Ok(Source::Text(Box::new(definition), action));
        }
        if let Some(id) = typed.number(&self.key("schema.id"), Number::Int, 0)? {
            return Ok(Source::Id(id.saturate()));
        }
        let version = Version::parse(self.get("schema.version").unwrap_or("latest"));
        let invalid = || self.invalid("schema.version", "expected latest or a number from 1");
        version.map(Source::Version).ok_or_else(invalid)
    }

    fn subject(&self, source: &Source) -> Result<Subject, Exception> {
        const STRATEGY: &str = "subject.name.strategy";
        self.check_exclusive(&["subject", STRATEGY])?;
        let strategies = [
            ("TopicNameStrategy", Subject::Topic),
            ("RecordNameStrategy", Subject::Record),
            ("TopicRecordNameStrategy", Subject::TopicAndRecord),
        ];
        let named = self.get("subject").map(|it| Subject::Named(it.to_owned()));
        match (named.or(self.class(STRATEGY, &strategies)?), source) {
            (Some(Subject::Record | Subject::TopicAndRecord), Source::Version(_)) => {
                Err(self.needs_text(STRATEGY))
            }
            (subject, _) => Ok(subject.unwrap_or(Subject::Topic)),
        }
    }
}

impl SchemaChoice {
    /// The first of the properties that ask for a schema for `part`.
    pub(super) fn first_property(part: Part, properties: &Properties) -> Option<String> {
        let own = Own(part, properties);
        let name = OF_SCHEMAS.iter().find(|it| own.get(it).is_some())?;
        Some(own.key(name))
    }

    /// `format` is that of a schema's text, unless a property names one.
    pub(super) fn of(
        part: Part,
        properties: &Properties,
        format: Option<Format>,
    ) -> Result<Self, Exception> {
        let own = Own(part, properties);
        let unsupported = ["metadata", "rule.set"].map(|it| own.key(it));
        let mut unsupported = unsupported.iter().map(String::as_str).chain(UNSUPPORTED);
        if let Some(key) = unsupported.find(|key| properties.get(key).is_some()) {
            return Err(Exception::config(format!(
                "{key} is not supported. Register the schema first, and name it with {}.",
                own.key("schema.id")
            )));
        }
        let places = [
            ("PrefixSchemaIdSerializer", IdPlace::Prefix),
            ("HeaderSchemaIdSerializer", IdPlace::Header),
        ];
        let source = own.source(format)?;
        Ok(Self {
            part,
            subject: own.subject(&source)?,
            source,
            message: own.get("schema.full.name").map(str::to_owned),
            place: (own.class("schema.id.serializer", &places)?).unwrap_or(IdPlace::Prefix),
            normalize: Typed(properties).boolean("normalize.schemas")? == Some(true),
            notation: registry::notation(format.is_some()),
        })
    }

    /// Registers or fetches the schema.
    pub(super) async fn load(self, codec: &Codec, topic: &str) -> Result<Encoder, Exception> {
        let subject = self.subject(codec, topic).await?;
        let failed = |error: RegistryError| {
            let part = self.part.name();
            let remedy = match (&self.source, error.code()) {
                (Source::Version(_), Some(40401)) => format!(
                    " Give a schema with {part}.schema, {part}.schema.file or {part}.schema.id."
                ),
                _ => String::new(),
            };
            Exception::kafka(format!("No schema for the {part}s. {error}{remedy}"))
        };
        let schema = self.fetch(codec, &subject).await.map_err(failed)?;
        (schema.check(self.message.as_deref(), self.place)).map_err(failed)?;
        Ok(Encoder::Schema {
            schema,
            message: self.message,
            place: self.place,
            notation: self.notation,
        })
    }

    async fn fetch(
        &self,
        codec: &Codec,
        subject: &str,
    ) -> Result<Arc<LoadedSchema>, RegistryError> {
        let (client, normalize) = (codec.client(), self.normalize);
        let id = match &self.source {
            Source::Id(id) => *id,
            Source::Version(version) => return codec.version(subject, *version).await,
            Source::Text(_, Action::UseLatest) => {
                return codec.version(subject, Version::Latest).await;
            }
            Source::Text(text, Action::LookUp) => {
                client.look_up(subject, text, normalize).await?.id
            }
            Source::Text(text, Action::Register) => {
                client.register(subject, text, normalize).await?
            }
        };
        codec.schema(SchemaId::Number(id), Some(subject)).await
    }

    async fn subject(&self, codec: &Codec, topic: &str) -> Result<String, Exception> {
        let (prefix, definition) = match (&self.subject, &self.source) {
            (Subject::Named(subject), _) => return Ok(subject.clone()),
            (Subject::Record, Source::Text(it, _)) => (String::new(), it),
            (Subject::TopicAndRecord, Source::Text(it, _)) => (format!("{topic}-"), it),
            // An id needs its subject only to find the context.
            _ => return Ok(self.part.subject(topic)),
        };
        let schema = codec.client().parse(definition, "").await?;
        let path = match &self.message {
            Some(name) => schema.message(name),
            None => Some(Vec::new()),
        };
        let name = path.and_then(|path| schema.name(&path)).ok_or_else(|| {
            let part = self.part.name();
            Exception::config(format!(
                "{part}.subject.name.strategy needs the name of a record or message, or a title, in the schema."
            ))
        })?;
        Ok(prefix + &name)
    }
}
