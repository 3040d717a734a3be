//! The asynchronous runtime that a tool's client runs on.

use std::{future::Future, pin::Pin};

use tokio::{
    runtime::Builder,
    signal::unix::{Signal, SignalKind, signal},
};

use crate::{io::Io, java::exception::Exception, print::report};

/// Exit codes of a process that a signal ended, as shells and the JVM report them.
pub(crate) const INTERRUPTED: i32 = 130;
pub(crate) const TERMINATED: i32 = 143;

/// Ctrl-C and SIGTERM. Once this exists, they no longer end the process.
#[derive(Debug)]
pub(crate) struct Signals {
    interrupt: Signal,
    terminate: Signal,
}

impl Signals {
    /// Waits for a signal, and returns the exit code for it. Cancel safe.
    pub(crate) async fn next(&mut self) -> i32 {
        tokio::select! {
            _ = self.interrupt.recv() => INTERRUPTED,
            _ = self.terminate.recv() => TERMINATED,
        }
    }
}

/// A command whose result is its exit code. It is boxed so that the runtime is compiled once, not for each tool.
type Command<'a> = Pin<Box<dyn Future<Output = i32> + 'a>>;

/// Runs a command whose result is its exit code. Ctrl-C or SIGTERM cancels it at its next `await`.
pub(crate) fn run(io: &Io, command: impl Future<Output = i32>) -> i32 {
    run_until_signal(io, Box::pin(command))
}

fn run_until_signal(io: &Io, command: Command<'_>) -> i32 {
    run_with_signals(io, async |mut signals| {
        tokio::select! {
            code = command => code,
            code = signals.next() => code,
        }
    })
}

/// Runs a command that handles Ctrl-C and SIGTERM itself, for example to leave its group. The command and its
/// tasks share this thread, so a blocking call belongs in `spawn_blocking`.
pub(crate) fn run_with_signals(io: &Io, command: impl AsyncFnOnce(Signals) -> i32) -> i32 {
    run_boxed(io, Box::new(|signals| Box::pin(command(signals))))
}

fn run_boxed<'a>(io: &Io, command: Box<dyn FnOnce(Signals) -> Command<'a> + 'a>) -> i32 {
    let result = Builder::new_current_thread().enable_all().build();
    let result = result.and_then(|runtime| {
        let code = runtime.block_on(async {
            let signals = Signals {
                interrupt: signal(SignalKind::interrupt())?,
                terminate: signal(SignalKind::terminate())?,
            };
            Ok(command(signals).await)
        });
        runtime.shutdown_background();
        code
    });
    result.unwrap_or_else(|error| report::uncaught(io, &Exception::kafka(error.to_string())))
}

/// Runs `future` to its end. Tasks that are left are dropped.
pub(crate) fn block_on<T>(future: impl Future<Output = T>) -> std::io::Result<T> {
    let runtime = Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()?;
    let result = runtime.block_on(future);
    runtime.shutdown_background();
    Ok(result)
}
