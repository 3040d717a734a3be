#![no_main]

#[allow(dead_code, reason = "the log uses the rest")]
#[path = "../../../crates/raft/src/durable/format.rs"]
mod format;
#[allow(dead_code, reason = "the node uses the rest")]
#[path = "../../../crates/raft/src/durable/lineage.rs"]
mod lineage;
#[allow(dead_code, reason = "the node uses the rest")]
#[path = "../../../crates/raft/src/durable/terms.rs"]
mod terms;

use std::ops::Range;

use format::{Content, Header, seal, unseal_snapshot};
use ottla_raft::machine;

/// Replaces the bytes of `file` in `range` with the first ones of `data`, and seals them.
fn overwrite(file: &mut [u8], range: Range<usize>, data: &[u8]) {
    let fields = file[range.clone()].iter_mut().zip(data);
    fields.for_each(|(byte, new)| *byte = *new);
    let sealed = seal(&file[range.clone()]);
    file[range.start..][..sealed.len()].copy_from_slice(&sealed);
}

/// Files of both versions with right checksums. The first part of the input has the header's fields, and each other one a frame.
fn sealed_files(data: &[u8]) -> [Vec<u8>; 2] {
    let mut parts = data.split(|byte| *byte == 0xfe);
    let fields = parts.next().unwrap_or_default();
    let mut old = [&b"RAFT-LOG"[..], &[0; 48]].concat();
    overwrite(&mut old, 12..52, fields);
    let mut current = Header::default().encode();
    overwrite(&mut current, 12..508, fields);
    let mut frames = Vec::new();
    for part in parts {
        // A part with the size of a cell becomes one.
        if part.len() != 60 {
            frames.extend(u32::try_from(part.len() + 4).unwrap().to_be_bytes());
        }
        frames.extend(seal(part));
    }
    [old, current].map(|header| [&header[..], &frames].concat())
}

// A parsed file is encoded to the same content, and its snapshot can be read.
libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let [old, current] = sealed_files(data);
    for file in [data, &old, &current] {
        if let Ok(mut parsed) = Content::parse(file) {
            assert!(parsed.length <= file.len());
            assert!(unseal_snapshot(&parsed.content.sealed_snapshot).is_some());
            let encoded = parsed.content.encode();
            let again = Content::parse(&encoded).unwrap();
            assert_eq!(
                (again.content, again.length),
                (parsed.content, encoded.len())
            );
        }
    }
});
