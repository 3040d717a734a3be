//! [`Access`]: the authorization checks for one request.

use std::{fmt::Display, ops::Deref, sync::atomic::AtomicU64};

use ottla_metadata::{Refusal, state::ConfigKind};
use ottla_protocol::ApiKey;
use ottla_security::{
    Principal,
    acl::{AclOperation, Action, Client, Decision, ResourceType},
};
use ottla_types::{
    ErrorCode, TopicId, delivery, extensions::Right, repartition::is_work_topic, text::Escaped,
};

use super::{
    Admission, Operation, Resource,
    acls::{Check, Purpose, Rule, log_changes},
};
use crate::{
    admission::Caller,
    context::{Delegation, NodeContext, PolicyQuery, PolicyVerdict},
};

/// The operations for which requests of an API need a right, by type of resource.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Rights {
    /// On the topics that a request names.
    pub(crate) topics: Option<Operation>,
    /// On the groups that it names.
    pub(crate) groups: Option<Operation>,
    /// On the transactional ids that it names.
    pub(crate) transactional_ids: Option<Operation>,
    /// On the cluster.
    pub(crate) cluster: Option<Operation>,
    /// On the cluster. This right replaces those on each topic and group.
    pub(crate) or_cluster: Option<Operation>,
}

impl Rights {
    /// Requests that need no right.
    pub(crate) const NONE: Self = Self {
        topics: None,
        groups: None,
        transactional_ids: None,
        cluster: None,
        or_cluster: None,
    };
}

/// A value that has passed a check of [`Access`]: the client may use the resource that it names, or make the
/// change that it describes.
///
/// Only the checks, and the methods that derive one such value from another, can create it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Admitted<T>(T);

impl<T> Admitted<T> {
    pub(crate) fn into_inner(self) -> T {
        self.0
    }

    /// Turns this value into another one, such as admitted topics into a command.
    pub(crate) fn map<U>(self, make: impl FnOnce(T) -> U) -> Admitted<U> {
        Admitted(make(self.0))
    }

    /// Another value that is covered by the same check, such as one partition of an admitted request.
    pub(crate) const fn with<U>(&self, covered: U) -> Admitted<U> {
        Admitted(covered)
    }
}

impl<T> Admitted<Vec<T>> {
    /// Turns a list of admitted values into an admitted list.
    pub(crate) fn all(admitted: Vec<Admitted<T>>) -> Self {
        Self(admitted.into_iter().map(Admitted::into_inner).collect())
    }
}

impl<T> Deref for Admitted<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

/// How a request names a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TopicKey<'t> {
    Id(TopicId),
    Name(&'t str),
}

/// The fields of a request's header that only a [`PolicyAgent`](crate::PolicyAgent) is told.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Header<'a> {
    pub(crate) version: i16,
    pub(crate) correlation_id: i32,
    pub(crate) client_id: &'a str,
}

/// Checks what the client may do with one request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Access<'a> {
    context: &'a NodeContext,
    admission: Option<&'a dyn Admission>,
    client: Caller<'a>,
    api: ApiKey,
    rights: &'static Rights,
    /// See [`Self::probing`] and [`Self::as_alternative`].
    purpose: Purpose,
    header: Header<'a>,
    /// See [`Self::with_limited_wait`].
    waited_micros: Option<&'a AtomicU64>,
}

impl<'a> Access<'a> {
    pub(crate) fn new(
        context: &'a NodeContext,
        admission: Option<&'a dyn Admission>,
        client: Caller<'a>,
        api: ApiKey,
        rights: &'static Rights,
    ) -> Self {
        Self {
            context,
            admission,
            client,
            api,
            rights,
            purpose: Purpose::Required,
            header: Header::default(),
            waited_micros: None,
        }
    }

    pub(crate) const fn with_header(self, header: Header<'a>) -> Self {
        Self { header, ..self }
    }

    /// The same checks for a caller that others wait for. All checks that share the counter have one time limit.
    pub(crate) const fn with_limited_wait(self, waited_micros: &'a AtomicU64) -> Self {
        Self {
            waited_micros: Some(waited_micros),
            ..self
        }
    }

    /// The same checks for resources that the client has not named, such as those of a listing. A denial is normal
    /// there, and is left out of the audit log.
    pub(crate) const fn probing(self) -> Self {
        Self {
            purpose: Purpose::Probe,
            ..self
        }
    }

