//! Makes sure that no instance of the application is still in its group.

use ottla_client::{
    Admin, ErrorCode, TopicPartition,
    admin::groups::{GroupKind, GroupMember},
};

use crate::{
    args::options::Parsed,
    io::Io,
    java::exception::Exception,
    shared::group_tools::session::{executed, is_not_found},
};

/// Fails if the group has members, unless `--force` is given: then they are removed, but not in a
/// dry run.
pub(super) async fn stop(
    admin: &Admin,
    id: &str,
    parsed: &Parsed,
    io: &Io,
) -> Result<(), Exception> {
    let mut groups = admin
        .describe_groups(GroupKind::Consumer, &[id.into()])
        .await;
    let members = match groups.remove(id) {
        Some(Ok(group)) if !group.members.is_empty() => group.members,
        Some(Err(error)) if !is_not_found(&error) => return Err(executed(error)),
        _ => return Ok(()),
    };
    if !parsed.has("force") {
        let members: Vec<_> = members.iter().map(describe).collect();
        let message = format!(
            "Consumer group '{id}' is still active and has following members: [{}]. Make sure to stop all running \
             application instances before running the reset tool. You can use option '--force' to remove active \
             members from the group.",
            members.join(", ")
        );
        return Err(Exception::new("java.lang.IllegalStateException", message));
    }
    (io.out).line(format_args!(
        "Force deleting all active members in the group: {id}"
    ));
    if parsed.has("dry-run") {
        return Ok(());
    }
    let results = admin.remove_group_members(id, &members).await;
    let mut errors = results
        .map_err(executed)?
        .into_values()
        .filter_map(Result::err);
    // An unknown member has left by itself.
    let error = errors.find(|error| error.code() != Some(ErrorCode::UNKNOWN_MEMBER_ID));
    error.map_or(Ok(()), |error| Err(executed(error)))
}

/// A member as Apache Kafka's `MemberDescription` prints itself.
fn describe(member: &GroupMember) -> String {
    fn or_null(value: Option<impl ToString>) -> String {
        value.map_or_else(|| "null".to_owned(), |value| value.to_string())
    }
    let assignment = |partitions: &[TopicPartition]| {
        let partitions: Vec<_> = partitions.iter().map(ToString::to_string).collect();
        format!("(topicPartitions={})", partitions.join(","))
    };
    let target = match &member.target_assignment {
        Some(partitions) => format!("Optional[{}]", assignment(partitions)),
        None => "Optional.empty".to_owned(),
    };
    format!(
        "(memberId={}, groupInstanceId={}, rackId={}, clientId={}, host={}, assignment={}, \
         targetAssignment={target}, memberEpoch={}, upgraded={})",
        member.id,
        or_null(member.instance_id.as_ref()),
        or_null(member.rack.as_ref()),
        member.client_id,
        member.host,
        assignment(&member.assignment),
        or_null(member.epoch),
        or_null(member.is_upgraded),
    )
}
