//! [`RemoteLogManager`]: the background work of tiered storage.
//!
//! | file | subject |
//! |---|---|
//! | `reader.rs`, `writer.rs` | the topic `__remote_log_metadata` |
//! | `replica.rs`, `upload.rs`, `retention.rs`, `lag.rs` | the steps of each tiered replica |
//! | `deletions.rs`, `janitor.rs` | the removal of objects |
//! | `bucket_id.rs` | the setting by which brokers recognize the cluster's bucket |
//! | `last_change.rs` | the bucket's evidence against older metadata |
//! | `tasks.rs` | the disk work, which the threads of the log directories do |
//!
//! Each step looks at the catalogue and the log, and does what is missing. So a lost record, a failed call or a new
//! leader needs no special path.
//!
//! U1  a local segment is deleted only if finished remote segments cover it in the replica's own history, and this
//!     broker has found them in its store, and its records do not contradict them
//! U2  a leader uploads, expires and raises the log start only after it has read the catalogue to its end as the leader
//! U3  a finished segment is deleted only if it ends before the log start of all live replicas, or if the controller's
//!     current metadata shows that its topic is deleted for good or no longer tiered. A deletion waits if a
//!     broker, the bucket or the catalogue shows that the metadata may come from an older copy
//! U4  an unfinished upload of another process is deleted only if it is an hour old and finished segments cover its
//!     offsets, since it may finish at any time

mod bucket_id;
mod deletions;
mod janitor;
mod lag;
mod last_change;
mod reader;
mod replica;
mod retention;
mod tasks;
mod upload;
mod writer;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use ottla_config::{BrokerConfig, TieringConfig};
use ottla_interbroker::{Address, LinkEvent, LinkId, LinkOrder, Links, OutgoingRequest};
use ottla_metadata::Image;
use ottla_tiering::{METADATA_TOPIC, StoreReply, StoreRequest};
use ottla_types::{BrokerId, Mono, Now, PartitionIndex, Saturate, Uuid};

use self::{
    deletions::Deletions,
    janitor::Janitor,
    last_change::LastChange,
    reader::{CatalogueReader, ReaderRequest},
    replica::Replica,
    upload::UploadSlots,
    writer::{CatalogueWriter, Written},
};
use crate::{
    context::has_metadata,
    node::Node,
    partitions::Output,
    remote::{Event, PartitionId, SharedCatalogue},
};

/// First connection id. The messenger's own connections have lower ones.
const FIRST_LINK: u64 = 2 * super::messenger::FIRST_LINK;
/// The pause before a step that waits for something without an event, such as a follower's log start.
const POLL: Duration = Duration::from_secs(1);

/// The use of a connection. A fetch waits for records, and must not delay other requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Purpose {
    Fetch,
    Produce,
    Query,
    Setting,
}

/// The content of an unanswered request.
#[derive(Debug)]
enum Sent {
    Reader(ReaderRequest),
    Records(BrokerId, Written),
    DescribeQuorum,
    BucketId(String),
}

/// The part that waits for the reply to a store call.
#[derive(Clone, Copy, Debug)]
enum Caller {
    Upload(PartitionId),
    Check(PartitionId, Uuid),
    Deletion(Uuid),
    LastChange,
}

/// The connections to brokers, and the unanswered calls to the store.
#[derive(Debug)]
struct Outbox {
    links: Links<Purpose, Sent>,
    /// The address of the leader of each metadata partition at the last review.
    leaders: BTreeMap<PartitionIndex, Address>,
    /// Time limit of a response (`request.timeout.ms`).
    limit: Duration,
    /// Whether a request was sent since the responses were last processed.
    has_sent: bool,
    callers: BTreeMap<u64, Caller>,
    /// The number of unanswered checks.
    checks: usize,
}

/// The inputs and outputs of one turn.
struct Turn<'a> {
    node: &'a Node,
    now: Now,
    image: &'a Image,
    config: &'a TieringConfig,
    outbox: &'a mut Outbox,
    out: &'a mut Vec<Output>,
}

