//! DescribeAcls (key 29), CreateAcls (30) and DeleteAcls (31), versions 1-3.
//!
//! KIPs: 140, 290 (patterns). This node has no authorizer, and answers like an Apache Kafka without one, so
//! that admin consoles and MirrorMaker 2 continue without ACLs.

use std::borrow::Cow;

use ottla_protocol::messages::{
    CreateAclsRequest, CreateAclsResponse, DeleteAclsRequest, DeleteAclsResponse,
    DescribeAclsRequest, DescribeAclsResponse, create_acls_response::AclCreationResult,
    delete_acls_response::DeleteAclsFilterResult,
};
use ottla_types::ErrorCode;

use crate::{
    admission::Admitted,
    request::{CLUSTER_REFUSED, Call, Reply},
};

const NO_AUTHORIZER_TO_ASK: &str = "No Authorizer is configured on the broker";
const NO_AUTHORIZER_TO_CHANGE: &str = "No Authorizer is configured.";

/// Error code and message of a response.
type Why = (ErrorCode, &'static str);

const NO_RIGHT: Why = (ErrorCode::CLUSTER_AUTHORIZATION_FAILED, CLUSTER_REFUSED);

pub(crate) fn describe(call: &mut Call<'_>, request: Admitted<DescribeAclsRequest<'_>>) -> Reply {
    let why = (ErrorCode::SECURITY_DISABLED, NO_AUTHORIZER_TO_ASK);
    respond_described(call, &request, why)
}

pub(crate) fn refuse_describe(call: &Call<'_>, request: &DescribeAclsRequest<'_>) -> Reply {
    respond_described(call, request, NO_RIGHT)
}

fn respond_described(
    call: &Call<'_>,
    request: &DescribeAclsRequest<'_>,
    (error_code, message): Why,
) -> Reply {
    if is_unknown([
        request.resource_type_filter,
        request.pattern_type_filter,
        request.operation,
        request.permission_type,
    ]) {
        return Reply::Close;
    }
    call.respond(DescribeAclsResponse {
        error_code,
        error_message: Some(Cow::Borrowed(message)),
        ..DescribeAclsResponse::default()
    })
}

pub(crate) fn create(call: &mut Call<'_>, request: Admitted<CreateAclsRequest<'_>>) -> Reply {
    let why = (ErrorCode::SECURITY_DISABLED, NO_AUTHORIZER_TO_CHANGE);
    respond_created(call, &request, why)
}

pub(crate) fn refuse_create(call: &Call<'_>, request: &CreateAclsRequest<'_>) -> Reply {
    respond_created(call, request, NO_RIGHT)
}

fn respond_created(
    call: &Call<'_>,
    request: &CreateAclsRequest<'_>,
    (error_code, message): Why,
) -> Reply {
    let mut creations = request.creations.iter();
    if creations.any(|acl| {
        is_unknown([
            acl.resource_type,
            acl.resource_pattern_type,
            acl.operation,
            acl.permission_type,
        ])
    }) {
        return Reply::Close;
    }
    let refused = AclCreationResult {
        error_code,
        error_message: Some(Cow::Borrowed(message)),
        ..AclCreationResult::default()
    };
    call.respond(CreateAclsResponse {
        results: vec![refused; request.creations.len()],
        ..CreateAclsResponse::default()
    })
}

pub(crate) fn delete(call: &mut Call<'_>, request: Admitted<DeleteAclsRequest<'_>>) -> Reply {
    let why = (ErrorCode::SECURITY_DISABLED, NO_AUTHORIZER_TO_CHANGE);
    respond_deleted(call, &request, why)
}

pub(crate) fn refuse_delete(call: &Call<'_>, request: &DeleteAclsRequest<'_>) -> Reply {
    respond_deleted(call, request, NO_RIGHT)
}

fn respond_deleted(
    call: &Call<'_>,
    request: &DeleteAclsRequest<'_>,
    (error_code, message): Why,
) -> Reply {
    let mut filters = request.filters.iter();
    if filters.any(|filter| {
        is_unknown([
            filter.resource_type_filter,
            filter.pattern_type_filter,
            filter.operation,
            filter.permission_type,
        ])
    }) {
        return Reply::Close;
    }
    let refused = DeleteAclsFilterResult {
        error_code,
        error_message: Some(Cow::Borrowed(message)),
        ..DeleteAclsFilterResult::default()
    };
    call.respond(DeleteAclsResponse {
        filter_results: vec![refused; request.filters.len()],
        ..DeleteAclsResponse::default()
    })
}

/// Whether a field has the value 0 ("unknown"). Apache Kafka closes the connection then.
fn is_unknown(codes: [i8; 4]) -> bool {
    codes.contains(&0)
}
