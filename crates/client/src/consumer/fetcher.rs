//! Fetches records. There is at most one request in flight to each broker, and the next one is sent
//! before the application reads the records of the last. An error delays only the partitions that have it.
//!
//! A partition is read from its leader, or from the follower that the leader names because it is in the
//! consumer's rack (KIP-392): until that follower fails, the leader changes, or the metadata would be too old.

mod response;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, OnceLock},
    time::Duration,
};

use ottla_types::{LeaderEpoch, TopicPartition, Uuid};
use tokio::{
    task::JoinSet,
    time::{Instant, sleep_until, timeout_at},
};

use super::{
    AutoOffsetReset, ConsumerConfig, PartitionBatches, Place, Position,
    batch_fetcher::{FetchPosition, request, roles},
};
use crate::{
    ClientError, Cluster, ClusterMetadata, PartitionMetadata, clock, cluster::Abandon,
    connection::Reply,
};

/// The time without records from a broker after which another one is asked whether it has been replaced. A leader that
/// is cut off from the controller keeps answering fetches.
const QUIET_CHECK_INTERVAL: Duration = Duration::from_secs(5);

pub(super) type Positions = BTreeMap<TopicPartition, Position>;

/// A partition in a request.
#[derive(Debug)]
struct Asked {
    partition: TopicPartition,
    topic_id: Uuid,
    place: Place,
    leader_epoch: i32,
    route: Route,
}

/// The kind of broker that a partition is fetched from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Route {
    /// The leader, which compares the epoch of the position with its log.
    Leader,
    /// Like `Leader`, for the first time. The request has no rack, since a leader that names a follower skips the
    /// comparison.
    Validating,
    /// A follower. It gets no epoch, since its log may just be behind.
    Follower,
    /// A leader whose epoch is lower than that of the position, so it has probably been replaced.
    Outdated,
    /// Like `Outdated`, but no newer leader has appeared, so the epoch of the position is from another log.
    ForeignEpoch,
}

#[derive(Debug)]
struct Answer {
    broker: i32,
    asked: Vec<Asked>,
    reply: Result<Reply, ClientError>,
}

/// The state of the fetches of one partition.
#[derive(Debug, Default)]
struct Reading {
    /// The follower that the partition is read from, and until when.
    follower: Option<(i32, Instant)>,
    /// After an error, the partition is not fetched before this time.
    resume_at: Option<Instant>,
    /// The turn in which the partition last returned records. Requests are ordered by it, so that
    /// no partition can use up `fetch.max.bytes` every time.
    served: u64,
    /// The leader epoch of the last successful fetch.
    validated: Option<i32>,
    /// The time since which the epoch of the position is higher than that of the leader.
    ahead_since: Option<Instant>,
    /// The position after the records that were last returned, and their [`PartitionBatches::failed_at`].
    returned: Option<(Place, Arc<OnceLock<i64>>)>,
}

impl Reading {
    /// The broker to fetch `place` from. A newer leader than the one in `known` is awaited for up to `patience`.
    fn route(
        &mut self,
        place: Place,
        known: &PartitionMetadata,
        patience: Duration,
        now: Instant,
    ) -> (i32, Route) {
        if known.leader_epoch >= 0 && place.epoch > Some(LeaderEpoch(known.leader_epoch)) {
            let since = *self.ahead_since.get_or_insert(now);
            if now.duration_since(since) < patience {
                return (known.leader, Route::Outdated);
            }
            return (known.leader, Route::ForeignEpoch);
        }
        self.ahead_since = None;
        let is_valid = place.topic_id.is_some() && self.validated == Some(known.leader_epoch);
        if place.epoch.is_some() && !is_valid {
            self.follower = None;
            return (known.leader, Route::Validating);
        }
        match self.follower {
            Some((id, until)) if until > now && id != known.leader => (id, Route::Follower),
            _ => (known.leader, Route::Leader),
        }
    }

    /// `place`, or the first record before it that the application could not decode.
    fn rewound(&self, place: Place) -> Place {
        let returned = self.returned.as_ref().filter(|(end, _)| *end == place);
        match returned.and_then(|(_, failed_at)| failed_at.get()) {
            Some(&offset) => Place {
                offset,
                epoch: None,
                ..place
            },
            None => place,
        }
    }
}

#[derive(Debug)]
pub(super) struct Fetcher {
    cluster: Arc<Cluster>,
    config: ConsumerConfig,
    in_flight: JoinSet<Answer>,
    /// The brokers to which a request is in flight.
    busy: BTreeSet<i32>,
    /// The time at which each broker last returned records, or was last checked for a replacement.
    quiet_since: BTreeMap<i32, Instant>,
    /// The checks of quiet brokers. Each returns whether its broker has been replaced.
    checks: JoinSet<bool>,
    readings: BTreeMap<TopicPartition, Reading>,
    /// Whether the metadata has to be requested again.
    stale: bool,
    turn: u64,
    /// The error of a partition at a place, held back until the records that came with it are returned.
    deferred: Option<(TopicPartition, Place, ClientError)>,
    /// The last position of each partition that was reset because it no longer existed.
    pub(super) resets: BTreeMap<TopicPartition, i64>,
}

impl Fetcher {
    pub(super) fn new(cluster: Arc<Cluster>, config: ConsumerConfig) -> Self {
        Self {
            cluster,
            config,
            in_flight: JoinSet::new(),
            busy: BTreeSet::new(),
            quiet_since: BTreeMap::new(),
            checks: JoinSet::new(),
            readings: BTreeMap::new(),
            stale: false,
            turn: 0,
            deferred: None,
            resets: BTreeMap::new(),
        }
    }

