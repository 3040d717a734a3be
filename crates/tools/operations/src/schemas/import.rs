//! Copies a snapshot into a registry, with its ids.
//!
//! Responsible for the difference between a snapshot and a registry, and for the calls that remove it. Not responsible for
//! keeping other clients from writing.
//!
//! I1  a plan depends only on the snapshot and the registry, so a new plan continues an interrupted one
//! I2  no version or id of the registry gets another schema; a plan with such a conflict is not executed
//! I3  only subjects that lack a version enter the mode IMPORT, which may drop their soft-deleted versions

use std::collections::{BTreeMap, BTreeSet};

use ottla_types::extensions::names;

use super::{
    Config, Definition, Entry, Format, RegistryClient, RegistryError, Snapshot,
    client::optional,
    context_prefix, qualified,
    references::parse,
    snapshot::{Settings, read_highest_ids, read_settings, read_versions},
};

const IMPORT: &str = "IMPORT";
/// The subject that holds an id for a moment, so that the registry continues above it.
const PLACEHOLDER: &str = names::RESERVED_ID_SUBJECT;

type Name<'a> = (&'a str, i32);
type Versions<'a> = BTreeMap<Name<'a>, &'a Entry>;

/// The changes that give a registry everything in a snapshot. Its other subjects stay as they are.
#[derive(Debug, Default)]
pub struct ImportPlan<'a> {
    /// The versions to store, each after those that it refers to.
    pub additions: Vec<&'a Entry>,
    /// The versions to soft-delete, each before those that it refers to.
    pub deletions: Vec<&'a Entry>,
    /// The ids of permanently deleted schemas above which the registry must continue, each with the prefix of its context.
    pub reservations: Vec<(String, i32)>,
    /// The configs to replace, by scope.
    pub configs: Vec<(Option<String>, Config)>,
    /// The modes that differ, by scope. `None` removes the mode.
    pub modes: Vec<(Option<String>, Option<String>)>,
    /// The number of versions that the registry has already.
    pub present: usize,
    /// Soft-deleted versions that are left out, since a later version of their subject has the same id.
    pub superseded: Vec<&'a Entry>,
    /// Sentences about the differences that an import cannot remove.
    pub conflicts: Vec<String>,
    /// The mode that each scope must have at the end.
    final_modes: BTreeMap<Option<String>, Option<String>>,
}

impl<'a> ImportPlan<'a> {
    /// Compares `source` with the registry. Nothing is changed.
    pub async fn new(source: &'a Snapshot, target: &RegistryClient) -> Result<Self, RegistryError> {
        let mut plan = Self::default();
        let wanted = plan.order(source);
        let existing = read_versions(target).await?;
        let by_name = by_name(&existing);
        plan.find_conflicts(&wanted, &existing, target).await?;
        let missing = wanted.iter().filter(|it| !by_name.contains_key(&name(it)));
        let incomplete = BTreeSet::from_iter(missing.map(|it| &*it.subject));
        let known = self::by_name(&source.versions);
        for extra in &existing {
            if incomplete.contains(&*extra.subject) && !known.contains_key(&name(extra)) {
                plan.conflict(extra, "exists only in the target");
            }
        }
        for entry in wanted {
            let present = by_name.get(&name(entry));
            let is_added = present.is_none_or(|it| it.deleted && incomplete.contains(&*it.subject));
            plan.present += usize::from(!is_added);
            plan.additions.extend(is_added.then_some(entry));
            if entry.deleted && (is_added || present.is_some_and(|it| !it.deleted)) {
                plan.deletions.push(entry);
            }
        }
        plan.deletions.reverse();
        plan.compare_highest_ids(source, &existing, target).await?;
        plan.compare_settings(source, target).await?;
        plan.find_overrides(target).await?;
        Ok(plan)
    }

    /// The number of changes.
    pub const fn changes(&self) -> usize {
        self.additions.len()
            + self.deletions.len()
            + self.reservations.len()
            + self.configs.len()
            + self.modes.len()
    }

