//! The server's side of SASL.

use std::{fmt, sync::Arc, time::Duration};

use ottla_types::WallMs;

use super::{
    gssapi,
    mechanism::Mechanism,
    oauth::{self, strimzi},
    plain, scram,
    settings::{PER_MECHANISM, Properties, Scope, class, list, millis, number, text},
    step::{Accounts, Rejection, Step},
};
use crate::{Secret, config_error::ConfigError, host::Host, jaas, provider::Provider};

const HANDLER_KEY: &str = "sasl.server.callback.handler.class";

/// The SASL mechanisms of one listener.
#[derive(Debug)]
pub struct Server {
    enabled: Vec<Arc<Enabled>>,
    request_max_bytes: usize,
    warnings: Vec<String>,
}

#[derive(Debug)]
struct Enabled {
    mechanism: Mechanism,
    verifier: Verifier,
    max_session: Option<Duration>,
}

#[derive(Debug)]
enum Verifier {
    Plain(plain::Users),
    OAuthOverPlain(Box<strimzi::OverPlain>),
    Scram(scram::server::Verifier),
    OAuth(Box<oauth::server::Verifier>),
    Gssapi(gssapi::Acceptor),
}

impl Server {
    /// Creates the server of a listener from the properties of a broker, whose keys may have the prefixes
    /// `listener.name.LISTENER.` and `listener.name.LISTENER.MECHANISM.`.
    ///
    /// Reads the JAAS file, the keytab and the keys of an OAuth provider, so that a fault stops the start.
    pub fn new(
        listener: &str,
        broker: &Properties,
        host: &Arc<dyn Host>,
    ) -> Result<Self, ConfigError> {
        let scope = Scope::new(broker, listener, None);
        let key = "sasl.enabled.mechanisms";
        let names = scope.properties.get(key).map_or("GSSAPI", String::as_str);
        let mut server = Self {
            enabled: Vec::new(),
            request_max_bytes: request_max_bytes(&scope.properties)
                .map_err(|it| scope.locate(it))?,
            warnings: Vec::new(),
        };
        let has_builder =
            text(&scope.properties, "principal.builder.class") == Some(strimzi::BUILDER);
        for name in list(names) {
            let mechanism = Mechanism::configured(&scope.full_key(key), name)?;
            if server.exchange(mechanism).is_none() {
                let scope = Scope::new(broker, listener, Some(mechanism));
                let mut warnings = Vec::new();
                let enabled = Enabled::new(mechanism, &scope, host, has_builder, &mut warnings)
                    .map_err(|it| scope.locate(it))?;
                let entry = scope.full_key(jaas::KEY);
                server
                    .warnings
                    .extend(warnings.iter().map(|it| format!("{entry}: {it}")));
                if matches!(&enabled.verifier, Verifier::OAuth(it) if it.is_unsecured()) {
                    server.warnings.push(format!(
                        "Listener {listener} accepts unsigned OAuth tokens: any client can log in as any user."
                    ));
                }
                server.enabled.push(Arc::new(enabled));
            }
        }
        if server.enabled.is_empty() {
            let reason = "No SASL mechanisms are enabled";
            return Err(ConfigError::new(scope.full_key(key), reason));
        }
        for key in PER_MECHANISM {
            if text(&scope.properties, key).is_some() {
                server.warnings.push(format!(
                    "{} has no effect: a node reads only listener.name.{}.MECHANISM.{key}.",
                    scope.full_key(key),
                    listener.to_lowercase()
                ));
            }
        }
        Ok(server)
    }

    /// The enabled mechanisms.
    pub fn mechanisms(&self) -> impl Iterator<Item = Mechanism> {
        self.enabled.iter().map(|enabled| enabled.mechanism)
    }

