//! SCRAM users. A password is read from the body of a POST, salted, and never shown or stored.

use askama::Template;
use axum::response::Response;
use ottla_client::admin::credentials::{ScramChange, ScramMechanism};
use ottla_operations::{
    cluster_file::{operation_name, resource_text},
    user_names,
    users::{Account, ITERATIONS},
};

use super::lockout;
use crate::{
    Peers,
    change::{Change, Done},
    error::{Error, Result},
    form::Fields,
    format,
    outcomes::require_all,
    ui::{Frame, Listing, Options, Section, SortKey, render},
    urls,
    visit::Visit,
};

const PATH: &str = "/security/users";

const MECHANISMS: [ScramMechanism; 2] = [ScramMechanism::Sha512, ScramMechanism::Sha256];

/// The most bytes of a name or a password.
const MAX_LENGTH: usize = 1024;

/// The mechanisms of a user, with their iteration counts.
type Credentials = Vec<(ScramMechanism, i32)>;

#[derive(Template)]
#[template(path = "security/users.html")]
struct ListPage {
    frame: Frame,
    list: Listing,
    rows: Result<Vec<Row>>,
    unknown_users: String,
}

struct Row {
    name: String,
    credentials: Result<Credentials>,
    /// The nodes to which the console's node logs in as this user.
    peers: Vec<Peers>,
}

impl Row {
    fn link(&self, action: &str) -> String {
        urls::with_query(&format!("{PATH}/{action}"), [("user", &*self.name)])
    }

    fn acls_link(&self) -> String {
        urls::with_query(
            "/security",
            [("principal", &*format!("User:{}", self.name))],
        )
    }
}

pub(super) async fn list(visit: Visit) -> Result<Response> {
    let mut list = visit.listing("name");
    let users = visit.admin().describe_scram_credentials(&[]).await;
    let rows = users.map_err(Error::from).map(|mut users| {
        users.retain(|user| list.matches(&user.name));
        list.sort(&mut users, |user, _| SortKey::Text(&user.name));
        let rows = list.page(users).into_iter().map(|user| Row {
            peers: visit
                .settings
                .node
                .iter()
                .flat_map(|it| it.peers_of(&user.name))
                .collect(),
            name: user.name,
            credentials: user.credentials.map_err(Error::from),
        });
        rows.collect()
    });
    render(&ListPage {
        frame: visit.frame(Section::Security, "Users"),
        list,
        rows,
        unknown_users: lockout::unknown_users(&visit),
    })
}

#[derive(Template)]
#[template(path = "security/user.html")]
struct FormPage<'a> {
    frame: Frame,
    is_new: bool,
    name: &'a str,
    mechanisms: Options,
    /// The warning for a user that the node logs in with.
    lockout: Option<String>,
    unknown_users: String,
}

/// The user whose password changes, or `None` for a new user.
fn edited(visit: &Visit) -> Option<&str> {
    visit.query.all("user").next()
}

fn title(visit: &Visit) -> &'static str {
    if edited(visit).is_some() {
        "Change password"
    } else {
        "Create user"
    }
}

pub(super) async fn form(visit: Visit) -> Result<Response> {
    let edited = edited(&visit);
    let typed = visit.typed();
    // Only visitors who may list the users learn which of them the node uses.
    if let Some(name) = edited {
        existing_credentials(&visit, name).await?;
    }
    render(&FormPage {
        frame: visit.frame(Section::Security, title(&visit)),
        is_new: edited.is_none(),
        name: edited.unwrap_or_else(|| typed.text("name")),
        mechanisms: Options::new(
            MECHANISMS.map(ScramMechanism::mechanism_name),
            typed.text("mechanism"),
        ),
        lockout: edited.and_then(|name| lockout::of_user(&visit, name)),
        unknown_users: lockout::unknown_users(&visit),
    })
}

async fn credentials_of(visit: &Visit, name: &str) -> Result<Credentials> {
    let mut users = visit
        .admin()
        .describe_scram_credentials(&[name.to_owned()])
        .await?;
    Ok(users
        .pop()
        .map(|it| it.credentials)
        .transpose()?
        .unwrap_or_default())
}

async fn existing_credentials(visit: &Visit, name: &str) -> Result<Credentials> {
    let credentials = credentials_of(visit, name).await?;
    if credentials.is_empty() {
        return Err(Error::not_found(format!("The user {name} does not exist.")));
    }
    Ok(credentials)
}

fn password(form: &Fields) -> Result<&str> {
    let password = form.text("password");
    if password.is_empty() || password.len() > MAX_LENGTH {
        return Err(
            Error::invalid(format!("A password has 1 to {MAX_LENGTH} bytes.")).at("password"),
        );
    }
    if password != form.text("repeated") {
        return Err(Error::invalid("The two passwords differ.").at("repeated"));
    }
    Ok(password)
}

