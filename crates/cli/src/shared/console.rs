//! The shared parts of `console-consumer` and `console-share-consumer`.

pub(crate) mod printer;
pub(crate) mod settings;

use std::{convert::Infallible, future::Future};

use ottla_client::Admin;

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

/// Says why no records of `topic` arrive. If the topic works and none has been printed yet, the consumer waits for `idle`.
pub(crate) async fn explain_waits(
    io: &Io,
    parsed: &Parsed,
    admin: &Admin,
    topic: Option<&str>,
    idle: &str,
) -> Infallible {
    let (addresses, start) = (parsed.values("bootstrap-server").concat(), io.out.writes());
    let partition = parsed
        .values("partition")
        .first()
        .and_then(|it| it.parse().ok());
    let cause = async || {
        let found = match topic {
            Some(topic) => waiting::obstacle(admin, &addresses, topic, partition).await,
            None => None,
        };
        found.or_else(|| (io.out.writes() == start).then(|| idle.to_owned()))
    };
    waiting::explain(&io.err, || io.out.writes(), cause).await
}

/// Reports an error that ends the tool, and returns the exit code.
pub(crate) fn unknown_error(io: &Io, logger: &str, exception: &Exception) -> i32 {
    report::failure(io, exception, || {
        let text = "Unknown error when running consumer: ";
        log_exception(&io.err, text, exception, logger);
        1
    })
}
