//! `ottla cluster up --tiered`: one directory serves all nodes as their bucket.

use std::{fs, io, os::unix::fs::DirBuilderExt as _, path::Path};

use super::Node;

const URL: &str = "ottla.tiering.url";

/// Creates the bucket, and returns the settings of each node. `escaped` is `directory` in the syntax of a properties
/// file.
pub(super) fn create(directory: &Path, escaped: &str) -> io::Result<String> {
    fs::DirBuilder::new()
        .recursive(true)
        .mode(0o770)
        .create(directory.join("bucket"))?;
    let escaped = escaped
        .replace('%', "%25")
        .replace('?', "%3F")
        .replace('#', "%23");
    Ok(format!(
        "\
{URL}=file://{escaped}/bucket
rlmm.config.remote.log.metadata.topic.num.partitions=3
# The records of a tiered topic reach the bucket after 10 s, and leave the log directories after 20 s.
ottla.tiering.max.upload.delay.ms=10000
log.local.retention.ms=20000
remote.log.manager.task.interval.ms=1000
log.retention.check.interval.ms=2000
log.initial.task.delay.ms=0
log.segment.delete.delay.ms=1000
"
    ))
}

/// The location of the node's bucket, if it has one.
pub(super) fn url(node: &Node) -> Option<String> {
    let properties = node.properties()?;
    let url = properties.get(URL).filter(|it| !it.is_empty());
    url.map(str::to_owned)
}
