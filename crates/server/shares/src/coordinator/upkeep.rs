//! How the log of a share coordinator stays short: snapshots of idle share partitions, and the deletion of
//! records that no load needs.

use ottla_types::{Mono, Now};

use super::{Change, Coordinator, Output};
use crate::request::SharePartitionKey;

/// A batch of changes is appended when it has this size, in bytes.
const BATCH_SIZE: usize = 64 << 10;

impl Coordinator {
    /// Starts the timers for both checks, unless they run.
    pub(super) fn start_checks(&mut self, now: Mono) {
        let idle_check = now + self.config.idle_snapshot_interval;
        self.idle_check.get_or_insert(idle_check);
        let prune_check = now + self.config.prune_interval;
        self.prune_check.get_or_insert(prune_check);
    }

    /// Appends changes that no request waits for.
    pub(super) fn append_unasked(&mut self, changes: Vec<(SharePartitionKey, Change)>) {
        let (mut batch, mut size) = (Vec::new(), 0);
        for (key, change) in changes {
            size += key.group.len() + change.size();
            batch.push((key, change));
            if size >= BATCH_SIZE {
                self.append(std::mem::take(&mut batch), Vec::new());
                size = 0;
            }
        }
        if !batch.is_empty() {
            self.append(batch, Vec::new());
        }
    }

    /// Takes snapshots of the share partitions that no request has changed for a long time, since
    /// their old snapshots keep the log from being deleted. While there are no writes, one snapshot
    /// each is enough.
    pub(super) fn snapshot_idle(&mut self, now: Now) {
        let was_active = std::mem::take(&mut self.is_active);
        let mut snapshots = Vec::new();
        let mut is_settled = true;
        for (key, entry) in &self.entries {
            let is_idle = entry.used + self.config.idle_snapshot_interval <= now.mono;
            let committed = entry.committed.as_ref().filter(|_| entry.pending == 0);
            let Some(state) = committed.filter(|_| is_idle) else {
                is_settled = false;
                continue;
            };
            if was_active || state.updates > 0 {
                let snapshot = state.clone().fresh_snapshot(now.wall);
                snapshots.push((key.clone(), Change::Snapshot(snapshot)));
            }
        }
        if !is_settled || !snapshots.is_empty() {
            self.start_checks(now.mono);
        }
        self.append_unasked(snapshots);
    }

    /// Requests the deletion of the records before the oldest snapshot that a load needs (C4).
    pub(super) fn prune(&mut self, now: Mono) {
        let live = self
            .entries
            .values()
            .filter(|entry| entry.committed.is_some());
        let needed = live
            .map(|entry| entry.snapshot_at.unwrap_or(self.pruned))
            .min();
        let before = needed.unwrap_or(self.log_end);
        if before > self.pruned {
            self.pruned = before;
            self.outputs.push_back(Output::DeleteRecords { before });
        }
        if self.idle_check.is_some() || !self.writes.is_empty() {
            self.start_checks(now);
        }
    }
}
