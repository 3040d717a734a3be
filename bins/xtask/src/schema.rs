//! Parser of the schema files of `ottla-protocol`. Each file defines one message or record:
//!
//! ```text
//! /// One line on the message.
//! request ProduceRequest 0 versions 3-13 flexible 9+ listeners broker
//!
//! acks: int16 0+ // how many replicas must have it
//! topicData: []TopicProduceData 0+ // the records, by topic
//!   name: string 0-12 ignorable needed-without topicId key entity topicName // name of the topic
//!
//! struct Shared 0+
//!   field: int32 0+ // its meaning
//! ```
//!
//! A field is `name: type versions`, followed by any of `null V`, `tag N V`, `default D`, `ignorable`, `key`, `flexible
//! V` and `entity E`, and by ` // ` and its description. Indented lines are the fields of the struct above
//! them. Versions are `3`, `3-5`, `3+` or `none`.
//!
//! These attributes are Kafka's. Two more mark an ignorable field of a request that cannot be left out without a change of
//! the request's meaning: `needed`, and `needed-without F` if the field `F` of the same struct can take its place.
//! Ottla also adds `entity resourceName`, for a name whose struct says in a field `resourceType…` whether it is a topic's.
//! `entity subscription` and `entity assignment` mark the bytes in which consumers of classic groups name their topics.

/// A range of versions, both ends included.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Versions {
    /// First version.
    pub first: i16,
    /// Last version; `i16::MAX` without an upper limit.
    pub last: i16,
}

impl Versions {
    /// No version at all.
    pub const NONE: Self = Self { first: 1, last: 0 };

    /// Whether the range has no version.
    #[must_use]
    pub const fn is_empty(self) -> bool {
        self.first > self.last
    }

    /// The versions that are in both ranges.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        Self {
            first: self.first.max(other.first),
            last: self.last.min(other.last),
        }
    }

    /// Whether the range has all versions of `other`.
    #[must_use]
    pub const fn covers(self, other: Self) -> bool {
        other.is_empty() || (self.first <= other.first && self.last >= other.last)
    }

    /// Reads `3`, `3-5`, `3+` or `none`.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        if text == "none" {
            return Some(Self::NONE);
        }
        if let Some(first) = text.strip_suffix('+') {
            return Some(Self {
                first: first.parse().ok()?,
                last: i16::MAX,
            });
        }
        let (first, last) = text.split_once('-').unwrap_or((text, text));
        Some(Self {
            first: first.parse().ok()?,
            last: last.parse().ok()?,
        })
    }
}

/// Type of a field.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Type {
    /// A primitive, by its schema name.
    Primitive(String),
    /// Text.
    String,
    /// Bytes.
    Bytes,
    /// A record set.
    Records,
    /// A struct of the same message.
    Struct(String),
    /// An array of the above.
    Array(Box<Self>),
}

/// The effect of encoding a field's value at a version that lacks the field. The default value is always left out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IfAbsent {
    /// The value is left out.
    LeftOut,
    /// Encoding fails.
    Refused,
    /// Encoding fails unless the field of this name, in the same struct, is set.
    RefusedWithout(String),
}

/// One field.
#[derive(Clone, Debug)]
pub struct Field {
    /// The meaning of the field, without a full stop.
    pub doc: String,
    /// Name as in the schema, lower camel case.
    pub name: String,
    /// Type.
    pub kind: Type,
    /// Versions that have the field.
    pub versions: Versions,
    /// Versions in which the field may be null.
    pub nullable: Versions,
    /// Tag, and the versions in which the field is tagged.
    pub tag: Option<(u32, Versions)>,
    /// Default in schema form.
    pub default: Option<String>,
    /// Whether Apache Kafka drops the value at a version that lacks the field.
    pub ignorable: bool,
    /// The behaviour of the generated code at such a version.
    pub if_absent: IfAbsent,
    /// Versions in which the field has the compact form, if they are not those of the message.
    pub flexible: Option<Versions>,
    /// The kind of thing that the field identifies, such as `topicName`.
    pub entity: Option<String>,
}

/// A struct of a message.
#[derive(Clone, Debug)]
pub struct Struct {
    /// Name.
    pub name: String,
    /// Fields in order.
    pub fields: Vec<Field>,
}

/// One message or record.
#[derive(Clone, Debug)]
pub struct Message {
    /// Documentation.
    pub doc: String,
    /// `request`, `response`, `header`, `metadata`, `coordinator-key`, `coordinator-value`, `data`.
    pub kind: String,
    /// Name.
    pub name: String,
    /// API key or record type.
    pub key: Option<i16>,
    /// Valid versions.
    pub versions: Versions,
    /// Versions in compact form with tagged fields.
    pub flexible: Versions,
    /// Listeners that accept the request.
    pub listeners: Vec<String>,
    /// Whether the last version is unstable in Apache Kafka.
    pub unstable: bool,
    /// The message itself first, then its structs in order of appearance.
    pub structs: Vec<Struct>,
}

impl Message {
    /// The struct that a field of this type holds, alone or in an array.
    #[must_use]
    pub fn struct_of(&self, kind: &Type) -> Option<&Struct> {
        let name = struct_name(kind)?;
        self.structs.iter().find(|item| item.name == name)
    }
}

/// A malformed line of a schema file.
#[derive(Debug, thiserror::Error)]
#[error("line {line} {problem}: {text}")]
pub struct SchemaError {
    /// Line number, from 1.
    pub line: usize,
    /// The fault of the line, such as `is malformed`.
    pub problem: &'static str,
    /// The line.
    pub text: String,
}

