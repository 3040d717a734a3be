//! The stylesheets, scripts and images, which are compiled into the program.

use std::hash::{DefaultHasher, Hash, Hasher};

use axum::{
    Router,
    extract::Path,
    http::{HeaderMap, StatusCode, header},
    response::{IntoResponse, Response},
    routing::get,
};

macro_rules! assets {
    ($($name:literal,)*) => { &[$(($name, include_str!(concat!("../assets/", $name)))),*] };
}

/// The files of `assets/`, served as `/assets/NAME`.
const ASSETS: &[(&str, &str)] = assets![
    "age.js",
    "balance.css",
    "base.css",
    "chart.js",
    "components.css",
    "console.js",
    "icon.svg",
    "fit.js",
    "keys.js",
    "live.js",
    "login.js",
    "operations.css",
    "plan.js",
    "record-expand.js",
    "record-json.js",
    "record-times.js",
    "records.css",
    "records.js",
    "schemas.css",
    "schemas.js",
    "settings.css",
    "theme.js",
    "topic-summary.js",
    "topics.css",
    "unused.js",
];

pub(crate) fn routes() -> Router {
    Router::new().route("/assets/{name}", get(serve))
}

async fn serve(Path(name): Path<String>, headers: HeaderMap) -> Response {
    let Some((_, content)) = ASSETS.iter().find(|(it, _)| *it == name) else {
        return StatusCode::NOT_FOUND.into_response();
    };
    let media_type = match name.rsplit('.').next() {
        Some("css") => "text/css; charset=utf-8",
        Some("js") => "text/javascript; charset=utf-8",
        _ => "image/svg+xml",
    };
    let mut hasher = DefaultHasher::new();
    content.hash(&mut hasher);
    let tag = format!("\"{:x}\"", hasher.finish());
    let is_cached = headers
        .get(header::IF_NONE_MATCH)
        .is_some_and(|it| *it == *tag);
    let headers = [
        (header::CONTENT_TYPE, media_type),
        (header::CACHE_CONTROL, "no-cache"),
        (header::ETAG, tag.as_str()),
    ];
    if is_cached {
        return (StatusCode::NOT_MODIFIED, headers).into_response();
    }
    (headers, *content).into_response()
}
