//! The commands that change streams groups: `--reset-offsets`, `--delete-offsets` and `--delete`.

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::{
    ClientError, ErrorCode, TopicPartition,
    admin::groups::{GroupDescription, GroupKind, Topology, is_internal_streams_topic},
};

use crate::{
    java::{exception::Exception, java_map::name_order},
    print::report::failed_part,
    shared::group_tools::{
        delete::{self, Deletion},
        list,
        reset::{self, Resets},
        session::{Failure, Session, executed},
        topics::{self, Named},
    },
};

const KIND: GroupKind = GroupKind::Streams;

type Described = Result<GroupDescription, ClientError>;

pub(super) async fn reset_offsets(session: &Session<'_>) -> Result<(), Failure> {
    let ids = list::selected(session, KIND).await?;
    let described = session.admin.describe_groups(KIND, &ids).await;
    let mut resets = Resets::new(session, KIND);
    let mut existing = Vec::new();
    let order = list::request_order(&ids).into_iter();
    for (id, group) in order.filter_map(|id| described.get_key_value(id)) {
        if !resets.admit(id, group)? {
            continue;
        }
        let partitions = scope(session, id, group).await?;
        if session.has("shift-by") || session.has("to-current") {
            // These two work only on streams groups, while the others also accept a classic group.
            topology(group).map_err(|error| error.in_runtime())?;
        }
        resets.plan(id, partitions).await?;
        existing.extend(group.is_ok().then_some((id, group)));
    }
    resets.execute().await?;
    for (id, group) in existing {
        let topics = if session.has("delete-all-internal-topics") {
            internal_topics(session, id, group)
        } else {
            session.values("delete-internal-topic")
        };
        let failed = format!("Deleting internal topics for group '{id}' failed");
        match delete_topics(session, &topics).await.into_iter().next() {
            None => {}
            Some((_, error)) if error.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => {
                session.error(format_args!("{failed} because the topics do not exist."));
            }
            Some((_, error)) => report(session, &failed, &executed(error)),
        }
    }
    resets.print();
    Ok(())
}

/// The partitions to reset. Those of `--input-topic` must all have committed offsets.
async fn scope(
    session: &Session<'_>,
    id: &str,
    group: &Described,
) -> Result<Vec<TopicPartition>, Failure> {
    if session.has("all-input-topics") {
        return committed_inputs(session, id, group).await;
    }
    let partitions = reset::scope(session, "input-topic").await?;
    session.admin.check_partitions(&partitions).await?;
    let committed: BTreeSet<_> = reset::committed(session, id).await?.into_iter().collect();
    if partitions.iter().all(|it| committed.contains(it)) {
        return Ok(partitions);
    }
    session.error(format_args!(
        "One or more topics are not part of the group '{id}'."
    ));
    Ok(Vec::new())
}

/// The partitions of input topics that have committed offsets.
async fn committed_inputs(
    session: &Session<'_>,
    id: &str,
    group: &Described,
) -> Result<Vec<TopicPartition>, Failure> {
    let topology = topology(group).map_err(|error| error.in_runtime())?;
    let mut partitions = reset::committed(session, id).await?;
    partitions.retain(|partition| topology.is_input(&partition.topic));
    Ok(partitions)
}

pub(super) async fn delete_offsets(session: &Session<'_>, id: &str) -> Result<(), Failure> {
    let mut named = Named::default();
    if session.has("all-input-topics") {
        for group in session
            .admin
            .describe_groups(KIND, &[id.into()])
            .await
            .values()
        {
            named.partitions = committed_inputs(session, id, group).await?;
        }
    } else {
        named = topics::resolve(&session.admin, &session.values("input-topic")).await?;
    }
    delete::offsets(session, id, named).await;
    Ok(())
}

pub(super) async fn delete_groups(session: &Session<'_>) -> Result<(), Failure> {
    let unknown = "does not exist or is not a streams group.";
    let mut deletion = Deletion::checked(session, KIND, unknown).await?;
    // The topology is deleted with its group, so its topics are looked up first.
    let mut internal = BTreeMap::new();
    if session.has("delete-all-internal-topics") {
        for (id, group) in session.admin.describe_groups(KIND, &deletion.groups).await {
            let topics = internal_topics(session, &id, &group);
            internal.extend((!topics.is_empty()).then_some((id, topics)));
        }
    }
    deletion.run(session).await;
    let (mut cleaned, mut failures) = (Vec::new(), Vec::new());
    for id in &deletion.groups {
        let Some(topics) = internal.get(id) else {
            continue;
        };
        let failed = delete_topics(session, topics).await;
        for (topic, _) in &failed {
            session.say(format_args!("Failed to delete internal topic: {topic}"));
        }
        match failed.into_iter().next() {
            Some((_, error)) => failures.push((id, Exception::from(error))),
            None => cleaned.push(id.as_str()),
        }
    }
    deletion.print(session, "streams");
    if !failures.is_empty() {
        session.say("Deletion of some associated internal topics failed:");
        for (id, error) in failures {
            let error = failed_part(&session.io.out, &error);
            session.say(format_args!(
                "* Internal topics of the streams group '{id}' could not be deleted due to: {error}"
            ));
        }
    } else if !cleaned.is_empty() {
        session.say(format_args!(
            "Deletion of associated internal topics of the streams groups ('{}') was successful.",
            cleaned.join("', '")
        ));
    }
    Ok(())
}

fn topology(group: &Described) -> Result<&Topology, Exception> {
    let group = group.as_ref().map_err(|error| executed(error.clone()))?;
    group.topology.as_ref().ok_or_else(|| {
        let class = "java.lang.IllegalStateException";
        Exception::new(class, "Topology information is missing").in_execution()
    })
}

/// The internal topics of a group that are safe to delete: their names show that it owns them.
fn internal_topics(session: &Session<'_>, id: &str, group: &Described) -> Vec<String> {
    let mut topics = match topology(group) {
        Ok(topology) => topology.internal_topics(),
        Err(exception) => {
            report(session, "Retrieving internal topics failed", &exception);
            return Vec::new();
        }
    };
    for topic in topics.extract_if(.., |topic| !is_internal_streams_topic(id, topic)) {
        session.error(format_args!(
            "The internal topic '{topic}' is not inferred as internal and thus will not be deleted with the group '{id}'."
        ));
    }
    topics
}

/// Deletes topics, and returns those that could not be deleted.
async fn delete_topics(session: &Session<'_>, topics: &[String]) -> Vec<(String, ClientError)> {
    if topics.is_empty() {
        return Vec::new();
    }
    let topics = name_order(topics.to_vec());
    match session.admin.delete_topics(&topics).await {
        Ok(results) => {
            let results = results.into_iter();
            results
                .filter_map(|it| Some((it.name, it.result.err()?)))
                .collect()
        }
        Err(error) => topics.into_iter().map(|it| (it, error.clone())).collect(),
    }
}

/// Prints an exception after which the command goes on.
fn report(session: &Session<'_>, what: &str, exception: &Exception) {
    session.error(format_args!("{what} due to {}", exception.text()));
    if !session.io.err.is_plain() {
        session.io.err.line(exception);
    }
}
