//! Scripted tests of tiered storage. S1 to S4 are checked throughout.
//!
//! A test that begins with a KAFKA number is for that bug of Apache Kafka.

mod backup;
mod catalogue;
mod limits;
mod offsets;
mod reads;
mod retention;

use std::{
    ops::{Deref, DerefMut},
    sync::Arc,
    time::Duration,
};

use ottla_node::{Partition, TieringStatus};
use ottla_protocol::messages::{FetchRequest, FetchResponse, fetch_response::PartitionData};
use ottla_tiering::{METADATA_TOPIC, RemoteSegment, SegmentState, StoreCall, StoreRequest};
use ottla_types::{BrokerId, ErrorCode, Offset};

use super::{
    SETTINGS,
    reader::{EARLIEST, FETCH, LIST_OFFSETS, list_offsets_request, listed_offset},
    store::{Operation, Plan, segment_of},
};
use crate::{
    fetch_request,
    world::{Cluster, layout::place_of, requests},
};

const OK: ErrorCode = ErrorCode::NONE;
/// The topic of most tests.
const T: &str = "t";
/// The broker with the only replica of `__remote_log_metadata`.
const CATALOGUE_BROKER: i32 = 3;
/// The size of each batch of [`Script::write`].
const BATCH_BYTES: usize = 500;
/// The size of a closed segment, which has two batches.
const SEGMENT_BYTES: usize = 2 * BATCH_BYTES;
/// Several rounds of all periodic tasks.
const A_WHILE: Duration = Duration::from_secs(3);
const FAILS: Plan = Plan::Fails(Duration::from_millis(5));
/// Keeps only the active segment on disk, and does not roll it while it has one batch.
const SHORT_LOCAL_RETENTION: (&str, &str) = ("local.retention.bytes", "500");

/// Three brokers with a store that has no faults until a test says so.
struct Script(Cluster);

impl Deref for Script {
    type Target = Cluster;

    fn deref(&self) -> &Cluster {
        &self.0
    }
}

impl DerefMut for Script {
    fn deref_mut(&mut self) -> &mut Cluster {
        &mut self.0
    }
}

impl Script {
    fn new(settings: &[(&str, &str)]) -> Self {
        let catalogue = [
            ("rlmm.config.remote.log.metadata.topic.num.partitions", "1"),
            (
                "rlmm.config.remote.log.metadata.topic.replication.factor",
                "1",
            ),
        ];
        let mut cluster = Cluster::separate(3, 1, &[&SETTINGS, &catalogue[..], settings].concat());
        cluster.create_topic(METADATA_TOPIC, &[CATALOGUE_BROKER], &[]);
        Self(cluster)
    }

    /// A cluster in which brokers 1 and 2 have offset 8 of [`T`] on disk, and four segments before it are remote.
    fn with_remote_records(settings: &[(&str, &str)]) -> Self {
        let mut script = Self::new(settings);
        script.create(T, &[1, 2], &[SHORT_LOCAL_RETENTION]);
        script.write(T, 9);
        script.wait_for_local_start(T, 8);
        script
    }

    /// Creates a tiered topic without a total retention.
    fn create(&mut self, topic: &str, replicas: &[i32], settings: &[(&str, &str)]) {
        let usual = [
            ("remote.storage.enable", "true"),
            ("internal.segment.bytes", "1024"),
            ("retention.ms", "-1"),
        ];
        let is_replaced = |key: &str| settings.iter().any(|(other, _)| *other == key);
        let usual = usual.iter().filter(|(key, _)| !is_replaced(key));
        let settings: Vec<_> = usual.chain(settings).copied().collect();
        self.create_topic(topic, replicas, &settings);
    }

    /// Appends batches of one record.
    fn write(&mut self, topic: &str, count: usize) {
        let value = "x".repeat(BATCH_BYTES - 70);
        for _ in 0..count {
            assert_eq!(self.produce(topic, &[&value]), OK);
        }
    }

    /// Like [`Cluster::wait_until`], for a condition that needs the methods of a script.
    #[track_caller]
    fn until(&mut self, what: &str, condition: impl Fn(&Self) -> bool) {
        let deadline = self.world.now + Duration::from_secs(120);
        while !condition(self) {
            assert!(self.world.now < deadline, "timed out waiting until {what}");
            self.run_for(Duration::from_millis(10));
        }
    }

