//! A proxy in front of a single broker, which coordinates the consumer groups of real clients itself.
//!
//! The proxy serves classic and KIP-848 consumers, also by pattern, and keeps their groups and offsets in a directory. It passes all
//! other requests on to the broker. It has no access rights, and hides share groups, streams groups and offsets in transactions.
//! The proxy reads the topics once a second. Until then, a topic that was deleted and created again still has its old offsets.
//!
//! ```sh
//! cargo run -p ottla-groups --example group_proxy -- 127.0.0.1:9192 localhost:9092 groups-data
//! ottla consume --bootstrap-server 127.0.0.1:9192 --topic orders --group billing
//! ```
#![allow(clippy::print_stdout, clippy::print_stderr, reason = "an example")]
#![allow(clippy::disallowed_methods, reason = "a program reads the clock")]

use std::{
    borrow::Cow,
    collections::BTreeMap,
    error::Error,
    hash::{BuildHasher, RandomState},
    io::{ErrorKind, Read as _},
    net::{SocketAddr, TcpListener, TcpStream},
    path::Path,
    sync::{Arc, mpsc},
    thread,
    time::{Duration, Instant, SystemTime},
};

use ottla_groups::{
    AnyRequest, AnyResponse, Call, Coordinator, ErrorCode, Exchange, GroupConfig, GroupReply, Mono,
    Now, Offset, Output, RequestToken, Topic, TopicId, TopicPartition, Topics,
    messages::{MetadataRequest, RequestHeader, ResponseHeader},
};
use ottla_protocol::ApiKey;
use ottla_storage::{EventLog, Keep, Record};

type Result<T> = std::result::Result<T, Box<dyn Error + Send + Sync>>;
/// The id and the partition count of each topic, by its name.
type TopicList = BTreeMap<String, (TopicId, i32)>;

/// These need share coordinators, the creation of topics, or the markers of transactions.
const HIDDEN: [ApiKey; 3] = [
    ApiKey::SHARE_GROUP_HEARTBEAT,
    ApiKey::STREAMS_GROUP_HEARTBEAT,
    ApiKey::TXN_OFFSET_COMMIT,
];
/// The default of a broker's `socket.request.max.bytes`.
const MAX_FRAME_BYTES: u32 = 100 << 20;
const TOPICS_INTERVAL: Duration = Duration::from_secs(1);
/// The key of the last known topics in the log. The keys of the coordinator begin with a zero byte.
const TOPICS_KEY: &[u8] = b"topics";

fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [listen, broker, dir] = arguments.as_slice() else {
        return Err("usage: group_proxy LISTEN_HOST:PORT BROKER_HOST:PORT DIRECTORY".into());
    };
    let mut groups = Groups::open(dir.as_ref(), read_topics(broker)?)?;
    let listener = TcpListener::bind(listen)?;
    println!("Listening on {}", listener.local_addr()?);
    let (jobs, queue) = mpsc::channel();
    let (polled, broker, updates) = (broker.clone(), broker.clone(), jobs.clone());
    thread::spawn(move || accept(&listener, &broker, &jobs));
    thread::spawn(move || {
        loop {
            thread::sleep(TOPICS_INTERVAL);
            match read_topics(&polled) {
                Ok(topics) if updates.send(Job::Topics(topics.clone())).is_err() => return,
                Ok(_) => {}
                Err(error) => eprintln!("Cannot read the topics: {error}"),
            }
        }
    });
    loop {
        let wait = groups
            .coordinator
            .next_deadline()
            .map(|due| due.since(groups.now().mono));
        groups.step(queue.recv_timeout(wait.unwrap_or(TOPICS_INTERVAL)).ok())?;
    }
}

/// Work for the thread that owns the coordinator.
enum Job {
    Request {
        exchange: Exchange,
        header: RequestHeader<'static>,
        client: SocketAddr,
        respond: mpsc::Sender<AnyResponse<'static>>,
    },
    Topics(TopicList),
}

