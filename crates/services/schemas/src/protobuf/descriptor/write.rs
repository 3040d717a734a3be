//! The serialized form of a file, with the choices of Confluent's registry.
//!
//! Type names stay as they were written, the members of oneofs come first, and the messages of groups and maps follow the
//! declared ones, which keeps the paths of the text valid.

use std::collections::{BTreeMap, BTreeSet};

use super::{Encoder, Result, TYPE_ENUM, TYPE_GROUP, TYPE_MESSAGE, options};
use crate::protobuf::{
    ast::{
        self, Enum, Field, FieldType, File, Label, Literal, Message, Nested, Scalar, Service, Span,
        Syntax,
    },
    binary::MAX_NUMBER,
    lexer::{escape_bytes, integer},
    model::{Id, Kind, Model, camel_case},
    unresolved,
};

/// Serializes the last of `files`, which are the paths and the declarations of the files of `model`.
pub(in crate::protobuf) fn write(files: &[(&str, &File)], model: &Model) -> Result<Vec<u8>> {
    let file = files[model.main_file()].1;
    let scope = model.files[model.main_file()].0;
    let mut writer = Writer {
        model,
        proto3: file.is_proto3(),
        used_files: BTreeSet::new(),
    };
    let mut body = Encoder::default();
    writer.messages(&mut body, 4, scope, &file.nested, &[])?;
    for declared in &file.nested.enums {
        body.bytes(5, enumeration(declared));
    }
    for service in &file.services {
        body.bytes(6, writer.service(scope, service)?);
    }
    writer.extensions(&mut body, 7, scope, &file.nested)?;
    options::write(&mut body, 8, &file.options, options::FILE);

    let mut out = Encoder::named("default");
    if !file.package.is_empty() {
        out.bytes(2, &file.package);
    }
    for (index, (path, public)) in (0..).zip(dependencies(files, &writer.used_files)) {
        out.bytes(3, path);
        if public {
            body.integer(10, index);
        }
    }
    out.0.extend(body.0);
    match file.syntax {
        Some(Syntax::Proto2) => out.bytes(12, "proto2"),
        Some(Syntax::Proto3) => out.bytes(12, "proto3"),
        None => {}
    }
    Ok(out.0)
}

/// The imports of the last file, and whether each is public.
///
/// A descriptor pool is stricter than a registry, so imports that do not exist are dropped, and missing ones are added.
fn dependencies<'a>(files: &[(&'a str, &'a File)], used: &BTreeSet<usize>) -> Vec<(&'a str, bool)> {
    let Some(((_, file), imports)) = files.split_last() else {
        return Vec::new();
    };
    let known: BTreeMap<_, _> = imports.iter().copied().collect();
    let public: BTreeSet<_> = file.public_imports.iter().map(String::as_str).collect();
    let mut visible = BTreeSet::new();
    let paths = file.imports.iter().chain(&file.public_imports);
    let mut paths: Vec<_> = paths.map(String::as_str).collect();
    paths.retain(|path| known.contains_key(path) && visible.insert(*path));
    let mut pending = paths.clone();
    while let Some(path) = pending.pop() {
        let further = known.get(path).into_iter().flat_map(|f| &f.public_imports);
        pending.extend(further.map(String::as_str).filter(|p| visible.insert(*p)));
    }
    let used = used.iter().filter_map(|&index| imports.get(index));
    paths.extend(used.map(|file| file.0).filter(|path| visible.insert(*path)));
    let paths = paths.into_iter();
    paths.map(|path| (path, public.contains(path))).collect()
}

struct Writer<'a> {
    model: &'a Model,
    proto3: bool,
    /// The files that declare the types in use.
    used_files: BTreeSet<usize>,
}

/// The declaration that holds a field.
#[derive(Clone, Copy)]
enum Within<'a> {
    Message,
    Oneof(i32),
    /// The oneof that stands for the `optional` of proto3.
    Optional(i32),
    Extend(&'a str),
}

