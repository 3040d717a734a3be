//! The consumer of an instance, and the position of its client.
//!
//! The consumer's own position is ahead of the client's: by the records in the feed, and by those of an unconfirmed response.
//!
//! I1  a commit without offsets never passes a record in the feed or in the unconfirmed response
//! I2  the consumer fetches only when the feed is empty, and only during a read

use std::{collections::BTreeMap, ops::Range, sync::Arc, time::Duration};

use ottla_client::{
    ClientError, Consumer, ConsumerEvent, ErrorCode, Isolation, OffsetAndMetadata, Subscription,
    TopicPartition,
};
use ottla_config::patterns::Patterns;
use ottla_http::receipt::Receipt;
use ottla_types::text::Quoted;
use tokio::time::{Instant, sleep};
use tracing::{debug, warn};

use super::{delivery::Unconfirmed, starts::Starts};
use crate::{
    backend::CALL_TIMEOUT,
    error::{Refusal, Result, code, refusal},
    limits::Limits,
    read::{Feed, Page, Renderer},
    topics::{BACKOFF, Counts},
};

/// The longest call to the consumer during which a read does not notice that its client has gone.
const STEP: Duration = Duration::from_millis(100);
/// The time for which a subscription waits for its partitions. It exceeds the default of `group.initial.rebalance.delay.ms`.
const JOIN_TIME: Duration = Duration::from_secs(5);
/// The time after a response for which a rebalance waits for the explicit commit. Otherwise the next owner would repeat its records.
const COMMIT_PATIENCE: Duration = Duration::from_secs(10);
const COMMIT_INTERVAL: Duration = Duration::from_secs(1);
/// The pause of the instance's task after an error, so that it does not flood the audit log.
const ERROR_PAUSE: Duration = Duration::from_secs(5);
/// The text that Python's clients know for this error.
const MIXED_SOURCES: &str = "IllegalStateError: You must choose only one way to configure your consumer: (1) subscribe to specific \
    topics by name, (2) subscribe to topics matching a regex pattern, (3) assign itself specific topic-partitions.";

pub(super) type Offsets = BTreeMap<TopicPartition, OffsetAndMetadata>;

/// `auto.commit.enable`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Commits {
    Automatic,
    Explicit,
}

/// The origin of an instance's partitions.
#[derive(Clone, Debug)]
pub(super) enum Source {
    Topics(Vec<Arc<str>>),
    Pattern(Patterns),
    /// The partitions, in order.
    Assigned(Vec<TopicPartition>),
}

/// The end of a read that has not filled its page.
pub(super) struct Wait<F> {
    pub(super) deadline: Instant,
    pub(super) min_bytes: usize,
    pub(super) is_abandoned: F,
}

pub(super) struct Reader {
    pub(super) consumer: Consumer,
    pub(super) renderer: Renderer,
    pub(super) isolation: Isolation,
    pub(super) source: Option<Source>,
    starts: Starts,
    commits: Commits,
    feed: Feed,
    unconfirmed: Option<Unconfirmed>,
    /// The offsets of the last automatic commit, and whether it has failed.
    auto_committed: (Offsets, bool),
    commit_due: Instant,
    /// The end of the pause after an error between requests.
    paused_until: Instant,
}

pub(super) fn mixed_sources() -> Refusal {
    Refusal::new(code::ILLEGAL_STATE, MIXED_SOURCES)
}

impl Reader {
    pub(super) fn new(
        consumer: Consumer,
        feed: Feed,
        renderer: Renderer,
        commits: Commits,
        isolation: Isolation,
    ) -> Self {
        Self {
            consumer,
            renderer,
            isolation,
            source: None,
            starts: Starts::default(),
            commits,
            feed,
            unconfirmed: None,
            auto_committed: Default::default(),
            commit_due: Instant::now(),
            paused_until: Instant::now(),
        }
    }

    /// Replaces the source, and waits a while for the partitions and their positions. After a refusal, the instance has no source.
    pub(super) async fn subscribe(&mut self, source: Source, counts: Option<Counts>) -> Result<()> {
        let is_assigned = |source: &Source| matches!(source, Source::Assigned(_));
        if self
            .source
            .as_ref()
            .is_some_and(|it| is_assigned(it) != is_assigned(&source))
        {
            return Err(mixed_sources());
        }
        self.starts.counts = counts;
        match source.clone() {
            Source::Topics(topics) => self.consumer.subscribe(Subscription::Topics(topics)),
            Source::Pattern(pattern) => {
                self.consumer
                    .subscribe(Subscription::Matching(Arc::new(move |it| {
                        pattern.matches(it)
                    })))
            }
            Source::Assigned(partitions) => {
                let removed = self
                    .consumer
                    .assignment()
                    .filter(|it| partitions.binary_search(it).is_err());
                self.give_up(&Vec::from_iter(removed.cloned())).await;
                self.consumer.assign(partitions);
            }
        }
        let has_partitions = is_assigned(&source) || self.consumer.assignment().next().is_some();
        self.source = Some(source);
        match self.join(has_partitions).await {
            // With `auto.offset.reset=none`, the client may still seek.
            Ok(()) | Err(ClientError::NoOffset(_)) => Ok(()),
            Err(error) => {
                self.unsubscribe().await;
                Err(error.into())
            }
        }
    }

