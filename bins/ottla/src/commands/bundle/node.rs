//! The parts of a bundle that come from this machine.

use std::{
    fmt::Write as _,
    fs::{self, File},
    io::{self, Read, Seek as _, SeekFrom},
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use jiff::Timestamp;
use ottla_config::{BrokerConfig, ConfigMap, Properties};
use ottla_login::{System, TlsRole};
use ottla_security::{jvm, sasl::Host as _};
use ottla_types::{Saturate, text::Escaped};

use super::{
    Arguments, PART_MAX, Part,
    secrets::{self, Secrets},
};
use crate::{commands::console::properties, environment::Environment, server};

const METRICS_TIMEOUT: Duration = Duration::from_secs(15);

/// The settings of the server and of the client.
pub(super) struct Settings {
    /// The server's settings as written, with unresolved references to config providers.
    given: ConfigMap,
    /// Further names and values that may be secret: variables, resolved references, overridden settings and the JAAS file.
    others: Vec<(String, String)>,
    client: Properties,
    config: Option<BrokerConfig>,
}

impl Settings {
    pub(super) fn read(arguments: &Arguments) -> Result<Self, String> {
        let sources = server::sources(
            arguments.file.as_deref(),
            &arguments.overrides,
            Environment::read(),
        )?;
        let owned = |(key, value): (&str, &str)| (key.to_owned(), value.to_owned());
        let mut others = Vec::from_iter(sources.file.iter().flat_map(Properties::iter).map(owned));
        // The part of `ottla check` reports an invalid variable or reference.
        others.extend(sources.variable_settings().into_iter().flat_map(|it| it.0));
        others.extend(sources.overrides.iter().cloned());
        let (given, system) = (
            ConfigMap::from_iter(others.clone()),
            System::from_environment(),
        );
        let resolved =
            Properties::from_pairs(given.clone()).resolve_with(&sources.environment, &system);
        others.extend(resolved.iter().flat_map(Properties::iter).map(owned));
        others.extend(sources.environment.iter().cloned());
        others.extend(jaas_file(&system)?.map(|text| (String::new(), text)));
        Ok(Self {
            given,
            others,
            client: properties(arguments.command_config.as_deref(), Environment::read())?,
            config: sources.inspect(Some(&system)).loaded.map(|it| it.config),
        })
    }

    pub(super) fn secrets(&self) -> Secrets {
        let others = self.others.iter().map(|(key, value)| (&**key, &**value));
        Secrets::of(others.chain(self.client.iter())).with_unknown(&self.given)
    }

    pub(super) fn text(&self) -> String {
        let mut text = String::new();
        for (key, value) in &self.given {
            writeln!(text, "{}", Escaped(&secrets::setting(key, value))).unwrap_or_default();
        }
        text
    }

    /// The node's own metrics, from its admin listener.
    pub(super) fn metrics(&self) -> Result<String, String> {
        let config = self
            .config
            .as_ref()
            .ok_or("the configuration cannot be read")?;
        let address = config
            .admin
            .listener
            .clone()
            .unwrap_or_else(|| server::ADMIN_ADDRESS.to_string());
        let (host, port) = address
            .rsplit_once(':')
            .ok_or("ottla.admin.listener is off")?;
        let mut hosts = vec![host];
        if ["", "0.0.0.0", "[::]"].contains(&host) {
            // A certificate may be only for the advertised name.
            hosts = vec!["localhost"];
            hosts.extend(
                config
                    .listeners
                    .effective_advertised()
                    .filter(|_| config.admin.tls)
                    .find_map(|it| it.host.as_deref()),
            );
        }
        let fetch = |url: &str| -> Result<String, Box<dyn std::error::Error>> {
            let tls = System::from_environment()
                .tls_settings(TlsRole::Client, |key| self.client.get(key))?;
            let response = ottla_tls::https_agent(&tls, METRICS_TIMEOUT)?
                .get(url)
                .call()?;
            let header = |name: &str| response.headers().get(name)?.to_str().ok();
            let doubt =
                check_identity(config, header("ottla-node-id"), header("ottla-cluster-id"))?;
            let comment =
                doubt.map(|it| format!("# These may be another node's metrics: {}\n", Escaped(it)));
            Ok(comment.unwrap_or_default() + &head(response.into_body().into_reader())?)
        };
        let (scheme, mut errors) = (if config.admin.tls { "https" } else { "http" }, Vec::new());
        for host in hosts {
            // The omitted naming styles repeat the same values under other names.
            let url =
                format!("{scheme}://{host}:{port}/metrics?style=core,jmx,extra,ottla,process");
            match fetch(&url) {
                Ok(text) => return Ok(format!("# From {host}:{port}\n{text}")),
                Err(error) => errors.push(format!("{scheme}://{host}:{port}/metrics: {error}")),
            }
        }
        Err(errors.join("; "))
    }
}

/// Fails if the ids that a server has sent are not those of the node of `config`. Returns the reason if they cannot be compared.
fn check_identity(
    config: &BrokerConfig,
    node_id: Option<&str>,
    cluster_id: Option<&str>,
) -> Result<Option<String>, String> {
    let compare = |kind: &str, sent: Option<&str>, own: String| match sent {
        None => Ok(Some(format!("the server does not name its {kind}"))),
        Some(sent) if sent == own => Ok(None),
        Some(sent) => Err(format!(
            "this address serves {kind} {}, not {kind} {own}. Give each node its own ottla.admin.listener.",
            Escaped(sent)
        )),
    };
    let node_doubt = compare("node", node_id, config.identity.node_id.to_string())?;
    let path = Path::new(&config.metadata_log.dir).join("meta.properties");
    let cluster_doubt = match stored_cluster_id(&path) {
        Ok(own) => compare("cluster", cluster_id, own.escape_default().to_string())?,
        Err(error) => Some(format!("{}: {error}", path.display())),
    };
    Ok(node_doubt.or(cluster_doubt))
}

fn stored_cluster_id(path: &Path) -> Result<String, Box<dyn std::error::Error>> {
    let properties = Properties::parse(&fs::read(path)?)?;
    let id = properties.get("cluster.id").ok_or("it has no cluster.id")?;
    Ok(id.to_owned())
}

/// The text of the JAAS file that the JVM options name. The part of `ottla check` reports a wrong or missing one.
fn jaas_file(system: &System) -> Result<Option<String>, String> {
    let property = |name: &str| system.system_property(name);
    let location = property("java.security.auth.login.config");
    let Some(Ok(path)) = location.map(|it| jvm::file_path(&it, &property)) else {
        return Ok(None);
    };
    match system.read_file(&path) {
        Ok(text) => Ok(Some(text)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(format!("{path}: {error}")),
    }
}

pub(super) fn system(now: Timestamp) -> String {
    use std::env::consts::{ARCH, OS};

    let (version, commit) = (env!("CARGO_PKG_VERSION"), crate::COMMIT);
    let mut text = format!("ottla {version} ({commit}) on {OS} {ARCH}, at {now:.0}\n");
    if let Ok(count) = std::thread::available_parallelism() {
        writeln!(text, "Processors: {count}").unwrap_or_default();
    }
    for file in ["/proc/version", "/proc/loadavg", "/proc/meminfo"] {
        let content = fs::read_to_string(file).unwrap_or_else(|error| error.to_string());
        for line in content.lines().take(5) {
            writeln!(text, "{file}: {line}").unwrap_or_default();
        }
    }
    text
}

pub(super) fn logs(files: &[PathBuf]) -> Vec<Part> {
    if files.is_empty() {
        let log = journal().map_err(|error| {
            format!("journalctl -u ottla: {error}. Name the server's log with --log.")
        });
        return vec![("log".to_owned(), log)];
    }
    files
        .iter()
        .map(|it| {
            (
                format!("log {}", it.display()),
                log_file(it).map_err(|it| it.to_string()),
            )
        })
        .collect()
}

fn journal() -> io::Result<String> {
    let output = Command::new("journalctl")
        .args(["--quiet", "--unit=ottla", "--output=cat", "--lines=20000"])
        .output()?;
    if !output.status.success() || output.stdout.is_empty() {
        return Err(io::Error::other("no lines that this user may read"));
    }
    log_end(&output.stdout[..])
}

fn log_file(path: &Path) -> io::Result<String> {
    if path == Path::new("-") {
        return log_end(io::stdin());
    }
    let mut file = File::open(path)?;
    if let Some(start) = file.metadata()?.len().checked_sub(PART_MAX + 1) {
        file.seek(SeekFrom::Start(start))?;
    }
    log_end(file)
}

/// The last whole lines of a log, without those of the levels that may show requests.
fn log_end(mut reader: impl Read) -> io::Result<String> {
    let (mut bytes, mut is_cut) = (Vec::new(), false);
    while reader.by_ref().take(PART_MAX).read_to_end(&mut bytes)? > 0 {
        let excess = bytes.len().saturating_sub(PART_MAX.saturate());
        is_cut |= excess > 0;
        bytes.drain(..excess);
    }
    let text = String::from_utf8_lossy(&bytes);
    let has_level = |line: &str, levels: &[&str]| {
        levels.iter().any(|it| {
            line.contains(&format!("] {it} ")) || line.contains(&format!("\"level\":\"{it}\""))
        })
    };
    // The segments of a partition are called logs too.
    if bytes.contains(&0) && bytes.iter().any(|it| (1..7).contains(it))
        || !text
            .lines()
            .any(|it| has_level(it, &["INFO", "WARN", "ERROR"]))
    {
        return Err(io::Error::other("this is not the text that a server logs"));
    }
    let lines = text
        .split_inclusive('\n')
        .skip(is_cut.into())
        .filter(|it| !has_level(it, &["DEBUG", "TRACE"]));
    Ok(is_cut
        .then_some("[earlier lines are left out]\n")
        .into_iter()
        .chain(lines)
        .collect())
}

/// The first whole lines of a text. A part of a line could have the part of a secret.
pub(super) fn head(reader: impl Read) -> io::Result<String> {
    let (mut bytes, mut reader) = (Vec::new(), reader.take(PART_MAX));
    reader.read_to_end(&mut bytes)?;
    if reader.limit() == 0 {
        bytes.truncate(bytes.iter().rposition(|it| *it == b'\n').unwrap_or(0));
        bytes.extend(b"\n[later lines are left out]\n");
    }
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_log_keeps_its_last_whole_lines_without_debug_lines() {
        let log = io::repeat(b'x')
            .take(PART_MAX)
            .chain(&b"\n[1] DEBUG a\n[2] WARN b\n"[..]);
        assert_eq!(
            log_end(log).unwrap(),
            "[earlier lines are left out]\n[2] WARN b\n"
        );
    }

    #[test]
    fn a_segment_is_no_log_even_if_its_records_are_log_lines() {
        log_end(&b"\0\0\x02[1] INFO a\n"[..]).unwrap_err();
        log_end(&b"key=value\n"[..]).unwrap_err();
    }
}
