//! The assignor of streams groups, `sticky`: which member does what with which task.
//!
//! Members keep active tasks up to their share, then those that had a standby copy take over, and then those
//! with the newest state left on their disk. Standby copies go to other processes than the active task, since the members of a process share its disk.
//!
//! A1  every task is active at one member
//! A2  a process has one copy of a task at most, active ones included; with too few processes there are fewer
//!     standby copies
//! A3  no member is given more than its share as long as others have less
//!
//! Apache Kafka's assignor follows the same rules, but where several members are equally good its choice
//! depends on the order of Java's hash maps and heaps.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use super::{
    task_offsets::Offsets,
    tasks::{AssignedTask, Role, TaskId},
};

/// A member, as the assignor sees it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Worker<'a> {
    pub(super) process_id: &'a str,
    /// Its tasks in the previous assignment.
    pub(super) previous: &'a BTreeSet<AssignedTask>,
    /// The tasks of which it has reported a state on its disk.
    pub(super) state_offsets: Option<&'a Offsets>,
}

/// The tasks to assign.
#[derive(Debug)]
pub(super) struct Work {
    /// Each task, and whether it has a state to be copied.
    pub(super) tasks: BTreeMap<TaskId, bool>,
    /// Standby copies of each task with a state.
    pub(super) standby_count: usize,
}

/// Assigns the tasks. The result is in the order of the members.
pub(super) fn assign(work: &Work, workers: &[Worker<'_>]) -> Vec<BTreeSet<AssignedTask>> {
    let mut assignment = Assignment::new(work, workers);
    if !workers.is_empty() {
        assignment.assign_active(work);
        assignment.assign_standbys(work);
    }
    assignment.assigned
}

struct Assignment<'a> {
    assigned: Vec<BTreeSet<AssignedTask>>,
    /// Index of the process of each member.
    process_of: Vec<usize>,
    processes: Vec<Process<'a>>,
    /// Members that had the task, by their indexes.
    previous: BTreeMap<(Role, &'a TaskId), Vec<usize>>,
    /// Members that have reported a state of the task, with its offset.
    states: BTreeMap<&'a TaskId, Vec<(Reverse<i64>, usize)>>,
    /// Active tasks that are not shared out yet, and the members among which they are.
    open_tasks: usize,
    open_members: usize,
}

/// The members of one process, with the tasks of all.
#[derive(Default)]
struct Process<'a> {
    members: Vec<usize>,
    tasks: BTreeSet<&'a TaskId>,
}

