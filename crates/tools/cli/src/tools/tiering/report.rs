//! The result of an audit, as text and as JSON.

use std::fmt;

use jiff::Timestamp;
use ottla_advisor::health::Status;
use ottla_types::text::{Escaped, counted};
use serde_json::{Value, json};

/// The most items that a finding lists as text, and as JSON.
const TEXT_ITEMS: usize = 10;
const JSON_ITEMS: usize = 10_000;

/// A part of the audit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Check {
    Catalogue,
    Segments,
    Offsets,
    Cleanup,
    Objects,
}

const CHECKS: [(Check, &str); 5] = [
    (Check::Catalogue, "catalogue"),
    (Check::Segments, "segments"),
    (Check::Offsets, "offsets"),
    (Check::Cleanup, "cleanup"),
    (Check::Objects, "objects"),
];

/// A kind of finding.
#[derive(Clone, Copy, Debug)]
pub(super) struct Cause {
    /// A stable name for scripts.
    pub(super) name: &'static str,
    pub(super) check: Check,
    /// The status that it gives to the audit. A finding that is only reported has [`Status::Healthy`].
    pub(super) status: Status,
    /// The items that it counts, in the singular, and their state.
    pub(super) noun: &'static str,
    pub(super) state: &'static str,
    /// The consequence and the remedy.
    pub(super) advice: &'static str,
}

/// One segment, range of offsets, topic or object.
pub(super) struct Item {
    pub(super) line: String,
    pub(super) fields: Value,
}

struct Finding {
    cause: Cause,
    count: usize,
    items: Vec<Item>,
}

pub(super) struct Report {
    location: String,
    observed_at_ms: i64,
    findings: Vec<Finding>,
    details: Vec<(Check, String)>,
    /// A sentence for each thing that was not checked.
    skipped: Vec<(Check, String)>,
    /// Sentences about things that no audit checks. They leave the status as it is.
    limits: Vec<&'static str>,
}

/// The text of `error` as a sentence on one line.
pub(super) fn sentence(error: &impl fmt::Display) -> String {
    format!("{}.", Escaped(error.to_string().trim_end_matches('.')))
}

impl Finding {
    fn brief(&self) -> String {
        format!(
            "{} {}",
            counted(self.count, self.cause.noun),
            self.cause.state
        )
    }

    fn text(&self) -> String {
        format!("{}. {}", self.brief(), self.cause.advice)
    }
}

impl Report {
    pub(super) fn new(location: &str, observed_at_ms: i64) -> Self {
        Self {
            location: location.to_owned(),
            observed_at_ms,
            findings: Vec::new(),
            details: Vec::new(),
            skipped: Vec::new(),
            limits: Vec::new(),
        }
    }

    /// Adds a finding, unless there are no `items`. Findings are added with the worst first.
    pub(super) fn add<T>(&mut self, cause: Cause, items: &[T], describe: impl Fn(&T) -> Item) {
        if !items.is_empty() {
            self.findings.push(Finding {
                cause,
                count: items.len(),
                items: items.iter().take(JSON_ITEMS).map(describe).collect(),
            });
        }
    }

    pub(super) fn set_detail(&mut self, check: Check, detail: String) {
        self.details.push((check, detail));
    }

    pub(super) fn skip(&mut self, check: Check, reason: String) {
        self.skipped.push((check, reason));
    }

    pub(super) fn note_limit(&mut self, limit: &'static str) {
        self.limits.push(limit);
    }

    pub(super) fn skip_all(&mut self, reason: &str) {
        self.skipped
            .extend(CHECKS.map(|(check, _)| (check, reason.to_owned())));
    }

    fn skipped(&self, check: Check) -> Option<&str> {
        self.skipped
            .iter()
            .find(|it| it.0 == check)
            .map(|it| &*it.1)
    }

    fn detail(&self, check: Check) -> &str {
        self.details
            .iter()
            .find(|it| it.0 == check)
            .map_or("not checked", |it| &it.1)
    }

    fn status_of(&self, check: Check) -> Status {
        let causes = self.findings.iter().map(|it| it.cause);
        let found = causes.filter(|it| it.check == check).map(|it| it.status);
        let skipped = self.skipped(check).map(|_| Status::Unknown);
        found.chain(skipped).fold(Status::Healthy, Status::max)
    }

    pub(super) fn status(&self) -> Status {
        let all = CHECKS.iter().map(|(check, _)| self.status_of(*check));
        all.fold(Status::Healthy, Status::max)
    }

    fn summary(&self) -> String {
        let worst = self
            .findings
            .iter()
            .filter(|it| it.cause.status == self.status());
        let worst = Vec::from_iter(worst.map(Finding::brief)).join("; ");
        match self.status() {
            Status::Healthy => "Healthy.".to_owned(),
            Status::Degraded => format!("Degraded: {worst}."),
            Status::Failing => format!("Failing: {worst}."),
            _ => {
                let skipped = CHECKS
                    .iter()
                    .filter(|(check, _)| self.skipped(*check).is_some());
                let names = Vec::from_iter(skipped.map(|(_, name)| *name));
                format!("Unknown: {} could not be checked.", names.join(", "))
            }
        }
    }

    fn notes(&self) -> Vec<&str> {
        let mut notes = Vec::from_iter(self.skipped.iter().map(|it| &*it.1));
        notes.dedup();
        notes.extend(&self.limits);
        notes
    }

    pub(super) fn document(&self) -> Value {
        let finding = |it: &Finding| {
            json!({
                "cause": it.cause.name,
                "status": it.cause.status.name(),
                "text": it.text(),
                "count": it.count,
                "items": Vec::from_iter(it.items.iter().map(|it| &it.fields)),
            })
        };
        let checks = CHECKS.map(|(check, name)| {
            json!({
                "name": name,
                "status": self.status_of(check).name(),
                "detail": self.detail(check),
                "skipped": self.skipped(check),
            })
        });
        json!({
            "status": self.status().name(),
            "summary": self.summary(),
            "observedAtMs": self.observed_at_ms,
            "bucket": self.location,
            "findings": Value::from_iter(self.findings.iter().map(finding)),
            "notes": self.notes(),
            "checks": checks,
        })
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}\n", self.summary())?;
        for finding in &self.findings {
            writeln!(f, "{}", finding.text())?;
            for item in finding.items.iter().take(TEXT_ITEMS) {
                writeln!(f, "  {}", item.line)?;
            }
            if finding.count > TEXT_ITEMS {
                writeln!(
                    f,
                    "  and {} more; see --output json",
                    finding.count - TEXT_ITEMS
                )?;
            }
            writeln!(f)?;
        }
        for note in self.notes() {
            writeln!(f, "Note: {note}\n")?;
        }
        writeln!(f, "{:14}{:10}DETAIL", "CHECK", "STATUS")?;
        for (check, name) in CHECKS {
            writeln!(
                f,
                "{name:14}{:10}{}",
                self.status_of(check).name(),
                self.detail(check)
            )?;
        }
        write!(f, "\nChecked {}", Escaped(&self.location))?;
        if let Ok(time) = Timestamp::from_millisecond(self.observed_at_ms) {
            write!(f, " at {}", time.strftime("%F %T UTC"))?;
        }
        f.write_str(".")
    }
}
