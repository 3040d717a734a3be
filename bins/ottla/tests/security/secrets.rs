//! Searches logs, errors, `Debug` output and describe responses for the secrets that a secured node was given.
//!
//! Not covered, since Apache Kafka's tools print them too: the HMAC in the output of `delegation-tokens`, and the
//! derived SCRAM keys in that of `storage format`.

mod provider;

use std::{fmt::Debug, fs, path::Path};

use ottla_client::{
    Admin, AlterConfig, ClientConfig, ConfigResource, Connector, Consumer, ConsumerConfig,
    Producer, ProducerConfig,
    admin::credentials::{ScramChange, ScramMechanism},
};
use ottla_config::{AlterOp, Alteration, Properties, Sources};
use ottla_tls::{Authority, Settings};
use tempfile::TempDir;

use self::provider::{BASIC, KEYS, TOKEN};
use crate::{
    server::Server,
    shell::{free_ports, run, shell, succeed, write},
};

/// A part of every password in this test.
const MARK: &str = "hunter2";
/// In settings, `~` stands for this package, and `@` for the listener's prefix.
const PACKAGE: &str = "org.apache.kafka.common.security";
const NODE: &str = r#"
process.roles=broker,controller
node.id=1
controller.listener.names=CONTROLLER
inter.broker.listener.name=CLIENT
listener.security.protocol.map=CLIENT:SASL_SSL,CONTROLLER:SASL_PLAINTEXT
ssl.keystore.location=old.p12
ssl.keystore.password=hunter2-old
ssl.truststore.type=PEM
ssl.truststore.location=ca.pem
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER
sasl.mechanism.inter.broker.protocol=PLAIN
sasl.mechanism.controller.protocol=PLAIN
connection.failed.authentication.delay.ms=1
listener.name.controller.sasl.enabled.mechanisms=PLAIN
listener.name.controller.plain.sasl.jaas.config=~.plain.PlainLoginModule required username=admin password=hunter2-plain user_admin=hunter2-plain;
@.plain.sasl.jaas.config=~.plain.PlainLoginModule required username=admin password=hunter2-plain user_admin=hunter2-plain;
@.scram-sha-256.sasl.jaas.config=~.scram.ScramLoginModule required;
@.scram-sha-512.sasl.jaas.config=~.scram.ScramLoginModule required;
@.oauthbearer.sasl.jaas.config=~.oauthbearer.OAuthBearerLoginModule required;
@.oauthbearer.sasl.server.callback.handler.class=~.oauthbearer.OAuthBearerValidatorCallbackHandler
sasl.oauthbearer.expected.issuer=i
sasl.oauthbearer.expected.audience=a
delegation.token.secret.key=hunter2-tokens
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:admin
"#;
const TLS: &str =
    "security.protocol=SASL_SSL\nssl.truststore.type=PEM\nssl.truststore.location=ca.pem\n";
const REFUSED: &str = "error: Authentication failed";

fn expand(text: &str) -> String {
    text.replace('~', PACKAGE)
        .replace('@', "listener.name.client")
}

/// The properties of a login with PLAIN or SCRAM.
fn login(mechanism: &str, options: &str) -> String {
    let module = match mechanism {
        "PLAIN" => "plain.PlainLoginModule",
        _ => "scram.ScramLoginModule",
    };
    format!("sasl.mechanism={mechanism}\nsasl.jaas.config={PACKAGE}.{module} required {options};\n")
}

fn admin_login() -> String {
    login("PLAIN", "username=admin password=hunter2-plain")
}

fn oauth_login(url: &str, secret: &str) -> String {
    let common = "sasl.mechanism=OAUTHBEARER
        sasl.jaas.config=~.oauthbearer.OAuthBearerLoginModule required;
        sasl.login.callback.handler.class=~.oauthbearer.OAuthBearerLoginCallbackHandler
        sasl.oauthbearer.client.credentials.client.id=app";
    format!(
        "{}\nsasl.oauthbearer.client.credentials.client.secret={secret}\nsasl.oauthbearer.token.endpoint.url={url}\n",
        expand(common)
    )
}

/// The files of a node and its clients, the secrets in them, and all that was printed.
struct Search {
    directory: TempDir,
    provider: String,
    /// The variables of all commands.
    exports: String,
    address: String,
    key_store: String,
    secrets: Vec<String>,
    /// The source of each text, and the text.
    printed: Vec<(String, String)>,
}

