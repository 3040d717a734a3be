//! Random chains. Each begins as a valid one, and is changed in one or two respects.

use crate::pki::{FUTURE, Key, PAST, PRESENT, Template, der, der::Der, extension};

/// Hosts, and the names that certificates may have for them.
const HOSTS: &str = "a.example.com A.Example.COM a.example.com. b.a.example.com example.com kafka-1.example.com a.other.org \
    localhost kafka_1 a_b.example.com xn--bcher-kva.example.com 10.1.2.3 192.168.0.1 ::1 2001:db8::1 ::ffff:10.1.2.3";
const PATTERNS: &str = "a.example.com A.EXAMPLE.com a.example.com. *.example.com *.*.example.com *.a.example.com b.*.example.com \
    *.com * *.* a.example.* kafka-*.example.com *-1.example.com k*a*1.example.com a*a.example.com a*.example.com **.example.com \
    x*.example.com xn--*.example.com xn--bcher-kva.example.com example.com .example.com notexample.com a.other.org localhost local* \
    kafka_1 a_b.example.com -a.example.com a..example.com 10.1.2.3 10.1.515 12345 ::1";
const OTHER_NAMES: &str = "ip:10.1.2.3 ip:192.168.0.1 ip:::1 ip:2001:db8::1 ip:::ffff:10.1.2.3 email:alice@example.com \
    email:Bob@a.Example.com email:alice@other.org email:alice@ uri:spiffe://example.com/alice uri:https://u@a.example.com:443/ \
    uri:https://other.org uri:urn:uuid:1 uri:https://10.1.2.3/ uri:spiffe://a_b.example.com/ uri:no-scheme uri:http://a/%zz \
    dir:O=Acme/CN=other dir:O=Evil upn:alice@example.com";
const SUBTREES: [&str; 6] = [
    "dns:example.com dns:EXAMPLE.com dns:.example.com dns:a.example.com dns:b.a.example.com dns:other.org dns:com dns:localhost dns:",
    "ip:10.0.0.0/255.0.0.0 ip:10.1.0.0/255.255.0.0 ip:192.168.0.0/255.255.0.0 ip:0.0.0.0/0.0.0.0 ip:::/:: ip:2001:db8::/ffff:ffff:: \
     ip:10.1.2.3/255.0.0.0",
    "email:example.com email:.example.com email:alice@example.com email:ALICE@example.com email:a.example.com email:other.org",
    "uri:example.com uri:.example.com uri:a.example.com uri:other.org uri:https://example.com",
    "dir:O=Acme dir:O=p:ACME dir:O=b:Acme dir:O=Acme/OU=Ops dir:O=Evil dir:OU=Ops dir:",
    "upn:example.com",
];
/// Spellings of one organization, or of similar ones.
const ORGANIZATIONS: [&str; 17] = [
    "O=Acme",
    "O=p:Acme",
    "O=ACME",
    "O=p: acme ",
    "O=t:Acme",
    "O=i:Acme",
    "O=b:Acme",
    "O=u:Acme",
    "O=Ａcme",
    "O=Zoë  Straße",
    "O=zoe\u{308} STRASSE",
    "O=t:Zoë  Straße",
    "O=Acme+OU=a, b",
    "OU=A, B+O=acme",
    "DC=i:org",
    "DC=i:ORG",
    "2.5.4.5=p:Acme",
];

type Change = fn(&mut Generator, &mut Plan);

const TOPICS: [(&str, Change); 14] = [
    ("basic constraints", Generator::basic_constraints),
    ("key usages", Generator::key_usages),
    ("name constraints", Generator::name_constraints),
    ("name constraints", Generator::name_constraints),
    ("name constraints", Generator::name_constraints),
    ("policies", Generator::policies),
    ("policies", Generator::policies),
    ("string types", Generator::string_types),
    ("dates", Generator::dates),
    ("host names", Generator::host_names),
    ("host names", Generator::host_names),
    ("extensions", Generator::extensions),
    ("signatures", Generator::signatures),
    ("order and trust", Generator::order),
];

pub(crate) struct Case {
    pub(crate) topics: Vec<&'static str>,
    /// The changes, each after the number of its certificate. The peer's is 0.
    pub(crate) description: Vec<String>,
    /// The host name of a server; `None` for a client.
    pub(crate) host: Option<&'static str>,
    pub(crate) chain: Vec<Der>,
    pub(crate) trusted: Vec<Der>,
}

/// A chain before it is signed, from the peer's certificate to the root.
struct Plan {
    templates: Vec<Template>,
    /// The issuer names that are not the issuer's subject, and the keys that are not the issuer's, by certificate.
    issuer_names: Vec<Option<Der>>,
    signers: Vec<Option<Key>>,
    /// The numbers of the certificates that are sent, and of those that are trusted.
    sent: Vec<usize>,
    trusted: Vec<usize>,
    /// Further certificates that are sent last, and that are trusted.
    extra: [Vec<Der>; 2],
    host: Option<&'static str>,
    description: Vec<String>,
}

