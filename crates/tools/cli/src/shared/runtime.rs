//! The asynchronous runtime that a tool's client runs on.

use std::{
    future::{Future, pending},
    pin::Pin,
    sync::atomic::{AtomicBool, Ordering},
};

use tokio::{
    runtime::Builder,
    signal::unix::{Signal, SignalKind, signal},
};

use super::waiting;
use crate::{io::Io, java::exception::Exception, print::report};

/// Exit codes of a process that a signal ended, as shells and the JVM report them.
pub(crate) const INTERRUPTED: i32 = 130;
const HUNG_UP: i32 = 129;
const TERMINATED: i32 = 143;

/// Whether the next SIGHUP ends a tool. Both the terminal and its shell send one, and the second must not cut the tool's end short.
static HEEDS_HANG_UP: AtomicBool = AtomicBool::new(false);

/// Lets a closed terminal end the tools of this process as Ctrl-C does. A process under `nohup` must not call it.
pub fn heed_hang_up() {
    HEEDS_HANG_UP.store(true, Ordering::Relaxed);
}

/// Keeps SIGHUP from the [`Signals`] that are opened from now on.
pub(crate) fn ignore_hang_up() {
    HEEDS_HANG_UP.store(false, Ordering::Relaxed);
}

/// Ctrl-C, SIGTERM and a closed terminal. Once this exists, they no longer end the process.
#[derive(Debug)]
pub(crate) struct Signals {
    interrupt: Signal,
    terminate: Signal,
    hang_up: Option<Signal>,
}

impl Signals {
    pub(crate) fn open() -> std::io::Result<Self> {
        let heeds = HEEDS_HANG_UP.load(Ordering::Relaxed);
        Ok(Self {
            interrupt: signal(SignalKind::interrupt())?,
            terminate: signal(SignalKind::terminate())?,
            hang_up: heeds.then(|| signal(SignalKind::hangup())).transpose()?,
        })
    }

    /// Waits for a signal, and returns the exit code for it. Cancel safe.
    pub(crate) async fn next(&mut self) -> i32 {
        let hang_up = async {
            match &mut self.hang_up {
                Some(signal) => signal.recv().await,
                None => pending().await,
            }
        };
        let code = tokio::select! {
            _ = self.interrupt.recv() => INTERRUPTED,
            _ = self.terminate.recv() => TERMINATED,
            _ = hang_up => HUNG_UP,
        };
        if code == HUNG_UP {
            self.hang_up = None;
            ignore_hang_up();
        }
        code
    }
}

/// A command whose result is its exit code. It is boxed so that the runtime is compiled once, not for each tool.
type Command<'a> = Pin<Box<dyn Future<Output = i32> + 'a>>;

/// Runs a command whose result is its exit code. One of the [`Signals`] cancels it at its next `await`.
pub(crate) fn run(io: &Io, command: impl Future<Output = i32>) -> i32 {
    run_until_signal(io, Box::pin(command))
}

fn run_until_signal(io: &Io, command: Command<'_>) -> i32 {
    run_with_signals(io, async |mut signals| {
        tokio::select! {
            code = command => code,
            code = signals.next() => code,
            never = waiting::break_silence(io) => match never {},
        }
    })
}

/// Runs a command that handles the [`Signals`] itself, for example to leave its group. The command and its
/// tasks share this thread, so a blocking call belongs in `spawn_blocking`.
pub(crate) fn run_with_signals(io: &Io, command: impl AsyncFnOnce(Signals) -> i32) -> i32 {
    run_boxed(io, Box::new(|signals| Box::pin(command(signals))))
}

fn run_boxed<'a>(io: &Io, command: Box<dyn FnOnce(Signals) -> Command<'a> + 'a>) -> i32 {
    let result = Builder::new_current_thread().enable_all().build();
    let result = result.and_then(|runtime| {
        let code = runtime.block_on(async { Ok(command(Signals::open()?).await) });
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
