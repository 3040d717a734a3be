//! The change of one setting.

use std::slice;

use axum::response::Response;
use ottla_client::{Admin, AlterConfig, ConfigResource, ErrorCode};
use ottla_operations::records::Topic;
use ottla_types::{Saturate, system_topics::SystemTopic};

use super::{Row, catalog, describe, hazards::Proposal, section, units};
use crate::{
    change::{Change, Done, settle},
    command::CommandLine,
    error::{Error, Result},
    form::Fields,
    urls,
    visit::Visit,
};

/// The default of the topic setting `name`, from a broker. A topic's description omits those of its `synonyms` that have another
/// unit, such as `log.retention.hours`.
async fn brokers_default(admin: &Admin, name: &str, synonyms: &[&str]) -> Result<Option<String>> {
    let Some(broker) = admin.brokers().await?.pop() else {
        return Ok(None);
    };
    let values = match admin
        .config_values(ConfigResource::broker(broker.id), synonyms)
        .await
    {
        Err(error) if error.code() == Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED) => {
            return Ok(None);
        }
        values => values?,
    };
    Ok(synonyms
        .iter()
        .find_map(|it| units::of_synonym(name, it, values.get(*it)?)))
}

/// Sets the field `name` to `value`, or removes the resource's own value if the form has `reset`.
pub(crate) async fn change(
    visit: &Visit,
    resource: &ConfigResource,
    form: &Fields,
) -> Result<Response> {
    let (admin, name) = (visit.admin(), form.text("name"));
    let rows = describe(admin, resource).await?;
    let row = rows
        .iter()
        .find(|it| it.entry.name == name && it.is_editable());
    let row = row.ok_or_else(|| {
        Error::invalid(format!("The console cannot change the setting \"{name}\"."))
    })?;
    let value = (!form.has("reset"))
        .then(|| units::parse(name, form.text("value")).map_err(|it| it.at("value")))
        .transpose()?;
    let alteration = match &value {
        Some(value) => AlterConfig::set(name, value),
        None => AlterConfig::delete(name),
    };
    let (label, back) = match resource.kind {
        ConfigResource::TOPIC => ("Topic", urls::topic(&resource.name) + "/settings"),
        _ => ("Broker", format!("/brokers/{}", resource.name)),
    };
    let mut new = value.clone().or_else(|| row.inherited());
    if let (None, Some(key), ConfigResource::TOPIC) = (&new, row.key, resource.kind) {
        new = brokers_default(admin, name, key.synonyms).await?;
    }
    let new = new.as_deref();
    let new_text = new.map_or_else(
        || "The inherited value".to_owned(),
        |it| units::describe(name, it),
    );
    let old_text = units::describe(name, row.value());
    let mut change = Change::new(section(resource), "Change setting", &back)
        .fact(label, &resource.name)
        .fact("Setting", name)
        .fact("Now", &old_text)
        .fact("New", &new_text)
        .command(command(visit, resource, &alteration));
    if may_delete_records(name, row.value(), new) {
        change = change
            .destructive("With this value, the brokers may delete records that they keep now.");
        if resource.kind == ConfigResource::TOPIC
            && let Some(row) = SystemTopic::named(&resource.name)
        {
            change = change.warning(format!("This topic holds {}.", row.holds));
        }
    }
    change = row.no_effect.iter().fold(change, Change::warning);
    let alterations = slice::from_ref(&alteration);
    match admin.validate_configs(resource, alterations).await {
        Err(error) if error.code() == Some(ErrorCode::INVALID_CONFIG) && value.is_some() => {
            return Err(Error::from(error).at("value"));
        }
        Err(error) => change = change.failed_validation(error),
        Ok(()) => {}
    }
    let mut replicas = None;
    if resource.kind == ConfigResource::TOPIC {
        let topic = Topic::open(admin, &resource.name).await?;
        let partitions = topic.metadata().partitions.iter();
        replicas = partitions.map(|it| it.replicas.len().saturate()).min();
        change = change.of_topic(topic.metadata().id);
    }
    change = match new {
        Some(new) => add_hazards(change, resource, &rows, name, new, replicas),
        None => change.unchecked("The inherited value is unknown, and so is its effect on writes."),
    };
    let action = async {
        admin.alter_configs(resource, alterations).await?;
        settle(|| is_visible(admin, resource, &alteration)).await;
        let message = match (&value, new) {
            (Some(_), _) => format!("Set {name} to {new_text}."),
            (None, Some(_)) => format!("Reset {name}. It now inherits {new_text}."),
            (None, None) => format!("Reset {name}."),
        };
        Ok(Done::new(format!("{message} It was {old_text}."), &back))
    };
    change.run(visit, form, action).await
}

