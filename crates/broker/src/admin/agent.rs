//! The JMX exporter agent among the JVM options.

/// The argument of `-javaagent:jmx_prometheus_javaagent.jar=[HOST:]PORT:FILE`.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Agent<'a> {
    /// Empty for all interfaces.
    pub(super) host: &'a str,
    pub(super) port: u16,
    pub(super) file: &'a str,
}

impl<'a> Agent<'a> {
    /// The first such agent in the options of a JVM, or its argument if that has another form.
    pub(super) fn find(options: &'a str) -> Option<Result<Self, &'a str>> {
        let agents = options
            .split_whitespace()
            .filter_map(|it| it.strip_prefix("-javaagent:"));
        let (_, argument) = agents
            .map(|agent| agent.split_once('=').unwrap_or((agent, "")))
            .find(|(jar, _)| {
                jar.replace('-', "_").contains("jmx_prometheus")
                    || jar.replace('-', "_").contains("jmx_exporter")
            })?;
        Some(Self::parse(argument).ok_or(argument))
    }

    fn parse(argument: &'a str) -> Option<Self> {
        let with_host = |host, rest: &'a str| {
            let (port, file) = rest.split_once(':')?;
            let port = port.parse().ok()?;
            Some(Self { host, port, file })
        };
        let split = match argument.strip_prefix('[') {
            Some(rest) => rest.split_once("]:"),
            None => argument.split_once(':'),
        };
        with_host("", argument).or_else(|| split.and_then(|(host, rest)| with_host(host, rest)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_agent_is_found_among_other_options() {
        let find = |argument: &str| {
            let options = format!(
                "-Da=b -javaagent:/other.jar=1:x -javaagent:/opt/jmx_prometheus_javaagent-1.0.1.jar={argument} -Xmx1g"
            );
            let agent = Agent::find(&options).unwrap().ok()?;
            Some(format!("{} {} {}", agent.host, agent.port, agent.file))
        };
        assert_eq!(find("7071:/etc/kafka.yml").unwrap(), " 7071 /etc/kafka.yml");
        assert_eq!(find("127.0.0.1:7071:a:b").unwrap(), "127.0.0.1 7071 a:b");
        assert_eq!(find("[::1]:7071:a").unwrap(), "::1 7071 a");
        for wrong in ["", "7071", "70000:a", "/etc/kafka.yml", "host:port:a"] {
            assert_eq!(find(wrong), None, "{wrong}");
        }
        assert_eq!(Agent::find("-javaagent:/other.jar=1:x"), None);
    }
}
