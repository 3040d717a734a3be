//! Creation and deletion of ACLs.
//!
//! Spec: KIP-140, KIP-801 (ACLs in the metadata log).

use std::collections::{BTreeMap, BTreeSet};

use ottla_protocol::metadata::{MetadataRecord, RemoveAccessControlEntryRecord};
use ottla_security::acl::{Acl, AclFilter, AddressRange, PatternType};
use ottla_types::{ErrorCode, Uuid};

use super::{Command, Controller, Draft, MAX_RECORDS_PER_DECISION};
use crate::{MetadataVersion, Refusal, VersionedRecord, image::acl_record};

/// Most ACLs in the reply to one [`DeleteAcls`], counted once for each filter that matches.
const MAX_MATCHES: usize = 10 * MAX_RECORDS_PER_DECISION;

/// Most comparisons of a filter with an ACL in one [`DeleteAcls`].
const MAX_COMPARISONS: usize = 1_000_000;
/// The number of filters that may be compared with all ACLs, however many there are.
const MIN_SCANS: usize = 10;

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
        let index = Candidates::new(&stored);
        if self.0.iter().map(|it| index.of(it).len()).sum::<usize>()
            > MAX_COMPARISONS.max(MIN_SCANS * stored.len())
        {
            let message = "Too many filters without an exact resource name or principal. Send fewer in each request.";
            return vec![Err(invalid(message)); self.0.len()];
        }
        for filter in &self.0 {
            outcomes.push(filter.validate().map_err(invalid).map(|()| {
                let matching = index
                    .of(filter)
                    .iter()
                    .filter(|(_, acl)| filter.matches(acl));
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

/// The stored ACLs by the fields that a filter can name exactly.
#[derive(Default)]
struct Candidates<'a> {
    all: Vec<&'a (Uuid, Acl)>,
    by_name: BTreeMap<&'a str, Vec<&'a (Uuid, Acl)>>,
    by_principal: BTreeMap<&'a str, Vec<&'a (Uuid, Acl)>>,
}

impl<'a> Candidates<'a> {
    fn new(stored: &'a [(Uuid, Acl)]) -> Self {
        let mut index = Self::default();
        for entry @ (_, acl) in stored {
            index.all.push(entry);
            index
                .by_name
                .entry(&acl.resource_name)
                .or_default()
                .push(entry);
            index
                .by_principal
                .entry(&acl.principal)
                .or_default()
                .push(entry);
        }
        index
    }

    /// The shortest list that has all matches of a filter.
    fn of(&self, filter: &AclFilter) -> &[&'a (Uuid, Acl)] {
        let name = filter
            .resource_name
            .as_deref()
            .filter(|_| filter.pattern_type != PatternType::MATCH);
        let lists = [
            name.map(|it| self.by_name.get(it)),
            filter
                .principal
                .as_deref()
                .map(|it| self.by_principal.get(it)),
        ];
        let lists = lists
            .into_iter()
            .flatten()
            .map(|list| list.map_or(&[][..], Vec::as_slice));
        lists.min_by_key(|list| list.len()).unwrap_or(&self.all)
    }
}

fn invalid(message: impl Into<String>) -> Refusal {
    Refusal::new(ErrorCode::INVALID_REQUEST, message)
}
