//! Strimzi's providers for Kubernetes: `${NAME:NAMESPACE/OBJECT:KEY}` reads a Secret or a ConfigMap from the API server.
//!
//! The server and the credentials are those of the pod's service account, unless options of the Fabric8 client name
//! others. No address is assumed: without `KUBERNETES_SERVICE_HOST` or `KUBERNETES_MASTER`, no request is sent.

use std::{
    cell::RefCell,
    collections::{BTreeMap, btree_map::Entry},
    time::Duration,
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use ottla_security::{
    Secret,
    sasl::{Host, HttpRequest},
};
use ottla_types::text::Escaped;
use regex::Regex;
use serde_json::Value;

/// The directory in which a pod finds the files of its service account.
const SERVICE_ACCOUNT: &str = "/var/run/secrets/kubernetes.io/serviceaccount";

/// The options of the Fabric8 client that change whom it trusts or who it is, and that are not honoured.
const REFUSED: [&str; 9] = [
    "kubernetes.auth.basic.username",
    "kubernetes.certs.client.data",
    "kubernetes.certs.client.file",
    "kubernetes.disable.hostname.verification",
    "kubernetes.impersonate.username",
    "kubernetes.keystore.file",
    "kubernetes.trust.certificates",
    "kubernetes.truststore.file",
    "kubeconfig",
];

/// The kind of object that a provider reads.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Secret,
    ConfigMap,
}

impl Kind {
    /// The kind for a class name without its package.
    pub(super) fn of_class(class: &str) -> Option<Self> {
        match class {
            "KubernetesSecretConfigProvider" => Some(Self::Secret),
            "KubernetesConfigMapConfigProvider" => Some(Self::ConfigMap),
            _ => None,
        }
    }
}

/// The `data` of an object.
type Data = BTreeMap<String, Secret>;

/// A client of the API server.
pub(super) struct Kubernetes<'a> {
    environment: &'a [(String, String)],
    host: Option<&'a dyn Host>,
    /// The objects by their URL path. Each is read once, so that a key and its certificate are of the same version.
    objects: RefCell<BTreeMap<String, Data>>,
}

impl<'a> Kubernetes<'a> {
    pub(super) fn new(environment: &'a [(String, String)], host: Option<&'a dyn Host>) -> Self {
        Self {
            environment,
            host,
            objects: RefCell::default(),
        }
    }

