//! `ottla users`: creates, lists, describes and deletes users, and changes their passwords.

mod show;

use std::{ffi::OsString, path::PathBuf};

use clap::{Args, CommandFactory as _, Parser, Subcommand};
use ottla_client::{
    Admin, Secret,
    admin::{
        acls::{AclFilter, Permission},
        credentials::ScramMechanism,
        quotas::EntityType,
    },
};
use ottla_operations::{
    cluster_file::Password,
    user_names,
    users::{self, Account, Indispensable},
};
use ottla_types::text::{Escaped, Quoted, joined, shell_word};

use crate::{
    args::{
        suggest::closest,
        syntax::{Syntax, parse_clap},
    },
    io::Io,
    java::exception::Exception,
    print::{output::Format, report},
    shared::{connect, password, random::random_uuid, runtime},
};

pub(crate) const SYNTAX: Syntax = Syntax::Clap(Arguments::command);

/// Create, list, describe and delete users, and change their passwords
///
/// A user is a name that has a SCRAM password, an ACL or a quota. Passwords never appear on the command line: the tool asks
/// for them on a terminal, and otherwise reads standard input.
#[derive(Debug, Parser)]
#[command(name = "users", bin_name = "ottla users", after_help = EXAMPLES)]
struct Arguments {
    #[command(subcommand)]
    action: Action,
}

const EXAMPLES: &str = "Examples:
  ottla users create checkout
  ottla users create checkout-2 --like checkout --password-file new.txt
  ottla users describe checkout
  ottla users delete checkout";

#[derive(Debug, Subcommand)]
enum Action {
    /// List the users
    List {
        /// The format of the list
        #[arg(long, value_enum, value_name = "FORMAT", default_value_t)]
        output: Format,
        #[command(flatten)]
        connection: connect::Connection,
    },
    /// Show a user's rights, quotas, delegation tokens and connections
    Describe {
        /// The name, without User:
        name: String,
        /// The format of the description
        #[arg(long, value_enum, value_name = "FORMAT", default_value_t)]
        output: Format,
        #[command(flatten)]
        connection: connect::Connection,
    },
    /// Create a user with a SCRAM password
    Create {
        /// The name, without User:
        name: String,
        /// The mechanism. The default is that of your own SCRAM login, or else SCRAM-SHA-512
        #[arg(long, value_name = "MECHANISM", value_parser = mechanism)]
        mechanism: Option<ScramMechanism>,
        /// Copy the ACLs and quotas of this user, to rotate a password without failed requests
        #[arg(long, value_name = "USER")]
        like: Option<String>,
        #[command(flatten)]
        source: Source,
        #[command(flatten)]
        connection: connect::Connection,
    },
    /// Change a user's password. Clients with the old one are refused from then on
    Password {
        /// The name, without User:
        name: String,
        /// Go on although the nodes may log in as this user
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        source: Source,
        #[command(flatten)]
        connection: connect::Connection,
    },
    /// Delete a user's password, ACLs, quotas and delegation tokens
    Delete {
        /// The name, without User:
        name: String,
        /// Only show the things that would be deleted
        #[arg(long)]
        dry_run: bool,
        /// Go on although the nodes may log in as this user
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        connection: connect::Connection,
    },
}

#[derive(Debug, Args)]
struct Source {
    /// Read the password from this file
    #[arg(long, value_name = "FILE")]
    password_file: Option<PathBuf>,
    /// Read the password from the environment variable with this name
    #[arg(long, value_name = "NAME", conflicts_with = "password_file")]
    password_env: Option<String>,
}

fn mechanism(text: &str) -> Result<ScramMechanism, &'static str> {
    ScramMechanism::of_mechanism(&text.to_ascii_uppercase())
        .ok_or("it must be SCRAM-SHA-256 or SCRAM-SHA-512")
}

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, mut io: Io) -> i32 {
    let action = match parse_clap::<Arguments>(arguments, &io) {
        Ok(arguments) => arguments.action,
        Err(code) => return code,
    };
    let (Action::List { connection, .. }
    | Action::Describe { connection, .. }
    | Action::Create { connection, .. }
    | Action::Password { connection, .. }
    | Action::Delete { connection, .. }) = &action;
    let admin = match connection.admin(&io.err) {
        Ok(admin) => admin,
        Err(exception) => return report::plain(&io, &exception),
    };
    // The password is read before the runtime starts, which reports a command that waits for long.
    let password = match &action {
        Action::Create { source, .. } | Action::Password { source, .. } => source.read(&mut io),
        _ => Ok(Secret::new("")),
    };
    runtime::run(&io, async {
        let done = async { perform(&action, &admin, &password?, &io).await };
        done.await
            .map_or_else(|exception| report::plain(&io, &exception), |()| 0)
    })
}

