//! The contents of a cluster, as clients with `read_committed` see them.

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::TopicPartition;

/// The groups of the two transactional producers, and one that commits without a transaction.
pub(crate) const GROUPS: [&str; 3] = ["version-1", "version-2", "plain"];
/// The topic settings that are compared.
pub(crate) const SETTINGS: [&str; 3] = [POLICY, TIERED, "max.message.bytes"];
pub(crate) const POLICY: &str = "cleanup.policy";
pub(crate) const TIERED: &str = "remote.storage.enable";

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Model {
    pub(crate) topics: BTreeMap<String, Topic>,
    pub(crate) offsets: BTreeMap<(String, TopicPartition), i64>,
    /// The topic and the principal of each ACL.
    pub(crate) readers: BTreeSet<(String, String)>,
    /// The groups with `share.isolation.level=read_uncommitted`.
    pub(crate) configured_groups: BTreeSet<String>,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Topic {
    pub(crate) settings: BTreeMap<String, String>,
    pub(crate) logs: Vec<Log>,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Log {
    pub(crate) start: i64,
    /// The committed records by offset. The model also keeps those that compaction may remove.
    pub(crate) records: BTreeMap<i64, Record>,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Record {
    pub(crate) timestamp: i64,
    pub(crate) key: String,
    pub(crate) value: Option<String>,
}

impl Topic {
    pub(crate) fn is_compacted(&self) -> bool {
        self.settings[POLICY] == "compact"
    }

    pub(crate) fn is_tiered(&self) -> bool {
        self.settings[TIERED] == "true"
    }
}

impl Log {
    /// The offset after the last committed record.
    pub(crate) fn end(&self) -> i64 {
        let last = self.records.last_key_value();
        last.map_or(self.start, |(offset, _)| offset + 1)
    }

    /// Leaves only the last value of each key.
    fn compact(&mut self) {
        let keys = self.records.iter().map(|(at, it)| (it.key.clone(), *at));
        let last = BTreeMap::from_iter(keys);
        self.records
            .retain(|at, it| last[&it.key] == *at && it.value.is_some());
        self.start = 0;
    }
}

impl Model {
    pub(crate) fn log(&mut self, name: &TopicPartition) -> &mut Log {
        let topic = self.topics.get_mut(&*name.topic).unwrap();
        &mut topic.logs[usize::try_from(name.partition.0).unwrap()]
    }

    pub(crate) fn partitions(&self, wanted: impl Fn(&Topic) -> bool) -> Vec<TopicPartition> {
        let topics = self.topics.iter().filter(|(_, it)| wanted(it));
        let each = topics.flat_map(|(name, topic)| {
            (0..)
                .take(topic.logs.len())
                .map(move |index| TopicPartition::new(&**name, index))
        });
        each.collect()
    }

    /// Whether a partition that both models have lacks a record of `earlier`.
    pub(crate) fn lacks_records_of(&self, earlier: &Self) -> bool {
        let topics = earlier.topics.iter();
        let both = topics.filter_map(|(name, before)| Some((before, self.topics.get(name)?)));
        let mut logs = both.flat_map(|(before, now)| before.logs.iter().zip(&now.logs));
        logs.any(|(before, now)| {
            before
                .records
                .iter()
                .any(|(at, it)| now.records.get(at) != Some(it))
        })
    }

    /// Checks that `found` differs only by records that compaction may have removed.
    #[track_caller]
    pub(crate) fn assert_matches(mut self, mut found: Self, context: &str) {
        let compacted = self.partitions(Topic::is_compacted);
        assert_eq!(
            found.partitions(Topic::is_compacted),
            compacted,
            "{context}"
        );
        for name in &compacted {
            let (expected, found) = (self.log(name), found.log(name));
            for (offset, record) in &found.records {
                assert_eq!(
                    Some(record),
                    expected.records.get(offset),
                    "{name} at {offset}\n{context}"
                );
            }
            expected.compact();
            found.compact();
        }
        for (name, topic) in &self.topics {
            assert_eq!(found.topics.get(name), Some(topic), "{name}\n{context}");
        }
        assert_eq!(found.offsets, self.offsets, "{context}");
        assert_eq!(found, self, "{context}");
    }
}
