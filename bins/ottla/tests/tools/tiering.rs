//! What operators see of tiered storage: `tiering audit`, `health`, plans, and the console's pages.

mod evidence;

use std::{
    fs,
    io::{Read as _, Write as _},
    net::TcpStream,
    path::{Path, PathBuf},
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::Duration,
};

pub(crate) use ottla_test_wait::retry as until;
use serde_json::{Value, json};

use crate::{
    health::verdict,
    replicas::{produce, tool},
    server::{cluster::Cluster, tool::run},
};

const CATALOGUE: &str = "__remote_log_metadata";
/// A segment has room for one record of this size.
const RECORD_BYTES: usize = 600_000;

/// Creates a topic on broker 1 whose records leave the disk once they are uploaded.
fn create(cluster: &Cluster, name: &str, setting: &str) {
    let settings =
        format!("remote.storage.enable=true segment.bytes=1048576 local.retention.ms=1 {setting}");
    let options = String::from_iter(settings.split(' ').map(|it| format!(" --config {it}")));
    tool(
        cluster,
        &format!("topics --create --topic {name} --replica-assignment 1{options}"),
    )
    .ok();
}

fn await_offset(cluster: &Cluster, topic: &str, time: &str, least: i64) {
    until(|| {
        let out = tool(
            cluster,
            &format!("get-offsets --topic {topic} --time {time}"),
        )
        .out;
        let offset = out
            .trim()
            .rsplit(':')
            .next()
            .and_then(|it| it.parse::<i64>().ok());
        offset.filter(|it| *it >= least).ok_or(out)
    });
}

/// The exit code, the causes and the whole answer.
fn audit(cluster: &Cluster, options: &str) -> (i32, String, Value) {
    let line = format!("tiering audit --server-config node-1.properties --output json {options}");
    let ran = tool(cluster, &line);
    let answer: Value = serde_json::from_str(&ran.out).unwrap_or_else(|_| panic!("{ran:?}"));
    let causes = answer["findings"].as_array().unwrap().iter();
    let causes = Vec::from_iter(causes.filter_map(|it| it["cause"].as_str()));
    (ran.code.unwrap(), causes.join(" "), answer)
}

#[track_caller]
fn expect(cluster: &Cluster, options: &str, expected: (i32, &str)) -> Value {
    let (code, causes, answer) = audit(cluster, options);
    assert_eq!((code, &*causes), expected, "{answer:#}");
    answer
}

/// The files below `directory`, in order.
fn files(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory)
        .unwrap()
        .map(|it| it.unwrap().path());
    let mut all =
        Vec::from_iter(entries.flat_map(|it| if it.is_dir() { files(&it) } else { vec![it] }));
    all.sort();
    all
}

