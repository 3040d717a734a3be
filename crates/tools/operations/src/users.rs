//! Users as a whole: their credentials, ACLs, quotas and delegation tokens, and the users who must not be removed.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
};

use ottla_client::{
    Admin, ClientError, ConfigResource, ErrorCode,
    admin::{
        acls::{Acl, AclFilter, AclOperation, Permission, ResourceType, exact_filter, per_request},
        credentials::{ScramChange, ScramMechanism},
        quotas::{EntityType, Quotas},
        tokens::{DelegationToken, Principal},
    },
    sasl::Mechanism,
};
use ottla_types::{extensions::client_ids, text::Escaped};

use crate::clients::Listing;

type Result<T> = std::result::Result<T, ClientError>;

/// The iteration count of new SCRAM credentials.
pub const ITERATIONS: i32 = 8192;

/// Everything that a cluster stores for one user, except delegation tokens.
#[derive(Clone, Debug, Default)]
pub struct Account {
    /// The name, without `User:`.
    pub name: String,
    /// The mechanisms of the SCRAM credentials.
    pub mechanisms: BTreeSet<ScramMechanism>,
    /// The ACLs that name the user as their principal.
    pub acls: Vec<Acl>,
    /// The quotas of the user, alone or with a client id. `None` if the caller may not read quotas.
    pub quotas: Option<Vec<Quotas>>,
}

impl Account {
    /// All users who have a credential, an ACL or a quota, by name.
    ///
    /// # Errors
    /// Without Describe on the cluster.
    pub async fn all(admin: &Admin) -> Result<BTreeMap<String, Self>> {
        fn entry<'a>(all: &'a mut BTreeMap<String, Account>, name: &str) -> &'a mut Account {
            all.entry(name.to_owned()).or_insert_with(|| Account {
                name: name.to_owned(),
                ..Account::default()
            })
        }
        let mut all = BTreeMap::new();
        for (name, mechanisms) in credentials(admin).await? {
            entry(&mut all, &name).mechanisms = mechanisms;
        }
        let acls = admin.enforced_acls(&AclFilter::default()).await?;
        for acl in BTreeSet::from_iter(acls.into_iter().flatten()) {
            if let Some(name) = acl.principal.strip_prefix("User:").filter(|it| *it != "*") {
                entry(&mut all, name).acls.push(acl.clone());
            }
        }
        let quotas = match admin.describe_quotas(&[]).await {
            Err(error) if error.code() == Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED) => {
                return Ok(all);
            }
            quotas => quotas?,
        };
        for quotas in quotas {
            if let Some(Some(name)) = quotas.entity.names.get(&EntityType::User) {
                entry(&mut all, name)
                    .quotas
                    .get_or_insert_default()
                    .push(quotas.clone());
            }
        }
        for account in all.values_mut() {
            account.quotas.get_or_insert_default();
        }
        Ok(all)
    }

    /// Removes the account and the user's delegation tokens. The credentials go first, which ends new logins.
    ///
    /// # Errors
    /// The first refusal. Calling it again for a newly loaded account removes the rest.
    pub async fn delete(&self, admin: &Admin) -> Result<()> {
        delete_credentials(admin, &self.name, &self.mechanisms).await?;
        revoke(admin, &self.acls).await?;
        for quotas in self.quotas.iter().flatten() {
            let removals = Vec::from_iter(quotas.values.iter().map(|(key, _)| (&**key, None)));
            admin.alter_quotas(&quotas.entity, &removals).await?;
        }
        expire_tokens(admin, &self.name).await
    }
}

/// The mechanisms of each user who has SCRAM credentials.
///
/// # Errors
/// Without Describe on the cluster.
pub async fn credentials(admin: &Admin) -> Result<BTreeMap<String, BTreeSet<ScramMechanism>>> {
    let users = admin.describe_scram_credentials(&[]).await?.into_iter();
    let mechanisms = users.map(|user| {
        let all = user.credentials?.into_iter();
        Ok((user.name, all.map(|(mechanism, _)| mechanism).collect()))
    });
    mechanisms.collect()
}

