//! The subjects of an external registry that a person with a login may see and change.
//!
//! Such a registry knows only the console's credentials, so the console applies the person's ACLs.

use std::collections::BTreeMap;

use ottla_client::{
    Admin, ClientError,
    protocol::messages::{
        DescribeClusterRequest, DescribeClusterResponse, MetadataRequest, MetadataResponse,
    },
};
use tokio::time::Instant;

use crate::error::{Error, Result};

// The bits of `authorized_operations`.
const WRITE: i32 = 1 << 4;
const ALTER: i32 = 1 << 7;
const DESCRIBE: i32 = 1 << 8;

/// The operations that the visitor's ACLs allow.
#[derive(Debug)]
pub(crate) struct Rights {
    cluster: i32,
    /// The topics that the visitor may describe. It is empty if the rights on the cluster allow everything.
    topics: BTreeMap<String, i32>,
}

impl Rights {
    /// For a console without a login, and for a registry that checks the visitor's rights itself.
    pub(super) const fn unrestricted() -> Self {
        Self {
            cluster: ALTER | DESCRIBE,
            topics: BTreeMap::new(),
        }
    }

    pub(super) async fn of(admin: &Admin) -> Result<Self, ClientError> {
        let cluster = admin.cluster();
        let deadline = Instant::now() + cluster.config().api_timeout;
        let connection = cluster.any(deadline.into(), "describeCluster").await?;
        let request = DescribeClusterRequest {
            include_cluster_authorized_operations: true,
            ..DescribeClusterRequest::default()
        };
        let reply = connection.call(&request).await?;
        let response = reply.decode(DescribeClusterResponse::decode)?;
        ClientError::check(response.error_code, response.error_message.as_deref())?;
        let mut rights = Self {
            cluster: response.cluster_authorized_operations,
            topics: BTreeMap::new(),
        };
        if rights.cluster & (ALTER | DESCRIBE) == ALTER | DESCRIBE {
            return Ok(rights);
        }
        let request = MetadataRequest {
            topics: None,
            allow_auto_topic_creation: false,
            include_topic_authorized_operations: true,
            ..MetadataRequest::default()
        };
        let reply = connection.call(&request).await?;
        for topic in &reply.decode(MetadataResponse::decode)?.topics {
            let name = topic.name.as_deref().unwrap_or_default();
            (rights.topics).insert(name.to_owned(), topic.topic_authorized_operations);
        }
        Ok(rights)
    }

    pub(crate) const fn may_see_all(&self) -> bool {
        self.cluster & DESCRIBE != 0
    }

    pub(crate) fn may_see(&self, subject: &str) -> bool {
        self.allows(subject, DESCRIBE, DESCRIBE)
    }

    pub(crate) fn check_see(&self, subject: &str) -> Result<()> {
        self.may_see(subject).then_some(()).ok_or_else(|| {
            Error::forbidden(format!(
                "The subject {subject} needs Describe on its topic or on the cluster."
            ))
        })
    }

    pub(crate) fn check_register(&self, subject: &str) -> Result<()> {
        let is_allowed = self.allows(subject, ALTER, WRITE);
        is_allowed.then_some(()).ok_or_else(|| {
            Error::forbidden(format!(
                "Registering under {subject} needs Write on its topic, or Alter on the cluster."
            ))
        })
    }

    fn allows(&self, subject: &str, on_cluster: i32, on_topic: i32) -> bool {
        let topic = (subject.strip_suffix("-key")).or_else(|| subject.strip_suffix("-value"));
        let operations = topic.and_then(|topic| self.topics.get(topic));
        self.cluster & on_cluster != 0 || operations.is_some_and(|it| it & on_topic != 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_subject_follows_its_topic_or_the_cluster() {
        let mut rights = Rights {
            // Brokers send this number if they do not reveal the operations.
            cluster: i32::MIN,
            topics: [("a".into(), DESCRIBE), ("b".into(), DESCRIBE | WRITE)].into(),
        };
        let subjects = ["a-key", "b-value", "b-secret-value", "b", ":.x:b-value"];
        let seen = subjects.map(|it| rights.may_see(it));
        assert_eq!(seen, [true, true, false, false, false]);
        let written = subjects.map(|it| rights.check_register(it).is_ok());
        assert_eq!(written, [false, true, false, false, false]);
        rights.cluster = DESCRIBE;
        assert!(rights.may_see("b") && rights.check_register("b").is_err());
    }
}
