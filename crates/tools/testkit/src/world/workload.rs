//! Clients that create, configure and delete topics, and what they know from the responses.

use std::{collections::BTreeMap, time::Duration};

use ottla_metadata::Image;
use ottla_protocol::messages::{
    CreateTopicsRequest, CreateTopicsResponse, DeleteTopicsRequest, DeleteTopicsResponse,
    IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
    create_topics_request::CreatableTopic,
    delete_topics_request::DeleteTopicState,
    incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig},
};
use ottla_types::{RequestToken, SplitMix64};

use crate::{Answer, TestNode};

/// Whether these clients have created the topic.
pub(super) fn owns(topic: &str) -> bool {
    topic.starts_with(PREFIX)
}

const PREFIX: &str = "t-";

/// A request of a client.
#[derive(Clone, Debug)]
enum AdminRequest {
    Create(String),
    Delete(String),
    /// Sets `retention.ms` of a topic.
    Configure(String, u64),
}

/// The state of a topic, as far as the responses tell.
#[derive(Debug, Default)]
struct Topic {
    is_created: bool,
    /// `Some(false)` after a request to delete the topic, `Some(true)` after its success. Only topics are deleted whose
    /// creation was acknowledged: a CreateTopics request without a response may be executed again later.
    deletion: Option<bool>,
    /// Possible values of `retention.ms`. The first is the last one that was acknowledged.
    values: Vec<u64>,
}

#[derive(Debug)]
pub(super) struct Workload {
    random: SplitMix64,
    next_id: u64,
    pending: BTreeMap<(usize, RequestToken), AdminRequest>,
    topics: BTreeMap<String, Topic>,
    decisions: u64,
    /// Number of CreateTopics requests since the last one that succeeded.
    creations_since_success: u64,
}

impl Workload {
    pub(super) const fn new(seed: u64) -> Self {
        Self {
            random: SplitMix64::new(seed),
            next_id: 0,
            pending: BTreeMap::new(),
            topics: BTreeMap::new(),
            decisions: 0,
            creations_since_success: 0,
        }
    }

    pub(super) fn pause(&mut self) -> Duration {
        Duration::from_millis(50 + self.random.below(800))
    }

    pub(super) fn choose(&mut self, places: &[usize]) -> Option<usize> {
        let place = self.random.below(places.len().max(1) as u64);
        places.get(usize::try_from(place).ok()?).copied()
    }

    /// Sends a random request to a node.
    pub(super) fn ask(&mut self, place: usize, node: &mut TestNode) {
        self.next_id += 1;
        let known = self.topics.iter().filter(|(_, topic)| topic.is_created);
        let known: Vec<&String> = known.map(|(name, _)| name).collect();
        let some = usize::try_from(self.random.below(known.len().max(1) as u64)).unwrap_or(0);
        let some = known.get(some).map(|name| (*name).clone());
        let request = match (self.random.below(5), some) {
            (0, Some(name)) => AdminRequest::Delete(name),
            (1 | 2, Some(name)) => AdminRequest::Configure(name, 1_000_000 + self.next_id),
            _ => AdminRequest::Create(format!("{PREFIX}{}", self.next_id)),
        };
        let token = match &request {
            AdminRequest::Create(name) => {
                self.topics.insert(name.clone(), Topic::default());
                self.creations_since_success += 1;
                let topic = CreatableTopic {
                    name: name.clone().into(),
                    num_partitions: 2,
                    replication_factor: 1,
                    ..CreatableTopic::default()
                };
                let request = CreateTopicsRequest {
                    topics: vec![topic],
                    timeout_ms: 20_000,
                    ..CreateTopicsRequest::default()
                };
                node.put(7, &request)
            }
            AdminRequest::Delete(name) => {
                if let Some(topic) = self.topics.get_mut(name) {
                    topic.deletion.get_or_insert(false);
                }
                let topic = DeleteTopicState {
                    name: Some(name.clone().into()),
                    ..DeleteTopicState::default()
                };
                let request = DeleteTopicsRequest {
                    topics: vec![topic],
                    timeout_ms: 20_000,
                    ..DeleteTopicsRequest::default()
                };
                node.put(6, &request)
            }
            AdminRequest::Configure(name, value) => {
                if let Some(topic) = self.topics.get_mut(name) {
                    topic.values.push(*value);
                }
                let config = AlterableConfig {
                    name: "retention.ms".into(),
                    value: Some(value.to_string().into()),
                    ..AlterableConfig::default()
                };
                let resource = AlterConfigsResource {
                    resource_type: 2,
                    resource_name: name.clone().into(),
                    configs: vec![config],
                    ..AlterConfigsResource::default()
                };
                let request = IncrementalAlterConfigsRequest {
                    resources: vec![resource],
                    ..IncrementalAlterConfigsRequest::default()
                };
                node.put(1, &request)
            }
        };
        self.pending.insert((place, token), request);
    }

