//! ACLs: creation, listing and deletion.
//!
//! ```no_run
//! # async fn example(admin: ottla_client::Admin) -> Result<(), ottla_client::ClientError> {
//! use ottla_client::admin::acls::{Acl, AclFilter, AclOperation, PatternType, Permission, ResourceType};
//!
//! let orders = (ResourceType::TOPIC, "orders", PatternType::LITERAL);
//! let acl = Acl::new(orders, ("User:alice", "*"), AclOperation::READ, Permission::ALLOW);
//! for result in admin.create_acls(&[acl.clone()]).await? {
//!     result?;
//! }
//! assert!(admin.describe_acls(&AclFilter::default()).await?.contains(&acl));
//! # Ok(())
//! # }
//! ```

#[doc(hidden)]
pub mod renaming;

use ottla_protocol::messages::{
    CreateAclsRequest, CreateAclsResponse, DeleteAclsRequest, DeleteAclsResponse,
    DescribeAclsRequest, DescribeAclsResponse, create_acls_request::AclCreation,
    delete_acls_request::DeleteAclsFilter, delete_acls_response::DeleteAclsFilterResult,
};
pub use ottla_security::acl::{
    Acl, AclFilter, AclOperation, CLUSTER_NAME, PatternType, Permission, ResourceType,
};

use super::{Admin, configs::unless_controller_changed};
use crate::{ClientError, ErrorCode};

/// The operations that apply to a type of resource, beginning with `ALL`.
#[must_use]
pub const fn supported_operations(resource_type: ResourceType) -> &'static [AclOperation] {
    use AclOperation as Op;
    match resource_type {
        ResourceType::TOPIC => &[
            Op::ALL,
            Op::READ,
            Op::WRITE,
            Op::CREATE,
            Op::DELETE,
            Op::ALTER,
            Op::DESCRIBE,
            Op::DESCRIBE_CONFIGS,
            Op::ALTER_CONFIGS,
        ],
        ResourceType::GROUP => &[
            Op::ALL,
            Op::READ,
            Op::DELETE,
            Op::DESCRIBE,
            Op::DESCRIBE_CONFIGS,
            Op::ALTER_CONFIGS,
        ],
        ResourceType::CLUSTER => &[
            Op::ALL,
            Op::CREATE,
            Op::ALTER,
            Op::DESCRIBE,
            Op::CLUSTER_ACTION,
            Op::DESCRIBE_CONFIGS,
            Op::ALTER_CONFIGS,
            Op::IDEMPOTENT_WRITE,
        ],
        ResourceType::TRANSACTIONAL_ID => &[Op::ALL, Op::WRITE, Op::DESCRIBE, Op::TWO_PHASE_COMMIT],
        ResourceType::DELEGATION_TOKEN => &[Op::ALL, Op::DESCRIBE],
        _ => &[Op::ALL, Op::CREATE_TOKENS, Op::DESCRIBE_TOKENS],
    }
}

/// Whether an ACL request has failed because the cluster has no authorizer that stores ACLs.
#[doc(hidden)]
pub fn lacks_authorizer(error: &ClientError) -> bool {
    error.code() == Some(ErrorCode::SECURITY_DISABLED)
}

/// Splits `acls` into the parts for one request each. A controller refuses a request that writes over 10,000 records.
#[doc(hidden)]
pub fn per_request<T>(acls: &[T]) -> std::slice::Chunks<'_, T> {
    acls.chunks(1000)
}

/// The filter that matches only `acl`.
#[doc(hidden)]
pub fn exact_filter(acl: &Acl) -> AclFilter {
    let mut filter = AclFilter::default();
    (filter.resource_type, filter.pattern_type) = (acl.resource_type, acl.pattern_type);
    (filter.operation, filter.permission) = (acl.operation, acl.permission);
    filter.resource_name = Some(acl.resource_name.clone());
    (filter.principal, filter.host) = (Some(acl.principal.clone()), Some(acl.host.clone()));
    filter
}

