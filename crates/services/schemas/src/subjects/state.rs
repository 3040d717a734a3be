//! The versions, ids and settings that the records of `_schemas` add up to.

use std::{collections::BTreeSet, sync::Arc};

use ottla_types::shared_map::SharedMap;

use super::{
    cache::Cache,
    compaction::Leftovers,
    config::{Compatibility, Config, LEVEL, Mode},
    name::{self, DEFAULT_CONTEXT, GLOBAL, Name},
    record::{Change, InvalidRecord, Record, Unreadable, VersionValue},
    stored::{Reference, Stored},
};
use crate::{
    Import, Schema, SchemaError, limits,
    wire::{Guid, SchemaId},
};

/// The prefix of the name of a floor. The name of a context begins with a dot.
const FLOOR: &str = "*";

/// A subject and a version number.
pub(super) type Place = (Name, i32);

/// One version of a subject.
#[derive(Clone, Debug)]
pub(super) struct Version {
    pub(super) subject: Name,
    pub(super) number: i32,
    pub(super) id: i32,
    pub(super) stored: Arc<Stored>,
    pub(super) is_deleted: bool,
    /// The time of the version's last record.
    pub(super) timestamp: i64,
}

impl Version {
    pub(super) fn place(&self) -> Place {
        (Arc::clone(&self.subject), self.number)
    }

    pub(super) fn context(&self) -> &str {
        name::context_of(&self.subject)
    }
}

/// The state of a registry. A clone takes constant time, and does not see later changes.
#[derive(Clone, Debug, Default)]
pub struct Subjects {
    versions: SharedMap<Place, Version>,
    /// The versions by id and context.
    ids: SharedMap<(i32, Name, Place), ()>,
    guids: SharedMap<(Guid, Place), ()>,
    /// Pairs of a version and a version that refers to it.
    referrers: SharedMap<(Place, Place), ()>,
    /// The highest id of each context, and the floors of all contexts under names that begin with [`FLOOR`].
    pub(super) highest_ids: SharedMap<Name, i32>,
    highest_applied_id: i32,
    /// The versions whose records could not be applied. Their numbers stay taken.
    unreadable: SharedMap<Place, ()>,
    /// The contexts other than the default one.
    pub(super) contexts: SharedMap<Name, ()>,
    pub(super) configs: SharedMap<Name, Arc<Config>>,
    pub(super) modes: SharedMap<Name, Mode>,
    pub(super) default_level: Compatibility,
    pub(super) leftovers: Leftovers,
    cache: Arc<Cache>,
}

fn first_place() -> Place {
    (Name::default(), i32::MIN)
}

impl Subjects {
    /// An empty registry, whose subjects have `level` unless they or their context are configured otherwise.
    #[must_use]
    pub fn new(level: Compatibility) -> Self {
        Self {
            default_level: level,
            ..Self::default()
        }
    }

    /// An empty registry for reading the topic again. It gives out no id that this one has seen (R1).
    #[must_use]
    pub fn emptied(&self) -> Self {
        Self {
            highest_ids: self.highest_ids.clone(),
            ..Self::new(self.default_level)
        }
    }

    /// The number of versions, including soft-deleted ones.
    #[must_use]
    pub const fn version_count(&self) -> usize {
        self.versions.len()
    }

    /// Applies the next record of the topic. Unknown types of keys are skipped.
    pub fn apply(
        &mut self,
        key: &[u8],
        value: Option<&[u8]>,
        timestamp: i64,
    ) -> Result<(), InvalidRecord> {
        let change = Change::read(key, value)?;
        self.leftovers.note(key, value.is_some(), &change);
        match change {
            Change::Version {
                subject,
                version,
                value: Some(value),
            } => {
                let place = (subject, version);
                let result = value.map_err(|Unreadable(error, id)| {
                    self.note_id(name::context_of(&place.0), id.unwrap_or_default());
                    error
                });
                let result = result.and_then(|value| self.put(place.clone(), value, timestamp));
                return result.inspect_err(|_| self.unreadable.insert(place, ()));
            }
            Change::Version {
                subject,
                version,
                value: None,
            } => self.remove(&(subject, version)),
            Change::Config(scope, config) => set(&mut self.configs, scope, config.map(Arc::new)),
            Change::Mode(scope, mode) => set(&mut self.modes, scope, mode),
            Change::Context(context, exists) => {
                set(&mut self.contexts, context, exists.then_some(()))
            }
            Change::DeleteSubject(subject, last) => {
                let places: Vec<_> = self.versions_of(&subject).map(Version::place).collect();
                for place in places.iter().filter(|it| it.1 <= last) {
                    if let Some(version) = self.versions.get_mut(place) {
                        version.is_deleted = true;
                    }
                }
            }
            Change::Clear(scope) => {
                let deleted = self.versions_within(&scope).filter(|it| it.is_deleted);
                let places: Vec<_> = deleted.map(Version::place).collect();
                places.iter().for_each(|place| self.remove(place));
            }
            Change::HighestIds(ids) => ids
                .iter()
                .for_each(|(context, id)| drop(self.note_id(context, *id))),
            Change::Nothing => {}
        }
        Ok(())
    }

