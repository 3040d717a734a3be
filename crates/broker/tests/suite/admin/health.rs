//! `/livez`, `/readyz` and `/syncz` through the life of a node.

use std::{sync::Arc, thread};

use ottla_broker::{AdminDefaults, Broker, Topic};
use ottla_client::{
    Admin, AlterConfig, ClientConfig, ConfigResource, ProduceRecord, Producer, ProducerConfig,
};
use ottla_storage::fs::{Call, OsFileSystem, StallingFileSystem};
use ottla_test_wait as wait;
use ottla_tls::Settings;
use tempfile::TempDir;

use super::support::{block_on, builder, free_address, get, get_until, options, try_get, url};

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
        let start = scope.spawn(|| {
            Broker::start_with(
                Arc::new(fs.clone()),
                options,
                &AdminDefaults::default(),
                || false,
            )
        });
        stall.wait_for_a_call();
        assert_eq!([&live, &metrics].map(|url| get(url).0), [200, 200]);
        assert_eq!(get(&ready), not_ready("opening its log directories"));
        assert_eq!(get(&format!("http://{address}/syncz?once")).0, 503);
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
    assert_eq!(get(&url("/syncz")).0, 503);
    let second = start(1);
    get_until(&url("/readyz"), |it| it == "ok\n");
    get_until(&url("/syncz"), |it| it == "ok\n");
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

#[test]
fn a_restarted_broker_is_in_sync_only_when_it_has_caught_up() {
    const THROTTLE: &str = "follower.replication.throttled.replicas";
    let topic = Topic::new("orders", 1).replication_factor(3);
    let builder = builder().nodes(3).topic_with(topic.set(THROTTLE, "*"));
    let builder = builder.set("replica.fetch.max.bytes", 1024);
    let builder = builder.set_on(1, "ottla.admin.listener", free_address());
    let mut cluster = builder.start().unwrap();
    let [ready, now, once] = ["/readyz", "/syncz", "/syncz?once"].map(|it| url(&cluster, it));
    assert_eq!(get(&url(&cluster, "/syncz?onse")).0, 400);
    get_until(&now, |it| it == "ok\n");
    cluster.stop_node(1).unwrap();

    let client = ClientConfig::new(&cluster.address(2).unwrap().to_string()).unwrap();
    let alter = |resource: ConfigResource, change: AlterConfig| {
        let admin = Admin::new(client.clone());
        block_on(admin.alter_configs(&resource, &[change])).unwrap();
    };
    block_on(async {
        let producer = Producer::new(client.clone(), ProducerConfig::default());
        let record = ProduceRecord {
            topic: "orders",
            value: Some(&[0; 50_000]),
            ..ProduceRecord::default()
        };
        for _ in 0..30 {
            producer.send(&record).await.unwrap().wait().await.unwrap();
        }
    });
    let rate = AlterConfig::set("follower.replication.throttled.rate", "1");
    alter(ConfigResource::new(ConfigResource::BROKER, ""), rate);
    thread::scope(|scope| {
        // The start returns when the replica is in sync.
        let start = scope.spawn(|| cluster.start_node(1));
        wait::until("the admin listener answers", || {
            try_get(&Settings::default(), &ready, None).is_ok() || start.is_finished()
        });
        get_until(&ready, |it| it == "ok\n");
        // The other replicas are those of the offsets topic.
        let behind = get_until(&now, |it| it.starts_with("not in sync: 1 of "));
        assert_eq!(get(&once), (503, behind));
        alter(
            ConfigResource::topic("orders"),
            AlterConfig::delete(THROTTLE),
        );
        get_until(&once, |it| it == "ok\n");
        start.join().unwrap().unwrap();
    });

    // Without the quorum, the node cannot know its ISRs, but it still serves clients.
    cluster.kill_node(2).unwrap();
    cluster.kill_node(3).unwrap();
    get_until(&now, |it| it.contains("no leader of the metadata quorum"));
    assert_eq!([&ready, &once].map(|it| get(it).0), [200, 200]);
    cluster.kill_node(1).unwrap();
}
