//! The registration of a version.

use std::{borrow::Cow, sync::Arc};

use serde_json::json;

use super::{
    Answer, Call, Result, Right,
    compatibility::{require_supported, validate},
    draft::Draft,
    errors,
    request::Body,
};
use crate::subjects::{
    config::{Config, Mode},
    name::{self, DEFAULT_CONTEXT, Name},
    record::Record,
    state::Version,
    stored::{Extras, Stored, VERSION_PROPERTY},
};

impl Call<'_> {
    pub(super) fn register(&self, subject: &Name, body: &Body) -> Result {
        self.require(Right::Write, subject)?;
        let config = self.subjects.config_in_effect(subject);
        let live: Vec<_> = self
            .subjects
            .versions_of(subject)
            .filter(|it| !it.is_deleted)
            .collect();
        let draft = self.draft(subject, &with_text(body, live.last().copied()), &config)?;
        let wanted = wanted(&live, body);
        let is_import = self.subjects.mode_in_effect(subject) == Mode::Import;
        let extras = if is_import {
            draft.extras.clone()
        } else {
            self.inherit(subject, &draft.extras, &config)?
        };
        let mut known = self.find_draft(&wanted, &draft, &draft.extras)?;
        if known.is_none() && extras != draft.extras {
            known = self.find_draft(&wanted, &draft, &extras)?;
        }
        // A version property gets the next number, so with any other value the request may be a repeat.
        let mut unnumbered = extras.clone();
        if known.is_none()
            && !is_import
            && let Some(metadata) = &mut unnumbered.metadata
            && let Some(number) = metadata.properties.remove(VERSION_PROPERTY)
            && number != self.next_number(subject)?.to_string()
        {
            known = self.find_draft(&wanted, &draft, &unnumbered)?;
        }
        if let Some(version) = known {
            return Ok(self.registered(version, Vec::new())?.stable_if(true));
        }
        self.require_writable(subject)?;
        let version = match (is_import, body.id) {
            (true, Some(id)) => self.imported(subject, body, draft, id)?,
            (false, None) => self.next_version(subject, body, (draft, extras), &live, &config)?,
            (true, None) => return Err(errors::wrong_mode(subject, "is not in read-write mode")),
            (false, Some(_)) => return Err(errors::wrong_mode(subject, "is not in import mode")),
        };
        let mut namesakes = self.subjects.uses_of_guid(version.stored.guid);
        if namesakes.any(|it| !is_same(&it.stored, &version.stored)) {
            return Err(errors::not_permitted(
                "Another schema has the same GUID. Change this one's text or metadata.",
            ));
        }
        self.registered(&version, self.records_of(&version))
    }

    fn registered(&self, version: &Version, records: Vec<Record>) -> Result {
        let body = self.describe(
            json!({"id": version.id, "version": version.number}),
            version,
        )?;
        Ok(Answer::after(records, body))
    }

    /// The metadata and rules of a new version: its own or else those of the latest version, between the config's two.
    pub(super) fn inherit(&self, subject: &Name, own: &Extras, config: &Config) -> Result<Extras> {
        let mut extras = own.clone();
        if let Some(previous) = self.select(subject, None, |it| !it.is_deleted) {
            let mut previous = previous.stored.extras.clone();
            if let Some(metadata) = &mut previous.metadata {
                metadata.properties.remove(VERSION_PROPERTY);
            }
            extras.metadata = extras.metadata.or(previous.metadata);
            extras.rules = extras.rules.or(previous.rules);
        }
        let of_config = |kind| {
            config.extras(kind).map_err(|error| {
                Answer::error(50001, &format!("The stored config is invalid: {error}"))
            })
        };
        Ok(of_config("default")?
            .merge(extras)
            .merge(of_config("override")?))
    }

    fn next_number(&self, subject: &Name) -> Result<i32> {
        self.subjects
            .highest_number(subject)
            .checked_add(1)
            .ok_or_else(|| errors::not_permitted("The subject has used the highest version number"))
    }

    fn next_version(
        &self,
        subject: &Name,
        body: &Body,
        (draft, mut extras): (Draft, Extras),
        live: &[&Version],
        config: &Config,
    ) -> Result<Version> {
        require_supported(config)?;
        validate(&draft, config)?;
        let number = self.next_number(subject)?;
        if !matches!(body.version, 0 | -1) && body.version != number {
            return Err(Answer::error(
                42201,
                "Version is not one more than previous version",
            ));
        }
        if self.request.flag("force") {
            self.require(Right::AlterConfigs, subject)?;
        } else if let findings @ [_, ..] = &self.findings(&draft, &extras, live, config)?[..] {
            let message = format!(
                "Schema being registered is incompatible with an earlier schema for subject \"{subject}\", details: [{}]",
                findings.join(", ")
            );
            return Err(Answer::error(40901, &message));
        }
        let is_numbered = extras
            .metadata
            .as_ref()
            .is_some_and(|it| it.properties.contains_key(VERSION_PROPERTY))
            || body.metadata.is_none()
                && live
                    .last()
                    .is_some_and(|it| it.stored.property(VERSION_PROPERTY).is_some());
        if body.version != 0 || is_numbered {
            extras
                .metadata
                .get_or_insert_default()
                .properties
                .insert(VERSION_PROPERTY.to_owned(), number.to_string());
        }
        let stored = Stored::new(draft.schema.format(), draft.text, draft.references, extras);
        let context = name::context_of(subject);
        let equal = self
            .subjects
            .uses_of_guid(stored.guid)
            .filter(|it| it.context() == context && is_same(&it.stored, &stored));
        // An import can give one schema several ids. The subject's own one is preferred.
        let id = equal
            .max_by_key(|it| (it.subject == *subject, it.id))
            .map(|it| it.id);
        let id = id.or_else(|| self.subjects.highest_id(context).checked_add(1));
        let id = id.ok_or_else(|| errors::not_permitted("The context has used the highest id"))?;
        Ok(new_version(subject, number, id, stored))
    }

    fn imported(&self, subject: &Name, body: &Body, draft: Draft, id: i32) -> Result<Version> {
        self.require_administrator()?;
        let stored = Stored::new(
            draft.schema.format(),
            draft.text,
            draft.references,
            draft.extras,
        );
        let context = name::context_of(subject);
        if self
            .subjects
            .uses(context, id)
            .next()
            .is_some_and(|it| !is_same(&it.stored, &stored))
        {
            let context = errors::shown_context(context);
            return Err(errors::not_permitted(&format!(
                "Overwrite new schema with id {id} in context {context} is not permitted."
            )));
        }
        let number = if body.version > 0 {
            body.version
        } else {
            self.next_number(subject)?
        };
        if let Some(old) = self.subjects.version(&(Name::clone(subject), number))
            && !is_same(&old.stored, &stored)
            && self.subjects.referrers(old).next().is_some()
        {
            return Err(errors::referenced(old));
        }
        Ok(new_version(subject, number, id, stored))
    }

    fn records_of(&self, version: &Version) -> Vec<Record> {
        let mut records = Vec::new();
        let context = version.context();
        if context != DEFAULT_CONTEXT && self.subjects.contexts.get(context).is_none() {
            records.push(Record::context(context, true));
        }
        if self.subjects.version(&version.place()).is_some() {
            records.push(self.subjects.highest_ids_record());
        }
        records.push(Record::version(
            &version.subject,
            version.number,
            Some((version.id, &version.stored, false)),
        ));
        // The new version takes the place of soft-deleted ones with the same schema.
        let replaced = self.subjects.versions_of(&version.subject).filter(|it| {
            it.is_deleted
                && it.id == version.id
                && it.number < version.number
                && self.subjects.referrers(it).next().is_none()
        });
        records.extend(replaced.map(|it| Record::version(&it.subject, it.number, None)));
        records
    }
}

