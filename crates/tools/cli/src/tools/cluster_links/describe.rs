//! The output of `--list` and `--describe`.

use ottla_client::Admin;
use ottla_cluster_links::{LinkStatus, State, TopicStatus};
use ottla_config::patterns::Patterns;
use ottla_types::text::{Escaped, abridged, counted, duration, joined};

use crate::{
    io::{Io, Sink},
    print::{
        columns,
        output::{self, Format},
    },
};

/// The most groups, excluded topics and forks of a topic that the text shows. `--json` has all.
const SHOWN: usize = 20;

pub(super) async fn run(
    target: &Admin,
    (name, topics): (Option<&str>, Option<&Patterns>),
    (is_list, format): (bool, Format),
    io: &Io,
) -> Result<(), String> {
    let mut status = ottla_cluster_links::describe(target)
        .await
        .map_err(|it| it.to_string())?;
    for omission in &status.omissions {
        io.err.line(format_args!("warning: {}", Escaped(omission)));
    }
    if let Some(name) = name {
        status.links.retain(|it| it.name == name);
        if status.links.is_empty() {
            return Err(format!(
                "This cluster has no link {name}. --list shows its links."
            ));
        }
    }
    for link in &mut status.links {
        let count = link.topics.len();
        (link.topics).retain(|topic| topics.is_none_or(|it| it.matches(&topic.name)));
        if link.topics.len() < count {
            link.verdict.text += " This applies to the whole link, not only to --topics.";
        }
    }
    if format == Format::Json {
        output::json(
            &io.out,
            &serde_json::to_value(&status).map_err(|it| it.to_string())?,
        );
        return Ok(());
    }
    if status.links.is_empty() {
        io.out.line("This cluster has no links.");
    } else if is_list {
        table(
            &io.out,
            ["LINK", "SOURCE", "TOPICS", "LAG"],
            status.links.iter().map(summary),
        );
    } else {
        status
            .links
            .iter()
            .for_each(|link| describe(link, topics.is_some(), &io.out));
    }
    if !status.sealed.is_empty() && name.is_none() {
        io.out.line(format_args!(
            "Sealed for a switch: {}",
            joined(&status.sealed)
        ));
    }
    Ok(())
}

fn number(value: Option<i64>) -> String {
    value.map_or_else(|| "unknown".to_owned(), |it| it.to_string())
}

fn lag(topic: &TopicStatus) -> String {
    match topic.state {
        State::Stopped | State::Stopping => "-".to_owned(),
        _ => number(topic.lag),
    }
}

fn summary(link: &LinkStatus) -> [String; 4] {
    let counts = State::ALL.into_iter().filter_map(|state| {
        let count = link.topics.iter().filter(|it| it.state == state).count();
        (count > 0).then(|| format!("{count} {}", state.name()))
    });
    let mut counts = Vec::from_iter(counts);
    let problems = link.remarks.iter().filter(|it| it.is_problem).count();
    counts.extend((problems > 0).then(|| counted(problems, "problem")));
    let mut copies = link
        .topics
        .iter()
        .filter(|it| it.state != State::Stopped)
        .peekable();
    let lag = match copies.peek() {
        Some(_) => number(copies.map(|it| it.lag).sum()),
        None => "-".to_owned(),
    };
    let topics = if counts.is_empty() {
        "none".to_owned()
    } else {
        joined(&counts)
    };
    [
        link.name.clone(),
        link.source.clone().unwrap_or_else(|| {
            if link.is_deleted() {
                "(deleted)"
            } else {
                "unknown"
            }
            .to_owned()
        }),
        topics,
        lag,
    ]
}

fn describe(link: &LinkStatus, shows_partitions: bool, out: &Sink) {
    let state = match (&link.source, &link.cluster_id) {
        (None, _) if link.is_deleted() => "is deleted, but has left copies".to_owned(),
        (None, _) => "has copies, but no broker has read its settings".to_owned(),
        (Some(source), None) => format!("from {source} is not set up; repeat its --create"),
        (Some(source), Some(id)) => format!(
            "from {source} (cluster {id}){}",
            if link.is_paused { ", paused" } else { "" }
        ),
    };
    out.line(Escaped(format_args!("Link {} {state}", link.name)));
    out.line(&link.verdict.text);
    show_findings(link, out);
    if !link.topics.is_empty() {
        out.line("");
        if shows_partitions {
            let headers = [
                "TOPIC",
                "PARTITION",
                "STATE",
                "END",
                "SOURCE-END",
                "LAG",
                "PROGRESS",
            ];
            table(out, headers, link.topics.iter().flat_map(partition_rows));
        } else {
            let rows = link.topics.iter().map(|it| {
                [
                    it.name.clone(),
                    it.state.name().to_owned(),
                    lag(it),
                    progress(it),
                ]
            });
            table(out, ["TOPIC", "STATE", "LAG", "PROGRESS"], rows);
        }
    }
    if !link.excluded.is_empty() {
        out.line(Escaped(format_args!(
            "Not selected: {}",
            abridged(&link.excluded, SHOWN)
        )));
    }
    show_groups(link, out);
    if !link.settings.is_empty() {
        out.line("");
        let rows = link.settings.iter().map(|it| [it.0.clone(), it.1.clone()]);
        table(out, ["SETTING", "VALUE"], rows);
    }
}

