//! The notations of queries, and their answers.

use super::{
    nodes::{MAX_DEPTH, MAX_VALUES},
    *,
};

const ORDER: &str = r#"{"customer":{"id":42,"name":"Ann Lee"},"status":"PAID","total":500.5,
    "items":[{"sku":"A","count":1},{"sku":"B","count":10}],"tags":["new","gift"],"code":"0099",
    "at":"2026-03-01T14:30:00Z","gone":null,"ok":true,"first name":"Ann","content-type":"json",
    "@timestamp":7,"$id":8,"http.status":200,"url":"http://x/?a=1&b=2","token":"YQ==","empty":"",
    "title":"war and peace","note":"error code=5","city":"Zürich (CH)","xml":"<a>b</a>","not":1}"#;

fn answer(query: &str, json: &str) -> Result<bool, Reason> {
    let parsed = Query::parse(query).unwrap_or_else(|error| panic!("{query}: {error}"));
    parsed.matches(json.as_bytes(), &mut Seen::default())
}

/// Each line is a query that must match, or after `NO ` one that must not.
fn check(json: &str, lines: &str) {
    for line in lines.trim().lines().map(str::trim) {
        let query = line.strip_prefix("NO ").unwrap_or(line);
        assert_eq!(answer(query, json), Ok(query == line), "{line}");
    }
}

#[test]
fn a_field_equals_a_value() {
    check(
        ORDER,
        r#"
        customer.id=42
        NO customer.id=43
        NO customer.id="42"
        NO id=42
        NO customer=42
        customer.name = Ann Lee
        NO customer.name=Ann
        NO status=paid
        items.sku=B
        tags=gift
        total=500.50
        code=0099
        NO code=99
        gone=null
        NO absent=null
        ok=true
        NO ok.deeper=true
        empty=
        first name=Ann
        content-type=json
        @timestamp=7
        $id=8
        not=1
        url=http://x/?a=1&b=2
        token=YQ==
        title=war and peace
        note=error code=5
        city=Zürich (CH)
        xml=<a>b</a>"#,
    );
}

#[test]
fn paths_and_comparisons_have_their_common_meaning() {
    check(
        ORDER,
        r#"
        items[0].sku=A
        NO items[1].sku=A
        items[-1].sku=B
        items[*].sku=B
        .items[].sku=B
        items.1.sku=B
        NO items.0.sku=B
        *.id=42
        ['first name']=Ann
        http.status=200
        .customer.id=42
        @.customer.id==42
        customer.id===42.0
        status='PAID'
        status == "PAID"
        status!=NEW
        status<>NEW
        NO status!=PAID
        NO items.sku!=A
        absent!=1
        customer.id>=42
        NO customer.id>42
        total>499
        NO total<=500
        items.count>9
        code<100
        NO status>5
        status>"NEW"
        at>=2026-03-01
        NO at>2026-03-01T15:00
        NO at>2026-03-01 15:00
        tags=["new", "gift"]
        NO tags=["gift","new"]
        customer={"name":"Ann Lee","id":42.0}"#,
    );
}

#[test]
fn conditions_are_combined() {
    check(
        ORDER,
        r#"
        customer.id=42 status=PAID
        NO customer.id=42 status=NEW
        customer.name=Ann Lee AND total > 1
        customer.id=42&&status=PAID
        customer.id=42&status=PAID
        customer.id=42, status="PAID"; ok=true
        status=NEW or status=PAID
        status=NEW || status=PAID and ok=true
        ok=true or status=NEW and ok=false
        NO (ok=true or status=NEW) and ok=false
        (city=Zürich (CH)) and not (status=NEW)
        status=PAID and not ok=false
        status=PAID and items[?@.count>5]
        status=PAID !$.absent
        NO !status=PAID"#,
    );
}

