//! The items on surviving the loss of a node or a rack.

use std::collections::BTreeMap;

use ottla_types::system_topics::COORDINATOR_TOPICS;

use super::{Review, Topic, some_of};

/// The fewest voters, brokers or replicas of which two remain after a failure.
const COPIES: usize = 3;
const MIN_ISR: &str = "min.insync.replicas";

pub(super) fn replication(review: &mut Review<'_>) {
    match review.node.run.voters.len() {
        0 => review.not_checked("The number of voters, which this node does not know yet."),
        count if count < COPIES => review.risk(
            format_args!(
                "The number of voters is {count}, so one failure stops the metadata quorum."
            ),
            "Run three or five controllers; see operate/operations.md.",
        ),
        _ => {}
    }
    if let Some(count) = review
        .cluster()
        .map(|it| it.broker_count)
        .filter(|it| *it < COPIES)
    {
        review.risk(
            format_args!("The number of brokers is {count}, too few for three replicas."),
            "Add brokers.",
        );
    }
    defaults(review);
    let default = review.number(MIN_ISR);
    review.topics(
        "These topics have fewer than three replicas",
        "With three brokers, run: ottla balance --topics NAME --replication-factor 3 --execute",
        |_, it| it.replicas.iter().any(|it| it.len() < COPIES),
    );
    review.topics(
        "These topics set min.insync.replicas=1, so a write may exist on one disk only",
        "Once they have three replicas, run: ottla configs --alter --topic NAME --add-config min.insync.replicas=2",
        |_, it| min_isr(it, 2) < 2,
    );
    review.topics(
        "These topics need all their replicas for a write, so each restart stops their producers",
        "Set their min.insync.replicas below their number of replicas.",
        |_, topic| {
            topic
                .replicas
                .iter()
                .any(|it| (COPIES..=min_isr(topic, default)).contains(&it.len()))
        },
    );
    for (key, value, effect) in [
        ("unclean.leader.election.enable", "true", "an election"),
        ("ottla.acks.all.sync", "false", "a power failure"),
    ] {
        let risk = format!("With {key}={value}, {effect} can lose acknowledged records");
        if review.is(key, value) {
            review.risk(format_args!("{risk}."), "Remove the setting.");
        }
        let message = format!("{risk} of these topics");
        review.topics(
            &message,
            "Remove the setting with ottla configs.",
            |_, it| it.sets(key, value),
        );
    }
}

/// Reviews the settings for new topics.
fn defaults(review: &mut Review<'_>) {
    let mut minimums = vec![("default.replication.factor", COPIES)];
    if review.config.identity.roles.broker {
        minimums.extend(COORDINATOR_TOPICS.map(|it| (it.factor_key, COPIES)));
        minimums.extend([
            ("transaction.state.log.min.isr", 2),
            ("share.coordinator.state.topic.min.isr", 2),
        ]);
    }
    // A key that is not set follows the number of brokers, which has its own item.
    minimums.retain(|(key, least)| review.config.sets(key) && review.number(key) < *least);
    if !minimums.is_empty() {
        let found = Vec::from_iter(
            minimums
                .iter()
                .map(|(key, _)| format!("{key}={}", review.number(key))),
        );
        let wanted = Vec::from_iter(minimums.iter().map(|(key, least)| format!("{key}={least}")));
        review.risk(
            format_args!("New topics get too few copies: {}.", found.join(", ")),
            format_args!("Set {}.", wanted.join(", ")),
        );
    }
    if review.number(MIN_ISR) < 2 {
        review.risk(
            "The default of min.insync.replicas is 1, so an acknowledged write may exist on one disk only.",
            "Set it to 2 before the first start. Later, once all topics have three replicas, run: ottla configs --alter --broker-defaults --add-config min.insync.replicas=2",
        );
    }
}

fn min_isr(topic: &Topic, default: usize) -> usize {
    topic
        .settings
        .get(MIN_ISR)
        .and_then(|it| it.trim().parse().ok())
        .unwrap_or(default)
}

pub(super) fn racks(review: &mut Review<'_>) {
    let mut racks = review
        .cluster()
        .map(|it| it.racks.clone())
        .unwrap_or_default();
    let identity = &review.config.identity;
    if identity.roles.broker {
        racks.insert(identity.node_id.0, review.config.text("broker.rack"));
    }
    let without = racks
        .iter()
        .filter(|it| it.1.as_deref().is_none_or(str::is_empty));
    let without = Vec::from_iter(without.map(|it| it.0.to_string()));
    if !without.is_empty() {
        return review.risk(
            format_args!(
                "These brokers have no rack, so all replicas of a partition may fail together: {}.",
                some_of(&without)
            ),
            "Set broker.rack to each broker's zone, and run ottla balance.",
        );
    }
    let voters = Vec::from_iter(review.node.run.voters.iter().map(|it| it.0));
    if !voters.is_empty() && survivors(&voters, &racks) * 2 <= voters.len() {
        review.risk(
            "The loss of one rack would stop the metadata quorum.",
            "Spread the voters over three racks.",
        );
    }
    let default = review.number(MIN_ISR);
    review.topics(
        "The loss of one rack would stop the writes to these topics",
        "Use three racks and three replicas, and run ottla balance.",
        |_, topic| {
            topic
                .replicas
                .iter()
                .any(|it| survivors(it, &racks) < min_isr(topic, default))
        },
    );
}

/// The number of `nodes` that remain after the loss of their most common rack. Dedicated controllers register no rack, so each
/// counts as one.
fn survivors(nodes: &[i32], racks: &BTreeMap<i32, Option<String>>) -> usize {
    let known = || nodes.iter().filter_map(|it| racks.get(it));
    nodes.len()
        - known()
            .map(|rack| known().filter(|it| *it == rack).count())
            .max()
            .unwrap_or_else(|| nodes.len().min(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fullest_rack_is_the_one_that_fails() {
        let racks =
            BTreeMap::from_iter((1..).zip(["a", "a", "b", "c"].map(|it| Some(it.to_owned()))));
        assert_eq!(
            [[1, 2, 3], [1, 3, 4], [7, 8, 9]].map(|it| survivors(&it, &racks)),
            [1, 2, 2]
        );
    }
}
