//! Membership in a group, with the classic group protocol.

mod join;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use ottla_protocol::messages::{
    HeartbeatRequest, HeartbeatResponse, LeaveGroupRequest, LeaveGroupResponse,
    leave_group_request::MemberIdentity,
};
use ottla_types::{ErrorCode, TopicPartition};
use tokio::{
    task::JoinHandle,
    time::{Instant, sleep, timeout_at},
};

use super::{Assignor, ConsumerConfig};
use crate::{ClientError, ClusterMetadata, Reply, clock, coordinator::Coordinator};
use join::{Joined, Plan};

const LOGGER: &str = "org.apache.kafka.clients.consumer.internals.ConsumerCoordinator";

#[derive(Clone, Debug)]
pub(super) struct Identity {
    member_id: String,
    generation: i32,
}

#[derive(Debug)]
enum State {
    Outside,
    Joining(JoinHandle<Result<Joined, ClientError>>),
    Member {
        heartbeat: JoinHandle<()>,
        is_leader: bool,
    },
}

#[derive(Debug)]
pub(super) struct Group {
    coordinator: Arc<Coordinator>,
    config: ConsumerConfig,
    assignors: Vec<Assignor>,
    /// The identity from the last join. It is kept after an expulsion, so that late commits are
    /// refused.
    identity: Identity,
    state: State,
    /// The last error of a heartbeat or a join that the consumer has to act on.
    reported: Arc<Mutex<Option<ClientError>>>,
    /// Whether the member has to join again, for a reason other than `reported`.
    again: bool,
    /// The subscribed topics and their numbers of partitions at the last join.
    topics: BTreeMap<Arc<str>, usize>,
    /// The same for the topics of other members, if this member is the leader.
    foreign_topics: BTreeMap<Arc<str>, usize>,
    /// The partitions from the last join, until the consumer has adopted them.
    unadopted: Option<BTreeSet<TopicPartition>>,
    /// Whether the last join found that the group had removed the member.
    was_expelled: bool,
    /// The last time at which the coordinator is known to have had the member.
    confirmed: Arc<Mutex<Option<Instant>>>,
}

impl Drop for Group {
    fn drop(&mut self) {
        self.stop();
    }
}

impl Group {
    pub(super) fn new(
        coordinator: Arc<Coordinator>,
        config: ConsumerConfig,
        assignors: Vec<Assignor>,
    ) -> Self {
        Self {
            coordinator,
            config,
            assignors,
            identity: Identity {
                member_id: String::new(),
                generation: -1,
            },
            state: State::Outside,
            reported: Arc::default(),
            again: false,
            topics: BTreeMap::new(),
            foreign_topics: BTreeMap::new(),
            unadopted: None,
            was_expelled: false,
            confirmed: Arc::default(),
        }
    }

    /// The earliest time at which the member's session can time out; `None` before the first join.
    pub(super) fn session_end(&self) -> Option<Instant> {
        let confirmed = self
            .confirmed
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        confirmed.and_then(|at| at.checked_add(self.config.session_timeout))
    }

    pub(super) fn identity(&self) -> Option<(String, i32)> {
        let Identity {
            member_id,
            generation,
        } = self.identity.clone();
        (!member_id.is_empty()).then_some((member_id, generation))
    }

    pub(super) const fn is_member(&self) -> bool {
        matches!(self.state, State::Member { .. })
    }

    pub(super) const fn is_leader(&self) -> bool {
        matches!(
            self.state,
            State::Member {
                is_leader: true,
                ..
            }
        )
    }

    /// The topics that only other members subscribe to. The leader watches them, since nothing else starts a
    /// rebalance when they grow.
    pub(super) fn foreign_topics(&self) -> impl Iterator<Item = &Arc<str>> {
        self.foreign_topics.keys()
    }

