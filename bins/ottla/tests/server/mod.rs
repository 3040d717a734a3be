//! The server as a process of its own.
#![allow(dead_code, reason = "each test uses its part")]

pub(crate) mod cluster;
pub(crate) mod separate;
pub(crate) mod tool;

use std::{
    cell::RefCell,
    fs,
    net::{SocketAddr, TcpListener, TcpStream},
    path::Path,
    process::{Child, Command, Output, Stdio},
    vec,
};

use ottla_test_wait::{self as wait, Lines};
use tempfile::TempDir;

/// A free loopback address. It is left in TIME_WAIT, so that only an explicit bind gets it for the next minute.
pub(crate) fn free_address() -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let _client = TcpStream::connect(address).unwrap();
    drop(listener.accept().unwrap());
    address
}

/// A running server and its directory.
pub(crate) struct Server {
    process: Child,
    address: String,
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
            command.args(of_broker.iter().flat_map(|it| ["--override", it]));
            command.env("CLUSTER_ID", separate::CLUSTER_ID);
        }
        for setting in settings {
            command.arg("--override").arg(setting);
        }
        Self::spawn(command, directory)
    }

    /// Runs a server's command, whose standard error must be piped, and returns when the server listens.
    pub(crate) fn spawn(command: Command, directory: TempDir) -> Self {
        Self::spawn_with_listener("PLAINTEXT", command, directory)
    }

    /// Like [`Self::spawn`], for a server whose clients use the listener `name`.
    pub(crate) fn spawn_with_listener(
        name: &str,
        mut command: Command,
        directory: TempDir,
    ) -> Self {
        let mut process = command.spawn().unwrap();
        let mut server = Self {
            log: Lines::of(process.stderr.take().unwrap()),
            process,
            address: String::new(),
            directory: Some(directory),
            first_lines: RefCell::default(),
        };
        let prefix = format!("Listening on {name}://");
        let lines = server.log.through(&prefix);
        let (_, rest) = lines.last().unwrap().split_once(&prefix).unwrap();
        server.address = rest.split(' ').next().unwrap().to_owned();
        server.first_lines.replace(lines.into_iter());
        server
    }

    /// The next line of the log that contains `text`.
    pub(crate) fn wait_for(&self, text: &str) -> String {
        let found = self.first_lines.borrow_mut().find(|it| it.contains(text));
        found.unwrap_or_else(|| self.log.find(text))
    }

    pub(crate) fn address(&self) -> &str {
        &self.address
    }

    /// Sends a signal such as `STOP` to the server.
    pub(crate) fn signal(&self, name: &str) {
        let arguments = [format!("-{name}"), self.process.id().to_string()];
        assert!(
            Command::new("kill")
                .args(arguments)
                .status()
                .unwrap()
                .success()
        );
        if name == "STOP" {
            // Threads keep running until one of them has been scheduled to handle the signal.
            let pid = rustix::process::Pid::from_child(&self.process);
            rustix::process::waitpid(Some(pid), rustix::process::WaitOptions::UNTRACED).unwrap();
        }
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

    fn terminate(&mut self) {
        let process = self.process.id().to_string();
        let killed = Command::new("kill").arg(process).status().unwrap();
        assert!(killed.success());
        assert_eq!(wait::for_exit(&mut self.process).code(), Some(0));
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ended_already = self.process.kill();
        let _ended_already = self.process.wait();
    }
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
    let mut command = Command::new(env!("CARGO_BIN_EXE_ottla"));
    command.arg("server-start");
    for setting in [
        format!("log.dirs={}", directory.display()),
        format!("listeners=PLAINTEXT://{listener},CONTROLLER://127.0.0.1:0"),
        format!("advertised.listeners=PLAINTEXT://{listener},CONTROLLER://127.0.0.1:0"),
        "controller.quorum.bootstrap.servers=localhost:0".to_owned(),
        "ottla.admin.listener=".to_owned(),
        "ottla.schema.registry.listener=".to_owned(),
        "offsets.topic.num.partitions=2".to_owned(),
    ] {
        command.arg("--override").arg(setting);
    }
    command
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::piped());
    command
}