fn command(visit: &Visit, resource: &ConfigResource, alteration: &AlterConfig) -> CommandLine {
    let entity_type = match resource.kind {
        ConfigResource::TOPIC => "topics",
        _ => "brokers",
    };
    let command = visit
        .command("configs")
        .arg("--alter")
        .option("--entity-type", entity_type)
        .option("--entity-name", &resource.name);
    let name = &alteration.name;
    match &alteration.value {
        Some(value) if value.is_empty() || value.contains([',', '=']) => {
            command.option("--add-config", format!("{name}=[{value}]"))
        }
        Some(value) => command.option("--add-config", format!("{name}={value}")),
        None => command.option("--delete-config", name),
    }
}

async fn is_visible(admin: &Admin, resource: &ConfigResource, alteration: &AlterConfig) -> bool {
    let described = admin
        .describe_config_keys(slice::from_ref(resource), &[&alteration.name])
        .await;
    let mut entries = described.iter().flatten().flatten();
    entries
        .any(|it| it.value.as_ref().filter(|_| it.is_set_on(resource)) == alteration.value.as_ref())
}

/// Warns of the writes that fail once the setting `name` is `new`. `replicas` is the fewest that a partition of the topic has.
fn add_hazards(
    mut change: Change,
    resource: &ConfigResource,
    rows: &[Row],
    name: &str,
    new: &str,
    replicas: Option<i64>,
) -> Change {
    let is_topic = resource.kind == ConfigResource::TOPIC;
    let values = rows
        .iter()
        .map(|it| (&*it.entry.name, it.value()))
        .chain([(name, new)]);
    let values = values.map(|(name, value)| (catalog::topic_key(name).unwrap_or(name), value));
    let proposal = Proposal {
        values: values.collect(),
        replicas,
    };
    let inheritor = catalog::topic_key(name).filter(|_| !is_topic);
    if let Some(key) = inheritor {
        change = change.fact("Applies to", format!("This broker's replicas of all topics without their own {key}, including internal topics"));
    }
    let warnings = proposal.warnings(Some(inheritor.unwrap_or(name)));
    warnings.into_iter().fold(change, Change::warning)
}

/// Whether the change shortens retention or changes the cleanup policy. An unknown `new` value may do so.
fn may_delete_records(name: &str, old: &str, new: Option<&str>) -> bool {
    // A negative limit is no limit.
    let limit = |text: &str| text.parse().unwrap_or(u64::MAX);
    match name.strip_prefix("log.").unwrap_or(name) {
        "retention.ms" | "retention.bytes" => new.is_none_or(|new| limit(new) < limit(old)),
        "cleanup.policy" => new != Some(old),
        "remote.storage.enable" => old.eq_ignore_ascii_case("true") && new != Some(old),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_shorter_retention_is_destructive() {
        let cases = [("-1", "5"), ("9", "5"), ("5", "9"), ("5", "-1")];
        let results = cases.map(|(old, new)| may_delete_records("retention.ms", old, Some(new)));
        assert_eq!(results, [true, true, false, false]);
        assert!(may_delete_records(
            "remote.storage.enable",
            "true",
            Some("false")
        ));
        assert!(!may_delete_records(
            "remote.storage.enable",
            "false",
            Some("true")
        ));
    }
}
