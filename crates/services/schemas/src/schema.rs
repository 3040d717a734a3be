//! A parsed schema of any format.

use std::{fmt, sync::Arc};

use serde_json::Value;

use crate::{DataError, Notation, SchemaError, document::Document, limits};

/// A schema language. Confluent's API calls it `schemaType`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Format {
    /// Apache Avro.
    Avro,
    /// JSON Schema.
    Json,
    /// Protocol Buffers.
    Protobuf,
}

impl Format {
    /// The name in Confluent's API, such as `AVRO`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Avro => "AVRO",
            Self::Json => "JSON",
            Self::Protobuf => "PROTOBUF",
        }
    }

    /// The format with this [name](Self::name).
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        [Self::Avro, Self::Json, Self::Protobuf]
            .into_iter()
            .find(|format| format.name() == name)
    }
}

/// A schema that another one refers to.
#[derive(Clone, Copy, Debug)]
pub struct Import<'a> {
    /// The name of the reference: an Avro full name, the target of a `$ref`, or a Protobuf import path.
    pub name: &'a str,
    /// The text of the schema.
    pub text: &'a str,
}

impl<'a> Import<'a> {
    /// The schema `text` under the reference `name`.
    #[must_use]
    pub const fn new(name: &'a str, text: &'a str) -> Self {
        Self { name, text }
    }
}

/// The strictness of a comparison of JSON schemas, Confluent's `compatibilityPolicy`. The other formats have one set of rules.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Policy {
    /// The new schema must accept everything that the old one accepts.
    #[default]
    Strict,
    /// Properties may also be added to open objects, and removed from closed ones.
    Lenient,
}

/// The operations of one format. [`Schema`] documents them.
pub(crate) trait Parsed: fmt::Debug + Send + Sync + std::any::Any {
    fn validate(&self) -> Result<(), SchemaError>;
    fn resolve(&self) -> Result<(), SchemaError> {
        Ok(())
    }
    fn text(&self) -> &str;
    fn normalized(&self) -> Result<String, SchemaError>;
    fn formatted(&self, format: &str) -> Result<Option<String>, SchemaError>;
    fn name(&self, message: &[i32]) -> Option<String>;
    fn message(&self, _name: &str) -> Option<Vec<i32>> {
        None
    }
    /// `old` has the same format, so it can be downcast to `Self`.
    fn incompatibilities(
        &self,
        old: &dyn Parsed,
        policy: Policy,
    ) -> Result<Vec<String>, SchemaError>;
    fn check(&self, message: &[i32], data: &[u8]) -> Result<(), DataError>;
    fn decode(
        &self,
        message: &[i32],
        data: &[u8],
        notation: &Notation,
    ) -> Result<String, DataError>;
    fn encode(
        &self,
        message: &[i32],
        json: &str,
        notation: &Notation,
    ) -> Result<Vec<u8>, DataError>;
}

/// A parsed schema with everything that it refers to. Clones are cheap.
///
/// The argument `message` of the methods is the path of a Protobuf message in its file, as [`wire`](crate::wire) reads it.
/// An empty path means the first message. The other formats ignore it.
#[derive(Clone, Debug)]
pub struct Schema {
    format: Format,
    parsed: Arc<dyn Parsed>,
}

