//! The offline `storage` commands take the server's settings, and refuse directories that are not the node's.

use std::{
    fs,
    path::{Path, PathBuf},
};

use tempfile::TempDir;

use crate::server::binary;

const CLUSTER: &str = "xHrznAlKSz66dVGcdjxtfw";

/// A file for node 1 with the directory `other`, and variables for node 2 with the directories `a` and `b`.
struct Machine {
    home: TempDir,
    variables: Vec<(&'static str, String)>,
}

impl Machine {
    fn formatted() -> Self {
        let home = TempDir::new().expect("a directory");
        let root = home.path().display().to_string();
        let text = format!(
            "process.roles=broker,controller\nnode.id=1\nlog.dirs={root}/other\n\
             listeners=PLAINTEXT://localhost:0,CONTROLLER://localhost:0\n\
             controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers=localhost:0\n"
        );
        fs::write(home.path().join("server.properties"), text).expect("a file");
        let variables = vec![
            ("KAFKA_NODE_ID", "2".to_owned()),
            ("KAFKA_LOG_DIRS", format!("{root}/a,{root}/b")),
        ];
        let machine = Self { home, variables };
        let formatted = machine.storage(&["format", "--standalone", "-t", CLUSTER]);
        assert_eq!(formatted.0, 0, "{}", formatted.1);
        machine
    }

    fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    /// The exit code and all output of a command with the file and the variables.
    fn storage(&self, arguments: &[&str]) -> (i32, String) {
        let output = binary()
            .arg("storage")
            .args(arguments)
            .args(["--config", "server.properties"])
            .current_dir(self.home.path())
            .envs(self.variables.iter().map(|(name, value)| (name, value)))
            .output()
            .expect("the binary");
        let text = [output.stdout, output.stderr].concat();
        (
            output.status.code().expect("an exit code"),
            String::from_utf8_lossy(&text).into_owned(),
        )
    }

    #[track_caller]
    fn check_refused(&self, arguments: &[&str], reason: &str) {
        let (code, text) = self.storage(arguments);
        assert!(
            code == 1 && text.contains(reason),
            "{arguments:?}: {code}, {text}"
        );
    }
}

fn is_empty(path: &Path) -> bool {
    fs::read_dir(path).expect("a directory").next().is_none()
}

#[test]
fn the_variables_of_the_server_apply() {
    let machine = Machine::formatted();
    let (code, text) = machine.storage(&["info"]);
    assert!(code == 0 && text.contains("node.id=2"), "{text}");
    let (code, text) = machine.storage(&["recover"]);
    assert!(code == 0 && text.contains("/b is whole."), "{text}");
    assert!(!machine.path("other").exists());
}

#[test]
fn directories_of_another_node_or_cluster_are_refused() {
    let mut machine = Machine::formatted();
    let other = ["--override", "node.id=1"];
    machine.check_refused(&[&["recover"], &other[..]].concat(), "Stored node id 2");
    machine.check_refused(&[&["info"], &other[..]].concat(), "are of node 2");
    machine.check_refused(&[&["adopt"], &other[..]].concat(), "is of node 2");
    machine
        .variables
        .push(("CLUSTER_ID", "q1Sh-9_ISia_zwGINzRvyQ".to_owned()));
    for command in ["recover", "info", "adopt"] {
        machine.check_refused(&[command], CLUSTER);
    }
}

#[test]
fn a_missing_directory_or_a_mount_point_is_not_whole() {
    let machine = Machine::formatted();
    let disk = machine.path("b");
    fs::rename(&disk, machine.path("b.disk")).unwrap();
    machine.check_refused(&["recover"], "No meta.properties found");
    assert!(!disk.exists());

    fs::create_dir(&disk).unwrap();
    machine.check_refused(&["recover"], "No meta.properties found");
    machine.check_refused(&["adopt", "--execute"], "No meta.properties found");
    assert!(is_empty(&disk));

    // A start formats the mount point, and leaves this marker.
    fs::copy(
        machine.path("b.disk/meta.properties"),
        disk.join("meta.properties"),
    )
    .unwrap();
    fs::write(disk.join("ottla.unconfirmed"), "").unwrap();
    for command in ["recover", "info", "adopt"] {
        machine.check_refused(&[command], "may be the mount point");
    }
}

#[test]
fn a_metadata_log_is_never_formatted() {
    let machine = Machine::formatted();
    fs::write(
        machine.path("a/__cluster_metadata-0/00000000000000000000.log"),
        "records",
    )
    .unwrap();
    fs::remove_file(machine.path("a/meta.properties")).unwrap();
    let format = [
        "format",
        "--standalone",
        "--ignore-formatted",
        "-t",
        CLUSTER,
    ];
    machine.check_refused(&format, "has a metadata log but no meta.properties");
}
