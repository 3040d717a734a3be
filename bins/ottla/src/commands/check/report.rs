//! The findings of a check, and their two output formats.

use std::fmt::{Display, Write as _};

use ottla_types::text::Escaped;
use serde_json::json;

/// The most names that one finding lists.
const MAX_NAMES: usize = 10;

/// The kinds of findings, in the order in which they are printed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Obstacle,
    Risk,
    NotChecked,
    InUse,
    Warning,
    NoEffect,
    Change,
    Accepted,
    Met,
}

/// Each kind, with its name in JSON and its heading.
const KINDS: [(Kind, &str, &str); 9] = [
    (Kind::Obstacle, "obstacle", "Obstacles"),
    (Kind::Risk, "risk", "Risks for production"),
    (Kind::NotChecked, "not-checked", "Not checked"),
    (
        Kind::InUse,
        "in-use",
        "In use, presumably by the running server",
    ),
    (Kind::Warning, "warning", "Warnings"),
    (Kind::NoEffect, "no-effect", "Settings without effect"),
    (
        Kind::Change,
        "change",
        "Behaviour that differs from Apache Kafka",
    ),
    (Kind::Accepted, "accepted", "Accepted risks"),
    (Kind::Met, "met", "Checklist items that hold"),
];

#[derive(Debug, PartialEq, Eq)]
struct Finding {
    kind: Kind,
    message: String,
    remedy: Option<String>,
}

#[derive(Debug, Default)]
pub(super) struct Report(Vec<Finding>);

impl Report {
    pub(super) fn add(&mut self, kind: Kind, message: impl Display) {
        self.push(kind, message.to_string(), None);
    }

    pub(super) fn advise(&mut self, kind: Kind, message: impl Display, remedy: impl Display) {
        self.push(kind, message.to_string(), Some(remedy.to_string()));
    }

    fn push(&mut self, kind: Kind, message: String, remedy: Option<String>) {
        if self.0.iter().all(|it| it.message != message) {
            self.0.push(Finding {
                kind,
                message,
                remedy,
            });
        }
    }

    fn of(&self, kind: Kind) -> impl Iterator<Item = &Finding> {
        self.0.iter().filter(move |it| it.kind == kind)
    }

    pub(super) fn remove(&mut self, kind: Kind) {
        self.0.retain(|it| it.kind != kind);
    }

    pub(super) fn has(&self, kind: Kind) -> bool {
        self.of(kind).next().is_some()
    }

    pub(super) fn exit_code(&self) -> u8 {
        self.status().1
    }

    fn status(&self) -> (&'static str, u8) {
        match [Kind::Obstacle, Kind::Risk, Kind::NotChecked].map(|kind| self.of(kind).count()) {
            [0, 0, 0] => ("ready", 0),
            [0, 0, _] => ("incomplete", 1),
            [0, ..] => ("at-risk", 4),
            _ => ("blocked", 3),
        }
    }

    pub(super) fn text(&self, with_cluster: bool) -> String {
        let mut text = String::new();
        for (kind, _, heading) in KINDS {
            for (index, finding) in self.of(kind).enumerate() {
                if index == 0 {
                    writeln!(text, "{heading}").unwrap_or_default();
                }
                let mark = match kind {
                    Kind::Obstacle | Kind::Risk => format!("{}.", index + 1),
                    _ => "-".to_owned(),
                };
                writeln!(text, "{mark:>4} {}", Escaped(&finding.message)).unwrap_or_default();
                if let Some(remedy) = &finding.remedy {
                    writeln!(text, "     Remedy: {}", Escaped(remedy)).unwrap_or_default();
                }
            }
            text.extend(self.of(kind).next().map(|_| '\n'));
        }
        let verdict = match (self.of(Kind::Obstacle).count(), self.exit_code()) {
            (0, 0) => "No obstacle found.".to_owned(),
            (0, 4) => match self.of(Kind::Risk).count() {
                1 => "No obstacle, but 1 risk found. --accept ITEM allows an intended one."
                    .to_owned(),
                count => format!(
                    "No obstacle, but {count} risks found. --accept ITEM allows intended ones."
                ),
            },
            (0, _) => "No obstacle found, but the check is incomplete.".to_owned(),
            (1, _) => "1 obstacle found.".to_owned(),
            (count, _) => format!("{count} obstacles found."),
        };
        let scope = match with_cluster {
            true => "",
            false => " The other nodes were not asked; add --bootstrap-server for that.",
        };
        format!("{text}{verdict}{scope}\n")
    }

    pub(super) fn json(&self, with_cluster: bool) -> String {
        let findings = KINDS.iter().flat_map(|(kind, name, _)| {
            self.of(*kind)
                .map(move |it| json!({"kind": name, "message": it.message, "remedy": it.remedy}))
        });
        let report = json!({
            "status": self.status().0,
            "clusterAsked": with_cluster,
            "findings": Vec::from_iter(findings),
        });
        format!("{report:#}")
    }
}

/// The first names, and the number of the others.
pub(super) fn some_of(names: &[impl AsRef<str>]) -> String {
    ottla_types::text::abridged(names.iter().map(AsRef::as_ref), MAX_NAMES)
}
