//! [`Loss`]: the durable record of lost records.
//!
//! Each record is one cluster-wide broker setting. Apache Kafka's controllers keep such settings, while they refuse unknown
//! topic settings, and nothing copies them to another topic or cluster. The key holds the whole record, since Apache Kafka
//! hides the values of unknown keys. So writers never overwrite each other, and a repeated write changes nothing.

use std::{collections::BTreeMap, fmt, ops::Range};

use crate::{
    LeaderEpoch, Offset, PartitionIndex, TopicId, WallMs, extensions::cluster_settings::LOSS,
    text::utc,
};

/// The names of the causes. A later release may write others.
pub mod cause {
    /// Batches are damaged or unreadable in every copy.
    pub const DAMAGED: &str = "damaged";
    /// A segment file is missing or cut in every copy.
    pub const MISSING: &str = "missing";
    /// Transactions from the first offset on count as aborted, since their markers may have been in the hole after the last one.
    pub const TRANSACTION: &str = "transaction";
    /// An elected leader lacked committed records.
    pub const ELECTION: &str = "election";
    /// The last replica was lost, and the partition has started empty.
    pub const REPLICA: &str = "replica";
    /// An operator has given up records with a command of a link between clusters.
    pub const LINK: &str = "link";
    /// The source of a link has received records after the switch. The offsets are the source's, and the epoch is a negative
    /// number that identifies the switch and the source's topic.
    pub const LATE: &str = "late";
    /// Stands for the losses that only the backup has noticed until the record's time. It exists only as an acknowledgement.
    pub const BACKUP: &str = "backup";
}

const MAX_CAUSE_BYTES: usize = 32;

/// Consecutive offsets that a partition has lost.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct Loss {
    /// The topic and the partition.
    pub id: (TopicId, PartitionIndex),
    /// The first lost offset.
    pub start: Offset,
    /// The offset after the last lost one, or [`Self::UNKNOWN_END`].
    pub end: Offset,
    /// No lost record had a later leader epoch. This tells them from newer records with the same offsets.
    pub epoch: LeaderEpoch,
    /// A name from [`cause`].
    pub cause: String,
    /// The time at which the loss was found.
    pub time: WallMs,
    /// The time at which an operator acknowledged it.
    pub acknowledged: Option<WallMs>,
}

impl Loss {
    /// The end of a loss whose extent is unknown.
    pub const UNKNOWN_END: Offset = Offset(i64::MAX);
    /// The value of every record's setting.
    pub const VALUE: &str = "true";
    /// The most records that one request changes.
    pub const PER_REQUEST: usize = 500;

    /// A loss that is not acknowledged.
    #[must_use]
    pub fn new(
        id: (TopicId, PartitionIndex),
        offsets: Range<Offset>,
        epoch: LeaderEpoch,
        cause: &str,
        time: WallMs,
    ) -> Self {
        Self {
            id,
            start: offsets.start,
            end: offsets.end,
            epoch,
            cause: cause.to_owned(),
            time,
            acknowledged: None,
        }
    }

    /// The lost offsets.
    #[must_use]
    pub const fn offsets(&self) -> Range<Offset> {
        self.start..self.end
    }

    /// Whether no operator has acknowledged the loss.
    #[must_use]
    pub const fn is_open(&self) -> bool {
        self.acknowledged.is_none()
    }

    /// Whether the partition's log was cut, so that new records get the offsets.
    #[must_use]
    pub fn reuses_offsets(&self) -> bool {
        !self.is_hole() && ![cause::TRANSACTION, cause::LINK, cause::LATE].contains(&&*self.cause)
    }

    /// Whether the offsets cannot be read and stay unused, so that the records can come back.
    #[must_use]
    pub fn is_hole(&self) -> bool {
        [cause::DAMAGED, cause::MISSING].contains(&&*self.cause)
    }

    /// The same loss with another time of acknowledgement.
    #[must_use]
    pub fn with_acknowledgement(&self, acknowledged: Option<WallMs>) -> Self {
        Self {
            acknowledged,
            ..self.clone()
        }
    }

