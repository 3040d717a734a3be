//! Measures how clients of one log directory are affected when the disk of another one stalls.
//!
//! A broker runs in this process, on a file system whose calls can be stalled. Its log directory `slow` is used by 64
//! producers and some consumers, its log directory `quick` by a few of each. Only the latter are measured, until the
//! stall ends: after it, the clients of `slow` send their delayed requests, which keeps the whole machine busy. In each
//! run, all calls of one kind in `slow` stall, while a topic is created and another one is deleted there.
#![expect(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "figures are its output"
)]

use std::{
    error::Error,
    net::SocketAddr,
    path::{Path, PathBuf},
    process::ExitCode,
    sync::Arc,
    thread,
    time::Duration,
};

use hdrhistogram::Histogram;
use ottla_benches::{
    BenchError,
    args::Args,
    client::Client,
    clock,
    fetch::Fetching,
    figures::{float, histogram, record},
    load::{self, Fill, Pace, Plan, Work},
    produce,
};
use ottla_broker::{AdminDefaults, Broker, Options};
use ottla_config::Sources;
use ottla_protocol::messages::{
    AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, DeleteTopicsRequest,
    DeleteTopicsResponse,
    alter_replica_log_dirs_request::{AlterReplicaLogDir, AlterReplicaLogDirTopic},
    delete_topics_request::DeleteTopicState,
};
use ottla_storage::fs::{Call, OsFileSystem, StallingFileSystem};
use tempfile::TempDir;

const USAGE: &str = "hanging-disk [--rounds 3] [--stall-seconds 2] [--connections 64] [--only write,read,sync,open,rename] [--dir DIR]";

/// The stalled call in each run; none in the first one.
const STALLS: [(&str, Option<Call>); 6] = [
    ("none", None),
    ("write", Some(Call::Write)),
    ("read", Some(Call::Read)),
    ("sync", Some(Call::Sync)),
    ("open", Some(Call::Open)),
    ("rename", Some(Call::Rename)),
];

/// Duration of the load before the measurement.
const WARM_UP: Duration = Duration::from_millis(500);
/// Duration of the measurement before the stall, and of the load on the stalled directory after it.
const MARGIN: Duration = Duration::from_millis(500);
/// Number of partitions in the stalled directory. Their segments are small, so that files are opened frequently.
const SLOW_PARTITIONS: i32 = 8;
const QUICK_PARTITIONS: i32 = 4;

fn main() -> ExitCode {
    match run() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}\nusage: {USAGE}");
            ExitCode::FAILURE
        }
    }
}

fn run() -> Result<(), Box<dyn Error>> {
    let mut args = Args::from_process()?;
    let rounds: u32 = args.value("rounds")?.unwrap_or(3);
    let stall = Duration::from_secs_f64(args.value("stall-seconds")?.unwrap_or(2.0));
    let connections = args.value("connections")?.unwrap_or(64);
    let only = args.text("only");
    let parent = args
        .text("dir")
        .map_or_else(std::env::temp_dir, PathBuf::from);
    args.finish()?;
    let is_asked = |name: &str| {
        let mut asked = only.iter().flat_map(|only| only.split(','));
        name == "none" || only.is_none() || asked.any(|asked| asked == name)
    };
    let home = TempDir::new_in(parent)?;
    let bench = Bench::start(home.path(), stall, connections)?;
    // The first run includes work that is done only once.
    bench.measure("first", None, &mut Seen::default())?;
    let mut seen = STALLS.map(|_| Seen::default());
    for round in 0..rounds {
        for ((name, call), seen) in STALLS.iter().zip(&mut seen) {
            if is_asked(name) {
                bench.measure(&format!("{name}-{round}"), *call, seen)?;
            }
        }
    }
    println!("stalled\tproduce p50 / p99 / max in ms\tfetch\ta topic created elsewhere");
    for ((name, _), seen) in STALLS.iter().zip(&seen) {
        if is_asked(name) {
            println!("{name}\t{seen}");
        }
    }
    bench.broker.stop()?;
    Ok(())
}