impl Process<'_> {
    /// Tasks per member, as a fraction that can be compared: with more members than tasks it is below 1.
    fn load(&self) -> Load {
        Load {
            tasks: self.tasks.len(),
            members: self.members.len(),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
struct Load {
    tasks: usize,
    members: usize,
}

impl Ord for Load {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        (self.tasks * other.members).cmp(&(other.tasks * self.members))
    }
}

impl PartialOrd for Load {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl<'a> Assignment<'a> {
    fn new(work: &Work, workers: &[Worker<'a>]) -> Self {
        let mut indexes = BTreeMap::new();
        for worker in workers {
            indexes.entry(worker.process_id).or_insert(0);
        }
        for (at, index) in indexes.values_mut().enumerate() {
            *index = at;
        }
        let mut processes: Vec<Process<'a>> = Vec::new();
        processes.resize_with(indexes.len(), Process::default);
        let mut previous: BTreeMap<_, Vec<_>> = BTreeMap::new();
        let mut states: BTreeMap<_, Vec<_>> = BTreeMap::new();
        let mut process_of = Vec::new();
        for (at, worker) in workers.iter().enumerate() {
            let process = indexes[worker.process_id];
            processes[process].members.push(at);
            process_of.push(process);
            for AssignedTask { role, task } in worker.previous {
                previous.entry((*role, task)).or_default().push(at);
            }
            for (task, offset) in worker.state_offsets.into_iter().flatten() {
                states.entry(task).or_default().push((Reverse(*offset), at));
            }
        }
        states.values_mut().for_each(|members| members.sort());
        Self {
            assigned: vec![BTreeSet::new(); workers.len()],
            process_of,
            processes,
            previous,
            states,
            open_tasks: work.tasks.len(),
            open_members: workers.len(),
        }
    }

    fn assign_active(&mut self, work: &'a Work) {
        // Members have a task of each subtopology before they have a second one, if they started with ranges.
        let mut tasks: Vec<_> = work.tasks.keys().collect();
        tasks.sort_by_key(|task| (task.partition, &task.subtopology));
        for role in [Role::Active, Role::Standby] {
            tasks.retain(|task| {
                let former = self.holders(role, task).into_iter();
                let free = former.filter(|member| self.has_room(*member));
                let member = free.min_by_key(|member| self.load_of(*member));
                if let Some(member) = member {
                    self.give_share(member, task);
                }
                member.is_none()
            });
        }
        tasks.retain(|task| {
            let member = self.with_state(task).find(|member| self.has_room(*member));
            member
                .inspect(|member| self.give_share(*member, task))
                .is_none()
        });
        tasks.sort();
        for task in tasks {
            if let Some(member) = self.least_loaded(|_| true) {
                self.give(member, Role::Active, task);
            }
        }
    }

    fn assign_standbys(&mut self, work: &'a Work) {
        let stateful = work.tasks.iter().filter(|(_, is_stateful)| **is_stateful);
        let mut tasks: Vec<_> = stateful.map(|(task, _)| task).collect();
        tasks.sort_by_key(|task| Reverse((task.partition, &task.subtopology)));
        let copies = work.tasks.len() + tasks.len() * work.standby_count;
        let share = copies.div_ceil(self.assigned.len());
        let mut open = Vec::new();
        for task in tasks {
            for copy in 0..work.standby_count {
                let former = self.holders(Role::Active, task).into_iter();
                let former = former.chain(self.holders(Role::Standby, task));
                let mut former = former.chain(self.with_state(task));
                let member = former.find(|&member| {
                    let process = &self.processes[self.process_of[member]];
                    let has_room = process.tasks.len() < share * process.members.len();
                    has_room && !process.tasks.contains(task)
                });
                let Some(member) = member else {
                    open.push((task, work.standby_count - copy));
                    break;
                };
                self.give(member, Role::Standby, task);
            }
        }
        for (task, count) in open {
            for _ in 0..count {
                let member = self.least_loaded(|process| !process.tasks.contains(task));
                let Some(member) = member else {
                    break;
                };
                self.give(member, Role::Standby, task);
            }
        }
    }

    /// The members that had a task, those with the fewest tasks first.
    fn holders(&self, role: Role, task: &TaskId) -> Vec<usize> {
        let former = self.previous.get(&(role, task));
        let mut former = former.cloned().unwrap_or_default();
        former.sort_by_key(|member| self.load_of(*member));
        former
    }

    /// The members that have reported a state of a task, the newest state first.
    fn with_state(&self, task: &TaskId) -> std::vec::IntoIter<usize> {
        let states = self.states.get(task).into_iter().flatten();
        Vec::from_iter(states.map(|(_, member)| *member)).into_iter()
    }

    fn load_of(&self, member: usize) -> (Load, usize) {
        let process = &self.processes[self.process_of[member]];
        (process.load(), self.assigned[member].len())
    }

    /// Whether the member has less than its share of the active tasks.
    fn has_room(&self, member: usize) -> bool {
        self.assigned[member].len() < self.share()
    }

    fn share(&self) -> usize {
        self.open_tasks
            .checked_div(self.open_members)
            .map_or(0, |share| {
                share + usize::from(share * self.open_members < self.open_tasks)
            })
    }

    /// Gives an active task to a member with room for it. Once the member has its share, the others divide the
    /// rest.
    fn give_share(&mut self, member: usize, task: &'a TaskId) {
        self.give(member, Role::Active, task);
        if !self.has_room(member) {
            self.open_tasks -= self.assigned[member].len();
            self.open_members -= 1;
        }
    }

    fn give(&mut self, member: usize, role: Role, task: &'a TaskId) {
        let assigned = AssignedTask {
            role,
            task: task.clone(),
        };
        self.assigned[member].insert(assigned);
        self.processes[self.process_of[member]].tasks.insert(task);
    }

    /// The member with the fewest tasks in the process with the least load.
    fn least_loaded(&self, is_meant: impl Fn(&Process<'a>) -> bool) -> Option<usize> {
        let processes = self.processes.iter().filter(|process| is_meant(process));
        let process = processes.min_by_key(|process| process.load())?;
        let members = process.members.iter().copied();
        members.min_by_key(|member| self.assigned[*member].len())
    }
}

#[cfg(test)]
mod tests;
