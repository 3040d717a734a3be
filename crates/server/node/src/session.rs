//! [`Session`]: the state of one connection.

mod accounts;
mod grant;
mod librdkafka;
mod login;
mod quotas;

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

pub use grant::Grant;
pub use login::LoginReply;
use ottla_protocol::{ApiKey, messages::ApiVersionsRequest, parse_request};
use ottla_security::{Authentication, Identity, Principal, sasl::Server};
use ottla_types::{Mono, Now, RequestToken};
use parking_lot::Mutex;

use self::login::{Login, Turn};
use crate::{
    admission::{Caller, ConnectionFacts, OffsetsCall, Throttle},
    clients::Client,
    context::PolicyAgent,
    node::Node,
};

/// One connection of a client: its facts, and who has authenticated on it.
#[derive(Debug)]
pub struct Session {
    facts: ConnectionFacts,
    certificate: Option<Identity>,
    /// Set on SASL listeners.
    login: Option<Box<Login>>,
    throttle: Throttle,
    is_internal: AtomicBool,
    /// Set if the client is librdkafka.
    offsets_call: Option<Mutex<Option<OffsetsCall>>>,
    /// Set if the connection is in the list of clients.
    client: Option<Arc<Client>>,
}

impl Session {
    /// A session on a listener without SASL.
    #[must_use]
    pub const fn new(facts: ConnectionFacts) -> Self {
        Self {
            facts,
            certificate: None,
            login: None,
            throttle: Throttle::new(),
            is_internal: AtomicBool::new(false),
            offsets_call: None,
            client: None,
        }
    }

    /// A session on a SASL listener. Each of its frames must go to [`Node::authenticate`] first.
    #[must_use]
    pub fn with_sasl(facts: ConnectionFacts, server: Arc<Server>) -> Self {
        Self {
            login: Some(Box::new(Login::new(server))),
            ..Self::new(facts)
        }
    }

    /// Replaces the server that checks the next login or re-authentication of a session on a SASL listener.
    pub fn set_sasl_server(&mut self, server: Arc<Server>) {
        if let Some(login) = &mut self.login {
            login.server = server;
        }
    }

    /// Sets the principal of the client's TLS certificate. On a SASL listener, only the login counts.
    pub fn set_certificate_principal(&mut self, principal: Principal) {
        self.certificate = Some(Identity::new(principal, Authentication::Certificate));
    }

    /// The facts of the connection.
    #[must_use]
    pub const fn facts(&self) -> &ConnectionFacts {
        &self.facts
    }

    /// Whether the client has yet to complete its first SASL login.
    #[must_use]
    pub fn needs_login(&self) -> bool {
        self.login
            .as_ref()
            .is_some_and(|it| it.identity().is_none())
    }

    /// Whether the next frame must belong to a SASL login, either the first or a re-authentication.
    #[must_use]
    pub fn is_logging_in(&self) -> bool {
        self.login.as_ref().is_some_and(|it| !it.is_open())
    }

    /// The account of the last SASL login, if the cluster can take it away.
    #[must_use]
    pub fn grant(&self) -> Option<&Grant> {
        self.login.as_ref()?.grant.as_ref()
    }

    /// Whether the last frame was refused because the SASL session had expired.
    #[must_use]
    pub fn has_expired(&self) -> bool {
        self.login.as_ref().is_some_and(|it| it.has_expired())
    }

    /// The most copies of the last login frame that the session keeps until the next one.
    #[must_use]
    pub fn kept_login_copies(&self) -> usize {
        self.login.as_ref().map_or(0, |it| it.kept_copies())
    }

    /// Whether the last Fetch or AddPartitionsToTxn request was a replica's fetch, or only verified a transaction.
    /// Apache Kafka's metrics have separate names for these.
    #[must_use]
    pub fn is_internal_request(&self) -> bool {
        self.is_internal.load(Ordering::Relaxed)
    }

    /// The sender of the connection's requests.
    #[must_use]
    pub fn caller(&self) -> Caller<'_> {
        let identity = match &self.login {
            Some(login) => login.identity(),
            None => self.certificate.as_ref(),
        };
        let caller = match identity {
            Some(identity) => Caller::new(&self.facts, identity),
            None => Caller::anonymous(&self.facts),
        };
        Caller {
            throttle: Some(&self.throttle),
            is_internal: Some(&self.is_internal),
            offsets_call: self.offsets_call.as_ref(),
            client: self.client.as_deref(),
            ..caller
        }
    }

    /// Reads the client's library from an ApiVersions request, which most clients send only before their login. Ignores other frames.
    pub fn note_software(&mut self, frame: &[u8]) {
        if !frame.starts_with(&ApiKey::API_VERSIONS.0.to_be_bytes()) {
            return;
        }
        // The handler reports a request that cannot be read.
        let request = parse_request(frame).and_then(|(header, mut body)| {
            ApiVersionsRequest::decode(&mut body, header.request_api_version)
        });
        let Ok(request) = request else { return };
        let (name, version) = (
            request.client_software_name,
            request.client_software_version,
        );
        self.recognize_librdkafka(&name, &version);
        // The name must have no blank, since one separates it from the version.
        let is_named = !name.is_empty() && !name.contains(' ');
        if let Some(client) = self.client.as_ref().filter(|_| is_named) {
            client.set_library(&name, &version);
        }
    }

    /// Tells the list of clients who has authenticated.
    fn publish_user(&self) {
        if let Some(client) = &self.client {
            client.set_user((!self.needs_login()).then(|| &self.caller().identity.principal));
        }
    }
}

impl Node {
    /// Connects a node to its agent, if `authorizer.class.name` is the OPA authorizer. Until then, that node denies
    /// everything to all but its super users. Only the first call has an effect.
    pub fn set_policy_agent(&self, agent: Arc<dyn PolicyAgent>) {
        if let Some(delegation) = self.context().delegation() {
            delegation.agent.get_or_init(|| agent);
        }
    }

    /// Adds a connection to the list of clients, until [`Self::connection_closed`]. Its TLS handshake must have ended.
    pub fn list_client(&self, now: Mono, session: &mut Session) {
        let facts = &session.facts;
        if !facts.is_controller {
            session.client = Some(
                self.clients()
                    .open(now, facts.id, facts.peer, &facts.listener),
            );
            session.publish_user();
        }
    }

    /// Checks the next frame of a connection against its SASL state. `None` if the frame may go to
    /// [`Self::handle_each`], together with the Produce requests that follow it.
    ///
    /// A login may wait for a file or an OAuth provider, as a handler may wait for a disk.
    pub fn authenticate(
        &self,
        now: Now,
        session: &mut Session,
        token: RequestToken,
        frame: &[u8],
    ) -> Option<LoginReply> {
        let reply = session.login.as_mut()?.on_frame(&Turn {
            node: self,
            now,
            facts: &session.facts,
            token,
            frame,
        })?;
        session.publish_user();
        Some(reply)
    }
}
