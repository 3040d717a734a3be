//! The settings of topics, brokers, loggers, groups and subscriptions to client metrics.

use ottla_client::{
    Admin, AlterConfig, ClientError, ConfigEntry, ConfigResource, ErrorCode,
    admin::groups::GroupFilter,
};
use ottla_config::{Scope, find, keys, near_miss};
use ottla_types::{
    java::{sort_like_hash_map, string_hash},
    text::Quoted,
};
use serde_json::{Value, json};

use super::{changes::Changes, entities::EntityType};
use crate::{
    args::suggest::closest,
    io::Sink,
    java::exception::Exception,
    print::output::{self, Format},
};

/// The resources that `--describe` prints.
#[derive(Debug)]
pub(super) struct Query<'a> {
    pub(super) entity_type: EntityType,
    pub(super) kind: i8,
    /// `None` for all resources of the type; empty for the defaults of the brokers.
    pub(super) name: Option<&'a str>,
    /// Whether inherited values are printed too.
    pub(super) all: bool,
}

/// Refuses to delete a misspelt key, unless it is stored. A broker would report success, and keep the key that was meant.
pub(super) async fn check_deleted(
    admin: &Admin,
    kind: i8,
    name: &str,
    changes: &Changes,
) -> Result<(), Exception> {
    let scope = match kind {
        ConfigResource::TOPIC => Scope::Topic,
        ConfigResource::GROUP => Scope::Group,
        ConfigResource::CLIENT_METRICS => Scope::ClientMetrics,
        // A controller changes the settings of a stopped broker, but cannot list them.
        ConfigResource::BROKER if name.is_empty() || !admin.cluster().is_for_controllers() => {
            Scope::Broker
        }
        _ => return Ok(()),
    };
    for key in changes
        .deleted_keys()
        .filter(|key| find(scope, key).is_none())
    {
        let of_synonym = keys(scope)
            .iter()
            .find(|known| known.synonyms.contains(&key));
        let names = || keys(scope).iter().map(|known| known.name);
        let meant = of_synonym
            .map(|known| known.name)
            .or_else(|| near_miss(key, names()))
            .or_else(|| closest(key, names()));
        // Brokers can have the keys of plugins.
        if meant.is_none() && scope == Scope::Broker {
            continue;
        }
        let described = admin
            .describe_configs(&[ConfigResource::new(kind, name)])
            .await;
        let mut stored = described
            .map_err(Exception::of_call)?
            .into_iter()
            .flat_map(|(_, entries)| entries);
        if !stored.any(|it| it.name == key) {
            return Err(Exception::illegal_argument(format!(
                "{} is not a setting, so it cannot be deleted.{}",
                Quoted(key),
                meant
                    .map(|meant| format!(" Did you mean {meant}?"))
                    .unwrap_or_default()
            )));
        }
    }
    Ok(())
}

pub(super) async fn alter(
    admin: &Admin,
    kind: i8,
    name: &str,
    changes: &Changes,
) -> Result<(), Exception> {
    let resource = ConfigResource::new(kind, name);
    if kind == ConfigResource::BROKER_LOGGER {
        let described = admin
            .describe_configs(std::slice::from_ref(&resource))
            .await;
        let described = described.map_err(Exception::of_call)?;
        let loggers = || described.iter().flat_map(|(_, entries)| entries);
        let keys = changes.deleted_keys().chain(changes.added_keys());
        let unknown: Vec<_> = keys
            .filter(|key| !loggers().any(|it| it.name == *key))
            .collect();
        if !unknown.is_empty() {
            let message = format!("Invalid broker logger(s): {}", unknown.join(","));
            return Err(Exception::invalid_configuration(message));
        }
    }
    let deleted = changes.deleted_keys().map(AlterConfig::delete);
    let added = changes
        .added
        .iter()
        .map(|(key, value)| AlterConfig::set(key, value));
    let changes: Vec<_> = deleted.chain(added).collect();
    admin
        .alter_configs(&resource, &changes)
        .await
        .map_err(Exception::of_call)
}

pub(super) async fn describe(
    admin: &Admin,
    query: &Query<'_>,
    format: Format,
    out: &Sink,
) -> Result<(), Exception> {
    let names = match query.name {
        None => existing(admin, query.entity_type).await?.names,
        Some(name) => {
            if !query.all {
                check_name(query.entity_type, name)?;
                let existing = existing(admin, query.entity_type).await?;
                if existing.is_complete && !existing.names.iter().any(|it| it == name) {
                    let singular = query.entity_type.singular();
                    let message = format!(
                        "The {singular} '{name}' doesn't exist and doesn't have dynamic config."
                    );
                    return match format {
                        // A group may get its settings before it exists, so having none is no failure.
                        Format::Text
                            if !out.is_ottla()
                                || matches!(query.entity_type, EntityType::Groups) =>
                        {
                            out.line(message);
                            Ok(())
                        }
                        Format::Text | Format::Json => Err(Exception::illegal_argument(message)),
                    };
                }
            }
            vec![name.to_owned()]
        }
    };
    let resources: Vec<_> = names
        .into_iter()
        .map(|name| ConfigResource::new(query.kind, name))
        .collect();
    let results = admin.describe_each_config(&resources, true).await;
    let mut documents = Vec::new();
    for (resource, entries) in resources.iter().zip(results) {
        if format == Format::Text {
            out.line(heading(query, &resource.name));
        }
        check_name(query.entity_type, &resource.name)?;
        let mut entries = entries.map_err(Exception::of_call)?;
        let is_logger = query.entity_type == EntityType::BrokerLoggers;
        entries.retain(|entry| query.all || is_logger || entry.is_set_on(resource));
        entries.sort_by(|a, b| a.name.cmp(&b.name));
        match format {
            Format::Text => out.text(entries.iter().map(line).collect::<String>()),
            Format::Json => documents.push(document(query, &resource.name, &entries)),
        }
    }
    if format == Format::Json {
        output::json(out, &documents.into());
    }
    Ok(())
}

