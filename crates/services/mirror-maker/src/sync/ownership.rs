//! Keeps copies out of the target's system topics, and the target's registry out of a copy of the source's.
//!
//! Two registries give out the same ids. So a registry's topic is copied only into one without schemas of another
//! registry. The copy is marked, which makes the target's registry read-only.

mod contents;

use std::{collections::BTreeMap, sync::Arc};

use ottla_client::{AlterConfig, ClientError, ConfigResource};
use ottla_types::system_topics::{
    DEFAULT_REGISTRY_TOPIC, HIGHEST_SCHEMA_ID, Identity, OWNER, REGISTRY, REGISTRY_COPY,
    SystemTopic,
};

use self::contents::Contents;
use super::{Shared, internal::is_mark_refused};

/// The reason why a topic is not copied.
#[derive(Debug)]
pub(super) enum Objection {
    /// The remote topic holds this state of the target.
    Owned(&'static str),
    /// Another flow would copy a registry's topic to the same one.
    Contested,
    /// The owner of the remote topic is unknown.
    Unchecked(ClientError),
}

impl From<ClientError> for Objection {
    fn from(error: ClientError) -> Self {
        Self::Unchecked(error)
    }
}

impl Objection {
    pub(super) fn explain(&self, remote: &str) -> String {
        match self {
            Self::Owned(holds) => format!(
                "It is not copied, since the target's topic {remote} holds {holds}. Add it to topics.exclude. Schemas can be \
                 copied with `ottla schemas import`, which reports conflicting ids."
            ),
            Self::Contested => format!(
                "It is not copied, since another flow also selects {remote} for this target, and two registries give out \
                 the same ids. Add it to topics.exclude in all flows but one."
            ),
            Self::Unchecked(error) => {
                format!("The owner of the remote topic {remote} cannot be checked: {error}")
            }
        }
    }
}

/// Checks existing remote topics. `topics` has the names on the source and on the target; the result has the former.
pub(super) async fn check(
    shared: &Shared,
    topics: &[(Arc<str>, Arc<str>)],
) -> BTreeMap<Arc<str>, Result<(), Objection>> {
    let (names, remotes): (Vec<_>, Vec<_>) = topics.iter().map(|it| (&*it.0, &*it.1)).unzip();
    let (sources, targets) = tokio::join!(
        shared.source.system_topics(&names),
        shared.target.system_topics(&remotes)
    );
    let mut results = BTreeMap::new();
    for ((name, remote), rows) in topics.iter().zip(sources.into_iter().zip(targets)) {
        let is_registry = |row: &SystemTopic| {
            name == remote && matches!(row.identity, Identity::Mark(REGISTRY | REGISTRY_COPY))
        };
        let result = match rows {
            (_, Ok(Some(row))) if row.identity == Identity::Mark(REGISTRY_COPY) => {
                reserve(shared, name, remote, true).await
            }
            (_, Ok(Some(row))) => Err(Objection::Owned(row.holds)),
            (Err(error), _) | (_, Err(error)) => Err(error.into()),
            (Ok(source), Ok(None))
                if &**remote == DEFAULT_REGISTRY_TOPIC || source.is_some_and(is_registry) =>
            {
                reserve(shared, name, remote, false).await
            }
            _ => Ok(()),
        };
        results.insert(Arc::clone(name), result);
    }
    results
}

/// Marks `remote` as the copy of the registry's topic `name`, unless another registry has used it. With `is_copy`, it has the mark.
async fn reserve(
    shared: &Shared,
    name: &str,
    remote: &str,
    is_copy: bool,
) -> Result<(), Objection> {
    let topic = [ConfigResource::topic(remote)];
    let mut keys = Vec::new();
    for entries in shared
        .target
        .describe_config_keys(&topic, &[OWNER, HIGHEST_SCHEMA_ID])
        .await
    {
        keys.extend(entries?.into_iter().map(|it| it.name));
    }
    let has = |key| keys.iter().any(|it| it == key);
    let flow = &shared.context.flow;
    let target = Contents::read(&shared.target, &flow.target, remote).await?;
    // On Apache Kafka the topic has neither setting, and only its records show their writer.
    if !is_copy && (has(HIGHEST_SCHEMA_ID) || target.has_own_change) {
        return Err(Objection::Owned(
            "the ids of the target's own schema registry",
        ));
    }
    let has_rival = has_earlier_flow(shared, remote);
    if target.has_schemas() {
        // The source is read last, so that it has all that was copied from it.
        let source = Contents::read(&shared.source, &flow.source, name).await?;
        // A known copy may still have versions that the source has deleted and compacted away.
        if target.conflicts_with(&source) || (!is_copy || has_rival) && !target.is_part_of(&source)
        {
            return Err(Objection::Owned("the schemas of another registry"));
        }
    } else if has_rival {
        return Err(Objection::Contested);
    }
    if has(OWNER) {
        return Ok(());
    }
    match shared
        .target
        .alter_configs(&topic[0], &[AlterConfig::set(OWNER, REGISTRY_COPY)])
        .await
    {
        Err(error) if is_mark_refused(&error) => {
            tracing::debug!("The topic {remote} cannot be marked as a copy: {error}");
            Ok(())
        }
        result => Ok(result?),
    }
}

/// Whether the first flow of the file that copies a topic to `remote` is another one. Both would find it empty.
fn has_earlier_flow(shared: &Shared, remote: &str) -> bool {
    let own = &shared.context.flow;
    let mut flows = shared.context.enabled_flows.iter();
    flows
        .find(|it| {
            it.target() == own.target() && it.copies(remote) && it.remote_topic(remote) == remote
        })
        .is_some_and(|it| it.source() != own.source())
}
