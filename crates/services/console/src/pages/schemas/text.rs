//! Schemas and the registry's findings as text for people.

use ottla_operations::schemas::Definition;

use crate::pages::records::{Shown, indent};

/// The label of a `schemaType`.
pub(in crate::pages) fn format_label(schema_type: &str) -> &str {
    match schema_type {
        "AVRO" => "Avro",
        "JSON" => "JSON Schema",
        "PROTOBUF" => "Protobuf",
        other => other,
    }
}

/// The text of a schema, indented if it is JSON.
pub(super) fn readable(definition: &Definition) -> String {
    indent(definition.schema.as_bytes()).unwrap_or_else(|| definition.schema.clone())
}

pub(super) fn shown(definition: &Definition) -> Shown {
    let mut shown = Shown::source(readable(definition).trim_end());
    shown.is_json = matches!(&*definition.schema_type, "AVRO" | "JSON");
    shown
}

/// The labels and texts of the metadata and the rules, if the schema has any.
pub(super) fn extras(definition: &Definition) -> Vec<(&'static str, String)> {
    let parts = [
        ("Metadata", &definition.metadata),
        ("Rules", &definition.rule_set),
    ];
    (parts.into_iter())
        .filter_map(|(label, json)| Some((label, format!("{:#}", json.as_ref()?))))
        .collect()
}

/// Everything in which two versions can differ, as lines.
pub(super) fn comparable(definition: &Definition) -> String {
    let references = definition.references.iter().map(|it| {
        let (name, subject, version) = (&it.name, &it.subject, it.version);
        format!("Reference {name}: {subject}, version {version}")
    });
    let extras = extras(definition).into_iter();
    let extras = extras.map(|(label, json)| format!("{label}: {json}"));
    let text = readable(definition).trim_end().to_owned();
    Vec::from_iter([text].into_iter().chain(references).chain(extras)).join("\n")
}

/// The findings of a compatibility check as sentences. Messages in an unknown form stay as they are.
pub(super) fn reasons(messages: &[String]) -> Vec<String> {
    messages.iter().filter_map(|it| reason(it)).collect()
}

fn reason(message: &str) -> Option<String> {
    if message.starts_with("{oldSchema:") || message.starts_with("{validateFields:") {
        return None;
    }
    if let Some(version) = message.strip_prefix("{oldSchemaVersion:") {
        let version = version.trim_matches([' ', '}']);
        return Some(format!("The comparison was with version {version}."));
    }
    Some(finding(message).unwrap_or_else(|| message.to_owned()))
}

/// Reads `{errorType:'KIND', description:'TEXT', additionalInfo:'DETAIL'}`, which is not JSON. Either quote may be double.
fn finding(message: &str) -> Option<String> {
    fn unquoted(text: &str) -> Option<&str> {
        text.strip_prefix(['\'', '"'])?.strip_suffix(['\'', '"'])
    }
    let members = message.strip_prefix("{errorType:")?.strip_suffix('}')?;
    let (kind, rest) = members.split_once(", description:")?;
    let (text, detail) = rest
        .rsplit_once(", additionalInfo:")
        .unwrap_or((rest, "''"));
    let (kind, text, detail) = (unquoted(kind)?, unquoted(text)?, unquoted(detail)?);
    let text = text.trim_end_matches('.');
    Some(match text.contains(detail) {
        true => format!("{text} ({kind})."),
        false => format!("{text} ({kind}: {detail})."),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn findings_become_sentences() {
        let messages = [
            "{errorType:'NO_DEFAULT', description:'The field 'b' is new', additionalInfo:'b'}",
            "{errorType:'TYPE', description:'It differs.', additionalInfo:'int, long'}",
            r#"{errorType:"CLOSED", description:"No more'}"#,
            "{oldSchemaVersion: 2}",
            "{oldSchema: '\"int\"'}",
            "{errorType:}",
        ];
        let expected = [
            "The field 'b' is new (NO_DEFAULT).",
            "It differs (TYPE: int, long).",
            "No more (CLOSED).",
            "The comparison was with version 2.",
            "{errorType:}",
        ];
        assert_eq!(reasons(&messages.map(String::from)), expected);
    }
}
