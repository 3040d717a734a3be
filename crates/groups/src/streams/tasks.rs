//! Tasks of a streams application, as assignments name them.

use std::sync::Arc;

/// A task: it processes the partitions with one index of all topics that a subtopology reads.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TaskId {
    pub(crate) subtopology: Arc<str>,
    pub(crate) partition: i32,
}

/// The role of a member for a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Role {
    /// Processes records. A task has one such member.
    Active,
    /// Keeps a copy of the task's state, to take over quickly.
    Standby,
    /// Fetches the state to become active. Apache Kafka 4.4 never assigns this.
    Warmup,
}

/// A task in the hands of a member.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct AssignedTask {
    pub(crate) role: Role,
    pub(crate) task: TaskId,
}

/// The tasks with the indexes `partitions` of one subtopology.
pub(crate) fn of_subtopology<'a>(
    role: Role,
    subtopology: &str,
    partitions: &'a [i32],
) -> impl Iterator<Item = AssignedTask> + use<'a> {
    let subtopology: Arc<str> = subtopology.into();
    let partitions = partitions.iter().copied();
    partitions.map(move |partition| AssignedTask {
        role,
        task: TaskId {
            subtopology: Arc::clone(&subtopology),
            partition,
        },
    })
}

/// The tasks of one role, as the protocol lists them. `tasks` must be sorted; `build` makes a list entry.
pub(crate) fn by_subtopology<'a, T>(
    tasks: impl IntoIterator<Item = &'a AssignedTask>,
    role: Role,
    mut build: impl FnMut(String, Vec<i32>) -> T,
) -> Vec<T> {
    let mut lists: Vec<(&str, Vec<i32>)> = Vec::new();
    for AssignedTask { task, .. } in tasks.into_iter().filter(|task| task.role == role) {
        match lists.last_mut() {
            Some((last, partitions)) if **last == *task.subtopology => {
                partitions.push(task.partition);
            }
            _ => lists.push((&task.subtopology, vec![task.partition])),
        }
    }
    let lists = lists.into_iter();
    lists
        .map(|(subtopology, partitions)| build(subtopology.to_owned(), partitions))
        .collect()
}
