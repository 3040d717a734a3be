//! Detection of topics whose records would return to their source.
//!
//! The default policy prevents loops, because a topic's name lists the clusters that it has been on. The identity
//! policy does not, nor do flows with different policies or separators.

use crate::config::Flow;

/// The route, such as `A->B->A`, on which `flows` would copy the records of `topic` back to the source of `flow`.
pub(super) fn route_back(flow: &Flow, flows: &[Flow], topic: &str) -> Option<String> {
    if names_prevent_loops(flow, flows) {
        return None;
    }
    let mut route = vec![&*flow.source.name, &*flow.target.name];
    let mut seen = Vec::new();
    extend(&mut route, flow.remote_topic(topic), flows, &mut seen).then(|| route.join("->"))
}

/// Whether `topic` on the last cluster of `route` reaches the first. If so, `route` is completed.
///
/// `seen` has the clusters and names that were tried, so that a mesh of identity flows takes polynomial time.
fn extend<'a>(
    route: &mut Vec<&'a str>,
    topic: String,
    flows: &'a [Flow],
    seen: &mut Vec<(&'a str, String)>,
) -> bool {
    let (Some(&origin), Some(&here)) = (route.first(), route.last()) else {
        return false;
    };
    let place = (here, topic);
    if seen.contains(&place) {
        return false;
    }
    seen.push(place.clone());
    let (_, topic) = place;
    for next in flows.iter().filter(|next| next.source.name == here) {
        let there = &*next.target.name;
        let is_back = there == origin;
        if !is_back && route.contains(&there) || !next.copies(&topic) {
            continue;
        }
        route.push(there);
        if is_back || extend(route, next.remote_topic(&topic), flows, seen) {
            return true;
        }
        route.pop();
    }
    false
}

/// Whether the names of remote topics prevent all loops.
fn names_prevent_loops(flow: &Flow, flows: &[Flow]) -> bool {
    flows.iter().all(|it| {
        let separator = &it.policy.separator;
        it.policy.identity.is_none()
            && *separator == flow.policy.separator
            && !it.source.alias.contains(separator)
            && [&it.source, &it.target]
                .iter()
                .all(|side| side.alias == side.name)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::MirrorConfig;

    const IDENTITY: &str =
        "replication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy";

    /// The route back of `topic` for the flow `A->B`, with `flows` enabled.
    fn route(flows: &[&str], properties: &str, topic: &str) -> Option<String> {
        let mut file =
            format!("clusters = A, B, C\nemit.heartbeats.enabled = false\n{properties}\n");
        for cluster in ["A", "B", "C"] {
            file += &format!("{cluster}.bootstrap.servers = localhost:1\n");
        }
        for flow in flows {
            file += &format!("{flow}.enabled = true\n");
        }
        let config = MirrorConfig::parse(file).unwrap();
        route_back(&config.flows()[0], &config.enabled_flows, topic)
    }

    #[test]
    fn a_ring_that_keeps_names_loops_for_the_topics_that_every_flow_selects() {
        let ring = ["A->B", "B->C", "C->A"];
        let topics =
            format!("{IDENTITY}\nA->B.topics = a.*\nB->C.topics = .*b.*\nC->A.topics = .*c");
        assert_eq!(route(&ring, &topics, "abc").unwrap(), "A->B->C->A");
        assert_eq!(route(&ring, &topics, "ab"), None);
        assert_eq!(route(&ring, &topics, "heartbeats"), None);
        assert_eq!(route(&ring[..2], &topics, "abc"), None);
        assert_eq!(route(&ring, "", "abc"), None);
    }

    #[test]
    fn flows_that_do_not_recognize_each_others_names_loop() {
        let both = ["A->B", "B->A"];
        for properties in [
            "B->A.replication.policy.separator = _",
            "A->B.source.cluster.alias = east",
            &format!("A->B.{IDENTITY}"),
        ] {
            assert_eq!(route(&both, properties, "t").unwrap(), "A->B->A");
        }
    }
}
