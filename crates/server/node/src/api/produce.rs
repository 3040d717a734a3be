//! Produce (key 0), versions 3-13.
//!
//! KIPs: 98 (idempotence, transactions), 467 (record errors), 516 (topic ids), 890 (verified transactions), 951
//! (current leader).
//!
//! As in Apache Kafka, the whole request is refused if one of its batches has an invalid header, or is
//! transactional while the request has no transactional id. If a request names a partition several times,
//! only the last records count.
//!
//! Requests that follow one another on a connection are handled together, as [`ProduceRequests`]: first all
//! batches are validated, without locks; then the batches of each partition are appended together, in the
//! order of their requests; then each request is answered. With `acks=all`, a request is parked until the
//! high watermark has passed its records on all partitions, unless it has by then. Before that, a request with the
//! first batch of a transaction waits for the transaction coordinator, and one with an unknown schema id for the schema
//! registry. It holds up the requests after it, since batches of a producer must not overtake one another.

mod decompressor;
mod pacing;
mod request_checks;
mod restore;
mod state;
mod system_topics;
mod transaction;
mod waiting;

use std::{borrow::Cow, sync::Arc, time::Duration};

use ottla_protocol::{
    Records,
    messages::{
        ProduceRequest,
        produce_request::{PartitionProduceData, TopicProduceData},
        produce_response::{PartitionProduceResponse, TopicProduceResponse},
    },
};
use ottla_records::BatchHeader;
use ottla_types::{
    ErrorCode, Mono, Now, RequestToken, Saturate, TopicId, effort, extensions::client_ids,
};
pub(crate) use state::ProduceState;

use self::{
    decompressor::LentDecompressor,
    state::{ResponsePosition, refused, refused_by},
    transaction::VerifiedBatches,
    waiting::{Answers, Held},
};
use crate::{
    admission::{Access, Admitted, Caller, Operation, Resource, TopicKey},
    clients::Transfer,
    node::Node,
    partitions::{
        Acks, Append, Destination, Offer, Output, Partition, ProduceRefusal, SchemaOutcome, Schemas,
    },
    request::{Call, Early, Reply, RequestContext},
};

/// Produce requests of one connection that are handled together.
pub(crate) struct ProduceRequests<'a> {
    node: &'a Node,
    now: Now,
    connection: Caller<'a>,
    /// Id and name of the topic that was authorized last. Requests that arrive together mostly share their topic.
    authorized: Option<Admitted<(TopicId, Cow<'a, str>)>>,
    decompressor: LentDecompressor,
    requests: Vec<CheckedRequest<'a>>,
    appends: Vec<PendingAppend<'a>>,
    restores: Vec<restore::PendingRestore>,
}

/// The properties of a request that concern all its partitions.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RequestOrigin<'r> {
    pub(crate) token: RequestToken,
    pub(crate) context: RequestContext,
    pub(crate) client_id: &'r str,
    /// The frame of the request, without its length prefix.
    pub(crate) frame: &'r [u8],
}

/// Whether the next request of the connection can be added too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Added {
    /// The next one can be added.
    Plain,
    /// [`ProduceRequests::finish`] has to be called first, since this request may close the connection.
    MayClose,
    /// The next one must not be handled before this request is resumed.
    HoldsOthers,
}

/// A request whose batches are validated. The valid ones are in [`ProduceRequests::appends`].
struct CheckedRequest<'a> {
    token: RequestToken,
    context: RequestContext,
    acks: Option<Acks>,
    deadline: Mono,
    state: ProduceState<'a>,
    /// Set if the request has to wait for the schema registry or its transaction coordinator. Then none of its batches
    /// is appended yet.
    held: Option<Box<Held>>,
}

/// The findings about the batches of one request, while it is validated.
struct Findings<'r> {
    transaction: VerifiedBatches<'r>,
    schemas: Schemas<'r>,
    needs_catch_up: bool,
    /// The batches that the schema check has refused. They are counted only if the request does not wait, since it is
    /// validated again afterwards.
    schema_refusals: Vec<(Arc<Partition>, ErrorCode)>,
}

