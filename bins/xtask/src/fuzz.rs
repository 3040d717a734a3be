//! `cargo xtask fuzz`: checks, builds and runs the fuzz targets with the stable toolchain, and so without AddressSanitizer.

use std::{
    fs,
    io::{self, BufRead as _, BufReader},
    path::Path,
    process::{Command, ExitStatus, Stdio},
    time::{Duration, Instant},
};

use crate::steps::{self, StepError, io_error};

const USAGE: &str = "cargo xtask fuzz --check | --build | TARGET [LIBFUZZER OPTION]...";

const MANIFEST: &str = "--manifest-path=fuzz/Cargo.toml";

/// The instrumentation that guides libFuzzer, and the checks of a debug build.
const RUSTFLAGS: &str = "--cfg=fuzzing -Cdebug-assertions -Cpasses=sancov-module -Cllvm-args=-sanitizer-coverage-level=4 \
                         -Cllvm-args=-sanitizer-coverage-inline-8bit-counters -Cllvm-args=-sanitizer-coverage-pc-table \
                         -Cllvm-args=-sanitizer-coverage-trace-compares";

/// The targets with so many coverage features that libFuzzer's entropic schedule costs more than it finds.
const WITHOUT_ENTROPIC: [&str; 3] = ["any_message", "groups", "request"];

/// The least time between two of libFuzzer's lines about new inputs.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

/// Runs the command with the given arguments.
///
/// # Errors
/// When a target does not compile, or finds an input that fails.
pub fn run(root: &Path, args: &[String]) -> Result<(), StepError> {
    match args {
        [option] if option == "--check" => check(root),
        [option] if option == "--build" => steps::run(&mut instrumented(root, "build")?),
        [target, options @ ..] if !target.starts_with('-') => fuzz(root, target, options),
        _ => Err(StepError::Usage(USAGE)),
    }
}

/// Type-checks all targets. A file that its manifest does not list is an error.
fn check(root: &Path) -> Result<(), StepError> {
    let host = steps::host(root)?;
    let packages = steps::packages(root, &[MANIFEST, "--filter-platform", &host])?;
    let mut cargo = steps::cargo(root);
    cargo
        .args(["check", "--quiet", "--locked", MANIFEST])
        .args(steps::skip_c_builds(&packages, &host));
    // With this variable, libFuzzer is not compiled. Nothing is linked, so the file need not exist.
    cargo.env("CUSTOM_LIBFUZZER_PATH", "/nonexistent/libfuzzer.a");
    cargo.arg("--target-dir").arg(steps::target_dir(root));
    for target in targets(root)? {
        cargo.args(["--bin", &target]);
    }
    steps::run(&mut cargo)
}

/// The names of the source files in the packages of all layers.
fn targets(root: &Path) -> Result<Vec<String>, StepError> {
    let (layers, mut targets) = (root.join("fuzz/layers"), Vec::new());
    for layer in fs::read_dir(&layers).map_err(io_error(&layers))? {
        let layer = layer.map_err(io_error(&layers))?.path();
        if !layer.is_dir() {
            continue;
        }
        for file in fs::read_dir(&layer).map_err(io_error(&layer))? {
            let name = file.map_err(io_error(&layer))?.file_name();
            targets.extend(
                name.to_string_lossy()
                    .strip_suffix(".rs")
                    .map(str::to_owned),
            );
        }
    }
    Ok(targets)
}

