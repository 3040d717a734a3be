//! Reports the server's state to systemd (`Type=notify`). Without `NOTIFY_SOCKET`, nothing is sent.

use std::{
    sync::mpsc::{self, RecvTimeoutError},
    thread,
    time::Duration,
};

use ottla_broker::Broker;
use sd_notify::NotifyState;
use tracing::warn;

use super::failure::Failure;

/// The name under which this module logs.
const LOGGER: &str = "ottla::notify";

/// The interval at which a start extends its timeout.
const INTERVAL: Duration = Duration::from_secs(5);
/// The length of each extension, in microseconds.
const EXTENSION: u32 = 60_000_000;
/// The maximum length of a status, in characters. systemd drops messages of more than 4096 bytes.
const STATUS_MAX: usize = 500;

pub(super) fn is_service() -> bool {
    std::env::var_os("NOTIFY_SOCKET").is_some()
}

/// Runs `start`, and reports its outcome.
///
/// The start timeout is extended for as long as `start` runs: a restart would shorten neither the recovery of the
/// logs nor the wait for a quorum.
pub(crate) fn starting<T>(
    start: impl FnOnce() -> Result<(Broker, T), Failure>,
) -> Result<(Broker, T), Failure> {
    if !is_service() {
        return start();
    }
    let extend = || {
        let status = "Starting: loading the logs and waiting for the controller quorum";
        send(status, Some(NotifyState::ExtendTimeoutUsec(EXTENSION)));
    };
    let outcome = repeating(INTERVAL, extend, start);
    match &outcome {
        Ok((broker, _)) => {
            let addresses = broker.addresses().iter();
            let addresses = addresses.map(|(name, address)| format!("{name}://{address}"));
            let status = format!("Listening on {}", Vec::from_iter(addresses).join(", "));
            send(&status, Some(NotifyState::Ready));
        }
        Err(Failure { reason, .. }) => send(&format!("Failed to start: {reason}"), None),
    }
    outcome
}

/// Reports the beginning of a controlled shutdown.
pub(crate) fn stopping() {
    let status = "Stopping: handing over the partitions and closing the logs";
    send(status, Some(NotifyState::Stopping));
}

/// Runs `work`, while another thread calls `tick` at once and after each `interval`. No call follows the return.
fn repeating<T>(interval: Duration, tick: impl Fn() + Send, work: impl FnOnce() -> T) -> T {
    thread::scope(|scope| {
        let (_working, done) = mpsc::channel::<()>();
        let repeat = move || {
            tick();
            while done.recv_timeout(interval) == Err(RecvTimeoutError::Timeout) {
                tick();
            }
        };
        let thread = thread::Builder::new().name("notify".to_owned());
        if let Err(error) = thread.spawn_scoped(scope, repeat) {
            warn!(target: LOGGER, "The start timeout of systemd cannot be extended: {error}");
        }
        work()
    })
}

fn send(status: &str, state: Option<NotifyState<'_>>) {
    let status = one_line(status);
    let states = Vec::from_iter(state.into_iter().chain([NotifyState::Status(&status)]));
    if let Err(error) = sd_notify::notify(&states) {
        warn!(target: LOGGER, "Cannot notify systemd through NOTIFY_SOCKET: {error}");
    }
}

/// A status can quote the configuration, and a line break would begin another assignment.
fn one_line(text: &str) -> String {
    let characters = text.chars().take(STATUS_MAX);
    characters
        .map(|it| if it.is_control() { ' ' } else { it })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ticks_go_on_until_the_work_ends() {
        let (tick, ticks) = mpsc::channel();
        let tick = move || tick.send(()).unwrap();
        let seen = repeating(Duration::from_millis(1), tick, || {
            ticks.iter().take(3).count()
        });
        assert_eq!(seen, 3);
        ticks.try_iter().for_each(drop);
        assert_eq!(ticks.try_recv(), Err(mpsc::TryRecvError::Disconnected));
    }

    #[test]
    fn a_status_is_one_line_of_bounded_length() {
        assert_eq!(one_line("a\nREADY=1"), "a READY=1");
        assert_eq!(one_line(&"x".repeat(10_000)).len(), STATUS_MAX);
    }
}
