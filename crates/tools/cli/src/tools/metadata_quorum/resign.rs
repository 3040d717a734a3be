//! `resign`: makes the active controller hand over, and waits for its successor.

use std::time::Duration;

use ottla_client::{Admin, ErrorCode};
use tokio::time::{Instant, sleep};

use crate::{args::argparse::Matches, io::Sink, shared::tool_error::ToolError};

/// The time for which the request is repeated. A healthy voter lacks the newest record for a moment after each change.
const CATCH_UP_TIME: Duration = Duration::from_secs(3);
const ELECTION_TIME: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_millis(50);

pub(super) async fn run(admin: &Admin, matches: &Matches, out: &Sink) -> Result<(), ToolError> {
    let wanted = matches.integer("--to");
    let before = admin.describe_quorum().await?;
    let former = before.leader.id;
    match wanted {
        Some(id) if id == former => {
            out.line(format_args!("Node {id} is the active controller already."));
            return Ok(());
        }
        Some(id) if before.voters.iter().all(|it| it.id != id) => {
            return Err(format!("Node {id} is not a voter.").into());
        }
        _ => request(admin, before.leader_epoch, wanted).await?,
    }
    let deadline = Instant::now() + ELECTION_TIME;
    let elected = loop {
        let quorum = admin.describe_quorum().await?;
        if quorum.leader_epoch > before.leader_epoch {
            break quorum.leader.id;
        }
        if Instant::now() >= deadline {
            return Err(
                format!("Node {former} has resigned, but no successor is known yet.").into(),
            );
        }
        sleep(PAUSE).await;
    };
    if elected == former || wanted.is_some_and(|it| it != elected) {
        let text = format!(
            "Node {former} has resigned, but the voters have elected node {elected}. Try again."
        );
        return Err(text.into());
    }
    out.line(format_args!(
        "Node {elected} is now the active controller, in place of node {former}."
    ));
    Ok(())
}

/// Ends the leadership of `epoch`, unless it has ended already.
async fn request(admin: &Admin, epoch: i32, successor: Option<i32>) -> Result<(), ToolError> {
    let deadline = Instant::now() + CATCH_UP_TIME;
    loop {
        let Err(error) = admin.resign_controller(epoch, successor).await else {
            return Ok(());
        };
        let text = match error.code() {
            Some(ErrorCode::FENCED_LEADER_EPOCH) => return Ok(()),
            Some(ErrorCode::ELIGIBLE_LEADERS_NOT_AVAILABLE) if Instant::now() < deadline => {
                sleep(PAUSE).await;
                continue;
            }
            Some(ErrorCode::ELIGIBLE_LEADERS_NOT_AVAILABLE) => format!(
                "{error} The controller has not resigned. `ottla metadata-quorum describe --replication` shows the voters' lag."
            ),
            Some(ErrorCode::VOTER_NOT_FOUND) => format!("{error} The controller has not resigned."),
            Some(ErrorCode::INVALID_REQUEST | ErrorCode::UNSUPPORTED_VERSION) => {
                "The active controller runs Apache Kafka or an older Ottla, which resign only when they stop.".to_owned()
            }
            _ => return Err(error.into()),
        };
        return Err(text.into());
    }
}
