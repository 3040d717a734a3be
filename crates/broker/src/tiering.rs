//! Tiered storage: connects the node to its object store.
//!
//! Responsible for the runtime on which the calls to the store run, and for handing their replies to the node. Not
//! responsible for the choice, number or rate of the calls, nor for the layout of the objects.
//!
//! S1  a start waits for no request to the store, so a broker starts while its store is down
//! S2  each call gets exactly one reply, unless the node stops or halts first
//! S3  the tasks of the calls hold the node only between two awaits, so a stop need not wait for the store

mod cluster;
mod deletions;

use std::{fmt, sync::Arc, thread, time::Duration};

use crossbeam_channel::{Receiver, Sender, unbounded};
use ottla_config::BrokerConfig;
use ottla_node::RemoteStore;
use ottla_objects::{Bucket, Segments, StoreSettings, identity::Identity};
use ottla_tiering::{StoreCall, StoreReply, StoreRequest};
use ottla_types::text::Escaped;
use tokio::runtime::{Builder, Handle, Runtime};
use tracing::{info, warn};

use self::{cluster::NodeView, deletions::Deletions};
use crate::{
    clock::Clock,
    error::StartError,
    failure::Failure,
    metrics::NodeMetrics,
    threads::{Threads, dispatch::Dispatch},
};

/// The bounds of the number of threads that transfer, compress and encrypt. A node that shares its process gets the
/// minimum.
const MIN_THREADS: usize = 2;
const MAX_THREADS: usize = 4;
/// How long a stop waits for the threads, which may be inside a call to a file system that hangs.
const STOP_TIMEOUT: Duration = Duration::from_millis(500);

/// The store of a broker, and the runtime for calls to it. Clones share both, and do not keep the runtime alive.
#[derive(Clone)]
pub(crate) struct Tiering {
    segments: Arc<Segments>,
    runtime: Handle,
    failure: Failure,
}

impl Tiering {
    pub(crate) fn segments(&self) -> &Segments {
        &self.segments
    }

    /// Runs a task that uses the store. It is cancelled when the node stops or halts, and its panic halts the node.
    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.runtime.spawn(self.failure.catch_task(task));
    }
}

impl fmt::Debug for Tiering {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tiering").finish_non_exhaustive()
    }
}

/// The owner of the threads of tiered storage.
#[derive(Debug)]
pub(crate) struct StoreRuntime {
    pub(crate) tiering: Tiering,
    view: Arc<NodeView>,
    #[cfg(feature = "backup")]
    pub(crate) identity: Arc<Identity>,
    /// Only a stop takes it out.
    runtime: Option<Runtime>,
    /// The thread that hands the replies to the node.
    replies: Option<Threads>,
}

/// Checks the settings of the store and logs their warnings, as a start does.
pub(crate) fn check(config: &BrokerConfig) -> Result<(), StartError> {
    open_bucket(config).map(drop)
}

/// The bucket and its settings; `None` unless the node is a broker with tiered storage.
fn open_bucket(config: &BrokerConfig) -> Result<Option<(Bucket, StoreSettings)>, StartError> {
    if !config.tiering().is_enabled || !config.identity.roles.broker {
        return Ok(None);
    }
    if config.tiering().is_backup_enabled && !cfg!(feature = "backup") {
        let reason = "ottla.backup.enable is set, but this program was built without the Cargo feature `backup`".to_owned();
        return Err(StartError::Tiering { reason });
    }
    let invalid = |error: ottla_objects::SettingsError| StartError::Tiering {
        reason: error.to_string(),
    };
    let settings = StoreSettings::parse(&config.remote_store_properties()).map_err(invalid)?;
    for warning in settings.warnings() {
        warn!("{}", Escaped(warning));
    }
    let bucket = Bucket::open(&settings).map_err(invalid)?;
    Ok(Some((bucket, settings)))
}

