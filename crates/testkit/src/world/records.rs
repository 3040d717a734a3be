//! Producers and consumers of a replicated topic.
//!
//! Each producer is idempotent and has one batch in flight, which it sends again until it is acknowledged.
//! Consumers fetch from any replica. All requests and results are added to the history.

use std::time::Duration;

use ottla_metadata::Image;
use ottla_protocol::messages::{
    AlterPartitionReassignmentsRequest, CreateTopicsRequest, FetchResponse, ProduceResponse,
    alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic},
    create_topics_request::CreatableTopic,
};
use ottla_types::{BrokerId, Mono, PartitionIndex, RequestToken, SplitMix64, TopicPartition};

use super::{Bug, replicas::everything};
use crate::{
    Answer, TestNode,
    client::{Sequence, batch, fetch_request, produce_request, records_of},
    history::{Event, History},
};

/// The topic.
pub(super) const TOPIC: &str = "records";
pub(super) const PARTITIONS: i32 = 2;
const PRODUCERS: i32 = 3;
/// The last versions of Produce and Fetch with topic names instead of ids.
const PRODUCE: i16 = 12;
pub(super) const FETCH: i16 = 12;
/// Request timeout of a client.
pub(super) const PATIENCE: Duration = Duration::from_secs(8);

/// A request: the place of its node, and its token there.
pub(super) type Asked = (usize, RequestToken);

/// A partition of the topic.
pub(super) fn partition(index: i32) -> TopicPartition {
    TopicPartition::new(TOPIC, PartitionIndex(index))
}

/// The place of the node that leads a partition of the topic.
pub(super) fn leader_of(image: &Image, index: i32) -> Option<usize> {
    let topic = image.topics().by_name(TOPIC)?;
    topic
        .partition(PartitionIndex(index))?
        .leader
        .and_then(place_of)
}

fn place_of(id: BrokerId) -> Option<usize> {
    usize::try_from(id.0 - 1).ok()
}

#[derive(Debug)]
struct Producer {
    number: u32,
    partition: i32,
    sequence: i32,
    /// The unacknowledged record, and how often it was sent.
    value: Option<String>,
    tries: u32,
    asked: Option<(Asked, Mono)>,
    /// Earliest time of the next request.
    next: Mono,
}

#[derive(Debug)]
struct Reader {
    number: u32,
    partition: i32,
    position: i64,
    asked: Option<(Asked, Mono)>,
}

#[derive(Debug)]
pub(super) struct Records {
    random: SplitMix64,
    replicas: usize,
    producers: Vec<Producer>,
    readers: Vec<Reader>,
    values: u64,
    has_asked_for_topic: bool,
    bug: Option<Bug>,
}

impl Records {
    pub(super) fn new(seed: u64, nodes: usize, bug: Option<Bug>) -> Self {
        let producer = |number: i32| Producer {
            number: number.unsigned_abs(),
            partition: number % PARTITIONS,
            sequence: 0,
            value: None,
            tries: 0,
            asked: None,
            next: Mono(0),
        };
        let reader = |partition: i32| Reader {
            number: partition.unsigned_abs(),
            partition,
            position: 0,
            asked: None,
        };
        Self {
            random: SplitMix64::new(seed),
            replicas: nodes.min(3),
            producers: (0..PRODUCERS).map(producer).collect(),
            readers: (0..PARTITIONS).map(reader).collect(),
            values: 0,
            has_asked_for_topic: false,
            bug,
        }
    }

    pub(super) const fn written(&self) -> u64 {
        self.values
    }

    pub(super) fn pause(&mut self) -> Duration {
        Duration::from_millis(5 + self.random.below(60))
    }

    /// Creates the topic. Once it exists, reassigns its partitions now and then.
    pub(super) fn administer(&mut self, node: &mut TestNode) {
        if node.node().image().topics().by_name(TOPIC).is_some() {
            if self.random.below(100) == 0 {
                self.reassign(node);
            }
            return;
        }
        if self.has_asked_for_topic && self.random.below(50) > 0 {
            return;
        }
        self.has_asked_for_topic = true;
        let topic = CreatableTopic {
            name: TOPIC.into(),
            num_partitions: PARTITIONS,
            replication_factor: i16::try_from(self.replicas).unwrap_or(1),
            ..CreatableTopic::default()
        };
        let request = CreateTopicsRequest {
            topics: vec![topic],
            timeout_ms: 20_000,
            ..CreateTopicsRequest::default()
        };
        node.put(7, &request);
    }

    /// Reassigns a random partition to two replicas or to all, in random order.
    fn reassign(&mut self, node: &mut TestNode) {
        let count = self.replicas as u64;
        let first = self.random.below(count);
        let replicas = (0..count).map(|place| i32::try_from((first + place) % count + 1));
        let mut replicas: Vec<i32> = replicas.filter_map(Result::ok).collect();
        if self.random.below(2) == 0 {
            replicas.truncate(2);
        }
        let index = self.random.below(u64::from(PARTITIONS.unsigned_abs()));
        let partition = ReassignablePartition {
            partition_index: i32::try_from(index).unwrap_or(0),
            replicas: Some(replicas),
            ..ReassignablePartition::default()
        };
        let request = AlterPartitionReassignmentsRequest {
            topics: vec![ReassignableTopic {
                name: TOPIC.into(),
                partitions: vec![partition],
                ..ReassignableTopic::default()
            }],
            ..AlterPartitionReassignmentsRequest::default()
        };
        node.put(1, &request);
    }

