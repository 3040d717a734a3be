//! Converts a record to Protobuf's JSON mapping.
//!
//! A value without a JSON form does not fail the whole record. A well-known type then appears as an ordinary message, and the contents of
//! an `Any` in base64. The entries of a map keep their order, so that the JSON is encoded to the same bytes again.

use std::{borrow::Cow, collections::BTreeMap};

use base64::{Engine as _, engine::general_purpose::STANDARD};

use super::{
    ast::{Literal, Scalar},
    binary::{Malformed, Raw, Reader},
    check::{Element, Purpose, check, element},
    lexer,
    model::{Field, Id, Kind, Model, Node},
    well_known::{self, Special, is_null_value},
};
use crate::{
    DataError, Notation, Numbers,
    fault::{Budget, Fault},
    output::Output,
};

type Outcome = Result<(), Fault>;
/// The number and the value of a field in the data. A group has its contents as bytes.
type Entry<'d> = (i32, Raw<'d>);

pub(super) fn convert(
    model: &Model,
    id: Id,
    data: &[u8],
    notation: &Notation,
) -> Result<String, DataError> {
    let mut printer = Printer {
        model,
        notation,
        out: Output::new(notation, 2 * data.len()),
        budget: Budget::default(),
        depth: 1,
    };
    printer
        .budget
        .spend(check(model, id, data, Purpose::Conversion { depth: 1 })?)?;
    printer.message(id, &[(0, Raw::Bytes(data))])?;
    Ok(printer.out.into_text()?)
}

impl From<Malformed> for Fault {
    fn from(reason: Malformed) -> Self {
        Self::new(reason)
    }
}

/// Prints data that has passed [`check`].
struct Printer<'a> {
    model: &'a Model,
    notation: &'a Notation,
    out: Output,
    budget: Budget,
    /// The level of the current message in the JSON, for the check of an `Any`.
    depth: usize,
}

/// The fields of a message, ordered by number. A message that occurs in several `parts` is merged, and the last field of a oneof counts.
fn entries<'d>(node: &Node, parts: &[Entry<'d>]) -> Result<Vec<Entry<'d>>, Fault> {
    let mut entries = Vec::new();
    // The field that each oneof has, and the index of the first entry since which it has it.
    let mut chosen = BTreeMap::new();
    let oneof_of = |number| node.fields.get(&number)?.oneof;
    for (_, part) in parts {
        let mut reader = Reader(bytes_of(*part));
        while let Some((number, mut raw)) = reader.field()? {
            if raw == Raw::GroupStart {
                raw = Raw::Bytes(reader.group(number)?);
            }
            let number = number.cast_signed();
            if !node.oneofs.is_empty()
                && let Some(oneof) = oneof_of(number)
                && chosen.get(&oneof).is_none_or(|(field, _)| *field != number)
            {
                chosen.insert(oneof, (number, entries.len()));
            }
            entries.push((number, raw));
        }
    }
    if !chosen.is_empty() {
        let mut indexes = 0..;
        entries.retain(|(number, _)| {
            let since = oneof_of(*number)
                .and_then(|it| chosen.get(&it))
                .map(|(_, since)| *since);
            indexes.next() >= since
        });
    }
    entries.sort_by_key(|(number, _)| *number);
    Ok(entries)
}

/// The entries of the field `number`.
fn of_field<'e, 'd>(entries: &'e [Entry<'d>], number: i32) -> &'e [Entry<'d>] {
    let start = entries.partition_point(|(own, _)| *own < number);
    &entries[start..entries.partition_point(|(own, _)| *own <= number)]
}

/// The value of a singular scalar field. Without entries, it is read as the default of any type.
fn last<'d>(entries: &[Entry<'d>]) -> Raw<'d> {
    entries.last().map_or(Raw::Varint(0), |(_, raw)| *raw)
}

const fn bytes_of(raw: Raw<'_>) -> &[u8] {
    match raw {
        Raw::Bytes(bytes) => bytes,
        _ => &[],
    }
}

