//! The stored profiles: named files of client properties, each with the address and credentials of one cluster.
//!
//! The directory has `NAME.properties` for each profile, and `default` with the name of the default profile.

use std::{
    fs::{self, DirBuilder, File},
    io::{self, ErrorKind, Read as _, Write as _},
    os::unix::fs::DirBuilderExt as _,
    path::{Path, PathBuf},
};

use ottla_config::Properties;
use ottla_types::text::Quoted;
use tempfile::NamedTempFile;

use crate::{args::suggest::closest, properties};

/// The property with the address of the cluster.
pub(crate) const ADDRESS: &str = "bootstrap.servers";
const DEFAULT_FILE: &str = "default";
const MAX_NAME_LEN: usize = 64;
const MAX_FILE_BYTES: u64 = 1 << 20;

/// One profile. Its properties may hold passwords, so there is no `Debug`.
pub(crate) struct Profile {
    pub(crate) path: PathBuf,
    /// The properties as they are stored, with their references to `config.providers`.
    pub(crate) properties: Properties,
}

impl Profile {
    /// The value for `--bootstrap-server`.
    pub(crate) fn address(&self) -> Result<String, String> {
        let resolved = properties::resolve(self.properties.clone());
        let resolved = resolved.map_err(|error| about(&self.path, error.text()))?;
        let address = resolved.get(ADDRESS).unwrap_or_default();
        check_address(address).map_err(|reason| about(&self.path, reason))?;
        Ok(address.to_owned())
    }
}

/// The directory of profiles. It is created with the first one.
#[derive(Debug)]
pub(crate) struct Profiles {
    pub(crate) directory: PathBuf,
}

impl Profiles {
    /// The profiles in the user's configuration directory.
    pub(crate) fn of_user() -> Result<Self, String> {
        let path = |name| {
            std::env::var_os(name)
                .map(PathBuf::from)
                .filter(|it| it.is_absolute())
        };
        let base = path("XDG_CONFIG_HOME").or_else(|| Some(path("HOME")?.join(".config")));
        let base = base.ok_or("Profiles need an absolute path in HOME or XDG_CONFIG_HOME.")?;
        Ok(Self {
            directory: base.join("ottla/profiles"),
        })
    }