    /// The values of the object at `path` whose keys match the glob `pattern`, in the order of their keys.
    pub(super) fn values(
        &self,
        kind: Kind,
        path: &str,
        pattern: &str,
    ) -> Result<Vec<String>, String> {
        let pattern = glob(pattern).ok_or("the key is not a valid pattern")?;
        let (namespace, name) = match path.split_once('/') {
            Some((namespace, name)) => (namespace.to_owned(), name),
            None if is_name(path) => (self.own_namespace()?, path),
            None => (String::new(), path),
        };
        if !is_name(&namespace) || !is_name(name) {
            return Err(
                "the path must be NAMESPACE/NAME, or NAME for the pod's namespace".to_owned(),
            );
        }
        let collection = match kind {
            Kind::Secret => "secrets",
            Kind::ConfigMap => "configmaps",
        };
        let mut objects = self.objects.borrow_mut();
        let data = match objects.entry(format!(
            "/api/v1/namespaces/{namespace}/{collection}/{name}"
        )) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => {
                let data = self.fetch(new.key())?;
                new.insert(data)
            }
        };
        let matching = data.iter().filter(|(key, _)| pattern.is_match(key));
        let values = matching.map(|(key, value)| match kind {
            Kind::ConfigMap => Ok(value.expose().to_owned()),
            Kind::Secret => decode(value.expose())
                .ok_or_else(|| format!("the value of {} is not text", Escaped(key))),
        });
        match values.collect::<Result<Vec<_>, _>>()? {
            values if values.is_empty() => Err("the object has no such key".to_owned()),
            values => Ok(values),
        }
    }

    fn fetch(&self, path: &str) -> Result<Data, String> {
        let request = self.request(path)?;
        let failed =
            |cause: &dyn std::fmt::Display| format!("GET {}: {cause}", Escaped(&request.url));
        let body = self.host()?.http(&request).map(Secret::new);
        let body = body.map_err(|error| failed(&error))?;
        let Ok(Value::Object(object)) = serde_json::from_str(body.expose()) else {
            return Err(failed(&"the response is not a Kubernetes object"));
        };
        let data = object.get("data").and_then(Value::as_object);
        let entries = data.into_iter().flatten();
        Ok(entries
            .filter_map(|(key, value)| Some((key.clone(), value.as_str()?.into())))
            .collect())
    }

    fn request(&self, path: &str) -> Result<HttpRequest, String> {
        let is_set = |name: &&str| {
            self.option(name)
                .is_some_and(|it| !it.eq_ignore_ascii_case("false"))
        };
        if let Some(name) = REFUSED.into_iter().find(is_set) {
            return Err(format!(
                "{} (or -D{name}) is not supported. Use the pod's service account, or KUBERNETES_MASTER with \
                 KUBERNETES_AUTH_TOKEN and KUBERNETES_CERTS_CA_FILE",
                variable_name(name)
            ));
        }
        let mut request = HttpRequest::get(format!("{}{path}", self.server()?));
        request.retry_backoff = Duration::from_millis(100);
        request.retry_for = Duration::from_secs(10);
        let token = match self.option("kubernetes.auth.token") {
            Some(token) => Some(token),
            None => self.account_file("kubernetes.auth.serviceAccount.token", "token")?,
        };
        request.authorization = token.map(|it| Secret::new(format!("Bearer {}", it.trim())));
        if request.url.starts_with("https:") {
            let authorities = match self.option("kubernetes.certs.ca.data") {
                // The Fabric8 client takes PEM text, with or without a further Base64 encoding.
                Some(data) => Some(decode(&data).unwrap_or(data)),
                None => self.account_file("kubernetes.certs.ca.file", "ca.crt")?,
            };
            if let Some(pem) = authorities {
                request
                    .ssl
                    .insert("ssl.truststore.type".to_owned(), "PEM".into());
                request
                    .ssl
                    .insert("ssl.truststore.certificates".to_owned(), pem.into());
            }
        }
        Ok(request)
    }

    /// The URL of the API server, without a slash at its end.
    fn server(&self) -> Result<String, String> {
        let url = match (self.option("kubernetes.master"), self.service_host()) {
            (Some(url), _) if url.starts_with("http://") || url.starts_with("https://") => url,
            (Some(address), _) => format!("https://{address}"),
            (None, Some(host)) => {
                let port = self.option("kubernetes.service.port");
                let port = port.ok_or("KUBERNETES_SERVICE_PORT is not set")?;
                match host.contains(':') {
                    true => format!("https://[{host}]:{port}"),
                    false => format!("https://{host}:{port}"),
                }
            }
            (None, None) => {
                return Err(
                    "neither KUBERNETES_SERVICE_HOST nor KUBERNETES_MASTER is set".to_owned(),
                );
            }
        };
        Ok(url.trim_end_matches('/').to_owned())
    }

    /// The address that Kubernetes gives to every pod.
    fn service_host(&self) -> Option<String> {
        self.option("kubernetes.service.host")
    }

    fn own_namespace(&self) -> Result<String, String> {
        let namespace = match self.option("kubernetes.namespace") {
            Some(namespace) => Some(namespace),
            None => self.account_file("kubenamespace", "namespace")?,
        };
        let namespace =
            namespace.ok_or("the path has no namespace, and KUBERNETES_NAMESPACE is not set")?;
        Ok(namespace.trim().to_owned())
    }

    /// The text of the file that `option` names. In a pod, the default is the file `name` of the service account.
    fn account_file(&self, option: &str, name: &str) -> Result<Option<String>, String> {
        let default = || {
            self.service_host()
                .map(|_| format!("{SERVICE_ACCOUNT}/{name}"))
        };
        let Some(path) = self.option(option).or_else(default) else {
            return Ok(None);
        };
        let text = self.host()?.read_file(&path);
        text.map(Some)
            .map_err(|error| format!("{} cannot be read: {error}", Escaped(&path)))
    }

    /// An option of the Fabric8 client: a system property, or else the variable of that name.
    fn option(&self, name: &str) -> Option<String> {
        let variable = variable_name(name);
        let from_variable = || {
            Some(
                self.environment
                    .iter()
                    .find(|it| it.0 == variable)?
                    .1
                    .clone(),
            )
        };
        let property = self.host.and_then(|host| host.system_property(name));
        property.or_else(from_variable).filter(|it| !it.is_empty())
    }

    fn host(&self) -> Result<&'a dyn Host, &'static str> {
        self.host.ok_or("this program does not read from Kubernetes. Mount the object, and use DirectoryConfigProvider")
    }
}

fn variable_name(option: &str) -> String {
    option.to_uppercase().replace('.', "_")
}

fn decode(base64: &str) -> Option<String> {
    String::from_utf8(STANDARD.decode(base64).ok()?).ok()
}

/// Whether a text can name a namespace or an object, and so is one segment of a URL path.
fn is_name(text: &str) -> bool {
    let is_valid = |byte: u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'.' | b'-');
    !text.is_empty() && !text.starts_with('.') && text.bytes().all(is_valid)
}

/// The expression for a glob with `*`, `?` and `[...]`. `None` if it has a character that no key can have.
fn glob(pattern: &str) -> Option<Regex> {
    let is_valid = |it: char| it.is_ascii_alphanumeric() || "-_.*?[]!".contains(it);
    let translated = pattern
        .replace('.', r"\.")
        .replace('?', ".")
        .replace('*', ".*")
        .replace("[!", "[^");
    let regex = Regex::new(&format!("^{translated}$")).ok();
    regex.filter(|_| pattern.chars().all(is_valid))
}

