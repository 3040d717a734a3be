//! Delayed delivery's part of the health report. Each broker reports the partitions that it leads.

use ottla_delivery::Report;
use ottla_node::health::{HealthSource, Problem, Severity};
use ottla_protocol::broker::delivery_status::Mode;
use ottla_types::{
    Mono,
    delivery::{PAUSED, REPEAT},
    text::{abridged, counted, utc},
};

use super::Reporter;

const STALLED: &str = "delayed records are not delivered";

impl HealthSource for Reporter {
    fn report(&self, _: Mono, problems: &mut Vec<Problem>) {
        let (Some(service), Some(host)) = (self.service.upgrade(), self.host.upgrade()) else {
            return;
        };
        let failure = self.failure.lock().clone();
        problems.extend(failure.map(|it| Problem::new(Severity::Degraded, STALLED, it)));
        for (topic, broker) in host.unserved() {
            let text = format!(
                "Broker {broker} leads partitions of {topic}, but runs Apache Kafka or an Ottla without delayed delivery. \
                 Their records wait. Upgrade the broker, or move the leaders away from it."
            );
            problems.push(Problem::new(Severity::Degraded, STALLED, text).of_topic(&topic));
        }
        for reports in service
            .reports()
            .chunk_by(|a, b| a.partition.topic == b.partition.topic)
        {
            of_topic(reports, problems);
        }
    }
}

/// Adds the problems in the `reports` of one topic's partitions.
fn of_topic(reports: &[Report], problems: &mut Vec<Problem>) {
    let Some(Report { partition, status }) = reports.first() else {
        return;
    };
    let topic = &*partition.topic;
    let mut add = |severity, brief, text: String| {
        problems.push(Problem::new(severity, brief, text).of_topic(topic));
    };
    for alike in reports.chunk_by(|a, b| a.status.problem == b.status.problem) {
        if let Some(problem) = alike.first().and_then(|it| it.status.problem.as_ref()) {
            let partitions = abridged(alike.iter().map(|it| &it.partition), 3);
            add(
                Severity::Degraded,
                STALLED,
                format!("The records of {partitions} wait. {problem}"),
            );
        }
    }
    if status.mode == Mode::Paused {
        let text = format!(
            "The delivery of {topic} is paused. To resume it, run `ottla topics set {topic} {PAUSED}=false`."
        );
        add(Severity::Notice, "delayed delivery is paused", text);
    }
    let repeats = || reports.iter().filter_map(|it| it.status.repeats);
    if let Some(until_ms) = repeats().map(|it| it.until_ms).max() {
        let text = format!(
            "{topic} has delivered {} that its original may have delivered before the takeover at {}. Each has the header {REPEAT}.",
            counted(repeats().map(|it| it.count).sum::<i64>(), "record"),
            utc(until_ms)
        );
        add(
            Severity::Notice,
            "a failover may have repeated delayed records",
            text,
        );
    }
}
