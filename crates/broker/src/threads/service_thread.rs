//! [`ServiceThread`]: the life cycle of the admin listener, the backup, automatic balancing and the links.
//!
//! Responsible for a service's thread, runtime, stop and join. Not responsible for when a service is needed.
//!
//! T1  a panic on the thread halts the node, and a node that halts stops the service
//! T2  a runtime lives on the service's thread, since the caller may be async code, which can neither block on it nor drop it

use std::{
    io,
    thread::{self, JoinHandle},
    time::Duration,
};

use crossbeam_channel::{Receiver, RecvError, RecvTimeoutError, Sender, bounded};
use tokio::{
    runtime::{Builder, Runtime},
    sync::watch,
};
use tracing::error;

use crate::failure::Failure;

/// The most threads of a service for logins, host names and long computations. Further work waits for one.
pub(crate) const BLOCKING_THREADS: usize = 64;
/// How long a stop waits for blocking work, such as scrapes and name lookups.
const STOP_TIMEOUT: Duration = Duration::from_secs(2);

/// The thread of a service. Dropping it stops the service, and waits for the thread.
#[derive(Debug)]
pub(crate) struct ServiceThread {
    name: &'static str,
    /// Dropping the senders wakes the service, whether it waits in blocking or in async code.
    stop: Option<(Sender<()>, watch::Sender<()>)>,
    thread: Option<JoinHandle<()>>,
}

impl ServiceThread {
    /// Starts a service that has a runtime only during [`Stop::run`].
    pub(crate) fn start(
        name: &'static str,
        failure: &Failure,
        run: impl FnOnce(Stop) + Send + 'static,
    ) -> io::Result<Self> {
        let ((wake_thread, for_thread), (wake_tasks, for_tasks)) = (bounded(0), watch::channel(()));
        let stop = Stop {
            for_thread,
            for_tasks,
            failure: failure.clone(),
        };
        let run = failure.catch_thread(move || run(stop));
        Ok(Self {
            name,
            stop: Some((wake_thread, wake_tasks)),
            thread: Some(thread::Builder::new().name(name.to_owned()).spawn(run)?),
        })
    }

    /// Starts a service with a permanent runtime. Waits for `prepare`, which runs in that runtime, and returns its error.
    /// The prepared future must end soon after [`Stop::requested`].
    pub(crate) fn with_runtime<F: Future>(
        name: &'static str,
        failure: &Failure,
        mut builder: Builder,
        prepare: impl FnOnce(Stop) -> io::Result<F> + Send + 'static,
    ) -> io::Result<Self> {
        let (report, started) = bounded(1);
        let thread = Self::start(name, failure, move |stop| {
            let prepared = builder.enable_all().build().and_then(|runtime| {
                let work = runtime.block_on(async { prepare(stop.clone()) })?;
                Ok((runtime, work))
            });
            match prepared {
                Ok((runtime, work)) => {
                    drop(report);
                    stop.finish(runtime, work);
                }
                Err(error) => report.send(error).unwrap_or_default(),
            }
        })?;
        match started.recv() {
            Ok(error) => Err(error),
            Err(RecvError) => Ok(thread),
        }
    }
}

impl Drop for ServiceThread {
    fn drop(&mut self) {
        drop(self.stop.take());
        if self.thread.take().is_some_and(|it| it.join().is_err()) {
            error!("The thread {} has panicked.", self.name);
        }
    }
}

/// Tells a service to end, because its [`ServiceThread`] was dropped or the node has halted.
#[derive(Clone)]
pub(crate) struct Stop {
    for_thread: Receiver<()>,
    for_tasks: watch::Receiver<()>,
    failure: Failure,
}

impl Stop {
    /// Blocks for at most `pause`, and returns whether the service must end.
    pub(crate) fn is_requested_within(&self, pause: Duration) -> bool {
        self.for_thread.recv_timeout(pause) != Err(RecvTimeoutError::Timeout)
            || self.failure.is_set()
    }

    /// Completes when the service must end.
    pub(crate) async fn requested(mut self) {
        tokio::select! {
            _ = self.for_tasks.changed() => {}
            () = self.failure.wait() => {}
        }
    }

    /// Runs `work`, and cancels it when the service must end.
    pub(crate) async fn cancelling<F: Future>(self, work: F) -> Option<F::Output> {
        tokio::select! {
            () = self.requested() => None,
            output = work => Some(output),
        }
    }

    /// Runs `work` on a new runtime, until it completes or the service must end. An error is a text for the operator.
    pub(crate) fn run(&self, work: impl Future<Output = Result<(), String>>) -> Result<(), String> {
        let mut builder = Builder::new_current_thread();
        builder.max_blocking_threads(BLOCKING_THREADS).enable_all();
        let runtime = builder.build().map_err(|error| error.to_string())?;
        let outcome = self.finish(runtime, self.clone().cancelling(work));
        outcome.flatten().unwrap_or(Ok(()))
    }

    /// Runs `work`, and shuts the runtime down. Returns `None` after a panic.
    fn finish<F: Future>(&self, runtime: Runtime, work: F) -> Option<F::Output> {
        // Unwinding would drop the runtime, which waits for its blocking work without a limit.
        let output = self.failure.catch(|| runtime.block_on(work));
        runtime.shutdown_timeout(STOP_TIMEOUT);
        output
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_drop_ends_both_the_work_and_the_pause_of_a_service() {
        let failure = Failure::default();
        let thread = ServiceThread::start("service", &failure, |stop| {
            stop.run(std::future::pending()).unwrap();
            assert!(stop.is_requested_within(Duration::MAX));
        });
        drop(thread.unwrap());
        assert_eq!(failure.cause(), None);
    }

    #[test]
    fn a_node_that_halts_ends_its_services() {
        let (failure, (end, ended)) = (Failure::default(), bounded(1));
        let run = move |stop: Stop| {
            stop.run(std::future::pending()).unwrap();
            end.send(stop.is_requested_within(Duration::ZERO)).unwrap();
        };
        let _thread = ServiceThread::start("service", &failure, run).unwrap();
        failure.set("a fault");
        assert_eq!(ended.recv(), Ok(true));
    }

    #[tokio::test]
    async fn an_error_of_the_preparation_reaches_an_async_caller() {
        let (failure, runtime) = (Failure::default(), Builder::new_current_thread());
        let prepare = |_| Err::<std::future::Ready<()>, _>(io::Error::other("no port"));
        let started = ServiceThread::with_runtime("service", &failure, runtime, prepare);
        assert_eq!(started.unwrap_err().to_string(), "no port");
        assert_eq!(failure.cause(), None);
    }
}
