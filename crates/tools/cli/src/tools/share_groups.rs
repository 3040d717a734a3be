//! `kafka-share-groups`: lists, describes and deletes share groups, and changes their offsets.

mod describe;
mod options;

use std::{collections::BTreeMap, ffi::OsString};

use ottla_client::{ErrorCode, TopicPartition, admin::groups::GroupKind};

use crate::{
    args::{options::Parsed, syntax::Syntax},
    io::{Io, lossy},
    java::{
        exception::Exception,
        java_map::{name_order, partition_order},
    },
    print::report,
    shared::{
        group_tools::{
            checks::{self, refuse_if},
            delete::{Deletion, is_group_error},
            list,
            reset::{self, Resets},
            session::{Failure, Reporting, Session, is_not_found},
            table::{self, Width},
        },
        runtime,
    },
};
use options::USAGE;

pub(crate) const SYNTAX: Syntax = Syntax::Jopt(&USAGE);

const KIND: GroupKind = GroupKind::Share;
const REPORTING: Reporting = Reporting {
    usage: &USAGE,
    noun: "share",
    code: 0,
};

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let parsed = USAGE.parse(&lossy(arguments)).map_err(Into::into);
    let parsed = match parsed.and_then(|parsed| checks::available(&parsed).map(|()| parsed)) {
        Ok(parsed) => parsed,
        Err(exception) => return report::uncaught(&io, &exception),
    };
    if let Some(code) = USAGE.answer(&parsed, &io.out, &io.err) {
        return code;
    }
    runtime::run(&io, async {
        REPORTING.finish(&io, &parsed, execute(&parsed, &io).await)
    })
}

fn check(parsed: &Parsed) -> Result<(), Failure> {
    const ACTIONS: [&str; 5] = [
        "list",
        "describe",
        "delete",
        "reset-offsets",
        "delete-offsets",
    ];
    const SCOPES: [&str; 3] = ["all-topics", "from-file", "topic"];
    const TARGETS: [&str; 6] = [
        "from-file",
        "to-current",
        "to-datetime",
        "to-earliest",
        "to-latest",
        "to-offset",
    ];
    checks::bootstrap_server(parsed)?;
    checks::describe(parsed, &["all-groups", "group"])?;
    if parsed.has("delete") {
        let groups = checks::count(parsed, &["group", "all-groups"]);
        let message = "Option [delete] takes the options [group] or [all-groups]";
        refuse_if(groups == 0, message)?;
        let message = "Option [delete] takes either [group] or [all-groups], not both.";
        refuse_if(groups == 2, message)?;
        let message = "Option [delete] does not take the option: [topic]";
        refuse_if(parsed.has("topic"), message)?;
    }
    refuse_if(
        parsed.has("delete-offsets") && checks::count(parsed, &["group", "topic"]) < 2,
        "Option [delete-offsets] takes the following options: [group], [topic]",
    )?;
    if parsed.has("reset-offsets") {
        checks::reset_mode(parsed, true)?;
        let message = "Option [reset-offsets] takes the option: [group]";
        refuse_if(!parsed.has("group"), message)?;
        if !parsed.has("from-group") {
            checks::needs_one(parsed, "reset-offsets", &SCOPES)?;
        }
        for scope in ["topic", "all-topics"] {
            checks::excludes(parsed, scope, &SCOPES)?;
        }
        if parsed.count(&checks::OWN_TARGETS) == 0 {
            checks::needs_one(parsed, "reset-offsets", &TARGETS)?;
        }
        checks::at_most_one(parsed, &TARGETS)?;
    }
    checks::own_targets(parsed, &TARGETS)?;
    checks::excludes(parsed, "group", &["all-groups", "list"])?;
    checks::excludes(parsed, "topic", &["list", "describe"])?;
    refuse_if(
        checks::count(parsed, &ACTIONS) != 1,
        format!(
            "Command must include exactly one action: --{}.",
            ACTIONS.join(", --")
        ),
    )
}

async fn execute(parsed: &Parsed, io: &Io) -> Result<(), Failure> {
    check(parsed)?;
    let session = &Session::new(parsed, io)?;
    if parsed.has("list") {
        list::print(session, KIND).await
    } else if parsed.has("describe") {
        describe::describe(session).await
    } else if parsed.has("reset-offsets") {
        reset_offsets(session, parsed.value("group")?.unwrap_or_default()).await
    } else if parsed.has("delete") {
        let mut deletion = Deletion::checked(session, KIND, "is not a share group.").await?;
        deletion.run(session).await;
        deletion.print(session, REPORTING.noun);
        Ok(())
    } else {
        delete_offsets(session, parsed.value("group")?.unwrap_or_default()).await;
        Ok(())
    }
}

async fn reset_offsets(session: &Session<'_>, group: &str) -> Result<(), Failure> {
    let mut resets = Resets::new(session, KIND);
    for (id, described) in session.admin.describe_groups(KIND, &[group.into()]).await {
        match &described {
            Ok(group) if !group.state.is_inactive() => {
                let message = format!("Share group '{id}' is not empty.");
                return Err(Failure::Terse(Exception::kafka(message)));
            }
            Err(error) if !is_not_found(error) => return Err(Failure::Terse(error.clone().into())),
            _ => resets.admit(&id, &described)?,
        };
    }
    let partitions = if session.has("all-topics") {
        known_partitions(session, group).await?
    } else {
        reset::scope(session, "topic").await?
    };
    resets.plan(group, partitions).await?;
    resets.execute().await?;
    resets.print();
    Ok(())
}

/// The partitions for which the group has state.
async fn known_partitions(
    session: &Session<'_>,
    group: &str,
) -> Result<Vec<TopicPartition>, Exception> {
    let results = session.admin.share_group_offsets(&[group.into()]).await;
    let offsets = results.into_values().collect::<Result<Vec<_>, _>>()?;
    Ok(partition_order(
        offsets.into_iter().flatten().map(|it| it.0),
    ))
}

async fn delete_offsets(session: &Session<'_>, group: &str) {
    let topics = name_order(session.values("topic"));
    let response = session
        .admin
        .delete_share_group_offsets(group, &topics)
        .await;
    let error_of = |topic: &String| match &response {
        Ok(results) => results.get(topic)?.as_ref().err(),
        Err(error) => Some(error),
    };
    if let Some(error) = topics.iter().find_map(error_of) {
        session.io.err.note_failure();
        match error.code() {
            Some(code) if is_group_error(code) => session.error(error),
            Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => {
            }
            _ => {
                let exception = Exception::from(error.clone());
                session.error(format_args!("Encounter some unknown error: {exception}"));
            }
        }
    }
    let errors: BTreeMap<_, _> = topics.iter().map(|it| (it, error_of(it))).collect();
    let rows = errors.into_iter().map(|(topic, error)| match error {
        Some(error) => [topic.clone(), format!("Error: {error}")],
        None => [topic.clone(), "Successful".to_owned()],
    });
    let columns = [("TOPIC", Width::FIT), ("STATUS", Width::NONE)];
    table::print_spaced(&session.io.out, columns, rows);
}
