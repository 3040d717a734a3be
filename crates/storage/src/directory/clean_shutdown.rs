//! `.kafka_cleanshutdown`: the marker of a clean shutdown, which left everything on disk.
//!
//! It is written last in a shutdown, after every flush and checkpoint. It is removed, durably,
//! before anything in the directory is opened again. Only its presence matters; the broker epoch in
//! it is for the controller.

use ottla_types::BrokerEpoch;

/// The name of the file.
pub const CLEAN_SHUTDOWN: &str = ".kafka_cleanshutdown";

/// The text of the file.
pub(super) fn encode(broker_epoch: BrokerEpoch) -> String {
    format!("{{\"version\":0,\"brokerEpoch\":{broker_epoch}}}")
}

/// The broker epoch in the file. `BrokerEpoch::NONE` if the file is empty, as before Kafka 3.7, or
/// malformed.
pub(super) fn parse(bytes: &[u8]) -> BrokerEpoch {
    number(bytes, "brokerEpoch").map_or(BrokerEpoch::NONE, BrokerEpoch)
}

/// The version in the file, if it is not ours.
pub(super) fn unknown_version(bytes: &[u8]) -> Option<i64> {
    number(bytes, "version").filter(|version| *version != 0)
}

/// An integer member of the flat JSON object in the file.
fn number(bytes: &[u8], name: &str) -> Option<i64> {
    let text = str::from_utf8(bytes).ok()?;
    let members = text.trim().strip_prefix('{')?.strip_suffix('}')?;
    let mut members = members
        .split(',')
        .filter_map(|member| member.split_once(':'));
    let quoted = format!("\"{name}\"");
    let (_, value) = members.rfind(|(key, _)| key.trim() == quoted)?;
    value.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_and_writes_what_apache_kafka_wrote() {
        let text = "{\"version\":0,\"brokerEpoch\":14}";
        assert_eq!(encode(BrokerEpoch(14)), text);
        assert_eq!(parse(text.as_bytes()), BrokerEpoch(14));
    }

    #[test]
    fn reads_the_object_in_any_form() {
        let text = " {\n \"brokerEpoch\" : 7 ,\n \"other\" : -1, \"version\": 0 }\n";
        assert_eq!(parse(text.as_bytes()), BrokerEpoch(7));
    }

    #[test]
    fn anything_else_is_a_mark_without_an_epoch() {
        let cut = &b"{\"version\":0,\"brokerEpoch\":1"[..];
        for bytes in [
            b"",
            cut,
            b"{}",
            b"{\"version\":0}",
            b"\xff",
            b"[1]",
            b"{\"brokerEpoch\":x}",
        ] {
            assert_eq!(parse(bytes), BrokerEpoch::NONE);
        }
    }
}