    /// Handles the responses of a node.
    pub(super) fn collect(&mut self, place: usize, node: &mut TestNode) {
        let of_node = (place, RequestToken(0))..=(place, RequestToken(u64::MAX));
        let tokens: Vec<RequestToken> = self
            .pending
            .range(of_node)
            .map(|((_, it), _)| *it)
            .collect();
        for token in tokens {
            if let Some(answer) = node.answer(token)
                && let Some(request) = self.pending.remove(&(place, token))
                && let Answer::Response(response) = answer
            {
                let is_done = match &request {
                    AdminRequest::Create(_) => {
                        let response = response.read(CreateTopicsResponse::decode);
                        response
                            .topics
                            .iter()
                            .all(|topic| topic.error_code.is_none())
                    }
                    AdminRequest::Delete(_) => {
                        let response = response.read(DeleteTopicsResponse::decode);
                        response
                            .responses
                            .iter()
                            .all(|topic| topic.error_code.is_none())
                    }
                    AdminRequest::Configure(..) => {
                        let response = response.read(IncrementalAlterConfigsResponse::decode);
                        response.responses.iter().all(|it| it.error_code.is_none())
                    }
                };
                if is_done {
                    self.record_success(&request);
                }
            }
        }
    }

    fn record_success(&mut self, request: &AdminRequest) {
        self.decisions += 1;
        match request {
            AdminRequest::Create(name) => {
                self.creations_since_success = 0;
                if let Some(topic) = self.topics.get_mut(name) {
                    topic.is_created = true;
                }
            }
            AdminRequest::Delete(name) => {
                if let Some(topic) = self.topics.get_mut(name) {
                    topic.deletion = Some(true);
                }
            }
            AdminRequest::Configure(name, value) => {
                if let Some(topic) = self.topics.get_mut(name)
                    && let Some(place) = topic.values.iter().position(|it| it == value)
                {
                    // Earlier requests without a response may still be executed later.
                    topic.values.rotate_left(place);
                    topic.is_created = true;
                }
            }
        }
    }

    /// The process of a node has ended: there will be no responses to its pending requests.
    pub(super) fn lost(&mut self, place: usize) {
        self.pending.retain(|(of, _), _| *of != place);
    }

    pub(super) const fn decisions(&self) -> u64 {
        self.decisions
    }

    /// Whether CreateTopics requests succeed again.
    pub(super) const fn has_recovered(&self) -> bool {
        self.creations_since_success < 5
    }

    /// Compares the metadata image of a node with what the responses have told clients (V3).
    pub(super) fn check(&self, place: usize, image: &Image) {
        let node = place + 1;
        for (name, topic) in &self.topics {
            let found = image.topics().by_name(name).is_some();
            match topic.deletion {
                Some(true) => assert!(!found, "V3: node {node} has {name}, which was deleted"),
                None if topic.is_created => {
                    assert!(
                        found,
                        "V3: node {node} lacks {name}, whose creation was acknowledged"
                    );
                }
                None | Some(false) => {}
            }
            let value = image
                .configs()
                .topic(name)
                .and_then(|it| it.get("retention.ms"));
            if let Some(value) = value {
                let is_known = topic.values.iter().any(|it| it.to_string() == *value);
                assert!(
                    is_known,
                    "V3: no client has set {value} of {name} on node {node}"
                );
            }
        }
    }
}
