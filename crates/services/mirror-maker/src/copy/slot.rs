//! The task of a slot: a loop that writes fetched batches, and commits them with their positions.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_client::{
    ClientError, ErrorCode, TopicPartition, TransactionConfig, partition_for_key,
    relay::{BatchProducer, PreparedBatch, WriteError, Written},
};
use ottla_records::{BatchBuilder, RecordDraft};
use ottla_types::Saturate;
use tokio::{
    sync::watch,
    time::{Instant, sleep_until},
};

use super::{
    Shared, is_valid,
    partition::Partition,
    position::Position,
    reader::{Partitions, Reader},
    repartitioned::Repartitioned,
    replaced::Examiner,
    slot_of,
    store::Values,
    wall_ms,
};
use crate::{config::Guarantee, retry::Retry, stop::Stop, sync::MirroredTopics};

/// The size of the records that are re-encoded for one write, before compression.
const ENCODING_BUDGET: usize = 4 << 20;

/// The bounds of the time between two commits. Within them, commits take a fifth of the slot's time at most.
const MIN_COMMIT_GAP: Duration = Duration::from_millis(100);
const MAX_COMMIT_GAP: Duration = Duration::from_secs(1);

/// The time after which a session that has nothing to commit counts as working.
const PROBATION: Duration = Duration::from_secs(1);

/// The size of a batch of positions.
const POSITIONS_BYTES: usize = 64 << 10;

/// Copies the partitions of the slot `index` until `stop` is requested.
pub(super) async fn run(shared: Arc<Shared>, index: i32, stop: Stop) {
    let (context, flow) = (&shared.context, &shared.context.flow);
    // MirrorMaker 2 gives its tasks the same ids, so the same ACLs apply, and each program fences the other.
    let (worker, writer) = (&flow.worker, &flow.writer);
    let mut transactions = TransactionConfig::new(format!(
        "{}-{}-{index}",
        worker.group_id, worker.connector_name
    ));
    transactions.timeout = writer.transaction_timeout;
    let transactions = (flow.guarantee == Guarantee::ExactlyOnce).then_some(transactions);
    let mut slot = Slot {
        producer: BatchProducer::new(
            writer.connector.clone(),
            writer.config.clone(),
            transactions,
        ),
        reader: Reader::new(flow),
        topics: shared.topics.clone(),
        partitions: Partitions::new(),
        stored: Values::default(),
        committed: BTreeMap::new(),
        writing: context.retry(format!("Writing to {} in slot {index}", flow.target())),
        copying: context.retry(format!("Copying a partition of slot {index}")),
        has_written: false,
        is_open: false,
        commit_at: Instant::now(),
        refresh_at: Instant::now(),
        shared: Arc::clone(&shared),
        index,
        stop: stop.clone(),
    };
    while !stop.is_requested() {
        let Err(error) = slot.session().await else {
            break;
        };
        slot.roll_back(&error);
        stop.or(slot.writing.failed(&explain(&error))).await;
    }
    drop(slot);
    shared.syncs.flush().await;
}

fn explain(error: &WriteError) -> String {
    let advice = match error.cause.code() {
        Some(ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED) => {
            " Allow the mirror's user to write with the transactional ids that start with its group.id, or set \
             exactly.once.source.support=disabled."
        }
        Some(ErrorCode::PRODUCER_FENCED | ErrorCode::INVALID_PRODUCER_EPOCH) => {
            " Another process has taken over the slot, or the transaction has timed out."
        }
        _ if matches!(error.cause, ClientError::UnsupportedApi(_)) => {
            ". If the target has no transactions, set exactly.once.source.support=disabled."
        }
        _ => "",
    };
    format!("{error}{advice}")
}

struct Slot {
    shared: Arc<Shared>,
    index: i32,
    stop: Stop,
    topics: watch::Receiver<MirroredTopics>,
    partitions: Partitions,
    /// The positions at the start of the session.
    stored: Values,
    /// The positions of partitions that were removed in this session, in case their topics return.
    committed: BTreeMap<TopicPartition, Position>,
    reader: Reader,
    producer: BatchProducer,
    /// The failures that end a session.
    writing: Retry,
    /// The transient failures of single partitions.
    copying: Retry,
    /// Whether a write was attempted in this session.
    has_written: bool,
    /// Whether a write was attempted since the last commit.
    is_open: bool,
    /// The earliest time for the next commit.
    commit_at: Instant,
    /// The time for the next request for the target's metadata.
    refresh_at: Instant,
}