/// The mechanism of a new user: that of the caller's own SCRAM login, which the cluster evidently has, or SCRAM-SHA-512.
#[must_use]
pub fn default_mechanism(admin: &Admin) -> ScramMechanism {
    match admin.cluster().connector().sasl().map(|it| it.mechanism()) {
        Some(Mechanism::Scram(hash)) => hash,
        _ => ScramMechanism::Sha512,
    }
}

/// Gives the user `name` the password for each of `mechanisms`, in their order.
///
/// # Errors
/// The first refusal.
pub async fn set_password(
    admin: &Admin,
    name: &str,
    mechanisms: &[ScramMechanism],
    password: &str,
) -> Result<()> {
    for mechanism in mechanisms {
        let change = ScramChange::set(*mechanism, ITERATIONS, password);
        admin.alter_scram_credentials(name, &[change]).await?;
    }
    Ok(())
}

/// Deletes credentials of the user `name`.
///
/// # Errors
/// The first refusal.
pub async fn delete_credentials(
    admin: &Admin,
    name: &str,
    mechanisms: &BTreeSet<ScramMechanism>,
) -> Result<()> {
    for mechanism in mechanisms {
        let change = ScramChange::delete(*mechanism);
        admin.alter_scram_credentials(name, &[change]).await?;
    }
    Ok(())
}

/// Creates `acls`, in their order.
///
/// # Errors
/// The first refusal.
pub async fn grant(admin: &Admin, acls: &[Acl]) -> Result<()> {
    for part in per_request(acls) {
        (admin.create_acls(part).await?.into_iter()).collect::<Result<()>>()?;
    }
    Ok(())
}

/// Deletes `acls`. Those that allow go first, so that nobody gains access in between.
///
/// # Errors
/// The first refusal.
pub async fn revoke(admin: &Admin, acls: &[Acl]) -> Result<()> {
    let mut filters = Vec::from_iter(acls.iter().map(exact_filter));
    filters.sort_by_key(|it| it.permission == Permission::DENY);
    for part in per_request(&filters) {
        for deleted in admin.delete_acls(part).await? {
            deleted?;
        }
    }
    Ok(())
}

/// The delegation tokens that act as the user `name`, as far as the caller may describe them. `None` if the cluster does
/// not reveal tokens to this connection, as on a listener without a login.
///
/// # Errors
/// If the request fails for another reason.
pub async fn tokens(admin: &Admin, name: &str) -> Result<Option<Vec<DelegationToken>>> {
    let owner = [Principal::user(name)];
    match admin.describe_delegation_tokens(&owner).await {
        Ok(mut tokens) => {
            tokens.retain(|it| owner.contains(&it.owner));
            Ok(Some(tokens))
        }
        Err(error) => match error.code() {
            Some(ErrorCode::DELEGATION_TOKEN_AUTH_DISABLED) => Ok(Some(Vec::new())),
            Some(ErrorCode::DELEGATION_TOKEN_REQUEST_NOT_ALLOWED) => Ok(None),
            _ => Err(error),
        },
    }
}

/// Ends the tokens of the user `name`. Ottla has already removed them if the user's last credential was deleted.
///
/// # Errors
/// If a token remains. Only its owner, its requester and its renewers may end it.
pub async fn expire_tokens(admin: &Admin, name: &str) -> Result<()> {
    for token in tokens(admin, name).await?.into_iter().flatten() {
        match admin.expire_delegation_token(&token.hmac, -1).await {
            Err(error) if error.code() == Some(ErrorCode::DELEGATION_TOKEN_OWNER_MISMATCH) => {
                let text = format!(
                    "The delegation token {} still acts as {} until it expires. Only its owner, requester and renewers may end it.",
                    Escaped(&token.id),
                    Escaped(name)
                );
                let code = ErrorCode::DELEGATION_TOKEN_OWNER_MISMATCH;
                return Err(ClientError::api_with(code, Some(&text)));
            }
            Err(error) if error.code() != Some(ErrorCode::DELEGATION_TOKEN_NOT_FOUND) => {
                return Err(error);
            }
            _ => {}
        }
    }
    Ok(())
}

/// A principal as the brokers see it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Login {
    /// The principal, with its type.
    pub principal: String,
    /// The address from which it connects, if the brokers reveal it.
    pub address: Option<IpAddr>,
}

