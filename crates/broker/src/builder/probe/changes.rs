//! Changes of the metadata that a test asks for: leaders and SCRAM users.

use ottla_protocol::{
    messages::{
        AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse,
        AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, ElectLeadersRequest,
        ElectLeadersResponse,
        alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic},
        alter_user_scram_credentials_request::ScramCredentialUpsertion,
        elect_leaders_request::TopicPartitions,
    },
    parse_response,
};
use ottla_security::{
    Secret,
    sasl::scram::{Hash, random_salt},
};
use ottla_types::{BrokerId, ErrorCode, PartitionIndex, text::Quoted};

use super::{Pending, Probe};
use crate::error::StartError;

/// The smallest number of iterations that Kafka accepts.
const SCRAM_ITERATIONS: i32 = 4096;

impl Probe<'_> {
    /// Sets the SCRAM-SHA-512 password of a user, and waits until all nodes know it.
    pub(in crate::builder) fn set_password(
        &self,
        user: &str,
        password: &Secret,
    ) -> Result<(), StartError> {
        let salt = random_salt().map_err(StartError::system("read random numbers"))?;
        let (hash, password) = (Hash::Sha512, password.expose().as_bytes());
        let upsertion = ScramCredentialUpsertion {
            name: user.into(),
            mechanism: hash.code(),
            iterations: SCRAM_ITERATIONS,
            salted_password: (hash.salted_password(password, &salt, SCRAM_ITERATIONS)).into(),
            salt: salt.into(),
            ..ScramCredentialUpsertion::default()
        };
        let request = AlterUserScramCredentialsRequest {
            upsertions: vec![upsertion],
            ..AlterUserScramCredentialsRequest::default()
        };
        self.repeat(|| {
            let frame = self.call(self.first()?.1, 0, &request)?;
            let (_, mut body) =
                parse_response(AlterUserScramCredentialsRequest::API_KEY, 0, &frame)?;
            let results = AlterUserScramCredentialsResponse::decode(&mut body, 0)?.results;
            let what = format!("the user {} cannot be created", Quoted(user));
            (results.iter())
                .try_for_each(|it| check(&what, it.error_code, it.error_message.as_deref()))
        })?;
        self.wait_for_metadata()
    }

    /// The leader of a partition in the newest metadata.
    pub(in crate::builder) fn leader(
        &self,
        topic: &str,
        index: i32,
    ) -> Result<Option<BrokerId>, StartError> {
        Ok(self.replicas(topic, index)?.leader)
    }

    /// Elects `wanted`, or else another in-sync replica, as the leader and the preferred replica of a partition.
    pub(in crate::builder) fn move_leader(
        &self,
        topic: &str,
        index: i32,
        wanted: Option<BrokerId>,
    ) -> Result<BrokerId, StartError> {
        let Replicas {
            leader,
            mut all,
            in_sync,
        } = self.replicas(topic, index)?;
        let mut candidates = (all.iter().copied())
            .filter(|id| in_sync.contains(id) && self.address_of(*id).is_some());
        let target =
            candidates.find(|id| wanted.map_or_else(|| leader != Some(*id), |it| it == *id));
        let target = target.ok_or_else(|| {
            let partition = format!("{topic}-{index}");
            StartError::InvalidArgument(match wanted {
                Some(id) => {
                    let state = if !all.contains(&id) {
                        "is not one of its replicas"
                    } else if self.address_of(id).is_none() {
                        "is stopped"
                    } else {
                        "is not in sync"
                    };
                    format!("node {} cannot lead {partition}: it {state}", id.0)
                }
                None => format!("{partition} has no other running in-sync replica"),
            })
        })?;
        // Otherwise the controller would move the leadership back.
        all.sort_by_key(|id| *id != target);
        self.repeat(|| self.reorder(topic, index, &all))?;
        self.repeat(|| self.elect_preferred(topic, index))?;
        self.repeat(|| {
            let knows = |image: &ottla_metadata::Image| {
                let topic = image.topics().by_name(topic);
                let partition = topic.and_then(|it| it.partitions.get(PartitionIndex(index)));
                partition.is_some_and(|it| it.leader == Some(target))
            };
            match self.nodes.iter().all(|(it, _)| knows(&it.node().image())) {
                true => Ok(()),
                false => Err(Pending::Retry(format!(
                    "node {} does not lead {topic}-{index}",
                    target.0
                ))),
            }
        })?;
        Ok(target)
    }

    fn replicas(&self, topic: &str, index: i32) -> Result<Replicas, StartError> {
        let image = self.image_with(topic)?;
        let found = image.topics().by_name(topic);
        let partition = found.and_then(|it| it.partitions.get(PartitionIndex(index)));
        let partition = partition.ok_or_else(|| {
            let message = format!("the topic {} has no partition {index}", Quoted(topic));
            StartError::InvalidArgument(message)
        })?;
        Ok(Replicas {
            leader: partition.leader,
            all: partition.replicas.to_vec(),
            in_sync: partition.isr.to_vec(),
        })
    }

    fn reorder(&self, topic: &str, index: i32, replicas: &[BrokerId]) -> Result<(), Pending> {
        let partition = ReassignablePartition {
            partition_index: index,
            replicas: Some(replicas.iter().map(|id| id.0).collect()),
            ..ReassignablePartition::default()
        };
        let request = AlterPartitionReassignmentsRequest {
            timeout_ms: self.deadline.remaining_ms(),
            topics: vec![ReassignableTopic {
                name: topic.into(),
                partitions: vec![partition],
                ..ReassignableTopic::default()
            }],
            ..AlterPartitionReassignmentsRequest::default()
        };
        let frame = self.call(self.first()?.1, 0, &request)?;
        let (_, mut body) = parse_response(AlterPartitionReassignmentsRequest::API_KEY, 0, &frame)?;
        let response = AlterPartitionReassignmentsResponse::decode(&mut body, 0)?;
        let what = "the replicas cannot be reordered";
        check(what, response.error_code, response.error_message.as_deref())?;
        let mut partitions = response.responses.iter().flat_map(|it| &it.partitions);
        partitions.try_for_each(|it| check(what, it.error_code, it.error_message.as_deref()))
    }

    fn elect_preferred(&self, topic: &str, index: i32) -> Result<(), Pending> {
        let request = ElectLeadersRequest {
            topic_partitions: Some(vec![TopicPartitions {
                topic: topic.into(),
                partitions: vec![index],
                ..TopicPartitions::default()
            }]),
            timeout_ms: self.deadline.remaining_ms(),
            ..ElectLeadersRequest::default()
        };
        let frame = self.call(self.first()?.1, 1, &request)?;
        let (_, mut body) = parse_response(ElectLeadersRequest::API_KEY, 1, &frame)?;
        let response = ElectLeadersResponse::decode(&mut body, 1)?;
        let what = "the leader cannot be elected";
        check(what, response.error_code, None)?;
        let results = response.replica_election_results.iter();
        results
            .flat_map(|it| &it.partition_result)
            .filter(|it| it.error_code != ErrorCode::ELECTION_NOT_NEEDED)
            .try_for_each(|it| check(what, it.error_code, it.error_message.as_deref()))
    }
}

struct Replicas {
    leader: Option<BrokerId>,
    all: Vec<BrokerId>,
    in_sync: Vec<BrokerId>,
}

fn check(what: &str, code: ErrorCode, message: Option<&str>) -> Result<(), Pending> {
    if code.is_none() {
        return Ok(());
    }
    let message = message.unwrap_or_default();
    Err(Pending::of(code, format!("{what} ({code}): {message}")))
}
