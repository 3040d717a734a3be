//! A broker's report on its links to other clusters.

use ottla_protocol::messages::{DescribeLogDirsRequest, DescribeLogDirsResponse};
use ottla_types::cluster_mirror::REPORT_TAG;

use crate::{Admin, ClientError, Reply};

impl Admin {
    /// The bytes of the report; `None` if the broker gives none, as with Apache Kafka.
    ///
    /// # Errors
    /// The errors of [`Admin::describe_log_dirs`].
    #[doc(hidden)]
    pub async fn mirror_report(&self, broker: i32) -> Result<Option<Vec<u8>>, ClientError> {
        let mut request = DescribeLogDirsRequest {
            topics: Some(Vec::new()),
            ..DescribeLogDirsRequest::default()
        };
        request.unknown_tags.push(REPORT_TAG, &[]);
        self.call_node(Some(broker), "describeLogDirs", request, reported)
            .await
    }
}

fn reported(reply: &Reply) -> Result<Option<Vec<u8>>, ClientError> {
    let response = reply.decode(DescribeLogDirsResponse::decode)?;
    ClientError::check(response.error_code, None)?;
    let field = response.unknown_tags.iter().find(|it| it.0 == REPORT_TAG);
    Ok(field.map(|it| it.1.to_vec()))
}
