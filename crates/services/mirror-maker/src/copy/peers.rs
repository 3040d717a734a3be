//! The check that all processes of a flow's group copy the same topics.
//!
//! A process copies only its own selection of topics in the slots that it owns. If the selections differ, some
//! partitions are copied by nobody. Each member therefore ends its client id with a digest of its settings.

use std::{convert::Infallible, time::Duration};

use ottla_client::{
    Admin, ClientError, Connector,
    admin::groups::{GroupKind, GroupMember},
};
use ottla_protocol::hash::murmur2;
use ottla_types::text::Escaped;
use serde_json::json;
use tokio::time::sleep;

use super::{Shared, is_valid};
use crate::{config::Flow, retry::LogLimit};

/// The time between two checks, unless the session timeout is shorter.
const INTERVAL: Duration = Duration::from_secs(10);

/// The connector with which this process joins the group.
pub(super) fn connector(flow: &Flow) -> Connector {
    let mut connector = flow.worker.connector.clone();
    connector.config.client_id += &suffix(flow);
    connector
}

/// The digest of the settings that choose the topics, their remote names and the keys of their positions.
fn suffix(flow: &Flow) -> String {
    let (filter, policy) = (&flow.topics.filter, &flow.policy);
    let patterns = [&filter.include, &filter.exclude].map(|patterns| {
        let mut items = patterns.items.to_vec();
        items.sort_unstable();
        items
    });
    let settings = json!([
        [flow.source(), flow.target()],
        patterns,
        flow.topics.copies_heartbeats,
        policy.identity,
        [policy.separator, policy.internal_separator],
        [flow.worker.positions.name, flow.worker.connector_name],
    ]);
    format!("-{:08x}", murmur2(settings.to_string().as_bytes()))
}

/// Reports an error for as long as the group has a member with other settings.
pub(super) async fn run(shared: &Shared) -> Infallible {
    let (context, flow) = (&shared.context, &shared.context.flow);
    let (group, suffix) = (&flow.worker.group_id, suffix(flow));
    let admin = Admin::new(flow.worker.connector.clone());
    let activity = format!("Sharing the group {group}");
    let mut retry = context.retry(format!("Describing the group {group}"));
    let mut limit = LogLimit::default();
    loop {
        // The sender lives as long as `shared`.
        drop(shared.lease.subscribe().wait_for(is_valid).await);
        let members = retry.until_ok(|| members(&admin, group)).await;
        let other = members.iter().find(|it| !it.client_id.ends_with(&suffix));
        let problem = other.map(|other| {
            format!(
                "The member {} at {} has other topic filters, another replication policy or another positions topic, \
                 so some partitions are not copied. Run all processes of the flow with the same file, or give each \
                 file its own {}.group.id.",
                Escaped(&other.client_id),
                Escaped(&other.host),
                flow.target.name,
            )
        });
        if let Some(problem) = problem.as_ref().filter(|_| limit.allows()) {
            tracing::error!("[{flow}] {activity} failed: {problem}");
        }
        context.status.set_problem(&activity, problem);
        sleep(INTERVAL.min(flow.worker.session_timeout)).await;
    }
}

async fn members(admin: &Admin, group: &String) -> Result<Vec<GroupMember>, ClientError> {
    let groups = std::slice::from_ref(group);
    let mut results = admin.describe_groups(GroupKind::Classic, groups).await;
    let description = results.remove(group).transpose()?;
    Ok(description.map(|it| it.members).unwrap_or_default())
}
