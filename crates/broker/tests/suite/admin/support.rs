//! Nodes and an HTTP client.

use std::{
    net::{TcpListener, TcpStream},
    path::Path,
    time::Duration,
};

use ottla_broker::{Broker, Builder, EmbeddedCluster, Options};
use ottla_config::Sources;
use ottla_test_wait as wait;
pub(crate) use ottla_test_wait::block_on;
use ottla_tls::{Settings, https_agent};

pub(crate) fn builder() -> Builder {
    Broker::builder().set("ottla.admin.listener", "127.0.0.1:0")
}

pub(crate) fn url(cluster: &EmbeddedCluster, path: &str) -> String {
    format!("{}{path}", cluster.node(1).unwrap().admin_url().unwrap())
}

/// The options of a single node.
pub(crate) fn options(directory: &Path, settings: &[(&str, &str)]) -> Options {
    let defaults = [
        (
            "listeners",
            "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
        ),
        ("controller.quorum.bootstrap.servers", "127.0.0.1:0"),
    ];
    let settings = defaults.iter().chain(settings);
    let sources = Sources {
        overrides: settings
            .map(|(key, value)| ((*key).to_owned(), (*value).to_owned()))
            .collect(),
        default_log_dir: directory.to_str().unwrap().to_owned(),
        ..Sources::default()
    };
    Options {
        config: sources.load().unwrap().config,
        cluster_id: None,
        loggers: Default::default(),
    }
}

/// A free loopback address. It is left in TIME_WAIT, so that only an explicit bind gets it for the next minute.
pub(crate) fn free_address() -> String {
    let socket = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = socket.local_addr().unwrap();
    let _client = TcpStream::connect(address).unwrap();
    drop(socket.accept().unwrap());
    address.to_string()
}

/// The status and the body, or the error of the connection.
pub(crate) fn try_get(
    tls: &Settings,
    url: &str,
    host: Option<&str>,
) -> Result<(u16, String), String> {
    let mut request = https_agent(tls, Duration::from_secs(120)).unwrap().get(url);
    if let Some(host) = host {
        request = request.header("Host", host);
    }
    let response = request.config().http_status_as_error(false).build().call();
    let mut response = response.map_err(|error| error.to_string())?;
    Ok((
        response.status().as_u16(),
        response.body_mut().read_to_string().unwrap(),
    ))
}

pub(crate) fn get(url: &str) -> (u16, String) {
    try_get(&Settings::default(), url, None).unwrap()
}

/// Requests `url` until its body is as `is_expected` wants it.
pub(crate) fn get_until(url: &str, is_expected: impl Fn(&str) -> bool) -> String {
    wait::retry(|| match get(url).1 {
        body if is_expected(&body) => Ok(body),
        body => Err(format!("{url} still has:\n{body}")),
    })
}

/// The value of a series in a scrape.
pub(crate) fn value(scrape: &str, series: &str) -> Option<f64> {
    let value = scrape
        .lines()
        .find_map(|line| line.strip_prefix(series)?.strip_prefix(' '))?;
    Some(value.parse().unwrap())
}
