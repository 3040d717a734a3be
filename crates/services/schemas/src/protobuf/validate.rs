//! The rules for the declarations of a new schema. Like Confluent's, they are weaker than a compiler's.

use super::{
    ast::{Field, FieldType, File, Label, Message, Nested},
    binary::MAX_NUMBER,
};
use crate::SchemaError;

type Result = std::result::Result<(), SchemaError>;

pub(super) fn validate(file: &File) -> Result {
    if !file.package.is_empty() {
        file.package.split('.').try_for_each(identifier)?;
    }
    for service in &file.services {
        identifier(&service.name)?;
        let mut methods = service.methods.iter();
        methods.try_for_each(|method| identifier(&method.name))?;
    }
    nested(&file.nested, file.is_proto3())
}

fn identifier(name: &str) -> Result {
    let starts = name.starts_with(|c: char| !c.is_ascii_digit());
    if starts && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_') {
        return Ok(());
    }
    Err(SchemaError::new(format!("'{name}' is not a valid name")))
}

fn nested(nested: &Nested, proto3: bool) -> Result {
    for declared in &nested.enums {
        identifier(&declared.name)?;
        let mut constants = declared.constants.iter();
        constants.try_for_each(|constant| identifier(&constant.name))?;
    }
    for extension in nested.extension_fields() {
        field(extension, false, proto3)?;
    }
    let mut messages = nested.messages.iter();
    messages.try_for_each(|declared| message(declared, proto3))
}

fn message(message: &Message, proto3: bool) -> Result {
    identifier(&message.name)?;
    let mut oneofs = message.oneofs.iter();
    oneofs.try_for_each(|oneof| identifier(&oneof.name))?;
    for (oneof, declared) in message.all_fields() {
        field(declared, oneof.is_some(), proto3)?;
    }
    nested(&message.nested, proto3)
}

fn field(field: &Field, in_oneof: bool, proto3: bool) -> Result {
    identifier(&field.name)?;
    let needs_label = !proto3 && !in_oneof && !matches!(field.kind, FieldType::Map(..));
    let problem = if !(1..=MAX_NUMBER.cast_signed()).contains(&field.number) {
        format!("needs a number from 1 to {MAX_NUMBER}")
    } else if proto3 && field.label == Some(Label::Required) {
        "cannot be required in proto3".to_owned()
    } else if needs_label && field.label.is_none() {
        "needs a label, unless the file starts with syntax = \"proto3\";".to_owned()
    } else {
        return field.group().map_or(Ok(()), |body| message(body, proto3));
    };
    Err(SchemaError::new(format!(
        "The field {} {problem}",
        field.name
    )))
}