impl Admin {
    /// The ACLs that `filter` matches.
    ///
    /// # Errors
    /// [`ClientError::Api`] with `SECURITY_DISABLED` if the cluster has no authorizer; otherwise as
    /// [`Admin::brokers`].
    pub async fn describe_acls(&self, filter: &AclFilter) -> Result<Vec<Acl>, ClientError> {
        let request = DescribeAclsRequest {
            resource_type_filter: filter.resource_type.0,
            resource_name_filter: filter.resource_name.clone().map(Into::into),
            pattern_type_filter: filter.pattern_type.0,
            principal_filter: filter.principal.clone().map(Into::into),
            host_filter: filter.host.clone().map(Into::into),
            operation: filter.operation.0,
            permission_type: filter.permission.0,
            ..DescribeAclsRequest::default()
        };
        self.call_node(None, "describeAcls", request, |reply| {
            let response = reply.decode(DescribeAclsResponse::decode)?;
            ClientError::check(response.error_code, response.error_message.as_deref())?;
            let mut acls = Vec::new();
            for it in &response.resources {
                let resource = (
                    ResourceType(it.resource_type),
                    &*it.resource_name,
                    PatternType(it.pattern_type),
                );
                acls.extend(it.acls.iter().map(|acl| {
                    let client = (&*acl.principal, &*acl.host);
                    Acl::new(
                        resource,
                        client,
                        AclOperation(acl.operation),
                        Permission(acl.permission_type),
                    )
                }));
            }
            Ok(acls)
        })
        .await
    }

    /// Like [`describe_acls`](Self::describe_acls), but `None` if the cluster has no authorizer.
    #[doc(hidden)]
    pub async fn enforced_acls(&self, filter: &AclFilter) -> Result<Option<Vec<Acl>>, ClientError> {
        match self.describe_acls(filter).await {
            Err(error) if lacks_authorizer(&error) => Ok(None),
            result => result.map(Some),
        }
    }

    /// Creates ACLs, and returns the result of each. An ACL that exists already is no error.
    ///
    /// # Errors
    /// The errors of [`Admin::brokers`].
    pub async fn create_acls(
        &self,
        acls: &[Acl],
    ) -> Result<Vec<Result<(), ClientError>>, ClientError> {
        let creations = acls.iter().map(|acl| AclCreation {
            resource_type: acl.resource_type.0,
            resource_name: acl.resource_name.clone().into(),
            resource_pattern_type: acl.pattern_type.0,
            principal: acl.principal.clone().into(),
            host: acl.host.clone().into(),
            operation: acl.operation.0,
            permission_type: acl.permission.0,
            ..AclCreation::default()
        });
        let request = CreateAclsRequest {
            creations: creations.collect(),
            ..CreateAclsRequest::default()
        };
        self.call_node(None, "createAcls", request, |reply| {
            let response = reply.decode(CreateAclsResponse::decode)?;
            let results = response.results.iter();
            let results =
                results.map(|it| ClientError::check(it.error_code, it.error_message.as_deref()));
            results.map(unless_controller_changed).collect()
        })
        .await
    }

    /// Deletes the ACLs that `filters` match, and returns the deleted ones for each filter.
    ///
    /// # Errors
    /// The errors of [`Admin::brokers`].
    pub async fn delete_acls(
        &self,
        filters: &[AclFilter],
    ) -> Result<Vec<Result<Vec<Acl>, ClientError>>, ClientError> {
        let filters = filters.iter().map(|filter| DeleteAclsFilter {
            resource_type_filter: filter.resource_type.0,
            resource_name_filter: filter.resource_name.clone().map(Into::into),
            pattern_type_filter: filter.pattern_type.0,
            principal_filter: filter.principal.clone().map(Into::into),
            host_filter: filter.host.clone().map(Into::into),
            operation: filter.operation.0,
            permission_type: filter.permission.0,
            ..DeleteAclsFilter::default()
        });
        let request = DeleteAclsRequest {
            filters: filters.collect(),
            ..DeleteAclsRequest::default()
        };
        self.call_node(None, "deleteAcls", request, |reply| {
            let response = reply.decode(DeleteAclsResponse::decode)?;
            let results = response.filter_results.iter().map(deleted);
            results.map(unless_controller_changed).collect()
        })
        .await
    }
}

fn deleted(result: &DeleteAclsFilterResult<'_>) -> Result<Vec<Acl>, ClientError> {
    ClientError::check(result.error_code, result.error_message.as_deref())?;
    let acls = result.matching_acls.iter().map(|it| {
        ClientError::check(it.error_code, it.error_message.as_deref())?;
        let resource = (
            ResourceType(it.resource_type),
            &*it.resource_name,
            PatternType(it.pattern_type),
        );
        let client = (&*it.principal, &*it.host);
        Ok(Acl::new(
            resource,
            client,
            AclOperation(it.operation),
            Permission(it.permission_type),
        ))
    });
    acls.collect()
}
