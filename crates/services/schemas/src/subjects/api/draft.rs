//! The schema in the body of a request, and the search for it among the versions of a subject.

use serde_json::json;

use super::{
    Answer, Call, Result, Right, errors,
    request::{Body, subject_named},
};
use crate::{
    Format, Schema, limits,
    subjects::{
        config::{Config, Mode},
        name::{self, Name},
        state::{Version, unresolved},
        stored::{Extras, Reference, Stored},
    },
};

/// A parsed schema that may not be registered yet.
pub(super) struct Draft {
    pub(super) schema: Schema,
    /// The printed or normalized text.
    pub(super) text: String,
    pub(super) references: Vec<Reference>,
    /// The metadata and rules that the request has given.
    pub(super) extras: Extras,
}

impl<'a> Call<'a> {
    /// Parses and prints the schema of `body` for `subject`.
    pub(super) fn draft(&self, subject: &str, body: &Body, config: &Config) -> Result<Draft> {
        let name = body
            .schema_type
            .as_deref()
            .filter(|it| !it.is_empty())
            .unwrap_or("AVRO");
        let format = Format::from_name(name)
            .ok_or_else(|| Answer::error(42201, &format!("Invalid schema type {name}")))?;
        if body.schema.trim().is_empty() {
            return Err(Answer::error(42201, "Empty schema"));
        }
        check_size(&body.schema)?;
        let is_import = self.subjects.mode_in_effect(subject) == Mode::Import;
        let context = name::context_of(subject);
        let references = body
            .references
            .iter()
            .map(|it| self.resolve(context, it, format, is_import));
        let references = references
            .take(limits::IMPORTS + 1)
            .collect::<Result<_>>()?;
        let given = Stored::new(format, body.schema.clone(), references, Extras::default());
        let invalid = |error| errors::invalid_schema(format, &error);
        let schema = self.subjects.parse(context, &given).map_err(invalid)?;
        let (mut text, mut references) = (schema.text().to_owned(), given.references);
        if !is_import && (self.request.flag("normalize") || config.flag("normalize") == Some(true))
        {
            text = schema.normalized().map_err(invalid)?;
            references.sort();
            references.dedup();
        }
        // The printed text is parsed again whenever the version is used.
        check_size(&text)?;
        let extras = Extras {
            metadata: body.metadata.clone(),
            rules: body.rule_set.clone(),
        };
        Ok(Draft {
            schema,
            text,
            references,
            extras,
        })
    }

    /// Checks that a reference has a target which the caller may read, and replaces the version -1 by the latest number.
    fn resolve(
        &self,
        context: &str,
        reference: &Reference,
        format: Format,
        is_import: bool,
    ) -> Result<Reference> {
        let invalid = || errors::invalid_schema(format, &unresolved(reference));
        let subject = subject_named(context, &reference.subject).map_err(|_| invalid())?;
        let number = Some(reference.version).filter(|it| *it != -1);
        let target = self.select(&subject, number, |it| {
            !it.is_deleted || number.is_some() && (is_import || !self.request.is_change())
        });
        if !target.is_some_and(|it| number.is_some() && self.may_read(it)) {
            self.require(Right::Read, &subject)?;
        }
        Ok(Reference {
            version: target.ok_or_else(invalid)?.number,
            ..reference.clone()
        })
    }

    /// The newest of `versions` that is `draft` with `extras`.
    pub(super) fn find_draft(
        &self,
        versions: &[&'a Version],
        draft: &Draft,
        extras: &Extras,
    ) -> Result<Option<&'a Version>> {
        let candidates = versions.iter().rev().copied();
        let candidates: Vec<_> = candidates
            .filter(|it| it.stored.format == draft.schema.format() && extras.selects(&it.stored))
            .collect();
        let is_exact = |it: &&Version| {
            *it.stored.text == draft.text && it.stored.references == draft.references
        };
        if let Some(version) = candidates.iter().copied().find(is_exact) {
            return Ok(Some(version));
        }
        for version in candidates {
            if self.caller.is_out_of_time() {
                return Err(errors::out_of_time());
            }
            if self.prints_as(version, draft) {
                return Ok(Some(version));
            }
        }
        Ok(None)
    }

    /// Whether `version` is `draft` in the printing of another registry, or with its references inlined.
    fn prints_as(&self, version: &Version, draft: &Draft) -> bool {
        let is_inlined = draft.references.is_empty() && !version.stored.references.is_empty();
        if !is_inlined && version.stored.references != draft.references {
            return false;
        }
        // A version that cannot be parsed is not the draft, which can.
        self.subjects
            .parse(version.context(), &version.stored)
            .is_ok_and(|schema| match is_inlined {
                true => schema
                    .formatted("resolved")
                    .is_ok_and(|it| it.is_some_and(|it| it == draft.text)),
                false => schema.text() == draft.text,
            })
    }

    pub(super) fn look_up(&self, subject: &Name, body: &Body) -> Result {
        let namesakes = self.namesakes(subject);
        let is_readable = self.has(Right::Read, subject);
        if namesakes.is_empty() {
            self.require(Right::Read, subject)?;
        }
        for candidate in [subject]
            .into_iter()
            .filter(|_| is_readable)
            .chain(&namesakes)
        {
            let mut versions: Vec<_> = self
                .subjects
                .versions_of(candidate)
                .filter(|it| self.admits(it))
                .collect();
            versions.retain(|it| body.version <= 0 || it.number == body.version);
            versions.sort_by_key(|it| !it.is_deleted);
            if versions.is_empty() {
                continue;
            }
            let draft =
                match self.draft(candidate, body, &self.subjects.config_in_effect(candidate)) {
                    Ok(draft) => draft,
                    // The references may exist only in the subject's own context.
                    Err(_) if candidate != subject => continue,
                    Err(error) => return Err(error),
                };
            if let Some(version) = self.find_draft(&versions, &draft, &draft.extras)? {
                let names = json!({"subject": *version.subject, "version": version.number, "id": version.id});
                return Ok(
                    Answer::from(self.describe(names, version)?).stable_if(candidate == subject)
                );
            }
        }
        self.require(Right::Read, subject)?;
        Err(self.no_match(subject))
    }
}

fn check_size(text: &str) -> Result<()> {
    match text.len() {
        ..=limits::SCHEMA_BYTES => Ok(()),
        size => Err(Answer::error(
            42209,
            &format!(
                "The schema has {size} bytes, and the limit is {}",
                limits::SCHEMA_BYTES
            ),
        )),
    }
}