/// The coordinator with its log.
struct Groups {
    coordinator: Coordinator,
    log: EventLog,
    started: Instant,
    known_topics: TopicList,
    topics: Topics,
    /// Counts the changes of the topics. The coordinator stores it, so it must rise across restarts too.
    topics_version: Offset,
    waiting: BTreeMap<RequestToken, (Exchange, mpsc::Sender<AnyResponse<'static>>)>,
    last_token: u64,
}

impl Groups {
    fn open(dir: &Path, topics: TopicList) -> Result<Self> {
        let log = EventLog::options().keep(Keep::LatestPerKey).open(dir)?;
        log.maintain()?;
        let seed = RandomState::new().hash_one(0);
        let mut coordinator = Coordinator::try_new(GroupConfig::default(), seed)?;
        let mut known_topics = TopicList::new();
        for event in &log {
            let event = event?;
            let (key, offset) = (
                event.key.unwrap_or_default(),
                Offset(event.offset.try_into()?),
            );
            match event.value.as_deref() {
                Some(value) if key == TOPICS_KEY => known_topics = parse_topics(value)?,
                value => coordinator.load(&key, value, offset)?,
            }
        }
        let mut groups = Self {
            coordinator,
            log,
            started: Instant::now(),
            known_topics,
            topics: Topics::default(),
            topics_version: Offset(0),
            waiting: BTreeMap::new(),
            last_token: 0,
        };
        groups.announce(&topics)?;
        groups.coordinator.loaded(groups.now());
        groups.replace_known(topics)?;
        Ok(groups)
    }

    fn now(&self) -> Now {
        let mono = Mono(0) + self.started.elapsed();
        Now {
            mono,
            ..SystemTime::now().into()
        }
    }

    /// Tells the coordinator which topics there are.
    fn announce(&mut self, current: &TopicList) -> Result<()> {
        self.topics_version = self.topics_version.next().max(Offset(self.now().wall.0));
        for name in self
            .known_topics
            .keys()
            .filter(|it| !current.contains_key(*it))
        {
            self.topics.remove(self.topics_version, name);
        }
        for (name, (id, partition_count)) in current {
            let racks = vec![Vec::<&str>::new(); (*partition_count).try_into()?];
            self.topics
                .insert(self.topics_version, Topic::new(&**name, *id, &racks));
        }
        self.coordinator
            .topics_changed(Arc::new(self.topics.clone()));
        Ok(())
    }

    /// Deletes the offsets of the topics that are gone or have a new id, and only then stores the current topics.
    fn replace_known(&mut self, current: TopicList) -> Result<()> {
        let mut deleted = Vec::new();
        for (name, (id, partition_count)) in &self.known_topics {
            if current.get(name).is_none_or(|it| it.0 != *id) {
                deleted.extend((0..*partition_count).map(|it| TopicPartition::new(&**name, it)));
            }
        }
        self.coordinator.partitions_deleted(self.now(), &deleted);
        self.carry_out(self.now())?;
        let lines = current
            .iter()
            .map(|(name, (id, count))| format!("{id} {count} {name}\n"));
        self.log
            .append(Record::new(&String::from_iter(lines)).key(TOPICS_KEY))?;
        self.known_topics = current;
        Ok(self.log.sync()?)
    }

    /// Fires the timers, does the job, and carries out all outputs.
    fn step(&mut self, job: Option<Job>) -> Result<()> {
        let now = self.now();
        self.coordinator.tick(now);
        match job {
            Some(Job::Request {
                mut exchange,
                header,
                client,
                respond,
            }) => {
                self.last_token += 1;
                let call = Call {
                    token: RequestToken(self.last_token),
                    api_version: header.request_api_version,
                    client_id: header.client_id.as_deref().unwrap_or_default(),
                    client_host: &format!("/{}", client.ip()),
                };
                exchange.submit(&mut self.coordinator, now, call);
                self.waiting.insert(call.token, (exchange, respond));
                if self.last_token.is_multiple_of(1000) {
                    self.log.maintain()?;
                }
            }
            Some(Job::Topics(topics)) if topics != self.known_topics => {
                self.announce(&topics)?;
                self.replace_known(topics)?;
            }
            Some(Job::Topics(_)) | None => {}
        }
        self.carry_out(now)
    }

