"""Apache Kafka's own integration tests, run against Ottla processes. docs/reference/apache-tests.md describes them."""
