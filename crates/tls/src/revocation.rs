//! Certificate revocation lists from a file, which is read again when it changes.

mod list;

use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
    time::SystemTime,
};

use parking_lot::Mutex;
use tracing::{error, info};

use self::list::List;
use crate::{Certificate, ConfigError, certificate::date, settings::CRL_LOCATION, store};

/// The file that `ottla.ssl.crl.location` names.
#[derive(Debug)]
pub(crate) struct RevocationFile {
    path: PathBuf,
    /// The version of the file that was last read or refused, and the last usable lists.
    state: Mutex<(Option<Version>, Arc<RevocationLists>)>,
}

/// The properties by which a changed or replaced file is recognized.
#[derive(Debug, PartialEq, Eq)]
struct Version {
    length: u64,
    modified: Option<SystemTime>,
    /// The inode, and the time of its last change, which a copy that keeps the modification time alters too.
    inode: (u64, i64, i64),
}

impl Version {
    fn of(path: &Path) -> Option<Self> {
        use std::os::unix::fs::MetadataExt;
        let metadata = fs::metadata(path).ok()?;
        Some(Self {
            length: metadata.len(),
            modified: metadata.modified().ok(),
            inode: (metadata.ino(), metadata.ctime(), metadata.ctime_nsec()),
        })
    }
}

impl RevocationFile {
    pub(crate) fn open(path: &Path) -> Result<Self, ConfigError> {
        let version = Version::of(path);
        Ok(Self {
            path: path.to_owned(),
            state: Mutex::new((version, Arc::new(RevocationLists::read(path)?))),
        })
    }

    /// The lists that the file has now. While it is missing or damaged, the previous ones stay in use.
    pub(crate) fn current(&self) -> Arc<RevocationLists> {
        let mut state = self.state.lock();
        let (known, lists) = &mut *state;
        let version = Version::of(&self.path);
        if version != *known {
            *known = version;
            match RevocationLists::read(&self.path) {
                Ok(new) => {
                    let revoked: usize = new.0.iter().map(List::len).sum();
                    let (count, path) = (new.0.len(), self.path.display());
                    info!(
                        "Reloaded {count} revocation list(s) with {revoked} certificate(s) from {path}."
                    );
                    *lists = Arc::new(new);
                }
                Err(reason) => error!("The previous revocation lists stay in use. {reason}."),
            }
        }
        Arc::clone(lists)
    }
}

/// The lists of one version of the file.
#[derive(Debug)]
pub(crate) struct RevocationLists(Vec<List>);

impl RevocationLists {
    fn read(path: &Path) -> Result<Self, ConfigError> {
        let lists = store::load_revocation_lists(path).and_then(|all| Self::parse(&all));
        lists.map_err(|cause| {
            let summary = format!("Failed to load the revocation lists in {}", path.display());
            ConfigError::new(CRL_LOCATION, summary).because(cause)
        })
    }

    pub(crate) fn parse(lists: &[Vec<u8>]) -> Result<Self, String> {
        let lists = lists.iter().map(|der| List::parse(der));
        lists.collect::<Result<_, _>>().map(Self)
    }

    /// Checks that `issuer` has a current list for a certificate, and that no list names it. A refusal is a predicate,
    /// such as `was revoked`.
    pub(crate) fn verify(
        &self,
        certificate: &Certificate,
        issuer: &Certificate,
        now: i64,
    ) -> Result<(), String> {
        if let Some(reason) = self.revocation_of(certificate, issuer) {
            return Err(reason);
        }
        let lists = || self.of(issuer).filter(|it| it.covers(certificate));
        if lists().any(|it| it.check_dates(now).is_ok()) {
            return Ok(());
        }
        let newest = lists().max_by_key(|it| it.this_update);
        Err(match newest.and_then(|it| it.check_dates(now).err()) {
            Some(reason) => format!(
                "cannot be checked for revocation: the list of {issuer} in {CRL_LOCATION} {reason}"
            ),
            None => format!(
                "cannot be checked for revocation: {CRL_LOCATION} has no list for it that {issuer} has signed (which \
                 needs the key usage cRLSign)"
            ),
        })
    }

    /// The predicate `was revoked on DATE`, if any list of `issuer` names the certificate.
    pub(crate) fn revocation_of(
        &self,
        certificate: &Certificate,
        issuer: &Certificate,
    ) -> Option<String> {
        let time = self
            .of(issuer)
            .find_map(|it| it.revocation_of(certificate))?;
        Some(format!("was revoked on {}", date(time)))
    }

    /// A sentence for each list that has expired, or is in the last quarter of its period, and has no successor.
    pub(crate) fn expiry_warnings(&self, now: i64) -> Vec<String> {
        let newest = self
            .0
            .iter()
            .filter(|list| !self.0.iter().any(|it| it.supersedes(list)));
        let warning = |list: &List| {
            let end = list.next_update?;
            let verb = if now > end { "expired" } else { "expires" };
            (now > end - (end - list.this_update) / 4).then(|| {
                format!(
                    "The revocation list of {} {verb} on {}. After that time, all certificates of this issuer are \
                     refused; replace the file in {CRL_LOCATION}.",
                    list.quoted_issuer(),
                    date(end)
                )
            })
        };
        newest.filter_map(warning).collect()
    }

    fn of<'a>(&'a self, issuer: &'a Certificate) -> impl Iterator<Item = &'a List> {
        self.0.iter().filter(|it| it.is_issued_by(issuer))
    }
}