#[test]
fn jsonpath_selects_and_filters() {
    check(
        ORDER,
        r#"
        $.customer.id=42
        $['customer']["id"] >= 42
        $..sku=B
        ..sku=B
        $.items[0:1].sku=A
        NO $.items[0:1].sku=B
        $.gone
        NO $.absent
        $.items[?@.sku=='B' && @.count>5]
        NO $.items[?@.sku=='A' && @.count>5]
        items[?(@.sku == "B")].count=10
        $.items[?@.count < $.customer.id]
        $..[?@.id==42]
        NO $[?$.id==42]
        NO $[?@.status!='PAID']
        NO $[?!@.ok]
        $[?value(@.tags[-1:])=='gift']
        $[?(@.total>499 && $.status=='PAID')]
        NO $[?(@.total>501)]
        $[?length(@.items)==2]
        $[?match(@.status, 'P.*')]
        NO $[?match(@.status, 'P')]
        $[?search(@.status, 'AI|]')]"#,
    );
    check("[1,[2]]", "$[?@==1]\nNO $[?length(@)==2]\n$=2\n[0]=1");
    check("\u{feff}7", "$>5\nNO a=7");
}

#[test]
fn other_notations_are_refused_with_advice() {
    let deep = "(".repeat(900);
    let many = "a=1 ".repeat(33);
    let long = "a.".repeat(32) + "a=1";
    for (query, advice) in [
        ("PAID", "not a condition"),
        (" ", "missing"),
        ("status:PAID", "not a condition"),
        (r#"{"status":"PAID"}"#, "not a condition"),
        ("status in (A,B)", "not a condition"),
        ("status contains A", "not a condition"),
        ("status=PAID OR NEW", "not a condition"),
        ("status=PAID || NEW", "not a condition"),
        ("status=PAID &&", "missing"),
        ("status=PAID | ok=true", "plain field name"),
        (".items[] | select(.sku==\"A\")", "period is missing"),
        ("length(items)>1", "not a condition"),
        ("/customer/id=42", "plain field name"),
        ("\"status\"=PAID", "plain field name"),
        ("status~=PA", "plain field name"),
        ("status=~PA", "regular expression"),
        ("status=“PAID”", "straight quotes"),
        ("status=\"PAID", "closing quote"),
        ("total=>5", ">="),
        ("total>", "missing"),
        ("total>1,000", "neither a number"),
        ("1<total<9", "neither a number"),
        ("total=$.paid", "two fields"),
        ("customer.=1", "missing"),
        ("=1", "not a condition"),
        ("(a=1", "parenthesis"),
        ("$.content-type=json", "$['content-type']"),
        ("$.items[?@.sku='A']", "JSONPath is invalid"),
        ("$.items[?@.sku in ['A']]", "JSONPath is invalid"),
        ("$.items[0", "JSONPath is invalid"),
        ("$[?match(@.a, '(')]", "unclosed group"),
        ("$[?match(@.a, 'a)(b')]", "unopened group"),
        ("$[?search(@.a, @.b)]", "must be a string"),
        ("$[?@.a==18446744073709551616]", "64 bits"),
        ("$[?((((((((@.a))))))))]", "at most 8"),
        ("$[?@.tags[-1]=='gift']", "negative index"),
        ("$[?@.ok >= false]", "no order"),
        ("status!=NEW and total is not null", "whole condition"),
        (&deep, "at most 16"),
        (&many, "at most 32"),
        (&long, "at most 32"),
    ] {
        let error = Query::parse(query).expect_err(query);
        assert!(error.contains(advice), "{query}: {error}");
    }
}

#[test]
fn integers_of_64_bits_compare_exactly() {
    let numbers = [
        "-1e30",
        "-9223372036854775808",
        "-9223372036854775807",
        "-9007199254740993",
        "-9007199254740992",
        "0.5",
        "9007199254740991",
        "9007199254740992.0",
        "9007199254740993",
        "1152921504607895552",
        "9223372036854775807",
        "9223372036854775808",
        "18446744073709551614",
        "18446744073709551615",
        "1.8446744073709552e19",
    ];
    for (left_rank, left) in numbers.iter().enumerate() {
        for (right_rank, right) in numbers.iter().enumerate() {
            let json = format!(r#"{{"l":[{{"a":{left},"b":{right},"s":"{left}"}}]}}"#);
            let order = left_rank.cmp(&right_rank);
            for (sign, expected) in [("==", order.is_eq()), ("<", order.is_lt())] {
                for query in [
                    format!("l.a{sign}{right}"),
                    format!("l.s{sign}{right}"),
                    format!("$.l[?@.a{sign}{right}]"),
                    format!("$.l[?@.a{sign}@.b]"),
                    format!("$.l[?@.b!=9007199254740995].a{sign}{right}"),
                ] {
                    assert_eq!(answer(&query, &json), Ok(expected), "{query} on {json}");
                }
            }
        }
    }
}

#[test]
fn a_value_that_cannot_be_examined_is_not_a_mismatch() {
    let nested = |depth| "[".repeat(depth) + "1" + &"]".repeat(depth);
    let depth = MAX_DEPTH.try_into().unwrap();
    let wide = format!("[{}1]", "1,".repeat(MAX_VALUES));
    let members = String::from_iter((0..100).map(|it| format!(r#""m{it}":0,"#)));
    let repeats_late = format!(r#"{{"b":[{{{members}"m\u0030":1}}]}}"#);
    assert_eq!(answer("a=2", r#"{"a":1,"a":2}"#), Ok(true));
    assert_eq!(answer("$=1", &nested(depth)), Ok(true));
    for (query, json, reason) in [
        ("$[?@.id==42]", ORDER, Reason::OnlyMember),
        ("status=NEW or PAID", ORDER, Reason::PartOfValue),
        (
            "customer.id=42 and total in (1)",
            ORDER,
            Reason::PartOfValue,
        ),
        ("total=2026-03-01", ORDER, Reason::DateAndNumber),
        ("total>=2026-03-01", ORDER, Reason::DateAndNumber),
        ("a=1", "", Reason::NotJson),
        ("a=1", r#"{"a":1} x"#, Reason::NotJson),
        ("a!=1", &"[".repeat(500), Reason::NotJson),
        ("a=1", &nested(depth + 1), Reason::TooDeep),
        ("a=1", &wide, Reason::TooLarge),
        ("$..*..*..*..*..*", &nested(depth), Reason::TooCostly),
        (
            &format!("${}", "[0,0]".repeat(40)),
            &nested(40),
            Reason::TooCostly,
        ),
        ("$..[?$..[?$..[?$..a]]]", &nested(20), Reason::TooCostly),
        ("a=1", r#"{"a":1,"a":2}"#, Reason::RepeatedName),
        ("a=1", &repeats_late, Reason::RepeatedName),
        ("a=1", r#"{"a":1,"b":"\ud800"}"#, Reason::NotJson),
        (
            "a=100000000000000000001",
            r#"{"a":100000000000000000000}"#,
            Reason::Rounded,
        ),
    ] {
        assert_eq!(answer(query, json), Err(reason), "{query}");
    }
}

#[test]
fn a_query_names_the_fields_that_no_record_has_and_its_reading() {
    let query = Query::parse("staus=PAID or NEW or (total>1 a.b!='x')").unwrap();
    let reading = r#"staus = "PAID or NEW" or (total > 1 and not (a.b = "x"))"#;
    assert_eq!(query.to_string(), reading);
    let mut seen = Seen::default();
    assert!(query.missing(seen).is_empty());
    assert_eq!(query.matches(ORDER.as_bytes(), &mut seen), Ok(true));
    assert_eq!(query.missing(seen), ["staus", "a.b"]);
}

#[test]
fn the_values_that_pass_are_marked() {
    let json = r#"{"id":7, "a:":"x\"", "l":[{"id":7},{"id":8}], "n":{"id":7}}"#;
    let marked = |query| {
        let marks = Query::parse(query).unwrap().marks(json.as_bytes());
        Vec::from_iter(marks.into_iter().map(|it| (it.start, &json[it])))
    };
    assert_eq!(marked("n.id=7 l.id>7"), [(41, "8"), (56, "7")]);
    assert_eq!(marked("$.l[?@.id==7]"), [(26, r#"{"id":7}"#)]);
}
