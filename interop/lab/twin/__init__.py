"""The twin: Ottla and Apache Kafka get the same generated requests, and must behave alike. `scenario` has the outline."""
