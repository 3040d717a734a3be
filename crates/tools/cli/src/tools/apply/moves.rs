//! Changes of the number of replicas, which run as the throttled moves of `ottla balance`.

use std::collections::{BTreeMap, BTreeSet};

use ottla_advisor::balance::{BalanceError, Balancer, Goal, Run};
use ottla_client::admin::acls::AclOperation;
use ottla_operations::cluster_file::Subject;
use ottla_types::text::{counted, size};

use super::{
    Job,
    change::{Action, Change, Plan},
};
use crate::{
    io::Io,
    java::exception::Exception,
    print::output::Format,
    shared::{cluster_state::is_denied, relocation::Watch},
};

/// Groups the topics of `changes` into a goal for each new number of replicas.
fn goals<'a>(changes: impl IntoIterator<Item = &'a Change>) -> Vec<Goal> {
    let mut topics: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for change in changes {
        if let (Subject::Topic(name), Action::SetReplicas { to, .. }) =
            (&change.subject, &change.action)
        {
            topics
                .entry(usize::from(to.unsigned_abs()))
                .or_default()
                .insert(name);
        }
    }
    let goal = |(factor, names)| {
        Goal::balance()
            .for_topics(names)
            .with_replication_factor(Some(factor))
    };
    topics.into_iter().map(goal).collect()
}

/// The topics of `run` with their number of replicas, if the run gives each of them the number that the files have.
fn interrupted<'a>(job: &Job<'_>, run: &'a Run) -> Option<(&'a BTreeSet<String>, i16)> {
    let factor = i16::try_from(run.goal().replication_factor?).ok()?;
    let wanted = job.file.topics.as_ref()?;
    let topics = &run.goal().topics;
    let agrees = |name| {
        wanted
            .get(name)
            .is_some_and(|it| it.replicas == Some(factor))
    };
    topics.iter().all(agrees).then_some((topics, factor))
}

/// Adds the rest of an interrupted run, and checks that all moves are possible.
pub(super) async fn check(job: &Job<'_>, plan: &mut Plan) -> Result<(), Exception> {
    if job
        .file
        .topics
        .iter()
        .flatten()
        .all(|(_, it)| it.replicas.is_none())
    {
        return Ok(());
    }
    let balancer = Balancer::new(job.admin);
    let goals = goals(&plan.changes);
    let run = match balancer.unfinished_run().await {
        // A user who cannot read the record of a run cannot have started one.
        Err(BalanceError::Client(error)) if is_denied(&error) => None,
        run => run.map_err(failure)?,
    };
    match run.as_ref().map(|it| interrupted(job, it)) {
        Some(Some((topics, to))) => {
            for name in topics.iter().filter(|name| goals.iter().all(|it| !it.topics.contains(*name))) {
                let action = Action::SetReplicas { from: [to; 2], to };
                plan.add(Subject::Topic(name.clone()), action, Vec::new());
            }
        }
        Some(None) if !goals.is_empty() => plan.obstacles.push(
            "Replicas cannot move, since a run of `ottla balance` or `ottla drain` is unfinished. `ottla balance` shows it.".to_owned(),
        ),
        _ => {}
    }
    if goals.is_empty() {
        return Ok(());
    }
    let needed = [
        AclOperation::ALTER,
        AclOperation::ALTER_CONFIGS,
        AclOperation::DESCRIBE_CONFIGS,
    ];
    if !job.admin.missing_cluster_rights(&needed).await?.is_empty() {
        let reason = "Changing the number of replicas needs Alter, AlterConfigs and DescribeConfigs on the cluster.";
        plan.obstacles.push(reason.to_owned());
        return Ok(());
    }
    for goal in goals {
        match balancer.plan(&goal).await {
            Ok(moves) => {
                let topics = counted(goal.topics.len(), "topic");
                if moves.bytes_to_copy() > 0 {
                    let bytes = size(moves.bytes_to_copy());
                    plan.notes.push(format!(
                        "The new replicas of {topics} copy {bytes}, throttled."
                    ));
                }
                plan.notes.extend(moves.warnings());
            }
            Err(BalanceError::Client(error)) => return Err(error.into()),
            Err(error) => plan.obstacles.push(error.to_string()),
        }
    }
    Ok(())
}

pub(super) async fn execute(
    job: &Job<'_>,
    changes: &[&Change],
    io: &Io,
    format: Format,
) -> Result<(), Exception> {
    let balancer = Balancer::new(job.admin);
    let mut watch = Watch::new(io, format);
    let moved = async {
        if let Some(run) = balancer
            .unfinished_run()
            .await?
            .filter(|it| interrupted(job, it).is_some())
        {
            balancer.finish_run(run, None, |it| watch.on(it)).await?;
        }
        for goal in goals(changes.iter().copied()) {
            let plan = balancer.plan(&goal).await?;
            balancer
                .execute_plan(&plan, None, |it| watch.on(it))
                .await?;
        }
        Ok(())
    };
    let result = moved.await;
    watch.end();
    result.map_err(failure)
}

fn failure(error: BalanceError) -> Exception {
    match error {
        BalanceError::Client(error) => error.into(),
        error => Exception::illegal_argument(error.to_string()),
    }
}
