//! The lag and throughput of each flow and topic, as a table or a log line.

use std::{cmp::Reverse, collections::BTreeSet, time::Duration};

use ottla_mirror_maker::{FlowSnapshot, PartitionSnapshot, Snapshot, TopicSnapshot};
use ottla_types::text::grouped;

/// The widest column of names. Longer names are cut.
const MAX_NAME: usize = 40;

/// The number of lines for errors.
const MAX_ERRORS: usize = 5;

/// The number of topics that a log line names.
const LOGGED_TOPICS: usize = 5;

/// Two snapshots, from which rates are computed.
pub(super) struct Period<'a> {
    pub(super) before: &'a Snapshot,
    pub(super) after: &'a Snapshot,
    pub(super) length: Duration,
}

/// The figures of a topic, or their sums for a flow.
#[derive(Default)]
struct Figures {
    partitions: usize,
    stopped: usize,
    blocked: usize,
    waiting: usize,
    records: u64,
    records_per_second: u64,
    megabytes_per_second: f64,
    /// `None` while the source is unreachable, and in place of 0 if the lag of a partition is unknown.
    lag: Option<u64>,
    lost: u64,
    recreations: u64,
}

impl Period<'_> {
    /// The log line for a flow. It names everything that makes the lag incomplete.
    pub(super) fn summary(&self, flow: &FlowSnapshot) -> String {
        let total = self.total(flow);
        let mut parts = vec![
            format!("{} partitions in this process", total.partitions),
            format!("{} records/s", grouped(total.records_per_second)),
            format!("{:.1} MB/s", total.megabytes_per_second),
            format!("{} records copied", grouped(total.records)),
            format!(
                "lag {}",
                total.lag.map_or_else(|| "unknown".to_owned(), grouped)
            ),
        ];
        let mut behind: Vec<_> = flow.topics.iter().filter(|it| it.lag() > 0).collect();
        behind.sort_by_key(|it| Reverse(it.lag()));
        let named = behind.iter().take(LOGGED_TOPICS);
        parts.extend(named.map(|it| format!("{} {}", it.name, grouped(it.lag()))));
        let notes = [
            (total.blocked, "behind open transactions"),
            (total.waiting, "not started"),
        ];
        let notes = notes.iter().filter(|it| it.0 > 0);
        parts.extend(notes.map(|(number, what)| format!("{number} partitions {what}")));
        let down = [&flow.source, &flow.target]
            .into_iter()
            .filter(|it| self.is_down(it));
        parts.extend(down.map(|alias| format!("{alias} is unreachable")));
        if let Some((activity, _)) = flow.problems.first() {
            parts.push(format!(
                "failing activities: {} (first: {activity})",
                flow.problems.len()
            ));
        }
        if let Some((topic, _)) = flow.retention_warnings.first() {
            let all = flow.retention_warnings.len();
            parts.push(format!("retention warnings: {all} (first: {topic})"));
        }
        format!("[{}->{}] {}", flow.source, flow.target, parts.join(", "))
    }

    /// The warning about partitions that have waited for the same open transaction at both ends of the period.
    pub(super) fn long_transactions(&self, flow: &FlowSnapshot) -> Option<String> {
        let before: BTreeSet<_> = blocked(self.before.flow(&flow.source, &flow.target)?).collect();
        let mut lasting = blocked(flow).filter(|it| before.contains(it));
        let (topic, index, offset) = lasting.next()?;
        let (source, target, all) = (&flow.source, &flow.target, 1 + lasting.count());
        Some(format!(
            "[{source}->{target}] Partitions behind open transactions: {all}. {topic}-{index} has waited at offset \
             {offset} for over {} s. No later record is copied until the transaction ends. If it outlasts its timeout, \
             run `ottla transactions find-hanging` on {source}.",
            self.length.as_secs()
        ))
    }

    fn is_down(&self, alias: &str) -> bool {
        let mut clusters = self.after.clusters.iter();
        clusters.any(|it| it.alias == alias && it.error.is_some())
    }

    fn total(&self, flow: &FlowSnapshot) -> Figures {
        let mut total = self.figures(flow, &flow.topics);
        // Only the lag of the whole flow can show that nothing is left to copy.
        let whole = flow.flow_lag.filter(|_| !self.is_down(&flow.source));
        total.lag = total.lag.filter(|lag| *lag > 0).max(whole);
        total
    }

    fn figures(&self, flow: &FlowSnapshot, topics: &[TopicSnapshot]) -> Figures {
        let earlier = self
            .before
            .flow(&flow.source, &flow.target)
            .map_or(&[][..], |it| &it.topics);
        let (mut sum, mut new_records, mut new_bytes) = (Figures::default(), 0_u64, 0_u64);
        for topic in topics {
            let before = earlier.binary_search_by_key(&&topic.name, |it| &it.name);
            let before = before
                .map(|index| earlier[index].counts)
                .unwrap_or_default();
            new_records += topic.counts.records.saturating_sub(before.records);
            new_bytes += topic.counts.bytes.saturating_sub(before.bytes);
            sum.partitions += topic.partitions.len();
            sum.stopped += topic.stopped().count();
            sum.records += topic.counts.records;
            sum.lost = sum.lost.saturating_add(topic.counts.lost);
            sum.recreations += topic.counts.recreations;
            sum.blocked += topic.blocked().count();
            sum.waiting += topic.waiting.len();
        }
        let lag = topics
            .iter()
            .map(TopicSnapshot::lag)
            .fold(0, u64::saturating_add);
        let mut partitions = topics.iter().flat_map(TopicSnapshot::all_partitions);
        let is_known = lag > 0 || partitions.all(|it| it.lag().is_some());
        sum.lag = (is_known && !self.is_down(&flow.source)).then_some(lag);
        let millis = u64::try_from(self.length.as_millis())
            .unwrap_or(u64::MAX)
            .max(1);
        sum.records_per_second = new_records.saturating_mul(1000) / millis;
        sum.megabytes_per_second = new_bytes as f64 / 1000.0 / millis as f64;
        sum
    }

    /// At most `height` lines. If not all topics fit, those with stopped partitions and the most lag are shown.
    pub(super) fn table(&self, height: usize) -> Vec<String> {
        let flows: Vec<_> = self.after.flows.iter().filter(|it| it.is_enabled).collect();
        let errors = self.errors();
        let room = height.saturating_sub(2 + errors.len() + flows.len()) / flows.len().max(1);
        let mut rows = Vec::new();
        for flow in flows {
            rows.push((
                format!("{}->{}", flow.source, flow.target),
                Some(self.total(flow)),
            ));
            let mut topics: Vec<_> = flow
                .topics
                .iter()
                .filter(|it| it.all_partitions().next().is_some())
                .collect();
            let all = topics.len();
            if all > room {
                topics.sort_by_cached_key(|it| Reverse((it.stopped().count(), it.lag())));
                topics.truncate(room.saturating_sub(1));
            }
            let figures = |topic| Some(self.figures(flow, std::slice::from_ref(topic)));
            rows.extend(
                topics
                    .iter()
                    .map(|it| (format!("  {}", it.name), figures(*it))),
            );
            if all > room && room > 0 {
                rows.push((format!("  {} more topics", all - topics.len()), None));
            }
        }
        let width = rows
            .iter()
            .map(|it| it.0.len())
            .max()
            .unwrap_or(0)
            .clamp(12, MAX_NAME);
        let line = |name: &str, [partitions, lag, records, megabytes, copied, notes]: [&str; 6]| {
            format!(
                "{name:<width$.width$} {partitions:>10} {lag:>13} {records:>10} {megabytes:>7} {copied:>15}  {notes}"
            )
        };
        let heading = line(
            "FLOW, TOPIC",
            ["PARTITIONS", "LAG", "RECORDS/S", "MB/S", "COPIED", ""],
        );
        let rows = rows.into_iter().map(|(name, figures)| match figures {
            Some(figures) => line(&name, figures.cells().each_ref().map(String::as_str)),
            None => name,
        });
        let lines = [String::new(), heading]
            .into_iter()
            .chain(rows)
            .chain(errors);
        lines
            .take(height)
            .map(|it| it.trim_end().to_owned())
            .collect()
    }

    fn errors(&self) -> Vec<String> {
        let clusters = self.after.clusters.iter();
        let mut lines: Vec<_> = clusters
            .filter_map(|it| {
                Some(format!(
                    "{} is unreachable: {}",
                    it.alias,
                    it.error.as_ref()?
                ))
            })
            .collect();
        for flow in &self.after.flows {
            let name = format!("{}->{}", flow.source, flow.target);
            let partitions = flow.topics.iter().flat_map(|topic| &topic.partitions);
            let reasons = partitions.filter_map(|it| it.stopped.as_ref());
            lines.extend(reasons.map(|reason| format!("[{name}] {reason}")));
            // All slots usually fail with the same error.
            let mut seen = BTreeSet::new();
            let problems = flow.problems.iter().filter(|it| seen.insert(&it.1));
            lines.extend(
                problems.map(|(activity, error)| format!("[{name}] {activity} fails: {error}")),
            );
            let warnings = flow.retention_warnings.iter();
            lines.extend(warnings.map(|(_, warning)| format!("[{name}] {warning}")));
        }
        if lines.len() > MAX_ERRORS {
            let more = lines.split_off(MAX_ERRORS - 1).len();
            lines.push(format!("{more} more errors are in the log"));
        }
        lines
    }
}

