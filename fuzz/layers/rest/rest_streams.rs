#![no_main]

#[path = "../../../crates/services/rest/src/json/compact.rs"]
mod compact;
#[path = "../../../crates/services/rest/src/read/event_id.rs"]
mod event_id;
#[path = "../../../crates/services/rest/src/produce/splitter.rs"]
#[allow(dead_code, reason = "only the parser is used")]
mod splitter;

use event_id::EventId;
use serde_json::Value;
use splitter::{SplitError, Splitter};

/// The objects in `bytes`, if they arrive in chunks of `size`.
fn split(bytes: &[u8], size: usize) -> (Vec<Vec<u8>>, Option<SplitError>) {
    let (mut splitter, mut objects) = (Splitter::default(), Vec::new());
    for chunk in bytes.chunks(size) {
        splitter.push(chunk);
        while let Some(object) = splitter.next(1000).transpose() {
            match object {
                Ok(object) => objects.push(object),
                Err(error) => return (objects, Some(error)),
            }
        }
    }
    (objects, None)
}

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let whole = split(bytes, usize::MAX);
    assert_eq!(whole, split(bytes, 1 + bytes.len() % 7));
    let Ok(text) = str::from_utf8(bytes) else {
        return;
    };
    if let Some(id) = EventId::parse(text) {
        assert_eq!(EventId::parse(&id.to_string()), Some(id));
    }
    if let Ok(value) = serde_json::from_str::<Value>(text) {
        if value.is_object() && text.len() <= 1000 {
            assert_eq!(whole, (vec![bytes.trim_ascii().to_vec()], None));
        }
        let compacted = compact::compact(text);
        assert!(!compacted.contains(['\n', '\r']));
        assert_eq!(serde_json::from_str::<Value>(&compacted).unwrap(), value);
    }
});
