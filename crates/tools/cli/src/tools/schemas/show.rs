//! `ottla schemas show`: the text of a schema. A pipe gets it exactly as the registry has it.

use ottla_operations::schemas::{Definition, Format, SchemaId};
use ottla_types::text::Escaped;
use serde_json::json;

use super::{Session, options::Show};
use crate::{io::printable, java::exception::Exception};

/// The deepest indentation, which keeps the output in proportion to the schema.
const MAX_LEVELS: usize = 40;

pub(super) async fn run(show: &Show, session: &Session<'_>) -> Result<(), Exception> {
    let (client, subject) = (&session.client, show.subject.as_deref());
    let (title, document, definition) = if let Some(id) = show.id {
        let definition = client.definition(id, subject).await?;
        let mut document = json!(definition);
        match id {
            SchemaId::Number(id) => document["id"] = id.into(),
            guid => document["guid"] = guid.to_string().into(),
        }
        (format!("Schema {id}"), document, definition)
    } else {
        let it = (client.version(subject.unwrap_or_default(), show.version)).await?;
        let state = if it.deleted { " (deleted)" } else { "" };
        let title = format!(
            "Version {} of {}{state}, id {}",
            it.version, it.subject, it.id
        );
        (title, json!(it), it.definition)
    };
    let mut text = match session.out.is_terminal() {
        true => for_terminal(&title, &definition),
        false => definition.schema,
    };
    if !text.ends_with('\n') {
        text.push('\n');
    }
    session.print(&text, &document);
    Ok(())
}

fn for_terminal(title: &str, definition: &Definition) -> String {
    let mut lines = vec![format!("{title}, {}", definition.schema_type)];
    lines.extend(definition.references.iter().map(|it| {
        let (name, version, subject) = (&it.name, it.version, &it.subject);
        format!("{name} refers to version {version} of {subject}")
    }));
    let head = String::from_iter(lines.iter().map(|it| format!("{}\n", Escaped(it))));
    let schema = match definition.format() {
        Ok(Format::Avro | Format::Json) => &indented(&definition.schema),
        _ => &definition.schema,
    };
    format!("{head}\n{}", printable(schema))
}

/// JSON with a line for each member and element. Only white space changes, so numbers keep their digits.
fn indented(json: &str) -> String {
    let (mut text, mut level) = (String::new(), 0_usize);
    let (mut is_quoted, mut is_escaped, mut previous) = (false, false, ' ');
    for character in json.chars() {
        if is_quoted {
            is_quoted = is_escaped || character != '"';
            is_escaped = !is_escaped && character == '\\';
            text.push(character);
            continue;
        }
        if character.is_ascii_whitespace() {
            continue;
        }
        let (opens, closes) = (
            matches!(previous, '{' | '['),
            matches!(character, '}' | ']'),
        );
        level = (level + usize::from(opens)).saturating_sub(usize::from(closes));
        if opens != closes || previous == ',' {
            text.push('\n');
            text.push_str(&"  ".repeat(level.min(MAX_LEVELS)));
        } else if previous == ':' {
            text.push(' ');
        }
        text.push(character);
        (is_quoted, previous) = (character == '"', character);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn indenting_changes_only_white_space() {
        let json = r#"{"a":[1.50, {}],"b\\":"{ \",:"}"#;
        let expected = "{\n  \"a\": [\n    1.50,\n    {}\n  ],\n  \"b\\\\\": \"{ \\\",:\"\n}";
        assert_eq!(indented(json), expected);
    }
}
