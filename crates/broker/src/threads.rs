//! The threads of a node. `dispatch` hands each output of the node to the thread that is responsible for it.

pub(crate) mod cleaner;
pub(crate) mod commit_queue;
pub(crate) mod disks;
pub(crate) mod dispatch;
pub(crate) mod fetchers;
pub(crate) mod housekeeping;
pub(crate) mod metadata;
pub(crate) mod movers;
pub(crate) mod new_logs;
pub(crate) mod peer_clients;
pub(crate) mod publisher;
pub(crate) mod rate;
mod reclaim;
#[cfg(feature = "console")]
pub(crate) mod service_thread;
pub(crate) mod worker_pool;

use std::{sync::Arc, thread::JoinHandle};

use crossbeam_channel::{Receiver, Sender, bounded};
use parking_lot::Mutex;

use crate::{error::StartError, failure::Failure};

/// A fixed number of threads of one kind, which are stopped together.
#[derive(Debug)]
pub(crate) struct Threads {
    handles: Vec<JoinHandle<()>>,
    /// The sender is dropped to stop the threads.
    stop: Arc<Mutex<Option<Sender<()>>>>,
}

impl Threads {
    /// Starts `count` threads, which are called `name` with their number. `thread` returns the function that a thread
    /// runs. It must return soon after the channel that was given to `thread` is closed, which also happens
    /// when the node halts.
    pub(crate) fn start<R: FnOnce() + Send + 'static>(
        name: &'static str,
        count: i32,
        failure: &Failure,
        thread: impl Fn(i32, Receiver<()>) -> Result<R, StartError>,
    ) -> Result<Self, StartError> {
        let (stop, stopped) = bounded(0);
        let stop = Arc::new(Mutex::new(Some(stop)));
        let weak = Arc::downgrade(&stop);
        failure.on_set(move || drop(weak.upgrade().and_then(|stop| stop.lock().take())));
        let mut handles = Vec::new();
        for index in 0..count {
            let run = thread(index, stopped.clone())?;
            let handle = std::thread::Builder::new()
                .name(format!("{name}-{index}"))
                .spawn(failure.catch_thread(run))
                .map_err(StartError::system("start a thread"))?;
            handles.push(handle);
        }
        Ok(Self { handles, stop })
    }

    /// Tells the threads to stop, and waits until they have ended.
    pub(crate) fn stop(self) {
        drop(self.stop.lock().take());
        for handle in self.handles {
            let thread = handle.thread().clone();
            if handle.join().is_err() {
                tracing::error!(
                    "The thread {} has panicked.",
                    thread.name().unwrap_or_default()
                );
            }
        }
    }
}
