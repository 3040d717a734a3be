//! The `.rsm-manifest` object: JSON that describes the other two objects of a segment.
//!
//! The plugin refuses a manifest with an unknown field at the top or in `chunkIndex`, and so does this module: such a
//! field could change the meaning of the stored bytes.

use base64::{Engine, prelude::BASE64_STANDARD};
use bytes::Bytes;
use ottla_tiering::{RemoteSegment, StoreError};
use ottla_types::{BrokerId, LeaderEpoch, Offset, WallMs, text::Quoted};
use serde_json::{Map, Value, json};

use super::{
    chunks::{ChunkIndex, decode_sizes, encode_sizes},
    indexes::{IndexRanges, MAX_INDEXES_BYTES, NAMES},
};
use crate::{
    error::{StoreResult, corrupt},
    keys::WrappedKey,
};

pub(crate) const MAX_MANIFEST_BYTES: u64 = 16 << 20;
/// The limit of JSON values, each of which takes far more memory than text. A leader epoch is one value.
const MAX_VALUES: usize = 100_000;
/// The limit of the wrapped key and of the associated data, as text.
const MAX_KEY_TEXT: usize = 2048;

const METADATA: &str = "remoteLogSegmentMetadata";

/// What a reader needs to know about the objects of a segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Manifest {
    pub(crate) chunks: ChunkIndex,
    pub(crate) indexes: IndexRanges,
    pub(crate) encryption: Option<WrappedKey>,
}

impl Manifest {
    /// The object, with the fields in the plugin's order. Fails if [`Document::parse`] would refuse it.
    pub(crate) fn to_json(&self, segment: &RemoteSegment) -> StoreResult<Bytes> {
        let mut indexes = Map::new();
        for (name, range) in NAMES.iter().zip(&self.indexes.0) {
            indexes.insert(
                (*name).to_owned(),
                json!({"position": range.start, "size": range.end - range.start}),
            );
        }
        if !self.indexes.has_transactions() && self.indexes.0[4].start == self.indexes.0[3].end {
            indexes["transaction"] = Value::Null;
        }
        let mut json = json!({
            "version": "1",
            "chunkIndex": chunk_index_json(&self.chunks)?,
            "segmentIndexes": indexes,
            "compression": self.chunks.is_compressed(),
        });
        if let Some(wrapped) = &self.encryption {
            json["encryption"] = json!({
                "dataKey": format!("{}:{}", wrapped.pair_id, BASE64_STANDARD.encode(&wrapped.key)),
                "aad": BASE64_STANDARD.encode(&wrapped.aad),
            });
        }
        json[METADATA] = metadata_json(segment);
        let text = json.to_string();
        check_limits(text.as_bytes())?;
        Ok(text.into())
    }
}

fn chunk_index_json(chunks: &ChunkIndex) -> StoreResult<Value> {
    let mut json = json!({
        "type": if chunks.is_compressed() { "variable" } else { "fixed" },
        "originalChunkSize": chunks.chunk_size,
        "originalFileSize": chunks.file_size,
    });
    if let Some(sizes) = chunks.sizes() {
        json["transformedChunks"] = BASE64_STANDARD.encode(encode_sizes(&sizes)?).into();
    } else {
        json["transformedChunkSize"] = (chunks.chunk_size + chunks.overhead).into();
        json["finalTransformedChunkSize"] = chunks.last_stored_size().into();
    }
    Ok(json)
}

fn metadata_json(segment: &RemoteSegment) -> Value {
    let epochs = segment
        .epochs
        .iter()
        .map(|(epoch, offset)| (epoch.to_string(), Value::from(offset.0)));
    json!({
        "remoteLogSegmentId": {
            "topicIdPartition": {
                "topicId": segment.topic_id.to_string(),
                "topicPartition": {"topic": &*segment.topic, "partition": segment.partition.0},
            },
            "id": segment.id.to_string(),
        },
        "startOffset": segment.start_offset.0,
        "endOffset": segment.end_offset.0,
        "maxTimestampMs": segment.max_timestamp.0,
        "brokerId": segment.broker.0,
        "eventTimestampMs": segment.started_at.0,
        "segmentLeaderEpochs": epochs.collect::<Map<_, _>>(),
        "txnIdxEmpty": segment.is_txn_index_empty,
    })
}

