//! A scenario for a node with two log directories, one of which fails or is full.

use std::{path::Path, sync::Arc};

use ottla_storage::fs::FileSystem;
use ottla_types::ErrorCode;

use super::{
    Disk, DiskFailed, FaultKind, Promises, Scenario, node_check,
    node_client::Client,
    node_scenario::{NodePromise, Setup},
};

/// The scenario. The metadata log is in the other log directory.
#[derive(Debug)]
pub(super) struct FailingDirectory;

const SETUP: Setup = Setup {
    has_two_directories: true,
    has_journals: false,
};
const FAILING: &str = "/two";
/// Topics, which are placed alternately in the two directories.
const TOPICS: [&str; 4] = ["a", "b", "c", "d"];
/// The topic that is moved to the failing directory.
const MOVED: &str = "a";

/// More steps than a move has.
const STEPS: usize = 20;

impl Scenario for FailingDirectory {
    type Promise = NodePromise;

    fn name(&self) -> String {
        "node-failing-directory".to_owned()
    }

    fn run(
        &self,
        fs: Arc<dyn FileSystem>,
        promises: &Promises<NodePromise>,
        _is_first: bool,
    ) -> Result<(), DiskFailed> {
        let start = || Client::try_start(Arc::clone(&fs), promises, SETUP);
        let mut client = match start() {
            Err(_) if promises.fault().is_some() => {
                promises.repair();
                start().expect("a start on the repaired disk")
            }
            started => started.expect("a start"),
        };
        let is_there = |client: &Client<'_>, topic: &str| {
            let image = client.node.node().image();
            image.topics().by_name(topic).is_some()
        };
        if TOPICS.iter().any(|topic| is_there(&client, topic)) {
            // The scenario continues after a power cut: there is nothing more to do.
            return Ok(());
        }
        for topic in TOPICS {
            client.create(topic, 1, "100000");
        }
        for round in 0..3 {
            produce_to_each(&mut client, round);
            // It fails for the failing directory only.
            client.node.checkpoint().ok();
            if round == 0 {
                client.try_alter_log_dir(MOVED, 0, FAILING);
                // On a full disk, the move waits for space.
                let step = |_| client.node.step_move();
                drop((0..STEPS).map_while(step).find(Result::is_err));
            }
        }
        if promises.fault() == Some(FaultKind::NoSpace) {
            promises.repair();
            // The next start creates logs for which there was no space.
            if TOPICS.iter().any(|topic| !is_in(&client, topic, "/")) {
                client = client.kill();
            }
            for topic in TOPICS {
                let code = produce(&mut client, topic, "with space");
                assert!(code.is_none(), "{topic}: {code:?}");
            }
        }
        // The stop is not clean if a directory has failed.
        client.node.stop().ok();
        Ok(())
    }

    fn failing_directory(&self) -> Option<&'static str> {
        Some(FAILING)
    }

    fn check_cost(&self) -> u8 {
        4
    }

    fn check(&self, disk: &Disk, promise: &NodePromise) {
        node_check::check(disk, promise, SETUP);
    }
}

fn produce(client: &mut Client<'_>, topic: &str, value: &str) -> ErrorCode {
    let answers = client.try_send(topic, &[(0, &[value])], None);
    answers.first().copied().expect("an answer")
}

/// Produces to each topic. Partitions in the working directory must accept the records. Partitions
/// in the other directory must accept them too, until one of its logs has failed; then all of them
/// must return an error.
fn produce_to_each(client: &mut Client<'_>, round: usize) {
    for topic in TOPICS {
        // The metadata has the new directory of a partition before the move is complete.
        let is_moving = round > 0 && topic == MOVED;
        let is_repaired = is_in(client, topic, "/one") && !is_moving;
        let code = produce(client, topic, &format!("{topic}{round}"));
        assert!(
            code.is_none() || (!is_repaired && code == ErrorCode::KAFKA_STORAGE_ERROR),
            "{topic} (in the working directory: {is_repaired}): {code:?}"
        );
    }
    let partitions = client.node.node().all_partitions();
    let has_failed = partitions.iter().any(|partition| {
        let log = partition.log();
        log.dir().starts_with(FAILING) && log.fault().is_some()
    });
    for topic in TOPICS {
        if has_failed && is_in(client, topic, FAILING) {
            let code = produce(client, topic, "lost");
            assert_eq!(code, ErrorCode::KAFKA_STORAGE_ERROR, "{topic}");
        }
    }
}

fn is_in(client: &Client<'_>, topic: &str, directory: &str) -> bool {
    let partitions = client.node.node().all_partitions();
    partitions.iter().any(|partition| {
        *partition.name().topic == *topic && partition.log().dir().starts_with(Path::new(directory))
    })
}
