//! The command line, and the runs that it selects.

use ottla_testkit::world::{
    BUGS, DEFECTS, Defect, FAULTS, Fault, Scenario, damage,
    failover::{KINDS, Kind},
};
use tracing::Level;

pub(crate) fn usage() -> String {
    format!(
        "\
usage: ottla-sim [--seeds COUNT] [--from SEED] [--seed SEED] [--kind KIND] [--keep-going] [--log info|debug|trace]
                 [--nodes COUNT] [--plant-bug NAME|all]   for runs with random faults; some bugs select damage runs
                 [--fault FAULT]                          for failover runs
       ottla-sim --history FILE...   checks the history that real clients have written
KIND:  random, tiered, damage, single-damage, mixed-files, rollback, failover (a mix of the following), {}
FAULT: {}",
        names(KINDS),
        names(FAULTS)
    )
}

fn names<T>(table: &[(&str, T)]) -> String {
    let names: Vec<&str> = table.iter().map(|(name, _)| *name).collect();
    names.join(", ")
}

fn find<T: Copy>(table: &[(&str, T)], name: &str) -> Option<T> {
    let found = table.iter().find(|(known, _)| *known == name);
    found.map(|(_, value)| *value)
}

/// One run of a seed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Run {
    Random,
    Failover(Kind),
    Tiered,
    Damage,
    SingleDamage,
    MixedFiles,
    Rollback,
}

/// The runs of each seed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Selection {
    All,
    /// The failover run of the kind that the seed chooses.
    Failover,
    Only(Run),
}

pub(crate) struct Options {
    pub(crate) from: u64,
    pub(crate) count: u64,
    selection: Selection,
    pub(crate) scenario: Scenario,
    pub(crate) defect: Option<Defect>,
    pub(crate) fault: Option<Fault>,
    /// The level up to which the nodes' log messages are printed.
    pub(crate) log: Option<Level>,
    /// Whether the remaining seeds run after a failure.
    pub(crate) keeps_going: bool,
    /// Whether to test the simulation with each of the injected bugs.
    pub(crate) tests_all_bugs: bool,
    /// The options that shape a run, as they were given.
    shape: String,
}

impl Options {
    /// Returns `None` for an unknown option or value, and for options that do not apply to the selected runs.
    pub(crate) fn parse(mut arguments: impl Iterator<Item = String>) -> Option<Self> {
        let mut options = Self {
            from: 1,
            count: 100,
            selection: Selection::All,
            scenario: Scenario::default(),
            defect: None,
            fault: None,
            log: None,
            keeps_going: false,
            tests_all_bugs: false,
            shape: String::new(),
        };
        // The only run to which the options apply.
        let mut needed = None;
        while let Some(name) = arguments.next() {
            if name == "--keep-going" {
                options.keeps_going = true;
                continue;
            }
            let value = arguments.next()?;
            options.set(&name, &value)?;
            let selects_run = matches!(&*name, "--nodes" | "--plant-bug");
            if selects_run || name == "--fault" {
                options.shape += &format!(" {name} {value}");
            }
            let run = find(damage::DEFECTS, &value).map_or(Run::Random, |_| Run::Damage);
            if selects_run && *needed.get_or_insert(run) != run {
                return None;
            }
        }
        options.selection = match (options.selection, needed, options.fault) {
            (selection, None, None) => selection,
            (Selection::All, Some(run), None) => Selection::Only(run),
            (only, Some(run), None) if only == Selection::Only(run) => only,
            (Selection::All, None, Some(_)) => Selection::Only(Run::Failover(Kind::SingleFault)),
            (only @ Selection::Only(Run::Failover(kind)), None, Some(fault))
                if kind.allows(fault) =>
            {
                only
            }
            _ => return None,
        };
        Some(options)
    }

    fn set(&mut self, name: &str, value: &str) -> Option<()> {
        match name {
            "--seeds" => self.count = value.parse().ok()?,
            "--from" => self.from = value.parse().ok()?,
            "--seed" => (self.from, self.count) = (value.parse().ok()?, 1),
            "--nodes" => self.scenario.nodes = value.parse::<usize>().ok()?.clamp(1, 9),
            "--fault" => self.fault = Some(find(FAULTS, value)?),
            "--log" => self.log = Some(value.parse().ok()?),
            "--kind" => {
                self.selection = match value {
                    "random" => Selection::Only(Run::Random),
                    "tiered" => Selection::Only(Run::Tiered),
                    "damage" => Selection::Only(Run::Damage),
                    "single-damage" => Selection::Only(Run::SingleDamage),
                    "mixed-files" => Selection::Only(Run::MixedFiles),
                    "rollback" => Selection::Only(Run::Rollback),
                    "failover" => Selection::Failover,
                    _ => Selection::Only(Run::Failover(find(KINDS, value)?)),
                };
            }
            "--plant-bug" => {
                self.scenario.bug = find(BUGS, value);
                self.defect = find(DEFECTS, value).or_else(|| find(damage::DEFECTS, value));
                self.tests_all_bugs = value == "all";
                let is_known = self.scenario.bug.is_some() || self.defect.is_some();
                return (is_known || self.tests_all_bugs).then_some(());
            }
            _ => return None,
        }
        Some(())
    }

    pub(crate) fn runs(&self, seed: u64) -> Vec<Run> {
        let failover = Run::Failover(Kind::of_seed(seed));
        match self.selection {
            Selection::All => vec![Run::Random, failover],
            Selection::Failover => vec![failover],
            Selection::Only(run) => vec![run],
        }
    }

    /// The options that repeat one run.
    pub(crate) fn replay(&self, seed: u64, run: Run) -> String {
        let kind = match run {
            Run::Random => "random",
            Run::Tiered => "tiered",
            Run::Damage => "damage",
            Run::SingleDamage => "single-damage",
            Run::MixedFiles => "mixed-files",
            Run::Rollback => "rollback",
            Run::Failover(kind) => kind.name(),
        };
        format!("--seed {seed} --kind {kind}{}", self.shape)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Option<Options> {
        Options::parse(line.split_whitespace().map(str::to_owned))
    }

    #[test]
    fn options_select_the_runs_that_they_apply_to() {
        let single = Run::Failover(Kind::SingleFault);
        for (line, runs) in [
            ("", &[Run::Random, single][..]),
            ("--kind failover", &[single]),
            ("--fault paused", &[single]),
            ("--nodes 5", &[Run::Random]),
            ("--kind tiered", &[Run::Tiered]),
            ("--kind damage", &[Run::Damage]),
            ("--plant-bug short-replica-leads", &[Run::Damage]),
            ("--kind slow", &[Run::Failover(Kind::Slow)]),
        ] {
            assert_eq!(parse(line).unwrap().runs(1), runs, "{line}");
        }
        let replay = parse("--seeds 9 --fault paused").unwrap().replay(4, single);
        assert_eq!(replay, "--seed 4 --kind single-fault --fault paused");
    }

    #[test]
    fn options_that_would_have_no_effect_are_refused() {
        for line in [
            "--kind random --fault paused",
            "--kind slow --fault killed",
            "--kind slow --nodes 5",
            "--kind tiered --nodes 5",
            "--kind tiered --fault killed",
            "--fault paused --plant-bug all",
            "--kind damage --plant-bug many-votes",
            "--fault unknown",
            "--kind",
        ] {
            assert!(parse(line).is_none(), "{line}");
        }
    }
}
