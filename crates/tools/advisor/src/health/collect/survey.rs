//! The first phase of a check: finds the brokers, and asks each of them for the quorum and its log directories.

use std::{
    collections::{BTreeMap, BTreeSet},
    pin::pin,
    sync::Arc,
    time::Duration,
};

use futures_util::{
    FutureExt as _, StreamExt as _,
    future::{BoxFuture, Either, join, select},
    stream::FuturesUnordered,
};
use ottla_client::{
    BrokerNode, ClientError, ClusterMetadata, Connection, ErrorCode, Reply,
    admin::{cluster::Quorum, partitions::LogDir, scrub::ScrubReport},
    internal::{log_dirs, quorum, scrub},
};
use ottla_protocol::{
    ApiKey,
    broker::health_report::HealthReport,
    messages::{
        DescribeClusterRequest, DescribeClusterResponse, DescribeLogDirsResponse, MetadataRequest,
        MetadataResponse,
    },
};
use tokio::time::{Instant, sleep, sleep_until};

use super::pool::{Address, Pool, address_of, overdue};
use crate::{
    health::{Expiring, observations::Broker},
    tiering::{self, TieringReport},
};

/// The pause between two requests for the state of the quorum.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The time to describe the quorum and the disks beyond which a broker could use up the rest of a check.
const SLOW_ANSWER: Duration = Duration::from_millis(250);

pub(super) struct Plan {
    /// The brokers of an earlier check.
    pub(super) known: Vec<Address>,
    /// Whether log directories are described with their replicas.
    pub(super) lists_replicas: bool,
    /// The time from which `known` is tried in addition to the bootstrap addresses.
    pub(super) known_from: Instant,
    /// The time after which a broker with pending requests must still answer a simple request, or count as slow.
    pub(super) control_after: Duration,
    /// The deadline for the first answer of a fenced broker, which is probably down.
    pub(super) fenced_until: Instant,
    pub(super) until: Instant,
}

#[derive(Default)]
pub(super) struct Survey {
    /// The brokers that any answer has listed, as the first such answer did.
    registered: BTreeMap<i32, BrokerNode>,
    greetings: BTreeMap<i32, Result<Greeting, ClientError>>,
    pub(super) quorums: BTreeMap<i32, Result<Quorum, ClientError>>,
    directories: BTreeMap<i32, Result<Storage, ClientError>>,
    /// The brokers that answered simple requests while their quorum or disk request was pending.
    pub(super) responsive: BTreeSet<i32>,
    /// The brokers that needed more than [`SLOW_ANSWER`]. Later phases ask others if they can.
    pub(super) slow: BTreeSet<i32>,
    /// The most telling error of a bootstrap address.
    failure: Option<ClientError>,
}

/// The first answer of a broker.
struct Greeting {
    brokers: BTreeMap<i32, BrokerNode>,
    /// The subject and the end of each certificate that it presented.
    certificates: Vec<(String, i64)>,
}

/// The log directories of a broker, and the reports that came with them.
type Storage = (
    Vec<LogDir>,
    Result<Option<TieringReport>, ClientError>,
    Result<Option<ScrubReport>, ClientError>,
    Result<Option<HealthReport>, ClientError>,
);

enum Event {
    Greeted(i32, Result<Greeting, ClientError>),
    Described(i32, Box<Description>),
}

struct Description {
    quorum: Result<Quorum, ClientError>,
    directories: Result<Storage, ClientError>,
    is_responsive: bool,
    is_slow: bool,
}

pub(super) async fn run(pool: &Pool, plan: &Plan) -> Survey {
    let mut survey = Survey::default();
    let mut pending = FuturesUnordered::new();
    match discover(pool, plan).await {
        Ok(greeting) => pending.extend(survey.greet_new(pool, plan, &greeting)),
        Err(error) => survey.failure = Some(error),
    }
    while let Some(event) = pending.next().await {
        match event {
            Event::Greeted(id, greeting) => {
                if let (Ok(greeting), Some(address)) = (&greeting, survey.address(id)) {
                    pending.extend(survey.greet_new(pool, plan, greeting));
                    pending.push(describe(pool, plan, id, address).boxed());
                }
                survey.greetings.insert(id, greeting);
            }
            Event::Described(id, described) => {
                survey.quorums.insert(id, described.quorum);
                survey.directories.insert(id, described.directories);
                survey.slow.extend(described.is_slow.then_some(id));
                survey
                    .responsive
                    .extend(described.is_responsive.then_some(id));
            }
        }
    }
    survey
}

