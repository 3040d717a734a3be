//! The state that belongs to one person, or to all visitors of a console without login.

use std::{collections::VecDeque, sync::Arc};

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use ottla_client::{Admin, Connector};
use ottla_types::text::Escaped;
use parking_lot::Mutex;
use tokio::sync::watch;

use crate::{
    command::CommandLine,
    error::{Error, Result},
    mirrors::KnownReports,
    registry::SchemaCache,
    sampler::Sampler,
    time_lag::Timestamps,
    verdicts::{Certificates, Verdicts},
};

/// The most results of changes that a session remembers.
const MAX_RECEIPTS: usize = 16;
/// The most confirmed previews that a session remembers. The console holds no more pages than that.
const MAX_CONFIRMED: usize = 1000;

/// The name of a person whose token is not accepted yet, or does not reveal its principal.
pub(crate) const TOKEN_USER: &str = "OAuth token";

/// A [`Session::user`] for the log: the principal as an ACL names it, if that is known.
pub(crate) fn logged_user(user: Option<&str>) -> String {
    match user {
        None => "(no login)".to_owned(),
        Some(TOKEN_USER) => format!("({TOKEN_USER})"),
        Some(name) => format!("User:{}", Escaped(name)),
    }
}

/// The result of a change, which the next page shows.
#[derive(Clone, Debug)]
pub(crate) struct Receipt {
    pub(crate) message: String,
    /// Whether the change has had its whole effect.
    pub(crate) is_complete: bool,
    pub(crate) commands: Vec<CommandLine>,
}

pub(crate) struct Session {
    /// The name with which the person logged in.
    pub(crate) user: Option<String>,
    pub(crate) admin: Admin,
    pub(crate) csrf: String,
    pub(crate) sampler: Arc<Sampler>,
    pub(crate) timestamps: Timestamps,
    pub(crate) reports: KnownReports,
    pub(crate) schemas: SchemaCache,
    receipts: Mutex<VecDeque<(String, Receipt)>>,
    /// The ids of the previews that were confirmed.
    confirmed: Mutex<VecDeque<u64>>,
    has_ended: watch::Sender<bool>,
}

impl Session {
    pub(crate) fn new(
        connector: Connector,
        user: Option<String>,
        certificates: Option<Certificates>,
    ) -> Result<Self> {
        let admin = Admin::new(connector.clone());
        let verdicts = Verdicts::new(&admin, certificates, user.is_some());
        Ok(Self {
            user,
            sampler: Arc::new(Sampler::new(connector, verdicts)),
            admin,
            csrf: random_token()?,
            timestamps: Timestamps::default(),
            reports: KnownReports::default(),
            schemas: SchemaCache::default(),
            receipts: Mutex::default(),
            confirmed: Mutex::default(),
            has_ended: watch::Sender::new(false),
        })
    }

    /// The person, for the log.
    pub(crate) fn logged_user(&self) -> String {
        logged_user(self.user.as_deref())
    }

    /// Stores `receipt`, and returns its id.
    pub(crate) fn keep(&self, receipt: Receipt) -> Result<String> {
        let id = random_token()?[..12].to_owned();
        let mut receipts = self.receipts.lock();
        receipts.truncate(MAX_RECEIPTS - 1);
        receipts.push_front((id.clone(), receipt));
        Ok(id)
    }

    pub(crate) fn receipt(&self, id: &str) -> Option<Receipt> {
        let receipts = self.receipts.lock();
        let found = receipts.iter().find(|(it, _)| it == id);
        found.map(|(_, receipt)| receipt.clone())
    }

    pub(crate) fn has_confirmed(&self, id: u64) -> bool {
        self.confirmed.lock().contains(&id)
    }

    /// Notes that the preview `id` is confirmed. Returns whether that is its first confirmation.
    pub(crate) fn confirm(&self, id: u64) -> bool {
        let mut confirmed = self.confirmed.lock();
        let is_first = !confirmed.contains(&id);
        if is_first {
            confirmed.truncate(MAX_CONFIRMED - 1);
            confirmed.push_front(id);
        }
        is_first
    }

    pub(crate) fn end(&self) {
        self.has_ended.send_replace(true);
    }

    pub(crate) fn has_ended(&self) -> bool {
        *self.has_ended.borrow()
    }

    /// Starts the background sampling, or keeps it going.
    pub(crate) fn note_visit(&self) {
        self.sampler.keep_running(self.ended());
    }

    /// Completes when the session ends.
    pub(crate) fn ended(&self) -> impl Future<Output = ()> + Send + use<> {
        let mut has_ended = self.has_ended.subscribe();
        // An error means that the session was dropped, which ends it too.
        async move { drop(has_ended.wait_for(|it| *it).await) }
    }
}

/// 256 random bits, in characters that are safe in URLs and cookies.
pub(crate) fn random_token() -> Result<String> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(Error::internal)?;
    Ok(URL_SAFE_NO_PAD.encode(bytes))
}
