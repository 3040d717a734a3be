//! The quotas of users, client ids and addresses, and the SCRAM credentials of users.

use ottla_client::{
    Admin,
    admin::{
        credentials::{ScramChange, ScramMechanism},
        quotas::{self, NameFilter, QuotaEntity, Quotas},
    },
};
use ottla_operations::user_names;
use ottla_types::java::{sort_like_hash_map, string_hash};
use serde_json::{Map, Value, json};

use super::{
    changes::Changes,
    entities::{Entities, EntityType},
};
use crate::{
    io::Sink,
    java::{exception::Exception, java_map::JavaMap},
    print::{
        output::{self, Format},
        report,
    },
};

const CLIENT_QUOTAS: [&str; 4] = [
    "consumer_byte_rate",
    "controller_mutation_rate",
    "producer_byte_rate",
    "request_percentage",
];
const IP_QUOTA: &str = "connection_creation_rate";
/// The least number of SCRAM iterations, which is also the default.
const MIN_ITERATIONS: i32 = 4096;

fn is_quota(key: &str) -> bool {
    CLIENT_QUOTAS.contains(&key)
}

fn is_scram(key: &str) -> bool {
    ScramMechanism::of_mechanism(key).is_some()
}

fn refuse(message: impl Into<String>) -> Result<(), Exception> {
    Err(Exception::illegal_argument(message))
}

/// Refuses a user name that probably stands for another one, and a credential with which nobody could log in. Entries
/// that exist under such a name can still be described and deleted.
pub(super) async fn check_user(
    admin: &Admin,
    entities: &Entities,
    changes: &Changes,
) -> Result<(), Exception> {
    let Some(user) = entities.user() else {
        return Ok(());
    };
    for (_, value) in changes.added.iter().filter(|(key, _)| is_scram(key)) {
        user_names::check_for_scram(user).or_else(refuse)?;
        let password = value.split_once("password=").map_or("", |(_, it)| it);
        let is_setting = |part: &str| {
            let key = part.split_once('=').map(|(key, _)| key);
            key.and_then(|key| ottla_config::near_miss(key, ["iterations", "password"]))
                .is_some()
        };
        if password.split(',').skip(1).any(is_setting) {
            return refuse(
                "Everything after password= would become the password. Write [iterations=NUMBER,password=TEXT], with each of them once.",
            );
        }
    }
    let Err(mistake) = user_names::check(user) else {
        return Ok(());
    };
    if changes.added.is_empty() && has_entries(admin, entities, user).await? {
        return Ok(());
    }
    refuse(mistake)
}

async fn has_entries(admin: &Admin, entities: &Entities, user: &str) -> Result<bool, Exception> {
    if !quotas_of(admin, entities).await?.is_empty() {
        return Ok(true);
    }
    let users = admin.describe_scram_credentials(&[user.to_owned()]).await;
    let mut users = users.map_err(Exception::of_call)?.into_iter();
    Ok(users.any(|it| it.credentials.is_ok_and(|list| !list.is_empty())))
}

pub(super) async fn alter(
    admin: &Admin,
    entities: &Entities,
    changes: &Changes,
) -> Result<(), Exception> {
    let keys = || changes.added_keys().chain(changes.deleted_keys());
    if entities.types == [EntityType::Ips] {
        let unknown: Vec<_> = keys().filter(|key| *key != IP_QUOTA).collect();
        if !unknown.is_empty() {
            return refuse(format!(
                "Only connection quota configs can be added for 'ips' using --bootstrap-server. Unexpected config names: {}",
                unknown.join(",")
            ));
        }
        return alter_quotas(admin, entities, changes).await;
    }
    let is_user = entities.types == [EntityType::Users];
    check_keys(changes.added_keys(), is_user, "added", "Set")?;
    check_keys(changes.deleted_keys(), is_user, "deleted", "ArrayBuffer")?;
    if !keys().any(is_scram) {
        return alter_quotas(admin, entities, changes).await;
    }
    let user = entities.first_name()?;
    if user.is_empty() {
        return refuse(
            "The use of --entity-default or --user-defaults is not allowed with User SCRAM Credentials using --bootstrap-server.",
        );
    }
    if keys().any(is_quota) {
        return refuse(
            "Cannot alter both quota and SCRAM credential configs simultaneously for 'users' using --bootstrap-server.",
        );
    }
    let deleted = changes
        .deleted_keys()
        .filter_map(ScramMechanism::of_mechanism);
    let mut credentials: Vec<_> = deleted.map(ScramChange::delete).collect();
    for (key, value) in &changes.added {
        if let Some(mechanism) = ScramMechanism::of_mechanism(key) {
            credentials.push(credential(mechanism, value)?);
        }
    }
    let altered = admin.alter_scram_credentials(user, &credentials).await;
    altered.map_err(Exception::of_call)
}

