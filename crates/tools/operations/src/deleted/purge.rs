//! Erases a deleted topic before it expires.

use std::collections::BTreeSet;

use ottla_client::Admin;
use ottla_protocol::broker::deleted_topics::Action;
use ottla_types::text::shell_word;

use super::{DeletedTopic, DeletionPolicy, Listing, Result, Selector, brokers, refusal};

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
            (found.kept.id, purged(found))
        }
    };
    admin.change_deleted_topic(topic, Action::Purge).await?;
    let reports = brokers::reports(admin, topic, false, |it| it.is_none()).await?;
    let mut lines = vec![summary];
    let erasing = reports.given.iter().filter(|it| it.1.is_some());
    lines.extend(remaining(erasing.map(|it| it.0).collect(), reports.missing));
    let exact = Selector {
        id: Some(topic),
        ..selector.clone()
    };
    lines.extend(backup_advice(admin, &exact).await);
    Ok(lines)
}

/// Purges listed topics, and waits for the running brokers. `say` gets the sentences of [`purge`] as they become true.
///
/// # Errors
/// At the first topic that the controller refuses.
pub async fn purge_all(admin: &Admin, topics: &[DeletedTopic], say: impl Fn(String)) -> Result<()> {
    let has_backups = may_have_backups(admin).await;
    for topic in topics {
        let selector = topic.selector();
        let outcome = admin
            .change_deleted_topic(topic.kept.id, Action::Purge)
            .await;
        outcome
            .map_err(|error| refusal(format!("The purge has stopped at {selector}: {error}")))?;
        say(purged(topic));
        if has_backups {
            say(erasure_from_backups(&selector));
        }
    }
    let ids = BTreeSet::from_iter(topics.iter().map(|it| it.kept.id));
    let left = Listing::load_when(admin, |it| !ids.contains(&it.id)).await?;
    let erasing = left
        .topics
        .into_iter()
        .filter(|it| ids.contains(&it.kept.id));
    remaining(erasing.flat_map(|it| it.brokers).collect(), left.unanswered).for_each(say);
    Ok(())
}

fn purged(topic: &DeletedTopic) -> String {
    let remote = if topic.kept.is_tiered {
        " Its remote segments are being deleted."
    } else {
        ""
    };
    format!("Purged {}.{remote}", topic.selector())
}

/// A sentence for each broker that may still have copies.
fn remaining(erasing: BTreeSet<i32>, unanswered: Vec<String>) -> impl Iterator<Item = String> {
    let erasing = erasing
        .into_iter()
        .map(|it| format!("Broker {it} is still erasing its copies."));
    erasing.chain(
        unanswered
            .into_iter()
            .map(|it| it + " It erases its copies when it is back."),
    )
}

/// The way to erase a topic from backups, unless the cluster is known to have no bucket.
pub async fn backup_advice(admin: &Admin, topic: &Selector) -> Option<String> {
    may_have_backups(admin)
        .await
        .then(|| erasure_from_backups(topic))
}

async fn may_have_backups(admin: &Admin) -> bool {
    DeletionPolicy::load(admin)
        .await
        .map_or(true, |it| it.has_bucket)
}

fn erasure_from_backups(topic: &Selector) -> String {
    format!(
        "Backups keep the topic until they expire. To erase it there too, wait a minute and run: ottla backup erase --topic {}",
        shell_word(&topic.to_string())
    )
}
