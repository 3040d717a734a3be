//! The JMX exporter agent in `KAFKA_OPTS`.
#![no_main]

#[allow(dead_code, reason = "the target reads no file")]
#[path = "../../../crates/broker/src/admin/agent.rs"]
mod agent;

libfuzzer_sys::fuzz_target!(|argument: &str| {
    let options = format!("-javaagent:jmx_prometheus_javaagent.jar={argument}");
    if let Ok(agent) = agent::Agent::find(&options).expect("the options name an agent") {
        assert!(argument.contains(agent.host) && argument.contains(&agent.port.to_string()));
    }
});
