//! Erases a deleted topic before it expires.

use ottla_client::Admin;
use ottla_protocol::deleted_topics::Action;
use ottla_types::text::shell_word;

use super::{DeletionPolicy, Listing, Result, Selector, brokers};

/// Purges a topic, and waits for the running brokers. Returns sentences about the result, and about the data that remains.
///
/// An id need not be listed: the purge then removes the remote segments of a topic that the cluster has forgotten.
///
/// # Errors
/// If `selector` does not mean one deleted topic, or the controller refuses.
pub async fn purge(admin: &Admin, selector: &Selector) -> Result<Vec<String>> {
    let listing = Listing::load(admin).await?;
    let unlisted = selector
        .id
        .filter(|id| listing.topics.iter().all(|it| it.kept.id != *id));
    let (topic, summary) = match unlisted {
        Some(id) => (
            id,
            format!(
                "No running broker lists {selector}. Any copies and remote segments with this id are erased."
            ),
        ),
        None => {
            let found = listing.find(selector)?;
            let remote = if found.kept.is_tiered {
                " Its remote segments are being deleted."
            } else {
                ""
            };
            (
                found.kept.id,
                format!("Purged {}.{remote}", found.selector()),
            )
        }
    };
    admin.change_deleted_topic(topic, Action::Purge).await?;
    let reports = brokers::reports(admin, topic, false, |it| it.is_none()).await?;
    let mut lines = vec![summary];
    for (broker, report) in reports.given {
        lines.extend(report.map(|_| format!("Broker {broker} is still erasing its copies.")));
    }
    lines.extend(
        reports
            .missing
            .into_iter()
            .map(|it| it + " It erases its copies when it is back."),
    );
    let exact = Selector {
        id: Some(topic),
        ..selector.clone()
    };
    lines.extend(backup_advice(admin, &exact).await);
    Ok(lines)
}

/// The way to erase a topic from backups, unless the cluster is known to have no bucket.
pub async fn backup_advice(admin: &Admin, topic: &Selector) -> Option<String> {
    let policy = DeletionPolicy::load(admin).await;
    let is_without_bucket = policy.is_ok_and(|it| !it.has_bucket);
    (!is_without_bucket).then(|| {
        format!(
            "Backups keep the topic until they expire. To erase it there too, wait a minute and run: ottla backup erase --topic {}",
            shell_word(&topic.to_string())
        )
    })
}
