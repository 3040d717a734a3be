//! The Kafka clients of each login (H1).

use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
    time::Duration,
};

use base64::{Engine, prelude::BASE64_STANDARD};
use ottla_client::{Admin, Connector, Producer, ProducerConfig};
use ottla_http::{
    logins::{Credentials, Logins, Session},
    withdrawal::Withdrawal,
};
use parking_lot::Mutex;
use sha2::{Digest, Sha256};
use tokio::time::{Instant, sleep};

use crate::{
    backend::CALL_TIMEOUT, limits::Account, produce::Schemas, proxy::Shared, read::Fetchers,
    topics::Topics,
};

/// The number of logins whose clients are kept. The one that was unused longest gives way.
const MAX_CALLERS: usize = 128;
/// The time after which unused clients are closed.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);
/// The time for which the producer tries to write a record.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(30);
/// The size of a batch. It is below the default of `max.message.bytes`; the producer splits batches for a lower limit.
const BATCH_BYTES: usize = 512 << 10;
/// The size of the records that one producer holds. One topic gets up to half of it.
const PRODUCER_BYTES: usize = 32 << 20;

/// The hash of a caller's credentials.
pub(crate) type Identity = [u8; 32];

/// The clients of one login.
pub(crate) struct Caller {
    pub(crate) identity: Identity,
    pub(crate) account: Account,
    pub(crate) admin: Admin,
    pub(crate) producer: Producer,
    /// The settings for the connections of readers.
    pub(crate) readers: Connector,
    pub(crate) topics: Topics,
    pub(crate) schemas: Schemas,
    pub(crate) fetchers: Fetchers,
    pub(crate) withdrawal: Withdrawal,
    /// The source of the connections' settings.
    logins: Weak<Logins>,
}

impl Caller {
    fn new(shared: &Shared, logins: &Arc<Logins>, session: &Session) -> Self {
        let (admin, identity) = (session.admin.clone(), identity(&session.credentials));
        let config = ProducerConfig {
            batch_size: BATCH_BYTES,
            // Records still form batches while earlier requests are in flight.
            linger: Duration::ZERO,
            buffer_memory: PRODUCER_BYTES,
            max_block: CALL_TIMEOUT,
            max_request_size: shared.settings.max_body_bytes.max(BATCH_BYTES),
            delivery_timeout: DELIVERY_TIMEOUT,
            ..ProducerConfig::default()
        };
        let connector = admin.cluster().connector().clone();
        let producer = Producer::new(connector.clone(), config);
        producer.share_buffer();
        Self {
            identity,
            account: match &session.credentials {
                Credentials::None => None,
                Credentials::Password(user, _) => Some(user.as_str().into()),
                Credentials::Token(_) => Some(BASE64_STANDARD.encode(identity).into()),
            },
            producer,
            readers: connector.with_response_memory(shared.limits.fetched_bytes.clone()),
            topics: Topics::new(admin.clone()),
            schemas: Schemas::new(shared.backend.registry(session)),
            fetchers: Fetchers::default(),
            withdrawal: session.withdrawal.clone(),
            logins: Arc::downgrade(logins),
            admin,
        }
    }
}

fn identity(credentials: &Credentials) -> Identity {
    let (user, secret) = match credentials {
        Credentials::None => ("", ""),
        Credentials::Password(user, password) => (&**user, password.expose()),
        Credentials::Token(token) => ("", token.expose()),
    };
    // A user name is not empty, and has no NUL.
    Sha256::new()
        .chain_update(user)
        .chain_update([0])
        .chain_update(secret)
        .finalize()
        .into()
}

/// The recent callers, each with the time of its last request.
#[derive(Default)]
pub(crate) struct Callers(Mutex<BTreeMap<Identity, (Arc<Caller>, Instant)>>);

impl Callers {
    /// The clients for `session`, which is from `logins`.
    pub(crate) fn of(shared: &Arc<Shared>, logins: &Arc<Logins>, session: &Session) -> Arc<Caller> {
        let (key, now) = (identity(&session.credentials), Instant::now());
        let mut callers = shared.callers.0.lock();
        if let Some((caller, used)) = callers.get_mut(&key)
            && caller.logins.as_ptr() == Arc::as_ptr(logins)
            && !caller.withdrawal.has_happened()
        {
            *used = now;
            return Arc::clone(caller);
        }
        if callers.len() >= MAX_CALLERS
            && let Some((&oldest, _)) = callers.iter().min_by_key(|(_, (_, used))| *used)
        {
            callers.remove(&oldest);
        }
        if callers.is_empty() {
            tokio::spawn(close_idle(Arc::downgrade(shared)));
        }
        let caller = Arc::new(Caller::new(shared, logins, session));
        callers.insert(key, (Arc::clone(&caller), now));
        caller
    }
}

/// Forgets idle callers until none is left. Their streams and instances keep the clients that they use.
async fn close_idle(shared: Weak<Shared>) {
    loop {
        sleep(IDLE_TIMEOUT).await;
        let Some(shared) = shared.upgrade() else {
            return;
        };
        let mut callers = shared.callers.0.lock();
        callers.retain(|_, (_, used)| used.elapsed() < IDLE_TIMEOUT);
        if callers.is_empty() {
            return;
        }
    }
}