    /// The endpoints of OAuth providers that the mechanisms use. Unless the caller polls them, logins refresh the keys.
    #[must_use]
    pub fn providers(&self) -> Vec<Arc<dyn Provider>> {
        let all = self.enabled.iter().flat_map(|it| match &it.verifier {
            Verifier::OAuth(verifier) => verifier.providers(),
            Verifier::OAuthOverPlain(verifier) => verifier.providers(),
            Verifier::Plain(_) | Verifier::Scram(_) | Verifier::Gssapi(_) => Vec::new(),
        });
        all.collect()
    }

    /// The claim of an OAuth token that has the user name. `None` if OAUTHBEARER is not enabled, and empty if the
    /// name is not simply the value of one claim.
    #[must_use]
    pub fn token_user_claim(&self) -> Option<&str> {
        self.enabled.iter().find_map(|it| match &it.verifier {
            Verifier::OAuth(verifier) => Some(verifier.subject_claim()),
            _ => None,
        })
    }

    /// Whether `client` has a PLAIN user name and password that this server would refuse. Other logins cannot be judged
    /// without the cluster or a provider.
    #[must_use]
    pub fn refuses_password_of(&self, client: &super::Client) -> bool {
        self.enabled.iter().any(|it| match &it.verifier {
            Verifier::Plain(users) if client.mechanism() == Mechanism::Plain => {
                let token = client.exchange("").step(&[]);
                token.is_ok_and(|it| it.is_some_and(|it| users.verify(&it).is_err()))
            }
            _ => false,
        })
    }

    /// Whether the JAAS entry for PLAIN has a password for `user`.
    #[must_use]
    pub fn has_plain_user(&self, user: &str) -> bool {
        let mut verifiers = self.enabled.iter().map(|it| &it.verifier);
        verifiers.any(|it| matches!(it, Verifier::Plain(users) if users.contains(user)))
    }

    /// The largest frame that a client may send before it is authenticated.
    #[must_use]
    pub const fn request_max_bytes(&self) -> usize {
        self.request_max_bytes
    }

    /// Messages for the log about settings that are unsafe or have no effect.
    #[must_use]
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }

    /// Starts an exchange. `None` if the mechanism is not enabled.
    #[must_use]
    pub fn exchange(&self, mechanism: Mechanism) -> Option<ServerExchange> {
        let enabled = self.enabled.iter().find(|it| it.mechanism == mechanism)?;
        Some(ServerExchange {
            enabled: Arc::clone(enabled),
            state: State::New,
        })
    }
}

/// The lower of Apache Kafka's limit and Ottla's. A limit that is not set does not count against one that is.
fn request_max_bytes(properties: &Properties) -> Result<usize, ConfigError> {
    let kafka = number(properties, "sasl.server.max.receive.size", usize::MAX)?;
    let own = number(
        properties,
        "ottla.unauthenticated.request.max.bytes",
        usize::MAX,
    )?;
    Ok(match kafka.min(own) {
        usize::MAX => 65_536,
        limit => limit,
    })
}

impl Enabled {
    /// `has_builder` says whether the listener has Strimzi's principal builder.
    fn new(
        mechanism: Mechanism,
        scope: &Scope,
        host: &Arc<dyn Host>,
        has_builder: bool,
        warnings: &mut Vec<String>,
    ) -> Result<Self, ConfigError> {
        let properties = &scope.properties;
        super::client::check_login_classes(mechanism, properties)?;
        let handler = |known: &[&str]| class(properties, HANDLER_KEY, known).map(drop);
        let modules = scope.modules(&**host)?;
        let verifier = match mechanism {
            Mechanism::Plain if text(properties, HANDLER_KEY) == Some(strimzi::PLAIN_VALIDATOR) => {
                let verifier = strimzi::OverPlain::new(&modules, has_builder, host, warnings)?;
                Verifier::OAuthOverPlain(Box::new(verifier))
            }
            Mechanism::Plain => {
                handler(&["plain.internals.PlainServerCallbackHandler"])?;
                Verifier::Plain(plain::Users::new(&modules)?)
            }
            Mechanism::Scram(hash) => {
                handler(&["scram.internals.ScramServerCallbackHandler"])?;
                let token_key = text(properties, "delegation.token.secret.key").map(Secret::new);
                Verifier::Scram(scram::server::Verifier { hash, token_key })
            }
            Mechanism::OAuthBearer => {
                let verifier = oauth::server::Verifier::new(
                    HANDLER_KEY,
                    properties,
                    &modules,
                    host,
                    warnings,
                )?;
                Verifier::OAuth(Box::new(verifier))
            }
            Mechanism::Gssapi => {
                handler(&["authenticator.SaslServerCallbackHandler"])?;
                Verifier::Gssapi(gssapi::Acceptor::new(properties, &modules, &**host)?)
            }
        };
        let key = "connections.max.reauth.ms";
        // As in Apache Kafka, a negative value means no limit.
        let max_session = match text(properties, key).map(str::parse::<i64>) {
            Some(Ok(..=0)) | None => None,
            Some(_) => Some(millis(properties, key, 0)?),
        };
        Ok(Self {
            mechanism,
            verifier,
            max_session,
        })
    }
}

