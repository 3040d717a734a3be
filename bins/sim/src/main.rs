//! `ottla-sim`: simulates clusters with faults of processes, networks and disks.
//!
//! Each seed has a run with random faults, a short failover run, and on request a run with tiered storage or with
//! damaged files. A run that violates an invariant panics in a thread that is named after the seed, and the program
//! prints the options that repeat it.
#![expect(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a development tool"
)]

mod options;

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
    world::{BUGS, DEFECTS, HARMLESS_BUGS, Report, damage, failover, run_with, tiered, with_log},
};

use self::options::{Options, Run};

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    if let Some(("--history", files)) = arguments
        .split_first()
        .map(|(name, files)| (&**name, files))
    {
        return check_history(files);
    }
    let Some(options) = Options::parse(arguments.into_iter()) else {
        eprintln!("{}", options::usage());
        return ExitCode::FAILURE;
    };
    if options.tests_all_bugs {
        return test_all_bugs(options.count);
    }
    let last = options.from + options.count.saturating_sub(1);
    println!("Seeds {} to {last}", options.from);
    let (total, mut failures) = run_seeds(&options);
    if failures.is_empty() {
        print_totals(&total);
    }
    print_waits(&total);
    failures.sort_unstable();
    for (seed, run) in &failures {
        println!("FAILED: ottla-sim {}", options.replay(*seed, *run));
    }
    if failures.is_empty() {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    }
}

/// Runs the seeds on all processors. Returns the statistics of the runs that have passed, and the other runs.
fn run_seeds(options: &Options) -> (Report, Vec<(u64, Run)>) {
    let next = AtomicU64::new(options.from);
    let results = Mutex::new((Report::default(), Vec::new()));
    let lock = || results.lock().unwrap_or_else(PoisonError::into_inner);
    let work = || {
        loop {
            let seed = next.fetch_add(1, Ordering::Relaxed);
            let must_stop = !options.keeps_going && !lock().1.is_empty();
            if must_stop || seed >= options.from + options.count {
                return;
            }
            for run in options.runs(seed) {
                match run_named(seed, run, options) {
                    Some(report) => lock().0.add(&report),
                    None => lock().1.push((seed, run)),
                }
            }
        }
    };
    let processors = thread::available_parallelism().map_or(1, usize::from);
    // The logs of two runs must not be mixed.
    let threads = if options.log.is_some() { 1 } else { processors };
    thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(work);
        }
    });
    results.into_inner().unwrap_or_else(PoisonError::into_inner)
}

fn print_waits(total: &Report) {
    if !total.longest_waits.is_empty() {
        println!("Longest waits for an acknowledgement, in the runs that have passed:");
    }
    for ((kind, fault), (wait, seed)) in &total.longest_waits {
        let (kind, fault, wait) = (kind.name(), fault.name(), wait.as_secs_f64());
        println!("{wait:>8.2} s {kind:<17} {fault:<21} seed {seed}");
    }
}

fn print_totals(report: &Report) {
    let Report {
        seen: total,
        counts,
        ..
    } = report;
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
    let names = BUGS
        .iter()
        .map(|(name, _)| name)
        .filter(|it| !HARMLESS_BUGS.contains(it));
    let defects = DEFECTS.iter().chain(damage::DEFECTS);
    for name in names.chain(defects.map(|(name, _)| name)) {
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

/// Runs a seed on a thread with its name, which a panic message contains. Returns `None` after a panic.
fn run_named(seed: u64, run: Run, options: &Options) -> Option<Report> {
    let simulate = || match run {
        Run::Random => run_with(seed, &options.scenario, options.defect),
        Run::Failover(kind) => failover::run(seed, kind, options.fault),
        Run::Damage => damage::run(seed, options.defect),
        Run::SingleDamage => damage::single::run(seed),
        Run::MixedFiles => damage::mixed::run(seed),
        Run::Rollback => ottla_testkit::world::rollback::run(seed),
        Run::Tiered => tiered::run(seed),
    };
    thread::scope(|scope| {
        let named = thread::Builder::new().name(format!("seed {seed}"));
        let running = named.spawn_scoped(scope, || match options.log {
            Some(level) => with_log(level, simulate),
            None => simulate(),
        });
        match running {
            Ok(thread) => thread.join().ok(),
            Err(error) => panic!("a thread for seed {seed}: {error}"),
        }
    })
}
