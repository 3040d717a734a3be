//! The paths of the API.

use axum::http::Method;
use percent_encoding::percent_decode_str;

use crate::error::{Result, refusal};

/// The meaning of a request's method and path.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Route {
    Root,
    OpenApi,
    Metadata(Metadata),
    Produce(String, Option<i32>),
    ProduceV3 {
        cluster: String,
        topic: String,
        is_batch: bool,
    },
    Webhook(String),
    Range(String, i32),
    Events(String, Option<i32>),
    CreateInstance(String),
    Instance {
        group: String,
        name: String,
        action: Action,
    },
}

/// A question about the cluster.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Metadata {
    Brokers,
    Topics,
    Topic(String),
    Partitions(String),
    Partition(String, i32),
    Offsets(String, i32),
    Clusters,
    Cluster(String),
}

/// A request to a consumer instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Delete,
    Subscribe,
    Subscription,
    Unsubscribe,
    Assign,
    Assignment,
    Records,
    Commit,
    Committed,
    Seek,
    SeekToBeginning,
    SeekToEnd,
}

impl Route {
    /// The route of a request. A final slash makes no difference.
    pub(crate) fn of(method: &Method, path: &str) -> Result<Self> {
        // Other reads wait for records, or move an instance.
        let is_harmless = |it: &Self| matches!(it, Self::Root | Self::OpenApi | Self::Metadata(_));
        let found = match *method {
            Method::HEAD => Self::find("GET", path).filter(is_harmless),
            _ => Self::find(method.as_str(), path),
        };
        found.ok_or_else(|| match allowed_methods(path) {
            allowed if allowed.is_empty() => refusal!(
                NOT_FOUND,
                "There is no such path. /openapi.yaml lists the paths"
            ),
            allowed => refusal!(METHOD, "The path takes only {allowed}"),
        })
    }

    fn find(method: &str, path: &str) -> Option<Self> {
        let path = path.strip_suffix('/').unwrap_or(path);
        // Clients that append a path to one with a final slash get two slashes. After an instance's name, that is not ambiguous.
        let is_doubled =
            |place: usize, it: &str| it.is_empty() && place > 4 && path.starts_with("/consumers/");
        let segments = path
            .split('/')
            .enumerate()
            .skip(1)
            .filter(|(place, it)| !is_doubled(*place, it));
        let segments = segments.map(|(_, it)| {
            let decoded = percent_decode_str(it).decode_utf8().ok();
            decoded.filter(|it| !it.is_empty())
        });
        let decoded: Vec<_> = segments.collect::<Option<_>>()?;
        let segments: Vec<&str> = decoded.iter().map(|it| &**it).collect();
        Some(match (method, &segments[..]) {
            ("GET", []) => Self::Root,
            ("GET", ["openapi.yaml"]) => Self::OpenApi,
            ("GET", ["brokers"]) => Self::Metadata(Metadata::Brokers),
            ("GET", ["topics"]) => Self::Metadata(Metadata::Topics),
            (_, ["topics", topic, rest @ ..]) => Self::of_topic(method, (*topic).to_owned(), rest)?,
            ("POST", ["consumers", group]) => Self::CreateInstance((*group).to_owned()),
            (_, ["consumers", group, "instances", name, rest @ ..]) => Self::Instance {
                group: (*group).to_owned(),
                name: (*name).to_owned(),
                action: Action::of(method, rest)?,
            },
            ("GET", ["v3", "clusters"]) => Self::Metadata(Metadata::Clusters),
            ("GET", ["v3", "clusters", id]) => Self::Metadata(Metadata::Cluster((*id).to_owned())),
            (
                "POST",
                [
                    "v3",
                    "clusters",
                    id,
                    "topics",
                    topic,
                    last @ ("records" | "records:batch"),
                ],
            ) => Self::ProduceV3 {
                cluster: (*id).to_owned(),
                topic: (*topic).to_owned(),
                is_batch: *last != "records",
            },
            _ => return None,
        })
    }