impl Writer<'_> {
    /// The descriptor's number for the type `name`, and the name if it is no scalar.
    fn use_type<'a>(&mut self, scope: Id, name: &'a str) -> Result<(i32, Option<&'a str>)> {
        let (number, id) = match self.model.kind(scope, name) {
            Kind::Scalar(scalar) => return Ok((scalar as i32, None)),
            Kind::Enum(id) => (TYPE_ENUM, id),
            Kind::Message(id) | Kind::Group(id) => (TYPE_MESSAGE, id),
            Kind::Unresolved(name) => return Err(unresolved(&name)),
        };
        self.used_files.insert(self.model.nodes[id].file);
        Ok((number, Some(name)))
    }

    /// Writes the declared messages, and then those that `fields` and the extensions imply.
    fn messages(
        &mut self,
        out: &mut Encoder,
        number: u32,
        scope: Id,
        nested: &Nested,
        fields: &[&Field],
    ) -> Result<()> {
        for message in &nested.messages {
            out.bytes(number, self.message(scope, message)?);
        }
        for field in fields.iter().copied().chain(nested.extension_fields()) {
            match &field.kind {
                FieldType::Named(_) => {}
                FieldType::Group(body) => out.bytes(number, self.message(scope, body)?),
                FieldType::Map(key, value) => {
                    out.bytes(number, self.map_entry(scope, field, [key.name(), value])?);
                }
            }
        }
        Ok(())
    }

    fn map_entry(&mut self, scope: Id, field: &Field, types: [&str; 2]) -> Result<Encoder> {
        let mut entry = Encoder::named(&entry_name(field));
        for ((number, name), kind) in [(1, "key"), (2, "value")].into_iter().zip(types) {
            let (kind, type_name) = self.use_type(scope, kind)?;
            let mut member = Encoder::named(name);
            member.integer(3, number);
            member.integer(5, kind);
            if let Some(type_name) = type_name {
                member.bytes(6, type_name);
            }
            entry.bytes(2, member);
        }
        let mut options = Encoder::default();
        options.integer(7, 1);
        entry.bytes(7, options);
        Ok(entry)
    }

    fn message(&mut self, scope: Id, message: &Message) -> Result<Encoder> {
        let scope = self.model.child(scope, &message.name);
        let mut out = Encoder::named(&message.name);
        let oneofs = self.fields(&mut out, scope, message)?;
        let fields: Vec<_> = message.all_fields().map(|(_, field)| field).collect();
        self.messages(&mut out, 3, scope, &message.nested, &fields)?;
        for declared in &message.nested.enums {
            out.bytes(4, enumeration(declared));
        }
        let ranges = message.extensions.iter().flat_map(|e| &e.spans);
        for range in ranges.filter_map(|span| range(span, false)) {
            out.bytes(5, range);
        }
        self.extensions(&mut out, 6, scope, &message.nested)?;
        options::write(&mut out, 7, &message.options, options::MESSAGE);
        for name in oneofs {
            let mut oneof = Encoder::named(&name);
            oneof.bytes(2, []);
            out.bytes(8, oneof);
        }
        reserved(&mut out, [9, 10], &message.reserved, false);
        Ok(out)
    }

    /// Writes the fields, and returns the names of the oneofs that they refer to.
    fn fields(&mut self, out: &mut Encoder, scope: Id, message: &Message) -> Result<Vec<String>> {
        let (mut oneofs, mut index) = (Vec::new(), 0);
        for oneof in message.oneofs.iter().filter(|o| !o.fields.is_empty()) {
            for field in &oneof.fields {
                out.bytes(2, self.field(scope, field, Within::Oneof(index))?);
            }
            oneofs.push(oneof.name.clone());
            index += 1;
        }
        let mut names: BTreeSet<_> = oneofs.iter().cloned().collect();
        names.extend(message.all_fields().map(|(_, field)| field.name.clone()));
        for field in &message.fields {
            let mut within = Within::Message;
            if self.proto3 && field.label == Some(Label::Optional) {
                let mut name = format!("_{}", field.name);
                if !names.insert(name.clone()) {
                    name = format!("X{index}{name}");
                }
                oneofs.push(name);
                within = Within::Optional(index);
                index += 1;
            }
            out.bytes(2, self.field(scope, field, within)?);
        }
        Ok(oneofs)
    }

    fn extensions(
        &mut self,
        out: &mut Encoder,
        number: u32,
        scope: Id,
        nested: &Nested,
    ) -> Result<()> {
        for extend in &nested.extends {
            for field in &extend.fields {
                self.use_type(scope, &extend.message)?;
                let within = Within::Extend(&extend.message);
                out.bytes(number, self.field(scope, field, within)?);
            }
        }
        Ok(())
    }

    fn field(&mut self, scope: Id, field: &Field, within: Within<'_>) -> Result<Encoder> {
        let mut out = Encoder::named(&field.name);
        if let Within::Extend(message) = within {
            out.bytes(2, message);
        }
        out.integer(3, field.number);
        let label = match (&field.kind, within) {
            (FieldType::Map(..), _) => Some(Label::Repeated),
            (_, Within::Oneof(_)) => Some(Label::Optional),
            _ => field.label,
        };
        if let Some(label) = label {
            out.integer(4, label as i32);
        }
        match &field.kind {
            FieldType::Named(name) => {
                let (kind, type_name) = self.use_type(scope, name)?;
                out.integer(5, kind);
                if let Some(type_name) = type_name {
                    out.bytes(6, type_name);
                }
                if let Some(default) = default(field, name).filter(|_| !self.proto3) {
                    out.bytes(7, default);
                }
            }
            FieldType::Map(..) => out.bytes(6, entry_name(field)),
            FieldType::Group(body) => {
                out.integer(5, TYPE_GROUP);
                out.bytes(6, &body.name);
            }
        }
        options::write(&mut out, 8, &field.options, options::FIELD);
        if let Within::Oneof(index) | Within::Optional(index) = within {
            out.integer(9, index);
        }
        if let Some(Literal::Text(name)) = ast::option(&field.options, "json_name") {
            out.bytes(10, name);
        }
        if self.proto3 && field.label == Some(Label::Optional) {
            out.integer(17, 1);
        }
        Ok(out)
    }

    fn service(&mut self, scope: Id, service: &Service) -> Result<Encoder> {
        let mut out = Encoder::named(&service.name);
        for method in &service.methods {
            let mut encoded = Encoder::named(&method.name);
            for (number, argument) in (2..).zip(&method.messages) {
                self.use_type(scope, &argument.message)?;
                encoded.bytes(number, &argument.message);
            }
            options::write(&mut encoded, 4, &method.options, options::METHOD);
            for (number, argument) in (5..).zip(&method.messages) {
                encoded.integer(number, argument.stream.into());
            }
            out.bytes(2, encoded);
        }
        options::write(&mut out, 3, &service.options, options::SERVICE);
        Ok(out)
    }
}

