//! `describe --status` and `describe --replication`.

use ottla_client::{
    Admin,
    admin::cluster::{Quorum, QuorumReplica},
};
use serde_json::{Value, json};

use crate::{
    args::argparse::Matches,
    io::Sink,
    java::exception::Exception,
    print::{
        output::{self, Format},
        pretty_table,
    },
    shared::tool_error::ToolError,
};

const HEADERS: [&str; 7] = [
    "NodeId",
    "DirectoryId",
    "LogEndOffset",
    "Lag",
    "LastFetchTimestamp",
    "LastCaughtUpTimestamp",
    "Status",
];

pub(super) async fn run(
    admin: &Admin,
    matches: &Matches,
    format: Format,
    out: &Sink,
) -> Result<(), ToolError> {
    let is_relative = matches.has("--human-readable");
    let mistake = match (matches.has("--status"), matches.has("--replication")) {
        (true, true) => {
            "Only one of --status or --replication should be specified with describe sub-command"
        }
        (false, false) => {
            "One of --status or --replication must be specified with describe sub-command"
        }
        (true, false) if is_relative => {
            "The option --human-readable is only supported along with --replication"
        }
        (true, false) => return status(admin, format, out).await,
        (false, true) if is_relative && format == Format::Json => {
            "--human-readable cannot be used with --output json"
        }
        (false, true) => {
            let quorum = admin.describe_quorum().await?;
            return replication(&quorum, is_relative, format, out);
        }
    };
    Err(mistake.into())
}

async fn status(admin: &Admin, format: Format, out: &Sink) -> Result<(), ToolError> {
    let cluster_id = admin.describe_cluster(false).await?.id;
    let quorum = admin.describe_quorum().await?;
    let slowest = quorum.slowest_voter();
    let (lag, lag_ms) = (quorum.lag(slowest), quorum.lag_ms(slowest));
    if format == Format::Json {
        let nodes = |replicas: &[QuorumReplica]| replicas.iter().map(node_json).collect::<Value>();
        let document = json!({
            "clusterId": cluster_id,
            "leaderId": quorum.leader.id,
            "leaderEpoch": quorum.leader_epoch,
            "highWatermark": quorum.high_watermark,
            "maxFollowerLag": lag,
            "maxFollowerLagTimeMs": lag_ms,
            "currentVoters": nodes(&quorum.voters),
            "currentObservers": nodes(&quorum.observers),
        });
        output::json(out, &document);
        return Ok(());
    }
    let nodes = |replicas: &[QuorumReplica]| {
        let nodes: Vec<_> = replicas.iter().map(node_text).collect();
        format!("[{}]", nodes.join(", "))
    };
    for (label, value) in [
        ("ClusterId:", cluster_id.unwrap_or_else(|| "null".into())),
        ("LeaderId:", quorum.leader.id.to_string()),
        ("LeaderEpoch:", quorum.leader_epoch.to_string()),
        ("HighWatermark:", quorum.high_watermark.to_string()),
        ("MaxFollowerLag:", lag.to_string()),
        ("MaxFollowerLagTimeMs:", lag_ms.unwrap_or(-1).to_string()),
        ("CurrentVoters:", nodes(&quorum.voters)),
        ("CurrentObservers:", nodes(&quorum.observers)),
    ] {
        out.line(format_args!("{label:24}{value}"));
    }
    Ok(())
}

fn node_json(replica: &QuorumReplica) -> Value {
    let endpoints: Vec<_> = replica.endpoints.iter().map(ToString::to_string).collect();
    json!({
        "id": replica.id,
        "directoryId": replica.directory_id.map(|id| id.to_string()),
        "endpoints": endpoints,
    })
}

fn node_text(replica: &QuorumReplica) -> String {
    let mut fields = vec![format!("\"id\": {}", replica.id)];
    if let Some(id) = replica.directory_id {
        fields.push(format!("\"directoryId\": \"{id}\""));
    }
    if !replica.endpoints.is_empty() {
        let endpoints = replica.endpoints.iter();
        let endpoints: Vec<_> = endpoints
            .map(|it| json!(it.to_string()).to_string())
            .collect();
        fields.push(format!("\"endpoints\": [{}]", endpoints.join(", ")));
    }
    format!("{{{}}}", fields.join(", "))
}

fn replication(
    quorum: &Quorum,
    is_relative: bool,
    format: Format,
    out: &Sink,
) -> Result<(), ToolError> {
    let followers = quorum.followers().map(|it| (it, "Follower"));
    let observers = quorum.observers.iter().map(|it| (it, "Observer"));
    let replicas = std::iter::once((&quorum.leader, "Leader"))
        .chain(followers)
        .chain(observers);
    if format == Format::Json {
        let replicas = replicas.map(|(replica, status)| {
            json!({
                "nodeId": replica.id,
                "directoryId": replica.directory_id.map(|id| id.to_string()),
                "logEndOffset": replica.log_end_offset,
                "lag": quorum.lag(replica),
                "lastFetchTimestamp": replica.last_fetch_ms,
                "lastCaughtUpTimestamp": replica.last_caught_up_ms,
                "status": status,
            })
        });
        output::json(out, &json!({ "replicas": replicas.collect::<Value>() }));
        return Ok(());
    }
    let time = |time: Option<i64>, what| match time {
        Some(time) if is_relative => ago(time, quorum.received_at_ms, what),
        time => Ok(time.unwrap_or(-1).to_string()),
    };
    let mut rows = Vec::new();
    for (replica, status) in replicas {
        rows.push([
            replica.id.to_string(),
            replica.directory_id.unwrap_or_default().to_string(),
            replica.log_end_offset.to_string(),
            quorum.lag(replica).to_string(),
            time(replica.last_fetch_ms, "last fetch")?,
            time(replica.last_caught_up_ms, "last caught up")?,
            status.to_owned(),
        ]);
    }
    pretty_table::print(out, HEADERS, rows);
    Ok(())
}

fn ago(time: i64, now: i64, what: &str) -> Result<String, Exception> {
    if (1..=now).contains(&time) {
        return Ok(format!("{} ms ago", now - time));
    }
    Err(Exception::kafka(format!(
        "Error while computing relative time, possible drift in system clock.\nCurrent timestamp is {now}, {what} timestamp is {time}"
    )))
}
