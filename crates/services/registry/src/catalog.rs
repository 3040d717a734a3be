//! The handle on the registry's state, and the thread that keeps it current.

use std::{
    fmt,
    sync::{Arc, OnceLock},
    time::Duration,
};

use ottla_client::Connector;
use ottla_schemas::{
    Schema, SchemaError,
    subjects::{Compatibility, Stored},
    wire::SchemaId,
};
use ottla_types::{system_topics::DEFAULT_REGISTRY_TOPIC, text::Escaped};
use tokio::{
    runtime::{Builder, Runtime},
    time::{Instant, sleep},
};

use crate::store::{Failure, Store, View};

/// The time within which [`Catalog::refresh`] ends.
const REFRESH_TIMEOUT: Duration = Duration::from_secs(9);
/// The time between two reads of the topic. It bounds the age of the schemas that are known during an outage.
const FOLLOW_INTERVAL: Duration = Duration::from_secs(1);
/// The time between two inspections of the topic's settings, while it gets no records.
const INSPECTION_INTERVAL: Duration = Duration::from_secs(5);

/// A lasting problem of a registry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// The problem, in sentences.
    pub text: String,
    /// The operator's next step.
    pub remedy: String,
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.text, self.remedy)
    }
}

/// A check without requests, which returns false while the topic is known to be missing.
type MayExist = Arc<dyn Fn() -> bool + Send + Sync>;

/// The settings of a registry. All instances on one topic should have the same.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The topic with the state. Default: `_schemas`.
    pub topic: String,
    /// The group of another registry on the same topic. Nothing is written while it has members. By default this is
    /// `schema-registry`, and after another writer's record also every group with the protocol type `sr`.
    pub other_group: Option<String>,
    /// The level of subjects for which none is configured.
    pub compatibility: Compatibility,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            topic: DEFAULT_REGISTRY_TOPIC.to_owned(),
            other_group: None,
            compatibility: Compatibility::default(),
        }
    }
}

/// The schemas of a registry, in memory. It starts a thread and connects at its first use. Clones share everything.
#[derive(Clone)]
pub struct Catalog(Arc<Shared>);

struct Shared {
    store: Arc<Store>,
    runtime: OnceLock<Result<Runtime, String>>,
    may_exist: MayExist,
}

impl Drop for Shared {
    fn drop(&mut self) {
        if let Some(Ok(runtime)) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

impl fmt::Debug for Catalog {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Catalog").finish_non_exhaustive()
    }
}

impl Catalog {
    /// A catalog on the cluster of `connect`. That function may block, and is called again after connections have failed.
    pub fn new(
        settings: Settings,
        connect: impl Fn() -> Result<Connector, String> + Send + Sync + 'static,
    ) -> Self {
        Self::in_broker(settings, connect, || true)
    }

    /// Like [`Self::new`], but an idle catalog sends no requests while `may_exist` says that the topic is missing.
    pub fn in_broker(
        settings: Settings,
        connect: impl Fn() -> Result<Connector, String> + Send + Sync + 'static,
        may_exist: impl Fn() -> bool + Send + Sync + 'static,
    ) -> Self {
        Self(Arc::new(Shared {
            store: Arc::new(Store::new(settings, Arc::new(connect))),
            runtime: OnceLock::new(),
            may_exist: Arc::new(may_exist),
        }))
    }

    /// Begins to read the topic, so that the first request need not wait for that.
    pub fn start(&self) {
        if let Err(error) = self.runtime() {
            tracing::error!("{error}");
        }
    }

    /// The schema with this id, if it is a version of `subject` in the default context. Soft-deleted versions count. This
    /// reads only memory, so `None` is certain only after a [`refresh`](Self::refresh).
    #[must_use]
    pub fn find(&self, subject: &str, id: SchemaId) -> Option<Arc<Stored>> {
        self.0.store.view().subjects.find(subject, id)
    }

    /// Like [`Self::find`], for any subject.
    #[must_use]
    pub fn get(&self, id: SchemaId) -> Option<Arc<Stored>> {
        self.0.store.view().subjects.get(id)
    }

    /// The schema, parsed with its references. Recent results are cached.
    pub fn schema(&self, stored: &Stored) -> Result<Schema, SchemaError> {
        self.0.store.view().subjects.schema(stored)
    }

    /// Calls `done` once memory has every change that was acknowledged before this call, or with an error after at most
    /// 10 seconds. The call is on the catalog's thread, unless that cannot be started.
    pub fn refresh(&self, done: impl FnOnce(Result<(), String>) + Send + 'static) {
        let (store, now) = (Arc::clone(&self.0.store), Instant::now());
        match self.runtime() {
            Ok(runtime) => drop(runtime.spawn(async move {
                let result = store.confirm(now, now + REFRESH_TIMEOUT).await;
                done(result.map(drop).map_err(|failure| failure.message));
            })),
            Err(error) => done(Err(error.clone())),
        }
    }

    /// The current problem: the topic is unreadable, has the wrong shape, or has lost records. This reads only memory, and
    /// is `None` before the catalog's first use.
    #[must_use]
    pub fn problem(&self) -> Option<Problem> {
        self.0.store.problem()
    }

    pub(crate) fn store(&self) -> &Arc<Store> {
        &self.0.store
    }

    /// Runs `work` on the catalog's thread, to its end even if the caller goes away.
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        work: impl Future<Output = Result<T, Failure>> + Send + 'static,
    ) -> Result<T, Failure> {
        let task = self.runtime().map_err(Failure::store)?.spawn(work);
        task.await.map_err(Failure::store)?
    }

    fn runtime(&self) -> Result<&Runtime, &String> {
        let start = || {
            let mut builder = Builder::new_multi_thread();
            // The blocking threads parse and compare schemas, and resolve host names.
            builder
                .worker_threads(1)
                .max_blocking_threads(8)
                .thread_name("schemas")
                .thread_stack_size(8 << 20);
            let runtime = builder.enable_all().build();
            let runtime = runtime
                .map_err(|error| format!("The schema registry cannot start its thread: {error}"))?;
            runtime.spawn(follow(
                Arc::clone(&self.0.store),
                Arc::clone(&self.0.may_exist),
            ));
            Ok(runtime)
        };
        self.0.runtime.get_or_init(start).as_ref()
    }
}

/// Reads the topic at intervals. The store logs the failures.
async fn follow(store: Arc<Store>, may_exist: MayExist) {
    let mut inspected: Option<(Instant, Arc<View>)> = None;
    loop {
        let now = Instant::now();
        if !store.view().subjects.repair().is_empty() {
            // The write of a proof repairs the topic first.
            if let Err(failure) = store.confirm(now, now + REFRESH_TIMEOUT).await {
                tracing::warn!(
                    "The schema registry cannot replace a skipped record yet. {}",
                    Escaped(&failure.message)
                );
            }
        } else if (store.view().exists() || store.is_failing() || may_exist())
            && let Ok(view) = store.catch_up(now, now + REFRESH_TIMEOUT).await
            && inspected.as_ref().is_none_or(|(at, seen)| {
                now - *at >= INSPECTION_INTERVAL || !seen.is_same_as(&view)
            })
        {
            store.inspect(Instant::now() + REFRESH_TIMEOUT).await;
            inspected = Some((now, view));
        }
        sleep(FOLLOW_INTERVAL).await;
    }
}