    /// With the positions known, `auto.offset.reset=latest` skips no record that is produced after the subscription.
    async fn join(&mut self, mut has_partitions: bool) -> std::result::Result<(), ClientError> {
        let deadline = Instant::now() + JOIN_TIME;
        while Instant::now() < deadline {
            match self.follow_group(STEP).await? {
                Some(event) => has_partitions = matches!(event, ConsumerEvent::Assigned(_)),
                None if has_partitions
                    && self
                        .consumer
                        .assignment()
                        .all(|it| self.consumer.position(it).is_some()) =>
                {
                    break;
                }
                None => sleep(BACKOFF / 10).await,
            }
        }
        Ok(())
    }

    /// Gives up all partitions, and leaves the group.
    pub(super) async fn unsubscribe(&mut self) {
        if self.source.take().is_none() {
            return;
        }
        // A rebalance may have waited for the client's commit. The member that has joined must still begin at this one's starts.
        if self.awaits_commit()
            && let Err(error) = self.follow_group(STEP).await
        {
            debug!(
                "An instance of group {} has an error: {error}",
                self.group()
            );
        }
        self.give_up(&Vec::from_iter(self.consumer.assignment().cloned()))
            .await;
        self.consumer.assign([]);
        self.starts = Starts::default();
        if let Err(error) = self.consumer.poll_group(STEP).await {
            // The group removes the member when its session times out.
            debug!(
                "An instance of group {} cannot leave it: {error}",
                self.group()
            );
        }
    }

    /// Drops the records that were fetched ahead, if other readers need their memory (H4).
    pub(super) fn give_way(&mut self, limits: &Limits) {
        if !self.feed.is_memory_scarce(limits) {
            return;
        }
        for (partition, offset) in self.feed.first_offsets() {
            self.consumer
                .seek_in(partition, offset, self.starts.topic_id(partition));
        }
        self.feed.clear();
        self.consumer.discard_prefetched();
    }

    /// Whether a rebalance has to wait for the explicit commit of the last response.
    fn awaits_commit(&self) -> bool {
        self.commits == Commits::Explicit
            && (self.unconfirmed.as_ref())
                .is_some_and(|it| !it.offsets.is_empty() && it.created.elapsed() < COMMIT_PATIENCE)
    }

    /// Takes part in the group between requests, and commits if that is due.
    pub(super) async fn attend(&mut self) {
        if self.source.is_none() || self.awaits_commit() || Instant::now() < self.paused_until {
            return;
        }
        if Instant::now() >= self.commit_due {
            self.commit_automatically().await;
        }
        loop {
            match self.follow_group(BACKOFF).await {
                Ok(Some(_)) => {}
                Ok(None) => return,
                Err(error) => {
                    // The next read meets the error again, and returns it.
                    debug!(
                        "An instance of group {} has an error: {error}",
                        self.group()
                    );
                    self.paused_until = Instant::now() + ERROR_PAUSE;
                    return;
                }
            }
        }
    }

    async fn follow_group(
        &mut self,
        limit: Duration,
    ) -> std::result::Result<Option<ConsumerEvent>, ClientError> {
        let event = self.consumer.poll_group(limit).await?;
        if let Some(event) = &event {
            self.follow(event).await;
        }
        Ok(event)
    }

    async fn follow(&mut self, event: &ConsumerEvent) {
        if let Err(error) = self.keep_starts(event).await {
            warn!(
                "An instance of group {} cannot settle where its partitions start, so records may be repeated or skipped: {error}",
                self.group()
            );
        }
        match event {
            ConsumerEvent::Revoking(partitions) => self.give_up(partitions).await,
            ConsumerEvent::Lost(partitions) => self.forget(partitions),
            _ => {}
        }
    }

    async fn keep_starts(&mut self, event: &ConsumerEvent) -> std::result::Result<(), ClientError> {
        match event {
            ConsumerEvent::Assigned(added) => self.starts.begin(&mut self.consumer, added).await,
            ConsumerEvent::Revoking(revoked) if self.commits == Commits::Explicit => {
                let starts = self.starts.uncommitted(&self.consumer, revoked).await?;
                self.store(&starts).await
            }
            _ => Ok(()),
        }
    }

