//! The harness of all tests of the binary. No other module names the binary's path.
//!
//! [`Server`] is one node whose log the test reads, and [`cluster::Cluster`] has the nodes of `ottla cluster up`.
//! [`tool`] runs a command to its end, and [`process::Process`] keeps one in the background.
#![allow(dead_code, reason = "each test uses its part")]

pub(crate) mod cluster;
pub(crate) mod disk;
pub(crate) mod process;
pub(crate) mod separate;
pub(crate) mod tool;

use std::{
    cell::{OnceCell, RefCell},
    fs,
    net::{SocketAddr, TcpListener, TcpStream},
    os::{fd::OwnedFd, unix::net::UnixDatagram},
    path::Path,
    process::{Command, Output, Stdio},
    vec,
};

use ottla_test_wait::{self as wait, Lines};
use rustix::process::Signal;
use tempfile::TempDir;

use self::process::Process;

pub(crate) const BINARY: &str = env!("CARGO_BIN_EXE_ottla");

/// The binary without arguments, in the environment of the test.
pub(crate) fn binary() -> Command {
    Command::new(BINARY)
}

/// The directory that a shell needs in its `PATH` to find the binary.
pub(crate) fn binary_directory() -> &'static Path {
    Path::new(BINARY).parent().unwrap()
}

/// A free loopback address. It is left in TIME_WAIT, so that only an explicit bind gets it for the next minute.
pub(crate) fn free_address() -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let _client = TcpStream::connect(address).unwrap();
    drop(listener.accept().unwrap());
    address
}

/// An output whose writes fail as on a full disk, and not as on a closed pipe. macOS has no `/dev/full`.
pub(crate) fn unwritable() -> Stdio {
    OwnedFd::from(UnixDatagram::unbound().unwrap()).into()
}

/// A running server and its directory.
pub(crate) struct Server {
    process: Process,
    address: OnceCell<String>,
    controller_address: OnceCell<String>,
    directory: Option<TempDir>,
    /// The lines up to the one with the address, unless [`Self::wait_for`] has read them.
    first_lines: RefCell<vec::IntoIter<String>>,
    log: Lines,
}

impl Server {
    /// Starts a server with a new directory.
    pub(crate) fn start_new() -> Self {
        Self::start(TempDir::new().unwrap())
    }

    /// Starts a server and returns when it listens.
    pub(crate) fn start(directory: TempDir) -> Self {
        Self::start_with(directory, &[])
    }

    /// Starts a server with more settings and returns when it listens.
    pub(crate) fn start_with(directory: TempDir, settings: &[&str]) -> Self {
        let mut command = command(directory.path(), "127.0.0.1:0");
        if let Some(of_broker) = separate::broker_settings(1, 1, "127.0.0.1:0") {
            command.args(overrides(of_broker));
            command.env("CLUSTER_ID", separate::CLUSTER_ID);
        }
        command.args(overrides(settings));
        Self::spawn(command, directory)
    }

    /// Runs a server's command, and returns when the server listens.
    pub(crate) fn spawn(command: Command, directory: TempDir) -> Self {
        Self::spawn_with_listener("PLAINTEXT", command, directory)
    }

    /// Like [`Self::spawn`], for a server whose clients use the listener `name`.
    pub(crate) fn spawn_with_listener(
        name: &str,
        mut command: Command,
        directory: TempDir,
    ) -> Self {
        let server = Self::launch(&mut command).owning(directory);
        let lines = server.log.through(&format!("Listening on {name}://"));
        server
            .address
            .set(address_in(lines.last().unwrap()))
            .unwrap();
        server.first_lines.replace(lines.into_iter());
        server
    }

    /// Runs a server's command without waiting for the start, which may fail.
    pub(crate) fn launch(command: &mut Command) -> Self {
        let mut process = Process::spawn(command.stderr(Stdio::piped()));
        Self {
            log: Lines::of(process.stderr.take().unwrap()),
            process,
            address: OnceCell::new(),
            controller_address: OnceCell::new(),
            directory: None,
            first_lines: RefCell::default(),
        }
    }

