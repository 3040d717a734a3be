//! The descriptors for `prost-reflect`, and the conversion from Protobuf's JSON mapping to records.
//!
//! The library's descriptors are built from the [`Model`] and hold only what affects data, so that schemas that a compiler
//! refuses can be read too. They form one proto3 file, in which packages are messages and each field states its presence.
//! The library recurses and allocates without limits, so every input is checked first.

use std::collections::BTreeSet;

use prost_reflect::{
    DescriptorPool, DynamicMessage, MessageDescriptor,
    prost::Message as _,
    prost_types::{
        DescriptorProto, EnumDescriptorProto, EnumOptions, EnumValueDescriptorProto,
        FieldDescriptorProto, FieldOptions, FileDescriptorProto, MessageOptions,
        OneofDescriptorProto, field_descriptor_proto::Type,
    },
};
use serde_json::Value;

use super::{
    ast::{Label, Scalar},
    check::{ANY, Purpose, check},
    model::{Field, Id, Kind, Model, Node, ROOT, Role},
};
use crate::{
    DataError,
    limits::{DATA_DEPTH, DATA_VALUES},
    lossy,
};

pub(super) const NULL_VALUE: &str = "google.protobuf.NullValue";

#[derive(Debug)]
pub(super) struct Mapping(DescriptorPool);

fn unusable(reason: impl std::fmt::Display) -> DataError {
    DataError::new(format!("The schema has no JSON mapping: {reason}"))
}

impl Mapping {
    pub(super) fn new(model: &Model) -> Result<Self, DataError> {
        if let Some(any) = model.find(ROOT, ANY) {
            let fields = model.nodes[any].fields.iter();
            let shape = fields.map(|(number, field)| (*number, field.kind.clone(), field.label));
            let expected = [(1, Scalar::String), (2, Scalar::Bytes)];
            if !shape.eq(expected.map(|(number, scalar)| (number, Kind::Scalar(scalar), None))) {
                return Err(unusable(format!("it has its own {ANY}")));
            }
        }
        let root = describe(model, ROOT, "");
        let file = FileDescriptorProto {
            name: Some("schema".to_owned()),
            syntax: Some("proto3".to_owned()),
            message_type: root.nested_type,
            ..FileDescriptorProto::default()
        };
        let mut pool = DescriptorPool::new();
        pool.add_file_descriptor_proto(file).map_err(unusable)?;
        Ok(Self(pool))
    }

    pub(super) fn descriptor(&self, node: &Node) -> Result<MessageDescriptor, DataError> {
        let descriptor = self.0.get_message_by_name(&node.full_name);
        descriptor.ok_or_else(|| unusable(format!("{} is not a message", node.full_name)))
    }

    pub(super) fn encode(&self, model: &Model, id: Id, json: &str) -> Result<Vec<u8>, DataError> {
        check_json_size(json.as_bytes())?;
        let node = &model.nodes[id];
        let failed =
            |error| DataError::new(format!("The JSON is no valid {}: {error}", node.full_name));
        let mut deserializer = serde_json::Deserializer::from_str(json);
        let message = DynamicMessage::deserialize(self.descriptor(node)?, &mut deserializer);
        let message = message.map_err(failed)?;
        deserializer.end().map_err(failed)?;
        refuse_changes(
            &self.descriptor(node)?,
            &serde_json::from_str(json).map_err(failed)?,
        )?;
        if let Some(quoted) = quote_rounded(json)? {
            let mut deserializer = serde_json::Deserializer::from_str(&quoted);
            DynamicMessage::deserialize(self.descriptor(node)?, &mut deserializer).map_err(|error| {
DataError::new(format!("The integer near column {} would be rounded. Write it with digits only, within the range of its type", error.column()))
})?;
        }
        let data = message.encode_to_vec();
        check(model, id, &data, Purpose::Conversion { depth: 1 })?;
        check(model, id, &data, Purpose::Validation)?;
        Ok(data)
    }
}

fn describe(model: &Model, id: Id, name: &str) -> DescriptorProto {
    let node = &model.nodes[id];
    let mut message = DescriptorProto {
        name: Some(name.to_owned()),
        ..DescriptorProto::default()
    };
    for (name, &child) in &node.children {
        if model.nodes[child].full_name == NULL_VALUE {
            message
                .enum_type
                .push(describe_enum(&model.nodes[child], name));
        } else {
            message.nested_type.push(describe(model, child, name));
        }
    }
    if node.role == Role::Enum {
        // A message around each enum keeps its constants apart from those of its neighbours.
        message.enum_type.push(describe_enum(node, "<enum>"));
        return message;
    }
    let is_entry = node.role == Role::MapEntry;
    for (&number, field) in &node.fields {
        let mut described = describe_field(model, field);
        described.number = Some(number);
        described.proto3_optional = described.proto3_optional.filter(|_| !is_entry);
        message.field.push(described);
    }
    let oneofs = (0..node.oneofs.len()).map(|index| OneofDescriptorProto {
        name: Some(format!("<{}>", node.oneofs[index])),
        options: None,
    });
    message.oneof_decl = oneofs.collect();
    message.options = is_entry.then(|| MessageOptions {
        map_entry: Some(true),
        ..MessageOptions::default()
    });
    message
}

