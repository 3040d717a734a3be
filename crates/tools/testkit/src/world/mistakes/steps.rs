//! The steps of a sequence, and the state of the stopped cluster between them.

use std::{
    collections::BTreeSet,
    fmt,
    hash::{DefaultHasher, Hash as _, Hasher as _},
};

use ottla_node::{Directory, FormatError};
use ottla_storage::{
    broker::{
        directory::{
            DirectoryError, Expected, Layout, META_PROPERTIES, inventory::DirectoryHistory,
        },
        journal::{self, JOURNAL, Report},
    },
    fs::MemoryFileSystem,
};
use ottla_types::{BrokerId, Mono, Now, Uuid, WallMs, text::counted};

use super::{
    Setup,
    disks::{self, Arrangement, Disk, FOREIGN, fingerprint, has_file, has_logs, own, point},
    run::{Acknowledged, Process, Run, seed_start},
};
use crate::{StartError, TestNode, test_node::CLUSTER, world::START_MS};

/// A mistake that the operator makes on the first `nodes` nodes.
#[derive(Clone, Debug)]
pub(super) struct Step {
    action: Action,
    arrangement: Arrangement,
    nodes: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Action {
    /// A start of all nodes. Formatting before it and writing during it count as further steps.
    Start { formats: bool, writes: bool },
    /// `storage recover`.
    Recover { has_right_id: bool },
}

impl Action {
    fn steps(self) -> usize {
        match self {
            Self::Start { formats, writes } => 1 + usize::from(formats) + usize::from(writes),
            Self::Recover { .. } => 1,
        }
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self.action {
            Action::Start {
                formats: true,
                writes: true,
            } => "format, start and write",
            Action::Start { formats: true, .. } => "format and start",
            Action::Start { writes: true, .. } => "start and write",
            Action::Start { .. } => "start",
            Action::Recover { has_right_id: true } => "recover",
            Action::Recover { .. } => "recover with a wrong node id",
        })?;
        write!(
            f,
            " with {} on {}",
            self.arrangement,
            counted(self.nodes, "node")
        )
    }
}

/// A stopped cluster.
#[derive(Debug)]
pub(super) struct State {
    /// The files of each machine.
    disks: Vec<MemoryFileSystem>,
    acknowledged: Acknowledged,
    /// The mount points that the operator has formatted, each with the index of its node.
    formatted: Vec<(usize, String)>,
    /// Number of steps that have led here.
    pub(super) steps: usize,
}

/// The effect of a step on one node, as far as it can be told without running the cluster.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Effect {
    files: u64,
    /// The ids of the online directories and the number of offline ones; `None` if no process runs.
    directories: Option<(Vec<Uuid>, usize)>,
}

impl State {
    /// The cluster after its first run, in which it has acknowledged records.
    pub(super) fn initial(setup: &Setup) -> Self {
        let machines = (0..setup.nodes).map(|place| disks::new_machine(setup, place));
        let mut state = Self {
            disks: machines.collect(),
            acknowledged: Acknowledged::new(),
            formatted: Vec::new(),
            steps: 0,
        };
        let right = Arrangement::right(setup);
        let processes = (0..setup.nodes).map(|place| process(setup, &right, place));
        let mut run = Run::start(&state.disks, processes.collect(), 0);
        run.create_topics(setup, "old");
        run.settle(&state.acknowledged);
        for value in ["first", "second", "third"] {
            run.produce(value, &mut state.acknowledged);
        }
        let counts: Vec<_> = state.acknowledged.values().map(|it| it.len()).collect();
        assert_eq!(
            counts,
            vec![3; if setup.nodes == 1 { 2 } else { 8 }],
            "{:?}",
            state.acknowledged
        );
        state.disks = run.end(setup);
        let last = own(setup.disks[setup.disks.len() - 1]);
        assert_eq!(has_file(&state.disks[0], &last, JOURNAL), setup.cuts_power);
        state
    }

    pub(super) fn fingerprint(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        self.acknowledged.hash(&mut hasher);
        for disk in &self.disks {
            fingerprint(disk, "/").hash(&mut hasher);
        }
        hasher.finish()
    }

