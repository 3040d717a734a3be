//! Compares the topics, the groups' settings and the brokers' defaults with the files.

use std::collections::{BTreeMap, BTreeSet};

use ottla_config::Scope;
use ottla_operations::cluster_file::{Settings, Subject, Topic};
use ottla_types::{
    delivery::TARGET,
    system_topics::{UNLIMITED, WAITING, is_of_users},
    text::{Escaped, counted, shell_word},
};

use super::{
    Job,
    change::{Action, Difference, Phase, Plan, differences},
    losses,
};
use crate::{
    java::exception::Exception,
    print::report::own_words,
    shared::cluster_state::{self, FoundTopic},
};

/// A controller sets the default of this key itself, and refuses its removal, while eligible leader replicas are enabled.
const MIN_ISR: &str = "min.insync.replicas";

pub(super) async fn compare(job: &Job<'_>, plan: &mut Plan) -> Result<(), Exception> {
    if let Some(wanted) = &job.file.brokers {
        brokers(job, wanted, plan).await?;
    }
    if let Some(wanted) = &job.file.topics {
        topics(job, wanted, plan).await?;
    }
    if let Some(wanted) = &job.file.groups {
        groups(job, wanted, plan).await?;
    }
    Ok(())
}

async fn brokers(job: &Job<'_>, wanted: &Settings, plan: &mut Plan) -> Result<(), Exception> {
    let found = cluster_state::broker_defaults(job.admin).await?;
    let mut changed = differences(&found.settings, wanted);
    changed.retain(|it| it.new.is_some() || it.key != MIN_ISR);
    for hidden in changed.extract_if(.., |it| found.hidden.contains(&it.key)) {
        let key = Escaped(hidden.key);
        (plan.notes).push(format!(
            "{key} is not compared, since the brokers hide its value."
        ));
    }
    if changed.is_empty() {
        return Ok(());
    }
    // Apache Kafka would store a misspelt key.
    let new = changed
        .iter()
        .filter_map(|it| Some((it.key.clone(), it.new.clone()?)));
    for mistake in ottla_config::dynamic_mistakes(Scope::Broker, &new.collect()) {
        plan.refuse(job.file, &Subject::Brokers, Escaped(mistake));
    }
    let closes = |it: &&Difference<String>| {
        it.key.starts_with("max.connection") && it.new.as_deref() == Some("0")
    };
    if let Some(limit) = changed.iter().find(closes) {
        let reason = format!(
            "{}=0 may lock out you and the nodes. Set it with `ottla configs`.",
            Escaped(&limit.key)
        );
        plan.refuse(job.file, &Subject::Brokers, reason);
    }
    let losses = losses::of_defaults(job, &changed).await?;
    plan.add(
        Subject::Brokers,
        Action::Configure(Phase::BrokerDefaults, changed),
        losses,
    );
    Ok(())
}

async fn topics(
    job: &Job<'_>,
    wanted: &BTreeMap<String, Topic>,
    plan: &mut Plan,
) -> Result<(), Exception> {
    let selected = |name: &str| wanted.contains_key(name) || job.prunes(name);
    let topics = cluster_state::topics(job.admin, selected)
        .await
        .map_err(own_words)?;
    for (name, topic) in wanted {
        let subject = Subject::Topic(name.clone());
        match topics.found.get(name) {
            Some(found) => existing_topic(job, name, found, topic, plan),
            None if topics.system.contains(name) || !is_of_users(name) => {
                plan.refuse(
                    job.file,
                    &subject,
                    "It is a system topic. Remove it from the file.",
                );
            }
            None => plan.add(subject, Action::CreateTopic(topic.clone()), Vec::new()),
        }
    }
    for name in topics
        .found
        .into_keys()
        .filter(|it| !wanted.contains_key(it))
    {
        let loss = "The topic is deleted, with its records and the offsets of its groups.";
        plan.add(
            Subject::Topic(name),
            Action::DeleteTopic,
            vec![loss.to_owned()],
        );
    }
    Ok(())
}

fn existing_topic(job: &Job<'_>, name: &str, found: &FoundTopic, wanted: &Topic, plan: &mut Plan) {
    let subject = || Subject::Topic(name.to_owned());
    match (found.own.partitions, wanted.partitions) {
        (Some(from), Some(to)) if to > from => {
            plan.add(subject(), Action::AddPartitions { from, to }, Vec::new());
        }
        (Some(from), Some(to)) if to < from => plan.refuse(
            job.file,
            &subject(),
            format!(
                "It has {}, and they cannot be removed in place. To get {to}, run `ottla topics repartition {} --partitions {to}`.",
                counted(from, "partition"),
                shell_word(name)
            ),
        ),
        _ => {}
    }
    if let Some(to) = wanted.replicas.filter(|it| found.own.replicas != Some(*it)) {
        let from = found.replicas;
        let loss = format!(
            "Each partition keeps only {}.",
            counted(i32::from(to), "replica")
        );
        let losses = Vec::from_iter((to < from[1]).then_some(loss));
        plan.add(subject(), Action::SetReplicas { from, to }, losses);
    }
    let mut changed = differences(&found.own.config, &wanted.config);
    if wanted.config.contains_key(TARGET) {
        // The controller gives a waiting topic these settings.
        let is_given = |key: &str| UNLIMITED.iter().chain(WAITING).any(|it| it.key == key);
        changed.retain(|it| it.new.is_some() || !is_given(&it.key));
    }
    if let Some(held) = changed.iter().find(|it| found.held.contains(&it.key)) {
        let reason = format!(
            "{} is suspended since the topic was undeleted or restored. First run `ottla restore --enable-retention --topic {} --execute`.",
            held.key,
            shell_word(name)
        );
        plan.refuse(job.file, &subject(), reason);
        return;
    }
    let changes_defaults = plan
        .changes
        .first()
        .is_some_and(|it| it.subject == Subject::Brokers);
    let moves = wanted
        .replicas
        .is_some_and(|it| found.own.replicas != Some(it));
    let mut phases: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for difference in changed {
        let is_inherited = found.inherited.contains_key(&difference.key);
        let phase = match &*difference.key {
            MIN_ISR if moves => Phase::SettingsAfterMoves,
            _ if changes_defaults && is_inherited => Phase::SettingsBeforeDefaults,
            _ => Phase::Settings,
        };
        phases.entry(phase).or_default().push(difference);
    }
    for (phase, changed) in phases {
        let losses = losses::of_topic(found, &changed);
        plan.add(subject(), Action::Configure(phase, changed), losses);
    }
}

async fn groups(
    job: &Job<'_>,
    wanted: &BTreeMap<String, Settings>,
    plan: &mut Plan,
) -> Result<(), Exception> {
    let mut ids = BTreeSet::from_iter(wanted.keys().cloned());
    if job.prunes {
        let (known, are_all) = cluster_state::group_ids(job.admin).await?;
        ids.extend(known.into_iter().filter(|id| job.prunes(id)));
        if !are_all {
            let note = "The settings of groups without members or offsets are not pruned, since you cannot list them.";
            plan.notes.push(note.to_owned());
        }
    }
    let found = cluster_state::groups(job.admin, ids.clone())
        .await
        .map_err(own_words)?;
    let none = Settings::new();
    for id in ids {
        let changed = differences(
            found.get(&id).unwrap_or(&none),
            wanted.get(&id).unwrap_or(&none),
        );
        if !changed.is_empty() {
            let losses = Vec::from_iter(losses::of_removals(&changed));
            plan.add(
                Subject::Group(id),
                Action::Configure(Phase::Settings, changed),
                losses,
            );
        }
    }
    Ok(())
}
