//! The certificates, credentials and settings of `ottla cluster up --secure` and `ottla cluster init`.
//!
//! Clients use SASL_SSL with SCRAM. The nodes authenticate each other with their certificates on the controller
//! listener, and as the SCRAM user `node` on the broker listener.

use std::{
    fs::{self, File, Permissions},
    io::{self, Write},
    ops::Range,
    os::unix::fs::{OpenOptionsExt, PermissionsExt},
    path::{Path, PathBuf},
};

use ottla_config::Properties;
use ottla_security::Secret;
use ottla_tls::Authority;
use ottla_types::text::shell_word;

/// The name and protocol of the brokers' listener.
pub(super) const LISTENER: &str = "SASL_SSL";
const CLIENT_PROPERTIES: &str = "client.properties";
const MECHANISM: &str = "SCRAM-SHA-512";
const DAY: i64 = 24 * 3600;

/// The secrets of a new cluster.
pub(super) struct Credentials {
    authority: Authority,
    valid: Range<i64>,
    admin: Account,
    node: Account,
    token_key: String,
}

impl Credentials {
    /// Creates a certificate authority with this `name`, and the passwords of the admin user and of the nodes.
    pub(super) fn new(name: &str) -> io::Result<Self> {
        let now = jiff::Timestamp::now().as_second();
        let valid = now - DAY..now + 3650 * DAY;
        Ok(Self {
            authority: Authority::new(name, valid.clone())?,
            valid,
            admin: Account::new("admin")?,
            node: Account::new("node")?,
            token_key: random_text()?,
        })
    }

    /// Creates the secrets of a trial cluster, and writes the files for its clients. The authority's key is not stored.
    pub(super) fn of_trial(directory: &Path) -> io::Result<Self> {
        // The metadata log contains credentials too.
        fs::set_permissions(directory, Permissions::from_mode(0o700))?;
        let credentials = Self::new("Ottla trial cluster")?;
        let trust_store = directory.join("ca.pem");
        write_private(&trust_store, credentials.authority_certificate())?;
        let client = credentials.client_properties(&trust_store)?;
        write_private(&directory.join(CLIENT_PROPERTIES), client)?;
        Ok(credentials)
    }

    pub(super) fn authority_certificate(&self) -> String {
        self.authority.certificate()
    }

    pub(super) fn authority_key(&self) -> Secret {
        self.authority.key()
    }

    /// The client properties of the admin user.
    pub(super) fn client_properties(&self, trust_store: &Path) -> io::Result<String> {
        let path = trust_store.to_str().filter(|it| !it.contains(['\n', '\r']));
        let path =
            path.ok_or_else(|| io::Error::other("the path must be UTF-8, without line breaks"))?;
        Ok(format!(
            "\
security.protocol=SASL_SSL
ssl.truststore.type=PEM
ssl.truststore.location={}
sasl.mechanism={MECHANISM}
sasl.jaas.config={}
",
            path.replace('\\', r"\\"),
            self.admin.login()
        ))
    }

    /// The key and the certificate of a node that is reached at `hosts`.
    pub(super) fn key_store(&self, hosts: &[&str]) -> io::Result<Secret> {
        let issued = self
            .authority
            .issue("ottla-node", hosts, self.valid.clone())?;
        Ok(issued.key_store())
    }

    /// The security settings of a node. The arguments are paths, as values in a properties file.
    pub(super) fn node_settings(&self, key_store: &str, trust_store: &str) -> String {
        let login = self.node.login();
        let token_key = &self.token_key;
        format!(
            "
listener.security.protocol.map={LISTENER}:SASL_SSL,CONTROLLER:SSL
inter.broker.listener.name={LISTENER}
ssl.keystore.type=PEM
ssl.keystore.location={key_store}
ssl.truststore.type=PEM
ssl.truststore.location={trust_store}
listener.name.controller.ssl.client.auth=required
sasl.enabled.mechanisms={MECHANISM}
sasl.mechanism.inter.broker.protocol={MECHANISM}
listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config={login}
delegation.token.secret.key={token_key}
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:admin;User:node;User:CN=ottla-node
"
        )
    }

    /// The values of `--add-scram` with which `storage format` creates the users.
    pub(super) fn first_users(&self) -> [String; 2] {
        [&self.admin, &self.node].map(|Account { name, password }| {
            format!("{MECHANISM}=[name={name},password={password}]")
        })
    }
}

/// A SCRAM user.
struct Account {
    name: &'static str,
    password: String,
}

impl Account {
    fn new(name: &'static str) -> io::Result<Self> {
        let password = random_text()?;
        Ok(Self { name, password })
    }

    /// The value of `sasl.jaas.config`.
    fn login(&self) -> String {
        let Self { name, password } = self;
        format!(
            r#"org.apache.kafka.common.security.scram.ScramLoginModule required username="{name}" password="{password}";"#
        )
    }
}

/// 128 random bits in hexadecimal.
fn random_text() -> io::Result<String> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).map_err(io::Error::other)?;
    Ok(format!("{:032x}", u128::from_le_bytes(bytes)))
}

/// Writes a file that only its owner can read.
pub(super) fn write_private(path: &Path, text: impl AsRef<str>) -> io::Result<()> {
    let mut file = File::options()
        .write(true)
        .create(true)
        .truncate(true)
        .mode(0o600)
        .open(path)?;
    // The mode above applies only to a new file.
    file.set_permissions(Permissions::from_mode(0o600))?;
    file.write_all(text.as_ref().as_bytes())
}

/// Adds the schema registries at `addresses` to the admin user's properties. They take the user's Kafka login.
pub(super) fn add_registries(directory: &Path, addresses: &[String]) -> io::Result<()> {
    let path = directory.join(CLIENT_PROPERTIES);
    let urls = addresses.join(",https://");
    let lines =
        format!("schema.registry.url=https://{urls}\nbasic.auth.credentials.source=SASL_INHERIT\n");
    write_private(&path, fs::read_to_string(&path)? + &lines)
}

/// The path of the admin user's properties, if the cluster was created with `--secure`.
pub(super) fn client_properties(directory: &Path) -> Option<PathBuf> {
    let directory = directory.canonicalize().ok()?;
    let is_secure = super::nodes(&directory)
        .iter()
        .any(|node| node.file("pem").exists());
    is_secure.then(|| directory.join(CLIENT_PROPERTIES))
}

/// The properties with which clients reach the cluster.
pub(super) fn read_client_properties(directory: &Path) -> Result<Properties, String> {
    let Some(path) = client_properties(directory) else {
        return Ok(Properties::default());
    };
    let bytes = fs::read(&path).map_err(|error| format!("{}: {error}", path.display()))?;
    Properties::decode(&bytes).map_err(|error| format!("{}: {error}", path.display()))
}

/// The options for tools, and a command to try.
pub(super) fn instructions(bootstrap: &str, properties: &Path) -> String {
    let path = shell_word(&properties.to_string_lossy());
    let options = format!("{bootstrap} --command-config {path}");
    format!(
        "Clients need TLS and a SCRAM login. The user admin may do everything; other users need ACLs. Try:\n  \
         ottla topics {options} --create --topic hello\n{options}\n"
    )
}
