//! Checks small workspaces, in which `log` is a supported crate, `net` a server crate, and `cli` a tool.

use std::fs;

use tempfile::TempDir;

use super::*;

const LIB: &str = "crates/log/src/lib.rs";

/// The findings for these paths and sources, when the list of older functions has the text `older`.
fn findings(older: &str, files: &[(&str, &str)]) -> Vec<Finding> {
    let root = TempDir::new().unwrap();
    for (path, text) in [files, &[(OLDER, older)]].concat() {
        let path = root.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    check(root.path()).unwrap()
}

fn places(older: &str, files: &[(&str, &str)]) -> Vec<String> {
    let found = findings(older, files);
    found.into_iter().map(|it| it.place).collect()
}

#[track_caller]
fn assert_refused(rule: &Rule, sources: &[&str]) {
    for source in sources {
        let found = findings("", &[(LIB, source)]);
        let messages = Vec::from_iter(found.into_iter().map(|it| it.what));
        assert_eq!(messages, [format!("`f` {}", rule.message)], "{source}");
    }
}

#[track_caller]
fn assert_accepted(sources: &[&str]) {
    for source in sources {
        assert_eq!(findings("", &[(LIB, source)]), [], "{source}");
    }
}

#[test]
fn a_tuple_of_parameters_is_refused() {
    let sources = [
        "fn f((a, b): (A, B)) {}",
        "pub(crate) async fn f(\n    map: Map<K, V>,\n    (mut a, _): Pair, // (\n) {}",
        "fn f<F: Fn(u8) -> Vec<u8>, const N: usize>(g: F, &(a, (b, c)): &Triple) {}",
        "fn f(#[cfg(unix)] &mut (a, ..): &mut Pair) {}",
        "impl<T> From<(T, T)> for S<T> { fn f((a, b): (T, T)) -> Self {} }",
        "fn outer() -> impl Sized { if a < b { fn f((a, b): Pair) {} } }",
        "macro_rules! m { ($t:ty) => { fn f((a, b): ($t, $t)) {} }; }",
        "#[cfg(any(unix, test))] fn f((a, b): Pair) {}",
        "#[cfg(not(test))] fn f((a, b): Pair) {}",
        "#[cfg(test)] mod tests {} fn f((a, b): Pair) {}",
    ];
    assert_refused(&TUPLE, &sources);
}

#[test]
fn closures_and_other_patterns_are_accepted() {
    assert_accepted(&[
        "fn f(pair: (A, B), g: fn((A, B)), h: impl Fn((A, B))) {}",
        "fn f() { all.map(|(a, b): (A, B)| a); let (a, b): (A, B) = pair; }",
        "fn f(Path((a, b)): Path<(A, B)>, Point(x, y): Point, (): ()) {}",
        "/// fn f((a, b): (A, B)) {}\nconst TEXT: &str = \"fn f((a, b): (A, B)) {}\";",
    ]);
}

#[test]
fn a_string_as_the_error_is_refused() {
    let sources = [
        "fn f() -> Result<(), String> {}",
        "fn f<T>() -> std::result::Result<\n    Map<T, (A, B)>,\n    std::string::String,\n> where T: Copy, {}",
        "fn f() -> Result<Box<dyn Fn(A, B) -> C>, String> {}",
        "fn f() -> Result<Array<{ N + 1 }>, String> {}",
        "fn f() -> (u8, Option<Result<[u8; 4], String>>) {}",
        "fn f() -> Result<Result<u8, String>, Error> {}",
        "fn f() -> impl Future<Output = Result<u8, String>> {}",
        "trait T { fn f(&self) -> Result<u8, String>; }",
        "impl FromStr for S { type Err = String; fn f() -> Result<Self, Self::Err> {} }",
        "type Outcome<T = ()> = Result<T, String>; fn f() -> Outcome {}",
        "type Reason = String; fn f() -> Result<(), Reason> {}",
    ];
    assert_refused(&STRING, &sources);
}

#[test]
fn other_uses_of_a_string_are_accepted() {
    assert_accepted(&[
        "fn f() -> Result<String, Error> {}",
        "fn f() -> io::Result<Map<u8, String>> {}",
        "fn f() -> Map<io::Result<u8>, String> {}",
        "fn f() -> Result<u8, (ErrorCode, String)> {}",
        "fn f() -> Result<u8, Invalid<String>> {}",
        "fn f(outcome: Result<u8, String>) { let it: Result<u8, String> = outcome; }",
        "fn f<F>(g: F) -> u8 where F: Fn() -> Result<u8, String> {}",
        "impl Older for S { fn f(&self) -> Result<u8, String> {} }",
    ]);
}

#[test]
fn only_supported_and_server_crates_need_typed_errors() {
    let source = "fn f() -> Result<(), String> {}\nfn g((a, b): Pair) {}";
    let paths = ["crates/tools/cli", "crates/server/net", "bins/ottla"]
        .map(|it| format!("{it}/src/lib.rs"));
    let files = paths.each_ref().map(|it| (it.as_str(), source));
    let expected = [
        "crates/server/net/src/lib.rs:1",
        "crates/server/net/src/lib.rs:2",
        "crates/tools/cli/src/lib.rs:2",
        "bins/ottla/src/lib.rs:2",
    ];
    assert_eq!(places("", &files), expected);
}

#[test]
fn tests_and_generated_code_are_skipped() {
    let bad = "fn f((a, b): Pair) {}";
    let lib = format!(
        "#[cfg(test)] mod fakes; mod a; #[cfg(all(test, unix))] mod inline {{ {bad} }}
         #[tokio::test] async {bad} impl S {{ #[cfg(test)] #[inline] pub {bad} }}"
    );
    let files = [
        (LIB, lib.as_str()),
        ("crates/log/src/a.rs", "#[cfg(test)] pub(crate) mod tests;"),
        ("crates/log/src/a/fakes.rs", bad),
        ("crates/log/src/a/tests.rs", bad),
        ("crates/log/src/fakes/disk.rs", bad),
        ("crates/log/src/fakes/mod.rs", bad),
        ("crates/log/src/generated/message.rs", bad),
        ("crates/log/tests/suite.rs", bad),
    ];
    assert_eq!(places("", &files), ["crates/log/src/a/fakes.rs:1"]);
}

#[test]
fn a_line_excuses_one_function_in_any_file_of_its_crate() {
    let older = "# A comment.\nstring log Id::parse(self, text)\n";
    let source = "impl<'a> Id<'a> { fn parse(&'a mut self, text: &str) -> Result<u8, String> {} }";
    let moved = ("crates/log/src/moved.rs", source);
    assert_eq!(places(older, &[(LIB, source)]), [""; 0]);
    assert_eq!(places(older, &[moved]), [""; 0]);
    assert_eq!(places(older, &[(LIB, source), moved]).len(), 1);
    assert_eq!(
        places(older, &[("crates/server/net/src/lib.rs", source)]),
        ["crates/server/net/src/lib.rs:1", OLDER]
    );
}

#[test]
fn the_line_of_a_deleted_function_is_found_and_excuses_no_other() {
    let older = "tuple log parse((a, b))";
    assert_eq!(places(older, &[(LIB, "fn parse((a, b): P) {}")]), [""; 0]);
    assert_eq!(places(older, &[(LIB, "fn parse(a: A, b: B) {}")]), [OLDER]);
    for other in [
        "fn read((a, b): P) {}",
        "fn parse((key, value): P) {}",
        "impl Id { fn parse((a, b): P) {} }",
    ] {
        let found = places(older, &[(LIB, other)]);
        assert_eq!(found, [&format!("{LIB}:1"), OLDER], "{other}");
    }
}

#[test]
fn a_file_that_cannot_be_parsed_is_found() {
    assert_eq!(places("", &[(LIB, "fn f() {")]), [LIB]);
}
