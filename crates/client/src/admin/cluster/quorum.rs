//! The state and the voters of the metadata quorum (KIP-836, KIP-853).

use std::fmt;

use ottla_protocol::broker::resignation::Resignation;
use ottla_protocol::messages::{
    AddRaftVoterRequest, AddRaftVoterResponse, DescribeQuorumRequest, DescribeQuorumResponse,
    RemoveRaftVoterRequest, RemoveRaftVoterResponse, add_raft_voter_request::Listener,
    describe_quorum_request, describe_quorum_response::ReplicaState,
};
use ottla_types::{ErrorCode, Uuid};

use crate::{Admin, ClientError, Reply, clock, coordinator::millis};

/// The errors with which a node says that it reaches no leader of the quorum, and their explanation.
const NO_LEADER_CODES: [ErrorCode; 2] = [
    ErrorCode::REQUEST_TIMED_OUT,
    ErrorCode::NOT_LEADER_OR_FOLLOWER,
];
const NO_LEADER: &str =
    "The node reaches no leader of the metadata quorum. A majority of the voters must be running.";

/// The metadata quorum as its leader sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Quorum {
    /// The leader, which is the active controller.
    pub leader: QuorumReplica,
    /// The epoch of the leader.
    pub leader_epoch: i32,
    /// The offset up to which the metadata log is committed.
    pub high_watermark: i64,
    /// All voters, in the leader's order. A leader that is being removed is not among them.
    pub voters: Vec<QuorumReplica>,
    /// The nodes that replicate the log without voting: brokers, and controllers that were not added.
    pub observers: Vec<QuorumReplica>,
    /// The client's time when the description arrived, in ms since the Unix epoch.
    pub received_at_ms: i64,
}

/// A replica of the metadata log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuorumReplica {
    /// The node id.
    pub id: i32,
    /// The id of the metadata directory. Voters of a static quorum have none.
    pub directory_id: Option<Uuid>,
    /// The end of the replica's log; -1 if the leader has not heard from it.
    pub log_end_offset: i64,
    /// The time of the last fetch, in ms since the Unix epoch.
    pub last_fetch_ms: Option<i64>,
    /// The last time at which the replica had the leader's whole log, in ms since the Unix epoch.
    pub last_caught_up_ms: Option<i64>,
    /// The controller listeners of the node, if the leader knows them.
    pub endpoints: Vec<VoterEndpoint>,
}

/// A controller listener. Its text form is `NAME://host:port`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct VoterEndpoint {
    /// The name of the listener, in upper case.
    pub listener: String,
    /// The host at which other nodes reach it.
    pub host: String,
    /// The port at which other nodes reach it.
    pub port: u16,
}

impl VoterEndpoint {
    /// The listener `listener` at `host` and `port`.
    #[must_use]
    pub fn new(listener: &str, host: &str, port: u16) -> Self {
        Self {
            listener: listener.to_uppercase(),
            host: host.to_owned(),
            port,
        }
    }
}

impl fmt::Display for VoterEndpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (listener, host, port) = (&self.listener, &self.host, self.port);
        if host.contains(':') {
            write!(f, "{listener}://[{host}]:{port}")
        } else {
            write!(f, "{listener}://{host}:{port}")
        }
    }
}

impl Quorum {
    /// The voters other than the leader.
    pub fn followers(&self) -> impl Iterator<Item = &QuorumReplica> {
        self.voters.iter().filter(|it| it.id != self.leader.id)
    }

    /// The number of records by which `replica` is behind the leader.
    #[must_use]
    pub const fn lag(&self, replica: &QuorumReplica) -> i64 {
        let end = self.leader.log_end_offset;
        end.saturating_sub(replica.log_end_offset)
    }

    /// The time in ms by which `replica` is behind the leader; `None` if it has never caught up.
    #[must_use]
    pub fn lag_ms(&self, replica: &QuorumReplica) -> Option<i64> {
        if *replica == self.leader {
            return Some(0);
        }
        let now = self.leader.last_caught_up_ms?;
        Some(now.saturating_sub(replica.last_caught_up_ms?))
    }

    /// The voter with the shortest log; of several, the first.
    #[must_use]
    pub fn slowest_voter(&self) -> &QuorumReplica {
        let slowest = self.voters.iter().min_by_key(|it| it.log_end_offset);
        slowest.unwrap_or(&self.leader)
    }
}

impl Admin {
    /// The leader, voters and observers of the metadata quorum.
    ///
    /// # Errors
    /// The errors of [`Admin::brokers`], and [`ClientError::Api`] while the quorum has no leader.
    pub async fn describe_quorum(&self) -> Result<Quorum, ClientError> {
        self.ask_cluster("describeMetadataQuorum", request(), described)
            .await
    }