    /// Asks for a rebalance if new `metadata` shows that a topic of other members has another number of partitions.
    pub(super) fn check_foreign_topics(
        &mut self,
        metadata: &ClusterMetadata,
        has_all_topics: bool,
    ) {
        self.again |=
            self.foreign_topics
                .iter()
                .any(|(name, count)| match metadata.topics.get(name) {
                    Some(topic) => topic.partitions.len() != *count,
                    None => has_all_topics && *count > 0,
                });
    }

    /// Whether the member keeps its partitions while it joins. That is safe only if no assignor can
    /// be chosen that hands them to others at once.
    pub(super) fn is_cooperative(&self) -> bool {
        let mut assignors = self.assignors.iter();
        assignors.all(|assignor| *assignor == Assignor::CooperativeSticky)
    }

    fn reported(&self) -> MutexGuard<'_, Option<ClientError>> {
        self.reported.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether the group has removed the member since the last call.
    ///
    /// # Errors
    /// The permanent error of a heartbeat: once, or on every call if another consumer has taken over
    /// the instance id, because joining again would fence that one in turn.
    pub(super) fn take_expulsion(&mut self) -> Result<bool, ClientError> {
        let Some(error) = self.reported().take() else {
            return Ok(std::mem::take(&mut self.was_expelled));
        };
        self.again = true;
        if error.code() == Some(ErrorCode::REBALANCE_IN_PROGRESS) {
            return Ok(std::mem::take(&mut self.was_expelled));
        }
        self.stop();
        self.unadopted = None;
        match error.code() {
            Some(ErrorCode::UNKNOWN_MEMBER_ID | ErrorCode::ILLEGAL_GENERATION) => Ok(true),
            _ => Err(self.fail(error)),
        }
    }

    fn fail(&mut self, error: ClientError) -> ClientError {
        self.was_expelled = true;
        if error.code() == Some(ErrorCode::FENCED_INSTANCE_ID) {
            *self.reported() = Some(error.clone());
        }
        error
    }

    pub(super) const fn unadopted(&self) -> Option<&BTreeSet<TopicPartition>> {
        self.unadopted.as_ref()
    }

    pub(super) fn adopted(&mut self) {
        self.unadopted = None;
    }

    pub(super) const fn request_rejoin(&mut self) {
        self.again = true;
    }

    /// Whether the member has to join the group: for the first time, for a rebalance, or because
    /// `topics`, the subscribed topics, have changed.
    pub(super) fn must_rejoin(&self, topics: &BTreeMap<Arc<str>, usize>) -> bool {
        match &self.state {
            State::Outside => true,
            State::Joining(_) => false,
            State::Member { is_leader, .. } if *is_leader => self.again || self.topics != *topics,
            State::Member { .. } => self.again || !self.topics.keys().eq(topics.keys()),
        }
    }

    /// Joins the group in a task of its own. `owned` are the partitions that the member keeps
    /// meanwhile.
    pub(super) fn start_join(
        &mut self,
        topics: BTreeMap<Arc<str>, usize>,
        owned: Vec<TopicPartition>,
    ) {
        self.stop();
        // A heartbeat that is still running must not report on the next generation.
        self.reported = Arc::default();
        let plan = Plan {
            coordinator: Arc::clone(&self.coordinator),
            config: self.config.clone(),
            assignors: self.assignors.clone(),
            identity: self.identity.clone(),
            topics: topics.clone(),
            owned,
            was_expelled: false,
        };
        self.topics = topics;
        self.foreign_topics.clear();
        self.state = State::Joining(tokio::spawn(join::run(plan)));
    }