    /// The key of the setting.
    #[must_use]
    pub fn key(&self) -> String {
        let (topic, index) = self.id;
        let state = self
            .acknowledged
            .map_or_else(|| "open".to_owned(), |it| it.0.to_string());
        format!(
            "{LOSS}{topic}.{}.{}.{}.{}.{}.{}.{state}",
            index.0, self.start.0, self.end.0, self.epoch.0, self.cause, self.time.0
        )
    }

    /// The record in `key`, if that is a result of [`Self::key`].
    #[must_use]
    pub fn parse(key: &str) -> Option<Self> {
        let mut parts = key.strip_prefix(LOSS)?.split('.');
        let is_name =
            |it: &&str| it.len() <= MAX_CAUSE_BYTES && it.bytes().all(|it| it.is_ascii_lowercase());
        let loss = Self {
            id: (
                parts.next()?.parse().ok()?,
                PartitionIndex(parts.next()?.parse().ok()?),
            ),
            start: Offset(parts.next()?.parse().ok()?),
            end: Offset(parts.next()?.parse().ok()?),
            epoch: LeaderEpoch(parts.next()?.parse().ok()?),
            cause: parts.next().filter(is_name)?.to_owned(),
            time: WallMs(parts.next()?.parse().ok()?),
            acknowledged: parts.next()?.parse().ok().map(WallMs),
        };
        ((Offset(0)..loss.end).contains(&loss.start) && loss.key() == key).then_some(loss)
    }

    /// The records among `keys`, in ascending order. An acknowledgement wins over a late repetition of the open record.
    pub fn all(keys: impl IntoIterator<Item: AsRef<str>>) -> Vec<Self> {
        let mut all = BTreeMap::<Self, Option<WallMs>>::new();
        for mut loss in keys.into_iter().filter_map(|it| Self::parse(it.as_ref())) {
            let time = loss.acknowledged.take();
            let latest = all.entry(loss).or_default();
            *latest = time.max(*latest);
        }
        all.into_iter()
            .map(|(loss, acknowledged)| Self {
                acknowledged,
                ..loss
            })
            .collect()
    }
}

/// The offsets, the cause and the time, without the partition.
impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.start, self.end) {
            (first, Self::UNKNOWN_END) => write!(f, "any records from offset {first} on"),
            (first, end) if first.next() == end => write!(f, "offset {first}"),
            (first, end) => write!(f, "offsets {first} to {}", end.plus(-1)),
        }?;
        let cause = match &*self.cause {
            cause::DAMAGED => "damaged, with no intact copy",
            cause::MISSING => "missing from the segment files, with no other copy",
            cause::TRANSACTION => {
                "only the records of transactions whose outcome is lost, which count as aborted"
            }
            cause::ELECTION => "the elected leader lacked them",
            cause::REPLICA => "the last replica was lost",
            cause::LINK => "given up with cluster-links --accept-loss",
            cause::LATE => "written to the old cluster after the switch",
            other => other,
        };
        write!(f, " ({cause}; found {})", utc(self.time.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OPEN: &str = "ottla.loss.MkU3OEVBNTcwNTJENDM2Qg.2.10.20.3.damaged.1000.open";

    #[test]
    fn only_well_formed_keys_are_records() {
        assert_eq!(Loss::parse(OPEN).unwrap().offsets(), Offset(10)..Offset(20));
        assert!(Loss::parse(&OPEN.replace("damaged", "later")).is_some());
        for (good, bad) in [
            (".10.", ".20."),
            (".10.", ".-1."),
            (".10.", ".010."),
            ("damaged", "\n"),
            ("open", "open.x"),
        ] {
            assert_eq!(Loss::parse(&OPEN.replace(good, bad)), None, "{bad}");
        }
    }

    #[test]
    fn a_repeated_record_does_not_undo_its_acknowledgement() {
        let done = Loss::parse(OPEN)
            .unwrap()
            .with_acknowledgement(Some(WallMs(5)));
        assert_eq!(Loss::all([&done.key(), OPEN, "retention.ms"]), [done]);
    }
}
