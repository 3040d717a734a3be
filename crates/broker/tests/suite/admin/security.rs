//! The admin listener of secured nodes.

use std::{
    fs,
    io::Write as _,
    net::TcpStream,
    path::Path,
    time::{SystemTime, UNIX_EPOCH},
};

use ottla_broker::{Broker, Builder, SecurityProtocol};
use ottla_client::{Admin, AlterConfig, ClientConfig, ConfigResource};
use ottla_tls::{Authority, Settings, TrustStore, https_agent};
use tempfile::TempDir;

use super::support::{block_on, builder, get, get_until, options, try_get, url, value};

/// Writes a key store from a new authority, and returns the settings of a client that trusts it.
fn write_key_store(directory: &Path) -> Settings {
    write_key_store_until(&directory.join("node.pem"), 4_000_000_000)
}

fn write_key_store_until(path: &Path, expiry: i64) -> Settings {
    let authority = Authority::new("authority", 0..4_000_000_000).unwrap();
    let issued = authority.issue("node", &["127.0.0.1"], 0..expiry).unwrap();
    fs::write(path, issued.key_store().expose()).unwrap();
    Settings {
        trust_store: Some(TrustStore::Pem(authority.certificate())),
        ..Settings::default()
    }
}

fn with_key_store(directory: &Path) -> Builder {
    let builder = builder().set("ssl.keystore.type", "PEM");
    builder.set(
        "ssl.keystore.location",
        directory.join("node.pem").display(),
    )
}

