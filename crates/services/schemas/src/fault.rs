//! The errors and limits that decoding and encoding share.

use crate::{DataError, limits};

/// An error in a value. It collects its path on the way out, so that valid data pays nothing for it.
#[derive(Debug)]
pub(crate) struct Fault(Box<Details>);

#[derive(Debug)]
struct Details {
    message: String,
    /// The segments of the path, innermost first.
    path: Vec<String>,
    is_limit: bool,
}

impl Fault {
    #[cold]
    pub(crate) fn new(message: impl Into<String>) -> Self {
        Self(Box::new(Details {
            message: message.into(),
            path: Vec::new(),
            is_limit: false,
        }))
    }

    #[cold]
    pub(crate) fn limit(message: String) -> Self {
        let mut fault = Self::new(message);
        fault.0.is_limit = true;
        fault
    }

    /// Whether a limit was reached, so that no other branch of a union may be tried.
    pub(crate) fn is_limit(&self) -> bool {
        self.0.is_limit
    }

    pub(crate) fn in_field(self, name: &str) -> Self {
        if name.len() <= 100 && name.chars().all(|c| c.is_alphanumeric() || c == '_') {
            self.inside(format!(".{name}"))
        } else {
            self.at_key(name)
        }
    }

    pub(crate) fn at_key(self, key: &str) -> Self {
        self.inside(format!("[{}]", quoted(key)))
    }

    pub(crate) fn at_index(self, index: usize) -> Self {
        self.inside(format!("[{index}]"))
    }

    fn inside(mut self, segment: String) -> Self {
        self.0.path.push(segment);
        self
    }
}

impl From<Fault> for DataError {
    fn from(fault: Fault) -> Self {
        let path: String = fault.0.path.iter().rev().map(String::as_str).collect();
        Self::new(format!("At ${path}: {}", fault.0.message))
    }
}

/// The count of values towards [`limits::DATA_VALUES`].
#[derive(Default)]
pub(crate) struct Budget(usize);

impl Budget {
    /// The further values that a name or string counts as. Names and defaults come from the schema, so a small record can
    /// repeat a long one many times.
    pub(crate) const fn weight(bytes: usize) -> usize {
        bytes / 100
    }

    pub(crate) fn spend(&mut self, values: usize) -> Result<(), Fault> {
        self.0 = self.0.saturating_add(values);
        if self.0 > limits::DATA_VALUES {
            let limit = limits::DATA_VALUES;
            return Err(Fault::limit(format!(
                "the record has more than {limit} values"
            )));
        }
        Ok(())
    }
}

/// The depth of the values in a record, array, map or union at `depth`. These are the levels of the JSON form.
pub(crate) fn descend(depth: usize) -> Result<usize, Fault> {
    if depth >= limits::DATA_DEPTH {
        let limit = limits::DATA_DEPTH;
        return Err(Fault::limit(format!(
            "the record is nested more than {limit} levels deep"
        )));
    }
    Ok(depth + 1)
}

/// A user's text for an error message: quoted, escaped, and cut after 100 characters.
pub(crate) fn quoted(text: &str) -> String {
    match text.char_indices().nth(100) {
        Some((end, _)) => format!("{:?}...", &text[..end]),
        None => format!("{text:?}"),
    }
}