/// Refuses the keys that the entity cannot have. The message prints them as the Scala `collection`.
fn check_keys<'a>(
    keys: impl Iterator<Item = &'a str>,
    is_user: bool,
    verb: &str,
    collection: &str,
) -> Result<(), Exception> {
    let mut unknown: Vec<_> = keys
        .filter(|key| !(is_quota(key) || is_user && is_scram(key)))
        .collect();
    if unknown.is_empty() {
        return Ok(());
    }
    unknown.sort_by_key(|key| is_scram(key));
    let (allowed, entity_type) = if is_user {
        ("quota and SCRAM credential", "users")
    } else {
        ("quota", "clients")
    };
    refuse(format!(
        "Only {allowed} configs can be {verb} for '{entity_type}' using --bootstrap-server. Unexpected config names: {collection}({})",
        unknown.join(", ")
    ))
}

/// Parses `[iterations=N,]password=TEXT`.
fn credential(mechanism: ScramMechanism, value: &str) -> Result<ScramChange, Exception> {
    let counted = value
        .strip_prefix("iterations=")
        .and_then(|rest| rest.split_once(','));
    let (iterations, rest) = counted.unwrap_or(("-1", value));
    let iterations = iterations
        .parse()
        .map(|count| if count == -1 { MIN_ITERATIONS } else { count });
    let name = mechanism.mechanism_name();
    match (iterations, rest.strip_prefix("password=")) {
        (Ok(iterations), Some(_)) if iterations < MIN_ITERATIONS => {
            Err(Exception::illegal_argument(format!(
                "Iterations {iterations} is less than the minimum {MIN_ITERATIONS} required for {name}"
            )))
        }
        (Ok(iterations), Some(password)) => Ok(ScramChange::set(mechanism, iterations, password)),
        _ => {
            // Anything but the count may be a misspelled password.
            let is_count = value
                .strip_prefix("iterations=")
                .is_some_and(|count| count.parse::<i32>().is_ok());
            let shown = if is_count { value } else { "[hidden]" };
            let name = name.replace('-', "_");
            Err(Exception::illegal_argument(format!(
                "Invalid credential property {name}={shown}"
            )))
        }
    }
}

async fn alter_quotas(
    admin: &Admin,
    entities: &Entities,
    changes: &Changes,
) -> Result<(), Exception> {
    let current = quotas_of(admin, entities).await?;
    let is_set = |key: &str| {
        current
            .iter()
            .flat_map(|it| &it.values)
            .any(|(name, _)| name == key)
    };
    let unset: Vec<_> = changes.deleted_keys().filter(|key| !is_set(key)).collect();
    if !unset.is_empty() {
        let message = format!("Invalid config(s): {}", unset.join(","));
        return Err(Exception::invalid_configuration(message));
    }
    let mut operations = Vec::new();
    for (key, value) in &changes.added {
        let Ok(number) = value.trim().parse::<f64>() else {
            return refuse(format!(
                "Cannot parse quota configuration value for {key}: {value}"
            ));
        };
        operations.push((key.as_str(), Some(number)));
    }
    operations.extend(changes.deleted_keys().map(|key| (key, None)));
    let types = entities.types.iter().filter_map(|it| it.quota_type());
    let entity = types
        .zip(&entities.names)
        .fold(QuotaEntity::default(), |entity, (kind, name)| {
            entity.and(kind, (!name.is_empty()).then(|| name.clone()))
        });
    admin
        .alter_quotas(&entity, &operations)
        .await
        .map_err(Exception::of_call)
}

