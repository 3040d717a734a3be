//! Producer ids and schema ids of a lost cluster and of its successor.

use ottla_client::{
    Admin, ErrorCode,
    protocol::messages::{InitProducerIdRequest, InitProducerIdResponse},
    relay::produce_once,
};
use ottla_records::{BatchBuilder, ProducerEpoch, ProducerId, RecordDraft, WallMs};
use serde_json::json;
use tempfile::TempDir;

use super::{
    now,
    site::{Site, record},
    target::{assert_has, copy_schemas, register, with_orders},
};
use crate::{replicas::block_on, tiering::until};

fn producer_id(site: &Site) -> i64 {
    let request = InitProducerIdRequest {
        transactional_id: None,
        ..InitProducerIdRequest::default()
    };
    until(|| {
        block_on(async {
            let admin = Admin::new(site.client());
            admin.describe_all_partitions().await.unwrap();
            let reply = admin
                .cluster()
                .node(1)
                .await
                .unwrap()
                .call(&request)
                .await
                .unwrap();
            let response = reply.decode(InitProducerIdResponse::decode).unwrap();
            (response.producer_id >= 0)
                .then_some(response.producer_id)
                .ok_or_else(|| format!("{response:?}"))
        })
    })
}

/// Writes one record as an idempotent producer.
fn append(
    site: &Site,
    producer: i64,
    sequence: i32,
    value: &str,
) -> Result<i64, Option<ErrorCode>> {
    let mut batch = BatchBuilder::new().producer(ProducerId(producer), ProducerEpoch(0), sequence);
    batch.append(&RecordDraft::new(
        WallMs(now()),
        None,
        Some(value.as_bytes()),
    ));
    let batch = batch.build().unwrap();
    block_on(async {
        let admin = Admin::new(site.client());
        let id = admin.describe_all_partitions().await.unwrap().topics["orders"].id;
        let connection = admin.cluster().node(1).await.unwrap();
        produce_once(
            &connection,
            "orders",
            id,
            0,
            &batch,
            site.client().request_timeout,
        )
        .await
        .map_err(|error| error.code())
    })
}

#[test]
fn no_id_of_a_lost_cluster_is_given_out_again() {
    let bucket = TempDir::new().unwrap();
    let mut site = with_orders(Site::start(1, bucket.path(), ""));
    let mut expected = vec!["a", "b", "c"];
    for schema_floor in [10_000, 20_000] {
        let survivor = producer_id(&site);
        append(&site, survivor, 0, "before").unwrap();
        site.await_backup("orders");
        let (_, answer) = site.restore_json("--topic orders --as unused");
        let backup = answer["plan"]["backup"]["id"].as_str().unwrap();
        site.lose();

        site = Site::start(1, bucket.path(), "");
        let early = producer_id(&site);
        assert!(early > 1 << 46 && early != survivor, "{early} {survivor}");
        let (code, answer) = site.restore_json(&format!("--backup={backup} --execute"));
        assert_eq!(
            (code, &answer["plan"]["schemaIdFloor"]),
            (0, &json!(schema_floor)),
            "{answer:#}"
        );
        site.ok("restore --enable-retention --execute");
        let newcomer = producer_id(&site);
        assert!(newcomer > survivor.max(early), "{newcomer} {survivor}");
        append(&site, newcomer, 0, "new").unwrap();
        append(&site, newcomer, 1, "newer").unwrap();
        append(&site, survivor, 1, "after").unwrap();
        append(&site, early, 0, "early").unwrap();
        expected.extend(["before", "new", "newer", "after", "early"]);
        assert_eq!(site.values("orders", 0), expected);
    }
    assert_eq!(register(&site, "orders-value", "int"), 20_001);
    site.lose();
}

#[test]
fn a_batch_with_a_shared_id_is_no_duplicate_unless_it_has_the_same_records() {
    let bucket = TempDir::new().unwrap();
    let old = with_orders(Site::start(1, bucket.path(), ""));
    old.await_backup("orders");
    old.lose();

    // Without a backup, ids start at 0, as they did in a lost cluster of an earlier release.
    let new = Site::start(1, bucket.path(), "ottla.backup.enable=false\n");
    assert_eq!(producer_id(&new), 0);
    assert_has(
        &new.restore("--execute").ok(),
        &["Restart any producer", "copies it again"],
    );
    let refused = Err(Some(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER));
    let outcomes = ["survivor", "newcomer", "survivor"].map(|it| append(&new, 0, 0, it));
    assert_eq!(outcomes, [Ok(3), refused, Ok(3)]);
    // A later id has one owner, so its sequence numbers decide, as in Apache Kafka.
    let later = producer_id(&new);
    assert_eq!(
        ["x", "y"].map(|it| append(&new, later, 0, it)),
        [Ok(4), Ok(4)]
    );
    new.lose();
}

#[test]
fn a_colliding_schema_id_in_any_partition_is_an_obstacle() {
    let bucket = TempDir::new().unwrap();
    let old = Site::start(1, bucket.path(), "ottla.backup.all.topics=true\n");
    old.ok("topics --create --topic orders --partitions 6");
    old.ok("topics --create --topic plain");
    assert_eq!(register(&old, "shop.Order", "int"), 1);
    old.produce((0..6).map(|it| record("orders", it, "text")));
    old.produce([
        record("orders", 5, "\0\0\0\0\x01\x02"),
        record("plain", 0, "text"),
    ]);
    old.await_backup("orders");
    old.lose();

    let new = Site::start(1, bucket.path(), "");
    assert_eq!(register(&new, "salaries-value", "float"), 1);
    let refused = new.restore("--topic orders --execute");
    assert_has(
        &refused.out,
        &["uses the schema ids 1.", "--topic _schemas --as"],
    );
    assert_eq!(refused.code, Some(1));
    assert!(!new.ok("topics --list").contains("orders"));
    new.restore("--topic plain").ok();
    copy_schemas(&new, &refused.out);
    assert_eq!(new.restore("--topic orders --execute").code, Some(3));
    assert_eq!(new.values("orders", 5).len(), 2);
    new.lose();
}
