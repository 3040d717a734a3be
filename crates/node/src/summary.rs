//! Text for log lines: any number of partitions, or an error with its causes, in one line.

use std::{
    error::Error,
    fmt::{self, Display},
};

/// Maximum number of partitions that a line names.
const MAX_NAMED: usize = 3;

/// The first few items of a list, and the number of all. Displayed as `a, b, c and 7 more`.
#[derive(Debug, Default)]
pub(crate) struct Summary {
    named: Vec<String>,
    count: usize,
}

impl Summary {
    /// Adds an item. It is formatted only if it is one of the first.
    pub(crate) fn add(&mut self, item: impl Display) {
        if self.count < MAX_NAMED {
            self.named.push(item.to_string());
        }
        self.count += 1;
    }

    /// The number of items; `None` if there are none.
    pub(crate) fn count(&self) -> Option<usize> {
        (self.count > 0).then_some(self.count)
    }
}

impl<T: Display> FromIterator<T> for Summary {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
        let mut summary = Self::default();
        items.into_iter().for_each(|item| summary.add(item));
        summary
    }
}

impl Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.named.join(", "))?;
        match self.count - self.named.len() {
            0 => Ok(()),
            others => write!(f, " and {others} more"),
        }
    }
}

/// The message of an error, followed by those of its sources that it does not contain.
pub(crate) fn with_causes(error: &dyn Error) -> String {
    let mut text = error.to_string();
    for source in std::iter::successors(error.source(), |error| (*error).source()) {
        let cause = source.to_string();
        if !text.contains(&cause) {
            text = format!("{text}: {cause}");
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_partitions_are_counted() {
        assert_eq!(Summary::from_iter(0..0).count(), None);
        assert_eq!(Summary::from_iter(0..3).to_string(), "0, 1, 2");
        assert_eq!(
            Summary::from_iter(0..10_000).to_string(),
            "0, 1, 2 and 9997 more"
        );
    }
}