impl Source {
    fn read(&self, io: &mut Io) -> Result<Secret, Exception> {
        let file = self.password_file.clone().map(Password::File);
        if let Some(source) = file.or_else(|| self.password_env.clone().map(Password::Variable)) {
            return Ok(password::of(&source)?);
        }
        if !io.interactive {
            return Ok(password::of_stream(&mut io.input, "standard input")?);
        }
        let ask = |prompt| {
            rpassword::prompt_password(prompt).map_err(|it| Exception::of_file("the terminal", &it))
        };
        let typed = ask("Password: ")?;
        match typed == ask("Password, again: ")? {
            true => Ok(password::of_text(&typed)?),
            false => Err(Exception::illegal_argument(
                "The two passwords differ. Nothing has changed.",
            )),
        }
    }
}

async fn perform(
    action: &Action,
    admin: &Admin,
    password: &Secret,
    io: &Io,
) -> Result<(), Exception> {
    match action {
        Action::List { output, .. } => {
            show::list(&Account::all(admin).await?, *output, io);
            Ok(())
        }
        Action::Describe { name, output, .. } => {
            show::describe(admin, &find(admin, name).await?, *output, io).await
        }
        Action::Create {
            name,
            mechanism,
            like,
            ..
        } => {
            let mechanism = mechanism.unwrap_or_else(|| users::default_mechanism(admin));
            create(admin, name, like.as_deref(), mechanism, password, io).await
        }
        Action::Password { name, force, .. } => {
            change_password(admin, name, password, *force, io).await
        }
        Action::Delete {
            name,
            dry_run,
            force,
            ..
        } => delete(admin, name, *dry_run, *force, io).await,
    }
}

/// The account of `name`. A user who has only delegation tokens has an empty one.
async fn find(admin: &Admin, name: &str) -> Result<Account, Exception> {
    let mut all = Account::all(admin).await?;
    if let Some(account) = all.remove(name) {
        return Ok(account);
    }
    user_names::check(name).map_err(Exception::illegal_argument)?;
    if users::tokens(admin, name)
        .await?
        .is_some_and(|it| !it.is_empty())
    {
        return Ok(Account {
            name: name.to_owned(),
            ..Account::default()
        });
    }
    let hint = closest(name, all.keys().map(String::as_str));
    let hint = hint
        .map(|it| format!(" Did you mean {}?", Quoted(it)))
        .unwrap_or_default();
    Err(Exception::illegal_argument(format!(
        "The user {} has no password, ACL or quota.{hint}",
        Quoted(name)
    )))
}

async fn indispensable(admin: &Admin) -> Result<Indispensable, Exception> {
    Ok(Indispensable::load(admin, &format!("ottla-users-{}", random_uuid()?)).await?)
}

/// Fails if the nodes may log in as `name`, unless that `is_accepted`.
fn spare_nodes(logins: &Indispensable, name: &str, is_accepted: bool) -> Result<(), Exception> {
    let refusal = logins.node_refusal(name).filter(|_| !is_accepted);
    refusal.map_or(Ok(()), |it| Err(Exception::illegal_argument(it)))
}

