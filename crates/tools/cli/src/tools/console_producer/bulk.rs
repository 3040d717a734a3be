//! Lets the batches of a large load grow. With 16 KiB in each, the producer would mostly wait for acknowledgements.

use ottla_client::{Admin, ConfigResource, Producer};
use tokio::time::timeout;

use super::settings::Settings;
use crate::{io::Sink, shared::waiting::PATIENCE};

/// The size from which a load counts as large. A smaller one needs no lookup of the topic's limit.
const LARGE_BYTES: usize = 1 << 20;
const MAX_BATCH_BYTES: usize = 512 << 10;

pub(super) struct Bulk {
    /// The bytes of the load so far; `None` if the limit of its batches is settled.
    sent: Option<usize>,
}

impl Bulk {
    /// Batches keep a size that the user has chosen, and that of Apache Kafka's tool under its name.
    pub(super) fn new(settings: &Settings, err: &Sink) -> Self {
        let may_grow = err.is_ottla() && !settings.has_batch_size && !settings.sync;
        Self {
            sent: may_grow.then_some(0),
        }
    }

    /// Returns to batches of `batch.size`, since a broker refuses the whole batch of an invalid record.
    pub(super) fn note_refusal(&mut self, producer: &Producer) {
        self.sent = None;
        producer.let_batches_grow(0);
    }

    /// Counts `bytes` that `producer` has got.
    pub(super) async fn add(&mut self, bytes: usize, producer: &Producer, settings: &Settings) {
        self.sent = self.sent.map(|it| it + bytes);
        if self.sent.take_if(|it| *it >= LARGE_BYTES).is_some()
            && let Some(limit) = Box::pin(max_message_bytes(settings)).await
        {
            // Compression can enlarge a batch.
            producer.let_batches_grow(MAX_BATCH_BYTES.min(limit / 2));
        }
    }
}

/// The topic's limit for a batch. Without it, as for a user who lacks DescribeConfigs, the load is only slower.
async fn max_message_bytes(settings: &Settings) -> Option<usize> {
    let admin = Admin::new(settings.client.clone());
    let topic = [ConfigResource::topic(settings.topic.as_str())];
    let described = timeout(PATIENCE, admin.describe_configs(&topic)).await;
    let mut entries = described
        .ok()?
        .ok()?
        .into_iter()
        .flat_map(|(_, entries)| entries);
    entries
        .find(|it| it.name == "max.message.bytes")?
        .value?
        .parse()
        .ok()
}
