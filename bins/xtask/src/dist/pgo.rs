//! The build with profile-guided optimization: an instrumented build, a training run, and the final build.

use std::{
    collections::BTreeSet,
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

use crate::steps::{self, StepError, io_error, output};

/// The separator of the flags in `CARGO_ENCODED_RUSTFLAGS`.
const SEPARATOR: &str = "\x1f";

/// Parts of symbols that only the nodes of one of the training's clusters run: compaction, replication, and a TLS server.
const WITNESSES: [&str; 3] = ["OffsetMap3put", "append_fetched", "ExpectClientHello"];

/// Builds the binary in the target directory `directory`, and returns its path. Cargo gets `variables`.
pub(super) fn build(
    root: &Path,
    directory: &Path,
    variables: &[(String, String)],
) -> Result<PathBuf, StepError> {
    let root = &root.canonicalize().map_err(io_error(root))?;
    let host = steps::host(root)?;
    let profdata = profdata(root, &host)?;
    let binary = directory.join(&host).join("release/ottla");
    let cargo = |flags: &[&str]| {
        let mut cargo = steps::callers_cargo(root);
        cargo.envs(variables.iter().cloned());
        let [encoded, plain] =
            ["CARGO_ENCODED_RUSTFLAGS", "RUSTFLAGS"].map(|it| env::var_os(it)?.into_string().ok());
        // Cargo takes its flags from one source only, so these must join the caller's.
        match encode_flags(encoded.as_deref(), plain.as_deref(), flags) {
            Some(all) => cargo.env("CARGO_ENCODED_RUSTFLAGS", all),
            None => cargo.arg(format!(
                "--config=build.rustflags={}",
                serde_json::json!(flags)
            )),
        };
        // An explicit target keeps the compiler flags away from build scripts and macros.
        cargo.args([
            "build",
            "--locked",
            "--package=ottla",
            "--release",
            "--target",
            &host,
        ]);
        cargo.arg("--target-dir").arg(directory);
        cargo
    };

    steps::run(
        cargo(&["-Cprofile-generate"])
            .env("RUSTC_WRAPPER", root.join("packaging/pgo/rustc.sh"))
            .env("OTTLA_TRAINED_CRATES", trained_crates(root)?),
    )?;
    // After a failure, this binary must not be found in the place of the final one.
    let instrumented = directory.join("instrumented");
    fs::create_dir_all(&instrumented).map_err(io_error(&instrumented))?;
    let instrumented = instrumented.join("ottla");
    fs::copy(&binary, &instrumented)
        .and_then(|_| fs::remove_file(&binary))
        .map_err(io_error(&binary))?;
    let profile = train(root, &instrumented, &profdata, directory)?;
    let profile_use = format!("-Cprofile-use={}", profile.display());
    // A function that inlines code of an untrained crate differs between the builds, and is optimized without its counts.
    let mut flags = vec![profile_use.as_str(), "-Cllvm-args=-no-pgo-warn-mismatch"];
    if host == "x86_64-unknown-linux-gnu" {
        // This target's linker, LLD, otherwise mixes hot and cold code, so that more of the binary is resident.
        flags.push("-Clink-arg=-Wl,-z,keep-text-section-prefix");
    }
    steps::run(&mut cargo(&flags))?;
    Ok(binary)
}

/// The path of `llvm-profdata`, whose version must be that of the compiler's LLVM.
fn profdata(root: &Path, host: &str) -> Result<PathBuf, StepError> {
    let sysroot = output(
        Command::new("rustc")
            .current_dir(root)
            .arg("--print=sysroot"),
    )?;
    let path = PathBuf::from(format!("{sysroot}/lib/rustlib/{host}/bin/llvm-profdata"));
    if !path.exists() {
        eprintln!("Installing llvm-tools, which profile-guided optimization needs");
        let mut rustup = Command::new("rustup");
        rustup
            .current_dir(root)
            .args(["component", "add", "llvm-tools"]);
        steps::run(&mut rustup).map_err(|error| {
            StepError::Check(format!(
                "{} is missing ({error}). Install Rust's llvm-tools, or build without them: cargo xtask dist --no-pgo",
                path.display()
            ))
        })?;
    }
    Ok(path)
}

/// The names of the crates that serve producers and consumers. All others are optimized without a profile.
fn trained_crates(root: &Path) -> Result<String, StepError> {
    // The training has no client for the newer group protocols, whose code would then be optimized for size.
    let tree = "tree --locked --prune=ottla-groups --package=ottla-broker --no-default-features --features=tls \
                --edges=normal,no-proc-macro --prefix=none --format={lib}";
    let lines = output(steps::cargo(root).args(tree.split_whitespace()))?;
    let names = lines.lines().filter_map(|it| it.split(' ').next());
    // The binary links the runtime that writes the profile.
    let names: BTreeSet<_> = names.chain(["ottla"]).collect();
    Ok(Vec::from_iter(names).join(" "))
}

/// Returns the path of the profile of `binary`. It is reused while the binary and the training stay the same.
fn train(
    root: &Path,
    binary: &Path,
    profdata: &Path,
    directory: &Path,
) -> Result<PathBuf, StepError> {
    let script = root.join("packaging/pgo/train.sh");
    let mut inputs = crc32fast::Hasher::new();
    for path in [binary, &script] {
        inputs.update(&fs::read(path).map_err(io_error(path))?);
    }
    // A new name makes Cargo rebuild all crates.
    let profile = directory.join(format!("{:08x}.profdata", inputs.finalize()));
    if !profile.exists() {
        let work = tempfile::tempdir_in(directory).map_err(io_error(directory))?;
        let (raw, merged) = (work.path().join("raw"), work.path().join("merged"));
        steps::run(
            Command::new(script)
                .arg(binary)
                .current_dir(work.path())
                .env("LLVM_PROFILE_FILE", raw.join("%m.profraw")),
        )?;
        merge(profdata, &raw, &merged)?;
        fs::rename(&merged, &profile).map_err(io_error(&profile))?;
    }
    Ok(profile)
}

/// Merges the counts in the directory `raw`, and checks that they include those of the nodes.
fn merge(profdata: &Path, raw: &Path, merged: &Path) -> Result<(), StepError> {
    if !raw.exists() {
        let reason = "the training has left no profile. If Cargo's configuration has rustflags for this target, move them to RUSTFLAGS";
        return Err(StepError::Check(reason.to_owned()));
    }
    steps::run(
        Command::new(profdata)
            .args(["merge", "-o"])
            .args([merged, raw]),
    )?;
    let covered = output(
        Command::new(profdata)
            .args(["show", "--covered"])
            .arg(merged),
    )?;
    match WITNESSES.iter().find(|it| !covered.contains(*it)) {
        Some(name) => Err(StepError::Check(format!(
            "the training has run no function with {name} in its name"
        ))),
        None => Ok(()),
    }
}

/// The flags in the caller's environment followed by `added`, or `None` if it has none. As in Cargo, `encoded` hides `plain`.
fn encode_flags(encoded: Option<&str>, plain: Option<&str>, added: &[&str]) -> Option<String> {
    let mut flags: Vec<&str> = match encoded {
        Some(encoded) => encoded.split_terminator(SEPARATOR).collect(),
        None => plain?.split_whitespace().collect(),
    };
    flags.extend(added);
    Some(flags.join(SEPARATOR))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_callers_flags_are_kept() {
        let flags = |encoded, plain| encode_flags(encoded, plain, &["a b"]);
        assert_eq!(flags(None, None), None);
        assert_eq!(flags(None, Some("-C  x")).unwrap(), "-C\x1fx\x1fa b");
        assert_eq!(flags(Some("y z"), Some("x")).unwrap(), "y z\x1fa b");
        assert_eq!(flags(Some(""), Some("x")).unwrap(), "a b");
    }

    #[test]
    fn only_trained_crates_are_instrumented() {
        let flags = |name: &str, flag: &str| {
            let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../../packaging/pgo/rustc.sh");
            let variables = [
                ("OTTLA_TRAINED_CRATES", "hot_too hot"),
                ("CARGO_CRATE_NAME", name),
            ];
            output(
                Command::new(script)
                    .envs(variables)
                    .args(["echo", "a  b", flag]),
            )
            .unwrap()
        };
        assert_eq!(flags("hot", "--print"), "a  b --print");
        assert!(
            flags("hot", "-Cprofile-generate").starts_with("a  b -Cprofile-generate -Clto=off")
        );
        assert!(flags("too", "-Cprofile-generate").starts_with("a  b -Copt-level=0"));
    }
}
