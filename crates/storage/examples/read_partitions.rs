//! Prints the committed records in partition directories of Ottla or Apache Kafka, which may be running.
//!
//! ```sh
//! cargo run -p ottla-storage --example read_partitions -- [--uncommitted] data/orders-0 data/orders-1
//! ```

use std::{
    env,
    error::Error,
    io::{self, BufWriter, Write as _},
    process::ExitCode,
};

use ottla_storage::PartitionReader;

fn main() -> ExitCode {
    let mut arguments = env::args().skip(1).peekable();
    let is_uncommitted = arguments.next_if_eq("--uncommitted").is_some();
    match arguments.try_for_each(|dir| print(&dir, is_uncommitted)) {
        Ok(()) => ExitCode::SUCCESS,
        #[allow(clippy::print_stderr, reason = "an example")]
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}

/// Prints the range of offsets, and then the offset, the key and the value of each record.
fn print(dir: &str, is_uncommitted: bool) -> Result<(), Box<dyn Error>> {
    let mut reader = PartitionReader::open(dir)?;
    if is_uncommitted {
        reader = reader.uncommitted();
    }
    let text = |bytes: Option<Vec<u8>>| {
        bytes.map_or_else(
            || "null".to_owned(),
            |it| format!("\"{}\"", it.escape_ascii()),
        )
    };
    let mut out = BufWriter::new(io::stdout().lock());
    writeln!(
        out,
        "{dir}: {}..{}",
        reader.start_offset(),
        reader.end_offset()
    )?;
    for event in &reader {
        let event = event?;
        writeln!(
            out,
            "{} {} {}",
            event.offset,
            text(event.key),
            text(event.value)
        )?;
    }
    Ok(out.flush()?)
}