fn ago(millis: Option<u64>) -> String {
    millis.map_or_else(
        || "unknown".to_owned(),
        |it| format!("{} ago", duration(it)),
    )
}

/// Until the source has answered a leader, the age counts from that leader's start, which was no progress.
fn last_progress(millis: Option<u64>, has_answer: bool) -> String {
    match millis {
        Some(age) if !has_answer => format!("none for at least {}", duration(age)),
        _ => ago(millis),
    }
}

fn progress(topic: &TopicStatus) -> String {
    let last = last_progress(topic.progress_age_ms(), topic.source_age().is_some());
    match (&topic.fork, topic.throttle()) {
        (Some(fork), _) => format!("ended at {}", abridged(&fork.ends, SHOWN)),
        (None, Some(limit)) => format!("{last}, {limit}"),
        (None, None) => last,
    }
}

fn partition_rows(topic: &TopicStatus) -> Vec<[String; 7]> {
    let none = || "-".to_owned();
    let row = |[index, end, source_end, lag, progress]: [String; 5]| {
        [
            topic.name.clone(),
            index,
            topic.state.name().to_owned(),
            end,
            source_end,
            lag,
            progress,
        ]
    };
    if let Some(fork) = &topic.fork {
        let rows = (0..).zip(&fork.ends).map(|(index, end): (i32, _)| {
            let late = topic.late.iter().find(|it| it.0 == index);
            let source_end = late.map_or_else(none, |it| it.2.to_string());
            row([
                index.to_string(),
                none(),
                source_end,
                none(),
                format!("ended at {end}"),
            ])
        });
        return rows.collect();
    }
    let partitions = topic.partitions.iter().map(|it| {
        let age = it.source_end_age_ms.filter(|_| it.lag.is_none());
        let age = age.map(|it| format!(" ({} ago)", duration(it)));
        [
            it.index.to_string(),
            number(it.end),
            number(it.source_end) + &age.unwrap_or_default(),
            number(it.lag),
            last_progress(it.progress_age_ms, it.source_end.is_some())
                + if it.is_throttled { ", throttled" } else { "" },
        ]
    });
    let empty = topic
        .partitions
        .is_empty()
        .then(|| ["-"; 5].map(str::to_owned));
    partitions.chain(empty).map(row).collect()
}

/// Shows the groups with the oldest offsets.
fn show_groups(link: &LinkStatus, out: &Sink) {
    if link.groups.is_empty() {
        return;
    }
    let mut groups = Vec::from_iter(&link.groups);
    groups.sort_by_key(|it| std::cmp::Reverse(it.age_ms.unwrap_or(u64::MAX) / 1000));
    out.line("");
    let rows = groups
        .iter()
        .take(SHOWN)
        .map(|it| [it.name.clone(), ago(it.age_ms)]);
    table(out, ["GROUP", "OFFSETS-COPIED"], rows);
    if groups.len() > SHOWN {
        out.line(format_args!("--json lists all {} groups.", groups.len()));
    }
}

fn show_findings(link: &LinkStatus, out: &Sink) {
    let mut problems = std::collections::BTreeMap::<_, Vec<_>>::new();
    for topic in &link.topics {
        let problem = topic.problem.as_ref().map(|it| it.text.clone());
        if let Some(text) = problem.or_else(|| topic.stall()) {
            problems.entry(text).or_default().push(&topic.name);
        }
    }
    for (text, topics) in problems {
        let topics = abridged(topics, 3);
        out.line(Escaped(format_args!("Problem: {topics}: {text}")));
    }
    for topic in &link.topics {
        for partition in &topic.partitions {
            let name = format!("{}-{}", topic.name, partition.index);
            for (start, end) in &partition.lost {
                out.line(format_args!(
                    "Lost: {name}: the source deleted offsets {start} to {} before they were copied, or has lost them.",
                    end - 1
                ));
            }
            if let Some((start, end)) = partition.kept {
                out.line(format_args!(
                    "Note: {name}: the source has lost offsets {start} to {}. The copy keeps them until that loss is acknowledged there.",
                    end - 1
                ));
            }
        }
    }
    let mut remarks = Vec::from_iter(&link.remarks);
    remarks.sort_by_key(|it| !it.is_problem);
    for remark in remarks {
        out.line(format_args!(
            "{}: {}",
            if remark.is_problem { "Problem" } else { "Note" },
            Escaped(&remark.text)
        ));
    }
}

fn table<const N: usize>(out: &Sink, headers: [&str; N], rows: impl Iterator<Item = [String; N]>) {
    out.text(columns::aligned(&headers, rows));
}