/// Latencies of requests to the directory that does not stall.
struct Seen {
    produce: Histogram<u64>,
    fetch: Histogram<u64>,
    /// Time from the request for a new topic to its first record.
    create: Histogram<u64>,
}

impl Default for Seen {
    fn default() -> Self {
        Self {
            produce: histogram(),
            fetch: histogram(),
            create: histogram(),
        }
    }
}

impl std::fmt::Display for Seen {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let millis = |times: &Histogram<u64>, share| float(times.value_at_quantile(share)) / 1e6;
        for times in [&self.produce, &self.fetch] {
            let [p50, p99, most] = [0.5, 0.99, 1.0].map(|share| millis(times, share));
            write!(f, "{p50:.2} / {p99:.2} / {most:.1}\t")?;
        }
        write!(f, "max {:.1}", millis(&self.create, 1.0))
    }
}

/// A broker with two log directories.
struct Bench {
    disk: StallingFileSystem,
    broker: Broker,
    address: SocketAddr,
    slow: PathBuf,
    quick: PathBuf,
    stall: Duration,
    connections: u32,
}

impl Bench {
    fn start(home: &Path, stall: Duration, connections: u32) -> Result<Self, Box<dyn Error>> {
        let [slow, quick, metadata] = ["slow", "quick", "metadata"].map(|name| home.join(name));
        let listeners = "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0";
        let log_dirs = format!("{},{}", slow.display(), quick.display());
        let settings = [
            ("log.dirs", log_dirs),
            ("metadata.log.dir", metadata.display().to_string()),
            ("log.segment.bytes", (1 << 20).to_string()),
            ("listeners", listeners.to_owned()),
            ("advertised.listeners", listeners.to_owned()),
            (
                "controller.quorum.bootstrap.servers",
                "localhost:0".to_owned(),
            ),
        ];
        let sources = Sources {
            overrides: settings.map(|(key, value)| (key.to_owned(), value)).into(),
            default_log_dir: home.join("unused").display().to_string(),
            ..Sources::default()
        };
        let options = Options {
            config: sources.load()?.config,
            cluster_id: None,
            loggers: Arc::default(),
        };
        let disk = StallingFileSystem::new(Arc::new(OsFileSystem));
        let broker = Broker::start_with(
            Arc::new(disk.clone()),
            options,
            &AdminDefaults::default(),
            || false,
        )?;
        let plaintext = |(name, _): &&(String, SocketAddr)| name == "PLAINTEXT";
        let (_, address) = *broker
            .addresses()
            .iter()
            .find(plaintext)
            .ok_or("no listener")?;
        let bench = Self {
            disk,
            address,
            broker,
            slow,
            quick,
            stall,
            connections,
        };
        let mut control = Client::connect(address)?;
        for topic in ["slow-produced", "slow-fetched"] {
            create(&mut control, &bench.slow, topic, SLOW_PARTITIONS)?;
        }
        for topic in ["quick-produced", "quick-fetched"] {
            create(&mut control, &bench.quick, topic, QUICK_PARTITIONS)?;
        }
        Ok(bench)
    }

