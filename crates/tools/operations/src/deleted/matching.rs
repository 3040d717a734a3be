//! The plans for all deleted topics whose names match a pattern.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::{StreamExt, stream};
use ottla_client::Admin;
use ottla_types::TopicId;
use regex::Regex;

use super::{Listing, Options, Plan, Result, Selector, plan::was_deleted_as};

/// The number of topics that are planned at the same time.
const CONCURRENCY: usize = 8;

/// A name that matches the pattern.
#[derive(Debug)]
pub struct Match {
    /// The topic's name at the deletion.
    pub name: String,
    /// The plan, or the reason why there is none, such as several deleted topics of this name.
    pub plan: Result<Plan>,
}

/// Plans the undelete of each matching topic, in the order of the names. Topics that are undeleted already are included,
/// so that a repeated run reports their losses too.
///
/// # Errors
/// If the topics cannot be listed.
pub async fn plan_matching(
    admin: &Admin,
    pattern: &Regex,
    options: &Options,
) -> Result<Vec<Match>> {
    let listing = Listing::load(admin).await?;
    let existing = admin.list_topics().await?.into_iter();
    let existing = BTreeMap::from_iter(existing.map(|it| (it.name, it.id)));
    let deleted = listing.topics.iter().map(|it| &it.kept.name);
    let names = BTreeSet::from_iter(
        deleted
            .chain(existing.keys())
            .filter(|it| pattern.is_match(it)),
    );
    let plans = names
        .iter()
        .map(|name| plan_name(admin, &listing, name, existing.get(*name).copied(), options));
    let plans: Vec<_> = stream::iter(plans).buffered(CONCURRENCY).collect().await;
    let matches = names.into_iter().zip(plans).filter_map(|(name, plan)| {
        Some(Match {
            name: name.clone(),
            plan: plan.transpose()?,
        })
    });
    Ok(matches.collect())
}

/// The plan for one name, or `None` if no deleted topic had it. `existing` is the topic that has the name now.
async fn plan_name(
    admin: &Admin,
    listing: &Listing,
    name: &str,
    existing: Option<TopicId>,
    options: &Options,
) -> Result<Option<Plan>> {
    let selector = Selector {
        name: name.to_owned(),
        id: None,
    };
    let id = match existing {
        Some(id) if was_deleted_as(admin, id, name).await? => id,
        _ if listing.matching(&selector).is_empty() => return Ok(None),
        _ => listing.find(&selector)?.kept.id,
    };
    Plan::with_id(admin, &selector, id, options).await.map(Some)
}