    /// Tries every step on each node alone (E3, E4). Returns their number, and those with distinct effects.
    pub(super) fn next_steps(&self, setup: &Setup) -> (u64, Vec<Step>) {
        let actions = [
            Action::Start {
                formats: false,
                writes: false,
            },
            Action::Start {
                formats: true,
                writes: false,
            },
            Action::Recover { has_right_id: true },
            Action::Recover {
                has_right_id: false,
            },
        ];
        let fits = |action: &Action| self.steps + action.steps() <= setup.steps;
        if !actions.iter().any(fits) {
            return (0, Vec::new());
        }
        let unchanged = self.disks.iter().map(|disk| Effect {
            files: fingerprint(disk, "/"),
            directories: None,
        });
        let unchanged: Vec<Effect> = unchanged.collect();
        let effect = |action, arrangement: &Arrangement, place: usize| {
            self.effect(setup, (action, arrangement), place, &unchanged[place])
        };
        let started = (0..setup.nodes).map(|it| effect(actions[0], &Arrangement::right(setup), it));
        let started: Vec<Effect> = started.collect();
        let (mut tried, mut steps) = (0, Vec::new());
        let mut seen = BTreeSet::from([unchanged.clone()]);
        for action in actions.into_iter().filter(fits) {
            for arrangement in Arrangement::all(setup) {
                let is_start = matches!(action, Action::Start { .. });
                let mut effects = if is_start {
                    started.clone()
                } else {
                    unchanged.clone()
                };
                for nodes in 1..=setup.nodes {
                    if self.loses_the_metadata(setup, action, &arrangement, nodes) {
                        break;
                    }
                    tried += 1;
                    effects[nodes - 1] = effect(action, &arrangement, nodes - 1);
                    if seen.insert(effects.clone()) {
                        let with_writes = match action {
                            Action::Start { formats, .. } => Some(Action::Start {
                                formats,
                                writes: true,
                            }),
                            Action::Recover { .. } => None,
                        };
                        let variants = [Some(action), with_writes.filter(fits)]
                            .into_iter()
                            .flatten();
                        steps.extend(variants.map(|action| Step {
                            action,
                            arrangement: arrangement.clone(),
                            nodes,
                        }));
                    }
                }
            }
        }
        (tried, steps)
    }

    /// Whether a node would start with an empty or outdated metadata log although a majority has formatted theirs, and
    /// with no other disk that shows it. Nothing tells that from the creation of a cluster, or from a normal start.
    fn loses_the_metadata(
        &self,
        setup: &Setup,
        action: Action,
        arrangement: &Arrangement,
        nodes: usize,
    ) -> bool {
        let Action::Start { formats, .. } = action else {
            return false;
        };
        let formatted = self
            .formatted
            .iter()
            .filter(|(_, it)| *it == point(setup.disks[0]));
        let (formatted, is_majority) = (formatted.count(), |count| count * 2 > setup.nodes);
        let is_wrong = match arrangement.0[0] {
            Disk::Unmounted => (formats || formatted > 0) && is_majority(nodes),
            Disk::Own => is_majority(formatted) && setup.nodes > 1,
            _ => false,
        };
        is_wrong && !Arrangement(arrangement.0[1..].to_vec()).has_own_disk()
    }

    /// Takes a step on a copy of one node's files, up to the opening of its directories.
    fn effect(
        &self,
        setup: &Setup,
        (action, arrangement): (Action, &Arrangement),
        place: usize,
        unchanged: &Effect,
    ) -> Effect {
        let disk = self.disks[place].fork();
        let process = process(setup, arrangement, place);
        let (mut before, mut directories) = (unchanged.files, None);
        let is_refused = match action {
            Action::Recover { has_right_id } => {
                recover(setup, &disk, arrangement, place, has_right_id).is_err()
            }
            Action::Start { formats, .. } => {
                if formats && !format(setup, &disk, arrangement, place).is_empty() {
                    before = fingerprint(&disk, "/");
                }
                directories = self.open(&disk, &process, place).ok();
                directories.is_none()
            }
        };
        let files = fingerprint(&disk, "/");
        let foreign = [&disk, &self.disks[place]].map(|disk| fingerprint(disk, FOREIGN));
        assert!(
            (files == before || !is_refused) && foreign[0] == foreign[1],
            "E3: {action:?} with {arrangement} changes files of node {}",
            place + 1
        );
        Effect { files, directories }
    }

