//! Requests that the guard refuses. None of them reaches a cluster.

use std::sync::Arc;

use axum::{
    Router,
    body::{Body, to_bytes},
    http::{Request, Response, StatusCode},
    middleware::from_fn_with_state,
    routing::post,
};
use ottla_client::{ClientConfig, sasl::Mechanism};
use tokio::sync::{Notify, mpsc};
use tower::ServiceExt as _;

use super::{Gate, MAX_BODY_BYTES, admit};
use crate::{Console, error::Error};

/// A page that needs no broker: a POST that passes the guard gets 404.
const PAGE: &str = "/nowhere";
const HTML: (&str, &str) = ("accept", "text/html");

/// A console whose bootstrap list is empty, so that it has nowhere to connect to.
fn console() -> Console {
    let mut config = ClientConfig::new("127.0.0.1:9092").expect("an address");
    config.bootstrap.clear();
    Console::new(config)
}

async fn send(
    router: &Router,
    path: &str,
    headers: &[(&str, &str)],
    form: Option<&str>,
) -> Response<String> {
    let mut request = Request::builder()
        .method(if form.is_some() { "POST" } else { "GET" })
        .uri(path);
    let has_host = headers.iter().any(|(name, _)| *name == "host");
    for (name, value) in headers
        .iter()
        .chain((!has_host).then_some(&("host", "localhost:8080")))
    {
        request = request.header(*name, *value);
    }
    let request = request
        .body(Body::from(form.unwrap_or_default().to_owned()))
        .expect("a request");
    let Ok(response) = router.clone().oneshot(request).await;
    let (parts, body) = response.into_parts();
    let body = to_bytes(body, usize::MAX).await.expect("a body");
    Response::from_parts(parts, String::from_utf8_lossy(&body).into_owned())
}

/// The field `csrf` for the forms of the page at `path`.
async fn token(router: &Router, path: &str) -> String {
    let page = send(router, path, &[HTML], None).await.into_body();
    let (_, rest) = page.split_once("name=\"csrf\" ").expect("a token");
    format!("csrf={}", rest.split('"').nth(1).expect("a value"))
}

#[test]
fn building_the_router_needs_no_runtime() {
    assert!(console().cluster_metrics(true).router().has_routes());
}

#[tokio::test]
async fn only_known_host_names_are_served() {
    let router = console()
        .allowed_hosts(["kafka.example"])
        .cluster_metrics(true)
        .router();
    for host in [
        "localhost",
        "127.0.0.1:1",
        "[::1]:8080",
        "KAFKA.example:443",
    ] {
        let response = send(&router, "/assets/base.css", &[("host", host)], None).await;
        assert_eq!(response.status(), StatusCode::OK, "{host}");
    }
    for host in [
        "other.example",
        "localhost.other.example",
        "127.0.0.1.other.example:8080",
    ] {
        for path in [PAGE, "/assets/base.css", "/metrics/cluster"] {
            let response = send(&router, path, &[("host", host), HTML], None).await;
            assert_eq!(response.status(), StatusCode::MISDIRECTED_REQUEST, "{host}");
            assert!(!response.body().contains("csrf"));
        }
    }
    let response = send(&router, PAGE, &[("host", "a@localhost")], None).await;
    assert_eq!(response.status(), StatusCode::BAD_REQUEST);
}

#[tokio::test]
async fn a_post_needs_the_token_and_the_own_origin() {
    let router = console().router();
    let token = token(&router, PAGE).await;
    let status = async |headers: &[(&str, &str)], form: &str| {
        send(&router, PAGE, headers, Some(form)).await.status()
    };
    assert_eq!(
        status(&[("origin", "http://localhost:8080")], &token).await,
        StatusCode::NOT_FOUND
    );
    assert_eq!(
        status(&[("x-csrf-token", &token[5..])], "").await,
        StatusCode::NOT_FOUND
    );
    let of_another_console = self::token(&console().router(), PAGE).await;
    for form in ["", "csrf=", &token[..token.len() - 1], &of_another_console] {
        assert_eq!(status(&[], form).await, StatusCode::FORBIDDEN, "{form}");
    }
    let foreign = [
        ("origin", "null"),
        ("origin", "http://localhost:8081"),
        ("sec-fetch-site", "same-site"),
    ];
    for header in foreign {
        assert_eq!(
            status(&[header], &token).await,
            StatusCode::FORBIDDEN,
            "{header:?}"
        );
    }
}

