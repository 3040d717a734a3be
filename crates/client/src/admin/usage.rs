//! The requests about clients and the last use of topics, which only Ottla answers. Other brokers cause UNSUPPORTED_VERSION.

use ottla_protocol::{
    broker::{
        client_report::{ClientReport, Connection, ReportError},
        use_report::UseReport,
    },
    messages::{
        DescribeLogDirsRequest, DescribeLogDirsResponse,
        describe_log_dirs_request::DescribableLogDirTopic,
    },
};
use ottla_types::ErrorCode;

use crate::{Admin, ClientError, Reply};

impl Admin {
    /// The open connections of `broker`, from all pages of its answer.
    #[doc(hidden)]
    pub async fn connections_of(&self, broker: i32) -> Result<Vec<Connection>, ClientError> {
        let (mut connections, mut first) = (Vec::new(), 0);
        loop {
            let request = request(&[], ClientReport::TAG, &ClientReport::question(first));
            let read = |reply: &Reply| read(reply, ClientReport::TAG, ClientReport::decode);
            let page = self
                .call_node(Some(broker), "describeLogDirs", request, read)
                .await?;
            connections.extend(page.connections);
            match page.next {
                Some(next) if next > first => first = next,
                _ => return Ok(connections),
            }
        }
    }

    /// The uses of `topics` that `broker` has served. An empty list stands for all topics.
    #[doc(hidden)]
    pub async fn topic_use_of(
        &self,
        broker: i32,
        topics: &[&str],
    ) -> Result<UseReport, ClientError> {
        let request = request(topics, UseReport::TAG, UseReport::QUESTION);
        let read = |reply: &Reply| read(reply, UseReport::TAG, UseReport::decode);
        self.call_node(Some(broker), "describeLogDirs", request, read)
            .await
    }
}

fn request(topics: &[&str], tag: u32, question: &[u8]) -> DescribeLogDirsRequest<'static> {
    let topics = topics.iter().map(|name| DescribableLogDirTopic {
        topic: (*name).to_owned().into(),
        ..DescribableLogDirTopic::default()
    });
    let mut request = DescribeLogDirsRequest {
        topics: Some(topics.collect()),
        ..DescribeLogDirsRequest::default()
    };
    request.unknown_tags.push(tag, question);
    request
}

fn read<T>(
    reply: &Reply,
    tag: u32,
    decode: fn(&[u8]) -> Result<T, ReportError>,
) -> Result<T, ClientError> {
    let response = reply.decode(DescribeLogDirsResponse::decode)?;
    if response.error_code == ErrorCode::CLUSTER_AUTHORIZATION_FAILED {
        let text = "The clients and the last use of topics need the right Describe on the cluster.";
        return Err(ClientError::api_with(response.error_code, Some(text)));
    }
    ClientError::check(response.error_code, None)?;
    let unsupported =
        |text: &str| ClientError::api_with(ErrorCode::UNSUPPORTED_VERSION, Some(text));
    let field = response.unknown_tags.get(tag).ok_or_else(|| {
        unsupported("The brokers cannot answer: Apache Kafka, and Ottla before 0.1.3, do not record their clients or the last use of topics.")
    })?;
    decode(field).map_err(|error| unsupported(&error.to_string()))
}