impl Schema {
    /// Parses `text`. `imports` are all schemas that it refers to, also indirectly, each after those that it needs.
    ///
    /// This accepts every schema that a registry may have stored. [`Self::validate`] has the further checks for new ones.
    pub fn parse(format: Format, text: &str, imports: &[Import<'_>]) -> Result<Self, SchemaError> {
        check_sizes(text, imports)?;
        let parsed: Result<Arc<dyn Parsed>, _> = match format {
            #[cfg(feature = "avro")]
            Format::Avro => crate::avro::parse(text, imports),
            #[cfg(feature = "json")]
            Format::Json => crate::json::parse(text, imports),
            #[cfg(feature = "protobuf")]
            Format::Protobuf => crate::protobuf::parse(text, imports),
            #[cfg(not(all(feature = "avro", feature = "json", feature = "protobuf")))]
            _ => Err(SchemaError::new(format!(
                "This build has no support for {}",
                format.name()
            ))),
        };
        Ok(Self {
            format,
            parsed: parsed?,
        })
    }

    /// An estimate of the memory that a dense schema takes, if it is parsed from `text_bytes` of text with its references.
    #[must_use]
    pub const fn memory_for(text_bytes: usize) -> usize {
        text_bytes.saturating_mul(40)
    }

    /// The schema's language.
    #[must_use]
    pub const fn format(&self) -> Format {
        self.format
    }

    /// Checks what a registry requires of a new schema, such as the types of Avro's defaults.
    pub fn validate(&self) -> Result<(), SchemaError> {
        self.parsed.validate()
    }

    /// Checks that the schema can be applied to data. A registry may have stored one that cannot.
    pub fn resolve(&self) -> Result<(), SchemaError> {
        self.parsed.resolve()
    }

    /// The text as Confluent's registry prints and stores it.
    #[must_use]
    pub fn text(&self) -> &str {
        self.parsed.text()
    }

    /// The text that `normalize=true` stores.
    pub fn normalized(&self) -> Result<String, SchemaError> {
        self.parsed.normalized()
    }

    /// The text in another form, such as `resolved` or `serialized`. `None` if the format has no such form.
    pub fn formatted(&self, form: &str) -> Result<Option<String>, SchemaError> {
        self.parsed.formatted(form)
    }

    /// The name that the subject strategies use: the full name of a record or message, or a JSON schema's title.
    #[must_use]
    pub fn name(&self, message: &[i32]) -> Option<String> {
        self.parsed.name(message)
    }

    /// The path of the Protobuf message with this full name.
    #[must_use]
    pub fn message(&self, name: &str) -> Option<Vec<i32>> {
        self.parsed.message(name)
    }

    /// The reasons why this schema cannot read data of `old`. None means that it is backward compatible.
    ///
    /// A comparison that exceeds [`limits::COMPARISON_STEPS`] is an error.
    pub fn incompatibilities(
        &self,
        old: &Self,
        policy: Policy,
    ) -> Result<Vec<String>, SchemaError> {
        if self.format != old.format {
            return Ok(vec![
                "Incompatible because of different schema type".to_owned(),
            ]);
        }
        self.parsed.incompatibilities(&*old.parsed, policy)
    }

    /// Checks that `data`, without a prefix, is exactly one valid value.
    pub fn check(&self, message: &[i32], data: &[u8]) -> Result<(), DataError> {
        self.parsed.check(message, data)
    }

    /// Converts `data`, without a prefix, to the JSON that Confluent's console consumers print. An Avro decimal becomes a
    /// string with its digits.
    pub fn decode(&self, message: &[i32], data: &[u8]) -> Result<Value, DataError> {
        let text = self.decode_to_text(message, data)?;
        let document = match self.format {
            Format::Json => Document::parse(&text)?,
            // The binary formats allow a map to repeat a key, and the last entry counts.
            Format::Avro | Format::Protobuf => Document::index(&text)?,
        };
        Ok(document.root().to_value())
    }

    /// Like [`Self::decode`], as compact text. The numbers of a JSON record keep all their digits.
    pub fn decode_to_text(&self, message: &[i32], data: &[u8]) -> Result<String, DataError> {
        self.decode_as(message, data, &Notation::default())
    }

    /// Like [`Self::decode_to_text`], in another notation.
    pub fn decode_as(
        &self,
        message: &[i32],
        data: &[u8],
        notation: &Notation,
    ) -> Result<String, DataError> {
        self.parsed.decode(message, data, notation)
    }

    /// Converts JSON to data without a prefix. It accepts what [`Self::decode_as`] returns for valid data in any notation but the
    /// standard one.
    pub fn encode(&self, message: &[i32], json: &str) -> Result<Vec<u8>, DataError> {
        self.encode_from(message, json, &Notation::default())
    }

    /// Like [`Self::encode`]. `notation` decides whether the string of an Avro decimal has digits or bytes.
    pub fn encode_from(
        &self,
        message: &[i32],
        json: &str,
        notation: &Notation,
    ) -> Result<Vec<u8>, DataError> {
        self.parsed.encode(message, json, notation)
    }
}

fn check_sizes(text: &str, imports: &[Import<'_>]) -> Result<(), SchemaError> {
    let imported = imports.iter().map(|import| import.text.len()).sum();
    let sizes = [
        ("bytes", text.len(), limits::SCHEMA_BYTES),
        ("references", imports.len(), limits::IMPORTS),
        ("bytes in its references", imported, limits::IMPORT_BYTES),
    ];
    match sizes.into_iter().find(|(_, size, limit)| size > limit) {
        Some((unit, size, limit)) => Err(SchemaError::new(format!(
            "The schema has {size} {unit}, and the limit is {limit}"
        ))),
        None => Ok(()),
    }
}
