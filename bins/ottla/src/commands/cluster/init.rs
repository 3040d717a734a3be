//! `ottla cluster init`: writes the files of a secured cluster on real hosts.
//!
//! The security settings are those of `ottla cluster up --secure`. Each host gets a directory with its files, and with a
//! script that installs them and formats its storage.

use std::{
    collections::BTreeSet,
    fs::DirBuilder,
    io,
    net::IpAddr,
    os::unix::fs::DirBuilderExt as _,
    path::{Path, PathBuf},
};

use clap::Args;
use ottla_cli::Io;
use ottla_types::text::{Quoted, counted, joined, shell_word};

use super::{
    Options,
    create::storage,
    options::default_directory,
    secure::{Credentials, LISTENER, write_private},
};

const DEFAULT_DIRECTORY: &str = "ottla-cluster";
const DEFAULT_PORT: u16 = 9092;
const DEFAULT_CONFIG_DIR: &str = "/etc/ottla";
/// The files beside the directories of the hosts.
const SHARED_FILES: [&str; 3] = ["ca.pem", "ca.key", "admin.properties"];
/// The number of voters, and of replicas, of a cluster that has enough hosts.
const USUAL_REPLICAS: usize = 3;

#[derive(Clone, Debug, Args)]
pub(super) struct Hosts {
    /// The DNS name or IP address of each host. The first three are also controllers, or the first of two
    #[arg(value_name = "HOST", required = true, value_delimiter = ',', value_parser = host)]
    hosts: Vec<String>,
    /// The rack or zone of each host, in the same order
    #[arg(long, value_name = "RACK,...", value_delimiter = ',', value_parser = rack)]
    racks: Vec<String>,
    /// The directory for the configuration on the hosts
    #[arg(long, value_name = "DIR", default_value = DEFAULT_CONFIG_DIR, value_parser = path)]
    config_dir: String,
    /// The directory for the data on the hosts
    #[arg(long, value_name = "DIR", default_value = "/var/lib/ottla/data", value_parser = path)]
    data_dir: String,
}

fn is_word(text: &str, punctuation: &[u8]) -> bool {
    text.starts_with(|it: char| it.is_ascii_alphanumeric() || it == '/')
        && (text.bytes()).all(|it| it.is_ascii_alphanumeric() || punctuation.contains(&it))
}

fn host(text: &str) -> Result<String, &'static str> {
    let is_label = |it: &str| it.len() <= 63 && is_word(it, b"-") && !it.ends_with('-');
    let is_number = text.bytes().all(|it| it.is_ascii_digit() || it == b'.');
    match text.parse::<IpAddr>() {
        Ok(address) if address.is_unspecified() => {
            Err("other hosts cannot connect to this address")
        }
        Ok(address) => Ok(address.to_string()),
        _ if SHARED_FILES.contains(&&*text.to_ascii_lowercase()) => {
            Err("a file of the cluster has this name")
        }
        _ if text.len() <= 253 && !is_number && text.split('.').all(is_label) => {
            Ok(text.to_ascii_lowercase())
        }
        _ => Err("write a DNS name or an IP address, without a port or a user"),
    }
}

fn rack(text: &str) -> Result<String, &'static str> {
    let refusal = "a rack has letters, digits and . _ - /";
    is_word(text, b"._-/")
        .then(|| text.to_owned())
        .ok_or(refusal)
}

fn path(text: &str) -> Result<String, &'static str> {
    let is_valid =
        text.starts_with('/') && is_word(text, b"._-/+@") && !text.trim_matches('/').is_empty();
    let refusal = "write an absolute path of letters, digits and . _ - + @";
    is_valid
        .then(|| text.trim_end_matches('/').to_owned())
        .ok_or(refusal)
}

/// `host` with a port, as a listener has it.
fn address(host: &str, port: u16) -> String {
    match host.contains(':') {
        true => format!("[{host}]:{port}"),
        false => format!("{host}:{port}"),
    }
}