    /// Makes the changes, unless there are conflicts. `progress` is called after each version.
    ///
    /// After an error, subjects may be left in the mode `IMPORT`. A new plan completes them.
    pub async fn execute(
        &self,
        target: &RegistryClient,
        mut progress: impl FnMut(),
    ) -> Result<(), RegistryError> {
        if let Some(conflict) = self.conflicts.first() {
            return Err(RegistryError::invalid(conflict));
        }
        let opened = self.open(target).await?;
        for entry in &self.additions {
            let id = target.import(entry).await.map_err(about(entry))?;
            if id != entry.id {
                let text = format!("The registry has assigned the id {id}, not {}.", entry.id);
                return Err(about(entry)(RegistryError::invalid(text)));
            }
            progress();
        }
        for entry in &self.deletions {
            let deleted = target.delete_version(&entry.subject, entry.version, false);
            deleted.await.map_err(about(entry))?;
        }
        for (context, id) in &self.reservations {
            let reserved = reserve(target, context, *id).await;
            reserved.map_err(|error| error.during(format_args!("Reserving the id {id}")))?;
        }
        for (scope, config) in &self.configs {
            let scope = scope.as_deref();
            // A change of a config keeps the settings that it does not name.
            optional(target.delete_config(scope).await).map_err(about_scope(scope))?;
            (target.set_config(scope, config).await).map_err(about_scope(scope))?;
        }
        self.close(target, opened).await
    }

    /// Makes the scopes that change writable, and returns those whose mode was set for that.
    async fn open(&self, target: &RegistryClient) -> Result<BTreeSet<Option<&str>>, RegistryError> {
        let mut opened = BTreeSet::from_iter(self.additions.iter().map(|it| Some(&*it.subject)));
        for scope in opened.iter().copied() {
            (target.set_mode(scope, IMPORT, true).await).map_err(about_scope(scope))?;
        }
        let deleting = self.deletions.iter().map(|it| Some(&*it.subject));
        let others = deleting.chain(self.configs.iter().map(|it| it.0.as_deref()));
        for scope in BTreeSet::from_iter(others) {
            if !opened.contains(&scope) && target.mode(scope).await? == "READONLY" {
                (target.set_mode(scope, "READWRITE", false).await).map_err(about_scope(scope))?;
                opened.insert(scope);
            }
        }
        Ok(opened)
    }