/// A valid batch to append, and the position of its result in the responses.
struct PendingAppend<'a> {
    request: usize,
    position: ResponsePosition,
    partition: Arc<Partition>,
    append: Append<'a>,
}

impl<'a> ProduceRequests<'a> {
    pub(crate) fn new(node: &'a Node, now: Now, connection: Caller<'a>) -> Self {
        Self {
            node,
            now,
            connection,
            authorized: None,
            decompressor: LentDecompressor::default(),
            requests: Vec::new(),
            appends: Vec::new(),
            restores: Vec::new(),
        }
    }

    /// Validates the batches of a request, and adds it.
    pub(crate) fn add(&mut self, origin: RequestOrigin<'_>, request: ProduceRequest<'a>) -> Added {
        if origin.client_id == client_ids::RESTORE {
            return self.add_restore(origin, request);
        }
        self.add_answered(origin, request, &Answers::default())
    }

    /// Like [`Self::add`], for a request that may have waited.
    fn add_answered(
        &mut self,
        origin: RequestOrigin<'_>,
        mut request: ProduceRequest<'a>,
        answers: &Answers,
    ) -> Added {
        let acks = Acks::from_wire(request.acks);
        let before = self.appends.len();
        let checked = request_checks::check(&request, self.access(origin));
        request_checks::keep_last(&mut request.topic_data);
        let transactional_id = request.transactional_id.take();
        let mut findings = Findings {
            transaction: VerifiedBatches::new(answers.verified.as_ref()),
            schemas: Schemas {
                validator: self.node.schema_validator(),
                caught_up: answers.caught_up.as_ref(),
            },
            needs_catch_up: false,
            schema_refusals: Vec::new(),
        };
        let topics = request.topic_data.into_iter().enumerate();
        let responses = topics
            .map(|(index, topic)| match &checked {
                Ok(()) => self.add_topic(origin, acks, index, topic, &mut findings),
                Err(refusal) => refuse_topic(topic, refusal),
            })
            .collect();
        let mut state = ProduceState::new(responses);
        if findings.transaction.is_mixed() {
            self.appends.truncate(before);
            state.refuse_all(ErrorCode::INVALID_PRODUCER_ID_MAPPING);
        }
        let held = findings.conclude(origin, answers, transactional_id.as_deref());
        let holds_others = held.is_some();
        if holds_others {
            self.appends.truncate(before);
        }
        let timeout_ms: u64 = request.timeout_ms.saturate();
        let added = self.appends.get(before..).unwrap_or_default();
        // The append may still refuse the batch of an idempotent producer for its sequence number.
        let may_fail = state.has_errors()
            || added
                .iter()
                .any(|pending| pending.append.batch.header().has_producer_id());
        self.requests.push(CheckedRequest {
            token: origin.token,
            context: origin.context,
            acks,
            deadline: self.now.mono + Duration::from_millis(timeout_ms),
            state,
            held,
        });
        match acks {
            _ if holds_others => Added::HoldsOthers,
            Some(Acks::None) if may_fail => Added::MayClose,
            _ => Added::Plain,
        }
    }

    /// Appends the batches of all requests, and adds a reply for each request, up to the first that closes
    /// the connection. `dispatch_early` gets the outputs that others or these requests wait for.
    pub(crate) fn finish(
        &mut self,
        out: &mut Vec<Output>,
        replies: &mut Vec<Reply>,
        dispatch_early: &mut dyn FnMut(Vec<Output>, Early),
    ) {
        if !self.requests.is_empty() {
            if effort::has_turn() {
                effort::advance(&mut self.now);
            }
            // The buffers of a large batch must not outlast its turn.
            self.decompressor.give_back();
            effort::finish();
        }
        self.append(out, dispatch_early);
        self.append_restores(out);
        if out.iter().any(|output| matches!(output, Output::Sync(_))) {
            dispatch_early(std::mem::take(out), Early::BeforeReplies);
        }
        let mut closed = false;
        for request in self.requests.drain(..) {
            let CheckedRequest {
                token,
                context,
                acks,
                deadline,
                mut state,
                held,
            } = request;
            if closed {
                state.stop_waiting(token);
                continue;
            }
            let mut call = Call {
                node: self.node,
                now: self.now,
                connection: self.connection,
                token,
                context,
                client_id: "",
                out,
            };
            let reply = match acks {
                _ if let Some(held) = held => held.park(&mut call, deadline),
                Some(Acks::None) if state.has_errors() => {
                    state.report_dropped(&call);
                    Reply::Close
                }
                Some(Acks::None) => call.end_without_response(),
                _ => state.finish_or_park(&call, deadline),
            };
            closed = matches!(reply, Reply::Close);
            replies.push(reply);
        }
    }