    /// Commits automatically for the last time before `partitions` go.
    async fn give_up(&mut self, partitions: &[TopicPartition]) {
        if partitions.is_empty() {
            return;
        }
        if self.commits == Commits::Automatic {
            self.confirm(Instant::now()).await;
            self.commit_automatically().await;
        }
        let positions = self.positions();
        self.forget(partitions);
        // The consumer keeps revoked partitions until its next call, and a commit may come first (I1).
        for partition in partitions {
            if let Some(position) = positions.get(partition) {
                self.consumer.seek(partition, position.offset);
            }
        }
    }

    fn forget(&mut self, partitions: &[TopicPartition]) {
        for partition in partitions {
            self.feed.forget(partition);
            self.auto_committed.0.remove(partition);
            if let Some(unconfirmed) = &mut self.unconfirmed {
                unconfirmed.offsets.remove(partition);
            }
        }
    }

    /// Decides about the last response before a read. Returns whether any of its records are read again.
    pub(super) async fn settle(&mut self) -> bool {
        let Some(unconfirmed) = &mut self.unconfirmed else {
            return false;
        };
        let is_repeated = match self.commits {
            Commits::Explicit => !unconfirmed.offsets.is_empty(),
            Commits::Automatic => unconfirmed.has_failed().await,
        };
        match is_repeated {
            true => self.take_back_response(),
            false => self.unconfirmed = None,
        }
        is_repeated
    }

    /// Counts the last response as received, unless it has failed, or is later than the request that `arrived` then.
    async fn confirm(&mut self, arrived: Instant) {
        if let Some(unconfirmed) = &mut self.unconfirmed
            && unconfirmed.created <= arrived
            && !unconfirmed.has_failed().await
        {
            self.unconfirmed = None;
        }
    }

    /// Counts the records of the last response before `offsets` as received. The client may have lost the others.
    fn confirm_up_to(&mut self, offsets: &Offsets) {
        if let Some(unconfirmed) = &mut self.unconfirmed {
            unconfirmed.offsets.retain(|partition, rest| {
                let named = offsets.get(partition);
                rest.start = named.map_or(rest.start, |it| it.offset.max(rest.start));
                !rest.is_empty()
            });
        }
    }

    /// Returns to the first records of the unconfirmed response.
    pub(super) fn take_back_response(&mut self) {
        if let Some(unconfirmed) = self.unconfirmed.take() {
            self.rewind(&unconfirmed.offsets);
        }
    }

    fn rewind(&mut self, offsets: &BTreeMap<TopicPartition, Range<i64>>) {
        for (partition, Range { start: offset, .. }) in offsets {
            self.feed.forget(partition);
            // A lower position is in a topic that was created again.
            if self
                .consumer
                .position(partition)
                .is_some_and(|it| it > *offset)
            {
                self.consumer.seek(partition, *offset);
            }
        }
    }

    /// Fills `page`. If it has records, the receipt belongs into the response.
    pub(super) async fn read(
        &mut self,
        page: &mut Page,
        wait: Wait<impl Fn() -> bool + Send>,
    ) -> Result<Option<Receipt>> {
        if self.source.is_none() {
            return Err(refusal!(
                ILLEGAL_STATE,
                "The instance has neither a subscription nor an assignment"
            ));
        }
        let mut is_late = false;
        loop {
            page.fill(&mut self.feed, &mut self.renderer).await?;
            if page.is_full || is_late || (!page.is_empty() && page.bytes >= wait.min_bytes) {
                break;
            }
            let left = wait.deadline.saturating_duration_since(Instant::now());
            match self.consumer.poll_event(left.min(STEP)).await {
                Ok(ConsumerEvent::Records(fetched)) => {
                    match self.starts.admit(&mut self.consumer, fetched).await {
                        Ok(fetched) => self.feed.extend(fetched),
                        Err(error) => page.end_with(error.into())?,
                    }
                }
                Ok(event @ ConsumerEvent::Assigned(_)) => self.follow(&event).await,
                Ok(event) => {
                    // The page may have records of partitions that go to another member now.
                    self.rewind(&page.clear());
                    self.follow(&event).await;
                }
                Err(error) => page.end_with(error.into())?,
            }
            is_late = Instant::now() >= wait.deadline || (wait.is_abandoned)();
        }
        if page.is_empty() {
            return Ok(None);
        }
        let (receipt, reports) = Receipt::new();
        self.unconfirmed = Some(Unconfirmed {
            offsets: std::mem::take(&mut page.offsets),
            created: Instant::now(),
            reports,
        });
        Ok(Some(receipt))
    }

