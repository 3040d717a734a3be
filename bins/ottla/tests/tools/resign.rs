//! `ottla metadata-quorum resign`.

use ottla_client::ErrorCode;
use ottla_test_wait::{block_on, retry};

use crate::server::{cluster::Cluster, separate};

#[test]
fn the_controller_moves_to_a_named_voter_unless_that_is_behind() {
    if separate::controller().is_some() {
        return;
    }
    let cluster = Cluster::start(3);
    let resign = |options: &str| {
        cluster.run(&format!(
            "metadata-quorum --bootstrap-server {{B}} resign {options}"
        ))
    };
    let quorum = || block_on(cluster.admin().describe_quorum()).unwrap();
    let before = quorum();
    let successor = before.leader.id % 3 + 1;
    // On a busy machine, another voter may win the election. The command then says so.
    retry(|| {
        let ran = resign(&format!("--to {successor}"));
        let has_moved =
            ran.code == Some(0) && ran.out.starts_with(&format!("Node {successor} is "));
        has_moved.then_some(()).ok_or(ran.err)
    });

    let repeated = block_on(cluster.admin().resign_controller(before.leader_epoch, None));
    assert_eq!(
        repeated.unwrap_err().code(),
        Some(ErrorCode::FENCED_LEADER_EPOCH)
    );
    assert!(resign("--to 9").err.contains("Node 9 is not a voter."));

    let dead = quorum().followers().next().unwrap().id;
    cluster.control(&format!("kill {dead}"));
    cluster.run("configs --bootstrap-server {B} --alter --broker-defaults --add-config log.retention.ms=9").ok();
    let refused = resign(&format!("--to {dead}"));
    let reason = format!("Voter {dead} is not caught up.");
    assert!(
        refused.code == Some(1) && refused.err.contains(&reason),
        "{refused:?}"
    );
}
