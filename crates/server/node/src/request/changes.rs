//! The resources that each forwarded request changes, for the audit log.
//!
//! An ACL check names only the resource of the ACL, which is often the cluster. These lines name the rest. They never have
//! passwords, keys or the values of configurations, which may be secret.

use std::fmt::Display;

use ottla_metadata::{Image, commands::ConfigOperation, state::ConfigKind};
use ottla_protocol::{
    broker::{
        deleted_topics::{Action, Change, Message},
        resignation::Resignation,
    },
    messages as m,
};
use ottla_security::{
    acl::{Acl, AclOperation, PatternType, Permission, ResourceType},
    sasl::scram::Hash,
};
use ottla_types::text::joined;

/// A request whose changes are in the audit log.
pub(crate) trait Audited {
    /// One text for each resource that the request changes. `image` has the names of topics that are given by id.
    fn changes(&self, image: &Image) -> Vec<String>;
}

/// The changes of a request that may ask only for validation.
fn unless(validate_only: bool, changes: impl Iterator<Item = String>) -> Vec<String> {
    changes.take_while(|_| !validate_only).collect()
}

impl Audited for m::CreateTopicsRequest<'_> {
    fn changes(&self, _: &Image) -> Vec<String> {
        let topics = self.topics.iter();
        unless(
            self.validate_only,
            topics.map(|it| format!("create topic {}", it.name)),
        )
    }
}

impl Audited for m::DeleteTopicsRequest<'_> {
    fn changes(&self, image: &Image) -> Vec<String> {
        if let Some(Ok(Change { topic, action })) = Change::find(&self.unknown_tags) {
            let name = ottla_metadata::deleted::note(image, topic).map(|it| it.name + " ");
            let topic = format!("topic {}with id {topic}", name.unwrap_or_default());
            return match action {
                Action::Undelete(it) | Action::Replace(it, _) if it.validate_only => Vec::new(),
                Action::Replace(it, _) => vec![format!(
                    "replace topic {} with the deleted {topic}",
                    it.name
                )],
                Action::Describe => Vec::new(),
                Action::NoteLoss => vec![format!("note a possible loss in the undeleted {topic}")],
                Action::Undelete(it) => vec![format!("undelete {topic} as {}", it.name)],
                Action::Open => vec![format!("open the undeleted {topic}")],
                Action::Purge => vec![format!("purge the deleted {topic}")],
            };
        }
        let selected =
            self.topics
                .iter()
                .map(|it| match (&it.name, image.topics().by_id(it.topic_id)) {
                    (Some(name), _) => name.to_string(),
                    (None, Some(topic)) => topic.name.to_string(),
                    (None, None) => format!("with id {}", it.topic_id),
                });
        let named = self.topic_names.iter().map(ToString::to_string);
        named
            .chain(selected)
            .map(|it| format!("delete topic {it}"))
            .collect()
    }
}

impl Audited for m::CreatePartitionsRequest<'_> {
    fn changes(&self, _: &Image) -> Vec<String> {
        let topics = self.topics.iter();
        let changes = topics.map(|it| format!("grow topic {} to {} partitions", it.name, it.count));
        unless(self.validate_only, changes)
    }
}

fn configured(kind: i8, name: &str) -> String {
    let name = if name.is_empty() { "<default>" } else { name };
    format!("{} {name}", ConfigKind(kind).to_string().to_lowercase())
}

impl Audited for m::AlterConfigsRequest<'_> {
    fn changes(&self, _: &Image) -> Vec<String> {
        let changes = self.resources.iter().map(|it| {
            let resource = configured(it.resource_type, &it.resource_name);
            let keys = joined(it.configs.iter().map(|config| &config.name));
            format!("replace the configuration of {resource} with the keys ({keys})")
        });
        unless(self.validate_only, changes)
    }
}

/// The changes of one resource, with a text for each key.
pub(crate) fn config_changes(
    resource: &m::incremental_alter_configs_request::AlterConfigsResource<'_>,
) -> impl Iterator<Item = String> {
    let name = configured(resource.resource_type, &resource.resource_name);
    resource.configs.iter().map(move |config| {
        let verb = match ConfigOperation::from_number(config.config_operation) {
            Some(ConfigOperation::Delete) => "delete",
            Some(ConfigOperation::Append) => "append to",
            Some(ConfigOperation::Subtract) => "subtract from",
            _ => "set",
        };
        format!("{verb} {} of {name}", config.name)
    })
}

impl Audited for m::IncrementalAlterConfigsRequest<'_> {
    fn changes(&self, _: &Image) -> Vec<String> {
        unless(
            self.validate_only,
            self.resources.iter().flat_map(config_changes),
        )
    }
}

/// The ACL that a request asks for.
pub(crate) fn created_acl(asked: &m::create_acls_request::AclCreation<'_>) -> Acl {
    Acl::new(
        (
            ResourceType(asked.resource_type),
            &asked.resource_name,
            PatternType(asked.resource_pattern_type),
        ),
        (&asked.principal, &asked.host),
        AclOperation(asked.operation),
        Permission(asked.permission_type),
    )
}