/// The logins whose removal would lock somebody out for good.
#[derive(Clone, Debug, Default)]
pub struct Indispensable {
    /// The caller. It is unknown if the brokers are Apache Kafka's, and the login has no user name.
    pub caller: Option<Login>,
    /// The logins with which the nodes are connected to the brokers. Apache Kafka does not reveal them.
    pub nodes: BTreeSet<Login>,
    /// Set if the nodes log in with SCRAM, and none of them is connected. It has the principals that are not theirs by
    /// their ACLs: they have some, but none that allows ClusterAction.
    ordinary: Option<BTreeSet<String>>,
}

impl Indispensable {
    /// Looks for a connection with the id `probe`, which must be unique, in the brokers' lists of their clients.
    ///
    /// # Errors
    /// If no broker answers.
    pub async fn load(admin: &Admin, probe: &str) -> Result<Self> {
        let mut connector = admin.cluster().connector().clone();
        let user = connector.sasl().and_then(|it| it.user());
        let mut found = Self {
            caller: user.map(|name| Login {
                principal: format!("User:{name}"),
                address: None,
            }),
            ..Self::default()
        };
        probe.clone_into(&mut connector.config.client_id);
        let clients = match Listing::load(&Admin::new(connector)).await {
            Ok(listing) => listing.clients,
            Err(error) if error.is_transient() => return Err(error),
            Err(_unsupported_or_denied) => Vec::new(),
        };
        for identity in clients.into_iter().map(|it| it.identity) {
            let is_viewer =
                [client_ids::CONSOLE, client_ids::EXPORTER].contains(&&*identity.client_id);
            let login = Login {
                principal: identity.user,
                address: identity.address.parse().ok(),
            };
            if identity.client_id == probe {
                found.caller = Some(login);
            } else if identity.is_internal && !is_viewer {
                found.nodes.insert(login);
            }
        }
        if found.nodes.is_empty() && nodes_use_scram(admin).await? {
            let acls = admin
                .enforced_acls(&AclFilter::default())
                .await?
                .unwrap_or_default();
            let mut ordinary = BTreeSet::from_iter(acls.iter().map(|it| it.principal.clone()));
            for acl in acls
                .iter()
                .filter(|it| it.resource_type == ResourceType::CLUSTER)
            {
                if [AclOperation::ALL, AclOperation::CLUSTER_ACTION].contains(&acl.operation) {
                    ordinary.remove(&acl.principal);
                }
            }
            found.ordinary = Some(ordinary);
        }
        Ok(found)
    }

    /// Whether the caller is the user `name`.
    #[must_use]
    pub fn is_caller(&self, name: &str) -> bool {
        self.caller.iter().any(|it| it.is_user(name))
    }

    /// The reason why the user `name` must keep the password, if the nodes log in with it or may do so.
    #[must_use]
    pub fn node_refusal(&self, name: &str) -> Option<String> {
        let shown = Escaped(name);
        if self.nodes.iter().any(|it| it.is_user(name)) {
            return Some(format!(
                "The nodes log in to each other as {shown}, so replication would stop. Switch them to another user first."
            ));
        }
        (!self.ordinary.as_ref()?.contains(&format!("User:{name}"))).then(|| {
            format!(
                "The nodes log in to each other with SCRAM, and {shown} may be their user. Replication would then stop. If their \
                 sasl.jaas.config names another user, make this change with `ottla users` and --force."
            )
        })
    }
}

/// Whether the brokers log in to each other with SCRAM, as far as the caller may know. A single broker logs in to itself.
async fn nodes_use_scram(admin: &Admin) -> Result<bool> {
    const KEY: &str = "sasl.mechanism.inter.broker.protocol";
    let [first, ..] = &admin.brokers().await?[..] else {
        return Ok(false);
    };
    match admin
        .config_values(ConfigResource::broker(first.id), &[KEY])
        .await
    {
        Err(error) if error.code() == Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED) => Ok(true),
        values => Ok(values?.get(KEY).is_some_and(|it| it.starts_with("SCRAM"))),
    }
}

impl Login {
    fn is_user(&self, name: &str) -> bool {
        self.principal.strip_prefix("User:") == Some(name)
    }
}
