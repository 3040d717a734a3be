//! The free space for the metadata log, for `ottla health`.
//!
//! Clients usually cannot reach a dedicated controller. Brokers ask it in a tagged field of ApiVersions, which needs
//! `CLUSTER_ACTION`, and add the answer to their own health reports.

use std::{io, path::Path};

use ottla_config::{SecurityProtocol, absolute_dir};
use ottla_protocol::{UnknownTags, broker::health_report::HealthReport};
use ottla_security::Authentication;
use ottla_storage::broker::{Footprint, Volume};
use ottla_types::text::Quoted;

use crate::{
    admission::{Operation, Resource},
    health::{Problem, Severity},
    node::Node,
    request::Call,
};

/// The tagged fields of the response to an ApiVersions request with `questions`.
pub(super) fn answer(call: &Call<'_>, questions: &UnknownTags<'_>) -> UnknownTags<'static> {
    let mut tags = UnknownTags::default();
    if questions
        .get(HealthReport::TAG)
        .is_some_and(HealthReport::answers)
        && call.is_controller_listener()
        && !awaits_login(call)
        && call
            .access()
            .allows(Operation::ClusterAction, Resource::Cluster)
    {
        let report = HealthReport {
            broker: call.node.node_id(),
            clock: call.now.wall,
            problems: Vec::from_iter(problem(call.node).map(|it| it.content)),
        };
        tags.push(HealthReport::TAG, &report.encode());
    }
    tags
}

/// Whether the client has yet to log in. ApiVersions is also served before that.
fn awaits_login(call: &Call<'_>) -> bool {
    let protocol = call.node.config().listeners.protocol_of(call.listener());
    protocol.is_some_and(SecurityProtocol::uses_sasl)
        && matches!(
            call.connection.identity.authentication,
            Authentication::Anonymous
        )
}

/// The problem of `metadata.log.dir`, unless DescribeLogDirs lists that directory. May wait for its disk.
pub(super) fn problem(node: &Node) -> Option<Problem> {
    let config = node.config();
    let dir = &config.metadata_log.dir;
    if config.identity.roles.broker && config.logs.dirs.contains(dir) {
        return None;
    }
    let state = fault(node.directories().fs().volume(Path::new(dir)))?;
    let id = node.node_id();
    let text = format!(
        "The metadata log of node {id} is in {}, whose disk {state}. A node stops when it cannot write this log. Free \
         some space, or enlarge or repair the disk.",
        Quoted(&absolute_dir(Path::new(dir)))
    );
    Some(Problem::new(
        Severity::Degraded,
        format!("the metadata disk of node {id} {state}"),
        text,
    ))
}

/// The fault of a volume. It has no figures, so that the reports of all brokers merge.
fn fault(volume: io::Result<Option<Volume>>) -> Option<String> {
    let account = match volume.transpose()? {
        Ok(volume) => volume.account(Footprint::default()),
        Err(error) => return Some(format!("cannot be measured ({error})")),
    };
    let state = match account.bytes {
        it if it.free < it.reserved => "is full",
        it if it.is_nearly_full() => "is nearly full",
        _ => account
            .scarce_inodes()
            .map(|_| "is running out of inodes")?,
    };
    Some(state.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_metadata_disk_is_reported_when_it_fills_or_fails() {
        let of = |free| {
            fault(Ok(Some(Volume::new(
                Footprint::new(1000 << 20, 1000),
                free,
            ))))
        };
        let with = |free: u64| of(Footprint::new(free << 20, 500));
        assert!(
            of(Footprint::new(500 << 20, 10))
                .unwrap()
                .contains("inodes")
        );
        assert_eq!(with(66), None);
        assert_eq!(with(65).unwrap(), "is nearly full");
        assert_eq!(with(9).unwrap(), "is full");
        assert!(
            fault(Err(io::Error::other("gone")))
                .unwrap()
                .contains("gone")
        );
    }
}