    /// The clients that can send a request now, with the place of the node it goes to according to `image`.
    pub(super) fn wishes(
        &mut self,
        now: Mono,
        image: &Image,
        history: &mut History,
    ) -> Vec<(usize, Client)> {
        let Some(topic) = image.topics().by_name(TOPIC) else {
            return Vec::new();
        };
        let mut wishes = Vec::new();
        for (number, producer) in self.producers.iter_mut().enumerate() {
            producer.asked.take_if(|(_, until)| *until <= now);
            if producer.asked.is_some() || producer.next > now {
                continue;
            }
            if producer.value.is_none() {
                let value = format!("{}-{}", producer.number, producer.sequence);
                let event = Event::Send {
                    producer: producer.number,
                    partition: partition(producer.partition),
                    value: value.clone(),
                    transaction: None,
                };
                history.note(now, event);
                producer.value = Some(value);
            }
            let place = leader_of(image, producer.partition);
            wishes.extend(place.map(|place| (place, Client::Producer(number))));
        }
        for (number, reader) in self.readers.iter_mut().enumerate() {
            reader.asked.take_if(|(_, until)| *until <= now);
            let replicas = topic.partition(PartitionIndex(reader.partition));
            let replicas = replicas.map(|it| it.replicas.clone()).unwrap_or_default();
            let some = self.random.below(replicas.len().max(1) as u64);
            let some = replicas.get(usize::try_from(some).unwrap_or(0));
            if reader.asked.is_none()
                && let Some(place) = some.copied().and_then(place_of)
            {
                wishes.push((place, Client::Reader(number)));
            }
        }
        wishes
    }

    /// Sends the next request of a client.
    pub(super) fn ask(&mut self, now: Mono, client: Client, place: usize, node: &mut TestNode) {
        let until = now + PATIENCE;
        match client {
            Client::Producer(number) => {
                if let Some(producer) = self.producers.get_mut(number)
                    && let Some(value) = &producer.value
                {
                    let sequence = Sequence {
                        id: 1000 + i64::from(producer.number),
                        epoch: 0,
                        next: producer.sequence,
                    };
                    let sequence =
                        Some(sequence).filter(|_| self.bug != Some(Bug::ForgetsProducers));
                    let bytes = batch(node.now().wall, &[value], sequence);
                    let batches = [(producer.partition, bytes)];
                    let acks = if self.bug == Some(Bug::LeaderAcknowledgesAlone) {
                        1
                    } else {
                        -1
                    };
                    let token = node.put(PRODUCE, &produce_request(acks, TOPIC, &batches));
                    producer.asked = Some(((place, token), until));
                    producer.tries += 1;
                }
            }
            Client::Reader(number) => {
                if let Some(reader) = self.readers.get_mut(number) {
                    let request = fetch_request(TOPIC, reader.partition, reader.position);
                    let token = node.put(FETCH, &request);
                    reader.asked = Some(((place, token), until));
                }
            }
        }
    }

    /// Processes the answers of a node.
    pub(super) fn collect(
        &mut self,
        now: Mono,
        place: usize,
        node: &mut TestNode,
        history: &mut History,
    ) {
        for producer in &mut self.producers {
            let asked = producer.asked.filter(|((of, _), _)| *of == place);
            let Some(answer) = asked.and_then(|((_, token), _)| node.answer(token)) else {
                continue;
            };
            producer.asked = None;
            producer.next = now + Duration::from_millis(1 + self.random.below(100));
            let Answer::Response(response) = answer else {
                continue;
            };
            let response = response.read(ProduceResponse::decode);
            let topic = response.responses.first().expect("the topic");
            let partition = topic.partition_responses.first().expect("the partition");
            if partition.error_code.is_none()
                && let Some(value) = producer.value.take()
            {
                let tries = std::mem::take(&mut producer.tries);
                let is_wrong = self.bug == Some(Bug::MisplacesRepeatedRecords) && tries > 1;
                let offset = partition.base_offset + i64::from(is_wrong);
                history.note(now, Event::Acknowledged { value, offset });
                self.values += 1;
                producer.sequence += 1;
            }
        }
        for reader in &mut self.readers {
            let asked = reader.asked.filter(|((of, _), _)| *of == place);
            let Some(answer) = asked.and_then(|((_, token), _)| node.answer(token)) else {
                continue;
            };
            reader.asked = None;
            let Answer::Response(response) = answer else {
                continue;
            };
            let response = response.read(FetchResponse::decode);
            let topic = response.responses.first().expect("the topic");
            let data = topic.partitions.first().expect("the partition");
            let mut records = records_of(data);
            if self.bug == Some(Bug::ShowsUncommitted) {
                records = everything(node, TOPIC, reader.partition);
            }
            for (offset, value) in records {
                if offset < reader.position {
                    continue;
                }
                reader.position = offset + 1;
                let event = Event::Read {
                    reader: reader.number,
                    partition: partition(reader.partition),
                    offset,
                    value,
                    is_isolated: false,
                };
                history.note(now, event);
            }
            // Now and then it starts from the beginning again.
            if self.random.below(200) == 0 {
                reader.position = 0;
                let event = Event::Seek {
                    reader: reader.number,
                    partition: partition(reader.partition),
                    offset: 0,
                };
                history.note(now, event);
            }
        }
    }

    /// Forgets the requests to a node that has crashed.
    pub(super) fn lost(&mut self, place: usize) {
        let asked = self.producers.iter_mut().map(|it| &mut it.asked);
        let asked = asked.chain(self.readers.iter_mut().map(|it| &mut it.asked));
        for asked in asked {
            asked.take_if(|((of, _), _)| *of == place);
        }
    }
}

/// A client, by its index.
#[derive(Clone, Copy, Debug)]
pub(super) enum Client {
    Producer(usize),
    Reader(usize),
}
