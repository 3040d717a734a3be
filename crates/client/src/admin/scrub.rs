//! The results of the scan for damaged records, which only Ottla's brokers report.
//!
//! ```no_run
//! # async fn example(admin: ottla_client::Admin) -> Result<(), ottla_client::ClientError> {
//! if let Some(report) = admin.describe_scrub(1).await? {
//!     for range in report.damaged.iter().filter(|it| it.is_lost) {
//!         println!("{}: offsets {} to {} are lost", range.topic, range.first, range.last);
//!     }
//! }
//! # Ok(())
//! # }
//! ```

pub use ottla_protocol::broker::scrub_report::{
    DamagedRange, ScrubCounts, ScrubReport, SetAsideRecords,
};
use ottla_protocol::messages::{DescribeLogDirsRequest, DescribeLogDirsResponse};
use ottla_types::ErrorCode;

use crate::{Admin, ClientError, Reply};

impl Admin {
    /// The report of `broker` on its scan, its repairs, and its damaged and set-aside records. The result is `None` if
    /// the broker gives no report, as with Apache Kafka.
    ///
    /// The user needs DESCRIBE on the cluster. Topics that the user may not describe are only counted.
    ///
    /// # Errors
    /// The errors of [`Admin::describe_log_dirs`], and [`ClientError::Api`] if the report cannot be read.
    pub async fn describe_scrub(&self, broker: i32) -> Result<Option<ScrubReport>, ClientError> {
        let mut request = DescribeLogDirsRequest {
            topics: Some(Vec::new()),
            ..DescribeLogDirsRequest::default()
        };
        ask(&mut request);
        self.call_node(Some(broker), "describeLogDirs", request, reported)
            .await
    }
}

/// Makes `request` ask for the report. Tags must ascend, so the question about tiered storage is added first.
pub fn ask(request: &mut DescribeLogDirsRequest<'_>) {
    (request.unknown_tags).push(ScrubReport::TAG, ScrubReport::QUESTION);
}

/// The report in a DescribeLogDirs response, if it has one.
pub fn reported(reply: &Reply) -> Result<Option<ScrubReport>, ClientError> {
    let response = reply.decode(DescribeLogDirsResponse::decode)?;
    ClientError::check(response.error_code, None)?;
    let field = response.unknown_tags.get(ScrubReport::TAG);
    let report = field.map(ScrubReport::decode);
    report.transpose().map_err(|error| {
        ClientError::api_with(ErrorCode::UNSUPPORTED_VERSION, Some(&error.to_string()))
    })
}
