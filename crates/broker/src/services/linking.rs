//! The thread of the links to other clusters. It gives [`Service`] the node's metadata, logs and credentials.
//!
//! Until the cluster has a link or a copy, the thread only waits, and has no runtime and no connections.

mod health;
mod host;

use std::{
    io,
    sync::{Arc, Weak},
    time::Duration,
};

use ottla_cluster_links::{Service, Subject};
use ottla_metadata::{Image, state::ConfigKind};
use ottla_node::{MirrorReporter, Resource};
use ottla_types::cluster_mirror::{MirrorState, STATE, STATE_TOPIC};

use self::host::NodeHost;
use super::as_node::serve_as_node;
use crate::{
    admin::Shared,
    threads::{
        dispatch::Dispatch,
        service_thread::{ServiceThread, Stop},
    },
};

/// The time between two looks at the metadata of a cluster without links.
const IDLE_INTERVAL: Duration = Duration::from_millis(250);
/// The pause after a failure.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Starts the thread, and adds the links to the node's reports and metrics.
pub(super) fn start(shared: &Arc<Shared>, dispatch: &Dispatch) -> io::Result<ServiceThread> {
    let service = Arc::new(Service::new(Arc::new(NodeHost::new(shared, dispatch))));
    let reporter = Arc::new(Reporter(Arc::downgrade(&service)));
    dispatch
        .node
        .set_mirror_reporter(Arc::<Reporter>::clone(&reporter));
    dispatch.node.add_health_source(reporter);
    dispatch.metrics.attach_links(&service);
    let shared = Arc::clone(shared);
    ServiceThread::start("cluster-links", &dispatch.failed, move |stop| {
        run(&shared, &service, &stop);
    })
}

fn run(shared: &Arc<Shared>, service: &Service, stop: &Stop) {
    let mut without_links = Weak::new();
    let mut is_needed = || {
        let image = shared.serving_node().map(|it| it.image());
        let Some(image) = image.filter(|it| Arc::as_ptr(it) != without_links.as_ptr()) else {
            return false;
        };
        let is_needed = has_links(&image);
        if !is_needed {
            without_links = Arc::downgrade(&image);
        }
        is_needed
    };
    let mut pause = IDLE_INTERVAL;
    while !stop.is_requested_within(std::mem::replace(&mut pause, IDLE_INTERVAL)) {
        if is_needed()
            && let Err(reason) = serve_as_node(shared, stop, |it| service.run(it))
        {
            service.set_problem(Some(reason.to_string()));
            pause = RETRY_INTERVAL;
        }
    }
}

/// Whether the cluster has the state of links, or a copy that has lost it and is being stopped.
fn has_links(image: &Image) -> bool {
    let stopping = Some(MirrorState::Stopping.name());
    image.topics().iter().any(|it| {
        &*it.name == STATE_TOPIC
            || image.configs().value(ConfigKind::TOPIC, &it.name, STATE) == stopping
    })
}

/// The node's way to the state of the links.
#[derive(Debug)]
struct Reporter(Weak<Service>);

impl MirrorReporter for Reporter {
    fn report(&self, may_describe: &dyn Fn(Resource<'_>) -> bool) -> Vec<u8> {
        let report = self.0.upgrade().map(|it| it.report()).unwrap_or_default();
        report.encode(&|subject| match subject {
            Subject::Topic(name) => may_describe(Resource::Topic(name)),
            Subject::Group(id) => may_describe(Resource::Group(id)),
            _ => true,
        })
    }
}
