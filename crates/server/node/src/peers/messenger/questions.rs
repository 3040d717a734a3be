//! Asks transaction coordinators whether partitions belong to a transaction, and adds them (AddPartitionsToTxn).
//!
//! Spec: KIP-890.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ottla_interbroker::{OutgoingRequest, RequestResult};
use ottla_metadata::Image;
use ottla_protocol::messages::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnResponse,
    add_partitions_to_txn_request::{AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction},
    add_partitions_to_txn_response::AddPartitionsToTxnResult,
};
use ottla_types::{BrokerId, ErrorCode, Mono, PartitionIndex, TopicPartition};

use crate::{
    messages::{Question, Verdict},
    node::Node,
    partitions::Output,
    topics::{TRANSACTION_TOPIC, transaction_coordinator_index},
};

/// First pause before a question is asked again. It doubles with each further one.
const FIRST_PAUSE: Duration = Duration::from_millis(1);

/// How often a question is asked again while the producer's last transaction is being completed.
#[derive(Clone, Copy, Debug)]
pub(super) struct Retries {
    /// `add.partitions.to.txn.retry.backoff.ms`.
    pub(super) longest_pause: Duration,
    /// `add.partitions.to.txn.retry.backoff.max.ms`.
    pub(super) limit: Duration,
}

/// A question that has to be asked, perhaps again.
#[derive(Debug)]
struct Queued {
    question: Question,
    not_before: Mono,
}

/// The questions that are not asked yet.
#[derive(Debug)]
pub(super) struct QuestionQueue {
    retries: Retries,
    queued: Vec<Queued>,
    /// When the first attempt of a question was, and the last pause, for each transactional id that is asked again.
    attempts: BTreeMap<Arc<str>, (Mono, Duration)>,
}

impl QuestionQueue {
    pub(super) const fn new(retries: Retries) -> Self {
        Self {
            retries,
            queued: Vec::new(),
            attempts: BTreeMap::new(),
        }
    }

    pub(super) fn add(&mut self, now: Mono, question: Question) {
        let is_same = |queued: &&mut Queued| {
            let other = &queued.question;
            other.transactional_id == question.transactional_id
                && other.producer == question.producer
                && other.adds == question.adds
        };
        if let Some(queued) = self.queued.iter_mut().find(is_same) {
            queued.question.partitions.extend(question.partitions);
            queued.question.tokens.extend(question.tokens);
            return;
        }
        self.queued.push(Queued {
            question,
            not_before: now,
        });
    }

    pub(super) fn deadlines(&self) -> impl Iterator<Item = Mono> {
        self.queued.iter().map(|queued| queued.not_before)
    }

    /// Takes the questions that can be asked now, by the broker of their coordinator: one for each transactional
    /// id, since the response does not tell them apart.
    pub(super) fn take_due(
        &mut self,
        node: &Node,
        now: Mono,
        is_busy: impl Fn(BrokerId) -> bool,
        out: &mut Vec<Output>,
    ) -> BTreeMap<BrokerId, Vec<Question>> {
        let mut due: BTreeMap<BrokerId, Vec<Question>> = BTreeMap::new();
        if self.queued.is_empty() {
            return due;
        }
        let image = node.image();
        let mut named = BTreeSet::new();
        for queued in std::mem::take(&mut self.queued) {
            let id = &queued.question.transactional_id;
            if queued.not_before > now || named.contains(id) {
                self.queued.push(queued);
                continue;
            }
            match coordinator_of(&image, id) {
                None => {
                    let verdict = Verdict::All(ErrorCode::COORDINATOR_NOT_AVAILABLE);
                    node.verified(&queued.question, &verdict, out);
                }
                Some(broker) if is_busy(broker) => self.queued.push(queued),
                Some(broker) => {
                    named.insert(Arc::clone(id));
                    due.entry(broker).or_default().push(queued.question);
                }
            }
        }
        due
    }

