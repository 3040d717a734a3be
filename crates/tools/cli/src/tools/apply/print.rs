//! Prints a plan, as text or as JSON.

use std::fmt::Display;

use ottla_operations::cluster_file::{Subject, with_unit};
use ottla_types::text::{Escaped, by_count, counted, joined};
use serde_json::{Value, json};

use super::change::{Action, Change, Difference, Plan};
use crate::{
    io::Io,
    print::output::{self, Format},
    tools::acls,
};

pub(super) struct Screen<'a> {
    io: &'a Io,
    format: Format,
}

impl<'a> Screen<'a> {
    pub(super) const fn new(io: &'a Io, format: Format) -> Self {
        Self { io, format }
    }

    /// Prints a line of the text format.
    pub(super) fn say(&self, line: &str) {
        if self.format == Format::Text {
            self.io.out.line(line);
        }
    }

    pub(super) fn plan(&self, plan: &Plan) {
        if !plan.changes.is_empty() {
            self.say(&text(plan));
        } else if plan.obstacles.is_empty() {
            self.say("No changes. The cluster matches the files.");
        }
        for note in &plan.notes {
            self.io.err.line(format_args!("note: {note}"));
        }
        for obstacle in &plan.obstacles {
            self.io.err.line(format_args!("error: {obstacle}"));
        }
    }

    /// Prints the document of the JSON format.
    pub(super) fn document(&self, plan: &Plan, is_executed: bool) {
        if self.format != Format::Json {
            return;
        }
        let changes = plan.changes.iter().map(|change| {
            json!({
                "subject": change.subject.to_string(),
                "action": Kind::of(change).word(),
                "details": details(change),
                "losses": change.losses,
            })
        });
        let document = json!({
            "changes": Value::from_iter(changes),
            "notes": plan.notes,
            "errors": plan.obstacles,
            "executed": is_executed,
        });
        output::json(&self.io.out, &document);
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Add,
    Change,
    Remove,
}

impl Kind {
    const fn of(change: &Change) -> Self {
        match &change.action {
            Action::CreateTopic(_) | Action::Grant(_) => Self::Add,
            Action::SetPassword(new) if new.is_new_user => Self::Add,
            Action::DeleteTopic
            | Action::Revoke(_)
            | Action::DeleteCredentials { is_last: true, .. } => Self::Remove,
            _ => Self::Change,
        }
    }

    const fn word(self) -> &'static str {
        match self {
            Self::Add => "add",
            Self::Change => "change",
            Self::Remove => "remove",
        }
    }

    const fn sign(self) -> char {
        match self {
            Self::Add => '+',
            Self::Change => '~',
            Self::Remove => '-',
        }
    }
}

fn text(plan: &Plan) -> String {
    let same = |a: &Change, b: &Change| a.subject == b.subject && Kind::of(a) == Kind::of(b);
    let blocks = Vec::from_iter(plan.changes.chunk_by(same));
    let counts = [Kind::Add, Kind::Change, Kind::Remove].map(|kind| {
        let count = blocks.iter().filter(|it| Kind::of(&it[0]) == kind).count();
        format!("{count} to {}", kind.word())
    });
    let mut lines = vec![format!("Plan: {}.", joined(counts))];
    let losses: usize = plan.changes.iter().map(|it| it.losses.len()).sum();
    if losses > 0 {
        lines[0] += &format!(" It has {losses} {}.", by_count(losses, "loss", "losses"));
    }
    lines.push(String::new());
    for block in blocks {
        lines.push(format!(
            "{} {}",
            Kind::of(&block[0]).sign(),
            block[0].subject
        ));
        lines.extend(block.iter().flat_map(details).map(|it| format!("    {it}")));
        lines.extend(
            block
                .iter()
                .flat_map(|it| &it.losses)
                .map(|it| format!("    LOSS: {it}")),
        );
    }
    lines.join("\n") + "\n"
}

fn details(change: &Change) -> Vec<String> {
    let subject = &change.subject;
    match &change.action {
        Action::CreateTopic(topic) => {
            let partitions = topic.partitions.map(|it| counted(it, "partition"));
            let replicas = topic.replicas.map(|it| counted(i32::from(it), "replica"));
            let counts =
                Some(joined(partitions.into_iter().chain(replicas))).filter(|it| !it.is_empty());
            let settings = topic.config.iter().map(|(key, text)| {
                format!("{}: {}", Escaped(key), value(subject, key, Some(text)))
            });
            counts.into_iter().chain(settings).collect()
        }
        Action::AddPartitions { from, to } => vec![format!("partitions: {from} -> {to}")],
        Action::SetReplicas { from, to } => vec![match *from {
            _ if *from == [*to; 2] => format!("replicas: finish the interrupted move to {to}"),
            [fewest, most] if fewest == most => format!("replicas: {most} -> {to}"),
            [fewest, most] => format!("replicas: {fewest} to {most} -> {to}"),
        }],
        Action::DeleteTopic => Vec::new(),
        Action::Configure(_, differences) => settings(subject, differences),
        Action::SetQuotas(differences) => settings(subject, differences),
        Action::Grant(acls) | Action::Revoke(acls) => acls::in_words(acls),
        Action::SetPassword(new) => {
            let names = joined(new.mechanisms.iter().map(|it| it.mechanism_name()));
            vec![format!("new password for {names}")]
        }
        Action::DeleteCredentials { mechanisms, .. } => {
            vec![format!(
                "no password for {}",
                joined(mechanisms.iter().map(|it| it.mechanism_name()))
            )]
        }
    }
}

fn value(subject: &Subject, key: &str, value: Option<&impl Display>) -> String {
    match value.map(ToString::to_string) {
        None => "(default)".to_owned(),
        Some(text) if text.is_empty() => "(empty)".to_owned(),
        Some(text) => Escaped(with_unit(subject, key, &text)).to_string(),
    }
}

fn settings<V: Display>(subject: &Subject, differences: &[Difference<V>]) -> Vec<String> {
    let line = |it: &Difference<V>| {
        let [old, new] = [&it.old, &it.new].map(|side| value(subject, &it.key, side.as_ref()));
        format!("{}: {old} -> {new}", Escaped(&it.key))
    };
    differences.iter().map(line).collect()
}