pub(super) async fn save(visit: Visit, form: Fields) -> Result<Response> {
    let visit = &visit;
    let password = password(&form)?;
    let (name, credentials, message) = if let Some(name) = edited(visit) {
        user_names::check_for_scram(name).map_err(Error::invalid)?;
        // Each mechanism has its own credential. One that stayed would still accept the old password.
        let credentials = existing_credentials(visit, name).await?;
        if lockout::of_user(visit, name).is_some() && form.text("phrase") != name {
            return Err(Error::invalid(format!("Type {name} to confirm.")).at("phrase"));
        }
        (
            name,
            credentials,
            format!("Changed the password of {name}."),
        )
    } else {
        let name = form.get("name").filter(|it| it.len() <= MAX_LENGTH);
        let name = name.ok_or_else(|| {
            Error::invalid(format!("A name has 1 to {MAX_LENGTH} bytes.")).at("name")
        })?;
        user_names::check_for_scram(name).map_err(|it| Error::invalid(it).at("name"))?;
        let mechanism = ScramMechanism::of_mechanism(form.text("mechanism"));
        let mechanism = mechanism.ok_or_else(|| Error::invalid("Choose a mechanism."))?;
        if !credentials_of(visit, name).await?.is_empty() {
            return Err(Error::invalid(format!(
                "The user {name} already exists. Change the password instead."
            ))
            .at("name"));
        }
        (
            name,
            vec![(mechanism, ITERATIONS)],
            format!("Created the user {name}."),
        )
    };
    let command = match (edited(visit), credentials.first()) {
        (None, Some((mechanism, _))) => {
            (visit.command("users create")).option("--mechanism", mechanism.mechanism_name())
        }
        _ => visit.command("users password"),
    };
    let change = Change::new(Section::Security, title(visit), PATH)
        .fact("User", name)
        .command(command.arg("--").arg(name));
    let mut updates = Vec::new();
    for (mechanism, iterations) in credentials {
        updates.push((mechanism, ScramChange::set(mechanism, iterations, password)));
    }
    change
        .apply(visit, alter(visit, name, updates, message))
        .await
}

/// Sends one request for each mechanism, as Kafka requires.
async fn alter(
    visit: &Visit,
    name: &str,
    updates: Vec<(ScramMechanism, ScramChange)>,
    message: String,
) -> Result<Done> {
    let mut results = Vec::new();
    for (mechanism, update) in updates {
        let result = visit.admin().alter_scram_credentials(name, &[update]).await;
        results.push((mechanism.mechanism_name(), result));
    }
    require_all(results)?;
    Ok(Done::new(message, PATH))
}

pub(super) async fn delete(visit: Visit, form: Fields) -> Result<Response> {
    let name = visit.query.text("user");
    let mut change = Change::new(Section::Security, "Delete user", PATH).fact("User", name);
    change = match lockout::of_user(&visit, name) {
        Some(warning) => change.warning(warning).confirm_by_typing(name),
        None => change.unchecked(lockout::unknown_users(&visit)),
    };
    change = change.destructive(
        "The user's password, ACLs, quotas and delegation tokens are deleted. Ottla also closes the user's connections, which \
         Apache Kafka does not.",
    );
    if visit.session.user.as_deref() == Some(name) {
        change = change.warning("You are logged in as this user.");
    }
    let account = Account::all(visit.admin()).await?.remove(name);
    let account =
        account.ok_or_else(|| Error::not_found(format!("The user {name} does not exist.")))?;
    for mechanism in &account.mechanisms {
        change = change.fact("Credential", mechanism.mechanism_name());
    }
    change = change
        .fact("ACLs", account.acls.len())
        .table(
            &["Permission", "Operation", "Resource"],
            account.acls.iter().map(|it| {
                vec![
                    it.permission.to_string(),
                    operation_name(it.operation),
                    resource_text(it),
                ]
            }),
        )
        .command(visit.command("users delete").arg("--").arg(name));
    change = match &account.quotas {
        Some(quotas) => change.fact(
            "Quotas",
            quotas.iter().map(|it| it.values.len()).sum::<usize>(),
        ),
        None => change.unchecked("The user's quotas stay, since you may not read them."),
    };
    let action = async {
        account.delete(visit.admin()).await?;
        Ok(Done::new(format!("Deleted the user {name}."), PATH))
    };
    change.run(&visit, &form, action).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_is_taken_as_typed_and_is_in_no_error() {
        let check = |query: &str| {
            password(&Fields::decode(query.as_bytes()))
                .map(str::to_owned)
                .map_err(|it| it.message)
        };
        assert_eq!(
            check("password=+s3cret&repeated=+s3cret").as_deref(),
            Ok(" s3cret")
        );
        assert_eq!(
            check("password=s3cret&repeated=s3cre"),
            Err("The two passwords differ.".to_owned())
        );
        assert!(check("password=&repeated=").is_err());
    }
}
