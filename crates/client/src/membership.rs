//! Membership in a group whose coordinator assigns the partitions: a consumer group (KIP-848) or a
//! share group (KIP-932). A task sends the heartbeats, and the consumer follows their results.

mod requests;

use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use ottla_types::{ErrorCode, Uuid};
use tokio::{
    sync::Notify,
    task::JoinHandle,
    time::{Instant, sleep, timeout},
};

use crate::{ClientError, clock, coordinator::Coordinator};
use requests::{Beat, Response};
pub(crate) use requests::{GroupKind, Settings};

const LOGGER: &str = "org.apache.kafka.clients.consumer.internals.AbstractMembershipManager";

/// Partitions, as topic id and index.
pub(crate) type PartitionIds = BTreeSet<(Uuid, i32)>;

/// The topics that a member subscribes to.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Interest {
    pub(crate) names: Vec<Arc<str>>,
    /// A regular expression that the coordinator evaluates; empty for none.
    pub(crate) regex: String,
}

/// The state of a membership, as the consumer has to act on it.
#[derive(Debug)]
pub(crate) enum Standing {
    /// The coordinator has not sent an assignment yet.
    Joining,
    Assigned(Arc<PartitionIds>),
    /// The membership has ended. It resumes after [`Membership::rejoin`].
    Lost,
}

#[derive(Debug)]
pub(crate) struct Membership {
    shared: Arc<Shared>,
    task: JoinHandle<()>,
}

#[derive(Debug)]
struct Shared {
    coordinator: Arc<Coordinator>,
    settings: Settings,
    state: Mutex<State>,
    /// Wakes the task for a heartbeat ahead of time.
    wake: Notify,
}

#[derive(Debug)]
struct State {
    member_id: String,
    /// The latest epoch. It is kept after a loss, so that late commits are fenced.
    epoch: i32,
    is_joined: bool,
    is_lost: bool,
    interest: Interest,
    target: Option<Arc<PartitionIds>>,
    /// The partitions that heartbeats report as owned: those that the consumer reads, and those
    /// that it may adopt at any moment. Only the consumer removes any.
    claimed: PartitionIds,
    error: Option<ClientError>,
    polled: Instant,
}

impl Drop for Membership {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Membership {
    /// Starts to join the group.
    pub(crate) fn join(
        coordinator: Arc<Coordinator>,
        settings: Settings,
        interest: Interest,
    ) -> Self {
        let shared = Arc::new(Shared {
            coordinator,
            settings,
            state: Mutex::new(State {
                member_id: new_member_id(),
                epoch: 0,
                is_joined: false,
                is_lost: false,
                interest,
                target: None,
                claimed: PartitionIds::new(),
                error: None,
                polled: Instant::now(),
            }),
            wake: Notify::new(),
        });
        let task = tokio::spawn(Arc::clone(&shared).run());
        Self { shared, task }
    }

    /// Records a poll and the present subscription, and returns the state of the membership.
    ///
    /// # Errors
    /// The permanent error that ended the membership: once, or on every call if another consumer
    /// has taken over the instance id.
    pub(crate) fn poll(&self, interest: &Interest) -> Result<Standing, ClientError> {
        let mut state = self.shared.lock();
        state.polled = Instant::now();
        if state.interest != *interest {
            state.interest = interest.clone();
            self.shared.wake.notify_one();
        }
        if let Some(error) = state.error.take() {
            if error.code() == Some(ErrorCode::FENCED_INSTANCE_ID) {
                state.error = Some(error.clone());
            }
            return Err(error);
        }
        Ok(match &state.target {
            _ if state.is_lost => Standing::Lost,
            Some(target) => Standing::Assigned(Arc::clone(target)),
            None => Standing::Joining,
        })
    }

    /// The member id, and the latest member epoch.
    pub(crate) fn identity(&self) -> (String, i32) {
        let state = self.shared.lock();
        (state.member_id.clone(), state.epoch)
    }

    /// Whether the group has this member, as far as is known.
    pub(crate) fn is_active(&self) -> bool {
        let state = self.shared.lock();
        state.is_joined && !state.is_lost
    }

    /// Tells the coordinator that the consumer has given up all revoked partitions but `kept`.
    pub(crate) fn release_except(&self, mut kept: PartitionIds) {
        let mut state = self.shared.lock();
        kept.extend(state.target.iter().flat_map(|target| target.iter()));
        if state.claimed != kept {
            state.claimed = kept;
            self.shared.wake.notify_one();
        }
    }