    fn access<'o>(&self, origin: RequestOrigin<'o>) -> Access<'o>
    where
        'a: 'o,
    {
        self.node
            .access(
                self.connection,
                origin.context.api.key,
                &origin.context.api.rights,
            )
            .with_header(origin.context.header(origin.client_id))
    }

    fn add_topic(
        &mut self,
        origin: RequestOrigin<'_>,
        acks: Option<Acks>,
        index: usize,
        topic: TopicProduceData<'a>,
        findings: &mut Findings<'_>,
    ) -> TopicProduceResponse<'a> {
        let mut partition_responses = Vec::with_capacity(topic.partition_data.len());
        for data in &topic.partition_data {
            let position = ResponsePosition {
                topic: index,
                partition: partition_responses.len(),
            };
            let response = match self.check(origin, acks, (&topic, data), findings) {
                Ok((partition, append)) => {
                    self.appends.push(PendingAppend {
                        request: self.requests.len(),
                        position,
                        partition,
                        append,
                    });
                    PartitionProduceResponse::default()
                }
                Err(refused) => {
                    let connection = self.connection.facts.id;
                    note_refusal(
                        self.node,
                        self.now.mono,
                        connection,
                        (&topic, data),
                        refused.error_code,
                    );
                    refused
                }
            };
            partition_responses.push(PartitionProduceResponse {
                index: data.index,
                ..response
            });
        }
        TopicProduceResponse {
            name: topic.name,
            topic_id: topic.topic_id,
            partition_responses,
            ..TopicProduceResponse::default()
        }
    }

    /// Finds a partition, and validates the batch for it.
    #[expect(clippy::result_large_err, reason = "it is where it goes at once")]
    fn check(
        &mut self,
        origin: RequestOrigin<'_>,
        acks: Option<Acks>,
        (topic, data): (&TopicProduceData<'a>, &PartitionProduceData<'a>),
        findings: &mut Findings<'_>,
    ) -> Result<(Arc<Partition>, Append<'a>), PartitionProduceResponse<'static>> {
        let version = origin.context.version;
        let bare = |code| refused(ProduceRefusal::bare(code), None);
        let key = if version >= FIRST_WITH_TOPIC_IDS {
            TopicKey::Id(topic.topic_id)
        } else {
            TopicKey::Name(&topic.name)
        };
        let access = self.access(origin);
        let admitted = match &self.authorized {
            Some(last) if last.0 == topic.topic_id && last.1 == topic.name => last.with(key),
            _ => {
                let admitted = access.topic(key).map_err(bare)?;
                if access.is_restricted() {
                    self.authorized = Some(admitted.with((topic.topic_id, topic.name.clone())));
                }
                admitted
            }
        };
        let found = self.node.partitions().leader(admitted, data.index);
        let partition =
            found.map_err(|error| refused(ProduceRefusal::bare(error.error_code), error.leader))?;
        let acks = acks.ok_or_else(|| bare(ErrorCode::INVALID_REQUIRED_ACKS))?;
        system_topics::check_client(partition.topic(), origin.client_id, access).map_err(bare)?;
        effort::check().map_err(interrupted)?;
        let decompressor = self.decompressor.get(self.node.context().output_limit());
        let offer = Offer {
            records: bytes_of(data),
            produce_version: version,
            is_delivery: origin.client_id == client_ids::DELIVERY
                && access.allows(Operation::ClusterAction, Resource::Cluster),
        };
        let context = self.node.context();
        let check = || partition.check(self.now, offer, findings.schemas, context, decompressor);
        let (batch, schemas) = effort::metered(check).map_err(|refusal| match effort::check() {
            Ok(()) => refused_by(&partition, refusal),
            Err(reason) => interrupted(reason),
        })?;
        let producer = batch.header().producer_id();
        system_topics::check_batch(
            self.node,
            &partition,
            producer,
            bytes_of(data),
            decompressor,
        )
        .map_err(|refusal| refused_by(&partition, refusal))?;
        let is_repeated = match schemas {
            SchemaOutcome::Passed => false,
            SchemaOutcome::Repeated => true,
            SchemaOutcome::NeedsCatchUp => {
                // The request waits, so this response is not sent.
                findings.needs_catch_up = true;
                return Err(bare(ErrorCode::REQUEST_TIMED_OUT));
            }
            SchemaOutcome::Unfit(refusal) => return Err(refused(*refusal, None)),
            SchemaOutcome::Refused(refusal) => {
                findings.schema_refusals.push((partition, refusal.code));
                return Err(refused(*refusal, None));
            }
        };
        let to = destination(self.connection.facts.id, topic, data);
        if let Err(code) =
            (self.node.partitions().postponed).admit(self.now.mono, to, batch.header(), &partition)
        {
            let refusal = ProduceRefusal::by_log(code, partition.log().log_start_offset());
            return Err(refused_by(&partition, refusal));
        }
        let verification = findings
            .transaction
            .add(self.node, self.now, version, &partition, batch.header())
            .map_err(|refusal| refused_by(&partition, refusal))?;
        let append = Append {
            batch,
            sent_bytes: bytes_of(data).len(),
            acks: self
                .node
                .partitions()
                .pauses()
                .effective_acks(self.now.mono, &partition, acks),
            token: origin.token,
            verification,
            is_repeated,
            may_share_id: self.node.producer_ids().may_be_shared(producer),
        };
        Ok((partition, append))
    }

    /// Appends the batches of each partition together, in the order of their requests.
    fn append(
        &mut self,
        out: &mut Vec<Output>,
        dispatch_early: &mut dyn FnMut(Vec<Output>, Early),
    ) {
        // The sort is stable, so the batches of a partition keep their order.
        self.appends
            .sort_by_key(|pending| (pending.partition.topic_id(), pending.partition.index()));
        let is_same =
            |a: &PendingAppend<'_>, b: &PendingAppend<'_>| Arc::ptr_eq(&a.partition, &b.partition);
        let mut directory = None;
        for of_partition in self.appends.chunk_by(is_same) {
            let Some(PendingAppend { partition, .. }) = of_partition.first() else {
                continue;
            };
            let next = partition.directory();
            let is_other_disk = directory.replace(next).is_some_and(|before| before != next);
            let records = || {
                let headers = of_partition.iter().map(|it| it.append.batch.header());
                headers.map(|it| i64::from(it.records_count())).sum()
            };
            if !out.is_empty() && (is_other_disk || partition.append_would_flush(records)) {
                // The outputs wake consumers and order syncs for the partitions before this one.
                dispatch_early(std::mem::take(out), Early::BeforeNextDisk);
            }
            let appends = of_partition.iter().map(|pending| &pending.append);
            let outcomes = partition.append_each(self.now, appends, out);
            let mut written = None;
            for (pending, outcome) in of_partition.iter().zip(outcomes) {
                let Some(request) = self.requests.get_mut(pending.request) else {
                    continue;
                };
                if let Err(refusal) = &outcome
                    && let Some(topic) = request.state.topic_at(pending.position)
                {
                    let to = Destination {
                        connection: self.connection.facts.id,
                        topic,
                        index: partition.index().0,
                    };
                    let header = pending.append.batch.header();
                    (self.node.partitions().postponed).note(
                        self.now.mono,
                        to,
                        header,
                        refusal.code,
                    );
                }
                if let (Acks::None, Ok(produced)) = (pending.append.acks, &outcome) {
                    partition.note_unacknowledged(
                        self.connection.first_client_id(),
                        produced.base_offset,
                    );
                }
                // A producer whose records are refused still uses the topic.
                let lacks_acks = pending.append.acks == Acks::None;
                let (_, bytes, _) = written.get_or_insert((request.context.version, 0, lacks_acks));
                if outcome.is_ok() {
                    *bytes += pending.append.sent_bytes;
                    request
                        .state
                        .pacing
                        .note(self.now.mono, partition, pending.append.acks);
                }
                request.state.appended(pending.position, partition, outcome);
            }
            if let Some((version, bytes, lacks_acks)) = written {
                let transfer = Transfer::written(version, bytes).without_acks(lacks_acks);
                (self.node).note_traffic(self.now, self.connection, partition, transfer);
            }
        }
        self.appends.clear();
    }
}