    /// Opens the directories of a node as its process does first.
    fn open(
        &self,
        disk: &MemoryFileSystem,
        process: &Process,
        place: usize,
    ) -> Result<(Vec<Uuid>, usize), StartError> {
        seed_start(self.steps + 1, place);
        let now = Now {
            mono: Mono(0),
            wall: WallMs(START_MS),
        };
        let node = TestNode::open(process.mounts.over(disk), process.config.clone(), now)?;
        let directories = node.node().directories();
        let offline = directories.unopened().len() + directories.failed().count();
        Ok((directories.online().map(Directory::id).collect(), offline))
    }

    /// Notes whether the process refuses to start.
    fn admit(&self, disk: &MemoryFileSystem, process: Process, place: usize) -> Process {
        let is_refused = self.open(&disk.fork(), &process, place).is_err();
        Process {
            is_refused,
            ..process
        }
    }

    /// The state after a step (E1, E2).
    pub(super) fn after(&self, setup: &Setup, step: &Step) -> Self {
        let mut next = Self {
            disks: self.disks.iter().map(MemoryFileSystem::fork).collect(),
            acknowledged: self.acknowledged.clone(),
            formatted: self.formatted.clone(),
            steps: self.steps + step.action.steps(),
        };
        let right = Arrangement::right(setup);
        let mut processes = Vec::new();
        for (place, disk) in next.disks.iter().enumerate() {
            let is_mistaken = place < step.nodes;
            let process = process(
                setup,
                if is_mistaken {
                    &step.arrangement
                } else {
                    &right
                },
                place,
            );
            match step.action {
                Action::Recover { has_right_id } if is_mistaken => {
                    // `next_steps` has checked the outcome.
                    let _outcome = recover(setup, disk, &step.arrangement, place, has_right_id);
                }
                Action::Recover { .. } => {}
                Action::Start { formats, .. } => {
                    if formats && is_mistaken {
                        let formatted = format(setup, disk, &step.arrangement, place);
                        next.formatted
                            .extend(formatted.into_iter().map(|it| (place, it)));
                    }
                    processes.push(self.admit(disk, process, place));
                }
            }
        }
        if let Action::Start { writes, .. } = step.action {
            let mut run = Run::start(&next.disks, processes, self.steps + 1);
            run.settle(&next.acknowledged);
            if writes {
                run.create_topics(setup, &format!("new{}", self.steps));
                for round in 0..2 {
                    run.produce(&format!("{}.{round}", self.steps), &mut next.acknowledged);
                }
            }
            next.disks = run.end(setup);
        }
        for (place, disk) in next.disks.iter().enumerate() {
            for point in setup.disks.iter().map(|path| point(path)) {
                let is_allowed =
                    !has_logs(disk, &point) || next.formatted.contains(&(place, point.clone()));
                assert!(is_allowed, "E2: node {} has logs in {point}", place + 1);
            }
        }
        next
    }

    /// Starts all nodes with the right disks, and checks E5. Returns whether that took the remedy.
    pub(super) fn check_the_end(&self, setup: &Setup) -> bool {
        let offline = |processes: Vec<Process>| {
            let admit = |(place, process)| self.admit(&self.disks[place], process, place);
            let processes: Vec<_> = processes.into_iter().enumerate().map(admit).collect();
            let refusals = processes.iter().filter(|it| it.is_refused).count();
            let mut run = Run::start(&self.disks, processes, self.steps + 1);
            let mut offline = run.await_records(&self.acknowledged);
            offline.extend((refusals > 0).then(|| counted(refusals, "node")));
            offline
        };
        let right = Arrangement::right(setup);
        let at_first = offline(
            (0..setup.nodes)
                .map(|it| process(setup, &right, it))
                .collect(),
        );
        if at_first.is_empty() {
            return false;
        }
        assert!(!self.formatted.is_empty(), "E5: {at_first:?} stay offline");
        let at_last = offline((0..setup.nodes).map(|it| self.remedy(setup, it)).collect());
        assert!(
            at_last.is_empty(),
            "E5: {at_last:?} stay offline after the remedy"
        );
        true
    }