    /// The same checks for a right that suffices, but is not the only way. A grant is in the audit log, and a denial is not.
    pub(crate) const fn as_alternative(self) -> Self {
        match self.purpose {
            Purpose::Probe => self,
            _ => Self {
                purpose: Purpose::Alternative,
                ..self
            },
        }
    }

    /// Writes a line to the audit log for each change that has passed its checks.
    pub(crate) fn log_changes<I: IntoIterator<Item: Display>>(self, changes: impl FnOnce() -> I) {
        log_changes(self.acl_client(), self.api, changes);
    }

    fn acl_client(self) -> Client<'a> {
        Client::new(&self.client.identity.principal, self.client.peer.ip())
    }

    /// Whether any check can fail for lack of a right.
    pub(crate) const fn is_restricted(self) -> bool {
        self.admission.is_some()
            || self.context.authorizer().is_some()
            || self.context.delegation().is_some()
    }

    /// Checks the right on a topic that the request names.
    ///
    /// As in Apache Kafka, every client gets `UNKNOWN_TOPIC_ID` for an unknown id. It is not admitted, since the topic
    /// may appear before the lookup that follows.
    pub(crate) fn topic<'t>(self, key: TopicKey<'t>) -> Result<Admitted<TopicKey<'t>>, ErrorCode> {
        let is_allowed = match key {
            TopicKey::Name(name) => self.may(self.rights.topics, Resource::Topic(name)),
            // The name of the topic is not needed.
            TopicKey::Id(_) if !self.is_restricted() => {
                self.may(self.rights.topics, Resource::AnyTopic)
            }
            TopicKey::Id(id) => match self.context.image_cell().load().topics().by_id(id) {
                Some(topic) => self.may(self.rights.topics, Resource::Topic(&topic.name)),
                None => return Err(ErrorCode::UNKNOWN_TOPIC_ID),
            },
        };
        admitted(is_allowed, key, ErrorCode::TOPIC_AUTHORIZATION_FAILED)
    }

    /// Checks the right of another broker to replicate a topic, which is a right on the cluster.
    pub(crate) fn topic_as_broker<'t>(
        self,
        key: TopicKey<'t>,
    ) -> Result<Admitted<TopicKey<'t>>, ErrorCode> {
        let is_allowed = self.allows(Operation::ClusterAction, Resource::Cluster);
        admitted(is_allowed, key, ErrorCode::TOPIC_AUTHORIZATION_FAILED)
    }

    /// Checks the right of another broker to use resources of this one.
    pub(crate) fn broker<T>(self, asked: T) -> Result<Admitted<T>, ErrorCode> {
        let is_allowed = self.allows(Operation::ClusterAction, Resource::Cluster);
        admitted(is_allowed, asked, ErrorCode::CLUSTER_AUTHORIZATION_FAILED)
    }

    /// Checks the right to create a topic automatically, and logs the creation.
    pub(crate) fn creation(self, name: &str) -> Result<Admitted<&str>, ErrorCode> {
        let is_allowed = self
            .as_alternative()
            .allows(Operation::Create, Resource::Cluster)
            || self.allows(Operation::Create, Resource::Topic(name));
        if is_allowed {
            self.log_changes(|| [format!("create topic {name}")]);
        }
        admitted(is_allowed, name, ErrorCode::TOPIC_AUTHORIZATION_FAILED)
    }

    /// Splits the items of a request, each of which names a topic, into the admitted and the refused.
    pub(crate) fn topics<T>(
        self,
        asked: impl IntoIterator<Item = T>,
        name: impl Fn(&T) -> &str,
    ) -> (Admitted<Vec<T>>, Vec<T>) {
        self.select(asked, |asked| {
            self.topic(TopicKey::Name(name(asked))).is_ok()
        })
    }

    /// Splits the items of a request into those that pass `is_allowed`, which calls the checks of this
    /// type, and the refused.
    pub(crate) fn select<T>(
        self,
        asked: impl IntoIterator<Item = T>,
        is_allowed: impl FnMut(&T) -> bool,
    ) -> (Admitted<Vec<T>>, Vec<T>) {
        let (admitted, refused) = asked.into_iter().partition(is_allowed);
        (Admitted(admitted), refused)
    }

    /// Checks the right on a group that the request names, and notes the group of a consumer for the list of clients.
    pub(crate) fn group<T: AsRef<str>>(self, id: T) -> Result<Admitted<T>, ErrorCode> {
        let is_allowed = self.may(self.rights.groups, Resource::Group(id.as_ref()));
        // The requests that need this right are those of members, and those that change offsets.
        if is_allowed
            && self.rights.groups == Some(Operation::Read)
            && let Some(client) = self.client.client
        {
            client.note_group(id.as_ref());
        }
        admitted(is_allowed, id, ErrorCode::GROUP_AUTHORIZATION_FAILED)
    }

    /// Checks the right on a transactional id that the request names.
    pub(crate) fn transactional_id<T: AsRef<str>>(self, id: T) -> Result<Admitted<T>, ErrorCode> {
        let right = self.rights.transactional_ids;
        let is_allowed = self.may(right, Resource::TransactionalId(id.as_ref()));
        let refusal = ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
        admitted(is_allowed, id, refusal)
    }

    /// Checks the rights of an idempotent producer: that on the cluster, or that to write to some topic.
    pub(crate) fn idempotent_producer<T>(self, asked: T) -> Result<Admitted<T>, ErrorCode> {
        let is_allowed = self
            .as_alternative()
            .may(self.rights.cluster, Resource::Cluster)
            || self.allows(Operation::Write, Resource::AnyTopic);
        admitted(is_allowed, asked, ErrorCode::CLUSTER_AUTHORIZATION_FAILED)
    }

    /// Checks the right on the cluster. Returns `asked` as the error if the client lacks it.
    pub(crate) fn cluster<T>(self, asked: T) -> Result<Admitted<T>, T> {
        if self.may(self.rights.cluster, Resource::Cluster) {
            Ok(Admitted(asked))
        } else {
            Err(asked)
        }
    }

    /// Checks the right on the configuration of a resource: for a topic or group the right on it, otherwise
    /// that on the cluster.
    pub(crate) fn config<T>(
        self,
        kind: ConfigKind,
        name: &str,
        asked: T,
    ) -> Result<Admitted<T>, ErrorCode> {
        let outcome = match kind {
            ConfigKind::TOPIC => self.topic(TopicKey::Name(name)).map(drop),
            ConfigKind::GROUP => self.group(name).map(drop),
            _ => self
                .cluster(())
                .map(drop)
                .map_err(|()| ErrorCode::CLUSTER_AUTHORIZATION_FAILED),
        };
        outcome.map(|()| Admitted(asked))
    }

    /// Checks the rights to let `topic` deliver to `target`. The brokers copy the records with their own rights.
    pub(crate) fn delivery(self, topic: &str, target: &str) -> Result<(), Refusal> {
        let target = target.trim();
        if target.is_empty()
            || self.allows(Operation::Read, Resource::Topic(topic))
                && self.allows(Operation::Write, Resource::Topic(target))
        {
            return Ok(());
        }
        let [topic, target] = [topic, target].map(Escaped);
        let message = format!(
            "Delivering to {target} needs the rights Read on the topic {topic}, and Write on the topic {target}."
        );
        Err(Refusal::new(ErrorCode::TOPIC_AUTHORIZATION_FAILED, message))
    }

    /// Checks the further rights that the setting `key` of a topic needs, if it is an internal one or names a target.
    pub(crate) fn topic_setting(
        self,
        topic: &str,
        key: &str,
        value: Option<&str>,
    ) -> Result<(), Refusal> {
        if key == delivery::TARGET {
            return self.delivery(topic, value.unwrap_or_default());
        }
        let Some(right) = Right::of_topic_setting(key) else {
            return Ok(());
        };
        let (is_allowed, code) = match right {
            Right::AlterTopicConfigs => (
                self.allows(Operation::AlterConfigs, Resource::Topic(topic)),
                ErrorCode::TOPIC_AUTHORIZATION_FAILED,
            ),
            _ => (
                self.allows(Operation::Alter, Resource::Cluster),
                ErrorCode::CLUSTER_AUTHORIZATION_FAILED,
            ),
        };
        let message = || format!("The setting {key} needs the right {}.", right.text());
        is_allowed
            .then_some(())
            .ok_or_else(|| Refusal::new(code, message()))
    }

    /// Checks the right to act for the owner of a delegation token, which clients have for themselves.
    pub(crate) fn token_owner<T>(
        self,
        owner: &Principal,
        asked: T,
    ) -> Result<Admitted<T>, ErrorCode> {
        let action = Action::new(
            AclOperation::CREATE_TOKENS,
            ResourceType::USER,
            owner.as_str(),
        );
        let is_allowed = *owner == self.client.identity.principal || self.allows_for_tokens(action);
        admitted(
            is_allowed,
            asked,
            ErrorCode::DELEGATION_TOKEN_AUTHORIZATION_FAILED,
        )
    }

    /// Whether the client may see the delegation token of another principal, with its HMAC.
    pub(crate) fn may_describe_token(self, id: &str, owner: &str) -> bool {
        let actions = [
            Action::new(AclOperation::DESCRIBE, ResourceType::DELEGATION_TOKEN, id),
            Action::new(AclOperation::DESCRIBE_TOKENS, ResourceType::USER, owner),
        ];
        actions
            .into_iter()
            .any(|action| self.as_alternative().allows_for_tokens(action))
    }

    /// Whether the client has a right that the row of the API does not declare, such as that to see the
    /// configuration of a topic that it has created.
    ///
    /// The copy of a repartition has the records of a topic with another name, so no rule for topics applies to it.
    pub(crate) fn allows(self, operation: Operation, resource: Resource<'_>) -> bool {
        let (operation, resource) = match resource {
            Resource::Topic(name) if is_work_topic(name) => (Operation::Alter, Resource::Cluster),
            _ => (operation, resource),
        };
        self.admission_allows(operation, resource)
            && self.authorizer_allows(resource.action(operation), resource == Resource::AnyTopic)
    }

    /// An [`Admission`] knows neither tokens nor users, so it is asked for the right that changes credentials.
    fn allows_for_tokens(self, action: Action<'_>) -> bool {
        self.admission_allows(Operation::Alter, Resource::Cluster)
            && self.authorizer_allows(action, false)
    }

    fn admission_allows(self, operation: Operation, resource: Resource<'_>) -> bool {
        self.admission
            .is_none_or(|admission| admission.allows(self.client.facts, operation, resource))
    }

    #[inline]
    fn authorizer_allows(self, action: Action<'_>, is_for_any: bool) -> bool {
        let check = || Check {
            client: self.acl_client(),
            action,
            is_for_any,
            api: self.api,
            purpose: self.purpose,
        };
        match (self.context.authorizer(), self.context.delegation()) {
            (Some(authorizer), _) => check().passes(authorizer, &self.context.image_cell().load()),
            (None, Some(delegation)) => self.agent_allows(delegation, check()),
            (None, None) => true,
        }
    }

    fn agent_allows(self, delegation: &Delegation, check: Check<'_>) -> bool {
        if delegation.authorizer.is_super_user(check.client.principal) {
            return check.log(Rule::Acls(Decision::SuperUser));
        }
        let (facts, config) = (self.client.facts, self.context.config());
        let query = PolicyQuery {
            client: check.client,
            action: check.action,
            is_for_any: check.is_for_any,
            logs_grant: self.purpose != Purpose::Probe,
            logs_denial: self.purpose == Purpose::Required,
            listener: &facts.listener,
            listeners: &config.listeners,
            connection: (facts.local, facts.peer, facts.id),
            api: self.api,
            version: self.header.version,
            correlation_id: self.header.correlation_id,
            client_id: self.header.client_id,
            waited_micros: self.waited_micros,
        };
        let agent = delegation.agent.get();
        check.log(Rule::Agent(
            agent.map_or(PolicyVerdict::DeniedOnError, |it| it.decide(&query)),
        ))
    }

    /// The operations that the client may use on a resource, as a bit field (KIP-430).
    pub(crate) fn authorized_operations(self, resource: Resource<'_>) -> i32 {
        let known = resource.operations().iter();
        let allowed = known.filter(|operation| self.probing().allows(**operation, resource));
        allowed.fold(0, |bits, operation| bits | operation.bit())
    }

    /// [`Self::authorized_operations`] on the cluster; 0 for a client that may not describe it.
    pub(crate) fn cluster_operations(self) -> i32 {
        if self
            .probing()
            .allows(Operation::Describe, Resource::Cluster)
        {
            self.authorized_operations(Resource::Cluster)
        } else {
            0
        }
    }

    fn may(self, right: Option<Operation>, resource: Resource<'_>) -> bool {
        let or_cluster = self.rights.or_cluster;
        or_cluster
            .is_some_and(|operation| self.as_alternative().allows(operation, Resource::Cluster))
            || right.is_some_and(|operation| self.allows(operation, resource))
    }
}

fn admitted<T>(is_allowed: bool, asked: T, refusal: ErrorCode) -> Result<Admitted<T>, ErrorCode> {
    if is_allowed {
        Ok(Admitted(asked))
    } else {
        Err(refusal)
    }
}
