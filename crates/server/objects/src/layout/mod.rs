//! The formats of the stored objects, without I/O. All input from a store is untrusted.

pub(crate) mod chunks;
pub(crate) mod custom;
pub(crate) mod indexes;
pub(crate) mod manifest;
pub(crate) mod name;
pub(crate) mod sealed;

/// The plugin's limit.
pub(crate) const MAX_CHUNK_SIZE: u64 = (1 << 30) - 1;
/// The limit of Kafka and of the plugin.
pub(crate) const MAX_SEGMENT_BYTES: u64 = (1 << 31) - 1;

/// Runs every parser of stored data on `data`, and returns whether it is a valid manifest.
///
/// # Panics
/// When a parser accepts input that breaks its invariants.
pub fn exercise_parsers(data: &[u8]) -> bool {
    drop(custom::Redirect::parse(data));
    drop(sealed::unseal(None, bytes::Bytes::copy_from_slice(data)));
    drop(chunks::decode_sizes(data));
    if let Ok(text) = str::from_utf8(data)
        && let Some(name) = name::ObjectName::parse(text)
    {
        assert_eq!(name.to_string(), text);
    }
    let Ok(document) = manifest::Document::parse(data) else {
        return false;
    };
    let (id, partition) = (ottla_types::Uuid([1; 16]), ottla_types::PartitionIndex(0));
    let mut segment = ottla_tiering::RemoteSegment::new("topic".into(), id, partition, id);
    drop(document.describe(&mut segment));
    let Ok(manifest) = document.manifest() else {
        return false;
    };
    let chunks = &manifest.chunks;
    assert_eq!(
        chunks.stored_range(&(0..chunks.file_size)),
        0..chunks.stored_size()
    );
    if let Ok(json) = manifest.to_json(&segment) {
        let again = manifest::Document::parse(&json).and_then(|it| it.manifest());
        assert_eq!(again.as_ref(), Ok(&manifest));
    }
    true
}
