#![no_main]

#[allow(dead_code, reason = "the log uses the rest")]
#[path = "../../../crates/raft/src/durable/format.rs"]
mod format;

use format::{Content, Header, seal};
use ottla_raft::machine;

// A parsed file is encoded to the same content. The second file has right checksums, and a frame for each part of the input.
libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let mut sealed = Header::default().encode();
    for part in data.split(|byte| *byte == 0xfe).map(seal) {
        sealed.extend(u32::try_from(part.len()).unwrap().to_be_bytes());
        sealed.extend(part);
    }
    for file in [data, &sealed] {
        if let Ok((mut content, length)) = Content::parse(file) {
            assert!(length <= file.len());
            let encoded = content.encode();
            assert_eq!(Content::parse(&encoded), Ok((content, encoded.len())));
        }
    }
});
