//! `kafka-acls`: lists, adds and removes ACLs.

mod describe;
mod options;
mod selection;
mod slips;

use std::{
    collections::BTreeSet,
    ffi::OsString,
    io::{BufRead as _, BufReader, Read},
    mem,
};

use ottla_client::{
    Admin,
    admin::acls::{Acl, AclFilter, PatternType},
};
use ottla_operations::users;
use ottla_types::text::{Escaped, counted};

use crate::{
    args::{
        options::Parsed,
        principal::{self, principals},
        syntax::Syntax,
    },
    io::{Io, Sink, lossy},
    java::exception::Exception,
    print::{
        output::{self, Format},
        report,
    },
    shared::{connect, runtime, tool_error::ToolError},
};
pub(super) use describe::{document, in_words};
use options::USAGE;
use selection::{Acls, Entry, Pattern, by_resource};
pub(super) use slips::{FILE_ADVICE, mistake};

pub(crate) const SYNTAX: Syntax = Syntax::Jopt(&USAGE);

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, mut io: Io) -> i32 {
    let parsed = match USAGE.parse(&lossy(arguments)) {
        Ok(parsed) => parsed,
        Err(error) => return USAGE.refuse(&io.err, error),
    };
    if let Err(code) = options::check(&parsed, &io) {
        return code;
    }
    let input = mem::replace(&mut io.input, Box::new(std::io::empty()));
    runtime::run(&io, async {
        match execute(&parsed, input, &io).await {
            Ok(()) => 0,
            Err(error) if error.is_usage() && io.err.is_plain() => {
                USAGE.refuse(&io.err, error.reason().text())
            }
            Err(error) if error.is_usage() => USAGE.refuse(&io.err, error.exception().text()),
            Err(error) => report::failure(&io, error.exception(), || {
                let exception = error.exception();
                let message = exception.text();
                io.out.line(format_args!(
                    "Error while executing ACL command: {message}\n{exception}\n"
                ));
                1
            }),
        }
    })
}

async fn execute(parsed: &Parsed, input: Box<dyn Read + Send>, io: &Io) -> Result<(), ToolError> {
    let format = Format::parse(parsed.value("output")?)?;
    let admin = connect::admin_of(parsed, &io.err)?;
    if parsed.has("list") {
        return list(&admin, parsed, format, io).await;
    }
    format.require_text("--list")?;
    if parsed.has("add") {
        add(&admin, parsed, io).await
    } else if parsed.has("principal") {
        remove_all_of(&admin, parsed, BufReader::new(input), io).await
    } else {
        remove(&admin, parsed, BufReader::new(input), io).await
    }
}

/// One line for each entry, without a final line end.
fn lines<'a>(entries: impl IntoIterator<Item = &'a Entry>) -> String {
    let lines: Vec<_> = entries.into_iter().map(|it| format!("\t{it}")).collect();
    lines.join("\n")
}

async fn add(admin: &Admin, parsed: &Parsed, io: &Io) -> Result<(), ToolError> {
    let out = &io.out;
    let pattern_type = selection::pattern_type(parsed)?;
    if !matches!(pattern_type, PatternType::LITERAL | PatternType::PREFIXED) {
        return Err(ToolError::usage(format!(
            "A '--resource-pattern-type' value of '{pattern_type}' is not valid when adding acls."
        )));
    }
    let selected = selection::selected(parsed, &io.err)?;
    if selected.values().any(|entries| entries.is_empty()) {
        return Err(ToolError::usage(
            "You must specify one of: --allow-principal, --deny-principal when trying to add ACLs.",
        ));
    }
    slips::check_options(parsed)?;
    for (pattern, entries) in &selected {
        for entry in entries {
            slips::check_new(&pattern.acl(entry), io.err.is_ottla())?;
        }
    }
    for (pattern, entries) in &selected {
        let existing = admin.describe_acls(&pattern.filter(None)).await?;
        let (old, new): (Vec<_>, Vec<_>) = entries
            .iter()
            .partition(|it| existing.contains(&pattern.acl(it)));
        for entry in old {
            out.line(format_args!(
                "Acl (pattern={pattern}, entry={entry}) already exists."
            ));
        }
        if new.is_empty() {
            continue;
        }
        let acls: Vec<_> = new.iter().map(|entry| pattern.acl(entry)).collect();
        out.line(format_args!(
            "Adding ACLs for resource `{pattern}`: \n {}\n",
            lines(new)
        ));
        admin
            .create_acls(&acls)
            .await?
            .into_iter()
            .collect::<Result<(), _>>()?;
    }
    Ok(())
}

