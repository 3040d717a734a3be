//! The reasons why a scan has left records out.

use std::collections::{BTreeMap, BTreeSet};

use ottla_types::text::{abridged, plural};

use super::topic::Bounds;

const MAX_REASONS: usize = 10;
/// The most partitions that a sentence names.
const MAX_NAMED: usize = 8;

/// The partitions for each reason. A broker that is down gives many partitions the same one.
#[derive(Debug, Default)]
pub struct Problems {
    reasons: BTreeMap<String, BTreeSet<i32>>,
    has_more: bool,
}

impl Problems {
    /// Records a sentence about `partition`.
    pub fn add(&mut self, partition: i32, reason: String) {
        if self.reasons.len() < MAX_REASONS || self.reasons.contains_key(&reason) {
            self.reasons.entry(reason).or_default().insert(partition);
        } else {
            self.has_more = true;
        }
    }

    /// Records that the offsets of `partition` from the last stable offset on are left out, if it has any.
    pub fn add_open_transaction(&mut self, partition: i32, bounds: Bounds) {
        if bounds.stable < bounds.end {
            let text = "An open transaction hides the newest records, which were not read. Start again once it has ended.";
            self.add(partition, text.to_owned());
        }
    }

    pub(super) fn sentences(&self) -> Vec<String> {
        let sentences = self.reasons.iter().map(|(reason, partitions)| {
            let named = abridged(partitions, MAX_NAMED);
            format!("Partition{} {named}: {reason}", plural(partitions.len()))
        });
        let more = self.has_more.then(|| "There are more problems.".to_owned());
        sentences.chain(more).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn problems_are_grouped_and_bounded() {
        let mut problems = Problems::default();
        for partition in 0..100 {
            problems.add(partition, "Offline.".into());
            problems.add(partition, format!("Unreadable at {partition}."));
        }
        let sentences = problems.sentences();
        assert_eq!(
            sentences[0],
            "Partitions 0, 1, 2, 3, 4, 5, 6, 7 and 92 more: Offline."
        );
        assert_eq!(sentences[MAX_REASONS..], ["There are more problems."]);
    }
}
