//! A draft of a schema: its form, its check, and its registration.

use std::collections::BTreeSet;

use askama::Template;
use axum::{
    http::StatusCode,
    response::{IntoResponse, Response},
};
use ottla_operations::schemas::{
    Definition, Entry, Format, Reference, Version, context_prefix, qualified,
};
use ottla_types::text::Quoted;

use super::{diff::Diff, format_label, subject, text};
use crate::{
    change::{Change, Done},
    command::CommandLine,
    error::{Error, Result},
    form::{Fields, check_name},
    registry::{Registry, Right, optional},
    ui::{Frame, Section, render},
    urls,
    visit::Visit,
};

const FORMATS: [&str; 3] = ["AVRO", "PROTOBUF", "JSON"];

/// The fields of the form.
#[derive(Default)]
struct Draft {
    subject: String,
    format: String,
    schema: String,
    references: String,
    normalizes: bool,
}

/// The registry's opinion of a draft.
struct Verdict {
    /// The version that has this schema already.
    existing: Option<Entry>,
    /// The latest version, and the draft's differences from it. `None` for a new subject.
    latest: Option<(i32, Diff)>,
    /// `None` if the visitor may not read the level.
    level: Option<String>,
    is_compatible: bool,
    reasons: Vec<String>,
}

#[derive(Template)]
#[template(path = "schemas/draft.html")]
struct Page {
    frame: Frame,
    draft: Draft,
    outcome: Option<Result<Verdict>>,
}

/// With `subject` in the URL, the form starts with the latest version of that subject.
pub(super) async fn form(visit: Visit) -> Result<Response> {
    let registry = visit.registry()?;
    if let Some(refusal) = &visit.refusal {
        return show(&visit, Draft::posted(&refusal.fields), None);
    }
    let mut draft = Draft::default();
    if let Some(subject) = Some(visit.query.text("subject")).filter(|it| !it.is_empty()) {
        registry.rights.check(Right::Read, subject).await?;
        if let Some(entry) = optional(registry.client.version(subject, Version::Latest).await)? {
            draft = Draft::copy(&entry.definition);
        }
        subject.clone_into(&mut draft.subject);
    }
    show(&visit, draft, None)
}

pub(super) async fn check(visit: Visit, form: Fields) -> Result<Response> {
    let (registry, draft) = (visit.registry()?, Draft::posted(&form));
    let verdict = draft.judge(&registry).await;
    show(&visit, draft, Some(verdict))
}

pub(super) async fn register(visit: Visit, form: Fields) -> Result<Response> {
    let (registry, draft) = (visit.registry()?, Draft::posted(&form));
    let verdict = match draft.judge(&registry).await {
        Ok(verdict) if verdict.is_compatible && verdict.existing.is_none() => verdict,
        obstacle => return show(&visit, draft, Some(obstacle)),
    };
    let (subject, definition) = (&draft.subject, draft.definition()?);
    let mut change = draft.change(&visit, &definition, &verdict);
    if let Err(error) = registry.rights.check(Right::Write, subject).await {
        change = change.refused(error);
    }
    let action = async {
        let client = &registry.client;
        let id = (client.register(subject, &definition, draft.normalizes)).await?;
        let message = format!("Registered schema {id} under {subject}.");
        Ok(Done::new(message, urls::subject(subject)))
    };
    change.run(&visit, &form, action).await
}

fn show(visit: &Visit, draft: Draft, outcome: Option<Result<Verdict>>) -> Result<Response> {
    let status = match &outcome {
        Some(Err(error)) => error.status,
        _ => StatusCode::OK,
    };
    let mut frame = visit.frame(Section::Schemas, "Draft");
    let outcome = outcome.filter(|it| !frame.form.refuse(&Fields::default(), it));
    let page = render(&Page {
        frame,
        draft,
        outcome,
    })?;
    Ok((status, page).into_response())
}

impl Draft {
    fn posted(form: &Fields) -> Self {
        Self {
            subject: form.text("subject").to_owned(),
            format: form.text("format").to_owned(),
            // Browsers send each line break as CR LF.
            schema: form.text("schema").replace("\r\n", "\n"),
            references: form.text("references").to_owned(),
            normalizes: form.has("normalize"),
        }
    }

    fn copy(definition: &Definition) -> Self {
        let references = definition.references.iter().map(reference_line);
        Self {
            format: definition.schema_type.clone(),
            schema: text::readable(definition),
            references: Vec::from_iter(references).join("\n"),
            ..Self::default()
        }
    }

    fn definition(&self) -> Result<Definition> {
        // A registry takes an empty text as that of the previous version.
        if self.subject.is_empty() || self.schema.trim().is_empty() {
            return Err(Error::invalid("Enter a subject and a schema."));
        }
        check_name("subject", &self.subject).map_err(|it| it.at("subject"))?;
        let format = Format::from_name(&self.format);
        let format = format.ok_or_else(|| Error::invalid("Choose a format."))?;
        let references = self.references().map_err(|it| it.at("references"))?;
        Ok(Definition::new(format, &self.schema, references))
    }

    fn references(&self) -> Result<Vec<Reference>> {
        let lines = self.references.lines().map(str::trim);
        let references = lines.filter(|it| !it.is_empty()).map(parse_reference);
        let references: Vec<_> = references.collect::<Result<_>>()?;
        let mut names = BTreeSet::new();
        for reference in &references {
            check_name("name of a reference", &reference.name)?;
            check_name("subject of a reference", &reference.subject)?;
            if !names.insert(&reference.name) {
                let name = Quoted(&reference.name);
                return Err(Error::invalid(format!(
                    "The reference {name} has two lines. Remove one."
                )));
            }
        }
        Ok(references)
    }

