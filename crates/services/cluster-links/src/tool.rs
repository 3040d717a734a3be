//! The commands of `ottla cluster-links`. Each can be repeated after an interruption.

mod alter;
mod claim;
mod compare;
mod create;
mod delete;
mod history;
mod losses;
mod pause;
mod promote;
mod recover;
mod replace;
mod reverse;
mod save;
mod start;
mod stop;
mod wait;

use std::{collections::BTreeMap, fmt, sync::Arc, time::Duration};

use ottla_client::{Admin, AlterConfig, ClusterMetadata, ConfigResource, Connector, Notices};
use ottla_config::{patterns::Patterns, references};
use ottla_types::{
    cluster_mirror::{MirrorState, STATE, STATE_TOPIC},
    text::Quoted,
};

pub use self::stop::Stopped;
use crate::{
    Context as _, Failure, LinkStatus, Settings, Subject, TopicStatus,
    copy::other_cluster,
    listed,
    report::Round,
    store::{self, Binding, Change, Link, Store},
    sync,
};

const NOT_EXECUTED: &str = "Nothing was changed. Add --execute to do this.";
/// The least time limit of a call to the source.
const MIN_CALL_TIME: Duration = Duration::from_secs(5);
/// The time limit of a look at a cluster without which the command can go on.
const GLANCE_TIME: Duration = Duration::from_secs(15);

/// The options of the commands that switch or compare topics.
#[derive(Clone, Debug, Default)]
pub struct Switch {
    /// The topics; `None` for all of the link.
    pub topics: Option<Patterns>,
    /// Whether to act. Otherwise only the plan is shown.
    pub executes: bool,
    /// A client of the source. Without one, the link's own settings are used.
    pub source: Option<Connector>,
    /// Whether a promote goes on although groups still read the topics at the source.
    pub allows_active_groups: bool,
    /// Whether the command goes past the guards that protect records. It then records the offsets that it gives up as lost.
    pub accepts_loss: bool,
}

impl Switch {
    fn selects(&self, topic: &str) -> bool {
        self.topics.as_ref().is_none_or(|it| it.matches(topic))
    }

    /// Fails if a pattern matches none of `names`, since a mistyped name would leave a part of an application behind.
    fn check_matches(&self, link: &str, names: &[&str]) -> Result<(), Failure> {
        let mut items = self.topics.iter().flat_map(|it| it.items.iter());
        // An item that is no pattern alone is a part of one with a comma.
        let is_unused = |item: &&String| {
            Patterns::parse(item).is_ok_and(|it| !names.iter().any(|name| it.matches(name)))
        };
        match items.find(is_unused) {
            Some(item) => Err(Failure::new(format!(
                "The link {link} has no topic that matches {}. --describe shows its topics and problems.",
                Quoted(item)
            ))),
            None => Ok(()),
        }
    }
}

/// The commands for one link.
pub struct Tool<'a> {
    target: Admin,
    store: Store,
    name: String,
    /// The time limit of each wait.
    timeout: Duration,
    clock: &'a dyn Fn() -> i64,
    output: &'a dyn Fn(&str),
}

impl fmt::Debug for Tool<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tool")
            .field("name", &self.name)
            .finish_non_exhaustive()
    }
}

impl<'a> Tool<'a> {
    /// The commands for the link `name` of the cluster `target`. `clock` gives milliseconds since 1970, and `output` gets
    /// the lines for the user.
    #[must_use]
    pub fn new(
        target: &Admin,
        name: &str,
        timeout: Duration,
        clock: &'a dyn Fn() -> i64,
        output: &'a dyn Fn(&str),
    ) -> Self {
        Self {
            store: Store::new(
                target.cluster().connector().clone(),
                store::Shared::default(),
            ),
            target: target.clone(),
            name: name.to_owned(),
            timeout,
            clock,
            output,
        }
    }

    fn say(&self, line: impl fmt::Display) {
        (self.output)(&line.to_string());
    }