/// The versions that the id and version of `body` permit as the result.
fn wanted<'a>(live: &[&'a Version], body: &Body) -> Vec<&'a Version> {
    let is_wanted = |it: &&Version| match body.version {
        0 => true,
        -1 => {
            it.stored.property(VERSION_PROPERTY).is_some()
                && live.last().is_some_and(|last| last.number == it.number)
        }
        number => it.number == number,
    };
    live.iter()
        .copied()
        .filter(is_wanted)
        .filter(|it| body.id.is_none_or(|id| id == it.id))
        .collect()
}

/// A body without a schema means that of the latest version, with other metadata or rules.
fn with_text<'a>(body: &'a Body, latest: Option<&Version>) -> Cow<'a, Body> {
    let mut body = Cow::Borrowed(body);
    if let Some(latest) = latest.filter(|_| body.schema.trim().is_empty()) {
        let body = body.to_mut();
        body.schema = latest.stored.text.to_string();
        body.schema_type = Some(latest.stored.format.name().to_owned());
        body.references.clone_from(&latest.stored.references);
    }
    body
}

/// The hash has no separators and omits the format, so equal hashes are not enough.
fn is_same(a: &Stored, b: &Stored) -> bool {
    a.guid == b.guid
        && a.format == b.format
        && a.text == b.text
        && a.references == b.references
        && a.extras.metadata == b.extras.metadata
        && a.extras.has_rules_of(&b.extras)
}

fn new_version(subject: &Name, number: i32, id: i32, stored: Stored) -> Version {
    Version {
        subject: Name::clone(subject),
        number,
        id,
        stored: Arc::new(stored),
        is_deleted: false,
        timestamp: 0,
    }
}
