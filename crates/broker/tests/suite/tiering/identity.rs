//! Locations that are not the cluster's bucket.

use std::fs;

use ottla_client::{AlterConfig, ConfigResource, admin::OffsetQuery};

use super::{
    STORE_FAILURE,
    support::{Tiered, eventually},
};

/// Leaves an empty mount point, and writes records that cannot be uploaded.
fn lose_bucket(tiered: &mut Tiered) {
    fs::rename(tiered.bucket(), tiered.bucket().with_extension("disk")).unwrap();
    fs::create_dir(tiered.bucket()).unwrap();
    tiered.produce(10);
    await_refusal(tiered);
}

fn await_refusal(tiered: &Tiered) {
    eventually("the refusal", || tiered.samples(1).sum(STORE_FAILURE) > 0.0);
    assert_eq!(fs::read_dir(tiered.bucket()).unwrap().count(), 0);
}

#[test]
fn an_empty_mount_point_gets_no_uploads_before_or_after_a_restart() {
    let mut tiered = Tiered::start(1, |it| it);
    tiered.fill();
    lose_bucket(&mut tiered);
    tiered.cluster.restart().unwrap();
    await_refusal(&tiered);
    fs::rename(tiered.bucket().with_extension("disk"), tiered.bucket()).unwrap();
    tiered.fill();
    tiered.assert_readable_from(0);
}

#[test]
fn an_operator_can_replace_a_lost_bucket() {
    let mut tiered = Tiered::start(1, |it| it);
    let local_start = tiered.fill();
    lose_bucket(&mut tiered);
    let defaults = ConfigResource::new(ConfigResource::BROKER, "");
    let change = [AlterConfig::set("ottla.tiering.bucket.id", "new")];
    tiered
        .admin(async |it| it.alter_configs(&defaults, &change).await)
        .unwrap();
    tiered.fill();
    assert!(tiered.offset(OffsetQuery::LatestTiered) > Some(local_start));
}
