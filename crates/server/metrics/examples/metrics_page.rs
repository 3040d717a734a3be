//! Prints the reference page of all metrics: `cargo run -p ottla-metrics --example metrics_page > docs/reference/metrics.md`.

use std::io::{self, Write};

fn main() -> io::Result<()> {
    io::stdout().write_all(ottla_metrics::documentation().as_bytes())
}