impl Slot {
    /// Takes over the slot, and copies until the stop is requested or the outcome of a request is in doubt.
    async fn session(&mut self) -> Result<(), WriteError> {
        let stop = self.stop.clone();
        let Some(started) = stop.or(self.take_over()).await else {
            return Ok(());
        };
        started?;
        let mut response = None;
        let mut healthy_at = Some(Instant::now() + PROBATION);
        while !stop.is_requested() {
            if self.shared.context.flow.guarantee == Guarantee::AtLeastOnce
                && !is_valid(&self.shared.lease.borrow())
            {
                // Nothing else stops a process that the group has removed.
                return Err(ClientError::Timeout(
                    "The group may have given the slot to another process.".into(),
                )
                .into());
            }
            if self.topics.has_changed().unwrap_or(false) {
                self.commit().await?;
                self.follow_topics();
            }
            let now = Instant::now();
            if !self.partitions.values().any(Partition::has_fetched) {
                self.reader.receive(response.take(), &mut self.partitions);
            }
            self.follow_target().await?;
            self.reader.send(&mut self.partitions, now);
            let has_work = self.write().await?;
            if Instant::now() >= self.commit_at {
                self.commit().await?;
            }
            self.report();
            if has_work {
                // Encoding takes time, and may not have waited for anything.
                tokio::task::yield_now().await;
                continue;
            }
            if healthy_at.take_if(|at| *at <= now).is_some() {
                self.writing.succeeded();
            }
            let alarm = self.alarm(now).into_iter().chain(healthy_at).min();
            let mut topics = self.topics.clone();
            tokio::select! {
                next = self.reader.next() => response = Some(next),
                () = sleep_until(alarm.unwrap_or(now)), if alarm.is_some() => {}
                Ok(()) = topics.changed() => {}
                () = stop.requested() => {}
            }
        }
        self.commit().await
    }

    /// Fences the earlier owners of the slot, then reads the positions.
    async fn take_over(&mut self) -> Result<(), WriteError> {
        // A process that the group may have removed must not fence its successor. The sender lives as long as `self`.
        drop(self.shared.lease.subscribe().wait_for(is_valid).await);
        self.producer.init().await?;
        let (store, since) = (&self.shared.store, Instant::now());
        self.stored = loop {
            match store.read(since).await {
                Ok(stored) => break stored,
                Err(error) => {
                    let topic = &self.shared.context.flow.worker.positions.name;
                    self.writing
                        .failed(&format!("reading the positions in {topic}: {error}"))
                        .await;
                }
            }
        };
        self.committed.clear();
        self.partitions
            .values_mut()
            .for_each(|it| it.load(&self.stored));
        self.follow_topics();
        (self.has_written, self.is_open, self.refresh_at) = (false, false, Instant::now());
        Ok(())
    }

    fn roll_back(&mut self, error: &WriteError) {
        self.reader = Reader::new(&self.shared.context.flow);
        for partition in self.partitions.values_mut() {
            partition.roll_back();
            if error.partition.as_ref() == Some(&partition.target) {
                partition.spoil(&error.cause);
            }
        }
    }

    /// Adds and removes partitions. All progress must be committed.
    fn follow_topics(&mut self) {
        let topics = Arc::clone(&self.topics.borrow_and_update());
        let is_gone = |source: &TopicPartition, _: &mut Partition| {
            topics
                .get(&source.topic)
                .is_none_or(|topic| source.partition.0 >= topic.partitions)
        };
        for (source, partition) in self.partitions.extract_if(.., is_gone) {
            self.committed
                .extend(partition.committed().map(|position| (source, position)));
        }
        let before = self.partitions.len();
        for (name, topic) in topics.iter() {
            let sources =
                (0..topic.partitions).map(|index| TopicPartition::new(Arc::clone(name), index));
            for source in sources.filter(|source| slot_of(source) == self.index) {
                self.partitions.entry(source).or_insert_with_key(|source| {
                    let mut partition = Partition::new(&self.shared, source.clone(), &topic.remote);
                    match self.committed.remove(source) {
                        Some(position) => partition.resume(Some(position)),
                        None => partition.load(&self.stored),
                    }
                    partition
                });
            }
        }
        if self.partitions.len() > before {
            self.refresh_at = Instant::now();
        }
    }

