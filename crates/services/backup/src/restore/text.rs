//! The texts of a plan and of a summary.

use std::{fmt, ops::Range};

use ottla_types::text::{Escaped, counted, joined, size};

use super::{Plan, Summary, plan::TopicPlan};
use crate::utc;

/// The most blocked objects of a partition that the text lists. One missing key pair blocks all.
const SHOWN_OBJECTS: usize = 3;

/// `offsets 3-7`, with the last offset included.
pub(super) fn offsets(range: &Range<i64>) -> String {
    match range.end.saturating_sub(1) {
        last if last == range.start => format!("offset {last}"),
        last => format!("offsets {}-{last}", range.start),
    }
}

/// The option that selects a backup. A cluster id may begin with a hyphen, which the option accepts.
pub(super) fn backup_option(name: impl fmt::Display) -> String {
    format!("--backup {name}")
}

pub(super) fn length<T>(items: &[T], noun: &str) -> String {
    counted(items.len(), noun)
}

impl Plan {
    /// The sum of what will be missing, and the limit of what is known.
    pub(super) fn loss(&self) -> String {
        let partitions = self.topics.iter().flat_map(|it| &it.partitions);
        let missing = partitions.clone().flat_map(|it| &it.missing);
        let missing: i128 = missing
            .map(|it| i128::from(it.end) - i128::from(it.start))
            .sum();
        let unknown = partitions.clone().filter(|it| it.has_unknown_loss).count() as u64;
        let unreadable: usize = partitions.map(|it| it.unreadable.len()).sum();
        let mut sentences = Vec::new();
        if missing > 0 {
            sentences.push(format!("Missing: {}.", counted(missing, "offset")));
        }
        if unreadable > 0 {
            sentences.push(format!("Damaged: {}.", counted(unreadable, "segment")));
        }
        if unknown > 0 {
            let partitions = counted(unknown, "partition");
            sentences.push(format!(
                "An unknown number of records may be missing in {partitions}."
            ));
        }
        if self.is_blocked() {
            sentences
                .push("Some objects cannot be read yet, and their topics stay closed.".to_owned());
        } else if sentences.is_empty() {
            sentences.push(match self.has_damage() {
                true => "The restore is incomplete: see MISSING in the plan.".to_owned(),
                false => "The bucket shows no gap.".to_owned(),
            });
        }
        if let Some(reached) = self.reached.filter(|it| Some(*it) < self.until) {
            sentences.push(format!("The restore reaches {}.", utc(reached)));
        }
        sentences.extend(match &self.backup {
            Some(_) if self.reached.is_some() => None,
            Some((_, time)) => Some(format!("The backup knows no changes after {}.", utc(*time))),
            None => Some(
                "Without a backup, it is unknown how many records were never uploaded.".to_owned(),
            ),
        });
        sentences.join(" ")
    }
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.backup {
            Some((id, time)) if self.is_own_backup => {
                writeln!(f, "Backup: {id}/{time} (this cluster's), of {}", utc(*time))?
            }
            Some((id, time)) => writeln!(f, "Backup: {id}/{time}, of {}", utc(*time))?,
            None => writeln!(f, "Backup: none; only uploaded segments are restored")?,
        }
        if let Some(until) = self.until {
            writeln!(f, "Point in time: {} (--until {until})", utc(until))?;
        }
        if let Some((reached, until)) = self.reached.zip(self.until) {
            write!(f, "Reaches: {}", utc(reached))?;
            match until.saturating_sub(reached) {
                0 => writeln!(f)?,
                lag => writeln!(f, " ({:#} earlier)", jiff::SignedDuration::from_millis(lag))?,
            }
        }
        for topic in &self.topics {
            write!(f, "\n{topic}")?;
        }
        writeln!(f)?;
        if !self.finished.is_empty() {
            writeln!(f, "Already restored: {}", Escaped(joined(&self.finished)))?;
        }
        write!(f, "{}", self.effects)?;
        for note in &self.notes {
            writeln!(f, "Note: {}", Escaped(note))?;
        }
        for missing in &self.missing {
            writeln!(f, "MISSING: {}", Escaped(missing))?;
        }
        writeln!(
            f,
            "To restore: {} ({}), {}.",
            length(&self.topics, "topic"),
            size(self.size()),
            self.effects.counts(),
        )?;
        if !self.topics.is_empty() {
            writeln!(f, "{}", self.loss())?;
            writeln!(
                f,
                "Transactions that are open at the end of a partition are aborted; their markers follow the offsets above."
            )?;
        }
        let mut partitions = self.topics.iter().flat_map(|it| &it.partitions);
        if partitions.any(|it| !it.missing.is_empty() && !it.pieces.is_empty()) {
            writeln!(
                f,
                "Missing offsets may split transactions, and the applications that wrote them do not read their input again."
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
        for missing in &self.missing {
            writeln!(f, "  MISSING: {}", Escaped(missing))?;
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
            for (id, reason) in &partition.unreadable {
                writeln!(
                    f,
                    "    DAMAGED: {}. The topic stays closed until you repair the segment, or add --skip-segment={id}",
                    Escaped(reason)
                )?;
            }
            for reason in partition.blocked.values().take(SHOWN_OBJECTS) {
                writeln!(f, "    BLOCKED: {}", Escaped(reason))?;
            }
            if partition.blocked.len() > SHOWN_OBJECTS {
                let more = partition.blocked.len() - SHOWN_OBJECTS;
                writeln!(f, "    BLOCKED: {more} more, which --output json lists")?;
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
            counted(self.acls, "ACL"),
            counted(self.quotas, "quota"),
            counted(self.groups, "group"),
            counted(self.aborted_transactions, "abort marker"),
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
