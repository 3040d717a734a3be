//! The settings of a topic or a broker: their table, and the change of one.

pub(super) mod units;

use askama::Template;
use axum::response::Response;
use ottla_client::{Admin, AlterConfig, ConfigEntry, ConfigResource};

use crate::{
    change::{Change, Done, settle},
    error::{Error, Result},
    form::Fields,
    links,
    ui::{Frame, Listing, Section, SortKey},
    visit::Visit,
};

/// The settings of a resource. Those that are not defaults come first.
#[derive(Template)]
#[template(path = "configs/table.html")]
pub(super) struct ConfigTable {
    frame: Frame,
    list: Listing,
    rows: Vec<Row>,
    /// The setting whose form is open.
    editing: Option<Row>,
}

impl askama::filters::HtmlSafe for ConfigTable {}

#[derive(Clone)]
struct Row {
    entry: ConfigEntry,
    /// Whether the value is set on the resource itself.
    is_own: bool,
}

impl Row {
    fn value(&self) -> &str {
        self.entry.value.as_deref().unwrap_or_default()
    }

    /// The value that would apply without the resource's own.
    fn inherited(&self) -> Option<&str> {
        let mut synonyms = self.entry.synonyms.iter();
        let (name, value, _) = synonyms.find(|(.., source)| *source != self.entry.source)?;
        // A synonym such as `log.retention.hours` has another unit.
        let unit = |key: &str| key.rsplit('.').next().map(str::to_owned);
        value
            .as_deref()
            .filter(|_| unit(name) == unit(&self.entry.name))
    }

    /// The inherited value, if the resource's own differs from it.
    fn overridden(&self) -> Option<&str> {
        self.inherited()
            .filter(|it| self.is_own && *it != self.value())
    }

    fn source(&self) -> &'static str {
        match ConfigEntry::source_name(self.entry.source) {
            "DYNAMIC_TOPIC_CONFIG" => "This topic",
            "DYNAMIC_BROKER_CONFIG" if self.is_own => "This broker",
            "DYNAMIC_BROKER_CONFIG" => "Broker",
            "DYNAMIC_DEFAULT_BROKER_CONFIG" => "Cluster",
            "STATIC_BROKER_CONFIG" => "Broker's file",
            "DEFAULT_CONFIG" => "Default",
            _ => "Unknown",
        }
    }

    /// Secrets are left to the command line: a preview would show them.
    const fn is_editable(&self) -> bool {
        !self.entry.read_only && !self.entry.is_sensitive
    }
}

async fn describe(admin: &Admin, resource: &ConfigResource) -> Result<Vec<Row>> {
    let described = admin
        .describe_each_config(std::slice::from_ref(resource), true)
        .await;
    let entries = described
        .into_iter()
        .next()
        .transpose()?
        .unwrap_or_default();
    let rows = entries.into_iter().map(|entry| Row {
        is_own: entry.is_set_on(resource),
        entry,
    });
    Ok(rows.collect())
}

const fn section(resource: &ConfigResource) -> Section {
    if resource.kind == ConfigResource::TOPIC {
        Section::Topics
    } else {
        Section::Brokers
    }
}

impl ConfigTable {
    pub(super) async fn load(visit: &Visit, resource: &ConfigResource) -> Result<Self> {
        let mut rows = describe(visit.admin(), resource).await?;
        let edited = rows
            .iter()
            .find(|it| it.entry.name == visit.query.text("edit"));
        let editing = edited
            .filter(|it| it.is_editable() && !visit.settings.read_only)
            .cloned();
        let mut list = visit.listing("source");
        rows.retain(|it| list.matches(&it.entry.name));
        rows.sort_by(|left, right| left.entry.name.cmp(&right.entry.name));
        list.sort(&mut rows, |row, column| match column {
            "name" => SortKey::Text(&row.entry.name),
            _ => SortKey::number(i32::from(row.entry.source)),
        });
        Ok(Self {
            frame: visit.frame(section(resource), ""),
            rows: list.page(rows),
            list,
            editing,
        })
    }
}

/// Sets the field `name` to `value`, or removes the resource's own value if the form has `reset`.
pub(super) async fn change(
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
        .then(|| units::parse(name, form.text("value")))
        .transpose()?;

    let is_topic = resource.kind == ConfigResource::TOPIC;
    let (label, entity_type) = if is_topic {
        ("Topic", "topics")
    } else {
        ("Broker", "brokers")
    };
    let back = if is_topic {
        links::topic(&resource.name) + "/settings"
    } else {
        format!("/brokers/{}", resource.name)
    };
    let command = visit
        .command("configs")
        .arg("--alter")
        .option("--entity-type", entity_type);
    let command = command.option("--entity-name", &resource.name);
    let (alteration, command, message) = match &value {
        Some(value) => {
            let is_bracketed = value.is_empty() || value.contains([',', '=']);
            let setting = if is_bracketed {
                format!("{name}=[{value}]")
            } else {
                format!("{name}={value}")
            };
            let message = format!("Set {name} to {}.", units::describe(name, value));
            (
                AlterConfig::set(name, value),
                command.option("--add-config", setting),
                message,
            )
        }
        None => (
            AlterConfig::delete(name),
            command.option("--delete-config", name),
            format!("Reset {name}."),
        ),
    };
    let new = value.as_deref().or_else(|| row.inherited());
    let mut change = Change::new(section(resource), "Change setting", &back)
        .fact(label, &resource.name)
        .fact("Setting", name)
        .fact("Now", units::describe(name, row.value()))
        .fact(
            "New",
            new.map_or_else(
                || "The inherited value".to_owned(),
                |it| units::describe(name, it),
            ),
        )
        .command(command);
    if may_delete_records(name, row.value(), new) {
        change = change
            .destructive("With this value, the brokers may delete records that they keep now.");
    }
    let action = async {
        admin.alter_configs(resource, &[alteration]).await?;
        settle(|| async {
            let rows = describe(admin, resource).await.unwrap_or_default();
            let row = rows.iter().find(|it| it.entry.name == name);
            row.is_some_and(|it| it.is_own.then(|| it.value()) == value.as_deref())
        })
        .await;
        Ok(Done::new(message, &back))
    };
    change.run(visit, form, action).await
}

/// Whether the change shortens retention or changes the cleanup policy. An unknown `new` value may do so.
fn may_delete_records(name: &str, old: &str, new: Option<&str>) -> bool {
    // A negative limit is no limit.
    let limit = |text: &str| text.parse().unwrap_or(u64::MAX);
    match name.strip_prefix("log.").unwrap_or(name) {
        "retention.ms" | "retention.bytes" => new.is_none_or(|new| limit(new) < limit(old)),
        "cleanup.policy" => new != Some(old),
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
    }
}
