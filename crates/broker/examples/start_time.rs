//! Prints how long an embedded broker takes to start, and to be dropped.
//!
//! `cargo run --release -p ottla-broker --example start_time`
#![expect(clippy::print_stdout, reason = "an example shows its result")]
#![expect(clippy::disallowed_methods, reason = "a benchmark reads the clock")]

use std::{
    error::Error,
    path::Path,
    time::{Duration, Instant},
};

use ottla_broker::{Broker, Builder};

fn main() -> Result<(), Box<dyn Error>> {
    println!(
        "{:<34}{:>6}{:>14}{:>14}{:>14}",
        "", "runs", "median start", "slowest start", "median drop"
    );
    measure("one node", 51, |_| Broker::builder())?;
    measure("one node with a topic", 51, |_| {
        Broker::builder().topic("orders", 3)
    })?;
    measure("one node in a given directory", 21, |path| {
        Broker::builder().directory(path)
    })?;
    measure("three nodes", 5, |_| Broker::builder().nodes(3))
}

/// `builder` gets an empty directory.
fn measure(
    name: &str,
    runs: usize,
    builder: impl Fn(&Path) -> Builder,
) -> Result<(), Box<dyn Error>> {
    let (mut starts, mut drops) = (Vec::new(), Vec::new());
    for _ in 0..runs {
        let directory = tempfile::tempdir()?;
        let begun = Instant::now();
        let kafka = builder(directory.path()).start()?;
        starts.push(begun.elapsed());
        let begun = Instant::now();
        drop(kafka);
        drops.push(begun.elapsed());
    }
    starts.sort();
    drops.sort();
    let [median, slowest, drop] = [starts[runs / 2], starts[runs - 1], drops[runs / 2]].map(millis);
    println!("{name:<34}{runs:>6}{median:>14}{slowest:>14}{drop:>14}");
    Ok(())
}

fn millis(time: Duration) -> String {
    format!("{:.1} ms", time.as_secs_f64() * 1000.0)
}
