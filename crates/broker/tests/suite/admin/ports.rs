//! Which HTTP ports a node opens.

use std::{fs, net::TcpListener, sync::Arc};

use ottla_broker::{AdminDefaults, Broker, StartError};
use ottla_storage::fs::OsFileSystem;
use ottla_tls::Settings;
use tempfile::TempDir;

use super::support::{free_address, get, options, try_get};

fn start(
    directory: &TempDir,
    defaults: &AdminDefaults,
    listener: Option<&str>,
) -> Result<Broker, StartError> {
    let setting = listener.map(|it| ("ottla.admin.listener", it));
    Broker::start_with(
        Arc::new(OsFileSystem),
        options(directory.path(), setting.as_slice()),
        defaults,
        || false,
    )
}

#[test]
fn only_a_configured_address_can_fail_the_start() {
    let (directory, taken) = (
        TempDir::new().unwrap(),
        TcpListener::bind("127.0.0.1:0").unwrap(),
    );
    let address = taken.local_addr().unwrap();
    let mut defaults = AdminDefaults::default();
    let has_listener = |defaults: &AdminDefaults, listener| {
        start(&directory, defaults, listener)
            .unwrap()
            .admin_url()
            .is_some()
    };
    defaults.address = Some(address);
    assert!(!has_listener(&defaults, None));
    defaults.address = Some(([127, 0, 0, 1], 0).into());
    assert!(has_listener(&defaults, None));
    assert!(!has_listener(&defaults, Some("")));
    for (listener, cause) in [
        (&*address.to_string(), "in use"),
        ("9644", "expected HOST:PORT"),
        ("127.0.0.1:70000", "expected HOST:PORT"),
        ("http://127.0.0.1:0", "expected HOST:PORT"),
    ] {
        let error = start(&directory, &defaults, Some(listener))
            .unwrap_err()
            .to_string();
        assert!(
            error.starts_with(&format!("ottla.admin.listener={listener}: "))
                && error.contains(cause),
            "{error}"
        );
    }
}

#[test]
fn the_port_of_a_jmx_agent_serves_only_metrics_and_only_without_protection() {
    let (directory, rules, address) = (
        TempDir::new().unwrap(),
        TempDir::new().unwrap(),
        free_address(),
    );
    let file = rules.path().join("kafka.yml");
    let mut defaults = AdminDefaults::default();
    defaults.java_options = format!(
        "-javaagent:/opt/jmx_prometheus_javaagent.jar={address}:{}",
        file.display()
    );
    let url = |path: &str| format!("http://{address}{path}");

    let broker = start(&directory, &defaults, None).unwrap();
    assert_eq!(broker.admin_url(), None);
    assert!(
        get(&url("/metrics"))
            .1
            .contains("\nkafka_server_replicamanager_partitioncount 0\n")
    );
    for path in ["/topics", "/metrics/cluster", "/readyz"] {
        assert_eq!(get(&url(path)).0, 404, "{path}");
    }
    drop(broker);

    let off = options(directory.path(), &[("ottla.metrics.access", "none")]);
    let broker = Broker::start_with(Arc::new(OsFileSystem), off, &defaults, || false).unwrap();
    assert!(try_get(&Settings::default(), &url("/metrics"), None).is_err());
    drop(broker);

    fs::write(&file, "httpServer:\n  authentication:\n    basic:\n").unwrap();
    let _broker = start(&directory, &defaults, None).unwrap();
    assert!(try_get(&Settings::default(), &url("/metrics"), None).is_err());
}
