//! The metadata quorum, the controller and the state of the broker, as the metadata thread observes them.

use std::collections::VecDeque;

use ottla_metadata::Image;
use ottla_metrics::{
    Scrape, SlidingWindow,
    catalog::{controller, logs, placeholders, quorum, replicas},
};
use ottla_node::Node;
use ottla_quorum::QuorumMetrics as Member;
use ottla_types::{BrokerId, LeaderEpoch, Mono, Offset, Saturate, WallMs};
use parking_lot::Mutex;

use super::{Collector, NodeMetrics, Subject};

/// The labels of the metadata log.
const METADATA_PARTITION: [&str; 2] = ["__cluster_metadata", "0"];

/// The states of a broker, with Apache Kafka's numbers.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) enum BrokerState {
    NotRunning = 0,
    #[default]
    Starting = 1,
    Recovery = 2,
    Running = 3,
    PendingControlledShutdown = 6,
    ShuttingDown = 7,
}

#[derive(Debug, Default)]
pub(super) struct QuorumMetrics(Mutex<Observed>);

#[derive(Debug, Default)]
struct Observed {
    member: Option<Member>,
    voters: Vec<BrokerId>,
    totals: Totals,
    elections: SlidingWindow,
    event_waits: SlidingWindow,
    event_times: SlidingWindow,
}

#[derive(Clone, Copy, Debug, Default)]
struct Totals {
    state: BrokerState,
    /// The epochs whose leader this node has known.
    leaders: u64,
    appended: u64,
    fetched: u64,
    commits: u64,
    commit_micros: u64,
    requests: u64,
    request_bytes: u64,
    responses: u64,
    response_bytes: u64,
}

#[cfg(feature = "console")]
impl NodeMetrics {
    /// The voters of the metadata quorum.
    pub(crate) fn voters(&self) -> Vec<BrokerId> {
        self.0.quorum.0.lock().voters.clone()
    }
}

/// Derives the metrics from the state of the quorum after each turn. Owned by the metadata thread.
#[derive(Debug)]
pub(crate) struct QuorumObserver {
    metrics: NodeMetrics,
    last: Member,
    totals: Totals,
    /// The ends of this leader's uncommitted appends, and when their turns began.
    uncommitted: VecDeque<(Offset, Mono)>,
    election_began: Option<Mono>,
    /// The last epoch whose leader is counted.
    led_epoch: Option<LeaderEpoch>,
}

impl QuorumObserver {
    pub(crate) fn new(metrics: NodeMetrics, member: Member) -> Self {
        metrics.0.quorum.0.lock().member = Some(member);
        Self {
            metrics,
            last: member,
            totals: Totals::default(),
            uncommitted: VecDeque::new(),
            election_began: None,
            led_epoch: None,
        }
    }

    fn shared(&self) -> &Mutex<Observed> {
        &self.metrics.0.quorum.0
    }

    pub(crate) const fn sent(&mut self, bytes: usize) {
        self.totals.requests += 1;
        self.totals.request_bytes += bytes as u64;
    }

    /// Counts a response of `bytes` without its length prefix.
    pub(crate) const fn received(&mut self, bytes: usize) {
        self.totals.responses += 1;
        self.totals.response_bytes += bytes as u64 + 4;
    }

    /// Records the times of a request to the active controller.
    pub(crate) fn handled(&self, queued: Mono, began: Mono, now: Mono) {
        if self.last.is_active {
            let mut shared = self.shared().lock();
            shared.event_waits.record(now, began.since(queued), 1);
            shared.event_times.record(now, now.since(began), 1);
        }
    }

    pub(crate) fn set_voters(&self, voters: impl Iterator<Item = BrokerId>) {
        let known = &mut self.shared().lock().voters;
        known.clear();
        known.extend(voters);
    }

    /// Publishes the state after a turn. The thread has worked since `began`.
    pub(crate) fn turned(
        &mut self,
        (began, now): (Mono, Mono),
        member: Member,
        state: BrokerState,
    ) {
        let last = std::mem::replace(&mut self.last, member);
        // A snapshot replaces the log, and is not counted.
        let grown: u64 = (member.log_end.0 - last.log_end.0.max(member.log_start.0)).saturate();
        if member.role == "leader" {
            self.totals.appended += grown;
            self.uncommitted
                .extend((grown > 0).then_some((member.log_end, began)));
        } else {
            self.totals.fetched += grown;
            self.uncommitted.clear();
        }
        let is_committed = |(end, _): &mut (Offset, Mono)| Some(*end) <= member.high_watermark;
        while let Some((_, appended_at)) = self.uncommitted.pop_front_if(is_committed) {
            let micros: u64 = now.since(appended_at).as_micros().saturate();
            self.totals.commits += 1;
            self.totals.commit_micros += micros;
        }
        // A sole voter starts and wins an election within one turn.
        let has_won = member.role == "leader" && last.role != "leader";
        if has_won || member.role == "candidate" || member.role.starts_with("prospective") {
            self.election_began.get_or_insert(began);
        }
        let has_ended = matches!(member.role, "leader" | "follower" | "observer");
        let election = self.election_began.take_if(|_| has_ended);
        if member.leader.is_some() && self.led_epoch.replace(member.epoch) != Some(member.epoch) {
            self.totals.leaders += 1;
        }
        self.totals.state = state;
        let mut shared = self.shared().lock();
        (shared.member, shared.totals) = (Some(member), self.totals);
        if let Some(since) = election {
            shared.elections.record(now, now.since(since), 1);
        }
    }
}

impl Drop for QuorumObserver {
    fn drop(&mut self) {
        let mut shared = self.shared().lock();
        (shared.member, shared.totals.state) = (None, BrokerState::ShuttingDown);
    }
}

