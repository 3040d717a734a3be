//! `kafka-delegation-tokens`: creates, renews, expires and describes delegation tokens.

use std::ffi::OsString;

use base64::{
    DecodeError, Engine as _,
    engine::general_purpose::{STANDARD, STANDARD_NO_PAD},
};
use jiff::{Timestamp, tz::TimeZone};
use ottla_client::{
    Admin,
    admin::tokens::{DelegationToken, Principal},
};
use serde_json::{Value, json};

use crate::{
    args::{
        options::{HELP, Kind, OUTPUT, Parsed, Usage, VERSION, flag, text},
        principal::{self, principals},
        syntax::Syntax,
    },
    io::{Io, Sink, lossy},
    java::exception::Exception,
    print::{
        output::{self, Format},
        report,
    },
    shared::{connect, runtime},
};

const USAGE: Usage = Usage {
    purpose: "This tool helps to create, renew, expire, or describe delegation tokens.",
    options: &[
        text("bootstrap-server", "", "REQUIRED: server(s) to use for bootstrapping."),
        text("command-config", "", "REQUIRED: A property file containing configs to be passed to Admin Client. Token management operations are allowed in secure mode only. This config file is used to pass security related configs."),
        flag("create", "Create a new delegation token. Use --renewer-principal option to pass renewer principals."),
        flag("describe", "Describe delegation tokens for the given principals. Use --owner-principal to pass owner/renewer principals. If --owner-principal option is not supplied, all the user-owned tokens and tokens where the user has Describe permissions will be returned."),
        flag("expire", "Expire delegation token. Use --expiry-time-period option to expire the token."),
        text("expiry-time-period", "", "Expiry time period in milliseconds. If the value is -1, then the token will get invalidated immediately.").of(Kind::Long).optional(),
        text("hmac", "", "HMAC of the delegation token").optional(),
        text("max-life-time-period", "", "Max life period for the token in milliseconds. If the value is -1, then token max life time will default to the server side config value of (delegation.token.max.lifetime.ms).").of(Kind::Long).optional(),
        text("owner-principal", "", "owner is a Kafka principal. They should be in principalType:name format.").optional(),
        flag("renew", "Renew delegation token. Use --renew-time-period option to set renew time period."),
        text("renew-time-period", "", "Renew time period in milliseconds. If the value is -1, then the renew time period will default to the server side config value of (delegation.token.expiry.time.ms).").of(Kind::Long).optional(),
        text("renewer-principal", "", "renewer is a Kafka principal. They should be in principalType:name format.").optional(),
        OUTPUT,
        HELP,
        VERSION,
    ],
};

/// Each action, the options that it needs, and those that it refuses.
const ACTIONS: [(&str, &[&str], &[&str]); 4] = [
    (
        "create",
        &["max-life-time-period"],
        &["hmac", "renew-time-period", "expiry-time-period"],
    ),
    (
        "renew",
        &["hmac", "renew-time-period"],
        &[
            "renewer-principal",
            "max-life-time-period",
            "expiry-time-period",
            "owner-principal",
        ],
    ),
    (
        "expire",
        &["hmac", "expiry-time-period"],
        &[
            "max-life-time-period",
            "renew-time-period",
            "owner-principal",
        ],
    ),
    (
        "describe",
        &[],
        &[
            "renew-time-period",
            "max-life-time-period",
            "hmac",
            "expiry-time-period",
        ],
    ),
];

pub(crate) const SYNTAX: Syntax = Syntax::Jopt(&USAGE);

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let parsed = match USAGE.parse(&lossy(arguments)) {
        Ok(parsed) => parsed,
        Err(error) => return report::trace(&io, &error.into()),
    };
    let action = match action(&parsed, &io) {
        Ok(action) => action,
        Err(code) => return code,
    };
    runtime::run(&io, async {
        match execute(action, &parsed, &io).await {
            Ok(()) => 0,
            Err(exception) => report::trace(&io, &exception),
        }
    })
}

fn action(parsed: &Parsed, io: &Io) -> Result<&'static str, i32> {
    if let Some(code) = USAGE.answer(parsed, &io.out, &io.err) {
        return Err(code);
    }
    let mut given = ACTIONS.iter().filter(|(action, ..)| parsed.has(action));
    let (Some((action, needed, refused)), None) = (given.next(), given.next()) else {
        let message =
            "Command must include exactly one action: --create, --renew, --expire or --describe";
        return Err(USAGE.refuse(&io.err, message));
    };
    USAGE.require(parsed, &["bootstrap-server", "command-config"], &io.err)?;
    USAGE.require(parsed, needed, &io.err)?;
    USAGE.exclude(parsed, action, refused, &io.err)?;
    Ok(action)
}

async fn execute(action: &str, parsed: &Parsed, io: &Io) -> Result<(), Exception> {
    let format = Format::parse(parsed.value("output")?)?;
    let admin = connect::admin_of(parsed, &io.err)?;
    match action {
        "create" => create(&admin, parsed, format, &io.out).await,
        "describe" => describe(&admin, parsed, format, &io.out).await,
        _ => {
            format.require_text("--create and --describe")?;
            change_expiry(&admin, action, parsed, &io.out).await
        }
    }
}

fn no_value(option: &str) -> Exception {
    Exception::illegal_argument(format!("Option {option} requires an argument"))
}

fn period(parsed: &Parsed, option: &str) -> Result<i64, Exception> {
    parsed.number(option)?.ok_or_else(|| no_value(option))
}

