//! The routes that read subjects, versions and ids.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::{Answer, Call, Result, Right, errors, request::Part};
use crate::{
    subjects::{
        name::{self, ANY_CONTEXT, DEFAULT_CONTEXT, Name},
        state::Version,
    },
    wire::Guid,
};

/// The number of schemas in one response of `/schemas`.
const MAX_SCHEMAS: usize = 1_000;

impl<'a> Call<'a> {
    /// Whether the query's `deleted` admits the version.
    pub(super) fn admits(&self, version: &Version) -> bool {
        !version.is_deleted || self.request.flag("deleted")
    }

    /// The version with this number, or the latest one, among those that `admit` accepts.
    pub(super) fn select(
        &self,
        subject: &Name,
        number: Option<i32>,
        admit: impl Fn(&Version) -> bool,
    ) -> Option<&'a Version> {
        match number {
            Some(number) => self
                .subjects
                .version(&(Name::clone(subject), number))
                .filter(|it| admit(it)),
            None => self
                .subjects
                .versions_of(subject)
                .filter(|it| admit(it))
                .last(),
        }
    }

    /// The subjects of the same name in other contexts, if the request names no context.
    pub(super) fn namesakes(&self, subject: &str) -> Vec<Name> {
        if self.request.context.is_some() || name::context_of(subject) != DEFAULT_CONTEXT {
            return Vec::new();
        }
        let names = self
            .subjects
            .contexts
            .iter()
            .map(|(context, ())| name::join(context, subject));
        names
            .filter(|it| {
                self.subjects.versions_of(it).next().is_some() && self.has(Right::Read, it)
            })
            .collect()
    }

    /// The versions under `subjectPrefix`, grouped by subject.
    fn listed(&self) -> Vec<Vec<&'a Version>> {
        let (given, context) = (
            self.request.text("subjectPrefix"),
            self.request.context.as_deref(),
        );
        let prefix = match (context, given) {
            (Some(context), given) => name::join(context, name::split(given.unwrap_or_default()).1),
            (None, given) => name::qualify(DEFAULT_CONTEXT, given.unwrap_or(":*:")),
        };
        let (context, start) = name::split(&prefix);
        let mut groups: Vec<Vec<&Version>> = Vec::new();
        for version in
            self.subjects
                .versions_from(if context == ANY_CONTEXT { "" } else { &prefix })
        {
            let (own, subject) = name::split(&version.subject);
            match groups.last_mut() {
                Some(group) if group[0].subject == version.subject => group.push(version),
                _ if (context == ANY_CONTEXT || own == context) && subject.starts_with(start) => {
                    groups.push(vec![version])
                }
                _ => {}
            }
        }
        groups
    }

    pub(super) fn list_subjects(&self) -> Result {
        let is_wanted = |versions: &[&Version]| match self.request.flag("deletedOnly") {
            true => versions.iter().all(|it| it.is_deleted),
            false => versions.iter().any(|it| self.admits(it)),
        };
        let names = self
            .listed()
            .into_iter()
            .filter(|it| is_wanted(it))
            .map(|it| &*it[0].subject);
        Ok(json!(
            self.request
                .page(names.filter(|it| self.has(Right::Describe, it)), usize::MAX)?
        )
        .into())
    }

    pub(super) fn list_schemas(&self) -> Result {
        let mut versions = Vec::new();
        for mut group in self.listed() {
            group.retain(|it| self.admits(it));
            let skipped = if self.request.flag("latestOnly") {
                group.len().saturating_sub(1)
            } else {
                0
            };
            versions.extend(group.into_iter().skip(skipped));
        }
        if let Some(kind) = self.request.text("ruleType").filter(|it| !it.is_empty()) {
            versions.retain(|it| {
                it.stored
                    .extras
                    .rules
                    .as_ref()
                    .is_some_and(|it| it.has_type(kind))
            });
        }
        let aliases = self.aliases();
        let readable = versions
            .into_iter()
            .filter(|it| self.has(Right::Read, &it.subject));
        let entries = self
            .request
            .page(readable, MAX_SCHEMAS)?
            .into_iter()
            .map(|version| {
                let mut entry = self.entry(version)?;
                if let Some(aliases) = aliases.get(&version.subject) {
                    entry["aliases"] = json!(aliases);
                }
                Ok(entry)
            });
        Ok(entries.collect::<Result<Value>>()?.into())
    }

    /// The aliases of each subject, if the query asks for them.
    fn aliases(&self) -> BTreeMap<Name, Vec<&'a str>> {
        let mut aliases = BTreeMap::<_, Vec<_>>::new();
        for (subject, config) in self
            .subjects
            .configs
            .iter()
            .take_while(|_| self.request.flag("aliases"))
        {
            if config.text("alias").is_some() && self.has(Right::Describe, subject) {
                aliases
                    .entry(self.unalias(subject))
                    .or_default()
                    .push(&**subject);
            }
        }
        aliases
    }

    pub(super) fn list_contexts(&self) -> Result {
        let prefix = self.request.text("contextPrefix").unwrap_or_default();
        let is_visible = |context: &&str| {
            self.caller.is_administrator()
                || self
                    .subjects
                    .versions_from(&name::join(context, ""))
                    .any(|it| self.has(Right::Describe, &it.subject))
        };
        let others = self
            .subjects
            .contexts
            .iter()
            .map(|it| &**it.0)
            .filter(|it| *it != DEFAULT_CONTEXT);
        let contexts = [DEFAULT_CONTEXT]
            .into_iter()
            .chain(others.filter(is_visible));
        Ok(json!(
            self.request
                .page(contexts.filter(|it| it.starts_with(prefix)), usize::MAX)?
        )
        .into())
    }

    pub(super) fn list_versions(&self, subject: &str) -> Result {
        self.require(Right::Describe, subject)?;
        let (only_deleted, as_negative) = (
            self.request.flag("deletedOnly"),
            self.request.flag("deletedAsNegative"),
        );
        let versions: Vec<_> = self
            .subjects
            .versions_of(subject)
            .filter(|it| only_deleted || self.admits(it))
            .collect();
        if versions.is_empty() {
            return Err(errors::no_subject(subject));
        }
        let wanted = versions.iter().filter(|it| it.is_deleted || !only_deleted);
        let numbers = wanted.map(|it| {
            if it.is_deleted && as_negative {
                it.number.saturating_neg()
            } else {
                it.number
            }
        });
        Ok(json!(self.request.page(numbers, usize::MAX)?).into())
    }

    fn entry(&self, version: &Version) -> Result<Value> {
        let names =
            json!({"subject": *version.subject, "version": version.number, "id": version.id});
        Ok(with_state(self.describe(names, version)?, version))
    }

    pub(super) fn get_version(&self, subject: &Name, number: Option<i32>, part: Part) -> Result {
        let select = |subject: &Name| {
            self.select(subject, number, |it| {
                part == Part::Referrers && number.is_some() || self.admits(it)
            })
        };
        let own = select(subject);
        let version = own.or_else(|| self.namesakes(subject).iter().find_map(select));
        // A reference has a number, so the right to read a referrer does not extend to `latest`.
        let is_reference = number.is_some() && part != Part::Referrers;
        if !version.is_some_and(|it| {
            self.has(Right::Read, &it.subject) || is_reference && self.may_read(it)
        }) {
            self.require(Right::Read, subject)?;
        }
        let version = version.ok_or_else(|| {
            match self.subjects.versions_of(subject).any(|it| self.admits(it)) {
                true => errors::no_version(number),
                false => errors::no_subject(subject),
            }
        })?;
        let answer = match part {
            Part::Text => Answer::text(self.text_of(version)?),
            Part::Referrers => {
                let referrers = self
                    .subjects
                    .referrers(version)
                    .filter(|it| self.admits(it) && self.has(Right::Describe, &it.subject));
                let ids: BTreeSet<_> = referrers.map(|it| it.id).collect();
                json!(self.request.page(ids, usize::MAX)?).into()
            }
            _ => self.entry(version)?.into(),
        };
        Ok(answer.stable_if(is_reference && own.is_some()))
    }

    pub(super) fn find_by_metadata(&self, subject: &Name) -> Result {
        self.require(Right::Read, subject)?;
        let properties = || self.request.texts("key").zip(self.request.texts("value"));
        let matches = |it: &Version| {
            properties().all(|(key, value)| it.stored.property(key).is_some_and(|it| it == value))
        };
        match self.select(subject, None, |it| self.admits(it) && matches(it)) {
            Some(version) => Ok(self.entry(version)?.into()),
            None => Err(self.no_match(subject)),
        }
    }

    /// The error for a schema that is not among the versions of `subject`.
    pub(super) fn no_match(&self, subject: &str) -> Answer {
        match self.subjects.versions_of(subject).any(|it| self.admits(it)) {
            true => Answer::error(40403, "Schema not found"),
            false => errors::no_subject(subject),
        }
    }

    /// The context of `id`, and the subject that the query's `subject` means in it.
    fn locate(&self, id: i32) -> Name {
        let context = self.request.context.as_deref().unwrap_or(DEFAULT_CONTEXT);
        let asked = name::qualify(context, self.request.text("subject").unwrap_or_default());
        let has_id = |it: &Name| self.subjects.versions_of(it).any(|it| it.id == id);
        match name::split(&asked) {
            (ANY_CONTEXT, subject) => {
                let mut contexts = [DEFAULT_CONTEXT]
                    .into_iter()
                    .chain(self.subjects.contexts.iter().map(|it| &**it.0));
                let context = contexts.find(|it| self.subjects.uses(it, id).next().is_some());
                name::join(context.unwrap_or(DEFAULT_CONTEXT), subject)
            }
            (_, "") => asked,
            _ if has_id(&asked) => asked,
            _ => self
                .namesakes(&asked)
                .into_iter()
                .find(has_id)
                .unwrap_or(asked),
        }
    }

    pub(super) fn get_id(&self, id: i32, part: Part) -> Result {
        let asked = self.locate(id);
        let mut uses: Vec<_> = self.subjects.uses(name::context_of(&asked), id).collect();
        if matches!(part, Part::Subjects | Part::Versions) {
            self.readable(&uses, id)?;
            uses.retain(|it| self.admits(it) && self.has(Right::Describe, &it.subject));
            let mut items: Vec<_> = match part {
                Part::Subjects => uses.iter().map(|it| json!(*it.subject)).collect(),
                _ => uses
                    .iter()
                    .map(|it| json!({"subject": *it.subject, "version": it.number}))
                    .collect(),
            };
            items.dedup();
            return Ok(json!(self.request.page(items, usize::MAX)?).into());
        }
        uses.sort_by_key(|it| (it.subject != asked, it.is_deleted));
        let version = self.readable(&uses, id)?;
        if part == Part::Text {
            return Ok(Answer::text(self.text_of(version)?).stable_if(true));
        }
        let mut entry = self.describe(
            json!({"subject": *version.subject, "version": version.number}),
            version,
        )?;
        let has_max_id = self.request.flag("fetchMaxId");
        if has_max_id {
            entry["maxId"] = self.subjects.highest_id(version.context()).into();
        }
        Ok(Answer::from(with_state(entry, version)).stable_if(!has_max_id))
    }

    pub(super) fn get_guid(&self, guid: Guid, part: Part) -> Result {
        let mut uses: Vec<_> = self.subjects.uses_of_guid(guid).collect();
        uses.sort_by_key(|it| (it.context() != DEFAULT_CONTEXT, it.is_deleted));
        let version = self.readable(&uses, guid)?;
        if part == Part::Ids {
            let ids: BTreeSet<_> = uses
                .iter()
                .filter(|it| self.may_read(it))
                .map(|it| (it.context(), it.id))
                .collect();
            return Ok(ids
                .iter()
                .map(|(context, id)| json!({"context": context, "id": id}))
                .collect::<Value>()
                .into());
        }
        Ok(Answer::from(with_state(self.describe(json!({}), version)?, version)).stable_if(true))
    }

    /// The first of the versions with one id that the caller may read.
    fn readable(&self, uses: &[&'a Version], id: impl std::fmt::Display) -> Result<&'a Version> {
        if uses.is_empty() {
            return Err(errors::no_schema(id));
        }
        let denied = || {
            Answer::error(
                40301,
                &format!("Schema {id} needs Read or Write on the topic of one of its subjects"),
            )
        };
        uses.iter()
            .copied()
            .find(|it| self.may_read(it))
            .ok_or_else(denied)
    }
}

fn with_state(mut entry: Value, version: &Version) -> Value {
    entry["ts"] = version.timestamp.into();
    entry["deleted"] = version.is_deleted.into();
    entry
}
