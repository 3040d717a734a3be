//! The shared parts of `console-consumer` and `console-share-consumer`.

pub(crate) mod printer;
pub(crate) mod settings;

use std::{convert::Infallible, future::Future};

use ottla_client::{Admin, ClientError, TopicPartition};
use ottla_types::{system_topics::SHARE_STATE_TOPIC, text::Quoted};
use tokio::time::timeout;

use crate::{
    args::options::Parsed,
    io::Io,
    java::exception::Exception,
    print::{log::log_exception, report},
    shared::{
        runtime::{self, Signals},
        waiting,
    },
};

/// The message of a consumer that stops because it cannot write its output.
pub(crate) const OUTPUT_CLOSED: &str = "Unable to write to standard out, closing consumer.";

/// The reason why a tool stops consuming.
#[derive(Debug)]
pub(crate) enum Ended {
    /// The limit is reached, or the reader of the output has ended.
    Done,
    /// No record has arrived within `--timeout-ms`.
    Idle,
    /// A signal, with its exit code.
    Signal(i32),
    /// The consumer has failed.
    Stopped(Exception),
    /// The formatter has failed, or an option is invalid.
    Failed(Exception),
}

/// Runs `work` until it ends, or until one of the [`Signals`] arrives.
pub(crate) async fn until_signal(work: impl Future<Output = Ended>) -> Ended {
    let Ok(mut signals) = Signals::open() else {
        return work.await;
    };
    tokio::select! {
        ended = work => ended,
        code = signals.next() => Ended::Signal(code),
    }
}

/// Like [`until_signal`], for the closing of a consumer. A closed terminal may be its cause, and must not cut it short.
pub(crate) async fn close_until_signal(work: impl Future<Output = Ended>) -> Ended {
    runtime::ignore_hang_up();
    until_signal(work).await
}

/// The group of a consumer, by its id.
#[derive(Clone, Copy)]
pub(crate) enum Group<'a> {
    Consumer(&'a str),
    Share(&'a str),
}

/// A consumer whose waits are explained.
#[derive(Clone, Copy)]
pub(crate) struct Reader<'a> {
    pub(crate) topic: Option<&'a str>,
    pub(crate) group: Option<Group<'a>>,
    /// The thing that it waits for before its first record, if nothing is in its way.
    pub(crate) idle: &'a str,
}

/// Says why no records arrive. `committed` looks up the partitions that are read with `read_committed`.
///
/// Under the names of Apache Kafka's tools it names only open transactions, for which those do not wait by default.
pub(crate) async fn explain_waits(
    io: &Io,
    parsed: &Parsed,
    admin: &Admin,
    reader: Reader<'_>,
    committed: impl AsyncFn() -> Result<Vec<TopicPartition>, Exception>,
) -> Infallible {
    let (addresses, start) = (parsed.values("bootstrap-server").concat(), io.out.writes());
    let partition = parsed
        .values("partition")
        .first()
        .and_then(|it| it.parse().ok());
    // The consumer itself reports the errors of these lookups.
    let transaction = async || {
        let find = async { waiting::open_transaction(admin, &committed().await.ok()?).await };
        timeout(waiting::PATIENCE, Box::pin(find)).await
    };
    let cause = async || {
        if !io.err.is_ottla() {
            return transaction().await.ok().flatten();
        }
        if let Some(topic) = reader.topic
            && let Some(found) = waiting::obstacle(admin, &addresses, topic, partition).await
        {
            return Some(found);
        }
        let Ok(transaction) = transaction().await else {
            return Some(waiting::brokers(&addresses));
        };
        let coordinator = match reader.group {
            Some(group) => Box::pin(missing_coordinator(admin, &addresses, group)).await,
            None => None,
        };
        let idle = || (io.out.writes() == start).then(|| reader.idle.to_owned());
        coordinator.or(transaction).or_else(idle)
    };
    waiting::watch(&io.err, || io.out.writes(), cause).await
}

/// The end of the sentence for a coordinator that `group` needs, and that does not answer.
async fn missing_coordinator(admin: &Admin, addresses: &str, group: Group<'_>) -> Option<String> {
    let (Group::Consumer(id) | Group::Share(id)) = group;
    let answer = timeout(waiting::PATIENCE, admin.group_offsets(&[id.to_owned()])).await;
    let is_late = |it: &Result<_, _>| matches!(it, Err(ClientError::Timeout(_)));
    let kind = match group {
        _ if answer.ok().is_none_or(|it| it.values().any(is_late)) => "coordinator",
        Group::Share(_) => {
            waiting::obstacle(admin, addresses, SHARE_STATE_TOPIC, None).await?;
            "share coordinator"
        }
        Group::Consumer(_) => return None,
    };
    Some(format!(
        "the {kind} of the group {}. `ottla health` names the cause.",
        Quoted(id)
    ))
}

/// Reports an error that ends the tool, and returns the exit code.
pub(crate) fn unknown_error(io: &Io, logger: &str, exception: &Exception) -> i32 {
    report::failure(io, exception, || {
        let text = "Unknown error when running consumer: ";
        log_exception(&io.err, text, exception, logger);
        1
    })
}
