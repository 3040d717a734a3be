//! The threads that move partitions between log directories.
//!
//! Each thread takes a partition, copies a part of it, and goes on with the next one. All threads together stay below
//! `replica.alter.log.dirs.io.max.bytes.per.second`.

use std::{sync::Arc, time::Duration};

use crossbeam_channel::{Receiver, RecvTimeoutError};
use ottla_config::BrokerConfig;
use ottla_node::{Move, MoveStep, Node};
use ottla_types::Saturate;
use tracing::{error, info};

use super::{Threads, dispatch::Dispatch, rate::Rate};
use crate::{
    clock::Clock,
    error::{StartError, with_causes},
};

/// After this many steps with one partition, a thread goes on with the next one.
const STEPS_PER_TURN: u32 = 16;
/// How long a move sleeps while it waits for the controller, or for free disk space.
const RETRY_INTERVAL: Duration = Duration::from_millis(20);
/// How long a thread sleeps when there is nothing to move, unless it is woken.
const IDLE_INTERVAL: Duration = Duration::from_secs(1);

struct MoverThread {
    node: Arc<Node>,
    clock: Clock,
    dispatch: Dispatch,
    wakeups: Receiver<()>,
    stopped: Receiver<()>,
    rate: Arc<Rate>,
}

/// Starts the threads; a message on `wakeups` wakes one of them. If a thread is stopped during a move, the partial copy
/// is kept, and the move continues after the next start.
pub(crate) fn start(
    node: &Arc<Node>,
    config: &BrokerConfig,
    clock: Clock,
    dispatch: &Dispatch,
    wakeups: &Receiver<()>,
) -> Result<Threads, StartError> {
    let rate = Arc::new(Rate::default());
    let count = config.logs.move_threads.max(1);
    Threads::start("log-mover", count, &dispatch.failed, |_, stopped| {
        let thread = MoverThread {
            node: Arc::clone(node),
            clock,
            dispatch: dispatch.clone(),
            wakeups: wakeups.clone(),
            stopped,
            rate: Arc::clone(&rate),
        };
        Ok(move || thread.run())
    })
}

impl MoverThread {
    fn run(self) {
        loop {
            let continues = match self.node.take_move() {
                Some(moving) => {
                    let continues = self.run_steps(&moving);
                    self.node.put_back_move(&moving);
                    continues
                }
                None => self.sleep(),
            };
            if !continues {
                return;
            }
        }
    }

    /// Sleeps until there may be something to move. Returns `false` if the thread must stop.
    fn sleep(&self) -> bool {
        crossbeam_channel::select! {
            recv(self.stopped) -> _ => false,
            recv(self.wakeups) -> _ => true,
            default(IDLE_INTERVAL) => true,
        }
    }

    /// Sleeps for `pause`. Returns `false` if the thread must stop.
    fn wait(&self, pause: Duration) -> bool {
        self.stopped.recv_timeout(pause) == Err(RecvTimeoutError::Timeout)
    }

    /// Copies a part of a partition. Returns `false` if the thread must stop.
    fn run_steps(&self, moving: &Move) -> bool {
        for _ in 0..STEPS_PER_TURN {
            let mut out = Vec::new();
            let step = self.node.step_move(self.clock.now(), moving, &mut out);
            self.dispatch.carry_out(out);
            let bytes = match step {
                Ok(MoveStep::Copied(bytes)) => bytes,
                Ok(MoveStep::Waiting) => return self.wait(RETRY_INTERVAL),
                Ok(MoveStep::Done) => {
                    info!("Finished moving {} between log directories", moving.name());
                    return true;
                }
                Err(fault) => {
                    error!(
                        "{} cannot be moved before the next start: {}",
                        moving.name(),
                        with_causes(&fault)
                    );
                    return true;
                }
            };
            if !self.pace(bytes) {
                return false;
            }
        }
        true
    }

    /// Sleeps until the limit allows the copied `bytes`. Returns `false` if the thread must stop.
    #[expect(clippy::cast_precision_loss, reason = "a rate need not be exact")]
    fn pace(&self, bytes: u64) -> bool {
        let read = || {
            let limit: u64 = self.node.config().logs.move_max_bytes_per_second.saturate();
            (self.clock.mono(), limit as f64)
        };
        self.rate.pace(bytes, read, |pause| self.wait(pause))
    }
}
