//! Generates `Response::for_each_error_code`.

use super::ident;
use crate::schema::{Field, Message, Struct, Type, Versions};

/// The method for a response with error codes; otherwise nothing.
pub(super) fn visitor(message: &Message, root: &Struct) -> String {
    let body = statements(message, root, ("self", message.versions), 2);
    if message.kind != "response" || body.is_empty() {
        return String::new();
    }
    let version = if body.contains("&version") {
        "version"
    } else {
        "_"
    };
    format!(
        "\n\n    fn for_each_error_code(&self, {version}: i16, visit: &mut impl FnMut(ErrorCode)) {{\n{body}    }}"
    )
}

/// The statements that visit the error codes of `value`, which exists in `versions`.
fn statements(
    message: &Message,
    item: &Struct,
    (value, versions): (&str, Versions),
    depth: usize,
) -> String {
    let mut out = String::new();
    let indent = "    ".repeat(depth);
    for field in &item.fields {
        let own = field.versions.and(versions);
        let is_conditional = own != versions;
        let place = format!("{value}.{}", ident(field));
        let depth = depth + usize::from(is_conditional);
        let inner = of_field(message, field, (&place, own), depth);
        if own.is_empty() || inner.is_empty() {
            continue;
        }
        if is_conditional {
            let Versions { first, last } = own;
            emitln!(
                out,
                "{indent}if ({first}..={last}).contains(&version) {{\n{inner}{indent}}}"
            );
        } else {
            out.push_str(&inner);
        }
    }
    out
}

fn of_field(
    message: &Message,
    field: &Field,
    (place, versions): (&str, Versions),
    depth: usize,
) -> String {
    let indent = "    ".repeat(depth);
    let (element, is_array) = match &field.kind {
        Type::Array(element) => (&**element, true),
        kind => (kind, false),
    };
    let name = match element {
        Type::Struct(name) => name,
        _ if field.name == "errorCode" => return format!("{indent}visit({place});\n"),
        _ if field.name == "partitionErrorCode" => {
            return format!("{indent}visit(ErrorCode({place}));\n");
        }
        _ => return String::new(),
    };
    let Some(item) = message.structs.iter().find(|item| item.name == *name) else {
        return String::new();
    };
    let head = match (is_array, field.nullable.is_empty()) {
        (false, true) => return statements(message, item, (place, versions), depth),
        (false, false) => format!("if let Some(part) = &{place}"),
        (true, true) => format!("for part in &{place}"),
        (true, false) => format!("for part in {place}.iter().flatten()"),
    };
    let inner = statements(message, item, ("part", versions), depth + 1);
    if inner.is_empty() {
        return inner;
    }
    format!("{indent}{head} {{\n{inner}{indent}}}\n")
}
