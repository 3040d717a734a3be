//! Waits for the followers of undeleted topics, whose leaders start alone in their ISRs.

use std::time::Duration;

use ottla_client::Admin;
use tokio::time::{sleep, timeout};

use super::Result;

/// The longest wait. It is enough for followers that have kept their copies.
const PATIENCE: Duration = Duration::from_secs(5);
const PAUSE: Duration = Duration::from_millis(100);
const PARTITIONS_PER_PAGE: i32 = 2000;

/// Waits briefly until the replicas of `topics` on running brokers are in sync. Returns a sentence if they may not be.
pub async fn wait_for_followers(admin: &Admin, topics: &[String]) -> Option<String> {
    let wait = async {
        while !topics.is_empty() && !are_in_sync(admin, topics).await? {
            sleep(PAUSE).await;
        }
        Result::Ok(())
    };
    match timeout(PATIENCE, wait).await {
        Ok(Ok(())) => None,
        Ok(Err(error)) => Some(format!("The followers could not be checked: {error}")),
        Err(_) => Some(
            "Followers are still catching up. Until then, writes with acks=all may be refused."
                .to_owned(),
        ),
    }
}

async fn are_in_sync(admin: &Admin, topics: &[String]) -> Result<bool> {
    let running = admin.brokers().await?;
    for topic in admin.describe_topics(topics, PARTITIONS_PER_PAGE).await? {
        for partition in topic?.partitions {
            let is_behind = |id| partition.replicas.contains(id) && !partition.isr.contains(id);
            if running.iter().any(|it| is_behind(&it.id)) {
                return Ok(false);
            }
        }
    }
    Ok(true)
}