pub(super) fn init(options: &Options, given: &Hosts, io: &Io) -> Result<(), String> {
    let mut seen = BTreeSet::new();
    if let Some(host) = given.hosts.iter().find(|it| !seen.insert(*it)) {
        return Err(format!("The host {} is named twice.", Quoted(host)));
    }
    if !given.racks.is_empty() && given.racks.len() != given.hosts.len() {
        let racks = counted(given.racks.len(), "rack");
        let hosts = counted(given.hosts.len(), "host");
        return Err(format!(
            "--racks has {racks} for {hosts}. Give one for each host."
        ));
    }
    if options.nodes.is_some() {
        return Err("--nodes does not apply to init. Each host gets one node.".to_owned());
    }
    let port = options.port.unwrap_or(DEFAULT_PORT);
    let console = crate::server::ADMIN_ADDRESS.port();
    if [0, u16::MAX, console - 1, console].contains(&port) {
        return Err(format!(
            "--port {port} cannot be used. Clients use that port, the controllers the next one, and the console {console}."
        ));
    }
    let directory = match options.directory == default_directory() {
        true => PathBuf::from(DEFAULT_DIRECTORY),
        false => options.directory.clone(),
    };
    let cluster = Cluster { given, port };
    cluster
        .write(&directory)
        .map_err(|error| match error.kind() {
            io::ErrorKind::DirectoryNotEmpty => format!(
                "{} is not empty, and nothing is overwritten. Choose another --dir.",
                directory.display()
            ),
            _ => format!("{}: {error}", directory.display()),
        })?;
    io.out
        .text(cluster.instructions(&directory.to_string_lossy()));
    Ok(())
}

struct Cluster<'a> {
    given: &'a Hosts,
    port: u16,
}

