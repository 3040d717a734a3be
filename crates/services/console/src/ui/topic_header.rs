//! The heading and the tabs of a topic's pages.

use askama::Template;

use crate::urls;

/// A tab of a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TopicTab {
    Records,
    Partitions,
    Consumers,
    Producers,
    Schemas,
    Settings,
    Manage,
}

/// The top of each page of a topic: `{{ header }}`.
#[derive(Template)]
#[template(path = "ui/topic_header.html")]
pub(crate) struct TopicHeader {
    name: String,
    current: TopicTab,
    read_only: bool,
    csrf: String,
}

impl askama::filters::HtmlSafe for TopicHeader {}

impl TopicHeader {
    pub(crate) fn new(frame: &super::Frame, name: &str, current: TopicTab) -> Self {
        Self {
            name: name.to_owned(),
            current,
            read_only: frame.read_only,
            csrf: frame.csrf.clone(),
        }
    }

    /// The list of the topic's connected clients.
    pub(crate) fn clients_path(&self) -> String {
        urls::with_query("/clients", [("topic", self.name.as_str())])
    }

    /// The label and the last path segment of each tab, and whether it is the current one.
    fn tabs(&self) -> impl Iterator<Item = (&'static str, &'static str, bool)> {
        let tabs = [
            (TopicTab::Records, "Records", "records"),
            (TopicTab::Partitions, "Partitions", "partitions"),
            (TopicTab::Consumers, "Consumers", "consumers"),
            (TopicTab::Producers, "Producers", "producers"),
            (TopicTab::Schemas, "Schemas", "schemas"),
            (TopicTab::Settings, "Settings", "settings"),
            (TopicTab::Manage, "Manage", "manage"),
        ];
        tabs.into_iter()
            .filter(|(tab, ..)| !(self.read_only && *tab == TopicTab::Manage))
            .map(|(tab, label, path)| (label, path, tab == self.current))
    }
}
