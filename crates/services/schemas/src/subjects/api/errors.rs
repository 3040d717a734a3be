//! The errors that several routes have, with Confluent's codes.

use std::fmt::Display;

use super::{Answer, Right};
use crate::{
    Format,
    subjects::{name, state::Version},
};

pub(super) fn no_subject(subject: &str) -> Answer {
    Answer::error(40401, &format!("Subject '{subject}' not found."))
}

pub(super) fn no_version(version: Option<i32>) -> Answer {
    Answer::error(
        40402,
        &format!("Version {} not found.", version.unwrap_or(-1)),
    )
}

pub(super) fn no_schema(id: impl Display) -> Answer {
    Answer::error(40403, &format!("Schema {id} not found"))
}

pub(super) fn invalid_schema(format: Format, reason: &dyn Display) -> Answer {
    Answer::error(
        42201,
        &format!(
            "Invalid schema of type {}, details: {reason}",
            format.name()
        ),
    )
}

pub(super) fn not_permitted(reason: &str) -> Answer {
    Answer::error(42205, reason)
}

pub(super) fn wrong_mode(scope: &str, state: &str) -> Answer {
    let (context, subject) = name::split(scope);
    not_permitted(&format!(
        "Subject {subject} in context {} {state}",
        shown_context(context)
    ))
}

/// Confluent's messages show the default context as nothing.
pub(super) fn shown_context(context: &str) -> name::Name {
    name::join(context, "")
}

pub(super) fn referenced(version: &Version) -> Answer {
    let key = format!(
        "{{magic=1,keytype=SCHEMA,subject={},version={}}}",
        version.subject, version.number
    );
    Answer::error(
        42206,
        &format!("One or more references exist to the schema {key}."),
    )
}

pub(super) fn denied(right: Right, subject: &str) -> Answer {
    let operation = match right {
        Right::Describe => "Describe",
        Right::Read => "Read or Write",
        Right::Write => "Write",
        Right::Delete => "Delete",
        Right::AlterConfigs => "AlterConfigs",
    };
    let topic = name::topic_of(subject);
    Answer::error(
        40301,
        &format!(
            "This operation on the subject '{subject}' needs {operation} on the topic '{topic}'"
        ),
    )
}

pub(super) fn out_of_time() -> Answer {
    Answer::error(
        50002,
        "The comparison with the subject's versions has exceeded the time limit. Nothing was changed.",
    )
}
