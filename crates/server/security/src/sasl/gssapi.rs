//! GSSAPI (RFC 4752): a Kerberos context is established, then both sides agree to use no security layer.

use std::sync::Arc;

use ottla_types::text::Escaped;

use super::{
    mechanism::Mechanism,
    settings::{Properties, text},
    step::{LoginError, Rejection, Step},
};
use crate::{
    Authentication, Identity, Principal,
    config_error::ConfigError,
    host::Host,
    jaas::{self, Module},
    kerberos::{Context, Failure, Gssapi, Login, NameRules, Store},
};

/// The bit of "no security layer", and a buffer size of 0.
const NO_LAYER: [u8; 4] = [1, 0, 0, 0];

fn has_no_layer(message: &[u8]) -> bool {
    message.len() >= NO_LAYER.len() && message[0] & NO_LAYER[0] != 0
}

fn module(modules: &[Module]) -> Result<&Module, ConfigError> {
    let found = modules.iter().find(|it| it.class() == jaas::KERBEROS);
    found.ok_or_else(|| ConfigError::new(jaas::KEY, format!("GSSAPI needs {}", jaas::KERBEROS)))
}

fn login(module: &Module) -> Login {
    let store = |switch, location| {
        let path = module.option(location);
        let store = path.map_or(Store::Default, |path| Store::Path(path.to_owned()));
        module.is_set(switch).then_some(store)
    };
    let principal = module.option("principal").filter(|name| *name != "*");
    Login {
        principal: principal.map(str::to_owned),
        keytab: store("useKeyTab", "keyTab"),
        ticket_cache: store("useTicketCache", "ticketCache"),
    }
}

fn library(host: &dyn Host) -> Result<Arc<dyn Gssapi>, ConfigError> {
    let unusable = |error| ConfigError::new(jaas::KEY, format!("GSSAPI cannot be used: {error}"));
    host.gssapi().map_err(unusable)
}

/// The GSSAPI mechanism of a listener.
#[derive(Debug)]
pub(super) struct Acceptor {
    library: Arc<dyn Gssapi>,
    login: Login,
    rules: NameRules,
}

/// The server's side of one exchange.
pub(super) struct Accepting {
    context: Box<dyn Context>,
    has_offered_layer: bool,
}

impl Acceptor {
    pub(super) fn new(
        properties: &Properties,
        modules: &[Module],
        host: &dyn Host,
    ) -> Result<Self, ConfigError> {
        let login = login(module(modules)?);
        if login.keytab.is_none() {
            let reason = "A Kerberos service needs useKeyTab=true";
            return Err(ConfigError::new(jaas::KEY, reason));
        }
        let library = library(host)?;
        let key = "sasl.kerberos.principal.to.local.rules";
        let rules = properties.get(key).map_or("DEFAULT", String::as_str);
        let rules = NameRules::parse(rules, &library.default_realm().unwrap_or_default())
            .map_err(|reason| ConfigError::new(key, reason))?;
        if let Err(failure) = library.accept(&login) {
            let reason = format!("The keytab or the replay cache cannot be used: {failure}");
            return Err(ConfigError::new(jaas::KEY, reason));
        }
        Ok(Self {
            library,
            login,
            rules,
        })
    }

    pub(super) fn start(&self) -> Result<Accepting, Rejection> {
        Ok(Accepting {
            context: self.library.accept(&self.login)?,
            has_offered_layer: false,
        })
    }

    pub(super) fn step(&self, state: &mut Accepting, token: &[u8]) -> Result<Step, Rejection> {
        let context = &mut state.context;
        if !context.is_established() {
            let answer = context.step(token)?;
            if !context.is_established() || !answer.is_empty() {
                return Ok(Step::challenge(answer));
            }
        }
        if !state.has_offered_layer {
            state.has_offered_layer = true;
            return Ok(Step::challenge(context.wrap(&NO_LAYER)?));
        }
        // The authorization id in the rest of the message is ignored, as in Apache Kafka: the ticket decides.
        if !has_no_layer(&context.unwrap(token)?) {
            return Err(Rejection::private("the client insists on a security layer"));
        }
        let name = context.client_name();
        let name = name.ok_or_else(|| Rejection::private("the ticket names no client"))?;
        let user = self.rules.apply(name);
        let user = user.map_err(|reason| Rejection::private(Escaped(reason)))?;
        let authentication = Authentication::Sasl(Mechanism::Gssapi);
        Ok(Step {
            token: None,
            identity: Some(Identity::new(Principal::user(&user), authentication)),
            expires: None,
            delegation_token: None,
        })
    }
}

impl From<Failure> for Rejection {
    fn from(failure: Failure) -> Self {
        let mut rejection = Self::private(Escaped(&failure.message));
        rejection.is_retriable = failure.is_retriable;
        rejection
    }
}

/// The Kerberos identity of a client.
#[derive(Debug)]
pub(super) struct Initiator {
    library: Arc<dyn Gssapi>,
    login: Login,
    service: String,
}

impl Initiator {
    pub(super) fn new(
        properties: &Properties,
        modules: &[Module],
        host: &dyn Host,
    ) -> Result<Self, ConfigError> {
        let module = module(modules)?;
        let login = login(module);
        if login.keytab.is_none() && login.ticket_cache.is_none() {
            let reason = "A Kerberos client needs useKeyTab=true or useTicketCache=true";
            return Err(ConfigError::new(jaas::KEY, reason));
        }
        let key = "sasl.kerberos.service.name";
        let service = match (module.option("serviceName"), text(properties, key)) {
            (Some(in_jaas), Some(set)) if in_jaas != set => Err(format!(
                "Conflicting serviceName values found in JAAS and Kafka configs value in JAAS file {in_jaas}, value \
                 in Kafka config {set}"
            )),
            (Some(name), _) | (_, Some(name)) => Ok(name.to_owned()),
            (None, None) => Err("No serviceName defined in either JAAS or Kafka config".to_owned()),
        };
        Ok(Self {
            service: service.map_err(|reason| ConfigError::new(key, reason))?,
            library: library(host)?,
            login,
        })
    }

    pub(super) fn start(&self, server_host: &str) -> Result<Box<dyn Context>, LoginError> {
        let context = self
            .library
            .initiate(&self.login, &self.service, server_host);
        context.map_err(no_ticket)
    }
}

/// Answers a server's token. Returns the answer, and whether it is the last.
pub(super) fn client_step(
    context: &mut dyn Context,
    token: &[u8],
) -> Result<(Vec<u8>, bool), LoginError> {
    if !context.is_established() {
        return Ok((context.step(token).map_err(no_ticket)?, false));
    }
    let invalid = |failure: Failure| LoginError::Server(failure.message);
    if !has_no_layer(&context.unwrap(token).map_err(invalid)?) {
        let reason = "The server insists on a GSSAPI security layer";
        return Err(LoginError::Server(reason.to_owned()));
    }
    Ok((context.wrap(&NO_LAYER).map_err(invalid)?, true))
}

fn no_ticket(failure: Failure) -> LoginError {
    LoginError::Credentials(format!("The Kerberos login has failed: {failure}"))
}
