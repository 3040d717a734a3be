//! The key and value of a heartbeat, a checkpoint or an offset sync, or of its header.
#![no_main]

#[path = "../../../crates/services/mirror-maker/src/format.rs"]
mod format;

use format::{Checkpoint, Heartbeat, OffsetSync, RemoteId};
use ottla_records::Header;

libfuzzer_sys::fuzz_target!(|record: (&[u8], &[u8])| {
    let (key, value) = record;
    let decoded = [
        Heartbeat::decode(key, value).map(|it| it.encode()),
        Checkpoint::decode(key, value).map(|it| it.encode()),
        OffsetSync::decode(key, value).map(|it| it.encode()),
    ];
    for encoded in decoded.into_iter().flatten() {
        let encoded = encoded.expect("a decoded record can be encoded");
        assert!(key.starts_with(&encoded.key) && value.starts_with(&encoded.value));
    }
    let header = Header {
        key,
        value: Some(value),
    };
    let id = RemoteId::find([header].into_iter());
    assert!(id.header().is_none_or(|it| it == header));
    assert!(!id.conflicts_with(RemoteId::default()));
});
