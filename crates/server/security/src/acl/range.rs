//! [`AddressRange`]: the host of an ACL in CIDR notation.
//!
//! The accepted spellings are those of Apache Kafka 4.4, so that no stored DENY loses its effect.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// A range of IPv4 or IPv6 addresses, such as `10.0.0.0/8`. It includes its first and its last address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct AddressRange {
    /// Any address of the range.
    address: IpAddr,
    prefix_length: u32,
}

impl AddressRange {
    /// Reads a range in CIDR notation.
    ///
    /// # Errors
    /// The reason, in Apache Kafka's words.
    pub fn parse(text: &str) -> Result<Self, String> {
        if text.contains(':') {
            Self::parse_v6(text)
        } else {
            Self::parse_v4(text)
        }
    }

    fn parse_v4(text: &str) -> Result<Self, String> {
        let number = |part: &str, digits: usize| {
            let is_valid = part.len() <= digits && part.bytes().all(|it| it.is_ascii_digit());
            part.parse::<u32>().ok().filter(|_| is_valid)
        };
        let numbers = text.split_once('/').and_then(|(address, length)| {
            let octets: Option<Vec<_>> = address.split('.').map(|it| number(it, 3)).collect();
            Some((<[u32; 4]>::try_from(octets?).ok()?, number(length, 2)?))
        });
        let (octets, prefix_length) = numbers.ok_or_else(|| unparsable(text))?;
        let mut bounded = octets
            .map(|it| (it, 255))
            .into_iter()
            .chain([(prefix_length, 32)]);
        if let Some((value, max)) = bounded.find(|(value, max)| value > max) {
            return Err(format!("Value [{value}] not in range [0,{max}]"));
        }
        let bits = octets.iter().fold(0, |bits, octet| bits << 8 | octet);
        Ok(Self {
            address: Ipv4Addr::from_bits(bits).into(),
            prefix_length,
        })
    }

    fn parse_v6(text: &str) -> Result<Self, String> {
        let refuse = |part: &str, reason: &str| format!("{} - {reason}", unparsable(part));
        let parts = text.split_once('/');
        let (address, length) = parts.ok_or_else(|| refuse(text, "missing prefix length"))?;
        let length: i32 = length
            .parse()
            .map_err(|_| refuse(text, "invalid prefix length"))?;
        let prefix_length = u32::try_from(length).ok().filter(|it| *it <= 128);
        let prefix_length =
            prefix_length.ok_or_else(|| refuse(text, "prefix length must be between 0 and 128"))?;
        match java_v6(address) {
            Some(parsed) if parsed.to_ipv4_mapped().is_none() => Ok(Self {
                address: parsed.into(),
                prefix_length,
            }),
            Some(_) => Err(refuse(address, "not an IPv6 address")),
            None => Err(unparsable(address)),
        }
    }

    /// Whether the range has this address. An IPv4 address is in no IPv6 range, and the reverse.
    #[must_use]
    pub fn contains(self, address: IpAddr) -> bool {
        let equal_bits = match (self.address, address.to_canonical()) {
            (IpAddr::V4(own), IpAddr::V4(other)) => {
                (own.to_bits() ^ other.to_bits()).leading_zeros()
            }
            (IpAddr::V6(own), IpAddr::V6(other)) => {
                (own.to_bits() ^ other.to_bits()).leading_zeros()
            }
            _ => return false,
        };
        equal_bits >= self.prefix_length
    }
}

fn unparsable(text: &str) -> String {
    format!("Could not parse [{text}]")
}

/// An IPv6 address as Java reads it: it may have brackets, a zone, and any number of leading zeros in its parts.
fn java_v6(text: &str) -> Option<Ipv6Addr> {
    let bare = text.strip_prefix('[').and_then(|it| it.strip_suffix(']'));
    let address = match bare.unwrap_or(text).split_once('%') {
        Some((_, "")) => return None,
        Some((address, _zone)) => address,
        None => bare.unwrap_or(text),
    };
    let parts = address.split_inclusive([':', '.']).map(|part| {
        let digits = part.trim_end_matches([':', '.']).len();
        let zeros = part.len() - part.trim_start_matches('0').len();
        &part[zeros.min(digits.saturating_sub(1))..]
    });
    parts.collect::<String>().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn has(range: &str, address: &str) -> bool {
        AddressRange::parse(range)
            .unwrap()
            .contains(address.parse().unwrap())
    }

    #[test]
    fn a_range_has_its_first_and_last_address_and_no_neighbour() {
        for (range, inside, outside) in [
            (
                "10.1.2.77/24",
                ["10.1.2.0", "10.1.2.255"],
                ["10.1.1.255", "10.1.3.0"],
            ),
            (
                "010.001.002.003/32",
                ["10.1.2.3", "::ffff:10.1.2.3"],
                ["10.1.2.2", "::10.1.2.3"],
            ),
            ("0.0.0.0/0", ["1.0.0.0", "255.255.255.255"], ["::", "::1"]),
            ("::/0", ["::", "ffff::"], ["127.0.0.1", "::ffff:1.2.3.4"]),
            (
                "[2001:00db8::%1]/+127",
                ["2001:db8::", "2001:db8::1"],
                ["2001:db8::2", "2001:db7::"],
            ),
        ] {
            assert!(inside.iter().all(|it| has(range, it)), "{range}");
            assert!(!outside.iter().any(|it| has(range, it)), "{range}");
        }
    }

    #[test]
    fn a_malformed_range_gets_kafkas_reason() {
        for (text, reason) in [
            ("10.0.0/8", "Could not parse [10.0.0/8]"),
            ("10.0.0.0/+8", "Could not parse [10.0.0.0/+8]"),
            ("10.0.0.256/8", "Value [256] not in range [0,255]"),
            ("10.0.0.0/33", "Value [33] not in range [0,32]"),
            ("::1/x", "Could not parse [::1/x] - invalid prefix length"),
            ("::g/8", "Could not parse [::g]"),
            (
                "::ffff:1.2.3.4/96",
                "Could not parse [::ffff:1.2.3.4] - not an IPv6 address",
            ),
        ] {
            assert_eq!(AddressRange::parse(text), Err(reason.to_owned()));
        }
    }
}
