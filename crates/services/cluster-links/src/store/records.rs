//! The records of `__ottla_mirrors`, and the state that they add up to.
//!
//! A key is the JSON of `[1, KEY]`, where 1 is the version of the format. Facts about one copy are filed under its run, so
//! they cannot apply to a later copy of the same name.

use std::collections::BTreeMap;

use ottla_client::admin::acls::{Acl, AclOperation, PatternType, Permission, ResourceType};
use serde::{Deserialize, Serialize};

use crate::Problem;

const VERSION: u32 = 1;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Key {
    /// By the link's name.
    Link(String),
    /// By the topic's name.
    Binding(String),
    /// An ACL that the named link has copied.
    Acl(String, StoredAcl),
    /// By the run.
    Run(String, Fact),
    /// By the topic's name.
    Claim(String),
}

/// The key of a fact about one copy. The first number is the partition.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Fact {
    Fork,
    /// A failure that stays, although its evidence may vanish from the source.
    Failure(i32),
    /// The latest time whose records were all copied.
    CaughtUp(i32),
    /// The source's leader epoch from the batch on that ends at this offset.
    Epoch(i32, i64),
    /// The offsets from this one on, which the source had deleted before they were copied.
    Lost(i32, i64),
    /// The copied offsets of a group.
    Group(String),
}

impl Fact {
    /// The time at which the copy got its first commit marker. It borrows the key of a partition that cannot exist, since brokers
    /// of earlier releases refuse unknown keys.
    pub(crate) const FIRST_COMMIT: Self = Self::CaughtUp(-1);
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Value {
    Link(Link),
    Binding(Binding),
    Acl(AclOwner),
    Claim(Claim),
    Fork(Fork),
    Failure(Problem),
    CaughtUp(i64),
    /// The epoch, or -1 for none, and the first offset of the batch.
    Epoch(i32, i64),
    /// The offset after them.
    Lost(i64),
    Group(BTreeMap<i32, CopiedOffset>),
}

/// The creator of an ACL that both clusters have had.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum AclOwner {
    Link,
    Target,
}

/// The offset of a group in one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CopiedOffset {
    /// The source's last value.
    pub(crate) source: i64,
    /// The last value that the link has committed here.
    pub(crate) written: Option<i64>,
    /// Whether the group's members, or the copy's end, have held back the source's value.
    pub(crate) is_due: bool,
    /// A value that the link was about to commit here. It is unknown whether it has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) pending: Option<i64>,
}

/// A command that has begun to switch a topic (L6).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Claim {
    pub(crate) link: String,
    pub(crate) action: Action,
    /// A random number that identifies one run of the command.
    pub(crate) id: u64,
    /// Whether a promote has found the source open, and may have sealed it since.
    pub(crate) has_sealed: bool,
    /// Set once the topic may be deleted. The link then finishes the command.
    pub(crate) replacement: Option<Replacement>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Action {
    Promote,
    Stop,
    Reverse,
    Recover,
}

impl Action {
    pub(crate) const fn option(self) -> &'static str {
        match self {
            Self::Promote => "--promote",
            Self::Stop => "--stop",
            Self::Reverse => "--reverse",
            Self::Recover => "--recover",
        }
    }
}

/// The properties that a new copy inherits from the topic that it replaces.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Replacement {
    /// The topic's own settings that the link does not follow.
    pub(crate) settings: BTreeMap<String, String>,
    pub(crate) replication_factor: i16,
    /// The value of [`Binding::reverses`].
    pub(crate) reverses: Option<String>,
    /// The value of [`Binding::keeps_history`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) keeps_history: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Link {
    pub(crate) settings: BTreeMap<String, String>,
    /// The source's cluster id. Without one, the brokers only look it up.
    pub(crate) cluster: Option<String>,
    pub(crate) is_paused: bool,
}

/// The source of one copy (L2).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Binding {
    pub(crate) link: String,
    pub(crate) cluster: String,
    pub(crate) source_id: String,
    pub(crate) id: String,
    /// The name under which its facts are filed.
    pub(crate) run: String,
    /// After a reverse, the run of the other cluster's former copy. The fork of that run no longer applies.
    pub(crate) reverses: Option<String>,
    /// Whether a reverse has found a longer history here than at the source. Such a copy does not follow the source's log
    /// start, and the link only raises its limits of retention and compaction.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) keeps_history: bool,
}

