//! The client's side of SASL.

use std::{fmt, sync::Arc, time::Duration};

use super::{
    gssapi,
    mechanism::Mechanism,
    oauth::{
        client::{Bearer, LOGIN_HANDLERS},
        strimzi,
    },
    plain,
    scram::{self, Hash},
    settings::{Properties, Scope, class, text},
    step::LoginError,
};
use crate::{
    Secret,
    config_error::ConfigError,
    host::Host,
    jaas::{self, Module},
    kerberos::Context,
};

/// The credentials with which a client logs in. Cheap to clone; one value serves all connections.
///
/// On each connection, send a SaslHandshake request (version 1) with the name of [`Self::mechanism`]. Then send each
/// token of an [`Self::exchange`] in a SaslAuthenticate request, and pass the response's bytes to the next step:
///
/// ```
/// # use ottla_security::sasl::{Client, LoginError};
/// fn log_in(client: &Client, mut send: impl FnMut(Vec<u8>) -> Vec<u8>) -> Result<(), LoginError> {
///     let mut exchange = client.exchange("broker1.example.com");
///     let mut challenge = Vec::new();
///     while let Some(token) = exchange.step(&challenge)? {
///         challenge = send(token);
///     }
///     Ok(())
/// }
/// ```
///
/// If the last response has a session lifetime, repeat all this on the same connection before the first request after
/// [`renewal_delay`], with no other request in flight.
#[derive(Clone, Debug)]
pub struct Client(Arc<Login>);

#[derive(Debug)]
enum Login {
    Plain(Account),
    Scram(Hash, Account),
    OAuth(Bearer),
    Gssapi(gssapi::Initiator),
}

#[derive(Debug)]
struct Account {
    user: String,
    password: Secret,
    is_token: bool,
}

impl Client {
    /// The properties that a client honours.
    pub const KEYS: &[&str] = &[
        "sasl.mechanism",
        "sasl.jaas.config",
        "sasl.client.callback.handler.class",
        "sasl.login.callback.handler.class",
        "sasl.login.class",
        "sasl.kerberos.service.name",
        "sasl.login.connect.timeout.ms",
        "sasl.login.read.timeout.ms",
        "sasl.login.refresh.buffer.seconds",
        "sasl.login.refresh.min.period.seconds",
        "sasl.login.refresh.window.factor",
        "sasl.login.refresh.window.jitter",
        "sasl.login.retry.backoff.max.ms",
        "sasl.login.retry.backoff.ms",
        "sasl.oauthbearer.client.credentials.client.id",
        "sasl.oauthbearer.client.credentials.client.secret",
        "sasl.oauthbearer.header.urlencode",
        "sasl.oauthbearer.jwt.retriever.class",
        "sasl.oauthbearer.jwt.validator.class",
        "sasl.oauthbearer.scope",
        "sasl.oauthbearer.token.endpoint.url",
    ];

    /// Creates a client from the properties of a Kafka client. Keys other than [`Self::KEYS`] have no effect.
    ///
    /// Without `sasl.jaas.config`, the section `KafkaClient` of the JAAS file is used. No server is contacted.
    pub fn new(properties: &Properties, host: &Arc<dyn Host>) -> Result<Self, ConfigError> {
        let name = text(properties, "sasl.mechanism").unwrap_or("GSSAPI");
        let mechanism = Mechanism::configured("sasl.mechanism", name)?;
        let modules = jaas::find(text(properties, jaas::KEY), &["KafkaClient"], &**host)?;
        Self::with_modules(mechanism, &modules, properties, host)
    }

    /// Creates the client with which a node logs in to `listener` of other nodes. It takes the same settings and JAAS
    /// sections as the [`Server`](super::Server) of that listener. `mechanism_key` is the setting with the mechanism.
    pub fn of_node(
        listener: &str,
        mechanism_key: &str,
        broker: &Properties,
        host: &Arc<dyn Host>,
    ) -> Result<Self, ConfigError> {
        let name = text(broker, mechanism_key).unwrap_or("GSSAPI");
        let mechanism = Mechanism::configured(mechanism_key, name)?;
        let scope = Scope::new(broker, listener, Some(mechanism));
        let modules = scope.modules(&**host);
        modules
            .and_then(|modules| Self::with_modules(mechanism, &modules, &scope.properties, host))
            .map_err(|error| {
                let reason = format!("{} ({mechanism_key} is {mechanism})", error.reason);
                ConfigError::new(scope.full_key(&error.key), reason)
            })
    }