impl Search {
    fn new() -> Self {
        let directory = TempDir::new().unwrap();
        let path = directory.path();
        let valid = 0..jiff::Timestamp::now().as_second() + 365 * 24 * 3600;
        let authority = Authority::new("ca", valid.clone()).unwrap();
        let issued = authority.issue("node", &["127.0.0.1"], valid).unwrap();
        let key_store = issued.key_store().expose().to_owned();
        write(path, "node.pem", &key_store);
        write(path, "ca.pem", &authority.certificate());
        write(path, "keys.json", KEYS);
        write(path, "forged.jwt", &TOKEN.replace(".Xjdd", ".Yjdd"));
        succeed(
            path,
            "for it in old new; do openssl pkcs12 -export -in node.pem -passout pass:hunter2-$it -out $it.p12; done",
        );

        let ([client, controller], files) = (free_ports(), format!("file://{}", path.display()));
        let (address, provider) = (format!("127.0.0.1:{client}"), provider::start());
        let settings = format!(
            "{}log.dirs=data
            listeners=CLIENT://{address},CONTROLLER://127.0.0.1:{controller}
            controller.quorum.voters=1@127.0.0.1:{controller}
            sasl.oauthbearer.jwks.endpoint.url={files}/keys.json\n",
            expand(NODE)
        );
        write(path, "server.properties", &settings);
        let exports = format!(
            "export OTTLA_LOG=trace KAFKA_BOOTSTRAP_SERVERS={address} \
             KAFKA_OPTS=-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={provider},{files}/keys.json,{files}/forged.jwt\n"
        );
        // The forged token has the same end of the signature.
        let secrets = [MARK, BASIC, &TOKEN[TOKEN.len() - 40..]].into_iter();
        let secrets = secrets.chain(
            private_key(&key_store)
                .lines()
                .filter(|line| line.len() == 64),
        );
        let secrets = secrets.map(str::to_owned).collect();
        let mut search = Self {
            directory,
            provider,
            exports,
            address,
            key_store,
            secrets,
            printed: Vec::new(),
        };
        search.debug(&(authority, issued));
        search
    }

    fn path(&self) -> &Path {
        self.directory.path()
    }

    /// Runs a command, which must print `expected`.
    fn ottla(&mut self, line: &str, expected: &str) {
        let output = run(
            self.path(),
            &format!("{}timeout 60 ottla {line}", self.exports),
        )
        .1;
        assert!(output.contains(expected), "$ ottla {line}\n{output}");
        self.printed.push((line.to_owned(), output));
    }

    fn tool(&mut self, login: &str, line: &str, expected: &str) {
        write(self.path(), "client.properties", &format!("{TLS}{login}"));
        self.ottla(
            &format!("{line} --command-config client.properties"),
            expected,
        );
    }

    fn admin(&mut self, line: &str, expected: &str) {
        self.tool(&admin_login(), &expand(line), expected);
    }

    fn log_in(&mut self, login: &str, expected: &str) {
        self.tool(login, "topics --list", expected);
    }

    fn debug<T: Debug>(&mut self, value: &T) {
        self.printed
            .push((std::any::type_name::<T>().to_owned(), format!("{value:?}")));
    }

    /// Checks all printed texts for each secret: as text, as a list of bytes, and in hexadecimal.
    fn assert_nothing_is_found(&self) {
        let forms = self.secrets.iter().flat_map(|secret| {
            let hex = format!("{:02x?}", secret.as_bytes()).replace(['[', ']', ',', ' '], "");
            [secret.clone(), byte_list(secret.as_bytes()), hex]
        });
        let forms: Vec<String> = forms.collect();
        let mut leaks = Vec::new();
        for (source, text) in &self.printed {
            let lines = text
                .lines()
                .filter(|line| forms.iter().any(|form| line.contains(form)));
            leaks.extend(lines.map(|line| format!("{source}\n    {line}")));
        }
        assert!(leaks.is_empty(), "{}", leaks.join("\n"));
    }
}

fn byte_list(bytes: &[u8]) -> String {
    format!("{bytes:?}").replace(['[', ']'], "")
}

/// The PEM block of the private key in a key store.
fn private_key(key_store: &str) -> &str {
    let (begin, end) = ("-----BEGIN PRIVATE KEY-----", "-----END PRIVATE KEY-----");
    &key_store[key_store.find(begin).unwrap()..key_store.find(end).unwrap() + end.len()]
}

