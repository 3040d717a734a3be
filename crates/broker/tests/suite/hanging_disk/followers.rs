//! A follower with a hanging disk.

use ottla_protocol::messages::create_topics_request::CreatableReplicaAssignment;

use super::*;

/// Runs `test` with a follower of all partitions, its home, and a client of their leader. No write with `acks=all` succeeds without
/// that follower.
fn with_follower(fetchers: &str, test: impl FnOnce(&Node, &Path, &mut Client)) {
    let leader = Broker::builder()
        .set("min.insync.replicas", 2)
        .start()
        .unwrap();
    let voters = leader
        .node(1)
        .unwrap()
        .config()
        .text("controller.quorum.voters")
        .unwrap();
    let settings = [
        ("node.id", "2"),
        ("process.roles", "broker"),
        ("listeners", "PLAINTEXT://127.0.0.1:0"),
        ("advertised.listeners", "PLAINTEXT://127.0.0.1:0"),
        ("controller.listener.names", "CONTROLLER"),
        ("controller.quorum.bootstrap.servers", ""),
        ("controller.quorum.voters", &voters),
        ("num.replica.fetchers", fetchers),
    ];
    let (home, disk) = (
        TempDir::new().unwrap(),
        StallingFileSystem::new(Arc::new(OsFileSystem)),
    );
    let follower = Node::start_in(
        disk,
        home.path(),
        Some(leader.cluster_id().to_owned()),
        &settings,
    );
    let mut client = Client(TcpStream::connect(leader.address(1).unwrap()).unwrap());
    client.0.set_read_timeout(Some(READ_TIMEOUT)).unwrap();
    let assignments = (0..PARTITIONS).map(|partition_index| CreatableReplicaAssignment {
        partition_index,
        broker_ids: vec![1, 2],
        ..CreatableReplicaAssignment::default()
    });
    let request = CreateTopicsRequest {
        topics: vec![CreatableTopic {
            name: "orders".into(),
            num_partitions: -1,
            replication_factor: -1,
            assignments: assignments.collect(),
            ..CreatableTopic::default()
        }],
        timeout_ms: 30_000,
        ..CreateTopicsRequest::default()
    };
    client.put(7, &request);
    client.take();
    for partition in 0..PARTITIONS {
        client.produce_when_served("orders", partition);
    }
    test(&follower, home.path(), &mut client);
    follower.broker.stop().unwrap();
}

#[test]
fn the_followers_on_the_other_disk_stay_in_sync() {
    for fetchers in ["1", "4"] {
        with_follower(fetchers, |follower, home, client| {
            let [slow, quick] = ["a", "b"].map(|name| partitions_in(&home.join(name)));
            assert_eq!(slow.len(), quick.len());
            let stall = follower.disk.stall(
                Call::Write,
                home.join("a").join(format!("orders-{}", slow[0])),
            );
            client.put_produce(1, slow[0], "hangs");
            client.produced();
            stall.wait_for_a_call();
            for partition in quick.iter().cycle().take(REQUESTS) {
                client.use_partition(-1, *partition);
            }
            stall.end();
        });
    }
}
