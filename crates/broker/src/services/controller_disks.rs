//! Asks the dedicated controllers about their disks, and adds their problems to this broker's health report.
//!
//! While all voters are brokers, the thread only waits, and has no runtime and no connections.

use std::{collections::BTreeMap, error::Error, io, sync::Arc, time::Duration};

use ottla_node::health::{Problem, Severity};
use ottla_protocol::{
    broker::health_report::HealthReport,
    messages::{ApiVersionsRequest, ApiVersionsResponse},
};
use ottla_types::BrokerId;
use tokio::time::{Instant, sleep};
use tracing::warn;

use crate::{
    admin::{
        Shared,
        clients::{self, PerCertificate},
    },
    threads::{dispatch::Dispatch, service_thread::ServiceThread},
};

/// The time between two looks at the voters.
const STEP_INTERVAL: Duration = Duration::from_secs(1);
/// The time between two requests to a controller.
const REQUEST_INTERVAL: Duration = Duration::from_secs(10);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// The listener's name, the host and the port of a controller.
type Endpoint = (String, String, u16);

pub(super) fn start(shared: &Arc<Shared>, dispatch: &Dispatch) -> io::Result<ServiceThread> {
    let (shared, metrics) = (Arc::clone(shared), dispatch.metrics.clone());
    let board = dispatch.node.problems().clone();
    ServiceThread::start("controller-disk", &dispatch.failed, move |stop| {
        let controllers = || dedicated(&shared, &metrics.voters());
        let watch = async || {
            let (cached, mut known) = (PerCertificate::default(), BTreeMap::new());
            while let Some(controllers) = controllers() {
                known.retain(|id, _| controllers.contains_key(id));
                for (id, endpoint) in controllers {
                    if known.get(&id).is_none_or(|(due, _)| Instant::now() >= *due) {
                        let problems = problems(id, ask(&shared, &cached, endpoint).await);
                        let raised = Vec::from_iter(problems.into_iter().map(|it| board.raise(it)));
                        known.insert(id, (Instant::now() + REQUEST_INTERVAL, raised));
                    }
                }
                sleep(STEP_INTERVAL).await;
            }
            Ok(())
        };
        let mut pause = STEP_INTERVAL;
        while !stop.is_requested_within(pause) {
            if controllers().is_some()
                && let Err(error) = stop.run(Box::pin(watch()))
            {
                warn!("This broker cannot check the disks of the controllers: {error}");
                pause = REQUEST_INTERVAL;
            }
        }
    })
}

/// The voters that are registered only as controllers; `None` if there are none.
fn dedicated(shared: &Shared, voters: &[BrokerId]) -> Option<BTreeMap<BrokerId, Endpoint>> {
    let image = shared.serving_node()?.image();
    let name = shared.config.listeners.controller_names.first()?;
    let others = voters
        .iter()
        .filter(|id| image.cluster().broker(**id).is_none());
    let found = BTreeMap::from_iter(others.filter_map(|id| {
        let mut registered = image.cluster().controller(*id)?.listeners.iter();
        let configured = shared.config.quorum.voters.iter().find(|it| it.id == *id);
        let (host, port) = match configured {
            Some(it) => (&it.host, it.port),
            None => registered
                .find(|it| it.name == *name)
                .map(|it| (&it.host, it.port))?,
        };
        Some((*id, (name.clone(), host.clone(), port)))
    }));
    (!found.is_empty()).then_some(found)
}

async fn ask(
    shared: &Arc<Shared>,
    cached: &PerCertificate<ottla_client::Connector>,
    endpoint: Endpoint,
) -> Result<HealthReport, Box<dyn Error>> {
    let (listener, host, port) = endpoint.clone();
    let create = move |it: &Shared| clients::for_controllers(it, &endpoint.0, (&endpoint.1, port));
    let mut connector = cached.get(shared, &listener, create).await?;
    connector.config.request_timeout = REQUEST_TIMEOUT;
    let mut request = ApiVersionsRequest {
        client_software_name: "ottla".into(),
        client_software_version: env!("CARGO_PKG_VERSION").into(),
        ..ApiVersionsRequest::default()
    };
    (request.unknown_tags).push(HealthReport::TAG, HealthReport::QUESTION);
    let connection = connector.connect(&host, port).await?;
    let reply = connection.call(&request).await?;
    let tags = reply.decode(ApiVersionsResponse::decode)?.unknown_tags;
    let report = tags
        .get(HealthReport::TAG)
        .ok_or("It does not report its free space")?;
    Ok(HealthReport::decode(report)?)
}

fn problems(id: BrokerId, answer: Result<HealthReport, Box<dyn Error>>) -> Vec<Problem> {
    let reason = match answer {
        Ok(report) if report.broker == id => {
            let all = report.problems.into_iter();
            return all
                .map(|it| Problem::new(it.severity, it.brief, it.text))
                .collect();
        }
        Ok(report) => format!("Node {} answers at its address", report.broker),
        Err(error) => error.to_string(),
    };
    let text = format!(
        "The disk of controller {id} was not checked: {}.",
        reason.trim_end_matches('.')
    );
    vec![Problem::new(
        Severity::Notice,
        "the disk of a controller was not checked",
        text,
    )]
}
