//! The methods of [`Node`] for a program that drives each [`FetcherGroup`](crate::FetcherGroup) on its own thread.

use std::collections::BTreeSet;

use super::Node;

impl Node {
    /// Adapts the fetchers to the machine. Call it before the first image is published.
    ///
    /// `processors` determines the number of fetchers if `num.replica.fetchers` is not set. Each leader gets groups of its own
    /// while that takes at most `max_groups`. Without this call, all leaders share them.
    pub fn size_fetchers(&self, processors: usize, max_groups: usize) {
        self.partitions
            .fetcher_routes()
            .size_fetchers(processors, max_groups);
    }

    /// Sets the number of groups for which the process has file descriptors. It overrides `num.replica.fetchers`, with a warning.
    /// Each log directory still gets a group.
    pub fn limit_fetchers(&self, groups: usize) {
        self.partitions.fetcher_routes().limit_fetchers(groups);
    }

    /// Takes the ids of the groups that need a turn, after [`Output::Fetch`](crate::Output::Fetch). The caller creates a group
    /// when it first sees its id.
    #[must_use]
    pub fn take_due_fetchers(&self) -> BTreeSet<usize> {
        self.partitions.fetcher_routes().take_due_fetchers()
    }
}
