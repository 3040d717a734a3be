//! The output of `--list` and `--describe`.

use ottla_client::Admin;
use ottla_config::patterns::Patterns;
use ottla_linking::{LinkStatus, State, TopicStatus};
use ottla_types::text::{Escaped, abridged, joined};

use crate::{
    io::{Io, Sink},
    print::output::{self, Format},
};

pub(super) async fn run(
    target: &Admin,
    (name, topics): (Option<&str>, Option<&Patterns>),
    (is_list, format): (bool, Format),
    io: &Io,
) -> Result<(), String> {
    let mut status = ottla_linking::describe(target)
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
        (link.topics).retain(|topic| topics.is_none_or(|it| it.matches(&topic.name)));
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
    counts.extend((problems > 0).then(|| format!("{problems} problem(s)")));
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
        link.source
            .clone()
            .unwrap_or_else(|| "(deleted)".to_owned()),
        topics,
        lag,
    ]
}

fn describe(link: &LinkStatus, shows_partitions: bool, out: &Sink) {
    let state = match (&link.source, &link.cluster_id) {
        (None, _) => "is deleted, but has left copies".to_owned(),
        (Some(source), None) => format!("from {source} is not set up; repeat its --create"),
        (Some(source), Some(id)) => format!(
            "from {source} (cluster {id}){}",
            if link.is_paused { ", paused" } else { "" }
        ),
    };
    out.line(Escaped(format_args!("Link {} {state}", link.name)));
    if link.topics.is_empty() {
        out.line("It has no topics.");
    } else if shows_partitions {
        let rows = link.topics.iter().flat_map(|topic| {
            let row = |cells: [String; 4]| {
                let [index, end, source_end, lag] = cells;
                [
                    topic.name.clone(),
                    index,
                    topic.state.name().to_owned(),
                    end,
                    source_end,
                    lag,
                ]
            };
            let partitions = topic.partitions.iter().map(|it| {
                let age = it
                    .source_end_age_ms
                    .filter(|_| it.lag.is_none())
                    .map(|it| format!(" ({} s ago)", it / 1000));
                [
                    it.index.to_string(),
                    number(it.end),
                    number(it.source_end) + &age.unwrap_or_default(),
                    number(it.lag),
                ]
            });
            let none = topic
                .partitions
                .is_empty()
                .then(|| ["-"; 4].map(str::to_owned));
            Vec::from_iter(partitions.chain(none).map(row))
        });
        table(
            out,
            ["TOPIC", "PARTITION", "STATE", "END", "SOURCE-END", "LAG"],
            rows,
        );
    } else {
        let rows = link
            .topics
            .iter()
            .map(|it| [it.name.clone(), it.state.name().to_owned(), lag(it)]);
        table(out, ["TOPIC", "STATE", "LAG"], rows);
    }
    show_findings(link, out);
}

fn show_findings(link: &LinkStatus, out: &Sink) {
    let mut problems = std::collections::BTreeMap::<_, Vec<_>>::new();
    for topic in &link.topics {
        topic
            .problem
            .iter()
            .for_each(|it| problems.entry(&it.text).or_default().push(&topic.name));
    }
    for (text, topics) in problems {
        let topics = abridged(topics, 3);
        out.line(Escaped(format_args!("Problem: {topics}: {text}")));
    }
    for topic in &link.topics {
        for (index, (start, end)) in topic
            .partitions
            .iter()
            .flat_map(|it| it.lost.iter().map(|range| (it.index, range)))
        {
            out.line(format_args!("Lost: {}-{index}: the source deleted offsets {start} to {} before they were copied.", topic.name, end - 1));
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
    let escaped = rows.map(|row| row.map(|cell| Escaped(cell).to_string()));
    let rows = Vec::from_iter(std::iter::once(headers.map(str::to_owned)).chain(escaped));
    let widths: [usize; N] = std::array::from_fn(|column| {
        rows.iter()
            .map(|row| row[column].chars().count())
            .max()
            .unwrap_or(0)
    });
    for row in &rows {
        let cells = row
            .iter()
            .zip(widths)
            .map(|(cell, width)| format!("{cell:width$}"));
        out.line(Vec::from_iter(cells).join("  ").trim_end());
    }
}