    /// Keeps `directory` until the server has ended. [`Self::kill`] and [`Self::stop`] return it.
    pub(crate) fn owning(mut self, directory: TempDir) -> Self {
        self.directory = Some(directory);
        self
    }

    /// Launches [`Self::broker_command`] with a new directory.
    pub(crate) fn add_broker(&self, settings: &[&str]) -> Self {
        let directory = TempDir::new().unwrap();
        Self::launch(&mut self.broker_command(directory.path(), settings)).owning(directory)
    }

    /// A broker with id 2, whose controller is this server.
    pub(crate) fn broker_command(&self, directory: &Path, settings: &[&str]) -> Command {
        let mut command = command(directory, "127.0.0.1:0");
        let controller = self.controller_address();
        command.args(overrides([
            "process.roles=broker",
            "node.id=2",
            "controller.listener.names=CONTROLLER",
            "listeners=PLAINTEXT://127.0.0.1:0",
            "advertised.listeners=PLAINTEXT://127.0.0.1:0",
            &format!("controller.quorum.bootstrap.servers={controller}"),
        ]));
        command.args(overrides(settings));
        command.env("CLUSTER_ID", self.cluster_id());
        command
    }

    pub(crate) fn cluster_id(&self) -> String {
        let meta = fs::read_to_string(self.directory().join("meta.properties")).unwrap();
        let id = meta.lines().find_map(|it| it.strip_prefix("cluster.id="));
        id.unwrap().to_owned()
    }

    /// The next line of the log that contains `text`.
    pub(crate) fn wait_for(&self, text: &str) -> String {
        let found = self.first_lines.borrow_mut().find(|it| it.contains(text));
        found.unwrap_or_else(|| self.log.find(text))
    }

    /// The address for clients. After [`Self::launch`], the first call reads the log up to that address.
    pub(crate) fn address(&self) -> &str {
        let read = || address_in(&self.wait_for("Listening on PLAINTEXT://"));
        self.address.get_or_init(read)
    }

    /// The address of the controller listener. The first call reads the log up to that address.
    pub(crate) fn controller_address(&self) -> &str {
        let read = || address_in(&self.wait_for("Listening on CONTROLLER://"));
        self.controller_address.get_or_init(read)
    }

    pub(crate) fn signal(&self, signal: Signal) {
        self.process.signal(signal);
    }

    pub(crate) fn is_running(&mut self) -> bool {
        self.process.try_wait().unwrap().is_none()
    }

    /// Waits for the server's end. Returns its exit code, and the lines that [`Self::wait_for`] has not read.
    pub(crate) fn wait_for_exit(&mut self) -> (Option<i32>, Vec<String>) {
        let code = wait::for_exit(&mut self.process).code();
        let lines = self.first_lines.take().chain(self.log.rest());
        (code, lines.collect())
    }

    pub(crate) fn directory(&self) -> &Path {
        self.directory.as_ref().unwrap().path()
    }

    /// Bytes of memory in use.
    pub(crate) fn memory(&self) -> u64 {
        self.status("VmRSS:")
    }

    /// The most memory that was ever in use.
    pub(crate) fn peak_memory(&self) -> u64 {
        self.status("VmHWM:")
    }

    /// [`Self::peak_memory`] without the pages of the executable, which are most of a debug build's memory.
    pub(crate) fn peak_data(&self) -> u64 {
        self.peak_memory() - self.status("RssFile:")
    }

    fn status(&self, field: &str) -> u64 {
        let status = fs::read_to_string(format!("/proc/{}/status", self.process.id())).unwrap();
        let line = status.lines().find(|line| line.starts_with(field)).unwrap();
        let kib: u64 = line.split_whitespace().nth(1).unwrap().parse().unwrap();
        kib << 10
    }

    /// Ends it as a crash would; its directory stays.
    pub(crate) fn kill(mut self) -> TempDir {
        self.process.kill().unwrap();
        self.process.wait().unwrap();
        self.directory.take().unwrap()
    }

    /// Stops the server, and returns the lines of its log that [`Self::wait_for`] has not read.
    pub(crate) fn into_log(mut self) -> String {
        self.terminate();
        let lines = self.first_lines.take().chain(self.log.rest());
        lines.map(|line| line + "\n").collect()
    }

