//! A web console for Ottla and Apache Kafka clusters.