    /// Sets the final modes. Those of wider scopes come last, since they may forbid further changes.
    async fn close<'s>(
        &'s self,
        target: &RegistryClient,
        mut scopes: BTreeSet<Option<&'s str>>,
    ) -> Result<(), RegistryError> {
        scopes.extend(self.modes.iter().map(|it| it.0.as_deref()));
        let mut modes = Vec::from_iter(&self.final_modes);
        modes.retain(|(scope, _)| scopes.contains(&scope.as_deref()));
        modes.sort_by_key(|(scope, _)| match scope.as_deref() {
            Some(":.__GLOBAL:") => 3,
            None => 2,
            Some(scope) => u8::from(scope == context_prefix(scope)),
        });
        for (scope, mode) in modes {
            let scope = scope.as_deref();
            let changed = match (mode, scope) {
                (Some(mode), _) => target.set_mode(scope, mode, true).await,
                (None, Some(scope)) => optional(target.delete_mode(scope).await).map(drop),
                (None, None) => Ok(()),
            };
            changed.map_err(about_scope(scope))?;
        }
        Ok(())
    }

    /// The versions of `source` that can be stored, each after those that it refers to.
    fn order(&mut self, source: &'a Snapshot) -> Vec<&'a Entry> {
        let all = BTreeMap::from_iter(
            (source.versions.iter()).map(|it| ((it.subject.clone(), it.version), it)),
        );
        let newest = BTreeMap::from_iter(all.values().map(|it| ((&it.subject, it.id), it.version)));
        let is_superseded =
            |it: &&Entry| it.deleted && newest.get(&(&it.subject, it.id)) != Some(&it.version);
        let (mut ordered, mut seen) = (Vec::new(), BTreeSet::new());
        // Each version is taken twice: to put its references on top of it, and to store it.
        let roots = all.values().rev().filter(|it| !is_superseded(it));
        let mut stack = Vec::from_iter(roots.map(|it| (*it, false)));
        while let Some((entry, is_ready)) = stack.pop() {
            if is_ready {
                ordered.push(entry);
            } else if seen.insert(name(entry)) {
                stack.push((entry, true));
                for reference in &entry.definition.references {
                    let subject = qualified(&reference.subject, &entry.subject);
                    match all.get(&(subject, reference.version)) {
                        Some(referenced) => stack.push((referenced, false)),
                        None => self.conflict(entry, "refers to a version that the source lacks"),
                    }
                }
            }
        }
        self.superseded = Vec::from_iter(all.into_values().filter(|it| !seen.contains(&name(it))));
        ordered
    }

    async fn find_conflicts(
        &mut self,
        wanted: &[&Entry],
        existing: &[Entry],
        target: &RegistryClient,
    ) -> Result<(), RegistryError> {
        let by_name = by_name(existing);
        let by_id = existing
            .iter()
            .map(|it| ((context_prefix(&it.subject), it.id), it));
        let by_id = BTreeMap::from_iter(by_id);
        for entry in wanted {
            let namesake = by_name.get(&name(entry));
            let owner = namesake.or_else(|| by_id.get(&(context_prefix(&entry.subject), entry.id)));
            let Some(other) = owner else {
                continue;
            };
            let (id, subject) = (other.id, &other.subject);
            if id != entry.id {
                let text = format!("has the id {}, but {id} in the target", entry.id);
                self.conflict(entry, &text);
            } else if !is_same(entry, other, target).await? {
                let text =
                    format!("has the id {id}, which is another schema of {subject} in the target");
                self.conflict(entry, &text);
            } else if entry.guid.is_some() && other.guid.is_some() && entry.guid != other.guid {
                self.conflict(entry, "has another GUID in the target");
            } else if namesake.is_some() && other.deleted && !entry.deleted {
                self.conflict(entry, "is deleted in the target");
            }
        }
        Ok(())
    }

    async fn compare_highest_ids(
        &mut self,
        source: &Snapshot,
        existing: &[Entry],
        target: &RegistryClient,
    ) -> Result<(), RegistryError> {
        let own = read_highest_ids(target, existing).await?;
        for (context, &id) in &source.highest_ids {
            let has_id = |it: &Entry| it.id == id && context_prefix(&it.subject) == context;
            let is_missing = own.get(context) < Some(&id) && !source.versions.iter().any(has_id);
            let placeholder = format!("{context}{PLACEHOLDER}");
            if is_missing
                || existing
                    .iter()
                    .any(|it| has_id(it) && it.subject == placeholder)
            {
                self.reservations.push((context.clone(), id));
            }
        }
        Ok(())
    }

    /// Finds the contexts that must change, and in which the mode of a subject has no effect.
    async fn find_overrides(&mut self, target: &RegistryClient) -> Result<(), RegistryError> {
        let subjects = self
            .additions
            .iter()
            .chain(&self.deletions)
            .map(|it| &*it.subject);
        let configured = self
            .configs
            .iter()
            .map(|it| it.0.as_deref().unwrap_or_default());
        let reserved = self.reservations.iter().map(|it| &*it.0);
        for context in BTreeSet::from_iter(
            subjects
                .chain(configured)
                .chain(reserved)
                .map(context_prefix),
        ) {
            let scope = Some(context).filter(|it| !it.is_empty());
            if target.mode(scope).await? == "READONLY_OVERRIDE" {
                self.conflicts.push(format!(
                    "The mode of {} in the target is READONLY_OVERRIDE. Change it first.",
                    scope.unwrap_or("the registry")
                ));
            }
        }
        Ok(())
    }

    async fn compare_settings(
        &mut self,
        source: &Snapshot,
        target: &RegistryClient,
    ) -> Result<(), RegistryError> {
        let wanted = BTreeMap::from_iter(source.settings.iter().map(|it| (&it.scope, it)));
        let subjects = source.versions.iter().map(|it| Some(it.subject.clone()));
        let scopes = subjects.chain(source.settings.iter().map(|it| it.scope.clone()));
        let changed = self.additions.iter().chain(&self.deletions);
        let changed = BTreeSet::from_iter(changed.map(|it| it.subject.clone()));
        for own in read_settings(target, scopes.collect()).await? {
            let Settings {
                scope,
                config,
                mode,
            } = own;
            if let Some(subject) = scope.as_ref().filter(|it| changed.contains(*it))
                && let Some(alias) = config.as_ref().and_then(Config::alias)
            {
                self.conflicts
                    .push(format!("{subject} is an alias of {alias} in the target."));
            }
            let wanted = wanted.get(&scope);
            if let Some(new) = wanted.and_then(|it| it.config.as_ref())
                && Some(new) != config.as_ref()
            {
                self.configs.push((scope.clone(), new.clone()));
            }
            // The mode IMPORT of a subject is the remainder of an interrupted import.
            let kept = mode.clone().filter(|it| it != IMPORT || scope.is_none());
            let new = wanted.and_then(|it| it.mode.clone()).or(kept);
            if new != mode {
                self.modes.push((scope.clone(), new.clone()));
            }
            self.final_modes.insert(scope, new);
        }
        Ok(())
    }

    fn conflict(&mut self, entry: &Entry, predicate: &str) {
        let (version, subject) = (entry.version, &entry.subject);
        self.conflicts
            .push(format!("Version {version} of {subject} {predicate}."));
    }
}

