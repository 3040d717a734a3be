//! `ottla schemas register` and `check`: the commands that take the text of a schema.

use std::collections::BTreeMap;

use ottla_operations::schemas::{
    Compatibility, Definition, Format, RegistryClient, RegistryError, Version, optional, qualified,
};
use ottla_types::{
    properties::is_invisible,
    text::{Escaped, Quoted, is_unprintable},
};
use serde_json::json;

use super::{DONE, FORBIDDEN, REFUSED, Session, options::Draft};
use crate::{args::suggest::closest, java::exception::Exception, shared::schema_type};

/// The HTTP status for an incompatible schema.
const CONFLICT: u16 = 409;

pub(super) async fn register(
    draft: &Draft,
    text: &str,
    session: &Session<'_>,
) -> Result<i32, Exception> {
    let (client, subject) = (&session.client, &*draft.subject);
    let definition = definition(draft, text, session).await?;
    let before = match optional(client.versions(subject, false).await) {
        // The registration names the right that it lacks.
        Err(error) if error.status() == Some(FORBIDDEN) => Vec::new(),
        versions => versions?.unwrap_or_default(),
    };
    if before.is_empty() {
        check_new_name(subject)?;
    }
    let id = match client.register(subject, &definition, draft.normalize).await {
        Err(error) if error.status() == Some(CONFLICT) => {
            // The message of the error has the same findings, in one long line with the old schema.
            let result = client.compatibility(subject, None, &definition, draft.normalize);
            return match result.await {
                Ok(result) if !result.is_compatible => Ok(print_result(subject, &result, session)),
                _ => Err(error.into()),
            };
        }
        id => id?,
    };
    let places = client.versions_of(id, Some(subject)).await?.into_iter();
    let places = places.filter(|it| it.subject == qualified(subject, ""));
    // The subject is missing if it is an alias.
    let version = places.map(|it| it.version).max();
    let line = match version {
        Some(version) if before.contains(&version) => {
            format!("The schema is already version {version} of {subject}, with id {id}.")
        }
        Some(version) => format!("Registered version {version} of {subject}, with id {id}."),
        None => format!("The schema is registered with id {id}."),
    };
    let document = json!({"subject": subject, "version": version, "id": id, "schemaType": definition.schema_type});
    session.print(&format!("{}\n", Escaped(line)), &document);
    Ok(DONE)
}

pub(super) async fn check(
    draft: &Draft,
    text: &str,
    version: Option<Version>,
    allows_new: bool,
    session: &Session<'_>,
) -> Result<i32, Exception> {
    let (client, subject) = (&session.client, &*draft.subject);
    let definition = definition(draft, text, session).await?;
    if optional(client.versions(subject, false).await)?.is_none() {
        check_new_name(subject)?;
        if !allows_new {
            return Err(unknown(client, subject).await);
        }
    }
    let result = client.compatibility(subject, version, &definition, draft.normalize);
    let result = result.await?;
    match client.mode(Some(subject)).await {
        Ok(mode) if mode != "READWRITE" => session.err.line(format_args!(
            "warning: The subject is in the mode {}, so a new version would be refused.",
            Escaped(mode)
        )),
        // Other registries may lack the route, or need another right for it.
        Err(error) if !matches!(error.status(), Some(403..=405)) => return Err(error.into()),
        _ => {}
    }
    Ok(print_result(subject, &result, session))
}

/// Refuses a name for a new subject that looks like another name.
fn check_new_name(subject: &str) -> Result<(), Exception> {
    let trimmed = subject
        .trim_matches(|it: char| it.is_whitespace() || is_invisible(it) || is_unprintable(it));
    if trimmed != subject {
        return Err(Exception::illegal_argument(format!(
            "The subject {} begins or ends with a blank or an invisible character. Did you mean {}?",
            Quoted(subject),
            Quoted(trimmed)
        )));
    }
    Ok(())
}

/// The error for a check against a subject that does not exist.
pub(super) async fn unknown(client: &RegistryClient, subject: &str) -> Exception {
    // The suggestion is only a help, so a failure to list the subjects is not reported.
    let subjects = client.subjects(false).await.unwrap_or_default();
    let meant = closest(subject, subjects.iter().map(String::as_str));
    let suggestion = meant.map(|it| format!(" Did you mean {}?", Escaped(it)));
    Exception::kafka(format!(
        "The subject {} does not exist.{} If the subject is new, add --new-subject.",
        Quoted(subject),
        suggestion.unwrap_or_default()
    ))
}

