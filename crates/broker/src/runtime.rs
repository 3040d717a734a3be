//! The runtime of a node's connections. It may be stopped and dropped from async code.

use std::{io, panic::resume_unwind, thread, time::Duration};

use tokio::runtime::{Builder, Handle, Runtime};
use tracing::warn;

use crate::{error::StartError, platform::run_queue};

/// The minimum number of threads for connections. Threads beyond the number of processors are used
/// only while others wait for a disk.
const MIN_CONNECTION_THREADS: usize = 4;
/// Further threads, which serve connections while other ones wait for a disk.
const SPARE_CONNECTION_THREADS: usize = 8;
/// The threads for connections of a node that shares its process. One call can then wait for a disk without being
/// moved to another thread.
const EMBEDDED_CONNECTION_THREADS: usize = 3;
/// How many threads may wait for disks at the same time, each for the request of one connection.
const MAX_WAITING_THREADS: usize = 4096;
/// The idle time after which such a thread ends and frees its buffers. Idle threads take work in turn, so with a long
/// time, occasional work would keep all threads of an earlier peak alive.
const WAITING_THREAD_KEEP_ALIVE: Duration = Duration::from_millis(250);
/// A busy thread polls the sockets after this many tasks. The turn of a bulk producer takes up to 2 ms, so with Tokio's
/// default of 61, the requests of other clients would go unnoticed for a long time.
const TASKS_PER_POLL: u32 = 5;

/// The number of threads for the connections of a node that owns its process.
pub(crate) fn connection_threads() -> usize {
    let cores = thread::available_parallelism().map_or(1, usize::from);
    cores.max(MIN_CONNECTION_THREADS) + SPARE_CONNECTION_THREADS
}

/// A runtime whose drop waits for its threads even in async code, where Tokio's own would panic.
#[derive(Debug)]
pub(crate) struct NodeRuntime(Option<Runtime>);

impl NodeRuntime {
    pub(crate) fn start(owns_process: bool) -> Result<Self, StartError> {
        let threads = if owns_process {
            connection_threads()
        } else {
            EMBEDDED_CONNECTION_THREADS
        };
        Self::with_threads(threads)
    }

    fn with_threads(threads: usize) -> Result<Self, StartError> {
        let runtime = Builder::new_multi_thread()
            .event_interval(TASKS_PER_POLL)
            .worker_threads(threads)
            .max_blocking_threads(MAX_WAITING_THREADS)
            .thread_keep_alive(WAITING_THREAD_KEEP_ALIVE)
            .thread_name("connections")
            .on_thread_start(run_queue::join)
            .on_thread_stop(run_queue::leave)
            .enable_all()
            .build()
            .map_err(StartError::system("start the runtime"))?;
        Ok(Self(Some(runtime)))
    }

    pub(crate) const fn get(&self) -> &Runtime {
        // Only the drop takes the runtime out.
        self.0.as_ref().expect("the runtime is not dropped")
    }
}

impl Drop for NodeRuntime {
    fn drop(&mut self) {
        // A thread of this runtime cannot wait for its own end.
        let is_inside = Handle::try_current().is_ok_and(|it| it.id() == self.get().handle().id());
        if !is_inside && let Err(error) = outside_async(|| drop(self.0.take())) {
            warn!("Cannot wait for the threads of the connections: {error}");
        }
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}

/// Runs `work` where it may block on a runtime, and waits for it. In async code, that takes another thread.
pub(crate) fn outside_async<T: Send>(work: impl FnOnce() -> T + Send) -> io::Result<T> {
    if Handle::try_current().is_err() {
        return Ok(work());
    }
    thread::scope(|scope| {
        let thread = thread::Builder::new().name("broker-stop".to_owned());
        let outcome = thread.spawn_scoped(scope, work)?.join();
        Ok(outcome.unwrap_or_else(|panic| resume_unwind(panic)))
    })
}

#[cfg(test)]
mod tests {
    use std::{
        future::poll_fn,
        io::Write as _,
        os::unix::net::UnixStream,
        sync::{
            Arc,
            atomic::{AtomicU32, Ordering::SeqCst},
        },
        task::Poll,
    };

    use super::*;

    #[test]
    fn a_request_is_noticed_within_a_few_turns_of_a_busy_connection() {
        let runtime = NodeRuntime::with_threads(1).unwrap();
        let (mut client, server) = UnixStream::pair().unwrap();
        server.set_nonblocking(true).unwrap();
        let served = runtime.get().spawn(async move {
            let server = tokio::net::UnixStream::from_std(server).unwrap();
            client.write_all(b"request").unwrap();
            let turns = Arc::new(AtomicU32::new(0));
            let counted = Arc::clone(&turns);
            let busy = tokio::spawn(poll_fn(move |cx| {
                counted.fetch_add(1, SeqCst);
                cx.waker().wake_by_ref();
                Poll::<()>::Pending
            }));
            server.readable().await.unwrap();
            busy.abort();
            turns.load(SeqCst)
        });
        let turns = runtime.get().block_on(served).unwrap();
        assert!(turns <= 2 * TASKS_PER_POLL, "{turns}");
    }
}