#[tokio::test]
async fn another_site_may_link_to_a_page_but_not_load_it() {
    let router = console().router();
    for (mode, expected) in [
        ("navigate", StatusCode::NOT_FOUND),
        ("no-cors", StatusCode::FORBIDDEN),
    ] {
        let headers = [("sec-fetch-site", "cross-site"), ("sec-fetch-mode", mode)];
        assert_eq!(send(&router, PAGE, &headers, None).await.status(), expected);
    }
}

#[tokio::test]
async fn large_forms_are_refused() {
    let router = console().router();
    let token = token(&router, PAGE).await;
    for filler in ["a".repeat(MAX_BODY_BYTES), "a&".repeat(100_000)] {
        let response = send(&router, PAGE, &[], Some(&format!("{token}&{filler}"))).await;
        assert_eq!(response.status(), StatusCode::PAYLOAD_TOO_LARGE);
    }
}

#[tokio::test]
async fn read_only_mode_refuses_every_post() {
    let router = console().read_only(true).router();
    let form = token(&router, PAGE).await + "&name=t&confirmed=yes";
    let response = send(&router, "/create-topic", &[], Some(&form)).await;
    assert_eq!(
        (response.status(), &**response.body()),
        (StatusCode::FORBIDDEN, "This console is read-only.")
    );
}

#[tokio::test]
async fn a_change_completes_after_its_visitor_has_left() {
    let [began, may_end] = [(); 2].map(|()| Arc::new(Notify::new()));
    let (report, mut ended) = mpsc::unbounded_channel();
    let signals = (Arc::clone(&began), Arc::clone(&may_end));
    let change = async move || {
        signals.0.notify_one();
        signals.1.notified().await;
        report.send(()).expect("a receiver");
    };
    let gate = Arc::new(Gate::new(console().settings));
    let router = Router::new()
        .route("/change", post(change))
        .fallback(async || Error::not_found("No page."))
        .layer(from_fn_with_state(gate, admit));
    let token = token(&router, PAGE).await;
    tokio::select! {
        _ = send(&router, "/change", &[], Some(&token)) => panic!("the change has not waited"),
        () = began.notified() => {}
    }
    drop(router);
    may_end.notify_one();
    assert_eq!(ended.recv().await, Some(()));
}

#[tokio::test]
async fn without_a_session_there_is_only_the_login_page() {
    let router = console()
        .login([Mechanism::Plain])
        .cluster_metrics(true)
        .router();
    let response = send(&router, "/topics?q=a", &[HTML], None).await;
    assert_eq!(
        response.headers()["location"],
        "/login?next=%2Ftopics%3Fq%3Da"
    );
    let token = token(&router, "/login").await;
    for (path, form) in [
        ("/", None),
        ("/metrics/cluster", None),
        ("/create-topic", Some(&*token)),
    ] {
        let response = send(&router, path, &[("cookie", "ottla-session-8080=")], form).await;
        assert_eq!(response.status(), StatusCode::UNAUTHORIZED, "{path}");
    }

    let log_in = async |form: &str| send(&router, "/login", &[], Some(form)).await;
    assert_eq!(
        log_in("mechanism=PLAIN&user=a&password=b").await.status(),
        StatusCode::FORBIDDEN
    );
    let response = log_in(&format!(
        "{token}&mechanism=SCRAM-SHA-512&user=%22%3E%3Cb%3E&password=hunter2"
    ))
    .await;
    assert_eq!(response.status(), StatusCode::BAD_REQUEST);
    assert!(!response.body().contains("hunter2") && !response.body().contains("<b>"));
}

#[tokio::test]
async fn an_unsupported_mechanism_does_not_open_the_console() {
    let router = console().login([Mechanism::Gssapi]).router();
    assert_eq!(
        send(&router, "/", &[], None).await.status(),
        StatusCode::UNAUTHORIZED
    );
    assert!(
        send(&router, "/login", &[], None)
            .await
            .body()
            .contains("The console is off")
    );
}

#[tokio::test]
async fn every_response_has_the_security_headers() {
    let router = console().router();
    for (path, host) in [
        (PAGE, "localhost"),
        ("/assets/icon.svg", "localhost"),
        ("/", "other.example"),
    ] {
        let response = send(&router, path, &[("host", host), HTML], None).await;
        let policy = response.headers()["content-security-policy"]
            .to_str()
            .expect("text");
        assert!(policy.starts_with("default-src 'none'") && !policy.contains("unsafe"));
        assert_eq!(response.headers()["x-content-type-options"], "nosniff");
    }
}