/// Makes a context continue above `id`. The API has no call for that, so a schema with this id is imported and deleted.
async fn reserve(target: &RegistryClient, context: &str, id: i32) -> Result<(), RegistryError> {
    let subject = format!("{context}{PLACEHOLDER}");
    let text = format!(r#"{{"type":"fixed","name":"ReservedId{id}","size":1}}"#);
    target.set_mode(Some(&subject), IMPORT, true).await?;
    let entry = Entry {
        subject: subject.clone(),
        version: 1,
        id,
        guid: None,
        definition: Definition::new(Format::Avro, &text, Vec::new()),
        timestamp: None,
        deleted: false,
    };
    target.import(&entry).await?;
    target.delete_subject(&subject, false).await?;
    target.delete_subject(&subject, true).await?;
    optional(target.delete_mode(&subject).await).map(drop)
}

/// Whether two versions have the same schema. A registry prints the text that it is given in its own way.
async fn is_same(
    entry: &Entry,
    stored: &Entry,
    target: &RegistryClient,
) -> Result<bool, RegistryError> {
    let mut reprinted = entry.definition.clone();
    reprinted.schema.clone_from(&stored.definition.schema);
    if reprinted != stored.definition || entry.definition == stored.definition {
        return Ok(reprinted == stored.definition);
    }
    let imports = target.imports(&stored.definition, &stored.subject).await?;
    let [one, other] = [entry, stored].map(|it| parse(&it.definition, &imports));
    Ok(matches!((one, other), (Ok(one), Ok(other)) if one.text() == other.text()))
}

fn name(entry: &Entry) -> Name<'_> {
    (&entry.subject, entry.version)
}

fn by_name(entries: &[Entry]) -> Versions<'_> {
    entries.iter().map(|it| (name(it), it)).collect()
}

fn about(entry: &Entry) -> impl Fn(RegistryError) -> RegistryError {
    |error| {
        error.during(format_args!(
            "Version {} of {}",
            entry.version, entry.subject
        ))
    }
}

fn about_scope(scope: Option<&str>) -> impl Fn(RegistryError) -> RegistryError {
    move |error| {
        let name = scope.unwrap_or("the registry");
        error.during(format_args!("The settings of {name}"))
    }
}
