//! The identity of a client.

use std::{fmt, sync::Arc};

/// The identity of a client, written `Type:name`, such as `User:alice`. Cheap to clone.
///
/// Names are compared exactly: case, spaces and punctuation count.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Principal {
    text: Arc<str>,
    /// Index of the colon in `text`.
    colon: usize,
}

impl Principal {
    /// A principal of any type.
    #[must_use]
    pub fn new(principal_type: &str, name: &str) -> Self {
        Self {
            text: format!("{principal_type}:{name}").into(),
            colon: principal_type.len(),
        }
    }

    /// A principal of type `User`.
    #[must_use]
    pub fn user(name: &str) -> Self {
        Self::new("User", name)
    }

    /// `User:ANONYMOUS`, the principal of clients that have not authenticated.
    #[must_use]
    pub fn anonymous() -> Self {
        Self::user("ANONYMOUS")
    }

    /// Parses `Type:name`. Returns `None` if there is no colon.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let (principal_type, name) = text.split_once(':')?;
        Some(Self::new(principal_type, name))
    }

    /// The type, usually `User`.
    #[must_use]
    pub fn principal_type(&self) -> &str {
        &self.text[..self.colon]
    }

    /// The name, without the type.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.text[self.colon + 1..]
    }

    /// The principal as `Type:name`.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.text
    }
}

impl fmt::Display for Principal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}
