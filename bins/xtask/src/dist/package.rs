//! The kinds of package, and their build scripts.

use std::path::Path;

use super::binary::{self, Binary};
use crate::steps::{StepError, output};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Package {
    Archive,
    Deb,
    Python,
    Node,
    Jvm,
}

impl Package {
    pub(super) const ALL: [Self; 5] = [
        Self::Archive,
        Self::Deb,
        Self::Python,
        Self::Node,
        Self::Jvm,
    ];

    pub(super) fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|it| it.name() == name)
    }

    /// The package's name in `--packages`.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Archive => "archive",
            Self::Deb => "deb",
            Self::Python => "python",
            Self::Node => "node",
            Self::Jvm => "jvm",
        }
    }

    /// Whether the package is a wrapper of `ottla test-broker`.
    pub(super) fn is_test_broker(self) -> bool {
        matches!(self, Self::Python | Self::Node | Self::Jvm)
    }

    fn script(self) -> &'static str {
        match self {
            Self::Archive => "packaging/archive/build.sh",
            Self::Deb => "packaging/debian/build.sh",
            Self::Python => "packaging/test-broker/python/build.py",
            Self::Node => "packaging/test-broker/node/build.sh",
            Self::Jvm => "packaging/test-broker/jvm/build.sh",
        }
    }

    /// Builds the package, and returns the names of its files in `dist`.
    pub(super) fn build(
        self,
        root: &Path,
        binary: &Binary,
        notices: &Path,
        dist: &Path,
    ) -> Result<Vec<String>, StepError> {
        let failed = |reason: String| {
            let name = self.name();
            StepError::Check(format!(
                "{reason}\nThe package `{name}` was not built. `cargo xtask dist --packages` selects the packages to build."
            ))
        };
        let mut script = binary.passed_to(&root.join(self.script()));
        script.args([notices, dist]);
        if self.is_test_broker() {
            let (os, arch) =
                binary::platform(&binary.path).map_err(|error| failed(error.to_string()))?;
            script.args([&binary.version, os, arch]);
        }
        let names = output(&mut script).map_err(|error| failed(error.to_string()))?;
        if names.is_empty() {
            return Err(failed(format!("{} has named no file", self.script())));
        }
        Ok(names.lines().map(str::to_owned).collect())
    }
}
