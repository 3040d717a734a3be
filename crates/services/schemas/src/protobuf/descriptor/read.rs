//! The declarations of a serialized file.
//!
//! As in Confluent's registry, a map stays a repeated field with a message for its entries. Serializers count those messages
//! when they write the path of a nested one.

use std::collections::{BTreeMap, BTreeSet};

use super::{Fields, Result, TYPE_GROUP, invalid, options};
use crate::{
    limits::SCHEMA_DEPTH,
    protobuf::{
        ast::{
            Argument, Constant, Enum, Extend, Extensions, Field, FieldType, File, Label, Literal,
            Message, Method, Nested, Oneof, Scalar, Service, Setting, Span, Syntax,
        },
        lexer::{Quoted, is_word, unescape},
    },
};

pub(in crate::protobuf) fn read(bytes: &[u8]) -> Result<File> {
    let fields = Fields::new(bytes)?;
    let syntax = match fields.text(12)? {
        Some("proto3") => Some(Syntax::Proto3),
        Some("proto2") => Some(Syntax::Proto2),
        None | Some("") => None,
        Some(_) => return Err(invalid("only proto2 and proto3 are supported")),
    };
    let mut file = File {
        syntax,
        ..File::default()
    };
    if fields.text(2)?.is_some_and(|package| !package.is_empty()) {
        file.package = word(&fields, 2)?;
    }
    let public = BTreeSet::from_iter(fields.integers(10)?);
    let weak = BTreeSet::from_iter(fields.integers(11)?);
    for (index, path) in (0..).zip(fields.texts(3)) {
        if public.contains(&index) {
            file.public_imports.push(path?.to_owned());
        } else if !weak.contains(&index) {
            file.imports.push(path?.to_owned());
        }
    }
    file.options = options::read(&fields, 8, options::FILE)?;
    let reader = Declarations {
        proto3: file.is_proto3(),
    };
    let mut scope = reader.scope(&fields, [4, 5], 0)?;
    reader.extends(&fields, 7, &mut scope)?;
    file.nested = scope.finish();
    file.services = each(&fields, 6, service)?;
    if file == File::default() && fields.text(1)?.is_none() {
        return Err(invalid("it has neither a name nor declarations"));
    }
    Ok(file)
}