impl Plan {
    fn note(&mut self, index: usize, text: &str) -> &mut Template {
        self.description.push(format!("{index}: {text}"));
        &mut self.templates[index]
    }

    fn extend(&mut self, index: usize, extension: &str) {
        let template = self.note(index, extension);
        *template = template.clone().with(extension);
    }

    fn rename(&mut self, index: usize, name: &str) {
        self.note(index, name).subject = der::name(name);
    }

    fn root(&self) -> usize {
        self.templates.len() - 1
    }

    fn sign(&self, index: usize) -> Der {
        let mut issuer = self.templates[self.root().min(index + 1)].clone();
        issuer.subject = self.issuer_names[index].clone().unwrap_or(issuer.subject);
        issuer.key = self.signers[index].clone().unwrap_or(issuer.key);
        self.templates[index].signed_by(&issuer)
    }
}

pub(crate) struct Generator {
    state: u64,
    keys: Vec<Key>,
}

impl Generator {
    pub(crate) fn new(seed: u64) -> Self {
        Self {
            state: seed,
            keys: Key::of_all_kinds(),
        }
    }

    pub(crate) fn case(&mut self) -> Case {
        let issuers = self.pick(&[1, 2, 2, 2, 3, 3, 4]);
        let mut templates =
            vec![Template::peer("O=Acme/OU=Ops/CN=a.example.com").with("names dns:a.example.com")];
        templates.extend(
            (1..=issuers).map(|it| Template::authority(&format!("O=Acme/CN=Authority {it}"))),
        );
        let mut plan = Plan {
            templates,
            issuer_names: vec![None; issuers + 1],
            signers: vec![None; issuers + 1],
            sent: (0..issuers + usize::from(self.one_in(3))).collect(),
            trusted: vec![issuers],
            extra: Default::default(),
            host: self.one_in(2).then_some("a.example.com"),
            description: Vec::new(),
        };
        let count = self.pick(&[1, 1, 2]);
        let mut topics = Vec::from_iter((0..count).map(|_| self.below(TOPICS.len())));
        topics.sort_unstable();
        topics.iter().for_each(|it| TOPICS[*it].1(self, &mut plan));

        let signed = Vec::from_iter((0..=issuers).map(|index| plan.sign(index)));
        let select = |indexes: &[usize], extra: &[Der]| {
            Vec::from_iter(indexes.iter().map(|it| &signed[*it]).chain(extra).cloned())
        };
        plan.description.push(format!(
            "of {issuers} issuers, sent {:?}, trusted {:?}",
            plan.sent, plan.trusted
        ));
        Case {
            topics: topics.iter().map(|it| TOPICS[*it].0).collect(),
            host: plan.host,
            chain: select(&plan.sent, &plan.extra[0]),
            trusted: select(&plan.trusted, &plan.extra[1]),
            description: plan.description,
        }
    }

    fn basic_constraints(&mut self, plan: &mut Plan) {
        for _ in 0..self.pick(&[1, 2]) {
            let index = self.any_of(plan);
            match self.below(8) {
                0 => plan.note(index, "version 1").version = 1,
                1 => plan.note(index, "no extensions").extensions.clear(),
                2 => plan.extend(index, "no-ca"),
                3 if index < plan.root() => {
                    let subject = plan.templates[index + 1].subject.clone();
                    plan.note(index, "the name of its issuer").subject = subject;
                }
                _ => plan.extend(index, self.pick(&["ca", "!ca 0", "ca 0", "!ca 1", "!ca 2"])),
            }
        }
    }

    fn key_usages(&mut self, plan: &mut Plan) {
        for _ in 0..self.pick(&[1, 2]) {
            let index = if self.one_in(2) { 0 } else { self.any_of(plan) };
            let (kind, values) = self.pick(&[
                ("usage", "sign sign encipher agree certs certs lists"),
                (
                    "purposes",
                    "server client server client any 1.3.6.1.5.5.7.3.3 1.3.6.1.4.1.311.10.3.3",
                ),
                ("netscape", "client server mail long-server"),
            ]);
            plan.extend(
                index,
                &format!("{}{kind} {}", self.criticality(), self.some(values, 3)),
            );
        }
    }

