//! The state of tiered storage, which only Ottla's brokers report.
//!
//! ```no_run
//! # async fn example(admin: ottla_client::Admin) -> Result<(), ottla_client::ClientError> {
//! let partitions = [ottla_client::TopicPartition::new("orders", 0)];
//! if let Some(report) = ottla_advisor::tiering::describe(&admin, 1, &partitions).await? {
//!     for replica in &report.partitions {
//!         println!("{} bytes in the bucket", replica.remote_bytes);
//!     }
//! }
//! # Ok(())
//! # }
//! ```

use std::time::Duration;

use ottla_client::{Admin, ClientError, Reply, internal::by_topic};
use ottla_protocol::messages::{
    DescribeLogDirsRequest, DescribeLogDirsResponse,
    describe_log_dirs_request::DescribableLogDirTopic,
};
pub use ottla_tiering::{BackupReport, METADATA_TOPIC, PartitionReport, TieringReport};
use ottla_types::{
    ErrorCode, TopicPartition,
    text::{Escaped, duration},
};

/// The age from which an unanswered call to the store explains why something waits.
const NOTICEABLE_WAIT: Duration = Duration::from_secs(2);

/// The report of `broker`, with its tiered replicas among `partitions`. Without `partitions`, the report has some of
/// the replicas that need attention. The result is `None` if the broker gives no report, as with Apache Kafka.
///
/// The user needs DESCRIBE on the cluster, and on the topics.
///
/// # Errors
/// The errors of [`Admin::describe_log_dirs`], and [`ClientError::Api`] if the report cannot be read.
pub async fn describe(
    admin: &Admin,
    broker: i32,
    partitions: &[TopicPartition],
) -> Result<Option<TieringReport>, ClientError> {
    let mut chunks = partitions.chunks(TieringReport::MAX_PARTITIONS);
    let first = chunks.next().unwrap_or_default();
    let Some(mut report) = ask_for_report(admin, broker, first).await? else {
        return Ok(None);
    };
    for chunk in chunks {
        let Some(more) = ask_for_report(admin, broker, chunk).await? else {
            return Ok(None);
        };
        report.partitions.extend(more.partitions);
    }
    Ok(Some(report))
}

async fn ask_for_report(
    admin: &Admin,
    broker: i32,
    partitions: &[TopicPartition],
) -> Result<Option<TieringReport>, ClientError> {
    let mut topics = Vec::new();
    for (name, partitions) in by_topic(partitions.iter().map(|it| (it, it.partition.0))) {
        topics.push(DescribableLogDirTopic {
            topic: name.to_owned().into(),
            partitions,
            ..DescribableLogDirTopic::default()
        });
    }
    let request = request(Some(topics));
    admin
        .call_node(Some(broker), "describeLogDirs", request, reported)
        .await
}

/// A request for the log directories that also asks for the report.
pub(crate) fn request(
    topics: Option<Vec<DescribableLogDirTopic<'static>>>,
) -> DescribeLogDirsRequest<'static> {
    let mut request = DescribeLogDirsRequest {
        topics,
        ..DescribeLogDirsRequest::default()
    };
    (request.unknown_tags).push(TieringReport::TAG, TieringReport::QUESTION);
    request
}

/// The report in the response to a [`request`], if it has one.
pub(crate) fn reported(reply: &Reply) -> Result<Option<TieringReport>, ClientError> {
    let response = reply.decode(DescribeLogDirsResponse::decode)?;
    ClientError::check(response.error_code, None)?;
    let field = response.unknown_tags.get(TieringReport::TAG);
    let report = field.map(TieringReport::decode);
    report.transpose().map_err(|error| {
        ClientError::api_with(ErrorCode::UNSUPPORTED_VERSION, Some(&error.to_string()))
    })
}

/// A sentence about the calls of `broker` to the object store, if they fail or hang.
pub(crate) fn store_trouble(broker: i32, report: &TieringReport) -> Option<String> {
    if let Some((_, error)) = &report.store_failure {
        let error = Escaped(error.trim_end_matches('.'));
        return Some(format!(
            "Calls of broker {broker} to the store fail ({error})."
        ));
    }
    let wait = report.oldest_call.filter(|it| *it >= NOTICEABLE_WAIT)?;
    let wait = duration(wait);
    Some(format!(
        "The store has not answered broker {broker} for {wait}."
    ))
}
