//! The items on listeners, the backup and fast failover.

use ottla_config::BrokerConfig;
use ottla_types::{is_loopback, system_topics::SystemTopic};

use super::Review;

pub(super) fn listeners(review: &mut Review<'_>) {
    let config = review.config;
    let mut is_exposed = false;
    for listener in config
        .listeners
        .listeners
        .iter()
        .filter(|it| !it.host.as_deref().is_some_and(is_loopback))
    {
        is_exposed = true;
        let (name, protocol) = (&listener.listener, listener.protocol);
        let tls = config.tls_properties(name);
        let needs_certificate = protocol.uses_tls()
            && tls
                .get("ssl.client.auth")
                .is_some_and(|it| it.trim().eq_ignore_ascii_case("required"));
        let fault = match (
            protocol.uses_sasl() || needs_certificate,
            protocol.uses_tls(),
        ) {
            _ if protocol.uses_sasl() && accepts_unsigned_tokens(config, name) => {
                review.risk(format_args!("Listener {name} accepts unsigned OAuth tokens, so anyone can log in as any user."), "Verify the tokens; see guide/security.md.");
                continue;
            }
            (true, true) => continue,
            (true, false) => "is not encrypted",
            (false, true) => "admits other machines without authentication",
            (false, false) => "admits other machines without authentication or encryption",
        };
        review.risk(
            format_args!("Listener {name} {fault}."),
            "Use SASL_SSL, or SSL with ssl.client.auth=required; see guide/security.md.",
        );
    }
    let admin = &config.admin;
    let is_remote = |address: &Option<String>| {
        address
            .as_deref()
            .and_then(|it| it.rsplit_once(':'))
            .is_some_and(|it| !is_loopback(it.0))
    };
    let has_authorizer = config.authorizer().is_some() || config.asks_opa();
    for (applies, message, remedy) in [
        (
            is_exposed && !has_authorizer,
            "There is no authorizer, so each client may read, change and delete everything.",
            "Set authorizer.class.name; see guide/security.md.",
        ),
        (
            has_authorizer
                && !config.asks_opa()
                && review.is("allow.everyone.if.no.acl.found", "true"),
            "With allow.everyone.if.no.acl.found=true, each resource without an ACL is open to all clients.",
            "Create the ACLs, and remove the setting.",
        ),
        (
            config.asks_opa() && review.is("opa.authorizer.allow.on.error", "true"),
            "With opa.authorizer.allow.on.error=true, everything is allowed while OPA is down.",
            "Remove the setting.",
        ),
        (
            is_remote(&admin.listener) && admin.console_mode != "off" && !admin.tls,
            "The console is served to other machines without TLS.",
            "Set ottla.admin.tls=true or ottla.console.mode=off.",
        ),
        (
            is_remote(&admin.registry_listener) && admin.registry_tls == "off",
            "The schema registry is served to other machines without TLS.",
            "Remove ottla.schema.registry.tls=off, or bind the registry to the loopback address behind its proxy.",
        ),
    ] {
        if applies {
            review.risk(message, remedy);
        }
    }
    rest_proxy(review, is_remote(&admin.rest_listener));
}

/// The items on the REST proxy. It has the TLS and the login of a Kafka listener, whose faults have their own items.
fn rest_proxy(review: &mut Review<'_>, is_remote: bool) {
    let (config, admin) = (review.config, &review.config.admin);
    if !config.serves_rest_proxy() {
        return;
    }
    let named = admin.rest_kafka_listener.as_deref();
    let mut listeners = Vec::from_iter(config.listeners.broker_listeners());
    match named {
        Some(name) => listeners.retain(|it| it.listener.eq_ignore_ascii_case(name)),
        None if listeners.len() > 1 => {
            listeners.retain(|it| it.listener != config.listeners.inter_broker)
        }
        None => {}
    }
    // The proxy takes the first listener with a login, if there is one.
    let chosen = listeners
        .iter()
        .find(|it| it.protocol.uses_sasl())
        .or_else(|| listeners.first());
    let allows_all = |list: &[String]| list.iter().any(|it| it == "*");
    for (applies, message, remedy) in [
        (
            is_remote && chosen.is_some_and(|it| !it.protocol.uses_sasl()),
            "The REST proxy is served to other machines without a login.",
            "Give it a SASL_SSL listener with ottla.rest.proxy.listener.name; see guide/http.md.",
        ),
        (
            is_remote && chosen.is_some_and(|it| !it.protocol.uses_tls()),
            "The REST proxy is served to other machines without TLS.",
            "Give it a SASL_SSL listener with ottla.rest.proxy.listener.name, or bind it to the loopback address behind a proxy with TLS.",
        ),
        (
            allows_all(&admin.rest_origins) || allows_all(&admin.rest_hosts),
            "Any web page can reach the REST proxy through its visitor's browser.",
            "Replace * in ottla.rest.proxy.allowed.origins and ottla.rest.proxy.allowed.hosts with a list.",
        ),
    ] {
        if applies {
            review.risk(message, remedy);
        }
    }
}

fn accepts_unsigned_tokens(config: &BrokerConfig, listener: &str) -> bool {
    let prefix = format!("listener.name.{}.", listener.to_lowercase());
    config.sasl().properties.iter().any(|(key, value)| {
        (key.starts_with(&prefix) || key.starts_with("sasl."))
            && value.contains("OAuthBearerUnsecuredValidatorCallbackHandler")
    })
}

pub(super) fn backup(review: &mut Review<'_>) {
    if review.config.deleted_topic_retention_ms() == 0 {
        review.risk(
            "With ottla.deleted.topic.retention.ms=0, a deleted topic cannot be undeleted.",
            "Remove the setting.",
        );
    }
    if !review.is("ottla.backup.enable", "true") {
        return review.risk(
            "The backup is off, so nothing restores a lost cluster or overwritten records.",
            "Set ottla.tiering.url, ottla.backup.enable=true and ottla.backup.all.topics=true; see operate/backup.md.",
        );
    }
    super::machine::bucket(review);
    if review.is("ottla.backup.all.topics", "true") {
        return;
    }
    let default_policy = review.config.text("log.cleanup.policy").unwrap_or_default();
    review.topics(
        "These topics are neither uploaded nor compacted, so a restore brings them back empty",
        "Set ottla.backup.all.topics=true, or remote.storage.enable=true for the topics.",
        |name, it| {
            let is_uploaded = it.sets("remote.storage.enable", "true")
                && !it.sets("remote.log.copy.disable", "true");
            let is_compacted = it
                .settings
                .get("cleanup.policy")
                .unwrap_or(&default_policy)
                .contains("compact");
            !is_uploaded && !is_compacted && SystemTopic::named(name).is_none()
        },
    );
}

pub(super) fn failover(review: &mut Review<'_>) {
    let failover = review.config.fast_failover();
    if !failover.is_enabled {
        review.risk(
            "With ottla.fast.failover.enable=false, a silent node stops writes for 9 to 30 seconds.",
            "Remove the setting; see operate/failover.md.",
        );
    } else if !failover.explicit_keys.is_empty() {
        review.risk(
            format_args!(
                "These explicit timeouts turn off parts of fast failover: {}.",
                failover.explicit_keys.join(", ")
            ),
            "Remove them; see operate/failover.md.",
        );
    }
}
