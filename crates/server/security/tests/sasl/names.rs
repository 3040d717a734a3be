//! JAAS text, Kerberos names and the names in certificates.

use ottla_security::{
    MappingRules,
    jaas::{parse_file, parse_setting},
    kerberos::NameRules,
    sasl::Client,
};
use serde_json::Value;

use crate::{
    recording,
    world::{World, properties},
};

/// The recorded cases of one setting, each with its result or the message of its exception.
fn cases(key: &str) -> impl Iterator<Item = (Value, Result<String, String>)> {
    let mut lines = recording("names.jsonl");
    lines.retain(|line| line["key"] == key);
    assert!(!lines.is_empty(), "no case of {key} is recorded");
    lines.into_iter().map(|line| {
        let result = line["result"].as_str().map(str::to_owned);
        let error = || {
            line["error"]
                .as_str()
                .unwrap()
                .split_once(": ")
                .unwrap()
                .1
                .to_owned()
        };
        let expected = result.ok_or_else(error);
        (line, expected)
    })
}

#[test]
fn certificate_names_are_mapped_as_recorded() {
    let mut cases = recording("names.jsonl");
    cases.retain(|case| case["key"] == "ssl.principal.mapping.rules");
    assert!(cases.len() > 20);
    for case in cases {
        let text = |key: &str| case[key].as_str();
        match text("value").unwrap().parse::<MappingRules>() {
            Ok(rules) => {
                let name = rules.name_of(text("input").unwrap());
                assert_eq!(name.as_deref(), text("result"), "{case}");
                let error = text("error");
                assert!(
                    error.is_none_or(|it| it.starts_with("NoMatchingRule")),
                    "{case}"
                );
            }
            Err(error) => assert_eq!(
                Some(&*format!("IllegalArgumentException: {error}")),
                text("error")
            ),
        }
    }
}

#[test]
fn kerberos_names_are_mapped_as_recorded() {
    for (line, expected) in cases("sasl.kerberos.principal.to.local.rules") {
        let rules = NameRules::parse(line["value"].as_str().unwrap(), "EXAMPLE.COM");
        let name = rules.and_then(|rules| rules.apply(line["input"].as_str().unwrap()));
        assert_eq!(name, expected, "{line}");
    }
}

#[test]
fn a_substitution_can_use_groups() {
    let rules = NameRules::parse(r"RULE:[2:$1-$2]s/(.*)-(\w+).*/$2_$1\$/U", "R").unwrap();
    assert_eq!(rules.apply("app/host.example@R").unwrap(), "HOST_APP$");
}

#[test]
fn jaas_settings_are_parsed_as_recorded() {
    for (line, expected) in cases("sasl.jaas.config") {
        let text = line["value"].as_str().unwrap();
        let parsed = parse_setting(text).map_err(|error| error.reason);
        match expected {
            Ok(expected) => {
                let module = parsed.unwrap();
                let options: Vec<_> = module
                    .options()
                    .map(|(key, value)| format!("{key}={value}"))
                    .collect();
                let (class, rest) = expected.split_once(' ').unwrap();
                assert!(module.class().ends_with(class), "{line}");
                assert_eq!(
                    format!("{{{}}}", options.join(", ")),
                    rest.split_once(' ').unwrap().1
                );
            }
            // Every unknown class is refused, with a message of our own.
            Err(message) if message.contains("is not allowed") => {
                let client = Client::new(
                    &properties(&[("sasl.jaas.config", text)]),
                    &World::with(&[]).host(),
                );
                assert!(client.unwrap_err().reason.contains("cannot load"), "{line}");
            }
            // Apache Kafka's message shows a part of the value.
            Err(message) if message.contains("'break'") => {
                assert_eq!(
                    parsed.unwrap_err(),
                    "Value not specified for option 2 in JAAS config"
                );
            }
            Err(message) => assert_eq!(parsed.unwrap_err(), message),
        }
    }
}

