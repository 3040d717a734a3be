//! A small disk that a test can fill: a tmpfs in a mount namespace of its own.

use std::{
    fs::{self, File},
    io::{BufRead as _, BufReader, Write as _},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
};

use tempfile::TempDir;

use super::{Server, minimal_command, overrides, started_by};

/// A third of it is held back for the metadata log and its small files.
const DISK: &str = "size=32m";

/// A tmpfs that lives as long as the process that holds its namespace.
pub(crate) struct Disk {
    holder: Child,
    at: TempDir,
}

impl Disk {
    /// `None` where none can be mounted, unless `OTTLA_TEST_NO_SKIPS` is set.
    pub(crate) fn mount() -> Option<Self> {
        let disk = Self::try_mount();
        if ottla_test_wait::skip_without("a tmpfs from `unshare -rm`", disk.is_some()) {
            return None;
        }
        disk
    }

    fn try_mount() -> Option<Self> {
        let at = TempDir::new().unwrap();
        let script = "mount -t tmpfs -o \"$2\" tmpfs \"$1\" && echo mounted && exec cat";
        let mut holder = Command::new("unshare")
            .args(["-rm", "sh", "-c", script, "sh"])
            .arg(at.path())
            .arg(DISK)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .ok()?;
        let mut said = String::new();
        let mut output = BufReader::new(holder.stdout.take()?);
        output.read_line(&mut said).ok()?;
        if said.trim() != "mounted" {
            holder.wait().ok()?;
            return None;
        }
        Some(Self { holder, at })
    }

    /// The same directory as the processes outside see it.
    pub(crate) fn path(&self) -> PathBuf {
        let root = format!("/proc/{}/root", self.holder.id());
        Path::new(&root).join(self.at.path().strip_prefix("/").unwrap())
    }

    /// Takes some of the space, to be given back.
    pub(crate) fn take(&self, bytes: usize) {
        fs::write(self.path().join("filler"), vec![0x5a; bytes]).unwrap();
    }

    /// Takes every byte that is left.
    pub(crate) fn fill(&self) {
        let path = self.path().join("filler");
        let mut file = File::options().append(true).open(path).unwrap();
        for size in [1 << 20, 4096, 1] {
            let bytes = vec![0x5a; size];
            while file.write_all(&bytes).is_ok() {}
        }
    }

    pub(crate) fn make_room(&self) {
        fs::remove_file(self.path().join("filler")).unwrap();
    }

    /// Starts a server with its data on this disk, and skips the lines that it logs before it listens.
    pub(crate) fn start_server(&self, settings: &[&str]) -> Server {
        let mut command = minimal_command(self.at.path(), "127.0.0.1:0");
        command.args(overrides(settings));
        let holder = self.holder.id();
        let enter = format!("nsenter --user --mount --preserve-credentials --target {holder}");
        let mut command = started_by(&Vec::from_iter(enter.split(' ')), &command);
        let server = Server::launch(command.stdin(Stdio::null()));
        server.address();
        server
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        let _ended_already = self.holder.kill();
        let _ended_already = self.holder.wait();
    }
}
