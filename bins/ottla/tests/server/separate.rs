//! A second layout for tests: a controller of its own, whose settings differ from those of the brokers.
//!
//! [`also_with_separate_controller`] repeats tests in that layout. While such a test runs, the harness starts its
//! nodes as brokers of that controller. The test can have one cluster, which it may restart.

use std::cell::Cell;

use tempfile::TempDir;

use super::{Server, command, free_address, overrides};

pub(crate) const CLUSTER_ID: &str = "q1Sh-9_ISia_zwGINzRvyQ";

/// The controller's own settings. Its numbers refuse changes that suit a broker, and allow some that do not.
const CONTROLLER: [&str; 9] = [
    "process.roles=controller",
    "node.id=100",
    "controller.listener.names=CONTROLLER",
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:ANONYMOUS",
    "num.io.threads=2",
    "log.cleaner.threads=8",
    "log.cleaner.dedupe.buffer.size=9000000",
    "group.consumer.max.session.timeout.ms=90000",
];

thread_local! {
    /// The address of the controller of this thread's test.
    static ADDRESS: Cell<Option<std::net::SocketAddr>> = const { Cell::new(None) };
}

/// Repeats the named tests of a module with a separate controller, as `separate_controller::NAME`.
#[allow(unused_macros, reason = "only some test targets use it")]
macro_rules! also_with_separate_controller {
    ($($test:ident),+ $(,)?) => {
        mod separate_controller {
            $(#[test]
            fn $test() {
                crate::server::separate::run(super::$test);
            })+
        }
    };
}
#[allow(unused_imports, reason = "only some test targets use it")]
pub(crate) use also_with_separate_controller;

/// Runs `test` with a new controller.
pub(crate) fn run(test: impl FnOnce()) {
    let (directory, address) = (TempDir::new().unwrap(), free_address());
    let mut command = command(directory.path(), "");
    let addresses = [
        format!("listeners=CONTROLLER://{address}"),
        format!("advertised.listeners=CONTROLLER://{address}"),
        format!("controller.quorum.bootstrap.servers={address}"),
        format!("controller.quorum.voters=100@{address}"),
    ];
    command.args(overrides(addresses));
    command.args(overrides(CONTROLLER));
    command.env("CLUSTER_ID", CLUSTER_ID);
    let _controller = Server::spawn_with_listener("CONTROLLER", command, directory);
    ADDRESS.set(Some(address));
    test();
    ADDRESS.set(None);
}

/// The address of the separate controller, if the test has one.
pub(crate) fn controller() -> Option<String> {
    ADDRESS.get().map(|address| address.to_string())
}

/// The settings that make node `id` of `nodes` a broker of the separate controller, if the test has one.
pub(crate) fn broker_settings(id: u16, nodes: u16, listener: &str) -> Option<Vec<String>> {
    let (controller, replicas) = (controller()?, nodes.min(3));
    let min_isr = replicas.div_ceil(2);
    Some(vec![
        "process.roles=broker".to_owned(),
        format!("node.id={id}"),
        "controller.listener.names=CONTROLLER".to_owned(),
        format!("controller.quorum.bootstrap.servers={controller}"),
        format!("controller.quorum.voters=100@{controller}"),
        format!("listeners=PLAINTEXT://{listener}"),
        format!("advertised.listeners=PLAINTEXT://{listener}"),
        format!("offsets.topic.replication.factor={replicas}"),
        format!("transaction.state.log.replication.factor={replicas}"),
        format!("transaction.state.log.min.isr={min_isr}"),
        format!("share.coordinator.state.topic.replication.factor={replicas}"),
        format!("share.coordinator.state.topic.min.isr={min_isr}"),
    ])
}
