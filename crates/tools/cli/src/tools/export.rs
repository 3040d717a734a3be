//! `ottla export`: prints a cluster as the file that `ottla apply` reads.

use std::{
    collections::{BTreeMap, BTreeSet},
    ffi::OsString,
};

use clap::{CommandFactory as _, Parser, builder::NonEmptyStringValueParser};
use ottla_client::{
    Admin, ClientError,
    admin::{acls::AclFilter, credentials::ScramMechanism},
};
use ottla_operations::{
    cluster_file::{ClusterFile, Owns, Password, SCHEMA, User},
    users,
};
use ottla_types::text::{Escaped, joined};

use crate::{
    args::syntax::{Syntax, parse_clap},
    io::Io,
    java::exception::Exception,
    print::report,
    shared::{cluster_state, connect, runtime},
};

pub(crate) const SYNTAX: Syntax = Syntax::Clap(Arguments::command);

/// Print the topics, users, ACLs, quotas and settings as a file for `ottla apply`
///
/// The file is sorted, and has no defaults, secrets or system topics. Without --prefix, the command fails if your rights
/// may hide a part of the cluster.
#[derive(Debug, Parser)]
#[command(name = "export", bin_name = "ottla export", after_help = EXAMPLES)]
struct Arguments {
    /// Only the topics, groups, users and rights whose names begin with this. It can be repeated
    #[arg(long, value_name = "PREFIX", value_parser = NonEmptyStringValueParser::new())]
    prefix: Vec<String>,
    /// Print the JSON Schema of the file, for editors, without contacting a cluster
    #[arg(long, conflicts_with = "prefix")]
    schema: bool,
    #[command(flatten)]
    connection: connect::Connection,
}

const EXAMPLES: &str = "Examples:
  ottla export > cluster.yaml
  ottla export --prefix shop. > shop.yaml";

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let arguments: Arguments = match parse_clap(arguments, &io) {
        Ok(arguments) => arguments,
        Err(code) => return code,
    };
    if arguments.schema {
        io.out.text(SCHEMA);
        return 0;
    }
    runtime::run(&io, async {
        let exported = export(&arguments, &io).await;
        exported.map_or_else(|exception| report::plain(&io, &exception), |()| 0)
    })
}

async fn export(arguments: &Arguments, io: &Io) -> Result<(), Exception> {
    let admin = arguments.connection.admin(&io.err)?;
    let prefixes = arguments.prefix.iter();
    let prefixes = BTreeSet::from_iter(prefixes.map(|it| it.trim_end_matches('*').to_owned()));
    let export = Export {
        admin: &admin,
        owns: Owns {
            prefixes: Some(prefixes).filter(|it| !it.is_empty()),
        },
        io,
    };
    let file = export.read().await?;
    let text = file.to_yaml();
    io.out
        .text(text.map_err(|error| Exception::illegal_argument(error.to_string()))?);
    Ok(())
}

struct Export<'a> {
    admin: &'a Admin,
    owns: Owns,
    io: &'a Io,
}

impl Export<'_> {
    async fn read(&self) -> Result<ClusterFile, Exception> {
        let (admin, owns) = (self.admin, &self.owns);
        let mut file = ClusterFile::default();
        file.owns = owns.clone();
        let acls = admin.enforced_acls(&AclFilter::default()).await;
        if let Some(acls) = self.permitted("ACLs", acls)?.flatten() {
            file.acls = Some(acls.into_iter().filter(|it| owns.covers_acl(it)).collect());
        }
        if owns.covers("") && cluster_state::may_hide_topics(admin).await? {
            return Err(incomplete("some topics"));
        }
        let topics = cluster_state::topics(admin, |name| owns.covers(name)).await;
        let topics = topics.map_err(report::own_words)?.found.into_iter();
        file.topics = Some(topics.map(|(name, it)| (name, it.own)).collect());
        let (ids, are_all) = cluster_state::group_ids(admin).await?;
        if !are_all {
            self.leave_out("the settings of groups without members or offsets")?;
        }
        let ids = ids.into_iter().filter(|id| owns.covers(id)).collect();
        let groups = cluster_state::groups(admin, ids).await;
        file.groups = Some(groups.map_err(report::own_words)?);
        if let Some(mut users) = self.permitted("users", users::credentials(admin).await)? {
            users.retain(|name, _| owns.covers(name));
            file.users = Some(logins(users));
        }
        if let Some(mut quotas) = self.permitted("quotas", cluster_state::quotas(admin).await)? {
            quotas.retain(|entity, _| owns.covers_entity(entity));
            file.quotas = quotas;
            file.has_quota_section = true;
        }
        if owns.covers("") {
            let defaults = cluster_state::broker_defaults(admin).await?;
            if !defaults.hidden.is_empty() {
                self.io.err.line(format_args!(
                    "note: The file leaves out these defaults of the brokers, whose values are secret: {}",
                    Escaped(joined(&defaults.hidden))
                ));
            }
            file.brokers = Some(defaults.settings);
        }
        Ok(file)
    }

    /// The result of a request, or `None` if it was denied and a prefix limits the export.
    fn permitted<T>(
        &self,
        part: &str,
        result: Result<T, ClientError>,
    ) -> Result<Option<T>, Exception> {
        match result {
            Err(error) if cluster_state::is_denied(&error) => {
                self.leave_out(&format!("the {part}")).map(|()| None)
            }
            result => Ok(Some(result?)),
        }
    }

    fn leave_out(&self, part: &str) -> Result<(), Exception> {
        if self.owns.covers("") {
            return Err(incomplete(part));
        }
        (self.io.err).line(format_args!(
            "note: The file leaves out {part}, which you cannot list."
        ));
        Ok(())
    }
}

fn incomplete(part: &str) -> Exception {
    Exception::illegal_argument(format!("The file would be incomplete, since you cannot list {part}."))
        .with_remedy("Export your own part with --prefix. A whole export needs Describe and DescribeConfigs on the cluster and on all topics and groups.")
}

/// Gives each user a variable of its own for the password, which a cluster cannot reveal.
fn logins(users: BTreeMap<String, BTreeSet<ScramMechanism>>) -> BTreeMap<String, User> {
    let mut taken = BTreeSet::new();
    let login = |(name, mut mechanisms): (String, BTreeSet<ScramMechanism>)| {
        let stem = name.replace(|it: char| !it.is_ascii_alphanumeric(), "_");
        let mut variable = format!("{}_PASSWORD", stem.to_ascii_uppercase());
        if variable.starts_with(|it: char| it.is_ascii_digit()) {
            variable.insert(0, '_');
        }
        while !taken.insert(variable.clone()) {
            variable.push('_');
        }
        if mechanisms.iter().eq([&ScramMechanism::Sha512]) {
            mechanisms.clear();
        }
        let password = Some(Password::Variable(variable));
        (
            name,
            User {
                password,
                mechanisms,
            },
        )
    };
    users.into_iter().map(login).collect()
}
