//! A fixed number of threads of one kind, which are stopped together.

use std::thread::JoinHandle;

use crossbeam_channel::{Receiver, Sender, bounded};

use crate::StartError;

/// The running threads.
#[derive(Debug)]
pub(crate) struct Threads {
    handles: Vec<JoinHandle<()>>,
    /// Dropped to stop the threads.
    stop: Sender<()>,
}

impl Threads {
    /// Starts `count` threads, which are called `name` with their number. `thread` returns the function that a thread
    /// runs. It must return soon after the channel that was given to `thread` is closed.
    pub(crate) fn start<R: FnOnce() + Send + 'static>(
        name: &'static str,
        count: i32,
        thread: impl Fn(i32, Receiver<()>) -> Result<R, StartError>,
    ) -> Result<Self, StartError> {
        let (stop, stopped) = bounded(0);
        let mut handles = Vec::new();
        for index in 0..count {
            let run = thread(index, stopped.clone())?;
            let handle = std::thread::Builder::new()
                .name(format!("{name}-{index}"))
                .spawn(run)
                .map_err(StartError::system("start a thread"))?;
            handles.push(handle);
        }
        Ok(Self { handles, stop })
    }

    /// Tells the threads to stop, and waits until they have ended.
    pub(crate) fn stop(self) {
        drop(self.stop);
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
