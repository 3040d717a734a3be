//! The checks of a load that precede its first change: of the topic, of `--timestamp`, and of every line of a JSON file.

use std::{
    fs::File,
    io::{self, Seek as _, SeekFrom},
    ops::Range,
    os::fd::AsFd as _,
};

use ottla_client::{Admin, ClientError, ErrorCode};
use ottla_types::Saturate;

use super::{
    lines::{Lines, unreadable},
    parser::Parser,
    retention::Retention,
    settings::{Input, Settings},
};
use crate::{
    io::Sink,
    java::exception::Exception,
    shared::{transcoder::Transcoder, waiting},
};

/// Returns whether the topic has to be created.
pub(super) async fn check(
    settings: &Settings,
    retention: &Retention,
    err: &Sink,
) -> Result<bool, Exception> {
    let addresses = settings.properties.get("bootstrap.servers");
    let awaited = async || addresses.map(waiting::brokers);
    let destination = settings.destination();
    let is_new = tokio::select! {
        is_new = Box::pin(destination.check(err)) => is_new?,
        never = Box::pin(waiting::explain(err, || 0, awaited)) => match never {},
    };
    retention
        .check(settings.timestamp, None, settings, err)
        .await?;
    if let (Some(mut file), Input::Json { keeps_partitions }) = (input_file(err), settings.input) {
        let start = file.stream_position().map_err(|error| unreadable(&error))?;
        let copy = file.try_clone().map_err(|error| unreadable(&error))?;
        let parser = Parser::Json { keeps_partitions };
        let mut chunks = Lines::spawn(Box::new(Transcoder::new(copy)), None, parser);
        while let Some(chunk) = chunks.next().await? {
            for label in &chunk.labels {
                retention
                    .check(label.timestamp, Some(label.line), settings, err)
                    .await?;
            }
            chunk.failure.map_or(Ok(()), Err)?;
        }
        file.seek(SeekFrom::Start(start))
            .map_err(|error| unreadable(&error))?;
    }
    Ok(is_new)
}

/// The facts about the topic that matter if it is a waiting one.
pub(super) struct Route {
    /// The topic after which the subjects of the schemas are named.
    pub(super) schema_topic: String,
    /// The partitions that each get the record. Without any, the record goes to its own.
    pub(super) partitions: Range<i32>,
}

/// Refuses a time of delivery for an ordinary topic.
pub(super) async fn check_delivery(
    settings: &Settings,
    has_schema: bool,
) -> Result<Route, Exception> {
    let (name, timing) = (&*settings.topic, &settings.timing);
    let mut route = Route {
        schema_topic: name.to_owned(),
        partitions: 0..0,
    };
    if timing.is_empty() && !has_schema {
        return Ok(route);
    }
    let admin = Admin::new(settings.client.clone());
    let metadata = admin.describe_partitions(&[name.into()]).await?;
    let topic = metadata.topics.get(name);
    if let Some(topic) =
        topic.filter(|it| it.error == ErrorCode::TOPIC_AUTHORIZATION_FAILED && !timing.is_empty())
    {
        return Err(ClientError::api(topic.error).into());
    }
    (timing.check_topic(name, topic.and_then(|it| it.delays.as_ref())))
        .map_err(|error| Exception::illegal_argument(error.to_string()))?;
    if let Some(topic) = topic {
        topic.schema_topic(name).clone_into(&mut route.schema_topic);
        // Another client's partitioner may have placed the waiting record, or the topic may have grown since.
        if settings.cancels && settings.partition.is_none() {
            route.partitions.end = topic.partitions.len().saturate();
        }
    }
    Ok(route)
}

/// Standard input, if it is a regular file and so can be read twice. Only `ottla TOOL` is sure to read that of the process.
fn input_file(err: &Sink) -> Option<File> {
    let file = File::from(io::stdin().as_fd().try_clone_to_owned().ok()?);
    (err.is_ottla() && file.metadata().ok()?.is_file()).then_some(file)
}