fn describe_field(model: &Model, field: &Field) -> FieldDescriptorProto {
    let name = |id: &Id| format!(".{}", model.nodes[*id].full_name);
    let (kind, type_name) = match &field.kind {
        Kind::Scalar(scalar) => (*scalar as i32, None),
        Kind::Enum(id) if model.nodes[*id].full_name == NULL_VALUE => {
            (Type::Enum.into(), Some(name(id)))
        }
        Kind::Enum(id) => (Type::Enum.into(), Some(name(id) + ".<enum>")),
        Kind::Message(id) => (Type::Message.into(), Some(name(id))),
        Kind::Group(id) => (Type::Group.into(), Some(name(id))),
        // The check refuses every record that has such a field.
        Kind::Unresolved(_) => (Type::Bytes.into(), None),
    };
    let has_presence = field.label.is_some() || matches!(field.kind, Kind::Unresolved(_));
    let (label, options) = if field.is_repeated() {
        let options = FieldOptions {
            packed: Some(field.packed),
            ..FieldOptions::default()
        };
        (Label::Repeated, Some(options))
    } else {
        (Label::Optional, None)
    };
    FieldDescriptorProto {
        name: Some(field.name.clone()),
        json_name: Some(field.json_name.clone()),
        label: Some(label as i32),
        r#type: Some(kind),
        type_name,
        oneof_index: field.oneof.and_then(|index| index.try_into().ok()),
        proto3_optional: Some(has_presence && !field.is_repeated()),
        options,
        ..FieldDescriptorProto::default()
    }
}

/// An enum of proto3 starts with 0. If there is no such constant, the number serves as its name.
fn describe_enum(node: &Node, name: &str) -> EnumDescriptorProto {
    let unnamed = vec!["0".to_owned()];
    let zero = (&0, node.constants.get(&0).unwrap_or(&unnamed));
    let others = node.constants.iter().filter(|(number, _)| **number != 0);
    let values = std::iter::once(zero).chain(others);
    let values = values.flat_map(|(number, names)| {
        names.iter().map(|name| EnumValueDescriptorProto {
            name: Some(name.clone()),
            number: Some(*number),
            options: None,
        })
    });
    EnumDescriptorProto {
        name: Some(name.to_owned()),
        value: values.collect(),
        options: Some(EnumOptions {
            allow_alias: Some(true),
            ..EnumOptions::default()
        }),
        ..EnumDescriptorProto::default()
    }
}

/// Refuses input that the library changes silently: a field under both its names, and a quoted number that overflows to infinity.
fn refuse_changes(message: &MessageDescriptor, json: &Value) -> Result<(), DataError> {
    use prost_reflect::Kind::{Double, Float, Message};
    // The members of a well-known type are not its fields.
    let members = json
        .as_object()
        .filter(|_| !message.full_name().starts_with("google.protobuf."));
    let mut seen = BTreeSet::new();
    for (name, value) in members.into_iter().flatten() {
        let Some(field) = message
            .get_field_by_json_name(name)
            .or_else(|| message.get_field_by_name(name))
        else {
            continue;
        };
        let refuse = |fault| {
            Err(DataError::new(format!(
                "The field {} {fault}",
                field.name()
            )))
        };
        if !seen.insert(field.number()) {
            return refuse("is given under both of its names");
        }
        let (kind, items) = match (field.kind(), value) {
            (Message(entry), Value::Object(map)) if field.is_map() => {
                (entry.map_entry_value_field().kind(), map.values().collect())
            }
            (kind, Value::Array(items)) => (kind, items.iter().collect()),
            (kind, _) => (kind, vec![value]),
        };
        for item in items {
            let digits = item
                .as_str()
                .filter(|it| it.ends_with(|c: char| c.is_ascii_digit()));
            let overflows = match (&kind, digits) {
                (Message(inner), _) => refuse_changes(inner, item).map(|()| false)?,
                (Float, Some(text)) => text.parse().is_ok_and(f32::is_infinite),
                (Double, Some(text)) => text.parse().is_ok_and(f64::is_infinite),
                _ => false,
            };
            if overflows {
                return refuse("has a number beyond the range of its type");
            }
        }
    }
    Ok(())
}

/// `json` with quotes around the numbers that the library would round into an integer field, if there are any. In quotes, such
/// a number fits only a floating-point field.
fn quote_rounded(json: &str) -> Result<Option<String>, DataError> {
    let (mut quoted, mut end) = (String::new(), 0);
    for (place, double) in lossy::doubles(json)? {
        let number = &json[place.clone()];
        let is_exact =
            || double < 2f64.powi(63) && lossy::has_same_digits(number, &format!("{double:.0}"));
        if double.fract() == 0.0 && double.abs() <= 2f64.powi(64) && !is_exact() {
            quoted.extend([&json[end..place.start], "\"", number, "\""]);
            end = place.end;
        }
    }
    Ok((end > 0).then(|| quoted + &json[end..]))
}

/// Checks the nesting and the number of values of a JSON text, without parsing it.
fn check_json_size(json: &[u8]) -> Result<(), DataError> {
    let (mut depth, mut values, mut in_string) = (0_usize, 1, false);
    let mut bytes = json.iter();
    while let Some(byte) = bytes.next() {
        match (byte, in_string) {
            (b'"', _) => in_string = !in_string,
            (b'\\', true) => _ = bytes.next(),
            (b'{' | b'[', false) => (depth, values) = (depth + 1, values + 1),
            (b'}' | b']', false) => depth = depth.saturating_sub(1),
            (b',', false) => values += 1,
            _ => {}
        }
        if depth > DATA_DEPTH || values > DATA_VALUES {
            return Err(DataError::new(format!(
                "The JSON exceeds the limit of {DATA_DEPTH} levels or {DATA_VALUES} values"
            )));
        }
    }
    Ok(())
}
