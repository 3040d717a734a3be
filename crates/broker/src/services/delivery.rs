//! The thread of delayed delivery. It gives [`Service`] the node's metadata, logs and credentials.
//!
//! While the broker leads no partition of a waiting topic, the thread only waits, and has no runtime and no connections.

mod health;
mod host;

use std::{
    io,
    sync::{Arc, Weak},
    time::Duration,
};

use ottla_delivery::Service;
use ottla_node::DeliveryReporter;
use ottla_protocol::broker::delivery_status::DeliveryStatus;
use ottla_types::{PartitionIndex, TopicId};
use parking_lot::Mutex;
use tracing::warn;

use self::host::NodeHost;
use super::as_node::serve_as_node;
use crate::{
    admin::Shared,
    threads::{
        dispatch::Dispatch,
        service_thread::{ServiceThread, Stop},
    },
};

/// The time between two looks at the metadata while nothing is to be delivered here.
const IDLE_INTERVAL: Duration = Duration::from_millis(250);
/// The pause after the node could not create its runtime or its client.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// Starts the thread, and adds the waiting topics to the node's reports and metrics.
pub(super) fn start(shared: &Arc<Shared>, dispatch: &Dispatch) -> io::Result<ServiceThread> {
    let host = Arc::new(NodeHost::new(shared, dispatch));
    let service = Arc::new(Service::new(Arc::<NodeHost>::clone(&host)));
    let reporter = Arc::new(Reporter {
        service: Arc::downgrade(&service),
        host: Arc::downgrade(&host),
        failure: Mutex::default(),
    });
    (dispatch.node).set_delivery_reporter(Arc::<Reporter>::clone(&reporter));
    (dispatch.node).add_health_source(Arc::<Reporter>::clone(&reporter));
    dispatch.metrics.attach_delivery(&service);
    let shared = Arc::clone(shared);
    ServiceThread::start("delivery", &dispatch.failed, move |stop| {
        run(&shared, &service, &reporter, &stop);
    })
}

fn run(shared: &Arc<Shared>, service: &Service, reporter: &Reporter, stop: &Stop) {
    let mut pause = IDLE_INTERVAL;
    while !stop.is_requested_within(std::mem::replace(&mut pause, IDLE_INTERVAL)) {
        *reporter.failure.lock() = None;
        if service.is_needed()
            && let Err(reason) = serve_as_node(shared, stop, |it| service.run(it))
        {
            warn!("Delayed delivery cannot run on this broker: {reason}");
            *reporter.failure.lock() = Some(reason.to_string());
            pause = RETRY_INTERVAL;
        }
    }
}

/// The node's way to the state of the service.
#[derive(Debug)]
struct Reporter {
    service: Weak<Service>,
    host: Weak<NodeHost>,
    /// The reason why the service does not run.
    failure: Mutex<Option<String>>,
}

impl DeliveryReporter for Reporter {
    fn status(&self, topic: TopicId, index: PartitionIndex) -> DeliveryStatus {
        let mut status = (self.service.upgrade())
            .map_or_else(DeliveryStatus::default, |it| it.status(topic, index));
        status.problem = status.problem.or_else(|| self.failure.lock().clone());
        status
    }
}
