//! [`Floors`]: keeps the target from giving out a producer id or a schema id that the source has used.
//!
//! A client may outlive its cluster. If a new producer got its id, the records of one would count as duplicates of the
//! other's. The source has given out ids after its last backup, and so may another cluster that was restored from it.

use std::time::Duration;

use ottla_client::{
    Admin, AlterConfig, ClientError,
    protocol::messages::{InitProducerIdRequest, InitProducerIdResponse},
};
use ottla_types::system_topics::{PRODUCER_ID_FLOOR, SCHEMA_ID_FLOOR};
use tokio::time::{Instant, sleep};

use super::{Plan, effects::Inputs, steps::all_brokers, writer::retry};
use crate::{
    Context, Error,
    archive::{self, Archive},
};

/// The rate at which the floor rises, which is above that at which a cluster gives out producer ids. At this rate since
/// 1970, ids stay below the 48 bits that a restored batch has for them until the year 2108.
const PRODUCER_IDS_PER_MS: i64 = 64;
/// The room for the blocks of producer ids that brokers hold.
const PRODUCER_ID_GAP: i64 = 10_000_000;
const SCHEMA_ID_GAP: i32 = 10_000;
/// The time in which a broker must learn of the floor.
const FLOOR_TIMEOUT: Duration = Duration::from_secs(30);
const FLOOR_PAUSE: Duration = Duration::from_millis(50);

/// The new floors. `None` leaves one as it is.
#[derive(Debug, Default)]
pub(super) struct Floors {
    pub(super) producer: Option<i64>,
    pub(super) schema: Option<i32>,
}

/// A floor that grows with `now`, so each restore of a backup gets other ids. `known` is a next id of the source, with its time.
fn producer_floor(now: i64, known: Option<(i64, i64)>) -> i64 {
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

/// The highest floor of schema ids among the other clusters with a backup in the bucket.
async fn earlier_schema_floor(plan: &mut Plan, inputs: &Inputs<'_>) -> Result<i32, Error> {
    let mut floor = inputs.backup.map_or(0, |it| it.base.schema_id_floor);
    let ids = archive::backups(&plan.source.bucket)
        .await
        .context("list the backups")?;
    for id in ids
        .into_iter()
        .filter(|it| inputs.target.backup_id.as_ref() != Some(it))
    {
        let archive = Archive {
            bucket: plan.source.bucket.clone(),
            id,
        };
        let read = async {
            match archive.state_times().await?.last() {
                Some(time) => archive.root(*time).await.map(|it| it.schema_id_floor),
                None => Ok(0),
            }
        };
        match read.await {
            Ok(other) => floor = floor.max(other),
            Err(error) => plan.notes.push(format!(
                "The latest schema ids of the cluster {} are unknown: {error}.",
                archive.id
            )),
        }
    }
    Ok(floor)
}

impl Floors {
    /// Plans the floors. `highest_schema` is the highest id in the source's registry.
    pub(super) async fn plan(
        plan: &mut Plan,
        inputs: &Inputs<'_>,
        highest_schema: i32,
    ) -> Result<Self, Error> {
        let schema = earlier_schema_floor(plan, inputs)
            .await?
            .max(highest_schema)
            .saturating_add(SCHEMA_ID_GAP);
        let known = inputs
            .backup
            .and_then(|it| Some((it.base.next_producer_id?, it.base.time)));
        let producer = producer_floor(jiff::Timestamp::now().as_millisecond(), known);
        let present = |key| {
            plan.effects
                .steps
                .settings
                .get(key)
                .and_then(|it| it.trim().parse::<i64>().ok())
                .unwrap_or(0)
        };
        let floors = Self {
            producer: Some(producer.max(present(PRODUCER_ID_FLOOR))),
            schema: (i64::from(schema) > present(SCHEMA_ID_FLOOR)).then_some(schema),
        };
        if let Err(error) = inputs
            .admin
            .validate_configs(&all_brokers(), &floors.changes())
            .await
        {
            plan.obstacles.push(format!(
                "The ids of this cluster cannot be moved beyond those of the source, which needs AlterConfigs on the cluster: {error}"
            ));
        }
        Ok(floors)
    }

    fn changes(&self) -> Vec<AlterConfig> {
        let floors = [
            (PRODUCER_ID_FLOOR, self.producer),
            (SCHEMA_ID_FLOOR, self.schema.map(i64::from)),
        ];
        floors
            .iter()
            .filter_map(|it| Some(AlterConfig::set(it.0, it.1?.to_string())))
            .collect()
    }

    /// Sets the floors, and waits until each active broker has dropped the producer ids that it held.
    pub(super) async fn raise(&self, admin: &Admin) -> Result<(), Error> {
        let Some(floor) = self.producer else {
            return Ok(());
        };
        let altered = admin.alter_configs(&all_brokers(), &self.changes()).await;
        altered.context("raise the producer ids and schema ids")?;
        for broker in admin.brokers().await.context("list the brokers")? {
            let (id, deadline) = (broker.id, Instant::now() + FLOOR_TIMEOUT);
            let action = format!("get a producer id from broker {id}");
            while retry(async || next_producer_id(admin, id).await)
                .await
                .context(&action)?
                < floor
            {
                if Instant::now() >= deadline {
                    return Err(Error(format!(
                        "Broker {id} still gives out producer ids that the source may have used, so nothing was restored. All \
                         brokers and controllers need a release of Ottla that has the setting {PRODUCER_ID_FLOOR}."
                    )));
                }
                sleep(FLOOR_PAUSE).await;
            }
        }
        Ok(())
    }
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
