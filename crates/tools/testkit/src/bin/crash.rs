//! The program behind `cargo xtask crash`: tests thousands of crash states, or injects bugs that the tests must find.
#![expect(clippy::print_stderr, reason = "a development tool")]

use std::{
    io::{self, Write as _},
    process::ExitCode,
};

use ottla_testkit::{
    crash::{
        BUGS, Bug, Explore, Failure, FailurePoint, FaultId, Options, Progress, StateId, explore,
        random_scenarios, scenarios,
    },
    world::mistakes,
};

/// The minimum number of states from the seeds after the given one.
const STATES: u64 = 20_000;
/// The minimum number of states with `--long`.
const STATES_LONG: u64 = 1_000_000;

/// One in this many calls is tested with a disk error. With `--long`, each one is.
const FAIL_EVERY: usize = 5;

/// The beginning of the names of the scenarios with an operator's mistakes.
const MISTAKES: &str = "mistakes";

/// Seeds of random scenarios that have once found a bug. They are tested first.
const SEEDS_WITH_BUGS: [u64; 13] = [28, 31, 41, 44, 52, 91, 183, 205, 224, 228, 311, 316, 399];

#[derive(Default)]
struct Arguments {
    is_long: bool,
    skips_mistakes: bool,
    bug: Option<String>,
    scenario: Option<String>,
    state: Option<StateId>,
    fault: Option<FaultId>,
    seed: u64,
}

fn main() -> ExitCode {
    let arguments = match parse() {
        Ok(arguments) => arguments,
        Err(message) => {
            eprintln!("crash: {message}");
            return ExitCode::FAILURE;
        }
    };
    match &arguments.bug {
        Some(name) if name == "all" => test_all_bugs(&arguments),
        Some(name) => match BUGS.iter().find(|bug| bug.name == name) {
            Some(bug) => run(&arguments, Some(*bug)),
            None => {
                eprintln!("crash: there is no bug {name}; the bugs are:");
                BUGS.iter().for_each(|bug| eprintln!("  {}", bug.name));
                ExitCode::FAILURE
            }
        },
        None => match arguments.scenario.as_deref() {
            Some(name) if name.starts_with(MISTAKES) => test_mistakes(&arguments, name),
            Some(_) => run(&arguments, None),
            None if arguments.skips_mistakes => run(&arguments, None),
            None => match (run(&arguments, None), test_mistakes(&arguments, MISTAKES)) {
                (ExitCode::SUCCESS, ExitCode::SUCCESS) => ExitCode::SUCCESS,
                _ => ExitCode::FAILURE,
            },
        },
    }
}

/// Enumerates the operator's mistakes for the setups whose names begin with `prefix`.
fn test_mistakes(arguments: &Arguments, prefix: &str) -> ExitCode {
    let (mut sequences, mut failed) = (0, 0);
    for setup in mistakes::setups(arguments.is_long) {
        let name = format!("{MISTAKES}-{}", setup.name());
        if !name.starts_with(prefix) {
            continue;
        }
        let outcome = mistakes::enumerate(&setup);
        eprintln!(
            "{name}: {} steps tried, {} distinct sequences, {} needed a remedy, {} failed",
            outcome.steps,
            outcome.sequences,
            outcome.remedied,
            outcome.failures.len()
        );
        for failure in outcome.failures.iter().take(5) {
            eprintln!(
                "FAILED {name}: {failure}\n  repeat with: cargo xtask crash --scenario {name}"
            );
        }
        sequences += outcome.sequences;
        failed += outcome.failures.len();
    }
    print_line(&format!(
        "{sequences} sequences of mistakes, {failed} failed"
    ));
    if sequences > 0 && failed == 0 {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    }
}

fn parse() -> Result<Arguments, String> {
    let mut arguments = Arguments {
        seed: 1,
        ..Arguments::default()
    };
    let mut args = std::env::args().skip(1);
    while let Some(arg) = args.next() {
        let mut value = || args.next().ok_or_else(|| format!("{arg} needs a value"));
        match arg.as_str() {
            "--long" => arguments.is_long = true,
            "--no-mistakes" => arguments.skips_mistakes = true,
            "--plant-bug" => arguments.bug = Some(value()?),
            "--scenario" => arguments.scenario = Some(value()?),
            "--state" => arguments.state = Some(value()?.parse().map_err(|e| format!("{e}"))?),
            "--fault" => arguments.fault = Some(value()?.parse().map_err(|e| format!("{e}"))?),
            "--seed" => arguments.seed = value()?.parse().map_err(|e| format!("--seed: {e}"))?,
            _ => return Err(format!("unknown option {arg}")),
        }
    }
    if (arguments.state.is_some() || arguments.fault.is_some()) && arguments.scenario.is_none() {
        return Err("--state and --fault need --scenario".to_owned());
    }
    Ok(arguments)
}

