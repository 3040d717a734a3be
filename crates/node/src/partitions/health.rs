//! The health problems of partitions whose leader and ISR may look right in the metadata.

use std::sync::Arc;

use ottla_types::Mono;

use super::HostedPartitions;
use crate::health::{HealthSource, LASTING, Problem, Severity, Subject};

impl HealthSource for HostedPartitions {
    fn report(&self, now: Mono, problems: &mut Vec<Problem>) {
        problems.extend(self.directories.kept_notice());
        self.report_closed(problems);
        self.dropped_writes.report(now, problems);
        let all = self.all_partitions();
        let waits = all
            .iter()
            .filter_map(|it| Some((it, now.since(it.uncommitted_since()?))));
        let stuck = Vec::from_iter(waits.filter(|(_, wait)| *wait >= LASTING));
        if let Some((partition, wait)) = stuck.iter().max_by_key(|(_, wait)| *wait) {
            let text = format!(
                "The high watermark of {} partition(s) does not advance, that of {} for {} s. Consumers and producers with \
                 acks=all wait. Check the leader's disk, its followers and the active controller.",
                stuck.len(),
                partition.name(),
                wait.as_secs()
            );
            let problem =
                Problem::new(Severity::Failing, "writes are not committed", text).symptom();
            problems.push(problem.naming([Subject::Topic(partition.topic().into())]));
        }
    }
}

impl HostedPartitions {
    /// Adds a problem for each topic whose undelete is not finished.
    fn report_closed(&self, problems: &mut Vec<Problem>) {
        let hosted = self.map.load();
        let firsts = hosted.topics().filter_map(|it| it.first().copied());
        for partition in firsts.filter(|it| it.config().is_being_undeleted()) {
            let text = format!(
                "The topic {} refuses producers until its undelete has finished. If `ottla topics --undelete` has \
                 stopped, run it again.",
                partition.topic()
            );
            let problem = Problem::new(Severity::Degraded, "an undelete is not finished", text);
            problems.push(problem.naming([Subject::Topic(partition.topic().into())]));
        }
    }

    /// Adds a problem if the metadata names this broker as the leader of partitions that it does not serve.
    pub(crate) fn report_unserved(&self, problems: &mut Vec<Problem>) {
        let (image, hosted) = (self.context.image(), self.map.load());
        let mut unserved = image
            .topics()
            .partitions()
            .filter(|(topic, index, partition)| {
                partition.is_led_by(self.context.node_id())
                    && !hosted
                        .by_id(topic.id, index.0)
                        .is_some_and(|it| it.is_led())
            });
        if let Some((topic, index, _)) = unserved.next() {
            let text = format!(
                "The broker leads {} partition(s) that it does not serve, such as {}-{}. Read its log, and check its disks.",
                unserved.count() + 1,
                topic.name,
                index.0
            );
            let problem = Problem::new(
                Severity::Failing,
                "a leader does not serve its partitions",
                text,
            )
            .symptom();
            problems.push(problem.naming([Subject::Topic(Arc::clone(&topic.name))]));
        }
    }
}
