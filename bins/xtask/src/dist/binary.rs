//! The version and the platform of the binary that is packaged.

use std::{
    fs::File,
    io::Read,
    path::{Path, PathBuf},
    process::Command,
};

use crate::steps::{StepError, io_error, output};

/// The length of an ELF header up to the end of its machine field. Mach-O's processor type ends earlier.
const HEADER_BYTES: usize = 20;

/// The variable that gives [`Binary::runner`] to the scripts in `packaging/`.
pub(super) const RUNNER: &str = "OTTLA_RUNNER";

/// A binary that is ready to be packaged.
pub(super) struct Binary {
    /// The absolute path.
    pub(super) path: PathBuf,
    /// The version, without the commit.
    pub(super) version: String,
    /// The words before the path in a command that runs the binary, such as an emulator and its options. It may be empty.
    pub(super) runner: String,
}

impl Binary {
    /// Runs the binary to learn its version.
    pub(super) fn inspect(path: &Path, runner: &str) -> Result<Self, StepError> {
        let path = path.canonicalize().map_err(io_error(path))?;
        Ok(Self {
            version: version(&path, runner)?,
            path,
            runner: runner.to_owned(),
        })
    }

    /// The command for a script whose first argument is the binary.
    pub(super) fn passed_to(&self, script: &Path) -> Command {
        let mut command = Command::new(script);
        command.arg(&self.path).env(RUNNER, &self.runner);
        command
    }
}

fn version(binary: &Path, runner: &str) -> Result<String, StepError> {
    let words = Vec::from_iter(runner.split_whitespace().map(Path::new).chain([binary]));
    let line = output(Command::new(words[0]).args(&words[1..]).arg("--version"))?;
    let version = line
        .strip_prefix("ottla ")
        .and_then(|rest| rest.split_whitespace().next());
    let unknown = || {
        StepError::Check(format!(
            "{} is not Ottla: its version is `{line}`",
            binary.display()
        ))
    };
    version.map(str::to_owned).ok_or_else(unknown)
}

/// The operating system and the architecture, as the build scripts spell them.
pub(super) fn platform(binary: &Path) -> Result<(&'static str, &'static str), StepError> {
    let mut header = [0; HEADER_BYTES];
    let read = File::open(binary).and_then(|mut file| file.read_exact(&mut header));
    read.map_err(io_error(binary))?;
    platform_of(&header).ok_or_else(|| {
        let binary = binary.display();
        StepError::Check(format!(
            "{binary} is not an executable for Linux or macOS on x86_64 or aarch64"
        ))
    })
}

fn platform_of(header: &[u8; HEADER_BYTES]) -> Option<(&'static str, &'static str)> {
    match header {
        // 64-bit little-endian ELF with the ABI of System V or GNU.
        [0x7f, b'E', b'L', b'F', 2, 1, _, 0 | 3, .., machine, 0] => match machine {
            62 => Some(("linux", "x86_64")),
            183 => Some(("linux", "aarch64")),
            _ => None,
        },
        // 64-bit little-endian Mach-O.
        [0xcf, 0xfa, 0xed, 0xfe, processor, 0, 0, 1, ..] => match processor {
            7 => Some(("macos", "x86_64")),
            12 => Some(("macos", "aarch64")),
            _ => None,
        },
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use std::env;

    use super::*;

    #[test]
    fn the_test_executable_is_for_this_machine() {
        let found = platform(&env::current_exe().unwrap()).unwrap();
        assert_eq!(found, (env::consts::OS, env::consts::ARCH));
    }

    #[test]
    fn headers_of_other_platforms_are_recognized_or_refused() {
        let of = |start: &[u8], machine| {
            let mut header = [0; HEADER_BYTES];
            header[..start.len()].copy_from_slice(start);
            header[18] = machine;
            platform_of(&header)
        };
        assert_eq!(of(b"\x7fELF\x02\x01\x01", 183), Some(("linux", "aarch64")));
        assert_eq!(
            of(b"\xcf\xfa\xed\xfe\x0c\0\0\x01", 0),
            Some(("macos", "aarch64"))
        );
        assert_eq!(
            of(b"\xcf\xfa\xed\xfe\x07\0\0\x01", 0),
            Some(("macos", "x86_64"))
        );
        // RISC-V, FreeBSD, a universal binary of macOS, and a script.
        assert_eq!(of(b"\x7fELF\x02\x01\x01", 243), None);
        assert_eq!(of(b"\x7fELF\x02\x01\x01\x09", 62), None);
        assert_eq!(of(b"\xca\xfe\xba\xbe", 0), None);
        assert_eq!(of(b"#!/bin/sh", 0), None);
    }
}