    /// Returns the shared name of the context.
    fn note_id(&mut self, context: &str, id: i32) -> Name {
        self.highest_applied_id = self.highest_applied_id.max(id);
        let known = self
            .highest_ids
            .iter_from(context)
            .next()
            .filter(|it| **it.0 == *context);
        let (name, highest) = known.map_or_else(
            || (context.into(), id),
            |it| (Arc::clone(it.0), id.max(*it.1)),
        );
        self.highest_ids.insert(Arc::clone(&name), highest);
        name
    }

    fn put(
        &mut self,
        place: Place,
        value: VersionValue,
        timestamp: i64,
    ) -> Result<(), InvalidRecord> {
        let (id, is_deleted) = (value.id, value.deleted);
        let context = self.note_id(name::context_of(&place.0), id);
        let stored = value.stored()?;
        let stored = match self.uses(&context, id).next().map(|it| &it.stored) {
            Some(known) if **known == stored => Arc::clone(known),
            // Other registries can give one id to texts that differ only in their printing.
            Some(known)
                if known.guid == stored.guid
                    || is_deleted
                    || self.is_same_schema(&context, known, &stored) =>
            {
                Arc::clone(known)
            }
            Some(_) => {
                return Err(InvalidRecord(format!(
                    "The id {id} already has another schema"
                )));
            }
            None => Arc::new(stored),
        };
        self.remove(&place);
        for reference in &stored.references {
            self.referrers
                .insert((target(&context, reference), place.clone()), ());
        }
        if &*context != DEFAULT_CONTEXT {
            self.contexts.insert(Arc::clone(&context), ());
        }
        self.guids.insert((stored.guid, place.clone()), ());
        self.ids.insert((id, context, place.clone()), ());
        let (subject, number) = place.clone();
        self.versions.insert(
            place,
            Version {
                subject,
                number,
                id,
                stored,
                is_deleted,
                timestamp,
            },
        );
        Ok(())
    }

    fn is_same_schema(&self, context: &str, a: &Stored, b: &Stored) -> bool {
        let normalized = |it| self.parse(context, it).and_then(|it| it.normalized()).ok();
        a.format == b.format && normalized(a).is_some_and(|text| Some(text) == normalized(b))
    }

    fn remove(&mut self, place: &Place) {
        self.unreadable.remove(place);
        let Some(version) = self.versions.remove(place) else {
            return;
        };
        for reference in &version.stored.references {
            self.referrers
                .remove(&(target(version.context(), reference), place.clone()));
        }
        self.guids.remove(&(version.stored.guid, place.clone()));
        self.ids
            .remove(&(version.id, version.context().into(), place.clone()));
    }

    /// The schema with this id, if it is a version of `subject` in the default context, or of the subject that this is an
    /// alias of. Soft-deleted versions count.
    #[must_use]
    pub fn find(&self, subject: &str, id: SchemaId) -> Option<Arc<Stored>> {
        let subject = self.unalias(&subject.into());
        let from = (Name::clone(&subject), i32::MIN);
        let place = match id {
            SchemaId::Number(id) => {
                let (key, ()) = self
                    .ids
                    .iter_from(&(id, DEFAULT_CONTEXT.into(), from))
                    .next()?;
                (key.0 == id && &*key.1 == DEFAULT_CONTEXT).then_some(&key.2)?
            }
            SchemaId::Guid(guid) => {
                let (key, ()) = self.guids.iter_from(&(guid, from)).next()?;
                (key.0 == guid).then_some(&key.1)?
            }
        };
        let version = self
            .version(place)
            .filter(|it| it.subject == subject && it.context() == DEFAULT_CONTEXT)?;
        Some(Arc::clone(&version.stored))
    }

