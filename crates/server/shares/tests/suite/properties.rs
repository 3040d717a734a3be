//! Share partitions beside a model that has an entry for each record; and the merging of stored states.

use std::collections::BTreeMap;

use ottla_shares::{DeliveryState, StateBatch, merge};
use ottla_types::Offset;
use proptest::{collection::vec, prelude::*};

use crate::model;

fn batches() -> impl Strategy<Value = Vec<StateBatch>> {
    let batch = (0i64..40, -1i64..12, 0i8..5, 0i16..4);
    let batch = batch.prop_map(|(first, len, state, delivery_count)| StateBatch {
        first_offset: Offset(first),
        last_offset: Offset(first + len),
        state: DeliveryState(state),
        delivery_count,
    });
    vec(batch, 0..12)
}

/// Delivery count and state of each offset: the highest wins.
fn by_offset(batches: &[StateBatch]) -> BTreeMap<i64, (i16, i8)> {
    let mut states = BTreeMap::new();
    for batch in batches {
        for offset in batch.first_offset.0..=batch.last_offset.0 {
            let state = states.entry(offset).or_insert((i16::MIN, i8::MIN));
            *state = (*state).max((batch.delivery_count, batch.state.0));
        }
    }
    states
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(2000) })]

    #[test]
    fn merging_does_not_depend_on_the_order(
        (mut given, shuffled) in batches().prop_flat_map(|all| (Just(all.clone()), Just(all).prop_shuffle())),
        at in 0usize..12,
    ) {
        let expected = merge(&given, &[]);
        let (left, right) = shuffled.split_at(at.min(shuffled.len()));
        prop_assert_eq!(&merge(&merge(left, &[]), right), &expected);
        let one_by_one = shuffled.iter().fold(Vec::new(), |merged, one| merge(&merged, &[*one]));
        prop_assert_eq!(&one_by_one, &expected);
        given.retain(|batch| batch.first_offset <= batch.last_offset);
        prop_assert_eq!(by_offset(&expected), by_offset(&given));
        for pair in expected.windows(2) {
            prop_assert!(pair[0].last_offset < pair[1].first_offset);
            let is_next = pair[0].last_offset.next() == pair[1].first_offset;
            let rank = |batch: &StateBatch| (batch.delivery_count, batch.state);
            prop_assert!(!is_next || rank(&pair[0]) != rank(&pair[1]));
        }
    }

    #[test]
    fn ranges_behave_like_single_records(
        log in vec((1i64..12, 0u8..8), 1..12),
        limit in 2i16..8,
        locks in 1i64..40,
        steps in vec(any::<[u8; 4]>(), 0..60),
    ) {
        model::compare(&log, limit, locks, &steps);
    }
}