/// One login of one client.
pub struct ServerExchange {
    enabled: Arc<Enabled>,
    state: State,
}

enum State {
    New,
    Scram(scram::server::Challenged),
    /// The client was told why its bearer token is refused, and has to acknowledge that.
    OAuthRefused(Rejection),
    Gssapi(gssapi::Accepting),
    Ended,
}

impl ServerExchange {
    /// The mechanism.
    #[must_use]
    pub fn mechanism(&self) -> Mechanism {
        self.enabled.mechanism
    }

    /// The longest session before the client must authenticate again (`connections.max.reauth.ms`).
    #[must_use]
    pub fn max_session(&self) -> Option<Duration> {
        self.enabled.max_session
    }

    /// Answers the client's next token. The exchange ends with an error, or with a step that has an identity.
    ///
    /// GSSAPI reads the keytab here. OAUTHBEARER may fetch the provider's keys, but in only one exchange at a time.
    /// Strimzi's handlers may ask the provider in each exchange.
    pub fn step(
        &mut self,
        token: &[u8],
        now: WallMs,
        accounts: &dyn Accounts,
    ) -> Result<Step, Rejection> {
        let state = std::mem::replace(&mut self.state, State::Ended);
        let (state, step) = match (state, &self.enabled.verifier) {
            (State::New, Verifier::Plain(users)) => return users.verify(token),
            (State::New, Verifier::OAuthOverPlain(verifier)) => return verifier.verify(token, now),
            (State::New, Verifier::Scram(verifier)) => {
                let (challenged, step) = verifier.challenge(token, accounts)?;
                (State::Scram(challenged), step)
            }
            (State::Scram(challenged), Verifier::Scram(verifier)) => {
                return verifier.verify(&challenged, token, now, accounts);
            }
            (State::New, Verifier::OAuth(verifier)) => {
                match verifier.verify(token, now, self.max_session().is_some())? {
                    (step, Some(rejection)) => (State::OAuthRefused(rejection), step),
                    (step, None) => return Ok(step),
                }
            }
            (State::OAuthRefused(rejection), _) => return Err(rejection),
            (State::New, Verifier::Gssapi(acceptor)) => {
                let mut accepting = acceptor.start()?;
                let step = acceptor.step(&mut accepting, token)?;
                (State::Gssapi(accepting), step)
            }
            (State::Gssapi(mut accepting), Verifier::Gssapi(acceptor)) => {
                let step = acceptor.step(&mut accepting, token)?;
                (State::Gssapi(accepting), step)
            }
            _ => return Err(Rejection::private("the SASL exchange has ended")),
        };
        if step.identity.is_none() {
            self.state = state;
        }
        Ok(step)
    }
}

impl fmt::Debug for ServerExchange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ServerExchange")
            .field("mechanism", &self.mechanism())
            .finish_non_exhaustive()
    }
}
