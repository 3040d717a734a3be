//! The topic of the registry: reading it to its end, and appending exactly there.
//!
//! Responsible for G1 to G4. Not responsible for the meaning of the records.

mod clients;
mod reader;
mod sequence;
mod settings;
mod topic;
mod upkeep;

use std::{
    fmt::Display,
    hash::{BuildHasher, RandomState},
    sync::Arc,
    time::Duration,
};

use ottla_client::{
    ClientError, ErrorCode,
    relay::{self, produce_once},
};
use ottla_schemas::subjects::Record;
use ottla_types::text::Escaped;
use parking_lot::{Mutex, RwLock};
use tokio::{
    sync::{Mutex as AsyncMutex, MutexGuard},
    time::{Instant, sleep, sleep_until, timeout_at},
};
use tracing::{info, warn};

pub(crate) use self::reader::View;
use self::{
    clients::{Clients, Connect},
    reader::Reader,
    settings::TopicSettings,
    upkeep::Upkeep,
};
use crate::Settings;

/// The pause before a failed request is repeated.
const BACKOFF: Duration = Duration::from_millis(50);
/// The time for one Produce request, after which the leader is looked up again.
const PRODUCE_TIMEOUT: Duration = Duration::from_secs(3);
/// The shortest time between two records that only prove the end of the topic.
const PROOF_INTERVAL: Duration = Duration::from_millis(100);

/// An error with Confluent's code for it.
#[derive(Clone, Debug)]
pub(crate) struct Failure {
    pub(crate) code: u32,
    pub(crate) message: String,
    /// Whether the operator has to act. Repeating the request does not help.
    is_final: bool,
}

impl Failure {
    pub(crate) fn store(message: impl Display) -> Self {
        Self {
            code: 50001,
            message: message.to_string(),
            is_final: false,
        }
    }

    pub(crate) fn refusal(code: u32, message: impl Display) -> Self {
        Self {
            code,
            message: message.to_string(),
            is_final: true,
        }
    }

    pub(crate) fn timeout(message: impl Display) -> Self {
        Self {
            code: 50002,
            ..Self::store(message)
        }
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        relay::Failure::of(error).into()
    }
}

impl From<relay::Failure> for Failure {
    fn from(error: relay::Failure) -> Self {
        use ErrorCode as Code;
        match error.code() {
            Some(Code::MESSAGE_TOO_LARGE | Code::RECORD_LIST_TOO_LARGE) => Self::refusal(
                42209,
                "The change exceeds max.message.bytes of the registry's topic",
            ),
            Some(
                Code::TOPIC_AUTHORIZATION_FAILED
                | Code::GROUP_AUTHORIZATION_FAILED
                | Code::CLUSTER_AUTHORIZATION_FAILED
                | Code::POLICY_VIOLATION
                | Code::INVALID_RECORD
                | Code::INVALID_TIMESTAMP
                | Code::INVALID_TOPIC_EXCEPTION,
            ) => Self::refusal(
                50001,
                format_args!("The cluster has refused a request of the registry itself: {error}"),
            ),
            _ => Self::store(error),
        }
    }
}

pub(crate) struct Store {
    settings: Settings,
    clients: Clients,
    /// The state at the end of the latest complete read.
    view: RwLock<Arc<View>>,
    reader: AsyncMutex<Reader>,
    /// The reason why the latest read has failed.
    problem: Mutex<Option<String>>,
    writer: AsyncMutex<Writer>,
    upkeep: Mutex<Upkeep>,
}

/// The right to append. Appends of one instance would only compete with each other.
#[derive(Debug, Default)]
pub(crate) struct Writer {
    checks: topic::Checks,
    /// The start of the latest proof that has succeeded.
    proved: Option<Instant>,
}

impl Store {
    pub(crate) fn new(settings: Settings, connect: Connect) -> Self {
        let reader = Reader::new(&settings);
        Self {
            view: RwLock::new(reader.view()),
            reader: AsyncMutex::new(reader),
            clients: Clients::new(connect),
            problem: Mutex::default(),
            writer: AsyncMutex::default(),
            upkeep: Mutex::default(),
            settings,
        }
    }

