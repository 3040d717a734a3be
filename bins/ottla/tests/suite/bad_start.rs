//! Inputs that keep a server from starting: it says why in one line, exits with code 1 and changes
//! no files.

use std::{fs, net::TcpListener, path::Path};

use tempfile::TempDir;

use crate::server::{self, Server, binary};

const ANY_PORT: &str = "127.0.0.1:0";
const META: &str = "meta.properties";

/// The directory of a server that was started and stopped.
fn used_directory() -> TempDir {
    Server::start_new().stop()
}

/// Starts a server in `directory` and checks that it says `reason` in its only error line, and that
/// no file but `.lock` is created, changed or removed.
fn check_refused(directory: &Path, listener: &str, reason: &str) {
    let before = contents(directory);
    let output = server::fail_to_start(directory, listener);
    let said = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(1), "{said}");
    let errors: Vec<&str> = said
        .lines()
        .filter(|line| !line.contains(" INFO "))
        .collect();
    assert!(
        matches!(errors.as_slice(), [only] if only.contains(" ERROR ") && only.contains(reason)),
        "{reason:?} is not what was said:\n{said}"
    );
    assert_eq!(contents(directory), before);
}

pub(crate) fn contents(directory: &Path) -> Vec<(String, Vec<u8>)> {
    let mut files = Vec::new();
    collect(directory, &mut files);
    files.sort();
    files
}

fn collect(path: &Path, files: &mut Vec<(String, Vec<u8>)>) {
    let Ok(entries) = fs::read_dir(path) else {
        return files.push((
            path.display().to_string(),
            fs::read(path).unwrap_or_default(),
        ));
    };
    for entry in entries {
        let path = entry.unwrap().path();
        if !path.ends_with(".lock") {
            collect(&path, files);
        }
    }
}

fn check_meta(change: impl FnOnce(&str) -> String, reason: &str) {
    let directory = used_directory();
    let path = directory.path().join(META);
    let text = fs::read_to_string(&path).unwrap();
    fs::write(&path, change(&text)).unwrap();
    check_refused(directory.path(), ANY_PORT, reason);
    // Whole again, it starts.
    fs::write(&path, text).unwrap();
    Server::start(directory).stop();
}

fn without(text: &str, key: &str) -> String {
    text.lines()
        .filter(|line| !line.starts_with(key))
        .map(|line| format!("{line}\n"))
        .collect()
}

#[test]
fn a_half_written_meta_properties_is_refused() {
    let half = "#\n#Wed\nversion=1\ncluster.i";
    check_meta(|_| half.to_owned(), "Failed to find node.id");
}

#[test]
fn an_empty_meta_properties_is_refused() {
    check_meta(|_| String::new(), "node ID not found in");
}

#[test]
fn a_meta_properties_without_a_version_is_refused() {
    check_meta(|text| without(text, "version"), "node ID not found in");
}

#[test]
fn a_meta_properties_of_a_later_version_is_refused() {
    check_meta(
        |text| text.replace("version=1", "version=7"),
        "Unknown meta.properties version number 7",
    );
}

#[test]
fn a_file_of_a_later_version_in_any_log_directory_stops_the_start() {
    let mut header = b"OTJH\0\0\0\0\0\0\0\0\0\0\0\x02".to_vec();
    header.resize(4096, 0);
    let first = used_directory();
    for (name, bytes, reason) in [
        (
            "ottla.journal",
            header.repeat(2),
            "ottla.journal has version 2",
        ),
        (
            "log-start-offset-checkpoint",
            b"1\n0\n".to_vec(),
            "Unrecognised version:1",
        ),
        (META, b"version=7".to_vec(), "version number 7"),
    ] {
        let second = TempDir::new().unwrap();
        let path = second.path().join(name);
        fs::write(&path, &bytes).unwrap();
        let both = format!("{},{}", first.path().display(), second.path().display());
        let output = server::fail_to_start(Path::new(&both), ANY_PORT);
        let said = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(1), "{said}");
        assert!(said.contains(reason), "{said}");
        assert_eq!(fs::read(&path).unwrap(), bytes);
    }
}

#[test]
fn the_directory_of_another_node_is_refused() {
    check_meta(
        |text| text.replace("node.id=1", "node.id=9"),
        "Stored node id 9 doesn't match previous node id 1 in",
    );
}

#[test]
fn directories_of_two_clusters_are_refused() {
    let (one, two) = (used_directory(), used_directory());
    let both = format!("{},{}", one.path().display(), two.path().display());
    let output = server::fail_to_start(Path::new(&both), ANY_PORT);
    let said = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(1), "{said}");
    assert!(said.contains("Invalid cluster.id in: "), "{said}");
    Server::start(one).stop();
    Server::start(two).stop();
}

