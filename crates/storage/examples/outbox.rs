//! An outbox in a Tokio program: tasks store messages durably, and another task delivers them in order, at least once.
//!
//! The calls of an `EventLog` block, so they run on Tokio's blocking threads.
//!
//! ```sh
//! cargo run -p ottla-storage --example outbox
//! ```
#![allow(clippy::print_stdout, reason = "an example")]

use std::{error::Error, sync::Arc, time::Duration};

use ottla_storage::{Event, EventLog, Interrupt};
use tokio::{
    sync::mpsc,
    task::{JoinSet, spawn_blocking},
};

type Result<T> = std::result::Result<T, Box<dyn Error + Send + Sync>>;

/// Returns once the message survives a power cut. Tasks that store at the same time share one sync.
async fn store(log: Arc<EventLog>, message: String) -> Result<()> {
    let write = move || log.append(&message).and_then(|_| log.sync());
    Ok(spawn_blocking(write).await??)
}

/// Sends each stored message to the channel, and waits for new ones until `stop` is triggered.
fn follow(log: &EventLog, stop: &Interrupt, channel: &mpsc::Sender<Event>) -> Result<()> {
    let mut events = log.iter().interrupted_by(stop);
    while events.wait(Duration::MAX) {
        for event in &mut events {
            channel.blocking_send(event?)?;
        }
    }
    Ok(())
}

/// Delivers `count` messages, and deletes each one afterwards. After a crash in between, that message is delivered again.
async fn deliver(
    log: &Arc<EventLog>,
    messages: &mut mpsc::Receiver<Event>,
    count: usize,
) -> Result<()> {
    for _ in 0..count {
        let event = messages.recv().await.ok_or("the reader has ended")?;
        println!(
            "delivering {}",
            String::from_utf8(event.value.unwrap_or_default())?
        );
        // A deletion syncs, so a busy program deletes many messages at once.
        let log = Arc::clone(log);
        spawn_blocking(move || log.delete_before(event.offset + 1)).await??;
    }
    Ok(())
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let log = Arc::new(EventLog::open(&dir)?);
    let stop = Interrupt::new();
    let (sender, mut messages) = mpsc::channel(16);
    let reader = spawn_blocking({
        let log = Arc::clone(&log);
        let stop = stop.clone();
        move || follow(&log, &stop, &sender)
    });

    let orders = (1..=5).map(|number| store(Arc::clone(&log), format!("order {number}")));
    let writers = JoinSet::from_iter(orders);
    let written = async { writers.join_all().await.into_iter().collect::<Result<()>>() };
    let done = tokio::try_join!(written, deliver(&log, &mut messages, 5));

    // The runtime waits for its blocking threads, so the reader must end, also after an error.
    stop.trigger();
    drop(messages);
    reader.await??;
    done?;
    assert_eq!(log.iter().count(), 0);
    Ok(())
}

#[test]
fn the_example_passes_its_own_checks() -> Result<()> {
    main()
}
