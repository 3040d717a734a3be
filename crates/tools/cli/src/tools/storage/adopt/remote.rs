//! The topics with remote segments, according to the node's `__remote_log_metadata`.

use std::{collections::BTreeSet, error::Error, path::Path};

use ottla_records::{Decompressor, batches};
use ottla_storage::fs::FileSystem;
use ottla_tiering::{Catalogue, METADATA_TOPIC};
use ottla_types::TopicId;

use super::{terse, topics::FoundPartition};
use crate::shared::tool_error::ToolError;

/// # Errors
/// When the catalogue cannot be read, since any topic could then be tiered.
pub(super) fn tiered_topics(
    fs: &dyn FileSystem,
    found: &[FoundPartition],
) -> Result<BTreeSet<TopicId>, ToolError> {
    let mut topics = BTreeSet::new();
    let directories = found.iter().map(|it| &it.directory);
    for directory in directories.filter(|it| &*it.partition.topic == METADATA_TOPIC) {
        let catalogue = read(fs, &directory.path).map_err(|error| {
            terse(format_args!(
                "{} cannot be read ({error}), so the tiered topics are unknown. Nothing was changed. Describe all \
                 topics with --topic-configs.",
                directory.path.display()
            ))
        })?;
        let stored = catalogue
            .partitions()
            .filter(|(_, log)| log.finished_bytes() > 0);
        topics.extend(stored.map(|((id, _), _)| id));
    }
    Ok(topics)
}

fn read(fs: &dyn FileSystem, partition: &Path) -> Result<Catalogue, Box<dyn Error>> {
    let (mut catalogue, mut decompressor) = (Catalogue::default(), Decompressor::new());
    let names = fs.read_dir(partition)?.into_iter().map(|it| it.name);
    for name in BTreeSet::from_iter(names.filter(|it| it.to_string_lossy().ends_with(".log"))) {
        let segment = fs.read(&partition.join(name))?;
        // A crash may have cut off the last batch.
        for batch in batches(&segment)
            .map_while(Result::ok)
            .filter(|it| !it.header().is_control())
        {
            for record in batch.records(&mut decompressor)? {
                catalogue.apply(record?.value.unwrap_or_default())?;
            }
        }
    }
    Ok(catalogue)
}
