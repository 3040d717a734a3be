//! The part of the health report about stored settings that this release refuses in a change.

use ottla_config::{Scope, dynamic_mistakes, invalid_keys};
use ottla_metadata::state::ConfigKind;
use ottla_types::text::Quoted;

use super::Node;
use crate::health::{Problem, Severity};

/// The most settings that one notice names. The others appear as these are corrected.
const MAX_FINDINGS: usize = 20;

impl Node {
    /// Adds a notice for each topic, group and client metrics subscription with such settings, and for this broker and the
    /// default of all brokers.
    pub(super) fn report_stored_mistakes(&self, problems: &mut Vec<Problem>) {
        let (image, own_id) = (self.image(), self.node_id().to_string());
        for (kind, name, stored) in image.configs().iter() {
            let (scope, noun) = match kind {
                ConfigKind::TOPIC => (Scope::Topic, "topic"),
                ConfigKind::GROUP => (Scope::Group, "group"),
                ConfigKind::CLIENT_METRICS => (Scope::ClientMetrics, "client metrics subscription"),
                ConfigKind::BROKER if name.is_empty() || **name == own_id => {
                    (Scope::Broker, "broker")
                }
                _ => continue,
            };
            let mut mistakes = dynamic_mistakes(scope, stored);
            if scope == Scope::Broker && !name.is_empty() {
                mistakes.extend(self.config().unmet_dynamic_protections());
            }
            // The error about an invalid value quotes it, but this report does not need the right to describe settings.
            let invalid = invalid_keys(scope, stored).into_iter();
            let invalid = invalid
                .filter(|skipped| mistakes.iter().all(|mistake| mistake.key != skipped.key))
                .map(|skipped| {
                    format!(
                        "{} is invalid, and is skipped. The broker's log has the reason.",
                        Quoted(skipped.key)
                    )
                });
            let findings = Vec::from_iter(
                mistakes
                    .iter()
                    .map(ToString::to_string)
                    .chain(invalid)
                    .take(MAX_FINDINGS),
            );
            if findings.is_empty() {
                continue;
            }
            let owner = match name.is_empty() {
                true => "all brokers".to_owned(),
                false => format!("the {noun} {}", Quoted(name)),
            };
            let problem = Problem::new(
                Severity::Notice,
                format!("a stored {noun} setting needs a correction"),
                format!(
                    "Correct the settings of {owner} with `ottla configs`: {}",
                    findings.join(" ")
                ),
            );
            problems.push(match scope {
                Scope::Topic => problem.of_topic(name),
                Scope::Group => problem.of_group(name),
                Scope::Broker | Scope::ClientMetrics => problem,
            });
        }
    }
}