#[cfg(test)]
mod tests {
    use std::{
        io,
        sync::{Arc, Mutex},
    };

    use ottla_security::kerberos::Gssapi;
    use ottla_types::WallMs;

    use super::*;
    use crate::Properties;

    const POD: &str = "KUBERNETES_SERVICE_HOST=::1 KUBERNETES_SERVICE_PORT=6443";

    /// A service account and an API server in memory. It keeps the requests.
    #[derive(Debug, Default)]
    struct Cluster(Mutex<Vec<HttpRequest>>);

    impl Host for Cluster {
        fn system_property(&self, _: &str) -> Option<String> {
            None
        }

        fn read_file(&self, path: &str) -> io::Result<String> {
            let name = path
                .strip_prefix(SERVICE_ACCOUNT)
                .ok_or(io::ErrorKind::NotFound)?;
            Ok(format!("own-{}\n", &name[1..]))
        }

        fn now(&self) -> WallMs {
            WallMs(0)
        }

        fn http(&self, request: &HttpRequest) -> io::Result<String> {
            self.0.lock().unwrap().push(request.clone());
            let data = r#"{"data":{"b.crt":"Qg==","a.crt":"QQ==","axcrt":"WA==","p12":"/w=="}}"#;
            Ok(data.to_owned())
        }

        fn gssapi(&self) -> io::Result<Arc<dyn Gssapi>> {
            Err(io::ErrorKind::Unsupported.into())
        }
    }

    fn resolve(variables: &str, text: &str) -> (Result<String, String>, Vec<HttpRequest>) {
        let file = format!(
            "config.providers=s,m
             config.providers.s.class=io.strimzi.kafka.KubernetesSecretConfigProvider
             config.providers.m.class=io.strimzi.kafka.KubernetesConfigMapConfigProvider
             config.providers.m.param.separator=,
             value={text}"
        );
        let variables = variables
            .split_whitespace()
            .map(|it| crate::parse_override(it).unwrap());
        let cluster = Cluster::default();
        let file = Properties::decode(file.as_bytes()).unwrap();
        let resolved = file.resolve_with(&Vec::from_iter(variables), &cluster);
        let value = resolved.map(|it| it.get("value").unwrap().to_owned());
        (
            value.map_err(|it| it.to_string()),
            cluster.0.into_inner().unwrap(),
        )
    }

    #[test]
    fn a_pod_reads_each_object_once_with_its_service_account() {
        let (value, requests) =
            resolve(POD, "${s:tls:*.crt} ${s:tls:[!a].cr?} ${m:other/tls:?.crt}");
        assert_eq!(value.unwrap(), "A\nB B QQ==,Qg==");
        let urls = Vec::from_iter(requests.iter().map(|it| &it.url));
        let expected = ["own-namespace/secrets", "other/configmaps"];
        let expected = expected.map(|it| format!("https://[::1]:6443/api/v1/namespaces/{it}/tls"));
        assert_eq!(urls, expected.each_ref());
        assert_eq!(requests[0].authorization, Some("Bearer own-token".into()));
        assert_eq!(
            requests[0].ssl["ssl.truststore.certificates"],
            "own-ca.crt\n".into()
        );
    }

    #[test]
    fn outside_a_pod_no_service_account_is_used() {
        let (value, requests) = resolve("KUBERNETES_MASTER=localhost:1/", "${s:n/tls:a.crt}");
        assert_eq!(value.unwrap(), "A");
        assert_eq!(
            requests[0].url,
            "https://localhost:1/api/v1/namespaces/n/secrets/tls"
        );
        assert!(requests[0].authorization.is_none() && requests[0].ssl.is_empty());
    }

    #[test]
    fn an_error_names_its_cause() {
        let unverified = format!("{POD} KUBERNETES_TRUST_CERTIFICATES=true");
        for (variables, text, cause, sent) in [
            ("", "${s:n/tls:a.crt}", "KUBERNETES_MASTER", 0),
            ("", "${s:tls:a.crt}", "KUBERNETES_NAMESPACE", 0),
            (
                &unverified,
                "${s:tls:a.crt}",
                "KUBERNETES_TRUST_CERTIFICATES",
                0,
            ),
            ("KUBECONFIG=/config", "${s:n/tls:a.crt}", "KUBECONFIG", 0),
            (POD, "${s:../tls:a.crt}", "NAMESPACE/NAME", 0),
            (POD, "${s:n/tls?watch:a.crt}", "NAMESPACE/NAME", 0),
            (POD, "${s:a.crt}", "NAMESPACE/NAME", 0),
            (POD, "${s:tls:a|b}", "not a valid pattern", 0),
            (POD, "${s:tls:c.crt}", "no such key", 1),
            (POD, "${s:tls:p12}", "p12 is not text", 1),
        ] {
            let (value, requests) = resolve(variables, text);
            let error = value.unwrap_err();
            assert!(error.contains(cause), "{error}");
            assert_eq!(requests.len(), sent, "{text}");
        }
    }
}