    /// Fails unless the instance has all `partitions`.
    pub(super) fn check_assigned<'a>(
        &self,
        mut partitions: impl Iterator<Item = &'a TopicPartition>,
    ) -> Result<()> {
        let assigned = Vec::from_iter(self.consumer.assignment());
        match partitions.find(|it| assigned.binary_search(it).is_err()) {
            Some(other) => Err(refusal!(
                ILLEGAL_STATE,
                "No current assignment for partition {other}"
            )),
            None => Ok(()),
        }
    }

    pub(super) fn seek(&mut self, offsets: &BTreeMap<TopicPartition, i64>) {
        self.forget(&Vec::from_iter(offsets.keys().cloned()));
        for (partition, offset) in offsets {
            self.consumer.seek(partition, *offset);
            self.starts.note_seek(partition);
        }
    }

    /// The offsets up to which the client has received the records (I1).
    fn positions(&self) -> Offsets {
        let mut positions = self.consumer.positions();
        let unconfirmed = self.unconfirmed.iter().flat_map(|it| &it.offsets);
        for (partition, offset) in self
            .feed
            .first_offsets()
            .chain(unconfirmed.map(|(key, it)| (key, it.start)))
        {
            if let Some(position) = positions.get_mut(partition).filter(|it| it.offset > offset) {
                *position = OffsetAndMetadata::new(offset);
            }
        }
        positions
    }

    /// Commits `offsets`, or else all that the client had received when its request `arrived`. Returns when the group has stored them.
    pub(super) async fn commit(
        &mut self,
        offsets: Option<Offsets>,
        arrived: Instant,
    ) -> Result<()> {
        match &offsets {
            None => self.confirm(arrived).await,
            Some(named) => self.confirm_up_to(named),
        }
        let named = offsets.clone().unwrap_or_default();
        let deadline = Instant::now() + CALL_TIMEOUT;
        let offsets = match offsets {
            Some(named) => named,
            None => {
                self.starts
                    .current(&self.consumer, self.positions())
                    .await?
            }
        };
        let is_member = matches!(self.source, Some(Source::Topics(_) | Source::Pattern(_)));
        loop {
            self.starts.check_commit(&self.consumer, &named)?;
            match self.store(&offsets).await {
                // The instance rebalances on its own between a read and its commit, which the client cannot foresee.
                Err(error) if is_member && is_rebalancing(&error) && Instant::now() < deadline => {
                    self.follow_group(STEP).await?;
                    sleep(BACKOFF).await;
                }
                Err(error) if is_rebalancing(&error) && !is_member => {
                    return Err(Refusal::from(error)
                        .during("Only members can commit while the group has any"));
                }
                Err(error) if error.code() == Some(ErrorCode::UNKNOWN_TOPIC_ID) => {
                    return Err(refusal!(
                        ILLEGAL_STATE,
                        "A topic was deleted since the last read. Read again before you commit"
                    ));
                }
                stored => return Ok(stored?),
            }
        }
    }

    async fn store(&self, offsets: &Offsets) -> std::result::Result<(), ClientError> {
        self.consumer
            .commit_offsets(offsets)
            .await?
            .into_values()
            .collect()
    }

    async fn commit_automatically(&mut self) {
        if self.commits == Commits::Explicit {
            return;
        }
        let offsets = self.positions();
        let mut pause = COMMIT_INTERVAL;
        if offsets != self.auto_committed.0 {
            let stored = match self.starts.current(&self.consumer, offsets.clone()).await {
                Ok(current) => self.store(&current).await,
                Err(error) => Err(error),
            };
            match stored {
                Ok(()) => self.auto_committed = (offsets, false),
                Err(error) => {
                    pause = ERROR_PAUSE;
                    if !std::mem::replace(&mut self.auto_committed.1, true) {
                        warn!(
                            "An automatic commit for group {} has failed, so records may be read again: {error}",
                            self.group()
                        );
                    }
                }
            }
        }
        self.commit_due = Instant::now() + pause;
    }

    /// The name of the group, for the log.
    fn group(&self) -> Quoted<String> {
        Quoted(
            self.consumer
                .group_metadata()
                .map(|it| it.group_id)
                .unwrap_or_default(),
        )
    }
}

const fn is_rebalancing(error: &ClientError) -> bool {
    matches!(
        error.code(),
        Some(
            ErrorCode::REBALANCE_IN_PROGRESS
                | ErrorCode::ILLEGAL_GENERATION
                | ErrorCode::UNKNOWN_MEMBER_ID
        )
    )
}
