//! A lag that may be known for only some partitions.

use askama::Template;
use ottla_client::admin::groups::{GroupLag, PartitionLag};

use crate::{format, snapshot::total};

/// A sum of lags, which renders itself as `2,500` or `at least 2,500; 11 partitions unknown`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Template)]
#[template(path = "ui/lag.html")]
pub(crate) struct Lag {
    /// The sum over the partitions whose lag is known, if there are any.
    pub(crate) known: Option<i64>,
    /// The number of the other partitions.
    pub(crate) unknown: usize,
}

impl askama::filters::HtmlSafe for Lag {}

impl Lag {
    pub(crate) fn of_group(group: &GroupLag) -> Self {
        if group.is_mirror() {
            return Self::default();
        }
        Self {
            known: group.total(),
            unknown: group.unknown_partitions(),
        }
    }

    pub(crate) fn of_partition(position: &PartitionLag) -> Self {
        Self {
            known: position.lag.map(|it| it.max(0)),
            unknown: usize::from(position.is_unknown()),
        }
    }

    pub(crate) fn plus(self, other: Self) -> Self {
        Self {
            known: total([self.known, other.known]),
            unknown: self.unknown + other.unknown,
        }
    }

    /// Whether the known part is only a lower bound.
    pub(crate) const fn is_partial(&self) -> bool {
        self.known.is_some() && self.unknown > 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_partial_sum_says_what_it_leaves_out() {
        let text = |lags: &[Option<i64>]| {
            let lags = lags.iter().map(|lag| {
                Lag::of_partition(&PartitionLag {
                    lag: *lag,
                    ..PartitionLag::default()
                })
            });
            let sum = lags.fold(Lag::default(), Lag::plus).to_string();
            sum.replace("<small>", "").replace("</small>", "")
        };
        assert_eq!(text(&[Some(2500), Some(-1)]), "2,500");
        assert_eq!(
            text(&[None, Some(2500), None]),
            "at least 2,500; 2 partitions unknown"
        );
        assert_eq!(text(&[None]), "1 partition unknown");
        assert_eq!(text(&[]), "–");
    }
}