impl Turn<'_> {
    fn send(&mut self, to: (Purpose, BrokerId), request: OutgoingRequest, sent: Sent) {
        self.outbox.has_sent = true;
        let Outbox { links, limit, .. } = &mut *self.outbox;
        match self.node.context().address_of(to.1) {
            Some(address) => links.send(self.now.mono, (to.0, &address), request, sent, *limit),
            None => links.fail(sent),
        }
    }

    fn call(&mut self, caller: Caller, request: StoreRequest) {
        let id = self.node.remote().submit(self.now.mono, request);
        self.outbox.callers.insert(id, caller);
    }

    /// Whether the settings of the image may delete remote segments.
    fn may_delete(&self) -> bool {
        self.node.directories().may_delete_remote(self.image)
    }

    /// The leader of a partition of the metadata topic.
    fn leader_of(&self, place: PartitionIndex) -> Option<BrokerId> {
        let topic = self.image.topics().by_name(METADATA_TOPIC)?;
        topic.partition(place)?.leader
    }

    /// Fails the requests to brokers that have lost a metadata partition. Those to a silent broker would otherwise hold
    /// up uploads until their time limit, long after another broker has taken over.
    fn leave_former_leaders(&mut self) {
        let topic = self.image.topics().by_name(METADATA_TOPIC);
        let places = topic.into_iter().flat_map(|it| it.partitions.indexes());
        let address_at = |place| self.node.context().address_of(self.leader_of(place)?);
        let leaders = places
            .filter_map(|it| Some((it, address_at(it)?)))
            .collect();
        for (place, former) in std::mem::replace(&mut self.outbox.leaders, leaders) {
            if self.outbox.leaders.get(&place) != Some(&former) {
                for purpose in [Purpose::Fetch, Purpose::Produce, Purpose::Query] {
                    self.outbox.links.close(purpose, &former);
                }
            }
        }
    }

    /// The time between two passes over a replica. A limit of the upload delay shortens it.
    fn interval(&self) -> Duration {
        let interval = self.config.task_interval;
        let delay = self.config.max_upload_delay;
        let interval = delay.map_or(interval, |delay| interval.min(delay / 4));
        interval.max(Duration::from_millis(10))
    }

    /// The time of the next attempt after `failures` consecutive failures.
    fn retry_at(&self, failures: u32) -> Mono {
        let factor = 1 << failures.saturating_sub(1).min(20);
        let pause = self.config.retry_backoff.saturating_mul(factor);
        let pause = pause.min(self.config.retry_backoff_max);
        let random = f64::from(self.node.random_positive()) / f64::from(i32::MAX);
        let jitter = self.config.retry_jitter * (2.0 * random - 1.0);
        self.now.mono + pause.mul_f64(1.0 + jitter)
    }
}

/// The parts that the steps of all replicas use.
#[derive(Debug)]
struct Services {
    reader: CatalogueReader,
    writer: CatalogueWriter,
    deletions: Deletions,
    slots: UploadSlots,
    last_change: LastChange,
    /// Replicas that wait for their turn to check a segment.
    awaiting_check: BTreeSet<PartitionId>,
}

/// The tiered replicas, and the times of their next steps.
#[derive(Debug, Default)]
struct Replicas {
    all: BTreeMap<PartitionId, Replica>,
    schedule: BTreeSet<(Mono, PartitionId)>,
}

impl Replicas {
    /// Moves the next step of a replica forward to `at`.
    fn wake_at(&mut self, id: PartitionId, at: Mono) {
        if let Some(replica) = self.all.get_mut(&id)
            && replica.due.is_none_or(|due| at < due)
        {
            if let Some(due) = replica.due.replace(at) {
                self.schedule.remove(&(due, id));
            }
            self.schedule.insert((at, id));
        }
    }

    /// Passes an event to a replica, whose next step is due at once.
    fn tell(&mut self, id: PartitionId, event: impl FnOnce(&mut Replica)) {
        if let Some(replica) = self.all.get_mut(&id) {
            event(replica);
        }
        self.wake_at(id, Mono(0));
    }

