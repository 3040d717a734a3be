//! Restores quotas. A value that the target has stays.

use ottla_client::{
    Admin,
    admin::quotas::{EntityType, QuotaEntity},
};
use serde_json::json;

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
        .context_at(admin, "read the quotas")?;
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
    let (steps, count) = (&mut plan.effects.steps, quotas.len());
    steps.due.extend((!is_done).then_some(Step::Quotas));
    quotas.retain(|it| !is_done && !steps.has_item(Step::Quotas, &item(it)));
    if quotas.len() < count {
        let remedy = steps.remedy(Step::Quotas);
        plan.notes.push(format!("An earlier run has restored the quotas, so those that were removed since stay removed.{remedy}"));
    }
    plan.effects.quotas = quotas;
    Ok(())
}

/// The name of a quota among the items of its step.
fn item(quota: &Quota) -> String {
    json!(quota.entity).to_string()
}

pub(super) async fn set_all(admin: &Admin, effects: &Effects, summary: &mut Summary) {
    let (steps, items) = (
        &effects.steps,
        Vec::from_iter(effects.quotas.iter().map(item)),
    );
    for (quota, item) in effects.quotas.iter().zip(&items) {
        let result = set_quota(admin, quota).await;
        summary.quotas += usize::from(result.is_ok());
        summary.failures.extend(match result {
            Ok(()) => steps.finish_item(admin, Step::Quotas, item).await.err(),
            Err(error) => Some(error),
        });
    }
    if summary.quotas == items.len() {
        let finished = steps.finish(admin, Step::Quotas, &items).await;
        summary.failures.extend(finished.err());
    }
}

async fn set_quota(admin: &Admin, quota: &Quota) -> Result<(), Error> {
    let mut entity = QuotaEntity::default();
    for (kind, name) in &quota.entity {
        let kinds = [EntityType::User, EntityType::ClientId, EntityType::Ip];
        let known = kinds.into_iter().find(|it| it.name() == kind);
        let known = known
            .ok_or(kind.as_str())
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
        .context_at(admin, "set a quota")
}
