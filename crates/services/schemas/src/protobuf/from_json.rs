//! Converts Protobuf's JSON mapping to a record, with the bytes that protobuf-java gives it.
//!
//! Fields are written in the order of their numbers, and the entries of a map in the order of the text, each with its key and its value.

use base64::{
    Engine as _,
    engine::general_purpose::{STANDARD_NO_PAD, URL_SAFE_NO_PAD},
};

use super::{
    ast::Scalar,
    check::{Element, Purpose, check, element},
    model::{Field, Id, Kind, Model, Node},
    well_known::{self, Special, is_null_value},
};
use crate::{
    DataError, Notation,
    document::{Document, Json, Type},
    fault::{Fault, quoted},
    limits::DATA_DEPTH,
    number,
    output::Output,
};

type Outcome = Result<(), Fault>;

const VARINT: u64 = 0;
const DELIMITED: u64 = 2;
const GROUP_START: u64 = 3;
const GROUP_END: u64 = 4;

pub(super) fn convert(
    model: &Model,
    id: Id,
    json: &str,
    notation: &Notation,
) -> Result<Vec<u8>, DataError> {
    let mut writer = Writer {
        model,
        out: Output::new(notation, json.len() / 2),
        depth: 0,
    };
    writer.message(id, Document::parse(json)?.root())?;
    let data = writer.out.bytes;
    check(model, id, &data, Purpose::Conversion { depth: 1 })?;
    check(model, id, &data, Purpose::Validation)?;
    Ok(data)
}

struct Writer<'a> {
    model: &'a Model,
    out: Output,
    /// The number of enclosing messages. A well-known type is a level of its own, although JSON has none for it.
    depth: usize,
}

impl<'a> Writer<'a> {
    fn message(&mut self, id: Id, value: Json<'_>) -> Outcome {
        if self.depth == DATA_DEPTH {
            return Err(Fault::new(format!(
                "the nesting exceeds the limit of {DATA_DEPTH}"
            )));
        }
        self.depth += 1;
        let node = &self.model.nodes[id];
        match (Special::of(node), value.string()) {
            (Some(Special::Any), _) => self.any(value)?,
            (Some(Special::Value), _) => self.dynamic(node, value)?,
            (Some(Special::Wrapper), _) => self.field(1, &node.fields[&1], value)?,
            (Some(Special::FieldMask), Some(text)) => {
                let mut paths = text.split(',').filter(|it| !it.is_empty());
                paths
                    .try_for_each(|it| self.bytes(1, well_known::path_from_json(it).as_bytes()))?;
            }
            (Some(special @ (Special::Timestamp | Special::Duration)), _)
                if value.kind() != Type::Object =>
            {
                self.time(special, value)?
            }
            _ => self.members(node, value, None)?,
        }
        self.depth -= 1;
        Ok(())
    }

    /// Writes the members of `object` as the fields of `node`, except for the one with the name `skipped`.
    fn members(&mut self, node: &'a Node, object: Json<'_>, skipped: Option<&str>) -> Outcome {
        if object.kind() != Type::Object {
            return Err(object.mismatch(&format!("the message {}", quoted(&node.full_name))));
        }
        let mut given = Vec::new();
        for (name, value) in object
            .members()
            .filter(|(name, _)| Some(&**name) != skipped)
        {
            let found = node
                .number_in_json(&name)
                .and_then(|it| node.fields.get_key_value(&it));
            let (number, field) =
                found.ok_or_else(|| Fault::new("the schema has no such field").in_field(&name))?;
            given.push((*number, field, value));
        }
        given.sort_by_key(|(number, ..)| *number);
        let (mut last, mut oneofs) = (None, Vec::new());
        for (number, field, value) in given {
            let refuse = |reason: &str| Err(Fault::new(reason).in_field(&field.name));
            if last.replace(number) == Some(number) {
                return refuse("the field is given under both of its names");
            }
            if value.kind() == Type::Null && (field.is_repeated() || !self.takes_null(&field.kind))
            {
                continue;
            }
            if field.oneof.is_some_and(|it| oneofs.contains(&it)) {
                return refuse("another field of its oneof is given too");
            }
            oneofs.extend(field.oneof);
            self.field(number, field, value)
                .map_err(|it| it.in_field(&field.name))?;
        }
        Ok(())
    }

    fn takes_null(&self, kind: &Kind) -> bool {
        is_null_value(self.model, kind)
            || matches!(kind, Kind::Message(id) if Special::of(&self.model.nodes[*id]) == Some(Special::Value))
    }

