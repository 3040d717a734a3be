//! Conversion between records and Protobuf's JSON mapping, with `prost-reflect`.
//!
//! The library's descriptors are built from the [`Model`] and hold only what affects data, so that schemas that a compiler
//! refuses can be read too. They form one proto3 file, in which packages are messages and each field states its presence.
//! The library recurses and allocates without limits, so every input is checked first.

use std::io;

use prost_reflect::{
    DescriptorPool, DynamicMessage, MessageDescriptor, SerializeOptions,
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
    check::{ANY, Purpose, check, packed_type},
    model::{Field, Id, Kind, Model, Node, ROOT, Role},
};
use crate::{
    DataError,
    limits::{DATA_DEPTH, DATA_VALUES, PROTOBUF_JSON_BYTES},
};

const NULL_VALUE: &str = "google.protobuf.NullValue";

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

    fn descriptor(&self, node: &Node) -> Result<MessageDescriptor, DataError> {
        let descriptor = self.0.get_message_by_name(&node.full_name);
        descriptor.ok_or_else(|| unusable(format!("{} is not a message", node.full_name)))
    }

    pub(super) fn decode(&self, model: &Model, id: Id, data: &[u8]) -> Result<Value, DataError> {
        check(model, id, data, Purpose::Conversion)?;
        let failed = |error: &dyn std::error::Error| {
            DataError::new(format!("The data cannot be converted to JSON: {error}"))
        };
        let descriptor = self.descriptor(&model.nodes[id])?;
        let message = DynamicMessage::decode(descriptor, data).map_err(|error| failed(&error))?;
        // The way through text keeps the short digits of a float, which `Value` would widen.
        let mut serializer = serde_json::Serializer::new(Limited(Vec::new()));
        let options = SerializeOptions::new().skip_default_fields(false);
        let written = message.serialize_with_options(&mut serializer, &options);
        written.map_err(|error| failed(&error))?;
        let text = serializer.into_inner().0;
        check_json_size(&text)?;
        let mut value = serde_json::from_slice(&text).map_err(|error| failed(&error))?;
        tidy(model, id, &mut value);
        Ok(value)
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
        let data = message.encode_to_vec();
        check(model, id, &data, Purpose::Conversion)?;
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

/// A buffer that refuses to grow beyond [`PROTOBUF_JSON_BYTES`].
struct Limited(Vec<u8>);

impl io::Write for Limited {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.0.len() + bytes.len() > PROTOBUF_JSON_BYTES {
            let reason = format!("it exceeds the limit of {PROTOBUF_JSON_BYTES} bytes");
            return Err(io::Error::other(reason));
        }
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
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

/// Sorts the keys of all maps, which the library writes in a random order, and removes absent repeated extensions.
fn tidy(model: &Model, id: Id, value: &mut Value) {
    let node = &model.nodes[id];
    match node.full_name.strip_prefix("google.protobuf.") {
        Some("Struct" | "Value" | "ListValue") => return value.sort_all_objects(),
        Some("Any") => {
            let url = value.get("@type").and_then(Value::as_str);
            let Some(packed) = url.and_then(|url| packed_type(model, url)) else {
                return;
            };
            // The types with a JSON form of their own are in the member `value`.
            let name = model.nodes[packed]
                .full_name
                .strip_prefix("google.protobuf.");
            if !matches!(name, Some("Struct" | "Value" | "ListValue" | "Any")) {
                tidy(model, packed, value);
            } else if let Some(inner) = value.get_mut("value") {
                tidy(model, packed, inner);
            }
            return;
        }
        _ => {}
    }
    for field in node.fields.values() {
        let Some(member) = value.get_mut(&field.json_name) else {
            continue;
        };
        if field.is_extension && member.as_array().is_some_and(Vec::is_empty) {
            if let Value::Object(members) = value {
                members.shift_remove(&field.json_name);
            }
            continue;
        }
        let entry = model.map_entry(&field.kind).filter(|_| field.is_repeated());
        let (kind, elements): (_, Vec<_>) = match (entry, member) {
            (Some((_, kind)), Value::Object(map)) => {
                map.sort_keys();
                (kind, map.values_mut().collect())
            }
            (_, Value::Array(list)) if field.is_repeated() => {
                (&field.kind, list.iter_mut().collect())
            }
            (_, single) => (&field.kind, vec![single]),
        };
        if let Kind::Message(id) | Kind::Group(id) = kind {
            elements.into_iter().for_each(|e| tidy(model, *id, e));
        }
    }
}
