//! Topic keys for schema validation. Apache Kafka has none of them, so all are hidden.

use super::rows;

const STRATEGIES: &[&str] = &[
    "io.confluent.kafka.serializers.subject.TopicNameStrategy",
    "io.confluent.kafka.serializers.subject.RecordNameStrategy",
    "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy",
];

rows! {
    Boolean "confluent.key.schema.validation" = "false", Unchecked, Medium ClusterWide hidden,
        "Whether each key that is not null needs the id of a schema that is registered under its subject.";
    Boolean "confluent.value.schema.validation" = "false", Unchecked, Medium ClusterWide hidden,
        "Whether each value that is not null needs the id of a schema that is registered under its subject.";
    String "confluent.key.subject.name.strategy" = "io.confluent.kafka.serializers.subject.TopicNameStrategy", OneOf(STRATEGIES), Medium ClusterWide hidden,
        "How schema validation names the subject of a key.";
    String "confluent.value.subject.name.strategy" = "io.confluent.kafka.serializers.subject.TopicNameStrategy", OneOf(STRATEGIES), Medium ClusterWide hidden,
        "How schema validation names the subject of a value.";
    Boolean "ottla.key.schema.data.validation" = "false", Unchecked, Medium ClusterWide hidden,
        "Whether each key must also decode under its schema. Implies `confluent.key.schema.validation`.";
    Boolean "ottla.value.schema.data.validation" = "false", Unchecked, Medium ClusterWide hidden,
        "Whether each value must also decode under its schema. Implies `confluent.value.schema.validation`.";
}
