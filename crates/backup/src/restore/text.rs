//! The texts of a plan and of a summary.

use std::{fmt, ops::Range};

use ottla_types::text::{Escaped, Quoted, joined};

use super::{Plan, Summary, plan::TopicPlan};
use crate::utc;

/// `offsets 3-7`, with the last offset included.
pub(super) fn offsets(range: &Range<i64>) -> String {
    match range.end.saturating_sub(1) {
        last if last == range.start => format!("offset {last}"),
        last => format!("offsets {}-{last}", range.start),
    }
}

fn count(number: impl Into<i128>, noun: &str) -> String {
    match number.into() {
        1 => format!("1 {noun}"),
        number => format!("{number} {noun}s"),
    }
}

fn length<T>(items: &[T], noun: &str) -> String {
    count(items.len() as u64, noun)
}

fn size(bytes: u64) -> String {
    let units = [(40, "TiB"), (30, "GiB"), (20, "MiB"), (10, "KiB")];
    let unit = units.into_iter().find(|(shift, _)| bytes >> shift >= 10);
    let (shift, name) = unit.unwrap_or((0, "bytes"));
    format!("{} {name}", bytes >> shift)
}

impl Plan {
    /// The sum of what will be missing, and the limit of what is known.
    pub(super) fn loss(&self) -> String {
        let partitions = self.topics.iter().flat_map(|it| &it.partitions);
        let missing = partitions.clone().flat_map(|it| &it.missing);
        let missing: i128 = missing
            .map(|it| i128::from(it.end) - i128::from(it.start))
            .sum();
        let damaged = partitions.filter(|it| !it.damage.is_empty()).count() as u64;
        let mut text = match missing {
            0 if damaged > 0 => String::new(),
            0 => "The bucket shows no gap.".to_owned(),
            _ => format!("Missing: {}.", count(missing, "offset")),
        };
        if damaged > 0 {
            text += &format!(
                " An unknown number of records may be missing in {}.",
                count(damaged, "partition")
            );
        }
        text += &match &self.backup {
            Some((_, time)) if self.until.is_some_and(|until| until < *time) => String::new(),
            Some((_, time)) => format!(
                " Changes after {} are unknown: records that were not uploaded are lost, and deletions are undone.",
                utc(*time)
            ),
            None => {
                " Without a backup, it is unknown how many records were never uploaded.".to_owned()
            }
        };
        text.trim_start().to_owned()
    }
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.backup {
            Some((id, time)) => writeln!(f, "Backup: {id}, of {}", utc(*time))?,
            None => writeln!(f, "Backup: none; only uploaded segments are restored")?,
        }
        if let Some(until) = self.until {
            writeln!(f, "Point in time: {} (--until {until})", utc(until))?;
        }
        for topic in &self.topics {
            write!(f, "\n{topic}")?;
        }
        writeln!(f)?;
        if !self.finished.is_empty() {
            writeln!(f, "Already restored: {}", Escaped(joined(&self.finished)))?;
        }
        for group in &self.groups {
            write!(
                f,
                "Group {}: {}",
                Quoted(&group.id),
                count(group.offsets.len() as u64, "offset")
            )?;
            match group.moved {
                0 => writeln!(f)?,
                moved => writeln!(
                    f,
                    ", {moved} outside the restored records and moved to the nearest end"
                )?,
            }
        }
        for note in &self.notes {
            writeln!(f, "Note: {}", Escaped(note))?;
        }
        writeln!(
            f,
            "To restore: {} ({}), {}, {}, and the offsets of {}.",
            length(&self.topics, "topic"),
            size(self.size()),
            length(&self.acls, "ACL"),
            length(&self.quotas, "quota"),
            length(&self.groups, "group"),
        )?;
        if !self.topics.is_empty() {
            writeln!(f, "{}", self.loss())?;
            writeln!(
                f,
                "Transactions that are open at the end of a partition or before a gap are aborted, even if they were committed later."
            )?;
        }
        for obstacle in &self.obstacles {
            writeln!(f, "Obstacle: {}", Escaped(obstacle))?;
        }
        Ok(())
    }
}

impl fmt::Display for TopicPlan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "Topic {} ({})",
            Escaped(&self.source_name),
            self.origin.topic
        )?;
        if self.name != self.source_name {
            write!(f, " as {}", Escaped(&self.name))?;
        }
        write!(f, ": {}, ", length(&self.partitions, "partition"))?;
        match self.replication_factor {
            _ if self.is_resumed => writeln!(f, "continues an interrupted restore")?,
            Some(factor) => writeln!(f, "replication factor {factor}")?,
            None => writeln!(f, "the cluster's default replication factor")?,
        }
        for note in &self.notes {
            writeln!(f, "  Note: {}", Escaped(note))?;
        }
        for (index, partition) in self.partitions.iter().enumerate() {
            let range = &partition.offsets;
            match range.is_empty() {
                true => writeln!(
                    f,
                    "  Partition {index}: empty, continues at offset {}",
                    range.end
                )?,
                false => writeln!(
                    f,
                    "  Partition {index}: {}, {}",
                    offsets(range),
                    size(partition.size())
                )?,
            }
            for missing in &partition.missing {
                writeln!(f, "    MISSING: {}", offsets(missing))?;
            }
            for damage in &partition.damage {
                writeln!(f, "    MISSING: {}", Escaped(damage))?;
            }
            for note in &partition.notes {
                writeln!(f, "    Note: {}", Escaped(note))?;
            }
        }
        Ok(())
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "Restored {}, {}, {}, and the offsets of {}. Wrote {}.",
            length(&self.topics, "topic"),
            count(self.acls as u64, "ACL"),
            count(self.quotas as u64, "quota"),
            count(self.groups as u64, "group"),
            count(self.aborted_transactions, "abort marker"),
        )?;
        if !self.topics.is_empty() {
            writeln!(f, "{}", self.loss)?;
        }
        for failure in &self.failures {
            writeln!(f, "Failed: {}", Escaped(failure))?;
        }
        Ok(())
    }
}
