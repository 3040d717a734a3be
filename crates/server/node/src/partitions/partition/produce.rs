//! Appends to a partition that this node leads: batches of producers, records of coordinators, and transaction
//! markers.

use std::sync::Arc;

use ottla_config::{CompressionPolicy, SchemaValidation, TopicConfig, Writer};
use ottla_records::{
    BatchBuilder, Compression, Decompressor, RecordDraft, RecordView, TimestampType,
    control::EndTxnMarker,
    validate::{
        Rules, TargetCompression, ValidatedBatch, validate_and_visit, validate_relaxed,
        validate_with_record_limit,
    },
};
use ottla_storage::broker::{AppendError, Appended, Verification};
use ottla_transactions::{Producer, TransactionVersion};
use ottla_types::{
    ErrorCode, LeaderEpoch, Now, Offset, ProducerEpoch, ProducerId, RequestToken, Saturate, WallMs,
    system_topics::SystemTopic,
};

use super::{
    Claim, CommitWait, Partition,
    key_check::KeyCheck,
    produce_refusal::ProduceRefusal,
    progress::AppendTerms,
    schema_check::{SchemaCheck, SchemaOutcome, Schemas},
    time_check::{TimeCheck, is_cancellation},
};
use crate::{
    context::NodeContext,
    partitions::{output::Output, pauses::Pause},
};

/// The writer of an append, and the leader epoch that the append requires, if any.
pub(crate) type Origin = (Writer, Option<LeaderEpoch>);

/// The `acks` setting of a producer: when its request is answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Acks {
    /// `0`: the request gets no response.
    None,
    /// `1`: when the leader has appended the records.
    Leader,
    /// `1` at a leader that may have been replaced: when its followers have fetched the records.
    Confirmed,
    /// `1` at such a leader whose followers cannot confirm it: with a retriable error.
    Postponed,
    /// `-1`: when all in-sync replicas have the records.
    All,
}

impl Acks {
    pub(crate) const fn from_wire(acks: i16) -> Option<Self> {
        match acks {
            0 => Some(Self::None),
            1 => Some(Self::Leader),
            -1 => Some(Self::All),
            _ => None,
        }
    }
}

/// The records that a Produce request has for one partition.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Offer<'a> {
    pub(crate) records: &'a [u8],
    pub(crate) produce_version: i16,
    /// Whether a broker delivers them from a waiting topic, or stores its position there.
    pub(crate) is_delivery: bool,
}

/// A validated batch to append.
#[derive(Debug)]
pub(crate) struct Append<'a> {
    pub(crate) batch: ValidatedBatch<'a>,
    /// The size of the batch in the request, before any recompression.
    pub(crate) sent_bytes: usize,
    pub(crate) acks: Acks,
    /// The request to wake when the batch is committed; 0 for none.
    pub(crate) token: RequestToken,
    /// The proof that the transaction of the batch is open.
    pub(crate) verification: Verification,
    /// Whether the batch only gets the outcome of the earlier append that it repeats, and must not be written.
    pub(crate) is_repeated: bool,
    /// Whether a producer of a lost cluster may have the same producer id.
    pub(crate) may_share_id: bool,
}

/// The properties of an append that the leader state machine needs.
#[derive(Clone, Copy, Debug)]
pub(super) struct AppendFacts {
    pub(super) acks: Acks,
    pub(super) token: RequestToken,
    pub(super) bytes: i64,
    pub(super) sent_bytes: u64,
    pub(super) is_converted: bool,
}

impl AppendFacts {
    fn of(append: &Append<'_>) -> Self {
        Self {
            acks: append.acks,
            token: append.token,
            bytes: append.batch.size_in_bytes().saturate(),
            sent_bytes: append.sent_bytes.saturate(),
            is_converted: append.batch.payload_as_sent().is_none(),
        }
    }
}

/// A batch that this broker has built. It is always appended with `acks=all`.
#[derive(Debug)]
pub(crate) struct BuiltBatch {
    bytes: Vec<u8>,
    /// Number of records.
    count: i64,
    verification: Verification,
}

