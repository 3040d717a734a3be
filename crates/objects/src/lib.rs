//! Kafka log segments in an object store, in the layout of Aiven's tiered storage plugin.
