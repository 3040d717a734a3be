//! Writes the heartbeats of a flow to its target.
//!
//! A flow that is not enabled has no group that could choose one process. Each process therefore follows the topic, and
//! stays silent while another writes the flow's heartbeats.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use ottla_client::{Admin, ClientError, ErrorCode, relay::TailOptions};
use tokio::time::Instant;

use super::{
    internal::{self, Kind},
    log::{Reader, Writer},
    schedule::Schedule,
};
use crate::{
    config::{Flow, Heartbeats},
    context::Context,
    format::{Heartbeat, RemoteId},
};

/// The number of intervals without a heartbeat after which a silent process takes over.
const PATIENCE: u32 = 3;

pub(super) async fn run(context: &Context, target: &Admin) {
    let flow = &context.flow;
    let Some(settings) = &flow.heartbeats else {
        return;
    };
    let mut retry = context.retry(format!("Writing heartbeats to {}", flow.target.name));
    let mut schedule = Schedule::new(Some(settings.interval));
    let mut turn = (!flow.enabled).then(|| Turn::new(flow, settings));
    let mut writer = None;
    loop {
        schedule.start_interval();
        let beat = async {
            let ready = match writer.take() {
                Some(writer) => writer,
                None => {
                    internal::ensure(target, &settings.topic, Kind::Heartbeats).await?;
                    Writer::new(flow, &settings.topic.name)
                }
            };
            beat(context, &ready, turn.as_mut()).await?;
            writer = Some(ready);
            Ok::<(), ClientError>(())
        };
        match beat.await {
            Ok(()) => {
                retry.succeeded();
                schedule.next_round().await;
            }
            Err(error) => retry.failed(&error).await,
        }
    }
}

async fn beat(
    context: &Context,
    writer: &Writer<'_>,
    mut turn: Option<&mut Turn>,
) -> Result<(), ClientError> {
    let flow = &context.flow;
    if let Some(turn) = &mut turn
        && !turn.is_ours(flow).await
    {
        return Ok(());
    }
    let heartbeat = Heartbeat {
        source: flow.source(),
        target: flow.target(),
        timestamp: now_ms(),
    };
    let record = heartbeat.encode();
    let record = record.map_err(|error| ClientError::Argument(error.to_string().into()))?;
    if let Some(turn) = turn {
        turn.ours = Some(heartbeat.timestamp);
    }
    let records = [(record, RemoteId::default())];
    writer.write(&records, Some(heartbeat.timestamp)).await?;
    context.status.count(|it| it.heartbeats += 1);
    Ok(())
}

/// The choice of one writer among several processes: the one whose heartbeat is the latest.
struct Turn {
    /// `None` once the topic has proved unreadable for this principal.
    reader: Option<Reader>,
    interval: Duration,
    /// The timestamp of this process's last heartbeat.
    ours: Option<i64>,
    /// When the latest heartbeat was read, if another process wrote it.
    theirs: Option<Instant>,
}

impl Turn {
    fn new(flow: &Flow, settings: &Heartbeats) -> Self {
        let options = TailOptions {
            skips_history: true,
            ..TailOptions::default()
        };
        Self {
            reader: Some(Reader::new(
                flow,
                &flow.target,
                &settings.topic.name,
                options,
            )),
            interval: settings.interval,
            ours: None,
            theirs: None,
        }
    }

    /// Whether this process writes the next heartbeat. In doubt it does: an extra heartbeat does no harm.
    async fn is_ours(&mut self, flow: &Flow) -> bool {
        let Some(reader) = &mut self.reader else {
            return true;
        };
        let read = reader.read_to_end(|key, value, _| {
            let heartbeat = Heartbeat::decode(key, value)?;
            if (heartbeat.source, heartbeat.target) == (flow.source(), flow.target()) {
                self.theirs = (Some(heartbeat.timestamp) != self.ours).then(Instant::now);
            }
            Ok(())
        });
        match read.await {
            Err(error) if error.code() == Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED) => {
                tracing::info!(
                    "[{flow}] Every process writes heartbeats, as it cannot read them: {error}"
                );
                self.reader = None;
            }
            Err(error) => tracing::debug!("[{flow}] Reading heartbeats failed: {error}"),
            Ok(()) => {}
        }
        let patience = self.interval.saturating_mul(PATIENCE);
        self.theirs.is_none_or(|read| read.elapsed() > patience)
    }
}

#[expect(
    clippy::disallowed_methods,
    reason = "a heartbeat carries the wall clock"
)]
fn now_ms() -> i64 {
    let elapsed = SystemTime::now().duration_since(UNIX_EPOCH);
    i64::try_from(elapsed.unwrap_or_default().as_millis()).unwrap_or(i64::MAX)
}
