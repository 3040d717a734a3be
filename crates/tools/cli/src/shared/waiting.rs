//! Says on standard error what `ottla TOOL` waits for. Each such line begins with "Waiting for".

use std::{convert::Infallible, future::pending, time::Duration};

use ottla_client::{Admin, ErrorCode, Isolation, OffsetSpec, TopicPartition};
use ottla_types::text::{Escaped, Quoted, abridged};
use tokio::time::{sleep, timeout};

use crate::io::{Io, Sink};

/// The seconds without progress after which a wait is explained.
const QUIET_SECONDS: u32 = 4;
/// The seconds after which the cause of a lasting wait is looked up again.
const REVIEW_SECONDS: u32 = 30;
/// The time limit of that lookup.
pub(crate) const PATIENCE: Duration = Duration::from_secs(3);
/// The most partitions in one response of a broker.
pub(crate) const PAGE: i32 = 2000;

/// Like [`watch`], but silent under the names of Apache Kafka's tools.
pub(crate) async fn explain(
    err: &Sink,
    progress: impl Fn() -> u64,
    cause: impl AsyncFnMut() -> Option<String>,
) -> Infallible {
    if !err.is_ottla() {
        pending::<()>().await;
    }
    watch(err, progress, cause).await
}

/// Names the `cause` of each wait in which the count of `progress` stays the same.
pub(crate) async fn watch(
    err: &Sink,
    progress: impl Fn() -> u64,
    mut cause: impl AsyncFnMut() -> Option<String>,
) -> Infallible {
    let (mut seen, mut quiet) = (progress(), 0);
    loop {
        sleep(Duration::from_secs(1)).await;
        quiet = if progress() == seen { quiet + 1 } else { 0 };
        if quiet % REVIEW_SECONDS == QUIET_SECONDS
            && let Some(found) = cause().await
            && progress() == seen
        {
            err.says_waiting(found);
        }
        seen = progress();
    }
}

/// Names the thing that a command has [declared](Sink::waits_for), once the command has printed nothing for a while.
pub(crate) async fn break_silence(io: &Io) -> Infallible {
    let writes = || io.out.writes() + io.err.writes();
    explain(&io.err, writes, async || io.err.waits_for(None)).await
}

/// The end of the sentence for brokers at `addresses` that do not answer.
pub(crate) fn brokers(addresses: &str) -> String {
    format!("the cluster at {}.", Escaped(addresses))
}

/// The end of the sentence for a topic that does not exist.
pub(crate) fn missing(topic: &str) -> String {
    format!("the topic {}, which does not exist.", Quoted(topic))
}

/// The end of the sentence for the open transactions in `partitions`, if the leaders show any.
pub(crate) async fn open_transaction(
    admin: &Admin,
    partitions: &[TopicPartition],
) -> Option<String> {
    if partitions.is_empty() {
        return None;
    }
    let list = |isolation| admin.list_offsets(partitions, OffsetSpec::Latest, isolation);
    // The ends come first, so that a record that arrives in between does not look like a transaction.
    let ends = list(Isolation::ReadUncommitted).await.ok()?;
    let stable = list(Isolation::ReadCommitted).await.ok()?;
    let open = stable.iter().filter(|(id, it)| Some(*it) < ends.get(id));
    let open = Vec::from_iter(open.map(|(id, offset)| format!("{id} at offset {offset}")));
    (!open.is_empty()).then(|| {
        format!(
            "an open transaction in {}. `ottla transactions list` shows the open ones.",
            abridged(open, 5)
        )
    })
}

/// The thing that keeps clients from using `topic`, or one `partition` of it, if its metadata shows one.
/// `addresses` are those of `admin`.
pub(crate) async fn obstacle(
    admin: &Admin,
    addresses: &str,
    topic: &str,
    partition: Option<i32>,
) -> Option<String> {
    let names = [topic.to_owned()];
    let Ok(described) = timeout(PATIENCE, admin.describe_topics(&names, PAGE)).await else {
        return Some(brokers(addresses));
    };
    // The command's own client reports any other error.
    let mut partitions = match described.ok()?.pop()? {
        Ok(found) => found.partitions,
        Err(error) => {
            let is_missing = error.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
            return is_missing.then(|| missing(topic));
        }
    };
    if let Some(index) = partition {
        partitions.retain(|it| it.index == index);
        if partitions.is_empty() {
            return Some(format!(
                "the partition {topic}-{index}, which does not exist."
            ));
        }
    }
    let offline = partitions.iter().filter(|it| it.leader.is_none());
    let offline = Vec::from_iter(offline.map(|it| format!("{topic}-{}", it.index)));
    (!offline.is_empty()).then(|| {
        format!(
            "a leader of {}. `ottla health` names the cause.",
            abridged(offline, 5)
        )
    })
}
