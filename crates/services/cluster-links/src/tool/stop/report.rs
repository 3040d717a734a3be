//! The result of a stop: where each copy ends, which records may be lost, and who must rewind.

use ottla_types::delivery::{REPEAT, TARGET};
use serde::Serialize;

use crate::{
    PartitionStatus, Tool, TopicStatus, guarantees, listed,
    tool::{glance, history::settings_of},
};

/// The forks of the selected topics.
#[derive(Debug, Default, Serialize)]
pub struct Stopped {
    /// Whether the listed partitions were opened. Those of a plan may still advance.
    pub(super) executed: bool,
    partitions: Vec<Fork>,
    groups: Vec<Group>,
}

/// One partition. An offset is `None` if it is unknown.
#[derive(Debug, Serialize)]
struct Fork {
    topic: String,
    partition: i32,
    /// The offset after the last copied record.
    end: Option<i64>,
    /// The first offset at which the source may have a committed record that this cluster lacks.
    may_be_lost_from: Option<i64>,
    /// The first offsets of the open transactions.
    aborted_transactions: Vec<i64>,
    /// The last known end of the source.
    source_end: Option<i64>,
    /// The ranges that the source had deleted before they were copied, each without its end.
    deleted_at_source: Vec<(i64, i64)>,
    /// The highest offset at which a reader of the source may continue here.
    rewind_to: Option<i64>,
}

/// A group whose last known offset at the source lies after records that may be lost.
#[derive(Debug, Serialize)]
struct Group {
    #[serde(rename = "group")]
    id: String,
    topic: String,
    partition: i32,
    source_offset: i64,
}

impl Tool<'_> {
    /// Shows each partition of `topic` and adds it to `report`, with its stored fork if it has one.
    pub(super) fn report_fork(&self, topic: &TopicStatus, report: &mut Stopped) {
        let (records, name) = (self.store.read(), &topic.name);
        let (fork, run) = (
            records.fork_of(name),
            records.binding(name).map_or("", |it| &it.run),
        );
        let copied = fork.map_or(topic.partitions.len(), |it| it.ends.len());
        let unknown = PartitionStatus::default();
        for (index, place) in (0..).zip(0..copied + topic.missing_partitions) {
            let status = topic.partitions.get(place).unwrap_or(&unknown);
            let (end, shared) = match fork {
                _ if place >= copied => (Some(0), Some(0)),
                Some(fork) => (
                    fork.ends.get(place).copied(),
                    fork.shared.get(place).copied(),
                ),
                None => {
                    let shared = |end| {
                        super::shared(end, &status.open_transactions, status.problem.as_ref())
                    };
                    (status.end, status.end.map(shared))
                }
            };
            self.say(match end.zip(shared) {
                _ if place >= copied => format!("{name}-{index}: has no copy. Records from offset 0 on may be lost."),
                Some((end, shared)) => format!("{name}-{index}: the copy ends at offset {end}. Records from offset {shared} on may be lost."),
                None => format!("{name}-{index}: the end of the copy is unknown, since it has no leader."),
            });
            report.groups.extend(records.groups(run).filter_map(|id| {
                let source_offset = records.group(run, id)?.get(&index)?.source;
                (source_offset > shared?).then(|| Group {
                    id: id.to_owned(),
                    topic: name.clone(),
                    partition: index,
                    source_offset,
                })
            }));
            report.partitions.push(Fork {
                topic: name.clone(),
                partition: index,
                end,
                may_be_lost_from: shared,
                aborted_transactions: status.open_transactions.clone(),
                source_end: status.source_end,
                deleted_at_source: records.lost(run, index),
                rewind_to: end,
            });
        }
    }

    /// Names the waiting topics among `topics`, which begin to deliver when they are opened.
    pub(super) async fn show_repeats(&self, topics: &[&str]) {
        let settings = match glance(Box::pin(settings_of(&self.target, topics))).await {
            Ok(settings) => settings,
            Err(failure) => {
                return self.say(format_args!(
                    "It is not known whether a topic has delayed records. {failure}"
                ));
            }
        };
        for (name, settings) in topics.iter().zip(&settings) {
            if let Some(target) = guarantees::value(settings, TARGET).filter(|it| !it.is_empty()) {
                self.say(format_args!(
                    "{name} delivers to {target} once it is open. The source may have delivered the overdue records already, so \
                     each gets the header {REPEAT}, and 'ottla topics describe {name}' counts them. If the source still runs, it \
                     delivers all later records too. Records that the source has delivered are not delivered again, even if the copy \
                     of {target} lacks them."
                ));
            }
        }
    }

    /// Says who must rewind.
    pub(super) fn show_readers(&self, report: &Stopped) {
        if report.partitions.is_empty() {
            return;
        }
        self.say(
            "New records reuse the offsets from these ends on. An application that stores its own offsets, such as Flink or Spark, \
             must rewind each higher offset to that end, or it skips new records. The copied offsets of groups are within the ends.",
        );
        self.say(
            "A group that writes its results to these topics may have passed inputs whose results are lost. To compute those \
             again, reset it to an earlier time with 'ottla consumer-groups --reset-offsets --to-datetime'.",
        );
        let ahead = Vec::from_iter(report.groups.iter().map(|it| {
            format!(
                "{} (to offset {} of {}-{})",
                it.id, it.source_offset, it.topic, it.partition
            )
        }));
        if !ahead.is_empty() {
            self.say(format_args!(
                "These groups have read records at the source that may be lost: {}.",
                listed(&ahead)
            ));
        }
    }
}
