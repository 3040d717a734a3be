//! Detection of flows that would copy a topic in a circle.
//!
//! The default policy prevents that with the aliases in topic names. Flows that keep names have no such protection.

use std::collections::BTreeSet;

use super::{file::File, flow::Flow, resolve::is_name_part};

/// The number of topic names that are tried.
const MAX_EXAMPLES: usize = 500;

/// Refuses a circle for which an example can be derived from `topics`. Any other is found when its topic is.
pub(super) fn check(file: &File, flows: &[Flow]) {
    let keep_names = |flow: &&Flow| flow.enabled && flow.remote_topic("topic") == "topic";
    let flows: Vec<&Flow> = flows.iter().filter(keep_names).collect();
    let Some(circle) = in_circles(flows) else {
        return;
    };
    let patterns = circle
        .iter()
        .flat_map(|flow| flow.topics.filter.include.items.iter());
    let examples = patterns.map(|pattern| {
        let name = pattern.replace(".*", "example").replace(".+", "example");
        name.replace(['\\', '^', '$'], "")
    });
    let examples: BTreeSet<String> = examples.filter(|it| is_name_part(it)).collect();
    let names = |flows: &[&Flow]| {
        flows
            .iter()
            .map(ToString::to_string)
            .collect::<Vec<_>>()
            .join(", ")
    };
    for topic in examples.iter().take(MAX_EXAMPLES) {
        let copies = |flow: &&Flow| flow.copies(topic) && flow.remote_topic(topic) == *topic;
        if let Some(circle) = in_circles(circle.iter().copied().filter(copies).collect()) {
            return file.problem(format!(
                "the flows {} keep topic names, so they would copy the records of a topic such as {topic} in a circle \
                 without end. Give them different topics, or use the default replication.policy.class",
                names(&circle)
            ));
        }
    }
}

/// The flows that remain when those at the start or end of a chain are removed repeatedly. `None` if there are none.
fn in_circles(mut flows: Vec<&Flow>) -> Option<Vec<&Flow>> {
    loop {
        let sources: BTreeSet<&str> = flows.iter().map(|it| &*it.source.name).collect();
        let targets: BTreeSet<&str> = flows.iter().map(|it| &*it.target.name).collect();
        let before = flows.len();
        flows.retain(|it| targets.contains(&*it.source.name) && sources.contains(&*it.target.name));
        if flows.len() == before {
            return (before > 0).then_some(flows);
        }
    }
}
