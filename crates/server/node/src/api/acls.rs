//! DescribeAcls (key 29), CreateAcls (30) and DeleteAcls (31), versions 1-3. The controller decides the changes.
//!
//! KIPs: 140, 290 (patterns). A node without an authorizer answers `SECURITY_DISABLED`, so that admin consoles and
//! MirrorMaker 2 continue without ACLs.

use std::{borrow::Cow, collections::BTreeMap};

use ottla_metadata::{
    Refusal,
    commands::{CreateAcls, DeleteAcls},
};
use ottla_protocol::messages::{
    CreateAclsRequest, CreateAclsResponse, DeleteAclsRequest, DeleteAclsResponse,
    DescribeAclsRequest, DescribeAclsResponse,
    create_acls_request::AclCreation,
    create_acls_response::AclCreationResult,
    delete_acls_response::{DeleteAclsFilterResult, DeleteAclsMatchingAcl},
    describe_acls_response::{AclDescription, DescribeAclsResource},
};
use ottla_security::acl::{Acl, AclFilter, AclOperation, PatternType, Permission, ResourceType};
use ottla_types::ErrorCode;

use crate::{
    admission::Admitted,
    request::{Call, Reply, code_and_message, created_acl, lacks_cluster_right},
};

/// The filter in a struct with the fields of a DescribeAcls request.
macro_rules! filter_of {
    ($asked:expr) => {{
        let mut filter = AclFilter::default();
        filter.resource_type = ResourceType($asked.resource_type_filter);
        filter.resource_name = $asked.resource_name_filter.as_deref().map(str::to_owned);
        filter.pattern_type = PatternType($asked.pattern_type_filter);
        filter.principal = $asked.principal_filter.as_deref().map(str::to_owned);
        filter.host = $asked.host_filter.as_deref().map(str::to_owned);
        filter.operation = AclOperation($asked.operation);
        filter.permission = Permission($asked.permission_type);
        filter
    }};
}

pub(crate) fn describe(call: &mut Call<'_>, request: Admitted<DescribeAclsRequest<'_>>) -> Reply {
    let filter = filter_of!(request);
    if has_unknown(&filter) {
        return close(call);
    }
    if call.node.context().authorizer().is_none() {
        let refusal = no_acls(call, "No Authorizer is configured on the broker");
        return not_described(call, refusal);
    }
    let image = call.node.image();
    let mut by_pattern: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for acl in image
        .acls()
        .index()
        .iter()
        .filter(|acl| filter.matches(acl))
    {
        let pattern = (acl.resource_type, &*acl.resource_name, acl.pattern_type);
        by_pattern.entry(pattern).or_default().push(AclDescription {
            principal: Cow::Borrowed(&acl.principal),
            host: Cow::Borrowed(&acl.host),
            operation: acl.operation.0,
            permission_type: acl.permission.0,
            ..AclDescription::default()
        });
    }
    let resources = by_pattern.into_iter();
    let resources =
        resources.map(
            |((resource_type, name, pattern_type), acls)| DescribeAclsResource {
                resource_type: resource_type.0,
                resource_name: Cow::Borrowed(name),
                pattern_type: pattern_type.0,
                acls,
                ..DescribeAclsResource::default()
            },
        );
    call.respond(DescribeAclsResponse {
        resources: resources.collect(),
        ..DescribeAclsResponse::default()
    })
}

pub(crate) fn refuse_describe(call: &Call<'_>, request: &DescribeAclsRequest<'_>) -> Reply {
    if has_unknown(&filter_of!(request)) {
        return close(call);
    }
    not_described(call, lacks_cluster_right())
}

fn not_described(call: &Call<'_>, refusal: Refusal) -> Reply {
    call.respond(DescribeAclsResponse {
        error_code: refusal.code,
        error_message: refusal.message.map(Cow::Owned),
        ..DescribeAclsResponse::default()
    })
}

pub(crate) fn create(call: &mut Call<'_>, request: Admitted<CreateAclsRequest<'_>>) -> Reply {
    if request.creations.iter().any(is_unknown) {
        return close(call);
    }
    let count = request.creations.len();
    if let Err(refusal) = check_authorizer(call) {
        return call.respond(created(vec![Err(refusal); count]));
    }
    let acls = request.creations.iter().map(created_acl);
    let command = CreateAcls::new(acls.collect());
    call.decide(
        request.map(CreateAclsRequest::into_owned),
        command,
        move |_, outcomes| {
            created(outcomes.unwrap_or_else(|code| vec![Err(Refusal::bare(code)); count]))
        },
    )
}

