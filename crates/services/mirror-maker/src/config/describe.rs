//! The effective settings of a flow, for people.

use std::time::Duration;

use ottla_client::{AutoOffsetReset, Connector, Isolation};

use ottla_config::patterns::Filter;

use super::{
    file::shown,
    flow::{Flow, Guarantee, InternalTopic, Side},
};

impl Flow {
    /// The main effective settings, as labels and texts. The wording may change between releases.
    #[must_use]
    pub fn describe(&self) -> Vec<(&'static str, String)> {
        let mut lines = vec![("target", addresses(&self.writer.connector))];
        if self.enabled {
            lines.insert(0, ("source", addresses(&self.source.consumer.connector)));
            lines.extend(self.describe_copy());
            lines.extend(self.describe_groups());
        }
        let heartbeats = self.heartbeats.as_ref();
        let heartbeats = heartbeats.map(|it| {
            format!(
                "{}, {}",
                place(&it.topic, &self.target),
                every(Some(it.interval))
            )
        });
        lines.push(("heartbeats", or_off(heartbeats)));
        lines
    }

    fn describe_copy(&self) -> Vec<(&'static str, String)> {
        let (topics, consumer) = (&self.topics, &self.source.consumer.config);
        let guarantee = match self.guarantee {
            Guarantee::ExactlyOnce => "exactly once",
            Guarantee::AtLeastOnce => "at least once",
        };
        let isolation = match consumer.isolation {
            Isolation::ReadCommitted => "committed records only",
            Isolation::ReadUncommitted => "including aborted records",
        };
        let codec = match self.writer.has_compression {
            true => self.writer.config.compression.name(),
            false => "as on the source",
        };
        let start = match consumer.auto_offset_reset {
            AutoOffsetReset::Earliest => "the earliest offset",
            AutoOffsetReset::Latest => "the latest offset",
            AutoOffsetReset::None => "an error",
        };
        let group = self.start_group.as_deref();
        let group = group.map(|it| format!("the offset of the group {}, else ", shown(it)));
        let refresh = topics
            .refresh
            .map_or_else(|| "only at the start".to_owned(), |it| every(Some(it)));
        vec![
            ("topics", selection(&topics.filter)),
            (
                "remote topics",
                format!(
                    "{}, {}",
                    self.remote_topic("TOPIC"),
                    replicas(topics.replication_factor)
                ),
            ),
            (
                "delivery",
                format!("{guarantee}, {isolation}, compression {codec}"),
            ),
            ("positions", place(&self.worker.positions, &self.target)),
            (
                "without a position",
                format!("{}{start}", group.unwrap_or_default()),
            ),
            ("new topics", refresh),
            ("topic settings", every(topics.sync_configs)),
            ("ACLs", every(topics.sync_acls)),
        ]
    }

    fn describe_groups(&self) -> Vec<(&'static str, String)> {
        let syncs = self
            .offset_syncs
            .as_ref()
            .map(|it| place(&it.topic, self.side(it.location)));
        let mut lines = vec![("offset syncs", or_off(syncs))];
        match &self.checkpoints {
            None => lines.push(("checkpoints", or_off(None))),
            Some(it) => lines.extend([
                (
                    "checkpoints",
                    format!(
                        "{}, {}",
                        place(&it.topic, &self.target),
                        every(Some(it.interval))
                    ),
                ),
                ("groups", selection(&it.groups)),
                ("group offset sync", every(it.sync_group_offsets)),
            ]),
        }
        lines
    }
}

fn addresses(connector: &Connector) -> String {
    let address = |(host, port): &(String, u16)| match host.contains(':') {
        true => format!("[{host}]:{port}"),
        false => format!("{host}:{port}"),
    };
    let addresses: Vec<_> = connector.config.bootstrap.iter().map(address).collect();
    addresses.join(",")
}

fn selection(filter: &Filter) -> String {
    let list = |items: &[String]| {
        items
            .iter()
            .map(|it| shown(it))
            .collect::<Vec<_>>()
            .join(", ")
    };
    match (&*filter.include.items, &*filter.exclude.items) {
        ([], _) => "none".to_owned(),
        (include, []) => list(include),
        (include, exclude) => format!("{} except {}", list(include), list(exclude)),
    }
}

fn place(topic: &InternalTopic, side: &Side) -> String {
    format!(
        "{} on {}, {}",
        topic.name,
        side.name,
        replicas(topic.replication_factor)
    )
}

fn replicas(factor: i16) -> String {
    match factor {
        -1 => "the broker's replication factor".to_owned(),
        _ => format!("replication factor {factor}"),
    }
}

fn every(interval: Option<Duration>) -> String {
    or_off(interval.map(|it| format!("every {} s", it.as_secs())))
}

fn or_off(text: Option<String>) -> String {
    text.unwrap_or_else(|| "off".to_owned())
}
