//! Finds the records that a source has beyond the forks of its former copies.

use std::{collections::BTreeSet, ops::Range};

use ottla_client::{Admin, ClusterMetadata, Isolation, OffsetSpec, TopicPartition};

use crate::{Context as _, Failure, report, store::Store};

/// The offsets of the source that the promoted and stopped topics of `link` lack. `metadata` has all topics of the source.
pub(crate) async fn find(
    source: &Admin,
    metadata: &ClusterMetadata,
    store: &Store,
    link: &str,
) -> Result<Vec<(TopicPartition, Range<i64>)>, Failure> {
    let (mut forks, mut recreated) = (Vec::new(), BTreeSet::new());
    {
        let records = store.read();
        for (name, binding) in records.bindings().filter(|it| it.1.link == link) {
            let Some((fork, topic)) = records.fork(&binding.run).zip(metadata.topics.get(name))
            else {
                continue;
            };
            // A forgotten producer may create a deleted topic again.
            let is_same = topic.id.to_string() == binding.source_id;
            recreated.extend((!is_same).then(|| name.to_owned()));
            for (index, place) in (0..).zip(0..topic.partitions.len()) {
                let end = fork.ends.get(place).filter(|_| is_same);
                forks.push((TopicPartition::new(name, index), end.copied().unwrap_or(0)));
            }
        }
    }
    if forks.is_empty() {
        return Ok(Vec::new());
    }
    let partitions = Vec::from_iter(forks.iter().map(|it| it.0.clone()));
    let ends = source
        .list_offsets(&partitions, OffsetSpec::Latest, Isolation::ReadUncommitted)
        .await
        .context_at(source, "read the ends of the source's topics")?;
    let mut late = Vec::from_iter(forks.into_iter().filter_map(|(partition, fork)| {
        let end = *ends.get(&partition)?;
        (end > fork).then_some((partition, fork..end))
    }));
    if late.is_empty() {
        return Ok(late);
    }
    // After a reverse, the source's later records are this cluster's. Apache Kafka gives no reports, and has no reverse.
    let answers = report::collect(source).await?;
    if let Some(Err(problem)) = answers.first()
        && !problem.is_failure()
        && answers.iter().all(Result::is_err)
    {
        return Err(Failure::new(format!("The source: {}", problem.text)));
    }
    let records = store.read();
    let topics = answers.iter().flatten().flat_map(|it| &it.topics);
    let reversed = topics.filter(|it| {
        let run = records.binding(&it.name).map(|it| &it.run);
        it.state().is_copy() || it.reverses.as_ref() == run || recreated.contains(&it.name)
    });
    let reversed = BTreeSet::from_iter(reversed.map(|it| &*it.name));
    late.retain(|it| !reversed.contains(&*it.0.topic));
    Ok(late)
}
