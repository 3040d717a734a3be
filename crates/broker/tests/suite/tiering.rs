//! Tiered storage, with a directory as the bucket.

#[cfg(feature = "cloud")]
mod damage;
mod hanging_store;
mod identity;
mod losses;
mod older_metadata;
mod support;

use std::fs;

use ottla_broker::{AdminDefaults, DryRun, DryRunScope, Options, StartError};
use ottla_client::{AlterConfig, admin::OffsetQuery};
use ottla_config::Sources;
use ottla_metrics::catalog;
use tempfile::TempDir;

use self::support::{TOPIC, Tiered, builder, eventually, files, partition};

const STORE_FAILURE: &str = "ottla_tiering_store_failure_seconds";

fn object_count(tiered: &Tiered) -> usize {
    let kinds = ["log", "indexes", "rsm-manifest"].into_iter();
    kinds.map(|it| files(&tiered.bucket(), it).len()).sum()
}

#[test]
fn records_move_to_the_bucket_and_survive_a_stop_and_a_crash() {
    let mut tiered = Tiered::start(1, |it| it);
    let local_start = tiered.fill();
    assert!(tiered.remote_segments() >= 3);
    eventually("the removal of the files", || {
        tiered.first_local_segment(1) >= Some(local_start)
    });
    assert_eq!(tiered.offset(OffsetQuery::Earliest), Some(0));
    assert!(tiered.offset(OffsetQuery::LatestTiered) >= Some(local_start - 1));
    assert_eq!(tiered.offset(OffsetQuery::Timestamp(1)), Some(0));
    tiered.assert_readable_from(0);

    tiered.cluster.restart().unwrap();
    tiered.assert_readable_from(0);
    tiered.fill();
    tiered.cluster.kill_node(1).unwrap();
    tiered.cluster.restart().unwrap();
    tiered.fill();
    tiered.assert_readable_from(0);
    tiered.cluster.stop().unwrap();
}

#[test]
fn the_metrics_follow_uploads_and_reads() {
    let mut tiered = Tiered::start(1, |it| it.set("log.retention.bytes", 100_000));
    tiered.fill();
    tiered.assert_readable_from(0);
    let of_topic = |name: &str| {
        let name = format!("kafka_server_brokertopicmetrics_{name}");
        tiered.samples(1).get(&name, &[("topic", TOPIC)])
    };
    eventually("sizes that match the bucket", || {
        let objects = files(&tiered.bucket(), "log");
        let sizes = objects.iter().map(|it| fs::metadata(it).unwrap().len());
        let bytes = f64::from(u32::try_from(sizes.sum::<u64>()).unwrap());
        let count = f64::from(u32::try_from(objects.len()).unwrap());
        of_topic("remotecopybytes_total") == Some(bytes)
            && of_topic("remotelogsizebytes") == Some(bytes)
            && of_topic("remotelogmetadatacount") == Some(count)
            && of_topic("remotecopylagsegments") == Some(0.0)
            && tiered.samples(1).sum("kafka_log_log_tiersize") == bytes
    });
    assert!(of_topic("remotefetchbytes_total") >= Some(7000.0));
    assert_eq!(of_topic("remotefetcherrors_total"), Some(0.0));
    let samples = tiered.samples(1);
    assert_eq!(samples.get("ottla_tiering_metadata_ready", &[]), Some(1.0));
    assert_eq!(samples.get(STORE_FAILURE, &[]), Some(0.0));
    assert!(samples.sum("ottla_tiering_cache_misses_total") > 0.0);
    for metric in catalog::tiering::SECTION.metrics {
        for name in metric.names.iter().map(|it| it.name) {
            let is_served = |name: &str| samples.0.contains_key(name);
            assert!(
                is_served(name) || is_served(&format!("{name}_count")),
                "{name}"
            );
        }
    }
}

#[test]
fn a_new_replica_skips_the_remote_segments_and_serves_them_as_leader() {
    let mut tiered = Tiered::start(1, |it| it.nodes(3));
    let local_start = tiered.fill();
    let new = (1..=3).find(|id| tiered.first_local_segment(*id).is_none());
    let new = new.unwrap();
    tiered.move_to(new);
    assert!(tiered.first_local_segment(new) >= Some(local_start));
    let restarts = "kafka_server_brokertopicmetrics_buildremotelogauxstaterequests_total";
    assert!(tiered.samples(new).get(restarts, &[]) >= Some(1.0));
    tiered.assert_readable_from(0);
    tiered.fill();
    tiered.assert_readable_from(0);
    tiered.cluster.stop().unwrap();
}

#[test]
fn followers_free_their_disks_and_take_over_the_history() {
    let mut tiered = Tiered::start(3, |it| it.nodes(3));
    for node in 1..=2 {
        tiered.fill();
        eventually("local deletion on all replicas", || {
            (1..=3).all(|id| tiered.first_local_segment(id) >= Some(tiered.end - 3))
        });
        tiered.cluster.stop_node(node).unwrap();
        // The stopped follower falls behind the leader's local start.
        tiered.fill();
        tiered.assert_readable_from(0);
        tiered.cluster.start_node(node).unwrap();
    }
    tiered.cluster.stop().unwrap();
}

