//! The times of the newest heartbeats, checkpoints and offset syncs. MirrorMaker 2 writes these too.

use ottla_client::{Admin, Isolation, TopicPartition, admin::OffsetQuery};
use tokio::time::timeout;

use super::{MAX_FLOWS, PATIENCE, Peers, timed_out};
use crate::{error::Result, snapshot::Snapshot};

/// The traces of the flows between this cluster and another.
pub(crate) struct Traces {
    pub(crate) peer: String,
    /// The newest copied heartbeat, checkpoint and offset sync, if there is one.
    pub(crate) times: [Result<Option<i64>>; 3],
}

fn partitions(peer: &str) -> [TopicPartition; 3] {
    let names = [
        format!("{peer}.heartbeats"),
        format!("{peer}.checkpoints.internal"),
        format!("mm2-offset-syncs.{peer}.internal"),
    ];
    names.map(|name| TopicPartition::new(name, 0))
}

impl Traces {
    pub(crate) async fn find(admin: &Admin, snapshot: &Snapshot) -> Vec<Self> {
        let peers = Peers::of(snapshot.topics.keys().map(|it| &**it)).0;
        let peers = Vec::from_iter(peers.into_iter().take(MAX_FLOWS));
        let queries: Vec<_> = (peers.iter().flat_map(|it| partitions(it)))
            .filter(|it| snapshot.topics.contains_key(&it.topic))
            .map(|it| (it, OffsetQuery::MaxTimestamp))
            .collect();
        let found = timeout(
            PATIENCE,
            admin.partition_offsets(&queries, Isolation::ReadUncommitted),
        )
        .await;
        let time = |partition| {
            let found = found.as_ref().map_err(|_| timed_out())?;
            let listed = found.get(&partition).cloned().transpose()?;
            Ok(listed.flatten().and_then(|it| it.timestamp))
        };
        let traces = |peer: &str| Self {
            peer: peer.to_owned(),
            times: partitions(peer).map(time),
        };
        peers.into_iter().map(traces).collect()
    }
}