async fn create(
    admin: &Admin,
    parsed: &Parsed,
    format: Format,
    out: &Sink,
) -> Result<(), Exception> {
    let renewers = principals(parsed, "renewer-principal", out)?;
    let owners = principals(parsed, "owner-principal", out)?;
    for principal in renewers.iter().chain(&owners).filter(|_| out.is_ottla()) {
        principal::check(principal.as_str())?;
    }
    let lifetime = period(parsed, "max-life-time-period")?;
    if format == Format::Text {
        let renewers = list(&renewers);
        out.line(format_args!("Calling create token operation with renewers :{renewers} , max-life-time-period :{lifetime}"));
    }
    let token = admin.create_delegation_token(owners.first(), &renewers, lifetime);
    let token = token.await.map_err(Exception::of_call)?;
    match format {
        Format::Json => output::json(out, &document(&token)),
        Format::Text => {
            out.line(format_args!(
                "Created delegation token with tokenId : {}",
                token.id
            ));
            print_table(&[token], out);
        }
    }
    Ok(())
}

async fn describe(
    admin: &Admin,
    parsed: &Parsed,
    format: Format,
    out: &Sink,
) -> Result<(), Exception> {
    let owners = principals(parsed, "owner-principal", out)?;
    for owner in owners.iter().filter(|_| out.is_ottla()) {
        // Tokens that exist under a mistyped name can still be listed.
        if let Err(mistake) = principal::check(owner.as_str()) {
            let tokens = admin.describe_delegation_tokens(std::slice::from_ref(owner));
            if tokens.await.map_err(Exception::of_call)?.is_empty() {
                return Err(mistake);
            }
        }
    }
    match format {
        Format::Json => {}
        Format::Text if owners.is_empty() => {
            out.line("Calling describe token operation for current user.")
        }
        Format::Text => out.line(format_args!(
            "Calling describe token operation for owners: {}",
            list(&owners)
        )),
    }
    let tokens = admin.describe_delegation_tokens(&owners).await;
    let tokens = tokens.map_err(Exception::of_call)?;
    match format {
        Format::Json => output::json(out, &tokens.iter().map(document).collect()),
        Format::Text => {
            out.text(format_args!("Total number of tokens : {}", tokens.len()));
            print_table(&tokens, out);
        }
    }
    Ok(())
}

/// `action` is `renew` or `expire`.
async fn change_expiry(
    admin: &Admin,
    action: &str,
    parsed: &Parsed,
    out: &Sink,
) -> Result<(), Exception> {
    let is_renewal = action == "renew";
    let encoded = parsed.value("hmac")?.ok_or_else(|| no_value("hmac"))?;
    let period = period(
        parsed,
        if is_renewal {
            "renew-time-period"
        } else {
            "expiry-time-period"
        },
    )?;
    out.line(format_args!(
        "Calling {action} token operation with hmac :{encoded} , {action}-time-period :{period}"
    ));
    let hmac = STANDARD_NO_PAD
        .decode(encoded.trim_end_matches('='))
        .map_err(|error| {
            Exception::illegal_argument(match error {
                DecodeError::InvalidByte(_, byte) => format!("Illegal base64 character {byte:x}"),
                _ => "Last unit does not have enough valid bits".to_owned(),
            })
        })?;
    let expiry = if is_renewal {
        admin.renew_delegation_token(&hmac, period).await
    } else {
        admin.expire_delegation_token(&hmac, period).await
    };
    let date = date(expiry.map_err(Exception::of_call)?);
    // Apache Kafka prints no line end here.
    let end = if out.is_terminal() { "\n" } else { "" };
    out.text(format_args!(
        "Completed {action} operation. New expiry date : {date}{end}"
    ));
    Ok(())
}

fn list(principals: &[Principal]) -> String {
    let names: Vec<_> = principals.iter().map(Principal::as_str).collect();
    format!("[{}]", names.join(", "))
}

/// The local time to the minute.
fn date(millis: i64) -> String {
    Timestamp::from_millisecond(millis).map_or_else(
        |_| millis.to_string(),
        |time| {
            TimeZone::system()
                .to_datetime(time)
                .strftime("%Y-%m-%dT%H:%M")
                .to_string()
        },
    )
}

fn print_table(tokens: &[DelegationToken], out: &Sink) {
    let row = |[id, hmac, owner, requester, renewers, issue, expiry, max]: [&str; 8]| {
        out.line(format_args!("\n{id:15} {hmac:30} {owner:15} {requester:15} {renewers:25} {issue:15} {expiry:15} {max:15}"));
    };
    row([
        "TOKENID",
        "HMAC",
        "OWNER",
        "REQUESTER",
        "RENEWERS",
        "ISSUEDATE",
        "EXPIRYDATE",
        "MAXDATE",
    ]);
    for token in tokens {
        row([
            &token.id,
            &STANDARD.encode(&token.hmac),
            token.owner.as_str(),
            token.requester.as_str(),
            &list(&token.renewers),
            &date(token.issue_timestamp_ms),
            &date(token.expiry_timestamp_ms),
            &date(token.max_timestamp_ms),
        ]);
    }
}

fn document(token: &DelegationToken) -> Value {
    json!({
        "tokenId": token.id,
        "hmac": STANDARD.encode(&token.hmac),
        "owner": token.owner.as_str(),
        "requester": token.requester.as_str(),
        "renewers": token.renewers.iter().map(Principal::as_str).collect::<Value>(),
        "issueTimestamp": token.issue_timestamp_ms,
        "expiryTimestamp": token.expiry_timestamp_ms,
        "maxTimestamp": token.max_timestamp_ms,
    })
}
