//! The health report that Ottla's tools ask for in a tagged field.
//!
//! The request needs DESCRIBE on the cluster. The text of a problem also needs DESCRIBE on the resources that it names.

use std::cmp::Reverse;

use ottla_protocol::broker::health_report::{self, HealthReport};

use crate::{
    admission::{Operation, Resource},
    api::metadata_disk,
    health::{Problem, Severity, Subject},
    request::Call,
};

/// The most problems with the same headline, so that one subsystem cannot crowd out the others.
const MAX_ALIKE: usize = 3;

pub(super) fn report(call: &Call<'_>) -> HealthReport {
    let mut all = call.node.current_problems(call.now.mono);
    all.extend(metadata_disk::problem(call.node));
    all.sort_by(|a, b| {
        let [a, b] = [&a.content, &b.content].map(|it| (Reverse(it.severity), &it.brief, &it.text));
        a.cmp(&b)
    });
    let mut problems = Vec::new();
    for alike in all.chunk_by(|a, b| a.content.brief == b.content.brief) {
        problems.extend(alike.iter().take(MAX_ALIKE).map(|it| visible(call, it)));
        if let (more @ 1.., Some(last)) =
            (alike.len().saturating_sub(MAX_ALIKE), problems.last_mut())
        {
            let noun = if last.severity == Severity::Notice {
                "notice"
            } else {
                "problem"
            };
            last.text += &format!(
                " The broker has {more} more such {noun}{}.",
                ottla_types::text::plural(more)
            );
        }
    }
    HealthReport {
        broker: call.node.node_id(),
        clock: call.now.wall,
        problems,
    }
}

fn visible(call: &Call<'_>, problem: &Problem) -> health_report::Problem {
    let mut resources = problem.subjects.iter().map(|it| match it {
        Subject::Topic(name) => Resource::Topic(name),
        Subject::Group(id) => Resource::Group(id),
        Subject::TransactionalId(id) => Resource::TransactionalId(id),
    });
    let mut content = problem.content.clone();
    if !resources.all(|it| call.access().probing().allows(Operation::Describe, it)) {
        content.text = format!(
            "For resources that this user may not describe, {}.",
            content.brief
        );
    }
    content
}