#[test]
fn a_jaas_file_has_sections_comments_and_properties() {
    let text = "\u{feff}// users\r\nKafkaServer {\r\n  a.B required /* x */ key=\"${dir}${/}k\";\r\n  a.C optional;\r\n};\r\n\r\nb.KafkaServer { a.D required; };";
    let property = |name: &str| (name == "dir").then(|| "/etc".to_owned());
    let sections = parse_file(text, &property).unwrap();
    assert_eq!(sections["KafkaServer"][0].option("key"), Some("/etc/k"));
    assert_eq!(
        (
            sections["KafkaServer"].len(),
            sections["b.KafkaServer"].len()
        ),
        (2, 1)
    );
    for (text, line) in [
        ("A {\n a.B required password=\"pen\" cil;\n};", 2),
        ("A { a.B required password=\"pen\"cil=x y; };", 1),
        ("A { a.B required password=\"pen\"cil=; };", 1),
        ("A { a.B required password=p;en cil; };", 1),
        ("A { a.B required a=b; user_b \"pencil\"; };", 1),
        ("A {\n a.B required key=\"${pencil}\";\n};", 2),
        ("A { a.B required; };\n\nA { a.B required; };", 3),
        ("A { a.B required; }", 1),
        ("A {\n a.B required password='pencil';\n};", 2),
        ("A { a.B required a=\"${pencil}\" a=b; };", 1),
        (
            "\u{feff}b.KafkaServer { a.B required; };\nKafkaServer { };",
            1,
        ),
    ] {
        let reason = parse_file(text, &property).unwrap_err().reason;
        assert!(
            reason.starts_with(&format!("line {line}: ")) && !reason.contains("cil"),
            "{reason}"
        );
    }
}

#[test]
fn a_jaas_file_has_the_syntax_of_java() {
    let value = |options: &str| {
        let text = format!("A {{ a.B required {options}; }};");
        let sections = parse_file(&text, &|_| Some(String::new())).ok()?;
        Some(sections["A"][0].option("a")?.to_owned())
    };
    for (options, expected) in [
        ("a=*", Some("*")),
        ("a=\"${{b}}${b}${\"", Some("${{b}}${")),
        ("a=\"${b}\"", None),
        ("a=\"\"", Some("")),
        ("a=b /\n a=c\n", Some("b")),
        ("a=b \u{feff}a=c", Some("b")),
    ] {
        assert_eq!(value(options).as_deref(), expected, "{options}");
    }
    let error = parse_file("# Users\nA { };", &|_| None).unwrap_err();
    assert!(error.reason.contains("starts with //"), "{error}");
}

#[test]
fn system_properties_select_the_jaas_file_and_restrict_its_modules() {
    let module = "org.apache.kafka.common.security.plain.PlainLoginModule";
    let file = format!("KafkaClient {{ {module} required username=a password=b; }};");
    let error = |more: &[(&str, &str)]| {
        let texts = [("user.home", "/h"), ("/h/.java.login.config", &file)];
        let host = World::with(&[&texts, more].concat()).host();
        let client = Client::new(&properties(&[("sasl.mechanism", "PLAIN")]), &host);
        client.err().map(|error| error.reason)
    };
    let location = "java.security.auth.login.config";
    let allowed = "org.apache.kafka.allowed.login.modules";
    let disallowed = "org.apache.kafka.disallowed.login.modules";
    assert_eq!(error(&[]), None);
    assert_eq!(
        error(&[(location, "file://${user.home}/.java.login.config")]),
        None
    );
    assert!(error(&[(location, "/other")]).unwrap().contains("/other"));
    assert!(error(&[(allowed, "a.B")]).unwrap().contains(allowed));
    assert!(error(&[(disallowed, module)]).unwrap().contains(disallowed));
    assert_eq!(error(&[(allowed, module), (disallowed, module)]), None);
}

#[test]
fn a_login_module_needs_a_name() {
    let error = parse_setting("\"\" required;").unwrap_err();
    assert_eq!(error.reason, "Login module not specified in JAAS config");
}
