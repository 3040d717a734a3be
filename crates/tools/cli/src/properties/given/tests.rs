use super::*;
use crate::io::Io;

/// The message with which a file with `text` and the `arguments` are refused, if they are.
fn refused(owner: Owner, text: &str, arguments: &[&str], is_ottla: bool) -> Option<String> {
    let file = Properties::decode(text.as_bytes()).unwrap();
    let (io, _) = Io::captured(b"");
    let err = if is_ottla { ottla_sink() } else { io.err };
    let error = merge(owner, "f", file, arguments, &err).err()?;
    Some(error.text().to_owned())
}

fn ottla_sink() -> Sink {
    support::tests::ottla_sink().0
}

/// The results for `entries` as the lines of a file, and as arguments.
fn refused_in_both_places(owner: Owner, entries: &[&str], is_ottla: bool) -> [Option<String>; 2] {
    [
        refused(owner, &entries.join("\n"), &[], is_ottla),
        refused(owner, "", entries, is_ottla),
    ]
}

/// `key` with a letter left out, doubled or swapped, in another case, and with other separators.
fn misspellings(key: &str) -> Vec<String> {
    let (front, back) = key.split_at(key.len() / 2 - 1);
    let (first, second, rest) = (&back[..1], &back[1..2], &back[2..]);
    let mut all = vec![
        key[..key.len() - 1].to_owned(),
        format!("{key}s"),
        format!("{front}{second}{first}{rest}"),
        key.to_uppercase(),
        key.replace('.', "_"),
    ];
    all.retain(|it| it != key && !is_foreign(it));
    all
}

#[test]
fn every_property_is_refused_if_it_is_misspelt_or_has_two_values() {
    for owner in Owner::ALL {
        for key in owner.keys() {
            let [on, off] = ["true", "false"].map(|value| format!("{key}={value}"));
            assert_eq!(
                refused_in_both_places(owner, &[&on, &on], true),
                [None, None]
            );
            assert_eq!(refused(owner, &on, &[&off], true), None, "{key}");
            for result in refused_in_both_places(owner, &[&on, &off], true) {
                assert!(result.is_some_and(|it| it.contains(key)), "{key}");
            }
            for typo in misspellings(key) {
                for result in refused_in_both_places(owner, &[&format!("{typo}=true")], true) {
                    assert!(result.is_some_and(|it| it.contains(&typo)), "{typo}");
                }
            }
        }
    }
}

#[test]
fn every_property_is_refused_in_the_wrong_place() {
    for (owner, other) in Owner::ALL
        .into_iter()
        .flat_map(|it| Owner::ALL.map(|other| (it, other)))
    {
        for key in other.keys().difference(owner.keys()) {
            let result = refused(owner, "", &[&format!("{key}=true")], true);
            let is_named = result.is_some_and(|it| it.contains("belongs to the"));
            assert!(is_named || key == "config.providers", "{key}");
        }
    }
}

#[test]
fn a_clients_file_may_hold_the_keys_of_other_programs() {
    let keys = "sasl.mechanisms sasl.username ssl.crl.location fetch.wait.max.ms max.in.flight log_level commit.interval.ms \
        producer.acks consumer.isolation.level admin.security.protocol auto.register.schemas bearer.auth.client.id \
        confluent.monitoring.interceptor.bootstrap.servers spring.kafka.bootstrap-servers oauth.client.id awsProfileName \
        listener.name.internal.ssl.keystore.location transaction.max.timeout.ms config.providers.file.class topic";
    for key in keys.split_whitespace() {
        assert_eq!(refused(Owner::Client, &format!("{key}=1"), &[], true), None);
    }
    let typed = refused(Owner::Client, "", &["sasl.username=a"], true);
    assert!(typed.is_some_and(|it| it.contains("not one that this tool reads")));
}

#[test]
fn kafkas_names_refuse_only_slips_that_can_do_harm() {
    for (owner, entries, is_harmful) in [
        (Owner::Client, "security.protocl=SSL", true),
        (Owner::Client, "isolation_level=read_committed", true),
        (Owner::Client, "acks=all acks=0", true),
        (
            Owner::Client,
            "linger.mss=1 colour=blue print.key=true",
            false,
        ),
        (Owner::Client, "linger.ms=1 linger.ms=2", false),
        (Owner::Reader, "parse.keys=true", true),
        (Owner::Reader, "parse.key=yes", true),
        (Owner::Reader, "key.separator=, key.separator=;", true),
        (
            Owner::Reader,
            "ignore.errors=true topic=t print.key=true",
            false,
        ),
        (
            Owner::Formatter,
            "print.keys=true print.key=yes parse.key=true",
            false,
        ),
    ] {
        let words = Vec::from_iter(entries.split(' '));
        for result in refused_in_both_places(owner, &words, false) {
            assert_eq!(result.is_some(), is_harmful, "{entries}: {result:?}");
        }
    }
}

#[test]
fn one_file_may_serve_the_client_and_the_reader() {
    let both = Properties::from_pairs([("parse.key", "true"), ("security.protocol", "SSL")]);
    let none = Properties::default();
    assert_eq!(check_places(Owner::Reader, &both, &both), Ok(()));
    for (own, client, key) in [
        (&both, &none, "security.protocol"),
        (&none, &both, "parse.key"),
    ] {
        let error = check_places(Owner::Reader, own, client).unwrap_err();
        assert!(error.text().contains(key), "{error}");
    }
}

#[test]
fn a_refusal_names_the_lines_and_no_value() {
    let text = "ssl.key.password=one\n\nssl.key.password=two";
    assert_eq!(
        refused(Owner::Client, text, &[], true).unwrap(),
        r#"f, line 3: The client property "ssl.key.password" has another value on line 1. Remove one of the lines."#
    );
}
