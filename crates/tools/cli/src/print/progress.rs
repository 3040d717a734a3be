//! Progress bars for long work. They are drawn only if standard error is a terminal.

use std::{pin::pin, time::Duration};

use indicatif::{ProgressBar, ProgressStyle};
use tokio::time::{Instant, timeout};

use crate::io::Sink;

/// The time between two lines of progress.
const INTERVAL: Duration = Duration::from_secs(5);

/// Runs `work`, and meanwhile calls `tick` every few seconds with the time since the start.
pub(crate) async fn with_ticks<T>(work: impl Future<Output = T>, tick: impl Fn(Duration)) -> T {
    let (mut work, start) = (pin!(work), Instant::now());
    loop {
        match timeout(INTERVAL, &mut work).await {
            Ok(result) => return result,
            Err(_) => tick(start.elapsed()),
        }
    }
}

/// A bar that counts to `total`, in `unit`s such as "records".
pub(crate) fn count(err: &Sink, total: u64, unit: &str) -> ProgressBar {
    let template = format!("{{wide_bar}} {{human_pos}}/{{human_len}} {unit}, {{eta}} left {{msg}}");
    bar(err, total, &template)
}

/// A bar that counts to `total` bytes.
pub(crate) fn bytes(err: &Sink, total: u64) -> ProgressBar {
    let template = "{wide_bar} {bytes}/{total_bytes}, {bytes_per_sec}, {eta} left {msg}";
    bar(err, total, template)
}

fn bar(err: &Sink, total: u64, template: &str) -> ProgressBar {
    // Work that counts its progress is no wait.
    err.waits_for(None);
    if !err.is_terminal() {
        return ProgressBar::hidden();
    }
    let style = ProgressStyle::with_template(template);
    ProgressBar::new(total).with_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()))
}
