//! The keys of the built-in replacements for Java plugins.

use super::rows;

rows! { OPA;
    String "opa.authorizer.url" = null, NonEmpty, Medium ReadOnly hidden,
        "The URL of the rule that the OPA authorizer queries, such as `http://localhost:8181/v1/data/kafka/authz/allow`.";
    Boolean "opa.authorizer.allow.on.error" = "false", Unchecked, Medium ReadOnly hidden,
        "Whether an action without a cached decision is allowed while OPA cannot be reached.";
    Int "opa.authorizer.cache.initial.capacity" = "5000", AtLeast(0), Low ReadOnly hidden,
        "The number of decisions for which the cache reserves memory at the start.";
    Int "opa.authorizer.cache.maximum.size" = "50000", AtLeast(0), Low ReadOnly hidden,
        "The most decisions of OPA that are cached.";
    Int "opa.authorizer.cache.expire.after.seconds" = "3600", AtLeast(0), Medium ReadOnly hidden,
        "The time for which a decision of OPA is cached.";
    Boolean "opa.authorizer.metrics.enabled" = "false", Unchecked, Low ReadOnly hidden,
        "Must be `false` with the OPA authorizer, since Ottla does not have the plugin's metrics.";
    String "opa.authorizer.truststore.path" = null, Unchecked, Low ReadOnly hidden,
        "The trust store for an `https:` URL of OPA.";
    Password "opa.authorizer.truststore.password" = null, Unchecked, Low ReadOnly hidden,
        "The password of that trust store. If it is not set, `changeit` is used.";
    String "opa.authorizer.truststore.type" = "PKCS12", Unchecked, Low ReadOnly hidden,
        "The format of that trust store: `PKCS12`, `JKS` or `PEM`.";
    Int "ottla.opa.timeout.ms" = "5000", AtLeast(1), Low ReadOnly hidden,
        "The time limit of a query to OPA.";
}

rows! { TOPIC_POLICY;
    String "ottla.topic.policy.name.pattern" = null, NonEmpty, Low ReadOnly hidden,
        "A regular expression that the whole name of a new topic must match. The active controller enforces the topic policy.";
    String "ottla.topic.policy.partitions" = null, NonEmpty, Low ReadOnly hidden,
        "The range of the number of partitions of a topic, such as `3..100` or `..100`.";
    String "ottla.topic.policy.replication.factor" = null, NonEmpty, Low ReadOnly hidden,
        "The range of the replication factor of a topic, such as `3..5` or `3..`.";
    List "ottla.topic.policy.configs" = "", Items, Low ReadOnly hidden,
        "Rules for the configurations that are set for a topic: `KEY=MIN..MAX`, or `KEY=` and the allowed values with vertical bars between them.";
    String "ottla.topic.policy.exempt.pattern" = null, NonEmpty, Low ReadOnly hidden,
        "A regular expression for the whole names of topics to which the topic policy does not apply. Internal topics are always exempt.";
}
