//! Type-checks the programs of the last release's user docs against the working tree.

use std::{fs, path::Path, process::Command};

use super::{RELEASE, SUPPORTED};
use crate::{
    packages::{manifest, standalone::blocks, toml_path},
    steps::{self, StepError, io_error},
};

/// The edits that the changelog asks of a program of the last release, as pairs of the old and the new text.
const UPGRADE_STEPS: &[(&str, &str)] = &[
    ("v4_4::", ""),
    ("quorum_state, recode,", "broker::{quorum_state, recode},"),
    (
        "BrokerId, Input, LogState, Mono, Offset, Output, Raft, RaftStart, ReplicaKey, StartError}",
        "BrokerId, Mono, Offset, machine::*}",
    ),
    (
        "BrokerId, Destination, ElectionState, FetchResponse, Input, LeaderEpoch, LogState, Mono,",
        "BrokerId, LeaderEpoch, Mono,",
    ),
    (
        "Offset, Output, Raft, RaftStart, ReplicaKey, RequestId, RequestToken, Response, Timing,",
        "Offset, Timing, machine::*,",
    ),
    (
        "DurableNode::open(dir, quorum, id, &voters, timing, now())?",
        "match std::env::var_os(\"FIRST_START\") {
            Some(_) => DurableNode::create(dir, quorum, id, &voters, timing, now())?,
            None => DurableNode::open(dir, quorum, id, &voters, timing, now())?,
        }",
    ),
    (
        "other => return Err(format!(\"unknown event",
        "Event::LeadershipLost(_) => {} other => return Err(format!(\"unknown event",
    ),
];

/// The page of the manual that has Rust programs. The READMEs of the supported crates have the others.
const GUIDE: &str = "docs/guide/embedding.md";

/// The examples to which the user docs refer, except those that include files of their crate's tests.
const EXAMPLES: [&str; 14] = [
    "crates/broker/examples/integration_test.rs",
    "crates/broker/examples/server.rs",
    "crates/client/examples/exactly_once",
    "crates/groups/examples/group_proxy.rs",
    "crates/groups/examples/rebalance.rs",
    "crates/protocol/examples/check-messages",
    "crates/protocol/examples/encode-request.rs",
    "crates/protocol/examples/logging_proxy.rs",
    "crates/protocol/examples/parse-capture.rs",
    "crates/raft/examples/counter",
    "crates/raft/examples/three_nodes.rs",
    "crates/replication/examples/failover.rs",
    "crates/storage/examples/event_log.rs",
    "crates/storage/examples/key_value.rs",
];

/// The programs' dependencies outside this workspace.
const LIBRARIES: &str = r#"serde = { version = "1", features = ["derive"] }
serde_json = "1"
tempfile = "3"
tokio = { version = "1", features = ["macros", "rt-multi-thread", "signal"] }
tracing = "0.1"
"#;

pub(super) fn check(root: &Path) -> Result<(), StepError> {
    let project = tempfile::tempdir().map_err(io_error(&std::env::temp_dir()))?;
    let project = project.path();
    for (name, text) in released_sources(root)? {
        let upgraded = UPGRADE_STEPS
            .iter()
            .fold(text, |text, (old, new)| text.replace(old, new));
        let path = project.join("src/bin").join(name);
        fs::create_dir_all(path.parent().unwrap_or(project)).map_err(io_error(&path))?;
        fs::write(&path, upgraded).map_err(io_error(&path))?;
    }
    let path = project.join("Cargo.toml");
    let text = manifest("released-programs", &dependencies(root), "");
    fs::write(&path, text).map_err(io_error(&path))?;
    let lock = root.join("Cargo.lock");
    fs::copy(&lock, project.join("Cargo.lock")).map_err(io_error(&lock))?;

    let mut cargo = steps::cargo(project);
    cargo.env("CARGO_TARGET_DIR", steps::target_dir(root).join("compat"));
    cargo.args(["check", "--bins", "--keep-going"]);
    let packages = steps::packages(root, &[])?;
    steps::run(cargo.args(steps::skip_c_builds(&packages, &steps::host(root)?)))?;
    eprintln!("the documented programs of {RELEASE} compile");
    Ok(())
}

/// The source files of all programs, by their paths in `src/bin`.
fn released_sources(root: &Path) -> Result<Vec<(String, String)>, StepError> {
    let git = |args: &[&str]| steps::output(Command::new("git").current_dir(root).args(args));
    let read = |path: &str| git(&["show", &format!("{RELEASE}:{path}")]);
    let mut sources = Vec::new();
    for example in EXAMPLES {
        let files = git(&["ls-tree", "-r", "--name-only", RELEASE, example])?;
        if files.is_empty() {
            return Err(StepError::Check(format!("{RELEASE} has no {example}")));
        }
        for path in files.lines() {
            let name = path.split_once("/examples/").map_or(path, |(_, name)| name);
            sources.push((name.to_owned(), read(path)?));
        }
    }
    let readmes = SUPPORTED.map(|name| (name, format!("crates/{name}/README.md")));
    for (name, page) in readmes.into_iter().chain([("guide", GUIDE.to_owned())]) {
        for (index, block) in blocks(&read(&page)?, "rust").enumerate() {
            sources.push((format!("{name}-{index}.rs"), with_main(block)));
        }
    }
    Ok(sources)
}

/// Puts a block of statements into a `main` function, as rustdoc does.
fn with_main(block: &str) -> String {
    if block.contains("fn main(") {
        block.to_owned()
    } else {
        format!("fn main() {{\n{block}\n}}\n")
    }
}

fn dependencies(root: &Path) -> String {
    let own = SUPPORTED.map(|name| {
        let path = toml_path(&root.join("crates").join(name));
        let features = match name {
            "protocol" => r#"["json"]"#,
            "raft" => r#"["serde"]"#,
            _ => "[]",
        };
        format!("ottla-{name} = {{ path = {path}, features = {features} }}\n")
    });
    format!("[dependencies]\n{}{LIBRARIES}", own.concat())
}