fn run(arguments: &Arguments, bug: Option<Bug>) -> ExitCode {
    let options = Options {
        bug,
        fail_every: if arguments.is_long { 1 } else { FAIL_EVERY },
        ..Options::thorough(arguments.seed)
    };
    let progress = Progress::default();
    let is_selected = |scenario: &dyn Explore| {
        let name = arguments.scenario.as_ref();
        name.is_none_or(|name| *name == scenario.scenario())
    };
    let mut count = 0;
    for scenario in scenarios(arguments.seed) {
        if !is_selected(scenario.as_ref()) {
            continue;
        }
        count += 1;
        let exists = match (arguments.state, arguments.fault) {
            (Some(state), _) => scenario.replay(&options, state, &progress),
            (None, Some(fault)) => scenario.fail(&options, fault, &progress),
            (None, None) => {
                test_scenario(scenario.as_ref(), &options, &progress);
                continue;
            }
        };
        if !exists {
            eprintln!("crash: there is no such state or fault");
            return ExitCode::FAILURE;
        }
        eprint!("{}", scenario.describe());
    }
    if count == 0 {
        eprintln!("crash: there is no such scenario; the scenarios are:");
        let all = scenarios(arguments.seed);
        all.iter().for_each(|s| eprintln!("  {}", s.scenario()));
        eprintln!("  {MISTAKES}");
        return ExitCode::FAILURE;
    }
    let mut goal = if arguments.is_long {
        STATES_LONG
    } else {
        STATES
    };
    let test_seed = |seed| {
        for scenario in random_scenarios(seed) {
            test_scenario(scenario.as_ref(), &Options { seed, ..options }, &progress);
        }
    };
    if arguments.scenario.is_none() {
        SEEDS_WITH_BUGS.into_iter().for_each(test_seed);
        goal += progress.states();
        let others = (arguments.seed + 1..).filter(|seed| !SEEDS_WITH_BUGS.contains(seed));
        // A scenario that fails at its start adds no states.
        others
            .take_while(|_| progress.states() < goal && progress.failed() == 0)
            .for_each(test_seed);
    }
    progress.failures().iter().for_each(print_failure);
    let (states, failed) = (progress.states(), progress.failed());
    print_line(&format!("{} disk errors", progress.faults()));
    print_line(&format!("{states} crash states, {failed} failed"));
    if failed == 0 {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    }
}

fn test_scenario(scenario: &dyn Explore, options: &Options, progress: &Progress) {
    let (states, failed) = (progress.states(), progress.failed());
    let faults = progress.faults();
    explore(scenario, options, progress);
    if options.bug.is_none_or(|bug| bug.needs_fault()) {
        scenario.fail_each(options, progress);
    }
    eprintln!(
        "{} (seed {}): {} states, {} disk errors, {} failed",
        scenario.scenario(),
        options.seed,
        progress.states() - states,
        progress.faults() - faults,
        progress.failed() - failed
    );
}

fn print_failure(failure: &Failure) {
    let (scenario, seed) = (&failure.scenario, failure.seed);
    let (what, again) = match failure.place {
        Some(FailurePoint::State(state)) => ("power cut before", format!("--state {state}")),
        Some(FailurePoint::Fault(fault)) => ("disk error at", format!("--fault {fault}")),
        None => ("without a power cut or disk error", String::new()),
    };
    eprintln!(
        "FAILED {scenario} seed {seed}, {what}: {}\n  {}\n  repeat with: cargo xtask crash \
         --scenario {scenario} --seed {seed} {again}",
        failure.step, failure.message,
    );
}

/// Injects one bug after the other, and tests until it is found.
fn test_all_bugs(arguments: &Arguments) -> ExitCode {
    let mut missed = 0;
    for bug in BUGS {
        let options = Options {
            bug: Some(*bug),
            stop_at_first: true,
            ..Options::thorough(arguments.seed)
        };
        let progress = Progress::default();
        let mut all = scenarios(arguments.seed);
        // Bugs of the journal are found sooner by the scenarios with a journal.
        let is_about_journals = |name: &str| name.contains("journal");
        if is_about_journals(bug.name) {
            all.sort_by_key(|scenario| !is_about_journals(&scenario.scenario()));
        }
        for scenario in all {
            if progress.failed() > 0 {
                break;
            }
            if bug.needs_fault() {
                scenario.fail_each(&options, &progress);
            } else {
                explore(scenario.as_ref(), &options, &progress);
            }
        }
        match progress.failures().first() {
            Some(failure) => print_line(&format!(
                "found      {} after {} states and {} disk errors, by {}",
                bug.name,
                progress.states(),
                progress.faults(),
                failure.scenario
            )),
            None => {
                missed += 1;
                print_line(&format!(
                    "NOT FOUND  {} in {} states and {} disk errors",
                    bug.name,
                    progress.states(),
                    progress.faults()
                ));
            }
        }
    }
    print_line(&format!("{} injected bugs, {missed} not found", BUGS.len()));
    if missed == 0 {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    }
}

fn print_line(line: &str) {
    // A closed pipe is not an error.
    writeln!(io::stdout(), "{line}").ok();
}
