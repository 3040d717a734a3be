//! Starts and stops the servers of a comparison.
//!
//! Each server has a new directory and free loopback ports. Its process is killed when [`Running`] is dropped.
#![expect(clippy::print_stderr, reason = "a development tool")]

use std::{
    fmt,
    io::{BufRead, BufReader},
    net::{Ipv4Addr, SocketAddr, TcpListener},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    time::Duration,
};

use rustix::process::{Pid, Signal, kill_process, test_kill_process};
use tempfile::TempDir;

use crate::{BenchError, args::Args, client::Client, clock, error::While};

/// A server that can be started.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Contestant {
    /// The null broker.
    Null {
        /// Path of its binary.
        binary: PathBuf,
        /// When requests with `acks=all` get their response.
        durability: Durability,
    },
    /// Ottla.
    Ottla {
        /// Name of the column in the tables.
        name: &'static str,
        /// Path of its binary.
        binary: PathBuf,
        /// When requests with `acks=all` get their response.
        durability: Durability,
        /// Other settings, as `key=value`.
        settings: Vec<String>,
    },
    /// Apache Kafka, by the path of the script that starts it ([`kafka_script`]).
    Kafka(PathBuf),
}

/// When a server responds to requests with `acks=all`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Durability {
    /// When the records are in the page cache of the in-sync replicas, as with Apache Kafka.
    KafkaSemantics,
    /// When the records are on disk. This is Ottla's default.
    Synced,
}

impl fmt::Display for Contestant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Null {
                durability: Durability::KafkaSemantics,
                ..
            } => "null",
            Self::Null { .. } => "null-synced",
            Self::Ottla { name, .. } => name,
            Self::Kafka(_) => "kafka",
        })
    }
}

/// A running server.
#[derive(Debug)]
pub struct Running {
    /// Address of its listener.
    pub address: SocketAddr,
    /// Its process id.
    pub pid: u32,
    /// `None` if Kafka's start script has started the process.
    child: Option<Child>,
    directory: TempDir,
}

impl Contestant {
    /// Starts the server with its data in a new directory below `parent`, and waits until it responds.
    ///
    /// # Errors
    /// When the server cannot be started, or does not respond within half a minute.
    pub fn start(&self, parent: &Path) -> Result<Running, BenchError> {
        let directory =
            TempDir::with_prefix_in("ottla-bench-", parent).during("making a directory")?;
        let mut running = match self {
            Self::Null { binary, durability } => start_null(binary, *durability, directory)?,
            Self::Ottla {
                binary,
                durability,
                settings,
                ..
            } => start_ottla(binary, *durability, settings, directory)?,
            Self::Kafka(script) => start_kafka(script, directory)?,
        };
        running.wait_ready()?;
        Ok(running)
    }
}

fn start_null(
    binary: &Path,
    durability: Durability,
    directory: TempDir,
) -> Result<Running, BenchError> {
    let mut command = Command::new(binary);
    command
        .arg("--dir")
        .arg(directory.path())
        .stdout(Stdio::piped());
    if durability == Durability::Synced {
        // A request blocks a worker while it waits for the disk. No workload has more than 64 connections.
        command.args(["--durable", "--workers", "66"]);
    }
    let mut child = command.spawn().during("starting the null broker")?;
    let mut line = String::new();
    if let Some(stdout) = child.stdout.take() {
        BufReader::new(stdout)
            .read_line(&mut line)
            .during("reading where the null broker listens")?;
    }
    let address = line
        .trim()
        .strip_prefix("listening on ")
        .and_then(|text| text.parse().ok());
    let address = address.ok_or(BenchError::Unsupported(
        "starting: the null broker names no address",
    ))?;
    Ok(Running {
        address,
        pid: child.id(),
        child: Some(child),
        directory,
    })
}

/// The settings of a single node with both roles, as command line options.
#[must_use]
pub fn ottla_overrides(broker: u16, controller: u16, data: &Path) -> Vec<String> {
    [
        "process.roles=broker,controller".to_owned(),
        "node.id=1".to_owned(),
        format!("listeners=PLAINTEXT://127.0.0.1:{broker},CONTROLLER://127.0.0.1:{controller}"),
        format!("advertised.listeners=PLAINTEXT://127.0.0.1:{broker}"),
        "controller.listener.names=CONTROLLER".to_owned(),
        format!("controller.quorum.bootstrap.servers=127.0.0.1:{controller}"),
        format!("log.dirs={}", data.display()),
        // On as by default, but not on the default port.
        "ottla.admin.listener=127.0.0.1:0".to_owned(),
        "ottla.schema.registry.listener=127.0.0.1:0".to_owned(),
    ]
    .into_iter()
    .flat_map(|setting| ["--override".to_owned(), setting])
    .collect()
}