    /// Waits until the disks of all replicas begin at `offset`.
    #[track_caller]
    fn wait_for_local_start(&mut self, topic: &str, offset: i64) {
        self.until("local retention has applied", |it| {
            let mut replicas = it.partition(topic).replicas.iter();
            replicas.all(|id| {
                it.starts(id.0, topic)
                    .is_some_and(|(_, local)| local == offset)
            })
        });
    }

    fn replica(&self, id: i32, topic: &str) -> Option<Arc<Partition>> {
        self.world.replica_of(BrokerId(id), topic, 0)
    }

    /// The log start and the local start of a replica.
    fn starts(&self, id: i32, topic: &str) -> Option<(i64, i64)> {
        let log = self.replica(id, topic)?.log();
        Some((
            log.log_start_offset().0,
            log.tiering().local_start_offset().0,
        ))
    }

    fn status(&self, id: i32) -> TieringStatus {
        let node = self.node(id);
        node.node().tiering_status(node.now()).expect("a store")
    }

    /// The segments of a topic in the catalogue that have a state.
    fn segments(&self, topic: &str, state: SegmentState) -> Vec<Arc<RemoteSegment>> {
        let logs = self.world.observer().catalogue.partitions();
        let logs = logs.filter(|(_, log)| log.topic() == topic);
        let segments = logs.flat_map(|(_, log)| log.segments());
        segments
            .filter(|(_, it)| *it == state)
            .map(|(it, _)| Arc::clone(it))
            .collect()
    }

    /// The start offsets of the finished segments of a topic.
    fn uploaded(&self, topic: &str) -> Vec<i64> {
        let finished = self.segments(topic, SegmentState::CopyFinished);
        finished.iter().map(|it| it.start_offset.0).collect()
    }

    /// The number of segments that have objects.
    fn stored(&self) -> usize {
        self.world.tiering.as_ref().unwrap().store.stored.len()
    }

    /// All calls of a kind so far.
    fn calls(&self, operation: Operation) -> Vec<&StoreRequest> {
        let calls = self.world.tiering.as_ref().unwrap().store.calls.iter();
        calls
            .filter(|(it, _)| *it == operation)
            .map(|(_, request)| request)
            .collect()
    }

    /// The start offsets of the segments in [`Self::calls`].
    fn called_for(&self, operation: Operation) -> Vec<i64> {
        let calls = self.calls(operation).into_iter();
        calls
            .map(|it| segment_of(it).unwrap().start_offset.0)
            .collect()
    }

    /// Sets what happens to the following calls of a kind.
    fn force(&mut self, operation: Operation, plan: Plan) {
        self.world.store().forced.insert(operation, plan);
    }

    fn heal_store(&mut self) {
        self.world.store().heal();
    }

    fn list_offset(&mut self, topic: &str, timestamp: i64) -> Result<i64, ErrorCode> {
        let leader = self.leader(topic).expect("a leader");
        listed_offset(&self.ask(
            leader,
            LIST_OFFSETS,
            &list_offsets_request(topic, 0, timestamp),
        ))
    }

    /// The partitions in the response to a Fetch request.
    fn fetch_with(&mut self, id: i32, request: &FetchRequest<'_>) -> Vec<PartitionData<'static>> {
        let response = self.ask(id, FETCH, request);
        let topics = response.read(FetchResponse::decode).responses.into_iter();
        topics
            .flat_map(|it| it.partitions)
            .map(PartitionData::into_owned)
            .collect()
    }

    fn fetch(&mut self, topic: &str, offset: i64) -> PartitionData<'static> {
        let leader = self.leader(topic).expect("a leader");
        let mut request = fetch_request(topic, 0, offset);
        request.max_wait_ms = 100;
        self.fetch_with(leader, &request).remove(0)
    }

    /// Checks that a consumer at offset 0 waits and gets nothing, and that only a reader that asks for errors gets one.
    #[track_caller]
    fn check_outage(&mut self, topic: &str) {
        let (leader, began) = (self.leader(topic).expect("a leader"), self.world.now);
        let mut request = fetch_request(topic, 0, 0);
        request.max_wait_ms = 2000;
        let data = self.fetch_with(leader, &request).remove(0);
        assert_eq!((data.error_code, size_of(&data)), (OK, 0));
        assert!(data.high_watermark > 0 && self.world.now.since(began) >= Duration::from_secs(2));
        self.run_for(Duration::from_secs(1));
        request.unknown_tags = ottla_protocol::broker::fetch_errors::request_tags();
        check_retriable(self.fetch_with(leader, &request)[0].error_code);
    }

