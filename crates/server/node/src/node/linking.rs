//! The report on links between clusters, which the program that runs the node provides.

use std::{fmt, sync::Arc};

use ottla_types::{PartitionIndex, TopicId};

use super::Node;
use crate::{admission::Resource, partitions::Partition};

/// The source of the report.
pub trait MirrorReporter: fmt::Debug + Send + Sync {
    /// The report for a client, without the resources that it may not describe. The call must wait for neither a disk nor
    /// the network.
    fn report(&self, may_describe: &dyn Fn(Resource<'_>) -> bool) -> Vec<u8>;
}

impl Node {
    /// Sets the source of the report, which must not keep the node alive. Only the first call has an effect.
    pub fn set_mirror_reporter(&self, reporter: Arc<dyn MirrorReporter>) {
        self.mirror_reporter.get_or_init(|| reporter);
    }

    pub(crate) fn mirror_reporter(&self) -> Option<&dyn MirrorReporter> {
        self.mirror_reporter.get().map(|it| &**it)
    }

    /// The local replica of a partition.
    #[must_use]
    pub fn hosted_partition(
        &self,
        topic: TopicId,
        index: PartitionIndex,
    ) -> Option<Arc<Partition>> {
        self.partitions.hosted(topic, index.0)
    }
}