    /// The names of all profiles, sorted.
    pub(crate) fn names(&self) -> Result<Vec<String>, String> {
        let entries = match fs::read_dir(&self.directory) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
            entries => entries.map_err(|error| about(&self.directory, error))?,
        };
        let mut names = Vec::new();
        for entry in entries {
            let file = entry
                .map_err(|error| about(&self.directory, error))?
                .file_name();
            names.extend(
                file.to_string_lossy()
                    .strip_suffix(".properties")
                    .map(str::to_owned),
            );
        }
        names.sort_unstable();
        Ok(names)
    }

    pub(crate) fn load(&self, name: &str) -> Result<Profile, String> {
        let path = self.existing(name)?;
        Ok(Profile {
            properties: read_properties(&path)?,
            path,
        })
    }

    /// Stores a profile, and returns its path.
    pub(crate) fn save(
        &self,
        name: &str,
        properties: &Properties,
        replaces: bool,
    ) -> Result<PathBuf, String> {
        let (path, bytes) = (self.path(name)?, properties.to_bytes());
        match limited(bytes.as_slice()).and_then(|bytes| self.write(&path, &bytes, replaces)) {
            Ok(()) => Ok(path),
            Err(error) if error.kind() == ErrorKind::AlreadyExists && path.exists() => Err(
                format!("The profile {name} exists. Add --replace to overwrite it."),
            ),
            Err(error) => Err(about(&path, error)),
        }
    }

    /// Deletes a profile. If it was the default, there is no default afterwards.
    pub(crate) fn remove(&self, name: &str) -> Result<(), String> {
        let path = self.existing(name)?;
        if self.default_name()?.as_deref() == Some(name) {
            self.set_default(None)?;
        }
        fs::remove_file(&path).map_err(|error| about(&path, error))
    }

    pub(crate) fn default_name(&self) -> Result<Option<String>, String> {
        let path = self.directory.join(DEFAULT_FILE);
        // A service account often has a home directory that it cannot enter.
        if !self.directory.is_dir() {
            return Ok(None);
        }
        match File::open(&path).and_then(limited) {
            Ok(bytes) => {
                Ok(Some(String::from_utf8_lossy(&bytes).trim().to_owned())
                    .filter(|it| !it.is_empty()))
            }
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            Err(error) => Err(about(&path, error)),
        }
    }

    pub(crate) fn set_default(&self, name: Option<&str>) -> Result<(), String> {
        let (path, line) = (
            self.directory.join(DEFAULT_FILE),
            format!("{}\n", name.unwrap_or_default()),
        );
        self.write(&path, line.as_bytes(), true)
            .map_err(|error| about(&path, error))
    }

    fn path(&self, name: &str) -> Result<PathBuf, String> {
        let is_valid = name.len() <= MAX_NAME_LEN
            && name.starts_with(|it: char| it.is_ascii_alphanumeric())
            && name
                .chars()
                .all(|it| it.is_ascii_alphanumeric() || "._-".contains(it));
        if !is_valid {
            return Err(format!(
                "{} is not a valid profile name. Use up to {MAX_NAME_LEN} ASCII letters, digits, '.', '_' and '-', starting with a letter or a digit.",
                Quoted(name)
            ));
        }
        Ok(self.directory.join(format!("{name}.properties")))
    }

    /// The path of a profile, or an error that suggests another name.
    fn existing(&self, name: &str) -> Result<PathBuf, String> {
        let (path, names) = (self.path(name)?, self.names()?);
        if names.iter().any(|it| it == name) {
            return Ok(path);
        }
        Err(match closest(name, names.iter().map(String::as_str)) {
            Some(known) => format!("There is no profile {name}. Did you mean {known}?"),
            None => format!("There is no profile {name}. `ottla profile list` shows the profiles."),
        })
    }

    /// Writes a file atomically. Only its owner can read it.
    fn write(&self, path: &Path, bytes: &[u8], replaces: bool) -> io::Result<()> {
        DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(&self.directory)?;
        let mut file = NamedTempFile::new_in(&self.directory)?;
        file.write_all(bytes)?;
        ottla_storage::broker::sync_all(file.as_file())?;
        if replaces {
            file.persist(path)?;
        } else {
            file.persist_noclobber(path)?;
        }
        Ok(())
    }
}

/// Reads a file of client properties, without resolving its references.
pub(crate) fn read_properties(path: &Path) -> Result<Properties, String> {
    let bytes = File::open(path)
        .and_then(limited)
        .map_err(|error| about(path, error))?;
    Properties::decode(&bytes).map_err(|error| about(path, error))
}

/// Checks the form of a list of addresses. The hosts need not be reachable.
pub(crate) fn check_address(list: &str) -> Result<(), String> {
    let is_valid = |address: &str| {
        address.trim().rsplit_once(':').is_some_and(|(host, port)| {
            !host.is_empty()
                && !host.starts_with('-')
                && !host.contains(char::is_whitespace)
                && port.parse::<u16>().is_ok()
        })
    };
    if list.split(',').all(is_valid) {
        return Ok(());
    }
    Err(format!(
        "{ADDRESS} must be HOST:PORT,HOST:PORT, but it is {}.",
        Quoted(list)
    ))
}

/// All bytes of `source`, or an error if there are more than [`MAX_FILE_BYTES`].
fn limited(source: impl io::Read) -> io::Result<Vec<u8>> {
    let (mut source, mut bytes) = (source.take(MAX_FILE_BYTES + 1), Vec::new());
    source.read_to_end(&mut bytes)?;
    if source.limit() == 0 {
        return Err(io::Error::other("a profile may have at most 1 MiB"));
    }
    Ok(bytes)
}

fn about(path: &Path, reason: impl std::fmt::Display) -> String {
    format!("{}: {reason}", path.display())
}