    fn take_due(&mut self, now: Mono) -> Option<(PartitionId, &mut Replica)> {
        let (_, id) = self
            .schedule
            .first()
            .filter(|(at, _)| *at <= now)
            .copied()?;
        self.schedule.pop_first();
        let replica = self.all.get_mut(&id)?;
        replica.due = None;
        Some((id, replica))
    }
}

#[derive(Debug)]
pub(super) struct RemoteLogManager {
    outbox: Outbox,
    services: Services,
    replicas: Replicas,
    janitor: Janitor,
    /// The time of the next review of the hosted partitions; `None` before the first one.
    next_review: Option<Mono>,
    turned_at: Mono,
}

impl RemoteLogManager {
    pub(super) fn new(config: &BrokerConfig) -> Self {
        let client_id = format!("broker-{}-remote-log-manager", config.identity.node_id);
        Self {
            outbox: Outbox {
                links: Links::new(client_id, FIRST_LINK),
                leaders: BTreeMap::new(),
                limit: Duration::from_millis(config.network.request_timeout_ms.saturate()),
                has_sent: false,
                callers: BTreeMap::new(),
                checks: 0,
            },
            services: Services {
                reader: CatalogueReader::default(),
                writer: CatalogueWriter::default(),
                deletions: Deletions::default(),
                slots: UploadSlots::new(config.tiering()),
                last_change: LastChange::default(),
                awaiting_check: BTreeSet::new(),
            },
            replicas: Replicas::default(),
            janitor: Janitor::default(),
            next_review: None,
            turned_at: Mono(0),
        }
    }

    pub(super) const fn owns(link: LinkId) -> bool {
        link.0 >= FIRST_LINK
    }

    pub(super) fn link_event(&mut self, now: Now, link: LinkId, event: LinkEvent) {
        self.outbox.links.on_event(now.mono, link, event);
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        let (services, after) = (&self.services, self.turned_at);
        let deadlines = [
            self.next_review,
            self.replicas.schedule.first().map(|(at, _)| *at),
            self.outbox.links.next_deadline(),
            self.janitor.next_deadline(),
            services.reader.next_deadline(after),
            services.writer.next_deadline(after),
            services.deletions.next_deadline(),
            services.last_change.next_deadline(),
            services.slots.next_deadline(after),
        ];
        deadlines.into_iter().flatten().min()
    }

    /// Processes events and responses, and takes the steps that are due. Never blocks.
    pub(super) fn turn(&mut self, node: &Node, now: Now, out: &mut Vec<Output>) -> Vec<LinkOrder> {
        let (image, config) = (node.image(), node.config());
        // The first image starts the work with an event.
        if !node.context().serves_tiering() || !has_metadata(&image) {
            return Vec::new();
        }
        self.turned_at = now.mono;
        self.outbox.links.expire(now.mono);
        let mut turn = Turn {
            node,
            now,
            image: &image,
            config: config.tiering(),
            outbox: &mut self.outbox,
            out,
        };
        let (services, replicas) = (&mut self.services, &mut self.replicas);
        let mut must_review = self.next_review.is_none_or(|at| at <= now.mono);
        for event in node.remote().take_events() {
            must_review |= matches!(event, Event::MetadataChanged);
            on_event(&mut turn, services, replicas, &mut self.janitor, event);
        }
        if must_review {
            review(&mut turn, services, replicas, self.next_review.is_none());
            self.next_review = Some(now.mono + turn.interval().clamp(POLL, 5 * POLL));
            services.last_change.wake();
        }
        services.last_change.step(&mut turn);
        loop {
            while let Some((sent, result)) = turn.outbox.links.take_completed() {
                match sent {
                    Sent::Reader(request) => services.reader.on_answer(&turn, request, &result),
                    Sent::Records(leader, written) => {
                        services.writer.on_answer(&turn, leader, written, &result);
                    }
                    Sent::BucketId(id) => bucket_id::on_answer(&id, &result),
                    Sent::DescribeQuorum => self.janitor.on_answer(&turn, &result),
                }
            }
            for id in services.reader.take_changed() {
                services.deletions.wake();
                replicas.wake_at(id, Mono(0));
            }
            let catalogue = node.remote().catalogue().read();
            step_replicas(&mut turn, &catalogue, services, replicas);
            self.janitor
                .step(&mut turn, &catalogue, &mut services.deletions);
            services
                .deletions
                .step(&mut turn, &catalogue, &mut services.writer);
            drop(catalogue);
            services.reader.send_due(&mut turn);
            services.writer.send_due(&mut turn);
            // A request that fails at once is completed without an event.
            if !std::mem::take(&mut turn.outbox.has_sent) {
                return turn.outbox.links.take_orders();
            }
        }
    }
}