fn fail_to_start(search: &mut Search) {
    let settings = fs::read_to_string(search.path().join("server.properties")).unwrap();
    let plain = "@.plain.sasl.jaas.config=~.plain.PlainLoginModule";
    for (more, cause) in [
        (
            "ssl.keystore.password=hunter2-wrong".to_owned(),
            "ssl.keystore.password",
        ),
        (
            format!("{plain} required password=\"hunter2"),
            "sasl.jaas.config",
        ),
        (
            format!("{plain} required password=hunter2 hunter2;"),
            "sasl.jaas.config",
        ),
        (
            format!("{plain} required password=\"a\"hunter2\";"),
            "sasl.jaas.config",
        ),
        (format!("{plain} password=hunter2;"), "sasl.jaas.config"),
        (format!("{plain} required password=\nhunter2;"), "backslash"),
        (
            format!("ssl.keystore.key={}", private_key(&search.key_store)),
            "backslash",
        ),
    ] {
        write(
            search.path(),
            "broken.properties",
            &format!("{settings}{}", expand(&more)),
        );
        for command in ["check", "server-start"] {
            let line = format!("{command} broken.properties --override ottla.admin.listener=");
            search.ottla(&line, cause);
        }
    }
    for command in ["check", "server-start"] {
        let line = format!("{command} server.properties --override ssl.key.password:hunter2");
        search.ottla(&line, "Invalid command line");
    }
}

fn log_in_with_each_mechanism(search: &mut Search) {
    search.admin("topics --create --topic visible", "Created");
    search.admin(
        "configs --alter --user admin --add-config 'SCRAM-SHA-512=[password=hunter2-512]'",
        "Completed",
    );
    for (mechanism, password) in [
        ("PLAIN", "plain"),
        ("SCRAM-SHA-256", "256"),
        ("SCRAM-SHA-512", "512"),
    ] {
        search.log_in(
            &login(
                mechanism,
                &format!("username=admin password=hunter2-{password}"),
            ),
            "visible",
        );
        search.log_in(
            &login(mechanism, "username=admin password=hunter2-wrong"),
            REFUSED,
        );
    }
    search.log_in(
        &login("PLAIN", "username=nobody password=hunter2-plain"),
        REFUSED,
    );
    search.log_in(
        &login("PLAIN", "username=admin password=hunter2 hunter2"),
        "sasl.jaas.config",
    );
    let store = "ssl.keystore.location=old.p12\nssl.keystore.password=hunter2-wrong";
    search.log_in(&(admin_login() + store), "ssl.keystore.password");

    search.log_in(&oauth_login(&search.provider, "hunter2-client"), "visible");
    search.log_in(&oauth_login(&search.provider, "hunter2-wrong"), "401");
    let forged = format!("file://{}/forged.jwt", search.path().display());
    search.log_in(&oauth_login(&forged, "hunter2-client"), "invalid_token");
}

fn change_passwords(search: &mut Search) {
    let store = "configs --alter --broker 1 --add-config @.ssl.keystore.location=new.p12,@.ssl.keystore.password";
    search.admin(
        &format!("{store}=hunter2-wrong"),
        "Validation of dynamic config update",
    );
    search.admin(&format!("{store}=hunter2-new"), "Completed");
    for (change, expected) in [
        (
            "--broker 1 --add-config plugin.password=hunter2",
            "Completed",
        ),
        (
            "--broker 1 --add-config ssl.key.password=hunter2",
            "listener prefix",
        ),
        (
            "--broker 1 --add-config @.plain.sasl.jaas.config=hunter2",
            "jaas",
        ),
        (
            "--user admin --add-config 'SCRAM-SHA-256=[password=hunter2-next]'",
            "Completed",
        ),
        (
            "--user admin --add-config 'SCRAM-SHA-256=[pasword=hunter2]'",
            "Invalid credential",
        ),
        (
            "--user admin --add-config 'SCRAM-SHA-256=[iterations=1,password=hunter2]'",
            "terations",
        ),
    ] {
        search.admin(&format!("configs --alter {change}"), expected);
    }
    search.admin("configs --describe --user admin", "SCRAM-SHA-256");
    for options in ["", "--all", "--all --output json"] {
        search.admin(
            &format!("configs --describe --broker 1 {options}"),
            "ssl.keystore.password",
        );
    }
}

fn use_a_token(search: &mut Search) {
    search.admin(
        "delegation-tokens --create --max-life-time-period -1",
        "Created",
    );
    let created = search.printed.pop().unwrap().1;
    let mut row = created
        .trim_end()
        .lines()
        .last()
        .unwrap()
        .split_whitespace();
    let (id, hmac) = (row.next().unwrap(), row.next().unwrap());
    assert_eq!(hmac.len(), 88, "{created}");
    search.secrets.push(hmac.to_owned());
    let with = |id| {
        login(
            "SCRAM-SHA-256",
            &format!("username=\"{id}\" password=\"{hmac}\" tokenauth=true"),
        )
    };
    search.log_in(&with(id), "visible");
    search.log_in(&with("unknown"), REFUSED);
    search.tool(&with(id), "delegation-tokens --describe", "not allowed");
}

