//! The progress of a running mirror: a live table on a terminal, and otherwise log lines.

use std::{io, time::Duration};

use ottla_mirror_maker::{Monitor, Snapshot};
use rustix::{process::getpgrp, termios};
use tokio::time::{Instant, sleep};
use tracing::{info, warn};

use super::table::Period;
use crate::log;

/// The name under which this module logs.
const LOGGER: &str = "ottla::mirror::progress";

const REFRESH: Duration = Duration::from_secs(1);
const LOG_INTERVAL: Duration = Duration::from_secs(60);

/// The time after which the first lines are logged.
const FIRST_LOG: Duration = Duration::from_secs(10);

/// Reports until it is dropped. Calls `started` once each cluster has been tried.
pub(super) async fn report(monitor: &Monitor, is_live: bool, started: impl FnOnce()) {
    let is_tried = |status: Snapshot| {
        status
            .clusters
            .iter()
            .all(|it| it.is_reachable || it.error.is_some())
    };
    let mut previous = (Instant::now(), monitor.status());
    while !is_tried(monitor.status()) {
        sleep(Duration::from_millis(20)).await;
    }
    started();
    let (mut next_log, mut footer) = (previous.0 + FIRST_LOG, log::Footer::default());
    loop {
        sleep(REFRESH).await;
        let (now, rows) = (Instant::now(), is_live.then(terminal_rows).flatten());
        if rows.is_none() {
            footer.clear();
            if now < next_log {
                continue;
            }
        }
        let status = monitor.status();
        let period = Period {
            before: &previous.1,
            after: &status,
            length: now - previous.0,
        };
        match rows {
            Some(rows) => footer.show(&period.table(rows.saturating_sub(1))),
            None => log_flows(&period),
        }
        (previous, next_log) = ((now, status), now + LOG_INTERVAL);
    }
}

/// The height of the terminal that the log goes to. `None` if there is none, or this process is a background job.
fn terminal_rows() -> Option<usize> {
    let is_foreground = termios::tcgetpgrp(io::stderr()).ok()? == getpgrp();
    let rows = termios::tcgetwinsize(io::stderr()).ok()?.ws_row;
    is_foreground.then_some(if rows == 0 { 24 } else { rows.into() })
}

fn log_flows(period: &Period<'_>) {
    for flow in period.after.flows.iter().filter(|it| it.is_enabled) {
        info!(target: LOGGER, "{}", period.summary(flow));
        if let Some(warning) = period.long_transactions(flow) {
            warn!(target: LOGGER, "{warning}");
        }
        let partitions = flow.topics.iter().flat_map(|topic| &topic.partitions);
        let mut reasons = partitions.filter_map(|it| it.stopped.as_ref());
        if let Some(first) = reasons.next() {
            let (source, target, all) = (&flow.source, &flow.target, 1 + reasons.count());
            warn!(target: LOGGER, "[{source}->{target}] Stopped partitions: {all}. {first}");
        }
    }
}