#[test]
fn deleted_records_and_topics_leave_the_bucket() {
    let mut tiered = Tiered::start(1, |it| it);
    tiered.fill();
    let first = files(&tiered.bucket(), "log").remove(0);
    let deleted = tiered.admin(async |it| it.delete_records(&[(partition(), 4)]).await);
    assert_eq!(deleted[&partition()].as_ref().ok(), Some(&4));
    eventually("the deletion of the first segment", || !first.exists());
    tiered.assert_readable_from(4);

    let deleted = tiered.admin(async |it| it.delete_topics(&[TOPIC.to_owned()]).await);
    deleted.unwrap();
    eventually("an empty bucket", || object_count(&tiered) == 0);
    tiered.cluster.stop().unwrap();
}

#[test]
fn objects_that_cannot_be_deleted_hold_up_no_others() {
    let pool = "remote.log.manager.expiration.thread.pool.size";
    let mut tiered = Tiered::start(1, |it| it.set(pool, 1));
    tiered.produce(20);
    let local_start = tiered.fill();
    // One thread works on eight deletions at a time.
    let manifests = files(&tiered.bucket(), "rsm-manifest");
    let (locked, free) = (&manifests[..8], &manifests[8]);
    for path in locked {
        fs::remove_file(path).unwrap();
        fs::create_dir(path).unwrap();
    }
    let deleted = tiered.admin(async |it| it.delete_records(&[(partition(), local_start)]).await);
    assert!(deleted[&partition()].is_ok());
    eventually("the deletion of the next segment", || !free.exists());

    for path in locked {
        fs::remove_dir(path).unwrap();
    }
    eventually("the other deletions", || {
        locked.iter().all(|it| !it.with_extension("log").exists())
    });
}

#[test]
fn tiering_is_turned_off_only_with_the_deletion_of_its_objects() {
    let mut tiered = Tiered::start(1, |it| it);
    let local_start = tiered.fill();
    let key = "remote.storage.enable";
    for change in [AlterConfig::set(key, "false"), AlterConfig::delete(key)] {
        let error = tiered.alter(&[change]).unwrap_err().to_string();
        assert!(error.contains("without deleting remote data"), "{error}");
    }
    tiered.assert_readable_from(0);

    let consent = AlterConfig::set("remote.log.delete.on.disable", "true");
    tiered.alter(&[AlterConfig::delete(key), consent]).unwrap();
    eventually("an empty bucket", || object_count(&tiered) == 0);
    let start = tiered.offset(OffsetQuery::Earliest).unwrap();
    assert!(start >= local_start);

    tiered.alter(&[AlterConfig::set(key, "true")]).unwrap();
    tiered.fill();
    tiered.assert_readable_from(start);
}

#[test]
fn segments_stay_local_while_the_store_fails() {
    let mut tiered = Tiered::start(1, |it| it);
    let bucket = tiered.bucket();
    // The broker may have marked the bucket as its own by now, and would then refuse an empty one.
    let away = bucket.with_extension("away");
    fs::rename(&bucket, &away).unwrap();
    fs::write(&bucket, "a file in place of the directory").unwrap();
    tiered.produce(10);
    let failure = |tiered: &Tiered| tiered.samples(1).sum(STORE_FAILURE);
    eventually("a failure of the store", || failure(&tiered) > 0.2);
    assert_eq!(tiered.first_local_segment(1), Some(0));
    tiered.assert_readable_from(0);

    fs::remove_file(&bucket).unwrap();
    fs::rename(&away, &bucket).unwrap();
    tiered.fill();
    eventually("the end of the failure", || failure(&tiered) == 0.0);
    tiered.assert_readable_from(0);
}

#[test]
fn invalid_settings_of_the_store_stop_the_start_and_the_dry_run() {
    let directory = TempDir::new().unwrap();
    let (key, value) = ("rsm.config.chunk.size", "large");
    let error = builder(directory.path()).set(key, value).start();
    let error = error.unwrap_err().to_string();
    assert!(error.contains("chunk.size"), "{error}");

    let obstacles = |chunk_size: &str| {
        let url = format!("file://{}/bucket", directory.path().display());
        let overrides = [("ottla.tiering.url", &*url), (key, chunk_size)];
        let sources = Sources {
            overrides: overrides.map(|(key, it)| (key.into(), it.into())).into(),
            default_log_dir: format!("{}/data", directory.path().display()),
            ..Sources::default()
        };
        let options = Options {
            config: sources.load().unwrap().config,
            cluster_id: None,
            loggers: Default::default(),
        };
        let mut scope = DryRunScope::default();
        scope.skips_listeners = true;
        DryRun::of(&options, &AdminDefaults::default(), scope).obstacles
    };
    assert!(matches!(obstacles(value)[..], [StartError::Tiering { .. }]));
    assert!(obstacles("4194304").is_empty());
    assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 0);
}
