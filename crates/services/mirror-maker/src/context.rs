//! The values that all tasks of a flow share.

use std::{collections::BTreeSet, sync::Arc};

use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::{config::Flow, retry::Retry, status::FlowStatus, stop::Stop};

/// The settings, status and stop request of a flow. Cheap to clone.
///
/// After the stop request, a task finishes the transaction in progress, leaves its group and returns. It is dropped if
/// that takes longer than the caller of [`Mirror::stop`](crate::Mirror::stop) allows.
#[derive(Clone, Debug)]
pub(crate) struct Context {
    pub(crate) flow: Arc<Flow>,
    /// The enabled flows of the file, including those that other processes run.
    pub(crate) enabled_flows: Arc<[Flow]>,
    pub(crate) status: Arc<FlowStatus>,
    pub(crate) stop: Stop,
    /// Asks discovery to look up the remote topics, because a slot has found one with another id.
    pub(crate) new_remote_id: Arc<Notify>,
    /// The source topics with a stored position in an earlier topic of their name, as of the last survey. Their offset syncs
    /// describe that topic too.
    pub(crate) replaced_sources: Arc<Mutex<BTreeSet<Arc<str>>>>,
}

impl Context {
    /// See [`Retry::new`].
    pub(crate) fn retry(&self, activity: impl Into<String>) -> Retry {
        Retry::new(&self.status, activity)
    }

    /// Whether the lag of the flow includes the source topic `topic`. It leaves out heartbeats, which never stop.
    ///
    /// An application's topic can have a name like `devices.heartbeats`, so the prefixes must be aliases in the file.
    pub(crate) fn counts_as_lag(&self, topic: &str) -> bool {
        let policy = &self.flow.policy;
        let is_known = |alias: &str| {
            let mut flows = self.enabled_flows.iter();
            flows.any(|it| it.source() == alias || it.target() == alias)
        };
        !policy.is_heartbeats(topic) || !policy.lineage(topic).all(|(alias, _)| is_known(alias))
    }
}