/// Formats the types of the client, and what it reads from the node.
async fn use_the_client(search: &mut Search) {
    let path = search.path().display();
    let tls = TLS.replace("ca.pem", &format!("{path}/ca.pem"));
    let tls =
        format!("{tls}ssl.keystore.location={path}/old.p12\nssl.keystore.password=hunter2-old\n");
    let properties = |login: &str| Properties::parse(format!("{tls}{login}").as_bytes()).unwrap();
    let config = ClientConfig::new(&search.address).unwrap();
    let connector =
        |login: &str| Connector::from(config.clone()).with_properties(properties(login).iter());
    let plain = connector(&admin_login()).unwrap();
    let admin = Admin::new(plain.clone());

    let tokens = admin.describe_delegation_tokens(&[]).await.unwrap();
    search.secrets.push(byte_list(&tokens[0].hmac));
    admin
        .renew_delegation_token(&tokens[0].hmac, -1)
        .await
        .unwrap();
    admin
        .expire_delegation_token(&tokens[0].hmac, -1)
        .await
        .unwrap();
    search.debug(&tokens);
    search.debug(
        &admin
            .expire_delegation_token(&tokens[0].hmac, -1)
            .await
            .unwrap_err(),
    );
    search.debug(
        &admin
            .describe_configs(&[ConfigResource::broker(1)])
            .await
            .unwrap(),
    );
    search.debug(&admin.describe_scram_credentials(&[]).await.unwrap());
    search.debug(&admin.cluster().node(1).await.unwrap());
    search.debug(&admin);
    search.debug(&Producer::new(plain.clone(), ProducerConfig::default()));
    search.debug(&Consumer::new(plain, ConsumerConfig::default()));

    let wrong = connector(&login(
        "SCRAM-SHA-512",
        "username=admin password=hunter2-wrong",
    ))
    .unwrap();
    search.debug(&wrong);
    search.debug(&Admin::new(wrong).list_topics().await.unwrap_err());
    search.debug(&connector(&login("PLAIN", "password=\"hunter2")).unwrap_err());
    search.debug(&AlterConfig::set(
        "listener.name.client.ssl.key.password",
        MARK,
    ));
    search.debug(&ScramChange::set(ScramMechanism::Sha256, 4096, MARK));
    let stores = properties("");
    search.debug(&Settings::from_properties(|key| stores.get(key)).unwrap());
}

fn format_the_configuration(search: &mut Search) {
    let file =
        Properties::decode(&fs::read(search.path().join("server.properties")).unwrap()).unwrap();
    let sources = Sources {
        file: Some(file),
        environment: vec![("KAFKA_SSL_KEY_PASSWORD".into(), MARK.into())],
        overrides: vec![("ssl.keystore.key".into(), search.key_store.clone())],
        ..Sources::default()
    };
    search.debug(&sources);
    let loaded = sources.load().unwrap();
    search.debug(&loaded.config.sasl());
    search.debug(&loaded.config.value("delegation.token.secret.key"));
    search.debug(&loaded);
    search.debug(&Alteration {
        key: "ssl.key.password".into(),
        op: AlterOp::Set,
        value: Some(MARK.into()),
    });

    let host = ottla_login::System::with_java_options(
        search.exports.rsplit("KAFKA_OPTS=").next().unwrap(),
    );
    let oauth =
        Properties::parse(oauth_login(&search.provider, "hunter2-client").as_bytes()).unwrap();
    let oauth = oauth
        .iter()
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .collect();
    search.debug(&ottla_client::sasl::Client::new(&oauth, &host.shared()).unwrap());
}

#[test]
fn no_secret_appears_in_logs_errors_debug_output_or_responses() {
    let mut search = Search::new();
    let format =
        "storage format -t MkU3OEVBNTcwNTJENDM2Qg -c server.properties --add-scram SCRAM-SHA-256";
    search.ottla(
        &format!("{format}=[name=admin,password=hunter2,hunter2]"),
        "equals sign",
    );
    search.ottla(
        &format!("{format}=[name=admin,password=hunter2-256]"),
        "storedKey=[hidden], serverKey=[hidden]",
    );
    fail_to_start(&mut search);

    let start = format!(
        "{}exec ottla server-start server.properties --override ottla.admin.listener=127.0.0.1:0",
        search.exports
    );
    let server = Server::spawn_with_listener(
        "CLIENT",
        shell(search.path(), &start),
        TempDir::new().unwrap(),
    );
    log_in_with_each_mechanism(&mut search);
    change_passwords(&mut search);
    use_a_token(&mut search);
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build();
    runtime.unwrap().block_on(use_the_client(&mut search));
    format_the_configuration(&mut search);

    let log = server.into_log();
    for expected in [" TRACE ", " DEBUG ", "Failed authentication"] {
        assert!(log.contains(expected), "no {expected:?} in\n{log}");
    }
    crate::audit::assert_no_debug_formatting(&log);
    search.printed.push(("the server's log".to_owned(), log));
    search.assert_nothing_is_found();
}