    /// Asks it to end and checks that it does so in good order; its directory stays.
    pub(crate) fn stop(mut self) -> TempDir {
        self.terminate();
        self.directory.take().unwrap()
    }

    /// Stops the server, and checks that it exits with code 0.
    pub(crate) fn terminate(&mut self) {
        self.process.stop();
    }
}

/// The address in a "Listening on" line.
fn address_in(line: &str) -> String {
    let (_, rest) = line.split_once("://").unwrap();
    rest.split(' ').next().unwrap().to_owned()
}

/// Starts a server that is to fail, and waits for its end.
pub(crate) fn fail_to_start(directory: &Path, listener: &str) -> Output {
    refused(&mut command(directory, listener))
}

/// Runs `ottla check` with the arguments and variables of a server's command, and `more`. Returns the exit code and the
/// findings as pairs of kind and message.
pub(crate) fn check(server: &Command, more: &[&str]) -> (i32, Vec<(String, String)>) {
    let mut check = Command::new(server.get_program());
    check.args(["check", "--output", "json"]);
    check.args(server.get_args().skip(1)).args(more);
    for (name, value) in server.get_envs() {
        match value {
            Some(value) => check.env(name, value),
            None => check.env_remove(name),
        };
    }
    let output = check.output().unwrap();
    let report: serde_json::Value =
        serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
    let text = |finding: &serde_json::Value, key| finding[key].as_str().unwrap().to_owned();
    let findings = report["findings"].as_array().unwrap().iter();
    let findings = findings.map(|it| (text(it, "kind"), text(it, "message")));
    (output.status.code().unwrap(), findings.collect())
}

/// Runs the command of a server that is to fail, and checks that `ottla check` has reported its error beforehand.
pub(crate) fn refused(server: &mut Command) -> Output {
    let (code, findings) = check(server, &[]);
    let output = server.output().unwrap();
    let log = String::from_utf8_lossy(&output.stderr);
    let error = log.lines().find(|it| it.contains("Exiting Kafka"));
    let error = error.unwrap_or_else(|| panic!("the start has not failed:\n{log}"));
    let is_reported = findings.iter().any(|(kind, message)| {
        let is_refusal = kind == "in-use" || (kind == "obstacle" && code == 3);
        is_refusal && error.contains(message.lines().next().unwrap())
    });
    assert!(is_reported, "{error}\n{findings:#?}");
    output
}

/// A server with its data in `directory`, whose log can be read from standard error.
pub(crate) fn command(directory: &Path, listener: &str) -> Command {
    let mut command = minimal_command(directory, listener);
    command.args(overrides(["offsets.topic.num.partitions=2"]));
    command
}

/// Like [`command`], but sets only the directory and the addresses.
pub(crate) fn minimal_command(directory: &Path, listener: &str) -> Command {
    let mut command = binary();
    command.arg("server-start").args(overrides([
        format!("log.dirs={}", directory.display()),
        format!("listeners=PLAINTEXT://{listener},CONTROLLER://127.0.0.1:0"),
        format!("advertised.listeners=PLAINTEXT://{listener},CONTROLLER://127.0.0.1:0"),
        "controller.quorum.bootstrap.servers=localhost:0".to_owned(),
        "ottla.admin.listener=".to_owned(),
        "ottla.schema.registry.listener=".to_owned(),
    ]));
    command
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::piped());
    command
}

/// The arguments that give `settings` to a server.
pub(crate) fn overrides(settings: impl IntoIterator<Item: AsRef<str>>) -> Vec<String> {
    let settings = settings.into_iter().map(|it| it.as_ref().to_owned());
    Vec::from_iter(settings.flat_map(|it| ["--override".to_owned(), it]))
}

/// The program and arguments of `server` behind the words of `wrapper`, which must replace itself with them.
pub(crate) fn started_by(wrapper: &[&str], server: &Command) -> Command {
    let mut command = Command::new(wrapper[0]);
    command.args(&wrapper[1..]).arg(server.get_program());
    command.args(server.get_args()).stdout(Stdio::null());
    command
}