    fn name_constraints(&mut self, plan: &mut Plan) {
        let forms = [
            self.pick(&[0, 0, 0, 1, 2, 3, 4]),
            self.below(SUBTREES.len()),
        ];
        for _ in 0..self.pick(&[1, 1, 2, 3]) {
            let mut subtrees = Vec::new();
            for _ in 0..self.pick(&[1, 1, 2, 3]) {
                let form = self.pick(&[forms[0], forms[0], forms[1]]);
                subtrees.push(format!(
                    "{}{}",
                    self.pick(&["+", "+", "-"]),
                    self.word(SUBTREES[form])
                ));
            }
            subtrees.extend(self.one_in(40).then(|| "max".to_owned()));
            let index = if self.one_in(8) {
                self.any_of(plan)
            } else {
                1 + self.below((plan.root() - 1).max(1))
            };
            plan.extend(
                index,
                &format!("{}constraints {}", self.criticality(), subtrees.join(",")),
            );
        }
        let index = if self.one_in(6) { self.any_of(plan) } else { 0 };
        self.names(plan, index);
        plan.host = plan.host.filter(|_| self.one_in(3));
    }

    fn host_names(&mut self, plan: &mut Plan) {
        self.names(plan, 0);
        plan.host = Some(self.word(HOSTS));
        if self.one_in(2) {
            // A name that is close to the host, so that many cases match.
            let host = plan.host.unwrap();
            let (first, rest) = host.split_once('.').unwrap_or((host, "example.com"));
            let near = [
                host.to_owned(),
                format!("*.{rest}"),
                format!("{}*.{rest}", &first[..1]),
                format!("{first}*.{rest}"),
            ];
            let near = &near[self.below(near.len())];
            match (host.parse::<std::net::IpAddr>().is_ok(), self.below(3)) {
                (true, 0 | 1) => plan.extend(0, &format!("names ip:{host}")),
                (_, 0) => plan.rename(0, &format!("CN={near}")),
                _ => plan.extend(0, &format!("names dns:{near},{}", self.word(OTHER_NAMES))),
            }
        }
    }

    /// Gives a certificate another subject and other alternative names.
    fn names(&mut self, plan: &mut Plan, index: usize) {
        let organization = self.pick(&[
            "O=Acme/OU=Ops",
            "O=Acme/OU=Ops",
            "O=p:acme",
            "O=Evil",
            "O=Ａcme",
            "O=b:Acme",
        ]);
        let common = match self.below(4) {
            0 => self
                .pick(&[
                    "CN=Alice Smith",
                    "CN=alice",
                    "OU=none",
                    "CN=a.other.org/CN=a.example.com",
                    "CN=a.example.com/CN=x y",
                ])
                .to_owned(),
            _ => format!(
                "CN={}{}",
                self.pick(&["", "", "", "i:", "b:", "u:"]),
                self.word(PATTERNS)
            ),
        };
        let email = self.pick(&["", "", "/E=i:alice@example.com", "/E=i:alice@other.org"]);
        let subject = if self.one_in(25) {
            String::new()
        } else {
            format!("{organization}/{common}{email}")
        };
        plan.rename(index, &subject);
        let id = extension::parse("names");
        plan.templates[index]
            .extensions
            .retain(|it| extension::id(it) != extension::id(&id));
        let mut names = Vec::new();
        for _ in 0..self.pick(&[0, 1, 1, 2, 3]) {
            names.push(if self.one_in(2) {
                format!("dns:{}", self.word(PATTERNS))
            } else {
                self.word(OTHER_NAMES).to_owned()
            });
        }
        match names.is_empty() {
            true => plan
                .description
                .push(format!("{index}: no alternative names")),
            false => plan.extend(
                index,
                &format!("{}names {}", self.criticality(), names.join(",")),
            ),
        }
    }

    fn policies(&mut self, plan: &mut Plan) {
        for index in 0..=plan.root() {
            if !self.one_in(6) {
                let policies = self.some("1 1 1 2 3 any any 1? any?", 3);
                plan.extend(index, &format!("{}policies {policies}", self.criticality()));
            }
            if self.one_in(4) {
                plan.extend(
                    index,
                    &format!(
                        "{}mappings {}",
                        self.criticality(),
                        self.some("1>2 1>2 2>1 1>3 2>3 3>1 1>1 any>1", 2)
                    ),
                );
            }
            if self.one_in(2) {
                let limits = self.word("explicit=0 explicit=0 explicit=1 explicit=2 mapping=0 explicit=0,mapping=0 explicit=0,mapping=1");
                plan.extend(index, &format!("!policy-limits {limits}"));
            }
            if self.one_in(5) {
                plan.extend(index, &format!("!inhibit-any {}", self.below(3)));
            }
        }
    }