#[test]
#[expect(
    clippy::disallowed_methods,
    reason = "expiry is measured against the clock"
)]
fn a_visitor_logs_in_and_sees_only_what_the_acls_allow() {
    let directory = TempDir::new().unwrap();
    // The certificate expires within the period in which the verdict warns.
    let now = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap()
        .as_secs();
    let expiry = i64::try_from(now).unwrap() + 10 * 24 * 3600;
    write_key_store_until(&directory.path().join("node.pem"), expiry);
    let users = "org.apache.kafka.common.security.plain.PlainLoginModule required user_admin=pencil user_guest=crayon;";
    // The node itself, and anyone on its plaintext inter-broker listener, may do everything.
    let cluster = with_key_store(directory.path())
        .security_protocol(SecurityProtocol::SaslSsl)
        .set("sasl.enabled.mechanisms", "PLAIN")
        .set("listener.name.sasl_ssl.plain.sasl.jaas.config", users)
        .set(
            "authorizer.class.name",
            "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        )
        .set("super.users", "User:ANONYMOUS;User:admin")
        .topic("salaries", 1)
        .start()
        .unwrap();
    let (status, page) = get(&url(&cluster, "/topics"));
    assert!(
        status != 200 && !page.contains("salaries"),
        "{status} {page}"
    );

    let agent = https_agent(&Settings::default(), std::time::Duration::from_secs(120)).unwrap();
    let overview_of = |user: &str, password: &str| {
        let form = get(&url(&cluster, "/login")).1;
        let csrf = form
            .split_once("name=\"csrf\" value=\"")
            .unwrap()
            .1
            .split('"')
            .next()
            .unwrap();
        let fields = [
            ("csrf", csrf),
            ("mechanism", "PLAIN"),
            ("user", user),
            ("password", password),
        ];
        let answer = agent
            .post(url(&cluster, "/login"))
            .send_form(fields)
            .unwrap();
        let cookie = answer.headers()["set-cookie"]
            .to_str()
            .unwrap()
            .split(';')
            .next()
            .unwrap();
        let page = agent
            .get(url(&cluster, "/"))
            .header("Cookie", cookie)
            .call();
        page.unwrap().body_mut().read_to_string().unwrap()
    };
    let shown =
        |page: String| ["salaries", "listener SASL_SSL of node 1"].map(|it| page.contains(it));
    assert_eq!(shown(overview_of("admin", "pencil")), [true; 2]);
    assert_eq!(shown(overview_of("guest", "crayon")), [false; 2]);

    let (status, scrape) = get(&url(&cluster, "/metrics"));
    assert!(status == 200 && !scrape.contains("salaries"), "{scrape}");
    assert_eq!(get(&url(&cluster, "/metrics/cluster")).0, 403);
    for (path, status) in [
        ("/metrics", 403),
        ("/metrics/cluster", 403),
        ("/readyz", 200),
    ] {
        let rebound = try_get(
            &Settings::default(),
            &url(&cluster, path),
            Some("other.example"),
        );
        assert_eq!(rebound.unwrap().0, status, "{path}");
    }
}

#[test]
fn the_console_is_off_where_clients_need_certificates() {
    let directory = TempDir::new().unwrap();
    let Some(TrustStore::Pem(authority)) = write_key_store(directory.path()).trust_store else {
        panic!("the authority is PEM text");
    };
    let builder = with_key_store(directory.path()).security_protocol(SecurityProtocol::Ssl);
    let builder = builder
        .set("ssl.truststore.type", "PEM")
        .set("ssl.truststore.certificates", authority)
        .set("ssl.client.auth", "required")
        .set("ottla.metrics.access", "any");
    let cluster = builder.start().unwrap();
    let (status, page) = get(&url(&cluster, "/topics"));
    assert!(
        status == 404 && page.contains("the listener SSL requires a client certificate"),
        "{page}"
    );
    let scrape = try_get(
        &Settings::default(),
        &url(&cluster, "/metrics"),
        Some("other.example"),
    );
    assert_eq!(scrape.unwrap().0, 200);
}

#[test]
fn settings_close_the_console_and_the_metrics() {
    let closed = builder()
        .set("ottla.console.mode", "off")
        .set("ottla.metrics.access", "none");
    let cluster = closed.start().unwrap();
    let statuses =
        ["/", "/metrics", "/metrics/cluster", "/livez"].map(|path| get(&url(&cluster, path)).0);
    assert_eq!(statuses, [404, 403, 403, 200]);

    let limited = builder().set("ottla.console.mode", "read-only");
    let cluster = limited
        .set("ottla.console.allowed.hosts", "kafka.example")
        .start()
        .unwrap();
    let status_for = |host| {
        try_get(&Settings::default(), &url(&cluster, "/topics"), Some(host))
            .unwrap()
            .0
    };
    assert!(status_for("kafka.example") == 200 && status_for("other.example") >= 400);
    let agent = https_agent(&Settings::default(), std::time::Duration::from_secs(120)).unwrap();
    let change = agent
        .post(url(&cluster, "/topics"))
        .config()
        .http_status_as_error(false)
        .build();
    let text = change
        .send_empty()
        .unwrap()
        .body_mut()
        .read_to_string()
        .unwrap();
    assert!(text.contains("read-only"), "{text}");
}

#[test]
fn https_uses_a_new_certificate_after_a_change_of_the_configuration() {
    let directory = TempDir::new().unwrap();
    let old = write_key_store(directory.path());
    // Without the prefix, it applies only to Kafka's listeners. The admin listener would need a trust store for it.
    let builder = with_key_store(directory.path()).set("ssl.client.auth", "requested");
    let cluster = builder.set("ottla.admin.tls", true).start().unwrap();
    let live = url(&cluster, "/livez");
    assert!(live.starts_with("https://"));
    assert_eq!(try_get(&old, &live, None).unwrap().0, 200);

    let new = write_key_store(directory.path());
    assert!(try_get(&new, &live, None).is_err());
    let path = directory.path().join("node.pem");
    let change = AlterConfig::set(
        "listener.name.admin.ssl.keystore.location",
        path.to_str().unwrap(),
    );
    let admin = Admin::new(ClientConfig::new(cluster.bootstrap_servers()).unwrap());
    let changes = [(ConfigResource::broker(1), vec![change])].into();
    for (_, result) in block_on(admin.alter_each_config(&changes)) {
        result.unwrap();
    }
    assert_eq!(try_get(&new, &live, None).unwrap().0, 200);
}

#[test]
fn incomplete_handshakes_do_not_block_a_health_check() {
    let directory = TempDir::new().unwrap();
    let trust = write_key_store(directory.path());
    let builder = with_key_store(directory.path()).set("ottla.admin.tls", true);
    let cluster = builder.start().unwrap();
    let address = url(&cluster, "").replace("https://", "");
    // More than one address may have.
    let _stalled = [(); 140].map(|()| {
        let mut socket = TcpStream::connect(&address).unwrap();
        socket.write_all(&[22, 3, 1, 2, 0, 1]).unwrap();
        socket
    });
    let answer = try_get(&trust, &url(&cluster, "/livez"), None);
    assert_eq!(answer.unwrap().0, 200);
}

#[test]
fn an_expired_certificate_is_in_the_metrics_and_in_the_verdict() {
    let directory = TempDir::new().unwrap();
    write_key_store_until(&directory.path().join("node.pem"), 1_000_000_000);
    let store = directory.path().join("node.pem");
    let settings = [
        (
            "listeners",
            "PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
        ),
        ("ssl.keystore.type", "PEM"),
        ("ssl.keystore.location", store.to_str().unwrap()),
        ("ottla.admin.listener", "127.0.0.1:0"),
    ];
    let broker = Broker::start(options(&directory.path().join("data"), &settings)).unwrap();
    let url = |path: &str| format!("{}{path}", broker.admin_url().unwrap());
    let expiry = r#"ottla_certificate_expiry_timestamp_seconds{listener="SSL",subject="CN=node"}"#;
    assert_eq!(value(&get(&url("/metrics")).1, expiry), Some(1e9));
    let healthy = r#"ottla_health_check{check="certificates",status="healthy"}"#;
    get_until(&url("/metrics/cluster"), |it| {
        value(it, healthy) == Some(0.0)
    });
}
