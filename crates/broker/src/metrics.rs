//! The metrics of a node.
//!
//! The state machines own their counters, and know no names of metrics. Everything that needs a clock is measured in
//! the modules below this one, each of which also writes its values to a scrape.

mod backup;
mod connections;
#[cfg(feature = "delivery")]
mod delivery;
mod disks;
mod file_system;
#[cfg(feature = "linking")]
mod linking;
mod node;
mod quorum;
mod requests;
mod scrub;
#[cfg(feature = "tiering")]
mod store;
mod threads;
mod tiering;
mod topics;

use std::sync::{Arc, OnceLock, Weak};

use ottla_metrics::{Meters, Metric, Scrape, catalog::replicas};
use ottla_node::Node;
use ottla_types::{BrokerId, Mono, TopicId};
use parking_lot::Mutex;

pub(crate) use self::{
    connections::ConnectionMetrics,
    disks::{DiskMetrics, DiskMetricsById},
    file_system::TimedFileSystem,
    quorum::{BrokerState, QuorumObserver},
    requests::classify,
};
use self::{
    connections::Listeners, file_system::FileMetrics, quorum::QuorumMetrics,
    requests::RequestMetrics, threads::ThreadMetrics,
};
use crate::clock::Clock;

/// A handle to the metrics of a node. Cheap to clone, and does not keep the node alive.
#[derive(Clone, Debug, Default)]
pub struct NodeMetrics(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    running: OnceLock<Running>,
    requests: RequestMetrics,
    listeners: Listeners,
    files: Arc<FileMetrics>,
    quorum: QuorumMetrics,
    threads: ThreadMetrics,
    #[cfg(feature = "tiering")]
    store: store::StoreMetrics,
    #[cfg(feature = "linking")]
    links: OnceLock<Weak<ottla_cluster_links::Service>>,
    #[cfg(feature = "delivery")]
    delivery: OnceLock<Weak<ottla_delivery::Service>>,
    remote_totals: Mutex<tiering::Totals>,
    /// Locked for a whole scrape, and by nothing else.
    meters: Mutex<Meters<RateKey>>,
}

#[derive(Debug)]
struct Running {
    node: Weak<Node>,
    disks: Weak<DiskMetricsById>,
    clock: Clock,
}

/// The series of a rate: the name of its metric, and what the series is about.
type RateKey = (&'static str, Subject);

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Subject {
    Node,
    Topic(TopicId),
    Fetcher(BrokerId, i32),
    Named(Arc<str>),
    /// The number of observations of a mean.
    CountOf(Box<Self>),
}

/// One scrape of the node.
struct Collector<'a> {
    scrape: &'a mut Scrape,
    meters: &'a mut Meters<RateKey>,
    now: Mono,
}

impl Collector<'_> {
    /// The one-minute rate of a total.
    fn rate(&mut self, metric: &Metric, subject: Subject, total: u64) -> f64 {
        self.meters.rate((metric.names[0].name, subject), total)
    }

    /// The one-minute mean of `count` observations that add up to `sum`.
    fn mean(&mut self, metric: &Metric, subject: Subject, (sum, count): (u64, u64)) -> f64 {
        let name = metric.names[0].name;
        let of_count = Subject::CountOf(Box::new(subject.clone()));
        self.meters
            .mean(((name, subject), sum), ((name, of_count), count))
    }
}

impl NodeMetrics {
    pub(crate) fn attach(&self, node: &Arc<Node>, disks: &Arc<DiskMetricsById>, clock: Clock) {
        self.0.running.get_or_init(|| Running {
            node: Arc::downgrade(node),
            disks: Arc::downgrade(disks),
            clock,
        });
    }

    #[cfg(feature = "linking")]
    pub(crate) fn attach_links(&self, service: &Arc<ottla_cluster_links::Service>) {
        self.0.links.get_or_init(|| Arc::downgrade(service));
    }

    #[cfg(feature = "delivery")]
    pub(crate) fn attach_delivery(&self, service: &Arc<ottla_delivery::Service>) {
        self.0.delivery.get_or_init(|| Arc::downgrade(service));
    }

    pub(crate) fn requests(&self) -> &RequestMetrics {
        &self.0.requests
    }

    pub(crate) fn listeners(&self) -> &Listeners {
        &self.0.listeners
    }

    pub(crate) fn threads(&self) -> &ThreadMetrics {
        &self.0.threads
    }

    #[cfg(feature = "tiering")]
    pub(crate) fn store(&self) -> &store::StoreMetrics {
        &self.0.store
    }

    /// Adds the metrics of the node to `scrape`, without those of the process. Before the node has opened its log
    /// directories, and after it was dropped, there is only the state of the broker.
    ///
    /// The time is linear in the number of partitions, and the call may wait for locks: in
    /// asynchronous code, run it on a blocking thread.
    pub fn collect(&self, scrape: &mut Scrape) {
        let shared = &*self.0;
        let Some(Running { node, disks, clock }) = shared.running.get() else {
            return scrape.set(&replicas::BROKER_STATE, BrokerState::Starting as u8);
        };
        let (Some(node), Some(disks)) = (node.upgrade(), disks.upgrade()) else {
            return scrape.set(&replicas::BROKER_STATE, BrokerState::NotRunning as u8);
        };
        let mut meters = shared.meters.lock();
        let now = clock.now();
        meters.advance(now.mono);
        let out = &mut Collector {
            scrape,
            meters: &mut meters,
            now: now.mono,
        };
        let snapshot = node.metrics(now);
        topics::collect_traffic(out, &snapshot);
        node::collect(out, &snapshot);
        shared.requests.collect(out);
        shared.listeners.collect(out);
        shared.files.collect(out);
        shared.quorum.collect(out, &node, now.wall);
        if node.config().identity.roles.broker {
            topics::collect_replicas(out, &snapshot);
            node::collect_broker(out, &snapshot);
            disks::collect(out, &node, &disks);
            scrub::collect(out.scrape, &node.scrub_report(now));
            shared.threads.collect(out);
            let totals = &mut shared.remote_totals.lock();
            tiering::collect(out.scrape, totals, (&node, &snapshot), now);
            backup::collect(out.scrape, &node, now);
            #[cfg(feature = "linking")]
            if let Some(service) = shared.links.get().and_then(Weak::upgrade) {
                linking::collect(out.scrape, &service);
            }
            #[cfg(feature = "delivery")]
            if let Some(service) = shared.delivery.get().and_then(Weak::upgrade) {
                delivery::collect(out.scrape, &service);
            }
            #[cfg(feature = "tiering")]
            shared.store.collect(out, node.config().tiering());
        }
    }
}