impl Figures {
    fn cells(&self) -> [String; 6] {
        let notes = [
            (self.stopped as u64, "stopped"),
            (self.blocked as u64, "behind a transaction"),
            (self.waiting as u64, "not started"),
            (self.lost, "lost"),
            (self.recreations, "recreated"),
        ];
        let notes = notes.iter().filter(|it| it.0 > 0);
        let notes: Vec<_> = notes
            .map(|(number, what)| format!("{} {what}", grouped(*number)))
            .collect();
        [
            self.partitions.to_string(),
            self.lag.map_or_else(|| "-".to_owned(), grouped),
            grouped(self.records_per_second),
            format!("{:.1}", self.megabytes_per_second),
            grouped(self.records),
            notes.join(", "),
        ]
    }
}

/// The topic, index and offset of each partition that waits for an open transaction.
fn blocked(flow: &FlowSnapshot) -> impl Iterator<Item = (&str, i32, i64)> {
    flow.topics.iter().flat_map(|topic| {
        let place = |it: &PartitionSnapshot| Some((&*topic.name, it.index, it.blocked_at?));
        topic.partitions.iter().filter_map(place)
    })
}

#[cfg(test)]
mod tests {
    use ottla_mirror_maker::ClusterSnapshot;

    use super::*;

    /// A flow with topics of one partition: name, copied records, lag, and whether it is stopped.
    fn snapshot(topics: &[(&str, u64, i64, bool)]) -> Snapshot {
        let mut flow = FlowSnapshot::default();
        (flow.source, flow.target, flow.is_enabled) = ("A".into(), "B".into(), true);
        for &(name, records, lag, is_stopped) in topics {
            let (mut topic, mut partition) =
                (TopicSnapshot::default(), PartitionSnapshot::default());
            (partition.position, partition.end) = (Some(7), Some(7 + lag));
            partition.stopped = is_stopped.then(|| format!("{name}-0 is stopped: too large"));
            (topic.name, topic.partitions) = (name.into(), vec![partition]);
            (topic.counts.records, topic.counts.bytes) = (records, records * 1000);
            flow.topics.push(topic);
        }
        let mut snapshot = Snapshot::default();
        snapshot.flows.push(flow);
        snapshot
    }