/// The first answer from any address.
async fn discover(pool: &Pool, plan: &Plan) -> Result<Greeting, ClientError> {
    let bootstrap = &pool.connector().config.bootstrap;
    let mut attempts = FuturesUnordered::new();
    for address in bootstrap.iter().chain(&plan.known) {
        attempts.push(async move {
            if !bootstrap.contains(address) {
                sleep_until(plan.known_from).await;
            }
            pool.with(address, plan.until, greet).await
        });
    }
    let mut failure: Option<ClientError> = None;
    while let Some(attempt) = attempts.next().await {
        match attempt {
            Ok(greeting) if !greeting.brokers.is_empty() => return Ok(greeting),
            Ok(_) => failure = Some(ClientError::Timeout("No broker is registered yet.".into())),
            Err(error) if failure.is_none() || !error.is_transient() => failure = Some(error),
            Err(_) => {}
        }
    }
    Err(failure.unwrap_or_else(overdue))
}

async fn greet(connection: Arc<Connection>) -> Result<Greeting, ClientError> {
    // A controller's listener is refused here.
    let metadata_version = connection.version_of(ApiKey::METADATA)?;
    let listed = if connection
        .version_of(ApiKey::DESCRIBE_CLUSTER)
        .is_ok_and(|it| it >= 2)
    {
        let request = DescribeClusterRequest {
            include_fenced_brokers: true,
            ..DescribeClusterRequest::default()
        };
        let reply = connection.call(&request).await?;
        let response = reply.decode(DescribeClusterResponse::decode)?;
        ClientError::check(response.error_code, response.error_message.as_deref())?;
        ClusterMetadata::of_nodes(&response)
    } else {
        // Brokers before Kafka 4.0 do not list fenced brokers.
        let request = MetadataRequest {
            topics: Some(Vec::new()),
            ..MetadataRequest::default()
        };
        let reply = connection.call_at(metadata_version, &request).await?;
        ClusterMetadata::of(&reply.decode(MetadataResponse::decode)?)
    };
    Ok(Greeting {
        brokers: listed.brokers,
        certificates: connection.peer_certificates().to_vec(),
    })
}

async fn describe(pool: &Pool, plan: &Plan, id: i32, address: Address) -> Event {
    let asked = Instant::now();
    let directories = async {
        let mut request = tiering::request((!plan.lists_replicas).then(Vec::new));
        scrub::ask(&mut request);
        (request.unknown_tags).push(HealthReport::TAG, HealthReport::QUESTION);
        let mut reply = pool.call(&address, plan.until, &request).await?;
        let mut found = log_dirs::described(&reply)?;
        if !plan.lists_replicas && found.iter().any(LogDir::hangs) {
            // The status depends on the replicas of the hanging disk.
            request.topics = None;
            reply = pool.call(&address, plan.until, &request).await?;
            found = log_dirs::described(&reply)?;
        }
        Ok((
            found,
            tiering::reported(&reply),
            scrub::reported(&reply),
            services(&reply),
        ))
    };
    let questions = pin!(join(
        describe_quorum(pool, &address, plan.until),
        directories
    ));
    let control = pin!(is_responsive(pool, plan, &address));
    let ((quorum, directories), is_responsive) = match select(questions, control).await {
        Either::Left((answers, _)) => (answers, false),
        Either::Right((is_responsive, questions)) => (questions.await, is_responsive),
    };
    Event::Described(
        id,
        Box::new(Description {
            quorum,
            directories,
            is_responsive,
            is_slow: asked.elapsed() > SLOW_ANSWER,
        }),
    )
}

/// Whether a broker keeps answering requests that need neither a disk nor the controller. Only then does the timeout
/// of another request point to one of those, and not to an overloaded machine or a slow network.
async fn is_responsive(pool: &Pool, plan: &Plan, address: &Address) -> bool {
    let asked = Instant::now();
    // The first request opens a connection for the second.
    for pause in [POLL_INTERVAL, plan.control_after] {
        sleep_until(asked + pause).await;
        if pool.with(address, plan.until, greet).await.is_err() {
            return false;
        }
    }
    true
}

