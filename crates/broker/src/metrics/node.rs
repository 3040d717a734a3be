//! The counters of the node that concern no single topic: errors, coordinators, quotas and ISR changes.

use std::collections::BTreeMap;

use ottla_metrics::{
    Metric, Scrape,
    catalog::{self, coordinators, dead_letters, placeholders, quotas, replicas, requests},
};
use ottla_node::metrics::{
    DeadLetterMetrics, GroupCounts, QuotaUsage, Snapshot, TransactionMetrics,
};

use super::{Collector, Subject};

/// The metrics of every node.
pub(super) fn collect(out: &mut Collector<'_>, node: &Snapshot) {
    let mut errors = out.scrape.series(&requests::ERRORS);
    for ((api, code), count) in &node.errors {
        errors.add(&[api.name(), code.name()], *count);
    }
    out.scrape.set(&placeholders::CONTROLLER_STATE, 0);
}

/// The metrics of a broker.
pub(super) fn collect_broker(out: &mut Collector<'_>, node: &Snapshot) {
    collect_transactions(out, &node.transactions);
    let scrape = &mut *out.scrape;
    collect_groups(scrape, &node.groups);
    collect_dead_letters(scrape, &node.dead_letters);
    for (group, waits) in &node.queues {
        scrape.add(&dead_letters::QUEUED, &[group, "retry"], waits.for_retry);
        scrape.add(&dead_letters::QUEUED, &[group, "key"], waits.for_key);
    }
    // kafka-go sends no client id by default. A series that began with its first loss would show no increase.
    if !node.dropped_writes.contains_key("") {
        scrape.add(&requests::DROPPED_WRITES, &[""], 0_u64);
    }
    for (client_id, count) in &node.dropped_writes {
        let client_id = ottla_types::text::Escaped(client_id).to_string();
        scrape.add(&requests::DROPPED_WRITES, &[&client_id], *count);
    }
    scrape.set(&dead_letters::STORED, node.stored_dead_letters);
    scrape.set(&replicas::OFFLINE_REPLICAS, node.offline_replicas);
    scrape.set(&replicas::ISR_SHRINKS, node.isr_shrinks);
    scrape.set(&replicas::ISR_EXPANDS, node.isr_expands);
    scrape.set(&replicas::FAILED_ISR_UPDATES, node.failed_isr_updates);
    scrape.set(&replicas::FAILED_PARTITIONS, node.failing_fetches);
    scrape.set(&replicas::FETCH_SESSIONS, node.fetch_sessions);
    scrape.set(
        &replicas::FETCH_SESSION_PARTITIONS,
        node.fetch_session_partitions,
    );
    scrape.set(
        &replicas::FETCH_SESSION_EVICTIONS,
        node.fetch_session_evictions,
    );
    collect_quotas(
        scrape,
        [&quotas::PRODUCE_RATE, &quotas::PRODUCE_THROTTLE],
        &node.produce_quotas,
    );
    collect_quotas(
        scrape,
        [&quotas::FETCH_RATE, &quotas::FETCH_THROTTLE],
        &node.fetch_quotas,
    );
    collect_quotas(
        scrape,
        [&quotas::REQUEST_TIME, &quotas::REQUEST_THROTTLE],
        &node.request_quotas,
    );
    scrape.set(&placeholders::DECLARED_METRICS, catalog::metrics().count());
    for metric in [
        &placeholders::BROKER_METADATA_ERRORS,
        &placeholders::DEAD_GROUPS,
        &placeholders::MISCLASSIFIED_STRAYS,
    ] {
        scrape.set(metric, 0);
    }
}

fn collect_groups(scrape: &mut Scrape, groups: &GroupCounts) {
    scrape.set(&coordinators::CLASSIC_GROUPS, groups.classic());
    scrape.set(&coordinators::EMPTY_GROUPS, groups.empty);
    scrape.set(&coordinators::PREPARING_GROUPS, groups.preparing_rebalance);
    scrape.set(
        &coordinators::COMPLETING_GROUPS,
        groups.completing_rebalance,
    );
    scrape.set(&coordinators::STABLE_GROUPS, groups.stable);
    scrape.set(&coordinators::OFFSETS, groups.offsets);
    for (state, count) in [
        ("Empty", groups.empty),
        ("PreparingRebalance", groups.preparing_rebalance),
        ("CompletingRebalance", groups.completing_rebalance),
        ("Stable", groups.stable),
        ("Dead", 0),
    ] {
        scrape.add(&coordinators::CLASSIC_GROUPS_BY_STATE, &[state], count);
    }
    let mut by_protocol = scrape.series(&coordinators::GROUPS);
    by_protocol.add(&["classic"], groups.classic());
    by_protocol.add(&["consumer"], groups.consumer);
    by_protocol.add(&["share"], groups.share);
    by_protocol.add(&["streams"], groups.streams);
}

fn collect_dead_letters(scrape: &mut Scrape, groups: &[DeadLetterMetrics]) {
    for group in groups {
        for (metric, value) in [
            (&dead_letters::WRITTEN, group.written),
            (&dead_letters::REQUESTS, group.requests),
            (&dead_letters::FAILED_REQUESTS, group.failed_requests),
            (&dead_letters::FAILED_ATTEMPTS, group.failed_attempts),
            (&dead_letters::MISSING_COPIES, group.missing_copies),
            (&dead_letters::WAITING, group.waiting),
        ] {
            scrape.add(metric, &[&group.group], value);
        }
    }
}

fn collect_transactions(out: &mut Collector<'_>, all: &TransactionMetrics) {
    let timeout_rate = out.rate(&coordinators::TIMEOUT_RATE, Subject::Node, all.timeouts);
    let latency = out.mean(
        &coordinators::COMMIT_LATENCY,
        Subject::Node,
        (all.commit_ms, all.commits),
    );
    let scrape = &mut *out.scrape;
    scrape.set(&coordinators::TIMEOUT_RATE, timeout_rate);
    scrape.set(&coordinators::COMMIT_LATENCY, latency);
    scrape.set(&coordinators::TRANSACTIONAL_IDS, all.ids);
    scrape.set(
        &coordinators::LONGEST_TRANSACTION,
        all.longest_open.as_millis() as f64,
    );
    scrape.set(&coordinators::TIMEOUTS, all.timeouts);
    scrape.set(&coordinators::STATE_ERRORS, all.failed_appends);
    scrape.set(&coordinators::STATE_BYTES, all.log_bytes);
}

fn collect_quotas(
    scrape: &mut Scrape,
    [rate, throttle]: [&'static Metric; 2],
    clients: &[QuotaUsage],
) {
    // An empty client id and a quota without one have the same labels, and must not be two series.
    let mut by_labels = BTreeMap::<[&str; 2], (f64, f64)>::new();
    for client in clients {
        let (sum, longest) = by_labels
            .entry([&client.user, &client.client_id])
            .or_default();
        *sum += client.per_second;
        *longest = longest.max(client.throttle.as_secs_f64() * 1000.0);
    }
    for (labels, (per_second, throttle_ms)) in by_labels {
        scrape.add(rate, &labels, per_second);
        scrape.add(throttle, &labels, throttle_ms);
    }
}
