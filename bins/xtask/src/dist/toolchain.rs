//! The platforms of a release, and the tools that build and run their binaries on x86-64 Linux.

use std::{
    env,
    path::{Path, PathBuf},
    process::Command,
};

use crate::steps::{self, StepError, output};

/// The programs that a release needs and does not install, each with the package that has it.
const PROGRAMS: [(&str, &str); 7] = [
    ("micromamba", "micromamba"),
    ("rustup", "rustup"),
    ("readelf", "binutils"),
    ("dpkg-gencontrol", "dpkg-dev"),
    ("python3", "python3"),
    ("javac", "default-jdk"),
    ("mvn", "maven"),
];

const EMULATOR: &str = "qemu-aarch64";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Platform {
    X86Linux,
    ArmLinux,
    ArmMacos,
}

impl Platform {
    pub(super) const HOST: Self = Self::X86Linux;
    pub(super) const LINUX: [Self; 2] = [Self::X86Linux, Self::ArmLinux];

    /// The platform with this name in `--platforms`.
    pub(super) fn named(name: &str) -> Option<Self> {
        match name {
            "x86_64-linux" => Some(Self::X86Linux),
            "aarch64-linux" => Some(Self::ArmLinux),
            "aarch64-macos" => Some(Self::ArmMacos),
            _ => None,
        }
    }

    /// Rust's name of the platform.
    pub(super) fn target(self) -> &'static str {
        match self {
            Self::X86Linux => "x86_64-unknown-linux-gnu",
            Self::ArmLinux => "aarch64-unknown-linux-gnu",
            Self::ArmMacos => "aarch64-apple-darwin",
        }
    }

    /// The variables that select the platform's C compiler, archiver and linker.
    fn select(self, cc: &str, ar: &str, linker: &str) -> [(String, String); 3] {
        let target = self.target().replace('-', "_");
        let upper = target.to_uppercase();
        [
            (format!("CC_{target}"), cc.to_owned()),
            (format!("AR_{target}"), ar.to_owned()),
            (format!("CARGO_TARGET_{upper}_LINKER"), linker.to_owned()),
        ]
    }
}

/// The directories of the installed tools.
pub(super) struct Toolchain {
    scripts: String,
    linux: String,
    macos: String,
}

impl Toolchain {
    /// Installs the tools for `platforms` in `target/tools`, unless they are there.
    pub(super) fn install(root: &Path, platforms: &[Platform]) -> Result<Self, StepError> {
        if steps::host(root)? != Platform::HOST.target() {
            let reason = "a release is built on x86-64 Linux. `cargo xtask dist` builds the packages for this machine";
            return Err(StepError::Check(reason.to_owned()));
        }
        find_programs(platforms)?;
        let tools = steps::target_dir(root).join("tools");
        let this = Self {
            scripts: word(&root.join("packaging/release"))?,
            linux: word(&tools.join("release"))?,
            macos: word(&tools.join("release-macos"))?,
        };
        let install = || Command::new(this.script("install-tools.sh"));
        steps::run(install().args(["linux", &this.linux]))?;
        if platforms.contains(&Platform::ArmMacos) {
            steps::run(install().args(["macos", &this.macos]))?;
        }
        let mut rustup = Command::new("rustup");
        rustup.current_dir(root).args(["target", "add"]);
        steps::run(rustup.args(platforms.iter().map(|it| it.target())))?;
        Ok(this)
    }

    /// The path of a script in `packaging/release`.
    pub(super) fn script(&self, name: &str) -> PathBuf {
        Path::new(&self.scripts).join(name)
    }

    pub(super) fn helm(&self) -> Command {
        Command::new(format!("{}/bin/helm", self.linux))
    }

    /// Cargo's environment for a platform. The host's linker is the same for all, so that they share build scripts and macros.
    pub(super) fn variables(&self, platform: Platform) -> Vec<(String, String)> {
        let mut variables = Vec::new();
        for linux in Platform::LINUX {
            // Under the name `gcc`, the same compiler would keep Rust from linking with LLD.
            let cc = self.gnu_tool(linux, "cc");
            variables.extend(linux.select(&cc, &self.gnu_tool(linux, "ar"), &cc));
        }
        if platform == Platform::ArmMacos {
            let zig = format!("{}/bin/zig", self.macos);
            let cc = format!("{}/macos-cc.sh", self.scripts);
            variables.extend(platform.select(&cc, &format!("{zig} ar"), "rust-lld"));
            variables.extend([
                ("OTTLA_ZIG".to_owned(), zig),
                ("SDKROOT".to_owned(), format!("{}/MacOSX.sdk", self.macos)),
                ("MACOSX_DEPLOYMENT_TARGET".to_owned(), "11.0".to_owned()),
            ]);
        }
        variables
    }

    /// The command that runs a Linux binary with the loader and the libraries of glibc 2.28.
    pub(super) fn runner(&self, platform: Platform) -> Result<String, StepError> {
        let ask = |option| output(Command::new(self.gnu_tool(platform, "cc")).arg(option));
        let glibc = ask("-print-sysroot")? + "/lib64";
        let libgcc = ask("-print-file-name=libgcc_s.so.1")?;
        let libgcc = libgcc.trim_end_matches("/libgcc_s.so.1");
        let emulator = if platform == Platform::HOST {
            ""
        } else {
            EMULATOR
        };
        Ok(format!(
            "{emulator} {glibc}/ld-2.28.so --inhibit-cache --library-path {glibc}:{libgcc}"
        ))
    }

    fn gnu_tool(&self, platform: Platform, name: &str) -> String {
        let prefix = platform.target().replace("unknown", "conda");
        format!("{}/bin/{prefix}-{name}", self.linux)
    }
}

/// Reports all missing programs before the builds, which take hours.
fn find_programs(platforms: &[Platform]) -> Result<(), StepError> {
    let path = env::var_os("PATH").unwrap_or_default();
    let emulates = platforms.contains(&Platform::ArmLinux);
    let missing: Vec<_> = PROGRAMS
        .into_iter()
        .chain(emulates.then_some((EMULATOR, "qemu-user")))
        .filter(|(name, _)| !env::split_paths(&path).any(|it| it.join(name).is_file()))
        .map(|(name, package)| format!("{name} is missing: install {package}"))
        .collect();
    if missing.is_empty() {
        return Ok(());
    }
    Err(StepError::Check(missing.join("\n")))
}

/// A path as one word of a variable that is split at spaces.
fn word(path: &Path) -> Result<String, StepError> {
    let text = path.to_str().filter(|it| !it.contains(char::is_whitespace));
    text.map(str::to_owned).ok_or_else(|| {
        StepError::Check(format!(
            "a release needs paths in UTF-8 without spaces, unlike {}",
            path.display()
        ))
    })
}