    /// Shows a round without its remarks on topics that are not selected.
    fn show_of(&self, mut round: Round, options: &Switch) {
        round
            .remarks
            .retain(|it| !matches!(&it.subject, Subject::Topic(name) if !options.selects(name)));
        self.show(&round);
    }

    fn show(&self, round: &Round) {
        for remark in &round.remarks {
            self.say(format_args!(
                "{}: {}",
                if remark.is_problem { "Problem" } else { "Note" },
                remark.text
            ));
        }
    }

    /// Ends a plan. Returns whether it is to be carried out.
    fn proceeds(&self, options: &Switch) -> bool {
        if !options.executes {
            self.say(NOT_EXECUTED);
        }
        options.executes
    }

    async fn write(&self, changes: &[Change]) -> Result<(), Failure> {
        self.store.write(changes, (self.clock)()).await
    }

    /// Reads the state of the links, if the cluster has any.
    async fn load(&self) -> Result<(), Failure> {
        load(&self.target, &self.store).await?;
        self.store.read().check_readable(Some(&self.name))
    }

    async fn link(&self) -> Result<(Link, Settings), Failure> {
        self.load().await?;
        let link = self.store.read().link(&self.name).cloned();
        let link = link.ok_or_else(|| self.unknown())?;
        let settings = Settings::parse(link.settings.clone())?;
        Ok((link, settings))
    }

    fn unknown(&self) -> Failure {
        Failure::new(format!(
            "This cluster has no link {}. --list shows its links.",
            self.name
        ))
    }

    /// The status of the link, once the brokers have read all that this tool has.
    async fn status(&self) -> Result<LinkStatus, Failure> {
        self.load().await?;
        self.reported_status().await
    }

    /// Like [`Self::status`], without reading the state of the links first.
    async fn reported_status(&self) -> Result<LinkStatus, Failure> {
        let reports = self.reports().await?;
        let mut links = crate::Status::of(&reports).links.into_iter();
        links
            .find(|it| it.name == self.name)
            .ok_or_else(|| self.unknown())
    }

    /// The link's topics that `options` select. It is an error if there is none.
    async fn select(&self, options: &Switch) -> Result<Vec<TopicStatus>, Failure> {
        let mut topics = self.status().await?.topics;
        topics.retain(|it| options.selects(&it.name));
        options.check_matches(&self.name, &names_of(&topics))?;
        if topics.is_empty() {
            return Err(Failure::new(format!(
                "The link {} has no topic.",
                self.name
            )));
        }
        Ok(topics)
    }

    fn bindings<'t>(
        &self,
        topics: impl IntoIterator<Item = &'t TopicStatus>,
    ) -> BTreeMap<Arc<str>, Binding> {
        let records = self.store.read();
        let bound = topics
            .into_iter()
            .filter_map(|it| Some((it.name.as_str().into(), records.binding(&it.name)?.clone())));
        bound.collect()
    }

    /// A client of the source, and its metadata. The cluster must be the link's.
    async fn source(&self, options: &Switch) -> Result<(Admin, ClusterMetadata), Failure> {
        let (link, settings) = self.link().await?;
        let mut connector = match &options.source {
            Some(connector) => connector.clone(),
            None if settings
                .security
                .values()
                .any(|it| references::has_reference(it)) =>
            {
                let text = "Only the brokers have the link's secrets. Give --source-config, a client's properties file for the source.";
                return Err(Failure::new(text));
            }
            None => (settings.connector(&self.name, &settings.security)).map_err(|reason| {
                Failure::new(format!(
                    "Cannot use the link's settings here; give --source-config: {reason}"
                ))
            })?,
        };
        let config = &mut connector.config;
        config.api_timeout = config.api_timeout.min(self.timeout.max(MIN_CALL_TIME));
        config.request_timeout = config.request_timeout.min(config.api_timeout);
        // The errors of the commands say more than a warning for each attempt to connect.
        config.notices = Notices::new(|notice| tracing::debug!("{}", notice.text));
        let source = Admin::new(connector);
        let metadata = source
            .describe_all_partitions()
            .await
            .context_at(&source, "reach the source")?;
        let expected = link.cluster.ok_or_else(|| {
            Failure::new(format!(
                "The link {} is not set up. Repeat its --create.",
                self.name
            ))
        })?;
        match metadata.cluster_id.as_deref().unwrap_or("without an id") {
            found if found == expected => Ok((source, metadata)),
            found => Err(Failure::new(other_cluster(found, &expected))),
        }
    }
}

