//! Which group of replica fetchers owns each followed partition, and which groups have news.
//!
//! One thread drives each [`FetcherGroup`](crate::FetcherGroup), so groups append in parallel.
//!
//! R1  a partition is given only to a group of its own log directory, so a group waits for only one disk
//! R2  a partition has at most one owner, and only that group passes it on. A group that is still processing a response of
//!     the former leader could otherwise truncate records that the next group has reported as replicated
//! R3  the lock of the routes is never held during I/O

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_metadata::state::ConfigKind;
use ottla_types::{BrokerId, Saturate, TopicId, Uuid};
use parking_lot::Mutex;
use tracing::warn;

use super::{Component, Output, Partition};
use crate::context::{NodeContext, stored_config};

const FETCHERS: &str = "num.replica.fetchers";
/// If `num.replica.fetchers` is not set, the fetchers of all leaders together have a thread for so many processors.
const PROCESSORS_PER_FETCHER: usize = 4;

/// One fetch session with a leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Route {
    pub(crate) leader: BrokerId,
    /// The position of the log directory in `log.dirs`.
    directory: usize,
    /// The number of the session among those with this leader and log directory.
    number: usize,
}

/// The changes that a group of fetchers must process in its next turn.
#[derive(Debug, Default)]
pub(crate) struct FetcherNews {
    /// Partitions that are new to the group, or whose leader, role or log directory may have changed.
    pub(crate) partitions: Vec<Arc<Partition>>,
    /// The group's log directory, if repairs or questions to other replicas may be due.
    pub(crate) repairs: Option<Uuid>,
}

#[derive(Debug)]
pub(crate) struct FetcherRoutes {
    /// Whether the node's file sets `num.replica.fetchers`.
    is_count_static: bool,
    /// The name of this broker's dynamic configuration.
    own_config: String,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    processors: usize,
    /// Above this number of groups, leaders share them.
    max_groups: usize,
    /// The most groups for which the process has descriptors, and the last setting that was logged for exceeding it.
    affordable_groups: Option<usize>,
    warned_of: usize,
    /// The id of each group, by log directory, session number and slot of leaders.
    groups: BTreeMap<(usize, usize, usize), usize>,
    /// The news of each group, by its id.
    news: Vec<FetcherNews>,
    due: BTreeSet<usize>,
    /// The order in which the leaders were first seen.
    ranks: BTreeMap<BrokerId, usize>,
    /// The group and the route of each partition, by [`address`].
    owners: BTreeMap<usize, (usize, Route)>,
    /// The number of partitions on each route: those of each topic, and with `None` those of all topics.
    counts: BTreeMap<(Route, Option<TopicId>), usize>,
}

/// Identifies a replica. Unlike its id, this tells it from an earlier replica that a blocked group still holds.
fn address(partition: &Partition) -> usize {
    std::ptr::from_ref(partition).addr()
}

impl FetcherRoutes {
    pub(super) fn new(context: &NodeContext) -> Self {
        Self {
            is_count_static: context
                .static_config()
                .static_settings()
                .contains_key(FETCHERS),
            own_config: context.node_id().to_string(),
            state: Mutex::default(),
        }
    }
}

impl State {
    fn group(&mut self, key: (usize, usize, usize)) -> usize {
        *self.groups.entry(key).or_insert_with(|| {
            self.news.push(FetcherNews::default());
            self.news.len() - 1
        })
    }

    fn wake(&mut self, group: usize, out: &mut Vec<Output>) -> &mut FetcherNews {
        self.due.insert(group);
        // Also if the group was due: the thread that has the earlier output may be waiting for a disk.
        if !matches!(out.last(), Some(Output::Fetch)) {
            out.push(Output::Fetch);
        }
        &mut self.news[group]
    }

    fn owner(&self, partition: &Partition) -> Option<usize> {
        self.owners
            .get(&address(partition))
            .map(|(group, _)| *group)
    }

    fn release(&mut self, partition: &Partition) -> Option<Route> {
        let (_, route) = self.owners.remove(&address(partition))?;
        for key in [(route, Some(partition.topic_id())), (route, None)] {
            if let Some(count @ 2..) = self.counts.remove(&key) {
                self.counts.insert(key, count - 1);
            }
        }
        Some(route)
    }
}