/// Confluent capitalizes the name only if it has an underscore.
fn entry_name(field: &Field) -> String {
    camel_case(&field.name, field.name.contains('_')) + "Entry"
}

/// A default as a descriptor has it: integers in decimal notation, and bytes with escapes.
fn default(field: &Field, type_name: &str) -> Option<String> {
    match ast::option(&field.options, "default")? {
        Literal::Bytes(bytes) => Some(escape_bytes(bytes)),
        Literal::Word(word) | Literal::Text(word) => {
            let is_text = Scalar::from_name(type_name) == Some(Scalar::String);
            // The sign of -0 matters for a float.
            let number = integer(word).filter(|_| !is_text && word != "-0");
            Some(number.map_or_else(|| word.clone(), |number| number.to_string()))
        }
        Literal::Map(_) | Literal::List(_) => None,
    }
}

fn range(span: &Span, of_enum: bool) -> Option<Encoder> {
    let (first, last) = match *span {
        Span::Number(number) => (number, number),
        Span::Range(first, last) if last < MAX_NUMBER.cast_signed() => (first, last),
        Span::Range(first, _) if of_enum => (first, i32::MAX),
        Span::Range(first, _) => (first, MAX_NUMBER.cast_signed()),
        Span::Name(_) => return None,
    };
    let mut out = Encoder::default();
    out.integer(1, first);
    out.integer(2, last.saturating_add((!of_enum).into()));
    Some(out)
}

fn reserved(out: &mut Encoder, [ranges, names]: [u32; 2], statements: &[Vec<Span>], of_enum: bool) {
    let spans = || statements.iter().flatten();
    for range in spans().filter_map(|span| range(span, of_enum)) {
        out.bytes(ranges, range);
    }
    for span in spans() {
        if let Span::Name(name) = span {
            out.bytes(names, name);
        }
    }
}

fn enumeration(declared: &Enum) -> Encoder {
    let mut out = Encoder::named(&declared.name);
    for constant in &declared.constants {
        let mut encoded = Encoder::named(&constant.name);
        encoded.integer(2, constant.number);
        options::write(&mut encoded, 3, &constant.options, options::CONSTANT);
        out.bytes(2, encoded);
    }
    options::write(&mut out, 3, &declared.options, options::ENUM);
    reserved(&mut out, [4, 5], &declared.reserved, true);
    out
}