    /// Makes a running controller a voter. It must have caught up with the leader as an observer.
    ///
    /// # Errors
    /// [`ClientError::Api`] if the quorum is static, `id` is a voter already, or the controller does not answer
    /// or lags behind; otherwise as [`Admin::brokers`].
    pub async fn add_voter(
        &self,
        id: i32,
        directory_id: Uuid,
        endpoints: &[VoterEndpoint],
    ) -> Result<(), ClientError> {
        let config = self.cluster().config();
        let listeners = endpoints.iter().map(|endpoint| Listener {
            name: endpoint.listener.clone().into(),
            host: endpoint.host.clone().into(),
            port: endpoint.port,
            ..Listener::default()
        });
        let request = AddRaftVoterRequest {
            cluster_id: None,
            // The leader must give up before the client does, so that its reason arrives.
            timeout_ms: millis(config.request_timeout.min(config.api_timeout) * 9 / 10),
            voter_id: id,
            voter_directory_id: directory_id,
            listeners: listeners.collect(),
            ..AddRaftVoterRequest::default()
        };
        self.ask_cluster("addRaftVoter", request, |reply| {
            let response = reply.decode(AddRaftVoterResponse::decode)?;
            outcome(response.error_code, response.error_message.as_deref())
        })
        .await?
    }

    /// Removes a voter from the quorum. The controller stays an observer until it is stopped.
    ///
    /// # Errors
    /// [`ClientError::Api`] if the quorum is static, or has no such voter; otherwise as [`Admin::brokers`].
    pub async fn remove_voter(&self, id: i32, directory_id: Uuid) -> Result<(), ClientError> {
        let request = RemoveRaftVoterRequest {
            cluster_id: None,
            voter_id: id,
            voter_directory_id: directory_id,
            ..RemoveRaftVoterRequest::default()
        };
        self.send_voter_removal(request).await
    }

    /// Asks the leader of `epoch` to hand over to `successor`, or to any voter that is caught up. The election follows.
    #[doc(hidden)]
    pub async fn resign_controller(
        &self,
        epoch: i32,
        successor: Option<i32>,
    ) -> Result<(), ClientError> {
        let resignation = Resignation {
            epoch: ottla_types::LeaderEpoch(epoch),
            successor: ottla_types::BrokerId(successor.unwrap_or(-1)),
        };
        self.send_voter_removal(resignation.to_request()).await
    }

    async fn send_voter_removal(
        &self,
        request: RemoveRaftVoterRequest<'_>,
    ) -> Result<(), ClientError> {
        self.ask_cluster("removeRaftVoter", request, |reply| {
            let response = reply.decode(RemoveRaftVoterResponse::decode)?;
            outcome(response.error_code, response.error_message.as_deref())
        })
        .await?
    }
}

/// The outcome of a change of voters. Only a request that missed the leader is repeated: after a timeout, the
/// change may still be committed.
fn outcome(code: ErrorCode, message: Option<&str>) -> Result<Result<(), ClientError>, ClientError> {
    match code {
        ErrorCode::NOT_CONTROLLER | ErrorCode::NOT_LEADER_OR_FOLLOWER => {
            Err(ClientError::api_with(code, message))
        }
        _ => Ok(ClientError::check(code, message)),
    }
}

/// A request for the state of the metadata quorum.
pub fn request() -> DescribeQuorumRequest<'static> {
    DescribeQuorumRequest {
        topics: vec![describe_quorum_request::TopicData {
            topic_name: "__cluster_metadata".into(),
            partitions: vec![describe_quorum_request::PartitionData::default()],
            ..describe_quorum_request::TopicData::default()
        }],
        ..DescribeQuorumRequest::default()
    }
}

/// The quorum in the response to a [`request`].
pub fn described(reply: &Reply) -> Result<Quorum, ClientError> {
    let response = reply.decode(DescribeQuorumResponse::decode)?;
    ClientError::check(response.error_code, response.error_message.as_deref())?;
    let mut partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
    let partition = partitions.next().ok_or_else(|| {
        let text = "The response does not describe the metadata log.";
        ClientError::api_with(ErrorCode::UNKNOWN_SERVER_ERROR, Some(text))
    })?;
    // A broker that reaches no controller gives an empty message.
    let message = partition
        .error_message
        .as_deref()
        .filter(|it| !it.is_empty());
    let message = message.or_else(|| {
        NO_LEADER_CODES
            .contains(&partition.error_code)
            .then_some(NO_LEADER)
    });
    ClientError::check(partition.error_code, message)?;
    let replica = |state: &ReplicaState<'_>| {
        let nodes = response.nodes.iter();
        let nodes = nodes.filter(|node| node.node_id == state.replica_id);
        let listeners = nodes.flat_map(|node| &node.listeners);
        let endpoints = listeners.map(|it| VoterEndpoint::new(&it.name, &it.host, it.port));
        QuorumReplica {
            id: state.replica_id,
            directory_id: Some(state.replica_directory_id).filter(|id| !id.is_zero()),
            log_end_offset: state.log_end_offset,
            last_fetch_ms: Some(state.last_fetch_timestamp).filter(|time| *time != -1),
            last_caught_up_ms: Some(state.last_caught_up_timestamp).filter(|time| *time != -1),
            endpoints: endpoints.collect(),
        }
    };
    let voters: Vec<_> = partition.current_voters.iter().map(replica).collect();
    let observers: Vec<_> = partition.observers.iter().map(replica).collect();
    let mut all = voters.iter().chain(&observers);
    let leader = all.find(|it| it.id == partition.leader_id).cloned();
    Ok(Quorum {
        leader: leader.ok_or(ClientError::api(ErrorCode::LEADER_NOT_AVAILABLE))?,
        leader_epoch: partition.leader_epoch,
        high_watermark: partition.high_watermark,
        voters,
        observers,
        received_at_ms: clock::wall_ms(),
    })
}