    fn field(&mut self, number: i32, field: &Field, value: Json<'_>) -> Outcome {
        let kind = &field.kind;
        if !field.is_repeated() {
            let start = self.out.bytes.len();
            let content = self.tagged(number, kind, value)?;
            // The default of every scalar consists of zeros, and so does the length of an empty string.
            if !field.has_presence() && self.out.bytes[content..].iter().all(|it| *it == 0) {
                self.out.bytes.truncate(start);
            }
            return Ok(());
        }
        match (self.model.map_entry(kind), value.kind()) {
            (Some((key, kind)), Type::Object) => value.members().try_for_each(|(name, value)| {
                let written =
                    self.delimited(number, |writer| writer.entry(key, &name, kind, value));
                written.map_err(|it| it.at_key(&name))
            }),
            (Some(_), _) => Err(value.mismatch("a map")),
            (None, Type::Array) if value.items().next().is_none() => Ok(()),
            (None, Type::Array) if field.packed && element(kind).is_some() => {
                self.delimited(number, |writer| {
                    let mut items = value.items().enumerate();
                    items.try_for_each(|(index, item)| {
                        writer.content(kind, item).map_err(|it| it.at_index(index))
                    })
                })
            }
            (None, Type::Array) => value.items().enumerate().try_for_each(|(index, item)| {
                self.tagged(number, kind, item)
                    .map(drop)
                    .map_err(|it| it.at_index(index))
            }),
            (None, _) => Err(value.mismatch("an array")),
        }
    }

    fn entry(&mut self, key: Scalar, name: &str, kind: &Kind, value: Json<'_>) -> Outcome {
        if key == Scalar::String {
            self.bytes(1, name.as_bytes())?;
        } else {
            // With one spelling for each key, different names are different keys.
            let is_plain = matches!(name, "true" | "false")
                || name.parse::<i128>().is_ok_and(|it| it.to_string() == name);
            let document = Document::index(name).ok().filter(|_| is_plain);
            let document =
                document.ok_or_else(|| Fault::new(format!("the key is no {}", key.name())))?;
            self.tagged(1, &Kind::Scalar(key), document.root())?;
        }
        self.tagged(2, kind, value).map(drop)
    }

    /// Writes one value with its tag, and returns the position after the tag.
    fn tagged(&mut self, number: i32, kind: &Kind, value: Json<'_>) -> Result<usize, Fault> {
        let wire_type = match (kind, element(kind)) {
            (Kind::Group(_), _) => GROUP_START,
            (_, Some(Element::Varint)) => VARINT,
            (_, Some(Element::Fixed64)) => 1,
            (_, Some(Element::Fixed32)) => 5,
            (_, None) => DELIMITED,
        };
        self.tag(number, wire_type)?;
        let start = self.out.bytes.len();
        self.content(kind, value)?;
        match wire_type {
            GROUP_START => self.tag(number, GROUP_END)?,
            DELIMITED => self.insert_length(start)?,
            _ => {}
        }
        Ok(start)
    }

    /// Writes a value without its tag and length.
    fn content(&mut self, kind: &Kind, value: Json<'_>) -> Outcome {
        match kind {
            Kind::Scalar(scalar) => self.scalar(*scalar, value).unwrap_or_else(|| {
                Err(value.mismatch(&format!("a value of the type {}", scalar.name())))
            }),
            Kind::Enum(_) if value.kind() == Type::Null && is_null_value(self.model, kind) => {
                self.out.varint(0)
            }
            Kind::Enum(id) => {
                let node = &self.model.nodes[*id];
                let by_name = || node.number_in_json(&value.string()?);
                let constant = value.number().and_then(number::integer).or_else(by_name);
                let constant = constant.ok_or_else(|| {
                    value.mismatch(&format!("a constant of {}", quoted(&node.full_name)))
                })?;
                self.out.varint(i64::from(constant).cast_unsigned())
            }
            Kind::Message(id) | Kind::Group(id) => self.message(*id, value),
            Kind::Unresolved(name) => Err(Fault::new(format!("the type {name} is not declared"))),
        }
    }

    /// `None` if `value` does not fit the type.
    fn scalar(&mut self, scalar: Scalar, value: Json<'_>) -> Option<Outcome> {
        let (text, out) = (value.string(), &mut self.out);
        let digits = value.number().or(text.as_deref());
        let zigzag = |number: i64| ((number << 1) ^ (number >> 63)).cast_unsigned();
        Some(match scalar {
            Scalar::Int32 => {
                out.varint(i64::from(number::integer::<i32>(digits?)?).cast_unsigned())
            }
            Scalar::Int64 => out.varint(number::integer::<i64>(digits?)?.cast_unsigned()),
            Scalar::Uint32 => out.varint(number::integer::<u32>(digits?)?.into()),
            Scalar::Uint64 => out.varint(number::integer(digits?)?),
            Scalar::Sint32 => out.varint(zigzag(number::integer::<i32>(digits?)?.into())),
            Scalar::Sint64 => out.varint(zigzag(number::integer(digits?)?)),
            Scalar::Fixed32 => out.put(number::integer::<u32>(digits?)?.to_le_bytes()),
            Scalar::Fixed64 => out.put(number::integer::<u64>(digits?)?.to_le_bytes()),
            Scalar::Sfixed32 => out.put(number::integer::<i32>(digits?)?.to_le_bytes()),
            Scalar::Sfixed64 => out.put(number::integer::<i64>(digits?)?.to_le_bytes()),
            Scalar::Float => out.put(
                number::real::<f32>(value)
                    .or_else(|| number::nearest(digits?))?
                    .to_le_bytes(),
            ),
            Scalar::Double => out.put(
                number::real::<f64>(value)
                    .or_else(|| number::nearest(digits?))?
                    .to_le_bytes(),
            ),
            Scalar::Bool => match value.kind() {
                Type::Bool(truth) => out.put([u8::from(truth)]),
                _ => return None,
            },
            Scalar::String => out.put(text?.as_bytes()),
            Scalar::Bytes => out.put(base64(&text?)?),
        })
    }

