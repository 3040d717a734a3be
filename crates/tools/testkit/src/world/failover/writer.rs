//! An idempotent producer that writes one record at a time with `acks=all`, and measures the wait for each.
//!
//! It sends a record again every half second, each time after it has asked another broker for metadata. Its requests
//! to a silent node get no response.

use std::{collections::BTreeMap, time::Duration};

use ottla_protocol::{
    Request, encode_request,
    messages::{ProduceResponse, RequestHeader},
};
use ottla_types::{BrokerId, LeaderEpoch, Mono, PartitionIndex};

use crate::{
    Response, Sequence, batch,
    history::Event,
    produce_request,
    world::{
        self, Phase,
        clients::{FIRST_ID, PRODUCE, TOPIC, partition},
        layout::place_of,
        network::Parcel,
        tasks::Client,
        timeline::Change,
    },
};

const RETRY_INTERVAL: Duration = Duration::from_millis(500);
/// The longest pause between an acknowledgement and the next record.
const MAX_PAUSE_MS: u64 = 400;
/// Waits from this length on appear in the timeline.
const NOTABLE_WAIT: Duration = Duration::from_secs(1);

/// The waits of all writers for acknowledgements.
#[derive(Debug, Default)]
pub(in crate::world) struct Waits {
    /// The time at which the unacknowledged record of each partition was first sent.
    pending: BTreeMap<i32, Mono>,
    /// The longest wait that has ended, and its partition.
    longest: (Duration, i32),
}

impl Waits {
    /// The longest wait, which may still last, and its partition.
    pub(super) fn longest(&self, now: Mono) -> (Duration, i32) {
        let pending = self.pending.iter();
        let pending = pending.map(|(index, since)| (now.since(*since), *index));
        pending.fold(self.longest, Ord::max)
    }
}

/// Writes to a partition until [`Phase::Rest`].
pub(super) async fn run(client: &Client, index: i32) {
    let mut writer = Writer {
        client,
        index,
        leader: (LeaderEpoch::NONE, client.leader(TOPIC, index).await),
        informant: 0,
    };
    let producer = index.cast_unsigned();
    let mut sequence = Sequence {
        id: FIRST_ID + i64::from(index),
        epoch: 0,
        next: 0,
    };
    while client.phase() != Phase::Rest {
        let (value, began) = (format!("{index}-{}", sequence.next), client.now());
        client.note(Event::Send {
            producer,
            partition: partition(index),
            value: value.clone(),
            transaction: None,
        });
        client.world().waits.pending.insert(index, began);
        let bytes = batch(client.world().wall_time(), &[&value], Some(sequence));
        let offset = writer.write(bytes).await;
        client.note(Event::Acknowledged { value, offset });
        {
            let mut world = client.world();
            let (now, wait) = (world.now, world.now.since(began));
            world.ledger.acknowledge(producer, index, offset);
            world.report.seen.records += 1;
            world.waits.pending.remove(&index);
            world.waits.longest = world.waits.longest.max((wait, index));
            if wait >= NOTABLE_WAIT {
                world.timeline.add(now, Change::Acknowledged(index, wait));
            }
        }
        sequence.next += 1;
        client.pause(MAX_PAUSE_MS).await;
    }
}

struct Writer<'a> {
    client: &'a Client,
    index: i32,
    /// The latest leader that the writer knows of, after its epoch.
    leader: (LeaderEpoch, BrokerId),
    /// The index of the broker that was last asked for metadata.
    informant: usize,
}

impl Writer<'_> {
    /// Sends a batch until it is acknowledged. Returns its offset.
    async fn write(&mut self, bytes: Vec<u8>) -> i64 {
        let batches = [(self.index, bytes)];
        let request = produce_request(-1, TOPIC, &batches);
        loop {
            let retry_at = self.client.now() + RETRY_INTERVAL;
            if let Some(response) = self.send(&request, retry_at).await {
                let response = response.read(ProduceResponse::decode);
                let outcome = &response.responses[0].partition_responses[0];
                if outcome.error_code.is_none() {
                    return outcome.base_offset;
                }
                let (index, (_, leader), code) = (self.index, self.leader, outcome.error_code);
                tracing::debug!("Broker {leader} refuses a record for {TOPIC}-{index}: {code}");
            }
            self.client.sleep(retry_at.since(self.client.now())).await;
            self.refresh_leader();
        }
    }

    /// Sends a request to the leader, and waits for the response until `deadline`.
    async fn send(&self, request: &impl Request, deadline: Mono) -> Option<Response> {
        let (client, place) = (self.client, place_of(self.leader.1.0));
        let resumes_at = client.world().machines[place].paused_until;
        if resumes_at >= deadline {
            // The request stays in the socket's buffer, and the node handles it after the pause.
            let frame = encode_request(PRODUCE, &RequestHeader::default(), request);
            let frame = frame.expect("a valid request").to_vec();
            let frame = frame.expect("requests have no file ranges").split_off(4);
            let event = world::Event::Arrive(place, Parcel::Abandoned(frame));
            client.world().at(resumes_at, event);
            return None;
        }
        if resumes_at > client.now() {
            client.sleep(resumes_at.since(client.now())).await;
        }
        let timeout = deadline.since(client.now());
        let response = client.exchange(place, PRODUCE, request, timeout).await;
        response.filter(|_| !client.world().machines[place].is_unplugged)
    }

    /// Asks the next broker other than the leader. It may be silent, or have outdated metadata.
    fn refresh_leader(&mut self) {
        let world = self.client.world();
        let count = world.machines.len();
        let mut places = (1..=count).map(|step| (self.informant + step) % count);
        let is_other = |place| place != place_of(self.leader.1.0);
        let next = places.find(|place| is_other(*place) && world.machines[*place].is_broker());
        self.informant = next.expect("several brokers");
        let machine = &world.machines[self.informant];
        let Some(node) = machine.node.as_ref().filter(|_| machine.answers(world.now)) else {
            return;
        };
        let image = node.node().image();
        let topic = image.topics().by_name(TOPIC);
        if let Some(state) = topic.and_then(|it| it.partition(PartitionIndex(self.index)))
            && let Some(leader) = state.leader
        {
            self.leader = self.leader.max((state.leader_epoch, leader));
        }
    }
}