    /// Runs all loads, with a stall in the middle.
    fn measure(&self, name: &str, call: Option<Call>, seen: &mut Seen) -> Result<(), BenchError> {
        let (doomed, slow, quick) = (
            format!("doomed-{name}"),
            format!("slow-{name}"),
            format!("quick-{name}"),
        );
        let mut controls = [(); 3].map(|()| Client::connect(self.address));
        let [Ok(first), Ok(second), Ok(third)] = &mut controls else {
            return Err(BenchError::Unsupported("so many connections"));
        };
        create(first, &self.slow, &doomed, SLOW_PARTITIONS)?;
        let load =
            |topic, connections, work| move || load::run(&self.plan(topic, connections, work));
        thread::scope(|scope| {
            let others = [
                scope.spawn(load("slow-produced", self.connections, produce_at(640))),
                scope.spawn(load("slow-fetched", 8, fetch_at(200))),
            ];
            let produced = scope.spawn(load("quick-produced", 4, produce_at(400)));
            let fetched = scope.spawn(load("quick-fetched", 4, fetch_at(400)));
            clock::sleep(WARM_UP + MARGIN);
            let stall = call.map(|call| self.disk.stall(call, &self.slow));
            let begun = clock::now();
            let creation = scope.spawn(|| create(first, &self.slow, &slow, SLOW_PARTITIONS));
            let deletion = scope.spawn(|| delete(second, &doomed));
            clock::sleep(MARGIN / 10);
            let asked = clock::now();
            let elsewhere = scope.spawn(move || {
                create(third, &self.quick, &quick, QUICK_PARTITIONS)?;
                Ok(clock::now() - asked)
            });
            clock::sleep_until(begun + self.stall);
            // The measurement of the loads began after the creation of their topics.
            seen.produce += joined(produced)?.latency;
            seen.fetch += joined(fetched)?.latency;
            drop(stall);
            for slow in others {
                joined(slow)?;
            }
            joined(creation)?;
            joined(deletion)?;
            record(&mut seen.create, joined(elsewhere)?);
            Ok(())
        })
    }

    fn plan(&self, topic: &str, connections: u32, work: Work) -> Plan {
        let (partitions, after) = if topic.starts_with("slow") {
            (SLOW_PARTITIONS, MARGIN)
        } else {
            (QUICK_PARTITIONS, Duration::ZERO)
        };
        Plan {
            address: self.address,
            server_pid: None,
            topic: topic.to_owned(),
            partitions,
            connections,
            work,
            warm_up: WARM_UP,
            duration: MARGIN + self.stall + after,
            byte_limit: u64::MAX,
        }
    }
}

fn joined<T>(thread: thread::ScopedJoinHandle<'_, Result<T, BenchError>>) -> Result<T, BenchError> {
    let failed = |_| BenchError::Unsupported("a thread of the load");
    thread.join().map_err(failed)?
}

const fn produce_at(rate: u32) -> Work {
    Work::Produce {
        batch: 4096,
        value: 1000,
        acks: -1,
        pace: Pace::Open { rate },
    }
}

const fn fetch_at(rate: u32) -> Work {
    Work::Fetch {
        fetching: Fetching {
            partition_max: 16 << 10,
            answer_max: 16 << 10,
            in_flight: 1,
            partitions: 1,
            rate: Some(rate),
        },
        fill: Fill {
            bytes: 1 << 18,
            batch: 4096,
        },
    }
}

/// Creates a topic in a log directory, and writes a record into each partition.
fn create(
    client: &mut Client,
    directory: &Path,
    topic: &str,
    partitions: i32,
) -> Result<(), BenchError> {
    let request = AlterReplicaLogDirsRequest {
        dirs: vec![AlterReplicaLogDir {
            path: directory.display().to_string().into(),
            topics: vec![AlterReplicaLogDirTopic {
                name: topic.to_owned().into(),
                partitions: (0..partitions).collect(),
                ..AlterReplicaLogDirTopic::default()
            }],
            ..AlterReplicaLogDir::default()
        }],
        ..AlterReplicaLogDirsRequest::default()
    };
    // The request fails since the partition does not exist, but it determines the directory in which it is created.
    client.call(2, &request, |reader, version| {
        Ok(AlterReplicaLogDirsResponse::decode(reader, version)?.into_owned())
    })?;
    let id = client.create_topic(topic, partitions)?;
    (0..partitions).try_for_each(|partition| produce::wait_writable(client, id, partition))
}

fn delete(client: &mut Client, topic: &str) -> Result<(), BenchError> {
    let request = DeleteTopicsRequest {
        topics: vec![DeleteTopicState {
            name: Some(topic.to_owned().into()),
            ..DeleteTopicState::default()
        }],
        timeout_ms: 30_000,
        ..DeleteTopicsRequest::default()
    };
    client.call(6, &request, |reader, version| {
        Ok(DeleteTopicsResponse::decode(reader, version)?.into_owned())
    })?;
    Ok(())
}
