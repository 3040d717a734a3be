//! Typed access to the properties, which records the keys that were read and the faults that were found.

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
    fmt::Display,
    ops::RangeInclusive,
    time::Duration,
};

use ottla_config::Properties;
use ottla_types::text::Escaped;

use ottla_config::patterns::Patterns;

/// Longer keys and values are cut in messages.
const MAX_SHOWN_CHARS: usize = 120;

/// The properties of a mirror.
pub(super) struct File {
    /// The values as written. Messages show these, because a provider may supply secrets.
    written: Properties,
    resolved: Properties,
    findings: RefCell<Findings>,
    patterns: RefCell<BTreeMap<String, Result<Patterns, String>>>,
}

#[derive(Default)]
struct Findings {
    read: BTreeSet<String>,
    /// Security settings that are known to be unused on purpose.
    excused: BTreeSet<String>,
    names: BTreeSet<&'static str>,
    /// Messages with their lines, by which they are sorted. Flows that share a setting report it once.
    problems: BTreeSet<(usize, String)>,
    warnings: BTreeSet<(usize, String)>,
}

impl File {
    pub(super) fn new(written: Properties, resolved: Properties) -> Self {
        Self {
            written,
            resolved,
            findings: RefCell::default(),
            patterns: RefCell::default(),
        }
    }

    /// The settings below these prefixes. An earlier prefix takes precedence.
    pub(super) fn scope<S: AsRef<str>>(&self, prefixes: impl IntoIterator<Item = S>) -> Scope<'_> {
        Scope {
            file: self,
            prefixes: prefixes.into_iter().map(|it| it.as_ref().into()).collect(),
        }
    }

    /// The settings that nothing has read so far.
    pub(super) fn unread(&self) -> Vec<Setting<'_>> {
        let read = &self.findings.borrow().read;
        self.all().filter(|it| !read.contains(it.key)).collect()
    }

    pub(super) fn all(&self) -> impl Iterator<Item = Setting<'_>> {
        self.resolved.iter().map(|(key, value)| Setting {
            file: self,
            key,
            value,
        })
    }

    /// The names, without prefixes, that have been looked up.
    pub(super) fn known_names(&self) -> BTreeSet<&'static str> {
        self.findings.borrow().names.clone()
    }

    /// Refuses the keys that the file has twice, with different values.
    pub(super) fn refuse_contradictions(&self) {
        for (key, _, earlier) in self.written.contradicted() {
            let setting = Setting {
                file: self,
                key,
                value: "",
            };
            setting.refuse(format_args!(
                "has another value on line {earlier}. Keep one line, and separate the items of a list with commas"
            ));
        }
    }

    /// Records a fault that belongs to no line.
    pub(super) fn problem(&self, text: String) {
        self.findings
            .borrow_mut()
            .problems
            .insert((usize::MAX, text));
    }

    pub(super) fn warning(&self, text: String) {
        self.findings
            .borrow_mut()
            .warnings
            .insert((usize::MAX, text));
    }

    /// The problems and the warnings, in the order of the file.
    pub(super) fn finish(self) -> (Vec<String>, Vec<String>) {
        let Findings {
            problems, warnings, ..
        } = self.findings.into_inner();
        let texts = |set: BTreeSet<(usize, String)>| set.into_iter().map(|it| it.1).collect();
        (texts(problems), texts(warnings))
    }
}

/// `text` for a message: on one line, without control characters, and of limited length.
pub(crate) fn shown(text: &str) -> String {
    let mut shown = String::new();
    for (index, c) in text.chars().enumerate() {
        match c {
            _ if index == MAX_SHOWN_CHARS => return shown + "...",
            _ => shown.push_str(&Escaped(c).to_string()),
        }
    }
    shown
}

pub(super) const COMMENT_RULE: &str = "A comment needs a line of its own";

/// Whether a value seems to end with a comment, which a properties file reads as a part of the value.
pub(super) fn has_comment(value: &str) -> bool {
    value.contains(" #") || value.contains("\t#")
}

/// A line of the file.
#[derive(Clone, Copy)]
pub(super) struct Setting<'a> {
    file: &'a File,
    pub(super) key: &'a str,
    pub(super) value: &'a str,
}

impl Setting<'_> {
    /// Stops the start. `predicate` continues a sentence whose subject is the key.
    pub(super) fn refuse(&self, predicate: impl Display) {
        let message = self.message(predicate);
        self.file.findings.borrow_mut().problems.insert(message);
    }

    pub(super) fn warn(&self, predicate: impl Display) {
        let message = self.message(predicate);
        self.file.findings.borrow_mut().warnings.insert(message);
    }

    /// Stops the start, and shows the value. Only for settings that are not secret.
    pub(super) fn invalid(&self, reason: impl Display) {
        let value = self.file.written.get(self.key).unwrap_or_default();
        let value = value.trim();
        let advice = if has_comment(value) {
            format!(". {COMMENT_RULE}")
        } else if value.starts_with(['"', '\'']) {
            ". Write the value without quotes".to_owned()
        } else {
            String::new()
        };
        self.refuse(format_args!(
            "cannot be \"{}\": {reason}{advice}",
            shown(value)
        ));
    }

    pub(super) fn line(&self) -> Option<usize> {
        self.file.written.line_of(self.key)
    }

    pub(super) fn mark_read(&self) {
        let read = &mut self.file.findings.borrow_mut().read;
        if !read.contains(self.key) {
            read.insert(self.key.to_owned());
        }
    }

    /// Notes that the file itself explains why this security setting is unused, for example by choosing `PLAINTEXT`.
    pub(super) fn excuse(&self) {
        self.file
            .findings
            .borrow_mut()
            .excused
            .insert(self.key.to_owned());
    }

    pub(super) fn is_excused(&self) -> bool {
        self.file.findings.borrow().excused.contains(self.key)
    }

    fn message(&self, predicate: impl Display) -> (usize, String) {
        let line = self.line();
        let place = line
            .map(|line| format!("line {line}: "))
            .unwrap_or_default();
        let text = format!("{place}{} {predicate}", shown(self.key));
        (line.unwrap_or(usize::MAX), text)
    }
}

