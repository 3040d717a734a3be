//! Subject names and their contexts.
//!
//! `:.c:s` is the subject `s` in the context `.c`. A name in the default context `.` has no prefix. A name without a
//! subject, which is `:.c:` or the empty string, addresses the context itself.

use std::sync::Arc;

/// A subject or a context in its canonical form.
pub(super) type Name = Arc<str>;

pub(super) const DEFAULT_CONTEXT: &str = ".";
/// The context of a prefix that matches in all contexts.
pub(super) const ANY_CONTEXT: &str = "*";
/// The holder of the settings that all contexts inherit.
pub(super) const GLOBAL: &str = ":.__GLOBAL:";

/// The context, and the name inside it.
pub(super) fn split(name: &str) -> (&str, &str) {
    if let Some(subject) = name.strip_prefix(":*:") {
        return (ANY_CONTEXT, subject);
    }
    match name.strip_prefix(':').filter(|rest| rest.starts_with('.')) {
        Some(rest) => rest.split_once(':').unwrap_or((rest, "")),
        None => (DEFAULT_CONTEXT, name),
    }
}

pub(super) fn join(context: &str, subject: &str) -> Name {
    match context {
        DEFAULT_CONTEXT => subject.into(),
        _ => format!(":{context}:{subject}").into(),
    }
}

pub(super) fn context_of(name: &str) -> &str {
    split(name).0
}

/// The prefix `:.context:` as `name` has it. It is empty if `name` does not state its context.
#[must_use]
pub fn context_prefix(name: &str) -> &str {
    &name[..name.len() - split(name).1.len()]
}

/// The canonical form of `name`, which is in `context` unless it names one itself.
pub(super) fn qualify(context: &str, name: &str) -> Name {
    match split(name) {
        (_, subject) if subject.len() == name.len() => join(context, subject),
        (context, subject) => join(context, subject),
    }
}

/// Whether `name` is the subject `scope`, or lies in the context `scope`.
pub(super) fn is_within(name: &str, scope: &str) -> bool {
    match split(scope) {
        (context, "") => scope == GLOBAL || context_of(name) == context,
        _ => name == scope,
    }
}

/// The topic whose ACLs apply to a subject, in any context.
#[must_use]
pub fn topic_of(subject: &str) -> &str {
    let subject = split(subject).1;
    let topic = ["-value", "-key"]
        .iter()
        .find_map(|it| subject.strip_suffix(it));
    topic.filter(|it| !it.is_empty()).unwrap_or(subject)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_have_one_canonical_form() {
        let names = ["s", ":.:s", ":.c:s", ":.c", ":.:", ":s", ":.c:a:b"];
        let expected = [":.d:s", "s", ":.c:s", ":.c:", "", ":.d::s", ":.c:a:b"];
        assert_eq!(names.map(|it| qualify(".d", it).to_string()), expected);
    }

    #[test]
    fn a_subject_belongs_to_the_topic_without_its_suffix() {
        let subjects = [
            "t-value",
            "t-key-value",
            "a.B",
            "-key",
            ":.c:t-key",
            ":.c:-key",
        ];
        assert_eq!(
            subjects.map(topic_of),
            ["t", "t-key", "a.B", "-key", "t", "-key"]
        );
    }
}
