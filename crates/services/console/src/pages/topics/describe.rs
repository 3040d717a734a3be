//! The requests that the tabs of a topic share.

use std::{collections::BTreeMap, sync::Arc};

use ottla_client::{
    Admin, ClientError, ErrorCode, Isolation, PartitionMetadata, TopicPartition, TopicResult, Uuid,
    admin::OffsetQuery,
};

use crate::{
    error::{Error, Result},
    ui::{Frame, Section, TopicHeader, TopicTab},
    visit::Visit,
};

/// The longest name of a topic.
const MAX_NAME_BYTES: usize = 249;

/// A topic that exists and that the visitor may describe.
pub(super) struct Described {
    pub(super) name: Arc<str>,
    pub(super) id: Uuid,
    pub(super) is_internal: bool,
    /// The partitions, in order.
    pub(super) partitions: Vec<PartitionMetadata>,
}

impl Described {
    pub(super) async fn load(admin: &Admin, name: &str) -> Result<Self> {
        let missing = || Error::not_found(format!("There is no topic {name}."));
        if name.len() > MAX_NAME_BYTES {
            return Err(missing());
        }
        let mut metadata = admin.describe_partitions(&[name.into()]).await?;
        let (name, mut topic) = metadata.topics.remove_entry(name).ok_or_else(missing)?;
        match topic.error {
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION | ErrorCode::INVALID_TOPIC_EXCEPTION => {
                return Err(missing());
            }
            code => ClientError::check(code, None)?,
        }
        topic.partitions.sort_by_key(|it| it.index);
        Ok(Self {
            name,
            id: topic.id,
            is_internal: topic.is_internal,
            partitions: topic.partitions,
        })
    }

    pub(super) fn heading(&self, visit: &Visit, tab: TopicTab) -> (Frame, TopicHeader) {
        let frame = visit.frame(Section::Topics, &*self.name);
        let header = TopicHeader::new(&frame, &self.name, tab);
        (frame, header)
    }

    pub(super) fn partition(&self, index: i32) -> TopicPartition {
        TopicPartition::new(Arc::clone(&self.name), index)
    }

    /// The partitions that have a leader. Requests for the others would wait until their timeout.
    pub(super) fn led(&self) -> Vec<TopicPartition> {
        let led = self.partitions.iter().filter(|it| it.leader >= 0);
        led.map(|it| self.partition(it.index)).collect()
    }

    /// The first and the end offset of each partition.
    pub(super) async fn ranges(&self, admin: &Admin) -> BTreeMap<i32, Result<(i64, i64)>> {
        let look_up = async |query| {
            let queries: Vec<_> = self.led().into_iter().map(|it| (it, query)).collect();
            admin
                .partition_offsets(&queries, Isolation::ReadUncommitted)
                .await
        };
        let (starts, ends) =
            tokio::join!(look_up(OffsetQuery::Earliest), look_up(OffsetQuery::Latest));
        let range = |index| {
            let [start, end] = [&starts, &ends].map(|offsets| {
                let offset = offsets
                    .get(&self.partition(index))
                    .cloned()
                    .transpose()?
                    .flatten();
                offset.ok_or(ClientError::api(ErrorCode::LEADER_NOT_AVAILABLE))
            });
            Ok((start?.offset, end?.offset))
        };
        self.partitions
            .iter()
            .map(|it| (it.index, range(it.index)))
            .collect()
    }
}

/// The first error of a request about topics.
pub(super) fn all_succeeded(results: Vec<TopicResult>) -> Result<()> {
    Ok(results.into_iter().try_for_each(|it| it.result)?)
}
