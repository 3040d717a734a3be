//! Host names: their addresses, and the name of this machine. All functions may block on the resolver.

use std::{
    io,
    net::{IpAddr, SocketAddr, ToSocketAddrs as _},
    sync::LazyLock,
    thread,
    time::Duration,
};

use tracing::{debug, info};

/// How long a start waits for the canonical name. Longer than the five seconds after which a resolver tries its next
/// server.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(6);

/// The addresses of a host, IPv4 first. Java has this order, and its Kafka clients use only the first family.
pub(crate) fn resolve(host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
    let in_brackets = host
        .strip_prefix('[')
        .and_then(|host| host.strip_suffix(']'));
    (in_brackets.unwrap_or(host), port)
        .to_socket_addrs()
        .map(ipv4_first)
}

/// The address that Java uses for a host.
pub(crate) fn resolve_first(host: &str, port: u16) -> io::Result<SocketAddr> {
    let first = resolve(host, port)?.into_iter().next();
    first.ok_or_else(|| io::Error::other("the name has no address"))
}

fn ipv4_first(addresses: impl IntoIterator<Item = SocketAddr>) -> Vec<SocketAddr> {
    let mut addresses: Vec<_> = addresses.into_iter().collect();
    addresses.sort_by_key(SocketAddr::is_ipv6);
    addresses
}

/// The host that is advertised for a listener on all interfaces: the canonical name of this machine, or the kernel's
/// name if there is none.
pub(crate) fn hostname() -> String {
    static NAME: LazyLock<String> = LazyLock::new(|| {
        let name = rustix::system::uname()
            .nodename()
            .to_string_lossy()
            .into_owned();
        if name.is_empty() {
            return "localhost".to_owned();
        }
        look_up_canonical(name.clone()).unwrap_or_else(|error| {
            info!(
                "Advertising the host name {name}, whose canonical name is unknown: {error}. Set \
                 advertised.listeners if clients or other nodes cannot resolve it."
            );
            name
        })
    });
    NAME.clone()
}

fn look_up_canonical(name: String) -> io::Result<String> {
    let (sender, result) = crossbeam_channel::bounded(1);
    thread::Builder::new()
        .name("host-name".to_owned())
        .spawn(move || {
            let name_of = |address| Ok(dns_lookup::lookup_addr(&address)?);
            if sender
                .send(canonical(&name, |host| resolve(host, 0), name_of))
                .is_err()
            {
                debug!("The lookup of the host name has ended after its timeout.");
            }
        })?;
    result
        .recv_timeout(LOOKUP_TIMEOUT)
        .map_err(|_| io::Error::other("the resolver does not answer"))?
}

/// The name of the first address of `name`, provided that it resolves to that address and is not `localhost`.
fn canonical(
    name: &str,
    addresses_of: impl Fn(&str) -> io::Result<Vec<SocketAddr>>,
    name_of: impl Fn(IpAddr) -> io::Result<String>,
) -> io::Result<String> {
    if let Some(address) = addresses_of(name)?.first() {
        let found = name_of(address.ip())?;
        if found.split('.').next() != Some("localhost") && addresses_of(&found)?.contains(address) {
            return Ok(found);
        }
    }
    Ok(name.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ipv4_comes_first_in_the_order_of_the_resolver() {
        let [a, b, c] = ["[::1]:1", "127.0.0.2:1", "127.0.0.1:1"].map(|text| text.parse().unwrap());
        assert_eq!(ipv4_first([a, b, c]), [b, c, a]);
        assert_eq!(resolve("[::1]", 1).unwrap(), [a]);
    }

    #[test]
    fn the_canonical_name_must_lead_back_to_this_machine() {
        let addresses_of = |name: &str| {
            Ok(vec![
                ([127, 0, 1, u8::from(name == "other.test")], 0).into(),
            ])
        };
        let with_reverse =
            |found: &str| canonical("kafka-0", addresses_of, |_| Ok(found.to_owned())).unwrap();
        assert_eq!(with_reverse("kafka-0.kafka.test"), "kafka-0.kafka.test");
        assert_eq!(with_reverse("other.test"), "kafka-0");
        assert_eq!(with_reverse("localhost.localdomain"), "kafka-0");
    }
}
