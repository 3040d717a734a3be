//! Plans beside damaged records, tiered storage and internal topics.

use ottla_client::{
    admin::scrub::{DamagedRange, ScrubReport, SetAsideRecords},
    internal::coordinator_topics::OFFSETS,
};
use ottla_types::{Offset, PartitionIndex};

use super::{GIB, held, with_new_broker};
use crate::balance::Goal;

#[test]
fn no_move_copies_damaged_records_or_deletes_those_that_were_set_aside() {
    let mut cluster = with_new_broker(&[("t", GIB, 0)]);
    let range = |index, is_lost| {
        DamagedRange::new(
            "t".into(),
            PartitionIndex(index),
            Offset(1),
            Offset(2),
            is_lost,
        )
    };
    // Broker 0 leads the partitions 0, 3 and 6, and follows in 2.
    let mut report = ScrubReport::default();
    report.damaged = vec![range(0, true), range(2, false), range(3, false)];
    report.set_aside = vec![SetAsideRecords::new("t".into(), PartitionIndex(6), 1)];
    cluster.damage.add(0, &report);
    let factor = |it| {
        Goal::balance()
            .for_topics(["t"])
            .with_replication_factor(Some(it))
    };
    for (goal, expected) in [
        (Goal::balance(), &[0, 2, 3, 6][..]),
        (factor(1), &[0, 2, 3, 6]),
        (factor(3), &[0, 3]),
        (Goal::drain([0]), &[0, 3, 6]),
        (Goal::drain([1]), &[0, 3]),
    ] {
        let plan = cluster.plan(&goal).unwrap();
        let left = Vec::from_iter(plan.damaged.iter().map(|it| it.partition.0));
        assert_eq!(left, expected, "{goal:?}");
        assert!(!plan.moves.is_empty());
        assert!(
            plan.moves
                .iter()
                .all(|it| !plan.damaged.contains(&it.partition))
        );
    }
}

#[test]
fn a_broker_without_tiered_storage_gets_no_tiered_replica() {
    let mut cluster = with_new_broker(&[("cold", GIB, 0), ("plain", GIB, 0)]);
    cluster.restrictions.remote_topics.insert("cold".into());
    cluster.restrictions.without_tiering.push(3);
    for goal in [Goal::balance(), Goal::drain([0])] {
        let plan = cluster.plan(&goal).unwrap();
        assert_eq!(held(&cluster, &plan, "cold")[3], 0);
        assert!(plan.warnings().concat().contains("tiered storage is off"));
    }
    let plan = cluster
        .plan(&Goal::balance().for_topics(["plain"]))
        .unwrap();
    assert_eq!(held(&cluster, &plan, "plain"), [6; 4]);
}

#[test]
fn a_drain_warns_if_it_leaves_too_few_brokers_for_an_internal_topic() {
    let mut cluster = with_new_broker(&[("t", GIB, 0)]);
    cluster.restrictions.uncreated.push((OFFSETS, 3));
    let warnings = |goal| cluster.plan(&goal).unwrap().warnings().concat();
    assert_eq!(warnings(Goal::drain([0])), "");
    assert!(warnings(Goal::drain([0, 1])).contains("offsets.topic.replication.factor=3"));
}