    /// Joins again after [`Standing::Lost`]. The consumer must have dropped its partitions.
    pub(crate) fn rejoin(&self) {
        let mut state = self.shared.lock();
        state.is_lost = false;
        state.is_joined = false;
        state.target = None;
        state.claimed.clear();
        self.shared.wake.notify_one();
    }

    /// Leaves the group. If that fails, the member is removed when its session times out.
    pub(crate) async fn leave(mut self) {
        self.task.abort();
        // The result is the cancellation. Waiting for it keeps a heartbeat from following the leave.
        drop((&mut self.task).await);
        self.shared.leave().await;
    }
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn run(self: Arc<Self>) {
        let config = self.coordinator.cluster().config();
        // The last heartbeat, if it succeeded. Its fields need not be sent again.
        let mut confirmed: Option<Beat> = None;
        loop {
            if self.lock().is_lost {
                self.wake.notified().await;
                continue;
            }
            if self.lock().polled.elapsed() > self.settings.max_poll_interval {
                config.warn(
                    LOGGER,
                    "Leaving the group: the time between two polls exceeded max.poll.interval.ms.",
                );
                self.leave().await;
                self.lock().is_lost = true;
                continue;
            }
            let beat = self.next_beat();
            let is_full = confirmed.take().is_none_or(|last| last != beat);
            let deadline = Instant::now() + config.request_timeout;
            let sent = beat.send(&self.coordinator, &self.settings, is_full, deadline);
            match sent.await {
                Ok(response) => {
                    let interval = response.interval.max(Duration::from_millis(1));
                    self.accept(response);
                    confirmed = Some(beat);
                    // Both the interval and a wake-up lead to the next heartbeat.
                    drop(timeout(interval, self.wake.notified()).await);
                }
                Err(error) => {
                    if !error.is_transient() {
                        self.lose(error, beat.epoch);
                    }
                    sleep(config.retry_backoff).await;
                }
            }
        }
    }

    fn next_beat(&self) -> Beat {
        let state = self.lock();
        Beat {
            member_id: state.member_id.clone(),
            epoch: if state.is_joined { state.epoch } else { 0 },
            interest: state.interest.clone(),
            owned: state.claimed.clone(),
        }
    }

    fn accept(&self, response: Response) {
        let mut state = self.lock();
        if let Some(id) = response.member_id {
            state.member_id = id;
        }
        state.epoch = response.epoch;
        state.is_joined = true;
        if let Some(target) = response.assignment
            && state.target.as_deref() != Some(&target)
        {
            if self.settings.kind != GroupKind::Share {
                state.claimed.extend(&target);
            }
            state.target = Some(Arc::new(target));
        }
    }

    /// Ends the membership after a heartbeat with `epoch` has failed for good.
    fn lose(&self, error: ClientError, epoch: i32) {
        let mut state = self.lock();
        state.is_lost = true;
        // A join can get GROUP_ID_NOT_FOUND too: the id then belongs to another type of group.
        if epoch == 0 || !is_fenced(&error) {
            state.error = Some(error);
        }
    }

    async fn leave(&self) {
        let config = self.coordinator.cluster().config();
        let mut beat = self.next_beat();
        // Without a connection, a first heartbeat cannot be under way either.
        if beat.epoch == 0 && !self.coordinator.is_connected() {
            return;
        }
        beat.epoch = self.settings.leave_epoch();
        let deadline = self.coordinator.leave_deadline();
        let send = || beat.send(&self.coordinator, &self.settings, false, deadline);
        let mut result = send().await;
        if result.as_ref().is_err_and(ClientError::is_retriable) {
            result = send().await;
        }
        if let Err(error) = result
            && !is_fenced(&error)
        {
            config.warn(LOGGER, format_args!("Failed to leave the group: {error}"));
        }
    }
}

/// Whether `error` means that the group does not have this member, or not with this epoch.
fn is_fenced(error: &ClientError) -> bool {
    matches!(
        error.code(),
        Some(
            ErrorCode::FENCED_MEMBER_EPOCH
                | ErrorCode::UNKNOWN_MEMBER_ID
                | ErrorCode::GROUP_ID_NOT_FOUND
        )
    )
}

/// A random member id. Brokers parse the ids of share group members as UUIDs.
fn new_member_id() -> String {
    loop {
        let bits = u128::from(clock::random()) << 64 | u128::from(clock::random());
        if let Some(id) = Uuid::from_entropy(bits.to_be_bytes()) {
            return id.to_string();
        }
    }
}
