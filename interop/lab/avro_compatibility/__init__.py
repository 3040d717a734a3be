"""The scenario avro-compatibility: generated schemas and data under Avro for Java and under Ottla."""
