//! Notices a lost metadata quorum, for which requests would only time out.

use std::time::Duration;

use ottla_advisor::{health::Monitor, why::Cause};
use ottla_client::Admin;
use tokio::time::{sleep, timeout};

/// The time between two requests to the controller, and the time for its answer.
const PATIENCE: Duration = Duration::from_secs(2);

/// Completes with the finding of a health check, once the controller is silent and the quorum has no leader.
pub(super) async fn lost(admin: &Admin) -> String {
    let monitor = Monitor::new(admin);
    loop {
        sleep(PATIENCE).await;
        if timeout(PATIENCE, admin.list_partition_reassignments())
            .await
            .is_ok()
        {
            continue;
        }
        let mut findings = monitor.check().await.diagnosis.findings.into_iter();
        if let Some(finding) = findings.find(|it| it.cause == Cause::QuorumLost) {
            return finding.text;
        }
    }
}
