//! Lists the groups of a cluster.

use std::{collections::BTreeSet, sync::Arc};

use futures_util::future::try_join_all;
use ottla_protocol::{
    ApiKey,
    messages::{ListGroupsRequest, ListGroupsResponse},
};

use super::{
    coordinators::{after_retries, within},
    kinds::{GroupKind, GroupState},
};
use crate::{Admin, ClientError, Connection, cluster::Topics};

/// A group in the result of [`Admin::list_groups`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct GroupListing {
    /// Id of the group.
    pub id: String,
    /// Kind of the group. Brokers before Kafka 3.8 have only classic groups.
    pub kind: GroupKind,
    /// The protocol type, such as `consumer` or `connect`. It is empty for a group that only
    /// stores offsets.
    pub protocol_type: String,
    /// State of the group.
    pub state: GroupState,
}

/// The groups to list. An empty list accepts any value, so the default accepts all groups.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct GroupFilter {
    /// The accepted kinds.
    pub kinds: Vec<GroupKind>,
    /// The accepted states.
    pub states: Vec<GroupState>,
    /// The accepted protocol types.
    pub protocol_types: Vec<String>,
}

impl GroupFilter {
    /// The groups of one kind.
    #[must_use]
    pub fn of_kind(kind: GroupKind) -> Self {
        Self {
            kinds: vec![kind],
            ..Self::default()
        }
    }

    /// The groups of consumers with either protocol, and the groups that only store offsets.
    #[must_use]
    pub fn consumers() -> Self {
        Self {
            kinds: vec![GroupKind::Classic, GroupKind::Consumer],
            states: Vec::new(),
            protocol_types: vec![String::new(), "consumer".to_owned()],
        }
    }

    /// Whether the filter accepts `group`.
    #[must_use]
    pub fn accepts(&self, group: &GroupListing) -> bool {
        fn allows<T: PartialEq>(accepted: &[T], value: &T) -> bool {
            accepted.is_empty() || accepted.contains(value)
        }
        allows(&self.kinds, &group.kind)
            && allows(&self.states, &group.state)
            && allows(&self.protocol_types, &group.protocol_type)
    }
}

impl Admin {
    /// The groups that `filter` accepts, in the order in which the brokers list them. All brokers
    /// are asked concurrently. No broker lists the groups of an offline coordinator; see
    /// [`check_group_coordinators`](Self::check_group_coordinators).
    ///
    /// # Errors
    /// [`ClientError::Timeout`] if a broker does not answer in time, and [`ClientError::Api`] if
    /// one refuses the request.
    pub async fn list_groups(
        &self,
        filter: &GroupFilter,
    ) -> Result<Vec<GroupListing>, ClientError> {
        let retries = self.retries();
        let ask_all = async |connection: Arc<Connection>| {
            let topics = Topics::Named(&[]);
            let metadata = self.cluster().refresh_from(&connection, topics, false);
            let metadata = metadata.await?;
            if metadata.brokers.is_empty() {
                return Err(ClientError::Disconnected);
            }
            let mut requests = Vec::new();
            let avoided = &self.cluster().avoided;
            for id in metadata.brokers.keys().filter(|id| !avoided.contains(**id)) {
                requests.push(self.groups_of(*id, filter));
            }
            try_join_all(requests).await
        };
        let attempt = async || {
            let connection = self
                .cluster()
                .any(retries.deadline, "findAllBrokers")
                .await?;
            within("listGroups", retries.deadline, ask_all(connection)).await
        };
        let lists = retries.run(ClientError::is_transient, attempt).await;
        let lists = lists.map_err(|error| after_retries("listGroups", error))?;
        // A group is listed twice while its coordinator moves.
        let mut seen = BTreeSet::new();
        let groups = lists.into_iter().flatten();
        Ok(groups.filter(|it| seen.insert(it.id.clone())).collect())
    }

    #[doc(hidden)]
    pub async fn groups_of(
        &self,
        broker: i32,
        filter: &GroupFilter,
    ) -> Result<Vec<GroupListing>, ClientError> {
        let connection = self.cluster().connect(broker).await?;
        let version = connection.version_of(ApiKey::LIST_GROUPS)?;
        let mut request = ListGroupsRequest {
            states_filter: filter.states.iter().map(|it| it.name().into()).collect(),
            ..ListGroupsRequest::default()
        };
        if version >= 5 {
            request.types_filter = filter.kinds.iter().map(|it| it.name().into()).collect();
        }
        let reply = connection.call_at(version, &request).await?;
        let response = reply.decode(ListGroupsResponse::decode)?;
        ClientError::check(response.error_code, None)?;
        let groups = response.groups.iter().map(|group| GroupListing {
            id: group.group_id.to_string(),
            kind: match version {
                ..5 => GroupKind::Classic,
                _ => GroupKind::parse(&group.group_type),
            },
            protocol_type: group.protocol_type.to_string(),
            state: GroupState::parse(&group.group_state),
        });
        Ok(groups.filter(|group| filter.accepts(group)).collect())
    }
}