impl Cluster<'_> {
    fn write(&self, directory: &Path) -> io::Result<()> {
        let mut private = DirBuilder::new();
        private.mode(0o700).recursive(true).create(directory)?;
        if directory.read_dir()?.next().is_some() {
            return Err(io::ErrorKind::DirectoryNotEmpty.into());
        }
        let directory = directory.canonicalize()?;
        let id = storage(&["random-uuid"])?;
        let id = id.trim();
        let credentials = Credentials::new(&format!("Ottla cluster {id}"))?;
        let admin = credentials.client_properties(&directory.join("ca.pem"))?;
        let servers = Vec::from_iter(self.given.hosts.iter().map(|it| address(it, self.port)));
        let admin = format!("bootstrap.servers={}\n{admin}", servers.join(","));
        write_private(
            &directory.join("ca.pem"),
            credentials.authority_certificate(),
        )?;
        write_private(
            &directory.join("ca.key"),
            credentials.authority_key().expose(),
        )?;
        write_private(&directory.join("admin.properties"), admin)?;
        let config = &self.given.config_dir;
        let security =
            credentials.node_settings(&format!("{config}/node.pem"), &format!("{config}/ca.pem"));
        for (index, host) in self.given.hosts.iter().enumerate() {
            let own = directory.join(host);
            private.create(&own)?;
            write_private(
                &own.join("server.properties"),
                self.settings(index) + &security,
            )?;
            write_private(
                &own.join("node.pem"),
                credentials.key_store(&[host])?.expose(),
            )?;
            write_private(&own.join("ca.pem"), credentials.authority_certificate())?;
            write_private(
                &own.join("first-users"),
                credentials.first_users().join("\n") + "\n",
            )?;
            let variables = format!(
                "config={config}\ndata={}\ncluster_id={id}",
                self.given.data_dir
            );
            write_private(
                &own.join("install.sh"),
                include_str!("install.sh").replace("config= data= cluster_id=", &variables),
            )?;
        }
        Ok(())
    }

    /// The number of controllers. A second one would only add a node that must not fail.
    fn voters(&self) -> usize {
        if self.given.hosts.len() < USUAL_REPLICAS {
            1
        } else {
            USUAL_REPLICAS
        }
    }

    fn settings(&self, index: usize) -> String {
        let Hosts {
            hosts,
            racks,
            data_dir,
            ..
        } = self.given;
        let host = &hosts[index];
        let id = index + 1;
        let controller_port = self.port + 1;
        let voters = hosts.iter().zip(1..=self.voters());
        let voters = Vec::from_iter(
            voters.map(|(host, id)| format!("{id}@{}", address(host, controller_port))),
        )
        .join(",");
        // A host's own name often resolves to a loopback address there, so a node listens on all interfaces.
        let is_loopback =
            host == "localhost" || host.parse().is_ok_and(|it: IpAddr| it.is_loopback());
        let interface = if is_loopback { host } else { "" };
        let listeners = |host: &str| {
            let controller = (id <= self.voters())
                .then(|| format!(",CONTROLLER://{}", address(host, controller_port)));
            format!(
                "{LISTENER}://{}{}",
                address(host, self.port),
                controller.unwrap_or_default()
            )
        };
        let bound = listeners(interface);
        let advertised = listeners(host);
        let console = address(
            if is_loopback { host } else { "localhost" },
            crate::server::ADMIN_ADDRESS.port(),
        );
        let roles = if id <= self.voters() {
            "broker,controller"
        } else {
            "broker"
        };
        let rack = racks
            .get(index)
            .map(|it| format!("broker.rack={it}\n"))
            .unwrap_or_default();
        let replicas = hosts.len().min(USUAL_REPLICAS);
        let min_isr = replicas.div_ceil(2);
        format!(
            "\
process.roles={roles}
node.id={id}
{rack}listeners={bound}
advertised.listeners={advertised}
controller.quorum.voters={voters}
controller.listener.names=CONTROLLER
# The console and the metrics. Other machines reach them at :9644, with ottla.admin.tls=true.
ottla.admin.listener={console}

log.dirs={data_dir}
ottla.storage.auto.format=false
auto.create.topics.enable=false
default.replication.factor={replicas}
min.insync.replicas={min_isr}
offsets.topic.replication.factor={replicas}
transaction.state.log.replication.factor={replicas}
transaction.state.log.min.isr={min_isr}
share.coordinator.state.topic.replication.factor={replicas}
share.coordinator.state.topic.min.isr={min_isr}
"
        )
    }

    fn instructions(&self, directory: &str) -> String {
        let Hosts {
            hosts,
            racks,
            config_dir,
            data_dir,
        } = self.given;
        let directory = shell_word(directory);
        let steps = String::from_iter(hosts.iter().map(|host| {
            let remote = if host.contains(':') { format!("'[{host}]'") } else { host.clone() };
            format!("  scp -r {directory}/{host} {remote}:ottla-setup && ssh -t {host} sudo sh ottla-setup/install.sh\n")
        }));
        let mut choices = Vec::new();
        if hosts.len() < USUAL_REPLICAS {
            choices.push((
                "replication",
                "the cluster survives a failure only with three hosts".to_owned(),
            ));
        }
        if BTreeSet::from_iter(racks).len() < USUAL_REPLICAS {
            choices.push((
                "racks",
                "name three different racks or zones with --racks, or in broker.rack".to_owned(),
            ));
        }
        choices.push((
            "disks",
            format!("mount a disk of its own at {data_dir}, before you run install.sh"),
        ));
        choices.push((
            "limits",
            "outside the Debian package, let the server open 500,000 files".to_owned(),
        ));
        choices.push(("backup", "choose a bucket for the backup".to_owned()));
        let items = joined(choices.iter().map(|(item, _)| item)).replace(' ', "");
        let choices = String::from_iter(
            choices
                .iter()
                .map(|(item, text)| format!("  {item:13}{text}\n")),
        );
        format!(
            "\
Wrote the files of {} to {directory}. Keep that directory secret: ca.key and the passwords give all rights.

1. Install Ottla on each host, and give it its own directory:
{steps}
2. Store the login of the user admin as a profile:
  ottla profile add production --command-config {directory}/admin.properties

3. Give clients ca.pem, and let them reach port {}. The hosts must also reach each other's port {}.

These items of the production checklist are your choice:
{choices}To check the others, run this on a host:
  ottla check {config_dir}/server.properties --production --accept {items}
",
            counted(hosts.len(), "host"),
            self.port,
            self.port + 1
        )
    }
}