fn text_of(raw: Raw<'_>) -> Cow<'_, str> {
    String::from_utf8_lossy(bytes_of(raw))
}

fn bits_of(raw: Raw<'_>) -> u64 {
    match raw {
        Raw::Varint(bits) | Raw::Fixed64(bits) => bits,
        Raw::Fixed32(bits) => bits.into(),
        _ => 0,
    }
}

/// Decoders keep the low 32 bits.
const fn low(bits: u64) -> u32 {
    let [a, b, c, d, ..] = bits.to_le_bytes();
    u32::from_le_bytes([a, b, c, d])
}

/// The value of an integer type.
fn integer_of(scalar: Scalar, bits: u64) -> i128 {
    let unzigzag = |bits: u64| i128::from((bits >> 1).cast_signed() ^ -(bits & 1).cast_signed());
    match scalar {
        Scalar::Int32 | Scalar::Sfixed32 => low(bits).cast_signed().into(),
        Scalar::Uint32 | Scalar::Fixed32 => low(bits).into(),
        Scalar::Sint32 => unzigzag(low(bits).into()),
        Scalar::Sint64 => unzigzag(bits),
        Scalar::Int64 | Scalar::Sfixed64 => bits.cast_signed().into(),
        _ => bits.into(),
    }
}

impl<'a> Printer<'a> {
    fn message(&mut self, id: Id, parts: &[Entry<'_>]) -> Outcome {
        let node = &self.model.nodes[id];
        let entries = entries(node, parts)?;
        self.depth += 1;
        if !self.special(node, &entries)? {
            self.out.put("{")?;
            self.members(node, &entries)?;
            self.out.put("}")?;
        }
        self.depth -= 1;
        Ok(())
    }

    fn members(&mut self, node: &'a Node, entries: &[Entry<'_>]) -> Outcome {
        if self.notation.refuses_unknown_fields
            && let Some((number, _)) = entries
                .iter()
                .find(|(number, _)| !node.fields.contains_key(number))
        {
            return Err(Fault::new(format!(
                "{} has no field {number}",
                node.full_name
            )));
        }
        let has_defaults = node.closed && self.notation.numbers.is_standard();
        for (number, field) in &node.fields {
            let own = of_field(entries, *number);
            let is_scalar = matches!(field.kind, Kind::Scalar(_) | Kind::Enum(_));
            let shows_default = has_defaults && is_scalar && field.oneof.is_none();
            if own.is_empty() && (field.is_extension || field.has_presence() && !shows_default) {
                continue;
            }
            let is_declared =
                self.notation.uses(&field.name) && !self.notation.uses(&field.json_name);
            self.out.name(if is_declared {
                &field.name
            } else {
                &field.json_name
            })?;
            self.field(field, own)
                .map_err(|it| it.in_field(&field.name))?;
        }
        Ok(())
    }

    /// Prints the special form of a well-known type. Returns false if the message has none.
    fn special(&mut self, node: &'a Node, entries: &[Entry<'_>]) -> Result<bool, Fault> {
        let bits = |number| bits_of(last(of_field(entries, number)));
        let text = match Special::of(node) {
            None | Some(Special::Empty) => None,
            Some(Special::Any) => return self.any(entries).map(|()| true),
            Some(Special::Wrapper) => {
                return self
                    .field(&node.fields[&1], of_field(entries, 1))
                    .map(|()| true);
            }
            Some(Special::Value) => {
                match entries
                    .iter()
                    .find_map(|(number, _)| node.fields.get_key_value(number))
                {
                    None => self.out.put("null")?,
                    // "NaN" would stand for a string.
                    Some((2, _)) if !f64::from_bits(bits(2)).is_finite() => return Ok(false),
                    Some((number, field)) => self.field(field, of_field(entries, *number))?,
                }
                return Ok(true);
            }
            Some(Special::FieldMask) => {
                let paths = of_field(entries, 1)
                    .iter()
                    .map(|(_, raw)| well_known::path_in_json(&text_of(*raw)));
                paths.collect::<Option<Vec<_>>>().map(|it| it.join(","))
            }
            Some(special) => {
                special.time_text(bits(1).cast_signed(), low(bits(2)).cast_signed().into())
            }
        };
        text.map_or(Ok(false), |it| self.out.json(&it).map(|()| true))
    }

    fn any(&mut self, any: &[Entry<'_>]) -> Outcome {
        let (url, data) = (
            text_of(last(of_field(any, 1))),
            bytes_of(last(of_field(any, 2))),
        );
        if url.is_empty() && data.is_empty() {
            return self.out.put("{}");
        }
        self.out.put(r#"{"@type":"#)?;
        self.out.json(&url)?;
        let purpose = Purpose::Conversion { depth: self.depth };
        let checked = well_known::packed(self.model, &url)
            .and_then(|(model, id)| Some((model, id, check(model, id, data, purpose).ok()?)));
        if let Some((model, id, values)) = checked {
            self.budget.spend(values)?;
            let (node, parts) = (&model.nodes[id], [(0, Raw::Bytes(data))]);
            let outer = std::mem::replace(&mut self.model, model);
            match Special::of(node) {
                None => self.members(node, &entries(node, &parts)?)?,
                Some(_) => self
                    .out
                    .name("value")
                    .and_then(|()| self.message(id, &parts))?,
            }
            self.model = outer;
        } else {
            self.out.name("@bytes")?;
            self.out.json(&STANDARD.encode(data))?;
        }
        self.out.put("}")
    }

    fn field(&mut self, field: &Field, own: &[Entry<'_>]) -> Outcome {
        match (&field.kind, self.model.map_entry(&field.kind)) {
            (Kind::Message(entry), Some((key, kind))) if field.is_repeated() => {
                self.map(*entry, key, kind, own)
            }
            (kind, _) if field.is_repeated() => self.list(kind, own),
            (kind, _) => match field.default.as_deref().filter(|_| own.is_empty()) {
                Some(default) => self.default(kind, default),
                None => self.value(kind, own),
            },
        }
    }

    fn list(&mut self, kind: &Kind, own: &[Entry<'_>]) -> Outcome {
        self.out.put("[")?;
        self.depth += 1;
        let mut item = |raw| {
            self.out
                .separate()
                .and_then(|()| self.value(kind, &[(0, raw)]))
        };
        for (_, raw) in own {
            let (Raw::Bytes(packed), Some(element)) = (raw, element(kind)) else {
                item(*raw)?;
                continue;
            };
            let mut reader = Reader(packed);
            while !reader.0.is_empty() {
                item(match element {
                    Element::Varint => Raw::Varint(reader.varint()?),
                    Element::Fixed32 => Raw::Fixed32(u32::from_le_bytes(reader.fixed()?)),
                    Element::Fixed64 => Raw::Fixed64(u64::from_le_bytes(reader.fixed()?)),
                })?;
            }
        }
        self.depth -= 1;
        self.out.put("]")
    }

    fn map(&mut self, entry: Id, key: Scalar, kind: &Kind, own: &[Entry<'_>]) -> Outcome {
        let node = &self.model.nodes[entry];
        let mut named = Vec::with_capacity(own.len());
        for (index, entry) in own.iter().enumerate() {
            let raw = last(of_field(&entries(node, &[*entry])?, 1));
            let name = match key {
                Scalar::String => text_of(raw),
                Scalar::Bool => (bits_of(raw) != 0).to_string().into(),
                _ => integer_of(key, bits_of(raw)).to_string().into(),
            };
            named.push((name, index));
        }
        // Of the entries with one key, the last one counts.
        named.sort_unstable_by(|(a, first), (b, second)| a.cmp(b).then(second.cmp(first)));
        named.dedup_by(|(a, _), (b, _)| a == b);
        named.sort_unstable_by_key(|(_, index)| *index);
        self.out.put("{")?;
        for (name, index) in named {
            self.out.name(&name)?;
            let entries = entries(node, &own[index..=index])?;
            self.value(kind, of_field(&entries, 2))
                .map_err(|it| it.at_key(&name))?;
        }
        self.out.put("}")
    }

    /// Prints one value from its entries, or the default of its type if there are none.
    fn value(&mut self, kind: &Kind, own: &[Entry<'_>]) -> Outcome {
        let (raw, bits) = (last(own), bits_of(last(own)));
        match kind {
            Kind::Scalar(Scalar::String) => self.out.json(&text_of(raw)),
            Kind::Scalar(Scalar::Bytes) | Kind::Unresolved(_) => {
                self.out.json(&STANDARD.encode(bytes_of(raw)))
            }
            Kind::Scalar(Scalar::Bool) => self.out.json(&(bits != 0)),
            Kind::Scalar(Scalar::Float) => self.out.float(f32::from_bits(low(bits))),
            Kind::Scalar(Scalar::Double) => self.out.double(f64::from_bits(bits)),
            Kind::Scalar(scalar) => self.integer(*scalar, integer_of(*scalar, bits)),
            Kind::Enum(_) if is_null_value(self.model, kind) => self.out.put("null"),
            Kind::Enum(id) => {
                let node = &self.model.nodes[*id];
                let number = if own.is_empty() && node.closed {
                    node.first_constant
                } else {
                    low(bits).cast_signed()
                };
                match node.constants.get(&number).and_then(|names| names.first()) {
                    Some(name) => self.out.json(name),
                    None => self.out.json(&number),
                }
            }
            Kind::Message(id) | Kind::Group(id) => {
                // The check has not counted the fields of a map's value that is left out.
                self.budget.spend(if own.is_empty() {
                    self.model.nodes[*id].fields.len()
                } else {
                    0
                })?;
                self.message(*id, own)
            }
        }
    }

    fn integer(&mut self, scalar: Scalar, number: i128) -> Outcome {
        let is_long = matches!(
            scalar,
            Scalar::Int64 | Scalar::Uint64 | Scalar::Sint64 | Scalar::Fixed64 | Scalar::Sfixed64
        );
        let quote = if is_long && self.notation.numbers != Numbers::Plain {
            "\""
        } else {
            ""
        };
        self.out.put(quote)?;
        self.out.json(&number)?;
        self.out.put(quote)
    }

    /// Prints the default that a field of proto2 declares.
    fn default(&mut self, kind: &Kind, default: &Literal) -> Outcome {
        let unfit = || Fault::new("its default does not fit its type");
        let word = match default {
            Literal::Bytes(bytes) => return self.out.json(&STANDARD.encode(bytes)),
            Literal::Word(word) | Literal::Text(word) => word,
            Literal::Map(_) | Literal::List(_) => return Err(unfit()),
        };
        match kind {
            Kind::Scalar(Scalar::String) | Kind::Enum(_) => self.out.json(word),
            Kind::Scalar(Scalar::Bool) => self.out.json(&(word == "true")),
            Kind::Scalar(Scalar::Float) => self.out.float(word.parse().map_err(|_| unfit())?),
            Kind::Scalar(Scalar::Double) => self.out.double(word.parse().map_err(|_| unfit())?),
            Kind::Scalar(scalar) => self.integer(*scalar, lexer::integer(word).ok_or_else(unfit)?),
            _ => Err(unfit()),
        }
    }
}
