//! The requests about deleted topics, which only Ottla answers. Other brokers cause UNSUPPORTED_VERSION.

use ottla_protocol::{
    broker::{
        deleted_topics::{Action, Change, KeptTopic, Message, Outcome, Question, Report},
        saved_offsets::{GroupsQuestion, GroupsReport},
    },
    messages::{
        DeleteTopicsRequest, DeleteTopicsResponse, DescribeLogDirsRequest, DescribeLogDirsResponse,
        ListGroupsRequest, ListGroupsResponse, MetadataRequest, MetadataResponse,
        metadata_request::MetadataRequestTopic,
    },
};
use ottla_types::{ErrorCode, TopicId};
use ottla_wire::UnknownTags;

use super::acls::AclOperation;
use crate::{Admin, ClientError, Reply};

impl Admin {
    /// The deleted topics that `broker` knows, from all pages of its answer.
    #[doc(hidden)]
    pub async fn deleted_topics(
        &self,
        broker: i32,
        mut question: Question,
    ) -> Result<Vec<KeptTopic>, ClientError> {
        let mut topics = Vec::new();
        loop {
            let request = DescribeLogDirsRequest {
                topics: Some(Vec::new()),
                unknown_tags: question.to_tags(),
            };
            let page = self
                .call_node(Some(broker), "describeLogDirs", request, read_page)
                .await?;
            let last = page.topics.last().map(|it| it.id);
            topics.extend(page.topics);
            match last {
                Some(last) if page.has_more && last != question.after => question.after = last,
                _ => return Ok(topics),
            }
        }
    }

    /// Sends the controller a request about a deleted or undeleted topic.
    #[doc(hidden)]
    pub async fn change_deleted_topic(
        &self,
        topic: TopicId,
        action: Action,
    ) -> Result<Outcome, ClientError> {
        let request = DeleteTopicsRequest {
            timeout_ms: self.timeout_ms(),
            unknown_tags: Change { topic, action }.to_tags(),
            ..DeleteTopicsRequest::default()
        };
        let outcome = self
            .call_node(None, "deleteTopics", request, read_outcome)
            .await?;
        ClientError::check(outcome.error, outcome.message.as_deref())?;
        Ok(outcome)
    }

    /// The `wanted` rights that the user lacks on a topic, which need not exist.
    #[doc(hidden)]
    pub async fn missing_rights(
        &self,
        topic: &str,
        wanted: &[AclOperation],
    ) -> Result<Vec<AclOperation>, ClientError> {
        let request = MetadataRequest {
            topics: Some(vec![MetadataRequestTopic {
                name: Some(topic.into()),
                ..MetadataRequestTopic::default()
            }]),
            allow_auto_topic_creation: false,
            include_topic_authorized_operations: true,
            ..MetadataRequest::default()
        };
        let read = |reply: &Reply| {
            let topics = reply.decode(MetadataResponse::decode)?.topics;
            Ok(topics
                .first()
                .map_or(0, |it| it.topic_authorized_operations))
        };
        let bits: i32 = self.call_node(None, "metadata", request, read).await?;
        let missing = wanted.iter().filter(|it| bits & (1 << it.0) == 0);
        Ok(missing.copied().collect())
    }

    /// The groups of a deleted topic whose coordinator is `broker`.
    #[doc(hidden)]
    pub async fn saved_groups(
        &self,
        broker: i32,
        question: &GroupsQuestion,
    ) -> Result<GroupsReport, ClientError> {
        let request = ListGroupsRequest {
            unknown_tags: question.to_tags(),
            ..ListGroupsRequest::default()
        };
        self.call_node(Some(broker), "listGroups", request, |reply| {
            let response = reply.decode(ListGroupsResponse::decode)?;
            ClientError::check(response.error_code, None)?;
            message(&response.unknown_tags)
        })
        .await
    }
}

fn read_page(reply: &Reply) -> Result<Report, ClientError> {
    let response = reply.decode(DescribeLogDirsResponse::decode)?;
    ClientError::check(response.error_code, None)?;
    let report: Report = message(&response.unknown_tags)?;
    ClientError::check(report.error, None).map(|()| report)
}

/// Reads the controller's answer, and fails only if a retry can help. UNKNOWN_TOPIC_ID, for example, is final here.
fn read_outcome(reply: &Reply) -> Result<Outcome, ClientError> {
    let outcome: Outcome = message(&reply.decode(DeleteTopicsResponse::decode)?.unknown_tags)?;
    match outcome.error {
        ErrorCode::NOT_CONTROLLER | ErrorCode::REQUEST_TIMED_OUT => {
            Err(ClientError::api(outcome.error))
        }
        _ => Ok(outcome),
    }
}

fn message<M: Message>(tags: &UnknownTags<'_>) -> Result<M, ClientError> {
    let text = match M::find(tags) {
        Some(Ok(message)) => return Ok(message),
        Some(Err(error)) => format!("The answer cannot be read: {error}."),
        None => {
            "The node runs Apache Kafka or an older Ottla, which keep no deleted topics.".to_owned()
        }
    };
    Err(ClientError::api_with(
        ErrorCode::UNSUPPORTED_VERSION,
        Some(&text),
    ))
}
