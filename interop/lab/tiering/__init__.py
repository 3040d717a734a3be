"""The scenarios of tiered storage: with Apache Kafka and Aiven's plugin, with MinIO, and with Azurite."""
