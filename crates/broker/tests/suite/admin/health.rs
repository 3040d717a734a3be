//! `/livez` and `/readyz` through the life of a node.

use std::{sync::Arc, thread};

use ottla_broker::Broker;
use ottla_storage::fs::{Call, OsFileSystem, StallingFileSystem};
use ottla_tls::Settings;
use tempfile::TempDir;

use super::support::{free_address, get, get_until, options, try_get};

#[test]
fn a_node_is_alive_but_not_ready_while_it_starts_and_stops() {
    let (directory, address) = (TempDir::new().unwrap(), free_address());
    let fs = StallingFileSystem::new(Arc::new(OsFileSystem));
    let options = options(directory.path(), &[("ottla.admin.listener", &address)]);
    let [live, ready, metrics] =
        ["livez", "readyz", "metrics"].map(|it| format!("http://{address}/{it}"));
    let not_ready = |reason: &str| (503, format!("not ready: the node is {reason}\n"));
    thread::scope(|scope| {
        let stall = fs.stall(Call::Open, directory.path());
        let start = scope.spawn(|| Broker::start_on(Arc::new(fs.clone()), options));
        stall.wait_for_a_call();
        assert_eq!([&live, &metrics].map(|url| get(url).0), [200, 200]);
        assert_eq!(get(&ready), not_ready("opening its log directories"));
        stall.end();
        let broker = start.join().unwrap().unwrap();
        get_until(&ready, |it| it == "ok\n");

        let stall = fs.stall(Call::Sync, directory.path());
        let stop = scope.spawn(|| broker.stop());
        get_until(&ready, |it| it != "ok\n");
        assert_eq!(get(&ready), not_ready("shutting down"));
        assert_eq!(get(&live).0, 200);
        stall.end();
        let _stopped = stop.join().unwrap().unwrap();
        assert!(try_get(&Settings::default(), &live, None).is_err());
    });
}

#[test]
fn a_controller_is_ready_only_with_a_quorum() {
    let directories = [(); 2].map(|()| TempDir::new().unwrap());
    let addresses = [(); 2].map(|()| free_address());
    let start = |index: usize| {
        let settings = [
            ("process.roles", "controller"),
            ("node.id", &index.to_string()),
            ("listeners", &format!("CONTROLLER://{}", addresses[index])),
            ("controller.quorum.bootstrap.servers", ""),
            (
                "controller.quorum.voters",
                &format!("0@{},1@{}", addresses[0], addresses[1]),
            ),
            ("controller.quorum.fetch.timeout.ms", "500"),
            ("controller.quorum.election.timeout.ms", "200"),
            ("ottla.admin.listener", "127.0.0.1:0"),
        ];
        let mut options = options(directories[index].path(), &settings);
        options.cluster_id = Some("q1Sh-9_ISia_zwGINzRvyQ".to_owned());
        Broker::start(options).unwrap()
    };
    let first = start(0);
    let url = |path: &str| format!("{}{path}", first.admin_url().unwrap());
    let no_leader = "not ready: the metadata quorum has no leader\n";
    assert_eq!(get(&url("/readyz")), (503, no_leader.to_owned()));
    let second = start(1);
    get_until(&url("/readyz"), |it| it == "ok\n");
    for path in ["/", "/metrics/cluster"] {
        let (status, text) = get(&url(path));
        assert!(
            status == 404 && text.contains("only a controller"),
            "{text}"
        );
    }
    drop(second);
    get_until(&url("/readyz"), |it| it == no_leader);
}