/// Reads the state of the links of `cluster` into `store`.
async fn load(cluster: &Admin, store: &Store) -> Result<(), Failure> {
    let metadata = cluster.describe_partitions(&[STATE_TOPIC.into()]).await;
    let metadata = metadata.context_at(cluster, "reach the cluster")?;
    match metadata.topics.get(STATE_TOPIC).map(|it| it.error) {
        Some(ottla_client::ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => Ok(()),
        _ => store.refresh().await,
    }
}

/// Changes the settings of topics.
async fn alter<'t>(
    admin: &Admin,
    changes: impl IntoIterator<Item = (&'t str, Vec<AlterConfig>)>,
) -> Result<(), Failure> {
    let changes = changes
        .into_iter()
        .map(|(topic, changes)| (ConfigResource::topic(topic), changes));
    for (topic, result) in sync::settings::alter(admin, changes.collect()).await {
        result.context_at(admin, format_args!("change the settings of {}", topic.name))?;
    }
    Ok(())
}

/// `ottla.mirror.state` of the `topics` that exist.
async fn states_of<'t>(
    cluster: &Admin,
    topics: &[&'t str],
) -> Result<BTreeMap<&'t str, MirrorState>, Failure> {
    let mut states = BTreeMap::new();
    for batch in topics.chunks(1000) {
        for (&topic, state) in batch.iter().zip(cluster.mirror_states(batch).await) {
            if !state.as_ref().is_err_and(|it| {
                it.code() == Some(ottla_client::ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
            }) {
                states.insert(
                    topic,
                    state.context_at(cluster, format_args!("read the settings of {topic}"))?,
                );
            }
        }
    }
    Ok(states)
}

/// Sets `ottla.mirror.state` (L3).
async fn set_state(admin: &Admin, topics: &[&str], state: MirrorState) -> Result<(), Failure> {
    let change = match state {
        MirrorState::Open => AlterConfig::delete(STATE),
        _ => AlterConfig::set(STATE, state.name()),
    };
    alter(admin, topics.iter().map(|it| (*it, vec![change.clone()]))).await
}

/// Limits `look` to [`GLANCE_TIME`].
async fn glance<T>(look: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let outcome = tokio::time::timeout(GLANCE_TIME, look).await;
    outcome.unwrap_or_else(|_| {
        Err(Failure::new(format!(
            "There was no answer within {} s.",
            GLANCE_TIME.as_secs()
        )))
    })
}

/// Ends the plan of a command that needs no `--execute` otherwise. It fails, so that a script does not take it as done.
fn require_execute(options: &Switch) -> Result<(), Failure> {
    match options.executes {
        true => Ok(()),
        false => Err(Failure::new(NOT_EXECUTED)),
    }
}

fn names_of<'t>(topics: impl IntoIterator<Item = &'t TopicStatus>) -> Vec<&'t str> {
    topics.into_iter().map(|it| it.name.as_str()).collect()
}

/// An error with one line for each obstacle, if there is any.
fn refuse(action: &str, obstacles: &[String]) -> Result<(), Failure> {
    match obstacles {
        [] => Ok(()),
        _ => Err(Failure::new(format!(
            "Nothing was {action}.\n{}",
            obstacles.join("\n")
        ))),
    }
}

fn first_problem(round: &Round) -> Failure {
    Failure::new(
        round
            .remarks
            .first()
            .map(|it| it.text.clone())
            .unwrap_or_default(),
    )
}