    pub(crate) fn view(&self) -> Arc<View> {
        Arc::clone(&self.view.read())
    }

    pub(crate) fn is_failing(&self) -> bool {
        self.problem.lock().is_some()
    }

    pub(crate) async fn cluster_id(&self) -> Result<Option<String>, Failure> {
        Ok(self
            .clients
            .get()
            .await?
            .admin
            .describe_cluster(false)
            .await?
            .id)
    }

    /// The state at an end of the topic that its leader has reported after `since`. Concurrent calls share one read.
    pub(crate) async fn catch_up(
        &self,
        since: Instant,
        deadline: Instant,
    ) -> Result<Arc<View>, Failure> {
        let mut cause = None;
        let read = async {
            let mut reader = self.reader.lock().await;
            while !reader.is_as_new_as(since) {
                let result = async { reader.read(&*self.clients.get().await?).await }.await;
                match result {
                    Ok(()) => *self.view.write() = reader.view(),
                    Err(failure) if failure.is_final => return Err(failure),
                    Err(failure) => {
                        self.clients.doubt();
                        cause = Some(failure.message);
                        sleep(BACKOFF).await;
                    }
                }
            }
            Ok(reader.view())
        };
        let result = timeout_at(deadline, read).await.unwrap_or_else(|_| {
            let cause = cause.unwrap_or_else(|| "The cluster has not answered in time.".to_owned());
            Err(Failure::timeout(format_args!(
                "The topic {} cannot be read: {cause}",
                self.settings.topic
            )))
        });
        self.report(result.as_ref().err());
        result
    }

    /// Logs the start and the end of a series of failures.
    fn report(&self, failure: Option<&Failure>) {
        let earlier = std::mem::replace(
            &mut *self.problem.lock(),
            failure.map(|it| it.message.clone()),
        );
        match (earlier, failure) {
            (None, Some(failure)) => warn!(
                "The schema registry answers only from memory. {}",
                Escaped(&failure.message)
            ),
            (Some(_), None) => info!("The schema registry reads its topic again."),
            _ => {}
        }
    }

    /// Like [`Self::catch_up`], but a leader that has been replaced without knowing it cannot give the answer (G2).
    pub(crate) async fn confirm(
        &self,
        since: Instant,
        deadline: Instant,
    ) -> Result<Arc<View>, Failure> {
        let mut writer = self.writer(deadline).await?;
        if let Some(proved) = writer.proved {
            if proved >= since {
                return Ok(self.view());
            }
            sleep_until(proved + PROOF_INTERVAL).await;
        }
        let start = Instant::now();
        let proof = async {
            let mut view = self.catch_up(start, deadline).await?;
            while !view.exists() {
                if topic::is_absent(&*self.clients.get().await?, &self.settings.topic).await? {
                    return Ok(());
                }
                sleep(BACKOFF).await;
                view = self.catch_up(Instant::now(), deadline).await?;
            }
            // Any batch that is committed behind the view is a proof, even that of another instance.
            self.append(&mut writer, &view, &[Record::noop()], deadline)
                .await
                .map(drop)
        };
        match timeout_at(deadline, proof).await {
            Ok(Ok(())) => {}
            // An instance that may not write has only the leader's word.
            Ok(Err(failure)) if failure.is_final => drop(self.catch_up(start, deadline).await?),
            Ok(Err(failure)) if failure.code != 50002 => return Err(failure),
            _ => {
                let topic = &self.settings.topic;
                return Err(Failure::timeout(format_args!(
                    "The topic {topic} is not available, so recent schemas may be unknown here."
                )));
            }
        }
        writer.proved = Some(start);
        Ok(self.view())
    }