async fn quotas_of(admin: &Admin, entities: &Entities) -> Result<Vec<Quotas>, Exception> {
    if entities.names.len() > entities.types.len() {
        return Err(Exception::illegal_argument(
            "More entity names specified than entity types",
        ));
    }
    let mut names = entities.names.iter().map(|name| match name.as_str() {
        "" => NameFilter::Default,
        name => NameFilter::Exact(name.to_owned()),
    });
    let types = entities.types.iter().filter_map(|it| it.quota_type());
    let filter: Vec<_> = types
        .map(|kind| (kind, names.next().unwrap_or(NameFilter::Any)))
        .collect();
    admin
        .describe_quotas(&filter)
        .await
        .map_err(Exception::of_call)
}

pub(super) async fn describe(
    admin: &Admin,
    entities: &Entities,
    format: Format,
    out: &Sink,
) -> Result<(), Exception> {
    let quotas = quotas_of(admin, entities).await?;
    if format == Format::Text {
        let mut order = JavaMap::with_capacity(quotas.len());
        for quota in &quotas {
            order.put(entity_hash(&quota.entity), quota);
        }
        out.text(order.into_keys().map(quota_line).collect::<String>());
    }
    let has_credentials =
        entities.types == [EntityType::Users] && !entities.names.iter().any(String::is_empty);
    let users = if has_credentials {
        let users = admin.describe_scram_credentials(&entities.names).await;
        users.map_err(Exception::of_call)?
    } else {
        Vec::new()
    };
    let mut credentials = Vec::new();
    for user in users {
        let name = &user.name;
        match (format, user.credentials) {
            (Format::Text, Ok(list)) => {
                let list = list.iter().map(|(mechanism, count)| format!("{}=iterations={count}", mechanism.mechanism_name()));
                let list = list.collect::<Vec<_>>().join(", ");
                out.line(format_args!("SCRAM credential configs for user-principal '{name}' are {list}"));
            }
            (Format::Text, Err(error)) if out.is_plain() => out.line(format_args!(
                "Error retrieving SCRAM credential configs for user-principal '{name}': {}",
                report::failed_part(out, &error.into())
            )),
            (Format::Text, Err(error)) => out.line(format_args!(
                "Error retrieving SCRAM credential configs for user-principal '{name}': ExecutionException: {}",
                Exception::from(error)
            )),
            (Format::Json, list) => credentials.extend(list?.iter().map(|(mechanism, count)| {
                json!({"user": name, "mechanism": mechanism.mechanism_name(), "iterations": count})
            })),
        }
    }
    if format == Format::Json {
        let quotas: Value = quotas.iter().map(quota_document).collect();
        output::json(
            out,
            &json!({"quotas": quotas, "scramCredentials": credentials}),
        );
    }
    Ok(())
}

/// Java's hash code of the entity, which decides the order of the lines.
fn entity_hash(entity: &QuotaEntity) -> i32 {
    let entries = entity
        .names
        .iter()
        .map(|(kind, name)| string_hash(kind.name()) ^ name.as_deref().map_or(0, string_hash));
    entries.fold(31, i32::wrapping_add)
}

fn quota_line(quota: &Quotas) -> String {
    let who = quota.entity.names.iter().map(|(kind, name)| {
        let kind = match kind {
            quotas::EntityType::User => "user-principal",
            kind => kind.name(),
        };
        name.as_ref().map_or_else(
            || format!("the default {kind}"),
            |name| format!("{kind} '{name}'"),
        )
    });
    let mut values = JavaMap::with_capacity(quota.values.len());
    // The order within a bucket is that of the map in which Apache's broker holds the values.
    let mut received: Vec<_> = quota.values.iter().collect();
    sort_like_hash_map(&mut received, |(key, _)| key);
    for (key, value) in received {
        values.put(
            string_hash(key),
            format!("{key}={}", ottla_config::Value::Double(*value)),
        );
    }
    let (who, values): (Vec<_>, Vec<_>) = (who.collect(), values.into_keys().collect());
    format!(
        "Quota configs for {} are {}\n",
        who.join(", "),
        values.join(", ")
    )
}

/// In `entity`, `null` stands for the default entity of a type.
fn quota_document(quota: &Quotas) -> Value {
    let names = quota.entity.names.iter().map(|(kind, name)| {
        let key = match kind {
            quotas::EntityType::ClientId => "clientId",
            kind => kind.name(),
        };
        (key.to_owned(), json!(name))
    });
    let values = quota
        .values
        .iter()
        .map(|(key, value)| (key.clone(), json!(value)));
    json!({"entity": names.collect::<Map<_, _>>(), "values": values.collect::<Map<_, _>>()})
}