fn on_event(
    turn: &mut Turn<'_>,
    services: &mut Services,
    replicas: &mut Replicas,
    janitor: &mut Janitor,
    event: Event,
) {
    match event {
        Event::MetadataChanged => {}
        Event::TopicRemoved(id) => janitor.removed.extend([id]),
        Event::UploadWanted(id, end) => replicas.tell(id, |it| it.want_upload(end)),
        Event::BucketId(id) => bucket_id::record(turn, id),
        Event::Maintained(id, segments) => replicas.tell(id, |it| it.maintained(segments)),
        Event::Compared(id, segment, differs) => {
            replicas.tell(id, |it| it.checks.compared(turn, segment, differs))
        }
        Event::Sealed(id, sealed) => replicas.tell(id, |it| it.upload.sealed(turn, sealed)),
        Event::Replied(StoreReply { id, result, .. }) => match turn.outbox.callers.remove(&id) {
            Some(Caller::Upload(id)) => replicas.tell(id, |it| it.upload.copied(result)),
            Some(Caller::Check(id, segment)) => {
                turn.outbox.checks -= 1;
                replicas.tell(id, |it| it.checked(turn, segment, result.err()));
            }
            Some(Caller::Deletion(segment)) => {
                services.deletions.deleted(turn, segment, result.err());
            }
            Some(Caller::LastChange) => services.last_change.replied(turn, &result),
            None => {}
        },
    }
}

/// Adds the replicas that have become tiered, and wakes those whose role or settings have changed.
fn review(turn: &mut Turn<'_>, services: &mut Services, replicas: &mut Replicas, is_first: bool) {
    let hosted = turn.node.partitions().map();
    for partition in hosted.iter().filter(|it| it.log().tiering().is_tiered()) {
        let replica = replicas.all.entry(partition.id());
        let replica = replica.or_insert_with(|| Replica::new(turn.now.mono, partition, !is_first));
        replica.attach(turn.now.mono, partition);
    }
    let changed = replicas.all.iter().filter(|(_, it)| it.has_changed());
    for id in changed.map(|(id, _)| *id).collect::<Vec<_>>() {
        replicas.wake_at(id, Mono(0));
    }
    let has_backup = turn.config.is_backup_enabled && !turn.image.topics().is_empty();
    // The default replication factor depends on the brokers, so the topic is not created before it is needed.
    if (has_backup || !replicas.all.is_empty())
        && turn.image.topics().by_name(METADATA_TOPIC).is_none()
    {
        turn.node.auto_create_topic(METADATA_TOPIC, None, turn.out);
    }
    turn.leave_former_leaders();
    services.reader.follow_topic(turn);
    turn.node.remote().forget_unused(turn.now.mono, turn.image);
}

fn step_replicas(
    turn: &mut Turn<'_>,
    catalogue: &SharedCatalogue,
    services: &mut Services,
    replicas: &mut Replicas,
) {
    for id in services.reader.take_current(catalogue) {
        replicas.wake_at(id, Mono(0));
    }
    loop {
        while let Some((id, replica)) = replicas.take_due(turn.now.mono) {
            match replica.step(turn, catalogue, services) {
                Some(next) => {
                    replicas.wake_at(id, next.max(turn.now.mono + Duration::from_millis(1)))
                }
                None => {
                    replicas.all.remove(&id);
                    turn.node.remote().report(id, None);
                }
            }
        }
        let may_check = turn.outbox.checks < turn.config.max_follower_tasks;
        let next = services.slots.next_waiting(turn);
        match next.or_else(|| may_check.then(|| services.awaiting_check.pop_first())?) {
            Some(id) => replicas.wake_at(id, Mono(0)),
            None => return,
        }
    }
}
