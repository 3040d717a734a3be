//! The links' part of the health report. Each broker reports the partitions that it leads, and one broker the rest.

use ottla_cluster_links::{LinkStatus, State, Status, Subject, TopicStatus};
use ottla_node::health::{HealthSource, LASTING, Problem, Severity};
use ottla_types::{
    Mono,
    text::{counted, joined},
};

use super::Reporter;

impl HealthSource for Reporter {
    fn report(&self, _: Mono, problems: &mut Vec<Problem>) {
        let Some(service) = self.0.upgrade() else {
            return;
        };
        let (report, is_first) = (service.report(), service.is_first());
        let lasting = service.lasting_problem(LASTING);
        problems.extend(lasting.map(|it| {
            Problem::new(
                Severity::Degraded,
                "a broker cannot run its links to other clusters",
                it,
            )
        }));
        let status = Status::of(&[report]);
        for link in &status.links {
            problems.extend(progress(link, is_first));
            of_link(link, is_first, problems);
            link.topics
                .iter()
                .for_each(|topic| of_topic(&link.name, topic, is_first, problems));
        }
        for topic in status.sealed.iter().filter(|_| is_first) {
            let text = format!(
                "The topic {topic} is sealed for a switch, and refuses producers. Check that the other cluster shows it as STOPPED before you reverse or delete it."
            );
            problems
                .push(Problem::new(Severity::Notice, "topics are sealed", text).of_topic(topic));
        }
    }
}

/// The notice with the states and the lag of the partitions that this broker leads. It is given even if all is well.
fn progress(link: &LinkStatus, is_first: bool) -> Option<Problem> {
    let count = |state: State| -> usize {
        let topics = link.topics.iter().filter(|it| it.state == state);
        topics.map(|it| it.reported().count()).sum()
    };
    let word = |state: State| match state {
        State::Mirroring => "copying".to_owned(),
        _ => state.name().to_lowercase(),
    };
    let counts = State::ALL.map(|state| (count(state), word(state)));
    let counts = counts.iter().filter(|it| it.0 > 0);
    let counts = joined(counts.map(|(count, state)| format!("{count} {state}")));
    let name = &link.name;
    let text = match link.reported_lag() {
        _ if is_first && link.copies().next().is_none() => {
            format!("The link {name} copies no topic.")
        }
        _ if counts.is_empty() => return None,
        Some(lag) => format!(
            "The link {name} has a lag of {} here. Partitions: {counts}.",
            counted(lag, "offset")
        ),
        None => format!("The link {name} has an unknown lag here. Partitions: {counts}."),
    };
    let text = match link.topics.iter().find_map(TopicStatus::throttle) {
        Some(limit) => format!("{text} It is {limit}."),
        None => text,
    };
    // The tools recognize these clauses, and fold the notice.
    let brief = match link.reported_lag() {
        None if count(State::Mirroring) > 0 => "a link has an unknown lag",
        _ => "this cluster has links to other clusters",
    };
    Some(Problem::new(Severity::Notice, brief, text))
}

fn of_link(link: &LinkStatus, is_first: bool, problems: &mut Vec<Problem>) {
    let name = &link.name;
    if link.is_paused && is_first {
        let text = format!("The link {name} is paused, so its copies fall behind.");
        problems.push(Problem::new(
            Severity::Notice,
            "a link to another cluster is paused",
            text,
        ));
    }
    let has_late_writes = |subject: &Subject| {
        let mut late = link.topics.iter().filter(|it| !it.late.is_empty());
        matches!(subject, Subject::Topic(name) if late.any(|it| it.name == *name))
    };
    for remark in link
        .remarks
        .iter()
        .filter(|it| it.is_problem || it.is_blind_spot)
    {
        let (severity, brief) = match remark.is_problem {
            true if has_late_writes(&remark.subject) => (
                Severity::Degraded,
                "the old cluster has records that this one lacks",
            ),
            true => (
                Severity::Degraded,
                "a link does not copy all that it should",
            ),
            false => (Severity::Notice, "a link cannot see all of its source"),
        };
        let step = match remark.is_problem {
            true => " Run `ottla cluster-links --describe` for its settings and its copies.",
            false => "",
        };
        let text = format!("The link {name}: {}{step}", remark.text);
        let problem = Problem::new(severity, brief, text);
        problems.push(match &remark.subject {
            Subject::Topic(topic) => problem.of_topic(topic),
            Subject::Group(group) => problem.of_group(group),
            _ => problem,
        });
    }
}

fn of_topic(link: &str, topic: &TopicStatus, is_first: bool, problems: &mut Vec<Problem>) {
    let name = &topic.name;
    let mut add = |severity, brief: &str, text: &str| {
        let text = format!("The copy {name} of the link {link}: {text}");
        problems.push(Problem::new(severity, brief, text).of_topic(name));
    };
    let is_own = topic
        .partitions
        .iter()
        .any(|it| it.problem == topic.problem);
    match (topic.state, &topic.problem) {
        (State::Failed, Some(problem)) if is_own || is_first => add(
            Severity::Degraded,
            "copies of another cluster's topics have failed",
            &problem.text,
        ),
        (State::Stopping, _) if is_first => add(
            Severity::Degraded,
            "a switch of copies is not finished",
            "It is not open yet. Repeat its --promote or --stop.",
        ),
        (State::Paused, _) if is_first => add(
            Severity::Notice,
            "copies of another cluster's topics are paused",
            "It falls behind until --resume.",
        ),
        (State::Mirroring, _) => {
            if let Some(reason) = topic.stall() {
                add(
                    Severity::Degraded,
                    "copies of another cluster's topics do not advance",
                    &reason,
                );
            }
        }
        _ => {}
    }
    let lost = topic.lost_offsets();
    if lost > 0 {
        add(
            Severity::Notice,
            "copies of another cluster's topics have gaps",
            &format!(
                "It lacks {} that the source had deleted or lost.",
                counted(lost, "offset")
            ),
        );
    }
}
