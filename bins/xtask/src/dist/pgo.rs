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

/// Builds the binary in `target/pgo`, and returns its path.
pub(super) fn build(root: &Path) -> Result<PathBuf, StepError> {
    let root = &root.canonicalize().map_err(io_error(root))?;
    let (host, directory) = (steps::host(root)?, steps::target_dir(root).join("pgo"));
    let profdata = profdata(root, &host)?;
    let binary = directory.join(&host).join("release/ottla");
    let cargo = |flags: &[&str]| {
        let mut cargo = steps::callers_cargo(root);
        let (encoded, plain) = (env::var("CARGO_ENCODED_RUSTFLAGS"), env::var("RUSTFLAGS"));
        let flags = encode_flags(encoded.ok().as_deref(), plain.ok().as_deref(), flags);
        cargo.env("CARGO_ENCODED_RUSTFLAGS", flags);
        // With an explicit target, the flags do not apply to build scripts and macros.
        cargo.args([
            "build",
            "--locked",
            "--package=ottla",
            "--release",
            "--target",
            &host,
        ]);
        cargo.arg("--target-dir").arg(&directory);
        cargo
    };

    steps::run(
        cargo(&["-Cprofile-generate"])
            .env("RUSTC_WRAPPER", root.join("packaging/pgo/rustc.sh"))
            .env("OTTLA_TRAINED_CRATES", trained_crates(root)?),
    )?;
    let profile = train(root, &binary, &profdata, &directory)?;
    let profile_use = format!("-Cprofile-use={}", profile.display());
    let mut flags = vec![profile_use.as_str()];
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
        steps::run(
            Command::new(profdata)
                .args(["merge", "-o"])
                .args([&merged, &raw]),
        )?;
        fs::rename(&merged, &profile).map_err(io_error(&profile))?;
    }
    Ok(profile)
}

/// The caller's compiler flags followed by `added`, for `CARGO_ENCODED_RUSTFLAGS`. As in Cargo, `encoded` hides `plain`.
fn encode_flags(encoded: Option<&str>, plain: Option<&str>, added: &[&str]) -> String {
    let mut flags: Vec<&str> = match encoded {
        Some(encoded) => encoded.split_terminator(SEPARATOR).collect(),
        None => plain.unwrap_or_default().split_whitespace().collect(),
    };
    flags.extend(added);
    flags.join(SEPARATOR)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_callers_flags_are_kept() {
        assert_eq!(encode_flags(None, None, &["a b"]), "a b");
        assert_eq!(encode_flags(None, Some("-C  x"), &["a"]), "-C\x1fx\x1fa");
        assert_eq!(encode_flags(Some("y z"), Some("x"), &["a"]), "y z\x1fa");
        assert_eq!(encode_flags(Some(""), Some("x"), &["a"]), "a");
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
