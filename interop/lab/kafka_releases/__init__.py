"""Scenarios with other releases of Apache Kafka than the suite's own."""
