//! The shared parts of `console-consumer` and `console-share-consumer`.

pub(crate) mod printer;
pub(crate) mod settings;

use std::future::Future;

use tokio::signal::unix::{SignalKind, signal};

use crate::{
    io::Io,
    java::exception::Exception,
    print::{log::log_exception, report},
    shared::runtime::{INTERRUPTED, TERMINATED},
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

/// Runs `work` until it ends, or until Ctrl-C or SIGTERM arrives.
pub(crate) async fn until_signal(work: impl Future<Output = Ended>) -> Ended {
    let interrupt = signal(SignalKind::interrupt());
    let terminate = signal(SignalKind::terminate());
    let (Ok(mut interrupt), Ok(mut terminate)) = (interrupt, terminate) else {
        return work.await;
    };
    tokio::select! {
        ended = work => ended,
        _ = interrupt.recv() => Ended::Signal(INTERRUPTED),
        _ = terminate.recv() => Ended::Signal(TERMINATED),
    }
}

/// Reports an error that ends the tool, and returns the exit code.
pub(crate) fn unknown_error(io: &Io, logger: &str, exception: &Exception) -> i32 {
    report::failure(io, exception, || {
        let text = "Unknown error when running consumer: ";
        log_exception(&io.err, text, exception, logger);
        1
    })
}