type Answers = BufReader<Box<dyn Read + Send>>;

async fn remove(
    admin: &Admin,
    parsed: &Parsed,
    mut answers: Answers,
    io: &Io,
) -> Result<(), ToolError> {
    let selected = selection::selected(parsed, &io.err)?;
    slips::check_options(parsed)?;
    if io.err.is_ottla() {
        for (pattern, entries) in &selected {
            require_matches(admin, pattern, entries, parsed.has("if-exists")).await?;
        }
    }
    for (pattern, entries) in &selected {
        if !parsed.has("force") {
            io.out.line(if entries.is_empty() {
                format!("Are you sure you want to delete all ACLs for resource filter `{pattern}`? (y/n)")
            } else {
                let lines = lines(entries);
                format!("Are you sure you want to remove ACLs: \n {lines}\n from resource filter `{pattern}`? (y/n)")
            });
            let is_confirmed;
            (is_confirmed, answers) = confirm(answers, io.interactive).await?;
            if !is_confirmed {
                continue;
            }
        }
        let mut filters: Vec<_> = entries.iter().map(|it| pattern.filter(Some(it))).collect();
        if filters.is_empty() {
            filters.push(pattern.filter(None));
        }
        for deleted in admin.delete_acls(&filters).await? {
            deleted?;
        }
    }
    Ok(())
}

/// Removes all ACLs of the principals, on the given resources or else on all.
async fn remove_all_of(
    admin: &Admin,
    parsed: &Parsed,
    answers: Answers,
    io: &Io,
) -> Result<(), ToolError> {
    let mut existing = selected_acls(admin, parsed).await?;
    let pattern_type = selection::pattern_type(parsed)?;
    if parsed.has("cluster") && pattern_type != PatternType::LITERAL {
        return Err(ToolError::usage(
            "--cluster has only literal ACLs. Leave --resource-pattern-type out.",
        ));
    }
    if parsed.has("resource-pattern-type")
        && matches!(pattern_type, PatternType::LITERAL | PatternType::PREFIXED)
    {
        existing.retain(|it| it.pattern_type == pattern_type);
    }
    let mut acls = Vec::new();
    let mut lines = String::new();
    for principal in BTreeSet::from_iter(principals(parsed, "principal", &io.err)?) {
        let own = Vec::from_iter(
            existing
                .iter()
                .filter(|it| it.principal == principal.as_str())
                .cloned(),
        );
        if own.is_empty() {
            principal::check(principal.as_str())?;
            if !parsed.has("if-exists") {
                return Err(ToolError::terse(format!(
                    "No ACL of {} matches, so nothing was removed. Add --if-exists to accept that.",
                    Escaped(&principal)
                )));
            }
        }
        lines.extend(
            in_words(&own)
                .iter()
                .map(|it| format!("\n  {}: {it}", Escaped(&principal))),
        );
        acls.extend(own);
    }
    if acls.is_empty() {
        return Ok(());
    }
    let count = counted(acls.len(), "ACL");
    if !parsed.has("force") {
        io.out.line(format_args!(
            "This removes {count}:{lines}\nAre you sure? (y/n)"
        ));
        let (is_confirmed, _) = confirm(answers, io.interactive).await?;
        if !is_confirmed {
            return Err(ToolError::terse("Nothing was removed."));
        }
        lines.clear();
    }
    users::revoke(admin, &acls).await?;
    let colon = if lines.is_empty() { '.' } else { ':' };
    io.out.line(format_args!("Removed {count}{colon}{lines}"));
    Ok(())
}

