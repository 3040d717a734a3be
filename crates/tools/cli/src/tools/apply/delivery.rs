//! The checks of waiting topics whose target the same plan creates. The cluster does not know such a target yet.

use ottla_operations::cluster_file::{Subject, Topic};
use ottla_types::{
    delivery::{PAUSED, TARGET},
    text::Escaped,
};

use super::{
    Job,
    change::{Action, Change, Difference, Plan},
};

/// The topic `name`, if `plan` creates it. The changes must be sorted by their subjects.
fn created<'a>(plan: &'a Plan, name: &str) -> Option<&'a Topic> {
    let subject = Subject::Topic(name.to_owned());
    let first = plan.changes.partition_point(|it| it.subject < subject);
    match plan
        .changes
        .get(first)
        .filter(|it| it.subject == subject)?
        .action
    {
        Action::CreateTopic(ref topic) => Some(topic),
        _ => None,
    }
}

/// Refuses a waiting topic that its new target does not suit.
pub(super) fn check_pairs(job: &Job<'_>, plan: &mut Plan) {
    for (name, topic) in job.file.topics.iter().flatten() {
        let Some((target, new)) =
            (topic.config.get(TARGET)).and_then(|it| Some((Escaped(it), created(plan, it)?)))
        else {
            continue;
        };
        let reason = if new.config.contains_key(TARGET) {
            format!("The {TARGET} {target} is a waiting topic itself.")
        } else if topic.partitions.is_some() && topic.partitions != new.partitions {
            format!(
                "It needs the same `partitions` as its target {target}, since a record keeps its partition."
            )
        } else {
            continue;
        };
        plan.refuse(job.file, &Subject::Topic(name.clone()), reason);
    }
}

/// The change that is validated in place of one that names a new target. It pauses the topic, which then needs no target.
pub(super) fn stand_in(plan: &Plan, change: &Change) -> Option<Change> {
    let action = match &change.action {
        Action::CreateTopic(topic) => {
            created(plan, topic.config.get(TARGET)?)?;
            let mut topic = topic.clone();
            topic.config.insert(PAUSED.to_owned(), "true".to_owned());
            Action::CreateTopic(topic)
        }
        Action::Configure(phase, differences) => {
            let target = differences.iter().find(|it| it.key == TARGET)?;
            created(plan, target.new.as_ref()?)?;
            if target.old.is_none() && differences.iter().all(|it| it.key != PAUSED) {
                // The cluster refuses this change before it looks for the target.
                return None;
            }
            let pause = Difference {
                key: PAUSED.to_owned(),
                old: None,
                new: Some("true".to_owned()),
            };
            let others = differences.iter().filter(|it| it.key != PAUSED).cloned();
            Action::Configure(*phase, others.chain([pause]).collect())
        }
        _ => return None,
    };
    Some(Change {
        subject: change.subject.clone(),
        action,
        losses: Vec::new(),
    })
}
