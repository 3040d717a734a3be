//! The consumer instances of version 2: their creation, their owners and their end.
//!
//! Each instance has a task that takes part in its group between requests, and commits automatically. The task and the requests take
//! turns on the instance's [`Reader`].

mod delivery;
mod reader;
pub(crate) mod requests;
mod starts;

use std::{
    collections::BTreeMap,
    sync::{
        Arc, Weak,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use axum::response::Response;
use futures_util::future::join_all;
use ottla_client::{AutoOffsetReset, Consumer, ConsumerConfig};
use ottla_http::withdrawal::Withdrawal;
use ottla_types::text::Quoted;
use parking_lot::Mutex;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use serde_json::json;
use tokio::{
    sync::OwnedMutexGuard,
    time::{Instant, sleep, timeout},
};
use tracing::{info, warn};

use self::reader::{Commits, Reader};
use crate::{
    call::Call,
    caller::{Caller, Identity},
    error::{Refusal, Result, code, refusal},
    json::Lenient,
    limits::Claim,
    media::Format,
    proxy::Shared,
    read::{self, Feed, IsolationLevel, Renderer},
    response,
    upload::Upload,
};

/// The time without a request after which an instance ends.
const IDLE_TIMEOUT: Duration = Duration::from_secs(300);
/// The interval in which an instance attends to its group.
const TICK: Duration = Duration::from_millis(200);
/// The time for which a group keeps the partitions of an instance whose proxy has crashed.
const SESSION_TIMEOUT: Duration = Duration::from_secs(10);
/// The time after which an instance notices that its group rebalances.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(1);
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);
/// The length of the name of a group or an instance.
const MAX_NAME_BYTES: usize = 255;
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');

/// The owner, the group and the name of an instance. Each owner has names of its own (H1).
type Key = (Identity, String, String);

#[derive(Deserialize)]
#[serde(
    deny_unknown_fields,
    expecting = "an object with the settings of a consumer"
)]
struct Settings {
    /// Takes precedence over `name`.
    id: Option<String>,
    name: Option<String>,
    format: Option<Format>,
    #[serde(rename = "auto.offset.reset")]
    reset: Option<Reset>,
    #[serde(rename = "auto.commit.enable", alias = "enable.auto.commit")]
    auto_commit: Option<Lenient<bool>>,
    #[serde(rename = "fetch.min.bytes", alias = "responseMinBytes")]
    min_bytes: Option<Lenient<i32>>,
    #[serde(rename = "consumer.request.timeout.ms", alias = "requestWaitMs")]
    timeout_ms: Option<Lenient<i64>>,
    #[serde(rename = "isolation.level")]
    isolation: Option<IsolationLevel>,
    #[serde(rename = "topic.metadata.refresh.interval.ms")]
    metadata_age_ms: Option<Lenient<u32>>,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Reset {
    #[serde(alias = "smallest")]
    Earliest,
    #[serde(alias = "largest")]
    Latest,
    None,
}

/// A consumer instance.
pub(crate) struct Instance {
    key: Key,
    format: Format,
    starts_at_latest: bool,
    /// The size of the records for which a read waits.
    min_bytes: usize,
    /// The wait of a read that names none.
    timeout: Duration,
    reader: Arc<tokio::sync::Mutex<Reader>>,
    used: Mutex<Instant>,
    withdrawal: Withdrawal,
    is_closed: AtomicBool,
}

/// All instances of a proxy, each with its claim on the limit.
#[derive(Default)]
pub(crate) struct Instances(Mutex<BTreeMap<Key, (Arc<Instance>, Claim)>>);

pub(crate) async fn create(call: &Call<'_>, group: String, upload: Upload) -> Result<Response> {
    let mut settings: Settings = call.body(upload, code::CONSUMER_SETTING).await?;
    let name = settings
        .id
        .take()
        .or_else(|| settings.name.take())
        .map_or_else(random_name, Ok)?;
    for name in [&group, &name] {
        if matches!(&**name, "" | "." | "..")
            || name.len() > MAX_NAME_BYTES
            || name.contains(char::is_control)
        {
            return Err(refusal!(
                CONSUMER_SETTING,
                "The name of a group or an instance has 1 to {MAX_NAME_BYTES} bytes, no control character, and is not . or .."
            ));
        }
    }
    let [group_segment, name_segment] = [&group, &name].map(|it| utf8_percent_encode(it, RESERVED));
    let base_uri = format!(
        "{}/consumers/{group_segment}/instances/{name_segment}",
        call.base_url()
    );
    let body = json!({"instance_id": name, "base_uri": base_uri});
    let instance = Arc::new(settings.instance(call, (call.caller.identity, group, name))?);
    let mut instances = call.shared.instances.0.lock();
    if instances.contains_key(&instance.key) {
        return Err(refusal!(
            NAME_TAKEN,
            "The group already has a consumer instance with this name"
        ));
    }
    let claim = call
        .shared
        .limits
        .instances
        .claim(&call.caller.account, 1)?;
    tokio::spawn(attend(
        Arc::downgrade(call.shared),
        Arc::downgrade(&instance),
    ));
    instances.insert(instance.key.clone(), (instance, claim));
    Ok(response::json(&body))
}

/// A name that cannot be guessed, since callers without a login can use each other's instances.
fn random_name() -> Result<String> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).map_err(|error| Refusal::new(code::INTERNAL, error))?;
    Ok(format!("rest-consumer-{:032x}", u128::from_be_bytes(bytes)))
}

