//! Waits with a deadline, for the tests that use real threads and processes. Each panics when its deadline passes.
#![expect(
    clippy::disallowed_methods,
    reason = "only a failing test reaches a deadline"
)]

mod skips;

use std::{
    io::{BufRead as _, BufReader, Read},
    process::{Child, ExitStatus},
    sync::mpsc::{Receiver, RecvTimeoutError, channel},
    thread,
    time::{Duration, Instant},
};

pub use skips::{sample_or_all, skip_without, skip_without_free_disk, skip_without_proc};

/// The longest wait. It is far above the time that a passing test needs on a busy machine.
const LIMIT: Duration = Duration::from_mins(2);
/// The longest pause between two attempts at the beginning of a wait.
const SHORT_PAUSE: Duration = Duration::from_millis(50);
/// The longest pause between two attempts in a long wait.
const LONG_PAUSE: Duration = Duration::from_millis(500);

/// Repeats `attempt` until it succeeds. Its error describes the current state.
#[track_caller]
pub fn retry<T>(attempt: impl FnMut() -> Result<T, String>) -> T {
    retry_for(LIMIT, attempt)
}

#[track_caller]
fn retry_for<T>(limit: Duration, mut attempt: impl FnMut() -> Result<T, String>) -> T {
    let (start, mut pause) = (Instant::now(), Duration::from_millis(1));
    loop {
        match attempt() {
            Ok(value) => return value,
            Err(state) => assert!(start.elapsed() < limit, "gave up after {limit:?}: {state}"),
        }
        thread::sleep(pause);
        // An attempt may start a process, so a long wait polls less often.
        pause = (pause * 2).min((start.elapsed() / 10).clamp(SHORT_PAUSE, LONG_PAUSE));
    }
}

/// Polls until `probe` returns a value.
#[track_caller]
pub fn for_value<T>(what: &str, mut probe: impl FnMut() -> Option<T>) -> T {
    retry(|| probe().ok_or_else(|| format!("this never happened: {what}")))
}

/// Polls until `condition` holds.
#[track_caller]
pub fn until(what: &str, mut condition: impl FnMut() -> bool) {
    for_value(what, || condition().then_some(()));
}

/// Waits for the end of a process.
#[track_caller]
pub fn for_exit(process: &mut Child) -> ExitStatus {
    for_value("the process exits", || process.try_wait().expect("a child"))
}

/// Runs a future on a new runtime with one thread. It may be a whole test, so it gets the time of two waits.
#[track_caller]
pub fn block_on<T>(future: impl Future<Output = T>) -> T {
    let mut builder = tokio::runtime::Builder::new_current_thread();
    let runtime = builder.enable_all().build().expect("a runtime");
    let limited = async { tokio::time::timeout(2 * LIMIT, future).await };
    runtime.block_on(limited).expect("the test hangs")
}

/// The lines that a process prints. A thread reads them, so the process never waits for the test.
#[derive(Debug)]
pub struct Lines(Receiver<String>);

impl Lines {
    /// Starts to read `output`.
    pub fn of(output: impl Read + Send + 'static) -> Self {
        let (sender, lines) = channel();
        thread::spawn(move || {
            let mut lines = BufReader::new(output).split(b'\n');
            lines.try_for_each(|line| {
                sender.send(String::from_utf8_lossy(&line.expect("a pipe")).into_owned())
            })
        });
        Self(lines)
    }

    /// The unread lines, up to and including the first that contains `text`.
    #[track_caller]
    pub fn through(&self, text: &str) -> Vec<String> {
        self.read(LIMIT, Some(text))
    }

    /// The unread lines, up to the end of the output.
    #[track_caller]
    pub fn rest(&self) -> Vec<String> {
        self.read(LIMIT, None)
    }

    /// The next line that contains `text`.
    #[track_caller]
    pub fn find(&self, text: &str) -> String {
        self.through(text).pop().expect("the line with the text")
    }

    #[track_caller]
    fn read(&self, limit: Duration, text: Option<&str>) -> Vec<String> {
        let (start, mut lines) = (Instant::now(), Vec::<String>::new());
        while !lines
            .last()
            .zip(text)
            .is_some_and(|(line, text)| line.contains(text))
        {
            let left = limit
                .checked_sub(start.elapsed())
                .ok_or(RecvTimeoutError::Timeout);
            match left.and_then(|left| self.0.recv_timeout(left)) {
                Ok(line) => lines.push(line),
                Err(RecvTimeoutError::Disconnected) if text.is_none() => break,
                Err(error) => panic!(
                    "no {:?} ({error}) after:\n{}",
                    text.unwrap_or("end"),
                    lines.join("\n")
                ),
            }
        }
        lines
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[should_panic(expected = "gave up after 1ms: still empty")]
    fn a_condition_that_never_holds_fails_with_its_last_state() {
        retry_for(Duration::from_millis(1), || Err("still empty".to_owned()))
    }

    #[test]
    #[should_panic(expected = "no \"ready\" (timed out")]
    fn other_lines_do_not_extend_the_deadline() {
        Lines::of(std::io::repeat(b'\n')).read(Duration::from_millis(1), Some("ready"));
    }
}
