//! Prints the records of a topic as a member of a share group, until it is interrupted. Workers with
//! the same group share the records, and each record is printed at least once.
//!
//! ```sh
//! cargo run -p ottla-client --example share_worker -- localhost:9092 jobs workers
//! ```
#![expect(clippy::print_stdout, clippy::print_stderr, reason = "a program")]

use std::{error::Error, ops::ControlFlow, time::Duration};

use ottla_client::{ClientConfig, Decompressor, ShareConsumer, ShareConsumerConfig};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let [bootstrap, topic, group] = args.as_slice() else {
        return Err("usage: share_worker BOOTSTRAP TOPIC GROUP".into());
    };
    let config = ShareConsumerConfig::new(group).on_acknowledged(|acknowledged| {
        if let Err(error) = &acknowledged.result {
            eprintln!(
                "records of {} may come again: {error}",
                acknowledged.partition
            );
        }
    });
    let mut consumer = ShareConsumer::new(ClientConfig::new(bootstrap)?, config);
    consumer.subscribe([topic.as_str()]);
    let mut decompressor = Decompressor::new();
    loop {
        // Each poll accepts the records of the one before.
        for records in consumer.poll(Duration::from_secs(1)).await? {
            records.for_each(&mut decompressor, |job| {
                let value = job.consumed.record.value.unwrap_or_default();
                println!("{} (delivery {})", value.escape_ascii(), job.delivery_count);
                ControlFlow::Continue(())
            })?;
        }
    }
}
