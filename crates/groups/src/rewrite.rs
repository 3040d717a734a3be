//! Writes the committed offsets again after the partition has lost records, so that the next coordinator still finds them.

use ottla_types::Now;

use crate::{
    coordinator::Coordinator,
    journal::{Continuation, Effects, Write},
    record::{OffsetKeyRef, offset_record},
};

/// The number of offsets in one batch. Each can have 4 KiB of metadata by default.
const OFFSETS_PER_BATCH: usize = 100;

impl Coordinator {
    pub(crate) fn append_offsets_again(&mut self, now: Now) {
        let mut records = Vec::new();
        for (group, topics) in self.offsets.groups() {
            for (topic, partitions) in topics {
                for (&partition, entry) in partitions {
                    // A later record would override the commit or deletion that is under way.
                    let is_settled = !entry.is_unstable() && entry.latest() == entry.committed();
                    if let Some(value) = entry.committed().filter(|_| is_settled) {
                        let key = OffsetKeyRef {
                            group,
                            topic,
                            partition,
                        };
                        records.push(offset_record(key, &value.to_record()));
                    }
                }
            }
        }
        let mut records = records.into_iter().peekable();
        while records.peek().is_some() {
            let (_, mut cx) = self.split(now);
            cx.append(Write {
                records: records.by_ref().take(OFFSETS_PER_BATCH).collect(),
                transaction: None,
                effects: Effects::default(),
                then: Continuation::Nothing,
            });
        }
        self.fail_unwritable(now);
    }
}
