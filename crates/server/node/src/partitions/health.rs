//! The health problems of partitions whose leader and ISR may look right in the metadata.

use std::{collections::BTreeMap, sync::Arc};

use ottla_config::TopicConfig;
use ottla_metadata::{
    Image, deleted,
    state::{ConfigKind, ConfigMap},
};
use ottla_types::{
    Mono, TopicId, held_retention,
    repartition::{self, Role},
    text::counted,
};

use super::HostedPartitions;
use crate::health::{HealthSource, LASTING, Problem, Severity, Subject};

impl HealthSource for HostedPartitions {
    fn report(&self, now: Mono, problems: &mut Vec<Problem>) {
        problems.extend(self.directories.kept_notice());
        self.rollbacks().report_rollback(now, problems);
        self.report_closed(problems);
        self.changed_logs().report_changed_logs(problems);
        self.scrubber().report_waiting_repairs(problems);
        self.report_held_retention(problems);
        self.report_repartitions(problems);
        problems.extend(self.directories.held_notices());
        problems.extend(self.directories.inode_problems());
        self.dropped_writes.report(now, problems);
        let all = self.all_partitions();
        problems.extend(all.iter().flat_map(|it| it.skip_notices(now)));
        let waits = all
            .iter()
            .filter_map(|it| Some((it, now.since(it.uncommitted_since()?))));
        let stuck = Vec::from_iter(waits.filter(|(_, wait)| *wait >= LASTING));
        if let Some((partition, wait)) = stuck.iter().max_by_key(|(_, wait)| *wait) {
            let text = format!(
                "The high watermark of {} does not advance, that of {} for {} s. Consumers and producers with acks=all \
                 wait. Check the leader's disk, its followers and the active controller.",
                counted(stuck.len(), "partition"),
                partition.name(),
                wait.as_secs()
            );
            let problem =
                Problem::new(Severity::Failing, "writes are not committed", text).symptom();
            problems.push(problem.naming([Subject::Topic(partition.topic().into())]));
        }
    }
}

/// The stage of the undelete with which a repartition has swapped in the topic `id`, if one has.
fn swap_of(image: &Image, id: TopicId) -> Option<deleted::State> {
    let note = deleted::note(image, id).filter(|it| repartition::is_copy(&it.name));
    note.map(|it| it.state)
}

fn is_held(image: &Image, topic: &str) -> bool {
    let role = image
        .configs()
        .value(ConfigKind::TOPIC, topic, repartition::STATE);
    role.and_then(Role::parse).is_some()
}

impl HostedPartitions {
    /// Adds a problem for each topic whose undelete is not finished.
    fn report_closed(&self, problems: &mut Vec<Problem>) {
        let (hosted, image) = (self.map.load(), self.context.image());
        let firsts = hosted.topics().filter_map(|it| it.first().copied());
        let closed = firsts.filter(|it| it.config().is_being_undeleted());
        for partition in closed.filter(|it| swap_of(&image, it.topic_id()).is_none()) {
            let text = format!(
                "The topic {} refuses producers until its undelete has finished. If `ottla topics --undelete` has \
                 stopped, run it again.",
                partition.topic()
            );
            let problem = Problem::new(Severity::Degraded, "an undelete is not finished", text);
            problems.push(problem.naming([Subject::Topic(partition.topic().into())]));
        }
    }

    /// Adds a notice for each topic whose repartition is not finished, or a problem if that keeps producers out.
    fn report_repartitions(&self, problems: &mut Vec<Problem>) {
        let image = self.context.image();
        let mut topics = BTreeMap::<&str, bool>::new();
        for (name, own) in image.configs().resources(ConfigKind::TOPIC) {
            match own.get(repartition::STATE).and_then(|it| Role::parse(it)) {
                Some(Role::WorkFor(topic)) => _ = topics.entry(topic).or_default(),
                Some(role) => _ = topics.insert(name, role.is_sealed()),
                None => {}
            }
        }
        for (topic, is_sealed) in topics {
            let swap = image
                .topics()
                .id_of(topic)
                .and_then(|id| swap_of(&image, id));
            let (effect, step) = match (swap, is_sealed) {
                (Some(deleted::State::Closed), _) => (", so it refuses producers", "Run"),
                (Some(_), false) if !is_held(&image, topic) => ("", "Run"),
                (_, true) => (
                    ", so it refuses producers, and consumers may have to wait",
                    "Use --cancel, or run",
                ),
                (_, false) => (
                    ", so its retention and compaction wait",
                    "Use --cancel, or stop its applications and run",
                ),
            };
            let text = format!(
                "The repartition of {topic} is not finished{effect}. {step} `ottla topics repartition {topic} --finish --execute`."
            );
            let problem = match is_sealed || swap == Some(deleted::State::Closed) {
                true => Problem::new(
                    Severity::Degraded,
                    "a repartition keeps producers out",
                    text,
                ),
                false => Problem::new(Severity::Notice, "a repartition is not finished", text),
            };
            problems.push(problem.of_topic(topic));
        }
    }

    /// Adds a notice for each topic whose retention is still off after an undelete or a restore.
    fn report_held_retention(&self, problems: &mut Vec<Problem>) {
        let image = self.context.image();
        let topics = image.configs().resources(ConfigKind::TOPIC);
        for (topic, _) in topics.filter(|(_, own)| self.is_retention_held(own)) {
            let text = format!(
                "The retention of {topic} is still off after its undelete or restore, so the topic keeps growing. When its \
                 consumers have caught up, run `ottla restore --enable-retention --topic={topic} --execute`."
            );
            let brief = "retention is still off after an undelete or a restore";
            problems.push(Problem::new(Severity::Notice, brief, text).of_topic(topic));
        }
    }

    /// Whether `ottla restore --enable-retention` would give a limit to a topic with the settings `own`.
    fn is_retention_held(&self, own: &ConfigMap) -> bool {
        let Some(deferred) = held_retention::deferred(own) else {
            return false;
        };
        let mut enabled = own.clone();
        for (key, value) in deferred {
            match value {
                Some(value) => enabled.insert(key.to_owned(), value.to_owned()),
                None => enabled.remove(key),
            };
        }
        let resolve = |it| TopicConfig::resolve_lenient(&self.context.config(), it).0;
        let (now, then) = (resolve(own), resolve(&enabled));
        now.cleanup.delete
            && !now.is_being_restored()
            && (now.retention_ms, now.retention_bytes) != (then.retention_ms, then.retention_bytes)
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
                "The broker leads {} that it does not serve, such as {}-{}. Read its log, and check its disks.",
                counted(unserved.count() + 1, "partition"),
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