/// The marker that ends the transaction of a producer in one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ProducerMarker {
    pub(crate) producer: Producer,
    pub(crate) marker: EndTxnMarker,
    /// The level of the feature `transaction.version` at which the transaction has ended.
    pub(crate) version: TransactionVersion,
}

impl ProducerMarker {
    pub(crate) fn build(&self, now: Now) -> Result<BuiltBatch, ErrorCode> {
        let Producer { id, epoch } = self.producer;
        let bytes = self.marker.batch(id, epoch, now.wall.0);
        Ok(BuiltBatch {
            bytes: bytes.map_err(|_| ErrorCode::UNKNOWN_SERVER_ERROR)?,
            count: 1,
            verification: if self.version.bumps_epoch() {
                Verification::LowerEpoch
            } else {
                Verification::Off
            },
        })
    }
}

/// An accepted append.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Produced {
    pub(crate) base_offset: Offset,
    /// -1 unless the topic has `message.timestamp.type=LogAppendTime`.
    pub(crate) log_append_time: WallMs,
    pub(crate) log_start_offset: Offset,
    /// Set if the append has to be committed before the producer gets its answer.
    pub(crate) wait_for: Option<CommitWait>,
}

/// The form of a coordinator's batches.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BatchFormat {
    pub(crate) compression: Compression,
    /// Apache Kafka writes 0 for groups and share state, even without a producer id, and -1 for transactions.
    pub(crate) base_sequence: i32,
}

/// The records of one append by a coordinator.
#[derive(Debug)]
pub(crate) struct InternalRecords {
    /// Keys and values. `None` is a tombstone.
    pub(crate) records: Vec<(Vec<u8>, Option<Vec<u8>>)>,
    /// The producer in whose transaction the records are appended, and the proof that it is open.
    pub(crate) transaction: Option<(Producer, Verification)>,
}

