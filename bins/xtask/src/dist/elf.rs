//! The check that a Linux binary needs nothing newer than the libraries of RHEL 8 and Debian 10.

use std::{path::Path, process::Command};

use crate::steps::{StepError, output};

/// The newest symbol versions of glibc and libgcc that a binary may need.
const NEWEST: [(&str, &[u32]); 2] = [("GLIBC_", &[2, 28]), ("GCC_", &[7, 0, 0])];

pub(super) fn check(binary: &Path) -> Result<(), StepError> {
    let mut readelf = Command::new("readelf");
    readelf.args(["--dynamic", "--version-info", "--wide"]);
    let listing = output(readelf.arg(binary).env("LC_ALL", "C"))?;
    judge(&listing).map_err(|reason| {
        StepError::Check(format!("{} cannot be released: {reason}", binary.display()))
    })
}

fn judge(listing: &str) -> Result<(), String> {
    if listing.contains("(RPATH)") || listing.contains("(RUNPATH)") {
        return Err("it has its own search path for libraries".to_owned());
    }
    let names = listing.split(" Name: ").skip(1);
    let mut versions = Vec::from_iter(names.filter_map(|it| it.split_whitespace().next()));
    if versions.is_empty() {
        return Err("readelf shows no version of glibc".to_owned());
    }
    versions.retain(|it| !is_allowed(it));
    if versions.is_empty() {
        return Ok(());
    }
    let versions = versions.join(", ");
    Err(format!(
        "it needs {versions}, which a system with glibc 2.28 may lack"
    ))
}

fn is_allowed(version: &str) -> bool {
    NEWEST.iter().any(|&(prefix, newest)| {
        let parse = |text: &str| text.split('.').map(|it| it.parse().ok()).collect();
        let numbers: Option<Vec<u32>> = version.strip_prefix(prefix).and_then(parse);
        numbers.is_some_and(|it| it.as_slice() <= newest)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn needs(version: &str) -> String {
        format!("  0x0010:   Name: {version}  Flags: none  Version: 4\n")
    }

    #[test]
    fn newer_and_unknown_versions_are_refused_by_name() {
        let old = ["GLIBC_2.2.5", "GLIBC_2.9", "GLIBC_2.28", "GCC_4.2.0"]
            .map(needs)
            .concat();
        assert_eq!(judge(&old), Ok(()));
        for version in [
            "GLIBC_2.29",
            "GLIBC_3.0",
            "GLIBC_ABI_DT_RELR",
            "GCC_12.0.0",
            "ZLIB_1.2",
        ] {
            let reason = judge(&(needs(version) + &old)).unwrap_err();
            assert!(
                reason.starts_with(&format!("it needs {version}, which")),
                "{reason}"
            );
        }
    }

    #[test]
    fn a_search_path_is_refused() {
        let listing = needs("GLIBC_2.28") + " 0x0f (RPATH)  Library rpath: [/tmp/lib]";
        assert!(judge(&listing).unwrap_err().contains("search path"));
    }

    #[test]
    fn a_listing_without_versions_is_refused() {
        assert!(judge("No version information found in this file.").is_err());
    }
}