/// The ACLs of the given resources, or else of all.
async fn selected_acls(admin: &Admin, parsed: &Parsed) -> Result<Vec<Acl>, ToolError> {
    let patterns = selection::patterns(parsed)?;
    let mut filters = Vec::from_iter(patterns.iter().map(|it| it.filter(None)));
    if filters.is_empty() {
        filters.push(AclFilter::default());
    }
    let mut acls = BTreeSet::new();
    for filter in &filters {
        acls.extend(admin.describe_acls(filter).await?);
    }
    Ok(acls.into_iter().collect())
}

/// Fails unless each of `entries` matches an ACL of `pattern`. Without entries, the pattern must match one.
///
/// `--if-exists` does not excuse a mistyped principal, since the ACL that was meant would stay.
async fn require_matches(
    admin: &Admin,
    pattern: &Pattern,
    entries: &BTreeSet<Entry>,
    if_exists: bool,
) -> Result<(), ToolError> {
    let existing = admin.describe_acls(&pattern.filter(None)).await?;
    let mut absent = Vec::new();
    for entry in entries {
        let filter = pattern.filter(Some(entry));
        if !existing.iter().any(|it| filter.matches(it)) {
            principal::check(&entry.principal)?;
            absent.push(entry);
        }
    }
    let wanted = match absent.first() {
        _ if if_exists => return Ok(()),
        Some(entry) => format!("{entry} on {pattern}"),
        None if existing.is_empty() => pattern.to_string(),
        None => return Ok(()),
    };
    Err(ToolError::terse(format!(
        "No ACL matches {}, so nothing was removed.\n`ottla acls --list` shows the ACLs. The operation, the host and the \
         pattern type must match too. Add --if-exists to accept absent ACLs.",
        Escaped(wanted)
    )))
}

/// Reads one answer. As in Apache Kafka's tool, only a terminal can give it.
async fn confirm(mut answers: Answers, is_interactive: bool) -> Result<(bool, Answers), Exception> {
    if !is_interactive {
        let message =
            "The question needs a terminal. Use --force to remove the ACLs without asking.";
        return Err(Exception::new("java.lang.IllegalStateException", message));
    }
    let read = tokio::task::spawn_blocking(move || {
        let mut line = String::new();
        answers.read_line(&mut line)?;
        let is_yes = ["y", "yes"]
            .iter()
            .any(|it| line.trim().eq_ignore_ascii_case(it));
        Ok((is_yes, answers))
    });
    let read = read
        .await
        .unwrap_or_else(|error| Err(std::io::Error::from(error)));
    read.map_err(|error| Exception::of_file("standard input", &error))
}

async fn list(admin: &Admin, parsed: &Parsed, format: Format, io: &Io) -> Result<(), ToolError> {
    let out = &io.out;
    let mut principals = principals(parsed, "principal", &io.err)?;
    principals.sort();
    principals.dedup();
    let mut acls = selected_acls(admin, parsed).await?;
    for principal in principals.iter().filter(|_| io.err.is_ottla()) {
        if acls.iter().all(|acl| acl.principal != principal.as_str()) {
            principal::check(principal.as_str())?;
        }
    }
    if format == Format::Json {
        acls.retain(|acl| {
            principals.is_empty() || principals.iter().any(|it| it.as_str() == acl.principal)
        });
        output::json(out, &acls.iter().map(document).collect());
    } else if principals.is_empty() {
        print(&by_resource(acls), out);
    } else {
        for principal in principals {
            out.line(format_args!("ACLs for principal `{principal}`"));
            let own = acls
                .iter()
                .filter(|acl| acl.principal == principal.as_str());
            print(&by_resource(own.cloned()), out);
        }
    }
    Ok(())
}

fn print(acls: &Acls, out: &Sink) {
    let blocks = acls.iter().map(|(pattern, entries)| {
        format!(
            "Current ACLs for resource `{pattern}`:\n{}\n\n",
            lines(entries)
        )
    });
    out.text(blocks.collect::<String>());
}