impl Findings<'_> {
    /// Returns the request if it has to wait. Otherwise counts its refusals.
    fn conclude(
        self,
        origin: RequestOrigin<'_>,
        answers: &Answers,
        transactional_id: Option<&str>,
    ) -> Option<Box<Held>> {
        if self.needs_catch_up {
            return Some(Held::new(origin, answers, None));
        }
        let unverified = transactional_id.and_then(|id| self.transaction.unverified(origin, id));
        if unverified.is_some() {
            return Some(Held::new(origin, answers, unverified));
        }
        for (partition, code) in self.schema_refusals {
            partition.count_refused_append(code);
            partition.count_schema_refusal(code);
        }
        None
    }
}

fn destination<'t>(
    connection: u64,
    topic: &'t TopicProduceData<'_>,
    data: &PartitionProduceData<'_>,
) -> Destination<'t> {
    Destination {
        connection,
        topic: (topic.topic_id, &topic.name),
        index: data.index,
    }
}

impl Node {
    /// Notes that a test refuses the batches of `request` on `connection`, so that no later batch overtakes them.
    pub fn postpone_batches(
        &self,
        now: Mono,
        connection: u64,
        request: &ProduceRequest<'_>,
        code: ErrorCode,
    ) {
        for topic in &request.topic_data {
            for data in &topic.partition_data {
                note_refusal(self, now, connection, (topic, data), code);
            }
        }
    }
}

