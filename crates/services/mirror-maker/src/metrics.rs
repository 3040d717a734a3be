//! The status of a mirror as Prometheus metrics.

use ottla_metrics::{Scrape, Selection, catalog::mirror as declared};

use crate::{FlowSnapshot, Monitor, TopicSnapshot};

impl Monitor {
    /// The current status in the Prometheus text format.
    #[must_use]
    pub fn metrics(&self) -> String {
        let status = self.status();
        let mut scrape = Scrape::new(Selection::default());
        for cluster in &status.clusters {
            scrape.add(
                &declared::CLUSTER_UP,
                &[&cluster.alias],
                u64::from(cluster.is_reachable),
            );
        }
        for (flow, context) in status.flows.iter().zip(self.flows.iter()) {
            add_flow(&mut scrape, flow);
            if flow.is_enabled {
                let labels = [&*flow.source, &flow.target];
                scrape
                    .series(&declared::LATENCY)
                    .add_histogram(&labels, &context.status.latency);
            }
            for topic in &flow.topics {
                add_topic(&mut scrape, flow, topic);
            }
        }
        scrape.finish()
    }
}

fn add_flow(scrape: &mut Scrape, flow: &FlowSnapshot) {
    let labels = [&*flow.source, &flow.target];
    scrape.add(&declared::SLOTS, &labels, flow.slots);
    scrape.add(&declared::FAILING, &labels, flow.problems.len());
    scrape.add(
        &declared::RETENTION_WARNINGS,
        &labels,
        flow.retention_warnings.len(),
    );
    if let Some(lag) = flow.flow_lag {
        scrape.add(&declared::FLOW_LAG, &labels, lag);
    }
    for (metric, value) in [
        (&declared::COMMITS, flow.counts.commits),
        (&declared::HEARTBEATS, flow.counts.heartbeats),
        (&declared::OFFSET_SYNCS, flow.counts.offset_syncs),
        (&declared::CHECKPOINTS, flow.counts.checkpoints),
        (&declared::GROUP_OFFSETS, flow.counts.group_offsets),
        (&declared::ERRORS, flow.counts.errors),
    ] {
        scrape.add(metric, &labels, value);
    }
}

fn add_topic(scrape: &mut Scrape, flow: &FlowSnapshot, topic: &TopicSnapshot) {
    let labels = [&*flow.source, &flow.target, &topic.name];
    scrape.add(&declared::PARTITIONS, &labels, topic.partitions.len());
    scrape.add(
        &declared::STOPPED_PARTITIONS,
        &labels,
        topic.stopped().count(),
    );
    scrape.add(
        &declared::BLOCKED_PARTITIONS,
        &labels,
        topic.blocked().count(),
    );
    for (metric, value) in [
        (&declared::RECORDS, topic.counts.records),
        (&declared::BYTES, topic.counts.bytes),
        (
            &declared::PASSED_THROUGH_BYTES,
            topic.counts.passed_through_bytes,
        ),
        (&declared::LOST, topic.counts.lost),
        (&declared::RECREATIONS, topic.counts.recreations),
    ] {
        scrape.add(metric, &labels, value);
    }
    if let Some(latency) = topic.latency {
        scrape.add(&declared::LAST_LATENCY, &labels, latency.as_secs_f64());
    }
    let mut lags = scrape.series(&declared::LAG);
    for partition in topic.all_partitions() {
        if let Some(lag) = partition.lag() {
            lags.add(
                &[
                    &flow.source,
                    &flow.target,
                    &topic.name,
                    &partition.index.to_string(),
                ],
                lag,
            );
        }
    }
}
