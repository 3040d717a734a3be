//! A consumer that reports each record, and each change of its partitions.

use std::{ops::ControlFlow, time::Duration};

use ottla_client::{Consumer, Decompressor, Subscription, TopicPartition};
use tokio::{sync::mpsc::error::TryRecvError, time::sleep};

use crate::{Commands, Failure, report, settings::Settings};

const POLL_TIMEOUT: Duration = Duration::from_millis(200);

pub(crate) async fn run(
    name: &str,
    settings: Settings,
    mut commands: Commands,
) -> Result<(), Failure> {
    let mut consumer =
        Consumer::with_protocol(settings.client, settings.consumer, settings.protocol)?;
    let mut decompressor = Decompressor::new();
    let mut owned = Vec::new();
    let mut is_polling = false;
    loop {
        let command = if is_polling {
            commands.try_recv()
        } else {
            commands.recv().await.ok_or(TryRecvError::Disconnected)
        };
        match command {
            Ok(command) => is_polling = obey(name, &mut consumer, &command)?,
            Err(TryRecvError::Disconnected) => break,
            Err(TryRecvError::Empty) => {
                if let Err(error) = poll(name, &mut consumer, &mut decompressor).await {
                    report(name, "error", error);
                    sleep(POLL_TIMEOUT).await;
                }
                let partitions = consumer.assignment();
                let now: Vec<_> = partitions
                    .map(|it| format!("{}:{}", it.topic, it.partition.0))
                    .collect();
                if now != owned {
                    report(name, "owns", now.join(" "));
                    owned = now;
                }
            }
        }
    }
    consumer.close().await;
    Ok(())
}

/// Carries out a command. Returns whether the consumer is to poll.
fn obey(name: &str, consumer: &mut Consumer, command: &str) -> Result<bool, Failure> {
    let words: Vec<_> = command.split(' ').collect();
    match words.as_slice() {
        ["assign", partitions @ ..] => {
            let partitions = partitions.iter().map(|word| partition(word));
            consumer.assign(partitions.collect::<Result<Vec<_>, _>>()?);
        }
        ["subscribe", topics @ ..] => {
            let topics = topics.iter().map(|topic| (*topic).into());
            consumer.subscribe(Subscription::Topics(topics.collect()));
        }
        ["pause"] => {
            report(name, "paused", "");
            return Ok(false);
        }
        ["resume"] => {}
        _ => return Err(format!("unknown command `{command}`").into()),
    }
    Ok(true)
}

fn partition(word: &str) -> Result<TopicPartition, Failure> {
    let (topic, index) = word.split_once(':').ok_or("expected TOPIC:PARTITION")?;
    Ok(TopicPartition::new(topic, index.parse::<i32>()?))
}

async fn poll(
    name: &str,
    consumer: &mut Consumer,
    decompressor: &mut Decompressor,
) -> Result<(), Failure> {
    for batches in consumer.poll(POLL_TIMEOUT).await? {
        let (topic, index) = (&batches.partition().topic, batches.partition().partition.0);
        batches.for_each(decompressor, |consumed| {
            let value = String::from_utf8_lossy(consumed.record.value.unwrap_or_default());
            let offset = consumed.record.offset;
            let details = format_args!("{topic}:{index} {offset} {value}");
            report(name, "read", details);
            ControlFlow::Continue(())
        })?;
    }
    Ok(())
}