impl Partition {
    /// Validates the records that a producer has sent. Checks that depend on earlier batches, such as that of
    /// the sequence number, follow in the append.
    pub(crate) fn check<'a>(
        &self,
        now: Now,
        offer: Offer<'a>,
        schemas: Schemas<'_>,
        context: &NodeContext,
        decompressor: &mut Decompressor,
    ) -> Result<(ValidatedBatch<'a>, SchemaOutcome), ProduceRefusal> {
        self.admit(Writer::Producer)?;
        let records = offer.records;
        let (rules, limit, mut validation, mut partitioner, is_relaxed, is_waiting) = {
            let config = self.config.load();
            (
                rules(&config, offer.produce_version),
                config.max_decompressed_message_bytes.saturate(),
                config.schema_validation,
                config.partitioner,
                config.relaxes_validation,
                config.delays.is_some(),
            )
        };
        let (mut times, mut target) = (None, None);
        if offer.is_delivery {
            // The schemas were checked when the records were written to their waiting topic.
            validation = SchemaValidation::default();
        } else if is_waiting && let Some(check) = TimeCheck::new(self, context, now)? {
            let (name, of_schemas, of_keys) = check.target();
            (validation, partitioner) = (of_schemas, of_keys.or(partitioner));
            (times, target) = (Some(check), Some(name));
        }
        let checked = if validation.is_on() || partitioner.is_some() || times.is_some() {
            let partitions = || {
                let image = context.image();
                let topic = image.topics().by_id(self.topic_id());
                topic.map_or(0, |it| it.partitions.len())
            };
            let mut keys = partitioner.map(|it| KeyCheck::new(it, self.index(), partitions()));
            let topic = target.as_deref().unwrap_or_else(|| self.topic());
            let mut check =
                (validation.is_on()).then(|| SchemaCheck::new(schemas, topic, validation));
            let visit = |index, record: &RecordView<'_>| {
                // A cancellation may go to all partitions, since the key's may have changed.
                if times.is_none() || !is_cancellation(record) {
                    keys.iter_mut().for_each(|it| it.visit(index, record));
                }
                times.iter_mut().for_each(|it| it.visit(index, record));
                check.iter_mut().for_each(|it| it.visit(index, record));
            };
            validate_and_visit(records, &rules, limit, now.wall, decompressor, visit).map(|batch| {
                let outcome = keys.and_then(|it| it.objection(self, &batch));
                let outcome = outcome.or_else(|| times?.objection(self, &batch));
                let outcome = outcome.or_else(|| Some(check?.finish(self, &batch)));
                (batch, outcome.unwrap_or(SchemaOutcome::Passed))
            })
        } else if is_relaxed && SystemTopic::named(self.topic()).is_none() {
            // The system topics without a fixed name are compacted, so their records are checked too.
            validate_relaxed(records, &rules, limit, now.wall, decompressor)
                .map(|batch| (batch, SchemaOutcome::Passed))
        } else {
            validate_with_record_limit(records, &rules, limit, now.wall, decompressor)
                .map(|batch| (batch, SchemaOutcome::Passed))
        };
        checked
            .map_err(|refusal| ProduceRefusal::of_batch(&refusal, self))
            .inspect_err(|refusal| {
                if refusal.code == ErrorCode::MESSAGE_TOO_LARGE {
                    self.counters().bytes_rejected.add(records.len().saturate());
                }
            })
    }

    /// The terms of an `acks=1` write after a pause of this process.
    pub(in crate::partitions) fn acks_after(&self, pause: Pause) -> Acks {
        let progress = &mut *self.progress.lock();
        let Some(leader) = progress
            .role
            .leader()
            .filter(|it| it.followers().next().is_some())
        else {
            return Acks::Leader;
        };
        if progress.after_pause.0 != pause.ended_at {
            progress.after_pause = (pause.ended_at, leader.log_end());
        }
        let has_successor = leader.maximal_isr().count() > 1;
        if has_successor && !leader.is_under_min_isr() {
            let is_confirmed = !pause.is_recent && leader.high_watermark() > progress.after_pause.1;
            if is_confirmed {
                Acks::Leader
            } else {
                Acks::Confirmed
            }
        } else if pause.is_recent && (has_successor || pause.was_long) {
            Acks::Postponed
        } else {
            Acks::Leader
        }
    }

    /// The size of the largest batch that a coordinator can append; `None` if too few replicas are in sync for any.
    pub(crate) fn largest_admitted_batch(&self) -> Option<usize> {
        self.progress
            .lock()
            .append_terms()
            .ok()?
            .for_acks_all
            .ok()?;
        let config = self.config.load();
        Some(usize::min(
            config.max_message_bytes.saturate(),
            config.segment_bytes.saturate(),
        ))
    }

    /// Appends records of a coordinator, if this node still leads in `leader_epoch`.
    pub(crate) fn append_internal(
        self: &Arc<Self>,
        now: Now,
        leader_epoch: LeaderEpoch,
        appended: &InternalRecords,
        format: BatchFormat,
        out: &mut Vec<Output>,
    ) -> Result<CommitWait, ErrorCode> {
        let InternalRecords {
            records,
            transaction,
        } = appended;
        let builder = BatchBuilder::new().compression(format.compression);
        let (mut builder, verification) = match transaction {
            Some((Producer { id, epoch }, verification)) => {
                let builder = builder
                    .producer(*id, *epoch, format.base_sequence)
                    .transactional();
                (builder, *verification)
            }
            None => {
                let builder =
                    builder.producer(ProducerId::NONE, ProducerEpoch::NONE, format.base_sequence);
                (builder, Verification::Off)
            }
        };
        for (key, value) in records {
            builder.append(&RecordDraft {
                timestamp: now.wall.0,
                key: Some(key),
                value: value.as_deref(),
                ..RecordDraft::default()
            });
        }
        let bytes = builder
            .build()
            .map_err(|_| ErrorCode::RECORD_LIST_TOO_LARGE)?;
        let config = self.config.load();
        if bytes.len() > config.max_message_bytes.saturate() {
            return Err(ErrorCode::MESSAGE_TOO_LARGE);
        }
        if bytes.len() > config.segment_bytes.saturate() {
            return Err(ErrorCode::RECORD_LIST_TOO_LARGE);
        }
        let batch = BuiltBatch {
            bytes,
            count: records.len().saturate(),
            verification,
        };
        let origin = (Writer::Broker, Some(leader_epoch));
        self.append_built(now, origin, &batch, RequestToken(0), out)
    }

    /// Appends a batch that this broker has built. `token` is that of the request to wake when the batch is committed; 0 for none.
    pub(crate) fn append_built(
        self: &Arc<Self>,
        now: Now,
        origin: Origin,
        batch: &BuiltBatch,
        token: RequestToken,
        out: &mut Vec<Output>,
    ) -> Result<CommitWait, ErrorCode> {
        let facts = AppendFacts {
            acks: Acks::All,
            token,
            bytes: batch.bytes.len().saturate(),
            sent_bytes: batch.bytes.len().saturate(),
            is_converted: false,
        };
        let mut epoch = LeaderEpoch::NONE;
        let write = |terms: AppendTerms| {
            epoch = terms.leader_epoch;
            let check = self.check_in_service().and(terms.for_acks_all);
            let written = check.map_err(ProduceRefusal::bare).and_then(|()| {
                self.log()
                    .append_control_verified(now, &batch.bytes, epoch, batch.verification)
                    .map_err(|error| ProduceRefusal::of_append(&error, self))
            });
            vec![written]
        };
        let produced = self
            .append_in(now, origin, std::iter::once(facts), write, out)
            .pop()
            .unwrap_or_else(|| Err(ProduceRefusal::bare(ErrorCode::UNKNOWN_SERVER_ERROR)))
            .map_err(|refusal| refusal.code)?;
        Ok(CommitWait {
            offset: Offset(produced.base_offset.0.saturating_add(batch.count)),
            leader_epoch: epoch,
        })
    }

    /// Appends batches in order, with as few writes as possible. Returns an outcome for each.
    pub(crate) fn append_each<'a>(
        self: &Arc<Self>,
        now: Now,
        appends: impl Iterator<Item = &'a Append<'a>> + Clone,
        out: &mut Vec<Output>,
    ) -> Vec<Result<Produced, ProduceRefusal>> {
        let facts = appends.clone().map(AppendFacts::of);
        let write = |terms| self.write_each(now, terms, appends);
        self.append_in(now, (Writer::Producer, None), facts, write, out)
    }

    /// Appends batches with `write`, and reports them to the leader state machine. Refuses all if the topic does not
    /// admit `writer` (W1), if the volume has no room for them, or if the leader epoch is not the `expected` one.
    pub(super) fn append_in(
        self: &Arc<Self>,
        now: Now,
        (writer, expected): Origin,
        appends: impl Iterator<Item = AppendFacts> + Clone,
        write: impl FnOnce(AppendTerms) -> Vec<Result<Appended, ProduceRefusal>>,
        out: &mut Vec<Output>,
    ) -> Vec<Result<Produced, ProduceRefusal>> {
        let log = self.log();
        let _request = match log.begin_request() {
            Ok(request) => request,
            Err(code) => return appends.map(|_| Err(ProduceRefusal::bare(code))).collect(),
        };
        let mut was_good = true;
        let appended = self.with_append_lock(now, out, |out| {
            let is_expected =
                |terms: &AppendTerms| expected.is_none_or(|it| it == terms.leader_epoch);
            let terms = self
                .progress
                .lock()
                .append_terms()
                .ok()
                .filter(is_expected)?;
            was_good = self.log().fault().is_none();
            self.watch_commit(now.mono);
            let admitted = self.admit(writer).and_then(|()| {
                let claim = match writer {
                    Writer::Marker(_) | Writer::UndeleteMarker(_) | Writer::Broker => {
                        Claim::Coordinator
                    }
                    _ => Claim::Producer,
                };
                let bytes: i64 = appends.clone().map(|it| it.bytes).sum();
                self.claim_space(now, claim, bytes.saturate())
                    .map_err(|error| ProduceRefusal::by_log(error.code(), log.log_start_offset()))
            });
            let written = match admitted {
                Ok(()) => write(terms),
                Err(refusal) => appends.clone().map(|_| Err(refusal.clone())).collect(),
            };
            self.count_appends(appends.clone(), &written);
            Some(self.record_each(now, terms, appends.clone(), written, out))
        });
        let Some((outcomes, wants_sync)) = appended else {
            let refusal = ProduceRefusal::bare(ErrorCode::NOT_LEADER_OR_FOLLOWER);
            return appends.map(|_| Err(refusal.clone())).collect();
        };
        if was_good {
            self.report_log_failure(out);
        }
        if wants_sync {
            self.ask_sync(out);
        } else {
            self.request_writeback(out);
        }
        self.request_index_write(out);
        outcomes
    }

    /// Writes the batches to the log, except those with `acks=all` while too few replicas are in sync. Called
    /// with the append lock; waits for the disk.
    fn write_each<'a>(
        &self,
        now: Now,
        terms: AppendTerms,
        appends: impl Iterator<Item = &'a Append<'a>> + Clone,
    ) -> Vec<Result<Appended, ProduceRefusal>> {
        if let Err(code) = self.check_in_service() {
            return appends.map(|_| Err(ProduceRefusal::bare(code))).collect();
        }
        let check = |append: &Append<'_>| match append.acks {
            Acks::All => terms.for_acks_all,
            Acks::Postponed => Err(ErrorCode::NOT_LEADER_OR_FOLLOWER),
            Acks::None | Acks::Leader | Acks::Confirmed => Ok(()),
        };
        let batches = appends
            .clone()
            .filter(|append| check(append).is_ok() && !append.is_repeated)
            .map(|append| (&append.batch, append.verification));
        let mut written = self
            .log()
            .append_each_as_leader(now, batches, terms.leader_epoch)
            .into_iter();
        let mut take = |append: &Append<'_>| {
            check(append)
                .map_err(|code| ProduceRefusal::by_log(code, self.log().log_start_offset()))?;
            if append.is_repeated {
                // If the log has forgotten the earlier append since the check, the outcome is unknown.
                let earlier = self.log().earlier_append(append.batch.header());
                return earlier.ok_or(ProduceRefusal::bare(ErrorCode::REQUEST_TIMED_OUT));
            }
            written
                .next()
                .unwrap_or(Err(AppendError::Empty))
                .map_err(|error| ProduceRefusal::of_append(&error, self))
        };
        let confirmed = appends.map(|append| {
            let appended = take(append)?;
            if appended.duplicate && append.may_share_id {
                self.confirm_retry(&append.batch, &appended)?;
            }
            Ok(appended)
        });
        confirmed.collect()
    }

    /// Adds the accepted batches to the counters of the topic. A duplicate adds no records.
    fn count_appends(
        &self,
        appends: impl Iterator<Item = AppendFacts>,
        written: &[Result<Appended, ProduceRefusal>],
    ) {
        let (mut accepted, mut records, mut bytes, mut converted) = (0, 0, 0, 0);
        for (append, appended) in appends.zip(written) {
            let Ok(appended) = appended else { continue };
            accepted += 1;
            if !appended.duplicate {
                let count: u64 = (appended.last_offset.0 - appended.first_offset.0 + 1).saturate();
                records += count;
                bytes += append.sent_bytes;
                converted += if append.is_converted { count } else { 0 };
            }
        }
        let counters = self.counters();
        counters.appends.add(accepted);
        counters.messages_in.add(records);
        counters.bytes_in.add(bytes);
        counters.conversions.add(converted);
    }

    /// Reports each append to the leader state machine, and registers those with `acks=all` as waiting.
    /// Called with the append lock (P1). Also returns whether an append waits for a sync.
    fn record_each(
        &self,
        now: Now,
        terms: AppendTerms,
        appends: impl Iterator<Item = AppendFacts> + Clone,
        written: Vec<Result<Appended, ProduceRefusal>>,
        out: &mut Vec<Output>,
    ) -> (Vec<Result<Produced, ProduceRefusal>>, bool) {
        let syncs_for_ack = self.config.load().acks_all_sync;
        let log = self.log();
        let mut progress = self.progress.lock();
        for (append, appended) in appends.clone().zip(&written) {
            if let Ok(appended) = appended
                && !appended.duplicate
            {
                let waits_for_sync = append.acks == Acks::All && syncs_for_ack;
                let first = progress.role.log_end();
                progress.arrivals.note(now.mono, first);
                progress.appended(
                    appended.last_offset.next(),
                    append.bytes,
                    waits_for_sync,
                    out,
                );
            }
        }
        progress.role.synced(log.durable_end_offset());
        self.publish(&mut progress, out);
        let mut wants_sync = false;
        let mut conclude = |append: AppendFacts, appended: Appended| {
            let offset = appended.last_offset.next();
            progress
                .tail
                .note_written(terms.leader_epoch, append.acks, &appended);
            let waits = matches!(append.acks, Acks::All | Acks::Confirmed)
                && progress.role.high_watermark() < offset;
            // The followers of a new leader will never fetch an append that has outlasted this leadership.
            if !self.is_led() || waits && progress.role.leader_epoch() != terms.leader_epoch {
                return Err(ProduceRefusal::bare(ErrorCode::NOT_LEADER_OR_FOLLOWER));
            }
            if waits
                && append.token != RequestToken(0)
                && let Some(leader) = progress.role.leader()
            {
                leader.wait(append.token, offset);
            }
            wants_sync |= waits && append.acks == Acks::All && syncs_for_ack;
            Ok(Produced {
                base_offset: appended.first_offset,
                // As in Apache Kafka, a duplicate gets the timestamp of the stored batch, whatever its type.
                log_append_time: if appended.duplicate {
                    WallMs(appended.max_timestamp)
                } else {
                    appended.log_append_time
                },
                log_start_offset: log.log_start_offset(),
                wait_for: waits.then_some(CommitWait {
                    offset,
                    leader_epoch: terms.leader_epoch,
                }),
            })
        };
        let each = appends.zip(written);
        let outcomes = each.map(|(append, appended)| conclude(append, appended?));
        (outcomes.collect(), wants_sync)
    }
}

