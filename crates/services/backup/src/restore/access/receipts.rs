//! [`Receipts`]: the record of the ACLs that an unfinished run has created (E3).
//!
//! A receipt is an ACL on an unused topic name, whose principal has the hashes of other ACLs. The controller writes it
//! together with those. So wherever a run is interrupted, the next one can tell an ACL that is yet to be created from one
//! that was removed since. The receipts are deleted when the run has created its topics.

use std::collections::BTreeSet;

use ottla_client::{
    Admin,
    admin::acls::{Acl, AclFilter, AclOperation, PatternType, Permission, ResourceType},
};
use ottla_types::extensions::names;

use crate::{
    Context, Error,
    restore::{origin::hash, target::PROBE},
};

const PRINCIPAL: &str = names::RECEIPT_PRINCIPAL;
/// The number of ACLs in one request. Their hashes must fit into one string of the protocol.
const REQUEST_ACLS: usize = 500;

/// The hashes of the created ACLs.
#[derive(Debug)]
pub(super) struct Receipts(BTreeSet<String>);

/// Whether the ACL is one that a restore creates for its own use.
pub(super) fn is_temporary(acl: &Acl) -> bool {
    (acl.resource_type, &*acl.resource_name, acl.permission)
        == (ResourceType::TOPIC, PROBE, Permission::DENY)
}

fn hash_of(acl: &Acl) -> String {
    format!("{:x}", hash(&acl.to_string()))
}

fn receipt<'a>(acls: impl IntoIterator<Item = &'a Acl>) -> Acl {
    let hashes = Vec::from_iter(acls.into_iter().map(hash_of)).join("-");
    let resource = (ResourceType::TOPIC, PROBE, PatternType::LITERAL);
    Acl::new(
        resource,
        (&format!("{PRINCIPAL}{hashes}"), "*"),
        AclOperation::READ,
        Permission::DENY,
    )
}

impl Receipts {
    pub(super) fn among(existing: &BTreeSet<Acl>) -> Self {
        let receipts = existing.iter().filter(|it| is_temporary(it));
        let lists = receipts.filter_map(|it| it.principal.strip_prefix(PRINCIPAL));
        Self(
            lists
                .flat_map(|it| it.split('-'))
                .map(str::to_owned)
                .collect(),
        )
    }

    pub(super) fn has(&self, acl: &Acl) -> bool {
        !self.0.is_empty() && self.0.contains(&hash_of(acl))
    }
}

/// Creates `acls` with their receipts.
pub(in crate::restore) async fn create_acls(admin: &Admin, acls: &[Acl]) -> Result<(), Error> {
    for acls in acls.chunks(REQUEST_ACLS) {
        let all = receipt(acls);
        let results = admin
            .create_acls(&[acls, std::slice::from_ref(&all)].concat())
            .await;
        let results = results.context_at(admin, "create the ACLs")?;
        let Some(error) = results.iter().find_map(|it| it.as_ref().err()) else {
            continue;
        };
        // The receipt must not name an ACL that was refused.
        if results.last().is_some_and(Result::is_ok) {
            delete_temporary(admin, Some(all.principal)).await?;
            let created = acls.iter().zip(&results).filter(|it| it.1.is_ok());
            let replaced = admin.create_acls(&[receipt(created.map(|it| it.0))]).await;
            let replaced = replaced.and_then(|all| all.into_iter().collect::<Result<(), _>>());
            replaced.context_at(admin, "record the created ACLs")?;
        }
        return Err(error.clone()).context_at(admin, "create an ACL");
    }
    Ok(())
}

/// Deletes the [temporary](is_temporary) ACLs of one principal, or of all.
pub(in crate::restore) async fn delete_temporary(
    admin: &Admin,
    principal: Option<String>,
) -> Result<(), Error> {
    let mut filter = AclFilter::default();
    (filter.resource_type, filter.permission) = (ResourceType::TOPIC, Permission::DENY);
    (filter.resource_name, filter.principal) = (Some(PROBE.to_owned()), principal);
    let deleted = admin.delete_acls(&[filter]).await;
    let deleted = deleted.and_then(|all| all.into_iter().try_for_each(|it| it.map(drop)));
    deleted.context_at(
        admin,
        format_args!("delete the temporary ACLs of the topic {PROBE}"),
    )
}
