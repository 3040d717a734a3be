//! Fifty embedded brokers at once leave nothing behind. The test runs in a process of its own, so the counts are exact.

#[path = "../suite/embedded/client.rs"]
mod client;

use std::{
    collections::BTreeSet,
    fs,
    path::PathBuf,
    sync::{Barrier, mpsc},
    thread,
    time::Duration,
};

use ottla_broker::Broker;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use self::client::{TOPIC, block_on, connector, round_trip};

const BROKERS: usize = 50;

/// The resources of this process. A port is held by a descriptor.
#[derive(Debug, PartialEq)]
struct Resources {
    threads: Vec<String>,
    descriptors: Vec<PathBuf>,
    limit: Rlimit,
    signal_handlers: String,
}

impl Resources {
    fn now() -> Self {
        let entries = |path| fs::read_dir(path).unwrap().map(|it| it.unwrap().path());
        // An entry may be gone before it is read.
        let threads =
            entries("/proc/self/task").filter_map(|it| fs::read_to_string(it.join("comm")).ok());
        let mut descriptors: Vec<_> = entries("/proc/self/fd")
            .filter_map(|it| fs::read_link(it).ok())
            .collect();
        descriptors.sort();
        let status = fs::read_to_string("/proc/self/status").unwrap();
        let caught = status.lines().find(|line| line.starts_with("SigCgt:"));
        Self {
            threads: threads.collect(),
            descriptors,
            limit: getrlimit(Resource::Nofile),
            signal_handlers: caught.unwrap().to_owned(),
        }
    }

    /// Waits for the resources to be as `self`. The kernel lists a thread for a moment after it was joined.
    fn assert_restored(&self) {
        let (_open, never) = mpsc::channel::<()>();
        for _ in 0..3000 {
            if Self::now() == *self {
                return;
            }
            never.recv_timeout(Duration::from_millis(10)).unwrap_err();
        }
        assert_eq!(Self::now(), *self);
    }
}

/// Uses a broker while all others run, and ends it in one of four ways. Returns its directory and its port.
fn use_broker(number: usize, all_started: &Barrier) -> (PathBuf, u16) {
    let has_admin = cfg!(feature = "console") && number < 4;
    let admin = if has_admin { "127.0.0.1:0" } else { "" };
    let kafka = Broker::builder()
        .set("ottla.admin.listener", admin)
        .topic(TOPIC, 1)
        .start();
    all_started.wait();
    let mut kafka = kafka.unwrap();
    let used = (
        kafka.directory().to_owned(),
        kafka.address(1).unwrap().port(),
    );
    block_on(round_trip(
        &connector(kafka.bootstrap_servers()),
        &number.to_string(),
    ));
    match number % 4 {
        0 => drop(kafka),
        1 => block_on(async { drop(kafka) }),
        2 => kafka.stop().unwrap(),
        _ => kafka.restart().unwrap(),
    }
    used
}

#[test]
fn fifty_brokers_leave_no_thread_port_descriptor_or_file() {
    if !ottla_test_wait::skip_without_proc() {
        crate::run_alone("leaks::fifty_brokers");
    }
}

#[test]
#[ignore = "fifty_brokers_leave_no_thread_port_descriptor_or_file runs it in a process of its own"]
fn fifty_brokers() {
    // Enough for the brokers and their clients, but below the hard limit, so that a change would show.
    let maximum = getrlimit(Resource::Nofile).maximum;
    let current = Some(maximum.map_or(4096, |it| it.min(4097) - 1));
    setrlimit(Resource::Nofile, Rlimit { current, maximum }).unwrap();
    // With its feature `signal`, Tokio opens one socket pair for the whole process when the first runtime starts.
    block_on(async {});
    let before = Resources::now();

    let all_started = Barrier::new(BROKERS);
    let used: Vec<_> = thread::scope(|scope| {
        let all_started = &all_started;
        let users = (0..BROKERS).map(|number| scope.spawn(move || use_broker(number, all_started)));
        let users: Vec<_> = users.collect();
        users.into_iter().map(|it| it.join().unwrap()).collect()
    });
    Broker::builder().topic("no spaces", 1).start().unwrap_err();
    let stuck = Broker::builder()
        .nodes(2)
        .set("controller.quorum.election.timeout.ms", 3_600_000);
    stuck.timeout(Duration::ZERO).start().unwrap_err();

    let ports: BTreeSet<u16> = used.iter().map(|(_, port)| *port).collect();
    assert_eq!(ports.len(), BROKERS);
    for (directory, _) in &used {
        assert!(!directory.exists(), "{directory:?}");
    }
    before.assert_restored();
}