/// A partition directory with a record in it, as a broker from before topic ids left it.
fn make_partition(directory: &Path, name: &str) {
    fs::create_dir(directory.join(name)).unwrap();
    let segment = directory.join(name).join("00000000000000000000.log");
    fs::write(segment, "a record").unwrap();
}

#[test]
fn the_data_of_a_broker_with_zookeeper_is_refused_and_left_alone() {
    let directory = TempDir::new().unwrap();
    let meta = "version=0\nbroker.id=1\ncluster.id=abcdefghijklmnopqrstuA\n";
    fs::write(directory.path().join(META), meta).unwrap();
    fs::write(directory.path().join(".kafka_cleanshutdown"), "").unwrap();
    for name in ["orders-0", "orders-1", "greetings-0"] {
        make_partition(directory.path(), name);
    }
    let said = ": 3 partitions of 2 topics would be lost";
    check_refused(directory.path(), ANY_PORT, said);
    check_refused(directory.path(), ANY_PORT, "'ottla storage adopt --config");
}

#[test]
fn data_without_meta_properties_is_refused_and_left_alone() {
    let directory = TempDir::new().unwrap();
    make_partition(directory.path(), "orders-0");
    check_refused(directory.path(), ANY_PORT, "1 partitions of 1 topics");
}

#[test]
fn data_whose_metadata_log_is_gone_is_refused_and_left_alone() {
    let directory = used_directory();
    make_partition(directory.path(), "orders-0");
    let (log, elsewhere) = ("__cluster_metadata-0", TempDir::new().unwrap());
    fs::rename(directory.path().join(log), elsewhere.path().join(log)).unwrap();
    check_refused(directory.path(), ANY_PORT, "metadata.log.dir must name");
}

#[test]
fn a_directory_that_is_a_file_is_refused() {
    let directory = TempDir::new().unwrap();
    let path = directory.path().join("file");
    fs::write(&path, "something of the user's").unwrap();
    check_refused(&path, ANY_PORT, "file");
}

#[test]
fn a_directory_that_cannot_be_made_is_refused() {
    let directory = TempDir::new().unwrap();
    fs::write(directory.path().join("file"), "").unwrap();
    check_refused(&directory.path().join("file/logs"), ANY_PORT, "file/logs");
}

#[test]
fn a_directory_that_another_server_uses_is_refused() {
    let server = Server::start_new();
    let output = server::fail_to_start(server.directory(), ANY_PORT);
    let said = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(1), "{said}");
    assert!(
        said.contains("Failed to acquire lock on file .lock in"),
        "{said}"
    );
    server.stop();
}

#[test]
fn a_port_that_is_in_use_is_refused() {
    let other = TcpListener::bind(ANY_PORT).unwrap();
    let address = other.local_addr().unwrap().to_string();
    let directory = used_directory();
    let reason = format!("Socket server failed to bind to {address}: Address already in use");
    check_refused(directory.path(), &address, &reason);
    Server::start(directory).stop();
}

#[test]
fn an_unknown_authorizer_stops_the_start() {
    let directory = TempDir::new().unwrap();
    let data = directory.path().join("data");
    let class = "com.example.Authorizer";
    let mut command = server::command(&data, ANY_PORT);
    let output = server::refused(command.env("KAFKA_AUTHORIZER_CLASS_NAME", class));
    let said = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(1), "{said}");
    let reason = "authorizer.class.name asks for another authorizer than";
    assert!(said.contains(reason), "{said}");
    assert!(!data.exists());
}

#[test]
fn a_setting_that_is_probably_a_mistake_stops_the_start() {
    let directory = TempDir::new().unwrap();
    let data = directory.path().join("data");
    for (arguments, reason) in [
        (
            &["log.retention.hour=-1"][..],
            "Did you mean log.retention.hours?",
        ),
        (
            &["super.users=User:admin"],
            "every client may do everything",
        ),
        (
            &["log.retention.ms=-1", "log.retention.ms=1"],
            "log.retention.ms has two values",
        ),
    ] {
        let mut command = server::command(&data, ANY_PORT);
        let output = server::refused(command.args(server::overrides(arguments)));
        let said = String::from_utf8(output.stderr).unwrap();
        assert!(said.contains(reason), "{said}");
        assert!(!data.exists());
    }
}

#[test]
fn formatting_with_a_file_for_zookeeper_says_how_to_configure_a_cluster() {
    let directory = TempDir::new().unwrap();
    let file = directory.path().join("server.properties");
    fs::write(&file, "broker.id=2\nzookeeper.connect=zk:2181").unwrap();
    let output = binary()
        .args([
            "storage",
            "format",
            "--cluster-id",
            "4L6g3nShT-eMCtK--X86sw",
            "--config",
        ])
        .arg(file)
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(1));
    let error = String::from_utf8(output.stderr).unwrap();
    assert!(error.contains("controller.quorum.voters="), "{error}");
}