fn start_ottla(
    binary: &Path,
    durability: Durability,
    settings: &[String],
    directory: TempDir,
) -> Result<Running, BenchError> {
    let (broker, controller) = (free_port()?, free_port()?);
    let mut command = Command::new(binary);
    command.arg("server-start").args(ottla_overrides(
        broker,
        controller,
        &directory.path().join("data"),
    ));
    if durability == Durability::KafkaSemantics {
        command.args(["--override", "ottla.acks.all.sync=false"]);
    }
    for setting in settings {
        command.args(["--override", setting]);
    }
    let log =
        std::fs::File::create(directory.path().join("server.log")).during("making a log file")?;
    let child = command
        .stdout(Stdio::null())
        .stderr(log)
        .spawn()
        .during("starting Ottla")?;
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, broker));
    Ok(Running {
        address,
        pid: child.id(),
        child: Some(child),
        directory,
    })
}

/// The heap options of Apache Kafka's start script.
pub const KAFKA_HEAP: &str = "-Xms1g -Xmx1g";
/// The other JVM options of that script.
pub const KAFKA_JVM: &str = "-server -XX:+UseG1GC -XX:MaxGCPauseMillis=20 \
    -XX:InitiatingHeapOccupancyPercent=35 -XX:+ExplicitGCInvokesConcurrent";

/// Takes the options that select Apache Kafka, and returns the path of the script that starts it.
///
/// `--kafka` selects `interop/kafka_node.py`, which downloads Apache Kafka on first use. `--kafka-kit SCRIPT` selects
/// another script with the same commands, and takes precedence.
pub fn kafka_script(args: &mut Args) -> Option<PathBuf> {
    let bundled = args
        .flag("kafka")
        .then(|| Path::new(env!("CARGO_MANIFEST_DIR")).join("../interop/kafka_node.py"));
    args.text("kafka-kit").map(PathBuf::from).or(bundled)
}

fn start_kafka(script: &Path, directory: TempDir) -> Result<Running, BenchError> {
    let mut up = Command::new(script);
    up.env("KAFKA_HEAP_OPTS", KAFKA_HEAP)
        .env("KAFKA_OPTS", KAFKA_JVM);
    let bootstrap = output(up.arg("up").arg("--dir").arg(directory.path()))?;
    let address = bootstrap
        .parse()
        .map_err(|_| BenchError::Unsupported("starting: Kafka's script names no address"))?;
    let pid = output(
        Command::new(script)
            .arg("pid")
            .arg(directory.path())
            .arg("1"),
    )?;
    let pid = pid
        .parse()
        .map_err(|_| BenchError::Unsupported("starting: Kafka's script names no process"))?;
    Ok(Running {
        address,
        pid,
        child: None,
        directory,
    })
}

/// What a command prints, trimmed.
fn output(command: &mut Command) -> Result<String, BenchError> {
    let output = command
        .stderr(Stdio::inherit())
        .output()
        .during("running Kafka's script")?;
    if !output.status.success() {
        return Err(BenchError::Unsupported("starting: Kafka's script failed"));
    }
    Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

/// A loopback port that nobody listens on now.
///
/// # Errors
/// When no port is free.
pub fn free_port() -> Result<u16, BenchError> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).during("looking for a free port")?;
    Ok(listener
        .local_addr()
        .during("looking for a free port")?
        .port())
}

impl Running {
    /// Directory with the data of the server.
    #[must_use]
    pub fn directory(&self) -> &Path {
        self.directory.path()
    }

    fn wait_ready(&mut self) -> Result<(), BenchError> {
        let address = self.address;
        let answered = clock::poll(Duration::from_secs(30), || {
            if let Some(Ok(Some(_))) = self.child.as_mut().map(Child::try_wait) {
                return Some(Err(self.last_words()));
            }
            Client::connect(address)
                .ok()
                .map(|mut client| client.check_versions())
        });
        answered.ok_or(BenchError::Timeout("the start of a server"))?
    }

    fn last_words(&self) -> BenchError {
        let log = std::fs::read_to_string(self.directory().join("server.log")).unwrap_or_default();
        let last = log.lines().rev().take(3).collect::<Vec<_>>().join(" / ");
        BenchError::Usage(format!("the server ended at once: {last}"))
    }

    /// Sends SIGTERM to the process, and waits up to ten seconds until it has ended.
    pub fn stop(mut self) {
        self.signal(Signal::TERM);
        clock::poll(Duration::from_secs(10), || self.has_ended().then_some(()));
    }

    fn has_ended(&mut self) -> bool {
        match &mut self.child {
            Some(child) => !matches!(child.try_wait(), Ok(None)),
            None => pid(self.pid).is_none_or(|pid| test_kill_process(pid).is_err()),
        }
    }

    fn signal(&mut self, signal: Signal) {
        if self.has_ended() {
            return;
        }
        if let Some(Err(error)) = pid(self.pid).map(|pid| kill_process(pid, signal)) {
            eprintln!("process {} cannot be ended: {error}", self.pid);
        }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.signal(Signal::KILL);
        if let Some(Err(error)) = self.child.as_mut().map(Child::wait) {
            eprintln!("process {} was lost: {error}", self.pid);
        }
    }
}

fn pid(number: u32) -> Option<Pid> {
    i32::try_from(number).ok().and_then(Pid::from_raw)
}