    /// The subject that requests for `subject` go to.
    pub(super) fn unalias(&self, subject: &Name) -> Name {
        match self.configs.get(subject).and_then(|it| it.text("alias")) {
            Some(alias) => name::qualify(name::context_of(subject), alias),
            None => Name::clone(subject),
        }
    }

    /// The schema with this id in the default context.
    #[must_use]
    pub fn get(&self, id: SchemaId) -> Option<Arc<Stored>> {
        let version = match id {
            SchemaId::Number(id) => self.uses(DEFAULT_CONTEXT, id).next(),
            SchemaId::Guid(guid) => self
                .uses_of_guid(guid)
                .find(|it| it.context() == DEFAULT_CONTEXT),
        };
        Some(Arc::clone(&version?.stored))
    }

    /// A schema of the default context, parsed with its references. Recent results are cached.
    pub fn schema(&self, stored: &Stored) -> Result<Schema, SchemaError> {
        self.parse(DEFAULT_CONTEXT, stored)
    }

    pub(super) fn parse(&self, context: &str, stored: &Stored) -> Result<Schema, SchemaError> {
        let imports = self.imports(context, &stored.references)?;
        let all = || {
            [("", stored)]
                .into_iter()
                .chain(imports.iter().map(|it| (it.0, &*it.1.stored)))
        };
        let texts = all().map(|(name, it)| (it.guid, it.text.len(), name.to_owned()));
        let bytes = all().map(|(name, it)| name.len() + it.text.len()).sum();
        self.cache.get((stored.format, texts.collect()), bytes, || {
            let imports = imports
                .iter()
                .map(|(name, it)| Import::new(name, &it.stored.text));
            Schema::parse(stored.format, &stored.text, &imports.collect::<Vec<_>>())
        })
    }

