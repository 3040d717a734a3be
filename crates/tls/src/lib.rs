//! Key stores and rustls configurations from the `ssl.*` settings of Apache Kafka.
