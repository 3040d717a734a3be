//! The console's lines in the log of a real process.

use std::time::Duration;

use ottla_tls::{Settings, https_agent};
use tempfile::TempDir;

use crate::server::Server;

/// `{"alg":"none"}` and `{"sub":"1234","name":"O=Acme\\, \"Zoë\"","exp":4000000000}`.
const TOKEN: &str = "eyJhbGciOiJub25lIn0.eyJzdWIiOiIxMjM0IiwibmFtZSI6Ik89QWNtZVxcLCBcIlpvw6tcIiIsImV4cCI6NDAwMDAwMDAwMH0.";
const PRINCIPAL: &str = r#"User:O=Acme\, "Zoë""#;

/// Checks that a log has none of the forms that Rust's `Debug` gives.
pub(crate) fn assert_no_debug_formatting(log: &str) {
    for line in log.lines() {
        let forms = [
            "Some(", "=None", "Ok(", "Err(", " { ", "[\"", "\\u{", "\\\"",
        ];
        assert!(!forms.iter().any(|it| line.contains(it)), "{line}");
    }
}

fn between<'t>(text: &'t str, start: &str, end: char) -> &'t str {
    let rest = text
        .split_once(start)
        .unwrap_or_else(|| panic!("no {start} in {text}"))
        .1;
    rest.split(end).next().unwrap()
}

#[test]
fn the_console_names_the_user_of_a_token_as_the_broker_does() {
    let package = "org.apache.kafka.common.security.oauthbearer";
    let server = Server::start_with(
        TempDir::new().unwrap(),
        &[
            "ottla.admin.listener=127.0.0.1:0",
            "listeners=PLAINTEXT://127.0.0.1:0,INNER://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
            "advertised.listeners=PLAINTEXT://127.0.0.1:0,INNER://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
            "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,INNER:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "inter.broker.listener.name=INNER",
            "sasl.enabled.mechanisms=OAUTHBEARER",
            &format!(
                "listener.name.plaintext.oauthbearer.sasl.jaas.config={package}.OAuthBearerLoginModule required \
                 unsecuredValidatorPrincipalClaimName=name;"
            ),
            &format!(
                "listener.name.plaintext.oauthbearer.sasl.server.callback.handler.class=\
                 {package}.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler"
            ),
        ],
    );
    let url = format!(
        "http://{}",
        between(
            &server.wait_for("The console is at "),
            "console is at http://",
            '/'
        )
    );
    server.wait_for("Kafka Server started");
    let agent = https_agent(&Settings::default(), Duration::from_secs(120)).unwrap();
    let csrf = |path: &str, cookie: &str| {
        let page = agent
            .get(format!("{url}{path}"))
            .header("Cookie", cookie)
            .call();
        let page = page.unwrap().body_mut().read_to_string().unwrap();
        between(&page, "name=\"csrf\" value=\"", '"').to_owned()
    };
    let form = [
        ("csrf", &*csrf("/login", "")),
        ("mechanism", "OAUTHBEARER"),
        // The login skips a byte order mark, so the name must not depend on its absence.
        ("token", &format!("\u{feff}{TOKEN}")),
    ];
    let answer = agent.post(format!("{url}/login")).send_form(form).unwrap();
    let cookie = between(answer.headers()["set-cookie"].to_str().unwrap(), "", ';');
    let token = csrf("/topics", cookie);
    let post = |form: &[(&str, &str)]| {
        let request = agent.post(format!("{url}/create-topic"));
        request
            .header("Cookie", cookie)
            .send_form(form.iter().copied())
            .unwrap()
    };
    // More changes than the limit on the lines of one log statement.
    for number in 0..60 {
        let name = format!("payroll-{number}");
        let mut form = vec![("csrf", &*token), ("name", &name)];
        let preview = post(&form).body_mut().read_to_string().unwrap();
        let [id, seen] = ["preview", "seen"]
            .map(|it| between(&preview, &format!("name=\"{it}\" value=\""), '"'));
        form.extend([("confirmed", "yes"), ("preview", id), ("seen", seen)]);
        assert_eq!(post(&form).status(), 303);
    }

    let log = server.into_log();
    for part in [
        format!("Console: logged in user={PRINCIPAL} address=127.0.0.1 "),
        format!("Console: Create topic user={PRINCIPAL} path=/create-topic result=\"Created "),
    ] {
        assert!(log.contains(&part), "no {part} in {log}");
    }
    assert_eq!(
        log.matches("Console: Create topic user=").count(),
        60,
        "{log}"
    );
    assert_no_debug_formatting(&log);
}
