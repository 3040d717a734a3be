//! A schema registry with the REST API of Confluent.
