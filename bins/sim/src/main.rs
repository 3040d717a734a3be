//! `ottla-sim`: simulates clusters with crashes and network faults, one for each seed.
//!
//! The process ends with a panic when a cluster violates an invariant. The panicking thread is named after the seed,
//! and `--seed N` repeats the run.
#![expect(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a development tool"
)]

use std::{
    process::{Command, ExitCode},
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    thread,
    time::Duration,
};

use ottla_testkit::{
    history::History,
    world::{BUGS, DEFECTS, Defect, Report, Scenario, run_with},
};

const USAGE: &str = "\
usage: ottla-sim [--seeds COUNT] [--from SEED] [--seed SEED] [--nodes COUNT] [--plant-bug NAME|all]
       ottla-sim --history FILE...   checks the history that real clients have written";

/// The command line options.
struct Options {
    from: u64,
    count: u64,
    scenario: Scenario,
    defect: Option<Defect>,
    /// Whether to test the simulation with each of the injected bugs.
    tests_all_bugs: bool,
}

fn parse(mut arguments: impl Iterator<Item = String>) -> Option<Options> {
    let mut options = Options {
        from: 1,
        count: 100,
        scenario: Scenario::default(),
        defect: None,
        tests_all_bugs: false,
    };
    while let Some(name) = arguments.next() {
        let value = arguments.next()?;
        if name == "--plant-bug" {
            let bug = BUGS.iter().find(|(known, _)| *known == value);
            options.scenario.bug = bug.map(|(_, bug)| *bug);
            let defect = DEFECTS.iter().find(|(known, _)| *known == value);
            options.defect = defect.map(|(_, defect)| *defect);
            options.tests_all_bugs = value == "all";
            if bug.is_none() && defect.is_none() && !options.tests_all_bugs {
                return None;
            }
            continue;
        }
        let value: u64 = value.parse().ok()?;
        match name.as_str() {
            "--seeds" => options.count = value,
            "--from" => options.from = value,
            "--seed" => (options.from, options.count) = (value, 1),
            "--nodes" => options.scenario.nodes = usize::try_from(value).ok()?.clamp(1, 9),
            _ => return None,
        }
    }
    Some(options)
}

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    if let Some(("--history", files)) = arguments
        .split_first()
        .map(|(name, files)| (&**name, files))
    {
        return check_history(files);
    }
    let Some(options) = parse(arguments.into_iter()) else {
        eprintln!("{USAGE}");
        return ExitCode::FAILURE;
    };
    let Options {
        from,
        count,
        scenario,
        defect,
        tests_all_bugs,
    } = options;
    if tests_all_bugs {
        return test_all_bugs(count);
    }
    println!("Seeds {from} to {}", from + count.saturating_sub(1));
    let next = AtomicU64::new(from);
    let total = Mutex::new(Report::default());
    let processors = thread::available_parallelism().map_or(1, usize::from);
    thread::scope(|scope| {
        for _ in 0..processors {
            scope.spawn(|| {
                loop {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed >= from + count {
                        return;
                    }
                    let report = run_named(seed, &scenario, defect);
                    total
                        .lock()
                        .unwrap_or_else(PoisonError::into_inner)
                        .add(&report);
                }
            });
        }
    });
    let Report {
        seen: total,
        counts,
        ..
    } = total.into_inner().unwrap_or_else(PoisonError::into_inner);
    let hours = total.time.as_secs_f64() / Duration::from_secs(3600).as_secs_f64();
    println!(
        "No rule was broken in {hours:.1} simulated hours: {} events, {} faults, {} power cuts of all nodes, {} rolling restarts, {} elections, {} decisions, {} of them on voters, {} records.",
        total.events,
        total.faults,
        total.blackouts,
        total.restarts,
        total.elections,
        total.decisions,
        total.voter_changes,
        total.records
    );
    for (name, count) in counts {
        println!("{count:>10} {name}");
    }
    println!("Trace {:016x}", total.trace);
    ExitCode::SUCCESS
}

/// Checks the histories that real clients have written, and prints the anomalies.
fn check_history(files: &[String]) -> ExitCode {
    let notes: Result<Vec<String>, _> = files.iter().map(std::fs::read_to_string).collect();
    let anomalies = notes.map_err(|error| error.to_string()).and_then(|notes| {
        let lines = notes.iter().flat_map(|text| text.lines());
        let history = History::from_notes(lines).map_err(|error| error.to_string())?;
        Ok(history.check())
    });
    match anomalies {
        Ok(anomalies) if anomalies.is_empty() => {
            println!("No rule was broken.");
            ExitCode::SUCCESS
        }
        Ok(anomalies) => {
            for anomaly in anomalies {
                println!("{anomaly}");
            }
            ExitCode::FAILURE
        }
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}

/// Tests whether the simulation finds each of the injected bugs, each in a separate process.
fn test_all_bugs(seeds: u64) -> ExitCode {
    let mut missed = 0;
    let names = BUGS.iter().map(|(name, _)| name);
    for name in names.chain(DEFECTS.iter().map(|(name, _)| name)) {
        let program = std::env::current_exe().expect("this program has a path");
        let mut command = Command::new(program);
        command.args(["--plant-bug", name, "--seeds", &seeds.to_string()]);
        let output = command.output().expect("it can be started again");
        let text = String::from_utf8_lossy(&output.stderr);
        let found = text
            .lines()
            .skip_while(|line| !line.contains("panicked at"));
        let found: Vec<&str> = found.take(2).collect();
        if output.status.success() {
            missed += 1;
            println!("{name}: NOT FOUND by {seeds} seeds");
        } else {
            // The first line names the thread, and so the seed.
            let seed = found.first().and_then(|line| line.split('\'').nth(1));
            let violation = found.last().unwrap_or(&"ended");
            println!("{name} ({}): {violation}", seed.unwrap_or("no seed"));
        }
    }
    if missed == 0 {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    }
}

/// Runs a seed on a thread with its name, which a panic message contains.
fn run_named(seed: u64, scenario: &Scenario, defect: Option<Defect>) -> Report {
    thread::scope(|scope| {
        let named = thread::Builder::new().name(format!("seed {seed}"));
        let running = named.spawn_scoped(scope, || run_with(seed, scenario, defect));
        let ended = running.map(thread::ScopedJoinHandle::join);
        match ended {
            Ok(Ok(report)) => report,
            Ok(Err(panic)) => std::panic::resume_unwind(panic),
            Err(error) => panic!("a thread for seed {seed}: {error}"),
        }
    })
}
