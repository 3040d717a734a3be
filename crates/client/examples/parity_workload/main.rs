//! Runs producers and consumers as standard input directs, and prints what happens to each record.
//!
//! This is the Rust side of the interop scenario `client-parity`, which gives the same commands to
//! Apache Kafka's Java client. `interop/lab/client_parity/programs.py` lists the commands and events.
#![expect(clippy::print_stdout, clippy::print_stderr, reason = "a program")]

mod consuming;
mod producing;
mod settings;

use std::{collections::BTreeMap, error::Error, fmt::Display, process::ExitCode, sync::Arc};

use settings::Settings;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

type Failure = Box<dyn Error + Send + Sync>;

/// The commands for one producer or consumer, without its name. The channel closes at `close`.
type Commands = UnboundedReceiver<String>;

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
    let (input, mut lines) = unbounded_channel();
    std::thread::spawn(move || {
        std::io::stdin()
            .lines()
            .try_for_each(|line| input.send(line))
    });
    let mut workers = BTreeMap::new();
    while let Some(line) = lines.recv().await {
        let line = line?;
        let (name, command) = line.split_once(' ').ok_or("a line without a command")?;
        match command.split_once(' ').unwrap_or((command, "")) {
            (role @ ("producer" | "consumer"), properties) => {
                let settings = Settings::parse(name, properties)?;
                let (sender, commands) = unbounded_channel();
                workers.insert(name.to_owned(), sender);
                tokio::spawn(work(name.into(), role == "producer", settings, commands));
            }
            ("close", _) => drop(workers.remove(name)),
            _ => {
                let worker = workers.get(name).ok_or("an unknown name")?;
                if worker.send(command.to_owned()).is_err() {
                    eprintln!("{name} has ended, and ignores `{command}`");
                }
            }
        }
    }
    Ok(())
}

async fn work(name: Arc<str>, is_producer: bool, settings: Settings, commands: Commands) {
    let result = if is_producer {
        producing::run(&name, settings, commands).await
    } else {
        consuming::run(&name, settings, commands).await
    };
    if let Err(error) = result {
        report(&name, "error", error);
    }
    report(&name, "closed", "");
}

/// Prints an event of the producer or consumer `name`.
fn report(name: &str, event: &str, details: impl Display) {
    println!("{name} {event} {}", details.to_string().replace('\n', " "));
}
