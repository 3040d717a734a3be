//! Client quotas: limits on the byte rates, request time and connection rate of users, client ids and
//! addresses.
//!
//! ```no_run
//! # async fn example(admin: ottla_client::Admin) -> Result<(), ottla_client::ClientError> {
//! use ottla_client::admin::quotas::{EntityType, NameFilter, QuotaEntity};
//!
//! let alice = QuotaEntity::named(EntityType::User, "alice");
//! admin.alter_quotas(&alice, &[("producer_byte_rate", Some(1_048_576.0))]).await?;
//! for quota in admin.describe_quotas(&[(EntityType::User, NameFilter::Any)]).await? {
//!     println!("{:?}: {:?}", quota.entity, quota.values);
//! }
//! # Ok(())
//! # }
//! ```

use std::collections::BTreeMap;

use ottla_protocol::messages::{
    AlterClientQuotasRequest, AlterClientQuotasResponse, DescribeClientQuotasRequest,
    DescribeClientQuotasResponse, alter_client_quotas_request as alter,
    describe_client_quotas_request::ComponentData, describe_client_quotas_response::EntryData,
};

use super::Admin;
use crate::{ClientError, ErrorCode};

/// The kinds of clients that a quota can apply to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum EntityType {
    /// The name of a principal.
    User,
    /// A `client.id`.
    ClientId,
    /// An IP address. It cannot be combined with the other types.
    Ip,
}

impl EntityType {
    /// The name of the type in the protocol.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::User => "user",
            Self::ClientId => "client-id",
            Self::Ip => "ip",
        }
    }

    fn parse(name: &str) -> Result<Self, ClientError> {
        let mut all = [Self::User, Self::ClientId, Self::Ip].into_iter();
        all.find(|it| it.name() == name).ok_or_else(|| {
            let text = format!("The response has the unknown entity type {name}.");
            ClientError::api_with(ErrorCode::UNKNOWN_SERVER_ERROR, Some(&text))
        })
    }
}

/// The clients that a quota applies to: a user, a client id, both, or an address.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct QuotaEntity {
    /// The name for each type. `None` is the default for all names that have no quota of their own.
    pub names: BTreeMap<EntityType, Option<String>>,
}

impl QuotaEntity {
    /// One user, client id or address.
    pub fn named(entity_type: EntityType, name: impl Into<String>) -> Self {
        Self::default().and(entity_type, Some(name.into()))
    }

    /// Narrows the entity to a name of another type, or to that type's default.
    #[must_use]
    pub fn and(mut self, entity_type: EntityType, name: Option<String>) -> Self {
        self.names.insert(entity_type, name);
        self
    }
}

/// The names of one entity type that a search matches.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum NameFilter {
    /// This name.
    Exact(String),
    /// The default entity.
    Default,
    /// Every name, and the default entity.
    Any,
}

/// The quotas of one entity.
#[derive(Clone, Debug, PartialEq)]
pub struct Quotas {
    /// The clients that the quotas apply to.
    pub entity: QuotaEntity,
    /// Keys such as `producer_byte_rate` with their values, in the broker's order.
    pub values: Vec<(String, f64)>,
}

impl Admin {
    /// The quotas of the entities that have exactly the types in `filter`, with matching names. An empty
    /// filter matches every entity.
    ///
    /// # Errors
    /// The errors of [`Admin::brokers`].
    pub async fn describe_quotas(
        &self,
        filter: &[(EntityType, NameFilter)],
    ) -> Result<Vec<Quotas>, ClientError> {
        let components = filter.iter().map(|(entity_type, name)| {
            let (match_type, name) = match name {
                NameFilter::Exact(name) => (0, Some(name.clone().into())),
                NameFilter::Default => (1, None),
                NameFilter::Any => (2, None),
            };
            ComponentData {
                entity_type: entity_type.name().into(),
                match_type,
                match_: name,
                ..ComponentData::default()
            }
        });
        let request = DescribeClientQuotasRequest {
            components: components.collect(),
            strict: !filter.is_empty(),
            ..DescribeClientQuotasRequest::default()
        };
        self.call_node(None, "describeClientQuotas", request, |reply| {
            let response = reply.decode(DescribeClientQuotasResponse::decode)?;
            ClientError::check(response.error_code, response.error_message.as_deref())?;
            response.entries.iter().flatten().map(quotas).collect()
        })
        .await
    }

    /// Sets quotas of `entity`, and removes those whose value is `None`.
    ///
    /// # Errors
    /// [`ClientError::Api`] if one of the changes is refused, in which case none is made; otherwise as
    /// [`Admin::brokers`].
    pub async fn alter_quotas(
        &self,
        entity: &QuotaEntity,
        changes: &[(&str, Option<f64>)],
    ) -> Result<(), ClientError> {
        self.submit_quotas(entity, changes, false).await
    }

    /// Like [`Admin::alter_quotas`]. With `validate_only`, nothing changes.
    #[doc(hidden)]
    pub async fn submit_quotas(
        &self,
        entity: &QuotaEntity,
        changes: &[(&str, Option<f64>)],
        validate_only: bool,
    ) -> Result<(), ClientError> {
        let names = entity.names.iter().map(|(kind, name)| alter::EntityData {
            entity_type: kind.name().into(),
            entity_name: name.clone().map(Into::into),
            ..alter::EntityData::default()
        });
        let ops = changes.iter().map(|(key, value)| alter::OpData {
            key: (*key).to_owned().into(),
            value: value.unwrap_or_default(),
            remove: value.is_none(),
            ..alter::OpData::default()
        });
        let request = AlterClientQuotasRequest {
            entries: vec![alter::EntryData {
                entity: names.collect(),
                ops: ops.collect(),
                ..alter::EntryData::default()
            }],
            validate_only,
            ..AlterClientQuotasRequest::default()
        };
        self.call_node(None, "alterClientQuotas", request, |reply| {
            let response = reply.decode(AlterClientQuotasResponse::decode)?;
            let mut entries = response.entries.iter();
            entries
                .try_for_each(|it| ClientError::check(it.error_code, it.error_message.as_deref()))
        })
        .await
    }
}

fn quotas(entry: &EntryData<'_>) -> Result<Quotas, ClientError> {
    let mut entity = QuotaEntity::default();
    for part in &entry.entity {
        let name = part.entity_name.as_deref().map(str::to_owned);
        entity = entity.and(EntityType::parse(&part.entity_type)?, name);
    }
    let values = entry.values.iter().map(|it| (it.key.to_string(), it.value));
    Ok(Quotas {
        entity,
        values: values.collect(),
    })
}
