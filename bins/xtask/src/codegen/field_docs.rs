//! Generates the doc comment of a field: its description, its versions and its default.

use super::{default_of, number, snake};
use crate::schema::{Field, IfAbsent, Message, Struct, Type, Versions, struct_name};

pub(super) fn comment(message: &Message, item: &Struct, field: &Field) -> String {
    let all = versions_of(message, item);
    let own = field.versions.and(all);
    let mut facts = vec![presence(field, own)];
    if !own.is_empty() && !own.covers(all) {
        facts.push(in_other_versions(field));
    }
    facts.extend(default(field).map(|value| format!("Default: {value}")));
    format!(
        "    /// {}.\n    ///\n    /// {}.\n",
        upper_first(&field.doc),
        facts.join(". ")
    )
}

/// The versions of the message in which the struct occurs.
fn versions_of(message: &Message, item: &Struct) -> Versions {
    let uses = message.structs.iter().flat_map(|parent| {
        let fields = parent.fields.iter();
        fields
            .filter(|field| struct_name(&field.kind) == Some(&item.name))
            .map(|field| field.versions.and(versions_of(message, parent)))
    });
    let span = uses.reduce(|a, b| Versions {
        first: a.first.min(b.first),
        last: a.last.max(b.last),
    });
    span.unwrap_or(message.versions)
}

/// The versions that have the field, and those in which it is nullable or tagged.
fn presence(field: &Field, own: Versions) -> String {
    if own.is_empty() {
        return "No supported version has this field".to_owned();
    }
    let mut text = upper_first(&range(own));
    let tagged = field.tag.map_or(Versions::NONE, |(_, versions)| versions);
    for (property, versions) in [("nullable", field.nullable), ("tagged", tagged)] {
        let versions = versions.and(own);
        if versions == own {
            emit!(text, ", {property}");
        } else if !versions.is_empty() {
            emit!(text, ", {property} in {}", range(versions));
        }
    }
    text
}

fn range(Versions { first, last }: Versions) -> String {
    if first == last {
        format!("version {first}")
    } else {
        format!("versions {first} to {last}")
    }
}

/// The effect of encoding a value of the field at a version that lacks the field.
fn in_other_versions(field: &Field) -> String {
    match &field.if_absent {
        IfAbsent::LeftOut => "Other versions leave it out".to_owned(),
        IfAbsent::Refused => "Other versions refuse any value but the default".to_owned(),
        IfAbsent::RefusedWithout(other) => {
            format!(
                "Other versions need `{}`, and refuse this field without it",
                snake(other)
            )
        }
    }
}

/// The default, unless it is zero, false or empty. That of a nullable field is always given, since it may be either.
fn default(field: &Field) -> Option<String> {
    if !field.nullable.is_empty() {
        let is_null = default_of(field) == "None";
        return Some(match field.kind {
            _ if is_null => "`None`".to_owned(),
            Type::Struct(_) => "`Some` of the struct's default".to_owned(),
            _ => "empty, not `None`".to_owned(),
        });
    }
    let value = match (&field.kind, field.default.as_deref()?) {
        (_, "" | "0" | "false") => return None,
        (Type::Primitive(primitive), text) if primitive.contains("int") => number(text),
        (_, text) => text.to_owned(),
    };
    Some(format!("`{value}`"))
}

fn upper_first(text: &str) -> String {
    let mut chars = text.chars();
    let first = chars.next().into_iter().flat_map(char::to_uppercase);
    first.chain(chars).collect()
}