    #[test]
    fn a_flow_that_cannot_copy_does_not_report_a_lag_of_zero() {
        let output = |status: &Snapshot| {
            let period = Period {
                before: status,
                after: status,
                length: Duration::from_secs(1),
            };
            (period.summary(&status.flows[0]), period.errors().len())
        };
        let mut status = snapshot(&[("a", 3, 0, false)]);
        // The partition of this process is copied, but those of other processes may not be.
        for (flow_lag, end) in [
            (None, "lag unknown"),
            (Some(5), "lag 5"),
            (Some(0), "lag 0"),
        ] {
            status.flows[0].flow_lag = flow_lag;
            assert!(output(&status).0.ends_with(end), "{end}");
        }

        let mut source = ClusterSnapshot::default();
        (source.alias, source.error) = ("A".into(), Some("refused".into()));
        status.clusters.push(source);
        assert!(output(&status).0.ends_with("lag unknown, A is unreachable"));

        let mut status = snapshot(&[]);
        status.flows[0].problems = (0..16)
            .map(|it| (format!("Slot {it}"), "denied".into()))
            .collect();
        let (line, errors) = output(&status);
        assert!(
            line.ends_with("lag unknown, failing activities: 16 (first: Slot 0)"),
            "{line}"
        );
        assert_eq!(errors, 1);
    }

    #[test]
    fn a_transaction_that_stays_open_is_named() {
        let blocked_at = |offset| {
            let mut status = snapshot(&[("a", 3, 100, false)]);
            status.flows[0].topics[0].partitions[0].blocked_at = Some(offset);
            status
        };
        let after = blocked_at(7);
        for (earlier, is_named) in [(7, true), (3, false)] {
            let period = Period {
                before: &blocked_at(earlier),
                after: &after,
                length: Duration::from_secs(60),
            };
            let summary = period.summary(&after.flows[0]);
            assert!(
                summary.ends_with("lag 100, a 100, 1 partitions behind open transactions"),
                "{summary}"
            );
            let warning = period
                .long_transactions(&after.flows[0])
                .unwrap_or_default();
            assert_eq!(
                warning.contains("a-0 has waited at offset 7 for over 60 s"),
                is_named
            );
        }
    }

    #[test]
    fn a_small_terminal_shows_the_stopped_and_the_most_lagging_topics() {
        let period = Period {
            before: &snapshot(&[("b", 1000, 0, false)]),
            after: &snapshot(&[
                ("a", 0, 0, false),
                ("b", 5000, 1_002_003, false),
                ("c", 0, 4, false),
                ("d", 10, 1, true),
            ]),
            length: Duration::from_secs(2),
        };
        let words = |line: &String| line.split_whitespace().collect::<Vec<_>>().join(" ");
        let expected = [
            "",
            "FLOW, TOPIC PARTITIONS LAG RECORDS/S MB/S COPIED",
            "A->B 4 1,002,008 2,005 2.0 5,010 1 stopped",
            "d 1 1 5 0.0 10 1 stopped",
            "b 1 1,002,003 2,000 2.0 5,000",
            "2 more topics",
            "[A->B] d-0 is stopped: too large",
        ];
        assert_eq!(
            period.table(7).iter().map(words).collect::<Vec<_>>(),
            expected
        );
        assert_eq!(period.table(50).len(), 8);
        assert_eq!(period.table(1).len(), 1);
    }
}
