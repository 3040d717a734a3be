//! A broker's report on its links to other clusters, and the topics that links have closed.

use std::{collections::BTreeSet, sync::Arc};

use ottla_protocol::messages::{DescribeLogDirsRequest, DescribeLogDirsResponse};
use ottla_types::{
    ErrorCode,
    cluster_mirror::{MirrorState, REPORT_TAG, STATE},
    system_topics::FIRST_RESTORED_PRODUCER,
};

use crate::{Admin, ClientError, ConfigResource, Reply};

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

    /// `ottla.mirror.state` of each of `topics`, which a description of all settings leaves out. Needs DESCRIBE_CONFIGS.
    #[doc(hidden)]
    pub async fn mirror_states(&self, topics: &[&str]) -> Vec<Result<MirrorState, ClientError>> {
        let resources = Vec::from_iter(topics.iter().copied().map(ConfigResource::topic));
        let described = self.describe_config_keys(&resources, &[STATE]).await;
        let states = described.into_iter().map(|entries| {
            let entry = entries?.into_iter().find(|it| it.name == STATE);
            let value = entry.and_then(|it| it.value);
            Ok(value.map_or(MirrorState::Open, |it| MirrorState::named(&it)))
        });
        states.collect()
    }

    /// Removes the open transactions that a link has copied, since only their source can end them. `place` gives the topic and
    /// the producer id of one.
    pub(super) async fn retain_own_transactions<T>(
        &self,
        open: &mut Vec<T>,
        place: impl Fn(&T) -> (Arc<str>, i64),
    ) -> Result<(), ClientError> {
        let foreign = |it: &T| {
            let (topic, producer) = place(it);
            (producer >= FIRST_RESTORED_PRODUCER).then_some(topic)
        };
        let topics = BTreeSet::from_iter(open.iter().filter_map(foreign));
        let names = Vec::from_iter(topics.iter().map(|it| &**it));
        let mut copies = BTreeSet::new();
        for (name, state) in names.iter().zip(self.mirror_states(&names).await) {
            let state = state.map_err(|error| match error.code() {
                Some(code @ ErrorCode::TOPIC_AUTHORIZATION_FAILED) => {
                    let text = format!(
                        "The topic {name} has an open transaction of another cluster. It takes DescribeConfigs on the topic to tell \
                         whether a link will end it."
                    );
                    ClientError::api_with(code, Some(&text))
                }
                _ => error,
            })?;
            copies.extend(state.is_copy().then_some(*name));
        }
        open.retain(|it| foreign(it).is_none_or(|topic| !copies.contains(&*topic)));
        Ok(())
    }
}

fn reported(reply: &Reply) -> Result<Option<Vec<u8>>, ClientError> {
    let response = reply.decode(DescribeLogDirsResponse::decode)?;
    ClientError::check(response.error_code, None)?;
    let field = response.unknown_tags.iter().find(|it| it.0 == REPORT_TAG);
    Ok(field.map(|it| it.1.to_vec()))
}
