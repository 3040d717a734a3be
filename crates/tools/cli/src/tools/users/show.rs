//! Prints users.

use std::collections::BTreeMap;

use ottla_client::{
    Admin,
    admin::{
        acls::{Acl, AclFilter},
        quotas::{EntityType, Quotas},
        tokens::DelegationToken,
    },
};
use ottla_operations::{
    clients::{Client, Listing},
    cluster_file::{Subject, with_unit},
    users::{self, Account},
};
use ottla_types::text::{Escaped, counted, joined, utc};
use serde_json::{Value, json};

use crate::{
    io::Io,
    java::exception::Exception,
    print::{
        columns,
        output::{self, Format},
    },
    tools::acls,
};

fn mechanisms(account: &Account) -> Vec<&'static str> {
    account
        .mechanisms
        .iter()
        .map(|it| it.mechanism_name())
        .collect()
}

fn document(account: &Account) -> Value {
    let quota = |it: &Quotas| {
        let mut document = json!({"limits": Value::from_iter(it.values.iter().cloned())});
        if let Some(client_id) = it.entity.names.get(&EntityType::ClientId) {
            document["clientId"] = json!(client_id);
        }
        document
    };
    json!({
        "name": account.name,
        "mechanisms": mechanisms(account),
        "acls": Value::from_iter(account.acls.iter().map(acls::document)),
        "quotas": account.quotas.as_ref().map(|all| Value::from_iter(all.iter().map(quota))),
    })
}

pub(super) fn list(accounts: &BTreeMap<String, Account>, format: Format, io: &Io) {
    if format == Format::Json {
        return output::json(&io.out, &accounts.values().map(document).collect());
    }
    let rows = accounts.values().map(|account| {
        let password = Some(joined(mechanisms(account))).filter(|it| !it.is_empty());
        let quotas = account
            .quotas
            .as_ref()
            .map(|all| all.iter().map(|it| it.values.len()).sum::<usize>());
        [
            account.name.clone(),
            password.unwrap_or_else(|| "none".to_owned()),
            account.acls.len().to_string(),
            quotas.map_or_else(|| "unknown".to_owned(), |it| it.to_string()),
        ]
    });
    io.out.text(columns::aligned(
        &["USER", "PASSWORD", "ACLS", "QUOTAS"],
        rows,
    ));
}

/// A label with its lines below each other.
fn section(label: &str, lines: impl IntoIterator<Item = String>) -> String {
    let lines = Vec::from_iter(lines).join(&format!("\n{:15}", ""));
    format!(
        "  {label:13}{}\n",
        if lines.is_empty() { "none" } else { &lines }
    )
}

fn quota_line(quotas: &Quotas) -> String {
    let subject = Subject::Quota(quotas.entity.clone());
    let values = quotas.values.iter();
    let values = joined(
        values.map(|(key, it)| format!("{key} {}", with_unit(&subject, key, &it.to_string()))),
    );
    match quotas.entity.names.get(&EntityType::ClientId) {
        None => values,
        Some(None) => format!("{values}, for each client id"),
        Some(Some(id)) => format!("{values}, for the client id {}", Escaped(id)),
    }
}

/// The lines about everything that the cluster stores for a user.
pub(super) fn parts(account: &Account, tokens: Option<&[DelegationToken]>) -> String {
    let token = |it: &DelegationToken| {
        format!("{}, until {}", Escaped(&it.id), utc(it.expiry_timestamp_ms))
    };
    let tokens = match tokens {
        Some(tokens) => tokens.iter().map(token).collect(),
        None => vec!["unknown, since only a client that has logged in may list them".to_owned()],
    };
    let quotas = match &account.quotas {
        Some(quotas) => quotas.iter().map(quota_line).collect(),
        None => vec!["unknown and untouched, since you may not read quotas".to_owned()],
    };
    [
        section(
            "Password",
            mechanisms(account).into_iter().map(str::to_owned),
        ),
        section("Rights", acls::in_words(&account.acls)),
        section("Quotas", quotas),
        section("Tokens", tokens),
    ]
    .concat()
}

pub(super) async fn describe(
    admin: &Admin,
    account: &Account,
    format: Format,
    io: &Io,
) -> Result<(), Exception> {
    let tokens = users::tokens(admin, &account.name).await?;
    let filter = AclFilter {
        principal: Some("User:*".to_owned()),
        ..AclFilter::default()
    };
    let shared: Option<Vec<Acl>> = admin.enforced_acls(&filter).await?;
    if shared.is_none() {
        io.err
            .line("note: The cluster has no authorizer, so it allows everything.");
    }
    let shared = shared.unwrap_or_default();
    let listing = Listing::load(admin).await;
    let principal = format!("User:{}", account.name);
    let clients = listing.as_ref().map(|listing| {
        listing
            .unanswered
            .iter()
            .for_each(|it| io.err.line(format_args!("warning: {it}")));
        Vec::from_iter(
            listing
                .clients
                .iter()
                .filter(|it| it.identity.user == principal),
        )
    });
    if format == Format::Json {
        let client = |it: &&Client| json!({"address": it.identity.address, "clientId": it.identity.client_id, "library": it.identity.software(), "connections": it.connections.len()});
        let token =
            |it: &DelegationToken| json!({"id": it.id, "expiryTimestamp": it.expiry_timestamp_ms});
        let mut document = document(account);
        document["aclsOfAllUsers"] = shared.iter().map(acls::document).collect();
        document["tokens"] = json!(tokens.map(|all| Value::from_iter(all.iter().map(token))));
        document["clients"] = match clients {
            Ok(clients) => clients.iter().map(client).collect(),
            Err(error) => {
                io.err
                    .line(format_args!("note: The connections are unknown: {error}"));
                Value::Null
            }
        };
        output::json(&io.out, &document);
        return Ok(());
    }
    let client = |it: &&Client| {
        let (address, id) = (
            Escaped(&it.identity.address),
            Escaped(&it.identity.client_id),
        );
        format!(
            "{} from {address}, client id {id} ({})",
            counted(it.connections.len(), "connection"),
            Escaped(it.identity.software())
        )
    };
    let connections = match clients {
        Ok(clients) => clients.iter().map(client).collect(),
        Err(error) => vec![format!("unknown: {}", Escaped(error))],
    };
    let of_everybody = (!shared.is_empty()).then(|| section("As User:*", acls::in_words(&shared)));
    io.out.text(format!(
        "User {}\n{}{}{}",
        Escaped(&account.name),
        parts(account, tokens.as_deref()),
        of_everybody.unwrap_or_default(),
        section("Connected", connections)
    ));
    Ok(())
}