fn check_limits(text: &[u8]) -> StoreResult<()> {
    let values = text
        .iter()
        .filter(|byte| matches!(byte, b',' | b'[' | b'{'))
        .count();
    if text.len() as u64 > MAX_MANIFEST_BYTES || values > MAX_VALUES {
        return Err(corrupt(format_args!(
            "a manifest may have at most 16 MiB and {MAX_VALUES} values"
        )));
    }
    Ok(())
}

/// The JSON of a manifest of a known version.
pub(crate) struct Document(Value);

impl Document {
    pub(crate) fn parse(text: &[u8]) -> StoreResult<Self> {
        check_limits(text)?;
        let json: Value = serde_json::from_slice(text)
            .map_err(|error| corrupt(format_args!("it is not JSON: {error}")))?;
        match json["version"].as_str() {
            Some("1") => Ok(Self(json)),
            Some(other) => Err(corrupt(format_args!(
                "it has the unknown version {}",
                Quoted(shortened(other))
            ))),
            None => Err(invalid("version")),
        }
    }

    pub(crate) fn manifest(&self) -> StoreResult<Manifest> {
        let json = &self.0;
        refuse_unknown(
            json,
            &[
                "version",
                "chunkIndex",
                "segmentIndexes",
                "compression",
                "encryption",
                METADATA,
            ],
        )?;
        let is_compressed = json["compression"]
            .as_bool()
            .ok_or_else(|| invalid("compression"))?;
        let encryption = match &json["encryption"] {
            Value::Null => None,
            fields => Some(wrapped_key(fields).ok_or_else(|| invalid("encryption"))?),
        };
        Ok(Manifest {
            chunks: chunk_index(&json["chunkIndex"], is_compressed, encryption.is_some())?,
            indexes: index_ranges(&json["segmentIndexes"])?,
            encryption,
        })
    }

    /// Sets the offsets, times, sizes and epochs of `segment`, and leaves its names and ids.
    pub(crate) fn describe(&self, segment: &mut RemoteSegment) -> StoreResult<()> {
        let manifest = self.manifest()?;
        let json = self.0.get(METADATA).ok_or_else(|| invalid(METADATA))?;
        segment.start_offset = Offset(number(json, "startOffset")?);
        segment.end_offset = Offset(number(json, "endOffset")?);
        if !(0..=segment.end_offset.0).contains(&segment.start_offset.0)
            || segment.end_offset.0 == i64::MAX
        {
            return Err(invalid("endOffset"));
        }
        segment.max_timestamp = WallMs(number(json, "maxTimestampMs")?);
        segment.broker = BrokerId(number(json, "brokerId")?);
        segment.started_at = WallMs(number(json, "eventTimestampMs")?);
        segment.size = manifest.chunks.file_size;
        segment.epochs =
            epochs(&json["segmentLeaderEpochs"]).ok_or_else(|| invalid("segmentLeaderEpochs"))?;
        // Manifests from before Kafka 4.0 lack the flag.
        segment.is_txn_index_empty =
            json["txnIdxEmpty"] == true && !manifest.indexes.has_transactions();
        Ok(())
    }
}

fn invalid(field: &str) -> StoreError {
    corrupt(format_args!("its field {field} is missing or invalid"))
}

fn shortened(text: &str) -> &str {
    &text[..text.floor_char_boundary(64)]
}

fn number<T: TryFrom<i64>>(object: &Value, field: &str) -> StoreResult<T> {
    object[field]
        .as_i64()
        .and_then(|it| it.try_into().ok())
        .ok_or_else(|| invalid(field))
}