/// The place at which a copy has stopped following its source (L4).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Fork {
    /// The end of each partition, without the markers that abort open transactions.
    pub(crate) ends: Vec<i64>,
    /// The offset up to which each partition has the source's records with the same outcome.
    pub(crate) shared: Vec<i64>,
    pub(crate) is_promoted: bool,
    pub(crate) time_ms: i64,
    /// The latest time at which the copy may have received a commit marker, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) last_commit_ms: Option<i64>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct StoredAcl(i8, String, i8, String, String, i8, i8);

impl From<&Acl> for StoredAcl {
    fn from(acl: &Acl) -> Self {
        Self(
            acl.resource_type.0,
            acl.resource_name.clone(),
            acl.pattern_type.0,
            acl.principal.clone(),
            acl.host.clone(),
            acl.operation.0,
            acl.permission.0,
        )
    }
}

impl From<&StoredAcl> for Acl {
    fn from(it: &StoredAcl) -> Self {
        let resource = (ResourceType(it.0), &*it.1, PatternType(it.2));
        let client = (&*it.3, &*it.4);
        Self::new(resource, client, AclOperation(it.5), Permission(it.6))
    }
}

/// A record to write. `None` deletes the key.
pub(crate) type Change = (Key, Option<Value>);

pub(super) fn encode((key, value): &Change) -> serde_json::Result<(Vec<u8>, Option<Vec<u8>>)> {
    let value = value.as_ref().map(serde_json::to_vec).transpose()?;
    Ok((serde_json::to_vec(&(VERSION, key))?, value))
}

pub(super) fn decode(key: &[u8], value: Option<&[u8]>) -> Option<Change> {
    let (VERSION, key) = serde_json::from_slice(key).ok()? else {
        return None;
    };
    Some((key, value.map(serde_json::from_slice).transpose().ok()?))
}

/// The newest value of each key.
#[derive(Debug, Default)]
pub(crate) struct Records {
    all: BTreeMap<Key, Value>,
    pub(super) unreadable: super::unreadable::Unreadable,
    /// The offset after the last record that was read.
    pub(crate) offset: i64,
    /// The offset after the last record of a link or a binding.
    pub(crate) revision: i64,
}

impl Records {
    pub(crate) fn apply(&mut self, offset: i64, (key, value): Change) {
        if matches!(key, Key::Link(_) | Key::Binding(_)) {
            self.revision = offset + 1;
        }
        match value {
            Some(value) => self.all.insert(key, value),
            None => self.all.remove(&key),
        };
    }

    pub(crate) fn link(&self, name: &str) -> Option<&Link> {
        match self.all.get(&Key::Link(name.to_owned()))? {
            Value::Link(link) => Some(link),
            _ => None,
        }
    }

    pub(crate) fn links(&self) -> impl Iterator<Item = (&str, &Link)> {
        self.all.iter().map_while(|record| match record {
            (Key::Link(name), Value::Link(link)) => Some((&**name, link)),
            _ => None,
        })
    }

    pub(crate) fn binding(&self, topic: &str) -> Option<&Binding> {
        match self.all.get(&Key::Binding(topic.to_owned()))? {
            Value::Binding(binding) => Some(binding),
            _ => None,
        }
    }

    pub(crate) fn bindings(&self) -> impl Iterator<Item = (&str, &Binding)> {
        let from = self.all.range(Key::Binding(String::new())..);
        from.map_while(|record| match record {
            (Key::Binding(topic), Value::Binding(binding)) => Some((&**topic, binding)),
            _ => None,
        })
    }

    pub(crate) fn claim(&self, topic: &str) -> Option<&Claim> {
        match self.all.get(&Key::Claim(topic.to_owned()))? {
            Value::Claim(claim) => Some(claim),
            _ => None,
        }
    }

