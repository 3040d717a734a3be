//! The libraries that a program must not get by embedding one of the crates.

use std::{io, path::Path, process::Command};

use super::{Finding, TidyError};

const TLS: &[&str] = &[
    "ottla-tls",
    "rustls",
    "aws-lc-rs",
    "aws-lc-sys",
    "ring",
    "ureq",
];
const KERBEROS: &[&str] = &["libloading"];
const HTTP: &[&str] = &["axum", "hyper"];
const ASYNC: &[&str] = &["tokio"];
const SASL: &[&str] = &["ottla-security", "hmac", "pbkdf2", "jsonwebtoken"];
const CONFIG: &[&str] = &["ottla-config", "regex", "regex-automata", "serde_json"];

/// A package with these arguments of cargo, and the libraries that it must not depend on, even indirectly.
struct Rule {
    package: &'static str,
    features: &'static [&'static str],
    banned: &'static [&'static [&'static str]],
}

const RULES: [Rule; 6] = [
    Rule {
        package: "ottla-protocol",
        features: &["--all-features"],
        banned: &[ASYNC, TLS],
    },
    Rule {
        package: "ottla-storage",
        features: &["--all-features"],
        banned: &[ASYNC, TLS],
    },
    Rule {
        package: "ottla-storage",
        features: &["--no-default-features"],
        banned: &[SASL, CONFIG],
    },
    Rule {
        package: "ottla-node",
        features: &["--all-features"],
        banned: &[ASYNC, TLS],
    },
    Rule {
        package: "ottla-client",
        features: &["--no-default-features"],
        banned: &[TLS, KERBEROS, HTTP],
    },
    Rule {
        package: "ottla-broker",
        features: &["--no-default-features"],
        banned: &[TLS, KERBEROS, HTTP],
    },
];

pub(super) fn check(root: &Path) -> Result<Vec<Finding>, TidyError> {
    let mut findings = Vec::new();
    for rule in &RULES {
        let arguments = ["--edges", "no-dev", "--package", rule.package];
        let tree = cargo_tree(root, &[&arguments[..], rule.features].concat())?;
        findings.extend(rule.check(&tree));
    }
    Ok(findings)
}

/// The packages that `cargo tree` lists with these arguments, one in each line.
pub(super) fn cargo_tree(root: &Path, arguments: &[&str]) -> Result<String, TidyError> {
    let failed = |source| TidyError::Io {
        path: root.join("Cargo.toml"),
        source,
    };
    let output = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()))
        .args(["tree", "--locked", "--color", "never", "--prefix", "none"])
        .args(arguments)
        // The features that unselected members of the workspace enable must not count.
        .env("CARGO_RESOLVER_FEATURE_UNIFICATION", "selected")
        .current_dir(root)
        .output()
        .map_err(failed)?;
    if !output.status.success() {
        let message = String::from_utf8_lossy(&output.stderr);
        let message = format!("cargo tree has failed: {message}");
        return Err(failed(io::Error::other(message)));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

impl Rule {
    fn check(&self, tree: &str) -> Vec<Finding> {
        let (package, features) = (self.package, self.features.join(" "));
        let is_used = |name: &&str| {
            tree.lines()
                .any(|line| line.split(' ').next() == Some(name))
        };
        let found = self.banned.concat().into_iter().filter(is_used);
        let finding = |name| Finding {
            place: "Cargo.toml".to_owned(),
            what: format!(
                "{package} must not depend on {name}; see `cargo tree -p {package} {features} -i {name}`"
            ),
        };
        found.map(finding).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_banned_library_is_found_by_its_whole_name() {
        let found = RULES[0].check("ottla-protocol v0.1.0 (/src)\ntokio v1.54.0\nringbuf v0.4.0\n");
        assert_eq!(found.len(), 1);
        assert!(found[0].what.contains("must not depend on tokio;"));
    }
}