/// The health report in a DescribeLogDirs response, if it has one.
fn services(reply: &Reply) -> Result<Option<HealthReport>, ClientError> {
    let response = reply.decode(DescribeLogDirsResponse::decode)?;
    let field = response
        .unknown_tags
        .iter()
        .find(|(tag, _)| *tag == HealthReport::TAG);
    let report = field
        .map(|(_, bytes)| HealthReport::decode(bytes))
        .transpose();
    report.map_err(|error| {
        ClientError::api_with(ErrorCode::UNSUPPORTED_VERSION, Some(&error.to_string()))
    })
}

/// The state of the quorum. An election that ends before `deadline` is waited for.
pub(super) async fn describe_quorum(
    pool: &Pool,
    address: &Address,
    deadline: Instant,
) -> Result<Quorum, ClientError> {
    loop {
        let reply = pool.call(address, deadline, &quorum::request()).await;
        match reply.and_then(|reply| quorum::described(&reply)) {
            Err(error)
                if error.code().is_some_and(|it| it.is_retriable())
                    && Instant::now() + POLL_INTERVAL < deadline =>
            {
                sleep(POLL_INTERVAL).await
            }
            result => return result,
        }
    }
}

impl Survey {
    /// Requests to the brokers in `greeting` that no earlier answer has listed.
    fn greet_new<'a>(
        &mut self,
        pool: &'a Pool,
        plan: &Plan,
        greeting: &Greeting,
    ) -> Vec<BoxFuture<'a, Event>> {
        let mut requests = Vec::new();
        for (&id, node) in &greeting.brokers {
            let is_new = !self.registered.contains_key(&id);
            if is_new {
                self.registered.insert(id, node.clone());
                let address = address_of(node);
                let deadline = if node.is_fenced {
                    plan.fenced_until
                } else {
                    plan.until
                };
                let request =
                    async move { Event::Greeted(id, pool.with(&address, deadline, greet).await) };
                requests.push(request.boxed());
            }
        }
        requests
    }

    pub(super) fn address(&self, broker: i32) -> Option<Address> {
        self.registered.get(&broker).map(address_of)
    }

    /// Records that `broker` has stopped answering.
    pub(super) fn lose(&mut self, broker: i32, error: ClientError) {
        self.greetings.insert(broker, Err(error));
        self.quorums.remove(&broker);
        self.directories.remove(&broker);
    }

    /// The reason why no broker could be asked, if that is so.
    pub(super) fn failure(&self) -> ClientError {
        let mut errors = self.greetings.values().filter_map(|it| it.as_ref().err());
        let error = self.failure.as_ref().or_else(|| errors.next());
        error.cloned().unwrap_or_else(overdue)
    }

    /// The brokers that `source` has listed, or else any broker. The others may know brokers that were unregistered.
    pub(super) fn brokers(&self, source: Option<i32>) -> BTreeMap<i32, Broker> {
        let listing = source.and_then(|id| self.greetings.get(&id)?.as_ref().ok());
        let mut brokers = BTreeMap::new();
        for (id, greeting) in &self.greetings {
            let listed = listing.map_or(&self.registered, |it| &it.brokers).get(id);
            let answering = self.registered.get(id).filter(|_| greeting.is_ok());
            if let Some(node) = listed.or(answering) {
                let storage = self.directories.get(id).cloned();
                let storage = storage.unwrap_or(Err(ClientError::Disconnected));
                let (directories, tiering, scrub, services) = match storage {
                    Ok((directories, tiering, scrub, services)) => {
                        (Ok(directories), tiering, scrub, services)
                    }
                    Err(error) => (
                        Err(error.clone()),
                        Err(error.clone()),
                        Err(error.clone()),
                        Err(error),
                    ),
                };
                let broker = Broker {
                    node: node.clone(),
                    silence: greeting.as_ref().err().cloned(),
                    is_responsive: self.responsive.contains(id),
                    directories,
                    tiering,
                    scrub,
                    services,
                };
                brokers.insert(*id, broker);
            }
        }
        brokers
    }

    pub(super) fn certificates(&self) -> Vec<Expiring> {
        let mut all = Vec::new();
        for (id, greeting) in &self.greetings {
            let presented = greeting.iter().flat_map(|it| &it.certificates);
            let owner = format!("broker {id}");
            all.extend(
                presented.map(|(subject, end)| Expiring::certificate(&owner, subject, *end)),
            );
        }
        all
    }
}
