//! Creation and deletion of ACLs.
//!
//! Spec: KIP-140, KIP-801 (ACLs in the metadata log).

use std::collections::BTreeSet;

use ottla_protocol::metadata::{MetadataRecord, RemoveAccessControlEntryRecord};
use ottla_security::acl::{Acl, AclFilter, AddressRange};
use ottla_types::ErrorCode;

use super::{Command, Controller, Draft, MAX_RECORDS_PER_DECISION};
use crate::{MetadataVersion, Refusal, VersionedRecord, image::acl_record};

/// Most ACLs in the reply to one [`DeleteAcls`], counted once for each filter that matches.
const MAX_MATCHES: usize = 10 * MAX_RECORDS_PER_DECISION;

/// Creates ACLs. Each is created or refused on its own; one that exists is not an error.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CreateAcls(Vec<Acl>);

impl CreateAcls {
    /// The command for these ACLs.
    #[must_use]
    pub const fn new(acls: Vec<Acl>) -> Self {
        Self(acls)
    }
}

impl Command for CreateAcls {
    /// The outcome for each ACL, in order.
    type Reply = Vec<Result<(), Refusal>>;

    fn decide(self, controller: &mut Controller, draft: &mut Draft) -> Self::Reply {
        let (stored, mut new) = (controller.image.acls(), BTreeSet::new());
        let version = controller.image.features().metadata_version();
        let create = |acl| {
            Acl::validate(acl).map_err(invalid)?;
            check_host(&acl.host, version)?;
            if !stored.index().contains(acl) && new.insert(acl) {
                draft.push(acl_record(controller.entropy.uuid(), acl));
            }
            Ok(())
        };
        let outcomes: Vec<_> = self.0.iter().map(create).collect();
        match draft.discard_if_excessive() {
            Ok(()) => outcomes,
            Err(refusal) => vec![Err(refusal); outcomes.len()],
        }
    }
}

fn check_host(host: &str, version: MetadataVersion) -> Result<(), Refusal> {
    if host.is_empty() {
        Err(invalid("Host pattern cannot be null or empty"))
    } else if !host.contains('/') {
        Ok(())
    } else if !version.has_acl_address_ranges() {
        // A node of an older release would store the ACL, and never apply it.
        let message = "CIDR-based ACL host patterns require metadata version 4.4-IV1 or higher.";
        Err(Refusal::new(ErrorCode::UNSUPPORTED_VERSION, message))
    } else {
        let refuse = |reason| invalid(format!("Invalid CIDR notation '{host}': {reason}"));
        AddressRange::parse(host).map(drop).map_err(refuse)
    }
}

/// Deletes the ACLs that match any of the filters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeleteAcls(Vec<AclFilter>);

impl DeleteAcls {
    /// The command for these filters.
    #[must_use]
    pub const fn new(filters: Vec<AclFilter>) -> Self {
        Self(filters)
    }
}

impl Command for DeleteAcls {
    /// The ACLs that each filter matches, also those that an earlier filter has matched.
    type Reply = Vec<Result<Vec<Acl>, Refusal>>;

    fn decide(self, controller: &mut Controller, draft: &mut Draft) -> Self::Reply {
        let stored = controller.image.acls().iter();
        let stored: Vec<_> = stored.map(|(id, entry)| (*id, entry.to_acl())).collect();
        let (mut outcomes, mut deleted, mut matches) = (Vec::new(), BTreeSet::new(), 0);
        for filter in &self.0 {
            outcomes.push(filter.validate().map_err(invalid).map(|()| {
                let matching = stored.iter().filter(|(_, acl)| filter.matches(acl));
                let matching = matching.inspect(|(id, _)| _ = deleted.insert(*id));
                let matching: Vec<_> = matching.map(|(_, acl)| acl.clone()).collect();
                matches += matching.len();
                matching
            }));
            if deleted.len() > MAX_RECORDS_PER_DECISION || matches > MAX_MATCHES {
                let message = format!(
                    "Cannot remove more than {MAX_RECORDS_PER_DECISION} acls in a single delete operation."
                );
                return vec![Err(invalid(message)); self.0.len()];
            }
        }
        draft.extend(deleted.into_iter().map(|id| {
            let record = RemoveAccessControlEntryRecord {
                id,
                ..RemoveAccessControlEntryRecord::default()
            };
            VersionedRecord::new(MetadataRecord::RemoveAccessControlEntryRecord(record), 0)
        }));
        outcomes
    }
}

fn invalid(message: impl Into<String>) -> Refusal {
    Refusal::new(ErrorCode::INVALID_REQUEST, message)
}