/// The schema, with a version number in each reference.
async fn definition(
    draft: &Draft,
    text: &str,
    session: &Session<'_>,
) -> Result<Definition, Exception> {
    // A registry takes an empty schema as a request to repeat the latest one.
    if text.trim().is_empty() {
        return Err(Exception::illegal_argument("The schema is empty."));
    }
    let mut references = draft.references.clone();
    let mut targets = BTreeMap::new();
    for reference in &draft.references {
        if targets
            .insert(&reference.name, reference)
            .is_some_and(|earlier| earlier != reference)
        {
            let name = Quoted(&reference.name);
            let text = format!("--reference gives {name} two targets. Remove one.");
            return Err(Exception::illegal_argument(text));
        }
    }
    for reference in references.iter_mut().filter(|it| it.version < 0) {
        reference.version = latest(
            &session.client,
            &qualified(&reference.subject, &draft.subject),
        )
        .await?;
    }
    let format = draft
        .format
        .or_else(|| schema_type::recognize(&draft.file, text));
    let format = format.unwrap_or_else(|| {
        session
            .err
            .line("warning: The schema is read as Avro. If it is a JSON schema, add --type json.");
        Format::Avro
    });
    Ok(Definition::new(format, text, references))
}

async fn latest(client: &RegistryClient, subject: &str) -> Result<i32, RegistryError> {
    Ok(client.version(subject, Version::Latest).await?.version)
}

/// Prints the result of a check, and returns the exit code.
fn print_result(subject: &str, result: &Compatibility, session: &Session<'_>) -> i32 {
    let name = Escaped(subject);
    let mut text = match result.is_compatible {
        true => format!("The schema is compatible with {name}.\n"),
        false => format!("The schema is not compatible with {name}:\n"),
    };
    for finding in result.messages.iter().filter_map(|it| finding(it)) {
        text += &format!("  {}\n", Escaped(finding));
    }
    let document = json!({"subject": subject, "compatible": result.is_compatible, "messages": result.messages});
    session.print(&text, &document);
    if result.is_compatible { DONE } else { REFUSED }
}

/// A registry's message as a sentence. `None` for the text of the old schema.
fn finding(message: &str) -> Option<String> {
    let Some(inner) = message
        .strip_prefix('{')
        .and_then(|it| it.strip_suffix('}'))
    else {
        return Some(message.to_owned());
    };
    let unquoted = |text: &str| {
        let text = text.trim();
        let text = text.strip_prefix(['\'', '"']).unwrap_or(text);
        text.strip_suffix(['\'', '"']).unwrap_or(text).to_owned()
    };
    if inner.starts_with("oldSchema:") {
        None
    } else if let Some(version) = inner.strip_prefix("oldSchemaVersion:") {
        Some(format!("Compared with version {}.", version.trim()))
    } else if let Some(rest) = inner.strip_prefix("errorType:")
        && let Some((kind, rest)) = rest.split_once(", description:")
    {
        let (description, more) = rest.split_once(", additionalInfo:").unwrap_or((rest, ""));
        let [kind, description, more] = [kind, description, more].map(unquoted);
        Some(
            match description.contains(&format!("'{more}'")) || more.is_empty() {
                true => format!("{kind}: {description}"),
                false => format!("{kind}: {description} ({more})"),
            },
        )
    } else if let Some((_, level)) = inner.rsplit_once("compatibility:") {
        Some(format!("The compatibility level is {}.", unquoted(level)))
    } else {
        Some(message.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn findings_become_sentences() {
        for (message, expected) in [
            (
                "{errorType:'A', description:'At '/'', additionalInfo:'int'}",
                Some("A: At '/' (int)"),
            ),
            (r#"{errorType:"B", description:"Gone'}"#, Some("B: Gone")),
            ("{oldSchemaVersion: 1}", Some("Compared with version 1.")),
            ("{oldSchema: '{}'}", None),
            (
                "{validateFields: 'false', compatibility: 'FULL'}",
                Some("The compatibility level is FULL."),
            ),
            ("{other}", Some("{other}")),
        ] {
            assert_eq!(finding(message).as_deref(), expected);
        }
    }
}