    fn carry_out(&mut self, now: Now) -> Result<()> {
        while let Some(output) = self.coordinator.poll_output() {
            match output {
                Output::Append {
                    write,
                    records,
                    transaction: None,
                } => {
                    self.log
                        .append_all(records.iter().map(|(key, value)| match value {
                            Some(value) => Record::new(value).key(key),
                            None => Record::tombstone(key),
                        }))?;
                    self.log.sync()?;
                    self.coordinator.committed(now, write);
                }
                Output::MatchRegexes(job) => {
                    self.coordinator.regexes_matched(now, &job.run(|_| true));
                }
                Output::Reply { token, reply } => self.reply(token, reply)?,
                // A client has ignored the list of APIs.
                Output::Append { write, .. } => {
                    self.coordinator
                        .failed(now, write, ErrorCode::UNSUPPORTED_VERSION);
                }
                Output::CallShareCoordinators(call) => {
                    self.coordinator.share_state_answered(now, &call.id, &[]);
                }
                Output::CreateInternalTopics { group, .. } => {
                    self.coordinator
                        .internal_topics_failed(&group, "the proxy creates no topics");
                }
            }
        }
        Ok(())
    }

    fn reply(&mut self, token: RequestToken, reply: GroupReply) -> Result<()> {
        let (exchange, respond) = self.waiting.get_mut(&token).ok_or("unknown token")?;
        match exchange.add_reply(reply) {
            Ok(None) => return Ok(()),
            Ok(Some(response)) => respond.send(response)?,
            Err(error) => eprintln!("Cannot answer a request: {error}"),
        }
        self.waiting.remove(&token);
        Ok(())
    }
}

fn accept(listener: &TcpListener, broker: &str, jobs: &mpsc::Sender<Job>) {
    for client in listener.incoming() {
        let (broker, jobs) = (broker.to_owned(), jobs.clone());
        thread::spawn(move || {
            let served = client
                .map_err(Into::into)
                .and_then(|it| serve(&it, &broker, &jobs));
            if let Err(error) = served {
                eprintln!("A connection failed: {error}");
            }
        });
    }
}

/// Answers the requests of a client one after the other, as a broker does.
fn serve(client: &TcpStream, broker: &str, jobs: &mpsc::Sender<Job>) -> Result<()> {
    let broker = TcpStream::connect(broker)?;
    client.set_nodelay(true)?;
    broker.set_nodelay(true)?;
    while let Some(frame) = read_frame(client)? {
        let (header, request) = AnyRequest::decode(&frame)?;
        let (version, correlation_id) = (header.request_api_version, header.correlation_id);
        let response = if let Some(exchange) = Exchange::new(&request, version)? {
            let (respond, response) = mpsc::channel();
            let (header, client) = (header.into_owned(), client.peer_addr()?);
            jobs.send(Job::Request {
                exchange,
                header,
                client,
                respond,
            })?;
            response.recv()?
        } else if request.expects_response() {
            let mut response = call(&broker, &header, &request)?;
            redirect(&mut response, client.local_addr()?);
            response
        } else {
            request.encode(&header)?.write_to(&broker)?;
            continue;
        };
        let header = ResponseHeader {
            correlation_id,
            ..ResponseHeader::default()
        };
        response.encode(version, &header)?.write_to(client)?;
    }
    Ok(())
}

/// Keeps a client behind the proxy, and within the APIs that it can serve.
fn redirect(response: &mut AnyResponse<'_>, proxy: SocketAddr) {
    let address: (Cow<'_, str>, i32) = (proxy.ip().to_string().into(), proxy.port().into());
    macro_rules! redirect_all {
        ($nodes:expr) => {
            for node in &mut $nodes {
                (node.host, node.port) = address.clone();
            }
        };
    }
    match response {
        AnyResponse::Metadata(it) => redirect_all!(it.brokers),
        AnyResponse::DescribeCluster(it) => redirect_all!(it.brokers),
        // Versions before 4 have one address instead of the list.
        AnyResponse::FindCoordinator(it) if it.coordinators.is_empty() => {
            (it.host, it.port) = address
        }
        AnyResponse::FindCoordinator(it) => redirect_all!(it.coordinators),
        AnyResponse::ApiVersions(it) => it.api_keys.retain_mut(|api| {
            let key = ApiKey(api.api_key);
            let known = AnyRequest::versions(key).filter(|_| !HIDDEN.contains(&key));
            api.max_version = api.max_version.min(known.map_or(-1, |it| *it.end()));
            api.min_version <= api.max_version
        }),
        _ => {}
    }
}

fn read_topics(broker: &str) -> Result<TopicList> {
    let header = RequestHeader {
        request_api_version: 12,
        ..RequestHeader::default()
    };
    let request = AnyRequest::Metadata(MetadataRequest {
        topics: None,
        ..MetadataRequest::default()
    });
    let AnyResponse::Metadata(metadata) = call(&TcpStream::connect(broker)?, &header, &request)?
    else {
        return Err("the response is of another API".into());
    };
    if metadata.brokers.len() > 1 {
        return Err("the cluster has several brokers, and this proxy can serve only one".into());
    }
    let topics = metadata.topics.into_iter().map(|it| {
        let name = it.name.unwrap_or_default().into_owned();
        Ok((name, (it.topic_id, it.partitions.len().try_into()?)))
    });
    topics.collect()
}

fn parse_topics(stored: &[u8]) -> Result<TopicList> {
    let parse = |line: &str| match Vec::from_iter(line.splitn(3, ' '))[..] {
        [id, count, name] => Ok((name.to_owned(), (id.parse()?, count.parse()?))),
        _ => Err("a stored topic is invalid".into()),
    };
    str::from_utf8(stored)?.lines().map(parse).collect()
}

fn call(
    broker: &TcpStream,
    header: &RequestHeader<'_>,
    request: &AnyRequest<'_>,
) -> Result<AnyResponse<'static>> {
    request.encode(header)?.write_to(broker)?;
    let frame = read_frame(broker)?.ok_or("the broker has closed the connection")?;
    let (_, response) = AnyResponse::decode(request.api_key(), header.request_api_version, &frame)?;
    Ok(response.into_owned())
}

/// The next message without its length; `None` at the end of the stream.
fn read_frame(mut stream: &TcpStream) -> Result<Option<Vec<u8>>> {
    let mut length = [0; 4];
    match stream.read_exact(&mut length) {
        Err(error) if error.kind() == ErrorKind::UnexpectedEof => return Ok(None),
        read => read?,
    }
    let length = Some(u32::from_be_bytes(length)).filter(|it| *it <= MAX_FRAME_BYTES);
    let mut frame = vec![0; length.ok_or("a message is too large")?.try_into()?];
    stream.read_exact(&mut frame)?;
    Ok(Some(frame))
}

#[cfg(test)]
mod tests {
    use ottla_groups::{
        Uuid,
        broker::{Hosted as _, OwnSettings},
        messages::{
            ConsumerGroupHeartbeatRequest, OffsetCommitRequest, OffsetFetchRequest,
            offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic},
        },
    };