/// Notes that the batch of `data` is refused, so that no later one overtakes its retry.
#[cold]
fn note_refusal(
    node: &Node,
    now: Mono,
    connection: u64,
    (topic, data): (&TopicProduceData<'_>, &PartitionProduceData<'_>),
    code: ErrorCode,
) {
    if let Ok(header) = BatchHeader::parse(bytes_of(data)) {
        let to = destination(connection, topic, data);
        node.partitions().postponed.note(now, to, &header, code);
    }
}

/// The response for a batch that was not validated. Every client retries after this code, and knows that nothing was
/// appended.
#[cold]
fn interrupted(reason: effort::Interrupted) -> PartitionProduceResponse<'static> {
    let refusal = ProduceRefusal {
        message: Some(format!("The batch was not validated, since {reason}.")),
        ..ProduceRefusal::bare(ErrorCode::NOT_ENOUGH_REPLICAS)
    };
    refused(refusal, None)
}

fn refuse_topic<'a>(
    topic: TopicProduceData<'a>,
    refusal: &ProduceRefusal,
) -> TopicProduceResponse<'a> {
    let data = topic.partition_data.iter();
    TopicProduceResponse {
        name: topic.name,
        topic_id: topic.topic_id,
        partition_responses: data
            .map(|data| PartitionProduceResponse {
                index: data.index,
                ..refusal.clone().into()
            })
            .collect(),
        ..TopicProduceResponse::default()
    }
}

/// The records for a partition; null counts as empty.
fn bytes_of<'a>(data: &PartitionProduceData<'a>) -> &'a [u8] {
    match data.records {
        Some(Records::View(bytes)) => bytes,
        // Decoded requests have only `Records::View`.
        Some(Records::Shared(_)) | None => &[],
    }
}

/// First version with topic ids instead of names.
const FIRST_WITH_TOPIC_IDS: i16 = 13;
