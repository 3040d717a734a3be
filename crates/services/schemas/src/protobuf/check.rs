//! The check of a record against its message type. It reads the data once and builds no values.

use super::{
    ast::Scalar,
    binary::{Raw, Reader},
    model::{Field, Id, Kind, Model, ROOT, Role},
};
use crate::{
    DataError,
    limits::{CHECK_STEPS, DATA_DEPTH, DATA_VALUES},
};

/// The full name of the message that holds a message of any type.
pub(super) const ANY: &str = "google.protobuf.Any";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// A field that the message does not declare is an error. A record's id names the writer's own schema, so such a field
    /// means that the record is something else.
    Validation,
    /// Unknown fields are skipped. The limits are those of the JSON, in which lists nest and absent fields have values.
    /// The contents of an `Any` are left to a check of their own.
    Conversion {
        /// The level of the message, from 1.
        depth: usize,
    },
}

/// Returns the number of values in the JSON.
pub(super) fn check(
    model: &Model,
    message: Id,
    data: &[u8],
    purpose: Purpose,
) -> Result<usize, DataError> {
    let depth = match purpose {
        Purpose::Validation => 1,
        Purpose::Conversion { depth } => depth,
    };
    let mut checker = Checker {
        model,
        converting: purpose != Purpose::Validation,
        values: 0,
        steps: 0,
    };
    let result = checker.message(message, &mut Reader(data), None, depth);
    result.map(|()| checker.values).map_err(|mut misfit| {
        let name = &model.nodes[message].full_name;
        misfit.path.reverse();
        DataError::new(match misfit.path.join(".") {
            path if path.is_empty() => format!("The data is no valid {name}: {}", misfit.reason),
            path => format!("The data is no valid {name}: in {path}, {}", misfit.reason),
        })
    })
}

struct Misfit<'a> {
    reason: String,
    /// The names of the enclosing fields, from the innermost.
    path: Vec<&'a str>,
}

impl<T: Into<String>> From<T> for Misfit<'_> {
    fn from(reason: T) -> Self {
        Self {
            reason: reason.into(),
            path: Vec::new(),
        }
    }
}

type Outcome<'a> = Result<(), Misfit<'a>>;

struct Checker<'a> {
    model: &'a Model,
    converting: bool,
    values: usize,
    /// The number of fields read so far.
    steps: usize,
}

/// The encoding of one element of a packed field.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Element {
    Varint,
    Fixed32,
    Fixed64,
}

pub(super) fn element(kind: &Kind) -> Option<Element> {
    match kind {
        Kind::Scalar(Scalar::String | Scalar::Bytes) => None,
        Kind::Scalar(Scalar::Double | Scalar::Fixed64 | Scalar::Sfixed64) => Some(Element::Fixed64),
        Kind::Scalar(Scalar::Float | Scalar::Fixed32 | Scalar::Sfixed32) => Some(Element::Fixed32),
        Kind::Scalar(_) | Kind::Enum(_) => Some(Element::Varint),
        Kind::Message(_) | Kind::Group(_) | Kind::Unresolved(_) => None,
    }
}

fn check_depth<'a>(depth: usize) -> Outcome<'a> {
    if depth > DATA_DEPTH {
        return Err(format!("the nesting exceeds the limit of {DATA_DEPTH}").into());
    }
    Ok(())
}

/// The message that the URL of an `Any` names.
pub(super) fn packed_type(model: &Model, url: &str) -> Option<Id> {
    let name = url.rsplit_once('/')?.1;
    let found = model.find(ROOT, name);
    found.filter(|&id| model.nodes[id].role != Role::Enum)
}

