//! The threads of the replica fetchers. Each runs, waits for its disk, or is late, independently of the others.

use std::{collections::BTreeSet, mem, sync::Arc};

use ottla_interbroker::{LinkEvent, LinkId};
use ottla_node::{FetcherGroup, PeerClient as _};
use ottla_types::{Mono, Uuid};

use super::TestNode;

#[derive(Debug)]
pub(super) struct FetcherThread {
    group: FetcherGroup,
    /// The events that have arrived since its last turn.
    events: Vec<(LinkId, LinkEvent)>,
    /// The log directory for whose next sync it waits.
    waits_for: Option<Uuid>,
    late_until: Option<Mono>,
}

impl FetcherThread {
    pub(super) fn next_deadline(&self) -> Option<Mono> {
        let next = self.late_until.or_else(|| self.group.next_deadline());
        next.filter(|_| self.waits_for.is_none())
    }
}

impl TestNode {
    /// Runs the threads whose groups have news.
    pub(super) fn wake_fetchers(&mut self) {
        for id in self.node.take_due_fetchers() {
            self.turn_fetcher(id, None);
        }
    }

    /// Runs the threads whose deadlines are reached.
    pub(super) fn turn_due_fetchers(&mut self) {
        let all = self.fetchers.iter();
        let due = all.filter(|(_, it)| it.next_deadline().is_some_and(|at| at <= self.now.mono));
        for id in Vec::from_iter(due.map(|(id, _)| *id)) {
            self.turn_fetcher(id, None);
        }
    }

    /// Runs the threads that have waited for a sync in one of these log directories.
    pub(super) fn resume_fetchers(&mut self, synced: &BTreeSet<Uuid>) {
        let all = self.fetchers.iter_mut();
        let resumed =
            all.filter_map(|(id, it)| it.waits_for.take_if(|it| synced.contains(it)).map(|_| *id));
        for id in Vec::from_iter(resumed) {
            self.turn_fetcher(id, None);
        }
    }

    /// Keeps one thread from running until a time, as a busy machine would. `choice` selects it.
    pub(crate) fn delay_fetcher(&mut self, choice: usize, until: Mono) {
        let position = choice % self.fetchers.len().max(1);
        if let Some(thread) = self.fetchers.values_mut().nth(position) {
            thread.late_until.get_or_insert(until);
        }
    }

    pub(super) fn turn_fetcher(&mut self, id: usize, event: Option<(LinkId, LinkEvent)>) {
        let thread = self.fetchers.entry(id).or_insert_with(|| FetcherThread {
            group: FetcherGroup::new(&self.node.config(), id),
            events: Vec::new(),
            waits_for: None,
            late_until: None,
        });
        thread.events.extend(event);
        thread.late_until.take_if(|until| *until <= self.now.mono);
        if thread.waits_for.is_some() || thread.late_until.is_some() {
            return;
        }
        for (link, event) in mem::take(&mut thread.events) {
            thread.group.link_event(self.now, link, event);
        }
        let (mut out, before) = (Vec::new(), thread.group.partitions().len());
        self.link_orders
            .extend(thread.group.turn(&self.node, self.now, &mut out));
        thread.waits_for = self
            .disks
            .blocking_directory(&self.node, self.now.mono, &out);
        if thread.group.partitions().len() > before {
            self.check_single_owners();
        }
        self.order(out);
    }

    /// A turn is atomic here, but real threads could change the same log at once.
    fn check_single_owners(&self) {
        let mut seen = BTreeSet::new();
        for partition in self.fetchers.values().flat_map(|it| it.group.partitions()) {
            assert!(
                seen.insert(Arc::as_ptr(partition)),
                "two fetcher threads of node {} own {}",
                self.node.node_id(),
                partition.name()
            );
        }
    }
}
