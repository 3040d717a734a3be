//! The retries of a patient bucket, on a paused clock.

use std::cell::Cell;

use ottla_tiering::{StoreCause, StoreError};

use crate::patience::Patience;

/// Whether a request that fails `failures` times succeeds, and the number of attempts.
async fn outcome(patience: &Patience, cause: StoreCause, failures: u32) -> (bool, u32) {
    let attempts = Cell::new(0);
    let request = || {
        attempts.set(attempts.get() + 1);
        std::future::ready(
            (attempts.get() > failures)
                .then_some(())
                .ok_or_else(|| StoreError::because(cause, "no")),
        )
    };
    (patience.run(request).await.is_ok(), attempts.get())
}

#[tokio::test(start_paused = true)]
async fn only_transient_errors_are_retried_and_an_outage_is_awaited_once() {
    let patience = Patience::default();
    assert_eq!(outcome(&patience, StoreCause::Busy, 20).await, (true, 21));
    assert_eq!(
        outcome(&patience, StoreCause::NoAnswer, 20).await,
        (true, 21)
    );
    assert_eq!(outcome(&patience, StoreCause::Refused, 1).await, (false, 1));
    assert!(!outcome(&patience, StoreCause::Busy, 100).await.0);
    assert_eq!(outcome(&patience, StoreCause::Busy, 100).await, (false, 1));
}

#[tokio::test(start_paused = true)]
async fn a_store_that_has_never_answered_is_given_up_early() {
    assert!(
        !outcome(&Patience::default(), StoreCause::NoAnswer, 10)
            .await
            .0
    );
}
