//! `--production`: the checklist of docs/operate/production.md.

mod machine;
mod redundancy;
mod settings;

use std::fmt::Display;

use clap::ValueEnum;
use ottla_config::BrokerConfig;

use super::{
    node::Node,
    report::{Kind, Report, some_of},
    stored::{Stored, Topic},
};

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Item {
    Replication,
    Racks,
    Disks,
    Limits,
    Listeners,
    Backup,
    Failover,
}

pub(super) fn check(node: &Node, stored: Option<&Stored>, accepted: &[Item], report: &mut Report) {
    if node.scope.skips_listeners || node.scope.skips_storage {
        return report.add(
            Kind::NotChecked,
            "The production checklist, since the configuration has errors.",
        );
    }
    // The checklist is meant for a running node.
    report.remove(Kind::InUse);
    // An obstacle may be a refused setting, whose default would be judged in its place.
    let is_blocked = report.has(Kind::Obstacle);
    if is_blocked {
        report.add(
            Kind::NotChecked,
            "Whether the items of the checklist hold, since there are obstacles.",
        );
    }
    let [shared, own] = stored
        .map(|it| it.broker_settings.clone())
        .unwrap_or_default();
    let (config, _) = node.config.with_dynamic_lenient(&shared, &own);
    for item in Item::value_variants() {
        let mut review = Review {
            node,
            config: &config,
            stored,
            report,
            name: item
                .to_possible_value()
                .unwrap_or_default()
                .get_name()
                .to_owned(),
            is_accepted: accepted.contains(item),
            holds: !is_blocked,
        };
        match item {
            Item::Replication => redundancy::replication(&mut review),
            Item::Racks => redundancy::racks(&mut review),
            Item::Disks => machine::disks(&mut review),
            Item::Limits => machine::limits(&mut review),
            Item::Listeners => settings::listeners(&mut review),
            Item::Backup if !config.identity.roles.broker => continue,
            Item::Backup => settings::backup(&mut review),
            Item::Failover => settings::failover(&mut review),
        }
        if review.holds {
            review.report.add(Kind::Met, review.name);
        }
    }
}

/// The review of one item.
struct Review<'a> {
    node: &'a Node,
    /// The node's configuration with its dynamic settings.
    config: &'a BrokerConfig,
    stored: Option<&'a Stored>,
    report: &'a mut Report,
    name: String,
    is_accepted: bool,
    holds: bool,
}

impl<'a> Review<'a> {
    fn risk(&mut self, message: impl Display, remedy: impl Display) {
        self.holds = false;
        let message = format_args!("{}: {message}", self.name);
        match self.is_accepted {
            true => self.report.add(Kind::Accepted, message),
            false => self.report.advise(Kind::Risk, message, remedy),
        }
    }

    fn not_checked(&mut self, part: impl Display) {
        self.holds = false;
        match self.is_accepted {
            true => self.report.add(
                Kind::Accepted,
                format_args!("{}, not checked: {part}", self.name),
            ),
            false => self
                .report
                .add(Kind::NotChecked, format_args!("{}: {part}", self.name)),
        }
    }

    /// The cluster's metadata. An item that reads it holds only if it is the whole log of a running node.
    fn cluster(&mut self) -> Option<&'a Stored> {
        if !(self.stored.is_some_and(|it| it.is_own_log) && self.node.is_running()) {
            self.not_checked("The cluster's current brokers and topics. Run the check again beside the running node.");
        }
        self.stored
    }

    /// Reports the topics for which `is_at_risk` is true, after `message`.
    fn topics(&mut self, message: &str, remedy: &str, is_at_risk: impl Fn(&str, &Topic) -> bool) {
        use ottla_types::system_topics::{PROBE_TOPIC, RESTORE_PROBE_TOPIC};

        let topics = self.cluster().into_iter().flat_map(|it| &it.topics);
        let topics =
            topics.filter(|(name, _)| ![PROBE_TOPIC, RESTORE_PROBE_TOPIC].contains(&name.as_str()));
        let names = Vec::from_iter(
            topics
                .filter(|(name, it)| is_at_risk(name, it))
                .map(|(name, _)| name),
        );
        if !names.is_empty() {
            self.risk(format_args!("{message}: {}.", some_of(&names)), remedy);
        }
    }

    fn is(&self, key: &str, value: &str) -> bool {
        self.config
            .text(key)
            .is_some_and(|it| it.trim().eq_ignore_ascii_case(value))
    }

    fn number(&self, key: &str) -> usize {
        self.config
            .text(key)
            .and_then(|it| it.parse().ok())
            .unwrap_or(0)
    }
}

impl Topic {
    /// Whether the topic itself sets `key` to `value`.
    fn sets(&self, key: &str, value: &str) -> bool {
        self.settings
            .get(key)
            .is_some_and(|it| it.trim().eq_ignore_ascii_case(value))
    }
}
