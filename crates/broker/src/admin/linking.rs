//! The thread of the links to other clusters. It gives [`Service`] the node's metadata, logs and credentials.
//!
//! Until the cluster has a link or a copy, the thread only waits, and has no runtime and no connections.

mod health;
mod host;

use std::{
    io,
    sync::{Arc, Weak},
    thread::{self, JoinHandle},
    time::Duration,
};

use crossbeam_channel::{Receiver, RecvTimeoutError, Sender};
use ottla_linking::{Service, Subject};
use ottla_metadata::{ConfigKind, Image};
use ottla_node::{MirrorReporter, Resource};
use ottla_types::cluster_mirror::{MirrorState, STATE, STATE_TOPIC};
use tokio::time::sleep;
use tracing::error;

use self::host::NodeHost;
use super::{
    STOP_TIMEOUT, Shared,
    clients::{self, PerCertificate},
};
use crate::threads::dispatch::Dispatch;

/// The time between two looks at the metadata of a cluster without links.
const IDLE_INTERVAL: Duration = Duration::from_millis(250);
/// The longest time for which the links go on after the node has stopped.
const STOP_INTERVAL: Duration = Duration::from_millis(20);
/// The time between two looks at the certificates, and the pause after a failure.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Dropping it ends the thread.
#[derive(Debug)]
pub(super) struct Thread {
    running: Option<(Sender<()>, JoinHandle<()>)>,
    _service: Arc<Service>,
}

impl Thread {
    pub(super) fn start(shared: &Arc<Shared>, dispatch: &Dispatch) -> io::Result<Self> {
        let service = Arc::new(Service::new(Arc::new(NodeHost::new(shared, dispatch))));
        let reporter = Arc::new(Reporter(Arc::downgrade(&service)));
        dispatch
            .node
            .set_mirror_reporter(Arc::<Reporter>::clone(&reporter));
        dispatch.node.add_health_source(reporter);
        dispatch.metrics.attach_links(&service);
        let (stop, stopping) = crossbeam_channel::bounded(0);
        let (shared, running) = (Arc::clone(shared), Arc::clone(&service));
        let run = dispatch
            .failed
            .catch_thread(move || run(&shared, &running, &stopping));
        let thread = thread::Builder::new().name("cluster-links".to_owned());
        Ok(Self {
            running: Some((stop, thread.spawn(run)?)),
            _service: service,
        })
    }
}

impl Drop for Thread {
    fn drop(&mut self) {
        if let Some((stop, thread)) = self.running.take() {
            drop(stop);
            if thread.join().is_err() {
                error!("The thread of the links has panicked.");
            }
        }
    }
}

fn run(shared: &Arc<Shared>, service: &Service, stopping: &Receiver<()>) {
    let is_stopped = |wait| stopping.recv_timeout(wait) != Err(RecvTimeoutError::Timeout);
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
    while !is_stopped(std::mem::replace(&mut pause, IDLE_INTERVAL)) {
        if !is_needed() {
            continue;
        }
        let mut builder = tokio::runtime::Builder::new_current_thread();
        let runtime = builder
            .max_blocking_threads(super::BLOCKING_THREADS)
            .enable_all()
            .build();
        let outcome = runtime.map_err(|it| it.to_string()).and_then(|runtime| {
            let stopped = async {
                while !is_stopped(Duration::ZERO) {
                    sleep(STOP_INTERVAL).await;
                }
            };
            let outcome = runtime.block_on(async {
                tokio::select! {
                    () = stopped => Ok(()),
                    outcome = Box::pin(serve(shared, service)) => outcome,
                }
            });
            runtime.shutdown_timeout(STOP_TIMEOUT);
            outcome
        });
        if let Err(reason) = outcome {
            service.set_problem(Some(reason));
            pause = CHECK_INTERVAL;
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

/// Runs the links until the node's certificates change.
async fn serve(shared: &Arc<Shared>, service: &Service) -> Result<(), String> {
    let (cached, listener) = (
        PerCertificate::default(),
        &shared.config.listeners.inter_broker,
    );
    let connect = || cached.get(shared, listener, |it| clients::of_node(it).map(Arc::new));
    let connector = connect().await?;
    let changed = async {
        while Arc::ptr_eq(&connect().await?, &connector) {
            sleep(CHECK_INTERVAL).await;
        }
        Ok(())
    };
    tokio::select! {
        outcome = changed => outcome,
        () = service.run((*connector).clone()) => Ok(()),
    }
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