    fn of_topic(method: &str, topic: String, rest: &[&str]) -> Option<Self> {
        Some(match (method, rest) {
            ("GET", []) => Self::Metadata(Metadata::Topic(topic)),
            ("POST", []) => Self::Produce(topic, None),
            ("POST", ["webhook"]) => Self::Webhook(topic),
            ("GET", ["events"]) => Self::Events(topic, None),
            ("GET", ["partitions"]) => Self::Metadata(Metadata::Partitions(topic)),
            (_, ["partitions", index, rest @ ..]) => match (method, index.parse().ok()?, rest) {
                ("GET", index, []) => Self::Metadata(Metadata::Partition(topic, index)),
                ("POST", index, []) => Self::Produce(topic, Some(index)),
                ("GET", index, ["offsets"]) => Self::Metadata(Metadata::Offsets(topic, index)),
                ("GET", index, ["records"]) => Self::Range(topic, index),
                ("GET", index, ["events"]) => Self::Events(topic, Some(index)),
                _ => return None,
            },
            _ => return None,
        })
    }

    /// The label in the metrics.
    pub(crate) const fn operation(&self) -> &'static str {
        match self {
            Self::Root | Self::OpenApi => "other",
            Self::Metadata(_) => "metadata",
            Self::Produce(..) | Self::ProduceV3 { .. } | Self::Webhook(_) => "produce",
            Self::Range(..)
            | Self::Instance {
                action: Action::Records,
                ..
            } => "records",
            Self::Events(..) => "events",
            Self::CreateInstance(_) | Self::Instance { .. } => "instance",
        }
    }

    /// Whether the handler reads parameters from the URL.
    pub(crate) const fn takes_query(&self) -> bool {
        matches!(
            self,
            Self::Produce(..)
                | Self::ProduceV3 { .. }
                | Self::Webhook(_)
                | Self::Range(..)
                | Self::Events(..)
                | Self::Instance {
                    action: Action::Records | Action::Commit,
                    ..
                }
        )
    }
}

impl Action {
    fn of(method: &str, rest: &[&str]) -> Option<Self> {
        Some(match (method, rest) {
            ("DELETE", []) => Self::Delete,
            ("POST", ["subscription"]) => Self::Subscribe,
            ("GET", ["subscription"]) => Self::Subscription,
            ("DELETE", ["subscription"]) => Self::Unsubscribe,
            ("POST", ["assignments"]) => Self::Assign,
            ("GET", ["assignments"]) => Self::Assignment,
            ("GET", ["records"]) => Self::Records,
            ("POST", ["offsets"]) => Self::Commit,
            ("GET", ["offsets"]) => Self::Committed,
            ("POST", ["positions"]) => Self::Seek,
            ("POST", ["positions", "beginning"]) => Self::SeekToBeginning,
            ("POST", ["positions", "end"]) => Self::SeekToEnd,
            _ => return None,
        })
    }
}

/// The methods of `path`, as in an Allow header.
pub(crate) fn allowed_methods(path: &str) -> String {
    let mut methods = vec!["GET", "POST", "DELETE"];
    methods.retain(|it| Route::find(it, path).is_some());
    methods.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::code;

    #[test]
    fn the_openapi_file_has_the_methods_of_each_of_its_paths() {
        let paths = crate::proxy::OPENAPI.split("\ncomponents:").next().unwrap();
        let paths: Vec<_> = paths.split("\n  /").skip(1).collect();
        assert_eq!(paths.len(), 25);
        for text in paths {
            let path = format!("/{}", text.lines().next().unwrap().trim_end_matches(':'));
            let mut methods = vec!["GET", "POST", "DELETE"];
            methods.retain(|it| text.contains(&format!("\n    {}:", it.to_lowercase())));
            assert_eq!(
                allowed_methods(&path.replace("{partition}", "0")),
                methods.join(", "),
                "{path}"
            );
        }
    }

    #[test]
    fn segments_are_decoded_and_odd_paths_are_not_found() {
        let route = Route::of(&Method::POST, "/consumers/a%2Fb%20c/").unwrap();
        assert_eq!(route, Route::CreateInstance("a/b c".into()));
        assert!(Route::of(&Method::POST, "/consumers/g/instances/i/positions//end").is_ok());
        for path in [
            "/topics//partitions",
            "/topics/%ff",
            "/topics/t/partitions/x",
        ] {
            assert_eq!(
                Route::of(&Method::GET, path).unwrap_err().code,
                code::NOT_FOUND,
                "{path}"
            );
        }
        let records = Route::of(&Method::HEAD, "/consumers/g/instances/i/records");
        assert_eq!(records.unwrap_err().code, code::METHOD);
    }
}