impl<'a> Checker<'a> {
    fn count(&mut self, values: usize) -> Outcome<'a> {
        self.values += values;
        if self.converting && self.values > DATA_VALUES {
            return Err(format!("it exceeds the limit of {DATA_VALUES} values").into());
        }
        Ok(())
    }

    fn message(
        &mut self,
        id: Id,
        reader: &mut Reader<'_>,
        group: Option<u32>,
        depth: usize,
    ) -> Outcome<'a> {
        check_depth(depth)?;
        let node = &self.model.nodes[id];
        self.count(node.fields.len())?;
        let start = *reader;
        let mut present = vec![false; node.required.len()];
        while let Some((number, raw)) = reader.field_in(group)? {
            let Some(field) = node.fields.get(&number.cast_signed()) else {
                self.unknown(number, raw, reader, depth)?;
                continue;
            };
            if let Ok(index) = node.required.binary_search(&number.cast_signed()) {
                present[index] = true;
            }
            let result = self.field(field, number, raw, reader, depth);
            result.map_err(|mut misfit| {
                misfit.path.push(&field.name);
                misfit
            })?;
        }
        if let Some(missing) = present.iter().position(|present| !present) {
            let name = &node.fields[&node.required[missing]].name;
            return Err(format!("the required field {name} is missing").into());
        }
        if node.full_name == ANY && !self.converting {
            self.any(start, group, depth)?;
        }
        Ok(())
    }

    fn unknown(
        &mut self,
        number: u32,
        raw: Raw<'_>,
        reader: &mut Reader<'_>,
        depth: usize,
    ) -> Outcome<'a> {
        if !self.converting {
            return Err(format!("the schema has no field with the number {number}").into());
        }
        self.count(1)?;
        if raw == Raw::GroupStart {
            check_depth(depth + 1)?;
            while let Some((inner, raw)) = reader.field_in(Some(number))? {
                self.unknown(inner, raw, reader, depth + 1)?;
            }
        }
        Ok(())
    }

    /// Checks the contents of an `Any`, if the schema or its imports declare their type.
    fn any(&mut self, mut reader: Reader<'_>, group: Option<u32>, depth: usize) -> Outcome<'a> {
        let (mut url, mut value) = (&[][..], &[][..]);
        while let Some(field) = reader.field_in(group)? {
            match field {
                (1, Raw::Bytes(bytes)) => url = bytes,
                (2, Raw::Bytes(bytes)) => value = bytes,
                (_, Raw::GroupStart) => return Err("an Any has a group".into()),
                _ => {}
            }
        }
        match packed_type(self.model, &String::from_utf8_lossy(url)) {
            Some(id) => self.message(id, &mut Reader(value), None, depth + 1),
            None => Ok(()),
        }
    }

    fn field(
        &mut self,
        field: &Field,
        number: u32,
        raw: Raw<'_>,
        reader: &mut Reader<'_>,
        depth: usize,
    ) -> Outcome<'a> {
        self.steps += 1;
        if self.steps > CHECK_STEPS {
            return Err(format!("it exceeds the limit of {CHECK_STEPS} fields").into());
        }
        let is_list = field.is_repeated() && self.model.map_entry(&field.kind).is_none();
        let depth = depth + usize::from(self.converting && is_list);
        check_depth(depth)?;
        self.count(field.is_repeated().into())?;
        match (&field.kind, element(&field.kind), raw) {
            (kind, Some(Element::Varint), Raw::Varint(value)) => self.varint(kind, value),
            (_, Some(Element::Fixed32), Raw::Fixed32(_))
            | (_, Some(Element::Fixed64), Raw::Fixed64(_))
            | (Kind::Scalar(Scalar::Bytes), _, Raw::Bytes(_)) => Ok(()),
            (kind, Some(element), Raw::Bytes(bytes)) if is_list => {
                self.packed(kind, element, bytes)
            }
            (Kind::Scalar(Scalar::String), _, Raw::Bytes(bytes)) => match str::from_utf8(bytes) {
                Ok(_) => Ok(()),
                Err(_) => Err("the string is not UTF-8".into()),
            },
            (Kind::Message(id), _, Raw::Bytes(bytes)) => {
                self.message(*id, &mut Reader(bytes), None, depth + 1)
            }
            (Kind::Group(id), _, Raw::GroupStart) => {
                self.message(*id, reader, Some(number), depth + 1)
            }
            (Kind::Unresolved(name), ..) => Err(format!("the type {name} is not declared").into()),
            _ => Err("the wire type does not fit the field's type".into()),
        }
    }

    fn packed(&mut self, kind: &Kind, element: Element, bytes: &[u8]) -> Outcome<'a> {
        let size = match element {
            Element::Fixed32 => 4,
            Element::Fixed64 => 8,
            Element::Varint => {
                let mut reader = Reader(bytes);
                while !reader.0.is_empty() {
                    self.count(1)?;
                    self.varint(kind, reader.varint()?)?;
                }
                return Ok(());
            }
        };
        if !bytes.len().is_multiple_of(size) {
            return Err("the last packed value is incomplete".into());
        }
        self.count(bytes.len() / size)
    }

    fn varint(&self, kind: &Kind, value: u64) -> Outcome<'a> {
        let Kind::Enum(id) = kind else { return Ok(()) };
        let node = &self.model.nodes[*id];
        // Decoders keep the low 32 bits.
        let [a, b, c, d, ..] = value.to_le_bytes();
        let number = i32::from_le_bytes([a, b, c, d]);
        if node.closed && !node.constants.contains_key(&number) {
            return Err(format!("{} has no constant {number}", node.full_name).into());
        }
        Ok(())
    }
}