    /// The targets of `references` and of their references, each after those that it needs. The first use of a name wins.
    fn imports<'a>(
        &'a self,
        context: &'a str,
        references: &'a [Reference],
    ) -> Result<Vec<(&'a str, &'a Version)>, SchemaError> {
        let (mut imports, mut seen) = (Vec::new(), BTreeSet::new());
        let mut stack = vec![(None, context, references.iter())];
        while let Some((import, context, rest)) = stack.last_mut() {
            let Some(reference) = rest.next() else {
                imports.extend(*import);
                stack.pop();
                continue;
            };
            if !seen.insert(&reference.name) {
                continue;
            }
            if seen.len() > limits::IMPORTS {
                return Err(SchemaError::new(format!(
                    "The schema refers to more than {} others",
                    limits::IMPORTS
                )));
            }
            let version = self
                .version(&target(context, reference))
                .ok_or_else(|| unresolved(reference))?;
            stack.push((
                Some((&*reference.name, version)),
                version.context(),
                version.stored.references.iter(),
            ));
        }
        Ok(imports)
    }

    pub(super) fn version(&self, place: &Place) -> Option<&Version> {
        self.versions.get(place)
    }

    /// The versions of all subjects that start with `prefix`, ordered by subject and number.
    pub(super) fn versions_from(&self, prefix: &str) -> impl Iterator<Item = &Version> + use<'_> {
        let prefix = Name::from(prefix);
        let versions = self
            .versions
            .iter_from(&(Arc::clone(&prefix), i32::MIN))
            .map(|it| it.1);
        versions.take_while(move |it| it.subject.starts_with(&*prefix))
    }

    /// The versions of a subject, oldest first, including soft-deleted ones.
    pub(super) fn versions_of(&self, subject: &str) -> impl Iterator<Item = &Version> + use<'_> {
        let length = subject.len();
        self.versions_from(subject)
            .take_while(move |it| it.subject.len() == length)
    }

    /// The versions of a subject, or of all subjects in a context.
    pub(super) fn versions_within<'a>(
        &'a self,
        scope: &'a str,
    ) -> impl Iterator<Item = &'a Version> {
        let prefix = if scope == GLOBAL { "" } else { scope };
        self.versions_from(prefix)
            .filter(move |it| name::is_within(&it.subject, scope))
    }

    /// The versions with this id.
    pub(super) fn uses(&self, context: &str, id: i32) -> impl Iterator<Item = &Version> + use<'_> {
        let from = (id, Name::from(context), first_place());
        let keys = self.ids.iter_from(&from).map(|it| it.0);
        keys.take_while(move |it| it.0 == id && it.1 == from.1)
            .filter_map(|it| self.version(&it.2))
    }

    pub(super) fn uses_of_guid(&self, guid: Guid) -> impl Iterator<Item = &Version> {
        let keys = self.guids.iter_from(&(guid, first_place())).map(|it| it.0);
        keys.take_while(move |it| it.0 == guid)
            .filter_map(|it| self.version(&it.1))
    }

    /// The versions that refer to `version` directly.
    pub(super) fn referrers(&self, version: &Version) -> impl Iterator<Item = &Version> + use<'_> {
        let from = (version.place(), first_place());
        let keys = self.referrers.iter_from(&from).map(|it| it.0);
        keys.take_while(move |it| it.0 == from.0)
            .filter_map(|it| self.version(&it.1))
    }

    /// The highest version number that the subject has taken, or 0.
    pub(super) fn highest_number(&self, subject: &Name) -> i32 {
        let from = (Name::clone(subject), i32::MIN);
        let unreadable = self.unreadable.iter_from(&from).map(|it| it.0);
        let unreadable = unreadable.take_while(|it| it.0 == *subject).map(|it| it.1);
        let numbers = self.versions_of(subject).map(|it| it.number);
        numbers.chain(unreadable).fold(0, i32::max)
    }

    pub(super) fn highest_id(&self, context: &str) -> i32 {
        let floors = self
            .highest_ids
            .iter_from(FLOOR)
            .take_while(|it| it.0.starts_with(FLOOR));
        floors
            .map(|it| it.1)
            .chain(self.highest_ids.get(context))
            .copied()
            .fold(0, i32::max)
    }

    /// The highest id or floor of any context in the applied records. Those before [`Self::emptied`] do not count.
    #[must_use]
    pub const fn highest_applied_id(&self) -> i32 {
        self.highest_applied_id
    }

    /// The record after which all contexts give out only ids above `id`.
    #[must_use]
    pub fn floor_record(&self, name: &str, id: i32) -> Record {
        let mut raised = self.clone();
        raised.note_id(&format!("{FLOOR}{name}"), id);
        raised.highest_ids_record()
    }

    /// Whether a [`Self::floor_record`] with this name was applied.
    #[must_use]
    pub fn has_floor(&self, name: &str) -> bool {
        self.highest_ids.get(&*format!("{FLOOR}{name}")).is_some()
    }

    /// The record that must precede the removal or replacement of a version (R1).
    pub(super) fn highest_ids_record(&self) -> Record {
        Record::highest_ids(
            &self
                .highest_ids
                .iter()
                .map(|(context, id)| (&**context, *id))
                .collect(),
        )
    }

    /// The settings that apply to a subject or context. Each comes from the nearest scope that has it.
    pub(super) fn config_in_effect(&self, scope: &str) -> Config {
        let mut config = Config::default();
        for (index, scope) in scopes(scope).iter().enumerate() {
            let members = self.configs.get(scope).into_iter().flat_map(|it| &it.0);
            for (key, value) in members.filter(|(key, _)| index == 0 || !key.starts_with("alias")) {
                config.0.entry(key).or_insert_with(|| value.clone());
            }
        }
        config
            .0
            .entry(LEVEL)
            .or_insert_with(|| self.default_level.name().into());
        config
    }

    pub(super) fn mode_in_effect(&self, scope: &str) -> Mode {
        let modes = scopes(scope).map(|it| self.modes.get(&it).copied());
        match modes.contains(&Some(Mode::ReadOnlyOverride)) {
            true => Mode::ReadOnlyOverride,
            false => modes
                .into_iter()
                .flatten()
                .next()
                .unwrap_or(Mode::ReadWrite),
        }
    }
}

/// The holders of settings for `scope`, nearest first.
fn scopes(scope: &str) -> [Name; 3] {
    [
        scope.into(),
        name::join(name::context_of(scope), ""),
        GLOBAL.into(),
    ]
}

fn set<V: Clone>(map: &mut SharedMap<Name, V>, key: Name, value: Option<V>) {
    match value {
        Some(value) => map.insert(key, value),
        None => drop(map.remove(&key)),
    }
}

/// The version that a schema in `context` means with `reference`.
pub(super) fn target(context: &str, reference: &Reference) -> Place {
    (
        name::qualify(context, &reference.subject),
        reference.version,
    )
}

pub(super) fn unresolved(reference: &Reference) -> SchemaError {
    SchemaError::new(format!(
        "No schema reference found for subject \"{}\" and version {}",
        reference.subject, reference.version
    ))
}