    /// Refreshes the target's metadata if that is due, and looks for recreated topics in it.
    async fn follow_target(&mut self) -> Result<(), WriteError> {
        let flow = Arc::clone(&self.shared.context.flow);
        if !self.partitions.is_empty() && Instant::now() >= self.refresh_at {
            let mut topics: Vec<_> = self
                .partitions
                .values()
                .map(|it| Arc::clone(&it.target.topic))
                .collect();
            topics.dedup();
            topics.push(flow.worker.positions.name.as_str().into());
            self.producer.metadata(topics).await?;
            let config = &flow.writer.connector.config;
            self.refresh_at = Instant::now() + config.metadata_max_age.max(config.retry_backoff);
        }
        let metadata = self.producer.known_metadata();
        let mut examiner = None;
        for partition in self.partitions.values_mut() {
            let Some(id) = partition.check_target(&metadata) else {
                continue;
            };
            if std::mem::replace(&mut partition.new_target, id) != id && self.has_written {
                // The sequence numbers belong to the old topic. The next session finds the change again.
                let text = format!("The topic {} has a new id.", partition.target.topic);
                return Err(
                    ClientError::api_with(ErrorCode::INCONSISTENT_TOPIC_ID, Some(&text)).into(),
                );
            }
            partition.drop_fetched();
            if !partition.health.is_paused(Instant::now()) {
                let examiner = examiner.get_or_insert_with(|| Examiner::new(&flow.target));
                Box::pin(partition.follow_new_target(examiner)).await;
            }
        }
        let now = Instant::now();
        if self
            .partitions
            .values()
            .any(|it| it.needs_source_check(now))
        {
            Box::pin(self.check_sources(now)).await;
        }
        if self.partitions.values().any(Partition::needs_start_check) {
            Box::pin(self.check_starts(&Examiner::new(&flow.target))).await;
        }
        Ok(())
    }

    /// Stops the partitions whose copy would repeat the records of a repartitioned topic, and restarts those of recreated ones.
    async fn check_sources(&mut self, now: Instant) {
        let all = self.partitions.values_mut();
        let due = Vec::from_iter(all.filter(|it| it.needs_source_check(now)));
        let mut topics = Vec::from_iter(due.iter().map(|it| Arc::clone(&it.source.topic)));
        topics.dedup();
        let found = Repartitioned::look_up(&self.shared, topics).await;
        for partition in due {
            partition.follow_source(found.as_ref());
            // The operator may delete the remote topic meanwhile.
            if let Some(at) = partition.health.resume_at().filter(|at| *at > now) {
                self.refresh_at = self.refresh_at.min(at);
            }
        }
    }

    /// Stops the partitions without a position whose copy would repeat restored records.
    async fn check_starts(&mut self, examiner: &Examiner<'_>) {
        let starting = Vec::from_iter(
            self.partitions
                .values_mut()
                .filter(|it| it.needs_start_check()),
        );
        let remotes = Vec::from_iter(starting.iter().map(|it| it.target.clone()));
        let unused = examiner.unused(remotes).await;
        for partition in starting {
            partition.may_start = unused.contains(&partition.target)
                || partition.examine(examiner, None).await.is_some();
        }
    }

    /// Writes the next batches of each partition. Returns false if none had any.
    async fn write(&mut self) -> Result<bool, WriteError> {
        let mut budget = ENCODING_BUDGET;
        let (mut planned, mut writes, mut has_work) = (Vec::new(), Vec::new(), false);
        let topics = Arc::clone(&self.topics.borrow());
        for partition in self.partitions.values_mut() {
            let Some(mut plan) = partition.plan(&mut budget) else {
                continue;
            };
            has_work = true;
            if !partition.admit(&plan, topics.get(&partition.source.topic)) {
                // This slot may be the one that has an outdated id of the remote topic.
                let at = partition.health.resume_at().unwrap_or(self.refresh_at);
                self.refresh_at = self.refresh_at.min(at);
                continue;
            }
            if plan.batches.is_empty() {
                partition.settle(plan, &[], Written::default())?;
            } else {
                writes.push((partition.target.clone(), std::mem::take(&mut plan.batches)));
                planned.push((partition, plan));
            }
        }
        if writes.is_empty() {
            return Ok(has_work);
        }
        (self.has_written, self.is_open) = (true, true);
        let outcomes = self.producer.write(&writes).await?;
        for (((partition, plan), (_, batches)), written) in
            planned.into_iter().zip(&writes).zip(outcomes)
        {
            let has_failed = written.error.is_some();
            partition.settle(plan, batches, written)?;
            if let Some(at) = partition.health.resume_at().filter(|_| has_failed) {
                self.refresh_at = self.refresh_at.min(at);
            }
        }
        Ok(true)
    }