/// The `message.timestamp.type` of a topic.
pub(crate) const fn timestamp_type(config: &TopicConfig) -> TimestampType {
    match config.timestamp_type {
        ottla_config::TimestampType::CreateTime => TimestampType::CreateTime,
        ottla_config::TimestampType::LogAppendTime => TimestampType::LogAppendTime,
    }
}

fn rules(config: &TopicConfig, produce_version: i16) -> Rules {
    Rules {
        produce_version,
        max_batch_bytes: config.max_message_bytes.saturate(),
        segment_bytes: config.segment_bytes.saturate(),
        compacted: config.cleanup.compact,
        timestamp_type: timestamp_type(config),
        timestamp_before_max_ms: config.before_max_ms,
        timestamp_after_max_ms: config.after_max_ms,
        compression: match config.compression {
            CompressionPolicy::Producer => TargetCompression::Producer,
            CompressionPolicy::Uncompressed => codec(Compression::None, None),
            CompressionPolicy::Gzip { level } => codec(Compression::Gzip, Some(level)),
            CompressionPolicy::Snappy => codec(Compression::Snappy, None),
            CompressionPolicy::Lz4 { level } => codec(Compression::Lz4, Some(level)),
            CompressionPolicy::Zstd { level } => codec(Compression::Zstd, Some(level)),
        },
    }
}

const fn codec(codec: Compression, level: Option<i32>) -> TargetCompression {
    TargetCompression::Codec { codec, level }
}