/// Reads one schema file.
///
/// # Errors
/// The first malformed line.
pub fn parse(text: &str) -> Result<Message, SchemaError> {
    let mut doc = String::new();
    let mut message: Option<Message> = None;
    // By indentation, the index in `structs` of the struct that the next field belongs to.
    let mut open: Vec<usize> = Vec::new();
    for (index, line) in text.lines().enumerate() {
        let refusal = |problem| SchemaError {
            line: index + 1,
            problem,
            text: line.to_owned(),
        };
        let error = || refusal("is malformed");
        if line.trim().is_empty() {
            continue;
        }
        if let Some(comment) = line.strip_prefix("/// ") {
            comment.clone_into(&mut doc);
            continue;
        }
        let Some(message) = message.as_mut() else {
            message = Some(header(line, &doc).ok_or_else(error)?);
            open = vec![0];
            continue;
        };
        if let Some(shared) = line.strip_prefix("struct ") {
            let name = shared.split(' ').next().ok_or_else(error)?;
            message.structs.push(Struct {
                name: name.to_owned(),
                fields: Vec::new(),
            });
            open = vec![0, message.structs.len() - 1];
            continue;
        }
        let depth = (line.len() - line.trim_start().len()) / 2;
        open.truncate(depth + 1);
        let parent = *open
            .last()
            .filter(|_| open.len() == depth + 1)
            .ok_or_else(error)?;
        let field = field(line.trim()).ok_or_else(error)?;
        if field.doc.is_empty() {
            return Err(refusal("needs a description of its field after ` // `"));
        }
        if let Some(name) = struct_name(&field.kind)
            && !is_shared(text, name)
        {
            message.structs.push(Struct {
                name: name.to_owned(),
                fields: Vec::new(),
            });
            open.push(message.structs.len() - 1);
        }
        message.structs[parent].fields.push(field);
    }
    message.ok_or_else(|| SchemaError {
        line: 1,
        problem: "must begin a message",
        text: text.to_owned(),
    })
}

fn is_shared(text: &str, name: &str) -> bool {
    text.lines().any(|line| {
        line.strip_prefix("struct ")
            .is_some_and(|rest| rest.split(' ').next() == Some(name))
    })
}

/// The name of the struct, if the type is one or an array of one.
#[must_use]
pub fn struct_name(kind: &Type) -> Option<&str> {
    match kind {
        Type::Struct(name) => Some(name),
        Type::Array(item) => struct_name(item),
        Type::Primitive(_) | Type::String | Type::Bytes | Type::Records => None,
    }
}

fn header(line: &str, doc: &str) -> Option<Message> {
    let mut words = line.split(' ').peekable();
    let kind = words.next()?.to_owned();
    let name = words.next()?.to_owned();
    let key = words.peek().and_then(|word| word.parse().ok());
    if key.is_some() {
        words.next();
    }
    let mut message = Message {
        doc: doc.to_owned(),
        kind,
        name: name.clone(),
        key,
        versions: Versions::NONE,
        flexible: Versions::NONE,
        listeners: Vec::new(),
        unstable: false,
        structs: vec![Struct {
            name,
            fields: Vec::new(),
        }],
    };
    while let Some(word) = words.next() {
        match word {
            "versions" => message.versions = Versions::parse(words.next()?)?,
            "flexible" => message.flexible = Versions::parse(words.next()?)?,
            "listeners" => {
                message.listeners = words.next()?.split(',').map(ToOwned::to_owned).collect();
            }
            "unstable" => message.unstable = true,
            _ => return None,
        }
    }
    Some(message)
}

fn field(line: &str) -> Option<Field> {
    let (line, doc) = line.split_once(" // ").unwrap_or((line, ""));
    let (name, rest) = line.split_once(": ")?;
    let mut words = rest.split(' ');
    let mut field = Field {
        doc: doc.to_owned(),
        name: name.to_owned(),
        kind: kind(words.next()?),
        versions: Versions::parse(words.next()?)?,
        nullable: Versions::NONE,
        tag: None,
        default: None,
        ignorable: false,
        if_absent: IfAbsent::Refused,
        flexible: None,
        entity: None,
    };
    while let Some(word) = words.next() {
        match word {
            "null" => field.nullable = Versions::parse(words.next()?)?,
            "tag" => {
                field.tag = Some((words.next()?.parse().ok()?, Versions::parse(words.next()?)?));
            }
            "default" => field.default = Some(words.next()?.trim_matches('"').to_owned()),
            "ignorable" => {
                field.ignorable = true;
                field.if_absent = IfAbsent::LeftOut;
            }
            "needed" if field.ignorable => field.if_absent = IfAbsent::Refused,
            "needed-without" if field.ignorable => {
                field.if_absent = IfAbsent::RefusedWithout(words.next()?.to_owned());
            }
            "key" => {}
            "flexible" => field.flexible = Some(Versions::parse(words.next()?)?),
            "entity" => field.entity = Some(words.next()?.to_owned()),
            _ => return None,
        }
    }
    Some(field)
}

fn kind(text: &str) -> Type {
    match text {
        "string" => Type::String,
        "bytes" => Type::Bytes,
        "records" => Type::Records,
        _ => match text.strip_prefix("[]") {
            Some(item) => Type::Array(Box::new(kind(item))),
            None if text.starts_with(char::is_uppercase) => Type::Struct(text.to_owned()),
            None => Type::Primitive(text.to_owned()),
        },
    }
}