fn each<T>(
    fields: &Fields<'_>,
    number: u32,
    mut read: impl FnMut(&Fields<'_>) -> Result<T>,
) -> Result<Vec<T>> {
    fields.messages(number).map(|item| read(&item?)).collect()
}

/// A name that can be printed without quotes.
fn word(fields: &Fields<'_>, number: u32) -> Result<String> {
    match fields.text(number)? {
        Some(word) if !word.is_empty() && word.chars().all(is_word) => Ok(word.to_owned()),
        _ => Err(invalid("a name is missing or has invalid characters")),
    }
}

/// The types of a file or a message, while its groups take their bodies out of them.
struct Scope {
    messages: Vec<Option<Message>>,
    positions: BTreeMap<String, usize>,
    nested: Nested,
}

impl Scope {
    fn take(&mut self, name: &str) -> Option<Message> {
        self.messages[*self.positions.get(name)?].take()
    }

    fn finish(mut self) -> Nested {
        self.nested.messages = self.messages.into_iter().flatten().collect();
        self.nested
    }
}

struct Declarations {
    proto3: bool,
}

impl Declarations {
    fn scope(
        &self,
        fields: &Fields<'_>,
        [messages, enums]: [u32; 2],
        depth: usize,
    ) -> Result<Scope> {
        let mut scope = Scope {
            messages: Vec::new(),
            positions: BTreeMap::new(),
            nested: Nested::default(),
        };
        for message in fields.messages(messages) {
            let message = message?;
            if depth >= SCHEMA_DEPTH {
                let reason = format!("the nesting exceeds the limit of {SCHEMA_DEPTH}");
                return Err(invalid(&reason));
            }
            let inner = self.scope(&message, [3, 4], depth + 1)?;
            let message = self.message(&message, inner)?;
            let position = scope.messages.len();
            scope.positions.insert(message.name.clone(), position);
            scope.messages.push(Some(message));
        }
        scope.nested.enums = each(fields, enums, enumeration)?;
        Ok(scope)
    }

    fn extends(&self, fields: &Fields<'_>, number: u32, scope: &mut Scope) -> Result<()> {
        let mut positions = BTreeMap::new();
        for extension in fields.messages(number) {
            let extension = extension?;
            let (message, field) = (word(&extension, 2)?, self.field(&extension, scope)?);
            let extends = &mut scope.nested.extends;
            let position = *positions.entry(message.clone()).or_insert(extends.len());
            match extends.get_mut(position) {
                Some(extend) => extend.fields.push(field),
                None => extends.push(Extend {
                    message,
                    fields: vec![field],
                }),
            }
        }
        Ok(())
    }

    fn message(&self, fields: &Fields<'_>, mut scope: Scope) -> Result<Message> {
        let mut oneofs = each(fields, 8, |oneof| {
            Ok(Oneof {
                name: word(oneof, 1)?,
                ..Oneof::default()
            })
        })?;
        let mut plain = Vec::new();
        for encoded in fields.messages(2) {
            let encoded = encoded?;
            let mut field = self.field(&encoded, &mut scope)?;
            match encoded.integer(9)? {
                Some(index) if encoded.integer(17)? != Some(1) => {
                    let oneof = usize::try_from(index).ok().and_then(|i| oneofs.get_mut(i));
                    let oneof = oneof.ok_or_else(|| invalid("a field's oneof does not exist"))?;
                    field.label = None;
                    oneof.fields.push(field);
                }
                _ => plain.push(field),
            }
        }
        oneofs.retain(|oneof| !oneof.fields.is_empty());
        self.extends(fields, 6, &mut scope)?;
        Ok(Message {
            name: word(fields, 1)?,
            reserved: reserved(fields, [9, 10], 1)?,
            options: options::read(fields, 7, options::MESSAGE)?,
            fields: plain,
            oneofs,
            extensions: each(fields, 5, |range| {
                Ok(Extensions {
                    spans: vec![span(range, 1)?],
                    options: Vec::new(),
                })
            })?,
            nested: scope.finish(),
        })
    }

    fn field(&self, fields: &Fields<'_>, scope: &mut Scope) -> Result<Field> {
        let label = match fields.integer(4)? {
            Some(3) => Some(Label::Repeated),
            _ if fields.integer(17)? == Some(1) => Some(Label::Optional),
            _ if self.proto3 => None,
            Some(2) => Some(Label::Required),
            _ => Some(Label::Optional),
        };
        let number = fields.integer(5)?;
        let scalar = Scalar::ALL.iter().find(|s| Some(s.0 as i32) == number);
        let kind = if let Some((_, name)) = scalar {
            FieldType::Named((*name).to_owned())
        } else if number == Some(TYPE_GROUP) {
            let name = word(fields, 6)?;
            let body = name.rsplit('.').next().and_then(|name| scope.take(name));
            let body = body.ok_or_else(|| invalid("a group's message is not beside its field"))?;
            FieldType::Group(Box::new(body))
        } else {
            FieldType::Named(word(fields, 6)?)
        };
        let mut options = options::read(fields, 8, options::FIELD)?;
        if let Some(text) = fields.text(7)?.filter(|_| !self.proto3) {
            let value = match scalar {
                Some((Scalar::String, _)) => Literal::Text(text.to_owned()),
                Some((Scalar::Bytes, _)) => {
                    let mut quoted = Quoted::default();
                    unescape(text, None, &mut quoted)
                        .ok_or_else(|| invalid("a default has an invalid escape"))?;
                    Literal::Bytes(quoted.bytes)
                }
                _ => Literal::Word(word(fields, 7)?),
            };
            options.push(Setting::standard("default", value));
        }
        if let Some(name) = fields.text(10)? {
            options.push(Setting::standard(
                "json_name",
                Literal::Text(name.to_owned()),
            ));
        }
        Ok(Field {
            label,
            kind,
            name: word(fields, 1)?,
            number: fields.integer(3)?.unwrap_or(0),
            options,
        })
    }
}

/// `excess` is 1 for the ranges of a message, whose end is excluded, and 0 for those of an enum.
fn span(range: &Fields<'_>, excess: i32) -> Result<Span> {
    let first = range.integer(1)?.unwrap_or(0);
    let last = range.integer(2)?.unwrap_or(0).saturating_sub(excess);
    Ok(if first == last {
        Span::Number(first)
    } else {
        Span::Range(first, last)
    })
}

fn reserved(fields: &Fields<'_>, [ranges, names]: [u32; 2], excess: i32) -> Result<Vec<Vec<Span>>> {
    let mut statements = each(fields, ranges, |range| Ok(vec![span(range, excess)?]))?;
    for name in fields.texts(names) {
        statements.push(vec![Span::Name(name?.to_owned())]);
    }
    Ok(statements)
}

fn enumeration(fields: &Fields<'_>) -> Result<Enum> {
    Ok(Enum {
        name: word(fields, 1)?,
        reserved: reserved(fields, [4, 5], 0)?,
        options: options::read(fields, 3, options::ENUM)?,
        constants: each(fields, 2, |constant| {
            Ok(Constant {
                name: word(constant, 1)?,
                number: constant.integer(2)?.unwrap_or(0),
                options: options::read(constant, 3, options::CONSTANT)?,
            })
        })?,
    })
}

fn service(fields: &Fields<'_>) -> Result<Service> {
    let argument = |method: &Fields<'_>, message, stream| -> Result<_> {
        Ok(Argument {
            stream: method.integer(stream)? == Some(1),
            message: word(method, message)?,
        })
    };
    Ok(Service {
        name: word(fields, 1)?,
        options: options::read(fields, 3, options::SERVICE)?,
        methods: each(fields, 2, |method| {
            Ok(Method {
                name: word(method, 1)?,
                messages: [argument(method, 2, 5)?, argument(method, 3, 6)?],
                options: options::read(method, 4, options::METHOD)?,
            })
        })?,
    })
}
