//! A host and accounts in memory.

use std::{
    collections::BTreeMap,
    io,
    sync::{Arc, Mutex},
};

use ottla_security::{
    Identity, Principal,
    kerberos::Gssapi,
    sasl::{
        Accounts, Client, DelegationToken, Host, HttpRequest, Properties, Rejection, Server,
        scram::{Credential, Hash},
    },
};
use ottla_types::WallMs;

pub(crate) const PACKAGE: &str = "org.apache.kafka.common.security";
/// The time at which a world begins, in seconds.
pub(crate) const START: i64 = 1_800_000_000;

#[derive(Debug, Default)]
pub(crate) struct World(pub(crate) Mutex<Outside>);

#[derive(Debug, Default)]
pub(crate) struct Outside {
    /// System properties, files and HTTP responses, by name, path and URL. `$NAME` is a variable.
    pub(crate) texts: BTreeMap<String, String>,
    pub(crate) requests: Vec<HttpRequest>,
    pub(crate) elapsed_seconds: i64,
}

impl World {
    pub(crate) fn with(texts: &[(&str, &str)]) -> Arc<Self> {
        let texts = properties(texts);
        Arc::new(Self(Mutex::new(Outside {
            texts,
            ..Outside::default()
        })))
    }

    pub(crate) fn host(self: &Arc<Self>) -> Arc<dyn Host> {
        Arc::<Self>::clone(self)
    }

    /// Runs an exchange to its end.
    pub(crate) fn log_in(&self, client: &Client, server: &Server) -> Result<Identity, Rejection> {
        let mut own = client.exchange("localhost");
        let mut other = server.exchange(client.mechanism()).unwrap();
        let (mut challenge, mut identity) = (Vec::new(), None);
        while let Some(token) = own.step(&challenge).unwrap() {
            let step = other.step(&token, self.now(), self)?;
            (challenge, identity) = (step.token.unwrap_or_default(), step.identity);
        }
        Ok(identity.unwrap())
    }
}

impl Host for World {
    fn system_property(&self, name: &str) -> Option<String> {
        self.0.lock().unwrap().texts.get(name).cloned()
    }

    fn variable(&self, name: &str) -> Option<String> {
        self.system_property(&format!("${name}"))
    }

    fn read_file(&self, path: &str) -> io::Result<String> {
        self.system_property(path)
            .ok_or_else(|| io::ErrorKind::NotFound.into())
    }

    fn now(&self) -> WallMs {
        WallMs((START + self.0.lock().unwrap().elapsed_seconds) * 1000)
    }

    fn http(&self, request: &HttpRequest) -> io::Result<String> {
        self.0.lock().unwrap().requests.push(request.clone());
        match self.read_file(&request.url)? {
            text if text == "401" => Err(io::ErrorKind::PermissionDenied.into()),
            text => Ok(text),
        }
    }

    fn gssapi(&self) -> io::Result<Arc<dyn Gssapi>> {
        Err(io::Error::other("there is no library"))
    }
}

/// The SCRAM user `a=b,c` with the password `pencil`, and the token `id` of `User:owner`, which lasts a minute.
impl Accounts for World {
    fn scram_credential(&self, hash: Hash, user: &str) -> Option<Credential> {
        (user == "a=b,c").then(|| {
            let salted = hash.salted_password(b"pencil", b"salt", 4096);
            Credential::from_salted_password(hash, &salted, b"salt", 4096)
        })
    }

    fn delegation_token(&self, id: &str) -> Option<DelegationToken> {
        let expires = WallMs((START + 60) * 1000);
        (id == "id").then(|| DelegationToken::new(Principal::user("owner"), expires))
    }
}

/// Properties in whose values `~` stands for [`PACKAGE`].
pub(crate) fn properties(pairs: &[(&str, &str)]) -> Properties {
    let pairs = pairs.iter();
    pairs
        .map(|(key, value)| ((*key).to_owned(), value.replace('~', PACKAGE)))
        .collect()
}

/// The settings of a listener `A` with PLAIN, SCRAM and unsigned OAuth tokens.
pub(crate) fn listener() -> Properties {
    properties(&[
        (
            "sasl.enabled.mechanisms",
            "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
        ),
        ("delegation.token.secret.key", "token-key"),
        (
            "listener.name.a.plain.sasl.jaas.config",
            "~.plain.PlainLoginModule required user_alice=pencil;",
        ),
        (
            "listener.name.a.scram-sha-256.sasl.jaas.config",
            "~.scram.ScramLoginModule required;",
        ),
        (
            "listener.name.a.scram-sha-512.sasl.jaas.config",
            "~.scram.ScramLoginModule required;",
        ),
        (
            "listener.name.a.oauthbearer.sasl.jaas.config",
            "~.oauthbearer.OAuthBearerLoginModule required unsecuredValidatorRequiredScope=kafka;",
        ),
        (
            "listener.name.a.oauthbearer.sasl.server.callback.handler.class",
            "~.oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler",
        ),
    ])
}