    /// The claims of one link, by topic.
    pub(crate) fn claims<'a>(
        &'a self,
        link: &'a str,
    ) -> impl Iterator<Item = (&'a str, &'a Claim)> {
        let from = self.all.range(Key::Claim(String::new())..);
        from.filter_map(move |record| match record {
            (Key::Claim(topic), Value::Claim(claim)) if claim.link == link => {
                Some((&**topic, claim))
            }
            _ => None,
        })
    }

    /// The changes that delete a topic's binding with its facts, since a later binding may have the same run.
    pub(crate) fn unbind(&self, topic: &str) -> Vec<Change> {
        let facts = self
            .binding(topic)
            .into_iter()
            .flat_map(|it| self.facts_from(&it.run, Fact::Fork));
        let keys = std::iter::once(Key::Binding(topic.to_owned())).chain(facts.cloned());
        keys.map(|it| (it, None)).collect()
    }

    fn facts_from<'a>(&'a self, run: &'a str, first: Fact) -> impl Iterator<Item = &'a Key> {
        let from = self.all.range(Key::Run(run.to_owned(), first)..);
        from.map(|it| it.0)
            .take_while(move |key| matches!(key, Key::Run(of, _) if of == run))
    }

    /// The groups that have copied offsets in a run.
    pub(crate) fn groups<'a>(&'a self, run: &'a str) -> impl Iterator<Item = &'a str> {
        self.facts_from(run, Fact::Group(String::new()))
            .filter_map(|key| match key {
                Key::Run(_, Fact::Group(id)) => Some(&**id),
                _ => None,
            })
    }

    /// [`Binding::keeps_history`] of the topic's copy, or of the copy that is about to replace it.
    pub(crate) fn keeps_history(&self, topic: &str) -> bool {
        let next = self.claim(topic).and_then(|it| it.replacement.as_ref());
        let present = self
            .binding(topic)
            .filter(|it| self.fork(&it.run).is_none());
        next.is_some_and(|it| it.keeps_history) || present.is_some_and(|it| it.keeps_history)
    }

    /// The fork of a topic's binding.
    pub(crate) fn fork_of(&self, topic: &str) -> Option<&Fork> {
        self.fork(&self.binding(topic)?.run)
    }

    /// The ACLs that each link has copied.
    pub(crate) fn acls(&self) -> impl Iterator<Item = (&str, Acl, AclOwner)> {
        let first = StoredAcl(
            i8::MIN,
            String::new(),
            0,
            String::new(),
            String::new(),
            0,
            0,
        );
        let from = self.all.range(Key::Acl(String::new(), first)..);
        from.map_while(|record| match record {
            (Key::Acl(link, acl), Value::Acl(owner)) => Some((&**link, acl.into(), *owner)),
            _ => None,
        })
    }

    /// The keys of the facts whose copy is no longer bound.
    pub(crate) fn orphans(&self) -> Vec<Key> {
        let runs = std::collections::BTreeSet::from_iter(self.bindings().map(|it| &*it.1.run));
        let is_orphan = |key: &&Key| matches!(key, Key::Run(run, _) if !runs.contains(&**run));
        self.all.keys().filter(is_orphan).cloned().collect()
    }

    fn fact(&self, run: &str, fact: Fact) -> Option<&Value> {
        self.all.get(&Key::Run(run.to_owned(), fact))
    }

    fn facts(
        &self,
        run: &str,
        (first, last): (Fact, Fact),
    ) -> impl DoubleEndedIterator<Item = (&Key, &Value)> + use<'_> {
        (self.all).range(Key::Run(run.to_owned(), first)..=Key::Run(run.to_owned(), last))
    }

    pub(crate) fn fork(&self, run: &str) -> Option<&Fork> {
        match self.fact(run, Fact::Fork)? {
            Value::Fork(fork) => Some(fork),
            _ => None,
        }
    }

    pub(crate) fn failure(&self, run: &str, index: i32) -> Option<&Problem> {
        match self.fact(run, Fact::Failure(index))? {
            Value::Failure(problem) => Some(problem),
            _ => None,
        }
    }

    pub(crate) fn caught_up(&self, run: &str, index: i32) -> Option<i64> {
        match self.fact(run, Fact::CaughtUp(index))? {
            Value::CaughtUp(time) => Some(*time),
            _ => None,
        }
    }

    /// Whether the link has copied a commit marker to any partition of the copy.
    pub(crate) fn has_commits(&self, run: &str) -> bool {
        self.fact(run, Fact::FIRST_COMMIT).is_some()
    }

    /// The known epochs of the source up to `offset`, oldest first.
    pub(crate) fn epochs(
        &self,
        run: &str,
        index: i32,
        offset: i64,
    ) -> impl DoubleEndedIterator<Item = KnownEpoch> + use<'_> {
        let range = (Fact::Epoch(index, i64::MIN), Fact::Epoch(index, offset));
        self.facts(run, range).filter_map(|record| match record {
            (Key::Run(_, Fact::Epoch(_, key)), Value::Epoch(epoch, first_offset)) => {
                Some(KnownEpoch {
                    key: *key,
                    epoch: *epoch,
                    first_offset: *first_offset,
                })
            }
            _ => None,
        })
    }

    /// The ranges of offsets that a partition lacks.
    pub(crate) fn lost(&self, run: &str, index: i32) -> Vec<(i64, i64)> {
        let facts = self.facts(run, (Fact::Lost(index, 0), Fact::Lost(index, i64::MAX)));
        let ranges = facts.filter_map(|record| match record {
            (Key::Run(_, Fact::Lost(_, start)), Value::Lost(end)) => Some((*start, *end)),
            _ => None,
        });
        ranges.collect()
    }

    /// The same for all partitions, each range with its partition's index.
    pub(crate) fn all_lost(&self, run: &str) -> Vec<(i32, (i64, i64))> {
        let facts = self.facts(run, (Fact::Lost(0, 0), Fact::Lost(i32::MAX, i64::MAX)));
        let ranges = facts.filter_map(|record| match record {
            (Key::Run(_, Fact::Lost(index, start)), Value::Lost(end)) => {
                Some((*index, (*start, *end)))
            }
            _ => None,
        });
        ranges.collect()
    }

    pub(crate) fn group(&self, run: &str, group: &str) -> Option<&BTreeMap<i32, CopiedOffset>> {
        match self.fact(run, Fact::Group(group.to_owned()))? {
            Value::Group(offsets) => Some(offsets),
            _ => None,
        }
    }
}

