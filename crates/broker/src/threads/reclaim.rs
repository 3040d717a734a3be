//! The task that closes the files of logs when connections need their descriptors.

use std::{sync::Arc, time::Duration};

use tokio::runtime::Runtime;

use super::{dispatch::Dispatch, housekeeping::HousekeepingTask};
use crate::descriptors::Descriptors;

/// How often a waiting connection checks whether descriptors have become free.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

impl Descriptors {
    /// Admits the node's connections by this budget, and starts the task that closes files for them.
    pub(crate) fn share(self: Arc<Self>, dispatch: &Dispatch, runtime: &Runtime) {
        dispatch.connections.share_descriptors(self.clone());
        runtime.spawn(dispatch.failed.catch_task(self.reclaim(dispatch.clone())));
    }

    /// Closes files whenever connections lack descriptors (D2). A waiting connection claims again at each retry, which
    /// starts the next round.
    async fn reclaim(self: Arc<Self>, dispatch: Dispatch) {
        let files = self.fs.open_files();
        loop {
            self.shortage.notified().await;
            files.close_synced_excess();
            if files.count() > files.limit() {
                for (directory, threads) in dispatch.disks.all() {
                    let task = HousekeepingTask::CloseFiles(directory);
                    threads.housekeeper.submit_once(&dispatch, task);
                }
            }
            dispatch.connections.retry_waiting();
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }
}