    /// Waits until `deadline` for a join that is under way.
    pub(super) async fn finish_join(&mut self, deadline: Instant) -> Result<(), ClientError> {
        let State::Joining(task) = &mut self.state else {
            return Ok(());
        };
        let Ok(ended) = timeout_at(deadline, task).await else {
            return Ok(());
        };
        self.state = State::Outside;
        let joined = ended.unwrap_or(Err(ClientError::Disconnected));
        let joined = joined.map_err(|error| self.fail(error))?;
        self.identity = joined.identity;
        self.again = joined.has_unassigned;
        self.foreign_topics = joined.foreign_topics;
        self.was_expelled = joined.was_expelled;
        self.unadopted = Some(joined.partitions);
        self.confirmed = Arc::new(Mutex::new(Some(joined.at)));
        let heartbeat = Heartbeat {
            confirmed: Arc::clone(&self.confirmed),
            coordinator: Arc::clone(&self.coordinator),
            config: self.config.clone(),
            identity: self.identity.clone(),
            reported: Arc::clone(&self.reported),
        };
        self.state = State::Member {
            heartbeat: tokio::spawn(heartbeat.run()),
            is_leader: joined.is_leader,
        };
        Ok(())
    }

    /// Ends the background task of the membership.
    fn stop(&mut self) {
        match std::mem::replace(&mut self.state, State::Outside) {
            State::Outside => {}
            State::Joining(task) => {
                task.abort();
                // The coordinator may hold back its response for minutes.
                self.coordinator.disconnect();
            }
            State::Member { heartbeat, .. } => heartbeat.abort(),
        }
    }

    /// Leaves the group. A static member stays, so that it has the same partitions after a restart.
    pub(super) async fn leave(mut self) {
        self.stop();
        let member_id = self.identity.member_id.as_str();
        if self.config.group_instance_id.is_some() || member_id.is_empty() {
            return;
        }
        let request = |version| {
            let mut request = LeaveGroupRequest {
                group_id: self.coordinator.key().into(),
                ..LeaveGroupRequest::default()
            };
            if version < 3 {
                request.member_id = member_id.into();
            } else {
                request.members = vec![MemberIdentity {
                    member_id: member_id.into(),
                    reason: (version >= 5).then(|| "the consumer is being closed".into()),
                    ..MemberIdentity::default()
                }];
            }
            request
        };
        let read = |reply: &Reply| {
            let response = reply.decode(LeaveGroupResponse::decode)?;
            ClientError::check(response.error_code, None)
        };
        let deadline = self.coordinator.leave_deadline();
        let left = self.coordinator.call(deadline, i16::MAX, request, read);
        // After a failure, the group removes the member when its session times out.
        if let Err(error) = left.await {
            let config = self.coordinator.cluster().config();
            config.warn(LOGGER, format_args!("Failed to leave the group: {error}"));
        }
    }
}

/// The background task that sends the heartbeats of a member.
struct Heartbeat {
    coordinator: Arc<Coordinator>,
    config: ConsumerConfig,
    identity: Identity,
    reported: Arc<Mutex<Option<ClientError>>>,
    confirmed: Arc<Mutex<Option<Instant>>>,
}

impl Heartbeat {
    async fn run(self) {
        loop {
            sleep(self.config.heartbeat_interval.max(Duration::from_millis(1))).await;
            let sent = Instant::now();
            let error = match self.beat().await {
                Ok(()) => {
                    *self
                        .confirmed
                        .lock()
                        .unwrap_or_else(PoisonError::into_inner) = Some(sent);
                    continue;
                }
                Err(error) if error.is_transient() => continue,
                Err(error) => error,
            };
            let is_member = error.code() == Some(ErrorCode::REBALANCE_IN_PROGRESS);
            *self.reported.lock().unwrap_or_else(PoisonError::into_inner) = Some(error);
            if !is_member {
                return;
            }
        }
    }

    async fn beat(&self) -> Result<(), ClientError> {
        let request = |_| HeartbeatRequest {
            group_id: self.coordinator.key().into(),
            generation_id: self.identity.generation,
            member_id: self.identity.member_id.as_str().into(),
            group_instance_id: self.config.group_instance_id.as_deref().map(Into::into),
            ..HeartbeatRequest::default()
        };
        let read = |reply: &Reply| {
            let response = reply.decode(HeartbeatResponse::decode)?;
            ClientError::check(response.error_code, None)
        };
        let deadline = clock::after(self.config.session_timeout);
        self.coordinator
            .call(deadline, i16::MAX, request, read)
            .await
    }
}
