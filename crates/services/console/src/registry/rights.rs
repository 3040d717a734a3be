//! The rights of a person with a login on the subjects of an external registry.
//!
//! Such a registry knows only the console's credentials, so the console applies the rule of the built-in one: a subject has
//! the ACLs of the topic with its name, without `-key` or `-value`.

use std::collections::BTreeSet;

use ottla_client::{
    Admin, ClientError, ErrorCode,
    protocol::messages::{
        MetadataRequest, MetadataResponse, metadata_request::MetadataRequestTopic,
    },
};
use ottla_operations::schemas::topic_of;
use tokio::time::Instant;

use crate::error::{Error, Result};

const TOPICS_PER_REQUEST: usize = 1000;

/// A use of a subject.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Right {
    /// Seeing its name and its version numbers.
    Describe,
    /// Seeing its schemas.
    Read,
    /// Registering a version.
    Write,
    /// Deleting it.
    Delete,
}

impl Right {
    /// The bits of `authorized_operations` of which one is enough, and their names.
    const fn operations(self) -> (i32, &'static str) {
        match self {
            Self::Describe => (1 << 8, "Describe"),
            Self::Read => (1 << 3 | 1 << 4, "Read or Write"),
            Self::Write => (1 << 4, "Write"),
            Self::Delete => (1 << 6, "Delete"),
        }
    }
}

/// The connections whose ACLs apply. `None` without a login, and for a registry that checks rights itself.
pub(crate) struct Rights(pub(super) Option<Admin>);

impl Rights {
    pub(crate) const fn are_checked(&self) -> bool {
        self.0.is_some()
    }

    pub(crate) async fn check(&self, right: Right, subject: &str) -> Result<()> {
        let allowed = self.filter(right, vec![subject], |it| it).await?;
        allowed.first().map(drop).ok_or_else(|| {
            let (operations, topic) = (right.operations().1, topic_of(subject));
            Error::forbidden(format!("This needs {operations} on the topic {topic}."))
        })
    }

    /// The `items` on whose subjects the visitor has `right`.
    pub(crate) async fn filter<T>(
        &self,
        right: Right,
        mut items: Vec<T>,
        subject: fn(&T) -> &str,
    ) -> Result<Vec<T>> {
        let Some(admin) = &self.0 else {
            return Ok(items);
        };
        let topics = BTreeSet::from_iter(items.iter().map(|it| topic_of(subject(it)).to_owned()));
        let allowed = topics_with(admin, right, topics).await?;
        items.retain(|it| allowed.contains(topic_of(subject(it))));
        Ok(items)
    }
}

/// The `topics` on which `admin` has `right`. They need not exist.
pub(crate) async fn topics_with(
    admin: &Admin,
    right: Right,
    topics: BTreeSet<String>,
) -> Result<BTreeSet<String>> {
    let mut allowed = BTreeSet::new();
    for topics in Vec::from_iter(topics).chunks(TOPICS_PER_REQUEST) {
        allowed.extend(allowed_topics(admin, right, topics).await?);
    }
    Ok(allowed)
}

async fn allowed_topics(
    admin: &Admin,
    right: Right,
    topics: &[String],
) -> Result<Vec<String>, ClientError> {
    let deadline = Instant::now() + admin.cluster().config().api_timeout;
    let connection = admin.cluster().any(deadline, "metadata").await?;
    let topics = topics.iter().map(|name| MetadataRequestTopic {
        name: Some(name.as_str().into()),
        ..MetadataRequestTopic::default()
    });
    let request = MetadataRequest {
        topics: Some(topics.collect()),
        allow_auto_topic_creation: false,
        include_topic_authorized_operations: true,
        ..MetadataRequest::default()
    };
    let reply = connection.call(&request).await?;
    let topics = reply.decode(MetadataResponse::decode)?.topics.into_iter();
    let allowed = topics.filter(|it| {
        it.error_code != ErrorCode::TOPIC_AUTHORIZATION_FAILED
            && it.topic_authorized_operations & right.operations().0 != 0
    });
    Ok(Vec::from_iter(
        allowed.filter_map(|it| Some(it.name?.into_owned())),
    ))
}
