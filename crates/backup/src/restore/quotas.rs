//! Restores quotas. A value that the target has stays.

use ottla_client::{
    Admin,
    admin::quotas::{EntityType, QuotaEntity},
};

use super::{
    Plan, Summary,
    effects::{Effects, Inputs, noted},
    steps::Step,
};
use crate::{Context, Error, state::Quota};

/// The quotas of a cluster.
pub(crate) async fn quotas_of(admin: &Admin) -> Result<Vec<Quota>, Error> {
    let all = admin
        .describe_quotas(&[])
        .await
        .context("read the quotas")?;
    let quotas = all.into_iter().map(|quotas| {
        let names = quotas.entity.names.into_iter();
        Quota {
            entity: names
                .map(|(kind, name)| (kind.name().to_owned(), name))
                .collect(),
            values: quotas.values.into_iter().collect(),
        }
    });
    Ok(quotas.collect())
}

/// Adds the quotas that the target lacks to the plan of a whole restore.
pub(super) async fn plan(plan: &mut Plan, inputs: &Inputs<'_>) -> Result<(), Error> {
    let Some(state) = inputs.whole().map(|it| &it.newest) else {
        return Ok(());
    };
    let Some(part) = &state.quotas else {
        plan.missing
            .push("The quotas could not be read, and are not restored.".to_owned());
        return Ok(());
    };
    let mut quotas = noted(part, "quotas", state.time, &mut plan.notes).clone();
    if quotas.is_empty() {
        return Ok(());
    }
    let existing = quotas_of(inputs.admin).await?;
    quotas.retain_mut(|quota| {
        if let Some(existing) = existing.iter().find(|it| it.entity == quota.entity) {
            quota
                .values
                .retain(|key, _| !existing.values.contains_key(key));
        }
        !quota.values.is_empty()
    });
    let is_done = plan.effects.steps.is_done(Step::Quotas)
        || plan.topics.is_empty() && inputs.follows_version_1(plan);
    if !is_done {
        plan.effects.steps.due.push(Step::Quotas);
        plan.effects.quotas = quotas;
    } else if !quotas.is_empty() {
        let remedy = plan.effects.steps.remedy(Step::Quotas);
        plan.notes.push(format!("An earlier run has restored the quotas, so those that were removed since stay removed.{remedy}"));
    }
    Ok(())
}

pub(super) async fn set_all(admin: &Admin, effects: &Effects, summary: &mut Summary) {
    for quota in &effects.quotas {
        match set_quota(admin, quota).await {
            Ok(()) => summary.quotas += 1,
            Err(error) => summary.failures.push(error),
        }
    }
    if summary.quotas == effects.quotas.len() {
        summary
            .failures
            .extend(effects.steps.finish(admin, Step::Quotas).await.err());
    }
}

async fn set_quota(admin: &Admin, quota: &Quota) -> Result<(), Error> {
    let mut entity = QuotaEntity::default();
    for (kind, name) in &quota.entity {
        let kinds = [EntityType::User, EntityType::ClientId, EntityType::Ip];
        let known = kinds.into_iter().find(|it| it.name() == kind);
        let known = known
            .ok_or(kind)
            .context("set a quota of an unknown type")?;
        entity = entity.and(known, name.clone());
    }
    let changes = Vec::from_iter(
        quota
            .values
            .iter()
            .map(|(key, it)| (key.as_str(), Some(*it))),
    );
    admin
        .alter_quotas(&entity, &changes)
        .await
        .context("set a quota")
}
