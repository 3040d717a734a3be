//! [`Summary`]: names any number of partitions in one log line.

use std::fmt::{self, Display};

/// Maximum number of partitions that a line names.
const MAX_NAMED: usize = 3;

/// The first few items of a list, and the number of all. Displayed as `a, b, c and 7 more`.
#[derive(Debug, Default)]
pub struct Summary {
    named: Vec<String>,
    count: usize,
}

impl Summary {
    /// Adds an item. It is formatted only if it is one of the first.
    pub fn add(&mut self, item: impl Display) {
        if self.count < MAX_NAMED {
            self.named.push(item.to_string());
        }
        self.count += 1;
    }

    /// The number of items; `None` if there are none.
    pub fn count(&self) -> Option<usize> {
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