    fn with_modules(
        mechanism: Mechanism,
        modules: &[Module],
        properties: &Properties,
        host: &Arc<dyn Host>,
    ) -> Result<Self, ConfigError> {
        let handlers = [
            "authenticator.SaslClientCallbackHandler",
            "kerberos.KerberosClientCallbackHandler",
            "oauthbearer.internals.OAuthBearerSaslClientCallbackHandler",
        ];
        class(properties, "sasl.client.callback.handler.class", &handlers)?;
        check_login_classes(mechanism, properties)?;
        let login = match mechanism {
            Mechanism::Plain => Login::Plain(Account::of(mechanism, modules)?),
            Mechanism::Scram(hash) => Login::Scram(hash, Account::of(mechanism, modules)?),
            Mechanism::OAuthBearer => Login::OAuth(Bearer::new(properties, modules, host)?),
            Mechanism::Gssapi => {
                Login::Gssapi(gssapi::Initiator::new(properties, modules, &**host)?)
            }
        };
        Ok(Self(Arc::new(login)))
    }

    /// The mechanism to name in the SaslHandshake request.
    #[must_use]
    pub fn mechanism(&self) -> Mechanism {
        match *self.0 {
            Login::Plain(_) => Mechanism::Plain,
            Login::Scram(hash, _) => Mechanism::Scram(hash),
            Login::OAuth(_) => Mechanism::OAuthBearer,
            Login::Gssapi(_) => Mechanism::Gssapi,
        }
    }

    /// The user name for PLAIN or SCRAM. `None` with a delegation token, OAuth or Kerberos, from which the server
    /// derives the name.
    #[must_use]
    pub fn user(&self) -> Option<&str> {
        match &*self.0 {
            Login::Plain(account) => Some(&account.user),
            Login::Scram(_, account) if !account.is_token => Some(&account.user),
            _ => None,
        }
    }

    /// Whether [`ClientExchange::step`] may take long: it salts a password, or waits for a file, a token endpoint or a
    /// KDC. If so, call it on a thread that may block.
    #[must_use]
    pub fn may_block(&self) -> bool {
        self.mechanism() != Mechanism::Plain
    }

    /// Starts an exchange with a server. `server_host` is its name as the client was given it, without a port.
    #[must_use]
    pub fn exchange(&self, server_host: &str) -> ClientExchange {
        ClientExchange {
            client: self.clone(),
            server_host: server_host.to_owned(),
            state: State::New,
        }
    }
}

/// Refuses login classes other than Apache Kafka's own for the mechanism.
pub(super) fn check_login_classes(
    mechanism: Mechanism,
    properties: &Properties,
) -> Result<(), ConfigError> {
    let logins = [
        "authenticator.DefaultLogin",
        "kerberos.KerberosLogin",
        "oauthbearer.internals.OAuthBearerRefreshingLogin",
    ];
    class(properties, "sasl.login.class", &logins)?;
    let handlers = match mechanism {
        Mechanism::OAuthBearer if strimzi::has_login_handler(properties) => return Ok(()),
        Mechanism::OAuthBearer => LOGIN_HANDLERS,
        _ => &[],
    };
    class(properties, "sasl.login.callback.handler.class", handlers).map(drop)
}