impl Component<'_, FetcherRoutes> {
    /// Implements [`Node::size_fetchers`](crate::Node::size_fetchers).
    pub(crate) fn size_fetchers(&self, processors: usize, max_groups: usize) {
        let mut state = self.own.state.lock();
        (state.processors, state.max_groups) = (processors, max_groups);
    }

    /// Implements [`Node::limit_fetchers`](crate::Node::limit_fetchers).
    pub(crate) fn limit_fetchers(&self, groups: usize) {
        self.own.state.lock().affordable_groups = Some(groups);
    }

    /// `num.replica.fetchers`, if the operator has set it.
    pub(crate) fn configured_fetchers(&self) -> Option<usize> {
        let routes = &self.own;
        let count = self.hosted.context.config().replication.fetchers;
        let sets = |name: &str| {
            stored_config(&self.hosted.context.image(), ConfigKind::BROKER, name)
                .contains_key(FETCHERS)
        };
        (count > 1 || routes.is_count_static || sets("") || sets(&routes.own_config))
            .then(|| count.saturate())
    }

    /// The number of sessions for each leader and log directory. The directories divide `num.replica.fetchers` among them,
    /// since a leader has room for only so many sessions.
    fn sessions_per_directory(&self, state: &mut State) -> usize {
        let (configured, directories) = (
            self.configured_fetchers(),
            self.hosted.directories.all().len().max(1),
        );
        let per_leader = configured.unwrap_or_else(|| {
            let others = self
                .hosted
                .context
                .image()
                .cluster()
                .brokers()
                .skip(1)
                .count();
            state.processors / PROCESSORS_PER_FETCHER / others.max(1)
        });
        let affordable = state.affordable_groups.unwrap_or(usize::MAX) / directories;
        let sessions = per_leader.div_ceil(directories).min(affordable).max(1);
        let used = sessions * directories;
        if configured > Some(used)
            && std::mem::replace(&mut state.warned_of, per_leader) != per_leader
        {
            warn!(
                "{FETCHERS} is {per_leader}, but the limit of open files allows only {used}. Raise ulimit -n, and restart the node."
            );
        }
        sessions
    }

    fn position_of(&self, directory: Uuid) -> Option<usize> {
        self.hosted
            .directories
            .all()
            .iter()
            .position(|it| it.id() == directory)
    }

    /// Chooses the route and the group of a partition; `None` if this broker does not follow it.
    ///
    /// The route is the one with the fewest partitions of the topic. Apache Kafka uses the partition's index instead, which
    /// leaves sessions unused, since leaders and directories are assigned in turn too.
    fn route(&self, state: &mut State, partition: &Partition) -> Option<(usize, Route)> {
        let before = state.release(partition);
        let leader = BrokerId(partition.leader_and_epoch().0);
        let is_in_service = !partition.is_retired() && partition.log().fault().is_none();
        if !is_in_service || partition.is_led() || leader == BrokerId::NONE {
            return None;
        }
        let directory = self.position_of(partition.directory())?;
        let (sessions, topics) = (
            self.sessions_per_directory(state),
            [Some(partition.topic_id()), None],
        );
        let routes = (0..sessions).map(|number| Route {
            leader,
            directory,
            number,
        });
        let route = routes.min_by_key(|route| {
            let [of_topic, of_all] = topics.map(|topic| state.counts.get(&(*route, topic)));
            (of_topic, Some(*route) != before, of_all)
        })?;
        for topic in topics {
            *state.counts.entry((route, topic)).or_default() += 1;
        }
        let groups = state
            .max_groups
            .min(state.affordable_groups.unwrap_or(usize::MAX));
        let slots = (groups / sessions / self.hosted.directories.all().len()).max(1);
        let next_rank = state.ranks.len();
        let slot = *state.ranks.entry(leader).or_insert(next_rank) % slots;
        let group = state.group((directory, route.number, slot));
        state.owners.insert(address(partition), (group, route));
        Some((group, route))
    }

    /// Makes the fetchers check whether, and from where, a partition must be fetched.
    pub(super) fn note_followed(&self, partition: &Arc<Partition>, out: &mut Vec<Output>) {
        let mut state = self.own.state.lock();
        let owner = state.owner(partition);
        if let Some(group) = owner.or_else(|| Some(self.route(&mut state, partition)?.0)) {
            state
                .wake(group, out)
                .partitions
                .push(Arc::clone(partition));
        }
    }

    /// Routes a partition again after `group` has stopped fetching it (R2). Returns the route if the group keeps it.
    pub(crate) fn reroute(
        &self,
        group: usize,
        partition: &Arc<Partition>,
        out: &mut Vec<Output>,
    ) -> Option<Route> {
        let mut state = self.own.state.lock();
        // A partition can be in the news twice, and the first entry has passed it on.
        if state.owner(partition) != Some(group) {
            return None;
        }
        let (next, route) = self.route(&mut state, partition)?;
        if next != group {
            state.wake(next, out).partitions.push(Arc::clone(partition));
        }
        (next == group).then_some(route)
    }

    /// The route of a partition; `None` if no group owns it.
    pub(crate) fn route_of(&self, partition: &Partition) -> Option<Route> {
        let state = self.own.state.lock();
        state
            .owners
            .get(&address(partition))
            .map(|(_, route)| *route)
    }

    /// The number of a route among all those with its leader, for the metrics.
    pub(crate) fn fetcher_number(&self, route: Route) -> i32 {
        (route.number * self.hosted.directories.all().len() + route.directory).saturate()
    }

    /// Wakes the group that owns a partition.
    pub(super) fn wake_fetcher_of(&self, partition: &Partition, out: &mut Vec<Output>) {
        let mut state = self.own.state.lock();
        if let Some(group) = state.owner(partition) {
            state.wake(group, out);
        }
    }

    /// Wakes the group that runs the repairs of a log directory, and that can ask other replicas.
    pub(super) fn wake_repairs(&self, directory: Uuid, out: &mut Vec<Output>) {
        if let Some(position) = self.position_of(directory) {
            let mut state = self.own.state.lock();
            let group = state.group((position, 0, 0));
            state.wake(group, out).repairs = Some(directory);
        }
    }

    pub(crate) fn wake_all_fetchers(&self, out: &mut Vec<Output>) {
        let mut state = self.own.state.lock();
        for group in 0..state.news.len() {
            state.wake(group, out);
        }
    }

    /// Implements [`Node::take_due_fetchers`](crate::Node::take_due_fetchers).
    pub(crate) fn take_due_fetchers(&self) -> BTreeSet<usize> {
        std::mem::take(&mut self.own.state.lock().due)
    }

    pub(crate) fn take_fetcher_news(&self, group: usize) -> FetcherNews {
        let mut state = self.own.state.lock();
        state
            .news
            .get_mut(group)
            .map(std::mem::take)
            .unwrap_or_default()
    }

    /// Whether the last step of a move holds the log of a partition. It waits for the disk of another log directory (R1).
    pub(crate) fn is_held_by_move(&self, partition: &Partition) -> bool {
        partition.is_appending()
            && self
                .hosted
                .moves()
                .reported_destination(partition)
                .is_some()
    }
}
