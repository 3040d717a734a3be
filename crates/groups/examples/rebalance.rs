//! A rebalance of a consumer group (KIP-848), driven by hand.
//!
//! [`Coordinator`] has no sockets, disk or clock. This program plays all three, and the consumers too. It shows that
//! a partition moves only after its old owner has given it up, and that the log is enough to restore the group.
//!
//! ```sh
//! cargo run -p ottla-groups --example rebalance
//! ```
#![allow(clippy::print_stdout, reason = "an example")]

use std::{error::Error, sync::Arc, time::Duration};

use ottla_groups::{
    Call, Coordinator, ErrorCode, GroupConfig, GroupReply, GroupRequest, KeyValue, Now, Offset,
    Output, RequestToken, Topic, Topics, Uuid,
    messages::{ConsumerGroupHeartbeatRequest, consumer_group_heartbeat_request::TopicPartitions},
};

type Result<T> = std::result::Result<T, Box<dyn Error>>;

const TOPIC: &str = "orders";
const TOPIC_ID: Uuid = Uuid([7; 16]);

fn main() -> Result<()> {
    let mut broker = Broker::start(Now::default(), Vec::new())?;
    let (mut alice, mut bob) = (Consumer::new("alice"), Consumer::new("bob"));

    println!("Alice joins, and gets all partitions.");
    alice.heartbeat(&mut broker)?;
    assert_eq!(alice.partitions, [0, 1, 2, 3]);

    println!("Bob joins, but his partitions still belong to Alice.");
    broker.wait(5)?;
    bob.heartbeat(&mut broker)?;
    assert!(bob.partitions.is_empty());

    println!("Alice is told to give up two. Bob gets them once she has confirmed that.");
    alice.heartbeat(&mut broker)?;
    bob.heartbeat(&mut broker)?;
    assert_eq!((alice.partitions.len(), bob.partitions.len()), (2, 0));
    alice.heartbeat(&mut broker)?;
    bob.heartbeat(&mut broker)?;
    let mut all = [alice.partitions.clone(), bob.partitions.clone()].concat();
    all.sort_unstable();
    assert_eq!((bob.partitions.len(), all), (2, vec![0, 1, 2, 3]));

    println!(
        "A new coordinator loads the {} records of the log. Nothing moves.",
        broker.log.len()
    );
    let mut broker = Broker::start(broker.now, broker.log)?;
    let before = bob.partitions.clone();
    bob.heartbeat(&mut broker)?;
    assert_eq!(bob.partitions, before);

    println!("Alice stops sending heartbeats. Her session ends after 45 s, and Bob takes over.");
    for _ in 0..2 {
        broker.wait(30)?;
        bob.heartbeat(&mut broker)?;
    }
    assert_eq!(bob.partitions, [0, 1, 2, 3]);
    Ok(())
}

/// The parts of a broker that a coordinator needs.
struct Broker {
    coordinator: Coordinator,
    now: Now,
    /// Stands for a partition of `__consumer_offsets`.
    log: Vec<KeyValue>,
}

impl Broker {
    fn start(now: Now, log: Vec<KeyValue>) -> Result<Self> {
        // A real broker passes a random seed, since member ids are derived from it.
        let mut coordinator = Coordinator::try_new(GroupConfig::default(), 42)?;
        for ((key, value), offset) in log.iter().zip(0..) {
            coordinator.load(key, value.as_deref(), Offset(offset))?;
        }
        // One entry per partition, with the racks of its replicas: four partitions and no racks.
        let racks: [Vec<&str>; 4] = Default::default();
        let mut topics = Topics::default();
        topics.insert(Offset(0), Topic::new(TOPIC, TOPIC_ID, &racks));
        coordinator.topics_changed(Arc::new(topics));
        coordinator.loaded(now);
        Ok(Self {
            coordinator,
            now,
            log,
        })
    }

    fn call(&mut self, client_id: &str, request: &GroupRequest) -> Result<GroupReply> {
        let call = Call {
            // The reply carries this token. With one request at a time, it can always be the same.
            token: RequestToken(1),
            api_version: 1,
            client_id,
            client_host: "/127.0.0.1",
        };
        self.coordinator.handle(self.now, call, request);
        Ok(self.carry_out_outputs()?.ok_or("no reply")?)
    }

    /// Advances the clock. A real broker calls `tick` at [`Coordinator::next_deadline`].
    fn wait(&mut self, seconds: u32) -> Result<()> {
        self.now.mono = self.now.mono + Duration::from_secs(seconds.into());
        self.now.wall.0 += i64::from(seconds) * 1000;
        self.coordinator.tick(self.now);
        self.carry_out_outputs()?;
        Ok(())
    }

    /// Returns the reply among the outputs, if there is one.
    fn carry_out_outputs(&mut self) -> Result<Option<GroupReply>> {
        let mut last_reply = None;
        while let Some(output) = self.coordinator.poll_output() {
            match output {
                // The coordinator holds back its reply until the records are reported as committed.
                Output::Append { write, records, .. } => {
                    self.log.extend(records);
                    self.coordinator.committed(self.now, write);
                }
                Output::Reply { reply, .. } => last_reply = Some(reply),
                // The others are for subscriptions by regular expression, share groups and streams groups.
                other => return Err(format!("unexpected output: {other:?}").into()),
            }
        }
        Ok(last_reply)
    }
}

struct Consumer {
    name: &'static str,
    /// 0 asks to join the group.
    epoch: i32,
    partitions: Vec<i32>,
}

impl Consumer {
    fn new(name: &'static str) -> Self {
        Self {
            name,
            epoch: 0,
            partitions: Vec::new(),
        }
    }

    /// Reports the partitions that this consumer owns, and adopts the assignment in the response.
    fn heartbeat(&mut self, broker: &mut Broker) -> Result<()> {
        let owned = (!self.partitions.is_empty()).then(|| TopicPartitions {
            topic_id: TOPIC_ID,
            partitions: self.partitions.clone(),
            ..TopicPartitions::default()
        });
        let request = GroupRequest::ConsumerGroupHeartbeat(ConsumerGroupHeartbeatRequest {
            group_id: "billing".into(),
            member_id: self.name.into(),
            member_epoch: self.epoch,
            rebalance_timeout_ms: 300_000,
            subscribed_topic_names: Some(vec![TOPIC.into()]),
            topic_partitions: Some(owned.into_iter().collect()),
            ..ConsumerGroupHeartbeatRequest::default()
        });
        let response = match broker.call(self.name, &request)? {
            GroupReply::ConsumerGroupHeartbeat(it) if it.error_code == ErrorCode::NONE => it,
            other => return Err(format!("the heartbeat failed: {other:?}").into()),
        };
        self.epoch = response.member_epoch;
        // A real consumer commits the offsets of the partitions that it loses before its next heartbeat.
        if let Some(assignment) = response.assignment {
            let topics = assignment.topic_partitions.into_iter();
            self.partitions = topics.flat_map(|topic| topic.partitions).collect();
        }
        println!(
            "  {:5} epoch {}, partitions {:?}",
            self.name, self.epoch, self.partitions
        );
        Ok(())
    }
}

#[test]
fn the_example_passes_its_own_checks() -> Result<()> {
    main()
}
