//! Metrics under Apache Kafka's names, in the Prometheus text format.