    /// The process of a node with the right disks, and with its formatted mount points as further directories.
    fn remedy(&self, setup: &Setup, place: usize) -> Process {
        let right = process(setup, &Arrangement::right(setup), place);
        let is_outdated = matches!(
            self.open(&self.disks[place].fork(), &right, place),
            Err(StartError::Format(FormatError::Directory(
                DirectoryError::OutdatedMetadataLog { .. }
            )))
        );
        let metadata_dir = if is_outdated {
            point(setup.disks[0])
        } else {
            setup.disks[0].to_owned()
        };
        let mut log_dirs = Vec::new();
        for path in setup.disks.iter().skip(setup.has_metadata_disk.into()) {
            log_dirs.push((*path).to_owned());
            log_dirs.extend(
                Some(point(path)).filter(|it| self.formatted.contains(&(place, it.clone()))),
            );
        }
        Process {
            config: disks::config(setup, place, &log_dirs.join(","), &metadata_dir, true),
            ..right
        }
    }
}

fn process(setup: &Setup, arrangement: &Arrangement, place: usize) -> Process {
    Process {
        config: arrangement.config(setup, place),
        mounts: arrangement.mounts(setup),
        is_refused: false,
    }
}

/// Runs `storage format --ignore-formatted`, and returns the mount points that it has formatted.
fn format(
    setup: &Setup,
    disk: &MemoryFileSystem,
    arrangement: &Arrangement,
    place: usize,
) -> Vec<String> {
    // The tool refuses these, as the server does.
    if arrangement
        .0
        .iter()
        .any(|it| matches!(it, Disk::OfOtherNode | Disk::OfOtherCluster))
    {
        return Vec::new();
    }
    let unmounted = setup
        .disks
        .iter()
        .zip(&arrangement.0)
        .filter(|(_, it)| **it == Disk::Unmounted);
    let mut points: Vec<String> = unmounted.map(|(path, _)| point(path)).collect();
    points.retain(|point| !has_file(disk, point, META_PROPERTIES));
    for point in &points {
        disks::format(disk, point, CLUSTER, place);
    }
    points
}

/// Runs `storage recover`, and checks E4.
fn recover(
    setup: &Setup,
    disk: &MemoryFileSystem,
    arrangement: &Arrangement,
    place: usize,
    has_right_id: bool,
) -> Result<(), DirectoryError> {
    let process = process(setup, arrangement, place);
    let (fs, layout) = (process.mounts.over(disk), Layout::of(&process.config));
    let BrokerId(id) = process.config.identity.node_id;
    let expected = Expected {
        cluster_id: None,
        node_id: Some(BrokerId(if has_right_id { id } else { id % 3 + 1 })),
    };
    let mut is_whole = true;
    let note = |_: &_, report: Report| is_whole &= report.damage.is_none();
    journal::recover_node(&fs, &layout, expected, note)?;
    // A disk that the node has given up, or replaced by a formatted mount point, is no longer its own. With the disks
    // and the id of another node, the command is right for that node.
    let history = DirectoryHistory::read(&*fs, layout.metadata())?.unwrap_or_default();
    let is_about_own = arrangement.has_own_disk()
        && history.former_data.is_empty()
        && !has_logs(disk, &point(setup.disks[0]));
    if is_whole && is_about_own && layout.absent(&*fs)?.is_empty() {
        let has_journal = setup
            .disks
            .iter()
            .any(|it| has_file(disk, &own(it), JOURNAL));
        assert!(
            !has_journal,
            "E4: `storage recover` succeeds and leaves a journal"
        );
    }
    Ok(())
}
