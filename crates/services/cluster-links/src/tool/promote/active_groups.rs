//! Finds the groups whose members, on either side, would make them repeat records after a promote.

use std::collections::BTreeSet;

use ottla_client::{
    TopicPartition,
    admin::groups::{GroupFilter, GroupKind, GroupListing},
};

use super::Promotion;
use crate::{Context as _, Failure, Switch, Tool, sync::groups};

const GROUP_ADVICE: &str = "Stop its members, or add --allow-active-groups. One that stops without leaving, as Kafka Streams \
                            does, counts until its session times out.";

/// A sentence for each such group, unless `options` allow them.
pub(super) async fn obstacles(
    promotion: &Promotion<'_>,
    tool: &Tool<'_>,
    options: &Switch,
) -> Result<Vec<String>, Failure> {
    if options.allows_active_groups || promotion.topics.is_empty() {
        return Ok(Vec::new());
    }
    let groups = groups::list(&promotion.source, &promotion.settings.groups).await?;
    let (at_source, here) = tokio::try_join!(
        active_groups(promotion, &groups),
        held_back_groups(promotion, &groups, tool)
    )?;
    Ok([at_source, here].concat())
}

fn has_members(group: &&GroupListing) -> bool {
    !group.state.is_inactive()
}

/// A sentence for each of the source's `groups` that is behind on the target, and has members there that refuse its offsets.
async fn held_back_groups(
    promotion: &Promotion<'_>,
    groups: &[GroupListing],
    tool: &Tool<'_>,
) -> Result<Vec<String>, Failure> {
    let target = &tool.target;
    let here = target.list_groups(&GroupFilter::default()).await;
    let here = here.context_at(target, "list the groups")?;
    let here = BTreeSet::from_iter(here.iter().filter(has_members).map(|it| &it.id));
    let used = Vec::from_iter(groups.iter().filter(|it| here.contains(&it.id)).cloned());
    let read = |side| groups::read_listed(side, &used, &promotion.topics, false);
    let (theirs, ours) = tokio::join!(read(&promotion.source), read(target));
    let mut behind = Vec::new();
    for ((id, theirs), ours) in theirs.into_iter().zip(ours.into_values()) {
        let action = format!("read the offsets of the group {id}");
        let (theirs, ours) = (
            theirs.context_at(&promotion.source, &action)?,
            ours.context_at(target, &action)?,
        );
        let records = tool.store.read();
        let written = |partition: &TopicPartition| {
            let offsets = records.group(&promotion.topics.get(&partition.topic)?.run, &id)?;
            offsets
                .get(&partition.partition.0)
                .and_then(|it| Some((it.written?, it.source, it.is_due)))
        };
        // A higher offset that the link has committed itself means a rewind at the source.
        let differs = |partition, own: i64, source: i64| {
            own < source
                || own > source
                    && written(partition).is_some_and(|(written, copied, is_due)| {
                        written == own && (is_due || copied != source)
                    })
        };
        if (theirs.iter()).any(|(partition, it)| {
            ours.get(partition)
                .is_none_or(|own| differs(partition, own.offset, it.offset))
        }) {
            behind.push(format!(
                "The group {id} has members in this cluster, so it cannot get its last offsets of the source, and would \
                 repeat or skip records. {GROUP_ADVICE}"
            ));
        }
    }
    Ok(behind)
}

/// A sentence for each of the source's `groups` that still reads one of the topics there.
async fn active_groups(
    promotion: &Promotion<'_>,
    groups: &[GroupListing],
) -> Result<Vec<String>, Failure> {
    let mut active = Vec::new();
    let kind_of = |it: &GroupListing| {
        if matches!(it.kind, GroupKind::Streams | GroupKind::Share) {
            it.kind
        } else {
            GroupKind::Consumer
        }
    };
    for kind in [GroupKind::Consumer, GroupKind::Streams, GroupKind::Share] {
        let of_kind = groups.iter().filter(has_members).filter(|it| {
            kind_of(it) == kind && (kind != GroupKind::Consumer || it.protocol_type == "consumer")
        });
        let of_kind = Vec::from_iter(of_kind.cloned());
        let ids = Vec::from_iter(of_kind.iter().map(|it| it.id.clone()));
        let mut offsets =
            groups::read_listed(&promotion.source, &of_kind, &promotion.topics, false).await;
        for (id, group) in promotion.source.describe_groups(kind, &ids).await {
            let group = group.context_at(
                &promotion.source,
                format_args!("describe the source's group {id}"),
            )?;
            let mut assigned = group
                .members
                .iter()
                .flat_map(|it| &it.assignment)
                .peekable();
            let reads = match (assigned.peek(), &group.topology) {
                (_, Some(topology)) => promotion.topics.keys().any(|it| topology.reads(it)),
                (Some(_), _) => assigned.any(|it| promotion.topics.contains_key(&it.topic)),
                // Members have no assignment during a rebalance.
                (None, _) => !offsets
                    .remove(&id)
                    .is_some_and(|it| it.is_ok_and(|it| it.is_empty())),
            };
            if reads && !group.members.is_empty() {
                active.push(format!(
                    "The group {id} still reads these topics at the source, and would repeat records here. {GROUP_ADVICE}"
                ));
            }
        }
    }
    Ok(active)
}