    /// Checks that the leader reports this log start, and returns the committed batches from there to the end.
    #[track_caller]
    fn check_readable_from(&mut self, topic: &str, start: i64) {
        assert_eq!(self.list_offset(topic, EARLIEST), Ok(start));
        let (mut position, deadline) = (start, self.world.now + Duration::from_secs(60));
        while position < self.world.partition_seen(topic, 0).log.end() {
            assert!(
                self.world.now < deadline,
                "offset {position} cannot be read"
            );
            let data = self.fetch(topic, position);
            if data.error_code != OK {
                check_retriable(data.error_code);
                self.run_for(Duration::from_millis(100));
            }
            position = self
                .world
                .partition_seen(topic, 0)
                .check_fetched(position, false, &data);
        }
    }

    /// Makes a replica the leader, and keeps the set of replicas.
    fn elect(&mut self, topic: &str, id: i32) {
        self.until("the replica is in sync", |it| it.isr(topic).contains(&id));
        let mut replicas: Vec<i32> = self
            .partition(topic)
            .replicas
            .iter()
            .map(|it| it.0)
            .collect();
        replicas.sort_by_key(|it| *it != id);
        self.reassign(topic, &replicas);
        self.change(id, &requests::elect_preferred_leaders());
        self.until("the replica leads", |it| it.leader(topic) == Some(id));
    }

    /// Starts a broker, and waits until it serves.
    fn start_and_wait(&mut self, id: i32) {
        self.start(id);
        self.until("the broker serves", |it| {
            it.world.machines[place_of(id)].is_running()
        });
    }

    fn cut_power(&mut self, id: i32) {
        self.world.machines[place_of(id)].stays_down = true;
        self.world.crash(place_of(id), true);
    }
}

#[track_caller]
fn check_retriable(code: ErrorCode) {
    assert!(
        code.is_retriable() && code != ErrorCode::OFFSET_OUT_OF_RANGE,
        "{code}"
    );
}

/// The size of the batches in a response.
fn size_of(data: &PartitionData<'_>) -> usize {
    data.records
        .as_ref()
        .map_or(0, |it| it.to_vec().unwrap().len())
}

#[test]
#[should_panic(expected = "S2: t-0 starts at offset 8")]
fn a_log_start_that_jumps_to_the_local_start_is_found() {
    let mut script = Script::with_remote_records(&[]);
    let log = script.replica(1, T).unwrap().log();
    log.delete_records_before(Offset(8)).unwrap();
    script.run_for(A_WHILE);
}

#[test]
#[should_panic(expected = "S1: offset 0 of t-0 is in no finished segment")]
fn a_local_segment_that_goes_before_its_upload_is_found() {
    let mut script = Script::new(&[]);
    script.force(Operation::Copy, FAILS);
    script.create(T, &[1], &[]);
    script.write(T, 3);
    let (log, now) = (script.replica(1, T).unwrap().log(), script.node(1).now());
    let retention = ottla_storage::broker::LocalRetention::new(-1, 1, Offset(2));
    log.tiering()
        .apply_local_retention(now, Offset(3), retention)
        .unwrap();
    script.run_for(A_WHILE);
}

#[test]
fn a_broker_keeps_a_segment_whose_objects_it_does_not_find() {
    let mut script = Script::new(&[]);
    script.create(T, &[1, 2], &[]);
    script.force(Operation::Check, FAILS);
    script.write(T, 5);
    script.until("two segments are uploaded", |it| it.uploaded(T) == [0, 2]);
    let lost = script.segments(T, SegmentState::CopyFinished).remove(1);
    let deletion = StoreCall::new(0, StoreRequest::Delete(lost));
    script.world.store().run(&deletion).result.unwrap();
    script.heal_store();
    script.configure(Some(T), &[SHORT_LOCAL_RETENTION]);
    script.wait_for_local_start(T, 2);
    script.run_for(A_WHILE);
    assert_eq!(
        [script.starts(1, T), script.starts(2, T)],
        [Some((0, 2)); 2]
    );
    script.check_readable_from(T, 0);
}
