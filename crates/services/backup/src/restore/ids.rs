//! [`Floors`]: keeps the target from giving out a producer id or a schema id that the source has used.
//!
//! A client may outlive its cluster. If a new producer got its id, the records of one would count as duplicates of the
//! other's. The source has given out ids after its last backup, and so may another cluster that was restored from it.

use ottla_client::{
    Admin, AlterConfig,
    relay::producer_floor::{producer_floor, wait_for_floor},
};
use ottla_types::system_topics::{PRODUCER_ID_FLOOR, SCHEMA_ID_FLOOR};

use super::{Plan, effects::Inputs, steps::all_brokers};
use crate::{
    Context, Error,
    archive::{self, Archive},
};

const SCHEMA_ID_GAP: i32 = 10_000;
/// The new floors. `None` leaves one as it is.
#[derive(Debug, Default)]
pub(super) struct Floors {
    pub(super) producer: Option<i64>,
    pub(super) schema: Option<i32>,
}

/// The highest floor of schema ids among the other clusters with a backup in the bucket.
async fn earlier_schema_floor(plan: &mut Plan, inputs: &Inputs<'_>) -> Result<i32, Error> {
    let mut floor = inputs.backup.map_or(0, |it| it.base.schema_id_floor);
    let ids = archive::backups(&plan.source.bucket)
        .await
        .context_at(&plan.source, "list the backups")?;
    for id in ids
        .into_iter()
        .filter(|it| inputs.target.backup_id.as_ref() != Some(it))
    {
        let archive = Archive::new(plan.source.bucket.clone(), id);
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
        // Brokers with a backup set a floor before they give out their first id.
        let has_own_ids = present(PRODUCER_ID_FLOOR) > 0;
        let floors = Self {
            producer: Some(producer.max(present(PRODUCER_ID_FLOOR))),
            schema: (i64::from(schema) > present(SCHEMA_ID_FLOOR)).then_some(schema),
        };
        if !has_own_ids {
            let text = "Restart any producer that has already used this cluster. It may share its id with a producer of \
                        the source, and the brokers then refuse batches of one of them.";
            plan.notes.push(text.to_owned());
        }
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
        altered.context_at(admin, "raise the producer ids and schema ids")?;
        wait_for_floor(admin, floor, "restored").await
    }
}