fn check_name(entity_type: EntityType, name: &str) -> Result<(), Exception> {
    if entity_type != EntityType::Topics {
        return Ok(());
    }
    ottla_metadata::commands::check_topic_name(name)
        .map_err(|refusal| ClientError::api_with(refusal.code, refusal.message.as_deref()).into())
}

/// The resources of one type.
struct Existing {
    /// In the order in which Apache Kafka's tool prints them.
    names: Vec<String>,
    /// False if the groups that only have a configuration could not be listed.
    is_complete: bool,
}

async fn existing(admin: &Admin, entity_type: EntityType) -> Result<Existing, Exception> {
    let mut is_complete = true;
    let names = match entity_type {
        EntityType::Topics => {
            let topics = admin.list_topics().await.map_err(Exception::of_call)?;
            let mut names: Vec<_> = topics.into_iter().map(|topic| topic.name).collect();
            sort_like_hash_map(&mut names, |name| name);
            names
        }
        EntityType::ClientMetrics => {
            let names = admin.list_config_resources(ConfigResource::CLIENT_METRICS);
            names.await.map_err(Exception::of_call)?
        }
        EntityType::Groups => {
            let mut names = group_ids(admin).await.map_err(Exception::of_call)?;
            is_complete = admin.check_group_coordinators().await.is_ok();
            match admin.list_config_resources(ConfigResource::GROUP).await {
                Ok(configured) => names.extend(configured),
                Err(ClientError::UnsupportedApi(_) | ClientError::Encode(_)) => is_complete = false,
                Err(error) if error.code() == Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED) => {
                    is_complete = false
                }
                Err(error) => return Err(error.into()),
            }
            in_scala_set_order(names)
        }
        _ => {
            let brokers = admin.brokers().await.map_err(Exception::of_call)?;
            let ids = brokers.iter().map(|broker| broker.id.to_string());
            ids.chain([String::new()]).collect()
        }
    };
    Ok(Existing { names, is_complete })
}

async fn group_ids(admin: &Admin) -> Result<Vec<String>, ClientError> {
    let groups = admin.list_groups(&GroupFilter::default()).await?;
    Ok(groups.into_iter().map(|group| group.id).collect())
}

/// The distinct `names` in the iteration order of an immutable Scala `Set`: that of insertion for up to four,
/// otherwise that of a hash trie with five bits per level, where a level's own elements precede its subtrees.
fn in_scala_set_order(mut names: Vec<String>) -> Vec<String> {
    fn visit(names: Vec<(u32, String)>, shift: u32, ordered: &mut Vec<String>) {
        let mut slots = vec![Vec::new(); 32];
        for (hash, name) in names {
            slots[(hash >> shift) as usize % 32].push((hash, name));
        }
        let is_leaf = |slot: &Vec<_>| slot.len() <= 1 || shift >= 30;
        let (leaves, subtrees): (Vec<_>, Vec<_>) = slots.into_iter().partition(is_leaf);
        ordered.extend(leaves.into_iter().flatten().map(|(_, name)| name));
        for subtree in subtrees {
            visit(subtree, shift + 5, ordered);
        }
    }
    let mut seen = std::collections::BTreeSet::new();
    names.retain(|name| seen.insert(name.clone()));
    if names.len() <= 4 {
        return names;
    }
    let hashed = names.into_iter().map(|name| {
        let mut hash = string_hash(&name).cast_unsigned();
        hash = hash.wrapping_add(!(hash << 9));
        hash ^= hash >> 14;
        hash = hash.wrapping_add(hash << 4);
        (hash ^ (hash >> 10), name)
    });
    let mut ordered = Vec::new();
    visit(hashed.collect(), 0, &mut ordered);
    ordered
}

fn heading(query: &Query<'_>, name: &str) -> String {
    if name.is_empty() {
        return format!(
            "Default configs for {} in the cluster are:",
            query.entity_type.plural()
        );
    }
    let scope = if query.all { "All" } else { "Dynamic" };
    format!(
        "{scope} configs for {} {name} are:",
        query.entity_type.singular()
    )
}

fn line(entry: &ConfigEntry) -> String {
    let synonyms = entry.synonyms.iter().map(|(name, value, source)| {
        let (source, value) = (ConfigEntry::source_name(*source), value.as_deref());
        format!("{source}:{name}={}", value.unwrap_or("null"))
    });
    format!(
        "  {}={} sensitive={} synonyms={{{}}}\n",
        entry.name,
        entry.value.as_deref().unwrap_or("null"),
        entry.is_sensitive,
        synonyms.collect::<Vec<_>>().join(", ")
    )
}

fn document(query: &Query<'_>, name: &str, entries: &[ConfigEntry]) -> Value {
    let configs = entries.iter().map(|entry| {
        let synonyms = entry.synonyms.iter().map(|(name, value, source)| {
            json!({"name": name, "value": value, "source": ConfigEntry::source_name(*source)})
        });
        json!({
            "name": entry.name,
            "value": entry.value,
            "source": ConfigEntry::source_name(entry.source),
            "sensitive": entry.is_sensitive,
            "readOnly": entry.read_only,
            "synonyms": synonyms.collect::<Value>(),
        })
    });
    json!({
        "entityType": query.entity_type.plural(),
        "entityName": (!name.is_empty()).then_some(name),
        "configs": configs.collect::<Value>(),
    })
}
