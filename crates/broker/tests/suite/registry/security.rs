//! Logins and rights.

use ottla_broker::{Broker, SecurityProtocol};
use ottla_client::{
    Admin, ClientConfig, Connector,
    admin::acls::{Acl, AclOperation, PatternType, Permission, ResourceType},
    sasl::Mechanism,
};
use ottla_tls::{Authority, TrustStore};
use serde_json::{Value, json};

use super::{Client, admin, block_on};

#[test]
fn clients_log_in_over_tls_and_have_the_rights_of_their_topics() {
    let authority = Authority::new("authority", 0..4_000_000_000).unwrap();
    let issued = authority
        .issue("node", &["127.0.0.1"], 0..4_000_000_000)
        .unwrap();
    let directory = tempfile::TempDir::new().unwrap();
    let key_store = directory.path().join("node.pem");
    std::fs::write(&key_store, issued.key_store().expose()).unwrap();
    let users = "org.apache.kafka.common.security.plain.PlainLoginModule required user_admin=pencil user_guest=crayon;";
    let cluster = Broker::builder()
        .schema_registry()
        .security_protocol(SecurityProtocol::SaslSsl)
        .set("ssl.keystore.type", "PEM")
        .set("ssl.keystore.location", key_store.display())
        .set("sasl.enabled.mechanisms", "PLAIN")
        .set("listener.name.sasl_ssl.plain.sasl.jaas.config", users)
        .set(
            "authorizer.class.name",
            "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        )
        .set("super.users", "User:ANONYMOUS;User:admin")
        .start()
        .unwrap();
    let mut nobody = Client::of(&cluster, 1);
    assert!(nobody.url.starts_with("https://"));
    nobody.tls.trust_store = Some(TrustStore::Pem(authority.certificate()));
    let with = |basic: &str| Client {
        authorization: Some(format!("Basic {basic}")),
        ..nobody.clone()
    };
    // admin:pencil, guest:crayon and admin:crayon.
    let [admin, guest, impostor] =
        ["YWRtaW46cGVuY2ls", "Z3Vlc3Q6Y3JheW9u", "YWRtaW46Y3JheW9u"].map(with);

    let secret = admin.registered("salaries-value", "secret");
    assert_eq!(
        [&nobody, &impostor].map(|it| it.get("/subjects").0),
        [401, 401]
    );
    assert_eq!(guest.register("orders-value", "order").0, 403);

    block_on(async {
        let connector = Connector::from(ClientConfig::new(cluster.bootstrap_servers()).unwrap());
        let connector = connector.with_tls(&nobody.tls).unwrap().with_password(
            Mechanism::Plain,
            "admin",
            "pencil",
        );
        let pattern = (ResourceType::TOPIC, "orders", PatternType::LITERAL);
        let acl = Acl::new(
            pattern,
            ("User:guest", "*"),
            AclOperation::WRITE,
            Permission::ALLOW,
        );
        let pattern = (ResourceType::TOPIC, "tuned", PatternType::LITERAL);
        let alter = Acl::new(
            pattern,
            ("User:guest", "*"),
            AclOperation::ALTER_CONFIGS,
            Permission::ALLOW,
        );
        Admin::new(connector.unwrap())
            .create_acls(&[alter, acl])
            .await
            .unwrap();
    });
    // The broker applies the ACL shortly after the controller.
    assert!((0..10_000).any(|_| guest.register("orders-value", "order").0 == 200));
    assert_eq!(guest.get("/subjects"), (200, json!(["orders-value"])));
    assert!(!guest.get("/schemas").1.to_string().contains("secret"));
    let level = json!({"compatibility": "NONE"});
    assert_eq!(guest.call("PUT", "/config/tuned-value", &level).0, 200);
    for (method, path, body) in [
        (
            "GET",
            &*format!("/schemas/ids/{}", secret["id"]),
            &Value::Null,
        ),
        (
            "GET",
            &format!("/schemas/guids/{}", secret["guid"].as_str().unwrap()),
            &Value::Null,
        ),
        ("GET", "/subjects/salaries-value/versions/1", &Value::Null),
        ("DELETE", "/subjects/orders-value", &Value::Null),
        ("PUT", "/config/orders-value", &level),
        ("PUT", "/config/salaries-value", &level),
        ("GET", "/config/tuned-value", &Value::Null),
        ("PUT", "/config", &level),
    ] {
        assert_eq!(guest.call(method, path, body).0, 403, "{method} {path}");
    }
}

#[test]
fn a_registry_that_cannot_protect_its_ids_gives_out_no_first_one() {
    let cluster = Broker::builder()
        .schema_registry()
        .set(
            "authorizer.class.name",
            "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        )
        .set("allow.everyone.if.no.acl.found", true)
        .start()
        .unwrap();
    let pattern = (ResourceType::TOPIC, "_schemas", PatternType::LITERAL);
    let acls = [
        (AclOperation::ALL, Permission::ALLOW),
        (AclOperation::ALTER_CONFIGS, Permission::DENY),
    ]
    .map(|(operation, permission)| Acl::new(pattern, ("User:*", "*"), operation, permission));
    block_on(async { admin(&cluster).create_acls(&acls).await.unwrap() });
    let client = Client::of(&cluster, 1);
    let mut answers = (0..8).map(|_| client.register("a", "x").1);
    let answer = answers.find(|it| it["error_code"] != 50002).unwrap();
    assert!(
        answer.to_string().contains("lacks AlterConfigs"),
        "{answer}"
    );
}
