//! Extensions of certificates, written as short text.

use std::net::IpAddr;

use super::der::{Der, integer, name, oid, sequence, tagged};

/// An extension such as `usage sign,certs`: its kind, and values separated by commas. A leading `!` makes it critical,
/// and the value `malformed` replaces its content.
///
/// | Kind | Values |
/// |---|---|
/// | `ca`, `no-ca` | the path length, if any |
/// | `usage`, `netscape` | the names of bits |
/// | `purposes` | `server`, `client`, `any` or an object identifier |
/// | `names`, `points`, `scope` | general names, such as `dns:a.example` |
/// | `constraints` | general names after `+` (permitted) or `-` (excluded); `max` gives the last a maximum distance |
/// | `policies`, `mappings` | `any`, a number, or a number with `?` for a qualifier; pairs such as `1>2` |
/// | `policy-limits`, `inhibit-any` | `explicit=N` and `mapping=N`; a number |
/// | `key-id`, `issuer-id` | text; `#N` is the issuer's serial number |
/// | an object identifier | none |
pub(crate) fn parse(text: &str) -> Der {
    let (critical, text) = text
        .strip_prefix('!')
        .map_or((false, text), |it| (true, it));
    let (kind, values) = text.split_once(' ').unwrap_or((text, ""));
    let is_malformed = values == "malformed";
    let values: Vec<&str> = values
        .split(',')
        .filter(|it| !it.is_empty() && !is_malformed)
        .collect();
    let each = |encode: &dyn Fn(&str) -> Der| Vec::from_iter(values.iter().map(|it| encode(it)));
    let number = |text: &str| integer(text.parse().unwrap());
    let full_name = || tagged(0xa0, &tagged(0xa0, &each(&general_name).concat()));
    let (id, value) = match kind {
        "ca" => (
            "2.5.29.19",
            sequence(&[tagged(1, &[0xff]), each(&number).concat()]),
        ),
        "no-ca" => ("2.5.29.19", sequence(&[])),
        "usage" => (
            "2.5.29.15",
            flags(&values, "sign commit encipher data agree certs lists"),
        ),
        "netscape" if values == ["long-server"] => {
            ("2.16.840.1.113730.1.1", tagged(3, &[0, 0x40, 0]))
        }
        "netscape" => (
            "2.16.840.1.113730.1.1",
            flags(&values, "client server mail"),
        ),
        "purposes" => ("2.5.29.37", sequence(&each(&purpose))),
        "names" => ("2.5.29.17", sequence(&each(&general_name))),
        "points" => ("2.5.29.31", sequence(&[sequence(&[full_name()])])),
        "scope" => ("2.5.29.28", sequence(&[full_name()])),
        "constraints" => ("2.5.29.30", constraints(&values)),
        "policies" => ("2.5.29.32", sequence(&each(&policy_information))),
        "mappings" => {
            let pair = |text: &str| sequence(&Vec::from_iter(text.split('>').map(policy)));
            ("2.5.29.33", sequence(&each(&pair)))
        }
        "policy-limits" => {
            let limit = |text: &str| {
                let (kind, count) = text.split_once('=').unwrap();
                tagged(0x80 + u8::from(kind == "mapping"), &number(count)[2..])
            };
            ("2.5.29.36", sequence(&each(&limit)))
        }
        "inhibit-any" => ("2.5.29.54", each(&number).concat()),
        "key-id" => ("2.5.29.14", tagged(4, values.concat().as_bytes())),
        "issuer-id" => {
            let part = |text: &str| match text.strip_prefix('#') {
                Some(serial) => [
                    tagged(0xa1, &general_name("dir:CN=x")),
                    tagged(0x82, &number(serial)[2..]),
                ]
                .concat(),
                None => tagged(0x80, text.as_bytes()),
            };
            ("2.5.29.35", sequence(&each(&part)))
        }
        other => (other, integer(1)),
    };
    let critical = if critical {
        tagged(1, &[0xff])
    } else {
        Vec::new()
    };
    sequence(&[
        oid(id),
        critical,
        tagged(4, if is_malformed { &[5, 0] } else { &value }),
    ])
}

/// The encoded object identifier of an extension.
pub(crate) fn id(extension: &[u8]) -> &[u8] {
    let content = &extension[2 + usize::from(extension[1].saturating_sub(0x80))..];
    &content[..2 + usize::from(content[1])]
}

fn flags(values: &[&str], names: &str) -> Der {
    let set = names
        .split(' ')
        .enumerate()
        .filter(|(_, name)| values.contains(name));
    let byte: u8 = set.map(|(bit, _)| 0x80 >> bit).sum();
    tagged(3, &[u8::try_from(byte.trailing_zeros() % 8).unwrap(), byte])
}

fn purpose(text: &str) -> Der {
    oid(match text {
        "server" => "1.3.6.1.5.5.7.3.1",
        "client" => "1.3.6.1.5.5.7.3.2",
        "any" => "2.5.29.37.0",
        other => other,
    })
}

fn policy(text: &str) -> Der {
    match text {
        "any" => oid("2.5.29.32.0"),
        number => oid(&format!("1.3.6.1.4.1.32473.{number}")),
    }
}

fn policy_information(text: &str) -> Der {
    let statement = sequence(&[
        oid("1.3.6.1.5.5.7.2.1"),
        tagged(0x16, b"https://example.com/cps"),
    ]);
    match text.strip_suffix('?') {
        Some(text) => sequence(&[policy(text), sequence(&[statement])]),
        None => sequence(&[policy(text)]),
    }
}

fn constraints(values: &[&str]) -> Der {
    let list = |sign: char, tag| {
        let names = values.iter().filter_map(|it| it.strip_prefix(sign));
        let distance = Vec::from_iter(values.contains(&"max").then(|| tagged(0x81, &[1]))).concat();
        let subtrees =
            Vec::from_iter(names.map(|it| sequence(&[general_name(it), distance.clone()])));
        Vec::from_iter((!subtrees.is_empty()).then(|| tagged(tag, &subtrees.concat()))).concat()
    };
    sequence(&[list('+', 0xa0), list('-', 0xa1)])
}

/// A name such as `dns:a.example`, `ip:10.0.0.0/255.0.0.0` or `dir:O=Acme`.
fn general_name(text: &str) -> Der {
    let octets = |text: &str| match text.parse().unwrap() {
        IpAddr::V4(address) => address.octets().to_vec(),
        IpAddr::V6(address) => address.octets().to_vec(),
    };
    match text.split_once(':').unwrap() {
        ("email", text) => tagged(0x81, text.as_bytes()),
        ("dns", text) => tagged(0x82, text.as_bytes()),
        ("dir", text) => tagged(0xa4, &name(text)),
        ("uri", text) => tagged(0x86, text.as_bytes()),
        ("ip", text) => tagged(0x87, &Vec::from_iter(text.split('/').flat_map(octets))),
        ("upn", text) => tagged(
            0xa0,
            &[
                oid("1.3.6.1.4.1.311.20.2.3"),
                tagged(0xa0, &tagged(0x0c, text.as_bytes())),
            ]
            .concat(),
        ),
        other => panic!("{other:?} is no name"),
    }
}
