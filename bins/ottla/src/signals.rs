//! The signals that stop the server.

use std::{
    io, process,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use tokio::{
    runtime::Builder,
    signal::unix::{Signal, SignalKind, signal},
    sync::watch,
};
use tracing::{info, warn};

use crate::platform::is_hang_up_ignored;

/// How long after a signal a start that is stuck, for example on a disk, is ended.
const PATIENCE: Duration = Duration::from_secs(10);

/// Tells when the server has been asked to stop.
pub(crate) struct Signals {
    received: watch::Receiver<bool>,
    has_started: Arc<AtomicBool>,
}

impl Signals {
    /// Catches SIGTERM, SIGINT and SIGHUP from now on. The first signal requests a clean stop, also while the
    /// server starts; a second one ends the process at once.
    pub(crate) fn catch() -> io::Result<Self> {
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let mut streams = {
            let _context = runtime.enter();
            Streams::open()?
        };
        let (tell, received) = watch::channel(false);
        let has_started = Arc::new(AtomicBool::new(false));
        let is_serving = Arc::clone(&has_started);
        let wait = async move {
            let name = streams.next().await;
            info!("Terminating process due to signal {name}");
            tell.send_replace(true);
            if tokio::time::timeout(PATIENCE, streams.next())
                .await
                .is_err()
            {
                if is_serving.load(Ordering::Relaxed) {
                    info!(
                        "The shutdown is still under way. A second signal ends the process at once."
                    );
                    streams.next().await;
                } else {
                    warn!(
                        "Ending the process in the middle of its start. The next start recovers the logs."
                    );
                }
            }
            process::exit(1);
        };
        std::thread::Builder::new()
            .name("signals".to_owned())
            .spawn(move || runtime.block_on(wait))?;
        Ok(Self {
            received,
            has_started,
        })
    }

    /// Whether a signal was received.
    pub(crate) fn were_received(&self) -> bool {
        *self.received.borrow()
    }

    /// Completes when a signal is received, at once if that has happened before. To be called when the server has started.
    pub(crate) async fn received(mut self) {
        self.has_started.store(true, Ordering::Relaxed);
        // The sender lives as long as the process.
        drop(self.received.wait_for(|received| *received).await);
    }
}

struct Streams {
    terminate: Signal,
    interrupt: Signal,
    /// Absent if the process was started with SIGHUP ignored (`nohup`): it is to outlive its terminal.
    hang_up: Option<Signal>,
}

impl Streams {
    fn open() -> io::Result<Self> {
        let hang_up = match is_hang_up_ignored() {
            true => None,
            false => Some(signal(SignalKind::hangup())?),
        };
        Ok(Self {
            terminate: signal(SignalKind::terminate())?,
            interrupt: signal(SignalKind::interrupt())?,
            hang_up,
        })
    }

    /// Waits for the next signal and returns its name.
    async fn next(&mut self) -> &'static str {
        let hang_up = async {
            match &mut self.hang_up {
                Some(signal) => signal.recv().await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            _ = self.terminate.recv() => "SIGTERM",
            _ = self.interrupt.recv() => "SIGINT",
            _ = hang_up => "SIGHUP",
        }
    }
}
