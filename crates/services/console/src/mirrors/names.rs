//! The default names of the topics in which a mirror keeps its own state.

use std::collections::BTreeSet;

/// The source in `mm2-offsets.SOURCE.internal`.
pub(super) fn source_of_positions(topic: &str) -> Option<&str> {
    topic
        .strip_prefix("mm2-offsets.")?
        .strip_suffix(".internal")
}

/// The source in `SOURCE.checkpoints.internal`.
pub(super) fn source_of_checkpoints(topic: &str) -> Option<&str> {
    topic.strip_suffix(".checkpoints.internal")
}

/// The other cluster in `mm2-offset-syncs.CLUSTER.internal`.
pub(super) fn peer_of_syncs(topic: &str) -> Option<&str> {
    topic
        .strip_prefix("mm2-offset-syncs.")?
        .strip_suffix(".internal")
}

/// The aliases of the clusters with which this one exchanges records.
pub(crate) struct Peers<'a>(pub(super) BTreeSet<&'a str>);

impl<'a> Peers<'a> {
    pub(crate) fn of(topics: impl Iterator<Item = &'a str>) -> Self {
        let topics = BTreeSet::from_iter(
            topics.filter(|it| it.ends_with(".internal") || it.ends_with(".heartbeats")),
        );
        // Applications have checkpoints too, so that name needs a second sign.
        let has_heartbeats = |alias: &&str| topics.contains(&*format!("{alias}.heartbeats"));
        let aliases = topics.iter().flat_map(|it| {
            [
                source_of_positions(it),
                source_of_checkpoints(it).filter(has_heartbeats),
                peer_of_syncs(it),
            ]
        });
        Self(aliases.flatten().collect())
    }

    /// Whether `topic` belongs to a mirror. An application may have `heartbeats` too, so that name needs a peer.
    pub(crate) fn is_bookkeeping(&self, topic: &str) -> bool {
        let is_of = |alias: &&str| {
            let rest = topic.strip_prefix(alias).unwrap_or_default();
            // `replication.policy.separator` can replace the periods.
            let words = rest.split(['.', '_', '-']).filter(|it| !it.is_empty());
            topic == "heartbeats"
                || words.clone().eq(["heartbeats"])
                || words.eq(["checkpoints", "internal"])
        };
        (topic.starts_with("mm2-") && topic.ends_with("internal"))
            || ((topic.ends_with("heartbeats") || topic.ends_with("internal"))
                && self.0.iter().any(is_of))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copies_and_the_heartbeats_of_applications_are_regular_topics() {
        let own = [
            "mm2-offsets.east.internal",
            "mm2-offset-syncs.west.internal",
            "mm2-status.east.internal",
            "north.checkpoints.internal",
            "north.heartbeats",
            "east_checkpoints_internal",
            "heartbeats",
            "east.heartbeats",
        ];
        let peers = Peers::of(own.into_iter());
        assert!(own.iter().all(|it| peers.is_bookkeeping(it)));
        for topic in [
            "east.orders",
            "devices.heartbeats",
            "east.devices.heartbeats",
            "audit.internal",
        ] {
            assert!(!peers.is_bookkeeping(topic), "{topic}");
        }
        for topic in ["heartbeats", "flink.checkpoints.internal"] {
            assert!(!Peers::of([topic].into_iter()).is_bookkeeping(topic));
        }
    }
}