async fn create(
    admin: &Admin,
    name: &str,
    like: Option<&str>,
    mechanism: ScramMechanism,
    password: &Secret,
    io: &Io,
) -> Result<(), Exception> {
    user_names::check_for_scram(name).map_err(Exception::illegal_argument)?;
    if name == "*" {
        return Err(Exception::illegal_argument(
            "The name * stands for all users. Choose another.",
        ));
    }
    if users::credentials(admin).await?.contains_key(name) {
        return Err(Exception::illegal_argument(format!(
            "The user {} exists already. To change its password, run `ottla users password {}`.",
            Escaped(name),
            shell_word(name)
        )));
    }
    // The password comes last, so that a command that has failed can be repeated.
    if let Some(model) = like {
        let mut account = find(admin, model).await?;
        if account.acls.is_empty() && admin.enforced_acls(&AclFilter::default()).await?.is_some() {
            return Err(Exception::illegal_argument(format!(
                "{} has no ACLs to copy. If it is a super user, create the new user without --like, and add it to super.users.",
                Escaped(model)
            )));
        }
        let unknown = "--like needs DescribeConfigs on the cluster, to read the quotas.";
        let all_quotas = account
            .quotas
            .ok_or_else(|| Exception::illegal_argument(unknown))?;
        account
            .acls
            .iter_mut()
            .for_each(|it| it.principal = format!("User:{name}"));
        users::grant(admin, &account.acls).await?;
        for quotas in all_quotas {
            let entity = quotas.entity.and(EntityType::User, Some(name.to_owned()));
            let values = Vec::from_iter(
                quotas
                    .values
                    .iter()
                    .map(|(key, value)| (&**key, Some(*value))),
            );
            admin.alter_quotas(&entity, &values).await?;
        }
    }
    users::set_password(admin, name, &[mechanism], password.expose()).await?;
    let rights = like.map(|it| format!(", with the ACLs and quotas of {}", Escaped(it)));
    io.out.line(format_args!(
        "Created the user {} for {}{}.",
        Escaped(name),
        mechanism.mechanism_name(),
        rights.unwrap_or_default()
    ));
    Ok(())
}

async fn change_password(
    admin: &Admin,
    name: &str,
    password: &Secret,
    is_forced: bool,
    io: &Io,
) -> Result<(), Exception> {
    let Some(mechanisms) = users::credentials(admin).await?.remove(name) else {
        return Err(Exception::illegal_argument(format!(
            "The user {} has no password. To give it one, run `ottla users create {}`.",
            Escaped(name),
            shell_word(name)
        )));
    };
    let logins = indispensable(admin).await?;
    spare_nodes(&logins, name, is_forced)?;
    // A change of the caller's own credential ends its connections, so that one goes last.
    let mut mechanisms = Vec::from_iter(mechanisms);
    mechanisms.sort_by_key(|it| *it == users::default_mechanism(admin));
    users::set_password(admin, name, &mechanisms, password.expose()).await?;
    let names = joined(mechanisms.iter().map(|it| it.mechanism_name()));
    io.out.line(format_args!(
        "Changed the password of {} for {names}.",
        Escaped(name)
    ));
    if logins.is_caller(name) {
        io.err.line("note: That is your own login. Put the new password into your profile or properties file.");
    }
    Ok(())
}

async fn delete(
    admin: &Admin,
    name: &str,
    is_dry_run: bool,
    is_forced: bool,
    io: &Io,
) -> Result<(), Exception> {
    let account = find(admin, name).await?;
    if account.mechanisms.is_empty()
        && account
            .acls
            .iter()
            .any(|it| it.permission == Permission::DENY)
    {
        return Err(Exception::illegal_argument(format!(
            "{} has no password here, so it can still log in by other means, and would gain access without its DENY. \
             To remove its ACLs anyway, run `ottla acls revoke --principal {}`.",
            Escaped(name),
            shell_word(&format!("User:{name}"))
        )));
    }
    let logins = indispensable(admin).await?;
    if logins.is_caller(name) {
        let text = format!(
            "You are logged in as {}. Delete it as another user.",
            Escaped(name)
        );
        return Err(Exception::illegal_argument(text));
    }
    spare_nodes(&logins, name, is_forced || account.mechanisms.is_empty())?;
    let tokens = users::tokens(admin, name).await?;
    let parts = show::parts(&account, tokens.as_deref());
    if is_dry_run {
        io.out.text(format!(
            "This would delete the user {}:\n{parts}",
            Escaped(name)
        ));
        return Ok(());
    }
    account.delete(admin).await.map_err(|error| {
        report::own_words(error).with_remedy(
            "A part of the user may be deleted. `ottla users describe` shows the rest.",
        )
    })?;
    io.out
        .text(format!("Deleted the user {}:\n{parts}", Escaped(name)));
    Ok(())
}
