//! A voter that has lost the file with its vote must not start: it could vote again in the same epoch.

use std::{path::Path, sync::Arc};

use ottla_storage::fs::{FileSystem as _, MemoryFileSystem};
use ottla_testkit::{StartError, TestNode, config};

const VOTE: &str = "/data/__cluster_metadata-0/quorum-state";

#[test]
fn one_of_several_voters_does_not_start_without_its_vote() {
    let fs = MemoryFileSystem::new();
    let start = |voters: &str| {
        let config = config(&[("controller.quorum.voters", voters)]);
        TestNode::start(Arc::new(fs.clone()), config)
    };
    let alone = "1@localhost:9093";
    for _ in 0..2 {
        // A single voter may start without the file.
        let node = start(alone).expect("a start");
        node.stop().expect("a clean stop");
        fs.remove_file(Path::new(VOTE)).expect("a file");
    }
    match start(&format!("{alone},2@elsewhere:9093,3@elsewhere:9094")) {
        Err(StartError::Metadata(error)) => {
            assert!(
                error.to_string().contains("quorum-state is missing"),
                "{error}"
            );
        }
        Err(error) => panic!("{error}"),
        Ok(_) => panic!("the node has started without its vote"),
    }
}