/// A [`Fact::Epoch`].
#[derive(Clone, Copy, Debug)]
pub(crate) struct KnownEpoch {
    pub(crate) key: i64,
    pub(crate) epoch: i32,
    pub(crate) first_offset: i64,
}

impl Binding {
    /// The record of a fact about this copy.
    pub(crate) fn fact(&self, fact: Fact, value: Option<Value>) -> Change {
        (Key::Run(self.run.clone(), fact), value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// These texts are a stored format.
    #[test]
    fn records_of_version_1_are_read_and_others_are_refused() {
        for (key, value) in [
            (
                r#"[1,{"Link":"dr"}]"#,
                r#"{"Link":{"settings":{"a":"b"},"cluster":"c","is_paused":false}}"#,
            ),
            (
                r#"[1,{"Binding":"t"}]"#,
                r#"{"Binding":{"link":"dr","cluster":"c","source_id":"s","id":"i","run":"r","reverses":null}}"#,
            ),
            (
                r#"[1,{"Acl":["dr",[2,"t",3,"User:a","*",3,3]]}]"#,
                r#"{"Acl":"Link"}"#,
            ),
            (
                r#"[1,{"Claim":"t"}]"#,
                r#"{"Claim":{"link":"dr","action":"Reverse","id":7,"has_sealed":false,"replacement":{"settings":{},"replication_factor":3,"reverses":"r"}}}"#,
            ),
            (
                r#"[1,{"Run":["r","Fork"]}]"#,
                r#"{"Fork":{"ends":[5],"shared":[3],"is_promoted":false,"time_ms":17}}"#,
            ),
            (
                r#"[1,{"Run":["r",{"Failure":0}]}]"#,
                r#"{"Failure":{"cause":{"Diverged":4},"text":"t"}}"#,
            ),
            (r#"[1,{"Run":["r",{"CaughtUp":0}]}]"#, r#"{"CaughtUp":17}"#),
            (r#"[1,{"Run":["r",{"Epoch":[0,9]}]}]"#, r#"{"Epoch":[2,7]}"#),
            (r#"[1,{"Run":["r",{"Lost":[0,9]}]}]"#, r#"{"Lost":12}"#),
            (
                r#"[1,{"Run":["r",{"Group":"g"}]}]"#,
                r#"{"Group":{"0":{"source":4,"written":2,"is_due":true}}}"#,
            ),
        ] {
            let change = decode(key.as_bytes(), Some(value.as_bytes())).unwrap();
            assert_eq!(encode(&change).unwrap(), (key.into(), Some(value.into())));
            assert_eq!(decode(key.replace("[1,", "[2,").as_bytes(), None), None);
        }
    }
}