    fn string_types(&mut self, plan: &mut Plan) {
        let (index, first) = (self.any_of(plan), self.below(ORGANIZATIONS.len()));
        plan.rename(index, &format!("{}/CN=Name", ORGANIZATIONS[first]));
        if let Some(below) = index.checked_sub(1) {
            let other = (first + self.below(4))
                .saturating_sub(1)
                .min(ORGANIZATIONS.len() - 1);
            let name = format!("{}/CN=Name", ORGANIZATIONS[other]);
            plan.note(below, &format!("issuer {name}"));
            plan.issuer_names[below] = Some(der::name(&name));
        }
    }

    fn dates(&mut self, plan: &mut Plan) {
        let period = self.pick(&[
            PAST,
            FUTURE,
            (PAST.0, "99991231235959Z"),
            ("19500101000000Z", PRESENT.1),
            (PRESENT.1, PRESENT.0),
        ]);
        plan.note(
            self.any_of(plan),
            &format!("valid from {} to {}", period.0, period.1),
        )
        .period = period;
    }

    fn extensions(&mut self, plan: &mut Plan) {
        let index = self.any_of(plan);
        let kinds = "ca usage purposes netscape names constraints policies mappings policy-limits inhibit-any key-id issuer-id points";
        match self.below(6) {
            0 => plan.extend(
                index,
                &format!(
                    "{}{}",
                    self.criticality(),
                    self.pick(&["1.2.3.4", "points uri:http://a/", "key-id k"])
                ),
            ),
            1 | 2 => plan.extend(
                index,
                &format!("{}{} malformed", self.criticality(), self.word(kinds)),
            ),
            3 => {
                let template = plan.note(index, "an extension twice");
                template
                    .extensions
                    .extend(template.extensions.first().cloned());
            }
            _ => {
                plan.extend(
                    index,
                    self.pick(&[
                        "issuer-id k",
                        "issuer-id other",
                        "issuer-id k,#2",
                        "issuer-id k,#9",
                    ]),
                );
                plan.extend(plan.root().min(index + 1), "key-id k");
            }
        }
    }

    fn signatures(&mut self, plan: &mut Plan) {
        let (index, kind) = (1 + self.below(plan.root()), self.below(self.keys.len()));
        plan.note(index, &format!("key of kind {kind}")).key = self.keys[kind].clone();
        if self.one_in(3) {
            let index = self.any_of(plan);
            plan.note(index, "signed with another key");
            plan.signers[index] = Some(Key::new());
        }
    }

    fn order(&mut self, plan: &mut Plan) {
        let (index, place) = (self.any_of(plan), 1 + self.below(plan.sent.len()));
        let stranger = Template::authority("CN=Stranger");
        let issuer = plan.templates[plan.root().min(index + 1)].clone();
        let list = self.below(2);
        let mut add = |text: &str, change: &dyn Fn(Template) -> Der| {
            let other = change(
                plan.note(index, &format!("{text} is {}", ["sent", "trusted"][list]))
                    .clone(),
            );
            plan.extra[list].push(other);
        };
        match self.below(10) {
            0 => add("a copy from another issuer", &|it| it.signed_by(&stranger)),
            1 => add("an expired copy", &|it| {
                Template { period: PAST, ..it }.signed_by(&issuer)
            }),
            2 => add("a copy with another key", &|it| {
                Template {
                    key: Key::new(),
                    ..it
                }
                .signed_by(&issuer)
            }),
            3 => add("a valid copy", &|it| {
                Template {
                    period: PRESENT,
                    serial: 7,
                    ..it
                }
                .signed_by(&issuer)
            }),
            4 => plan.trusted = vec![index],
            5 => plan.trusted.push(index),
            6 => plan.sent.retain(|it| *it == 0 || *it != index),
            7 => plan.sent.extend(vec![index; self.pick(&[1, 6, 9])]),
            _ => plan.sent.insert(place, index),
        }
        if self.one_in(3) {
            plan.sent[1..].reverse();
        }
    }

    fn any_of(&mut self, plan: &Plan) -> usize {
        self.below(plan.templates.len())
    }

    fn criticality(&mut self) -> &'static str {
        self.pick(&["", "", "!"])
    }

    /// One to `most` different words of a text, separated by commas.
    fn some(&mut self, words: &'static str, most: usize) -> String {
        let mut some = Vec::from_iter((0..=self.below(most)).map(|_| self.word(words)));
        some.sort_unstable();
        some.dedup_by_key(|it| it.trim_end_matches('?'));
        some.join(",")
    }

    fn word(&mut self, words: &'static str) -> &'static str {
        self.pick(&Vec::from_iter(words.split_whitespace()))
    }

    fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.below(items.len())]
    }

    fn one_in(&mut self, count: usize) -> bool {
        self.below(count) == 0
    }

    fn below(&mut self, end: usize) -> usize {
        self.state = self
            .state
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(self.state >> 33).unwrap() % end
    }
}