impl QuorumMetrics {
    pub(super) fn collect(&self, out: &mut Collector<'_>, node: &Node, wall: WallMs) {
        let shared = self.0.lock();
        let (member, totals) = (shared.member, shared.totals);
        let [elections, waits, times] =
            [&shared.elections, &shared.event_waits, &shared.event_times]
                .map(|it| it.distribution(out.now));
        drop(shared);
        let roles = &node.config().identity.roles;
        if roles.broker {
            out.scrape.set(&replicas::BROKER_STATE, totals.state as u8);
            collect_applied(out.scrape, &node.image(), wall);
        }
        collect_totals(out, &totals);
        let scrape = &mut *out.scrape;
        scrape.set(&quorum::ELECTION_LATENCY, elections.max_ms());
        let Some(member) = member else { return };
        collect_member(scrape, &member);
        if roles.controller {
            scrape
                .series(&controller::EVENT_QUEUE_TIME)
                .add_quantiles(&[], &waits);
            scrape
                .series(&controller::EVENT_PROCESSING_TIME)
                .add_quantiles(&[], &times);
            scrape.set(&controller::NEW_CONTROLLERS, totals.leaders);
            collect_controller(scrape, &member, wall);
        }
        if member.is_active {
            collect_cluster(scrape, &node.image());
        }
    }
}

fn collect_totals(out: &mut Collector<'_>, totals: &Totals) {
    for (metric, total) in [
        (&quorum::APPEND_RATE, totals.appended),
        (&quorum::FETCH_RATE, totals.fetched),
    ] {
        let rate = out.rate(metric, Subject::Node, total);
        out.scrape.set(metric, rate);
    }
    let micros = out.mean(
        &quorum::COMMIT_LATENCY,
        Subject::Node,
        (totals.commit_micros, totals.commits),
    );
    out.scrape.set(&quorum::COMMIT_LATENCY, micros / 1000.0);
    out.scrape.set(&quorum::REQUESTS, totals.requests);
    out.scrape
        .set(&quorum::OUTGOING_BYTES, totals.request_bytes);
    out.scrape.set(&quorum::RESPONSES, totals.responses);
    out.scrape
        .set(&quorum::INCOMING_BYTES, totals.response_bytes);
}

/// The position of the metadata with which the broker answers clients.
fn collect_applied(scrape: &mut Scrape, image: &Image, now: WallMs) {
    let position = image.position();
    scrape.set(&replicas::METADATA_OFFSET, position.offset.0);
    if position.timestamp.0 > 0 {
        let lag = now.0.saturating_sub(position.timestamp.0).max(0);
        scrape.set(&replicas::METADATA_TIMESTAMP, position.timestamp.0);
        scrape.set(&replicas::METADATA_LAG, lag);
    }
}

fn collect_member(scrape: &mut Scrape, member: &Member) {
    scrape.add(&quorum::STATE, &[member.role], 1);
    scrape.set(&quorum::EPOCH, member.epoch.0);
    scrape.set(&quorum::LEADER, member.leader.map_or(-1, |id| id.0));
    scrape.set(&quorum::VOTE, member.vote.map_or(-1, |id| id.0));
    scrape.set(
        &quorum::HIGH_WATERMARK,
        member.high_watermark.map_or(-1, |it| it.0),
    );
    scrape.set(&quorum::LOG_END, member.log_end.0);
    scrape.add(&logs::SIZE, &METADATA_PARTITION, member.log_bytes);
    scrape.add(&logs::START_OFFSET, &METADATA_PARTITION, member.log_start.0);
    scrape.add(&logs::END_OFFSET, &METADATA_PARTITION, member.log_end.0);
    scrape.add(&logs::SEGMENTS, &METADATA_PARTITION, member.segments);
}

fn collect_controller(scrape: &mut Scrape, member: &Member, now: WallMs) {
    scrape.set(&controller::ACTIVE, member.is_active);
    scrape.set(
        &controller::TIMED_OUT_HEARTBEATS,
        member.decisions.expired_sessions,
    );
    scrape.set(
        &controller::LEADER_ELECTIONS,
        member.decisions.leader_elections,
    );
    scrape.set(
        &controller::UNCLEAN_ELECTIONS,
        member.decisions.unclean_elections,
    );
    scrape.set(&placeholders::METADATA_ERRORS, 0);
    if member.applied_timestamp.0 > 0 {
        scrape.set(&controller::APPLIED_TIMESTAMP, member.applied_timestamp.0);
        scrape.set(
            &controller::APPLIED_LAG,
            now.0.saturating_sub(member.applied_timestamp.0).max(0),
        );
    }
}

fn collect_cluster(scrape: &mut Scrape, image: &Image) {
    let brokers = |fenced| {
        image
            .cluster()
            .brokers()
            .filter(|it| it.fenced == fenced)
            .count()
    };
    scrape.set(&controller::ACTIVE_BROKERS, brokers(false));
    scrape.set(&controller::FENCED_BROKERS, brokers(true));
    let (mut all, mut offline, mut imbalanced) = (0_u64, 0_u64, 0_u64);
    for (_, _, partition) in image.topics().partitions() {
        all += 1;
        offline += u64::from(partition.leader.is_none());
        imbalanced += u64::from(partition.leader != partition.preferred_leader());
    }
    scrape.set(&controller::TOPICS, image.topics().len());
    scrape.set(&controller::PARTITIONS, all);
    scrape.set(&controller::OFFLINE_PARTITIONS, offline);
    scrape.set(&controller::IMBALANCED_PARTITIONS, imbalanced);
}
