//! The settings of a topic or a broker: their table, and the change of one.

mod catalog;
mod edit;
pub(super) mod hazards;
mod server;
pub(super) mod units;

use askama::Template;
use ottla_client::{Admin, ConfigEntry, ConfigResource};
use ottla_config::Key;

pub(super) use self::edit::change;
use self::server::Server;
use crate::{
    error::Result,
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
    /// The definition, unless Ottla does not know the setting.
    key: Option<&'static Key>,
    /// The reason why the server accepts no new value.
    refusal: Option<&'static str>,
    /// The reason why the server ignores the value.
    no_effect: Option<String>,
}

impl Row {
    fn value(&self) -> &str {
        self.entry.value.as_deref().unwrap_or_default()
    }

    /// The value that would apply without the resource's own.
    fn inherited(&self) -> Option<String> {
        let mut synonyms = self.entry.synonyms.iter();
        let is_inherited = |source: &i8| !self.is_own || *source != self.entry.source;
        let (name, value, _) =
            synonyms.find(|(_, value, source)| value.is_some() && is_inherited(source))?;
        units::of_synonym(&self.entry.name, name, value.as_deref()?)
    }

    /// The inherited value, if the resource's own differs from it.
    fn overridden(&self) -> Option<String> {
        self.inherited()
            .filter(|it| self.is_own && it != self.value())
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

    /// Whether the row has an Edit link. A stored value that the server would now refuse can still be reset.
    const fn is_offered(&self) -> bool {
        self.is_editable() && (self.refusal.is_none() || self.is_own)
    }

    fn description(&self) -> String {
        self.key.map_or("", |it| it.doc).replace('`', "")
    }

    /// The reason why a change is impossible or pointless.
    fn remark(&self) -> Option<&str> {
        self.no_effect
            .as_deref()
            .or_else(|| self.refusal.filter(|_| self.is_editable()))
    }

    /// The values of an enumerated setting.
    fn choices(&self) -> Option<Vec<String>> {
        catalog::choices(self.key?, self.value())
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
    let server = Server::of(admin, resource).await;
    let rows = entries.into_iter().map(|entry| {
        let key = catalog::find(catalog::scope(resource), &entry.name);
        Row {
            is_own: entry.is_set_on(resource),
            key,
            refusal: key
                .filter(|it| it.name == entry.name)
                .and_then(|it| server.refusal(it)),
            no_effect: key.and_then(|it| server.no_effect(it)),
            entry,
        }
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
            .filter(|it| it.is_offered() && !visit.settings.read_only)
            .cloned();
        let mut list = visit.listing("source");
        rows.retain(|it| list.matches(&format!("{} {}", it.entry.name, it.description())));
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
