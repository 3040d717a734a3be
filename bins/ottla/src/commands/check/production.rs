//! `--production`: the checklist of docs/operate/production.md.

mod machine;
mod redundancy;
mod running;
mod settings;

use std::fmt::Display;

use clap::ValueEnum;
use ottla_config::BrokerConfig;

use self::running::Process;
use super::{
    Arguments,
    node::Node,
    report::{Kind, Report, some_of},
    stored::{Stored, Topic, refuses_dynamic_settings},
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

pub(super) fn check(
    node: &Node,
    stored: Option<&Stored>,
    arguments: &Arguments,
    report: &mut Report,
) {
    if node.scope.skips_listeners
        || node.scope.skips_storage
        || refuses_dynamic_settings(&node.config)
    {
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
    let process = Process::of(node);
    let settings = match &process {
        Some(process) => process.confirm_settings(&node.config),
        None if node.is_running() => Err(
            "its process cannot be seen. Run the check as its user, and in its container."
                .to_owned(),
        ),
        None => Ok(()),
    };
    if let Err(reason) = &settings {
        report.add(
            Kind::NotChecked,
            format_args!(
                "Whether the items of the checklist hold for the running server, since {reason}"
            ),
        );
    }
    let metadata = match stored.is_some_and(|it| it.is_own_log) && node.is_running() {
        true => running::confirm_metadata(node, arguments.timeout_ms),
        false => Err("Run the check again beside the running node.".to_owned()),
    };
    let [shared, own] = stored
        .map(|it| it.broker_settings.clone())
        .unwrap_or_default();
    let (config, _) = node.config.with_dynamic_lenient(&shared, &own);
    for item in Item::value_variants() {
        let mut review = Review {
            node,
            config: &config,
            process: process.as_ref(),
            stored,
            outdated: metadata.as_ref().err().map(String::as_str),
            report,
            name: item
                .to_possible_value()
                .unwrap_or_default()
                .get_name()
                .to_owned(),
            is_accepted: arguments.accept.contains(item),
            holds: !is_blocked && settings.is_ok(),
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
    process: Option<&'a Process>,
    stored: Option<&'a Stored>,
    /// The reason why `stored` may be outdated or incomplete.
    outdated: Option<&'a str>,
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

    /// The cluster's metadata. An item that reads it holds only if it is the whole and current log of a running node.
    fn cluster(&mut self) -> Option<&'a Stored> {
        if let Some(reason) = self.outdated {
            self.not_checked(format_args!(
                "The cluster's current brokers and topics. {reason}"
            ));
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
