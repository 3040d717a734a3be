//! Copies a topic exactly once, with the values in upper case, until it is interrupted.
//!
//! ```sh
//! cargo run -p ottla-client --example exactly_once -- localhost:9092 in out copier copier-1 consumer 2
//! ```
//!
//! Start more processors with the same group and other transactional ids to share the work.
#![expect(clippy::print_stdout, clippy::print_stderr, reason = "a program")]

mod processor;

use std::{process::ExitCode, time::Duration};

use ottla_client::{ClientConfig, ConsumerConfig, GroupProtocol, TransactionConfig};
use processor::{Failure, Processor};

const USAGE: &str =
    "usage: exactly_once BOOTSTRAP INPUT OUTPUT GROUP TRANSACTIONAL_ID classic|consumer 1|2
The last two arguments are the group protocol and the highest transaction version.";

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    match run().await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}

async fn run() -> Result<(), Failure> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let [bootstrap, input, output, group_id, id, protocol, version] = args.as_slice() else {
        return Err(USAGE.into());
    };
    let mut group = ConsumerConfig {
        group_id: Some(group_id.clone()),
        ..ConsumerConfig::default()
    };
    let protocol = match protocol.as_str() {
        "classic" => {
            // The partitions of a processor that has crashed move after this time.
            group.session_timeout = Duration::from_secs(10);
            GroupProtocol::default()
        }
        "consumer" => GroupProtocol::Consumer(None),
        _ => return Err(USAGE.into()),
    };
    let mut transactions = TransactionConfig::new(id);
    transactions.allow_version_2 = match version.as_str() {
        "1" => false,
        "2" => true,
        _ => return Err(USAGE.into()),
    };
    let processor = Processor {
        client: ClientConfig::new(bootstrap)?,
        input: input.clone(),
        output: output.clone(),
        group,
        protocol,
        transactions,
    };
    let copying = processor.run(|polled| {
        for batches in polled {
            println!(
                "committed {} from offset {}",
                batches.partition(),
                batches.from()
            );
        }
    });
    copying.await
}
