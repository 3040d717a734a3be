//! The public API as a list of facts, its text form, and the comparison of two lists.
//!
//! A line of the text has up to four columns, separated by tabs: the subject, the kinds, the signature, and the needed Cargo features.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use super::{
    features::Features,
    names::{TYPE_KINDS, crate_of},
};
use crate::{
    codegen::releases::{LATER, module_of},
    steps::StepError,
};

#[cfg(test)]
mod tests;

/// The end of the signature of a type that can get more fields or variants.
pub(super) const OPEN: &str = "{..}";

/// Something that a program can rely on.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Fact {
    /// A crate, a public path, or the type that implements a trait.
    pub(super) subject: String,
    /// Such as `fn`, `field`, `impl Clone` or `feature tls`.
    pub(super) kind: String,
    pub(super) signature: String,
    pub(super) features: Features,
    /// Whether it is private or `#[doc(hidden)]`. A release promises nothing about it, and the text leaves it out.
    pub(super) is_hidden: bool,
}

/// The facts of a workspace, in sorted order.
pub(super) struct Listing(Vec<Fact>);

impl Listing {
    pub(super) fn new(mut facts: Vec<Fact>) -> Self {
        facts.sort();
        facts.dedup();
        Self(facts)
    }

    /// Reads the text form.
    pub(super) fn parse(text: &str) -> Result<Self, StepError> {
        let mut facts = Vec::new();
        for line in text.lines() {
            let mut columns = line.split('\t');
            let [subject, kinds, signature, features, rest] =
                std::array::from_fn(|_| columns.next().unwrap_or_default());
            if kinds.is_empty() || !rest.is_empty() {
                return Err(StepError::Check(format!(
                    "invalid line in the list of the released API: {line}"
                )));
            }
            facts.extend(kinds.split(" | ").map(|kind| Fact {
                subject: subject.to_owned(),
                kind: kind.to_owned(),
                signature: signature.to_owned(),
                features: features.split_whitespace().map(str::to_owned).collect(),
                is_hidden: false,
            }));
        }
        Ok(Self::new(facts))
    }

    pub(super) fn has(&self, subject: &str, kind: &str) -> bool {
        !self.find(subject, kind).is_empty()
    }

    /// The paths under which types and traits are listed with their members.
    pub(super) fn type_names(&self) -> BTreeSet<&str> {
        let types = self
            .visible()
            .filter(|it| TYPE_KINDS.contains(&it.kind.as_str()));
        types.map(|it| it.subject.as_str()).collect()
    }

    /// The public items of `current` that this release lacks, without modules and further paths of a type.
    pub(super) fn new_paths<'a>(&self, current: &'a Self) -> BTreeSet<&'a str> {
        let released = BTreeSet::from_iter(self.visible().map(|it| it.subject.as_str()));
        let paths = current.visible().filter(|it| {
            !it.kind.starts_with("impl ") && it.kind != "module" && !it.signature.starts_with("= ")
        });
        paths
            .map(|it| it.subject.as_str())
            .filter(|it| !released.contains(it))
            .collect()
    }

    /// One line for each fact of this release that no longer holds in `current`, and for each new exhaustive type.
    pub(super) fn problems(&self, current: &Self) -> Vec<String> {
        let (mut problems, mut removed) = (Vec::new(), BTreeSet::new());
        for fact in self.visible() {
            let Fact { subject, kind, .. } = fact;
            // One line is enough for a module or a type with all that it contains.
            if subject
                .match_indices("::")
                .any(|(at, _)| removed.contains(&subject[..at]))
            {
                continue;
            }
            let candidates = current.find(subject, kind);
            let reasons: Option<Vec<_>> = candidates
                .iter()
                .map(|it| self.difference(fact, it, current))
                .collect();
            let Some(mut reasons) = reasons else { continue };
            let reason = reasons.pop().unwrap_or_else(|| "was removed".to_owned());
            let link = if kind.starts_with("impl ") || kind.starts_with("feature ") {
                " for"
            } else {
                ""
            };
            if candidates.is_empty() && link.is_empty() {
                removed.insert(subject.as_str());
            }
            problems.push(format!("{kind}{link} {subject} {reason}"));
        }
        for it in current.visible() {
            let is_exhaustive =
                ["struct", "enum"].contains(&it.kind.as_str()) && !it.signature.ends_with(OPEN);
            if is_exhaustive
                && !self.has(&it.subject, &it.kind)
                && !is_message_of_later_release(&it.subject)
            {
                problems.push(format!(
                    "{} is new and exhaustive: add #[non_exhaustive], or make a field private",
                    it.subject
                ));
            }
        }
        problems
    }

    /// The reason why `new`, a fact of `current`, does not serve the users of `old`; `None` if it does.
    fn difference(&self, old: &Fact, new: &Fact, current: &Self) -> Option<String> {
        if old.signature != new.signature {
            return Some(format!(
                "has changed from `{}` to `{}`",
                old.signature, new.signature
            ));
        }
        // The users of a crate without default features had no reason to turn them off.
        let name = crate_of(&old.subject);
        let is_on = |feature: &String| {
            !self.has(name, "feature default")
                && current.has(name, &format!("feature {feature} in default"))
        };
        let needed = new
            .features
            .difference(&old.features)
            .find(|it| !is_on(it))?;
        Some(format!("now needs the feature `{needed}`"))
    }

    fn find(&self, subject: &str, kind: &str) -> &[Fact] {
        let order = |it: &Fact| (it.subject.as_str(), it.kind.as_str()).cmp(&(subject, kind));
        &self.0[self.0.partition_point(|it| order(it).is_lt())
            ..self.0.partition_point(|it| order(it).is_le())]
    }

    pub(super) fn visible(&self) -> impl Iterator<Item = &Fact> {
        self.0.iter().filter(|it| !it.is_hidden)
    }
}

impl fmt::Display for Listing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut lines = BTreeMap::<_, Vec<&str>>::new();
        for it in self.visible() {
            lines
                .entry((&it.subject, &it.signature, &it.features))
                .or_default()
                .push(&it.kind);
        }
        for ((subject, signature, features), kinds) in lines {
            let features = Vec::from_iter(features.iter().map(String::as_str)).join(" ");
            let line = format!("{subject}\t{}\t{signature}\t{features}", kinds.join(" | "));
            writeln!(f, "{}", line.trim_end())?;
        }
        Ok(())
    }
}

/// These messages are built with `..Default::default()`, which `#[non_exhaustive]` forbids. They never change: the next Kafka release gets
/// types of its own.
fn is_message_of_later_release(path: &str) -> bool {
    let module = |release| format!("ottla_protocol::messages::{}::", module_of(release));
    LATER.iter().any(|it| path.starts_with(&module(it)))
}