fn refuse_unknown(object: &Value, known: &[&str]) -> StoreResult<()> {
    let mut fields = object.as_object().into_iter().flat_map(Map::keys);
    match fields.find(|field| !known.contains(&field.as_str())) {
        Some(field) => Err(corrupt(format_args!(
            "it has the unknown field {}",
            Quoted(shortened(field))
        ))),
        None => Ok(()),
    }
}

fn chunk_index(json: &Value, is_compressed: bool, is_encrypted: bool) -> StoreResult<ChunkIndex> {
    let (chunk_size, file_size) = (
        number(json, "originalChunkSize")?,
        number(json, "originalFileSize")?,
    );
    let common = ["type", "originalChunkSize", "originalFileSize"];
    match (json["type"].as_str(), is_compressed) {
        (Some("fixed"), false) => {
            let (full, last) = ("transformedChunkSize", "finalTransformedChunkSize");
            refuse_unknown(json, &[&common[..], &[full, last]].concat())?;
            let index = ChunkIndex::new(chunk_size, file_size, is_encrypted, None)?;
            for (field, size) in [
                (full, chunk_size + index.overhead),
                (last, index.last_stored_size()),
            ] {
                if number::<u64>(json, field)? != size {
                    return Err(invalid(field));
                }
            }
            Ok(index)
        }
        (Some("variable"), true) => {
            let field = "transformedChunks";
            refuse_unknown(json, &[&common[..], &[field]].concat())?;
            let frame = json[field]
                .as_str()
                .and_then(|text| BASE64_STANDARD.decode(text).ok());
            let sizes = frame
                .and_then(|frame| decode_sizes(&frame))
                .ok_or_else(|| invalid(field))?;
            ChunkIndex::new(chunk_size, file_size, is_encrypted, Some(&sizes))
        }
        _ => Err(invalid("chunkIndex.type")),
    }
}

fn index_ranges(json: &Value) -> StoreResult<IndexRanges> {
    let mut ranges = IndexRanges::default();
    let (mut end, mut total) = (0, 0);
    for (name, range) in NAMES.into_iter().zip(&mut ranges.0) {
        *range = match &json[name] {
            Value::Null if name == "transaction" => end..end,
            fields => {
                let (position, size): (u32, u32) =
                    (number(fields, "position")?, number(fields, "size")?);
                u64::from(position)..u64::from(position) + u64::from(size)
            }
        };
        end = range.end;
        total += range.end - range.start;
    }
    // Overlapping files would take more memory than the object.
    if ranges.stored_size() > MAX_INDEXES_BYTES || total > ranges.stored_size() {
        return Err(invalid("segmentIndexes"));
    }
    Ok(ranges)
}

fn wrapped_key(json: &Value) -> Option<WrappedKey> {
    let text = |field: &str| {
        json[field]
            .as_str()
            .filter(|text| text.len() <= MAX_KEY_TEXT)
    };
    let (pair_id, key) = text("dataKey")?.split_once(':')?;
    Some(WrappedKey {
        pair_id: pair_id.to_owned(),
        key: BASE64_STANDARD.decode(key).ok()?,
        aad: BASE64_STANDARD.decode(text("aad")?).ok()?,
    })
}

/// At least one epoch, in ascending order of epochs and offsets.
fn epochs(json: &Value) -> Option<Vec<(LeaderEpoch, Offset)>> {
    let entry = |(epoch, offset): (&String, &Value)| {
        Some((LeaderEpoch(epoch.parse().ok()?), Offset(offset.as_i64()?)))
    };
    let mut epochs = json
        .as_object()?
        .iter()
        .map(entry)
        .collect::<Option<Vec<_>>>()?;
    epochs.sort_unstable();
    let is_ordered = epochs.is_sorted_by(|left, right| left.0 < right.0 && left.1 <= right.1);
    (is_ordered && !epochs.is_empty()).then_some(epochs)
}