pub(crate) fn refuse_create(call: &Call<'_>, request: &CreateAclsRequest<'_>) -> Reply {
    if request.creations.iter().any(is_unknown) {
        return close(call);
    }
    call.respond(created(vec![
        Err(lacks_cluster_right());
        request.creations.len()
    ]))
}

fn created(outcomes: Vec<Result<(), Refusal>>) -> CreateAclsResponse<'static> {
    let results = outcomes.into_iter().map(|outcome| {
        let (error_code, error_message) = code_and_message(outcome);
        AclCreationResult {
            error_code,
            // Apache Kafka has an empty message for success.
            error_message: error_message.or(Some(Cow::Borrowed(""))),
            ..AclCreationResult::default()
        }
    });
    CreateAclsResponse {
        results: results.collect(),
        ..CreateAclsResponse::default()
    }
}

pub(crate) fn delete(call: &mut Call<'_>, request: Admitted<DeleteAclsRequest<'_>>) -> Reply {
    let filters: Vec<_> = request.filters.iter().map(|it| filter_of!(it)).collect();
    if filters.iter().any(has_unknown) {
        return close(call);
    }
    let count = filters.len();
    if let Err(refusal) = check_authorizer(call) {
        return call.respond(deleted(vec![Err(refusal); count]));
    }
    call.decide(
        request.map(DeleteAclsRequest::into_owned),
        DeleteAcls::new(filters),
        move |call, outcomes| {
            let outcomes = outcomes.unwrap_or_else(|code| vec![Err(Refusal::bare(code)); count]);
            let acls = outcomes.iter().flatten().flatten();
            call.access()
                .log_changes(|| acls.map(|acl| format!("delete {acl}")));
            deleted(outcomes)
        },
    )
}

pub(crate) fn refuse_delete(call: &Call<'_>, request: &DeleteAclsRequest<'_>) -> Reply {
    if request
        .filters
        .iter()
        .any(|it| has_unknown(&filter_of!(it)))
    {
        return close(call);
    }
    call.respond(deleted(vec![
        Err(lacks_cluster_right());
        request.filters.len()
    ]))
}

fn deleted(outcomes: Vec<Result<Vec<Acl>, Refusal>>) -> DeleteAclsResponse<'static> {
    let matching = |acl: Acl| DeleteAclsMatchingAcl {
        error_message: None,
        resource_type: acl.resource_type.0,
        resource_name: acl.resource_name.into(),
        pattern_type: acl.pattern_type.0,
        principal: acl.principal.into(),
        host: acl.host.into(),
        operation: acl.operation.0,
        permission_type: acl.permission.0,
        ..DeleteAclsMatchingAcl::default()
    };
    let results = outcomes.into_iter().map(|outcome| {
        let mut matching_acls = Vec::new();
        let outcome = outcome.map(|acls| matching_acls.extend(acls.into_iter().map(matching)));
        let (error_code, error_message) = code_and_message(outcome);
        DeleteAclsFilterResult {
            error_code,
            error_message,
            matching_acls,
            ..DeleteAclsFilterResult::default()
        }
    });
    DeleteAclsResponse {
        filter_results: results.collect(),
        ..DeleteAclsResponse::default()
    }
}

/// Refuses a change of ACLs on a controller without an authorizer. A node that is only a broker forwards it.
fn check_authorizer(call: &Call<'_>) -> Result<(), Refusal> {
    let node = call.node;
    let may_decide = node.static_config().identity.roles.controller;
    if may_decide && node.context().authorizer().is_none() {
        return Err(no_acls(call, "No Authorizer is configured."));
    }
    Ok(())
}

/// The refusal of a node that uses no ACLs. `message` is Apache Kafka's for a node without an authorizer.
fn no_acls(call: &Call<'_>, message: &'static str) -> Refusal {
    let message = match call.node.context().delegation() {
        Some(_) => "Open Policy Agent authorizes the requests of this cluster, which has no ACLs.",
        None => message,
    };
    Refusal::new(ErrorCode::SECURITY_DISABLED, message)
}

fn is_unknown(acl: &AclCreation<'_>) -> bool {
    [
        acl.resource_type,
        acl.resource_pattern_type,
        acl.operation,
        acl.permission_type,
    ]
    .contains(&0)
}

fn has_unknown(filter: &AclFilter) -> bool {
    [
        filter.resource_type.0,
        filter.pattern_type.0,
        filter.operation.0,
        filter.permission.0,
    ]
    .contains(&0)
}

/// Apache Kafka closes the connection if a field has the value 0 ("unknown").
fn close(call: &Call<'_>) -> Reply {
    call.connection
        .closing("its ACL request has a field with the value UNKNOWN");
    Reply::Close
}
