//! The comparison of both clusters with the ledger, which does not rely on `--verify`.

use std::collections::BTreeMap;

use ottla_client::{
    Isolation::{ReadCommitted, ReadUncommitted},
    OffsetSpec, TopicPartition,
};
use ottla_test_wait as wait;

use super::{
    commands::Planned,
    history::{EVENTS, History, TABLE},
    ledger::{Log, Outcome, by_offset},
};
use crate::side::Side;

/// Compares the present leader of a partition with its ledger, at both isolation levels.
fn check_leader(side: &Side, partition: &TopicPartition, log: &Log, place: &str) {
    let start = side.offset(partition, OffsetSpec::Earliest, ReadUncommitted);
    assert!(start <= log.start, "{partition} {place} starts at {start}");
    let (stable, end) = (
        side.offset(partition, OffsetSpec::Latest, ReadCommitted),
        side.end(partition),
    );
    let valid = log.stable(end);
    assert!(
        valid.contains(&stable),
        "{partition} {place} is stable at {stable}, not in {valid:?}"
    );
    for (isolation, limit) in [(ReadCommitted, Some(stable)), (ReadUncommitted, None)] {
        let words = side.read_partition(partition, isolation, true);
        if let Err(reason) = log.check(&words, limit, &*partition.topic == TABLE) {
            panic!("{partition} {place}, {isolation:?}: {reason}");
        }
    }
}

impl History<'_> {
    pub(super) fn await_copies(&self) {
        for topic in [EVENTS, TABLE] {
            wait::until("the copy exists", || {
                self.target.side.status(topic)["partitions"][0]["end"].is_i64()
            });
        }
    }

    /// Waits for complete copies. One that has failed must have a cause in the history, and is recovered.
    pub(super) fn catch_up(&mut self) {
        self.resume();
        self.steps.push("catch up".to_owned());
        let (source, target) = (self.source.whole(), self.target.whole());
        for topic in [EVENTS, TABLE] {
            let mut causes = Vec::new();
            causes.extend(self.shortened.remove(topic).then_some("NoRoom"));
            causes.extend((topic == TABLE && self.expires_tombstones).then_some("MissedDeletions"));
            let mut recoveries = Vec::new();
            let mut has_missed_deletions = false;
            wait::retry(|| {
                let status = target.status(topic);
                if status["state"] == "FAILED" {
                    let cause = status["problem"]["cause"].as_str().unwrap_or_default();
                    assert!(causes.contains(&cause), "{status}");
                    self.steps.push(format!("recover {topic} from {cause}"));
                    source.kafka.clear_faults();
                    // A recovery must itself end within `delete.retention.ms`, so the manual says to raise it.
                    if cause == "MissedDeletions"
                        && std::mem::replace(&mut has_missed_deletions, true)
                    {
                        self.steps.push("raise delete.retention.ms".to_owned());
                        source.tool(&format!("configs --alter --topic {topic} --add-config delete.retention.ms=86400000"));
                    }
                    let options = format!("--recover --topics {topic}");
                    match topic {
                        EVENTS => recoveries.push(Planned::execute((source, target), &options)),
                        _ => drop(target.mirrors(&format!("{options} --execute"))),
                    }
                }
                let partitions = status["partitions"].as_array().into_iter().flatten();
                let ends = Vec::from_iter(partitions.map(|it| it["end"].as_i64().unwrap_or(-1)));
                let logs = self.logs.keys().filter(|it| &*it.topic == topic);
                let wanted = Vec::from_iter(logs.map(|it| source.end(it)));
                let is_complete = status["lag"] == 0 && ends == wanted;
                (is_complete.then_some(())).ok_or_else(|| format!("{status} is not at {wanted:?}"))
            });
            recoveries.iter().for_each(|it| it.check(target));
        }
    }

    pub(super) fn check_link(&mut self) {
        self.await_starts();
        self.check_copies();
    }

    pub(super) fn check_source(&mut self) {
        self.steps.push("check the source".to_owned());
        for (partition, log) in &self.logs {
            check_leader(self.source.whole(), partition, log, "at the source");
        }
    }

    /// Checks each replica of the target, the group, and the verdict of `--verify`.
    pub(super) fn check_copies(&mut self) {
        self.check_source();
        self.steps.push("check the copies".to_owned());
        let (target, nodes) = (&self.target.side, &self.target.nodes);
        for (partition, log) in &self.logs {
            let (topic, index) = (&partition.topic, partition.partition.0);
            for &id in nodes {
                let elect = || target.kafka.move_leader(topic, index, Some(id));
                wait::retry(|| elect().map_err(|it| it.to_string()));
                check_leader(
                    target,
                    partition,
                    log,
                    &format!("on node {id} of the target"),
                );
                assert_eq!(target.end(partition), self.source.side.end(partition));
            }
        }
        self.check_groups();
        target.mirrors("--verify");
        // The new leaders have compared their logs with the source.
        if target.status(EVENTS)["state"] != "STOPPED" {
            self.catch_up();
        }
    }

    pub(super) fn check_groups(&self) {
        let group = std::slice::from_ref(&self.group);
        for (partition, log) in &self.logs {
            let Some(offset) = log.committed else {
                continue;
            };
            wait::retry(|| {
                let mut all = (self.target.side).admin(async |it| it.group_offsets(group).await);
                let offsets = all.pop_first().unwrap().1.map_err(|it| it.to_string())?;
                let found = offsets.iter().find(|it| it.0 == *partition);
                match found.map(|it| it.1.offset) {
                    // The link raises an offset to the copy's log start.
                    Some(found) if (offset..=offset.max(log.start)).contains(&found) => Ok(()),
                    found => Err(format!(
                        "the group has {found:?} in {partition}, not {offset}"
                    )),
                }
            });
        }
    }

    /// Checks that a reverse has saved each record of [`EVENTS`] that was committed only at the former source.
    pub(super) fn check_saved(
        &self,
        former: &BTreeMap<TopicPartition, Log>,
        at_fork: &BTreeMap<TopicPartition, Log>,
    ) {
        let (side, prefix) = (&self.target.side, format!("{EVENTS}.saved-"));
        let topics = side.tool("topics --list");
        for (partition, log) in former.iter().filter(|it| &*it.0.topic == EVENTS) {
            let saved = topics.lines().filter(|it| it.starts_with(&prefix));
            let saved = saved.map(|it| TopicPartition::new(it, partition.partition.0));
            let words = saved.flat_map(|it| side.read_partition(&it, ReadCommitted, true));
            let words = Vec::from_iter(words);
            let found = by_offset(&words);
            for (offset, entry) in log.entries.range(log.start..) {
                let shared = at_fork[partition].entries.get(offset);
                if entry.outcome == Outcome::Committed
                    && shared.is_none_or(|it| it.outcome != Outcome::Committed)
                {
                    let text = found.get(offset).copied();
                    assert_eq!(text, Some(&*entry.text), "{partition} at {offset}");
                }
            }
        }
    }
}
