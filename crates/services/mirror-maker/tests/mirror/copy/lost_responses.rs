//! Requests that the target has carried out, but whose outcome the mirror does not learn.

use ottla_protocol::ApiKey;

use super::{expect, failures::use_transaction_version_1, mirror, numbers, until_position};
use crate::{
    harness::{Clusters, admin, stop, write},
    proxy::{Fault, Proxy},
};

async fn survive_lost_responses(is_version_1: bool) {
    let clusters = Clusters::start(&[("t", 1)]);
    if is_version_1 {
        use_transaction_version_1(&admin(&clusters.b)).await;
    }
    let proxy = Proxy::start(clusters.b.address(1).unwrap()).await;
    // Without offset syncs on the target, heartbeats and checkpoints, the faults hit only the slots.
    let running = mirror(
        &clusters,
        &format!("B.bootstrap.servers = {}", proxy.address),
    );
    let faults = [
        Some(Fault::Lost(ApiKey::END_TXN)),
        Some(Fault::CommitDenied),
        Some(Fault::Lost(ApiKey::PRODUCE)),
        // These records come after any duplicate.
        None,
    ];
    let mut count = 0;
    for fault in faults {
        *proxy.fault.lock() = fault;
        write(&clusters.a, "t", 0, numbers(count..count + 5)).await;
        count += 5;
        until_position(&running, "t", count.try_into().unwrap()).await;
        assert_eq!(*proxy.fault.lock(), None);
    }
    expect(&clusters, "A.t", 0, &numbers(0..count)).await;
    stop(running).await;
}

#[tokio::test]
async fn records_arrive_once_if_responses_are_lost() {
    survive_lost_responses(false).await;
}

#[tokio::test]
async fn records_arrive_once_if_responses_are_lost_with_transaction_version_1() {
    survive_lost_responses(true).await;
}
