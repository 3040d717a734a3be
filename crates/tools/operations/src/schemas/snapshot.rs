//! The whole content of a registry, as far as its API shows it.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use serde::{Deserialize, Serialize};

use super::{
    Config, Entry, RegistryClient, RegistryError, Version, client::optional, context_prefix,
};

/// The number of calls that are in flight at once.
const CONCURRENCY: usize = 8;
/// The scope whose settings apply to all contexts.
const GLOBAL: &str = ":.__GLOBAL:";
/// The value of the member `format` in a file.
const FORMAT: &str = "ottla-schemas-1";

/// The settings of a subject, a context or the registry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Settings {
    pub(super) scope: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) config: Option<Config>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) mode: Option<String>,
}

/// The versions, soft-deleted ones included, and the configs and modes of all contexts.
///
/// The API cannot list the settings of a subject that has no version, such as an alias, so they are left out.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Snapshot {
    format: String,
    pub(super) settings: Vec<Settings>,
    pub(super) versions: Vec<Entry>,
    /// The highest id of each context. It may be that of a permanently deleted schema, which records still name.
    #[serde(default, rename = "highestIds")]
    pub(super) highest_ids: BTreeMap<String, i32>,
}

impl Snapshot {
    /// Reads a registry. It is not stopped from changing meanwhile.
    pub async fn read(client: &RegistryClient) -> Result<Self, RegistryError> {
        let versions = read_versions(client).await?;
        let contexts = unless_unsupported(client.contexts().await)?.unwrap_or_default();
        let has_contexts = !contexts.is_empty();
        let contexts = contexts.iter().filter(|it| *it != ".");
        let mut scopes = BTreeSet::from([None]);
        scopes.extend(contexts.map(|it| Some(format!(":{it}:"))));
        scopes.extend(has_contexts.then(|| Some(GLOBAL.to_owned())));
        scopes.extend(versions.iter().map(|it| Some(it.subject.clone())));
        let mut settings = read_settings(client, scopes).await?;
        settings.retain(|it| it.config.is_some() || it.mode.is_some());
        Ok(Self {
            format: FORMAT.to_owned(),
            settings,
            highest_ids: read_highest_ids(client, &versions).await?,
            versions,
        })
    }

    /// Parses the text that [`Self::to_json`] returns.
    pub fn from_json(text: &str) -> Result<Self, RegistryError> {
        let invalid = |reason: &dyn std::fmt::Display| {
            RegistryError::invalid(format!("The text is not an export of schemas: {reason}."))
        };
        let snapshot: Self = serde_json::from_str(text).map_err(|error| invalid(&error))?;
        if snapshot.format != FORMAT {
            return Err(invalid(&format_args!("its format is not {FORMAT}")));
        }
        let mut names = BTreeSet::new();
        for it in &snapshot.versions {
            if it.version < 1 || it.id < 0 || !names.insert((&it.subject, it.version)) {
                let (version, subject) = (it.version, &it.subject);
                return Err(invalid(&format_args!(
                    "version {version} of {subject} is repeated, or has an invalid number or id"
                )));
            }
        }
        let mut scopes = BTreeSet::new();
        if let Some(repeated) = snapshot
            .settings
            .iter()
            .find(|it| !scopes.insert(&it.scope))
        {
            let scope = repeated.scope.as_deref().unwrap_or("the registry");
            return Err(invalid(&format_args!(
                "it has the settings of {scope} twice"
            )));
        }
        Ok(snapshot)
    }

    /// The snapshot as indented JSON.
    pub fn to_json(&self) -> String {
        format!("{:#}\n", serde_json::json!(self))
    }

    /// The versions, ordered by subject and number.
    pub fn versions(&self) -> &[Entry] {
        &self.versions
    }

    /// The mode of the default context.
    pub fn mode(&self) -> Option<&str> {
        let own = self.settings.iter().find(|it| it.scope.is_none());
        own?.mode.as_deref()
    }
}

pub(super) async fn read_versions(client: &RegistryClient) -> Result<Vec<Entry>, RegistryError> {
    let subjects = BTreeSet::from_iter(client.subjects(true).await?);
    let read = stream::iter(subjects).map(async |subject| {
        let versions = read_subject(client, &subject).await;
        versions.map_err(|error| error.during(format_args!("Reading {subject}")))
    });
    read.buffered(CONCURRENCY).try_concat().await
}

/// The highest id of each context that has one of `versions`, by the prefix of its subjects.
pub(super) async fn read_highest_ids(
    client: &RegistryClient,
    versions: &[Entry],
) -> Result<BTreeMap<String, i32>, RegistryError> {
    let mut ordered = Vec::from_iter(versions);
    ordered.sort_by_key(|it| it.id);
    let newest = BTreeMap::from_iter(ordered.iter().map(|it| (context_prefix(&it.subject), it)));
    let mut ids = BTreeMap::new();
    for (context, entry) in newest {
        let id = client.highest_id(entry).await?.unwrap_or_default();
        ids.insert(context.to_owned(), id.max(entry.id));
    }
    Ok(ids)
}

async fn read_subject(client: &RegistryClient, subject: &str) -> Result<Vec<Entry>, RegistryError> {
    let all = BTreeSet::from_iter(client.versions(subject, true).await?);
    let live = optional(client.versions(subject, false).await)?;
    let live = BTreeSet::from_iter(live.unwrap_or_default());
    let mut entries = Vec::new();
    for version in all {
        let mut entry = client.version(subject, Version::Number(version)).await?;
        if entry.subject != subject {
            return Err(RegistryError::invalid(format!(
                "The registry answers for {} instead. Remove the subject's alias.",
                entry.subject
            )));
        }
        (entry.deleted, entry.timestamp) = (!live.contains(&version), None);
        entries.push(entry);
    }
    Ok(entries)
}

pub(super) async fn read_settings(
    client: &RegistryClient,
    scopes: BTreeSet<Option<String>>,
) -> Result<Vec<Settings>, RegistryError> {
    let read = stream::iter(scopes).map(async |scope| {
        let name = scope.as_deref();
        let config = unless_unsupported(client.own_config(name).await)?.flatten();
        let mode = unless_unsupported(client.own_mode(name).await)?.flatten();
        Ok(Settings {
            scope,
            config,
            mode,
        })
    });
    read.buffered(CONCURRENCY).try_collect().await
}

/// `None` in place of the error of a registry that lacks the route, or does not know the global scope.
fn unless_unsupported<T>(result: Result<T, RegistryError>) -> Result<Option<T>, RegistryError> {
    match result {
        Err(error) if matches!(error.status(), Some(404 | 405)) || error.code() == Some(42208) => {
            Ok(None)
        }
        other => other.map(Some),
    }
}
