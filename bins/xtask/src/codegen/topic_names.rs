//! Generates `retain_topics` of requests and responses, from the functions of `topic_names.rs` in `ottla-protocol`.
//!
//! Each field that holds topic names becomes an expression that visits them, and says whether the field's struct stays.

use super::ident;
use crate::schema::{Field, Message, Struct, Type};

/// The method for a message with topic names; otherwise nothing.
pub(super) fn visitor(message: &Message, root: &Struct) -> String {
    let mut body = String::new();
    for expression in of_struct(message, root, "self") {
        emitln!(body, "        {expression};");
    }
    if body.is_empty() {
        return body;
    }
    format!(
        "\n\n    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {{\n{body}    }}"
    )
}

fn of_struct(message: &Message, item: &Struct, value: &str) -> Vec<String> {
    let mut expressions = Vec::new();
    for field in &item.fields {
        let place = format!("{value}.{}", ident(field));
        let is_plain = field.nullable.is_empty() && !matches!(field.kind, Type::Array(_));
        match (message.struct_of(&field.kind), field.entity.as_deref()) {
            (Some(inner), _) if is_plain => expressions.extend(of_struct(message, inner, &place)),
            (Some(inner), _) => {
                let parts = of_struct(message, inner, "it");
                if !parts.is_empty() {
                    expressions.push(for_elements(field, &place, &parts.join(" && ")));
                }
            }
            (None, Some("topicName")) if is_plain => {
                expressions.push(format!("topic_names::name(&mut {place}, &mut keep)"))
            }
            (None, Some("topicName")) => expressions.push(for_elements(
                field,
                &place,
                "topic_names::name(it, &mut keep)",
            )),
            (None, Some("resourceName")) => {
                let name = if is_plain {
                    format!("Some(&mut {place})")
                } else {
                    format!("{place}.as_mut()")
                };
                expressions.push(format!(
                    "topic_names::resource({value}.{}, {name}, &mut keep)",
                    resource_type(item)
                ));
            }
            (None, Some(kind @ ("subscription" | "assignment"))) => {
                expressions.push(format!("topic_names::{kind}(&mut {place}, &mut keep)"));
            }
            (None, _) => {}
        }
    }
    expressions
}

/// Applies `element`, an expression of `it`, to the contents of an array or a nullable field.
fn for_elements(field: &Field, place: &str, element: &str) -> String {
    match &field.kind {
        Type::Array(_) if field.nullable.is_empty() => {
            format!("topic_names::list(&mut {place}, |it| {element})")
        }
        Type::Array(_) => format!(
            "topic_names::nullable(&mut {place}, |it| topic_names::list(it, |it| {element}))"
        ),
        Type::Struct(_) => format!("topic_names::part(&mut {place}, |it| {element})"),
        _ => format!("topic_names::nullable(&mut {place}, |it| {element})"),
    }
}

/// The field with the type of the struct's resource. If there is none, the generated code does not compile.
fn resource_type(item: &Struct) -> String {
    let mut fields = item.fields.iter();
    let field = fields.find(|field| field.name.starts_with("resourceType"));
    field.map_or_else(|| "resource_type".to_owned(), ident)
}