impl Settings {
    fn instance(&self, call: &Call<'_>, key: Key) -> Result<Instance> {
        let (min_bytes, timeout_ms) = (
            self.min_bytes.map_or(-1, |it| it.0),
            self.timeout_ms.map(|it| it.0),
        );
        if min_bytes < -1 || timeout_ms.is_some_and(|it| it < -1) {
            return Err(refusal!(
                CONSUMER_SETTING,
                "fetch.min.bytes and consumer.request.timeout.ms must be at least -1"
            ));
        }
        let config = ConsumerConfig {
            group_id: Some(key.1.clone()),
            auto_offset_reset: match self.reset {
                Some(Reset::Earliest) => AutoOffsetReset::Earliest,
                Some(Reset::Latest) | None => AutoOffsetReset::Latest,
                Some(Reset::None) => AutoOffsetReset::None,
            },
            session_timeout: SESSION_TIMEOUT,
            heartbeat_interval: HEARTBEAT_INTERVAL,
            ..read::consumer_config(self.isolation.unwrap_or_default())
        };
        let mut connector = call.caller.readers.clone();
        if let Some(Lenient(millis)) = self.metadata_age_ms {
            connector.config.metadata_max_age = Duration::from_millis(millis.into()).max(TICK);
        }
        let commits = match self.auto_commit {
            Some(Lenient(false)) => Commits::Explicit,
            Some(Lenient(true)) | None => Commits::Automatic,
        };
        let (format, isolation) = (self.format.unwrap_or_default(), config.isolation);
        let starts_at_latest = config.auto_offset_reset == AutoOffsetReset::Latest;
        let renderer = Renderer::new(call, format)?;
        let reader = Reader::new(
            Consumer::new(connector, config),
            Feed::new(call)?,
            renderer,
            commits,
            isolation,
        );
        Ok(Instance {
            key,
            format,
            starts_at_latest,
            min_bytes: min_bytes.try_into().unwrap_or(0),
            timeout: read::timeout(timeout_ms, read::DEFAULT_TIMEOUT),
            reader: Arc::new(reader.into()),
            used: Mutex::new(Instant::now()),
            withdrawal: call.caller.withdrawal.clone(),
            is_closed: AtomicBool::new(false),
        })
    }
}

impl Instances {
    pub(crate) fn find(
        &self,
        caller: &Caller,
        group: String,
        name: String,
    ) -> Result<Arc<Instance>> {
        let instances = self.0.lock();
        let (instance, _) = instances
            .get(&(caller.identity, group, name))
            .filter(|(it, _)| !it.withdrawal.has_happened())
            .ok_or_else(not_found)?;
        *instance.used.lock() = Instant::now();
        Ok(Arc::clone(instance))
    }

    /// Ends `instance`. The future need not be awaited.
    fn close(&self, instance: &Arc<Instance>) -> impl Future<Output = ()> + use<> {
        if !instance.is_closed.swap(true, Relaxed) {
            self.0.lock().remove(&instance.key);
        }
        let reader = Arc::clone(&instance.reader);
        let closing = tokio::spawn(async move { reader.lock().await.unsubscribe().await });
        async move {
            if let Err(error) = closing.await {
                warn!("A consumer instance has not left its group: {error}");
            }
        }
    }

    pub(crate) async fn close_all(&self) {
        let all = Vec::from_iter(self.0.lock().values().map(|it| Arc::clone(&it.0)));
        if timeout(CLOSE_TIMEOUT, join_all(all.iter().map(|it| self.close(it))))
            .await
            .is_err()
        {
            warn!("Some consumer instances have not left their groups in time.");
        }
    }
}

impl Instance {
    /// Waits for its turn, and runs `work` to its end, even if the client goes away meanwhile.
    async fn run<T, F>(&self, work: impl FnOnce(OwnedMutexGuard<Reader>) -> F) -> Result<T>
    where
        T: Send + 'static,
        F: Future<Output = Result<T>> + Send + 'static,
    {
        let reader = Arc::clone(&self.reader).lock_owned().await;
        if self.is_closed.load(Relaxed) {
            return Err(not_found());
        }
        let outcome = tokio::spawn(work(reader)).await;
        *self.used.lock() = Instant::now();
        outcome.map_err(|error| Refusal::new(code::UNAVAILABLE, error))?
    }
}

fn not_found() -> Refusal {
    refusal!(
        NO_INSTANCE,
        "Consumer instance not found. It may have been idle for too long, or belong to another proxy or login"
    )
}

/// The task of an instance.
async fn attend(shared: Weak<Shared>, instance: Weak<Instance>) {
    loop {
        sleep(TICK).await;
        let (Some(shared), Some(instance)) = (shared.upgrade(), instance.upgrade()) else {
            return;
        };
        let mut reader = instance.reader.lock().await;
        if instance.is_closed.load(Relaxed) {
            return;
        }
        let is_idle = instance.used.lock().elapsed() >= IDLE_TIMEOUT;
        if is_idle || instance.withdrawal.has_happened() {
            let reason = if is_idle {
                "it is idle"
            } else {
                "its login is no longer valid"
            };
            let (_, group, name) = &instance.key;
            info!(
                "The consumer instance {} of group {} ends, since {reason}.",
                Quoted(name),
                Quoted(group)
            );
            // The client may have crashed before it processed the last response.
            reader.take_back_response();
            drop(reader);
            return shared.instances.close(&instance).await;
        }
        reader.give_way(&shared.limits);
        reader.attend().await;
    }
}
