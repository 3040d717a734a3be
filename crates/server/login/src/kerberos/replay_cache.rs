//! The cache with which the Kerberos library refuses replayed authenticators.
//!
//! The library keeps it in a file, by default in `/var/tmp`, and opens that file only at a login. Here the default is a
//! file in memory, so that logins work on a read-only root, as they do with the JDK.

use std::{fs::File, io, os::unix::fs::MetadataExt as _};

use rustix::{
    fs::{Mode, OFlags},
    process::{geteuid, getuid},
};

/// A replay cache that is known to be writable, unless it is turned off.
#[derive(Debug)]
pub(super) enum ReplayCache {
    /// A file in memory, which exists as long as it is open.
    Memory { name: String, _file: File },
    /// The cache that the library selects from the environment and its configuration.
    Library,
}

impl ReplayCache {
    /// The cache that the environment or `default_rcache_name` selects, with the library's precedence. Without a
    /// selection, one in memory if the system has such files.
    pub(super) fn choose(
        variable: impl Fn(&str) -> Option<String>,
        configured: Option<String>,
    ) -> Result<Self, String> {
        let temporary = variable("TMPDIR");
        let name = variable("KRB5RCACHENAME")
            .or_else(|| Some(variable("KRB5RCACHETYPE")? + ":"))
            .or_else(|| Some(expand(&configured?, temporary.as_deref())));
        let directory = variable("KRB5RCACHEDIR");
        if name.is_none()
            && directory.is_none()
            && let Some(cache) = Self::in_memory()
        {
            return Ok(cache);
        }
        let name = name.as_deref().unwrap_or("dfl:");
        let checked = match name.split_once(':') {
            Some(("dfl", _)) => {
                let directory = directory.or(temporary);
                let directory = directory.as_deref().unwrap_or("/var/tmp");
                let path = format!("{directory}/krb5_{}.rcache2", geteuid().as_raw());
                check_own_file(&path).map_err(|error| (path, error))
            }
            Some(("file2", path)) if !path.contains("%{") => open(path, OFlags::empty())
                .map(drop)
                .map_err(|error| (path.to_owned(), error)),
            // `none` needs no file, and the library refuses an unknown type when it acquires the keytab.
            _ => Ok(()),
        };
        checked.map(|()| Self::Library).map_err(|(path, error)| {
            format!(
                "the replay cache {path} cannot be written: {error}. Check KRB5RCACHEDIR, KRB5RCACHENAME and \
                 default_rcache_name in krb5.conf"
            )
        })
    }

    /// `None` if the system has no files in memory, or `/proc` is not mounted.
    fn in_memory() -> Option<Self> {
        let (file, path) = memory_file().ok()?;
        open(&path, OFlags::empty()).ok()?;
        let name = format!("file2:{path}");
        Some(Self::Memory { name, _file: file })
    }

    /// The name to give to the library, unless it selects the cache itself.
    pub(super) fn name(&self) -> Option<&str> {
        match self {
            Self::Memory { name, .. } => Some(name),
            Self::Library => None,
        }
    }
}

/// Creates a file in memory, and returns it with its path.
#[cfg(target_os = "linux")]
fn memory_file() -> io::Result<(File, String)> {
    use std::os::fd::AsRawFd as _;

    let file = rustix::fs::memfd_create("krb5-rcache", rustix::fs::MemfdFlags::CLOEXEC)?;
    let path = format!("/proc/self/fd/{}", file.as_raw_fd());
    Ok((file.into(), path))
}

#[cfg(not(target_os = "linux"))]
fn memory_file() -> io::Result<(File, String)> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Replaces the usual parameters of a path in `krb5.conf`.
fn expand(name: &str, temporary: Option<&str>) -> String {
    let uid = getuid().as_raw().to_string();
    name.replace("%{TEMP}", temporary.unwrap_or("/tmp"))
        .replace("%{uid}", &uid)
        .replace("%{USERID}", &uid)
        .replace("%{euid}", &geteuid().as_raw().to_string())
}

/// Opens or creates a cache file as the library does.
fn open(path: &str, flags: OFlags) -> io::Result<File> {
    let flags = flags | OFlags::CREATE | OFlags::RDWR | OFlags::CLOEXEC;
    Ok(rustix::fs::open(path, flags, Mode::RUSR | Mode::WUSR)?.into())
}

/// Checks the file of a `dfl` cache, which must not be a link or belong to another user.
fn check_own_file(path: &str) -> io::Result<()> {
    if open(path, OFlags::NOFOLLOW)?.metadata()?.uid() != geteuid().as_raw() {
        return Err(io::Error::other("it belongs to another user"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn choose(variables: &[(&str, &str)], configured: Option<&str>) -> Result<ReplayCache, String> {
        let variable = |name: &str| Some(variables.iter().find(|it| it.0 == name)?.1.to_owned());
        ReplayCache::choose(variable, configured.map(str::to_owned))
    }

    #[test]
    fn the_default_needs_no_directory() {
        if ottla_test_wait::skip_without_proc() {
            return;
        }
        let cache = choose(&[("TMPDIR", "/dev/null/tmp")], None).unwrap();
        let path = cache.name().unwrap().strip_prefix("file2:").unwrap();
        std::fs::write(path, "entry").unwrap();
        assert_eq!(std::fs::read(path).unwrap(), b"entry");
    }

    #[test]
    fn a_selected_cache_is_kept_and_must_be_writable() {
        let directory = tempfile::TempDir::new().unwrap();
        for (path, works) in [
            (directory.path().to_str().unwrap(), true),
            ("/dev/null/tmp", false),
        ] {
            let file = format!("file2:{path}/cache");
            for chosen in [
                choose(&[("KRB5RCACHEDIR", path)], None),
                choose(&[("KRB5RCACHENAME", &file)], Some("none:")),
                choose(&[("KRB5RCACHETYPE", "dfl"), ("TMPDIR", path)], None),
                choose(&[("TMPDIR", path)], Some("file2:%{TEMP}/%{uid}")),
            ] {
                match chosen {
                    Ok(cache) => assert!(works && cache.name().is_none()),
                    Err(reason) => assert!(!works && reason.contains(path), "{reason}"),
                }
            }
        }
        let off = [
            ("KRB5RCACHETYPE", "none"),
            ("KRB5RCACHEDIR", "/dev/null/tmp"),
        ];
        assert_eq!(choose(&off, None).unwrap().name(), None);
    }
}