/// The response of node 1's console to a GET, or to a POST of `form`.
pub(crate) fn console(cluster: &Cluster, path: &str, form: Option<&str>) -> String {
    let settings = fs::read_to_string(cluster.directory().join("node-1.properties")).unwrap();
    let address = settings
        .lines()
        .find_map(|it| it.strip_prefix("ottla.admin.listener="));
    let (method, body) = form.map_or(("GET", ""), |it| ("POST", it));
    let mut stream = TcpStream::connect(address.unwrap()).unwrap();
    let head = format!("{method} {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close");
    write!(
        stream,
        "{head}\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    )
    .unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    response
}

#[track_caller]
fn await_page(cluster: &Cluster, path: &str, words: &[&str]) -> String {
    until(|| {
        let page = console(cluster, path, None);
        if words.iter().all(|it| page.contains(it)) {
            Ok(page)
        } else {
            Err(page)
        }
    })
}

#[test]
fn health_plans_and_pages_know_tiered_topics_and_protect_the_catalogue() {
    if ottla_test_wait::skip_without_free_disk() {
        return;
    }
    let cluster = Cluster::up("--nodes 2 --tiered");
    create(&cluster, "cold", "retention.ms=-1");
    tool(&cluster, "topics --create --topic plain").ok();
    produce(cluster.bootstrap(), ("cold", 1), RECORD_BYTES, |it| it < 4);
    await_offset(&cluster, "cold", "earliest-local", 4);

    let (_, health) = verdict(cluster.bootstrap(), "", "Healthy.");
    assert_eq!(
        health["checks"][6]["detail"],
        "1 tiered partition with 2.3 MiB in the bucket"
    );
    let plan = tool(&cluster, "drain 1 --topics cold").ok();
    assert!(
        plan.contains("For tiered topics (cold), Ottla copies only"),
        "{plan}"
    );

    let list = await_page(&cluster, "/topics", &["Remote: 2.3 MiB", "/topics/plain"]);
    assert!(
        !list.contains(CATALOGUE) && list.matches("Remote:").count() == 1,
        "{list}"
    );
    await_page(&cluster, "/topics?show=internal", &[CATALOGUE]);
    await_page(
        &cluster,
        "/topics/cold/summary",
        &[r#""remote":"2.3 MiB""#, r#""uploadLag":"None""#],
    );
    await_page(&cluster, "/topics/plain/summary", &[r#""remote":null"#]);
    await_page(
        &cluster,
        "/topics/cold/partitions",
        &["Remote size", "<strong>2.3 MiB</strong>"],
    );
    assert!(
        !await_page(&cluster, "/topics/plain/partitions", &["End offset"]).contains("Remote size")
    );
    assert!(!await_page(&cluster, "/unused", &["200 OK"]).contains(CATALOGUE));

    let manage = await_page(
        &cluster,
        &format!("/topics/{CATALOGUE}/manage"),
        &["out of reach"],
    );
    assert!(!manage.contains("Delete topic"), "{manage}");
    let other = await_page(&cluster, "/topics/plain/manage", &["Delete topic"]);
    let token = other
        .split(r#"name="csrf" value=""#)
        .nth(1)
        .and_then(|it| it.split('"').next());
    let form = format!("csrf={}&partitions=9", token.unwrap());
    for action in ["delete", "purge", "add-partitions"] {
        let refusal = console(
            &cluster,
            &format!("/topics/{CATALOGUE}/{action}"),
            Some(&form),
        );
        assert!(
            refusal.starts_with("HTTP/1.1 400") && refusal.contains("out of reach"),
            "{refusal}"
        );
    }

    let moved = tool(&cluster, "drain 1 --topics cold --execute").ok();
    assert!(
        moved.contains("; tiered topics copy only what is not uploaded."),
        "{moved}"
    );
    tool(
        &cluster,
        "configs --alter --topic plain --add-config ottla.restore.in.progress=true",
    )
    .ok();
    await_page(&cluster, "/topics", &[">being restored</span>"]);
    await_page(&cluster, "/topics/plain/summary", &["is being restored"]);
    verdict(
        cluster.bootstrap(),
        "",
        "Degraded: 1 topic is being restored and refuses writes.",
    );
    let deleted = tool(&cluster, "topics --delete --topic .*a.*");
    assert!(deleted.err.contains("is left unchanged"), "{deleted:?}");
    let left = tool(&cluster, "topics --list --output json").json();
    assert_eq!(left, json!([CATALOGUE, "cold"]));
}

#[test]
fn an_audit_finds_each_fault_of_the_bucket_and_the_catalogue() {
    let cluster = Cluster::up("--nodes 1 --tiered");
    create(&cluster, "cold", "retention.ms=-1");
    produce(cluster.bootstrap(), ("cold", 1), RECORD_BYTES, |it| it < 3);
    await_offset(&cluster, "cold", "earliest-local", 3);
    let bucket = cluster.directory().join("bucket");
    let objects = files(&bucket);
    let healthy = expect(&cluster, "--verify-data", (0, ""));
    assert_eq!(
        healthy["checks"][1]["detail"],
        "3 segments with 1.7 MiB read and verified"
    );
    assert_eq!(files(&bucket), objects);

    let elsewhere = format!("tiering audit --bucket file://{}/none", bucket.display());
    let unlisted = tool(&cluster, &elsewhere);
    assert!(
        unlisted.code == Some(1) && unlisted.out.contains("The bucket was not listed"),
        "{unlisted:?}"
    );
    fs::write(bucket.join("notes"), "").unwrap();
    expect(&cluster, "", (0, "unknown-object"));
    fs::remove_file(bucket.join("notes")).unwrap();

    let logs = Vec::from_iter(
        objects
            .iter()
            .filter(|it| it.extension().is_some_and(|it| it == "log")),
    );
    let mut data = fs::read(logs[1]).unwrap();
    data[1000] ^= 1;
    fs::write(logs[1], &data).unwrap();
    expect(&cluster, "", (0, ""));
    let damaged = expect(&cluster, "--verify-data", (4, "damaged-object"));
    assert_eq!(damaged["findings"][0]["items"][0]["firstOffset"], 1);
    fs::write(logs[1], &data[..1000]).unwrap();
    fs::remove_file(logs[2]).unwrap();
    expect(&cluster, "", (4, "missing-object damaged-object"));

    let purge = |index| json!({"topic": CATALOGUE, "partition": index, "offset": -1});
    let purge = json!({"version": 1, "partitions": [purge(0), purge(1), purge(2)]});
    fs::write(cluster.directory().join("purge"), purge.to_string()).unwrap();
    let refusal = tool(&cluster, "delete-records --offset-json-file purge").err;
    let (_, way_round) = refusal.split_once("first run: ottla ").unwrap();
    tool(&cluster, way_round).ok();
    tool(&cluster, "delete-records --offset-json-file purge").ok();
    let lost = expect(&cluster, "", (4, "gap unknown-object"));
    let gap = json!([{"topic": "cold", "partition": 0, "firstOffset": 0, "lastOffset": 2}]);
    assert_eq!(lost["findings"][0]["items"], gap);
    for options in [
        "",
        "--bucket file:///a --server-config b",
        "--bucket file:///a --grace-ms x",
    ] {
        let line = format!("tiering audit {options} --bootstrap-server {{B}}");
        assert_eq!(run(cluster.bootstrap(), &line).code, Some(2), "{options}");
    }
}

#[test]
fn an_audit_finds_no_fault_while_segments_are_uploaded_and_expire() {
    let cluster = Cluster::up("--nodes 1 --tiered");
    create(&cluster, "busy", "retention.bytes=6000000");
    until(|| {
        tool(&cluster, "topics --list")
            .out
            .contains(CATALOGUE)
            .then_some(())
            .ok_or_else(String::new)
    });
    let is_produced = AtomicBool::new(false);
    thread::scope(|scope| {
        let producer = scope.spawn(|| {
            let goes_on = |rounds| {
                thread::park_timeout(Duration::from_millis(50));
                rounds < 2000 && !is_produced.load(Ordering::Relaxed)
            };
            produce(cluster.bootstrap(), ("busy", 1), RECORD_BYTES, goes_on)
        });
        let mut faults = Vec::new();
        // The audits go on until the log start has moved twice.
        let mut starts = std::collections::BTreeSet::new();
        while starts.len() < 3 && !producer.is_finished() {
            let (code, causes, answer) = audit(&cluster, "--verify-data");
            faults.extend((code != 0 || !causes.is_empty()).then_some(answer));
            starts.insert(tool(&cluster, "get-offsets --topic busy --time earliest").out);
        }
        is_produced.store(true, Ordering::Relaxed);
        assert_eq!((faults, starts.len()), (Vec::new(), 3));
    });
}

#[test]
fn a_search_does_not_skip_remote_records_that_come_late() {
    let cluster = Cluster::up("--nodes 1 --tiered");
    create(&cluster, "cold", "retention.ms=-1");
    produce(cluster.bootstrap(), ("cold", 1), RECORD_BYTES, |it| it < 3);
    await_offset(&cluster, "cold", "earliest-local", 3);
    let quota = "remote.log.manager.fetch.max.bytes.per.second=1";
    tool(
        &cluster,
        &format!("configs --alter --broker 1 --add-config {quota}"),
    )
    .ok();
    let ran = until(|| {
        let ran = tool(&cluster, "search cold --key none");
        let is_whole = ran.err.starts_with("0 matches in 3 of 3 offsets");
        if is_whole { Err(ran.err) } else { Ok(ran) }
    });
    assert!(ran.err.contains("is in the object store"), "{ran:?}");
    assert_ne!(ran.code, Some(0));
}