fn fuzz(root: &Path, target: &str, options: &[String]) -> Result<(), StepError> {
    if !targets(root)?.iter().any(|it| it == target) {
        return Err(StepError::Check(format!(
            "there is no fuzz target {target}; fuzz/README.md lists them"
        )));
    }
    let [found, artifacts, corpus] =
        ["found", "artifacts", "corpus"].map(|kind| format!("fuzz/{kind}/{target}/"));
    for directory in [root.join(&found), root.join(&artifacts)] {
        fs::create_dir_all(&directory).map_err(io_error(&directory))?;
    }
    steps::run(instrumented(root, "build")?.args(["--bin", target]))?;
    let mut cargo = instrumented(root, "run")?;
    cargo.args([
        "--quiet",
        "--bin",
        target,
        "--",
        "-timeout=60",
        "-print_funcs=0",
        "-print_final_stats=1",
    ]);
    cargo
        .arg(format!("-artifact_prefix={artifacts}"))
        .args(WITHOUT_ENTROPIC.contains(&target).then_some("-entropic=0"))
        .args(options);
    // Files among the options are inputs to replay.
    if options.iter().all(|it| it.starts_with('-')) {
        cargo
            .arg(found)
            .args(root.join(&corpus).is_dir().then_some(corpus));
    }
    let status = run_with_progress(&mut cargo).map_err(io_error(Path::new("cargo")))?;
    match status.success() {
        true => Ok(()),
        false => Err(StepError::Check(format!(
            "the fuzz target {target} has ended with {status}"
        ))),
    }
}

/// Runs a fuzzer, and passes on the lines that [`Progress`] selects.
#[expect(clippy::disallowed_methods, reason = "progress is shown by the clock")]
#[expect(clippy::print_stderr, reason = "it relays the fuzzer's output")]
fn run_with_progress(fuzzer: &mut Command) -> io::Result<ExitStatus> {
    let mut child = fuzzer.stderr(Stdio::piped()).spawn()?;
    let (started, mut progress) = (Instant::now(), Progress::default());
    for line in child
        .stderr
        .take()
        .into_iter()
        .flat_map(|it| BufReader::new(it).split(b'\n'))
    {
        let line = line?;
        if let Some(shown) = progress.select(started.elapsed(), &String::from_utf8_lossy(&line)) {
            eprintln!("{shown}");
        }
    }
    child.wait()
}

/// Thins out the output of libFuzzer, which has a line for each new input.
#[derive(Default)]
struct Progress {
    shown_at: Duration,
}

impl Progress {
    /// The part of a line to show, if any.
    fn select<'a>(&mut self, elapsed: Duration, line: &'a str) -> Option<&'a str> {
        // The stable toolchain has no sanitizer, whose functions libFuzzer looks for.
        if line.starts_with("WARNING: Failed to find function \"__sanitizer_") {
            return None;
        }
        let event = line
            .strip_prefix('#')
            .and_then(|it| it.split_whitespace().nth(1));
        if !matches!(event, Some("NEW" | "REDUCE" | "pulse")) {
            return Some(line);
        }
        if elapsed < self.shown_at + PROGRESS_INTERVAL {
            return None;
        }
        self.shown_at = elapsed;
        // The rest describes the mutation.
        line.split(" L: ").next()
    }
}

fn instrumented(root: &Path, subcommand: &str) -> Result<Command, StepError> {
    let mut cargo = steps::cargo(root);
    // With an explicit target, build scripts do not get the flags.
    cargo.args([
        subcommand,
        "--locked",
        MANIFEST,
        "--profile=quick",
        "--target",
        &steps::host(root)?,
    ]);
    cargo
        .arg("--target-dir")
        .arg(steps::target_dir(root).join("fuzz"));
    cargo.env("RUSTFLAGS", RUSTFLAGS);
    Ok(cargo)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_is_thinned_out_and_failures_are_kept() {
        let mut progress = Progress::default();
        let mut select = |seconds, line| progress.select(Duration::from_secs(seconds), line);
        let new = "#90\tNEW    cov: 7 exec/s: 45 L: 4/9 MS: 1 ChangeBit-";
        assert_eq!(select(1, new), None);
        assert_eq!(select(5, new), Some("#90\tNEW    cov: 7 exec/s: 45"));
        assert_eq!(select(6, new), None);
        assert_eq!(
            select(
                6,
                "WARNING: Failed to find function \"__sanitizer_print_stack_trace\"."
            ),
            None
        );
        for line in ["#99\tDONE   cov: 7", "thread 'main' panicked"] {
            assert_eq!(select(6, line), Some(line));
        }
    }
}
