//! `--fit`: reduces the files to the parts that a trial cluster can hold.

use ottla_client::{Admin, admin::acls::AclFilter};
use ottla_operations::{cluster_file::ClusterFile, users};
use ottla_types::text::{Escaped, abridged, counted};

use crate::{java::exception::Exception, shared::password};

/// Changes `file`, and returns a note for each kind of change.
pub(super) async fn to_cluster(
    admin: &Admin,
    file: &mut ClusterFile,
) -> Result<Vec<String>, Exception> {
    let mut notes = Vec::new();
    let brokers = i16::try_from(admin.brokers().await?.len()).unwrap_or(i16::MAX);
    let topics = file.topics.iter_mut().flatten();
    let too_high = topics.filter_map(|(_, it)| it.replicas.as_mut().filter(|it| **it > brokers));
    let too_high = Vec::from_iter(too_high);
    if !too_high.is_empty() {
        let (topics, replicas) = (
            counted(too_high.len(), "topic"),
            counted(i32::from(brokers), "replica"),
        );
        notes.push(format!(
            "The cluster has room for only {replicas} of {topics}."
        ));
    }
    too_high.into_iter().for_each(|it| *it = brokers);
    let has_rights = file.acls.as_ref().is_some_and(|it| !it.is_empty());
    if has_rights && admin.enforced_acls(&AclFilter::default()).await?.is_none() {
        file.acls = None;
        notes.push(
            "The rights are left out. The cluster has no authorizer, so it allows everything."
                .to_owned(),
        );
    }
    if file
        .users
        .iter()
        .flatten()
        .all(|(_, it)| it.password.is_none())
    {
        return Ok(notes);
    }
    // An export lists the users of its own cluster's administrator and nodes, whose names a trial cluster may have too.
    let existing = users::credentials(admin).await?;
    let mut skipped = Vec::new();
    for (name, user) in file.users.iter_mut().flatten() {
        let is_left_out = |source: &mut _| {
            existing.contains_key(name) || password::of(source).is_err_and(|it| it.is_absent())
        };
        skipped.extend(user.password.take_if(is_left_out).map(|_| Escaped(name)));
    }
    if !skipped.is_empty() {
        notes.push(format!(
            "No password is set for these users, since they have one, or their variables or files are absent: {}.",
            abridged(skipped, 5)
        ));
    }
    Ok(notes)
}