    pub(super) fn on_answer(
        &mut self,
        node: &Node,
        now: Mono,
        questions: Vec<Question>,
        result: &RequestResult,
        out: &mut Vec<Output>,
    ) {
        let response = match result {
            RequestResult::Answered(answer) => answer
                .read(AddPartitionsToTxnResponse::decode)
                .ok_or(ErrorCode::UNKNOWN_SERVER_ERROR),
            // As in Apache Kafka, transactions are not verified if the coordinator is older than that.
            RequestResult::Unsupported => Err(ErrorCode::NONE),
            _ => Err(ErrorCode::NETWORK_EXCEPTION),
        };
        for question in questions {
            let verdict = match &response {
                Ok(response) => verdict(response, &question),
                Err(code) => Verdict::All(*code),
            };
            if question.adds && verdict.says_concurrent() && self.ask_again(now, &question) {
                continue;
            }
            self.attempts.remove(&question.transactional_id);
            node.verified(&question, &verdict, out);
        }
    }

    /// Queues a question again, unless it was asked for too long already.
    fn ask_again(&mut self, now: Mono, question: &Question) -> bool {
        let id = &question.transactional_id;
        let (since, pause) = match self.attempts.get(id) {
            Some((since, pause)) => (*since, (*pause * 2).min(self.retries.longest_pause)),
            None => (now, FIRST_PAUSE.min(self.retries.longest_pause)),
        };
        if now.since(since) >= self.retries.limit {
            return false;
        }
        self.attempts.insert(Arc::clone(id), (since, pause));
        self.queued.push(Queued {
            question: question.clone(),
            not_before: now + pause,
        });
        true
    }
}

/// The broker that coordinates a transactional id.
fn coordinator_of(image: &Image, transactional_id: &str) -> Option<BrokerId> {
    let topic = image.topics().by_name(TRANSACTION_TOPIC)?;
    let index = transaction_coordinator_index(image, transactional_id)?;
    topic.partition(index)?.leader
}

pub(super) fn request(questions: &[Question]) -> OutgoingRequest {
    let transactions = questions.iter().map(|question| {
        let topics = by_topic(&question.partitions).into_iter();
        let topics = topics.map(|(name, partitions)| AddPartitionsToTxnTopic {
            name: name.to_string().into(),
            partitions,
            ..AddPartitionsToTxnTopic::default()
        });
        AddPartitionsToTxnTransaction {
            transactional_id: question.transactional_id.to_string().into(),
            producer_id: question.producer.id.0,
            producer_epoch: question.producer.epoch.0,
            verify_only: !question.adds,
            topics: topics.collect(),
            ..AddPartitionsToTxnTransaction::default()
        }
    });
    // Cannot be encoded at versions for clients, so that older brokers are not asked.
    OutgoingRequest::new(AddPartitionsToTxnRequest {
        transactions: transactions.collect(),
        ..AddPartitionsToTxnRequest::default()
    })
}

/// The indexes of the partitions of each topic.
pub(super) fn by_topic<'p>(
    partitions: impl IntoIterator<Item = &'p TopicPartition>,
) -> BTreeMap<&'p str, Vec<i32>> {
    let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for partition in partitions {
        let indexes = topics.entry(&partition.topic).or_default();
        indexes.push(partition.partition.0);
    }
    topics
}

fn verdict(response: &AddPartitionsToTxnResponse<'_>, question: &Question) -> Verdict {
    if !response.error_code.is_none() {
        return Verdict::All(response.error_code);
    }
    let is_asked = |result: &&AddPartitionsToTxnResult<'_>| {
        result.transactional_id == *question.transactional_id
    };
    let results = response.results_by_transaction.iter().filter(is_asked);
    let mut codes = BTreeMap::new();
    for topic in results.flat_map(|result| &result.topic_results) {
        for result in &topic.results_by_partition {
            let partition = TopicPartition {
                topic: topic.name.as_ref().into(),
                partition: PartitionIndex(result.partition_index),
            };
            codes.insert(partition, ErrorCode(result.partition_error_code));
        }
    }
    Verdict::Each(codes)
}
