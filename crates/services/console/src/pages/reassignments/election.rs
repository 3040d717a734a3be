//! The election of preferred leaders.

use axum::response::Response;
use ottla_client::{ErrorCode, TopicPartition, admin::partitions::ElectionType};

use super::PATH;
use crate::{
    change::{Change, Done},
    error::{Error, Result},
    form::Fields,
    format,
    outcomes::require_all,
    ui::Section,
    visit::Visit,
};

pub(super) async fn elect(visit: Visit, form: Fields) -> Result<Response> {
    let metadata = visit.admin().describe_all_partitions().await?;
    let mut rows = Vec::new();
    let mut displaced = Vec::new();
    for (name, topic) in &metadata.topics {
        for partition in &topic.partitions {
            let Some(preferred) = partition
                .replicas
                .first()
                .filter(|it| **it != partition.leader)
            else {
                continue;
            };
            let remark = if partition.isr.contains(preferred) {
                ""
            } else {
                " (not in sync, so it cannot lead yet)"
            };
            let leader = Some(partition.leader).filter(|it| *it >= 0);
            displaced.push(TopicPartition::new(name.clone(), partition.index));
            rows.push(vec![
                format!("{name}-{}", partition.index),
                format::list(leader),
                format!("{preferred}{remark}"),
            ]);
        }
    }
    if displaced.is_empty() {
        return Err(Error::invalid(
            "Every partition that you may describe is led by its preferred leader.",
        ));
    }
    let line = visit
        .command("leader-election")
        .option("--election-type", "preferred")
        .arg("--all-topic-partitions");
    let change = Change::new(Section::Reassignments, "Elect preferred leaders", PATH)
        .fact("Partitions", format::count(rows.len()))
        .table(&["Partition", "Leader now", "Preferred leader"], rows)
        .informational(&["Partitions"])
        .may_shrink()
        .command(line);
    let action = async {
        let mut results = visit
            .admin()
            .elect_leaders(ElectionType::Preferred, Some(&displaced))
            .await?;
        let mut waiting = 0_usize;
        results.retain(|_, result| {
            let code = result.as_ref().err().and_then(|it| it.code());
            waiting += usize::from(code == Some(ErrorCode::PREFERRED_LEADER_NOT_AVAILABLE));
            !matches!(
                code,
                Some(ErrorCode::ELECTION_NOT_NEEDED | ErrorCode::PREFERRED_LEADER_NOT_AVAILABLE)
            )
        });
        let mut message = format!(
            "Elected {}.",
            format::plural(require_all(results)?, "preferred leader")
        );
        if waiting > 0 {
            message += &format!(
                " That of {} is not in sync.",
                format::plural(waiting, "partition")
            );
        }
        Ok(Done::new(message, PATH).complete_if(waiting == 0))
    };
    change.run(&visit, &form, action).await
}
