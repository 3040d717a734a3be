//! Certificate revocation lists from a file, which is read again when it changes.

mod list;

use std::{
    fs,
    ops::Range,
    path::{Path, PathBuf},
    sync::Arc,
    time::SystemTime,
};

use ottla_types::text::counted;
use parking_lot::Mutex;
use tracing::{error, info, warn};

use self::list::List;
use crate::{
    Certificate, ConfigError, certificate::date, settings::CRL_LOCATION, store, trust::Trust,
};

/// The file that `ottla.ssl.crl.location` names.
#[derive(Debug)]
pub(crate) struct RevocationFile {
    path: PathBuf,
    /// The configured trust store, with which lists are checked when they are read.
    trust: Option<Arc<Trust>>,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// The last usable lists.
    lists: Arc<RevocationLists>,
    /// The version of the file that was last decoded, successfully or not.
    decoded: Option<Version>,
    /// The error that was last logged.
    error: Option<ConfigError>,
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
    /// Reads the file. With `may_wait`, an unusable one is logged, and gives no lists until it is usable.
    pub(crate) fn open(
        path: &Path,
        trust: Option<Arc<Trust>>,
        may_wait: bool,
    ) -> Result<Self, ConfigError> {
        let file = Self {
            path: path.to_owned(),
            trust,
            state: Mutex::default(),
        };
        let mut state = file.state.lock();
        match file.read(&mut state) {
            Err(reason) if may_wait => {
                error!(
                    "Certificates are refused until their revocation lists can be read. {reason}."
                );
                state.error = Some(reason);
            }
            other => other?,
        }
        drop(state);
        Ok(file)
    }

    /// The lists that the file has now. While it is missing or damaged, the previous ones stay in use.
    pub(crate) fn current(&self) -> Arc<RevocationLists> {
        let mut state = self.state.lock();
        if state.decoded.is_none() || state.decoded != Version::of(&self.path) {
            match self.read(&mut state) {
                Ok(()) => {
                    let revoked: usize = state.lists.0.iter().map(List::len).sum();
                    let (count, path) = (state.lists.0.len(), self.path.display());
                    info!(
                        "Reloaded {} with {} from {path}.",
                        counted(count, "revocation list"),
                        counted(revoked, "certificate")
                    );
                    state.error = None;
                }
                Err(reason) if state.error.as_ref() == Some(&reason) => {}
                Err(reason) => {
                    error!("The previous revocation lists stay in use. {reason}.");
                    state.error = Some(reason);
                }
            }
        }
        Arc::clone(&state.lists)
    }

    /// Replaces the lists. A file that cannot be read is tried again next time, and a damaged one when it changes.
    fn read(&self, state: &mut State) -> Result<(), ConfigError> {
        let failed = |cause| {
            let summary = format!(
                "Failed to load the revocation lists in {}",
                self.path.display()
            );
            ConfigError::new(CRL_LOCATION, summary).because(cause)
        };
        let version = Version::of(&self.path);
        let bytes = store::read_file(&self.path).map_err(failed)?;
        state.decoded = version;
        let trusted = self.trust.as_ref().map_or(&[][..], |it| &it.certificates);
        let lists =
            store::revocation_lists(&bytes).and_then(|all| RevocationLists::parse(&all, trusted));
        let lists = lists.map_err(failed)?;
        for loss in lists.losses_since(&state.lists) {
            warn!("The new version of {} {loss}.", self.path.display());
        }
        state.lists = Arc::new(lists);
        Ok(())
    }
}

/// The lists of one version of the file.
#[derive(Debug, Default)]
pub(crate) struct RevocationLists(Vec<List>);

impl RevocationLists {
    /// Decodes lists in DER. One whose issuer is among the `trusted` must have its signature.
    pub(crate) fn parse(lists: &[Vec<u8>], trusted: &[Certificate]) -> Result<Self, String> {
        let lists = lists.iter().map(|der| List::parse(der, trusted));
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
            None if issuer.extensions.key_usage.is_some_and(|it| !it.crl_sign()) => {
                format!(
                    "cannot be checked for revocation in {CRL_LOCATION}: the key usage of {issuer} lacks cRLSign"
                )
            }
            None => format!(
                "cannot be checked for revocation: {CRL_LOCATION} has no list for it that {issuer} has signed"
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

    /// The issuer and the period of each list that has an end and no successor.
    pub(crate) fn periods(&self) -> Vec<(String, Range<i64>)> {
        let lists = self.0.iter();
        let newest = lists.filter(|list| !self.0.iter().any(|it| it.supersedes(list)));
        let period = |list: &List| {
            let issuer = list.issuer_text.clone();
            Some((issuer, list.this_update..list.next_update?))
        };
        newest.filter_map(period).collect()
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

    /// A predicate for each issuer whose list is missing here, or is older than in `previous`.
    fn losses_since(&self, previous: &Self) -> Vec<String> {
        let newest = previous
            .0
            .iter()
            .filter(|list| !previous.0.iter().any(|it| it.supersedes(list)));
        let loss = |old: &List| {
            let times = self
                .0
                .iter()
                .filter(|it| it.has_source_of(old))
                .map(|it| it.this_update);
            let issuer = old.quoted_issuer();
            match times.max() {
                None => Some(format!(
                    "lacks a list of {issuer}, whose certificates are now refused"
                )),
                Some(time) if time < old.this_update => Some(format!(
                    "has an older list of {issuer}, so certificates that were revoked since are admitted"
                )),
                Some(_) => None,
            }
        };
        newest.filter_map(loss).collect()
    }

    fn of<'a>(&'a self, issuer: &'a Certificate) -> impl Iterator<Item = &'a List> {
        self.0.iter().filter(|it| it.is_issued_by(issuer))
    }
}
