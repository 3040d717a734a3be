//! The metrics reporters of a configuration, which Ottla does not load.

use ottla_config::BrokerConfig;
use ottla_types::text::Quoted;

use super::report::{Kind, Report};

/// The settings that name reporters.
const KEYS: [&str; 2] = ["metric.reporters", "kafka.metrics.reporters"];

/// Names each reporter whose consumers would get no more data.
pub(super) fn check(config: &BrokerConfig, report: &mut Report) {
    for key in KEYS {
        for class in config
            .text(key)
            .unwrap_or_default()
            .split(',')
            .map(str::trim)
        {
            if let Some((effect, remedy)) = loss(class) {
                let text = format_args!(
                    "The reporter {} in {key} is not loaded, so {effect}. After a switch back, Apache Kafka needs that class.",
                    Quoted(class)
                );
                report.advise(Kind::Warning, text, remedy);
            }
        }
    }
}

/// The effect and the remedy. `None` for Kafka's default reporter, and for Strimzi's, whose port the node serves.
fn loss(class: &str) -> Option<(&'static str, &'static str)> {
    if class.is_empty()
        || class == "org.apache.kafka.common.metrics.JmxReporter"
        || class.starts_with("io.strimzi.kafka.metrics.")
    {
        None
    } else if class.contains("CruiseControlMetricsReporter") {
        Some((
            "Cruise Control gets no metrics, and stops balancing and repairing",
            "Switch Cruise Control to its Prometheus sampler, with cruise-control-rules.yml, or replace it with \
             ottla balance --auto on. See operate/monitoring.md.",
        ))
    } else {
        Some((
            "the system that it feeds gets no metrics",
            "Have that system scrape the node's Prometheus metrics. See operate/monitoring.md.",
        ))
    }
}
