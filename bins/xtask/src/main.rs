//! `cargo xtask COMMAND`: development commands of the workspace.
#![expect(clippy::print_stderr, reason = "a development tool")]

use std::{fmt::Display, path::Path, process::ExitCode};

const USAGE: &str = "\
usage: cargo xtask codegen           write crates/protocol/src/generated and docs/reference/protocol-matrix.md
       cargo xtask tidy              checks of dependencies, generated files, links, unfinished work, large files
       cargo xtask compat [--semver]
                                     type-checks the documented programs of the last release, or compares the crates' APIs with it
       cargo xtask packages [--no-verify | --contents-only | --core-only]
                                     packages all crates, and runs the examples against the packages;
                                     --core-only just runs the core crates' programs in empty projects
       cargo xtask platforms [--toolchain DIR] [TARGET]...
                                     type-checks the workspace for macOS and Linux on ARM
       cargo xtask dist [--binary PATH | --no-pgo] [--packages NAMES] [--test [--help]]
                                     builds the archive and the Debian package in target/dist, and tests them
       cargo xtask release [--rehearse | --no-pgo] [--platforms NAMES]
                                     builds all files of a release, for x86-64 and ARM64, in target/releases
       cargo xtask interop [--help]  real Kafka clients and data directories against a live broker
       cargo xtask apache-tests [--help]
                                     Apache Kafka's own integration tests against Ottla
       cargo xtask soak [--help]     four nodes with all features and real clients, under pairs of faults
       cargo xtask console [PYTEST OPTIONS]
                                     tests the web console in a browser
       cargo xtask crash [--long] [--no-mistakes] [--plant-bug NAME|all] [--scenario NAME [--state STATE]] [--seed N]
                                     tests the states that a power cut can leave
       cargo xtask simulate [FILTER] the simulations that are too slow for `cargo test`
       cargo xtask fuzz --check | --build | TARGET [LIBFUZZER OPTION]...
                                     type-checks or builds all fuzz targets, or runs one
       cargo xtask cost [--record] [--ottla BINARY]
                                     compares the instructions, allocations and system calls of requests with a baseline
       cargo xtask tune LOAD | --build | --help
                                     builds the lean server for tuning, and prints its CPU time and hottest functions under a load
       cargo xtask bad-input --server HOST:PORT
                                     sends malformed and unusual input to a broker";

fn main() -> ExitCode {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let args: Vec<String> = std::env::args().skip(1).collect();
    match args
        .split_first()
        .map(|(command, rest)| (command.as_str(), rest))
    {
        Some(("codegen", _)) => {
            exit(xtask::codegen::write(&root).map(|count| eprintln!("{count} files written")))
        }
        Some(("tidy", _)) => exit(xtask::tidy::run(&root)),
        Some(("compat", rest)) => exit(xtask::compat::run(&root, rest)),
        Some(("packages", rest)) => exit(xtask::packages::run(&root, rest)),
        Some(("platforms", rest)) => exit(xtask::platforms::run(&root, rest)),
        Some(("dist", rest)) => exit(xtask::dist::run(&root, rest)),
        Some(("release", rest)) => exit(xtask::dist::release::run(&root, rest)),
        Some(("interop", rest)) => exit(xtask::interop::run(&root, rest)),
        Some(("apache-tests", rest)) => exit(xtask::interop::apache_tests(&root, rest)),
        Some(("soak", rest)) => exit(xtask::interop::soak(&root, rest)),
        Some(("console", rest)) => exit(xtask::interop::console(&root, rest)),
        Some(("crash", rest)) => exit(xtask::crash::run(&root, rest)),
        Some(("simulate", rest)) => exit(xtask::crash::simulate(&root, rest)),
        Some(("fuzz", rest)) => exit(xtask::fuzz::run(&root, rest)),
        Some(("cost", rest)) => exit(xtask::interop::cost(&root, rest)),
        Some(("tune", rest)) => exit(xtask::tune::run(&root, rest)),
        Some(("bad-input", rest)) => exit(xtask::bad_input::run(&root, rest)),
        _ => {
            eprintln!("{USAGE}");
            ExitCode::FAILURE
        }
    }
}

fn exit(outcome: Result<(), impl Display>) -> ExitCode {
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("xtask: {error}");
            ExitCode::FAILURE
        }
    }
}
