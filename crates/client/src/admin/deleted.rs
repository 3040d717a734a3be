//! The requests about deleted topics, which only Ottla answers. Other brokers cause UNSUPPORTED_VERSION.

use ottla_protocol::{
    deleted_topics::{Change, KeptTopic, Message, Outcome, PartitionPlan, Question, Report},
    messages::{
        DeleteTopicsRequest, DeleteTopicsResponse, DescribeLogDirsRequest, DescribeLogDirsResponse,
        ListGroupsRequest, ListGroupsResponse,
    },
    saved_offsets::{GroupsQuestion, GroupsReport},
};
use ottla_types::ErrorCode;
use ottla_wire::UnknownTags;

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

    /// Asks the controller to undelete, open or purge a topic. Returns the plan of an undelete.
    #[doc(hidden)]
    pub async fn change_deleted_topic(
        &self,
        change: &Change,
    ) -> Result<Vec<PartitionPlan>, ClientError> {
        let request = DeleteTopicsRequest {
            timeout_ms: self.timeout_ms(),
            unknown_tags: change.to_tags(),
            ..DeleteTopicsRequest::default()
        };
        let outcome = self
            .call_node(None, "deleteTopics", request, read_outcome)
            .await?;
        ClientError::check(outcome.error, outcome.message.as_deref())?;
        Ok(outcome.partitions)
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

/// Fails only where a retry can help. Other retriable codes, such as UNKNOWN_TOPIC_ID, are final answers here.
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
