//! Figures from Linux's `/proc`. Each is `None` on other systems, or if its file cannot be read.

use std::{fs, time::Duration};

use tracing::debug;

/// The unit of times in `/proc`, `USER_HZ`.
const TICK: Duration = Duration::from_millis(10);

/// The memory of the process in bytes, and its threads.
#[derive(Debug)]
pub(crate) struct Status {
    pub(crate) resident: u64,
    pub(crate) anonymous: u64,
    pub(crate) threads: u64,
}

/// The time of all processors since the machine started.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MachineTicks {
    all: u64,
    idle: u64,
}

impl MachineTicks {
    pub(crate) fn busy_share_since(self, earlier: Self) -> f64 {
        let all = self.all.saturating_sub(earlier.all);
        let busy = all.saturating_sub(self.idle.saturating_sub(earlier.idle));
        busy as f64 / all.max(1) as f64
    }
}

fn read(path: &str) -> Option<String> {
    let text = fs::read_to_string(path);
    text.inspect_err(|error| debug!("Cannot read {path}: {error}"))
        .ok()
}

/// The number in the line that begins with `name`.
fn field(text: &str, name: &str) -> Option<u64> {
    let rest = text.lines().find_map(|line| line.strip_prefix(name))?;
    rest.split_whitespace().next()?.parse().ok()
}

pub(crate) fn status() -> Option<Status> {
    let text = read("/proc/self/status")?;
    let resident = field(&text, "VmRSS:")?;
    Some(Status {
        resident: resident * 1024,
        anonymous: field(&text, "RssAnon:").unwrap_or(resident) * 1024,
        threads: field(&text, "Threads:")?,
    })
}

pub(crate) fn machine_memory() -> Option<u64> {
    field(&read("/proc/meminfo")?, "MemTotal:")?.checked_mul(1024)
}

/// The fields of `/proc/self/io` with these names, which end with a colon.
pub(crate) fn io<const N: usize>(names: [&str; N]) -> [Option<u64>; N] {
    let text = read("/proc/self/io").unwrap_or_default();
    names.map(|name| field(&text, name))
}

pub(crate) fn load_averages() -> Option<[f64; 3]> {
    let text = read("/proc/loadavg")?;
    let mut words = text.split_whitespace();
    let mut next = || words.next()?.parse().ok();
    Some([next()?, next()?, next()?])
}

pub(crate) fn machine_ticks() -> Option<MachineTicks> {
    let text = read("/proc/stat")?;
    // The times of guests, which follow these eight, are part of the first two.
    let words = text.strip_prefix("cpu ")?.split_whitespace().take(8);
    let ticks: Vec<u64> = words.map(|it| it.parse().ok()).collect::<Option<_>>()?;
    Some(MachineTicks {
        all: ticks.iter().sum(),
        idle: ticks.get(3..5)?.iter().sum(),
    })
}

/// The time since the process started.
pub(crate) fn age() -> Option<Duration> {
    let (stat, uptime) = (read("/proc/self/stat")?, read("/proc/uptime")?);
    // The name of the program, in parentheses, may contain blanks.
    let started = stat.rsplit_once(')')?.1.split_whitespace().nth(19)?;
    let started = Duration::try_from_secs_f64(started.parse::<f64>().ok()? * TICK.as_secs_f64());
    let uptime = Duration::try_from_secs_f64(uptime.split_whitespace().next()?.parse().ok()?);
    uptime.ok()?.checked_sub(started.ok()?)
}

/// The number of open descriptors. Also works on macOS, which has `/dev/fd`.
pub(crate) fn open_descriptors() -> Option<u64> {
    // Linux 6.2 and later report the number as the size, which saves listing them.
    let size = fs::metadata("/proc/self/fd").ok().map(|it| it.len());
    size.filter(|size| *size > 0).or_else(|| {
        let entries = fs::read_dir("/proc/self/fd").or_else(|_| fs::read_dir("/dev/fd"));
        // The count includes the descriptor that reads this directory.
        Some(entries.ok()?.count().saturating_sub(1) as u64)
    })
}
