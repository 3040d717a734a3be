//! The state of the backup.

use ottla_metrics::{Scrape, catalog::backup};
use ottla_node::Node;
use ottla_types::Now;

pub(super) fn collect(scrape: &mut Scrape, node: &Node, now: Now) {
    let config = node.config();
    let is_on = config.identity.roles.broker && config.tiering().is_backup_enabled;
    // A cluster without topics has no backup yet, and so no writer.
    if !is_on || node.image().topics().is_empty() {
        return;
    }
    let status = node.backup_status(now);
    scrape.set(&backup::WRITER, status.is_some());
    let Some(status) = status else {
        return;
    };
    if let Some(age) = status.age {
        scrape.set(&backup::AGE, age.as_secs_f64());
    }
    scrape.set(&backup::OVERDUE, status.is_overdue);
    scrape.set(&backup::FAILURES, status.failures);
    scrape.set(&backup::UNPROTECTED_TOPICS, status.unprotected_topics);
    scrape.set(&backup::MARKS, status.marks);
    scrape.set(&backup::LOSSES, status.losses);
}
