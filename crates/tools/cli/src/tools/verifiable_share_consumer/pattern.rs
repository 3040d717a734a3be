//! `--ack-pattern`: the acknowledgement of each record, chosen by its offset.

use std::collections::BTreeMap;

use ottla_client::{AcknowledgeType, TopicPartition};
use ottla_types::Saturate;

use crate::{java::exception::Exception, shared::verifiable::no_such_constant};

const TYPES: [(&str, AcknowledgeType); 4] = [
    ("ACCEPT", AcknowledgeType::Accept),
    ("RELEASE", AcknowledgeType::Release),
    ("REJECT", AcknowledgeType::Reject),
    ("RENEW", AcknowledgeType::Renew),
];

/// A pattern, and the records whose acknowledgement is not final yet.
#[derive(Debug, Default)]
pub(super) struct Pattern {
    entries: Vec<(&'static str, AcknowledgeType)>,
    /// The index of the entry that each such record has got last.
    chosen: BTreeMap<(TopicPartition, i64), usize>,
}

impl Pattern {
    pub(super) fn parse(text: &str) -> Result<Self, Exception> {
        let entry = |name: &str| {
            let name = name.trim();
            let known = TYPES.into_iter().find(|it| it.0.eq_ignore_ascii_case(name));
            known.ok_or_else(|| {
                no_such_constant("org.apache.kafka.clients.consumer.AcknowledgeType", name)
            })
        };
        Ok(Self {
            entries: text
                .split_terminator(',')
                .map(entry)
                .collect::<Result<_, _>>()?,
            chosen: BTreeMap::new(),
        })
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub(super) fn only_renews(&self) -> bool {
        !self.is_empty() && self.entries.iter().all(|it| it.1 == AcknowledgeType::Renew)
    }

    /// The acknowledgement for a record that was just consumed; `None` if the pattern is empty.
    pub(super) fn choose(
        &mut self,
        partition: &TopicPartition,
        offset: i64,
    ) -> Option<AcknowledgeType> {
        let place = (partition.clone(), offset);
        let index = match self.chosen.get(&place) {
            Some(&last) => last + usize::from(self.entries[last].1 == AcknowledgeType::Renew),
            None => offset.saturate(),
        };
        let index = index.checked_rem(self.entries.len())?;
        self.chosen.insert(place, index);
        Some(self.entries[index].1)
    }

    /// Notes that acknowledgements have succeeded, and returns their number by type.
    pub(super) fn acknowledged(
        &mut self,
        partition: &TopicPartition,
        offsets: &[i64],
    ) -> BTreeMap<&'static str, u64> {
        let mut counts = BTreeMap::new();
        for offset in offsets {
            let place = (partition.clone(), *offset);
            let Some((name, kind)) = self.chosen.get(&place).map(|index| self.entries[*index])
            else {
                continue;
            };
            *counts.entry(name).or_default() += 1;
            if kind != AcknowledgeType::Renew {
                self.chosen.remove(&place);
            }
        }
        counts
    }
}
