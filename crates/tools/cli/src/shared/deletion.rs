//! The part that `delete-records` and `topics trim` share.

use ottla_client::{Admin, ClientError, ConfigResource, TopicPartition};
use ottla_types::{ErrorCode, repartition};

use crate::io::Sink;

/// Names the service that owns a topic whose records may not be deleted.
pub(crate) async fn explain_refusals<'a>(
    admin: &Admin,
    results: impl IntoIterator<Item = (&'a TopicPartition, &'a Result<i64, ClientError>)>,
    err: &Sink,
) {
    // The response has no field for the reason of a refusal.
    let refused = results.into_iter().filter(|it| {
        it.1.as_ref()
            .is_err_and(|error| error.code() == Some(ErrorCode::POLICY_VIOLATION))
    });
    let mut refused = Vec::from_iter(refused.map(|it| &*it.0.topic));
    refused.dedup();
    for topic in refused {
        match admin.protected_topic(topic).await {
            Ok(Some(row)) => err.line(row.refusal(topic, "its records cannot be deleted")),
            Ok(None) if is_repartitioning(admin, topic).await => err.line(format_args!(
                "The records of {topic} cannot be deleted while it is being repartitioned."
            )),
            Ok(None) => {}
            Err(error) => err.line(format_args!(
                "warning: The owner of {topic} is unknown: {error}"
            )),
        }
    }
}

/// Whether the topic is known to be in a repartition. The caller has read its settings just before, and reported a failure.
async fn is_repartitioning(admin: &Admin, topic: &str) -> bool {
    let topic = [ConfigResource::topic(topic)];
    let described = admin
        .describe_config_keys(&topic, &[repartition::STATE])
        .await;
    let mut entries = described.iter().flatten().flatten();
    entries.any(|it| it.value.as_ref().is_some_and(|it| !it.is_empty()))
}