    pub(crate) async fn writer(
        &self,
        deadline: Instant,
    ) -> Result<MutexGuard<'_, Writer>, Failure> {
        let busy = |_| {
            Failure::timeout(format_args!(
                "Earlier writes to the topic {} have not completed. Nothing was changed.",
                self.settings.topic
            ))
        };
        timeout_at(deadline, self.writer.lock()).await.map_err(busy)
    }

    /// Appends `records` at the end of `view` (G1). Returns false if something else has come first, and nothing was changed.
    /// A misplaced batch is repaired first, or a floor put under the ids (G4), and the result is then false too.
    pub(crate) async fn append(
        &self,
        writer: &mut Writer,
        view: &View,
        records: &[Record],
        deadline: Instant,
    ) -> Result<bool, Failure> {
        let is_change = records != [Record::noop()];
        let Some(stored) = self.prepare(writer, view, is_change, deadline).await? else {
            sleep(BACKOFF).await;
            return Ok(false);
        };
        let mut first = view.subjects.repair();
        // Settings that are newer than `view` can feign a loss. The floor then comes too late, and is not appended.
        if is_change || stored.needs_gap(view) {
            first.extend(stored.floor(view));
        }
        self.upkeep.lock().settings = Some(Arc::new(stored));
        if first.is_empty() {
            return self.append_at(view, records, deadline).await;
        }
        self.append_at(view, &first, deadline).await?;
        Ok(false)
    }

    async fn append_at(
        &self,
        view: &View,
        records: &[Record],
        deadline: Instant,
    ) -> Result<bool, Failure> {
        let batch = view.sequence.batch(view.end, records)?;
        let mut cause = "The cluster has not answered in time.".to_owned();
        let send = async {
            let mut current = self.view();
            loop {
                if current.topic_id != view.topic_id || current.end != view.end {
                    return current.holds(view, records).ok_or_else(|| {
                        Failure::timeout("The topic has changed too much in the meantime.")
                    });
                }
                let sent = self.produce(&current, &batch).await;
                current = self.catch_up(Instant::now(), deadline).await?;
                match sent {
                    Err(failure) if failure.is_final => return Err(failure),
                    Err(failure) => cause = failure.message,
                    Ok(()) => {}
                }
                if current.end == view.end {
                    sleep(BACKOFF / 10).await;
                }
            }
        };
        let result = timeout_at(deadline, send)
            .await
            .unwrap_or_else(|_| Err(Failure::timeout(cause)));
        match result {
            Ok(false) => {
                sleep(Duration::from_micros(
                    RandomState::new().hash_one(0) % 5_000,
                ))
                .await
            }
            Err(failure) if !failure.is_final => {
                let topic = &self.settings.topic;
                let message = format!(
                    "The write to the topic {topic} is not confirmed, and may still take effect: {}",
                    failure.message
                );
                return Err(Failure::timeout(message));
            }
            _ => {}
        }
        result
    }

    /// Checks that the topic may be written (G3), and returns its settings. `None` if it had to be created or altered.
    async fn prepare(
        &self,
        writer: &mut Writer,
        view: &View,
        is_change: bool,
        deadline: Instant,
    ) -> Result<Option<TopicSettings>, Failure> {
        let mut cause = "The cluster has not answered in time.".to_owned();
        let prepare = async {
            loop {
                match async {
                    writer
                        .checks
                        .run(&*self.clients.get().await?, &self.settings, view, is_change)
                        .await
                }
                .await
                {
                    Err(failure) if !failure.is_final => cause = failure.message,
                    result => return result,
                }
                sleep(BACKOFF).await;
            }
        };
        let result = timeout_at(deadline, prepare).await;
        result.map_err(|_| {
            Failure::timeout(format_args!(
                "Nothing was changed, since the registry cannot prepare its write: {cause}"
            ))
        })?
    }

    async fn produce(&self, view: &View, batch: &[u8]) -> Result<(), Failure> {
        let (clients, topic) = (self.clients.get().await?, &self.settings.topic);
        let send = async {
            let connection = clients.writer.node(view.leader).await?;
            produce_once(&connection, topic, view.topic_id, 0, batch, PRODUCE_TIMEOUT).await
        };
        let late = || Failure::timeout("The topic's leader has not answered in time.");
        timeout_at(Instant::now() + PRODUCE_TIMEOUT, send)
            .await
            .map_err(|_| late())??;
        Ok(())
    }
}
