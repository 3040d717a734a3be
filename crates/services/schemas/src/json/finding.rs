//! The incompatible changes between two schemas, and their messages.

use crate::Policy;

/// An incompatible change. The texts are parts of Confluent's `errorType`, such as `MAX_LENGTH` or `PROPERTY`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Change {
    TypeChanged,
    TypeNarrowed,
    SchemaAdded,
    Added(&'static str),
    Increased(&'static str),
    Decreased(&'static str),
    Changed(&'static str),
    /// A list has lost entries, or a keyword for the remaining members or items has got a schema.
    Narrowed(&'static str),
    Extended(&'static str),
    /// A keyword for the remaining members or items has become `false`.
    Closed(&'static str),
    MultipleExpanded,
    AddedToOpen(&'static str),
    RequiredAddedToUnopen,
    RemovedFromClosed(&'static str),
    AddedNotCovered(&'static str),
    RemovedNotCovered(&'static str),
}

impl Change {
    pub(super) fn is_allowed(self, policy: Policy) -> bool {
        const REST: [&str; 2] = ["ADDITIONAL_PROPERTIES", "UNEVALUATED_PROPERTIES"];
        policy == Policy::Lenient
            && match self {
                Self::Closed(name) | Self::Narrowed(name) => REST.contains(&name),
                Self::AddedToOpen(name) => {
                    matches!(name, "OPTIONAL_PROPERTY" | "REQUIRED_PROPERTY_WITH_DEFAULT")
                }
                Self::RemovedFromClosed(name)
                | Self::AddedNotCovered(name)
                | Self::RemovedNotCovered(name) => name == "PROPERTY",
                _ => false,
            }
    }

    /// The message in Confluent's form, whose description opens with `"` and closes with `'`.
    pub(super) fn message(self, path: &str) -> String {
        let (subject, verb) = self.error_type();
        let description = self.description(&format!("at path '{path}'"));
        format!("{{errorType:\"{subject}_{verb}\", description:\"{description}'}}")
    }

    const fn error_type(self) -> (&'static str, &'static str) {
        match self {
            Self::TypeChanged => ("TYPE", "CHANGED"),
            Self::TypeNarrowed => ("TYPE", "NARROWED"),
            Self::SchemaAdded => ("SCHEMA", "ADDED"),
            Self::Added(name) => (name, "ADDED"),
            Self::Increased(name) => (name, "INCREASED"),
            Self::Decreased(name) => (name, "DECREASED"),
            Self::Changed(name) => (name, "CHANGED"),
            Self::Narrowed(name) => (name, "NARROWED"),
            Self::Extended(name) => (name, "EXTENDED"),
            Self::Closed(name) => (name, "REMOVED"),
            Self::MultipleExpanded => ("MULTIPLE_OF", "EXPANDED"),
            Self::AddedToOpen(name) => (name, "ADDED_TO_OPEN_CONTENT_MODEL"),
            Self::RequiredAddedToUnopen => ("REQUIRED_PROPERTY", "ADDED_TO_UNOPEN_CONTENT_MODEL"),
            Self::RemovedFromClosed(name) => (name, "REMOVED_FROM_CLOSED_CONTENT_MODEL"),
            Self::AddedNotCovered(name) => {
                (name, "ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL")
            }
            Self::RemovedNotCovered(name) => {
                (name, "REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL")
            }
        }
    }

    fn description(self, at: &str) -> String {
        match self {
            // These three are the answers that clients get from Confluent's server.
            Self::TypeChanged => {
                format!("A type {at} is different between the new schema and the old schema")
            }
            Self::AddedToOpen(_) => format!(
                "The new schema has an open content model and has a property or item {at} which is missing in the old schema"
            ),
            Self::SchemaAdded => String::new(),

            Self::TypeNarrowed => format!("The new schema allows only integers {at}"),
            Self::Added(_) => format!("The new schema adds a constraint {at}"),
            Self::Increased(_) | Self::MultipleExpanded => {
                format!("The new schema raises the value {at}")
            }
            Self::Decreased(_) => format!("The new schema lowers the value {at}"),
            Self::Changed(_) => {
                format!("The new schema does not cover what the old schema allows {at}")
            }
            Self::Narrowed(_) => format!("The new schema allows fewer values {at}"),
            Self::Extended(_) => format!("The new schema extends the constraint {at}"),
            Self::Closed(_) => format!("The new schema forbids further properties or items {at}"),
            Self::RequiredAddedToUnopen => {
                format!("The new schema adds a required property without a default {at}")
            }
            Self::RemovedFromClosed(_) => {
                format!("The new schema drops the property or item {at}, and allows no others")
            }
            Self::AddedNotCovered(_) => format!(
                "The new schema adds a property or item {at} that is stricter than the old schema's rule for it"
            ),
            Self::RemovedNotCovered(_) => format!(
                "The new schema drops the property or item {at}, and its rule for others is stricter"
            ),
        }
    }
}