    use super::*;

    const ORDERS: Uuid = Uuid([7; 16]);

    fn ask(
        groups: &mut Groups,
        version: i16,
        request: &AnyRequest<'_>,
    ) -> Result<AnyResponse<'static>> {
        let (respond, response) = mpsc::channel();
        groups.step(Some(Job::Request {
            exchange: Exchange::new(request, version)?.ok_or("not a group API")?,
            header: RequestHeader {
                request_api_version: version,
                ..RequestHeader::default()
            },
            client: "127.0.0.1:1".parse()?,
            respond,
        }))?;
        Ok(response.try_recv()?)
    }

    #[test]
    fn a_pattern_subscriber_gets_partitions_and_its_offset_survives_a_restart() -> Result<()> {
        let dir = tempfile::tempdir()?;
        let topics = BTreeMap::from([("orders".into(), (ORDERS, 1))]);
        let mut groups = Groups::open(dir.path(), topics.clone())?;
        let mut own = OwnSettings::default();
        own.consumer.assignment_interval = Duration::ZERO;
        groups.coordinator.default_settings_changed(own);
        let mut heartbeat = ConsumerGroupHeartbeatRequest {
            group_id: "billing".into(),
            member_id: "alice".into(),
            rebalance_timeout_ms: 300_000,
            subscribed_topic_regex: Some("ord.*".into()),
            topic_partitions: Some(Vec::new()),
            ..ConsumerGroupHeartbeatRequest::default()
        };
        let mut assigned = Vec::new();
        for _ in 0..2 {
            let request = AnyRequest::ConsumerGroupHeartbeat(heartbeat.clone());
            let AnyResponse::ConsumerGroupHeartbeat(response) = ask(&mut groups, 1, &request)?
            else {
                panic!("another API");
            };
            heartbeat.member_epoch = response.member_epoch;
            assigned = response.assignment.unwrap_or_default().topic_partitions;
        }
        assert_eq!(assigned[0].topic_id, ORDERS);

        let partitions = vec![OffsetCommitRequestPartition {
            committed_offset: 5,
            ..Default::default()
        }];
        let commit = AnyRequest::OffsetCommit(OffsetCommitRequest {
            group_id: "billing".into(),
            member_id: "alice".into(),
            generation_id_or_member_epoch: heartbeat.member_epoch,
            topics: vec![OffsetCommitRequestTopic {
                topic_id: ORDERS,
                partitions,
                ..Default::default()
            }],
            ..OffsetCommitRequest::default()
        });
        ask(&mut groups, 10, &commit)?;
        drop(groups);

        let fetch = AnyRequest::OffsetFetch(OffsetFetchRequest {
            group_id: "billing".into(),
            topics: None,
            ..Default::default()
        });
        let AnyResponse::OffsetFetch(response) =
            ask(&mut Groups::open(dir.path(), topics)?, 7, &fetch)?
        else {
            panic!("another API");
        };
        assert_eq!(response.topics[0].name, "orders");
        assert_eq!(response.topics[0].partitions[0].committed_offset, 5);
        Ok(())
    }

    #[test]
    fn a_deleted_or_recreated_topic_loses_its_offsets() -> Result<()> {
        let list = |id| TopicList::from([("orders".into(), (id, 1))]);
        let commit = AnyRequest::OffsetCommit(OffsetCommitRequest {
            group_id: "billing".into(),
            topics: vec![OffsetCommitRequestTopic {
                name: "orders".into(),
                partitions: vec![OffsetCommitRequestPartition::default()],
                ..Default::default()
            }],
            ..Default::default()
        });
        let fetch = AnyRequest::OffsetFetch(OffsetFetchRequest {
            group_id: "billing".into(),
            topics: None,
            ..Default::default()
        });
        for (later, kept) in [
            (list(ORDERS), 1),
            (list(Uuid([8; 16])), 0),
            (TopicList::new(), 0),
        ] {
            for restarts in [false, true] {
                let dir = tempfile::tempdir()?;
                let mut groups = Groups::open(dir.path(), list(ORDERS))?;
                ask(&mut groups, 8, &commit)?;
                if restarts {
                    drop(groups);
                    groups = Groups::open(dir.path(), later.clone())?;
                } else {
                    groups.step(Some(Job::Topics(later.clone())))?;
                }
                let AnyResponse::OffsetFetch(response) = ask(&mut groups, 7, &fetch)? else {
                    panic!("another API");
                };
                assert_eq!(response.topics.len(), kept);
            }
        }
        Ok(())
    }
}