impl StoreRuntime {
    /// Opens the store and starts its runtime, if the node is a broker with tiered storage.
    pub(crate) fn start(
        config: &BrokerConfig,
        owns_process: bool,
        failure: &Failure,
    ) -> Result<Option<Self>, StartError> {
        let Some((bucket, settings)) = open_bucket(config)? else {
            return Ok(None);
        };
        let view = Arc::new(NodeView::new());
        let identity = Arc::new(Identity::new(Arc::<NodeView>::clone(&view)));
        let bucket = bucket.guarded(Arc::clone(&identity));
        let threads = match thread::available_parallelism() {
            Ok(cores) if owns_process => cores.get().clamp(MIN_THREADS, MAX_THREADS),
            _ => MIN_THREADS,
        };
        let runtime = Builder::new_multi_thread()
            .worker_threads(threads)
            .max_blocking_threads(ottla_objects::BLOCKING_THREADS)
            .thread_name("remote-store")
            .enable_all()
            .build()
            .map_err(StartError::system("start the runtime of tiered storage"))?;
        runtime.spawn(failure.catch_task(bucket.clone().watch()));
        info!("Tiered storage uses {}", Escaped(settings.location()));
        let tiering = Tiering {
            segments: Arc::new(Segments::new(bucket, &settings)),
            runtime: runtime.handle().clone(),
            failure: failure.clone(),
        };
        Ok(Some(Self {
            tiering,
            view,
            #[cfg(feature = "backup")]
            identity,
            runtime: Some(runtime),
            replies: None,
        }))
    }

    /// Lets the node call the store. Must precede the node's first metadata image.
    pub(crate) fn attach(&mut self, dispatch: &Dispatch) -> Result<(), StartError> {
        let (replies, received) = unbounded();
        let ids = self.view.attach(dispatch);
        let thread = |_, stopped| {
            let (dispatch, received, ids) = (dispatch.clone(), received.clone(), ids.clone());
            Ok(move || hand_over(&received, &ids, &stopped, &dispatch))
        };
        self.replies = Some(Threads::start("remote-reply", 1, &dispatch.failed, thread)?);
        dispatch.metrics.store().attach(&self.tiering.segments);
        dispatch.node.set_remote_store(Arc::new(Calls {
            tiering: self.tiering.clone(),
            replies,
            metrics: dispatch.metrics.clone(),
            clock: dispatch.clock,
            deletions: Deletions::start(&self.tiering, dispatch),
        }));
        Ok(())
    }

    /// Cancels the calls. Afterwards the node gets no more replies. Must not be called from async code.
    pub(crate) fn stop(mut self) {
        if let Some(replies) = self.replies.take() {
            replies.stop();
        }
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_timeout(STOP_TIMEOUT);
        }
    }
}

/// Ends the runtime of a start that has failed, possibly in async code.
impl Drop for StoreRuntime {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

/// Hands the replies and the ids of the bucket to the node until `stopped` is closed.
fn hand_over(
    replies: &Receiver<StoreReply>,
    ids: &Receiver<String>,
    stopped: &Receiver<()>,
    dispatch: &Dispatch,
) {
    loop {
        crossbeam_channel::select_biased! {
            recv(stopped) -> _ => return,
            recv(ids) -> id => {
                let Ok(id) = id else { return };
                let mut out = Vec::new();
                dispatch.node.record_bucket_id(id, &mut out);
                dispatch.carry_out(out);
            }
            recv(replies) -> reply => {
                let Ok(reply) = reply else { return };
                let mut out = Vec::new();
                dispatch.node.store_replied(dispatch.clock.now(), reply, &mut out);
                dispatch.carry_out(out);
            }
        }
    }
}

/// Runs the calls of the node.
#[derive(Clone, Debug)]
struct Calls {
    tiering: Tiering,
    /// Unbounded, since the node limits the calls that have no reply yet.
    replies: Sender<StoreReply>,
    metrics: NodeMetrics,
    clock: Clock,
    deletions: Deletions,
}

impl RemoteStore for Calls {
    fn submit(&self, call: StoreCall) {
        let calls = self.clone();
        self.tiering.spawn(async move {
            let (metrics, began) = (calls.metrics.store(), calls.clock.mono());
            metrics.call_began(&call.request);
            let reply = match &call.request {
                StoreRequest::Delete(segment) => call.done(calls.deletions.delete(segment).await),
                _ => call.run(calls.tiering.segments()).await,
            };
            metrics.call_ended(&call.request, began, calls.clock.mono());
            // An upload holds the file of its segment, which the node may delete after the reply.
            drop(call);
            // Fails only if the node is stopping.
            drop(calls.replies.send(reply));
        });
    }
}