    fn time(&mut self, special: Special, value: Json<'_>) -> Outcome {
        let expected = match special {
            Special::Timestamp => "a time such as \"2027-01-15T14:30:00.250Z\"",
            _ => "a duration such as \"1.5s\"",
        };
        let parts = value.string().and_then(|it| special.time_parts(&it));
        for (number, part) in (1..).zip(parts.ok_or_else(|| value.mismatch(expected))?) {
            if part != 0 {
                self.tag(number, VARINT)?;
                self.out.varint(part.cast_unsigned())?;
            }
        }
        Ok(())
    }

    /// Writes any JSON as a `google.protobuf.Value`.
    fn dynamic(&mut self, node: &Node, value: Json<'_>) -> Outcome {
        let number = match value.kind() {
            Type::Null => 1,
            Type::Number => 2,
            Type::String => 3,
            Type::Bool(_) => 4,
            Type::Object => 5,
            Type::Array => 6,
        };
        // No schema has said that this is a double, so a long id would change without notice.
        if let Some(digits) = value.number().filter(|it| !it.contains(['.', 'e', 'E']))
            && let Some(double) = number::nearest(digits)
            && !number::is_shown_as(double, digits)
        {
            return Err(value.mismatch("a string, or an integer that a double can hold"));
        }
        self.field(number, &node.fields[&number], value)
    }

    fn any(&mut self, object: Json<'_>) -> Outcome {
        let count = object.items().count() / 2;
        if object.kind() == Type::Object && count == 0 {
            return Ok(());
        }
        let url = object.member("@type").and_then(Json::string);
        let url = url.ok_or_else(|| object.mismatch("an object with the string @type"))?;
        self.bytes(1, url.as_bytes())?;
        let start = self.out.bytes.len();
        self.tag(2, DELIMITED)?;
        let content = self.out.bytes.len();
        if let Some(bytes) = object.member("@bytes").filter(|_| count == 2) {
            self.content(&Kind::Scalar(Scalar::Bytes), bytes)?;
        } else {
            let unknown = || Fault::new(format!("the type {} is not declared", quoted(&url)));
            let (model, id) = well_known::packed(self.model, &url).ok_or_else(unknown)?;
            let outer = std::mem::replace(&mut self.model, model);
            match (
                Special::of(&model.nodes[id]),
                object.member("value").filter(|_| count == 2),
            ) {
                (Some(_), Some(value)) => self.message(id, value)?,
                _ => self.members(&model.nodes[id], object, Some("@type"))?,
            }
            self.model = outer;
        }
        if self.out.bytes.len() == content {
            self.out.bytes.truncate(start);
            return Ok(());
        }
        self.insert_length(content)
    }

    fn tag(&mut self, number: i32, wire_type: u64) -> Outcome {
        self.out
            .varint(u64::from(number.cast_unsigned()) << 3 | wire_type)
    }

    fn bytes(&mut self, number: i32, bytes: &[u8]) -> Outcome {
        self.delimited(number, |writer| writer.out.put(bytes))
    }

    fn delimited(&mut self, number: i32, write: impl FnOnce(&mut Self) -> Outcome) -> Outcome {
        self.tag(number, DELIMITED)?;
        let start = self.out.bytes.len();
        write(self)?;
        self.insert_length(start)
    }

    /// Puts the length of the bytes from `start` on before them.
    fn insert_length(&mut self, start: usize) -> Outcome {
        let end = self.out.bytes.len();
        self.out.varint((end - start) as u64)?;
        let width = self.out.bytes.len() - end;
        self.out.bytes[start..].rotate_right(width);
        Ok(())
    }
}

/// The mapping allows both alphabets, with or without padding.
fn base64(text: &str) -> Option<Vec<u8>> {
    let engine = if text.contains(['-', '_']) {
        URL_SAFE_NO_PAD
    } else {
        STANDARD_NO_PAD
    };
    engine.decode(text.trim_end_matches('=')).ok()
}
