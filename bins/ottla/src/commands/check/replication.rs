//! The comparison of the internal topics' replication factors with the number of brokers.

use ottla_types::system_topics::COORDINATOR_TOPICS;

use super::{
    node::Node,
    report::{Kind, Report},
    stored::Stored,
};

/// Warns about each topic that cannot be created yet. That is no obstacle, since further brokers may join.
pub(super) fn check(node: &Node, stored: Option<&Stored>, report: &mut Report) {
    let brokers = match stored {
        _ if !node.config.identity.roles.broker => return,
        // A new node is not registered yet.
        Some(stored) => (stored.broker_count + usize::from(node.run.formats)).max(1),
        None if node.run.is_sole_voter == Some(true) => 1,
        None => return,
    };
    for (topic, key, feature) in COORDINATOR_TOPICS.map(|it| (it.name, it.factor_key, it.users)) {
        let exists = stored.is_some_and(|it| it.topics.contains_key(topic));
        let factor = node
            .config
            .text(key)
            .and_then(|it| it.parse::<usize>().ok());
        if let Some(factor) = factor.filter(|it| *it > brokers && !exists && node.config.sets(key))
        {
            report.advise(
                Kind::Warning,
                format_args!("{feature} would not work: {key} is {factor}, but the number of known brokers is {brokers}, so {topic} cannot be created."),
                format_args!("Start more brokers, or set {key}={brokers}."),
            );
        }
    }
}