    async fn judge(&self, registry: &Registry) -> Result<Verdict> {
        let (client, subject, definition) = (&registry.client, &self.subject, self.definition()?);
        registry.rights.check(Right::Read, subject).await?;
        for reference in &definition.references {
            registry
                .rights
                .check(Right::Read, &qualified(&reference.subject, subject))
                .await?;
        }
        let (existing, latest, compatibility, level, mode) = tokio::join!(
            client.look_up(subject, &definition, self.normalizes),
            client.version(subject, Version::Latest),
            client.compatibility(subject, None, &definition, self.normalizes),
            subject::level(client, subject),
            client.mode(Some(subject)),
        );
        // The look-up refuses an invalid schema, which the comparison would only call incompatible.
        let (existing, compatibility) = (optional(existing)?, compatibility?);
        // A registry answers with a subject of another context if this one has none of that name.
        let context = context_prefix(subject).trim_start_matches(":.:");
        let is_own = |it: &Entry| context_prefix(&it.subject) == context;
        let mode = match mode {
            Err(error) if matches!(error.status(), Some(403..=405)) => None,
            mode => Some(mode?).filter(|it| it != "READWRITE"),
        };
        let mut reasons = text::reasons(&compatibility.messages);
        reasons.extend(
            mode.iter()
                .map(|it| format!("The subject is in the mode {it}.")),
        );
        let latest = match optional(latest)?.filter(is_own) {
            Some(mut it) => {
                // A draft inherits these parts.
                (it.definition.metadata, it.definition.rule_set) = (None, None);
                Some((
                    it.version,
                    Diff::between(&it.definition, &definition).await?,
                ))
            }
            None => None,
        };
        Ok(Verdict {
            existing: existing.filter(is_own),
            latest,
            level: match level {
                Err(error) if error.is_forbidden() => None,
                level => Some(level?.0),
            },
            is_compatible: compatibility.is_compatible && mode.is_none(),
            reasons,
        })
    }

    fn change(&self, visit: &Visit, definition: &Definition, verdict: &Verdict) -> Change {
        let (back, changes) = match &verdict.latest {
            Some((version, diff)) => (
                urls::subject(&self.subject),
                format!("{}, compared with version {version}", diff.summary()),
            ),
            None => ("/schemas".to_owned(), "A new subject".to_owned()),
        };
        let references = (definition.references.iter())
            .map(|it| vec![it.name.clone(), it.subject.clone(), it.version.to_string()]);
        let mut change = Change::new(Section::Schemas, "Register schema", back)
            .fact("Subject", &self.subject)
            .fact("Format", format_label(&self.format))
            .fact("Changes", changes)
            .table(&["Reference", "Subject", "Version"], references)
            .command(self.command(visit, definition));
        if let Some(level) = &verdict.level {
            change = change.fact("Compatibility level", level);
        }
        if verdict.latest.is_some() && verdict.level.as_deref() == Some("NONE") {
            change = change.warning(
                "The level NONE accepts any schema. Consumers may be unable to read earlier or later records.",
            );
        }
        change
    }

    fn command(&self, visit: &Visit, definition: &Definition) -> CommandLine {
        let mut command = CommandLine::verbatim("ottla schemas register")
            .option("--type", self.format.to_lowercase());
        if visit.settings.needs_command_config {
            command = command.option("--command-config", "client.properties");
        }
        for reference in &definition.references {
            command = command.option("--reference", reference_line(reference));
        }
        if self.normalizes {
            command = command.arg("--normalize");
        }
        if self.subject.starts_with('-') {
            command = command.arg("--");
        }
        (command.arg(&self.subject).arg("-")).stdin(&definition.schema)
    }
}

fn reference_line(reference: &Reference) -> String {
    let (name, subject) = (&reference.name, &reference.subject);
    format!("{name}={subject}@{}", reference.version)
}

fn parse_reference(line: &str) -> Result<Reference> {
    let parts = || {
        let (name, rest) = line.split_once('=')?;
        let (subject, version) = rest.rsplit_once('@')?;
        let version = match Version::parse(version.trim())? {
            Version::Number(number) => number,
            _ => -1,
        };
        Some(Reference::new(name.trim(), subject.trim(), version))
    };
    parts().ok_or_else(|| {
        Error::invalid(format!(
            "The reference \"{line}\" must have the form NAME=SUBJECT@VERSION."
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn references_return_unchanged_from_the_form() {
        let references = vec![
            Reference::new("shop.Address", ":.staging:address", 3),
            Reference::new("https://example.com/a.json", "a=b", -1),
        ];
        let definition = Definition::new(Format::Protobuf, "message A {}\n", references);
        let mut draft = Draft::copy(&definition);
        draft.subject = "orders-value".into();
        assert_eq!(draft.definition().unwrap(), definition);
        for line in ["a", "a=b", "a=b@0", "a@1"] {
            assert!(parse_reference(line).is_err(), "{line}");
        }
    }

    #[test]
    fn a_name_with_a_hidden_end_and_a_repeated_reference_are_refused() {
        for (fields, expected) in [
            ("subject=a+", "The subject ends with a space. Write \"a\"."),
            (
                "subject=%C2%A0a",
                "The subject begins with the invisible character U+00A0. Write \"a\".",
            ),
            (
                "subject=a&references=b=c@1%0Ab=c@2",
                "The reference \"b\" has two lines. Remove one.",
            ),
        ] {
            let form = Fields::decode(format!("{fields}&format=AVRO&schema=x").as_bytes());
            assert_eq!(
                Draft::posted(&form).definition().unwrap_err().message,
                expected
            );
        }
    }
}