    fn needs_commit(&self) -> bool {
        self.is_open
            || self
                .partitions
                .values()
                .any(|it| it.uncommitted().is_some())
    }

    /// Writes the positions that have changed, and commits. Positions come last, so that the transaction holds back the
    /// readers of their topic only briefly.
    async fn commit(&mut self) -> Result<(), WriteError> {
        if !self.needs_commit() {
            return Ok(());
        }
        let start = Instant::now();
        let writes = self.position_batches()?;
        let outcomes = self.producer.write(&writes).await?;
        for ((partition, _), written) in writes.iter().zip(outcomes) {
            if let Some(error) = written.error {
                let text = format!("{partition}: {error}");
                let code = error.code().unwrap_or(ErrorCode::NETWORK_EXCEPTION);
                return Err(ClientError::api_with(code, Some(&text)).into());
            }
        }
        self.producer.commit().await?;
        self.is_open = false;
        self.partitions.values_mut().for_each(Partition::commit);
        self.writing.succeeded();
        let context = &self.shared.context;
        if !writes.is_empty() {
            context.status.count(|it| it.commits += 1);
        }
        let gap = (start.elapsed() * 4).clamp(MIN_COMMIT_GAP, MAX_COMMIT_GAP);
        let gap = gap.min(context.flow.writer.transaction_timeout / 4);
        self.commit_at =
            Instant::now() + gap.min(context.flow.worker.flush_interval.unwrap_or(gap));
        Ok(())
    }

    /// The uncommitted positions, each in the partition that Connect's producer would choose.
    fn position_batches(&self) -> Result<Vec<(TopicPartition, Vec<PreparedBatch>)>, ClientError> {
        let topic: Arc<str> = self
            .shared
            .context
            .flow
            .worker
            .positions
            .name
            .as_str()
            .into();
        let metadata = self.producer.known_metadata();
        let count = metadata
            .topics
            .get(&topic)
            .map_or(0, |it| it.partitions.len());
        let timestamp = wall_ms();
        let mut builders: BTreeMap<i32, Vec<BatchBuilder>> = BTreeMap::new();
        for partition in self.partitions.values() {
            let Some(position) = partition.uncommitted() else {
                continue;
            };
            let builders = builders
                .entry(partition_for_key(&partition.key, count).saturate())
                .or_default();
            let open = builders.pop_if(|it| it.size_in_bytes() < POSITIONS_BYTES);
            let mut builder = open.unwrap_or_default();
            builder.append(&RecordDraft {
                timestamp,
                key: Some(&partition.key),
                value: Some(&position.encode()),
                headers: &[],
            });
            builders.push(builder);
        }
        let prepare = |builder: BatchBuilder| {
            let bytes = builder
                .build()
                .map_err(|error| ClientError::Records(error.to_string().into()))?;
            PreparedBatch::new(&bytes.into())
                .ok_or_else(|| ClientError::api(ErrorCode::INVALID_RECORD))
        };
        let writes = builders.into_iter().map(|(index, builders)| {
            let batches: Result<_, ClientError> = builders.into_iter().map(prepare).collect();
            Ok((TopicPartition::new(Arc::clone(&topic), index), batches?))
        });
        writes.collect()
    }

    /// Reports one of the transient errors of the partitions, so that an outage does not log a line for each.
    fn report(&mut self) {
        let complaints = self
            .partitions
            .values_mut()
            .filter_map(|it| it.health.take_complaint());
        if let Some(complaint) = complaints.reduce(|first, _| first) {
            self.copying.report(&complaint);
        } else if !self.partitions.values().any(|it| it.health.is_troubled()) {
            self.copying.succeeded();
        }
    }

    /// The time at which there is work without a response. Requests were last sent at `sent`.
    fn alarm(&self, sent: Instant) -> Option<Instant> {
        let pauses = self
            .partitions
            .values()
            .filter_map(|it| it.health.resume_at());
        let pause = pauses.filter(|at| *at > sent).min();
        let commit = self.needs_commit().then_some(self.commit_at);
        let refreshes = [self.reader.refresh_at(), Some(self.refresh_at)];
        let refreshes = refreshes
            .into_iter()
            .filter(|_| !self.partitions.is_empty());
        refreshes.chain([pause, commit]).flatten().min()
    }
}
