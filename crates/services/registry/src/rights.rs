//! The rights of a caller, as the cluster reports them to the caller's own connection.
//!
//! An answer is decided without I/O. It notes the rights that it has asked for in vain, and is decided again once they are known.

use std::{
    cell::{Cell, RefCell},
    collections::{BTreeMap, BTreeSet},
};

use ottla_client::{Admin, ClientError, ConfigResource, ErrorCode};
use ottla_protocol::messages::{
    DescribeClusterRequest, DescribeClusterResponse, MetadataRequest, MetadataResponse,
    metadata_request::MetadataRequestTopic,
};
use ottla_schemas::subjects::{Caller, Right};
use tokio::time::Instant;

/// The number of topics in one Metadata request.
const TOPICS_PER_REQUEST: usize = 1_000;

// Kafka's codes of the ACL operations, which are the bits of `authorized_operations`.
const READ: u8 = 3;
const WRITE: u8 = 4;
const DELETE: u8 = 6;
const DESCRIBE: u8 = 8;
const ALTER_CONFIGS: u8 = 11;

/// The rights that one request has needed so far.
#[derive(Debug)]
pub(crate) struct Rights {
    /// `None` if the cluster has no ACLs.
    caller: Option<Admin>,
    deadline: Instant,
    topics: BTreeMap<String, i32>,
    /// Whether the caller has AlterConfigs on topics that it may not describe. Metadata reports no rights for those.
    hidden_topics: BTreeMap<String, bool>,
    missing_hidden_topics: RefCell<BTreeSet<String>>,
    cluster: Option<i32>,
    missing_topics: RefCell<BTreeSet<String>>,
    is_cluster_missing: Cell<bool>,
    /// The answer for an unknown right. It alternates, since either value can hide further questions.
    guess: bool,
}

impl Rights {
    pub(crate) fn new(caller: Option<Admin>, deadline: Instant) -> Self {
        Self {
            caller,
            deadline,
            topics: BTreeMap::new(),
            hidden_topics: BTreeMap::new(),
            missing_hidden_topics: RefCell::default(),
            cluster: None,
            missing_topics: RefCell::default(),
            is_cluster_missing: Cell::default(),
            guess: false,
        }
    }

    /// Asks for the rights that were missing. Returns false if there were none, so that the last answer is valid.
    pub(crate) async fn complete(&mut self) -> Result<bool, ClientError> {
        let (topics, needs_cluster) = (
            Vec::from_iter(self.missing_topics.take()),
            self.is_cluster_missing.take(),
        );
        let hidden = self.missing_hidden_topics.take();
        let Some(caller) = self
            .caller
            .as_ref()
            .filter(|_| needs_cluster || !topics.is_empty() || !hidden.is_empty())
        else {
            return Ok(false);
        };
        let connection = caller.cluster().any(self.deadline, "metadata").await?;
        for names in topics.chunks(TOPICS_PER_REQUEST) {
            let named = |name: &'_ String| MetadataRequestTopic {
                name: Some(name.clone().into()),
                ..MetadataRequestTopic::default()
            };
            let request = MetadataRequest {
                topics: Some(names.iter().map(named).collect()),
                allow_auto_topic_creation: false,
                include_topic_authorized_operations: true,
                ..MetadataRequest::default()
            };
            let reply = connection.call(&request).await?;
            self.topics.extend(names.iter().map(|it| (it.clone(), 0)));
            for topic in reply.decode(MetadataResponse::decode)?.topics {
                if let Some(name) = topic
                    .name
                    .filter(|_| topic.error_code != ErrorCode::TOPIC_AUTHORIZATION_FAILED)
                {
                    self.topics
                        .insert(name.into_owned(), topic.topic_authorized_operations);
                }
            }
        }
        for topic in hidden {
            let is_allowed = may_alter_configs(caller, &topic).await?;
            self.hidden_topics.insert(topic, is_allowed);
        }
        if needs_cluster {
            let request = DescribeClusterRequest {
                include_cluster_authorized_operations: true,
                ..DescribeClusterRequest::default()
            };
            let reply = connection.call(&request).await?;
            let response = reply.decode(DescribeClusterResponse::decode)?;
            ClientError::check(response.error_code, response.error_message.as_deref())?;
            self.cluster = Some(response.cluster_authorized_operations);
        }
        self.guess = !self.guess;
        Ok(true)
    }
}

/// Asks the cluster to validate an empty change, for which it checks the right before anything else.
async fn may_alter_configs(caller: &Admin, topic: &str) -> Result<bool, ClientError> {
    let Err(error) = caller
        .validate_configs(&ConfigResource::topic(topic), &[])
        .await
    else {
        return Ok(true);
    };
    match error.code() {
        Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED) => Ok(false),
        Some(
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
            | ErrorCode::INVALID_TOPIC_EXCEPTION
            | ErrorCode::POLICY_VIOLATION,
        ) => Ok(true),
        _ => Err(error),
    }
}

impl Caller for Rights {
    fn has(&self, right: Right, topic: &str) -> bool {
        let operation = match right {
            Right::Describe => DESCRIBE,
            Right::Read => READ,
            Right::Write => WRITE,
            Right::Delete => DELETE,
            Right::AlterConfigs => ALTER_CONFIGS,
        };
        match self.topics.get(topic) {
            _ if self.caller.is_none() => true,
            Some(0) if operation == ALTER_CONFIGS => {
                self.hidden_topics.get(topic).copied().unwrap_or_else(|| {
                    self.missing_hidden_topics
                        .borrow_mut()
                        .insert(topic.to_owned());
                    self.guess
                })
            }
            Some(operations) => operations & 1 << operation != 0,
            None => {
                self.missing_topics.borrow_mut().insert(topic.to_owned());
                self.guess
            }
        }
    }

    fn is_administrator(&self) -> bool {
        match self.cluster {
            _ if self.caller.is_none() => true,
            Some(operations) => operations & 1 << ALTER_CONFIGS != 0,
            None => {
                self.is_cluster_missing.set(true);
                self.guess
            }
        }
    }

    fn is_out_of_time(&self) -> bool {
        Instant::now() >= self.deadline
    }
}