/// The settings below a list of prefixes. An invalid value is recorded as a problem, and then counts as missing.
#[derive(Clone)]
pub(super) struct Scope<'a> {
    file: &'a File,
    prefixes: Vec<String>,
}

impl<'a> Scope<'a> {
    /// The setting with the highest precedence. Those that it overrides also count as read.
    pub(super) fn get(&self, name: &'static str) -> Option<Setting<'a>> {
        self.file.findings.borrow_mut().names.insert(name);
        let is_set = |key: &String| self.file.resolved.get(key).is_some();
        let keys = self.prefixes.iter().map(|it| format!("{it}{name}"));
        let found = keys
            .filter(is_set)
            .filter_map(|key| self.file.all().find(|it| it.key == key));
        let found: Vec<_> = found.inspect(Setting::mark_read).collect();
        found.first().copied()
    }

    /// All settings whose names start with `start`, by name. They do not count as read.
    pub(super) fn starting_with(&self, start: &str) -> Vec<(&'a str, Setting<'a>)> {
        let below = |prefix: &String| {
            let named = |it: Setting<'a>| Some((it.key.strip_prefix(prefix.as_str())?, it));
            let named = self.file.all().filter_map(named);
            named
                .filter(|(name, _)| name.starts_with(start))
                .collect::<Vec<_>>()
        };
        // In order of rising precedence, so that a map keeps the right ones.
        self.prefixes.iter().rev().flat_map(below).collect()
    }

    pub(super) fn text(&self, name: &'static str) -> Option<&'a str> {
        self.get(name).map(|setting| setting.value)
    }

    /// The value that belongs to one of the words in `choices`, in any case.
    pub(super) fn choice<T: Copy>(&self, name: &'static str, choices: &[(&str, T)]) -> Option<T> {
        let setting = self.get(name)?;
        let found = choices
            .iter()
            .find(|it| it.0.eq_ignore_ascii_case(setting.value));
        if found.is_none() {
            let words: Vec<_> = choices.iter().map(|it| it.0).collect();
            setting.invalid(format_args!("expected one of {}", words.join(", ")));
        }
        found.map(|it| it.1)
    }

    pub(super) fn flag(&self, name: &'static str) -> Option<bool> {
        self.choice(name, &[("true", true), ("false", false)])
    }

    pub(super) fn number<T: TryFrom<i64>>(
        &self,
        name: &'static str,
        range: RangeInclusive<i64>,
    ) -> Option<T> {
        let setting = self.get(name)?;
        let number = setting.value.parse().ok().filter(|it| range.contains(it));
        let number = number.and_then(|it| T::try_from(it).ok());
        if number.is_none() {
            let (min, max) = range.into_inner();
            setting.invalid(format_args!("expected a whole number from {min} to {max}"));
        }
        number
    }

    /// A number from `min` to the largest Java `int`.
    pub(super) fn int<T: TryFrom<i64>>(&self, name: &'static str, min: i64) -> Option<T> {
        self.number(name, min..=i32::MAX.into())
    }

    /// A time in milliseconds. Times above the largest Java `int`, which is 24 days, are cut to it.
    pub(super) fn millis(&self, name: &'static str, min: i64) -> Option<Duration> {
        let millis: u64 = self.number(name, min..=i64::MAX)?;
        Some(Duration::from_millis(
            millis.min(i32::MAX.unsigned_abs().into()),
        ))
    }

    /// A number of replicas or partitions, or -1 for the broker's default.
    pub(super) fn count(&self, name: &'static str) -> Option<i16> {
        let count = self.number(name, -1..=i16::MAX.into())?;
        if count == 0 {
            self.get(name)?
                .invalid("expected a positive number, or -1 for the broker's default");
        }
        Some(count)
    }

    /// The interval of a job. `None` if its switch is off or the interval is negative.
    pub(super) fn interval(
        &self,
        (switch, is_on): (&'static str, bool),
        (name, default_seconds): (&'static str, i64),
    ) -> Option<Duration> {
        let is_on = self.flag(switch).unwrap_or(is_on);
        let seconds = self
            .number(name, i64::MIN..=i64::MAX)
            .unwrap_or(default_seconds);
        if seconds == 0 && is_on {
            self.get(name)?
                .invalid("expected at least 1, or a negative number to turn it off");
        }
        let seconds = u64::try_from(seconds.min(i32::MAX.into())).ok()?;
        is_on.then(|| Duration::from_secs(seconds))
    }

    /// The patterns in `setting`, or else in `default`.
    pub(super) fn patterns(&self, setting: Option<Setting<'_>>, default: &str) -> Patterns {
        let list = setting.map_or(default, |it| it.value);
        let mut compiled = self.file.patterns.borrow_mut();
        let compiled = compiled.entry(list.to_owned());
        let result = compiled.or_insert_with(|| Patterns::parse(list)).clone();
        if let (Some(setting), Err(reason)) = (setting, &result) {
            setting.invalid(format_args!(
                "it is not a usable list of regular expressions: {reason}"
            ));
        }
        result.unwrap_or_default()
    }
}