impl Account {
    /// The account in the mechanism's own module or, as Apache Kafka allows, in that of the other password mechanism.
    fn of(mechanism: Mechanism, modules: &[Module]) -> Result<Self, ConfigError> {
        let mut kinds = [jaas::PLAIN, jaas::SCRAM];
        if mechanism != Mechanism::Plain {
            kinds.reverse();
        }
        let account = |module: &Module| {
            Some(Self {
                user: module.option("username")?.to_owned(),
                password: module.option("password")?.into(),
                is_token: module.is_set("tokenauth"),
            })
        };
        let of_kind = |kind| modules.iter().filter(move |it| it.class() == kind);
        let found = kinds.into_iter().flat_map(of_kind).find_map(account);
        let reason = format!(
            "{mechanism} needs {} with a username and a password",
            kinds[0]
        );
        found.ok_or_else(|| ConfigError::new(jaas::KEY, reason))
    }
}

/// One login on one connection.
pub struct ClientExchange {
    client: Client,
    server_host: String,
    state: State,
}

enum State {
    New,
    ScramStarted(scram::client::Started),
    ScramProved(scram::client::Proved),
    BearerSent,
    Gssapi(Box<dyn Context>),
    /// The last token is sent, and the response completes the exchange.
    Sent,
    Ended,
}

impl ClientExchange {
    /// The salt of the user's SCRAM credential, between the client's proof and the server's answer to it.
    #[must_use]
    pub fn scram_salt(&self) -> Option<&[u8]> {
        match &self.state {
            State::ScramProved(proved) => Some(&proved.salt),
            _ => None,
        }
    }

    /// Takes the server's last token, which is empty at first. Returns the next token to send, or `None` once the
    /// client is authenticated.
    pub fn step(&mut self, challenge: &[u8]) -> Result<Option<Vec<u8>>, LoginError> {
        let state = std::mem::replace(&mut self.state, State::Ended);
        let (state, token) = match (state, &*self.client.0) {
            (State::New, Login::Plain(account)) => {
                let message = plain::client_message(&account.user, &account.password);
                (State::Sent, message)
            }
            (State::New, Login::Scram(hash, account)) => {
                let (started, message) =
                    scram::client::Started::new(*hash, &account.user, account.is_token)?;
                (State::ScramStarted(started), message)
            }
            (State::ScramStarted(started), Login::Scram(_, account)) => {
                let (proved, message) = started.prove(&account.password, challenge)?;
                (State::ScramProved(proved), message)
            }
            (State::ScramProved(proved), _) => return proved.verify(challenge).map(|()| None),
            (State::New, Login::OAuth(bearer)) => (State::BearerSent, bearer.message()?),
            (State::BearerSent, _) if challenge.is_empty() => return Ok(None),
            // The challenge is an error. The server refuses the login once that is acknowledged.
            (State::BearerSent, _) => (State::Ended, vec![1]),
            (State::New, Login::Gssapi(initiator)) => {
                gssapi_step(initiator.start(&self.server_host)?, challenge)?
            }
            (State::Gssapi(context), _) => gssapi_step(context, challenge)?,
            (State::Sent, _) => return Ok(None),
            _ => return Err(LoginError::Server("The SASL exchange has ended".to_owned())),
        };
        self.state = state;
        Ok(Some(token))
    }
}

fn gssapi_step(
    mut context: Box<dyn Context>,
    challenge: &[u8],
) -> Result<(State, Vec<u8>), LoginError> {
    Ok(match gssapi::client_step(&mut *context, challenge)? {
        (token, true) => (State::Sent, token),
        (token, false) => (State::Gssapi(context), token),
    })
}

impl fmt::Debug for ClientExchange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClientExchange")
            .field("mechanism", &self.client.mechanism())
            .field("server_host", &self.server_host)
            .finish_non_exhaustive()
    }
}

/// The time after which a client re-authenticates (KIP-368): a random point between 85 and 95 % of the session
/// lifetime in a SaslAuthenticate response. `None` if the session does not expire.
#[must_use]
pub fn renewal_delay(session_lifetime_ms: i64) -> Option<Duration> {
    let lifetime = u64::try_from(session_lifetime_ms)
        .ok()
        .filter(|ms| *ms > 0)?;
    // The jitter only spreads load, so none is fine if the system has no random numbers.
    let per_mille = 850 + getrandom::u32().unwrap_or(0) % 101;
    Some(Duration::from_millis(lifetime) / 1000 * per_mille)
}