impl Audited for m::CreateAclsRequest<'_> {
    fn changes(&self, _: &Image) -> Vec<String> {
        let acls = self.creations.iter().map(created_acl);
        acls.map(|acl| format!("create {acl}")).collect()
    }
}

/// The handler also logs each ACL that a filter has matched.
impl Audited for m::DeleteAclsRequest<'_> {
    fn changes(&self, _: &Image) -> Vec<String> {
        let changes = self.filters.iter().map(|it| {
            let [name, principal, host] = [
                &it.resource_name_filter,
                &it.principal_filter,
                &it.host_filter,
            ]
            .map(|text| text.as_deref().unwrap_or("<any>"));
            format!(
                "delete the ACLs that match resourceType={}, resourceName={name}, patternType={}, \
                 principal={principal}, host={host}, operation={}, permissionType={}",
                ResourceType(it.resource_type_filter),
                PatternType(it.pattern_type_filter),
                AclOperation(it.operation),
                Permission(it.permission_type)
            )
        });
        changes.collect()
    }
}

impl Audited for m::AlterClientQuotasRequest<'_> {
    fn changes(&self, _: &Image) -> Vec<String> {
        let changes = self.entries.iter().flat_map(|entry| {
            let entity = joined(entry.entity.iter().map(|part| {
                let name = part.entity_name.as_deref().unwrap_or("<default>");
                format!("{} {name}", part.entity_type)
            }));
            entry.ops.iter().map(move |op| match op.remove {
                true => format!("delete quota {} of {entity}", op.key),
                false => format!("set quota {}={} of {entity}", op.key, op.value),
            })
        });
        unless(self.validate_only, changes)
    }
}

impl Audited for m::AlterUserScramCredentialsRequest<'_> {
    fn changes(&self, _: &Image) -> Vec<String> {
        let deleted = self
            .deletions
            .iter()
            .map(|it| ("delete", it.mechanism, &it.name));
        let set = self
            .upsertions
            .iter()
            .map(|it| ("set", it.mechanism, &it.name));
        let changes = deleted.chain(set).map(|(verb, mechanism, name)| {
            let mechanism = Hash::of_code(mechanism).map_or("SCRAM", Hash::mechanism_name);
            format!("{verb} the {mechanism} credential of User:{name}")
        });
        changes.collect()
    }
}

impl Audited for m::AlterPartitionReassignmentsRequest<'_> {
    fn changes(&self, _: &Image) -> Vec<String> {
        let changes = self.topics.iter().flat_map(|topic| {
            topic.partitions.iter().map(|it| {
                let partition = format!("partition {}-{}", topic.name, it.partition_index);
                match &it.replicas {
                    Some(ids) => format!("reassign {partition} to the brokers {}", joined(ids)),
                    None => format!("cancel the reassignment of {partition}"),
                }
            })
        });
        changes.collect()
    }
}

impl Audited for m::ElectLeadersRequest<'_> {
    fn changes(&self, _: &Image) -> Vec<String> {
        let kind = match self.election_type {
            1 => "unclean",
            _ => "preferred",
        };
        let elect = |scope: &dyn Display| format!("hold {kind} leader elections for {scope}");
        let Some(topics) = &self.topic_partitions else {
            return vec![elect(&"all partitions")];
        };
        let changes = topics.iter().map(|it| {
            elect(&format_args!(
                "topic {}, partitions {}",
                it.topic,
                joined(&it.partitions)
            ))
        });
        changes.collect()
    }
}

impl Audited for m::UpdateFeaturesRequest<'_> {
    fn changes(&self, _: &Image) -> Vec<String> {
        let updates = self.feature_updates.iter();
        let changes = updates.map(|it| {
            format!(
                "set feature {} to level {}",
                it.feature, it.max_version_level
            )
        });
        unless(self.validate_only, changes)
    }
}

impl Audited for m::UnregisterBrokerRequest<'_> {
    fn changes(&self, _: &Image) -> Vec<String> {
        vec![format!("unregister broker {}", self.broker_id)]
    }
}

impl Audited for m::UnregisterControllerRequest<'_> {
    fn changes(&self, _: &Image) -> Vec<String> {
        vec![format!("unregister controller {}", self.controller_id)]
    }
}

impl Audited for m::AddRaftVoterRequest<'_> {
    fn changes(&self, _: &Image) -> Vec<String> {
        vec![format!("add voter {}", self.voter_id)]
    }
}

impl Audited for m::RemoveRaftVoterRequest<'_> {
    fn changes(&self, _: &Image) -> Vec<String> {
        vec![match Resignation::of(self) {
            Some(it) => format!("make the active controller of epoch {} resign", it.epoch.0),
            None => format!("remove voter {}", self.voter_id),
        }]
    }
}

macro_rules! without_lines {
    ($($request:ident),*) => {$(
        impl Audited for m::$request<'_> {
            fn changes(&self, _: &Image) -> Vec<String> {
                Vec::new()
            }
        }
    )*};
}

// These change nothing.
without_lines!(DescribeQuorumRequest, ListPartitionReassignmentsRequest);
// These do not have the id of their token, so their handlers log them.
without_lines!(
    CreateDelegationTokenRequest,
    RenewDelegationTokenRequest,
    ExpireDelegationTokenRequest
);
