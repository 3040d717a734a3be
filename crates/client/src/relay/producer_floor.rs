//! Keeps a cluster from giving out a producer id that another cluster, whose records it receives, has used.

use std::time::Duration;

use ottla_protocol::messages::{InitProducerIdRequest, InitProducerIdResponse};
use ottla_types::system_topics::PRODUCER_ID_FLOOR;
use tokio::time::{Instant, sleep};

use super::{Context as _, Endpoint, Failure, writer::retry};
use crate::{Admin, ClientError};

/// The rate at which the floor rises, which is above that at which a cluster gives out producer ids. At this rate since
/// 1970, ids stay below the 48 bits that a restored batch has for them until the year 2108.
const PRODUCER_IDS_PER_MS: i64 = 64;
/// The room for the blocks of producer ids that brokers hold.
const PRODUCER_ID_GAP: i64 = 10_000_000;
/// The time in which a broker must learn of the floor.
const FLOOR_TIMEOUT: Duration = Duration::from_secs(30);
const FLOOR_PAUSE: Duration = Duration::from_millis(50);

/// A floor that grows with `now`, so each restore of a backup gets other ids. `known` is a next id of the source, with its time.
#[must_use]
pub fn producer_floor(now: i64, known: Option<(i64, i64)>) -> i64 {
    let after = |(id, time): (i64, i64)| {
        id.saturating_add(
            now.saturating_sub(time)
                .max(0)
                .saturating_mul(PRODUCER_IDS_PER_MS),
        )
    };
    known
        .map_or(0, after)
        .max(after((0, 0)))
        .saturating_add(PRODUCER_ID_GAP)
}

/// Waits until each active broker has dropped the producer ids below `floor`. `undone` follows "nothing was" in the error.
///
/// # Errors
/// When a broker cannot be asked, or does not know the floor.
pub async fn wait_for_floor(admin: &Admin, floor: i64, undone: &str) -> Result<(), Failure> {
    for broker in admin
        .brokers()
        .await
        .context_at(admin, "list the brokers")?
    {
        let (id, deadline) = (broker.id, Instant::now() + FLOOR_TIMEOUT);
        let action = format!("get a producer id from broker {id}");
        let endpoint = Endpoint::Broker(admin.cluster().config().bootstrap.clone(), id);
        while retry(async || next_producer_id(admin, id).await)
            .await
            .context_at(endpoint.clone(), &action)?
            < floor
        {
            if Instant::now() >= deadline {
                return Err(Failure::new(format!(
                    "Broker {id} still gives out producer ids that the source may have used, so nothing was {undone}. All \
                         brokers and controllers need a release of Ottla that has the setting {PRODUCER_ID_FLOOR}."
                )).at(endpoint));
            }
            sleep(FLOOR_PAUSE).await;
        }
    }
    Ok(())
}

async fn next_producer_id(admin: &Admin, broker: i32) -> Result<i64, ClientError> {
    let request = InitProducerIdRequest {
        transactional_id: None,
        ..InitProducerIdRequest::default()
    };
    let reply = admin.cluster().node(broker).await?.call(&request).await?;
    let response = reply.decode(InitProducerIdResponse::decode)?;
    ClientError::check(response.error_code, None)?;
    Ok(response.producer_id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_restore_gets_producer_ids_of_its_own() {
        let now = 1_800_000_000_000;
        let first = producer_floor(now, None);
        assert!((1 << 46..1 << 48).contains(&first));
        assert!(producer_floor(now + 60_000, Some((5000, now))) > first + 1_000_000);
        // The clock of the next restore is behind.
        let second = producer_floor(now - 60_000, Some((first + 5000, now)));
        assert!(second > first + PRODUCER_ID_GAP);
        assert!(producer_floor(now + 60_000, Some((first + 5000, now))) > second + 1_000_000);
    }
}
