"""Strimzi's OAuth library on Apache Kafka, compared with the handlers that Ottla has built in."""
