//! A simulated machine: a disk, and the process of one node.

use std::time::Duration;

use ottla_config::BrokerConfig;
use ottla_storage::fs::MemoryFileSystem;
use ottla_types::{Mono, Offset};

use super::{layout::place_of, log, mistakes::Mounts};
use crate::TestNode;

/// A machine with one node.
#[derive(Debug)]
pub(super) struct Machine {
    pub(super) config: BrokerConfig,
    pub(super) disk: MemoryFileSystem,
    /// The parts of `disk` that the process sees as its log directories; `None` if it sees all of it.
    pub(super) mounts: Option<Mounts>,
    pub(super) node: Option<TestNode>,
    /// Number of times that the node was started.
    pub(super) life: u64,
    /// Whether the node was told to shut down.
    pub(super) is_leaving: bool,
    /// Whether the node is not restarted when its process ends.
    pub(super) stays_down: bool,
    /// Whether a file is so damaged that the node may refuse to start.
    pub(super) may_refuse_start: bool,
    /// The error with which the process has ended after a rollback of the metadata.
    pub(super) refusal: Option<String>,
    /// Whether this process has completed its start.
    pub(super) has_started: bool,
    /// Until when the process is paused.
    pub(super) paused_until: Mono,
    /// Whether clients cannot reach the machine.
    pub(super) is_unplugged: bool,
    /// The time that a task of a log directory takes while the disk is healthy.
    pub(super) disk_latency: Duration,
    /// Whether the disk is full, or its next sync fails.
    pub(super) has_bad_disk: bool,
    /// Whether the disk is full and the process must survive that.
    pub(super) has_full_disk: bool,
    /// Whether the operator has replaced the disk.
    pub(super) has_replaced_disk: bool,
    /// How far the wall clock is ahead of the true time.
    pub(super) clock_ahead_ms: i64,
    /// Time of its next [`Event::Wake`](super::Event::Wake).
    pub(super) wakes_at: Option<Mono>,
    /// Start of an interval, and how often deadlines woke the node in it (V8).
    pub(super) wakes: (Mono, u32),
    /// Offset of the last metadata image that was checked.
    pub(super) checked: Offset,
}

impl Machine {
    pub(super) fn new(config: BrokerConfig) -> Self {
        Self {
            config,
            disk: MemoryFileSystem::new(),
            mounts: None,
            node: None,
            life: 0,
            is_leaving: false,
            stays_down: false,
            may_refuse_start: false,
            refusal: None,
            has_started: false,
            paused_until: Mono(0),
            is_unplugged: false,
            disk_latency: Duration::ZERO,
            has_bad_disk: false,
            has_full_disk: false,
            has_replaced_disk: false,
            clock_ahead_ms: 0,
            wakes_at: None,
            wakes: (Mono(0), 0),
            checked: Offset::NONE,
        }
    }

    pub(super) const fn is_controller(&self) -> bool {
        self.config.identity.roles.controller
    }

    pub(super) const fn is_broker(&self) -> bool {
        self.config.identity.roles.broker
    }

    /// Whether the node has completed its start, and is not shutting down.
    pub(super) fn is_running(&self) -> bool {
        let node = self.node.as_ref();
        node.is_some_and(|node| node.quorum().is_running()) && !self.is_leaving
    }

    /// Whether neither a pause nor a hanging disk keeps the node from beginning its shutdown.
    pub(super) fn can_stop(&self, now: Mono) -> bool {
        self.paused_until <= now && self.node.as_ref().is_none_or(|it| !it.has_hanging_disk())
    }

    pub(super) const fn disk_may_fail(&self) -> bool {
        self.has_bad_disk || self.has_full_disk
    }

    /// Takes all free space of the disk away, or gives it back.
    pub(super) fn set_disk_full(&mut self, is_full: bool) {
        self.has_full_disk = is_full;
        self.disk
            .limit_space(is_full.then(|| self.disk.space_used()));
    }

    /// Whether clients get responses from the node now.
    pub(super) fn answers(&self, now: Mono) -> bool {
        self.serves(now) && !self.is_unplugged
    }

    /// Whether the node can serve clients now.
    fn serves(&self, now: Mono) -> bool {
        let has_started = self
            .node
            .as_ref()
            .is_some_and(|it| it.quorum().is_running());
        self.is_broker() && has_started && self.paused_until <= now
    }

    /// The node, if it can serve clients now.
    pub(super) fn serving(&mut self, now: Mono) -> Option<&mut TestNode> {
        let serves = self.serves(now);
        let node = self.node.as_mut().filter(|_| serves)?;
        log::enter(now, place_of(self.config.identity.node_id.0));
        node.stall(now.since(node.now().mono));
        Some(node)
    }
}
