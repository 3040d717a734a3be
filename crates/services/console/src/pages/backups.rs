//! The restore points of the cluster's backup.
//!
//! The broker reads them with its own credentials, so the page applies the visitor's rights: `Describe` on the cluster for
//! the list, and `Describe` on a topic for the remarks about it.

use std::collections::{BTreeMap, BTreeSet};

use askama::Template;
use axum::{Router, http::StatusCode, response::Response};
use ottla_client::{
    Admin, ClientError,
    protocol::messages::{DescribeClusterRequest, DescribeClusterResponse},
};
use tokio::time::Instant;

use crate::{
    backups::{Remark, RestorePoint, RestorePoints},
    command::CommandLine,
    error::{Error, Result},
    format,
    registry::{Right, topics_with},
    routing::get,
    ui::{Frame, Section, render},
    visit::Visit,
};

const POINTS_PER_PAGE: usize = 100;
/// The most remarks of one kind that a row explains.
const SHOWN_REMARKS: usize = 3;
/// The kind of mark whose own text is not shown, since its reason may name any topic.
const UNPROVED_CUT: &str = "unproved-cut";
/// The bit of `Describe` in `authorized_operations`.
const DESCRIBE: i32 = 1 << 8;

pub(super) fn routes() -> Router {
    Router::new().route("/backups", get(show))
}

#[derive(Template)]
#[template(path = "backups/page.html")]
struct Page {
    frame: Frame,
    /// The restore points; `None` if this console has no access to a bucket.
    rows: Option<Result<Vec<Row>>>,
    is_first: bool,
    /// The value of `before` for the next page.
    older: Option<i64>,
    list_command: CommandLine,
}

struct Row {
    point: RestorePoint,
    kinds: Vec<Kind>,
    commands: [CommandLine; 2],
}

/// The remarks of one kind.
struct Kind {
    name: &'static str,
    is_mark: bool,
    texts: Vec<String>,
    /// The number of remarks that are hidden or left out.
    others: usize,
}

fn command(visit: &Visit, tool: &str) -> CommandLine {
    visit
        .command(tool)
        .option("--server-config", "server.properties")
}

async fn show(visit: Visit) -> Result<Response> {
    let before = visit.query.get("before").map(str::parse).transpose();
    let before =
        before.map_err(|_| Error::invalid("The time must be a number of milliseconds."))?;
    let mut rows = match &visit.settings.restore_points {
        Some(source) => Some(rows(&visit, &**source, before).await),
        None => None,
    };
    let mut older = None;
    if let Some(Ok(rows)) = &mut rows
        && rows.len() > POINTS_PER_PAGE
    {
        rows.truncate(POINTS_PER_PAGE);
        older = rows.last().map(|it| it.point.time);
    }
    render(&Page {
        frame: visit.frame(Section::Backups, "Backups"),
        rows,
        is_first: before.is_none(),
        older,
        list_command: command(&visit, "backup list"),
    })
}

async fn rows(visit: &Visit, source: &dyn RestorePoints, before: Option<i64>) -> Result<Vec<Row>> {
    if !may_describe_cluster(visit.admin()).await? {
        return Err(Error::forbidden("This needs Describe on the cluster."));
    }
    let points = source.list(before, POINTS_PER_PAGE + 1).await;
    let points = points.map_err(|reason| Error::new(StatusCode::BAD_GATEWAY, reason))?;
    let topics = BTreeSet::from_iter(
        points
            .iter()
            .flat_map(|it| &it.remarks)
            .filter_map(|it| it.topic.clone()),
    );
    let visible = topics_with(visit.admin(), Right::Describe, topics).await?;
    let rows = points.into_iter().map(|mut point| Row {
        kinds: kinds(std::mem::take(&mut point.remarks), &visible),
        commands: ["backup verify", "restore"]
            .map(|it| command(visit, it).option("--backup", &point.name)),
        point,
    });
    Ok(rows.collect())
}

/// Groups the remarks by kind. A mark of a hidden topic still counts, since the restore point would look sound without it.
fn kinds(remarks: Vec<Remark>, visible: &BTreeSet<String>) -> Vec<Kind> {
    let mut kinds = BTreeMap::new();
    for Remark {
        kind: name,
        is_mark,
        topic,
        text,
    } in remarks
    {
        let text = match (name, &topic) {
            (UNPROVED_CUT, Some(topic)) => format!("{topic}: a transaction may be split."),
            (UNPROVED_CUT, None) => "A transaction may be split.".to_owned(),
            _ => text,
        };
        let is_visible = topic.is_none_or(|it| visible.contains(&it));
        if is_visible || is_mark {
            let new = || Kind {
                name,
                is_mark,
                texts: Vec::new(),
                others: 0,
            };
            let kind = kinds.entry((!is_mark, name)).or_insert_with(new);
            match is_visible && kind.texts.len() < SHOWN_REMARKS {
                true => kind.texts.push(text),
                false => kind.others += 1,
            }
        }
    }
    kinds.into_values().collect()
}

async fn may_describe_cluster(admin: &Admin) -> Result<bool, ClientError> {
    let deadline = Instant::now() + admin.cluster().config().api_timeout;
    let connection = admin.cluster().any(deadline, "describeCluster").await?;
    let request = DescribeClusterRequest {
        include_cluster_authorized_operations: true,
        ..DescribeClusterRequest::default()
    };
    let reply = connection.call(&request).await?;
    let response = reply.decode(DescribeClusterResponse::decode)?;
    if !response.error_code.is_none() {
        return Err(ClientError::api(response.error_code));
    }
    Ok(response.cluster_authorized_operations & DESCRIBE != 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reason_for_an_unproved_cut_names_no_hidden_topic() {
        let remarks = [None, Some("orders"), Some("salaries")].map(|topic| Remark {
            kind: UNPROVED_CUT,
            is_mark: true,
            topic: topic.map(str::to_owned),
            text: "the leader of salaries-0 has changed".to_owned(),
        });
        let kind = kinds(remarks.into(), &["orders".to_owned()].into()).remove(0);
        assert_eq!((kind.texts.len(), kind.others), (2, 1));
        assert!(!kind.texts.concat().contains("salaries"));
    }
}