    /// Whether the metadata has turned out to be outdated since the last call.
    pub(super) fn take_stale(&mut self) -> bool {
        while let Some(checked) = self.checks.try_join_next() {
            self.stale |= matches!(checked, Ok(true));
        }
        std::mem::take(&mut self.stale)
    }

    /// Drops the requests in flight, and the responses that no poll has taken.
    pub(super) fn discard(&mut self) {
        self.in_flight = JoinSet::new();
        self.busy.clear();
    }

    /// `place`, or the first record of the last poll that the application could not decode.
    pub(super) fn rewound(&self, partition: &TopicPartition, place: Place) -> Place {
        let reading = self.readings.get(partition);
        reading.map_or(place, |reading| reading.rewound(place))
    }

    /// The records in the next response; none if no response arrives before `deadline`.
    pub(super) async fn poll(
        &mut self,
        positions: &mut Positions,
        deadline: Instant,
    ) -> Result<Vec<PartitionBatches>, ClientError> {
        if let Some((partition, place, error)) = self.deferred.take()
            && positions.get(&partition) == Some(&Position::At(place))
        {
            return Err(error);
        }
        self.send(positions);
        // The consumer has to return to its group now and then, also while no records arrive.
        let look = deadline.min(clock::after(self.cluster.config().retry_backoff));
        if self.in_flight.is_empty() {
            sleep_until(look).await;
            return Ok(Vec::new());
        }
        let Ok(Some(joined)) = timeout_at(look, self.in_flight.join_next()).await else {
            return Ok(Vec::new());
        };
        let Ok(answer) = joined else {
            // The task was dropped with the runtime.
            return Ok(Vec::new());
        };
        self.busy.remove(&answer.broker);
        let fetched = self.take(&answer, positions)?;
        if !fetched.is_empty() {
            self.quiet_since.remove(&answer.broker);
        }
        self.send(positions);
        Ok(fetched)
    }

    /// Sends a request to each broker that has none in flight.
    fn send(&mut self, positions: &mut Positions) {
        let metadata = self.cluster.metadata();
        for (broker, mut asked) in self.plan(positions, &metadata) {
            asked.sort_by_cached_key(|it| self.readings.get(&it.partition).map(|it| it.served));
            self.busy.insert(broker);
            self.check_if_quiet(broker, &asked, &metadata);
            let cluster = Arc::clone(&self.cluster);
            let mut config = self.config.clone();
            if asked.iter().any(|it| it.route == Route::Validating) {
                config.rack.clear();
            }
            let metadata = Arc::clone(&metadata);
            self.in_flight.spawn(async move {
                let wanted = asked.iter().map(|it| {
                    let is_compared = matches!(it.route, Route::Leader | Route::Validating);
                    let epoch = it.place.epoch.filter(|_| is_compared);
                    FetchPosition::new(it.partition.clone(), it.place.offset, epoch)
                });
                let wanted: Vec<_> = wanted.collect();
                let reply = request(&cluster, &metadata, &config, broker, &wanted).await;
                Answer {
                    broker,
                    asked,
                    reply,
                }
            });
        }
    }

    /// Starts to check whether `broker` still serves `asked`, if it has returned no records for a while.
    fn check_if_quiet(&mut self, broker: i32, asked: &[Asked], metadata: &ClusterMetadata) {
        let now = Instant::now();
        let since = self.quiet_since.entry(broker).or_insert(now);
        if now.duration_since(*since) < QUIET_CHECK_INTERVAL {
            return;
        }
        *since = now;
        let partitions = roles(metadata, broker, asked.iter().map(|it| &it.partition));
        let cluster = Arc::clone(&self.cluster);
        self.checks.spawn(async move {
            cluster
                .is_replaced(broker, Abandon::IfAnyMoved, &partitions)
                .await
        });
    }

    /// The partitions to fetch now, by broker.
    fn plan(
        &mut self,
        positions: &mut Positions,
        metadata: &ClusterMetadata,
    ) -> BTreeMap<i32, Vec<Asked>> {
        if self.readings.len() > positions.len() {
            self.readings.retain(|it, _| positions.contains_key(it));
        }
        let (now, patience) = (Instant::now(), self.cluster.config().request_timeout);
        let mut by_broker: BTreeMap<i32, Vec<Asked>> = BTreeMap::new();
        for (partition, position) in positions {
            let Position::At(place) = position else {
                continue;
            };
            let reading = self.readings.entry(partition.clone()).or_default();
            *place = reading.rewound(*place);
            if reading.resume_at.is_some_and(|at| at > now) {
                continue;
            }
            // Without a reset policy, a position in a replaced topic fails as soon as a leader confirms the new one.
            let fails = self.config.auto_offset_reset == AutoOffsetReset::None;
            let led = led_partition(metadata, partition);
            let Some((known, topic_id)) = led.filter(|(_, id)| fails || !place.is_outside(*id))
            else {
                self.stale = true;
                continue;
            };
            let (broker, mut route) = reading.route(*place, known, patience, now);
            if place.is_outside(topic_id) {
                route = Route::ForeignEpoch;
            }
            self.stale |= route == Route::Outdated;
            if !self.busy.contains(&broker) {
                by_broker.entry(broker).or_default().push(Asked {
                    partition: partition.clone(),
                    topic_id,
                    place: *place,
                    leader_epoch: known.leader_epoch,
                    route,
                });
            }
        }
        by_broker
    }
}

/// The metadata of `partition` and the id of its topic, if it has a leader.
fn led_partition<'a>(
    metadata: &'a ClusterMetadata,
    partition: &TopicPartition,
) -> Option<(&'a PartitionMetadata, Uuid)> {
    let known = metadata.partition(&partition.topic, partition.partition.0)?;
    let id = metadata.topics.get(&partition.topic)?.id;
    (known.leader >= 0).then_some((known, id))
}
