use super::*;

const CASES: &str = include_str!("../../../tests/assignors/sticky-apache-kafka-4.3.1.txt");

fn tasks(role: Role, text: &str) -> impl Iterator<Item = AssignedTask> + '_ {
    let tasks = text.split(',').filter(|task| *task != "-");
    tasks.map(move |task| {
        let (subtopology, partition) = task.split_once('.').unwrap();
        AssignedTask {
            role,
            task: TaskId {
                subtopology: subtopology.into(),
                partition: partition.parse().unwrap(),
            },
        }
    })
}

/// How good an assignment is.
struct Merits {
    active_max: usize,
    standby_count: usize,
    /// Active tasks that stay with their member.
    kept: usize,
    /// Tasks per member of the process with most.
    load_max: usize,
}

impl Merits {
    fn of(workers: &[Worker<'_>], assigned: &[BTreeSet<AssignedTask>]) -> Self {
        let count = |tasks: &BTreeSet<AssignedTask>, role| {
            tasks.iter().filter(|task| task.role == role).count()
        };
        let mut processes: BTreeMap<&str, (usize, usize)> = BTreeMap::new();
        let mut kept = 0;
        for (worker, tasks) in workers.iter().zip(assigned) {
            let process = processes.entry(worker.process_id).or_default();
            process.0 += tasks.len();
            process.1 += 1;
            let active = tasks.iter().filter(|task| task.role == Role::Active);
            kept += active.filter(|task| worker.previous.contains(task)).count();
        }
        let loads = processes.values();
        Self {
            active_max: assigned
                .iter()
                .map(|tasks| count(tasks, Role::Active))
                .max()
                .unwrap(),
            standby_count: assigned
                .iter()
                .map(|tasks| count(tasks, Role::Standby))
                .sum(),
            kept,
            load_max: loads
                .map(|(tasks, members)| tasks.div_ceil(*members))
                .max()
                .unwrap(),
        }
    }
}

#[test]
fn assignments_are_as_good_as_those_of_apache_kafka() {
    let mut count = 0;
    for block in CASES.split("\n\n").filter(|block| !block.starts_with('#')) {
        let mut lines = block.trim_end().lines().map(|line| line.split(' '));
        let mut head = lines.next().unwrap();
        let standby_count = head.next().unwrap().parse().unwrap();
        let subtopologies = head.zip(1..).flat_map(|(text, id)| {
            let (partitions, is_stateful) = match text.strip_suffix('*') {
                Some(partitions) => (partitions, true),
                None => (text, false),
            };
            let partitions = 0..partitions.parse::<i32>().unwrap();
            partitions.map(move |partition| {
                let subtopology = id.to_string().into();
                (
                    TaskId {
                        subtopology,
                        partition,
                    },
                    is_stateful,
                )
            })
        });
        let work = Work {
            tasks: subtopologies.collect(),
            standby_count,
        };
        let mut members = Vec::new();
        let mut expected = Vec::new();
        for mut line in lines {
            let process = line.next().unwrap();
            let mut read = || -> BTreeSet<_> {
                let active = tasks(Role::Active, line.next().unwrap());
                active
                    .chain(tasks(Role::Standby, line.next().unwrap()))
                    .collect()
            };
            members.push((process, read()));
            expected.push(read());
        }
        let workers = members.iter().map(|(process_id, previous)| Worker {
            process_id,
            previous,
            state_offsets: None,
        });
        let workers: Vec<_> = workers.collect();
        let assigned = assign(&work, &workers);
        check_rules(&work, &workers, &assigned);
        let ours = Merits::of(&workers, &assigned);
        let theirs = Merits::of(&workers, &expected);
        assert!(ours.active_max <= theirs.active_max, "{block}");
        assert_eq!(ours.standby_count, theirs.standby_count, "{block}");
        assert!(ours.kept >= theirs.kept, "{block}");
        assert!(ours.load_max <= theirs.load_max + 1, "{block}");
        count += 1;
    }
    assert_eq!(count, 199);
}

/// A1 and A2.
fn check_rules(work: &Work, workers: &[Worker<'_>], assigned: &[BTreeSet<AssignedTask>]) {
    let all = || assigned.iter().flatten();
    let active = all().filter(|task| task.role == Role::Active);
    let mut active: Vec<_> = active.map(|task| &task.task).collect();
    active.sort();
    assert!(active.into_iter().eq(work.tasks.keys()));
    let copies = workers.iter().zip(assigned);
    let copies = copies.flat_map(|(w, tasks)| tasks.iter().map(|t| (w.process_id, &t.task)));
    let distinct: BTreeSet<_> = copies.collect();
    assert_eq!(distinct.len(), all().count());
}

#[test]
fn a_member_with_a_copy_takes_over() {
    let work = Work {
        tasks: tasks(Role::Active, "1.0,1.1")
            .map(|task| (task.task, true))
            .collect(),
        standby_count: 1,
    };
    let none = BTreeSet::new();
    let copy: BTreeSet<_> = tasks(Role::Standby, "1.1").collect();
    let worker = |process_id, previous| Worker {
        process_id,
        previous,
        state_offsets: None,
    };
    let assigned = assign(&work, &[worker("p", &none), worker("q", &copy)]);
    let expected: BTreeSet<_> = tasks(Role::Active, "1.1")
        .chain(tasks(Role::Standby, "1.0"))
        .collect();
    assert_eq!(assigned[1], expected);
}

#[test]
fn a_task_without_an_owner_goes_to_the_member_with_its_newest_state() {
    let task = TaskId {
        subtopology: "0".into(),
        partition: 0,
    };
    let work = Work {
        tasks: BTreeMap::from([(task.clone(), true)]),
        standby_count: 1,
    };
    let nothing = BTreeSet::new();
    let reports =
        [None, Some(5), Some(9)].map(|it| Offsets::from_iter(it.map(|at| (task.clone(), at))));
    let workers = ["a", "b", "c"]
        .into_iter()
        .zip(&reports)
        .map(|(process_id, report)| Worker {
            process_id,
            previous: &nothing,
            state_offsets: Some(report),
        });
    let assigned = assign(&work, &Vec::from_iter(workers));
    let roles = assigned.iter().map(|tasks| tasks.first().map(|it| it.role));
    assert_eq!(
        Vec::from_iter(roles),
        [None, Some(Role::Standby), Some(Role::Active)]
    );
}
