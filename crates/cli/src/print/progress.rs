//! Progress bars for long work. They are drawn only if standard error is a terminal.

use indicatif::{ProgressBar, ProgressStyle};

use crate::io::Sink;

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
