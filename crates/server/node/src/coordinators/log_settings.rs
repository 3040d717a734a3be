//! [`LogSettings`]: how each kind of coordinator reads and writes its internal topic.

use ottla_config::{BrokerConfig, Value};
use ottla_records::Compression;
use ottla_types::Saturate;

use crate::partitions::BatchFormat;

/// The settings for one internal topic.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LogSettings {
    /// Bytes per read during a load.
    pub(super) read_bytes: usize,
    pub(super) format: BatchFormat,
}

impl LogSettings {
    pub(crate) fn of_groups(config: &BrokerConfig) -> Self {
        Self::new(
            config.offsets.load_buffer_bytes,
            config.offsets.topic_compression_codec,
            0,
        )
    }

    pub(crate) fn of_transactions(config: &BrokerConfig) -> Self {
        Self::new(
            config.transactions.load_buffer_bytes,
            Compression::None.id().into(),
            -1,
        )
    }

    pub(crate) fn of_shares(config: &BrokerConfig) -> Self {
        let int = |key| match config.value(key) {
            Some(Value::Int(value)) => *value,
            _ => 0,
        };
        Self::new(
            int("share.coordinator.load.buffer.size"),
            int("share.coordinator.state.topic.compression.codec"),
            0,
        )
    }

    /// `codec` is valid: the configuration refuses unknown ones.
    fn new(read_bytes: i32, codec: i32, base_sequence: i32) -> Self {
        let compression = Compression::ALL
            .into_iter()
            .find(|it| i32::from(it.id()) == codec);
        Self {
            read_bytes: read_bytes.saturate(),
            format: BatchFormat {
                compression: compression.unwrap_or(Compression::None),
                base_sequence,
            },
        }
    }
}
